//! Collects the patients' identifiers from FHIR, HL7 v2, CDA and DICOM. Malformed records are left
//! to the release, which reports them.

use std::io::{self, BufRead, BufReader, Read};

use medveil_deid_core::job::Job;
use medveil_deid_core::kind::{Class, Kind};
use medveil_fhir::named::{patients, relative};
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::formats::cda;
use medveil_intake::source::Source;
use medveil_schema::{Identifiers, PatientRecords};
use medveil_scratch::Content;
use memchr::memmem;

pub(crate) fn collect(
    sources: &[Source],
    identifiers: &mut Identifiers,
    job: &Job<'_>,
) -> Result<(), DatasetError> {
    medveil_drafting::record_store::limit(identifiers, job)?;
    let mut add = |patient: &str, values: &[(Kind, String)]| {
        if let Some(records) = &mut identifiers.records {
            records.add(patient, values.iter().map(|(kind, text)| (*kind, &**text)));
        }
        // Devices and orders are not people.
        let is_personal = |kind: Kind| {
            kind.class() == Class::DirectIdentifier
                && !matches!(kind, Kind::UniqueId | Kind::DeviceId | Kind::Url)
        };
        let values = values.iter().filter(|(kind, _)| is_personal(*kind));
        identifiers.add(patient, &values.map(|(kind, text)| (*kind, &**text)).collect::<Vec<_>>());
    };
    visit(sources.iter(), job, &mut add)?;
    let Some(records) = &mut identifiers.records else { return Ok(()) };
    let exports = sources.iter().filter(|source| source.format == Format::FhirNdjson);
    for source in exports.filter(|source| !source.outline.lacks_relatives) {
        add_relatives(source, job, records)
            .map_err(|error| DatasetError::File { file: source.name.clone(), error })?;
    }
    Ok(())
}

/// A bulk export has the relatives in resources of their own.
fn add_relatives(source: &Source, job: &Job<'_>, records: &mut PatientRecords) -> io::Result<()> {
    let (mut input, mut line) = (BufReader::with_capacity(1 << 16, source.content()?), Vec::new());
    let related = memmem::Finder::new("\"RelatedPerson\"");
    while input.by_ref().take(job.max_record as u64).read_until(b'\n', &mut line)? > 0 {
        if let Some((patient, values)) = related.find(&line).and_then(|_| relative(&line)) {
            records.add(&patient, values.iter().map(|(kind, text)| (*kind, &**text)));
        }
        line.clear();
    }
    Ok(())
}

/// Shows each patient's number with the identifiers of a record.
pub(crate) fn visit<'a>(
    sources: impl Iterator<Item = &'a Source>,
    job: &Job<'_>,
    add: &mut impl FnMut(&str, &[(Kind, String)]),
) -> Result<(), DatasetError> {
    let mut recent = medveil_hl7::RecentSegments::default();
    for source in sources.take_while(|_| job.check().is_ok()) {
        let read = match source.format {
            Format::FhirNdjson if source.outline.lacks_patients => Ok(()),
            Format::FhirJson | Format::FhirNdjson => resources(source, job, add),
            Format::Hl7 => {
                source.content().map(|file| medveil_hl7::new_people(file, job, &mut recent, add))
            }
            Format::Dicom => images(source, job, add),
            Format::Text => {
                if let Some(people) = cda::people(source, job) {
                    add(people.numbers.first().map_or("", |(_, number)| number), &people.patient);
                }
                Ok(())
            }
            Format::Csv | Format::Parquet => Ok(()),
        };
        read.map_err(|error| DatasetError::File {
            file: source.path.display().to_string(),
            error,
        })?;
    }
    Ok(())
}

fn resources(
    source: &Source,
    job: &Job<'_>,
    add: &mut impl FnMut(&str, &[(Kind, String)]),
) -> io::Result<()> {
    let end = if source.format == Format::FhirNdjson { b'\n' } else { 0 };
    let (mut input, mut record) =
        (BufReader::with_capacity(1 << 16, source.content()?), Vec::new());
    let patient = memmem::Finder::new("\"Patient\"");
    while input.by_ref().take(job.max_record as u64).read_until(end, &mut record)? > 0 {
        for (id, values) in patients(&record, patient.find_iter(&record)) {
            add(&id, &values);
        }
        record.clear();
        // The records before the next patient need not be told apart.
        let rest = input.buffer();
        let others = &rest[..patient.find(rest).unwrap_or(rest.len())];
        input.consume(memchr::memrchr(end, others).map_or(0, |at| at + 1));
    }
    Ok(())
}

fn images(
    source: &Source,
    job: &Job<'_>,
    add: &mut impl FnMut(&str, &[(Kind, String)]),
) -> io::Result<()> {
    /// The patient's attributes come first in an image.
    const HEAD: u64 = 64 << 10;
    let mut head = Vec::new();
    for image in source.images() {
        head.clear();
        Content::open(&image.path)?.take(HEAD).read_to_end(&mut head)?;
        if let Some((patient, values)) = medveil_dicom::people_in(&head, job.memory) {
            add(&patient, &values);
        }
    }
    Ok(())
}
