//! Known past outbreaks, against which the detection methods are evaluated.

use std::path::PathBuf;

use medveil_deid_core::cell;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::input::{ReadReport, headers};
use medveil_errors::{io_error, message};
use medveil_run::{self as dataset, DatasetError};
use medveil_table::Job;

use crate::counts::{Cell, Cells, CountsError, DISTRICT, SYNDROME};
use crate::visit::one_name;

/// An outbreak that happened.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Known {
    /// The district; empty for all.
    pub district: String,
    /// The syndrome; empty for all.
    pub syndrome: String,
    /// The first day, counted from 1970.
    pub first: i32,
    /// The last day.
    pub last: i32,
}

/// The words by which each column is found: first day, last day, district, syndrome.
const WORDS: [&[&str]; 4] = [
    &["from", "begin", "start", "first", "开始", "开始日期", "起始日期"],
    &["to", "end", "until", "last", "结束", "结束日期", "终止日期"],
    DISTRICT,
    SYNDROME,
];

impl Known {
    /// Whether the outbreak was in this district and of this syndrome.
    pub fn concerns(&self, cell: &Cell) -> bool {
        let same =
            |own: &str, other: &str| own.is_empty() || cell::meaning(own) == cell::meaning(other);
        same(&self.district, &cell.district) && same(&self.syndrome, &cell.syndrome)
    }

    /// Reads a table with the columns `from`, `to`, and perhaps `district` and `syndrome`. The
    /// report gets the columns that were used.
    ///
    /// # Errors
    /// A table that cannot be read, or that has no days.
    pub fn read(
        input: &PathBuf,
        job: &Job<'_>,
        report: &mut ReadReport,
    ) -> Result<Vec<Known>, CountsError> {
        let wanted = |_: &str, findings: &[ColumnFinding]| {
            find(findings).into_iter().flatten().map(|column| column.name.clone()).collect()
        };
        let mut known = Vec::new();
        for table in &dataset::columns(std::slice::from_ref(input), &wanted, job)? {
            let columns = find(&table.findings);
            let [Some(from), Some(to), district, syndrome] = columns else {
                let error = io_error(message!(
                    "counts.column",
                    "known outbreaks need the columns `from` and `to`",
                    "已知暴发表须有 `开始日期` 和 `结束日期` 两列"
                ));
                let file = table.name.clone();
                return Err(DatasetError::Table { file, error: error.into() }.into());
            };
            let roles = ["from", "to", "district", "syndrome"].into_iter().zip(columns);
            let taken: Vec<_> = roles.filter_map(|(role, it)| Some((role, &*it?.name))).collect();
            report.columns(&table.name, &taken, table.headers());
            let (from, to) = (Cells::new(table, from)?, Cells::new(table, to)?);
            for (row, (first, last)) in days(from, job)?.into_iter().zip(days(to, job)?).enumerate()
            {
                let text = |column: Option<&ColumnFinding>| {
                    let cells = column.and_then(|column| table.column(&column.name));
                    cells.map_or(String::new(), |cells| cell::text(cells.cell(row)).into_owned())
                };
                let (district, syndrome) = (one_name(&text(district)), text(syndrome));
                known.push(Known { district, syndrome, first, last });
            }
        }
        Ok(known)
    }
}

fn find(columns: &[ColumnFinding]) -> [Option<&ColumnFinding>; 4] {
    WORDS.map(|words| headers::recognise(&Vec::from_iter(columns), words))
}

/// The day of every record.
fn days(cells: Cells<'_>, job: &Job<'_>) -> Result<Vec<i32>, CountsError> {
    let days = cells.days(job.hints.dates)?;
    let problem = message!("counts.value", "not a day or week", "不是日期或周次");
    cells.refuse(|label| days[label].is_none(), &problem)?;
    Ok((0..cells.rows()).filter_map(|row| days[cells.label(row)]).collect())
}
