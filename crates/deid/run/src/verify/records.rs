//! Reads a file of resources, of messages or with a note, and its release, for the checker.

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::io;
use std::num::NonZeroUsize;

use medveil_checker::{Fault, RecordFile, RecordSequence};
use medveil_deid_core::job::Job;
use medveil_deid_core::order::{Order, RankSort};
use medveil_deid_core::pipeline::Width;
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::formats::Extent;
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_intake::terms::FileTerms;

use super::file_check::FileCheck;
use crate::records::reading::FormatReading;

/// The plan, bound once for each format.
#[derive(Default)]
pub(super) struct Readings(BTreeMap<&'static str, Box<dyn FormatReading>>);

impl Readings {
    pub(super) fn of(
        &mut self,
        format: Format,
        request: &Request<'_>,
        sources: &[Source],
        job: &Job<'_>,
    ) -> Result<&dyn FormatReading, DatasetError> {
        let name = format.facts().name;
        let reading = match self.0.entry(name) {
            Entry::Occupied(known) => known.into_mut(),
            Entry::Vacant(place) => {
                let own = Vec::from_iter(
                    sources.iter().filter(|source| source.format.facts().name == name),
                );
                let reading = crate::records::begin_reading(format, request, &own, job)?;
                place.insert(reading.expect("each format of records has a reader"))
            }
        };
        Ok(&**reading)
    }
}

pub(super) fn check(file: &FileCheck<'_>, reading: &dyn FormatReading) -> Result<(), DatasetError> {
    let FileCheck { request, source, .. } = *file;
    let own = FileTerms::new(request, source, file.job);
    let (facts, job) = (source.format.facts(), &own.job(file.job));
    let in_source = |error: medveil_intake::formats::FormatError| {
        error.in_file(source.path.display().to_string())
    };
    let Some(released) = file.released() else { return Ok(()) };

    // A fault of the source ends the check. One of the release is a finding.
    let (mut fault, mut is_malformed) = (None, false);
    let source_records = reading.records(source, job).map_err(in_source)?;
    let mut source_records = source_records.map(|record| {
        record.map_err(|error| {
            fault = Some(error);
            io::Error::from(io::ErrorKind::InvalidData)
        })
    });
    let Ok(released_records) = reading.records(&released, job) else {
        file.contradict(Fault::Form);
        return Ok(());
    };
    let mut released_records = released_records.map_while(|record| {
        is_malformed |= record.is_err();
        record.ok().map(Ok)
    });

    let (scratch, is_sequence) =
        (|| tempfile::tempfile_in(file.scratch), facts.extent == Extent::Sequence);
    let order = (is_sequence && request.plan.shuffles()).then(|| {
        (
            Order::new(&own.keys.noise, source.size),
            RankSort::new(source.size, job.memory, Some(&scratch)),
        )
    });
    let records = RecordFile::new(file.checker, &source.name, facts.name);
    let sequence = RecordSequence {
        source: &mut source_records,
        released: &mut released_records,
        first: facts.first_record,
        keys: &own.keys,
        order,
        dropped: file.former.map_or(0, |former| former.dropped),
        width: if is_sequence { job.width() } else { Width::new(NonZeroUsize::MIN) },
    };
    let checked = records.check_sequence(sequence, &|| reading.fields(source));
    records.finish();

    drop((source_records, released_records));
    if let Some(error) = fault {
        return Err(in_source(error));
    }
    if is_malformed {
        file.contradict(Fault::Form);
    }
    checked.map_err(|error| file.failed(error))
}
