//! Files of HL7 v2 messages.
//!
//! A record is a message with the text around it. It is one leaf, so it can only be released as a
//! whole, and must belong to one patient.

use std::collections::BTreeSet;
use std::ops::Range;
use std::path::Path;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::cell::identity;
use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::detect::{self, ColumnFinding};
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::study::{Prf, Suite};
use medveil_hl7::{FORMAT, Letters, Reading};
use medveil_scratch::Content;
use medveil_table::Written;

use super::FormatError;
use super::contract::{Facts, FileFormat, Structure};
use super::layout::{InMemory, Layout, MAX_RECORD, Placed, RecordAccess, RecordFault, RecordIndex};
use super::recognise::UnknownFile;
use crate::source::Source;
use crate::source_error::SourceError;

/// HL7 v2.
#[derive(Debug)]
pub(super) struct MessageFiles;

impl FileFormat for MessageFiles {
    fn facts(&self) -> &'static Facts {
        const FACTS: Facts = Facts {
            name: "HL7 v2",
            endings: &["hl7"],
            structure: Structure::Places,
            may_mix_patients: true,
            counts_for_suppression: false,
            as_table: "HL7 v2 as a single table",
            ..Facts::USUAL
        };
        &FACTS
    }

    fn recognises(&self, file: &UnknownFile<'_>) -> Result<bool, SourceError> {
        Ok(medveil_hl7::is_message(file.head) || file.ends_in(self.facts().endings))
    }

    fn is_described(&self, description: &str) -> bool {
        description == FORMAT
    }

    fn scan(
        &self,
        source: &Source,
        options: detect::Options,
        job: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), FormatError> {
        Ok(medveil_hl7::scan(source.content()?, letters(job), options, job)?)
    }

    fn hash(
        &self,
        source: &Source,
        _: Written<'_>,
        leaves: &Prf,
        suite: Suite,
        job: &Job<'_>,
    ) -> Result<Option<Side>, FormatError> {
        Ok(Some(medveil_hl7::hash(leaves, source.content()?, suite, job)?))
    }

    fn access(&'static self) -> Option<&'static dyn RecordAccess> {
        Some(self)
    }
}

impl RecordAccess for MessageFiles {
    fn index(&self, _: Layout, path: &Path) -> Result<Box<dyn RecordIndex>, String> {
        InMemory::read(path, medveil_hl7::split, |file, _| patients(&file.bytes, &file.records))
    }

    fn patient(&self, _: Layout, _: Option<&[u8]>, record: &[u8], _: &str) -> Option<String> {
        patient(record).ok()?
    }

    /// A message has several lines, so the end of a line proves nothing.
    fn has_more(
        &self,
        old: &Source,
        new: &Source,
        boundary: Option<bool>,
    ) -> Result<Option<bool>, RecordFault> {
        if boundary.is_none() {
            return Ok(None);
        }
        Ok(are_whole(&medveil_scratch::read(&new.path)?, old.size as usize).then_some(true))
    }

    /// Checks that the batches of messages are whole. A release has only parts of them, and cannot.
    fn check_whole(&self, path: &Path) -> Result<(), RecordFault> {
        let job = Job {
            threads: std::num::NonZeroUsize::MIN,
            memory: MAX_RECORD,
            max_record: MAX_RECORD,
            hints: Hints::default(),
            cancelled: &AtomicBool::new(false),
            progress: &|_| (),
        };
        medveil_hl7::check_batches(Content::open(path)?, &job)
            .map_err(|error| RecordFault::Content(error.to_string()))
    }

    fn places(&self, record: &[u8]) -> Option<Placed> {
        let all = Reading::open(record, None).ok()?.components().into_iter();
        Some(all.map(|(place, value)| (place.to_string(), value.to_vec())).collect())
    }
}

/// The encoding that the user names, for messages that name none.
pub fn letters(job: &Job<'_>) -> Option<Letters> {
    job.hints.encoding.and_then(|encoding| Letters::from_label(encoding.name()))
}

/// The patient of a message; `None` if it names none.
fn patient(message: &[u8]) -> Result<Option<String>, String> {
    let reading = Reading::open(message, None).map_err(|fault| fault.to_string())?;
    // A patient without a number still counts as a person, and no consent can cover them.
    let patients: BTreeSet<String> =
        reading.patients().iter().map(|patient| identity(patient).into_owned()).collect();
    let mut patients = patients.into_iter();
    match (patients.next(), patients.next()) {
        (patient, None) => Ok(patient.filter(|id| !id.is_empty())),
        _ => Err("a message of several patients is one record, which goes as a whole or not at \
            all: leave it out of the source"
            .into()),
    }
}

/// The patient of each message of a file.
pub(crate) fn patients(
    bytes: &[u8],
    messages: &[Range<usize>],
) -> Result<Vec<Option<String>>, String> {
    let of = |(range, number): (&Range<usize>, u64)| {
        let message = &bytes[range.clone()];
        // In a part, it would run into whichever message comes next.
        let is_open = range.end < bytes.len() && !matches!(message.last(), Some(b'\r' | b'\n'));
        let found = match is_open {
            true => Err("the next message begins in its last line".to_owned()),
            false => patient(message),
        };
        found.map_err(|fault| format!("message {number}: {fault}"))
    };
    messages.iter().zip(1..).map(of).collect()
}

/// Whether the first `before` bytes of a file are whole messages, after which only others follow.
fn are_whole(bytes: &[u8], before: usize) -> bool {
    let mut ends = medveil_hl7::split(bytes).into_iter().map(|message| message.end);
    ends.find(|end| *end >= before).is_some_and(|end| bytes[before..end].trim_ascii().is_empty())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn of(text: &str) -> Result<Vec<Option<String>>, String> {
        patients(text.as_bytes(), &medveil_hl7::split(text.as_bytes()))
    }

    #[test]
    fn a_message_is_of_its_one_patient_or_refused() {
        let found =
            of("MSH|^~\\&|A\rPID|1||P1\rPID|2||P1\rMSH|^~\\&|A\rMSA|AA\rMSH|^~\\&|A\rPID|1");
        assert_eq!(found.unwrap(), [Some("P1".to_owned()), None, None]);
        for other in ["PID|2||P2", "PID|2"] {
            let said = of(&format!("MSH|^~\\&|A\rMSH|^~\\&|A\rPID|1||P1\r{other}\r")).unwrap_err();
            assert!(said.starts_with("message 2: a message of several") && !said.contains("P1"));
        }
        assert!(of("PID|1||P1\r").unwrap_err().starts_with("message 1: "));
        let joined = of("MSH|^~\\&|A\rPID|1||P1\u{feff}MSH|^~\\&|A\rPID|1||P2\r").unwrap_err();
        assert!(joined.contains("begins in its last line"), "{joined}");
    }

    #[test]
    fn further_messages_are_told_from_a_last_one_that_goes_on() {
        let old = "MSH|^~\\&|A\rPID|1||P1\r";
        let whole = |more: &str| are_whole(format!("{old}{more}").as_bytes(), old.len());
        assert!(whole("MSH|^~\\&|A\rPID|1||P2\r") && whole("\nMSH|^~\\&|A\r") && whole("\n"));
        assert!(!whole("OBX|1\r") && !whole("OBX|1\rMSH|^~\\&|A\r"));
    }
}
