//! Collects a person's answers, and writes them into the dictionary.

use std::collections::{BTreeMap, BTreeSet};

use medveil_drafting::check::exposure::is_identifier;
use medveil_drafting::source_dictionary::{is_blank, unanswered, updated};
use medveil_errors::{Coded, message};
use medveil_intake::dictionary_entries::STANDARD;
use medveil_schema::{Column, Schema, Table, dates};

use super::model::{EntryId, Sheet, SheetError, Status};
use super::places::PlaceAnswer;
use super::{Aspect, Choice, Detail, Facet};

/// Answers to one sheet. An answer that is refused changes nothing.
#[derive(Clone)]
pub struct Edit<'a> {
    pub(super) sheet: &'a Sheet,
    pub(super) by: String,
    /// The sheet's models, with the patients and joins that were named.
    pub(super) tables: Vec<Table>,
    /// The tables whose patient was named.
    pub(super) named: BTreeSet<usize>,
    /// The columns that an answer about patients or joins has changed.
    pub(super) related: BTreeSet<EntryId>,
    /// The columns that were taken for the patient's, and are inferred again.
    pub(super) reopened: BTreeSet<EntryId>,
    pub(super) places: Vec<PlaceAnswer>,
    answers: BTreeMap<EntryId, ColumnAnswer>,
    /// The columns of which the person has said "do not know".
    unknown: BTreeSet<EntryId>,
    table_details: BTreeMap<usize, Vec<Detail>>,
}

#[derive(Clone, Default)]
struct ColumnAnswer {
    by: Option<String>,
    choices: BTreeMap<Aspect, Choice>,
    overruled: Option<String>,
    details: Vec<Detail>,
    placeholders: Option<BTreeSet<String>>,
}

impl Sheet {
    /// Starts the answers of the person with this name.
    pub fn edit(&self, by: &str) -> Result<Edit<'_>, SheetError> {
        let mut edit = Edit::unsigned(self);
        edit.sign(by)?;
        Ok(edit)
    }
}

