//! Lets a `Deserialize` implementation reject a value with a [`Message`].
//!
//! Serde keeps only the text of a custom error, and gives a deserialiser no context in which to
//! leave more. The message therefore waits beside the parser, on its thread.

use std::cell::RefCell;
use std::fmt;

use crate::{Coded, Message};

/// The argument of `serde::de::Error::custom`, or the error of a `#[serde(try_from)]` conversion.
/// [`parser_error`](crate::parser_error) then has the message's code and both of its languages.
#[derive(Debug)]
pub struct ThroughSerde(Message);

impl<T: Coded> From<T> for ThroughSerde {
    fn from(error: T) -> Self {
        ThroughSerde(error.to_message())
    }
}

impl fmt::Display for ThroughSerde {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        LAST_REJECTION.set(Some(self.0.clone()));
        self.0.fmt(f)
    }
}

/// The rejection with which a parser has stopped. A parser may discard a rejection, as in an
/// untagged enum, and fail later for another reason, so `reason` must be its text.
pub(crate) fn rejection(reason: &str) -> Option<Message> {
    LAST_REJECTION.with_borrow(|last| last.clone().filter(|message| message.text.en == reason))
}

thread_local! {
    static LAST_REJECTION: RefCell<Option<Message>> = const { RefCell::new(None) };
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::{Language, message, parser_error};

    #[test]
    fn a_rejection_keeps_its_code_and_its_chinese() {
        let rejected = ThroughSerde::from(message!("door.closed", "it is closed", "门已关"));
        let error = parser_error(&format!("{rejected} at line 2 column 7"));
        assert_eq!(error.code(), "door.closed");
        assert_eq!(error.in_language(Language::Zh), "第 2 行第 7 列：门已关");
        assert_eq!(parser_error("missing field `k`").in_language(Language::Zh), "缺少字段 `k`");
    }
}
