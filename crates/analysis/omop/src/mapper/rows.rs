//! Turns the rows of one rule into rows of the model.

use medveil_errors::Message;
use medveil_identifiers::cell;
use medveil_identifiers::number::Mark;
use medveil_schema::screen::can_be;

use super::cells::{is_demographic, visit_concept};
use super::codes::Found;
use super::{FROM_EHR, Mapper, Output};
use crate::balance::Fate;
use crate::coverage::Issue;
use crate::model::{Domain, Field};
use crate::results::{DIGITS, TestResult, signed_value};
use crate::source::{Consumer, Reading, Row};
use crate::terminology::{LOCAL, Terminology};

/// A shorter id occurs in codes by chance.
const MIN_ID: usize = 4;

pub(super) struct RuleMapper<'a, 'b> {
    pub(super) mapper: &'a mut Mapper<'b>,
    pub(super) reading: &'a Reading,
    pub(super) output: &'a mut Output,
}

impl Consumer for RuleMapper<'_, '_> {
    fn row(&mut self, row: &Row<'_>) -> Result<Fate, Message> {
        let fate = self.map(row)?;
        match fate {
            Fate::NoPerson => self.note(Issue::NoPerson, 1),
            Fate::NoDate => self.note(Issue::NoDate, 1),
            Fate::NoNumber => self.note(Issue::NoNumber, 1),
            Fate::Unresolved => self.note(Issue::Unjoined, 1),
            _ => {}
        }
        Ok(fate)
    }

    fn note(&mut self, issue: Issue, count: u64) {
        // A person's repeated rows become one.
        if issue != Issue::Repeated || self.reading.domain != Domain::Person {
            self.output.counts.add(issue, count);
        }
    }
}

impl RuleMapper<'_, '_> {
    fn map(&mut self, row: &Row<'_>) -> Result<Fate, Message> {
        let (mapper, output) = (&mut *self.mapper, &mut *self.output);
        let (domain, id) = (self.reading.domain, cell::identity(row.get(Field::Person)));
        if domain == Domain::Person {
            return mapper.persons.add(&id, row, &mut mapper.dates, output);
        }
        if let Some(fate) = lacks_content(self.reading, row) {
            return Ok(fate);
        }
        let Some(value) = signed_value(row) else { return Ok(Fate::NoNumber) };
        let Some(person) = mapper.persons.get(&id) else { return Ok(Fate::NoPerson) };
        let Some(start) = mapper.dates.day(row.get(Field::Date)) else { return Ok(Fate::NoDate) };
        let end = mapper.dates.end(start, row, &mut output.counts);
        if !person.add_event(domain, start, end, &mut mapper.begin, &mut output.counts) {
            return Ok(Fate::Context);
        }
        let is_open = matches!(domain, Domain::Condition | Domain::Procedure | Domain::Device);
        let days = [Some(start), end.or((!is_open).then_some(start))];
        let days = days.map(|day| day.map(|day| mapper.days.get(day)));
        let [start, end] = days.each_ref().map(|day| day.as_deref().unwrap_or_default());
        // Some systems number visits within each patient.
        let visit = cell::identity(row.get(Field::Visit));
        mapper.visit.clear();
        if !visit.is_empty() || domain == Domain::Visit {
            mapper.visit.extend([&*id, "/", if visit.is_empty() { start } else { &*visit }]);
        }
        output.details.read(row, mapper.mark, &mut output.counts);
        match domain {
            Domain::Visit => {
                let concept = visit_concept(row.get(Field::Type));
                output.write(&[&id, start, end, concept, &mapper.visit])?;
            }
            Domain::ObservationPeriod => output.write(&[&id, start, end, FROM_EHR])?,
            _ => self.facts(row, [&id, start, end, &value])?,
        }
        Ok(if Domain::FACTS.contains(&domain) { Fate::Mapped } else { Fate::Context })
    }

