//! Reads the values of a message, for surveillance counts and clinical records.

use std::ops::Range;

use medveil_deid_core::identity::Mention;

use crate::escape;
use crate::fault::Fault;
use crate::identity::mention;
use crate::letters::Letters;
use crate::message::{Line, Message, is_header};
use crate::people::{identity, pieces};
use crate::place::Place;

/// A message whose values can be read.
///
/// ```
/// use medveil_hl7::Reading;
///
/// let message = b"MSH|^~\\&|HIS\rDG1|1||A09^Gastroenteritis^I10\rDG1|2||R50.9\r";
/// let reading = Reading::open(message, None).unwrap();
/// assert_eq!(reading.values(&"DG1-3.1".parse().unwrap()), ["A09", "R50.9"]);
/// ```
pub struct Reading<'a> {
    message: Message<'a>,
    lines: Vec<Line>,
}

/// A segment whose values are decoded.
#[derive(Clone)]
pub struct DecodedSegment {
    /// Empty for a line that is not a segment.
    pub name: String,
    /// By the field's number, then by repetition, then by component. Subcomponents stay joined.
    pub fields: Vec<Vec<Vec<String>>>,
}

impl<'a> Reading<'a> {
    /// Finds the parts of a message. `said` is its encoding, if it is known.
    ///
    /// # Errors
    /// The bytes are no message.
    pub fn open(bytes: &'a [u8], said: Option<Letters>) -> Result<Reading<'a>, Fault> {
        let mut lines = Vec::new();
        let message = Message::open(bytes, said, &mut lines).map_err(|(_, fault)| fault)?;
        Ok(Reading { message, lines })
    }

    /// The values at a place, in all its segments and repetitions, without escapes. Missing values
    /// are left out. Of a field with components, the first stands for the field.
    pub fn values(&self, place: &Place) -> Vec<String> {
        self.values_by_segment(place).into_iter().flatten().collect()
    }

    /// The same values, in one list for each segment of that name. So the lists of two places in
    /// the same segment match by position.
    pub fn values_by_segment(&self, place: &Place) -> Vec<Vec<String>> {
        let message = &self.message;
        let separators = &message.separators;
        // MSH-1 is the first separator itself.
        let field = place.field - usize::from(&place.segment == b"MSH" && place.field > 0);
        let of_segment = self.lines.iter().filter(|line| message.name(line) == Some(place.segment));
        let mut segments = Vec::new();
        for line in of_segment {
            let mut values = Vec::new();
            let found = pieces(message, line.start..line.end, separators.field).nth(field);
            for repetition in
                found.into_iter().flat_map(|it| pieces(message, it, separators.repetition))
            {
                let component = place.component.max(1) - 1;
                let found = pieces(message, repetition, separators.component).nth(component);
                let Some(found) = found else { continue };
                let found = match place.subcomponent {
                    0 => Some(found),
                    n => pieces(message, found, separators.subcomponent).nth(n - 1),
                };
                let raw = &message.bytes[found.unwrap_or_default()];
                let text = escape::read(raw, separators, message.letters).unwrap_or_default();
                if !text.trim().is_empty() && text != "\"\"" {
                    values.push(text.trim().to_owned());
                }
            }
            segments.push(values);
        }
        segments
    }

    /// All segments, in order. Bytes that are invalid in the message's encoding become U+FFFD.
    pub fn segments(&self) -> Vec<DecodedSegment> {
        let (message, separators) = (&self.message, &self.message.separators);
        let component = |range: Range<usize>| {
            let raw = &message.bytes[range];
            let text = escape::read_lines(raw, separators, message.letters);
            let text = text.unwrap_or_else(|| String::from_utf8_lossy(raw));
            if text == "\"\"" { String::new() } else { text.into_owned() }
        };
        let repetition = |range: Range<usize>| -> Vec<String> {
            pieces(message, range, separators.component).map(component).collect()
        };
        let field = |range: Range<usize>| -> Vec<Vec<String>> {
            pieces(message, range, separators.repetition).map(repetition).collect()
        };
        let mut segments = Vec::new();
        for line in self.lines.iter().filter(|line| line.start < line.end) {
            let name = message.name(line);
            let mut fields: Vec<_> =
                pieces(message, line.start..line.end, separators.field).map(field).collect();
            if name.is_some_and(|name| is_header(&name)) {
                // MSH-1 is the first separator itself.
                fields.insert(0, Vec::new());
            }
            let name = name.iter().flatten().copied().map(char::from).collect();
            segments.push(DecodedSegment { name, fields });
        }
        segments
    }

    /// The number that identifies the first patient of the message, as everywhere in this crate.
    pub fn patient(&self) -> Option<String> {
        let line = self.lines.iter().find(|line| self.message.name(line) == Some(*b"PID"))?;
        Some(identity(&self.message, &self.message.fields(line))).filter(|id| !id.is_empty())
    }

    /// The numbers of all patients of the message, one for each segment PID; empty for a patient
    /// without a number.
    pub fn patients(&self) -> Vec<String> {
        let named = self.lines.iter().filter(|line| self.message.name(line) == Some(*b"PID"));
        named.map(|line| identity(&self.message, &self.message.fields(line))).collect()
    }

    /// The same patients, as a patient index knows them.
    pub fn mentions(&self) -> Vec<Option<Mention>> {
        let named = self.lines.iter().filter(|line| self.message.name(line) == Some(*b"PID"));
        named.map(|line| mention(&self.message, &self.message.fields(line))).collect()
    }

    /// The bytes of all components that are not empty, with their places, in the order of the
    /// message.
    pub fn components(&self) -> Vec<(Place, &'a [u8])> {
        let (message, mut found) = (&self.message, Vec::new());
        let (bytes, separators) = (message.bytes, &message.separators);
        for line in &self.lines {
            let Some(segment) = message.name(line) else { continue };
            // MSH-1 is the first separator itself, and MSH-2 contains the others.
            let first = usize::from(is_header(&segment));
            let fields = pieces(message, line.start..line.end, separators.field);
            for (field, range) in (first..).zip(fields).skip(1 + first) {
                for repetition in pieces(message, range, separators.repetition) {
                    let parts = (1..).zip(pieces(message, repetition, separators.component));
                    for (component, part) in parts.filter(|(_, part)| !part.is_empty()) {
                        let place = Place { segment, field, component, subcomponent: 0 };
                        found.push((place, &bytes[part]));
                    }
                }
            }
        }
        found
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn values_are_found_by_their_places() {
        let bytes = "MSH|^~\\&|HIS|仁和\rPID|1||7^^^H^PI||A^B||||||街 1\\T\\2&x^^市~二\rZZZ|1\r";
        let reading = Reading::open(bytes.as_bytes(), None).unwrap();
        let values = |place: &str| reading.values(&place.parse().unwrap());
        assert_eq!(values("MSH-3"), ["HIS"]);
        assert_eq!(values("MSH-4"), ["仁和"]);
        assert_eq!(values("PID-11.1.1"), ["街 1&2", "二"]);
        assert_eq!(values("PID-11.3"), ["市"]);
        assert!(values("PID-30").is_empty() && values("PV1-1").is_empty());
        assert_eq!(reading.patient().as_deref(), Some("7"));
    }

    #[test]
    fn all_patients_and_components_are_listed() {
        let reading = Reading::open(b"MSH|^~\\&|HIS\rPID|||7||^B~C\rPID|\r", None).unwrap();
        assert_eq!(reading.patients(), ["7", ""]);
        let shown = |(place, value): (Place, &[u8])| format!("{place} {}", value.escape_ascii());
        let all: Vec<String> = reading.components().into_iter().map(shown).collect();
        assert_eq!(all, ["MSH-3.1 HIS", "PID-3.1 7", "PID-5.2 B", "PID-5.1 C"]);
    }
}
