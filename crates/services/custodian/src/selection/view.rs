//! Rows of a table as a selection sees them: after the plan's rules, and before recoding.

use std::collections::BTreeMap;
use std::path::Path;

use medveil_cohort::{Column, ColumnType, SourceColumn};
use medveil_deid_core::action::Change;
use medveil_deid_core::cell::same_header;
use medveil_deid_core::plan::Plan;
use medveil_run::Settled;
use medveil_scratch::Storage;

use super::evaluate::Input;
use super::guard::{change, header};
use super::refusal::{HIDDEN, Stop, refused};
use crate::layout::SchemaFile;
use crate::linked_codes::Codes;
use crate::models::Facts;
use crate::plans::by_record;
use crate::reason::Reason;
use crate::records::{Records, positions, write_opened};
use crate::run::{Purpose, deidentify};
use crate::settings::Settings;

pub(super) struct View<'a> {
    pub(super) file: &'a SchemaFile,
    /// For each row, its number in the source and its patient.
    pub(super) rows: Vec<(u64, &'a str)>,
    plan: &'a Plan,
    columns: Vec<(String, Column)>,
}

impl<'a> View<'a> {
    /// Applies the plan's rules with the keys of the release, and keeps the `wanted` columns.
    pub(super) fn new(
        input: Input<'a>,
        wanted: &[&str],
        purpose: &Purpose<'a>,
        settings: &Settings,
    ) -> Result<Self, Reason> {
        let work = tempfile::Builder::new().prefix("run-").tempdir_in(&settings.folder);
        let work = work.map_err(failed)?;
        let (output, dropped) = apply_rules(&input, purpose, work.path(), settings)?;
        let kept = (0..).zip(input.rows).filter(|(at, _)| dropped.binary_search(at).is_err());
        let rows: Vec<_> = kept.map(|(_, (record, (patient, _)))| (record, patient)).collect();
        if output.len() != rows.len() as u64 {
            return Err(failed("the plan changed the number of rows"));
        }
        let columns = read_columns(&output, wanted)?;
        Ok(View { file: input.file, rows, plan: purpose.plan, columns })
    }

    /// A column's cells. A generalised number or date stands for the start of its range.
    pub(super) fn column(&self, name: &str, as_type: ColumnType) -> Result<Column, Stop> {
        let found = self.columns.iter().find(|(header, _)| same_header(header, name));
        let mut column = found.ok_or_else(|| refused(HIDDEN, name))?.1.clone();
        if change(self.plan, self.file, header(self.file, name)?) == Some(Change::Coarser) {
            column.labels.iter_mut().for_each(|label| *label = range_start(label, as_type));
        }
        Ok(column)
    }

    /// Adds what the schema says about the notation of dates.
    pub(super) fn source<'c>(
        &'c self,
        cells: &'c Column,
        name: &str,
        as_type: ColumnType,
    ) -> SourceColumn<'c> {
        let source = SourceColumn::new(cells);
        match (self.file.model(), header(self.file, name)) {
            (Some(model), Ok(header))
                if as_type == ColumnType::Date
                    && change(self.plan, self.file, header) != Some(Change::Coarser) =>
            {
                source.with_schema(model, header)
            }
            _ => source,
        }
    }
}

