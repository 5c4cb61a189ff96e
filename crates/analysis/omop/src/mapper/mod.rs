//! Applies a mapping to a source, and writes the tables of the model.
//!
//! Rows are streamed. Memory holds a few facts about each patient, and each distinct code.

mod cells;
mod codes;
mod persons;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use medveil_deid_core::job::Job;
use medveil_errors::{Coded as _, Message, message};
use medveil_identifiers::cell;
use medveil_identifiers::code::calendar::{Date, Order};
use medveil_identifiers::number::Mark;
use medveil_schema::screen::can_be;

use self::cells::{Dates, visit_concept};
use self::codes::Codes;
pub(crate) use self::codes::Unmapped;
use self::persons::Persons;
use crate::binding::Binding;
use crate::coverage::{Counts, Coverage, Issue};
use crate::csv::{CsvFile, file_error};
use crate::identities::IdentityNumbers;
use crate::mapping::Mapping;
use crate::model::{Domain, Field};
use crate::results::TestResult;
use crate::source::{Input, Reading, Row};
use crate::terminology::{LOCAL, Terminology};
use crate::vocabulary::Vocabulary;

/// OMOP's type concept for a record from an electronic health record.
pub(crate) const FROM_EHR: &str = "32817";

/// A shorter id occurs in codes by chance.
const MIN_ID: usize = 4;

/// What a mapping has made of a source.
#[derive(Clone, Debug, serde::Serialize)]
#[non_exhaustive]
pub struct Mapped {
    pub coverage: Coverage,
    /// The names of the tables and columns that were read.
    #[serde(skip)]
    pub read: Vec<String>,
    /// The tables that no rule reads.
    pub unread: Vec<String>,
    #[serde(skip)]
    pub other_numbers: IdentityNumbers,
}

/// Maps a source into the empty, private folder `out`. The tables still identify their patients.
///
/// # Errors
/// A file cannot be read or written, the mapping does not fit the source, or it would leave out
/// most rows of a rule.
pub fn map(
    inputs: &[PathBuf],
    mapping: &Mapping,
    out: &Path,
    job: &Job<'_>,
) -> Result<Mapped, Message> {
    let terminology = Terminology::load(mapping, job)?;
    let input = Input::open(inputs, mapping, out, job)?;
    let mut vocabulary = Vocabulary::default();
    if let Some(folder) = &mapping.vocabulary {
        // A first pass finds the codes, so that only their concepts are held.
        let mut wanted = run(&input, mapping, (&terminology, &vocabulary), None, job)?.codes.wanted;
        wanted.codes.extend(terminology.targets().cloned());
        vocabulary = Vocabulary::load(folder, &wanted, job)?;
    }
    let Mapper { mut coverage, persons, .. } =
        run(&input, mapping, (&terminology, &vocabulary), Some(out), job)?;
    for (domain, _) in coverage.0.iter().filter(|(_, counts)| counts.rows == 0) {
        let path = table_path(out, *domain);
        std::fs::remove_file(&path).map_err(file_error(&path))?;
    }
    for (domain, count) in input.unclear.iter().filter(|(it, _)| mapping.rules.contains_key(it)) {
        coverage.0.entry(*domain).or_default().issues.insert(Issue::UnclearState, *count);
    }
    let coverage =
        Coverage(coverage.0.into_iter().filter(|(_, of)| *of != Counts::default()).collect());
    Binding::new(mapping.rules.clone(), terminology, coverage.clone()).write(out)?;
    Ok(Mapped {
        coverage,
        read: input.read,
        unread: input.unread,
        other_numbers: persons.other_numbers,
    })
}

/// The codes of a source for which the mapping has no standard one.
pub(crate) fn unmapped(
    inputs: &[PathBuf],
    mapping: &Mapping,
    scratch: &Path,
    job: &Job<'_>,
) -> Result<Vec<(Domain, Unmapped)>, Message> {
    let (terminology, vocabulary) = (Terminology::load(mapping, job)?, Vocabulary::default());
    let input = Input::open(inputs, mapping, scratch, job)?;
    Ok(run(&input, mapping, (&terminology, &vocabulary), None, job)?.codes.into_unmapped())
}

