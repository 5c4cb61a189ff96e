//! Gives scripts one format, whatever the hospital has exported: comma-separated UTF-8.

use std::fs::{self, File};
use std::io::{self, BufRead, BufReader, BufWriter, Write};
use std::path::{Path, PathBuf};

use medveil_deid_core::csv::dialect::Dialect;
use medveil_deid_core::receipt::Receipt;
use medveil_enclave::{Source, Table, csv};
use medveil_errors::{Coded, message};
use medveil_table::Encoding;

use super::layout;
use crate::failure::Failure;

/// A temporary folder of converted tables.
pub(super) struct PlainTables(pub(super) PathBuf);

impl PlainTables {
    /// Converts a release. Returns its tables, and the variables that are not exact.
    pub(super) fn import(
        &self,
        release: &Path,
        receipt: &Receipt,
    ) -> Result<(Vec<Table>, Vec<String>), Failure> {
        let schema = receipt.schema().unwrap_or_default();
        let order = schema.parents_first().map_err(Failure::invalid)?;
        let mut files = Vec::from_iter(&receipt.files);
        files.sort_by_key(|file| order.iter().position(|model| model.file == file.path));

        let (mut tables, mut inexact) = (Vec::new(), Vec::new());
        for file in files {
            let found = schema.table(&file.path).zip(Dialect::from_description(&file.format));
            let Some((model, dialect)) = found.filter(|(_, dialect)| dialect.header) else {
                return Err(Failure::invalid(message!(
                    "enclave.table",
                    "{}: a hosted study takes only tables with a header, from CSV or workbooks",
                    "{}：托管研究只接受带标题行的 CSV 或工作簿数据表",
                    file.path
                )));
            };
            let name = self.free_name(&file.path);
            let header = medveil_run::released_source(&release.join(&file.path), &file.format)
                .map_err(Failure::invalid)?
                .open()
                .and_then(|text| self.add(&name, text, dialect))
                .map_err(|error| Failure::invalid(error.located(&file.path)))?;
            tables.push(Table { file: name, ..layout::table(model, file, &header, dialect)? });
            inexact.extend(layout::inexact(model, file, &header));
        }
        Ok((tables, inexact))
    }

    /// `2024/visits.csv` for `2024/visits.xlsx`, unless another table has that name.
    fn free_name(&self, path: &str) -> String {
        let folder = &path[..path.rfind('/').map_or(0, |slash| slash + 1)];
        let short = format!("{folder}{}.csv", medveil_schema::table_name(path));
        if self.0.join(&short).exists() { format!("{path}.csv") } else { short }
    }

    /// Converts one table, and returns its header.
    fn add(&self, name: &str, mut text: File, dialect: Dialect) -> io::Result<Vec<String>> {
        let path = self.0.join(name);
        fs::create_dir_all(path.parent().unwrap_or(&self.0))?;
        if dialect.encoding == Encoding::Gb18030 {
            text = decode(text, &self.0.with_extension("decoded"))?;
        }

        let mut rows = csv::Reader::new(BufReader::new(text), dialect.delimiter);
        let mut out = BufWriter::new(File::create_new(path)?);
        let (mut header, mut line) = (None, String::new());
        while let Some(row) = rows.next_row()? {
            header.get_or_insert_with(|| row.to_vec());
            line.clear();
            csv::write_row(&mut line, row);
            out.write_all(line.as_bytes())?;
        }
        out.flush()?;
        Ok(header.unwrap_or_default())
    }
}

impl Source for PlainTables {
    fn open(&self, file: &str) -> io::Result<Box<dyn BufRead + '_>> {
        Ok(Box::new(BufReader::new(File::open(self.0.join(file))?)))
    }
}

/// A character of GB 18030 may contain the byte of a delimiter, but never that of a line end.
fn decode(text: File, path: &Path) -> io::Result<File> {
    let mut out = BufWriter::new(File::create(path)?);
    for line in BufReader::new(text).split(b'\n') {
        writeln!(out, "{}", encoding_rs::GB18030.decode_without_bom_handling(&line?).0)?;
    }
    out.flush()?;
    File::open(path)
}
