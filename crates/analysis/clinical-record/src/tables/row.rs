//! The resources of one row. A cell that no role has taken is shown under its own header.

use std::collections::BTreeSet;

use medveil_identifiers::kind::Kind;
use medveil_identifiers::value::DateFormat;
use medveil_schema::clinical::{ClinicalRole as Role, CodeMeaning, CodedOutcome, EntryType};
use medveil_schema::{Column, Table, ValueType, table_name};
use serde_json::{Value, json};

use super::lineage::{Lineage, Relative};
use super::meaning::code_meaning;
use super::{inherited_roles, read_time};
use crate::builder::{DetailType, ResourceBuilder, concept, quantity};
use crate::{ClinicalTime, Doubt, Section, Standing, State, skin_tests};

/// The position of a row in its lineage, and of a column in that row.
type CellId = (usize, usize);

struct RowReader<'a> {
    rows: &'a [Relative<'a>],
    section: Section,
    /// In a wide table, the column whose entry is read.
    item: Option<usize>,
    taken: BTreeSet<CellId>,
}

/// A row's resources, each with whether it leaves nothing to another section.
pub(super) fn resources(lineage: &Lineage<'_>) -> Vec<(Value, bool)> {
    let Relative { meaning, cells, entry, .. } = lineage.rows[0];
    let Some(section) = entry.and_then(section) else { return Vec::new() };
    let Some(role) = meaning.repeated else { return vec![resource(lineage, section, None)] };

    let items = Vec::from_iter(meaning.with_role(role).filter(|at| !cells.masked[*at].is_empty()));
    if items.len() > 1 && !meaning.is_divisible() {
        return Vec::new();
    }
    items.into_iter().map(|item| resource(lineage, section, Some(item))).collect()
}

fn resource(lineage: &Lineage<'_>, section: Section, item: Option<usize>) -> (Value, bool) {
    let mut reader = RowReader { rows: &lineage.rows, section, item, taken: BTreeSet::new() };
    let mut resource = ResourceBuilder::new(section, reader.read_concept());
    for doubt in &lineage.doubts {
        resource.add_doubt(*doubt);
    }
    reader.read_states(&mut resource);
    reader.read_times(&mut resource);
    match section {
        Section::Results => reader.read_result(&mut resource),
        Section::Medications => reader.read_dose(&mut resource),
        Section::Allergies => {
            let signs = json!([{ "text": reader.take(Role::Reaction) }]);
            resource.push("reaction", json!({ "manifestation": signs }));
        }
        _ => {}
    }
    reader.read_context(&mut resource);
    reader.read_visit(&mut resource);
    reader.read_item(&mut resource);
    let is_whole = reader.read_rest(&mut resource);
    (resource.build(), is_whole && !lineage.doubts.contains(&Doubt::UnconfirmedStatus))
}

impl<'a> RowReader<'a> {
    fn read_concept(&mut self) -> Value {
        if let Some(test) = self.wide_test() {
            return concept(&test.name, "", "");
        }
        let (mut name, code) = (self.take(Role::ItemName), self.take(Role::ItemCode));

        // A culture without a tested drug is a result itself.
        let own = self.rows[0].meaning;
        let tests_no_drug = own.with_role(Role::ItemName).next().is_none()
            || self.find(Role::Value).is_empty() && self.find(Role::Flag).is_empty();
        let culture =
            own.with_role(Role::Organism).next().filter(|_| tests_no_drug && code.is_empty());
        let has_own_panel = self.find(Role::Panel).iter().all(|(row, _)| *row == 0);
        if name.is_empty() && (culture.is_some() || has_own_panel) {
            name = self.take(Role::Panel);
        }
        if let Some(organism) = culture.filter(|_| name.is_empty()) {
            name.clone_from(&self.column((0, organism)).name);
        }
        concept(&name, "", &code)
    }