/// Maps all rows. If dates such as `03/04/2024` turn out to have one order, it starts again.
fn run<'a>(
    input: &Input,
    mapping: &Mapping,
    terms: (&'a Terminology, &'a Vocabulary),
    out: Option<&Path>,
    job: &Job<'_>,
) -> Result<Mapper<'a>, Message> {
    let mut order = mapping.date_order.unwrap_or(job.hints.dates);
    loop {
        let mut mapper = Mapper::new(mapping, terms, order);
        let result = mapper.all(input, out, job);
        match mapper.dates.needed_order() {
            None => return result.map(|()| mapper),
            Some(Some(found)) if order == Order::Undeclared => order = found,
            Some(_) => {
                return Err(message!(
                    "mapping.source",
                    "dates such as 03/04/2024 have no single reading; set `date-order` to the \
                     source's `day-first` or `month-first`",
                    "03/04/2024 这类日期无法确定日、月顺序；请按数据源将 `date-order` 设为 \
                     `day-first` 或 `month-first`"
                ));
            }
        }
    }
}

struct Mapper<'a> {
    terminology: &'a Terminology,
    mark: Mark,
    dates: Dates,
    codes: Codes<'a>,
    persons: Persons,
    coverage: Coverage,
    /// The memory of one row, reused for the next.
    result: TestResult,
    visit: String,
}

/// A table that is being filled. A trial has no file.
struct Output {
    file: Option<CsvFile>,
    counts: Counts,
}

impl<'a> Mapper<'a> {
    fn new(mapping: &Mapping, terms: (&'a Terminology, &'a Vocabulary), order: Order) -> Self {
        let mark = |is_comma| if is_comma { Mark::Comma } else { Mark::Point };
        Mapper {
            terminology: terms.0,
            mark: mapping.decimal_comma.map_or(Mark::Unknown, mark),
            dates: Dates::new(order),
            codes: Codes::new(terms.0, terms.1),
            persons: Persons::default(),
            coverage: Coverage::default(),
            result: TestResult::default(),
            visit: String::new(),
        }
    }

    fn all(&mut self, input: &Input, out: Option<&Path>, job: &Job<'_>) -> Result<(), Message> {
        let mut readings = BTreeMap::from([(Domain::ObservationPeriod, Vec::new())]);
        for reading in &input.readings {
            readings.entry(reading.domain).or_default().push(reading);
        }
        for (domain, readings) in readings {
            let create = |out| CsvFile::create(&table_path(out, domain), &domain.columns());
            let mut output =
                Output { file: out.map(create).transpose()?, counts: Counts::default() };
            for reading in readings {
                let before = output.counts.clone();
                self.codes.begin_rule();
                input
                    .each_row(reading, job, &mut |row| self.row(reading, row, &mut output))
                    .and_then(|()| {
                        output.check_left_out(&before).or_else(|error| self.defer(error))
                    })
                    .map_err(|error| error.located(&reading.place))?;
            }
            if domain == Domain::ObservationPeriod && output.counts.rows == 0 {
                for (id, first, last) in self.persons.periods() {
                    output.write(&[id, &first.to_iso(), &last.to_iso(), FROM_EHR])?;
                }
            }
            output.file.map(CsvFile::finish).transpose()?;
            self.coverage.0.insert(domain, output.counts);
        }
        Ok(())
    }

    /// Goes on after ambiguous dates, since later rows may show their order.
    fn defer(&self, error: Message) -> Result<(), Message> {
        if self.dates.needed_order().is_some() { Ok(()) } else { Err(error) }
    }

