//! Copies the events of each release into the pooled tables, under new integer keys.

use std::collections::BTreeMap;
use std::fmt::Write as _;

use foldhash::HashMap;
use medveil_deid_core::job::Job;
use medveil_errors::Message;
use medveil_identifiers::code::calendar::{Date, Precision};
use serde::Serialize;

use super::concepts::Concepts;
use super::output::{Output, TableWriter};
use super::persons::Persons;
use super::site::Site;
use crate::mapper::FROM_EHR;
use crate::model::{CODE_SYSTEM, Domain, NUMBER, PERSON_ID, TEXT, UNIT, VISIT_ID};
use crate::results::split_sign;
use crate::terminology::LOCAL;

/// The DDL's limit for source values, in characters.
const MAX_TEXT: usize = 50;
/// OMOP's concepts for the sign before a result.
const OPERATORS: [(&str, &str); 4] =
    [("<", "4171756"), ("<=", "4171754"), (">", "4172704"), (">=", "4171755")];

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
}

pub(super) type SiteCounts = BTreeMap<Domain, TableCounts>;

pub(super) struct Events {
    /// Each table, with the number of its rows.
    tables: BTreeMap<Domain, (TableWriter, u32)>,
}

/// One row of a release, with the cells that its table lacks empty.
struct Event<'a> {
    pseudonym: &'a str,
    start: &'a str,
    end: &'a str,
    concept: &'a str,
    code: &'a str,
    system: &'a str,
    number: &'a str,
    unit: &'a str,
    text: &'a str,
    visit: &'a str,
}

/// The state of copying one release.
struct Copier<'a> {
    site: u32,
    persons: &'a mut Persons,
    concepts: &'a mut Concepts,
    visits: HashMap<Box<str>, u32>,
    /// The row's id, person, visit and site as text.
    keys: [String; 4],
}

impl Events {
    pub(super) fn new(output: &Output<'_>) -> Result<Events, Message> {
        let mut tables = BTreeMap::new();
        for domain in Domain::CLINICAL.into_iter().chain([Domain::Visit]) {
            let (id, prefix) = (format!("{}_id", domain.table()), domain.name());
            let [type_concept, concept, code, source_concept] =
                ["type_concept_id", "concept_id", "source_value", "source_concept_id"]
                    .map(|suffix| format!("{prefix}_{suffix}"));
            let (start, end) = (domain.dates()[0], domain.dates().get(1).copied().unwrap_or(""));
            let given = [
                &*id,
                PERSON_ID,
                VISIT_ID,
                "provider_id",
                "care_site_id",
                start,
                end,
                &type_concept,
                &concept,
                &code,
                &source_concept,
                "operator_concept_id",
                NUMBER,
                "unit_concept_id",
                UNIT,
                TEXT,
            ];
            tables.insert(domain, (output.table(domain.table(), &given)?, 0));
        }
        Ok(Events { tables })
    }

    pub(super) fn add_site(
        &mut self,
        site: &Site,
        (persons, concepts): (&mut Persons, &mut Concepts),
        job: &Job<'_>,
    ) -> Result<SiteCounts, Message> {
        let (visits, keys) = Default::default();
        let mut copier = Copier { site: site.number, persons, concepts, visits, keys };
        let mut all = SiteCounts::new();
        // Visits come first, since the other tables refer to them.
        for domain in Domain::ALL.into_iter().skip(1).filter(|domain| site.has(*domain)) {
            let (concept, code) = (domain.code_columns())
                .map_or(("visit_concept_id", ""), |columns| (columns.concept, columns.code));
            let (start, end) = (domain.dates()[0], domain.dates().get(1).copied().unwrap_or(""));
            let columns =
                [PERSON_ID, start, end, concept, code, CODE_SYSTEM, NUMBER, UNIT, TEXT, VISIT_ID];
            let (counts, mut table) =
                (all.entry(domain).or_default(), self.tables.get_mut(&domain));
            site.each_row(domain, &columns, job, &mut |row| {
                let [pseudonym, start, end, concept, code, system, number, unit, text, visit] =
                    std::array::from_fn(|at| row[at]);
                let event = Event {
                    pseudonym,
                    start,
                    end,
                    concept,
                    code,
                    system,
                    number,
                    unit,
                    text,
                    visit,
                };
                copier.copy(domain, &event, table.as_deref_mut(), counts)
            })?;
        }
        Ok(all)
    }