    /// Of the states of a row and its ancestors, the least reliable ones count.
    fn read_states(&mut self, resource: &mut ResourceBuilder) {
        let mut states = Vec::new();
        for (number, row) in self.rows.iter().enumerate() {
            for at in row.meaning.statuses() {
                self.taken.insert((number, at));
                match row.meaning.state(at, &row.cells.source[at]) {
                    Some(State::Unrecognised) if row.cells.source[at].is_empty() => {
                        resource.add_doubt(Doubt::EmptyStatus);
                    }
                    Some(State::Unrecognised) => resource.add_unknown_state(&row.cells.masked[at]),
                    state => states.extend(state.filter(|it| self.inherits(number, *it))),
                }
            }
        }

        // A test may be done while its report is not final.
        let is_revisable =
            states.iter().any(|it| matches!(it, State::Preliminary | State::Corrected));
        if is_revisable && self.section != Section::Medications {
            states.retain(|state| !matches!(state, State::Final | State::Completed));
        }
        let gravest = states.iter().map(|state| state.standing()).max();
        for state in states.into_iter().filter(|state| Some(state.standing()) == gravest) {
            resource.add_state(state);
        }
    }

    /// An order that ends takes its drug with it. The end of a visit or a request changes nothing.
    fn inherits(&self, row: usize, state: State) -> bool {
        let is_visit = self.rows[row].entry == Some(EntryType::Visit);
        let is_of_report = matches!(state, State::Preliminary | State::Final | State::Corrected);
        row == 0
            || state.standing() > Standing::Past
            || !is_visit && (is_of_report || self.section == Section::Medications)
    }

    fn read_times(&mut self, resource: &mut ResourceBuilder) {
        let start = self.take_time(Role::Date);
        let lasts =
            matches!(self.section, Section::Diagnoses | Section::Medications | Section::Visits);
        let end = if lasts { self.take_time(Role::End) } else { String::new() };
        let period = ClinicalTime::parse(&start).zip(ClinicalTime::parse(&end));
        if period.is_some_and(|(start, end)| end.precedes(start)) {
            resource.add_doubt(Doubt::EndBeforeStart);
        }
        resource.set_period(&start, &end);
        if matches!(self.section, Section::Results | Section::Reports) {
            resource.set("issued", self.take_time(Role::Reported));
        }
    }

    fn read_result(&mut self, resource: &mut ResourceBuilder) {
        let (value, unit, flags) = (self.take(Role::Value), self.take_unit(), self.take_flags());
        if !value.is_empty() {
            resource.set_value(&value, &unit);
        } else if !self.find(Role::Organism).is_empty() {
            // A named drug has its judgement as the result, and a culture has its organism.
            let is_culture = self.find(Role::ItemName).is_empty();
            let value = if is_culture { self.take(Role::Organism) } else { flags.join(" ") };
            resource.set_value(&value, "");
        } else {
            resource.set_value(&self.take(Role::SkinTest), "");
        }
        for flag in flags {
            resource.push("interpretation", concept("", "", flag));
        }

        let [low, high] =
            [Role::RangeLow, Role::RangeHigh].map(|it| quantity(&self.take(it), &unit));
        let text = self.take(Role::Range);
        resource.push("referenceRange", json!({ "low": low, "high": high, "text": text }));
    }

    fn read_dose(&mut self, resource: &mut ResourceBuilder) {
        let mut amount = self.take(Role::Dose);
        if !amount.is_empty() {
            amount = format!("{amount} {}", self.take(Role::Unit)).trim().to_owned();
        }
        let mut parts = vec![amount, self.take(Role::Route), self.take(Role::Frequency)];
        parts.retain(|part| !part.is_empty());
        resource.push("dosage", json!({ "text": parts.join(", ") }));
    }

    fn read_context(&mut self, resource: &mut ResourceBuilder) {
        // Without a specimen, only the report tells the glucose in urine from that in blood.
        let panel = if self.find(Role::Specimen).is_empty() { "reported in" } else { "panel" };
        let labels = [
            (Role::Organism, "organism"),
            (Role::Specimen, "specimen"),
            (Role::Qualifier, "qualifier"),
            (Role::Panel, panel),
            (Role::SkinTest, skin_tests::LABEL),
        ];
        for (role, label) in labels {
            let is_title =
                role == Role::Panel && self.find(role).iter().all(|it| self.taken.contains(it));
            if !is_title {
                resource.add_detail(label, &self.take(role), DetailType::Text);
            }
        }
    }

