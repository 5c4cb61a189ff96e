//! Reads the pseudonyms and labels in released FHIR, HL7 v2, CDA and DICOM.

use std::collections::{BTreeMap, BTreeSet};
use std::io::Read;
use std::path::Path;

use medveil_deid_core::assess::SUPPRESSED;
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::receipt::FileReceipt;
use medveil_documents::cda::Cda;
use medveil_intake::format::Format;
use medveil_intake::formats::cda;
use medveil_intake::receipt_path::is_inside;
use medveil_intake::released::released;
use medveil_recoding::register::{LabelColumn, Shown};
use medveil_scratch::Content;

/// Whether a file is of one of these formats.
pub(super) fn has_patients(file: &FileReceipt) -> bool {
    attributes(file).is_some()
}

/// Adds the patients of such files.
pub(super) fn read(folder: &Path, files: &[FileReceipt], shown: &mut Shown, job: &Job<'_>) {
    let mut formats = BTreeMap::new();
    for file in files.iter().filter(|it| it.output.records > 0 && is_inside(&it.path)) {
        let Some((format, attributes)) = attributes(file) else { continue };
        let rows: &mut BTreeSet<_> = formats.entry((format.facts().name, attributes)).or_default();
        let mut add = |pseudonym: &str, values: &[String]| {
            rows.extend((!pseudonym.is_empty()).then(|| (pseudonym.to_owned(), values.to_vec())));
        };
        shown.lacks_labels |= read_file(folder, file, job, &mut add).is_none();
    }
    for ((format, attributes), rows) in formats {
        let mut columns = Vec::new();
        for (at, (name, kind)) in attributes.into_iter().enumerate() {
            if rows.iter().any(|(_, values)| !values[at].is_empty()) {
                let column = LabelColumn::new(&title(format), name, Some(kind));
                columns.push((shown.add_column(column), at));
            }
        }
        for (pseudonym, values) in &rows {
            // These formats leave a suppressed value out.
            let label = |at: usize| if values[at].is_empty() { SUPPRESSED } else { &values[at] };
            shown.add_row(pseudonym, columns.iter().map(|(column, at)| (*column, label(*at))));
        }
    }
}

fn attributes(file: &FileReceipt) -> Option<(Format, Vec<(&'static str, Kind)>)> {
    let format = Format::described(&file.format)?;
    let attributes = match format {
        Format::FhirJson | Format::FhirNdjson => medveil_fhir::ATTRIBUTES.into(),
        Format::Hl7 => medveil_hl7::recoded_attributes(),
        Format::Dicom => medveil_dicom::recoded_attributes(),
        Format::Text if file.format == cda::FORMAT => medveil_documents::cda::ATTRIBUTES.into(),
        Format::Text | Format::Csv | Format::Parquet => return None,
    };
    Some((format, attributes))
}

/// `None` if the file cannot be read.
fn read_file(
    folder: &Path,
    file: &FileReceipt,
    job: &Job<'_>,
    add: &mut dyn FnMut(&str, &[String]),
) -> Option<()> {
    let source = released(&folder.join(&file.path), &file.format).ok()?;
    match source.format {
        Format::FhirJson | Format::FhirNdjson => {
            let lines = source.format == Format::FhirNdjson;
            medveil_fhir::read_patients(source.content().ok()?, lines, job, add).ok()
        }
        Format::Hl7 => medveil_hl7::read_patients(source.content().ok()?, job, add).ok(),
        Format::Dicom => source.images().iter().try_for_each(|image| {
            let mut head = Vec::new();
            Content::open(&image.path).ok()?.take(IMAGE_HEAD).read_to_end(&mut head).ok()?;
            medveil_dicom::read_patient(&head, job.memory).map(|(id, values)| add(&id, &values))
        }),
        Format::Text => {
            let xml = std::io::read_to_string(source.content().ok()?).ok()?;
            let people = Cda::parse(&xml).ok()?.people();
            people.numbers.first().map(|(_, number)| add(number, &people.attributes))
        }
        Format::Csv | Format::Parquet => None,
    }
}

/// The patient's attributes come first in an image.
const IMAGE_HEAD: u64 = 256 << 10;

/// The name under which the patients of a format are recoded.
pub fn title(format: &str) -> String {
    format!("{format} patients")
}