    fn row(
        &mut self,
        reading: &Reading,
        row: &Row<'_>,
        output: &mut Output,
    ) -> Result<(), Message> {
        let (domain, id) = (reading.domain, cell::identity(row.get(Field::Person)));
        if domain == Domain::Person {
            return self.persons.add(&id, row, &mut self.dates, output);
        }
        if is_blank(reading, row) {
            return Ok(());
        }
        let Some(person) = self.persons.get(&id) else {
            output.counts.note(Issue::NoPerson);
            return Ok(());
        };
        let Some(start) = self.dates.day(row.get(Field::Date)) else {
            output.counts.note(Issue::NoDate);
            return Ok(());
        };
        let end = self.dates.end(start, row, &mut output.counts);
        if !person.add_event(domain, start, end, &mut output.counts) {
            return Ok(());
        }
        let is_open_ended = matches!(domain, Domain::Condition | Domain::Procedure);
        let (start, end) = (start.to_iso(), end.or((!is_open_ended).then_some(start)));
        let end = end.map(Date::to_iso).unwrap_or_default();
        // Some systems number visits within each patient.
        let visit = cell::identity(row.get(Field::Visit));
        self.visit.clear();
        if !visit.is_empty() || domain == Domain::Visit {
            self.visit.extend([&*id, "/", if visit.is_empty() { &start } else { &*visit }]);
        }
        match domain {
            Domain::Visit => {
                output.write(&[&id, &start, &end, visit_concept(row.get(Field::Type)), &self.visit])
            }
            Domain::ObservationPeriod => output.write(&[&id, &start, &end, FROM_EHR]),
            _ => self.fact(reading, row, [&id, &start, &end], output),
        }
    }

    /// Writes a row that has a code.
    fn fact(
        &mut self,
        reading: &Reading,
        row: &Row<'_>,
        [id, start, end]: [&str; 3],
        output: &mut Output,
    ) -> Result<(), Message> {
        let found = self.codes.find(reading, row, &mut output.counts);
        let [concept, code, system] = found.cells.each_ref().map(String::as_str);
        // A plan keeps the columns of codes and units, so neither may hold the patient's id.
        let has_id = |text: &str| id.len() >= MIN_ID && text.contains(id);
        let code = if system == LOCAL && has_id(code) { LOCAL } else { code };
        if reading.domain == Domain::Death {
            return output.write(&[id, start, concept, code, system]);
        }
        if !reading.domain.has_results() {
            return output.write(&[id, start, end, concept, code, system, &self.visit]);
        }
        let mut value = row.get(Field::Value);
        // The model has no labels, so a plan could no longer tell that a result is an address.
        if found.announces.is_some_and(|kind| can_be(kind, value)) {
            output.counts.note(Issue::Identifying);
            value = "";
        }
        let conversion = found.code.as_ref().and_then(|code| self.terminology.conversion(code));
        self.result.read(value, &found.unit, conversion, self.mark);
        let TestResult { number, unit, text, has_other_unit } = &self.result;
        if *has_other_unit {
            output.counts.note(Issue::OtherUnit);
        }
        let unit = if has_id(unit) { "" } else { unit };
        output.write(&[id, start, concept, code, system, number, unit, text, &self.visit])
    }
}

impl Output {
    fn write(&mut self, cells: &[&str]) -> Result<(), Message> {
        self.counts.rows += 1;
        self.file.as_mut().map_or(Ok(()), |file| file.write(cells.iter().copied()))
    }

    /// Refuses a rule that has left out most of its rows. It names a wrong column.
    fn check_left_out(&self, before: &Counts) -> Result<(), Message> {
        let left_out = self.counts.left_out() - before.left_out();
        let all = left_out + self.counts.rows - before.rows;
        let new = |issue: &Issue| self.counts.count(*issue) - before.count(*issue);
        let cause = std::cmp::max_by_key(Issue::NoPerson, Issue::NoDate, new).describe();
        if 2 * left_out <= all {
            return Ok(());
        }
        Err(message!(
            "mapping.source",
            "{left_out} of {all} rows would be {cause}; correct `person` and `date`, or select \
             rows with `where`",
            "{all} 行中有 {left_out} 行将{cause}；请更正 `person` 和 `date`，或用 `where` 筛选"
        ))
    }
}

/// Whether a row has nothing for this rule, as with an empty column of a wide table.
fn is_blank(reading: &Reading, row: &Row<'_>) -> bool {
    let lacks = |field| cell::is_missing(row.get(field));
    match reading.domain {
        Domain::Death => lacks(Field::Date),
        Domain::Person | Domain::Visit | Domain::ObservationPeriod => false,
        _ if reading.is_one_test => row.get(Field::Value).is_empty(),
        _ => [Field::Code, Field::Label, Field::Concept, Field::Value].into_iter().all(lacks),
    }
}

fn table_path(folder: &Path, domain: Domain) -> PathBuf {
    folder.join(format!("{}.csv", domain.table()))
}
