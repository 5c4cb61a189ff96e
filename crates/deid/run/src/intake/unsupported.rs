//! Names formats that hold patient data and are not released. Some would pass for a table or a
//! note, and leave with the names of their samples.

use std::io::Read;

use medveil_words::Words;

use crate::formats::Format;
use crate::source::{Source, SourceError, Sources};

/// Formats with the bytes that they begin with.
const TEXT_FORMATS: [(&str, &str); 6] = [
    ("##fileformat=VCF", "VCF"),
    ("##gff-version", "GFF"),
    ("@HD\tVN:", "SAM"),
    ("@SQ\tSN:", "SAM"),
    ("BEGIN:VCARD", "vCard"),
    ("BEGIN:VCALENDAR", "iCalendar"),
];

/// XML formats with a mark of their root element.
const XML_FORMATS: [(&str, &str); 3] = [
    ("\"http://hl7.org/fhir\"", "FHIR XML"),
    ("<AnnotatedECG", "HL7 aECG"),
    ("<RestingECG", "MUSE XML"),
];

const HEAD: usize = 2048;

/// Withholds the files of a folder that have such a format.
///
/// # Errors
/// Such a file is named itself, or there is no other.
pub(super) fn withhold(sources: &mut Sources) -> Result<(), SourceError> {
    let mut withheld = Vec::new();
    for source in std::mem::take(&mut sources.files) {
        let Some(format) = format_of(&source) else {
            sources.files.push(source);
            continue;
        };
        let error = SourceError::Later { path: source.path.display().to_string(), format };
        if !source.in_folder {
            return Err(error);
        }
        withheld.push((source.name, error));
    }
    if sources.files.is_empty() && !withheld.is_empty() {
        return Err(withheld.swap_remove(0).1);
    }
    sources.unreadable.extend(withheld);
    Ok(())
}

/// The reason why a skipped file with these first bytes is not released, if its format is known.
pub(super) fn explanation(head: &[u8]) -> Option<Words> {
    name(head).map(|format| Words {
        en: format!("not released: {format} is not supported by this version"),
        zh: format!("未发布：当前版本不支持 {format} 格式"),
    })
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
