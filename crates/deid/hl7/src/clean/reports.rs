//! Reports that are wrapped over OBX or NTE segments, or over the repetitions of a field.
//!
//! Their lines are cleaned as one text, so that `Dr.` stays beside the name in the next line. Each
//! line then returns to its own place.

use std::ops::Range;

use medveil_deid_core::action::{Cell, Effect, Refusal, Secret};

use super::Walk;
use crate::escape;
use crate::message::Line;
use crate::people::pieces;

/// The text of consecutive segments.
#[derive(Default)]
pub(super) struct Report {
    /// The bytes of these segments.
    extent: Range<usize>,
    /// Where each line begins, and its text. Empty unless there are several lines.
    lines: Vec<(usize, String)>,
    is_prose: bool,
    /// An action, and its result for each line; `None` if it removes the report.
    cleaned: Option<(u16, Option<Vec<String>>)>,
}

impl Walk<'_, '_> {
    /// Whether the value at an offset is one of several lines of sentences.
    pub(super) fn is_in_prose(&mut self, at: usize) -> bool {
        self.find_line(at).is_some() && self.report.is_prose
    }

    /// The effect on a value if it is a line of a report. Its new text is `scratch.value`.
    pub(super) fn line_of_report(
        &mut self,
        action: u16,
        at: usize,
    ) -> Result<Option<Effect>, Refusal> {
        let number = self.executor.cleans_text(action).then(|| self.find_line(at));
        let Some(number) = number.flatten() else { return Ok(None) };
        if self.report.cleaned.as_ref().is_none_or(|(earlier, _)| *earlier != action) {
            self.report.cleaned = Some((action, self.clean_report(action)?));
        }
        let lines = self.report.cleaned.as_ref().and_then(|(_, lines)| lines.as_ref());
        Ok(Some(match lines.map(|lines| &lines[number]) {
            None => Effect::Removed,
            Some(new) if new.is_empty() => Effect::Removed,
            Some(new) if *new == self.report.lines[number].1 => Effect::Kept,
            Some(new) => {
                self.scratch.value.clone_from(new);
                Effect::Replaced
            }
        }))
    }

    fn clean_report(&mut self, action: u16) -> Result<Option<Vec<String>>, Refusal> {
        let old: Vec<&str> = self.report.lines.iter().map(|(_, text)| &**text).collect();
        let (text, mut cleaned) = (old.join("\n"), String::new());
        let counter = &mut self.scratch.occurrences[usize::from(action)];
        let occurrence = std::mem::replace(counter, *counter + 1);
        let subject = (!self.subject.is_empty()).then_some(Secret(self.subject.as_str()));
        let cell = Cell { value: Secret(&text), subject, record: self.record, occurrence };
        let transform = &self.executor.rules.actions[usize::from(action)].transform;
        let cleaned = match transform.apply(&cell, &mut cleaned)? {
            Effect::Kept => &text,
            Effect::Replaced => &cleaned,
            Effect::Removed | Effect::DropRecord => return Ok(None),
        };
        let mut new = cleaned.split('\n');
        let next = |line: &&str| Vec::from_iter(new.by_ref().take(line.split('\n').count()));
        let mut lines: Vec<String> = old.iter().map(next).map(|parts| parts.join("\n")).collect();
        // Cleaning keeps line breaks, except those of RTF. Its text goes into the first line.
        if cleaned.split('\n').count() != text.split('\n').count() {
            lines.fill(String::new());
            let first = old.iter().position(|line| !line.is_empty()).unwrap_or_default();
            lines[first].clone_from(cleaned);
        }
        Ok(Some(lines))
    }

    /// The index of the line that begins at an offset. It makes that line's report the current one.
    fn find_line(&mut self, at: usize) -> Option<usize> {
        if !self.report.extent.contains(&at) {
            self.report = self.report_around(at)?;
        }
        self.report.lines.binary_search_by_key(&at, |(start, _)| *start).ok()
    }

    fn report_around(&self, at: usize) -> Option<Report> {
        let own = self.lines.partition_point(|line| line.end <= at);
        let (subject, _) = self.text_field(self.lines.get(own)?)?;
        let continues = |line: &&Line| self.text_field(line).is_some_and(|text| text.0 == subject);
        let first = own - self.lines[..own].iter().rev().take_while(continues).count();
        let count = self.lines[first..].iter().take_while(continues).count();
        let (message, marks) = (self.message, self.separators);
        let values: Vec<Range<usize>> = (self.lines[first..first + count].iter())
            .filter_map(|line| self.text_field(line))
            .flat_map(|(_, field)| pieces(message, field, marks.repetition))
            .flat_map(|repetition| pieces(message, repetition, marks.component))
            .flat_map(|component| pieces(message, component, marks.subcomponent))
            .collect();
        let read = |value: &Range<usize>| {
            let text = escape::read_lines(&message.bytes[value.clone()], &marks, message.letters);
            (value.start, text.unwrap_or_default().into_owned())
        };
        let lines: Vec<_> = values.iter().filter(|_| values.len() > 1).map(read).collect();
        let is_sentence = |text: &str| text.split(' ').count() > 3 || text.contains(['，', '。']);
        Some(Report {
            extent: self.lines[first].start..self.lines[first + count - 1].end,
            is_prose: lines.iter().any(|(_, text)| is_sentence(text)),
            lines,
            cleaned: None,
        })
    }

    /// What the lines of one report have in common, and the field with a segment's text.
    fn text_field(&self, line: &Line) -> Option<([&[u8]; 2], Range<usize>)> {
        let (message, name) = (self.message, self.message.name(line)?);
        let [_, _, value_type, third, _, value] = message.fields::<6>(line);
        match (&name, &message.bytes[value_type]) {
            (b"NTE", _) => Some(([b"NTE", b""], third)),
            (b"OBX", kind @ (b"TX" | b"FT" | b"ST")) => {
                Some(([kind, &message.bytes[third]], value))
            }
            _ => None,
        }
    }
}
