//! Base64-encoded documents in FHIR attachments and HL7 v2 encapsulated data.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;

/// A text that was encoded in base64.
#[derive(Clone, PartialEq, Eq)]
pub struct Document(String);

impl Document {
    /// Decodes a value; `None` where something else than a text in UTF-8 is in it: an image, a PDF,
    /// a document with formats of its own.
    pub fn read(encoded: &str) -> Option<Document> {
        let compact: Vec<u8> = encoded.bytes().filter(|byte| !byte.is_ascii_whitespace()).collect();
        let text = String::from_utf8(STANDARD.decode(compact).ok()?).ok()?;
        let is_plain = |c: char| !c.is_control() || matches!(c, '\t' | '\n' | '\r');
        let formatted = ["%PDF", "{\\rtf"].iter().any(|mark| text.trim_start().starts_with(mark));
        (text.chars().all(is_plain) && !formatted).then_some(Document(text))
    }

    pub fn text(&self) -> &str {
        &self.0
    }

    /// Encodes a text.
    pub fn write(text: &str) -> String {
        STANDARD.encode(text)
    }

    /// Whether a value is so long without a blank in its lines, and of such letters, that nobody
    /// has written it.
    pub(crate) fn is_encoded(value: &str) -> bool {
        let letters = |byte: u8| byte.is_ascii_alphanumeric() || matches!(byte, b'+' | b'/' | b'=');
        value.len() >= 64
            && value.lines().next().is_some_and(|line| line.trim_end().len() >= 60)
            && value.bytes().all(|byte| letters(byte) || matches!(byte, b'\r' | b'\n'))
    }
}

impl std::fmt::Debug for Document {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.write_str("Document")
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_text_is_read_and_anything_else_is_none() {
        let text = "患者张建国，电话13812345678。".repeat(3);
        let encoded = Document::write(&text);
        assert!(Document::is_encoded(&encoded));
        assert_eq!(Document::read(&encoded).unwrap().text(), text);
        assert_eq!(Document::read(&STANDARD.encode(b"%PDF-1.7 text")), None);
        assert_eq!(Document::read(&STANDARD.encode(b"\x89PNG\r\n")), None);
        assert_eq!(Document::read("not base64"), None);
        assert!(!Document::is_encoded(
            "a long note of words that somebody wrote, and no code at all, is a text"
        ));
    }
}
