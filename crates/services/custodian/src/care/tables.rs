//! The tables of a view.
//!
//! A row becomes an entry only if the dictionary says what it is, and whether it still counts. The
//! doctor reads all others as the source has them, under their own names and headers.

use std::collections::{BTreeMap, BTreeSet};

use medveil_clinical_record::fhir::vocabulary::verbatim;
use medveil_clinical_record::tables::{ParentLink, declared_parents};
use medveil_deid_core::cell::same_header;
use medveil_protocol::build;
use medveil_protocol::care::{CareDetail, CareEntry, CareTable, DetailRole};
use medveil_words::{Words, words};

use super::masking::{Masker, TextKind};
use super::table::{Row, Table};
use super::{cells, entries, rows};
use crate::layout::{self, SchemaFile};

/// The column of a mapped dataset that has the codes of tests. No column has their names.
const MAPPED_TEST: &str = "measurement_source_value";

/// The tables of one patient's datasets.
#[derive(Default)]
pub(super) struct Tables(Vec<JoinedTable>);

/// What a view shows of the tables.
#[derive(Default)]
pub(super) struct ShownTables {
    pub(super) tables: Vec<CareTable>,
    pub(super) rows: Vec<CareEntry>,
    /// The masked resources of the rows that are entries.
    pub(super) resources: Vec<serde_json::Value>,
    pub(super) unclassified: BTreeSet<String>,
    /// The number of tables that are withheld as a whole.
    pub(super) withheld: u64,
    pub(super) notices: Vec<Words>,
}

/// A table with its place among the others.
struct JoinedTable {
    table: Table,
    /// Keys do not lead from one dataset into another.
    dataset: usize,
    is_mapped: bool,
    /// The tables to which its rows belong, such as the reports of results.
    parents: Vec<ParentLink>,
}

/// The numbers that stand for the values of keys, by dataset, key and value.
type KeyNumbers = BTreeMap<(usize, String, String), usize>;

/// Headers and masked rows.
struct Grid {
    headers: Vec<String>,
    rows: Vec<Vec<String>>,
    withheld: Vec<String>,
}

impl Tables {
    /// Adds the tables of a dataset, each with its position in the schema.
    pub(super) fn add_dataset(
        &mut self,
        schema: &[SchemaFile],
        tables: Vec<(usize, Table)>,
        patient: &str,
    ) {
        let first = self.0.len();
        let is_mapped = schema.iter().any(|file| file.mapping.is_some());
        let joins = Vec::from_iter((0..tables.len()).map(|at| joins(schema, &tables, at, patient)));
        for ((_, mut table), mut parents) in tables.into_iter().zip(joins) {
            table.sort();
            for join in &mut parents {
                join.table += first;
            }
            self.0.push(JoinedTable { table, dataset: first, is_mapped, parents });
        }
    }

