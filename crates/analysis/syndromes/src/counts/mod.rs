//! Counts by district, syndrome and day, and how they are read from tables.

mod columns;
mod values;

use std::collections::BTreeMap;
use std::path::PathBuf;

use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::input::ReadReport;
use medveil_deid_core::input::value::Spellings;
use medveil_errors::{Coded, Message, phrase};
use medveil_run::{self as dataset, DatasetError, TableColumns};
use medveil_table::Job;
use serde::Serialize;

use self::columns::Layout;
pub(crate) use self::columns::{DISTRICT, SYNDROME};
pub(crate) use self::values::Cells;
use crate::syndrome::Presentation;
use crate::visit::one_name;

/// A district and a syndrome, whose visits are counted together.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize)]
pub struct Cell {
    /// The district; empty if the table has none.
    pub district: String,
    /// The syndrome; empty if the table has none.
    pub syndrome: String,
}

/// Counts by cell and day.
#[derive(Clone, Debug, Default, PartialEq)]
pub struct Counts {
    /// The days are counted from 1970.
    cells: BTreeMap<Cell, BTreeMap<i32, f64>>,
    /// Counts that are empty, or that the table hides, such as `<5`.
    pub hidden: usize,
    /// Records without a day.
    pub undated: usize,
    /// Whether there is one count a week.
    pub weekly: bool,
    /// The last day that was counted, if it may be later than the last case.
    pub until: Option<i32>,
}

/// The columns that the user names. All others are recognised.
#[derive(Clone, Debug, Default)]
pub struct Named {
    pub district: Option<String>,
    /// The day, the hour or the week.
    pub date: Option<String>,
    pub syndrome: Option<String>,
    /// The count. Without such a column, each record is one case.
    pub count: Option<String>,
}

/// Why counts cannot be read.
#[derive(Debug, thiserror::Error, Coded)]
pub enum CountsError {
    /// The input cannot be read.
    #[error(transparent)]
    Data(#[from] DatasetError),
    /// The inputs have no table.
    #[error("there is no table in the inputs")]
    #[coded("input.no_data", "输入中没有表格")]
    NoTable,
    /// A column is missing.
    #[error("{file}: no column has {wanted}; name it with `--{option}`")]
    #[coded("counts.column", "{file}：未找到含{wanted}的列；请用 `--{option}` 指定")]
    NoColumn {
        /// The table.
        file: String,
        /// The missing content, such as `days`.
        wanted: Message,
        /// The option that names the column.
        option: &'static str,
    },
    /// The column that the user named does not exist.
    #[error("{file}: there is no column `{column}`")]
    #[coded("counts.column", "{file}：没有 `{column}` 列")]
    Unknown {
        /// The table.
        file: String,
        /// The name.
        column: String,
    },
    /// Values that are not counts.
    #[error("{file}: column `{column}` has values that are not counts ({cells} distinct)")]
    #[coded("counts.value", "{file}：列 `{column}` 中有 {cells} 种取值不是计数")]
    NoCounts {
        /// The table.
        file: String,
        column: String,
        /// How many there are.
        cells: usize,
    },
    /// No record has a day.
    #[error("{0}: no record has a day; use dates such as 2024-01-31, or weeks such as 2024-W05")]
    #[coded("counts.value", "{_0}：没有可用的日期；请写成 2024-01-31，或按周写成 2024-W05")]
    NoDay(String),
    /// More than any office has.
    #[error("{series} series over {days} days are too many: the limit is {MOST} counts")]
    #[coded("input.too_large", "{series} 个序列、{days} 天的数据过多：上限为 {MOST} 个计数")]
    TooMany {
        /// The cells.
        series: usize,
        days: usize,
    },
}

/// The most counts, empty days included: 1,000 series over 14 years.
const MOST: usize = 5_000_000;

impl Counts {
    /// Adds to the count of a day.
    pub fn add(&mut self, cell: Cell, day: i32, count: f64) {
        *self.cells.entry(cell).or_default().entry(day).or_default() += count;
    }

    /// The cells in their order.
    pub fn cells(&self) -> impl Iterator<Item = (&Cell, &BTreeMap<i32, f64>)> {
        self.cells.iter()
    }

    /// The first and the last day of all cells.
    pub fn period(&self) -> Option<(i32, i32)> {
        let days = || self.cells.values().flat_map(|days| days.keys().copied());
        let last = days().max()?;
        Some((days().min()?, self.until.map_or(last, |until| until.max(last))))
    }

