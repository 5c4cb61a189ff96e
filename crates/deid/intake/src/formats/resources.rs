//! Files of FHIR resources. A record is a line of NDJSON or a whole file, with a resource or a
//! Bundle.

use std::io::{BufRead as _, BufReader, Read as _};
use std::path::{Path, PathBuf};

use medveil_deid_core::detect::{self, ColumnFinding};
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::study::{Prf, Suite};
use medveil_documents::MAX_SIZE;
use medveil_errors::Message;
use medveil_fhir::{Outline, owner};
use medveil_scratch::{Content, Storage};
use medveil_table::Written;

use super::FormatError;
use super::contract::{Extent, Facts, FileFormat, Structure};
use super::layout::{Layout, RecordAccess, RecordFault, RecordIndex, write_chosen};
use super::recognise::UnknownFile;
use crate::source::Source;
use crate::source_error::SourceError;

/// FHIR in JSON.
#[derive(Debug)]
pub(super) struct FhirFiles {
    /// Whether each line is a record.
    pub(super) lines: bool,
}

impl FileFormat for FhirFiles {
    fn facts(&self) -> &'static Facts {
        if self.lines { &LINES } else { &WHOLE }
    }

    fn recognises(&self, file: &UnknownFile<'_>) -> Result<bool, SourceError> {
        let shown = || file.shown();
        if matches!(file.head, [0xff, 0xfe, b'{' | b'[', 0, ..] | [0xfe, 0xff, 0, b'{' | b'[', ..])
        {
            return Err(SourceError::WideJson { path: shown() });
        }
        match file.text() {
            text @ [b'{', ..] => Ok(self.lines == (file.ends_in(LINES.endings) || has_lines(text))),
            // A table may begin like this as well: `[id],[name]`.
            [b'[', rest @ ..] => match rest.trim_ascii_start() {
                [b'{' | b'[' | b']', ..] => Err(SourceError::Array { path: shown() }),
                _ if file.ends_in(WHOLE.endings) || file.ends_in(LINES.endings) => {
                    Err(SourceError::NotFhir { path: shown() })
                }
                _ => Ok(false),
            },
            _ => Ok(false),
        }
    }

    fn is_described(&self, description: &str) -> bool {
        description == if self.lines { "fhir r4 (ndjson)" } else { "fhir r4 (json)" }
    }

    fn scan(
        &self,
        source: &Source,
        options: detect::Options,
        job: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), FormatError> {
        Ok(medveil_fhir::scan_file(source.content()?, self.lines, options, job)?)
    }

    fn scan_checked(
        &self,
        source: &Source,
        options: detect::Options,
        job: &Job<'_>,
        damaged: &mut dyn FnMut(&str, Message),
    ) -> Result<(String, Vec<ColumnFinding>), FormatError> {
        let mut report = |error| damaged(&source.name, error);
        Ok(medveil_fhir::scan_checked(source.content()?, self.lines, options, job, &mut report)?)
    }

    fn hash(
        &self,
        source: &Source,
        _: Written<'_>,
        leaves: &Prf,
        suite: Suite,
        job: &Job<'_>,
    ) -> Result<Option<Side>, FormatError> {
        Ok(Some(medveil_fhir::hash_file_under(leaves, source.content()?, self.lines, suite, job)?))
    }

    fn access(&'static self) -> Option<&'static dyn RecordAccess> {
        Some(self)
    }
}

const LINES: Facts = Facts {
    name: "FHIR",
    endings: &["ndjson", "jsonl"],
    structure: Structure::Resources,
    // Lines are numbered from 1.
    first_record: 1,
    may_mix_patients: true,
    as_table: "FHIR as a single table",
    ..Facts::USUAL
};

const WHOLE: Facts =
    Facts { endings: &["json"], extent: Extent::Single, is_named_after_patients: true, ..LINES };

/// Whether the first line is a complete resource, and more follows. A single resource over several
/// lines does not end on its first line.
fn has_lines(text: &[u8]) -> bool {
    text.iter().position(|byte| *byte == b'\n').is_some_and(|end| {
        let more = !text[end..].trim_ascii().is_empty();
        more && serde_json::from_slice::<serde::de::IgnoredAny>(&text[..end]).is_ok()
    })
}

