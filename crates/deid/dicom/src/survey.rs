//! Finds the kinds of identifiers in images by attribute, as the scan of a table does by column.

use std::collections::BTreeMap;

use dicom_core::{Tag, VR};
use medveil_deid_core::detect::{ColumnFinding, Options, TableScanner, Thoroughness};
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;

use crate::element::{Encoding, ITEM, is_text};
use crate::facts::{CHARACTER_SET, DataSet, index};
use crate::fault::{Fault, FilesError, ImageError};
use crate::files::{FORMAT, Image, read};
use crate::letters::Letters;
use crate::part10::{Frame, inflate};
use crate::pixels::lacks_pixels;
use crate::place::name;
use crate::profile::attribute_of;

/// The number of first images that are all read. After them only every `STRIDE`-th image is read.
const HEAD: usize = 1000;
const STRIDE: usize = 64;

/// The findings for one attribute.
struct AttributeFindings {
    values: TableScanner,
    /// The kind according to the standard.
    kind: Option<Kind>,
}

/// Finds the kind of each text attribute of some images, also inside sequences.
///
/// # Errors
/// A file that cannot be opened. An image that cannot be read is skipped; `deid` reports it.
pub fn scan(
    images: &[Image],
    options: Options,
    job: &Job<'_>,
) -> Result<(String, Vec<ColumnFinding>), FilesError> {
    scan_checked(images, options, job, &mut |_, _| ())
}

/// As [`scan`], and reports each image that cannot be read.
pub fn scan_checked(
    images: &[Image],
    options: Options,
    job: &Job<'_>,
    report: &mut dyn FnMut(&Image, ImageError),
) -> Result<(String, Vec<ColumnFinding>), FilesError> {
    let mut seen = BTreeMap::new();
    for (number, image) in images.iter().enumerate() {
        if job.check().is_err() {
            return Err(FilesError::Interrupted);
        }
        let is_passed =
            options.thoroughness == Thoroughness::Sample && number >= HEAD && number % STRIDE != 0;
        if !is_passed {
            let bytes = read(image, job)?;
            // The values before a fault are used all the same.
            if let Err(error) = look(&bytes, job.memory, &mut seen, options) {
                report(image, error);
            }
        }
        (job.progress)(image.size);
    }
    let finding = |(tag, seen): (Tag, AttributeFindings)| {
        let found = seen.values.finish().pop()?;
        // The standard is more reliable than the values, which may be invented.
        let (kind, confidence) = match seen.kind {
            Some(kind) => (Some(kind), 100),
            None => (found.kind, found.confidence),
        };
        Some(ColumnFinding { name: name(tag), kind, confidence, ..found })
    };
    Ok((FORMAT.to_owned(), seen.into_iter().filter_map(finding).collect()))
}

/// Reports each image whose attributes cannot be read, that is cut short, or lacks its pixels.
///
/// # Errors
/// A file cannot be opened.
pub fn find_damaged(
    images: &[Image],
    job: &Job<'_>,
    report: &mut dyn FnMut(&Image, ImageError),
) -> Result<(), FilesError> {
    for image in images {
        job.check().map_err(|_| FilesError::Interrupted)?;
        match texts(&read(image, job)?, job.memory, &mut |_, _, _| {}) {
            Ok(true) => {}
            Ok(false) => report(image, Fault::NoPixels.into()),
            Err(error) => report(image, error),
        }
    }
    Ok(())
}

/// Passes the texts of a file to `show`. Returns whether it has the pixels that it describes.
fn texts(
    file: &[u8],
    limit: usize,
    show: &mut dyn FnMut(Tag, VR, &str),
) -> Result<bool, ImageError> {
    let frame = Frame::of(file)?;
    let unpacked =
        if frame.is_deflated() { Some(inflate(&file[frame.start..], limit)?) } else { None };
    let (bytes, start) = unpacked.as_deref().map_or((file, frame.start), |bytes| (bytes, 0));
    let mut elements = Vec::new();
    index(bytes, start, frame.encoding, &mut elements)?;
    let set = DataSet::new(bytes, frame.encoding, &elements)?;
    values(bytes, start..bytes.len(), frame.encoding, &set.letters, 0, show)?;
    Ok(!lacks_pixels(&set))
}

fn look(
    file: &[u8],
    limit: usize,
    seen: &mut BTreeMap<Tag, AttributeFindings>,
    options: Options,
) -> Result<(), ImageError> {
    texts(file, limit, &mut |tag, vr, text| {
        let found = seen.entry(tag).or_insert_with(|| {
            let kind = attribute_of(tag).and_then(|known| known.kind);
            let by_vr = (vr == VR::PN).then_some(Kind::PersonName);
            AttributeFindings { values: TableScanner::new(&[""], options), kind: kind.or(by_vr) }
        });
        found.values.cell(0, text.as_bytes());
    })?;
    Ok(())
}

/// Passes every text of a data set to `show`, except codes, numbers and UIDs.
fn values(
    bytes: &[u8],
    range: std::ops::Range<usize>,
    encoding: Encoding,
    letters: &Letters,
    depth: usize,
    show: &mut dyn FnMut(Tag, VR, &str),
) -> Result<(), ImageError> {
    let mut at = range.start;
    while at < range.end {
        let element = encoding.element(bytes, at, range.end)?;
        let end = encoding.end_of(bytes, &element, range.end)?;
        at = end;
        if element.vr == VR::SQ && depth < crate::fault::MAX_DEPTH {
            let (inner, mut item_at) = (element.inner, element.value);
            while item_at < end {
                let item = inner.element(bytes, item_at, end)?;
                if item.tag != ITEM {
                    break;
                }
                // An item without a length ends with its delimiter, which has no value.
                item_at = inner.end_of_item_of(bytes, &item, end)?;
                values(bytes, item.value..item_at, inner, letters, depth + 1, show)?;
            }
            continue;
        }
        let is_code = matches!(element.vr, VR::CS | VR::UI | VR::DS | VR::IS | VR::TM);
        let is_shown =
            is_text(element.vr) && element.tag != CHARACTER_SET && element.tag.0 != 0xfffe;
        if !is_shown
            || is_code && attribute_of(element.tag).is_none_or(|known| known.kind.is_none())
        {
            continue;
        }
        let text = letters.read(&bytes[element.value..end]).unwrap_or_default();
        let text = text.trim_matches([' ', '\0']);
        if !text.is_empty() {
            show(element.tag, element.vr, text);
        }
    }
    Ok(())
}
