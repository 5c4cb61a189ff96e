//! Reads single attributes, to select or compare images.

use medveil_deid_core::kind::Kind;

use crate::facts::{DataSet, PATIENT_ID, index};
use crate::fault::ImageError;
use crate::part10::{Frame, inflate};
use crate::place::name;

/// The number of an image's patient, (0010,0020), as its pseudonym is made of it; `None` if the
/// image has none. `limit` is the largest size to which a compressed data set may unpack.
///
/// # Errors
/// The fault of the file, with its element.
pub fn patient(file: &[u8], limit: usize) -> Result<Option<String>, ImageError> {
    read(file, limit, |set| Some(set.text(PATIENT_ID)).filter(|id| !id.is_empty()))
}

/// The attributes at the top level of an image, by keyword or tag, with the bytes of their values.
/// `limit` is the largest size to which a compressed data set may unpack.
///
/// # Errors
/// The fault of the file, with its element.
pub fn attributes(file: &[u8], limit: usize) -> Result<Vec<(String, Vec<u8>)>, ImageError> {
    read(file, limit, |set| {
        let all = set.elements.iter();
        all.map(|(element, end)| (name(element.tag), set.bytes[element.value..*end].to_vec()))
            .collect()
    })
}

/// The patient of an image, with the names, numbers and addresses in the start of its file.
pub fn people_in(head: &[u8], limit: usize) -> Option<(String, Vec<(Kind, String)>)> {
    read_head(head, limit, |set| (set.subject(), set.people()))
}

/// Likewise, the patient's number and [attributes](crate::recoded_attributes).
pub fn read_patient(head: &[u8], limit: usize) -> Option<(String, Vec<String>)> {
    read_head(head, limit, |set| (set.text(PATIENT_ID), crate::flat::attributes(set)))
}

fn read_head<T>(head: &[u8], limit: usize, look: impl Fn(&DataSet<'_>) -> T) -> Option<T> {
    let frame = Frame::of(head).ok()?;
    if frame.is_deflated() {
        return read(head, limit, look).ok();
    }
    let mut elements = Vec::new();
    // The last element is cut off. Those before it are indexed all the same.
    let _ = index(head, frame.start, frame.encoding, &mut elements);
    Some(look(&DataSet::new(head, frame.encoding, &elements).ok()?))
}

/// Shows the data set of a file to `look`.
fn read<T>(file: &[u8], limit: usize, look: impl Fn(&DataSet<'_>) -> T) -> Result<T, ImageError> {
    let frame = Frame::of(file)?;
    let unpacked =
        if frame.is_deflated() { Some(inflate(&file[frame.start..], limit)?) } else { None };
    let (bytes, start) = unpacked.as_deref().map_or((file, frame.start), |bytes| (bytes, 0));
    let mut elements = Vec::new();
    index(bytes, start, frame.encoding, &mut elements)?;
    Ok(look(&DataSet::new(bytes, frame.encoding, &elements)?))
}
