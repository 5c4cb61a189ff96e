//! Reads an image's patient identifiers with their issuers, for the run's patient index.

use std::io::{self, Read};

use dicom_core::{Tag, VR};
use flate2::read::DeflateDecoder;
use medveil_deid_core::identity::{Demographics, Identifier, Linker, Mention, Origin};

use crate::element::ITEM;
use crate::facts::{DataSet, PATIENT_ID, index};
use crate::part10::Frame;

/// Adds the patient of a file, reading no more of it than necessary, and at most `limit` bytes. A
/// malformed image is left to the release, which reports it.
pub fn link(mut file: impl Read, limit: usize, linker: &mut Linker) -> io::Result<()> {
    let (mut head, mut elements) = (Vec::new(), Vec::new());
    loop {
        let more = (3 * head.len()).max(4096);
        head.reserve(more);
        let is_last = file.by_ref().take(more as u64).read_to_end(&mut head)? < more
            || 4 * head.len() > limit;
        if let Ok(frame) = Frame::of(&head) {
            let (mut bytes, mut inflated) = (&head[frame.start..], Vec::new());
            // Both steps fail where the head is cut off, and keep what comes before.
            if frame.is_deflated() {
                let _ = DeflateDecoder::new(bytes).take(limit as u64).read_to_end(&mut inflated);
                bytes = &inflated;
            }
            let _ = index(bytes, 0, frame.encoding, &mut elements);
            if is_last || elements.last().is_some_and(|(last, _)| last.tag >= OTHER_IDS_SEQUENCE) {
                let set = DataSet::new(bytes, frame.encoding, &elements).ok();
                set.as_ref().and_then(mention).iter().for_each(|patient| linker.add(patient));
                return Ok(());
            }
        }
        if is_last {
            return Ok(());
        }
    }
}

/// The patient of an image; `None` without a Patient ID.
pub(crate) fn mention(set: &DataSet<'_>) -> Option<Mention> {
    let mut all = vec![Some(identifier(set, "")).filter(|id| !id.value().is_empty())?];
    each_item(set, OTHER_IDS_SEQUENCE, &mut |item| all.push(identifier(item, OTHER)));
    let other = |value| Identifier::new(Origin::Dicom, value, ["", ""], OTHER);
    let others = set.text(OTHER_IDS);
    all.extend(others.split('\\').map(other));
    let name = set.text(NAME);
    let mut parts = name.trim_start_matches('=').split('=').next()?.split('^');
    let [family, given] = [(); 2].map(|()| parts.next().unwrap_or_default());
    Mention::new(all, Demographics::new(family, given, &set.text(BIRTH_DATE)))
}

/// Whether an attribute holds identifiers of a patient.
pub(crate) fn holds_patient_id(tag: Tag) -> bool {
    tag == PATIENT_ID || tag == OTHER_IDS
}

/// The Patient ID with its issuer (PS3.3, 10.15). `otherwise` is its scheme if it has no issuer.
fn identifier(set: &DataSet<'_>, otherwise: &str) -> Identifier {
    let (name, mut universal, mut code) = (set.text(ISSUER), String::new(), String::new());
    each_item(set, ISSUER_QUALIFIERS, &mut |item| {
        (universal, code) = (item.text(UNIVERSAL_ENTITY_ID), item.text(TYPE_CODE));
    });
    let is_bare = name.is_empty() && universal.is_empty() && code.is_empty();
    let scheme = if is_bare { otherwise } else { &code };
    Identifier::new(Origin::Dicom, &set.text(PATIENT_ID), [&name, &universal], scheme)
}

fn each_item(set: &DataSet<'_>, tag: Tag, visit: &mut dyn FnMut(&DataSet<'_>)) {
    let Some((sequence, end)) = set.element(tag).filter(|(found, _)| found.vr == VR::SQ) else {
        return;
    };
    let (encoding, mut at, mut elements) = (sequence.inner, sequence.value, Vec::new());
    while let Ok(item) = encoding.element(set.bytes, at, *end)
        && item.tag == ITEM
        && let Ok(next) = encoding.end_of_item_of(set.bytes, &item, *end)
    {
        // It stops at the item's delimiter, and keeps the elements before it.
        let _ = index(&set.bytes[..next], item.value, encoding, &mut elements);
        visit(&DataSet { encoding, elements: &elements, letters: set.letters.clone(), ..*set });
        at = next;
    }
}

const NAME: Tag = Tag(0x0010, 0x0010);
const ISSUER: Tag = Tag(0x0010, 0x0021);
const ISSUER_QUALIFIERS: Tag = Tag(0x0010, 0x0024);
const BIRTH_DATE: Tag = Tag(0x0010, 0x0030);
const OTHER_IDS: Tag = Tag(0x0010, 0x1000);
const OTHER_IDS_SEQUENCE: Tag = Tag(0x0010, 0x1002);
const UNIVERSAL_ENTITY_ID: Tag = Tag(0x0040, 0x0032);
const TYPE_CODE: Tag = Tag(0x0040, 0x0035);

/// The scheme of Other Patient IDs that name no issuer.
const OTHER: &str = "OTHER";
