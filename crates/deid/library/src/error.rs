//! Why nothing was released or checked.

use medveil_errors::{Coded, Message};
use medveil_run::DatasetError;

/// Why nothing was released or checked. No message has a patient's value.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// A plan, key, dictionary or input cannot be used, or the release cannot be written.
    #[error("{0}")]
    Invalid(Message),
    /// The data were read, but their release would not meet the plan's requirements.
    #[error("{0}")]
    Refused(Message),
}

impl Error {
    /// The text in English and Chinese, and a [code](Message::code) that `docs/errors.md` lists.
    pub fn message(&self) -> &Message {
        let (Error::Invalid(message) | Error::Refused(message)) = self;
        message
    }

    pub(crate) fn invalid(cause: impl Coded) -> Error {
        Error::Invalid(cause.to_message())
    }

    pub(crate) fn of_run(cause: DatasetError) -> Error {
        match cause.is_refusal() {
            true => Error::Refused(cause.to_message()),
            false => Error::invalid(cause),
        }
    }
}