impl<'a> Edit<'a> {
    pub(super) fn unsigned(sheet: &'a Sheet) -> Edit<'a> {
        Edit {
            sheet,
            by: String::new(),
            tables: sheet.models.clone(),
            named: BTreeSet::new(),
            related: BTreeSet::new(),
            reopened: BTreeSet::new(),
            places: Vec::new(),
            answers: BTreeMap::new(),
            unknown: BTreeSet::new(),
            table_details: BTreeMap::new(),
        }
    }

    /// Names the person who gives the next answers.
    pub(super) fn sign(&mut self, by: &str) -> Result<(), SheetError> {
        let by = by.trim();
        if by.is_empty() || by.starts_with(STANDARD) || by.contains(char::is_control) {
            return Err(message!(
                "sheet.no_name",
                "give the name of the person who confirms",
                "请填写确认人的姓名"
            ));
        }
        by.clone_into(&mut self.by);
        Ok(())
    }

    /// Confirms a column as the sheet shows it, apart from these choices.
    pub fn confirm(&mut self, id: &str, choices: &[Choice]) -> Result<(), SheetError> {
        let (entry, mut given) = (self.sheet.find_entry(id)?, BTreeMap::new());
        for choice in choices {
            if let Some(other) = given.insert(choice.aspect(), *choice).filter(|it| it != choice) {
                let (one, other) = (choice.name(), other.name());
                return Err(message!(
                    "sheet.contradiction",
                    "`{id}` cannot be both `{other}` and `{one}`",
                    "`{id}` 不能既是 `{other}` 又是 `{one}`"
                ));
            }
        }
        if choices.contains(&Choice::unknown()) {
            self.unknown.insert(entry.place);
        }
        if self.unknown.contains(&entry.place) {
            return Ok(());
        }
        let is_demographic = choices.iter().any(|choice| choice.name() == "demographic");
        let accepts_precaution =
            entry.is_precaution && (is_demographic || given.contains_key(&Aspect::Meaning));
        let mut answer = self.answers.get(&entry.place).cloned().unwrap_or_default();
        answer.choices.extend(given);
        answer.choices.retain(|aspect, choice| entry.choice(*aspect) != Some(*choice));
        let is_answered = accepts_precaution
            || [Aspect::Leaves, Aspect::Meaning, Aspect::Precision]
                .iter()
                .any(|it| answer.choices.contains_key(it));
        let is_key = self.related.contains(&entry.place) && is_identifier(self.column(entry.place));
        if entry.needs_answer && !is_answered && !is_key {
            return Err(message!(
                "sheet.unanswered",
                "`{id}` may identify people; say what it is, or whether it leaves (`keep` or \
                 `remove`)",
                "`{id}` 可能识别个人；请说明其含义，或是否发布（`keep` 或 `remove`）"
            ));
        }
        let mut column = self.column(entry.place).clone();
        answer.choices.values().for_each(|choice| choice.apply(&mut column));
        if self.is_link(entry.place) && !is_identifier(&column) {
            return Err(message!(
                "sheet.contradiction",
                "`{id}` leads to the table's patient, so it is an identifier; if it does not, \
                 correct the table's patient first",
                "`{id}` 用于关联该表的患者，属于标识符；如有误，请先更正该表的患者列"
            ));
        }
        if !entry.status.is_confirmed() || !answer.choices.is_empty() {
            answer.by = Some(self.by.clone());
        }
        self.answers.insert(entry.place, answer);
        Ok(())
    }

    /// Like [`confirm`](Edit::confirm), with finer answers too.
    pub fn confirm_with(
        &mut self,
        id: &str,
        choices: &[Choice],
        details: &[Detail],
    ) -> Result<(), SheetError> {
        let entry = self.sheet.find_entry(id)?;
        Detail::check(id, details, &Facet::OF_COLUMNS)?;
        // What links patients is an identifier.
        let mut choices = choices.to_vec();
        if details.iter().any(Detail::makes_group)
            && (entry.needs_answer || !is_identifier(self.column(entry.place)))
        {
            choices.retain(|it| entry.choice(Aspect::Meaning) != Some(*it));
            if choices.iter().all(|it| it.aspect() != Aspect::Meaning) {
                choices.extend(Choice::from_name("unique-id"));
            }
        }
        self.confirm(id, &choices)?;
        let answer = self.answers.entry(entry.place).or_default();
        answer.details.extend_from_slice(details);
        if details.iter().any(|detail| !entry.details.contains(detail)) {
            answer.by = Some(self.by.clone());
        }
        Ok(())
    }

    /// Says what a table's rows are. That does not confirm its patient and its joins.
    pub fn describe_table(&mut self, table: &str, details: &[Detail]) -> Result<(), SheetError> {
        let at = self.sheet.find_table(table)?;
        Detail::check(table, details, &Facet::OF_TABLES)?;
        if !details.is_empty() {
            self.table_details.entry(at).or_default().extend_from_slice(details);
        }
        Ok(())
    }

    /// [`locate`](Edit::locate) for the text `TABLE.NAME=PLACE`. Both parts may contain `=`.
    pub fn locate_by_text(&mut self, text: &str) -> Result<(), SheetError> {
        let mut splits =
            text.match_indices('=').map(|(at, _)| (&text[..at], text[at + 1..].trim()));
        let split = splits.find(|(_, place)| {
            let rest = place.trim_start_matches(|c: char| c.is_ascii_alphabetic());
            rest.len() < place.len() && (rest.is_empty() || rest.trim().starts_with(['(', '（']))
        });
        let (id, place) = split.or(text.split_once('=')).unwrap_or((text, ""));
        self.locate(id.trim(), place)
    }

    /// Like [`confirm_with`](Self::confirm_with), for choices that a person has typed. A meaning
    /// then settles a doubt even if it is the proposed one, which a form would send untouched.
    pub fn confirm_typed(
        &mut self,
        id: &str,
        choices: &[Choice],
        details: &[Detail],
    ) -> Result<(), SheetError> {
        let entry = self.sheet.find_entry(id)?;
        let has = |aspect| choices.iter().any(|choice| choice.aspect() == aspect);
        let is_settled = entry.needs_answer
            && has(Aspect::Meaning)
            && !has(Aspect::Leaves)
            && !self.answers.contains_key(&entry.place);
        let leaves = Aspect::Leaves.read(self.column(entry.place)).filter(|_| is_settled);
        self.confirm_with(id, &[choices, leaves.as_slice()].concat(), details)
    }

    /// Records why a column may leave although the check objects. The reason enters the receipt.
    pub fn overrule(&mut self, id: &str, reason: &str) -> Result<(), SheetError> {
        let (entry, reason) = (self.sheet.find_entry(id)?, reason.trim());
        if reason.is_empty() {
            return Err(message!(
                "sheet.unanswered",
                "give the reason for overruling the check on `{id}`",
                "请填写不采纳对 `{id}` 的核查意见的理由"
            ));
        }
        if entry.overruled.as_deref() != Some(reason) {
            let answer = self.answers.entry(entry.place).or_default();
            (answer.overruled, answer.by) = (Some(reason.to_owned()), Some(self.by.clone()));
        }
        Ok(())
    }

    /// Names the days that mean "none" in a column of dates.
    pub fn set_placeholders(&mut self, id: &str, days: &[&str]) -> Result<(), SheetError> {
        let entry = self.sheet.find_entry(id)?;
        let days = days.iter().map(|day| day.trim()).filter(|day| !day.is_empty());
        let days: Option<BTreeSet<_>> = days.map(|day| Some(dates::day(day)?.to_iso())).collect();
        let days = days.ok_or_else(|| {
            message!(
                "sheet.invalid",
                "write the placeholders of `{id}` as dates, such as 1970-01-01",
                "`{id}` 的占位日期应写作 1970-01-01 的形式"
            )
        })?;
        if !days.iter().eq(&entry.placeholders) {
            let answer = self.answers.entry(entry.place).or_default();
            answer.placeholders = Some(days);
            answer.by = answer.by.take().or(entry.status.is_confirmed().then(|| self.by.clone()));
        }
        Ok(())
    }

    /// The new dictionary.
    ///
    /// # Errors
    /// The answers would lose a join, or leave a table without its path to the patients.
    pub fn finish(mut self) -> Result<Schema, SheetError> {
        let (mut answers, before) = (std::mem::take(&mut self.answers), self.tables.clone());
        answers.retain(|place, answer| answer.by.is_some() && !self.unknown.contains(place));
        for (place, answer) in &answers {
            if let Some(meaning) = answer.choices.get(&Aspect::Meaning) {
                meaning.apply(self.column_mut(*place));
                self.follow_meaning(*place);
            }
        }
        self.tables = Schema::new(self.tables).with_proposed_roles().tables().to_vec();
        self.tables = Schema::new(self.tables).with_proposed_meanings().tables().to_vec();
        if self.sheet.models.iter().any(|table| table.data_class.is_some()) {
            let proposed = medveil_classifier::drafting::propose_clinical(Schema::new(self.tables));
            self.tables = proposed.tables().to_vec();
        }
        for (place, answer) in &answers {
            let shown = self.sheet.find_entry(&self.sheet.id(*place))?;
            let known_as = self.sheet.models[place.0].columns[place.1].known_as;
            let column = self.column_mut(*place);
            // Another meaning never lowers the knowledge that the person has seen and accepted.
            if shown.choice(Aspect::KnownAs).is_some() {
                column.known_as = column.known_as.min(known_as);
            }
            let others = answer.choices.values().filter(|it| it.aspect() != Aspect::Meaning);
            others.for_each(|choice| choice.apply(column));
            answer.details.iter().for_each(|detail| detail.apply(column));
            column.overruled = answer.overruled.clone().or(column.overruled.take());
            if let Some(days) = answer.placeholders.as_ref().filter(|_| column.is_date()) {
                column.placeholders.clone_from(days);
            }
            (column.confirmed_by, column.reviewed) = (answer.by.clone(), true);
        }
        self.check_joins(&before)?;
        self.answers = answers;
        let keys = self.confirmed_keys();
        let tables: Vec<_> =
            (0..self.tables.len()).filter_map(|at| self.table(at, &keys)).collect();
        let mut tables = updated(self.sheet.given.tables(), &tables);
        self.apply_places(&mut tables);
        let dictionary = self.sheet.given.with_tables(tables);
        Schema::from_toml(&dictionary.to_toml()).map_err(|error| error.to_message())
    }

    /// A table's entry: what is confirmed or was given, and the names of the other columns. What is
    /// withheld stays unlisted, and so withheld, until it is confirmed.
    fn table(&self, at: usize, keys: &BTreeSet<&String>) -> Option<Table> {
        let (line, model) = (&self.sheet.tables[at], &self.tables[at]);
        let is_answered = self.answers.range((at, 0)..(at + 1, 0)).next().is_some()
            || self.table_details.contains_key(&at);
        if line.status < Status::Open && !self.named.contains(&at) && !is_answered {
            return None;
        }
        let fitted = self.sheet.fitted.get(&line.file);
        let old = fitted.iter().flat_map(|table| &table.columns);
        let old: BTreeMap<&String, &Column> = old.map(|column| (&column.name, column)).collect();
        let column = |(index, column): (usize, &Column)| {
            let (place, entry) = ((at, index), self.sheet.entry(&line.id(&column.name))?);
            let is_answered = self.answers.contains_key(&place);
            let is_fact = self.related.contains(&place)
                || column.key.as_ref().is_some_and(|key| keys.contains(key));
            let mut column = column.clone();
            if is_answered || entry.status.is_confirmed() && !old.contains_key(&column.name) {
                column.forms.extend(&entry.forms);
            } else if entry.status < Status::Open && line.status != Status::New {
                return None;
            } else if self.reopened.contains(&place) && !is_fact {
                column = unanswered(&column);
            } else if !is_fact && !column.reviewed {
                let given = old.get(&column.name).copied().cloned();
                column = given.filter(|it| !is_blank(it)).unwrap_or_else(|| unanswered(&column));
            }
            if self.unknown.contains(&place) {
                // Pseudonyms protect a key, and other columns depend on it.
                column.remove |= !self.is_link(place) && self.partners(place).len() == 1;
                (column.confirmed_by, column.overruled, column.reviewed) = (None, None, false);
            }
            Some(column)
        };
        let is_decided = model.confirmed_by.is_some() || self.named.contains(&at);
        let mut table =
            if is_decided { model.clone() } else { fitted.cloned().unwrap_or_default() };
        (table.file, table.keep_types) = (line.file.clone(), model.keep_types);
        let is_named = line.is_named || table.confirmed_by.is_some();
        table.name = line.lasting_name.clone().filter(|_| is_named);
        table.layout = line.layout.clone();
        // Results and their reports are proposed together, and may be confirmed one by one.
        table.entries = model.entries;
        table.columns = model.columns.iter().enumerate().filter_map(column).collect();
        let details = self.table_details.get(&at).into_iter().flatten();
        details.for_each(|detail| detail.apply_to_table(&mut table));
        Some(table)
    }

    pub(super) fn column(&self, (table, column): EntryId) -> &Column {
        &self.tables[table].columns[column]
    }

    pub(super) fn column_mut(&mut self, (table, column): EntryId) -> &mut Column {
        &mut self.tables[table].columns[column]
    }
}
