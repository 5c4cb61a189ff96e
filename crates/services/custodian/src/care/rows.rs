//! Turns the rows of a table into FHIR resources. Every visible cell goes into one of them.

use medveil_clinical_record::builder::{DetailType, ResourceBuilder, WITHHELD, concept, quantity};
use medveil_clinical_record::{ClinicalTime, Section, Standing, State};
use medveil_deid_core::cell::same_header;
use medveil_deid_core::input::value::{DateFormat, is_missing};
use medveil_deid_core::kind::Kind;
use medveil_ledger::vocabulary::DataClasses;
use medveil_protocol::care::CareSection;
use medveil_schema::dates::{day_of, is_placeholder};
use medveil_schema::{ValueType, table_name};
use serde_json::{Value, json};

use super::classes::permits;
use super::masking::is_listed;
use super::roles::{self, Column, Extra, Roles};
use super::row_state::{RowState, StateColumn, is_suspected};
use crate::layout::SchemaFile;

const REACTION: &str = "reaction reactions manifestation 反应 过敏反应 症状 过敏症状";
const END: &str = "end stop discontinu resolved abatement 结束 停止 停药 停嘱";

/// A table whose columns have their roles.
pub(super) struct Table<'a> {
    pub(super) name: &'a str,
    pub(super) dates: DateFormat,
    /// The columns that are withheld because they have no class.
    pub(super) unclassified: Vec<usize>,
    section: CareSection,
    columns: &'a [Column],
    roles: Roles,
    /// The time of day that belongs to the date.
    clock: Option<usize>,
    end: Option<usize>,
    /// The result of a row whose value is not a number.
    text_value: Option<usize>,
    /// These count even if they are withheld: a cancelled order is no medication.
    states: Vec<(usize, StateColumn)>,
}

/// The time in a cell, if it has a single reading. A guess could swap day and month.
pub(super) fn read_time(column: &Column, cell: &str, dates: DateFormat) -> Option<ClinicalTime> {
    match column.value_type {
        ValueType::UnixTime => {
            let ticks: i64 = cell.split('.').next()?.parse().ok()?;
            let day = day_of(ValueType::UnixTime, cell);
            let mut readings =
                [ticks, ticks / 1000].into_iter().filter_map(ClinicalTime::from_unix);
            readings.find(|time| time.day() == day)
        }
        form @ (ValueType::DecimalYear | ValueType::ShortDate) => Some(day_of(form, cell)?.into()),
        ValueType::DayNumber => None,
        _ => ClinicalTime::parse_cell(cell, dates),
    }
}

impl<'a> Table<'a> {
    pub(super) fn new(file: &'a SchemaFile, columns: &'a [Column], classes: &DataClasses) -> Self {
        let clinical = columns.iter().enumerate().filter(|(_, column)| column.is_clinical);
        let (visible, hidden): (Vec<_>, Vec<_>) =
            clinical.partition(|(_, column)| permits(classes, column.classes.as_ref()));
        let unclassified = hidden.iter().filter(|(_, column)| column.classes.is_none());
        let order = file.latest_model().and_then(|model| model.date_order);
        let section = roles::section(file, columns);
        let mut roles = Roles::assign(section, visible, &file.path);
        // The reason for a visit is no new diagnosis, and a flag is no result.
        let is_aside = |extra: &mut Extra| {
            let column = &columns[extra.column];
            extra.section == CareSection::Diagnoses && column.has("reason")
                || extra.section == CareSection::Results && StateColumn::detect(column).is_some()
        };
        roles.details.extend(roles.extras.extract_if(.., is_aside).map(|extra| extra.column));
        roles.details.sort_unstable();
        roles.details.dedup();
        let is_counter = |column: &Column| column.value_type == ValueType::DayNumber;
        roles.details.extend(roles.date.take_if(|at| is_counter(&columns[*at])));
        let only = |fits: &dyn Fn(&Column) -> bool| {
            let mut found = roles.details.iter().copied().filter(|at| fits(&columns[*at]));
            found.next().filter(|_| found.next().is_none())
        };
        let date = roles.date.map(|at| stem(&columns[at].name));
        let clock = only(&|column| Some(stem(&column.name)) == date)
            .or_else(|| only(&|column| stem(&column.name).is_empty()));
        let lasts = [CareSection::Diagnoses, CareSection::Medications].contains(&section);
        let end =
            only(&|it| lasts && it.kind == Some(Kind::EventDate) && it.has(END) && !is_counter(it));
        let text_value = only(&|column| {
            section == CareSection::Results
                && column.contains("value result 结果")
                && column.contains("value_source text string 文本 定性")
        });
        let named_by = roles.value.and_then(|at| columns[at].named_by.as_deref());
        let title = only(&|column| named_by.is_some_and(|name| same_header(name, &column.name)));
        roles.title = roles.title.or(title);
        let states = columns.iter().enumerate();
        Self {
            unclassified: unclassified.map(|(at, _)| *at).collect(),
            name: table_name(&file.path),
            dates: order.map_or_else(DateFormat::default, DateFormat::declared),
            states: states.filter_map(|(at, it)| Some((at, StateColumn::detect(it)?))).collect(),
            section,
            columns,
            roles,
            clock,
            end,
            text_value,
        }
    }

