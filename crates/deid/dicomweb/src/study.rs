//! A study in a QIDO-RS response, in the DICOM JSON model (PS3.18, Annex F).

use std::fmt;

use medveil_errors::phrase;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use crate::error::PacsError;

/// A study that a search found.
#[derive(Clone, PartialEq, Eq)]
pub struct Study {
    pub(crate) uid: String,
    folder: String,
    images: Option<u64>,
    /// Whether the search also lists its UID under another patient.
    pub(crate) is_ambiguous: bool,
}

pub(crate) const DATE: &str = "00080020";
pub(crate) const MODALITIES: &str = "00080061";
pub(crate) const UID: &str = "0020000D";
const PATIENT_ID: &str = "00100020";
/// Number of Study Related Instances.
pub(crate) const IMAGES: &str = "00201208";

impl Study {
    /// Reads one result of a search.
    pub(crate) fn of(result: &Value) -> Result<Study, PacsError> {
        let first = |tag: &str| &result[tag]["Value"][0];
        let uid = first(UID).as_str().map(|uid| uid.trim_matches([' ', '\0']));
        // It becomes a part of a URL.
        let uid = uid
            .filter(|uid| is_uid(uid))
            .ok_or(PacsError::Malformed(phrase!("a study has no UID", "某项检查没有 UID")))?;
        let patient = first(PATIENT_ID).as_str().unwrap_or_default();
        let digest = Sha256::digest(format!("{uid}\0{patient}"));
        // An integer string is a number or a text (PS3.18, Table F.2.3-1).
        let images = first(IMAGES).as_u64().or_else(|| first(IMAGES).as_str()?.trim().parse().ok());
        Ok(Study {
            uid: uid.to_owned(),
            folder: hex::encode(&digest[..16]),
            images,
            is_ambiguous: false,
        })
    }

    /// A name for its folder: a digest of its UID and its patient's id. So a study that was moved
    /// to another patient is another study.
    pub fn folder(&self) -> &str {
        &self.folder
    }

    /// The number of its images, if the PACS tells it.
    pub fn images(&self) -> Option<u64> {
        self.images
    }
}

impl fmt::Debug for Study {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Study").field("images", &self.images).finish_non_exhaustive()
    }
}

/// Whether a text is a UID (PS3.5, 9.1), or like one: some devices write letters, or too many.
pub(crate) fn is_uid(text: &str) -> bool {
    text.len() <= 128
        && text.starts_with(|first: char| first.is_ascii_alphanumeric())
        && text
            .bytes()
            .all(|byte| byte.is_ascii_alphanumeric() || matches!(byte, b'.' | b'-' | b'_'))
}