    /// Adds other counts to these.
    pub fn extend(&mut self, other: &Counts) {
        for (cell, days) in &other.cells {
            for (day, count) in days {
                self.add(cell.clone(), *day, *count);
            }
        }
    }

    /// Whether all days lie whole weeks apart.
    fn is_weekly(&self) -> bool {
        let mut days: Vec<i32> =
            self.cells.values().flat_map(|days| days.keys().copied()).collect();
        days.sort_unstable();
        days.dedup();
        days.len() > 2 && days.windows(2).all(|pair| (pair[1] - pair[0]) % 7 == 0)
    }

    /// Reads the tables among the inputs, and adds them up. The report is filled in even if reading
    /// fails.
    ///
    /// # Errors
    /// An input that cannot be read, a column that is missing, and values that are not counts.
    pub fn read(
        inputs: &[PathBuf],
        named: &Named,
        job: &Job<'_>,
        report: &mut ReadReport,
    ) -> Result<Counts, CountsError> {
        // An error comes up again below.
        let wanted = |file: &str, findings: &[ColumnFinding]| {
            Layout::new(file, findings, named).map(|layout| layout.wanted()).unwrap_or_default()
        };
        let tables = dataset::columns(inputs, &wanted, job)?;
        if tables.is_empty() {
            return Err(CountsError::NoTable);
        }
        let (mut counts, mut spellings) = (Counts::default(), Spellings::default());
        for table in &tables {
            let layout = Layout::new(&table.name, &table.findings, named)?.settle(table, report)?;
            counts.add_table(table, &layout, job, &mut spellings, report)?;
        }
        let (first, last) =
            counts.period().ok_or_else(|| CountsError::NoDay(tables[0].name.clone()))?;
        let (series, days) = (counts.cells.len(), (last - first) as usize + 1);
        if series.saturating_mul(days) > MOST {
            return Err(CountsError::TooMany { series, days });
        }
        counts.weekly = counts.is_weekly();
        Ok(counts)
    }

    fn add_table(
        &mut self,
        table: &TableColumns,
        layout: &Layout<'_>,
        job: &Job<'_>,
        spellings: &mut Spellings,
        report: &mut ReadReport,
    ) -> Result<(), CountsError> {
        let dates = Cells::new(table, layout.date)?;
        let days = dates.days(job.hints.dates)?;
        let undated = dates.rows_where(|label| days[label].is_none());
        let problem = phrase!("not a day or week; left out", "不是日期或周次，未计入");
        report.cells(&table.name, &layout.date.name, &undated, &problem);
        self.undated += undated.len();

        let optional = |column: Option<_>| column.map(|it| Cells::new(table, it)).transpose();
        let districts = optional(layout.district)?
            .map(|cells| (cells.labels(|text| spellings.unify(&one_name(text)).to_owned()), cells));
        // A diagnosis may have several syndromes, or none.
        let syndromes_of = |text: &str| match layout.has_diagnoses() {
            true => of_diagnosis(text.to_owned()),
            false => vec![spellings.unify(text).to_owned()],
        };
        let syndromes = optional(layout.syndrome)?.map(|cells| (cells.labels(syndromes_of), cells));
        for (syndrome, column) in layout.series() {
            let own = [spellings.unify(syndrome).to_owned()];
            let cells = optional(column)?;
            let amounts = cells.map(|cells| cells.counts(report)).transpose()?.zip(cells);
            for row in 0..dates.rows() {
                let Some(day) = days[dates.label(row)] else { continue };
                let amount = amounts.as_ref().map(|(all, of)| all[of.label(row)]);
                self.hidden += usize::from(amount.is_some_and(|amount| amount.is_hidden));
                let district = districts.as_ref().map_or("", |(all, of)| &all[of.label(row)]);
                for syndrome in syndromes.as_ref().map_or(&own[..], |(all, of)| &all[of.label(row)])
                {
                    let cell = Cell { district: district.to_owned(), syndrome: syndrome.clone() };
                    self.add(cell, day, amount.map_or(1.0, |amount| amount.cases));
                }
            }
        }
        Ok(())
    }
}

/// The names of the syndromes that a diagnosis belongs to.
fn of_diagnosis(code: String) -> Vec<String> {
    let visit = Presentation { codes: vec![code], ..Presentation::default() };
    visit.syndromes().into_iter().map(|syndrome| syndrome.definition().name.to_owned()).collect()
}
