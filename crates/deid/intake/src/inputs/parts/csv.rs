//! Joins the CSV parts of a table. Each is read like any CSV file, and keeps its delimiter.

use std::io::{self, Write};
use std::num::NonZeroUsize;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::job::Job;
use medveil_errors::{Coded, message};
use medveil_schema::Cells;
use medveil_scratch::{Spool, Spooled};
use medveil_table::Codec;

use super::label;
use super::names::PartPath;
use crate::format::Format;
use crate::formats::MAX_RECORD;
use crate::inputs::entry::{InputFile, Scope};
use crate::source::{Source, Sources};
use crate::source_error::invalid;

struct JoinedCsv {
    output: Spool,
    /// The columns of the first part, and its delimiter.
    names: Vec<String>,
    delimiter: u8,
}

/// One file in UTF-8 with a header, the records of all parts, and their partition keys as the last
/// columns. Also returns its delimiter.
pub(super) fn join(parts: &[InputFile], hints: Hints) -> io::Result<(Spooled, u8)> {
    let job = Job {
        threads: NonZeroUsize::MIN,
        memory: 0,
        max_record: MAX_RECORD,
        hints,
        cancelled: &AtomicBool::new(false),
        progress: &|_| (),
    };
    let output = Spool::temporary();
    let mut joined = JoinedCsv { output, names: Vec::new(), delimiter: b',' };
    for (at, part) in parts.iter().enumerate() {
        let (label, mut found) = (label(&part.name, Some(at)), Sources::default());
        // The path would show partition values in an error.
        let content = Some(crate::spool::SpoolFile::new(part.open()?.into_shared()));
        let unnamed = InputFile { content, path: label.clone().into(), ..part.clone() };
        // A full disk is no fault of the part, and must not get the table withheld.
        unnamed.add(Some(Format::Csv), Scope::ByName, &mut found).map_err(|error| {
            if error.is_system_failure() {
                io::Error::other(error.to_message())
            } else {
                invalid(error)
            }
        })?;
        // Spark writes an empty file for an empty first partition.
        for source in found.files.iter().filter(|source| source.size > 0 || at > 0) {
            joined.append(source, &source.job(&job)).map_err(|error| match error.trouble {
                Trouble::Read(error) if error.kind() != io::ErrorKind::InvalidData => error,
                Trouble::Read(error) => invalid(error.located(&label)),
                _ => invalid(error.located(&label)),
            })?;
        }
    }
    Ok((joined.output.finish()?, joined.delimiter))
}

impl JoinedCsv {
    fn append(&mut self, part: &Source, job: &Job<'_>) -> Result<(), TableError> {
        let mut names = medveil_table::names(part.open_table(Codec::Csv)?, job)?;
        let mut keys = PartPath::new(&part.name).keys;
        keys.retain(|(key, _)| !names.contains(key));
        names.extend(keys.iter().map(|(key, _)| key.clone()));
        if self.names.is_empty() {
            let Hints { delimiter, .. } =
                medveil_table::release_hints(part.open_table(Codec::Csv)?, job)?;
            (self.names, self.delimiter) = (names.clone(), delimiter.unwrap_or(b','));
            self.write(names.iter().map(String::as_str))?;
        }
        let places = self.places(&names)?;
        let mut written = Ok(());
        let mut copy = |block: &dyn Cells| {
            let cell = |row, at: usize| match at.checked_sub(block.columns()) {
                Some(key) => keys[key].1.as_deref().unwrap_or_default(),
                None => block.text(row, at),
            };
            if written.is_ok() {
                written = (0..block.rows())
                    .try_for_each(|row| self.write(places.iter().map(|at| cell(row, *at))));
            }
        };
        medveil_table::cells(part.open_table(Codec::Csv)?, &mut copy, job)?;
        Ok(written?)
    }

    /// Where a part has the table's columns. The error names none: a header may be a record.
    fn places(&self, names: &[String]) -> io::Result<Vec<usize>> {
        // Equal headers match by position, even if a name is repeated.
        if names == self.names {
            return Ok((0..names.len()).collect());
        }
        let place = |wanted: &String| {
            let exact = names.iter().position(|name| name == wanted);
            exact.or_else(|| names.iter().position(|name| name.eq_ignore_ascii_case(wanted)))
        };
        let is_complete = |places: &Vec<usize>| {
            places.len() == names.len() && (0..names.len()).all(|at| places.contains(&at))
        };
        let places: Option<Vec<usize>> = self.names.iter().map(place).collect();
        places.filter(is_complete).ok_or_else(|| {
            invalid(message!(
                "input.parts_differ",
                "this part and the first have different columns",
                "此分片的列与第一个分片不一致"
            ))
        })
    }

    fn write<'a>(&mut self, cells: impl Iterator<Item = &'a str>) -> io::Result<()> {
        let special = [char::from(self.delimiter), '"', '\n', '\r'];
        for (at, cell) in cells.enumerate() {
            if at > 0 {
                self.output.write_all(&[self.delimiter])?;
            }
            if cell.contains(special) {
                write!(self.output, "\"{}\"", cell.replace('"', "\"\""))?;
            } else {
                self.output.write_all(cell.as_bytes())?;
            }
        }
        self.output.write_all(b"\n")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn headers_match_in_any_case_but_never_twice() {
        let places = |first: [&str; 2], other: [&str; 2]| {
            let output = Spool::temporary();
            let names = first.map(String::from).to_vec();
            JoinedCsv { output, names, delimiter: b',' }.places(&other.map(String::from)).ok()
        };
        assert_eq!(places(["id", "ward"], ["WARD", "Id"]), Some(vec![1, 0]));
        assert_eq!(places(["id", "id"], ["id", "id"]), Some(vec![0, 1]));
        assert_eq!(places(["id", "ID"], ["id", "ward"]), None);
    }
}
