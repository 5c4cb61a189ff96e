//! A reader's report: the columns used, and the invalid cells.

use std::fmt::Display;

use medveil_errors::{Coded, Message, phrase};

/// Notes on how files were read. They name headers and positions, never values.
#[derive(Clone, Debug, Default)]
pub struct ReadReport(Vec<Message>);

impl ReadReport {
    /// Adds a note about a file.
    pub fn note(&mut self, file: impl Display, note: &Message) {
        self.0.push(note.located(file));
    }

    /// Notes the header taken for each role, and the other `headers`. A role has the name of the
    /// option or field that sets it.
    pub fn columns<'a>(
        &mut self,
        file: impl Display,
        taken: &[(&str, &str)],
        headers: impl IntoIterator<Item = &'a str>,
    ) {
        let quoted = |header: &str| format!("`{}`", header.escape_debug());
        let pair = |(role, header): &(&str, &str)| format!("{role} = {}", quoted(header));
        let used = listed(taken.iter().map(pair));
        let is_unused =
            |header: &&str| !header.is_empty() && taken.iter().all(|it| it.1 != *header);
        let unused = listed(headers.into_iter().filter(is_unused).map(quoted));
        let rest = (!unused.is_empty()).then(|| phrase!("not used: {unused}", "未使用：{unused}"));
        self.note(file, &phrase!("columns used: {used}", "使用的列：{used}").with_help(rest));
    }

    /// Notes a problem with some [`records`] of a column, if there are any.
    pub fn cells(&mut self, file: impl Display, header: &str, rows: &[usize], problem: &Message) {
        if !rows.is_empty() {
            self.note(file, &records(header, rows, problem));
        }
    }

    /// The notes, in order.
    pub fn notes(&self) -> &[Message] {
        &self.0
    }
}

/// A problem with the records at the indexes `rows`. People count them from 1, below the header.
pub fn records(header: &str, rows: &[usize], problem: &Message) -> Message {
    let (header, numbers) = (header.escape_debug(), listed(rows.iter().map(|row| row + 1)));
    let noun = if rows.len() == 1 { "record" } else { "records" };
    let chinese = problem.in_language(medveil_errors::Language::Zh);
    Message::new(
        problem.code(),
        format!("column `{header}`, {noun} {numbers}: {problem}"),
        format!("列 `{header}`，第 {numbers} 条记录：{chinese}"),
    )
}

/// The first items, and the number of the others.
pub(crate) fn listed(items: impl IntoIterator<Item = impl Display>) -> String {
    let mut items = items.into_iter();
    let first: Vec<String> = items.by_ref().take(12).map(|item| item.to_string()).collect();
    match items.count() {
        0 => first.join(", "),
        more => format!("{} (+{more})", first.join(", ")),
    }
}
