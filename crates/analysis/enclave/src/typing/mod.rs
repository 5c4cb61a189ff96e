//! Gives every column one type, which the real and the dummy tables share.
//!
//! A researcher cannot look at the data, so one odd cell must not change how a column is read. The
//! tables are read twice: to find what each column holds, and to write it in its [`Format`]. What a
//! cell has beside its number or date goes into a further column, `NAME_qualifier`.

mod numbers;
mod survey;
mod times;

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, BufRead, BufReader, Read};

use jiff::tz::TimeZone;
use medveil_identifiers::code::calendar::Order;
use medveil_identifiers::number::Mark;

use self::survey::Survey;
use self::times::DateReader;
use crate::{Column, EnclaveError, Format, Result, Source, Table, Values, csv};

/// What the dictionary, the files and the operator say about how values are written.
#[derive(Default)]
pub struct Notation {
    /// The order of day and month, by file.
    pub date_orders: BTreeMap<String, Order>,
    /// The zones of columns whose cells are clock times without an offset, by file and column.
    pub zones: BTreeMap<(String, String), String>,
    /// The hospital's time zone.
    pub time_zone: Option<String>,
}

/// Tables in which every cell has the format of its column.
pub struct TypedTables<'a> {
    pub tables: Vec<Table>,
    source: &'a dyn Source,
    rules: BTreeMap<String, Vec<Rule>>,
    /// The zone in which all times are written.
    zone: Option<TimeZone>,
}

/// How the cells of a source column are rewritten.
struct Rule {
    reading: Reading,
    /// The position of its qualifier in the typed table.
    qualifier: Option<usize>,
}

enum Reading {
    Text,
    Key,
    Number(Mark),
    Date(DateReader, Format),
}

impl<'a> TypedTables<'a> {
    /// Finds the types. A column keeps the one that it has in the `known` tables, if it can.
    pub fn new(
        declared: Vec<Table>,
        source: &'a dyn Source,
        notation: &Notation,
        known: &[Table],
    ) -> Result<Self> {
        let known = columns_by_name(known);
        let (mut tables, mut rules, mut zones) = (Vec::new(), BTreeMap::new(), BTreeSet::new());
        for mut table in declared {
            let surveys = Survey::of_table(&table, source, notation)?;
            let mut names = BTreeSet::from_iter(table.header());
            let mut own = Vec::new();
            for (at, survey) in surveys.into_iter().enumerate() {
                let find = |name: &str| known.get(&(table.file.as_str(), name)).copied();
                let mut name = format!("{}_qualifier", table.columns[at].name);
                while names.contains(&name) {
                    name.push('_');
                }
                let (before, had_qualifier) =
                    (find(&table.columns[at].name), find(&name).is_some());
                let (column, reading) = survey.settle(&table, at, before, notation)?;
                zones.extend(survey.zones().filter(|_| column.format == Format::Instant));

                let is_qualified = column.format != Format::Text
                    && (had_qualifier || survey.has_remarks(&reading));
                own.push(Rule { reading, qualifier: is_qualified.then_some(table.columns.len()) });
                table.columns[at] = column;
                if is_qualified {
                    names.insert(name.clone());
                    table.columns.push(Column {
                        name,
                        values: Values::Qualifier,
                        ..Column::default()
                    });
                }
            }
            rules.insert(table.file.clone(), own);
            tables.push(table);
        }

        let name = notation.time_zone.clone().or_else(|| times::common_zone(zones));
        for table in &mut tables {
            let has_instants = table.columns.iter().any(|it| it.format == Format::Instant);
            table.time_zone = name.clone().filter(|_| has_instants);
        }
        check_times(&tables)?;
        Ok(Self { tables, source, rules, zone: name.as_deref().map(times::zone).transpose()? })
    }

    fn convert(&self, rules: &[Rule], row: &[String], typed: &mut [String]) {
        let mut remark = String::new();
        for (at, (Rule { reading, qualifier }, cell)) in rules.iter().zip(row).enumerate() {
            let out = &mut typed[at];
            out.clear();
            remark.clear();
            match reading {
                Reading::Key if medveil_dummy::is_missing(cell) => {}
                Reading::Text | Reading::Key => out.push_str(cell),
                Reading::Number(mark) => numbers::write(cell, *mark, out, &mut remark),
                Reading::Date(reader, format) => {
                    reader.write(cell, (*format, self.zone.as_ref()), out, &mut remark);
                }
            }
            if let Some(qualifier) = qualifier {
                typed[*qualifier].clone_from(&remark);
            }
        }
    }
}

/// The columns of the `old` tables that the `new` ones lack, or have in another type.
pub(crate) fn changed_columns(old: &[Table], new: &[Table]) -> Vec<String> {
    let new = columns_by_name(new);
    let changed = columns_by_name(old)
        .into_iter()
        .filter(|(name, old)| new.get(name).is_none_or(|new| new.format != old.format));
    changed.map(|((file, column), _)| qualified_name(file, column)).collect()
}

/// `visits.sex` for a column of `visits.csv`.
pub fn qualified_name(file: &str, column: &str) -> String {
    format!("{}.{column}", file.strip_suffix(".csv").unwrap_or(file))
}

fn columns_by_name(tables: &[Table]) -> BTreeMap<(&str, &str), &Column> {
    let columns = tables.iter().flat_map(|table| table.columns.iter().map(move |it| (table, it)));
    columns.map(|(table, column)| ((table.file.as_str(), column.name.as_str()), column)).collect()
}

/// The time from a clock time to an instant is unknown.
fn check_times(tables: &[Table]) -> Result<()> {
    let find = |format| {
        let mut columns = columns_by_name(tables).into_iter();
        let ((file, name), _) = columns.find(|(_, column)| column.format == format)?;
        Some(qualified_name(file, name))
    };
    match find(Format::Time).zip(find(Format::Instant)) {
        Some((without, with)) => Err(EnclaveError::TimeZones(with, without)),
        None => Ok(()),
    }
}

impl Source for TypedTables<'_> {
    fn open(&self, file: &str) -> io::Result<Box<dyn BufRead + '_>> {
        let table = self.tables.iter().find(|table| table.file == file);
        let (table, rules) = table.zip(self.rules.get(file)).ok_or(io::ErrorKind::NotFound)?;
        let mut rows = csv::Reader::new(self.source.open(file)?, b',');
        rows.next_row()?;
        let (typed, mut text) = (table.header(), String::new());
        csv::write_row(&mut text, &typed);
        Ok(Box::new(BufReader::new(TypedText { tables: self, rules, rows, typed, text, read: 0 })))
    }
}

/// A typed table as CSV, made row by row.
struct TypedText<'a> {
    tables: &'a TypedTables<'a>,
    rules: &'a [Rule],
    rows: csv::Reader<Box<dyn BufRead + 'a>>,
    typed: Vec<String>,
    /// The current line, and how much of it has been read.
    text: String,
    read: usize,
}

impl Read for TypedText<'_> {
    fn read(&mut self, buffer: &mut [u8]) -> io::Result<usize> {
        if self.read == self.text.len() {
            self.text.clear();
            self.read = 0;
            if let Some(row) = self.rows.next_row()? {
                self.tables.convert(self.rules, row, &mut self.typed);
                csv::write_row(&mut self.text, &self.typed);
            }
        }
        let count = (&self.text.as_bytes()[self.read..]).read(buffer)?;
        self.read += count;
        Ok(count)
    }
}