/// The result in the order of the input, and the positions of the dropped rows.
fn apply_rules(
    input: &Input<'_>,
    purpose: &Purpose<'_>,
    work: &Path,
    settings: &Settings,
) -> Result<(Records, Vec<u64>), Reason> {
    let (name, layout) = (&input.file.path, input.layout);
    let (from, to) = (work.join("in"), work.join("out"));
    let path = from.join(name);
    std::fs::create_dir_all(path.parent().unwrap_or(&from)).map_err(failed)?;
    let (numbers, records): (Vec<u64>, Vec<&[u8]>) =
        input.rows.iter().map(|(number, (_, record))| (*number, record.as_slice())).unzip();
    write_opened(layout, input.header, &records, &path, &Storage::Temporary).map_err(failed)?;
    // These rows are only counted, and never leave.
    let mut plan = by_record(purpose.plan).requiring_confirmed(false);
    plan.head.order = None;
    let settled = Settled {
        format: Some(layout.format()),
        hints: layout.hints(),
        kinds: input.file.kinds(),
        patient: None,
        positions: positions(layout, numbers.into()),
        recoded: Vec::new(),
    };
    // Criteria cannot read pseudonyms, so the other members are not asked for linked ones.
    let codes = plan.links().then(|| Codes { known: Vec::new(), may_lack: true });
    let purpose = Purpose { plan: &plan, codes: codes.as_ref(), ..*purpose };
    let rows = input.rows.values().map(|(patient, record)| (*patient, record.as_slice()));
    let owners = purpose.models.owners((name, layout, input.header), rows);
    let facts = Facts { owners, ..Facts::default() };
    let (released, _) =
        deidentify(&from, &[(name.clone(), settled)].into(), facts, &purpose, &to, settings)?;
    let dropped = released.dropped.get(name).cloned().unwrap_or_default();
    Ok((Records::read(&to.join(name), name, layout)?, dropped))
}

fn read_columns(table: &Records, wanted: &[&str]) -> Result<Vec<(String, Column)>, Reason> {
    let (layout, access) = (table.layout, table.layout.access());
    let names = access.names(layout, table.header().unwrap_or_default()).unwrap_or_default();
    let mut columns: Vec<_> = (names.into_iter().enumerate())
        .filter(|(_, name)| wanted.iter().any(|wanted| same_header(wanted, name)))
        .map(|(at, name)| (at, name, Column::of([]), BTreeMap::<String, u32>::new()))
        .collect();
    table.each(|_, record| {
        let mut cells = access.cells(layout, record).unwrap_or_default();
        for (at, _, Column { codes, labels }, known) in &mut columns {
            let cell = cells.get_mut(*at).and_then(Option::take).unwrap_or_default();
            codes.push(*known.entry(cell).or_insert_with_key(|cell| {
                labels.push(cell.clone());
                labels.len() as u32 - 1
            }));
        }
    })?;
    Ok(columns.into_iter().map(|(_, name, column, _)| (name, column)).collect())
}

/// `40-44`, `[40,45)` and `40+` are 40, and `<40` is just below it. `1936`, `1936-1939` and
/// `<=1936` are the first day of 1936.
fn range_start(label: &str, as_type: ColumnType) -> String {
    if as_type == ColumnType::Number {
        if let Some((start, _)) = label.strip_prefix('[').and_then(|rest| rest.split_once(',')) {
            return start.to_owned();
        }
        if let Some(Ok(edge)) = label.strip_prefix('<').map(str::parse::<f64>) {
            return edge.next_down().to_string();
        }
    }
    let bound =
        label.trim_start_matches("<=").trim_start_matches(">=").trim_end_matches(['+', 's']);
    let dash = bound.match_indices('-').map(|(at, _)| at).find(|at| *at > 0);
    let (start, rest) = dash.map_or((bound, ""), |at| (&bound[..at], &bound[at + 1..]));
    match (as_type, rest.as_bytes()) {
        (ColumnType::Number, _) => start.to_owned(),
        (ColumnType::Date, [b'Q', quarter @ b'1'..=b'4']) => {
            format!("{start}-{:02}-01", (quarter - b'1') * 3 + 1)
        }
        (ColumnType::Date, [_, _]) => format!("{bound}-01"),
        (ColumnType::Date, [] | [_, _, _, _]) if start.len() == 4 => format!("{start}-01-01"),
        _ => label.to_owned(),
    }
}

fn failed(error: impl std::fmt::Display) -> Reason {
    Reason::PlanFailed { fault: error.to_string() }
}