    pub(super) fn show(mut self, masker: &Masker<'_>) -> ShownTables {
        if !masker.shows_restricted() {
            self.withhold_restricted();
        }
        let conversions = self.0.chunk_by(|a, b| a.dataset == b.dataset).flat_map(|dataset| {
            rows::convert(&Vec::from_iter(dataset.iter().map(|joined| &joined.table)), masker)
        });

        let (mut shown, mut numbers) = (ShownTables::default(), KeyNumbers::new());
        let mut hidden = Vec::new();
        for (joined, conversion) in self.0.iter().zip(conversions) {
            let table = &joined.table;
            let mut name = table.name.clone();
            masker.text(&mut name, TextKind::Term);
            let is_shown = !table.shown.is_empty() && !table.rows.is_empty();
            if table.is_shared || is_shown && name == table.name {
                shown.unclassified.extend(table.unclassified());
            }
            if !is_shown || table.model.reference {
                continue;
            }

            shown.resources.extend(conversion.resources);
            if conversion.covered.len() == table.rows.len() {
                let keys = Vec::from_iter(
                    (0..table.columns.len()).filter(|at| table.columns[*at].key.is_some()),
                );
                hidden.extend(hidden_headers(table, &keys).map(|it| format!("{name}.{it}")));
                continue;
            }
            let mut grid = self.grid(joined, masker, &mut numbers);
            let rest = grid.rows.into_iter().enumerate();
            grid.rows =
                rest.filter(|(at, _)| !conversion.covered.contains(at)).map(|it| it.1).collect();
            shown.add(name, table, grid, masker);
        }

        if !hidden.is_empty() {
            let (en, zh) = (hidden.join(", "), hidden.join("、"));
            shown.notices.push(words!("Columns withheld: {en}", "以下各列未共享：{zh}"));
        }
        if !shown.tables.is_empty() {
            shown.notices.push(words(
                "Some records are only in the source's tables, below. Nobody has confirmed all \
                 that their rows mean, so the sections and alerts may lack them. Read them for \
                 allergies, drugs and results. A row may have been cancelled or stopped.",
                "部分记录仅见于下方的原始表格。各行的临床含义尚未完全确认，因此可能未归入栏目，\
                 也不会触发警示。请在表格中查看过敏史、用药和检验结果；\
                 其中可能有已作废或已停止的记录。",
            ));
        }
        self.name_withheld(&mut shown);
        shown
    }

    /// Removes the rows about restricted diseases, and then the rows that belong to those.
    fn withhold_restricted(&mut self) {
        let mut removed = Vec::new();
        for (at, JoinedTable { table, .. }) in self.0.iter_mut().enumerate() {
            for mut row in std::mem::take(&mut table.rows) {
                // Withholding also overwrites the code by which other rows belong to this one.
                let original = row.clone();
                if cells::withhold_restricted(table, &mut row) {
                    table.rows.push(row);
                } else {
                    removed.push((at, original));
                }
            }
        }

        // The results of a report may be called only "Interpretation" or "Viral load".
        while let Some((parent, row)) = removed.pop() {
            for child in 0..self.0.len() {
                let joins = self.0[child].parents.iter().filter(|join| join.table == parent);
                let keys = Vec::from_iter(joins.filter_map(|join| {
                    Some((join.clone(), parent_key(&self.0[parent].table, &row, join)?))
                }));
                let table = &mut self.0[child].table;
                let (members, others): (Vec<Row>, _) =
                    std::mem::take(&mut table.rows).into_iter().partition(|row| {
                        keys.iter()
                            .any(|(join, key)| own_key(table, row, join).as_ref() == Some(key))
                            && !table.is_allergy(row)
                    });
                table.rows = others;
                removed.extend(members.into_iter().map(|row| (child, row)));
            }
        }
    }

    fn grid(&self, joined: &JoinedTable, masker: &Masker<'_>, numbers: &mut KeyNumbers) -> Grid {
        let table = &joined.table;
        let keys = self.joining_columns(joined);
        let headers = table.shown.iter().map(|at| table.columns[*at].name.clone());
        let mut grid = Grid {
            headers: headers.collect(),
            rows: table.rows.iter().map(|row| cells::mask(table, row, masker)).collect(),
            withheld: hidden_headers(table, &keys).map(str::to_owned).collect(),
        };
        if joined.is_mapped {
            grid.name_mapped_tests();
        }

        for join in &joined.parents {
            grid.add_parent(table, &self.0[join.table].table, join, masker);
        }

        // A key identifies a record, so a number that is valid only in this view stands for it.
        for at in keys {
            let key = table.columns[at].key.clone().unwrap_or_default();
            grid.headers.push(table.columns[at].name.clone());
            for (cells, row) in grid.rows.iter_mut().zip(&table.rows) {
                let next = numbers.len() + 1;
                let number = table.key_value(row, at).map(|value| {
                    *numbers.entry((joined.dataset, key.clone(), value)).or_insert(next)
                });
                cells.push(number.map(|number| format!("#{number}")).unwrap_or_default());
            }
        }
        grid
    }