    pub(super) fn finish(self) -> Result<(), Message> {
        self.tables.into_values().try_for_each(|(table, _)| table.finish())
    }
}

impl Copier<'_> {
    /// Deaths and observation periods have no `table`. They are merged for each person.
    fn copy(
        &mut self,
        domain: Domain,
        event: &Event<'_>,
        table: Option<&mut (TableWriter, u32)>,
        counts: &mut TableCounts,
    ) -> Result<(), Message> {
        let Some(start) = day(event.start).filter(|_| !event.pseudonym.is_empty()) else {
            counts.left_out += 1;
            return Ok(());
        };
        counts.rows += 1;
        let (person, end) = (self.persons.number(self.site, event.pseudonym), day(event.end));
        counts.reversed += u64::from(end.is_some_and(|end| end < start));
        let mut cut = |text| {
            let end = str::char_indices(text).nth(MAX_TEXT).map(|(at, _)| at);
            counts.cut += u64::from(end.is_some());
            &text[..end.unwrap_or(text.len())]
        };
        let (sign, number) = split_sign(event.number);
        let is_number = number.parse::<f64>().is_ok_and(f64::is_finite);
        // Only a measurement has a column for the sign.
        let is_plain = is_number && (sign.is_empty() || domain == Domain::Measurement);
        let text = if is_plain || event.number.is_empty() { event.text } else { event.number };
        let [code, unit, text] = [event.code, event.unit, text].map(&mut cut);
        let unit_concept = self.concepts.of_unit(unit);
        let [source_concept, standard] = self.concepts.of_code(domain, event.system, code);
        let has_concept = event.concept.parse::<i32>().is_ok_and(|id| id > 0);
        let concept = if has_concept { event.concept } else { standard };
        counts.unmapped += u64::from(event.system == LOCAL && !has_concept);
        let Some((table, rows)) = table else {
            match domain {
                Domain::Death => {
                    self.persons.add_death(person, start, [concept, code, source_concept])
                }
                _ => self.persons.add_period(person, start, end.unwrap_or(start)),
            }
            return Ok(());
        };
        *rows += 1;
        if domain == Domain::Visit && !event.visit.is_empty() {
            self.visits.entry(event.visit.into()).or_insert(*rows);
        }
        let visit = self.visits.get(event.visit).copied();
        counts.without_visit += u64::from(visit.is_none() && !event.visit.is_empty());
        let numbers = [Some(*rows), Some(self.persons.id(person)), visit, Some(self.site)];
        for (key, number) in self.keys.iter_mut().zip(numbers) {
            key.clear();
            // Writing to a string never fails.
            let _ = number.map(|number| write!(key, "{number}"));
        }
        self.persons.add_event(person, start);
        let end = end.or(matches!(domain, Domain::Visit | Domain::Drug).then_some(start));
        let (start, end) = (start.to_iso(), end.map(Date::to_iso).unwrap_or_default());
        let operator = OPERATORS.iter().find(|(known, _)| is_plain && *known == sign);
        let [id, person, visit, site] = &self.keys;
        table.write(&[
            id,
            person,
            visit,
            site,
            site,
            &start,
            &end,
            FROM_EHR,
            concept,
            code,
            source_concept,
            operator.map_or("", |(_, concept)| concept),
            if is_plain { number } else { "" },
            &unit_concept,
            unit,
            text,
        ])
    }
}

fn day(text: &str) -> Option<Date> {
    Date::parse(text).filter(|parsed| parsed.precision == Precision::Day).map(|parsed| parsed.date)
}
