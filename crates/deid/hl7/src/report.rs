//! Reports that are wrapped over OBX or NTE segments, or over the repetitions of a field.
//!
//! Their lines are cleaned as one text, so that `Dr.` stays beside the name in the next line. Each
//! line then returns to its own place.

use std::ops::Range;

use crate::escape;
use crate::message::{Line, Message};
use crate::people::pieces;

/// The text of consecutive segments.
#[derive(Default)]
pub(crate) struct Report {
    /// The bytes of these segments.
    pub extent: Range<usize>,
    /// Where each line begins, and its text. Empty unless there are several lines.
    lines: Vec<(usize, String)>,
}

impl Report {
    /// The report that has the segment at an offset.
    pub fn around(message: &Message<'_>, segments: &[Line], at: usize) -> Option<Report> {
        let own = segments.partition_point(|line| line.end <= at);
        let (subject, _) = text_field(message, segments.get(own)?)?;
        let first = own - count_lines(message, segments[..own].iter().rev(), subject);
        let count = count_lines(message, segments[first..].iter(), subject);

        let marks = message.separators;
        let values: Vec<Range<usize>> = (segments[first..first + count].iter())
            .filter_map(|line| text_field(message, line))
            .flat_map(|(_, field)| pieces(message, field, marks.repetition))
            .flat_map(|repetition| pieces(message, repetition, marks.component))
            .flat_map(|component| pieces(message, component, marks.subcomponent))
            .collect();
        let lines = values.iter().filter(|_| values.len() > 1).map(|value| {
            let text = escape::read_lines(&message.bytes[value.clone()], &marks, message.letters);
            (value.start, text.unwrap_or_default().into_owned())
        });
        let extent = segments[first].start..segments[first + count - 1].end;
        Some(Report { extent, lines: lines.collect() })
    }

    /// The index of the line that begins at an offset.
    pub fn line_at(&self, at: usize) -> Option<usize> {
        self.lines.binary_search_by_key(&at, |(start, _)| *start).ok()
    }

    pub fn line(&self, number: usize) -> &str {
        &self.lines[number].1
    }

    pub fn has_sentences(&self) -> bool {
        let mut texts = self.lines.iter().map(|(_, text)| text);
        texts.any(|text| text.split(' ').count() > 3 || text.contains(['，', '。']))
    }

    /// The text that is cleaned.
    pub fn text(&self) -> String {
        Vec::from_iter(self.lines.iter().map(|(_, text)| text.as_str())).join("\n")
    }

    /// The part of the cleaned text that each line gets.
    pub fn split(&self, cleaned: &str) -> Vec<String> {
        let heights = self.lines.iter().map(|(_, text)| text.split('\n').count());
        let mut rest = cleaned.split('\n');
        if heights.clone().sum::<usize>() == rest.clone().count() {
            let lines = heights.map(|height| Vec::from_iter(rest.by_ref().take(height)));
            return lines.map(|parts| parts.join("\n")).collect();
        }

        // Cleaning keeps line breaks, except those of RTF. Its text goes into the first line.
        let mut lines = vec![String::new(); self.lines.len()];
        let first = self.lines.iter().position(|(_, text)| !text.is_empty()).unwrap_or_default();
        cleaned.clone_into(&mut lines[first]);
        lines
    }
}

/// The number of consecutive segments that belong to the report with this subject.
fn count_lines<'a>(
    message: &Message<'_>,
    segments: impl Iterator<Item = &'a Line>,
    subject: [&[u8]; 2],
) -> usize {
    let texts = segments.map_while(|line| text_field(message, line));
    texts.take_while(|(own, _)| *own == subject).count()
}

/// What the lines of one report have in common, and the field with a segment's text.
fn text_field<'a>(message: &Message<'a>, line: &Line) -> Option<([&'a [u8]; 2], Range<usize>)> {
    let (bytes, name) = (message.bytes, message.name(line)?);
    let [_, _, value_type, third, _, value] = message.fields::<6>(line);
    match (&name, &bytes[value_type]) {
        (b"NTE", _) => Some(([b"NTE", b""], third)),
        (b"OBX", kind @ (b"TX" | b"FT" | b"ST")) => Some(([kind, &bytes[third]], value)),
        _ => None,
    }
}
