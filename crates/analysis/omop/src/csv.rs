//! Writes a table as CSV in UTF-8. No cell is one that a spreadsheet would run as a formula.

use std::io::Write as _;
use std::path::{Path, PathBuf};

use medveil_deid_core::csv::dialect::{Around, Dialect};
use medveil_deid_core::csv::encoding::Encoding;
use medveil_deid_core::csv::write::{neutralised, write_field};
use medveil_errors::{Coded as _, Message};
use medveil_scratch::{NewFile, Storage};

pub(crate) struct CsvFile {
    path: PathBuf,
    file: NewFile,
    dialect: Dialect,
    line: Vec<u8>,
}

impl CsvFile {
    pub(crate) fn create(
        path: &Path,
        header: &[&str],
        storage: &Storage,
    ) -> Result<CsvFile, Message> {
        let file = storage.create(path).map_err(file_error(path))?;
        let (encoding, around) = (Encoding::Utf8, Around::default());
        let mut created = CsvFile {
            path: path.to_owned(),
            file,
            dialect: Dialect { encoding, mark: false, delimiter: b',', header: true, around },
            line: Vec::new(),
        };
        created.write(header.iter().copied())?;
        Ok(created)
    }

    pub(crate) fn write<'a>(
        &mut self,
        cells: impl IntoIterator<Item = &'a str>,
    ) -> Result<(), Message> {
        self.line.clear();
        for cell in cells {
            let is_plain = cell.as_bytes().first().is_none_or(u8::is_ascii_alphanumeric);
            let escaped = if is_plain { None } else { neutralised(cell) };
            write_field(escaped.as_deref().unwrap_or(cell), &self.dialect, false, &mut self.line);
            self.line.push(b',');
        }
        self.line.pop();
        self.line.push(b'\n');
        self.file.write_all(&self.line).map_err(file_error(&self.path))
    }

    pub(crate) fn finish(self) -> Result<(), Message> {
        self.file.finish().map(drop).map_err(file_error(&self.path))
    }
}

pub(crate) fn file_error(path: &Path) -> impl FnOnce(std::io::Error) -> Message {
    move |error| error.located(path.display())
}
