//! Notices when direct identifiers of patients are released unchanged.

use std::sync::atomic::{AtomicBool, Ordering};

use dicom_core::Tag;

use crate::element::Encoding;
use crate::facts::DataSet;
use crate::people::patient_attributes;
use crate::place::name;

/// A patient's names, numbers, address and telephone numbers.
const TAGS: [Tag; 10] = [
    Tag(0x0010, 0x0010),
    Tag(0x0010, 0x0020),
    Tag(0x0010, 0x1000),
    Tag(0x0010, 0x1001),
    Tag(0x0010, 0x1005),
    Tag(0x0010, 0x1040),
    Tag(0x0010, 0x1060),
    Tag(0x0010, 0x1090),
    Tag(0x0010, 0x2154),
    Tag(0x0010, 0x2155),
];

/// Whether a value of each of [`TAGS`] was released unchanged.
#[derive(Default)]
pub(crate) struct KeptIdentifiers([AtomicBool; TAGS.len()]);

impl KeptIdentifiers {
    pub(crate) fn observe(&self, raw: &DataSet<'_>, released: &[u8], encoding: Encoding) {
        for (tag, value) in patient_attributes(released, encoding) {
            if let Some(index) = TAGS.iter().position(|known| *known == tag)
                && raw.value(tag) == Some(value)
                && raw.text(tag).contains(char::is_alphanumeric)
            {
                self.0[index].store(true, Ordering::Relaxed);
            }
        }
    }

    pub(crate) fn names(&self) -> Vec<String> {
        let kept = TAGS.iter().zip(&self.0).filter(|(_, kept)| kept.load(Ordering::Relaxed));
        kept.map(|(tag, _)| name(*tag)).collect()
    }
}
