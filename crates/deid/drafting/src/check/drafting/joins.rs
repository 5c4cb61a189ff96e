//! Proposes the joins that inference has missed, and makes those that the values leave no doubt of.

use std::cmp::Reverse;
use std::collections::BTreeSet;

use medveil_deid_core::action::Change;
use medveil_deid_core::kind::Kind;
use medveil_math::PortableMath;
use medveil_report::Warning;
use medveil_schema::{Column, Table, table_name};
use medveil_words::{Words, words};

use crate::check::concern::ColumnConcern;
use crate::check::dependence::count_distinct;
use crate::check::inclusion::{CandidateIndex, JoinStrength, ValueInclusion};
use crate::check::question::Answer;
use crate::check::sample::ColumnSample;
use crate::check::treatment::ActionBasis;
use crate::check::{ColumnId, Inspection, edited};

impl Inspection<'_> {
    /// Joins the keys of a table that often have the same value in a row, such as a stay's first
    /// and last ward. With different pseudonyms, every stay would look like a transfer.
    pub(in crate::check) fn join_twins(&mut self) {
        let is_anchor = |place: &ColumnId| self.is_link(*place) || self.column(*place).primary;
        let anchored: BTreeSet<&String> =
            self.places().filter(is_anchor).flat_map(|place| &self.column(place).key).collect();
        let is_loose = |place: &ColumnId| {
            self.column(*place).key.as_ref().is_some_and(|key| !anchored.contains(key))
                && self.treatment(*place).change.is_token()
                && !self.sample(*place).values.is_unique
                && !self.column(*place).joins_nothing
        };
        let loose: Vec<ColumnId> = self.places().filter(is_loose).collect();
        for table in loose.chunk_by(|a, b| a.0 == b.0) {
            for (at, &child) in table.iter().enumerate() {
                let is_twin = |parent: &ColumnId| {
                    self.column(*parent).key != self.column(child).key
                        && often_agree(self.sample(child), self.sample(*parent))
                };
                let twin = table[..at].iter().copied().find(is_twin);
                if let Some(parent) = twin.filter(|_| !self.is_reviewed(child)) {
                    self.ask_about_join(child, &[parent], true, true);
                }
            }
        }
    }

    /// Chooses among the columns that include a column's values, but are treated differently.
    pub(in crate::check) fn propose_parent(
        &mut self,
        all: &CandidateIndex<'_>,
        child: ColumnId,
        mut found: Vec<ValueInclusion>,
        is_anchor: bool,
    ) -> Option<ColumnId> {
        let place = |found: &ValueInclusion| all.all[found.parent].place;
        let own = self.treatment(child);
        found.retain(|found| self.is_plausible(child, place(found), found, is_anchor));
        let (best, parent) = found.first().map(|best| (best, place(best)))?;
        let is_firm = match best.strength {
            JoinStrength::Distinctive => true,
            JoinStrength::SameBlock => own.change.is_token() || best.shared >= 5,
            JoinStrength::SameRange => {
                let size = |found: &ValueInclusion| all.all[found.parent].values.distinct() as f64;
                let is_rival =
                    |other| (size(best) / size(other)).portable_powi(best.shared as i32) > 0.01;
                own.change.is_token() && !self.is_link(parent) && !found[1..].iter().any(is_rival)
            }
            JoinStrength::Chance => false,
        };
        let is_broken =
            is_firm || best.strength == JoinStrength::SameRange && own.change.is_token();
        let mut parents: Vec<ColumnId> = found.iter().map(place).collect();
        if best.strength == JoinStrength::Chance {
            // The values cannot choose here, so names order the suggestions. They decide nothing.
            parents.sort_by_cached_key(|parent| {
                Reverse((self.is_named_after(child, *parent), self.resemblance(child, *parent)))
            });
        }
        parents.truncate(3);
        if self.treatment(parent).change == Change::Removed {
            self.protect_identifiers(child, parent, is_firm);
            return None;
        }
        self.ask_about_join(child, &parents, is_broken, is_firm && !is_anchor);
        is_broken.then_some(parent)
    }

    /// Whether an inclusion between columns with different treatments deserves attention.
    fn is_plausible(
        &self,
        child: ColumnId,
        parent: ColumnId,
        found: &ValueInclusion,
        is_anchor: bool,
    ) -> bool {
        let (own, other) = (self.treatment(child), self.treatment(parent));
        let is_year = |text: &str| text.parse().is_ok_and(|year: u32| (1900..2100).contains(&year));
        if other.change == Change::Removed {
            let is_personal = !self.tables[parent.0].reference && !self.tables[child.0].reference;
            return own.is_kept() && is_personal && found.strength == JoinStrength::Distinctive;
        }
        // A kept copy of a key is a leak, whatever that key joins.
        if self.column(child).joins_nothing || self.column(parent).joins_nothing && !own.is_kept() {
            return false;
        }
        match found.strength {
            JoinStrength::Distinctive => true,
            _ if is_anchor => false,
            JoinStrength::SameBlock if own.is_kept() => self.sample(child).percent(is_year) < 100,
            JoinStrength::SameBlock => other.change.is_token() || parent.1 == 0,
            // A parent with running numbers is its table's key, in another table.
            _ if parent.0 == child.0 || !self.sample(parent).values.is_unique => false,
            _ if !other.change.is_token() && parent.1 > 0 => false,
            _ if own.is_kept() && self.is_named_after(child, parent) => true,
            JoinStrength::SameRange if own.is_kept() => {
                found.shared >= 8 && found.shared * 2 >= self.sample(parent).values.hashes.len()
            }
            _ => own.change.is_token() && !self.column(child).primary,
        }
    }

    /// A kept column has the values of an identifier that the plan removes.
    fn protect_identifiers(&mut self, child: ColumnId, parent: ColumnId, is_firm: bool) {
        let name = self.name(parent);
        let evidence =
            words!("has the values of the removed column `{name}`", "含有已删除的列“{name}”的取值");
        let keep = Answer::keep().declaring(self.declaration(child, self.column(child).clone()));
        let protect = self.protection(child, self.emptied(child));
        let is_changed = is_firm && self.treatment(child).basis != ActionBasis::Name;
        if is_changed {
            self.change(child, self.emptied(child), &evidence);
        }
        let concern = if is_changed { ColumnConcern::Protected } else { ColumnConcern::Leak };
        self.ask(child, concern, evidence, vec![protect, keep]);
    }

    fn ask_about_join(
        &mut self,
        child: ColumnId,
        parents: &[ColumnId],
        is_broken: bool,
        is_firm: bool,
    ) {
        let (parent, name) = (parents[0], self.name(parents[0]));
        let (own, other) = (self.treatment(child), self.treatment(parent));
        let mut answers: Vec<Answer> = parents.iter().map(|at| self.joining(child, *at)).collect();
        let unchanged = self.declaration(child, self.column(child).clone());
        let separate = if own.is_kept() { Answer::keep() } else { Answer::separate() };
        let is_likely =
            is_broken || self.resemblance(child, parent) > 0 || self.is_named_after(child, parent);
        answers.insert(usize::from(is_likely), separate.declaring(unchanged));
        let evidence = if is_broken || own.is_kept() {
            words!("shares its values with `{name}`", "其取值见于“{name}”")
        } else {
            words!(
                "gets pseudonyms, but references no table; `{name}` has its values",
                "将替换为假名，但未关联任何表；“{name}”含有其取值"
            )
        };
        let joined = referencing(self.column(child), self.column(parent));
        let can_repair = other.change.is_token()
            && own.basis != ActionBasis::Name
            && !self.has_confirmed_join(child)
            && self.treatment_of(child.0, &joined).agrees(&joined, (&other, self.column(parent)));
        let concern = if is_firm && can_repair {
            for (place, column) in self.joined_columns(child, parent) {
                if !self.is_confirmed(place) {
                    self.tables[place.0].columns[place.1] = column;
                }
            }
            let Words { en, zh } = &evidence;
            let change = words!("{en}, so it gets the same pseudonyms", "{zh}，因此使用相同的假名");
            self.warn(child, Warning::CHANGED_BY_CHECK, &change);
            self.connect_patients(parent);
            ColumnConcern::Protected
        } else if is_broken {
            if own.is_kept() { ColumnConcern::Leak } else { ColumnConcern::BrokenJoin }
        } else {
            if !own.is_kept() {
                self.warn(child, Warning::LOOSE_KEY, &evidence);
            }
            ColumnConcern::LooseKey
        };
        self.ask(child, concern, evidence, answers);
    }

    /// Whether a person has confirmed any part of the join that a column has.
    fn has_confirmed_join(&self, place: ColumnId) -> bool {
        let key = &self.column(place).key;
        let is_confirmed = |at: ColumnId| {
            let is_declared = || self.declared(at).is_some_and(|entry| entry.key.is_some());
            self.is_confirmed(at) || self.tables[at.0].confirmed_by.is_some() && is_declared()
        };
        key.is_some() && self.places().filter(|at| self.column(*at).key == *key).any(is_confirmed)
    }

    /// Whether a column has the name of another's table, as `ward_no` has of `wards`.
    fn is_named_after(&self, child: ColumnId, parent: ColumnId) -> bool {
        let table = table_name(&self.tables[parent.0].file).to_lowercase();
        let name = self.column(child).name.to_lowercase();
        let stem = ["number", "no", "code"].into_iter().find_map(|end| name.strip_suffix(end));
        let stem = stem.unwrap_or(&name).trim_end_matches(['_', 's']);
        stem.len() >= 3
            && table.trim_end_matches("info").trim_end_matches(['_', 's']).ends_with(stem)
    }

    /// The number of words in a column's name that the name of another's table has, too.
    fn resemblance(&self, child: ColumnId, parent: ColumnId) -> usize {
        let table = table_name(&self.tables[parent.0].file).to_lowercase();
        let name = self.column(child).name.to_lowercase();
        let words = name.split(|c: char| !c.is_alphanumeric());
        let stems = words.map(|word| word.trim_end_matches("id").trim_end_matches(['编', '号']));
        stems.filter(|stem| stem.len() >= 3 && table.contains(stem)).count()
    }

    /// The answer that makes a column reference another.
    pub(in crate::check) fn joining(&self, child: ColumnId, parent: ColumnId) -> Answer {
        let answer = Answer::join(&self.name(parent));
        if self.treatment(parent).is_kept() {
            return answer.declaring(self.declaration(child, self.as_content(child)));
        }
        self.joined_columns(child, parent).into_iter().fold(answer, |answer, (place, column)| {
            let (file, mut column) = self.declaration(place, column);
            column.reviewed = place != parent;
            answer.declaring((file, column))
        })
    }

    /// The new models of the parent, the child, and the columns that already join the child.
    fn joined_columns(&self, child: ColumnId, parent: ColumnId) -> Vec<(ColumnId, Column)> {
        let target = edited(self.column(parent).clone(), |column| {
            column.key.get_or_insert_with(|| self.tables[parent.0].qualify(&column.name));
            column.primary |= self.sample(parent).values.is_unique;
        });
        let key = &self.column(child).key;
        let moves = |at: &ColumnId| *at == child || key.is_some() && self.column(*at).key == *key;
        let moved =
            self.places().filter(moves).map(|at| (at, referencing(self.column(at), &target)));
        let mut columns: Vec<_> = moved.collect();
        columns.push((parent, target));
        columns
    }

    /// Lets the tables that had no path to a patient use a new join.
    fn connect_patients(&mut self, parent: ColumnId) {
        let mut parents = vec![parent];
        while let Some(parent) = parents.pop() {
            let (table, column) = (&self.tables[parent.0], self.column(parent));
            if table.link().is_none() || !column.primary || column.key.is_none() {
                continue;
            }
            let (key, is_patient) = (column.key.clone(), self.is_patient(parent));
            for (at, table) in self.tables.iter_mut().enumerate() {
                let is_open = |table: &Table| {
                    table.link().is_none() && !table.reference && table.confirmed_by.is_none()
                };
                let link = table.columns.iter().find(|column| column.key == key);
                if let Some(name) = link.filter(|_| is_open(table)).map(|link| link.name.clone()) {
                    *(if is_patient { &mut table.patient } else { &mut table.through }) =
                        Some(name);
                    parents.extend((0..table.columns.len()).map(|column| (at, column)));
                }
            }
        }
    }
}

