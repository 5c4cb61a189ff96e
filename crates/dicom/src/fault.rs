//! The faults of images, with their places. They contain no values.

use dicom_core::Tag;
use medveil_deid_core::action::{ParameterError, Refusal};

use crate::place::PlaceError;

/// The faults of a file.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Fault {
    /// It is not a DICOM file, or its beginning is missing.
    #[error("not a DICOM file")]
    NotDicom,
    /// It ends in the middle of an element.
    #[error("the file was cut short: the element goes on behind its end")]
    CutShort,
    /// The stated length of a sequence or item is wrong.
    #[error("the length does not fit what is around it")]
    Length,
    /// Two letters that are not a value representation.
    #[error("the value representation is none of the standard")]
    Representation,
    /// An element that is not allowed in its place.
    #[error("a delimiter or item where none belongs")]
    Structure,
    /// An element that occurs twice, or after one with a higher tag.
    #[error("the element stands twice, or out of order")]
    Order,
    /// Too many nested sequences.
    #[error("more than {MAX_DEPTH} sequences lie in each other")]
    TooDeep,
    /// A compressed data set that cannot be unpacked.
    #[error("the compressed data set is damaged, or unpacks to more than `--memory` allows")]
    Deflated,
    /// The transfer syntax is missing or unknown.
    #[error("the file does not name a transfer syntax")]
    Syntax,
    /// A new value that is too long for its place.
    #[error("the new value is too long for its place")]
    TooLong,
    /// A character set that is not supported.
    #[error("(0008,0005) names a character set that is not read")]
    Letters,
    /// The file is larger than the memory that a run may take.
    #[error("the file is larger than {0} bytes; raise `--memory`")]
    TooLarge(usize),
    /// An action refuses a value.
    #[error("{0}")]
    Refused(Refusal),
}

/// The most nested sequences. Real files have less than ten.
pub(crate) const MAX_DEPTH: usize = 64;

/// A file that cannot be processed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{}{fault}", tag.map(|tag| format!("{tag}: ")).unwrap_or_default())]
pub struct ImageError {
    /// The element; `None` if the fault concerns the whole file.
    pub tag: Option<Tag>,
    /// The fault.
    pub fault: Fault,
}

impl ImageError {
    pub(crate) fn at(tag: Tag, fault: Fault) -> ImageError {
        ImageError { tag: Some(tag), fault }
    }
}

impl From<Fault> for ImageError {
    fn from(fault: Fault) -> ImageError {
        ImageError { tag: None, fault }
    }
}

/// The faults of a folder of images, with their places.
#[derive(Debug, thiserror::Error)]
pub enum FilesError {
    /// Reading failed.
    #[error("{file}: cannot read: {error}")]
    Read {
        /// The file.
        file: String,
        /// The reason.
        error: std::io::Error,
    },
    /// Writing failed.
    #[error("cannot write: {0}")]
    Write(std::io::Error),
    /// The run was interrupted.
    #[error("interrupted")]
    Interrupted,
    /// A file that cannot be processed.
    #[error("{file}: {error}")]
    Image {
        /// The file.
        file: String,
        /// The fault.
        error: ImageError,
    },
}

impl FilesError {
    /// Whether the run was stopped from outside.
    pub fn is_interrupt(&self) -> bool {
        matches!(self, FilesError::Interrupted)
    }
}

/// A rule of the plan that cannot be applied to images.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("rule {}: {fault}", rule + 1)]
pub struct PlanFault {
    /// The rule, counted from 0.
    pub rule: usize,
    /// The reason.
    pub fault: RuleFault,
}

/// The reasons why a rule cannot be applied to images.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum RuleFault {
    /// The place is not understood.
    #[error("`match.dicom`, {0}")]
    Place(PlaceError),
    /// The action cannot be bound to the study.
    #[error("{0}")]
    Action(ParameterError),
}
