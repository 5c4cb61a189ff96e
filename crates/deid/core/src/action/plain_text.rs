//! The words of a value, as `clean-text` reads them.

use std::borrow::Cow;

use crate::action::Document;

/// The words of a value, without the encodings that would hide names: base64, RTF and escapes.
pub struct PlainText<'a> {
    text: Cow<'a, str>,
    is_base64: bool,
    loses_markup: bool,
}

impl<'a> PlainText<'a> {
    /// `None` for a value whose content cannot be read. It must not be released.
    pub fn read(value: &'a str) -> Option<Self> {
        let is_base64 = Document::is_encoded(value);
        let mut text = Cow::Borrowed(value);
        if is_base64 {
            text = Cow::Owned(Document::read(value)?.text().to_owned());
        }

        let embedded = medveil_documents::embedded_text(&text);
        let loses_markup = embedded.is_some();
        if let Some(embedded) = embedded {
            text = Cow::Owned(embedded.ok().filter(|text| !text.is_empty())?);
        }

        if let Cow::Owned(resolved) = medveil_notes::with_letters(&text) {
            text = Cow::Owned(resolved);
        }
        Some(PlainText { text, is_base64, loses_markup })
    }

    pub fn text(&self) -> &str {
        &self.text
    }

    /// Whether the value's markup is dropped even if its text has no identifier.
    pub fn loses_markup(&self) -> bool {
        self.loses_markup
    }

    /// The value to release, given the text after all passes if any has replaced something. `None`
    /// means that the value stays as it is.
    pub fn encode(self, cleaned: Option<String>) -> Option<String> {
        let text = cleaned.or_else(|| self.loses_markup.then(|| self.text.into_owned()))?;
        Some(if self.is_base64 { Document::write(&text) } else { text })
    }
}
