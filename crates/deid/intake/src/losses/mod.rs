//! Input that cannot be read. It stops a run, until a person accepts the loss of that very file.
//!
//! | module | job |
//! |---|---|
//! | `search` | tells a file's fault from other errors, and finds the losses without a run |
//! | `gaps` | what an input shows that it lacks: parts of a table, images, pixels |
//! | `names` | refuses text whose cleaning needs the names in a lost file |

pub mod gaps;
pub mod names;
pub mod search;

use medveil_errors::{Message, message, phrase};
use medveil_schema::{AcceptedLoss, Schema};

use crate::error::DatasetError;
use crate::loss::{Loss, NameSource, OpenLosses};
use crate::source::Source;

impl Loss {
    pub fn of_source(source: &Source, cause: Message) -> Loss {
        let file = source.input_name().to_owned();
        Loss { file, bytes: source.size, cause, names: NameSource::of(source) }
    }

    /// That of a note with this name and size.
    pub fn of_note(file: String, bytes: u64, cause: Message) -> Loss {
        Loss { file, bytes, cause, names: NameSource::Note }
    }

    pub fn of_image(image: &medveil_dicom::Image, cause: Message) -> Loss {
        Loss { file: image.name.clone(), bytes: image.size, cause, names: NameSource::Image }
    }

    /// Who has accepted it in this dictionary.
    pub fn accepted_by<'a>(&self, dictionary: &'a Schema) -> Option<&'a str> {
        dictionary.loss(&self.file, self.bytes).map(|loss| loss.accepted_by.as_str())
    }

    /// Whether free text may need the names in this lost table or part, under any plan.
    pub fn is_needed(&self, dictionary: &Schema) -> bool {
        names::is_needed(self, dictionary)
    }

    /// What the steward is told of it, once it is accepted.
    pub fn note(&self, dictionary: &Schema) -> Message {
        let cause = &self.cause;
        match self.accepted_by(dictionary) {
            Some(by) => phrase!("lost, as {by} accepted: {cause}", "缺失（{by} 已确认）：{cause}"),
            None => phrase!("lost: {cause}", "缺失：{cause}"),
        }
    }

    /// The dictionary's entry by which this person accepts it.
    ///
    /// # Errors
    /// The name is blank.
    pub fn accept(&self, by: &str) -> Result<AcceptedLoss, Message> {
        entry(&self.file, self.bytes, by)
    }
}

/// Fails unless the dictionary accepts each of the losses.
///
/// # Errors
/// [`DatasetError::Lost`].
pub fn require_accepted(losses: &[Loss], dictionary: &Schema) -> Result<(), DatasetError> {
    let open = losses.iter().filter(|loss| loss.accepted_by(dictionary).is_none());
    let mut open: Vec<Loss> = open.cloned().collect();
    if open.is_empty() {
        return Ok(());
    }
    open.sort_by(|a, b| a.file.cmp(&b.file));
    Err(DatasetError::Lost(OpenLosses(open)))
}

pub fn entry(file: &str, bytes: u64, by: &str) -> Result<AcceptedLoss, Message> {
    let accepted_by = by.trim().to_owned();
    if accepted_by.is_empty() || by.contains(char::is_control) {
        return Err(message!(
            "sheet.no_name",
            "give the name of the person who accepts the loss",
            "请填写确认接受缺失者的姓名"
        ));
    }
    Ok(AcceptedLoss { file: file.to_owned(), bytes, accepted_by })
}
