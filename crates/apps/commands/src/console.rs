//! The output of the program: messages go to stderr, results to stdout, and progress only to
//! terminals.

use std::fs::File;
use std::io::{self, IsTerminal, Write};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};

use clap::ValueEnum;
use indicatif::{ProgressBar, ProgressStyle};
use medveil_deid_core::detect::Language;
use medveil_errors::{Coded, recall};
use serde::Serialize;

use crate::failure::Failure;
pub use crate::signals::interruptible;

/// The language of messages.
#[derive(Clone, Copy, Debug, PartialEq, Eq, ValueEnum)]
pub enum Lang {
    /// Chinese.
    Zh,
    /// English.
    En,
}

impl Lang {
    /// The language of the locale.
    pub fn of_locale() -> Lang {
        let locale = ["LC_ALL", "LC_MESSAGES", "LANG"]
            .iter()
            .find_map(|name| std::env::var(name).ok().filter(|value| !value.is_empty()));
        if locale.is_some_and(|locale| locale.starts_with("zh")) { Lang::Zh } else { Lang::En }
    }
}

/// The language and the output of a command.
#[derive(Clone, Copy, Debug)]
pub struct Console {
    lang: Lang,
}

impl Console {
    /// Uses `lang`, or the language of the locale.
    pub fn new(lang: Option<Lang>) -> Self {
        Console { lang: lang.unwrap_or_else(Lang::of_locale) }
    }

    /// The language.
    pub fn lang(&self) -> Lang {
        self.lang
    }

    /// The language as a type of the engine.
    pub fn language(&self) -> Language {
        match self.lang {
            Lang::En => Language::En,
            Lang::Zh => Language::Zh,
        }
    }

    /// The text in the user's language.
    pub fn text<'a>(&self, en: &'a str, zh: &'a str) -> &'a str {
        match self.lang {
            Lang::En => en,
            Lang::Zh => zh,
        }
    }

    /// A number with its noun in the user's language. English has one for 1 and one for the rest.
    pub fn count(&self, number: impl std::fmt::Display, [one, many, zh]: [&str; 3]) -> String {
        medveil_report::counted(number, self.text(one, zh), self.text(many, zh))
    }

    /// Prints a message to stderr.
    pub fn note(&self, message: impl std::fmt::Display) {
        // A closed stderr is not a reason to fail.
        let _ = writeln!(io::stderr(), "{message}");
    }

    /// Prints a message to stderr in lines of at most 80 columns.
    pub(crate) fn wrapped(&self, message: impl std::fmt::Display) {
        self.note(wrap(&message.to_string(), 2));
    }

    /// Prints how the input was read to stderr.
    pub fn report(&self, report: &medveil_deid_core::input::ReadReport) {
        report.notes().iter().for_each(|note| self.note(note.in_language(self.language())));
    }

    /// Prints an error to stderr.
    pub fn error(&self, failure: &Failure) {
        let (label, message) = (self.text("error: ", "错误："), failure.to_message());
        self.note(format_args!("{label}{}", message.in_language(self.language())));
    }

    /// Prints an error to stdout as the command's one JSON object, unless that is already printed.
    pub fn json_error(&self, failure: &Failure) {
        if !HAS_PRINTED_JSON.load(Ordering::Relaxed) {
            // A closed stdout must not change the exit code.
            let _ = self.json(&serde_json::json!({ "error": failure.to_json(self.language()) }));
        }
    }

    /// The text of a library's message in the user's language.
    pub fn translate(&self, text: &str) -> String {
        recall(text).in_language(self.language()).to_owned()
    }

    /// Prints a result to stdout.
    pub fn print(&self, text: impl std::fmt::Display) -> Result<(), Failure> {
        match writeln!(io::stdout().lock(), "{text}") {
            // The reader has closed the pipe, as `head` does.
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
            other => other.map_err(Failure::invalid),
        }
    }

    /// Prints a result as one JSON object to stdout.
    pub fn json(&self, value: &impl Serialize) -> Result<(), Failure> {
        HAS_PRINTED_JSON.store(true, Ordering::Relaxed);
        self.print(serde_json::to_string_pretty(value).map_err(Failure::unusable)?)
    }

    /// Copies a file to stdout.
    pub fn copy(&self, path: &Path) -> io::Result<()> {
        let mut out = io::stdout().lock();
        let copied = io::copy(&mut File::open(path)?, &mut out).and_then(|_| out.flush());
        match copied {
            // The reader has closed the pipe, as `head` does.
            Err(error) if error.kind() == io::ErrorKind::BrokenPipe => Ok(()),
            other => other,
        }
    }

    /// A progress bar over bytes, shown on terminals only.
    pub fn progress(&self, bytes: u64) -> ProgressBar {
        if !io::stderr().is_terminal() {
            return ProgressBar::hidden();
        }
        let style = ProgressStyle::with_template(
            "{bar:40} {bytes}/{total_bytes} {binary_bytes_per_sec} {eta}",
        );
        let bar = ProgressBar::new(bytes);
        style.into_iter().for_each(|style| bar.set_style(style));
        bar
    }
}

/// Breaks a text into lines of at most 80 columns, at spaces or after Chinese characters. Later
/// lines are indented.
pub(crate) fn wrap(text: &str, indent: usize) -> String {
    const WIDTH: usize = 80;
    let (mut out, mut column) = (String::new(), 0);
    let mut push = |piece: &str| {
        // Punctuation may not begin a line, so other pieces leave room for it.
        let is_closing = piece.starts_with(['，', '。', '；', '：', '、', '）', '”']);
        let limit = if is_closing || piece.is_ascii() { WIDTH } else { WIDTH - 2 };
        if column > indent && column + console::measure_text_width(piece.trim_end()) > limit {
            out.truncate(out.trim_end().len());
            out.push('\n');
            out.extend(std::iter::repeat_n(' ', indent));
            column = indent;
        }
        out.push_str(piece);
        column += console::measure_text_width(piece);
    };
    for piece in text.split_inclusive(|c: char| c == ' ' || c >= '\u{2e80}') {
        match piece.len() > WIDTH - indent {
            true => piece.split_inclusive(|_| true).for_each(&mut push),
            false => push(piece),
        }
    }
    out
}

static HAS_PRINTED_JSON: AtomicBool = AtomicBool::new(false);

#[cfg(test)]
mod tests {
    use super::wrap;

    #[test]
    fn wrapped_text_fits_eighty_columns_and_loses_nothing() {
        let bare = |text: &str| text.replace([' ', '\n'], "");
        for text in ["some words, ".repeat(30), "尚待确认的问题，".repeat(20), "x".repeat(200)]
        {
            let wrapped = wrap(&text, 4);
            assert!(wrapped.lines().all(|line| console::measure_text_width(line) <= 80));
            assert_eq!(bare(&wrapped), bare(&text));
        }
    }
}
