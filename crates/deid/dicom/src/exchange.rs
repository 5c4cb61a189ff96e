//! Identifies files without reading their pixels, for the crates that move and sort them. This
//! module has no stable interface.

use std::collections::BTreeMap;
use std::io::{self, Read, Seek, SeekFrom};
use std::path::Path;

use dicom_core::Tag;
use dicom_dictionary_std::tags;
use flate2::read::DeflateDecoder;
use medveil_scratch::Content;

use crate::element::{Encoding, IMPLICIT, ITEM};
use crate::fault::Fault;
pub use crate::implicit::to_implicit;
use crate::part10::{Frame, text_of};

/// The identifying attributes of a file. Those that are absent or unreadable are empty.
#[derive(Clone, Default)]
pub struct Instance {
    /// SOP Class UID.
    pub class: String,
    /// SOP Instance UID.
    pub uid: String,
    /// Study Instance UID.
    pub study: String,
    /// Patient ID, in the file's character set.
    pub patient: Vec<u8>,
    /// Accession Number.
    pub accession: String,
    /// Whether Patient Identity Removed is `YES`.
    pub is_deidentified: bool,
    /// Transfer Syntax UID.
    pub syntax: String,
    /// Whether its pixels are not compressed, so that [`to_implicit`] can convert it.
    pub is_native: bool,
    /// The offset of the data set in the file.
    pub offset: u64,
}

impl Instance {
    /// Reads a file up to its Study Instance UID.
    ///
    /// # Errors
    /// Only those of the file system.
    pub fn read(path: &Path) -> io::Result<Instance> {
        let (mut file, mut head) = (Content::open(path)?, Vec::new());
        (&mut file).take(FIRST_READ).read_to_end(&mut head)?;
        let Ok(frame) = Frame::of(&head) else { return Ok(Instance::default()) };
        let offset = file.seek(SeekFrom::Start(frame.start as u64))?;
        let mut content: Box<dyn Read> =
            if frame.is_deflated() { Box::new(DeflateDecoder::new(file)) } else { Box::new(file) };
        head.clear();
        loop {
            let wanted = FIRST_READ.max(head.len() as u64);
            let has_more = match (&mut content).take(wanted).read_to_end(&mut head) {
                Err(error) if error.raw_os_error().is_some() => return Err(error),
                read => read.is_ok_and(|read| read as u64 == wanted) && head.len() < MAX_HEADER,
            };
            let values = Values::new(&head, frame.encoding);
            if !has_more || values.0.range(tags::STUDY_INSTANCE_UID..).next().is_some() {
                return Ok(Instance {
                    class: values.text(tags::SOP_CLASS_UID),
                    uid: values.text(tags::SOP_INSTANCE_UID),
                    study: values.text(tags::STUDY_INSTANCE_UID),
                    patient: values.bytes(tags::PATIENT_ID).trim_ascii().to_vec(),
                    accession: values.text(tags::ACCESSION_NUMBER),
                    is_deidentified: values.text(tags::PATIENT_IDENTITY_REMOVED) == "YES",
                    is_native: frame.is_native(),
                    syntax: frame.syntax,
                    offset,
                });
            }
        }
    }
}

/// The top-level values of a data set with their offsets, up to the first unreadable element.
pub struct Values<'a>(BTreeMap<Tag, (usize, &'a [u8])>);

impl<'a> Values<'a> {
    /// Reads Implicit VR Little Endian.
    pub fn implicit(bytes: &'a [u8]) -> Self {
        Self::new(bytes, IMPLICIT)
    }

    fn new(bytes: &'a [u8], encoding: Encoding) -> Self {
        let (mut values, mut at) = (BTreeMap::new(), 0);
        while let Ok(element) = encoding.element(bytes, at, bytes.len())
            && let Ok(end) = encoding.end_of(bytes, &element, bytes.len())
        {
            values.insert(element.tag, (element.value, &bytes[element.value..end]));
            at = end;
        }
        Self(values)
    }

    /// A value; empty if it is absent.
    pub fn bytes(&self, tag: Tag) -> &'a [u8] {
        self.0.get(&tag).map_or(&[], |(_, value)| value)
    }

    /// An ASCII value without its padding; empty if it is absent.
    pub fn text(&self, tag: Tag) -> String {
        text_of(self.bytes(tag))
    }
}

/// The preamble and file meta information for a data set.
///
/// # Errors
/// A UID that is too long.
pub fn file_header(class: &str, instance: &str, syntax: &str) -> Result<Vec<u8>, Fault> {
    Frame { syntax: syntax.to_owned(), ..Frame::plain() }.write(class, instance)
}

/// The study and instance UIDs that a DICOMDIR lists (PS3.3, F.3); `None` for other files.
pub fn directory_entries(file: &[u8]) -> Option<Vec<(String, String)>> {
    let Frame { start, encoding, .. } = Frame::of(file).ok()?;
    let top = Values::new(&file[start..], encoding);
    let mut at = start + top.0.get(&tags::DIRECTORY_RECORD_SEQUENCE)?.0;
    let mut records = BTreeMap::new();
    while let Ok(item) = encoding.element(file, at, file.len())
        && item.tag == ITEM
        && let Ok(end) = encoding.end_of_item_of(file, &item, file.len())
    {
        records.insert(at, Values::new(&file[item.value..end], encoding));
        at = end;
    }
    let link = |record: &Values<'_>, tag| {
        record.bytes(tag).first_chunk().map_or(0, |bytes| u32::from_le_bytes(*bytes) as usize)
    };
    let first = link(&top, tags::OFFSET_OF_THE_FIRST_DIRECTORY_RECORD_OF_THE_ROOT_DIRECTORY_ENTITY);
    let (mut pending, mut entries) = (vec![(first, String::new())], Vec::new());
    while let Some((offset, mut study)) = pending.pop() {
        // Removing visited records ends a cycle of offsets.
        let Some(record) = records.remove(&offset) else { continue };
        pending.push((link(&record, tags::OFFSET_OF_THE_NEXT_DIRECTORY_RECORD), study.clone()));
        if study.is_empty() {
            study = record.text(tags::STUDY_INSTANCE_UID).chars().take(MAX_UID).collect();
        }
        let instance = record.text(tags::REFERENCED_SOP_INSTANCE_UID_IN_FILE);
        if !instance.is_empty() {
            entries.push((study.clone(), instance));
        }
        let lower = link(&record, tags::OFFSET_OF_REFERENCED_LOWER_LEVEL_DIRECTORY_ENTITY);
        pending.push((lower, study));
    }
    Some(entries)
}

const FIRST_READ: u64 = 16 << 10;
/// The Study Instance UID must lie within this many bytes.
const MAX_HEADER: usize = 32 << 20;
/// Twice the standard's limit, which some devices exceed.
const MAX_UID: usize = 128;

/// The subfolder for studies whose transfer has not ended well. Runs never read it.
pub const INCOMPLETE_FOLDER: &str = ".medveil-incomplete";