    /// The identifying columns that join a table to another one that may be shown.
    fn joining_columns(&self, own: &JoinedTable) -> Vec<usize> {
        let others = self.0.iter().filter(|other| {
            other.dataset == own.dataset
                && !std::ptr::eq(*other, own)
                && !other.table.shown.is_empty()
        });
        let columns = others.flat_map(|other| &other.table.columns);
        let keys = BTreeSet::from_iter(columns.filter_map(|column| column.key.as_ref()));
        let joining = own.table.columns.iter().enumerate().filter(|(_, column)| {
            !column.is_clinical && column.key.as_ref().is_some_and(|key| keys.contains(key))
        });
        joining.map(|(at, _)| at).collect()
    }

    /// Every patient gets the same list, since having rows in a withheld table tells something.
    fn name_withheld(&self, shown: &mut ShownTables) {
        let tables = self.0.iter().map(|joined| &joined.table);
        let withheld = Vec::from_iter(tables.filter(|table| table.is_withheld()));
        let count = withheld.len();
        shown.withheld = count as u64;
        if count == 0 {
            return;
        }
        let named = withheld.iter().filter(|table| table.is_shared);
        let mut names = Vec::from_iter(named.map(|table| table.name.as_str()));
        if names.len() < count {
            names.push("…");
        }
        let (en, zh) = (names.join(", "), names.join("、"));
        shown.notices.push(words!(
            "Tables withheld, whether or not they have rows of this patient ({count}): {en}",
            "以下 {count} 张表格未共享（与其中是否有该患者的记录无关）：{zh}"
        ));
    }
}

impl ShownTables {
    fn add(&mut self, name: String, table: &Table, mut grid: Grid, masker: &Masker<'_>) {
        for header in &mut grid.headers {
            masker.text(header, TextKind::Code);
        }

        let mut notes = Vec::new();
        if !grid.withheld.is_empty() {
            let count = grid.withheld.len();
            let (en, zh) = (grid.withheld.join(", "), grid.withheld.join("、"));
            notes.push(words!("Columns withheld ({count}): {en}.", "{count} 列未共享：{zh}。"));
        }
        // Their number would tell that the patient has such a row.
        if !masker.shows_restricted() {
            notes.push(words(
                "Restricted rows are withheld, whether or not any exist.",
                "涉及特别敏感信息的行不予显示（不代表存在此类记录）。",
            ));
        }
        if let Some(column) = table.sorted_by() {
            let header = &column.name;
            notes.push(words!("Sorted by {header}, newest first.", "按 {header} 由新到旧排列。"));
            if table.has_undated_rows() {
                notes.push(words(
                    "Rows without a clear date come last, and may be newer.",
                    "日期缺失或不明确的行排在最后，其时间可能更晚。",
                ));
            }
        }
        if grid.rows.iter().flatten().any(|cell| cell.starts_with('#')) {
            notes.push(words(
                "A #number stands for a key. Equal numbers link rows, also across tables.",
                "# 编号代表关联键；编号相同即键值相同，跨表同样适用。",
            ));
        }

        let number = self.tables.len();
        let rows = grid.rows.iter().map(|cells| entries::row(number, &name, &grid.headers, cells));
        self.rows.extend(rows);
        let notes =
            notes.into_iter().map(|it| CareDetail::new(DetailRole::Plain, verbatim(""), it));
        self.tables.push(build!(CareTable {
            name,
            columns: grid.headers,
            withheld: grid.withheld,
            notes: notes.collect()
        }));
    }
}

