//! Turns the records of a block into events.

use std::collections::BTreeMap;
use std::ptr;

use medveil_anonymity::fingerprint::{SEED, both, push};
use medveil_deid_core::assess::SUPPRESSED;
use medveil_deid_core::cell::{is_missing, is_same};
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::kind::Kind;
use medveil_schema::ValueType;

use crate::account::TableAccount;
use crate::derived::DerivedCell;
use crate::event::{
    ClinicalEntry, ColumnId, EntryTopic, Event, EventDay, Fact, FactVisibility, PERSON, Term,
    VisitLikeness,
};
use crate::guide::Guide;
use crate::kinship::Kinship;
use crate::layout::{Column, ColumnMarks, Grain, Layout, Role, Topic};
use crate::patient_set::PatientSlots;
use crate::record::{Record, read_date};
use crate::{mentions, sample};

/// The kind of a fact that is the length of a stay.
pub(crate) const STAY: u8 = u8::MAX;

/// The kind of a fact in a column without a kind.
const UNNAMED: u8 = u8::MAX - 1;

/// The value of the fact that a text states the patient's age.
pub(crate) const ANY_AGE: u32 = u32::MAX;

/// Collects the events of one block of records.
pub struct Reader<'a> {
    layout: &'a Layout,
    /// By column; empty without a dictionary.
    pub(crate) marks: &'a [ColumnMarks],
    guide: &'a Guide,
    /// Whether each record counts as a patient of its own.
    is_alone: bool,
    /// The lowest rank that the sample leaves out.
    limit: Option<u64>,
    start: Option<usize>,
    positions: ColumnPositions,
    /// The latest patient on whom earlier tables have decided, with the rank if it is sampled. A
    /// patient's records mostly stand together.
    decided: Option<(u64, Option<u64>)>,
    standing: VisitLikeness,
    /// The cells of the current record, and whether each equals that of the record before.
    cells: Vec<([&'a str; 2], bool)>,
    /// The last two dates of each column, before and after.
    dates: Vec<[Option<(i32, &'a str)>; 2]>,
    /// The fact in each cell of the current record.
    facts: Vec<Option<Fact>>,
    salts: Vec<u32>,
    was_released: bool,
    pub(crate) account: TableAccount,
    person: Event,
    event: Event,
    events: Vec<Event>,
    ranked: PatientSlots,
    relatives: PatientSlots,
    /// The patients of the released records, whether they are sampled or not.
    pub(crate) released: Vec<u64>,
    pub(crate) kinship: Kinship,
}

/// The columns that each step reads.
struct ColumnPositions {
    facts: Vec<usize>,
    /// The dates that end an event, or are events of their own.
    further_dates: Vec<usize>,
    topics: Vec<(usize, Topic)>,
}

impl ColumnPositions {
    fn new(layout: &Layout) -> ColumnPositions {
        let columns = || layout.columns.iter().enumerate();
        let with_role = |roles: &[Role]| {
            columns().filter(|(_, column)| roles.contains(&column.role)).map(|(at, _)| at).collect()
        };
        ColumnPositions {
            facts: with_role(&[Role::Demographic, Role::Visit]),
            further_dates: match layout.grain {
                Grain::Detail => with_role(&[Role::End]),
                _ => with_role(&[Role::End, Role::OtherDate]),
            },
            topics: columns().filter_map(|(at, column)| Some((at, column.topic?))).collect(),
        }
    }
}

impl<'a> Reader<'a> {
    pub(crate) fn new(
        layout: &'a Layout,
        guide: &'a Guide,
        is_alone: bool,
        limit: Option<u64>,
    ) -> Self {
        let is_clinical = layout.position(Role::Visit).is_some();
        Reader {
            layout,
            marks: &[],
            guide,
            is_alone,
            limit,
            start: layout.position(Role::Start),
            positions: ColumnPositions::new(layout),
            decided: None,
            standing: if is_clinical { VisitLikeness::Clinical } else { VisitLikeness::Record },
            cells: vec![([""; 2], false); layout.columns.len()],
            dates: vec![[None; 2]; layout.columns.len()],
            facts: vec![None; layout.columns.len()],
            salts: salts(layout, guide),
            was_released: false,
            account: TableAccount::default(),
            person: Event::default(),
            event: Event::default(),
            events: Vec::new(),
            ranked: PatientSlots::default(),
            relatives: PatientSlots::default(),
            released: Vec::new(),
            kinship: Kinship::default(),
        }
    }

    /// Sets the marks of the columns, before the first record.
    #[doc(hidden)]
    pub fn set_marks(&mut self, marks: &'a [ColumnMarks]) {
        self.marks = marks;
    }

    /// Notes that a released cell of the column `at` puts a patient into a group.
    #[doc(hidden)]
    pub fn add_member(&mut self, at: usize, group: u64, patient: u64) {
        self.kinship.add_member(self.guide.column(at), group, patient);
    }

    fn is_unconfirmed(&self, at: usize) -> bool {
        self.marks.get(at).is_some_and(|marks| marks.is_unconfirmed)
    }

    pub fn add(&mut self, record: Record<'a, '_>) {
        self.add_hiding(record, &[]);
    }

    /// Adds a record whose `hidden` columns are emptied afterwards. Only the account follows that.
    #[doc(hidden)]
    pub fn add_hiding(&mut self, mut record: Record<'a, '_>, hidden: &[usize]) {
        if self.is_alone && !record.is_released {
            return;
        }
        if let Some(terms) = self.guide.account.as_ref().filter(|_| !self.is_alone) {
            self.account.add(terms, self.layout, &record, hidden);
        }
        let own = both(self.guide.table_key(), record.number);
        let patient = record.patient.or(record.visit).filter(|_| !self.is_alone).unwrap_or(own);
        if record.is_released && record.patient != self.released.last().copied() {
            self.released.extend(record.patient);
        }
        if self.guide.has_groups && record.is_released {
            self.add_labels_for_relatives(patient, &record);
        }
        let links = self.add_relatives(&record);
        let Some(rank) = self.rank(patient, &record) else { return };
        // Analyses that follow patients cannot use a record that the release does not link.
        record.is_released &= self.is_alone || self.layout.is_linked;
        self.read_cells(&record);
        let is_new_patient = (self.person.rank, self.person.patient) != (rank, patient);
        if is_new_patient {
            let next = Event { rank, patient, key: PERSON, ..Event::default() };
            self.events.extend(self.person.close(next));
        }
        let day = self.start.and_then(|start| self.dates[start][0]).map(|(day, _)| day);
        let key = match (record.visit, self.layout.grain, day) {
            (_, Grain::Patient, _) => 1,
            (Some(visit), ..) => visit,
            (None, Grain::Detail, Some(day)) => both(SEED, day as u64),
            _ => own,
        };
        let is_new_event = self.event.id() != (rank, patient, key | 1);
        if is_new_event {
            let standing =
                if record.visit.is_some() { VisitLikeness::Visit } else { self.standing };
            let next = Event { rank, patient, key: key | 1, standing, ..Event::default() };
            self.events.extend(self.event.close(next));
        }
        self.person.records |= u32::from(record.is_released);
        self.event.records += u32::from(record.is_released);
        self.add_facts(record.is_released, is_new_patient, is_new_event);
        self.add_dates(record.is_released);
        self.add_entries();
        if self.guide.has_derived {
            self.add_derived();
        }
        if record.is_released {
            self.add_chart(is_new_event, links);
            self.add_answers(record.answers);
            if self.guide.reads_gendered_words {
                self.add_gendered_words(is_new_patient);
            }
        }
    }

    /// The events, the patients who were ranked, and those whom others' records name.
    pub(crate) fn finish(mut self) -> (Vec<Event>, PatientSlots, PatientSlots) {
        self.events.extend(self.person.close(Event::default()));
        self.events.extend(self.event.close(Event::default()));
        (self.events, self.ranked, self.relatives)
    }

    /// Notes the other patients whom a released record names, and returns their fingerprint.
    fn add_relatives(&mut self, record: &Record<'a, '_>) -> Option<u64> {
        let mut links = None;
        for &(at, other) in record.relatives {
            let is_shown = record.is_released && !is_missing((record.cell)(at)[1]);
            if is_shown && record.patient != Some(other) {
                self.relatives.push(other);
                links = Some(both(links.unwrap_or(SEED), both(self.id(at).into(), other)));
            }
        }
        links
    }

    fn add_labels_for_relatives(&mut self, patient: u64, record: &Record<'a, '_>) {
        let columns = self.layout.columns.iter().enumerate();
        for (at, column) in columns.filter(|(_, column)| column.role == Role::Demographic) {
            let kind = column.kind.map_or(UNNAMED, |kind| kind as u8);
            let fact = u64::from(self.salts[at]) << u8::BITS | u64::from(kind);
            if let label @ 1.. = label((record.cell)(at)[1]) {
                self.kinship.add_label((patient, fact), label);
            }
        }
    }

    fn add_derived(&mut self) {
        let mut derived = self.person.derived.take().unwrap_or_default();
        for (at, column) in self.layout.columns.iter().enumerate() {
            let [day, released_day] = self.dates[at].map(|date| date.map(|(day, _)| day));
            if column.kind == Some(Kind::BirthDate) {
                derived.add_birth(day);
            } else if column.is_shifted {
                derived.add_shifted(released_day.and(day));
            }
            let cell = match self.marks.get(at).and_then(|marks| marks.derived_from) {
                None => None,
                Some(_) if is_missing(self.cells[at].0[1]) => None,
                Some(Kind::Age) => Some(DerivedCell::Age),
                Some(_) if column.kind == Some(Kind::EventDate) => {
                    self.moment(at, true).map(DerivedCell::Date)
                }
                Some(_) => Some(DerivedCell::Birth),
            };
            cell.into_iter().for_each(|cell| derived.add(self.id(at), cell));
        }
        self.person.derived = Some(derived);
    }

    /// The patient's rank; `None` if the sample has no room for them.
    fn rank(&mut self, patient: u64, record: &Record<'a, '_>) -> Option<u64> {
        if !self.is_alone && self.decided.is_none_or(|(latest, _)| latest != patient) {
            let rank = self.guide.patient(patient).map(|known| known.rank);
            let is_decided = rank.is_some() || self.guide.leaves_out(self.layout, patient);
            self.decided = is_decided.then_some((patient, rank));
        }
        let rank = match self.decided {
            Some((_, rank)) => rank?,
            None => {
                self.ranked.push(patient);
                let columns = self.layout.columns.iter().enumerate();
                // Records without links can be sampled by all that they show.
                let is_shown = |column: &Column| self.is_alone && column.role == Role::Visit;
                let labels = columns
                    .filter(|(_, column)| column.is_lasting() || is_shown(column))
                    .filter(|(at, _)| {
                        self.marks.get(*at).is_none_or(|marks| !marks.is_label_sparse)
                    })
                    .map(|(at, _)| (record.cell)(at)[1]);
                sample::rank(self.guide.seed, labels.fold(SEED, push), patient)
            }
        };
        self.limit.is_none_or(|limit| rank < limit).then_some(rank)
    }

    fn read_cells(&mut self, record: &Record<'a, '_>) {
        for (at, column) in self.layout.columns.iter().enumerate() {
            if column.role == Role::Unused {
                continue;
            }
            let [raw, released] = (record.cell)(at);
            let is_absent = raw.is_empty() && self.marks.get(at).is_some_and(|it| it.is_sparse);
            let cell = [raw, if record.is_released && !is_absent { released } else { "" }];
            let before = self.cells[at].0;
            let repeats = self.was_released == record.is_released
                && is_equal(before[0], cell[0])
                && is_equal(before[1], cell[1]);
            self.cells[at] = (cell, repeats);
            let is_date = matches!(column.kind, Some(Kind::EventDate | Kind::BirthDate));
            if !repeats && is_date {
                let placeholders = self.marks.get(at).map_or(&[][..], |marks| &marks.placeholders);
                self.dates[at] = cell.map(|text| read_date(column, placeholders, text));
            }
            if !repeats && matches!(column.role, Role::Demographic | Role::Visit) {
                self.facts[at] = self.fact(at, record.is_released);
            }
        }
        self.was_released = record.is_released;
    }

    fn id(&self, at: usize) -> ColumnId {
        self.guide.column(at)
    }

    fn fact(&self, at: usize, is_released: bool) -> Option<Fact> {
        let (column, [raw, released]) = (&self.layout.columns[at], self.cells[at].0);
        if column.is_shifted || released.is_empty() && is_missing(raw) {
            return None;
        }
        let (value, is_shown) =
            value_of(column.kind, [raw, released], self.dates[at], self.guide.year_tolerance);
        let state = match (is_shown, is_released) {
            (true, _) => FactVisibility::Shown,
            (false, true) => FactVisibility::Hidden,
            (false, false) => FactVisibility::Omitted,
        };
        let kind = column.kind.map_or(UNNAMED, |kind| kind as u8);
        let label = match label(released) {
            0 => 0,
            label => label ^ self.salts[at],
        };
        Some(Fact { kind, value, state, column: self.id(at), label })
    }

    fn add_facts(&mut self, is_released: bool, is_new_patient: bool, is_new_event: bool) {
        for &at in &self.positions.facts {
            let column = &self.layout.columns[at];
            let is_visit = column.role == Role::Visit;
            if !is_visit && !is_released {
                continue;
            }
            if column.is_shifted {
                let birth = self.moment(at, is_released);
                self.person.start = self.person.start.into_iter().chain(birth).min();
            }
            let (Some(fact), ([raw, _], repeats)) = (self.facts[at], self.cells[at]) else {
                continue;
            };
            let is_new = !repeats || if is_visit { is_new_event } else { is_new_patient };
            let copy = (fact.state == FactVisibility::Hidden).then(|| self.copy_of(raw)).flatten();
            let copy = copy.map(|column| Fact { state: FactVisibility::Mentioned, column, ..fact });
            let owner = if is_visit { &mut self.event } else { &mut self.person };
            owner.facts.extend(is_new.then_some(fact).into_iter().chain(copy));
        }
    }

    /// A recipient knows a patient's race no less if a questionnaire states it.
    fn add_answers(&mut self, answers: &[(usize, Kind)]) {
        for &(at, kind) in answers {
            let (cell, column) = (self.cells[at].0, self.id(at));
            let (value, is_shown) =
                value_of(Some(kind), cell, [None; 2], self.guide.year_tolerance);
            let state = if is_shown { FactVisibility::Shown } else { FactVisibility::Hidden };
            let fact = Fact { kind: kind as u8, value, state, column, label: label(cell[1]) };
            self.person.facts.extend((fact.label != 0).then_some(fact));
        }
    }

    /// `wife` beside a hidden sex tells it, also where too few patients have the word for a hint.
    fn add_gendered_words(&mut self, is_new_patient: bool) {
        let kind = Kind::Sex as u8;
        let mut own = self.positions.facts.iter().filter_map(|at| self.facts[*at]);
        let own = own.find(|fact| fact.kind == kind && fact.state == FactVisibility::Hidden);
        let earlier = self.guide.patient(self.person.patient).filter(|_| !self.is_alone);
        let earlier = earlier.and_then(|known| known.hidden.iter().find(|fact| fact.0 == kind));
        let Some(value) = own.map(|fact| fact.value).or(earlier.map(|fact| fact.1)) else { return };

        for (at, column) in self.layout.columns.iter().enumerate() {
            let ([_, released], repeats) = self.cells[at];
            if matches!(column.role, Role::Content | Role::Visit | Role::FreeText)
                && (is_new_patient || !repeats || own.is_some())
                && medveil_schema::has_gendered_word(released)
            {
                let (state, column) = (FactVisibility::Mentioned, self.id(at));
                self.person.facts.push(Fact { kind, value, state, column, label: 0 });
            }
        }
    }

    /// A column of the chart that has this text too. Short texts are often equal by chance.
    fn copy_of(&self, raw: &str) -> Option<ColumnId> {
        let mut columns = self.layout.columns.iter().zip(&self.cells);
        let copy = columns.position(|(column, ([_, released], _))| {
            column.role == Role::Content && raw.len() > 2 && is_equal(released, raw)
        });
        copy.map(|at| self.id(at))
    }

    fn moment(&self, at: usize, is_released: bool) -> Option<EventDay> {
        let (column, [raw, released]) = (&self.layout.columns[at], self.dates[at]);
        let is_shifted = column.is_shifted && released.is_some();
        let label = match released {
            Some((_, time)) if is_shifted => push(SEED, time) as u32 | 1,
            _ => label(self.cells[at].0[1]),
        };
        let is_detail = self.layout.grain == Grain::Detail;
        let order = u32::from(is_detail) << 1 | u32::from(!is_released);
        Some(EventDay {
            precedence: order << ColumnId::BITS | u32::from(self.id(0)),
            // A year alone, or a date that cannot be read, still has its label.
            day: raw.map(|(day, _)| day).or((label != 0).then_some(i32::MIN))?,
            released: released.map(|(day, _)| day),
            is_shifted: is_shifted && raw.is_some(),
            label,
        })
    }

    fn add_dates(&mut self, is_released: bool) {
        let start = self.start.and_then(|at| self.moment(at, is_released));
        self.event.start = self.event.start.into_iter().chain(start).min();
        let day = start.and_then(EventDay::shifted).zip(self.start);
        self.event.last_day = self.event.last_day.max(day.map(|(day, at)| (day, self.id(at))));
        for &at in &self.positions.further_dates {
            let Some(moment) = self.moment(at, is_released) else { continue };
            if self.layout.columns[at].role == Role::OtherDate {
                let (rank, patient, _) = self.event.id();
                let key = both(self.id(at).into(), moment.day as u64) | 1;
                // An emptied date looks like one that was never entered.
                let (records, start) = ((is_released && moment.label != 0).into(), Some(moment));
                self.events.push(Event { rank, patient, key, records, start, ..Event::default() });
            } else {
                self.event.end = self.event.end.into_iter().chain([moment]).min();
                let stay = start.map(|start| stay(start, moment, self.id(at)));
                self.event.facts.extend(stay.filter(|_| is_released));
            }
        }
    }

    fn add_entries(&mut self) {
        for &(at, topic) in &self.positions.topics {
            let [raw, released] = self.cells[at].0;
            let entry = match topic {
                _ if raw.is_empty() => None,
                Topic::Result { test } => {
                    let name = test.map_or([""; 2], |test| self.cells[test].0);
                    result(self.id(at), name, [raw, released])
                }
                _ if is_missing(raw) => None,
                Topic::Diagnosis => {
                    Some(named(EntryTopic::Diagnosis, [raw, released].map(category)))
                }
                Topic::Drug => Some(named(EntryTopic::Drug, [raw, released])),
            };
            self.event.entries.extend(entry);
        }
    }

    fn add_chart(&mut self, is_new_event: bool, links: Option<u64>) {
        let (mut chart, mut named, mut unconfirmed) = (links, None, None);
        for (at, column) in self.layout.columns.iter().enumerate() {
            let ([_, released], repeats) = self.cells[at];
            if column.role == Role::Unused || released.is_empty() {
                continue;
            }
            let id = self.id(at);
            let text = match self.dates[at][1].filter(|_| column.is_shifted) {
                Some((day, time)) => {
                    self.event.days.add(id, day);
                    if self.is_unconfirmed(at) && column.may_be_known() {
                        self.person.days.add(id, day);
                    }
                    time
                }
                None if column.role.needs_released_text() => released,
                None if is_missing(released) => continue,
                None => "",
            };
            let cell = push(SEED ^ u64::from(id), text);
            chart = Some(both(chart.unwrap_or(SEED), cell));
            if column.is_named {
                named = Some(both(named.unwrap_or(SEED), cell));
            }
            if self.is_unconfirmed(at) && column.may_be_known() {
                unconfirmed = Some(both(unconfirmed.unwrap_or(SEED), cell));
            }
            match column.role {
                Role::FreeText => self.add_text(id, released),
                Role::RelativeTime => self.event.has_text = true,
                Role::Charge => self.event.charges = self.event.charges.wrapping_add(cell),
                Role::Content | Role::Reference
                    if (is_new_event || !repeats) && self.is_term(column, released) =>
                {
                    self.event.terms.push(Term { column: id, value: cell as u16 });
                }
                _ => {}
            }
        }
        self.event.chart = self.event.chart.wrapping_add(chart.unwrap_or(0));
        self.person.unconfirmed = self.person.unconfirmed.wrapping_add(unconfirmed.unwrap_or(0));
        let is_patient = self.layout.grain == Grain::Patient;
        let owner = if is_patient { &mut self.person } else { &mut self.event };
        owner.named = owner.named.wrapping_add(named.unwrap_or(0));
    }

    /// Whether a cell is a category or a code, and not a measurement.
    fn is_term(&self, column: &Column, text: &str) -> bool {
        let is_whole = || text.bytes().all(|byte| byte.is_ascii_digit());
        match column.value_type {
            _ if column.kind == Some(Kind::LaboratoryValue) => false,
            ValueType::Number => self.layout.grain != Grain::Detail && is_whole(),
            ValueType::Mixed => is_whole() || text.parse::<f32>().is_err(),
            _ => true,
        }
    }

    fn add_text(&mut self, column: ColumnId, text: &str) {
        self.event.has_text = true;
        let earlier = self.guide.patient(self.person.patient).filter(|_| !self.is_alone);
        let columns = self.layout.columns.iter().zip(&self.facts);
        let own =
            columns.filter_map(|(column, fact)| fact.filter(|_| column.role == Role::Demographic));
        let own = own.filter(|fact| fact.state == FactVisibility::Hidden);
        let mut hidden: Vec<(u8, u32)> = own.map(|fact| (fact.kind, fact.value)).collect();
        hidden.extend(earlier.into_iter().flat_map(|known| &known.hidden));
        let mention = |(kind, value)| Fact {
            kind,
            value,
            state: FactVisibility::Mentioned,
            column,
            label: 0,
        };
        let facts = &mut self.person.facts;
        let opening = mentions::opening(text);
        if !hidden.is_empty() {
            mentions::each_phrase(&opening, |phrase| {
                facts.extend(hidden.iter().copied().filter(|fact| fact.1 == phrase).map(mention));
            });
        }
        let is_thorough = self.guide.reads_whole_texts;
        let sex = hidden.iter().find(|(kind, _)| is_thorough && *kind == Kind::Sex as u8);
        facts.extend(sex.copied().filter(|_| mentions::implies_sex(text)).map(mention));
        let has_age = mentions::has_age(&opening)
            || is_thorough && (mentions::has_age(text) || mentions::has_informal_age(text));
        let has_age =
            has_age && !(self.guide.skips_thresholds && mentions::has_only_thresholds(text));
        facts.extend(has_age.then(|| mention((Kind::Age as u8, ANY_AGE))));
    }
}

/// Equal cells of an encoded column are the same slice.
#[inline]
fn is_equal(a: &str, b: &str) -> bool {
    ptr::eq(a, b) || is_same(a.as_bytes(), b.as_bytes())
}

/// What sets each column's labels apart, so that two flags `1, 0` differ from `0, 1`. A demographic
/// that several tables repeat stays one fact. Salts are even, because labels are odd.
fn salts(layout: &Layout, guide: &Guide) -> Vec<u32> {
    let mut seen = BTreeMap::new();
    let salt = |(at, column): (usize, &Column)| match column.kind {
        _ if !guide.separates_columns => 0,
        None | Some(Kind::Measure) => u32::from(guide.column(at)) << 1,
        Some(kind) if column.role == Role::Demographic => {
            *seen.entry(kind).and_modify(|salt| *salt += 2).or_insert(0)
        }
        Some(_) => 0,
    };
    layout.columns.iter().enumerate().map(salt).collect()
}

fn label(released: &str) -> u32 {
    if released.is_empty() || released == SUPPRESSED { 0 } else { push(SEED, released) as u32 | 1 }
}

/// The value of a fact, and whether the release shows it. Ages stay numbers, so that the first can
/// be found. Of a birth date only the year can be read from other columns.
fn value_of(
    kind: Option<Kind>,
    cell: [&str; 2],
    dates: [Option<(i32, &str)>; 2],
    tolerance: u32,
) -> (u32, bool) {
    let number = match kind {
        Some(Kind::Age) => cell.map(|text| text.trim().parse::<f32>().ok().map(|age| age as u32)),
        Some(Kind::BirthDate) => [0, 1].map(|side| {
            let date = dates[side].and_then(|(day, _)| Date::from_day_number(day));
            date.map(|date| date.year() as u32).or_else(|| cell[side].trim().parse().ok())
        }),
        _ => [None; 2],
    };
    match number {
        [Some(raw), released] => {
            (raw, released.is_some_and(|shown| shown.abs_diff(raw) <= tolerance))
        }
        _ => (mentions::fingerprint(cell[0]), cell[0] == cell[1]),
    }
}

/// The length of a stay. Shifting both of its dates keeps it.
fn stay(start: EventDay, end: EventDay, column: ColumnId) -> Fact {
    let days = end.day.wrapping_sub(start.day);
    let released = end.released.zip(start.released).map(|(end, start)| end - start);
    let label = match released.filter(|_| end.is_shifted) {
        Some(days) => both(days as u64, end.label.into()) as u32 | 1,
        None => end.label,
    };
    let state = if released == Some(days) { FactVisibility::Shown } else { FactVisibility::Hidden };
    Fact { kind: STAY, value: days as u32, state, column, label }
}

/// The category of an ICD-10 code, such as `E11` for `E11.9`. Other texts are their own category.
fn category(text: &str) -> &str {
    let is_code = matches!(text.as_bytes(), [b'A'..=b'Z', b'0'..=b'9', b'0'..=b'9', ..]);
    if is_code && !text.contains('-') { &text[..3] } else { text }
}

fn named(topic: EntryTopic, [raw, released]: [&str; 2]) -> ClinicalEntry {
    ClinicalEntry {
        topic,
        subject: push(SEED, raw) as u32,
        is_lost: raw != released,
        numbers: [0; 2],
    }
}

fn result(column: ColumnId, test: [&str; 2], [raw, released]: [&str; 2]) -> Option<ClinicalEntry> {
    let number = |text: &str| text.trim().parse::<f32>().ok().filter(|number| number.is_finite());
    let before = number(raw)?;
    let after = if ptr::eq(raw, released) { Some(before) } else { number(released) };
    Some(ClinicalEntry {
        topic: EntryTopic::Result,
        subject: push(SEED ^ u64::from(column), test[0]) as u32,
        is_lost: after.is_none() || !is_equal(test[0], test[1]),
        numbers: [before, after.unwrap_or(0.0)].map(f32::to_bits),
    })
}
