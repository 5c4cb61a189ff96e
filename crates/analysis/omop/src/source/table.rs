//! A table of any format, read row by row.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use medveil_deid_core::job::Job;
use medveil_errors::{Coded as _, Message, message};
use medveil_identifiers::cell;
use medveil_run::{Discovery, Source};
use medveil_schema::{Cells, Column, Schema, table_name};

use super::variables::Variables;
use super::{dictionary, no_column};
use crate::completion::is_guarded;
use crate::confirmation::Confirmation;
use crate::dates;
use crate::model::{Domain, Field};

pub(crate) type EachCells<'a> = &'a mut (dyn FnMut(&[&str]) -> Result<(), Message> + Send);
type EachNumbered<'a> = &'a mut (dyn FnMut(usize, &[&str]) -> Result<(), Message> + Send);

#[derive(Clone)]
pub(crate) struct Table {
    pub(crate) name: String,
    /// Those of its first file, and then the names of the variables that are no columns.
    pub(crate) headers: Vec<String>,
    files: Vec<(Source, Vec<String>)>,
    /// What the source dictionary says about its files.
    models: Vec<medveil_schema::Table>,
}

impl Table {
    /// The table in one file.
    pub(crate) fn open(path: &Path, job: &Job<'_>) -> Result<Table, Message> {
        let found = Discovery::new(&[path.to_owned()]).map_err(|error| error.to_message())?;
        Table::new(found.report_skipped(), job)
    }

    pub(super) fn new(files: Vec<Source>, job: &Job<'_>) -> Result<Table, Message> {
        let with_headers = |file: Source| match file.headers(job) {
            Ok(headers) => Ok((file, headers)),
            Err(error) => Err(error.to_message()),
        };
        let files = files.into_iter().map(with_headers).collect::<Result<Vec<_>, _>>()?;
        let (first, headers) = files
            .first()
            .ok_or_else(|| message!("mapping.source", "there is no table", "没有找到表"))?;
        let (name, headers) = (table_name(&first.name).to_owned(), headers.clone());
        Ok(Table { name, headers, files, models: Vec::new() })
    }

    pub(super) fn described_by(mut self, dictionary: Option<&Schema>) -> Table {
        let all = dictionary.into_iter().flat_map(Schema::tables);
        let own = all.filter(|model| table_name(&model.file).eq_ignore_ascii_case(&self.name));
        self.models = own.cloned().collect();
        let variables = self.models.iter().take(1).flat_map(medveil_schema::Table::placed);
        self.headers.extend(variables.map(|(variable, _)| variable.name.clone()));
        self
    }

    pub(super) fn is_described(&self) -> bool {
        !self.models.is_empty()
    }

    /// A column's entry in the source dictionary.
    pub(super) fn entry(&self, column: &str) -> Option<&Column> {
        let header = &self.headers[self.position(column)?];
        self.models.iter().find_map(|model| model.columns.get(model.position(header)?))
    }

    /// Notes that a field reads a column, if the table has it.
    pub(super) fn trace(&self, column: &str, field: (Domain, Field), found: &mut Confirmation) {
        let is_meant = |header: &&String| super::sql_name(header) == super::sql_name(column);
        for header in self.headers.iter().filter(is_meant) {
            if self.models.is_empty() {
                found.add_obstacle(self.name.clone());
            }
            self.models.iter().for_each(|model| found.add(field, model, header));
        }
    }

    /// The names of those `columns` that have restricted or genomic data, and its own if it has.
    pub(super) fn guarded(&self, columns: &[&String]) -> Vec<String> {
        let placed = self.models.iter().flat_map(medveil_schema::Table::placed).map(|(it, _)| it);
        let within = placed.filter(|it| {
            !it.remove && it.needed_columns().iter().any(|host| columns.contains(host))
        });
        let names = columns.iter().copied().chain(within.map(|variable| &variable.name));
        let columns = names.map(|name| (name, self.entry(name)));
        let stated =
            columns.map(|(name, entry)| (name, entry.and_then(|it| it.data_class.as_ref())));
        let own = (&self.name, self.models.iter().find_map(|model| model.data_class.as_ref()));
        let guarded = stated.chain([own]).filter(|(name, classes)| is_guarded(name, *classes));
        guarded.map(|(name, _)| name.clone()).collect()
    }

    pub(super) fn file_names(&self) -> Vec<String> {
        self.files.iter().map(|(file, _)| file.name.clone()).collect()
    }