    /// Without a date of its own, only its visit places an entry in time.
    fn read_visit(&self, resource: &mut ResourceBuilder) {
        let visit = self.rows[1..].iter().find(|row| row.entry == Some(EntryType::Visit));
        let Some(visit) = visit.filter(|_| self.find(Role::Date).is_empty()) else { return };
        let roles = [Role::ItemName, Role::Date, Role::End].into_iter();
        let columns = roles.flat_map(|role| visit.meaning.with_role(role));
        let mut parts = Vec::from_iter(columns.map(|at| visit.cells.masked[at].as_str()));
        parts.retain(|part| !part.is_empty());
        resource.add_detail("visit", &parts.join(", "), DetailType::Text);
    }

    /// Leaves the other items of a wide row to their own entries.
    fn read_item(&mut self, resource: &mut ResourceBuilder) {
        let meaning = self.rows[0].meaning;
        let Some((role, item)) = meaning.repeated.zip(self.item) else { return };
        for at in meaning.with_role(role) {
            let unit = meaning.model.unit_of(&self.column((0, at)).name);
            self.taken.extend(unit.and_then(|unit| Some((0, meaning.model.position(unit)?))));
            self.taken.insert((0, at));
        }

        // The header tells a main diagnosis from a secondary one.
        if role == Role::ItemName && meaning.is_divisible() {
            resource.add_detail("type", &self.column((0, item)).name, DetailType::Text);
        }
    }

    /// Returns whether none of the remaining cells belongs in another section.
    fn read_rest(&self, resource: &mut ResourceBuilder) -> bool {
        let mut is_whole = true;
        for (number, row) in self.rows.iter().enumerate() {
            let has_own_entry = number > 0 && row.entry != Some(EntryType::Context);
            for (at, column) in row.meaning.model.columns.iter().enumerate() {
                let (text, is_remark) = (&row.cells.masked[at], column.states(Role::Remark));

                // A remark on a report, such as "haemolysed", matters to each of its results.
                let is_elsewhere =
                    has_own_entry && (!is_remark || row.entry == Some(EntryType::Visit));
                if text.is_empty() || is_elsewhere || self.is_said((number, at)) {
                    continue;
                }
                let is_prose = column.kind == Some(Kind::FreeText);
                let form = if is_prose { DetailType::Narrative } else { DetailType::Text };
                resource.add_detail(&label(row.meaning.model, column), text, form);
                is_whole &= is_remark || usual_section(column).is_none_or(|it| it == self.section);
            }
        }
        is_whole
    }

    /// Whether a cell was taken, or only repeats the same column of a nearer row.
    fn is_said(&self, cell: CellId) -> bool {
        let (name, text) = (&self.column(cell).name, &self.rows[cell.0].cells.masked[cell.1]);
        self.taken.contains(&cell)
            || self.rows[..cell.0].iter().any(|row| {
                row.meaning.model.position(name).is_some_and(|at| row.cells.masked[at] == *text)
            })
    }

