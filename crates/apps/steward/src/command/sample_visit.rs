//! Shows one visit of the synthetic hospital before and after, for the quick start and the demo.

use std::path::{Path, PathBuf};

use comfy_table::{Table, presets};
use medveil_deid_core::csv::dialect::Dialect;
use medveil_deid_core::csv::rows::first_rows;

use crate::console::Console;
use crate::failure::Failure;

/// Prints every column of one visit before and after.
pub fn show_visit(source: &Path, release: &Path, console: &Console) -> Result<(), Failure> {
    show_columns(source, release, |_| true, console)
}

pub(super) fn show_columns(
    source: &Path,
    release: &Path,
    is_shown: fn(&str) -> bool,
    console: &Console,
) -> Result<(), Failure> {
    let (before, after) = (Csv::read(source, "visits")?, Csv::read(release, "visits")?);
    // The release is shuffled, but the plan keeps results, so unique ones find the same visit.
    let (results, released_results) = (before.results()?, after.results()?);
    let (row, released_row) = results
        .iter()
        .enumerate()
        .filter(|(_, (_, hba1c))| !hba1c.is_empty())
        .filter(|(_, own)| results.iter().filter(|other| other == own).count() == 1)
        .find_map(|(row, own)| Some((row, released_results.iter().position(|other| other == own)?)))
        .ok_or_else(|| {
            Failure::unusable(
                console
                    .text("too few visits: increase --patients", "就诊记录太少：请增大 --patients"),
            )
        })?;
    let mut table = Table::new();
    table.load_style(presets::NOTHING).set_header([
        console.text("One visit", "一次就诊"),
        console.text("in the hospital", "原始数据"),
        console.text("in the release", "发布数据"),
    ]);
    for name in before.header().filter(|name| is_shown(name)) {
        // A release lacks the columns that its request did not ask for.
        let released = after.column(name).map_or("", |cells| cells[released_row]);
        let value = before.column(name)?[row];
        let outcome = match released {
            _ if released == value => console.text("(unchanged)", "（未改动）"),
            "" | "*" => console.text("(removed)", "（已删除）"),
            _ => released,
        };
        table.add_row([name, &shortened(value), outcome]);
    }
    console.print("")?;
    table.lines().try_for_each(|line| console.print(format_args!("  {}", line.trim_end())))
}

/// Cuts a Chinese address to the width of an identity number.
fn shortened(value: &str) -> String {
    match value.char_indices().nth(9) {
        Some((end, _)) if !value.is_ascii() => format!("{}...", &value[..end]),
        _ => value.to_owned(),
    }
}

/// A small CSV file in memory. The first row is its header.
pub struct Csv {
    path: PathBuf,
    rows: Vec<Vec<String>>,
}

impl Csv {
    /// Reads a table of a folder.
    pub fn read(folder: &Path, table: &str) -> Result<Csv, Failure> {
        let path = folder.join(table).with_extension("csv");
        let bytes = std::fs::read(&path)
            .map_err(|error| Failure::unusable(format!("{}: {error}", path.display())))?;
        let rows = first_rows(&bytes, &Dialect::plain(b',', true), true, usize::MAX);
        Ok(Csv { path, rows: rows.into_iter().map(|row| row.cells).collect() })
    }

    fn header(&self) -> impl Iterator<Item = &str> {
        self.rows.first().into_iter().flatten().map(String::as_str)
    }

    /// The glucose and the HbA1c of each visit.
    fn results(&self) -> Result<Vec<(&str, &str)>, Failure> {
        Ok(std::iter::zip(self.column("glucose")?, self.column("hba1c")?).collect())
    }

    /// The cells below a header.
    pub fn column(&self, name: &str) -> Result<Vec<&str>, Failure> {
        self.header()
            .position(|column| column == name)
            .and_then(|at| {
                self.rows[1..].iter().map(|row| row.get(at).map(String::as_str)).collect()
            })
            .ok_or_else(|| {
                Failure::unusable(format!("{}: no column `{name}`", self.path.display()))
            })
    }
}
