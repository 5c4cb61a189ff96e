//! Splits a field into its values, and reads their text.

use std::borrow::Cow;
use std::ops::Range;

use crate::escape;
use crate::letters::Letters;
use crate::message::{Line, Message};
use crate::separators::Separators;

/// A source message or a released one.
#[derive(Clone, Copy)]
pub(super) struct Side<'a> {
    pub message: &'a Message<'a>,
    pub lines: &'a [Line],
    /// The whole of it, if its bytes are its text.
    text: Option<&'a str>,
}

/// A component or subcomponent that is not empty.
pub(super) struct Value {
    pub range: Range<usize>,
    /// Both count from 0.
    pub component: usize,
    pub subcomponent: usize,
    /// Whether the component before it is empty.
    pub is_alone: bool,
    pub has_escape: bool,
}

/// The values of one repetition.
pub(super) struct Values<'a> {
    shape: &'a [u8],
    separators: Separators,
    rest: Range<usize>,
    component: usize,
    subcomponent: usize,
    /// Whether the current component and the one before it have a value.
    is_filled: bool,
    follows_filled: bool,
}

impl<'a> Side<'a> {
    pub fn new(message: &'a Message<'a>, lines: &'a [Line]) -> Self {
        let is_plain = message.letters == Letters::UTF8 || message.bytes.is_ascii();
        let text = is_plain.then(|| simdutf8::basic::from_utf8(message.bytes).ok()).flatten();
        Side { message, lines, text }
    }

    #[inline]
    pub fn bytes(&self, range: &Range<usize>) -> &'a [u8] {
        &self.message.bytes[range.clone()]
    }

    #[inline]
    pub fn text(&self, value: &Value, separators: &Separators) -> Cow<'a, str> {
        match self.text.filter(|_| !value.has_escape).and_then(|all| all.get(value.range.clone())) {
            Some(text) => Cow::Borrowed(text),
            None => text(self.bytes(&value.range), separators, self.message.letters),
        }
    }
}

impl<'a> Values<'a> {
    #[inline]
    pub fn new(message: &'a Message<'_>, repetition: Range<usize>, separators: Separators) -> Self {
        Values {
            shape: &message.shape,
            separators,
            rest: repetition,
            component: 0,
            subcomponent: 0,
            is_filled: false,
            follows_filled: false,
        }
    }
}

impl Iterator for Values<'_> {
    type Item = Value;

    #[inline(always)]
    fn next(&mut self) -> Option<Value> {
        let Separators { component, subcomponent, escape, .. } = self.separators;
        let start = loop {
            let byte = *self.shape[self.rest.clone()].first()?;
            if byte == component {
                (self.component, self.subcomponent) = (self.component + 1, 0);
                self.follows_filled = std::mem::take(&mut self.is_filled);
            } else if byte == subcomponent {
                self.subcomponent += 1;
            } else {
                break self.rest.start;
            }
            self.rest.start += 1;
        };

        let mut has_escape = false;
        for byte in &self.shape[self.rest.clone()] {
            if *byte == component || *byte == subcomponent {
                break;
            }
            has_escape |= *byte == escape;
            self.rest.start += 1;
        }
        self.is_filled = true;
        Some(Value {
            range: start..self.rest.start,
            component: self.component,
            subcomponent: self.subcomponent,
            is_alone: !self.follows_filled,
            has_escape,
        })
    }
}

/// The plain text of a value. One that has none stands for itself, since it must not vanish.
pub(super) fn text<'a>(raw: &'a [u8], separators: &Separators, letters: Letters) -> Cow<'a, str> {
    let plain = escape::read_lines(raw, separators, letters).filter(|plain| !plain.is_empty());
    plain.unwrap_or_else(|| String::from_utf8_lossy(raw))
}

/// Whether a value has only the escapes that its text needs, so that nothing hides in them.
pub(super) fn is_written_plainly(
    raw: &[u8],
    text: &str,
    separators: &Separators,
    letters: Letters,
) -> bool {
    [escape::write, escape::write_lines].iter().any(|write| {
        let mut written = Vec::with_capacity(raw.len());
        write(text, separators, letters, &mut written) && written == raw
    })
}