impl RecordAccess for FhirFiles {
    fn index(&self, _: Layout, path: &Path) -> Result<Box<dyn RecordIndex>, String> {
        if !self.lines {
            let size = Content::open(path).and_then(|content| content.size());
            let size = size.map_err(|error| error.to_string())?;
            return Ok(Box::new(WholeFile { path: path.to_owned(), is_empty: size == 0 }));
        }
        let mut file = LineFile { path: path.to_owned(), count: 0 };
        let mut count = 0;
        file.each(&mut |_, _| count += 1)?;
        file.count = count;
        Ok(Box::new(file))
    }

    fn patient(&self, _: Layout, _: Option<&[u8]>, record: &[u8], _: &str) -> Option<String> {
        owner::patient(record).ok()?
    }

    fn has_more(
        &self,
        old: &Source,
        new: &Source,
        boundary: Option<bool>,
    ) -> Result<Option<bool>, RecordFault> {
        let is_one_record = !self.lines && new.format == old.format;
        Ok((!is_one_record && boundary == Some(true)).then_some(true))
    }
}

/// A file with a record on each line that is not blank. It is read from disk, a line at a time.
struct LineFile {
    path: PathBuf,
    count: u64,
}

impl RecordIndex for LineFile {
    fn count(&self) -> u64 {
        self.count
    }

    fn each(&self, each: &mut dyn FnMut(u64, &[u8])) -> Result<(), String> {
        let file = Content::open(&self.path).map_err(|error| error.to_string())?;
        let mut input = BufReader::with_capacity(1 << 18, file);
        let (mut line, mut number) = (Vec::new(), 0);
        while input.read_until(b'\n', &mut line).map_err(|error| error.to_string())? > 0 {
            if !line.trim_ascii().is_empty() {
                each(number, &line);
                number += 1;
            }
            line.clear();
        }
        Ok(())
    }

    fn write_part(&self, chosen: &[u64], to: &Path, storage: &Storage) -> Result<(), String> {
        write_chosen(self, &[], chosen, to, storage)
    }

    fn patients(&self, _: &str) -> Result<Vec<Option<String>>, String> {
        let mut patients = Vec::new();
        self.each(&mut |number, record| {
            let found = owner::patient(record);
            patients.push(found.map_err(|fault| format!("record {}: {fault}", number + 1)));
        })?;
        patients.into_iter().collect()
    }
}

/// A file that is a single record. It is empty if a plan has dropped the record.
struct WholeFile {
    path: PathBuf,
    is_empty: bool,
}

impl WholeFile {
    fn read(&self) -> Result<Option<Vec<u8>>, String> {
        (!self.is_empty)
            .then(|| medveil_scratch::read(&self.path))
            .transpose()
            .map_err(|error| error.to_string())
    }
}

impl RecordIndex for WholeFile {
    fn count(&self) -> u64 {
        u64::from(!self.is_empty)
    }

    fn each(&self, each: &mut dyn FnMut(u64, &[u8])) -> Result<(), String> {
        if let Some(record) = self.read()? {
            each(0, &record);
        }
        Ok(())
    }

    fn write_part(&self, _: &[u64], to: &Path, storage: &Storage) -> Result<(), String> {
        storage.copy(&self.path, to).map(drop).map_err(|error| error.to_string())
    }

    fn patients(&self, _: &str) -> Result<Vec<Option<String>>, String> {
        let found = self.read()?.map(|record| owner::patient(&record));
        found.into_iter().map(|patient| patient.map_err(|fault| fault.to_string())).collect()
    }
}

/// Finds the files that the passes before the release can skip.
pub fn outline(sources: &mut [Source], job: &Job<'_>) {
    for source in
        sources.iter_mut().filter(|source| source.format == crate::format::Format::FhirNdjson)
    {
        source.outline =
            source.content().map(|input| Outline::read(input, job)).unwrap_or_default();
    }
}

/// Whether an attachment in the file has covered or invisible text. Faults of the file are left to
/// its scan, which reports them.
pub(super) fn has_hidden_text(source: &Source) -> bool {
    let Ok(mut input) = source.content().map(BufReader::new) else { return false };
    loop {
        let (mut rest, mut record) = ((&mut input).take(MAX_SIZE as u64), Vec::new());
        let read = if is_ndjson(source) {
            rest.read_until(b'\n', &mut record)
        } else {
            rest.read_to_end(&mut record)
        };
        if read.is_err() || record.is_empty() {
            return false;
        }
        if medveil_fhir::has_hidden_text(&record) {
            return true;
        }
    }
}

pub fn is_ndjson(source: &Source) -> bool {
    source.format.facts().extent == Extent::Sequence
}
