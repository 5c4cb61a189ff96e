//! Cleans a [`Report`] once, and gives each of its lines its part of the result.

use medveil_deid_core::action::{Cell, Effect, Refusal, Secret};

use super::Walk;
use crate::report::Report;

/// A report whose lines are being written.
#[derive(Default)]
pub(super) struct OpenReport {
    report: Report,
    is_prose: bool,
    /// An action, and its result for each line; `None` if it removes the report.
    cleaned: Option<(u16, Option<Vec<String>>)>,
}

impl Walk<'_, '_> {
    /// Whether the value at an offset is one of several lines of sentences.
    pub(super) fn is_in_prose(&mut self, at: usize) -> bool {
        self.find_line(at).is_some() && self.open.is_prose
    }

    /// The effect on a value if it is a line of a report. Its new text is `scratch.value`.
    pub(super) fn line_of_report(
        &mut self,
        action: u16,
        at: usize,
    ) -> Result<Option<Effect>, Refusal> {
        let number = self.executor.rules.action(action).cleans_text.then(|| self.find_line(at));
        let Some(number) = number.flatten() else { return Ok(None) };
        if self.open.cleaned.as_ref().is_none_or(|(earlier, _)| *earlier != action) {
            self.open.cleaned = Some((action, self.clean_report(action)?));
        }
        let lines = self.open.cleaned.as_ref().and_then(|(_, lines)| lines.as_ref());
        Ok(Some(match lines.map(|lines| &lines[number]) {
            None => Effect::Removed,
            Some(new) if new.is_empty() => Effect::Removed,
            Some(new) if new == self.open.report.line(number) => Effect::Kept,
            Some(new) => {
                self.scratch.value.clone_from(new);
                Effect::Replaced
            }
        }))
    }

    fn clean_report(&mut self, action: u16) -> Result<Option<Vec<String>>, Refusal> {
        let (text, mut cleaned) = (self.open.report.text(), String::new());
        let counter = &mut self.scratch.occurrences[usize::from(action)];
        let occurrence = std::mem::replace(counter, *counter + 1);
        let subject = (!self.subject.is_empty()).then_some(Secret(self.subject.as_str()));
        let cell = Cell { value: Secret(&text), subject, record: self.record, occurrence };
        Ok(match self.executor.rules.action(action).transform.apply(&cell, &mut cleaned)? {
            Effect::Kept => Some(self.open.report.split(&text)),
            Effect::Replaced => Some(self.open.report.split(&cleaned)),
            Effect::Removed | Effect::DropRecord => None,
        })
    }

    /// The index of the line that begins at an offset. It makes that line's report the open one.
    fn find_line(&mut self, at: usize) -> Option<usize> {
        if !self.open.report.extent.contains(&at) {
            let report = Report::around(self.message, self.lines, at)?;
            self.open = OpenReport { is_prose: report.has_sentences(), report, cleaned: None };
        }
        self.open.report.line_at(at)
    }
}
