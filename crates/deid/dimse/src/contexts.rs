//! The SOP classes and transfer syntaxes that are proposed and accepted.

use dicom_dictionary_std::uids;

use crate::error::DimseError;

/// A presentation context with one transfer syntax, so that the peer has no reason to transcode.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) struct Context {
    pub class: String,
    pub syntax: String,
}

impl Context {
    /// A class in the default transfer syntax.
    pub fn service(class: &str) -> Self {
        Self { class: class.to_owned(), syntax: IMPLICIT.to_owned() }
    }

    /// The error for a refusal. The UIDs come from outside, so only digits and dots are shown.
    pub fn refusal(&self) -> DimseError {
        let shown = |uid: &str| uid.matches(|c| matches!(c, '0'..='9' | '.')).take(64).collect();
        DimseError::Syntax(shown(&self.class), shown(&self.syntax))
    }
}

/// The storage contexts for C-GET, in groups that fit one association. A class is never split, so
/// no image comes twice. Without `classes`, the common ones are tried.
pub(crate) fn for_get(classes: &[String]) -> Vec<Vec<Context>> {
    let common = COMMON_CLASSES.map(|suffix| format!("{STORAGE}{suffix}"));
    let classes = if classes.is_empty() { &common } else { classes };
    let contexts = |class: &String| {
        SYNTAXES
            .map(|suffix| Context { class: class.clone(), syntax: format!("{IMPLICIT}{suffix}") })
    };
    let groups = classes.chunks((MAX_CONTEXTS - 1) / SYNTAXES.len());
    groups.map(|group| group.iter().flat_map(contexts).collect()).collect()
}

/// Whether a listener accepts a class: verification, storage of a patient's objects, or private.
pub(crate) fn is_served(class: &str) -> bool {
    class == uids::VERIFICATION
        || class == uids::RT_BEAMS_DELIVERY_INSTRUCTION_STORAGE
        || class == uids::RT_BRACHY_APPLICATION_SETUP_DELIVERY_INSTRUCTION_STORAGE
        || class.starts_with(STORAGE)
        || !class.starts_with("1.2.840.10008.")
}

/// The sender's first standard syntax. Explicit VR is preferred to implicit, which loses the types
/// of private attributes.
pub(crate) fn choose_syntax(proposed: &[String]) -> Option<&str> {
    let mut proposed = proposed.iter().map(|uid| unpadded(uid));
    let first = proposed.find(|uid| uid.starts_with(IMPLICIT))?;
    proposed
        .find(|uid| first == IMPLICIT && *uid == uids::EXPLICIT_VR_LITTLE_ENDIAN)
        .or(Some(first))
}

pub(crate) fn unpadded(text: &str) -> &str {
    text.trim_matches([' ', '\0'])
}

/// Context IDs are the odd numbers up to 255 (PS3.8, 9.3.2.2).
pub(crate) const MAX_CONTEXTS: usize = 128;
/// The default transfer syntax, and the prefix of all standard ones.
pub(crate) const IMPLICIT: &str = uids::IMPLICIT_VR_LITTLE_ENDIAN;
const STORAGE: &str = "1.2.840.10008.5.1.4.1.1.";

#[rustfmt::skip]
const SYNTAXES: [&str; 14] = [
    // Uncompressed.
    ".1", "", ".2",
    // Lossless: JPEG, JPEG-LS, JPEG 2000, RLE.
    ".4.70", ".4.57", ".4.80", ".4.90", ".5",
    // Lossy: JPEG, JPEG-LS, JPEG 2000, MPEG-2, H.264.
    ".4.50", ".4.51", ".4.81", ".4.91", ".4.100", ".4.102",
];

/// PS3.4, Table B.5-1.
#[rustfmt::skip]
const COMMON_CLASSES: [&str; 63] = [
    // CT, MR, CR, DX, ultrasound, secondary capture, PET, dose report.
    "2", "4", "1", "1.1", "6.1", "3.1", "7", "128", "88.67",
    // Enhanced CT and MR, reports, key objects, presentation state, PDF, raw data.
    "2.1", "4.1", "88.11", "88.22", "88.33", "88.59", "11.1", "104.1", "66",
    // Mammography, other X-ray, nuclear medicine.
    "1.2", "1.2.1", "13.1.3", "88.50", "1.1.1", "1.3", "12.1", "12.2", "20",
    // Radiotherapy, registration, segmentation.
    "481.1", "481.2", "481.3", "481.4", "481.5", "481.8", "66.1", "66.3", "66.4",
    // Other multi-frame images, spectroscopy.
    "7.2", "7.3", "7.4", "4.2", "6.2", "12.1.1", "13.1.1", "130", "30",
    // Visible light, ophthalmology, ECG.
    "77.1.1", "77.1.1.1", "77.1.2", "77.1.4", "77.1.5.1", "77.1.5.4", "77.1.6", "9.1.1", "9.1.2",
    // Retired ultrasound, further reports, documents and presentation states, value mapping.
    "3", "6", "88.34", "88.65", "88.68", "104.2", "11.2", "11.4", "67",
];
