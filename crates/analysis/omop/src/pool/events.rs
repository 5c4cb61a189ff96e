//! Copies the events of each release into the pooled tables, under new integer keys.
//!
//! A row goes into the table of its standard concept, and a code with several concepts gives a row
//! for each. OHDSI's tools look for a concept nowhere else.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use foldhash::HashMap;
use medveil_deid_core::job::Job;
use medveil_errors::Message;
use medveil_identifiers::code::calendar::{Date, Precision};
use serde::Serialize;

use super::concepts::{Concepts, Meaning, Target, shared_id};
use super::eras::{self, Span};
use super::output::{Output, TableWriter};
use super::persons::Persons;
use super::site::Site;
use crate::mapper::FROM_EHR;
use crate::model::{CODE_SYSTEM, Domain, Field, NUMBER, PERSON_ID, TEXT, UNIT, VISIT_ID};
use crate::results::{Operator, split_sign};
use crate::terminology::LOCAL;

/// The DDL's limit for source values, in characters.
const MAX_TEXT: usize = 50;
/// OMOP's concepts for the most common results in words.
const FINDINGS: [(&str, &str); 4] =
    [("positive", "9191"), ("阳性", "9191"), ("negative", "9189"), ("阴性", "9189")];

/// What became of one table of one release.
#[derive(Clone, Default, Serialize)]
pub(super) struct TableCounts {
    pub(super) rows: u64,
    /// Rows with neither a standard code nor a concept.
    pub(super) unmapped: u64,
    /// Rows that OMOP cannot hold, since the release has no patient or no day for them.
    pub(super) left_out: u64,
    /// Texts that were cut to the DDL's length.
    pub(super) cut: u64,
    /// Rows whose visit is not in the release.
    pub(super) without_visit: u64,
    /// Rows that end before they start.
    pub(super) reversed: u64,
    pub(super) without_concept: u64,
    /// The further rows of codes with several concepts.
    pub(super) added: u64,
    /// Rows, added ones included, that went into another table.
    pub(super) moved: u64,
    /// Exposures that are in no era, since the vocabulary names no ingredient.
    pub(super) without_ingredient: u64,
}

pub(super) type SiteCounts = BTreeMap<Domain, TableCounts>;

pub(super) struct Events {
    /// Each table, with the number of its rows.
    tables: BTreeMap<Domain, (TableWriter, u32)>,
    conditions: Vec<Span>,
    exposures: Vec<Span>,
}

/// One row of a release, with the cells that its table lacks empty.
struct Event<'a> {
    domain: Domain,
    /// The ids of its person and its visit.
    person: u32,
    visit: Option<u32>,
    start: Date,
    end: Option<Date>,
    number: &'a str,
    unit: &'a str,
    text: &'a str,
    /// By their fields.
    details: [&'a str; Field::COUNT],
}

/// The state of copying one release.
struct Copier<'a> {
    site: u32,
    events: &'a mut Events,
    persons: &'a mut Persons,
    concepts: &'a mut Concepts,
    visits: HashMap<Box<str>, u32>,
    counts: TableCounts,
    /// The row's id, person, visit, site and concept as text.
    keys: [String; 5],
}

impl Events {
    pub(super) fn new(output: &Output<'_>) -> Result<Events, Message> {
        let mut tables = BTreeMap::new();
        for domain in Domain::FACTS.into_iter().chain([Domain::Visit]) {
            let (id, columns) = (format!("{}_id", domain.table()), shared_columns(domain));
            let mut given = vec![
                &*id,
                "provider_id",
                "care_site_id",
                "value_as_string",
                "unit_source_concept_id",
            ];
            given.extend(columns.iter().map(String::as_str));
            tables.insert(domain, (output.table(domain.table(), &given)?, 0));
        }
        Ok(Events { tables, conditions: Vec::new(), exposures: Vec::new() })
    }

