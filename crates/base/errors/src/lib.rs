//! Error messages with stable codes, in English and Chinese.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! An error type derives [`Coded`] beside `thiserror::Error`. An error that needs no type of its
//! own is a [`message!`]. Both take a code, or a cause whose code they pass on. `docs/errors.md`
//! lists the codes.
//!
//! ```
//! use medveil_errors::{Coded, Language, message};
//!
//! #[derive(Debug, thiserror::Error, Coded)]
//! enum DoorError {
//!     #[error("the door opens at {hour}")]
//!     #[coded("door.closed", "{hour} 点开门")]
//!     Closed { hour: u8 },
//! }
//!
//! let error = DoorError::Closed { hour: 9 };
//! let message = message!(error, "ward {}: {error}", "{} 号病房：{error}", 4);
//! assert_eq!(message.code(), "door.closed");
//! assert_eq!(message.to_string(), "ward 4: the door opens at 9");
//! assert_eq!(message.in_language(Language::Zh), "4 号病房：9 点开门");
//! ```
//!
//! The compiler rejects a variant without a code or Chinese text, and a nested error that has no
//! translation. To quote a third-party error in English, pass `error.to_string()`.
//!
//! ```compile_fail
//! let error = std::fmt::Error;
//! medveil_errors::message!("door.stuck", "stuck: {error}", "卡住：{error}");
//! ```

extern crate self as medveil_errors;

pub mod argument;
mod io;
mod parser;
mod through_serde;

use std::fmt;

pub use io::io_error;
pub use medveil_errors_macros::{Coded, message, phrase};
pub use medveil_words::Language;
use medveil_words::Words;
pub use parser::parser_error;
pub use through_serde::ThroughSerde;

/// The code of a message that has no more specific one.
pub const OTHER: &str = "other";

/// An error with a stable code and a text in both languages.
pub trait Coded {
    /// The code and both texts.
    fn to_message(&self) -> Message;

    /// The message with a location, such as a file name, in front.
    fn located(&self, location: impl fmt::Display) -> Message
    where
        Self: Sized,
    {
        let error = self.to_message();
        message!(error, "{location}: {error}", "{location}：{error}")
    }
}

/// An error's code and texts. `Display` writes the English one.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Message {
    code: &'static str,
    /// Boxed, so that the errors which hold a message, and their results, stay small.
    text: Box<Words>,
}

impl Message {
    /// A message from finished texts. Prefer [`message!`], which checks them.
    pub fn new(code: &'static str, en: impl Into<String>, zh: impl Into<String>) -> Self {
        Self { code, text: Box::new(Words { en: en.into(), zh: zh.into() }) }
    }

    /// Text that is the same in both languages, such as a name.
    pub fn verbatim(text: impl fmt::Display) -> Self {
        Self::new(OTHER, text.to_string(), text.to_string())
    }

    /// The name for programs. Its meaning never changes.
    pub fn code(&self) -> &'static str {
        self.code
    }

    /// The text for people. Its wording may change in any release.
    pub fn in_language(&self, language: Language) -> &str {
        self.text.in_language(language)
    }

    /// Sets the code, unless the message has one.
    #[must_use]
    pub fn or_code(self, code: &'static str) -> Self {
        if self.code == OTHER { Self { code, ..self } } else { self }
    }

    /// Appends advice, if there is any.
    #[must_use]
    pub fn with_help(self, help: Option<Message>) -> Self {
        match help {
            Some(help) => message!(self, "{}; {help}", "{}；{help}", self),
            None => self,
        }
    }

    /// Applies one edit to both texts.
    #[must_use]
    pub fn map(&self, edit: impl Fn(&str) -> String) -> Self {
        Self::new(self.code, edit(&self.text.en), edit(&self.text.zh))
    }
}

impl fmt::Display for Message {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.text.en)
    }
}

impl std::error::Error for Message {}

impl From<Words> for Message {
    fn from(text: Words) -> Self {
        Self { code: OTHER, text: Box::new(text) }
    }
}

impl From<Message> for Words {
    fn from(message: Message) -> Self {
        *message.text
    }
}

impl Coded for Message {
    fn to_message(&self) -> Message {
        self.clone()
    }
}

impl<T: Coded + ?Sized> Coded for &T {
    fn to_message(&self) -> Message {
        T::to_message(self)
    }
}

impl<T: Coded + ?Sized> Coded for Box<T> {
    fn to_message(&self) -> Message {
        T::to_message(self)
    }
}