    pub(super) fn resources(&self, cells: &[Option<String>]) -> Vec<Value> {
        let mut row = Row { table: self, cells, used: Vec::new() };
        let (start, states) = (row.start(), row.states());
        let mut resources = Vec::new();
        let mut add = |mut resource: ResourceBuilder, applies: &dyn Fn(Standing) -> bool| {
            for (state, word) in &states {
                match state {
                    RowState::Known(state) if applies(state.standing()) => {
                        resource.add_state(*state)
                    }
                    RowState::Unknown if applies(Standing::Uncertain) => {
                        resource.add_unknown_state(word)
                    }
                    _ => {}
                }
            }
            resources.push(resource.build());
        };
        if let Some(main) = row.main(&start) {
            add(main, &|_| true);
        }
        for extra in &self.roles.extras {
            // The diagnosis of a finished visit has not ended, and an allergy outlasts an order.
            let applies = |standing| {
                extra.section == self.section
                    || extra.section != CareSection::Allergies && standing >= Standing::Planned
            };
            if let Some(resource) = row.extra(extra, &start) {
                add(resource, &applies);
            }
        }
        resources
    }
}

/// A row that is being read.
struct Row<'a> {
    table: &'a Table<'a>,
    cells: &'a [Option<String>],
    /// The columns that have found a better place than a detail.
    used: Vec<Option<usize>>,
}

