//! The reasons why a text is not accepted as policies.

use std::fmt;

use crate::limits::{MAX_BYTES, MAX_DEPTH, MAX_EXPRESSIONS, MAX_ID, MAX_POLICIES, MAX_REASON};

/// A place in a text. Lines and columns are counted from 1, and columns count characters.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Position {
    pub line: u32,
    pub column: u32,
}

impl Position {
    /// The position of a byte.
    pub(crate) fn of(text: &str, offset: usize) -> Self {
        let offset =
            (0..=offset.min(text.len())).rev().find(|at| text.is_char_boundary(*at)).unwrap_or(0);
        let before = &text[..offset];
        let line = before.bytes().filter(|byte| *byte == b'\n').count() as u32 + 1;
        let column = before.rsplit('\n').next().unwrap_or_default().chars().count() as u32 + 1;
        Position { line, column }
    }
}

impl fmt::Display for Position {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}, column {}", self.line, self.column)
    }
}

/// The reason why a text is refused. `detail` is for people and not part of consensus.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum PolicyError {
    /// It is too long.
    #[error("{bytes} bytes, at most {MAX_BYTES} are allowed")]
    Size {
        /// The number of bytes found.
        bytes: usize,
    },
    /// It is nested too deep.
    #[error("{at}: nested {depth} deep, at most {MAX_DEPTH} are allowed")]
    Depth {
        /// The place of the fault.
        at: Position,
        /// The depth found.
        depth: usize,
    },
    /// It has too many expressions.
    #[error("{at}: the policy exceeds {MAX_EXPRESSIONS} expressions")]
    Expressions {
        /// The place of the first expression over the limit.
        at: Position,
    },
    /// It has no policies, or too many.
    #[error("{policies} policies, from 1 to {MAX_POLICIES} are needed")]
    Count {
        /// The number of policies found.
        policies: usize,
    },
    /// It is not Cedar.
    #[error("{at}: {detail}")]
    Syntax {
        /// The place of the fault.
        at: Position,
        /// The text that was found or expected.
        detail: String,
    },
    /// It uses a template, or a part of Cedar that is not admitted.
    #[error("{at}: {what} is not allowed in a contract")]
    NotAdmitted {
        /// The place of the fault.
        at: Position,
        /// The part that is not admitted.
        what: String,
    },
    /// An annotation is not one of Medveil's, or its text is invalid.
    #[error(
        "{at}: expected `@id`, of 1 to {MAX_ID} letters, digits and `-_.`, used once, or \
         `@reason`, of 1 to {MAX_REASON} characters"
    )]
    Annotation {
        /// The place of the fault.
        at: Position,
    },
    /// It does not fit the schema.
    #[error("{at}: {detail}")]
    Type {
        /// The place of the fault.
        at: Position,
        /// The mismatch.
        detail: String,
    },
    /// A policy can never apply. It would promise a rule that nobody enforces.
    #[error("{at}: the policy can never apply")]
    NeverApplies {
        /// The place of the policy.
        at: Position,
    },
}

impl PolicyError {
    /// The place of the fault, if it has one.
    pub fn position(&self) -> Option<Position> {
        match self {
            PolicyError::Size { .. } | PolicyError::Count { .. } => None,
            PolicyError::Depth { at, .. }
            | PolicyError::Expressions { at }
            | PolicyError::Syntax { at, .. }
            | PolicyError::NotAdmitted { at, .. }
            | PolicyError::Annotation { at }
            | PolicyError::Type { at, .. }
            | PolicyError::NeverApplies { at } => Some(*at),
        }
    }
}
