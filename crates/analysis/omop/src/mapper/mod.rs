//! Applies a mapping to a source, and writes the tables of the model.
//!
//! Rows are streamed. Memory holds a few facts about each patient, each distinct code, and at most
//! one byte for each row.

mod cells;
mod codes;
mod details;
mod persons;
mod rows;

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use medveil_deid_core::job::Job;
use medveil_errors::{Coded as _, Message, message};
use medveil_identifiers::code::calendar::Order;
use medveil_identifiers::number::Mark;
use medveil_scratch::Storage;

use self::codes::Codes;
pub(crate) use self::codes::Unmapped;
use self::details::Details;
use self::persons::Persons;
use self::rows::RuleMapper;
use crate::balance::{Accounts, Balance};
use crate::binding::Binding;
use crate::confirmation::Confirmation;
use crate::coverage::{Counts, Coverage, Issue, Shares};
use crate::csv::{CsvFile, file_error};
use crate::dates::{Dates, DayTexts};
use crate::identities::IdentityNumbers;
use crate::mapping::Mapping;
use crate::model::{Domain, Field};
use crate::observed::RecordsBegin;
use crate::results::TestResult;
use crate::source::{Input, Reading};
use crate::terminology::Terminology;
use crate::vocabulary::Vocabulary;

/// OMOP's type concept for a record from an electronic health record.
pub(crate) const FROM_EHR: &str = "32817";

/// What a mapping has made of a source.
#[derive(Clone, Debug, serde::Serialize)]
pub struct Mapped {
    pub coverage: Coverage,
    pub balance: Balance,
    /// Both in percent, as others are told them.
    #[serde(skip)]
    pub shares: Shares,
    /// The names of the tables and columns that were read.
    #[serde(skip)]
    pub read: Vec<String>,
    /// Those of them that have restricted or genomic data.
    #[serde(skip)]
    pub guarded: Vec<String>,
    /// The source dictionary by which they were read. It is empty if the mapping has none.
    #[serde(skip)]
    pub dictionary: medveil_schema::Schema,
    #[serde(skip)]
    pub confirmation: Confirmation,
    /// The tables that no rule reads.
    pub unread: Vec<String>,
    #[serde(skip)]
    pub other_numbers: IdentityNumbers,
}

/// Maps a source into the empty, private folder `out`. The tables still identify their patients, so
/// a working copy needs a `storage` that seals them.
///
/// # Errors
/// A file cannot be read or written, the mapping does not fit the source, or it loses more rows
/// than it may.
pub fn map(
    inputs: &[PathBuf],
    mapping: &Mapping,
    out: &Path,
    storage: &Storage,
    job: &Job<'_>,
) -> Result<Mapped, Message> {
    let terminology = Terminology::load(mapping, job)?;
    let input = Input::open(inputs, mapping, job)?;
    let mut vocabulary = Vocabulary::default();
    if let Some(folder) = &input.vocabulary {
        // A first pass finds the codes, so that only their concepts are held.
        let mut wanted = run(&input, mapping, (&terminology, &vocabulary), None, job)?.codes.wanted;
        wanted.codes.extend(terminology.targets().cloned());
        vocabulary = Vocabulary::load(folder, &wanted, job)?;
    }
    let Mapper { mut coverage, persons, accounts, .. } =
        run(&input, mapping, (&terminology, &vocabulary), Some((out, storage)), job)?;
    let balance = Balance::new(accounts, mapping);
    if mapping.is_strict() {
        balance.check_accepted()?;
    }
    for (domain, _) in coverage.0.iter().filter(|(_, counts)| counts.rows == 0) {
        let path = table_path(out, *domain);
        std::fs::remove_file(&path).map_err(file_error(&path))?;
    }
    for (domain, count) in input.unclear.iter().filter(|(it, _)| mapping.rules.contains_key(it)) {
        coverage.0.entry(*domain).or_default().issues.insert(Issue::UnclearState, *count);
    }
    let coverage =
        Coverage(coverage.0.into_iter().filter(|(_, of)| *of != Counts::default()).collect());
    let shares = balance.shares(mapping);
    let binding = Binding::new(
        mapping.rules.clone(),
        terminology,
        coverage.clone(),
        shares,
        &input.confirmation,
    );
    binding.write(out)?;
    Ok(Mapped {
        coverage,
        balance,
        shares: binding.shares(),
        read: input.read,
        guarded: input.guarded,
        dictionary: input.dictionary,
        confirmation: input.confirmation,
        unread: input.unread,
        other_numbers: persons.other_numbers,
    })
}

/// The codes of a source for which the mapping has no standard one.
pub(crate) fn unmapped(
    inputs: &[PathBuf],
    mapping: &Mapping,
    job: &Job<'_>,
) -> Result<Vec<(Domain, Unmapped)>, Message> {
    let (terminology, vocabulary) = (Terminology::load(mapping, job)?, Vocabulary::default());
    let input = Input::open(inputs, mapping, job)?;
    Ok(run(&input, mapping, (&terminology, &vocabulary), None, job)?.codes.into_unmapped())
}