impl<'a> Row<'a> {
    fn cell(&self, column: Option<usize>) -> &'a str {
        column.and_then(|at| self.cells.get(at)?.as_deref()).unwrap_or_default()
    }

    fn take(&mut self, column: Option<usize>) -> &'a str {
        self.used.push(column);
        self.cell(column)
    }

    fn time(&self, column: Option<usize>) -> Option<ClinicalTime> {
        read_time(&self.table.columns[column?], self.cell(column), self.table.dates)
    }

    /// In ISO 8601, or as it was written if it cannot be read.
    fn start(&mut self) -> String {
        let (column, clock) = (self.table.roles.date, self.table.clock);
        let Some(date) = self.time(column) else {
            let text = self.cell(column);
            return if is_missing(text) { String::new() } else { text.to_owned() };
        };
        let is_bare =
            date.clock_text().is_none_or(|clock| clock.trim_matches(['0', ':']).is_empty());
        let whole = self.time(clock).filter(|time| time.day() == date.day());
        let time_of_day = Some(self.cell(clock)).filter(|text| text.contains([':', '：', '时']));
        let exact = whole.or_else(|| date.at(time_of_day?)).filter(|_| is_bare);
        self.used.extend(exact.map(|_| clock));
        exact.unwrap_or(date).to_iso()
    }

    /// Each with the source's word for it, unless that is withheld.
    fn states(&mut self) -> Vec<(RowState, &'a str)> {
        let (table, mut states) = (self.table, Vec::new());
        for &(at, form) in &table.states {
            let Some(state) = form.read(&table.columns[at], self.cell(Some(at))) else {
                self.used.push(form.is_unset(self.cell(Some(at))).then_some(at));
                continue;
            };
            // The status of a visit or of an unknown table may be anything, such as `alive`.
            let is_open_ended = matches!(table.section, CareSection::Visits | CareSection::Other);
            if matches!(state, RowState::Unknown) && is_open_ended {
                continue;
            }
            let is_visible = table.roles.details.contains(&at);
            self.used.push(matches!(form, StateColumn::OwnStatus).then_some(at));
            states.push((state, if is_visible { self.cell(Some(at)) } else { WITHHELD }));
        }
        states
    }

    fn main(&mut self, start: &str) -> Option<ResourceBuilder> {
        let Table { roles, columns, section, name, .. } = self.table;
        let title = self.take(roles.title);
        let value = match self.cell(roles.value) {
            "" => self.take(self.table.text_value),
            value => value,
        };
        let is_named = !title.is_empty() || !self.cell(roles.code).is_empty();
        // Without a name of its own, a row must not pass for a diagnosis or a drug.
        let kind = match section {
            CareSection::Visits | CareSection::Reports | CareSection::Allergies => *section,
            _ if is_named || !value.is_empty() => *section,
            _ => CareSection::Other,
        };
        let mut resource = self.resource(kind, if is_named { title } else { name }, roles.code);
        // Some systems write 1900-01-01 or 9999-12-31 for "not yet".
        let end = self
            .time(self.table.end)
            .filter(|end| kind == *section && !end.day().is_some_and(is_placeholder));
        self.used.extend(end.map(|_| self.table.end));
        resource.set_period(start, &end.map(ClinicalTime::to_iso).unwrap_or_default());
        if !["", "NULL", "null", "NaN", "NA", "N/A", "\\N"].contains(&value) {
            resource.set_value(value, self.take(roles.unit));
        }
        if kind == CareSection::Results {
            let [low, high] = [roles.low, roles.high].map(|at| quantity(self.take(at), ""));
            let (text, flag) = (self.take(roles.range), self.take(roles.flag));
            resource.push("referenceRange", json!({ "low": low, "high": high, "text": text }));
            resource.push("interpretation", json!({ "text": flag }));
        }
        let others = [roles.unit, roles.low, roles.high, roles.range, roles.flag];
        let details = roles.details.iter().copied().chain(others.into_iter().flatten());
        let mut has_content =
            is_named || !value.is_empty() || kind == CareSection::Visits && !start.is_empty();
        for at in details.filter(|at| !self.used.contains(&Some(*at))) {
            let (column, text) = (&columns[at], self.cell(Some(at)));
            has_content |= !text.is_empty();
            if kind == CareSection::Allergies && is_listed(REACTION, &column.name.to_lowercase()) {
                resource.push("reaction", json!({ "manifestation": [{ "text": text }] }));
            } else {
                resource.add_detail(&column.name, text, detail_type(column, text));
            }
        }
        // A dose without its frequency must not look complete.
        for at in &self.table.unclassified {
            resource.add_unread(&columns[*at].name, WITHHELD, DetailType::Text);
        }
        has_content.then_some(resource)
    }

    fn extra(
        &self,
        &Extra { section, column, code }: &Extra,
        start: &str,
    ) -> Option<ResourceBuilder> {
        let (header, text) = (&self.table.columns[column].name, self.cell(Some(column)));
        if is_missing(text) && is_missing(self.cell(code)) && section != CareSection::Allergies
            || text.is_empty() && code.is_none()
        {
            return None;
        }
        let mut resource = match section {
            CareSection::Results => self.resource(section, header, code),
            // The cell may say only yes or no.
            CareSection::Allergies => self.resource(section, &format!("{header}: {text}"), code),
            _ => self.resource(section, text, code),
        };
        match section {
            CareSection::Results => resource.set_value(text, ""),
            CareSection::Allergies if is_missing(text) => resource.add_unknown_state(text),
            _ => {}
        }
        resource.set_period(start, "");
        Some(resource)
    }

    fn resource(&self, section: CareSection, title: &str, code: Option<usize>) -> ResourceBuilder {
        let system = code.and_then(|at| self.table.columns[at].system()).unwrap_or_default();
        let section = match section {
            CareSection::Allergies => Section::Allergies,
            CareSection::Diagnoses => Section::Diagnoses,
            CareSection::Medications => Section::Medications,
            CareSection::Results => Section::Results,
            CareSection::Visits => Section::Visits,
            CareSection::Procedures => Section::Procedures,
            CareSection::Reports => Section::Reports,
            _ => Section::Other,
        };
        // A mapped dataset has only the codes of its tests.
        let is_bare_test = title.is_empty() && section == Section::Results;
        let usual = is_bare_test.then(|| medveil_omop::test_name(self.cell(code))).flatten();
        let mut resource =
            ResourceBuilder::new(section, concept(usual.unwrap_or(title), system, self.cell(code)));
        if section == Section::Diagnoses && is_suspected(title) {
            resource.add_state(State::Provisional);
        }
        resource
    }
}

fn detail_type(column: &Column, text: &str) -> DetailType {
    let is_code = text.is_ascii() && text.contains(|letter: char| letter.is_ascii_digit());
    match column.kind {
        Some(Kind::FreeText) => DetailType::Narrative,
        Some(Kind::Drug | Kind::DiagnosisCode) if is_code => DetailType::Code,
        _ if column.has("diagnos dx icd 诊断") && super::restricted::is_code(text) => {
            DetailType::Code
        }
        _ => DetailType::Text,
    }
}

/// What `sample_date` and `sample_time` have in common.
fn stem(header: &str) -> String {
    let parts = ["date", "time", "日期", "时间", "_", " "];
    parts.iter().fold(header.to_lowercase(), |stem, part| stem.replace(part, ""))
}