    /// Two formats of one name in one folder are a table and its copy, not two parts.
    pub(super) fn refuse_copies(&self) -> Result<(), Message> {
        let mut folders = BTreeMap::new();
        for path in self.files.iter().map(|(file, _)| &file.path) {
            if let Some(other) = folders.insert(path.parent(), path) {
                let (first, second) = (other.display(), path.display());
                return Err(message!(
                    "mapping.source",
                    "{first} and {second} are the same table, whose rows would count twice; \
                     remove one, or put parts of a table into different folders",
                    "{first} 与 {second} 是同一张表，各行会被重复计入；\
                     请删除其一，或将表的各部分放入不同的文件夹"
                ));
            }
        }
        Ok(())
    }

    pub(crate) fn position(&self, name: &str) -> Option<usize> {
        position(&self.headers, name)
    }

    /// The positions of columns that must exist.
    pub(crate) fn require(&self, names: &[&str]) -> Result<Vec<Option<usize>>, Message> {
        let find = |name: &&str| self.position(name).ok_or_else(|| no_column(name, &self.name));
        names.iter().map(|name| find(name).map(Some)).collect()
    }

    /// Passes the cells in `columns` of each row to `each`. A column that is `None` is empty.
    pub(crate) fn each_row(
        &self,
        columns: &[Option<usize>],
        job: &Job<'_>,
        each: EachCells<'_>,
    ) -> Result<(), Message> {
        self.scan(columns, None, job, &mut |_, cells| each(cells)).map(drop)
    }

    /// Like [`Table::each_row`], with each row's number. It returns the number of rows, and adds
    /// the columns that have a value to `filled`.
    pub(super) fn scan(
        &self,
        columns: &[Option<usize>],
        mut filled: Option<&mut BTreeSet<String>>,
        job: &Job<'_>,
        each: EachNumbered<'_>,
    ) -> Result<usize, Message> {
        let mut rows = 0;
        for (file, own) in &self.files {
            let model = self.models.iter().find(|it| it.file == file.name).or(self.models.first());
            let variables = model.map(|model| Variables::new(model, &file.name, own));
            let variables = variables.transpose()?.flatten();
            let headers = &variables.as_ref().map_or_else(|| own.clone(), Variables::headers);
            let in_file = |at: usize| {
                let name = &self.headers[at];
                position(headers, name).ok_or_else(|| no_column(name, &file.name))
            };
            let columns = columns.iter().map(|column| column.map(in_file).transpose());
            let columns = columns.collect::<Result<Vec<_>, _>>()?;
            let dates = dates::format(model.and_then(|it| it.date_order).unwrap_or_default());
            let mut result = Ok(());
            let read = file.each_block(job, &mut |block| {
                if let Some(filled) = &mut filled {
                    add_filled(own, block, filled);
                }
                let lifted = variables.as_ref().map(|variables| variables.read(block));
                let block: &dyn Cells = match &lifted {
                    Some(lifted) => lifted,
                    None => block,
                };
                let texts = |at: usize| -> Vec<Cow<'_, str>> {
                    let cells = block.texts(at).into_iter();
                    match model.and_then(|it| it.columns.get(it.position(&headers[at])?)) {
                        Some(entry) => {
                            cells.map(|cell| dictionary::normalise(cell, entry, dates)).collect()
                        }
                        None => cells.map(Cow::Borrowed).collect(),
                    }
                };
                let texts = Vec::from_iter(columns.iter().map(|at| at.map(texts)));
                let mut cells = vec![""; columns.len()];
                for row in 0..block.rows() {
                    if result.is_err() {
                        return;
                    }
                    for (cell, column) in cells.iter_mut().zip(&texts) {
                        *cell = column.as_ref().map_or("", |texts| &texts[row]);
                    }
                    result = each(rows, &cells);
                    rows += 1;
                }
            });
            result.and(read.map_err(|error| error.to_message()))?;
        }
        Ok(rows)
    }
}

fn add_filled(headers: &[String], block: &dyn Cells, filled: &mut BTreeSet<String>) {
    for (at, name) in headers.iter().enumerate().take(block.columns()) {
        let has_value = |row| !block.text(row, at).trim().is_empty();
        if !filled.contains(name) && (0..block.rows()).any(has_value) {
            filled.insert(name.clone());
        }
    }
}

/// As in SQL, letter case does not matter.
fn position(headers: &[String], name: &str) -> Option<usize> {
    // Headers are compared without their quotes, but `'glucose'` in a rule is a constant.
    let is_constant = name.starts_with('\'') && name.ends_with('\'');
    let is_alike = |header: &String| {
        !is_constant && cell::header(header).eq_ignore_ascii_case(&cell::header(name))
    };
    headers.iter().position(|header| header == name).or_else(|| headers.iter().position(is_alike))
}
