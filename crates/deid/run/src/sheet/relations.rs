//! Answers about patients and joins. These relate columns, so one answer may change several.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::kind::Kind;
use medveil_drafting::check::exposure::is_identifier;
use medveil_errors::message;
use medveil_schema::{Schema, SchemaError, Table, ValueType, header_key};

use super::choice::redefine;
use super::model::{EntryId, SheetError};
use super::{Edit, Patient};

impl Edit<'_> {
    /// Confirms a table's patient and joins.
    pub fn confirm_table(&mut self, table: &str) -> Result<(), SheetError> {
        let at = self.sheet.find_table(table)?;
        if self.sheet.tables[at].needs_answer && !self.named.contains(&at) {
            return Err(message!(
                "sheet.unanswered",
                "in `{table}`, one number seems to stand for different people at different sites; \
                 export the site as part of the number, or name the patient's column to accept it",
                "`{table}` 中的同一编号在不同院区似乎对应不同的人；请在编号前加上院区代码，\
                 或明确指定患者列以示认可"
            ));
        }
        self.named.insert(at);
        self.tables[at].confirmed_by.get_or_insert_with(|| self.by.clone());
        Ok(())
    }

    pub fn set_patient(&mut self, table: &str, patient: &Patient) -> Result<(), SheetError> {
        let (sheet, at) = (self.sheet, self.sheet.find_table(table)?);
        let link = match patient {
            Patient::Column(header) | Patient::Through(header) => {
                Some(sheet.find_entry(&sheet.tables[at].id(header))?.place)
            }
            Patient::EachRow | Patient::Nobody => None,
        };
        self.named.insert(at);
        if *patient == Patient::new(&self.tables[at]) {
            return Ok(());
        }
        let mut columns = (0..self.tables[at].columns.len()).map(|column| (at, column));
        let old = columns.find(|place| self.is_link(*place));
        self.reopened.extend(old.filter(|old| !self.column(*old).is_confirmed()));
        let table = &mut self.tables[at];
        (table.patient, table.through, table.row) = (None, None, None);
        (table.reference, table.confirmed_by) = (*patient == Patient::Nobody, None);
        match (patient, link) {
            (Patient::Through(header), _) => table.through = Some(header.clone()),
            (_, Some(link)) => self.make_patient(link),
            _ => {}
        }
        Ok(())
    }

    /// Makes a column reference another, or nothing.
    pub fn set_join(&mut self, id: &str, parent: Option<&str>) -> Result<(), SheetError> {
        let child = self.sheet.find_entry(id)?.place;
        let shown = self.sheet.tables[child.0].joins.iter().find(|join| join.column == id);
        if parent.is_some() && shown.and_then(|join| join.parent.as_deref()) == parent {
            return Ok(());
        }
        match parent.map(|parent| self.sheet.find_entry(parent)).transpose()? {
            Some(parent) if parent.place == child => {
                return Err(message!(
                    "sheet.contradiction",
                    "`{id}` cannot join itself",
                    "`{id}` 不能与自身关联"
                ));
            }
            // The codes of a code list join as they are. Pseudonyms would destroy them.
            Some(parent)
                if self.tables[parent.place.0].reference
                    && !self.is_link(child)
                    && [child, parent.place].iter().all(|it| !is_identifier(self.column(*it))) => {}
            Some(parent) => {
                self.ensure_key(parent.place);
                // The columns that reference the child follow it.
                let has_parent = parents(&self.tables).contains_key(&child);
                for place in if has_parent { vec![child] } else { self.partners(child) } {
                    self.share_key(place, parent.place);
                    self.column_mut(place).primary = false;
                }
                let partners = self.partners(parent.place);
                partners.iter().for_each(|place| self.column_mut(*place).joins_nothing = false);
                let lacks_primary = !partners.iter().any(|place| self.column(*place).primary);
                self.column_mut(parent.place).primary |= lacks_primary && parent.is_unique;
            }
            None if self.column(child).joins_nothing => return Ok(()),
            None => self.detach(child),
        }
        let confirmed_by = &mut self.tables[child.0].confirmed_by;
        *confirmed_by = confirmed_by.is_some().then(|| self.by.clone());
        Ok(())
    }

    /// Ends a column's join, and keeps inference from finding it again.
    fn detach(&mut self, child: EntryId) {
        if parents(&self.tables).contains_key(&child) {
            self.column_mut(child).key = None;
            self.ensure_key(child);
        }
        if self.partners(child).len() == 1 {
            self.column_mut(child).joins_nothing = true;
            self.related.insert(child);
        }
    }

    /// Draws what follows from a column's new meaning: its partners keep joining it, and a table
    /// without a patient takes the column that was called the patient's.
    pub(super) fn follow_meaning(&mut self, place: EntryId) {
        self.separate_numbers(place);
        let partners = self.partners(place);
        // A key turns removal into pseudonyms. A telephone keeps one only if it joins patients.
        let joins_patients = partners.len() > 1 && partners.iter().any(|it| self.is_link(*it));
        let is_record =
            self.column(place).kind.map(Kind::namespace) == Some(Kind::UniqueId.namespace());
        for partner in partners {
            self.share_key(partner, place);
            if !is_record && !joins_patients {
                let column = self.column_mut(partner);
                (column.key, column.space) = (None, None);
                (column.primary, column.integer) = (false, false);
            }
        }
        if self.column(place).kind == Some(Kind::PatientId) && self.tables[place.0].link().is_none()
        {
            self.tables[place.0].reference = false;
            self.named.insert(place.0);
            self.make_patient(place);
        }
    }

    /// Gives a new identifier the pseudonyms of its namesakes, and not those of the patients.
    /// Otherwise, whoever knows practice 1 would recognise patient 1.
    fn separate_numbers(&mut self, place: EntryId) {
        let own = self.column(place);
        if own.key.is_some() || !matches!(own.kind, Some(Kind::UniqueId | Kind::VisitNumber)) {
            return;
        }
        let name = header_key(&own.name);
        let mut columns = self.tables.iter().flat_map(|table| &table.columns);
        let (space, integer) = match columns.find(|other| other.key.as_ref() == Some(&name)) {
            Some(namesake) => (namesake.space.clone(), namesake.integer),
            None => (Some(name), false),
        };
        let own = self.column_mut(place);
        (own.space, own.integer) = (space, integer);
    }

    /// Refuses answers after which columns that joined `before` no longer do.
    pub(super) fn check_joins(&self, before: &[Table]) -> Result<(), SheetError> {
        for (child, parent) in parents(before) {
            let (own, other) = (self.column(child), self.column(parent));
            let is_emptied = other.remove
                && !before[parent.0].columns[parent.1].remove
                && self.tables[parent.0].columns.iter().any(|column| !column.remove);
            if !own.remove && (own.key != other.key || is_emptied) {
                let (child, parent) = (self.sheet.id(child), self.sheet.id(parent));
                return Err(message!(
                    "sheet.lost_join",
                    "`{child}` would no longer join `{parent}`; give both the same answer, or \
                     first say that `{child}` joins nothing",
                    "`{child}` 将无法再与 `{parent}` 关联；请对两列作相同的选择，\
                     或先声明 `{child}` 不关联任何列"
                ));
            }
        }
        // A table that nobody has decided on is inferred again, and may find another path.
        if let Err(SchemaError::NoPath(file, column)) =
            Schema::new(self.tables.clone()).parents_first()
            && let Some(at) = self.tables.iter().position(|table| table.file == file)
            && (self.named.contains(&at) || self.tables[at].confirmed_by.is_some())
        {
            let id = self.sheet.tables[at].id(&column);
            return Err(message!(
                "schema.no_patient",
                "`{id}` leads to no patient; join it to a column of a table that has patients",
                "无法通过 `{id}` 关联到患者；请将其关联到含有患者的表中的列"
            ));
        }
        Ok(())
    }

    /// The keys by which decided tables join or find their patients. Inference takes them as facts.
    pub(super) fn confirmed_keys(&self) -> BTreeSet<&String> {
        let is_fact = |place: &EntryId, joins: bool| {
            (self.tables[place.0].confirmed_by.is_some() || self.named.contains(&place.0))
                && (joins || self.is_link(*place))
        };
        let mut keys = members(&self.tables);
        keys.retain(|_, places| places.iter().any(|place| is_fact(place, places.len() > 1)));
        keys.into_keys().collect()
    }

    pub(super) fn is_link(&self, place: EntryId) -> bool {
        self.tables[place.0].link().is_some_and(|link| link.name == self.column(place).name)
    }

    fn make_patient(&mut self, place: EntryId) {
        let header = self.column(place).name.clone();
        // Tables that name their patients by one header join by it.
        let namesake = self.tables.iter().enumerate().find_map(|(at, table)| {
            let own =
                table.patient.as_ref().filter(|own| header_key(own) == header_key(&header))?;
            Some((at, table.position(own)?))
        });
        if let Some(other) = namesake.filter(|_| self.partners(place).len() == 1) {
            self.ensure_key(other);
            self.share_key(place, other);
        }
        self.ensure_key(place);
        self.tables[place.0].patient = Some(header);
        // Patients have the space that other formats and earlier releases use.
        for partner in self.partners(place) {
            self.column_mut(partner).space = None;
            self.related.insert(partner);
        }
        let column = self.column_mut(place);
        column.kind = column.kind.filter(|kind| *kind != Kind::UniqueId).or(Some(Kind::PatientId));
    }

    /// Makes a column an identifier with a key.
    fn ensure_key(&mut self, place: EntryId) {
        self.related.insert(place);
        if self.column(place).key.is_some() {
            return;
        }
        let taken = [members(&self.tables), members(self.sheet.given.tables())];
        let name = header_key(&self.column(place).name);
        let mut names = [name.clone()].into_iter().chain((2..).map(|n| format!("{name}-{n}")));
        let key = names.find(|name| taken.iter().all(|keys| !keys.contains_key(name)));
        let column = self.column_mut(place);
        if column.kind.map(Kind::namespace) != Some(Kind::UniqueId.namespace()) {
            redefine(column, Some(Kind::UniqueId), ValueType::Code);
        }
        (column.space, column.key, column.remove) = (key.clone(), key, false);
    }

    /// Gives a column the key and the pseudonyms of another.
    fn share_key(&mut self, place: EntryId, other: EntryId) {
        let other = self.column(other).clone();
        let column = self.column_mut(place);
        let namespace = other.kind.map(Kind::namespace);
        if column.kind.map(Kind::namespace) != namespace {
            column.remove &= is_identifier(column);
            // As a second number of the row's patient, a mother's would merge her with her baby.
            let is_record = namespace == Some(Kind::UniqueId.namespace());
            let kind = if is_record { Some(Kind::UniqueId) } else { other.kind };
            redefine(column, kind, ValueType::Code);
        }
        (column.key, column.space, column.integer) = (other.key, other.space, other.integer);
        self.related.insert(place);
    }

    /// A column with all that join it.
    pub(super) fn partners(&self, place: EntryId) -> Vec<EntryId> {
        let key = self.column(place).key.as_ref();
        key.and_then(|key| members(&self.tables).remove(key)).unwrap_or_else(|| vec![place])
    }
}

/// The column that each joining column references: the primary one of its key, or else the first.
pub(super) fn parents(tables: &[Table]) -> BTreeMap<EntryId, EntryId> {
    let mut parents = BTreeMap::new();
    for places in members(tables).into_values() {
        let primary = places.iter().find(|(table, at)| tables[*table].columns[*at].primary);
        let parent = *primary.unwrap_or(&places[0]);
        parents.extend(places.into_iter().filter(|it| *it != parent).map(|it| (it, parent)));
    }
    parents
}

/// The columns of each key.
fn members(tables: &[Table]) -> BTreeMap<&String, Vec<EntryId>> {
    let mut keys: BTreeMap<_, Vec<EntryId>> = BTreeMap::new();
    for (table, model) in tables.iter().enumerate() {
        for (at, column) in model.columns.iter().enumerate() {
            if let Some(key) = &column.key {
                keys.entry(key).or_default().push((table, at));
            }
        }
    }
    keys
}