    pub(super) fn add_site(
        &mut self,
        site: &Site,
        (persons, concepts): (&mut Persons, &mut Concepts),
        job: &Job<'_>,
    ) -> Result<SiteCounts, Message> {
        let (visits, counts, keys) = Default::default();
        let mut copier =
            Copier { site: site.number, events: self, persons, concepts, visits, counts, keys };
        let mut all = SiteCounts::new();
        // Visits come first, since the other tables refer to them.
        for domain in Domain::ALL.into_iter().skip(1).filter(|domain| site.has(*domain)) {
            let shared = shared_columns(domain);
            let columns =
                Vec::from_iter([CODE_SYSTEM].into_iter().chain(shared.iter().map(|it| &**it)));
            site.each_row(domain, &columns, job, &mut |row| copier.copy(domain, row))?;
            all.insert(domain, std::mem::take(&mut copier.counts));
        }
        Ok(all)
    }

    pub(super) fn finish(self, output: &Output<'_>) -> Result<(), Message> {
        self.tables.into_values().try_for_each(|(table, _)| table.finish())?;
        eras::write("condition_era", self.conditions, output)?;
        eras::write("drug_era", self.exposures, output)
    }
}

impl Copier<'_> {
    /// `row` has the code's system, then the [`shared_columns`].
    fn copy(&mut self, domain: Domain, row: &[&str]) -> Result<(), Message> {
        let cells = std::array::from_fn(|at| row[at]);
        let [system, pseudonym, key, start, end, concept, code, number, unit, text] = cells;
        let Some(start) = day(start).filter(|_| !pseudonym.is_empty()) else {
            self.counts.left_out += 1;
            return Ok(());
        };
        let (person, end) = (self.persons.number(self.site, pseudonym), day(end));
        self.counts.rows += 1;
        self.counts.reversed += u64::from(end.is_some_and(|end| end < start));
        self.counts.unmapped += u64::from(system == LOCAL && shared_id(concept).is_none());
        let [code, unit, text] = [code, unit, text].map(|text| self.cut(text));
        let details = details(&row[cells.len()..]);
        let source = details[Field::SourceConcept as usize];
        let meaning = self.concepts.of_code(domain, [system, code, concept, source]);
        // Deaths and observation periods are merged for each person.
        if domain == Domain::Death {
            let cause = if let [only] = &meaning.targets[..] { only.concept } else { 0 };
            self.persons.add_death(
                person,
                start,
                [&cause.to_string(), code, &meaning.source_concept],
            );
            return Ok(());
        } else if domain == Domain::ObservationPeriod {
            self.persons.add_period(person, start, end.unwrap_or(start));
            return Ok(());
        } else if domain == Domain::Visit && !key.is_empty() {
            self.visits.entry(key.into()).or_insert(self.events.tables[&domain].1 + 1);
        }
        self.persons.add_event(person, domain, start);
        let (person, visit) = (self.persons.id(person), self.visits.get(key).copied());
        self.counts.without_visit += u64::from(visit.is_none() && !key.is_empty());
        self.route(
            &Event { domain, person, visit, start, end, number, unit, text, details },
            &meaning,
        )
    }

    fn route(&mut self, event: &Event<'_>, meaning: &Meaning) -> Result<(), Message> {
        let has_answer = shared_id(event.details[Field::ValueConcept as usize]).is_some();
        let has_result = has_answer || !event.number.is_empty() || !event.text.is_empty();
        let (mut written, mut last) = (0, None);
        for target in &meaning.targets {
            // Among the conditions, a negative test would lose its result and become a diagnosis.
            let fits = !has_result || target.domain.is_none_or(Domain::has_results);
            // A source in OMOP already has a row for each implied result.
            let is_repeated = has_answer && last.replace(target.concept) == Some(target.concept);
            if fits && !is_repeated {
                self.write(event, meaning, target)?;
                written += 1;
            }
        }
        self.counts.added += written.max(1) - 1;
        if written == 0 { self.write(event, meaning, &Target::default()) } else { Ok(()) }
    }

    fn write(
        &mut self,
        event: &Event<'_>,
        meaning: &Meaning,
        target: &Target,
    ) -> Result<(), Message> {
        let domain = target.domain.unwrap_or(event.domain);
        self.counts.moved += u64::from(domain != event.domain);
        self.counts.without_concept += u64::from(target.concept == 0);
        self.add_to_eras(domain, event, target);
        let (sign, number) = split_sign(event.number);
        let is_number = number.parse::<f64>().is_ok_and(f64::is_finite);
        // Only a measurement has a column for the sign.
        let is_plain = is_number && (sign.is_empty() || domain == Domain::Measurement);
        let text = if is_plain || number.is_empty() { event.text } else { self.cut(event.number) };
        let (number, words) = if is_plain { (number, "") } else { ("", text) };
        let finding = FINDINGS.iter().find(|(word, _)| word.eq_ignore_ascii_case(text));
        let mut details = event.details;
        let original = match self.cut(details[Field::Unit as usize]) {
            unit if unit.is_empty() || domain != Domain::Measurement => String::new(),
            unit => self.concepts.of_original_unit(unit).to_string(),
        };
        for (field, default) in [
            (Field::SourceConcept, &*meaning.source_concept),
            (Field::TypeConcept, FROM_EHR),
            (Field::UnitConcept, self.concepts.of_unit(event.unit)),
            (Field::ValueConcept, finding.map_or(&*target.value, |(_, concept)| concept)),
        ] {
            if !default.is_empty() && shared_id(details[field as usize]).is_none() {
                details[field as usize] = default;
            }
        }
        if let Some(operator) = Operator::find(sign).filter(|_| is_plain) {
            details[Field::Operator as usize] = operator.concept;
        }
        let (table, rows) = self.events.tables.get_mut(&domain).expect("each event has a table");
        *rows += 1;
        let numbers =
            [Some(*rows), Some(event.person), event.visit, Some(self.site), Some(target.concept)];
        for (key, number) in self.keys.iter_mut().zip(numbers) {
            key.clear();
            // Writing to a string never fails.
            let _ = number.map(|number| write!(key, "{number}"));
        }
        let end =
            event.end.or(matches!(domain, Domain::Visit | Domain::Drug).then_some(event.start));
        let (start, end) = (event.start.to_iso(), end.map(Date::to_iso).unwrap_or_default());
        let [id, person, visit, site, concept] = self.keys.each_ref().map(String::as_str);
        let shared =
            [person, visit, &start, &end, concept, &meaning.code, number, event.unit, text];
        let details = Field::DETAILS.map(|field| details[field as usize]);
        table.write(&[&[id, site, site, words, &original][..], &shared, &details].concat())
    }

    fn add_to_eras(&mut self, domain: Domain, event: &Event<'_>, target: &Target) {
        let Event { person, start, end, .. } = *event;
        // By OMOP's convention, a condition without an end lasts until the next day.
        let end = end.or(start.shifted((domain == Domain::Condition).into())).unwrap_or(start);
        let span = |concept: &u32| Span { person, concept: *concept, start, end: end.max(start) };
        if domain == Domain::Condition && target.concept > 0 {
            self.events.conditions.push(span(&target.concept));
        } else if domain == Domain::Drug {
            self.counts.without_ingredient += u64::from(target.ingredients.is_empty());
            self.events.exposures.extend(target.ingredients.iter().map(span));
        }
    }

    fn cut<'a>(&mut self, text: &'a str) -> &'a str {
        let end = text.char_indices().nth(MAX_TEXT).map(|(at, _)| at);
        self.counts.cut += u64::from(end.is_some());
        &text[..end.unwrap_or(text.len())]
    }
}