    /// Writes a row for each code that a row has.
    fn facts(&mut self, row: &Row<'_>, cells: [&str; 4]) -> Result<(), Message> {
        let Mapper { codes, terminology, result, visit, mark, .. } = &mut *self.mapper;
        let (domain, output) = (self.reading.domain, &mut *self.output);
        let fact = Fact { domain, row, cells, visit, mark: *mark, terminology };
        for found in codes.find(self.reading, row, &mut output.counts) {
            fact.write(found, result, output)?;
            // Pooling would take the further rows for copies of the first.
            output.details.set(Field::SourceConcept, "");
        }
        Ok(())
    }
}

/// A coded row, apart from its code.
struct Fact<'a> {
    domain: Domain,
    row: &'a Row<'a>,
    /// The patient, the first and the last day, and the result.
    cells: [&'a str; 4],
    visit: &'a str,
    mark: Mark,
    terminology: &'a Terminology,
}

impl Fact<'_> {
    fn write(
        &self,
        found: &Found,
        result: &mut TestResult,
        output: &mut Output,
    ) -> Result<(), Message> {
        let Fact { domain, row, cells: [id, start, end, value], visit, mark, terminology } = *self;
        let [concept, code, system] = found.cells.each_ref().map(String::as_str);
        // A plan keeps the columns of codes and units, so neither may hold the patient's id.
        let has_id = |text: &str| id.len() >= MIN_ID && text.contains(id);
        let code = if system == LOCAL && has_id(code) { LOCAL } else { code };
        if domain == Domain::Death {
            return output.write(&[id, start, concept, code, system]);
        }
        if !domain.has_results() {
            return output.write(&[id, start, end, concept, code, system, visit]);
        }
        if found.answer > 0 {
            output.details.set(Field::ValueConcept, &found.answer.to_string());
        }
        let answer = output.details.get(Field::ValueConcept).parse().unwrap_or(0);
        let original = row.get(Field::SourceValue);
        let identifies = |kind| answer > 0 || can_be(kind, value) || can_be(kind, original);
        // The model has no labels, so a plan could no longer tell that a result is an address.
        if found.announces.is_some_and(identifies) || answer > 0 && is_demographic(answer) {
            output.counts.note(Issue::Identifying);
            output.details.set(Field::ValueConcept, "");
            return output.write(&[id, start, concept, code, system, "", "", "", visit]);
        }
        let conversion = found.code.as_ref().and_then(|code| terminology.conversion(code));
        match result.read(value, &found.unit, conversion, row.mark(Field::Value, mark)) {
            Some(factor) => output.details.convert(factor, DIGITS),
            None if conversion.is_none() => result.add_finding(original),
            None => {}
        }
        let TestResult { number, unit, text, has_other_unit, inline_unit } = &*result;
        output.counts.add(Issue::OtherUnit, (*has_other_unit).into());
        let written = inline_unit.as_ref().unwrap_or(&found.written_unit).as_written();
        let is_changed = written != unit && !number.is_empty() && !has_id(written);
        output.details.set(Field::Unit, if is_changed { written } else { "" });
        let unit = if has_id(unit) { "" } else { unit };
        output.write(&[id, start, concept, code, system, number, unit, text, visit])
    }
}

/// The fate of a row that has nothing for this rule, as with an empty column of a wide table.
fn lacks_content(reading: &Reading, row: &Row<'_>) -> Option<Fate> {
    use Field::{Code, Concept, Date, Label, SourceConcept, Value, ValueConcept};
    let lacks = |field| cell::is_missing(row.get(field)) && !row.has_failed(field);
    match reading.domain {
        Domain::Death => lacks(Date).then_some(Fate::NoValue),
        Domain::Person | Domain::Visit | Domain::ObservationPeriod => None,
        _ if row.has_failed(Value) => Some(Fate::NoNumber),
        _ if reading.is_one_test => {
            (row.get(Value).is_empty() && lacks(ValueConcept)).then_some(Fate::NoValue)
        }
        _ => {
            let is_blank = [Code, Label, Concept, SourceConcept, Value].into_iter().all(lacks);
            is_blank.then_some(if reading.is_join { Fate::Unresolved } else { Fate::NoCode })
        }
    }
}
