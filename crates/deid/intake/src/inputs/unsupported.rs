//! Names formats that hold patient data and are not released. Some would pass for a table or a
//! note, and leave with the names of their samples.

use std::io::Read;

use medveil_words::Words;

use super::entry::InputFile;
use crate::format::Format;
use crate::source::{Source, Sources, UnreadableFile};
use crate::source_error::SourceError;

/// Formats with the bytes that they begin with.
const TEXT_FORMATS: [(&str, &str); 6] = [
    ("##fileformat=VCF", "VCF"),
    ("##gff-version", "GFF"),
    ("@HD\tVN:", "SAM"),
    ("@SQ\tSN:", "SAM"),
    ("BEGIN:VCARD", "vCard"),
    ("BEGIN:VCALENDAR", "iCalendar"),
];

/// Those among them that hold the genomes of patients.
pub(crate) const GENOMES: [&str; 2] = ["VCF", "SAM"];

/// XML formats with a mark of their root element.
const XML_FORMATS: [(&str, &str); 3] = [
    ("\"http://hl7.org/fhir\"", "FHIR XML"),
    ("<AnnotatedECG", "HL7 aECG"),
    ("<RestingECG", "MUSE XML"),
];

/// The extension under which a PACS's image without a file header is saved.
pub(crate) const HEADLESS_IMAGE: &str = "withheld";

const HEAD: usize = 2048;

/// Takes the files with such a format out of the sources.
///
/// # Errors
/// Such a file is named itself, or there is no other.
pub(super) fn withhold(sources: &mut Sources) -> Result<(), SourceError> {
    let mut first = None;
    for source in std::mem::take(&mut sources.files) {
        let Some(format) = format_of(&source) else {
            sources.files.push(source);
            continue;
        };
        let error = || SourceError::Later { path: source.path.display().to_string(), format };
        if !source.in_folder {
            return Err(error());
        }
        first.get_or_insert_with(error);
        if is_clinical_record(format) {
            let name = source.name.clone();
            let size = source.size;
            sources.unreadable.push(UnreadableFile { name, size, error: error() });
        } else {
            sources.explain(&source.name, explanation(format));
            sources.skip(&source.path, source.name.clone());
        }
    }
    first.filter(|_| sources.files.is_empty()).map_or(Ok(()), Err)
}

/// Says why a file with these first bytes is skipped, if its format is known.
///
/// # Errors
/// The file is a loss.
pub(super) fn note_skipped(
    entry: &InputFile,
    head: &[u8],
    sources: &mut Sources,
) -> Result<(), SourceError> {
    let path = entry.path.display().to_string();
    match name(head) {
        Some(format) if is_clinical_record(format) => Err(SourceError::Later { path, format }),
        Some(format) => {
            sources.explain(&entry.name, explanation(format));
            Ok(())
        }
        None if entry.ends_in(&[HEADLESS_IMAGE]) => {
            Err(SourceError::Later { path, format: "an image without its DICOM header" })
        }
        None => Ok(()),
    }
}

/// Whether a recipient would miss such a file. Gene annotations, contacts and calendars are no
/// records of patients.
fn is_clinical_record(format: &str) -> bool {
    GENOMES.contains(&format) || XML_FORMATS.iter().any(|(_, name)| *name == format)
}

fn explanation(format: &str) -> Words {
    Words {
        en: format!("not released: {format} is not supported by this version"),
        zh: format!("未发布：当前版本不支持 {format} 格式"),
    }
}

fn format_of(source: &Source) -> Option<&'static str> {
    if !matches!(source.format, Format::Csv | Format::Text) || source.is_converted {
        return None;
    }
    // A file that cannot be opened is reported when it is read.
    let mut head = Vec::new();
    source.content().ok()?.take(HEAD as u64).read_to_end(&mut head).ok()?;
    name(&head)
}

fn name(head: &[u8]) -> Option<&'static str> {
    let text = String::from_utf8_lossy(&head[..head.len().min(HEAD)]);
    // A quote comes first if the fields of a supposed table have been quoted.
    let text = text.trim_start_matches(['\u{feff}', '"']).trim_start();
    let found = match text.starts_with('<') {
        true => XML_FORMATS.iter().find(|(mark, _)| text.contains(mark)),
        false => TEXT_FORMATS.iter().find(|(mark, _)| text.starts_with(mark)),
    };
    found.map(|(_, format)| *format)
}