/// Whether two columns are equal in half of the rows that have both, with several such values.
fn often_agree(one: &ColumnSample, other: &ColumnSample) -> bool {
    const DISTINCT: usize = 5;
    let pairs = (0..one.rows.len()).map(|row| (one.text(row), other.text(row)));
    let filled = pairs.filter(|(a, b)| !a.is_empty() && !b.is_empty());
    let equal: Vec<&str> = filled.clone().filter(|(a, b)| a == b).map(|(a, _)| a).collect();
    2 * equal.len() >= filled.count() && count_distinct(equal) >= DISTINCT
}

/// The model under which a column's values are released like those of `target`.
pub(super) fn referencing(column: &Column, target: &Column) -> Column {
    edited(target.clone(), |new| {
        (new.name, new.label) = (column.name.clone(), column.label.clone());
        (new.required, new.reviewed, new.primary) = (column.required, false, false);
        (new.confirmed_by, new.overruled, new.known_as) = (None, None, None);
        (new.roles, new.fact, new.series) = Default::default();
        (new.stability, new.derived_from, new.joins_nothing) = Default::default();
        new.place.clone_from(&column.place);
        (new.data_class, new.clinical_role) = (column.data_class.clone(), None);
        // As a second number of the row's patient, a mother's number would merge her with her baby.
        if new.kind.map(Kind::namespace) == Some(Kind::UniqueId.namespace()) {
            new.kind = Some(Kind::UniqueId);
        }
    })
}