/// Maps all rows. If dates such as `03/04/2024` turn out to have one order, it starts again.
fn run<'a>(
    input: &Input,
    mapping: &Mapping,
    terms: (&'a Terminology, &'a Vocabulary),
    out: Option<(&Path, &Storage)>,
    job: &Job<'_>,
) -> Result<Mapper<'a>, Message> {
    let mut order = mapping.date_order.unwrap_or(job.hints.dates);
    loop {
        let mut mapper = Mapper::new(mapping, terms, order);
        input.set_date_order(order);
        let result = mapper.all(input, mapping, out, job);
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
    days: DayTexts,
    codes: Codes<'a>,
    persons: Persons,
    begin: RecordsBegin,
    coverage: Coverage,
    accounts: Accounts,
    /// The memory of one row, reused for the next.
    result: TestResult,
    visit: String,
}

/// A table that is being filled. A trial has no file.
struct Output {
    file: Option<CsvFile>,
    counts: Counts,
    details: Details,
}

impl<'a> Mapper<'a> {
    fn new(mapping: &Mapping, terms: (&'a Terminology, &'a Vocabulary), order: Order) -> Self {
        Mapper {
            terminology: terms.0,
            mark: mapping.decimal_mark(),
            dates: Dates::new(order),
            days: DayTexts::default(),
            codes: Codes::new(terms.0, terms.1, !mapping.is_strict()),
            persons: Persons::default(),
            begin: RecordsBegin::new(mapping.records_begin()),
            coverage: Coverage::default(),
            accounts: Accounts::new(),
            result: TestResult::default(),
            visit: String::new(),
        }
    }

    fn all(
        &mut self,
        input: &Input,
        mapping: &Mapping,
        out: Option<(&Path, &Storage)>,
        job: &Job<'_>,
    ) -> Result<(), Message> {
        let mut accounts = input.accounts.clone();
        let mut readings = BTreeMap::from([(Domain::ObservationPeriod, Vec::new())]);
        for reading in &input.readings {
            readings.entry(reading.domain).or_default().push(reading);
        }
        for (domain, readings) in readings {
            let mut output = Output::new(domain, &readings, input, out)?;
            for reading in readings {
                let (before, locate) =
                    (output.counts.clone(), |it: Message| it.located(&reading.place));
                self.codes.begin_rule();
                let mut rule = RuleMapper { mapper: self, reading, output: &mut output };
                input.each_row(reading, &mut accounts, job, &mut rule).map_err(locate)?;
                input.add_date_orders(&mut self.dates);
                // Later rows may still show the order of ambiguous dates.
                if !mapping.is_strict() && self.dates.needed_order().is_none() {
                    output.check_left_out(&before).map_err(locate)?;
                }
            }
            if domain == Domain::ObservationPeriod && output.counts.rows == 0 {
                for (id, first, last) in self.persons.periods() {
                    output.write(&[id, &first.to_iso(), &last.to_iso(), FROM_EHR])?;
                }
            }
            output.file.map(CsvFile::finish).transpose()?;
            self.coverage.0.insert(domain, output.counts);
        }
        self.accounts = accounts;
        Ok(())
    }
}

impl Output {
    fn new(
        domain: Domain,
        readings: &[&Reading],
        input: &Input,
        out: Option<(&Path, &Storage)>,
    ) -> Result<Output, Message> {
        let is_read = |field| readings.iter().any(|reading| reading.fields.contains(&field));
        let has_answers = is_read(Field::ValueCode) && input.vocabulary.is_some();
        let (fields, names): (Vec<_>, Vec<_>) = (Field::DETAILS.into_iter())
            .filter(|field| is_read(*field) || *field == Field::ValueConcept && has_answers)
            .filter_map(|field| Some((field, domain.detail_column(field)?)))
            .unzip();
        let mut header: Vec<&str> = domain.columns();
        header.extend(names.iter().map(String::as_str));
        let file =
            out.map(|(out, storage)| CsvFile::create(&table_path(out, domain), &header, storage));
        let file = file.transpose()?;
        Ok(Output { file, counts: Counts::default(), details: Details::new(fields.into_iter()) })
    }

    fn write(&mut self, cells: &[&str]) -> Result<(), Message> {
        self.counts.rows += 1;
        let cells = cells.iter().copied().chain(self.details.cells());
        self.file.as_mut().map_or(Ok(()), |file| file.write(cells))
    }

    /// Refuses a rule that has left out most of its rows. It names a wrong column.
    fn check_left_out(&self, before: &Counts) -> Result<(), Message> {
        let new = |issue: &Issue| self.counts.count(*issue) - before.count(*issue);
        let left_out = new(&Issue::NoPerson) + new(&Issue::NoDate);
        let all = left_out + new(&Issue::NoNumber) + self.counts.rows - before.rows;
        let cause = std::cmp::max_by_key(Issue::NoPerson, Issue::NoDate, new).describe();
        if 2 * left_out <= all {
            return Ok(());
        }
        Err(message!(
            "mapping.source",
            "{left_out} of {all} rows would be {cause}; correct `person` and `date`, select \
             rows with `where`, or accept the loss in a mapping with `version = 2`",
            "{all} 行中有 {left_out} 行将{cause}；请更正 `person` 和 `date`，用 `where` 筛选，\
             或在 `version = 2` 的映射文件中接受这些丢失"
        ))
    }
}

fn table_path(folder: &Path, domain: Domain) -> PathBuf {
    folder.join(format!("{}.csv", domain.table()))
}