impl Grid {
    /// Repeats the parent's cells in each row. A report's status decides whether its results count.
    fn add_parent(
        &mut self,
        table: &Table,
        parent: &Table,
        join: &ParentLink,
        masker: &Masker<'_>,
    ) {
        if !parent.is_shared && parent.shown.is_empty() {
            return;
        }
        let mut name = parent.name.clone();
        masker.text(&mut name, TextKind::Term);
        let headers = parent.shown.iter().map(|at| parent.columns[*at].name.as_str());
        self.headers.extend(headers.map(|header| format!("{name}.{header}")));
        let key = Vec::from_iter(join.columns.iter().map(|(_, at)| *at));
        self.withheld.extend(hidden_headers(parent, &key).map(|header| format!("{name}.{header}")));

        let mut by_key = BTreeMap::<Vec<String>, Vec<Vec<String>>>::new();
        for row in &parent.rows {
            if let Some(key) = parent_key(parent, row, join) {
                by_key.entry(key).or_default().push(cells::mask(parent, row, masker));
            }
        }

        for (cells, row) in self.rows.iter_mut().zip(&table.rows) {
            let found = own_key(table, row, join).and_then(|key| by_key.get(&key));
            for at in 0..parent.shown.len() {
                // Of several parents none is chosen, and a missing one must not look like a blank.
                let values = found.into_iter().flatten().map(|cells| cells[at].as_str());
                let values = Vec::from_iter(BTreeSet::from_iter(values));
                cells.push(if found.is_some() { values.join(" | ") } else { "?".to_owned() });
            }
        }
    }

    fn name_mapped_tests(&mut self) {
        let Some(at) = self.headers.iter().position(|header| header == MAPPED_TEST) else { return };
        for cells in &mut self.rows {
            if let Some(name) = medveil_omop::test_name(&cells[at]) {
                cells[at] = format!("{} ({name})", cells[at]);
            }
        }
    }
}

/// The headers of the columns that are not shown, except the patient's and these keys.
fn hidden_headers<'a>(table: &'a Table, keys: &'a [usize]) -> impl Iterator<Item = &'a str> {
    let hidden = (0..table.columns.len()).filter(|at| !table.shown.contains(at));
    let headers = hidden.filter(|at| !keys.contains(at)).map(|at| table.columns[at].name.as_str());
    headers.filter(|header| !same_header(header, &table.patient))
}

/// The parents of one of a dataset's tables: those that it names, and those that give its patient.
fn joins(
    schema: &[SchemaFile],
    tables: &[(usize, Table)],
    at: usize,
    patient: &str,
) -> Vec<ParentLink> {
    let (file, table) = &tables[at];
    let models = Vec::from_iter(tables.iter().map(|(_, table)| &table.model));
    let declared = declared_parents(&table.model, &models).into_iter().filter_map(|link| {
        let parent = &tables[link.table].1;
        let columns = link.columns.iter().map(|(own, other)| {
            let (own, other) = (&table.model.columns[*own], &parent.model.columns[*other]);
            table.position(&own.name).zip(parent.position(&other.name))
        });
        Some(ParentLink { table: link.table, columns: columns.collect::<Option<_>>()? })
    });
    let mut joins = Vec::from_iter(declared);

    let Some(link) = schema[*file].through(patient) else { return joins };
    for (file, key) in layout::parents(schema, link, patient) {
        if let Some(parent) = tables.iter().position(|(other, _)| *other == file)
            && let Some(columns) =
                table.position(&link.name).zip(tables[parent].1.position(&key.name))
            && joins.iter().all(|join| join.table != parent || !join.columns.contains(&columns))
        {
            joins.push(ParentLink { table: parent, columns: vec![columns] });
        }
    }
    joins
}

fn own_key(table: &Table, row: &Row, join: &ParentLink) -> Option<Vec<String>> {
    join.columns.iter().map(|(at, _)| table.key_value(row, *at)).collect()
}

fn parent_key(parent: &Table, row: &Row, join: &ParentLink) -> Option<Vec<String>> {
    join.columns.iter().map(|(_, at)| parent.key_value(row, *at)).collect()
}