/// The columns that are copied from a release. One that a table lacks has an empty name.
fn shared_columns(domain: Domain) -> Vec<String> {
    let (concept, code) = (domain.code_columns())
        .map_or(("visit_concept_id", ""), |columns| (columns.concept, columns.code));
    let (start, end) = (domain.dates()[0], domain.dates().get(1).copied().unwrap_or(""));
    let columns = [PERSON_ID, VISIT_ID, start, end, concept, code, NUMBER, UNIT, TEXT];
    let details = Field::DETAILS.map(|field| domain.detail_column(field).unwrap_or_default());
    columns.into_iter().map(str::to_owned).chain(details).collect()
}

/// The details by their fields. A plan may have put a range or a star in the place of a number.
fn details<'a>(cells: &[&'a str]) -> [&'a str; Field::COUNT] {
    let mut details = [""; Field::COUNT];
    for (field, cell) in Field::DETAILS.into_iter().zip(cells).filter(|(it, cell)| it.allows(cell))
    {
        let is_local = field.is_concept() && shared_id(cell).is_none();
        details[field as usize] = if is_local { "0" } else { cell };
    }
    details
}

fn day(text: &str) -> Option<Date> {
    Date::parse(text).filter(|parsed| parsed.precision == Precision::Day).map(|parsed| parsed.date)
}