    /// The column whose header names the test.
    fn wide_test(&self) -> Option<&'a Column> {
        self.item.filter(|_| self.section == Section::Results).map(|at| self.column((0, at)))
    }

    fn take_unit(&mut self) -> String {
        let Relative { meaning, cells, .. } = self.rows[0];
        match self.wide_test().and_then(|test| meaning.model.unit_of(&test.name)) {
            Some(unit) => meaning.model.position(unit).map_or(unit, |at| &cells.masked[at]).clone(),
            None => self.take(Role::Unit),
        }
    }

    /// A result that one flag calls high is not normal because another finds nothing critical.
    fn take_flags(&mut self) -> Vec<&'a str> {
        let mut flags = self.take_each(Role::Flag);
        flags.dedup();
        if flags.len() > 1 {
            flags.retain(|flag| *flag != CodedOutcome::Normal.name());
        }
        flags
    }

    fn take(&mut self, role: Role) -> String {
        self.take_each(role).join(" ")
    }

    fn take_each(&mut self, role: Role) -> Vec<&'a str> {
        let cells = self.find(role);
        self.taken.extend(&cells);
        let texts = cells.into_iter().map(|(row, at)| {
            let Relative { meaning, cells, .. } = self.rows[row];
            match meaning.codes(at).and_then(|codes| code_meaning(codes, &cells.source[at])) {
                Some(CodeMeaning::Outcome(outcome)) => outcome.name(),
                _ => cells.masked[at].as_str(),
            }
        });
        texts.collect()
    }

    /// A time in ISO 8601. Any other text gets its header, so that nothing reads it as a time.
    fn take_time(&mut self, role: Role) -> String {
        let Some(&(row, at)) = self.find(role).first() else { return String::new() };
        self.taken.insert((row, at));
        let Relative { meaning, cells, .. } = self.rows[row];
        let (column, source, masked) =
            (self.column((row, at)), &cells.source[at], &cells.masked[at]);
        let dates = meaning.model.date_order.map_or_else(DateFormat::default, DateFormat::declared);
        let time = read_time(column.value_type, source, dates);
        let Some(time) = time.filter(|time| masked == source || *masked == time.describe()) else {
            return format!("{}: {masked}", column.name);
        };
        if column.placeholders.contains(&time.date_text()) {
            return String::new();
        }

        let clock = meaning.model.columns.get(at + 1).filter(|next| {
            time.clock_text().is_none()
                && (next.states(Role::Time) || next.value_type == ValueType::Time)
        });
        let exact = clock.and_then(|_| time.at(&cells.masked[at + 1]));
        self.taken.extend(exact.map(|_| (row, at + 1)));
        exact.unwrap_or(time).to_iso()
    }

    /// The filled cells with a role, in the nearest row that has any.
    fn find(&self, role: Role) -> Vec<CellId> {
        if let Some(item) = self.item.filter(|_| self.rows[0].meaning.repeated == Some(role)) {
            return vec![(0, item)];
        }
        for (number, row) in self.rows.iter().enumerate() {
            let roles = if number == 0 { vec![role] } else { inherited_roles(role, row.entry) };
            let columns = roles.into_iter().flat_map(|role| row.meaning.with_role(role));
            let filled = columns.filter(|at| !row.cells.masked[*at].is_empty());
            let cells = Vec::from_iter(filled.map(|at| (number, at)));
            if !cells.is_empty() {
                return cells;
            }
        }
        Vec::new()
    }

    fn column(&self, (row, at): CellId) -> &'a Column {
        &self.rows[row].meaning.model.columns[at]
    }
}

/// The `status` of a code must not pass for that of the patient's entry.
fn label(table: &Table, column: &Column) -> String {
    if table.reference {
        format!("{}.{}", table_name(&table.file), column.name)
    } else {
        column.name.clone()
    }
}

fn section(entry: EntryType) -> Option<Section> {
    Some(match entry {
        EntryType::Allergy => Section::Allergies,
        EntryType::Diagnosis => Section::Diagnoses,
        EntryType::Medication => Section::Medications,
        EntryType::Result => Section::Results,
        EntryType::Procedure => Section::Procedures,
        EntryType::Visit => Section::Visits,
        EntryType::Report => Section::Reports,
        EntryType::Other => Section::Other,
        EntryType::Plain | EntryType::Context | EntryType::Mixed => return None,
    })
}

/// Where a doctor would look for a column's content.
fn usual_section(column: &Column) -> Option<Section> {
    match column.kind {
        _ if column.states(Role::Allergy) => Some(Section::Allergies),
        Some(Kind::Diagnosis | Kind::DiagnosisCode) => Some(Section::Diagnoses),
        Some(Kind::Drug) => Some(Section::Medications),
        Some(Kind::Procedure) => Some(Section::Procedures),
        Some(Kind::LaboratoryValue) => Some(Section::Results),
        _ => None,
    }
}
