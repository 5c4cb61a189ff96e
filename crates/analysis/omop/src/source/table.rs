//! A table of any format, read row by row.

use std::path::Path;

use medveil_deid_core::job::Job;
use medveil_errors::{Coded as _, Message, message};
use medveil_identifiers::cell;
use medveil_run::{Discovery, Source};
use medveil_schema::table_name;

use super::no_column;

pub(crate) type EachCells<'a> = &'a mut (dyn FnMut(&[&str]) -> Result<(), Message> + Send);

#[derive(Clone)]
pub(crate) struct Table {
    pub(crate) name: String,
    /// Those of its first file.
    pub(crate) headers: Vec<String>,
    files: Vec<(Source, Vec<String>)>,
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
        Ok(Table { name: table_name(&first.name).to_owned(), headers: headers.clone(), files })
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
        for (file, headers) in &self.files {
            let in_file = |at: usize| {
                let name = &self.headers[at];
                position(headers, name).ok_or_else(|| no_column(name, &file.name))
            };
            let columns = columns.iter().map(|column| column.map(in_file).transpose());
            let columns = columns.collect::<Result<Vec<_>, _>>()?;
            let mut result = Ok(());
            let read = file.each_block(job, &mut |block| {
                let texts: Vec<_> = columns.iter().map(|at| at.map(|at| block.texts(at))).collect();
                let mut cells = vec![""; columns.len()];
                for row in 0..block.rows() {
                    if result.is_err() {
                        return;
                    }
                    for (cell, column) in cells.iter_mut().zip(&texts) {
                        *cell = column.as_ref().map_or("", |texts| texts[row]);
                    }
                    result = each(&cells);
                }
            });
            result.and(read.map_err(|error| error.to_message()))?;
        }
        Ok(())
    }
}

/// As in SQL, letter case does not matter.
fn position(headers: &[String], name: &str) -> Option<usize> {
    let is_alike = |header: &String| cell::header(header).eq_ignore_ascii_case(&cell::header(name));
    headers.iter().position(|header| header == name).or_else(|| headers.iter().position(is_alike))
}
