//! The output of the program: messages go to stderr, results to stdout, and progress only to
//! terminals.

use std::cell::Cell;
use std::fs::File;
use std::io::{self, IsTerminal, Write};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use clap::ValueEnum;
use console::Term;
use indicatif::{ProgressBar, ProgressState, ProgressStyle};
use medveil_deid_core::detect::Language;
use medveil_errors::Coded;
use medveil_platform::desktop;
use medveil_words::Text;
use serde::Serialize;

use crate::failure::Failure;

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
        if desktop::prefers_chinese() { Lang::Zh } else { Lang::En }
    }
}

/// The language and the output of a command.
#[derive(Clone, Copy, Debug)]
pub struct Console {
    lang: Lang,
    verbosity: Verbosity,
}

/// What a command prints as a step of another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Verbosity {
    Silent,
    /// Messages are only counted.
    Measured,
    Results,
    All,
}

impl Console {
    /// Uses `lang`, or the language of the locale.
    pub fn new(lang: Option<Lang>) -> Self {
        Console { lang: lang.unwrap_or_else(Lang::of_locale), verbosity: Verbosity::All }
    }

    pub(crate) fn limited_to(self, verbosity: Verbosity) -> Self {
        Console { verbosity, ..self }
    }

    /// The lines that the messages of `print` would take on a terminal.
    pub(crate) fn height(self, print: impl FnOnce(&Console)) -> usize {
        print(&self.limited_to(Verbosity::Measured));
        MEASURED_LINES.take()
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
        self.say(en, zh)
    }

    /// Like [`Console::text`], for formatted texts and for lists of texts.
    pub fn say<T>(&self, en: T, zh: T) -> T {
        Text::new(en, zh).into_language(self.language())
    }

    /// A number with its noun in the user's language. English has one for 1 and one for the rest.
    pub fn count(&self, number: impl std::fmt::Display, [one, many, zh]: [&str; 3]) -> String {
        medveil_report::counted(number, self.text(one, zh), self.text(many, zh))
    }

    /// Prints a message to stderr.
    pub fn note(&self, message: impl std::fmt::Display) {
        if self.verbosity == Verbosity::Measured {
            let lines = fit(message.to_string(), true).lines().count().max(1);
            MEASURED_LINES.set(MEASURED_LINES.get() + lines);
        }
        if self.verbosity != Verbosity::All {
            return;
        }
        // A closed stderr is not a reason to fail.
        let _ = writeln!(io::stderr(), "{message}");
    }

    /// Prints a message to stderr in lines of at most 80 columns.
    pub fn wrapped(&self, message: impl std::fmt::Display) {
        self.note(wrap(&message.to_string(), 2));
    }

    /// Prints a warning to stderr. It is wrapped on a terminal, and stays one line in a log, where
    /// people search for it.
    pub fn warn(&self, message: impl std::fmt::Display) {
        self.note(fit(message.to_string(), io::stderr().is_terminal()));
    }

    /// Prints a paragraph to stdout in lines of at most 80 columns. Later lines are indented.
    pub fn paragraph(&self, text: impl std::fmt::Display, indent: usize) -> Result<(), Failure> {
        self.print(wrap(&text.to_string(), indent))
    }

    /// Names in one line: the first `shown`, and the number of the others. Names come from files,
    /// so control characters are escaped.
    pub fn list(&self, names: &[impl AsRef<str>], shown: usize) -> String {
        let first: Vec<_> = names.iter().take(shown).map(|name| printable(name.as_ref())).collect();
        match names.len().saturating_sub(shown) {
            0 => first.join(", "),
            more => format!("{}, ... (+{more})", first.join(", ")),
        }
    }

    /// Prints how the input was read to stderr.
    pub fn report(&self, report: &medveil_deid_core::input::ReadReport) {
        report.notes().iter().for_each(|note| self.warn(note.in_language(self.language())));
    }

    /// Prints an error to stderr.
    pub fn error(&self, failure: &Failure) {
        let (label, message) = (self.text("error: ", "错误："), failure.to_message());
        self.warn(format_args!("{label}{}", message.in_language(self.language())));
    }

    /// Prints an error to stdout as the command's one JSON object, unless that is already printed.
    pub fn json_error(&self, failure: &Failure) {
        if !HAS_PRINTED_JSON.load(Ordering::Relaxed) {
            // A closed stdout must not change the exit code.
            let _ = self.json(&serde_json::json!({ "error": failure.to_json(self.language()) }));
        }
    }

    /// Prints a result to stdout.
    pub fn print(&self, text: impl std::fmt::Display) -> Result<(), Failure> {
        if self.verbosity == Verbosity::Silent {
            return Ok(());
        }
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

    /// Shows that work of unknown size goes on, on terminals only.
    pub fn spinner(&self, stage: &'static str) -> ProgressBar {
        let bar = self.progress(0);
        if let Ok(style) = ProgressStyle::with_template("{spinner} {msg} {elapsed}")
            && !bar.is_hidden()
        {
            bar.set_style(style);
            bar.set_message(stage);
            bar.enable_steady_tick(Duration::from_millis(200));
        }
        bar
    }

    /// A progress bar that names its stage, on terminals only. A run counts bytes in its main pass
    /// alone, so the stages are those before, during and after it.
    pub fn stages(&self, bytes: u64, stages: [(&'static str, &'static str); 3]) -> ProgressBar {
        let bar = self.progress(bytes);
        if bar.is_hidden() {
            return bar;
        }
        let names = stages.map(|(en, zh)| self.text(en, zh));
        let stage = move |state: &ProgressState, out: &mut dyn std::fmt::Write| {
            let _ = match (state.fraction() * 100.0) as u32 {
                _ if state.pos() == 0 => write!(out, "1/3 {}", names[0]),
                percent @ ..99 => write!(out, "2/3 {} {percent} %", names[1]),
                _ => write!(out, "3/3 {}", names[2]),
            };
        };
        if let Ok(style) = ProgressStyle::with_template("{spinner} {stage} {wide_bar} {elapsed}") {
            bar.set_style(style.with_key("stage", stage));
        }
        bar.enable_steady_tick(Duration::from_millis(200));
        bar
    }
}

/// Escapes the control characters of a name.
pub fn printable(name: &str) -> String {
    name.escape_debug().to_string().replace("\\'", "'")
}

/// The columns of a line: 80, or fewer on a narrow terminal.
pub fn width() -> usize {
    let size = Term::stdout().size_checked().or_else(|| Term::stderr().size_checked());
    size.map_or(80, |(_, columns)| usize::from(columns).clamp(30, 80))
}

/// Wraps each line of a text for a terminal. A line with a very long word, such as a URL or an id,
/// stays whole, so that it can be copied.
pub fn fit(text: String, is_terminal: bool) -> String {
    if !is_terminal {
        return text;
    }
    let line = |line: &str| {
        let indent = (line.len() - line.trim_start().len()).min(8) + 2;
        let is_long = |word: &str| word.len() > width() - indent;
        let mut words = line.split(|letter: char| letter == ' ' || !letter.is_ascii());
        if words.any(is_long) { line.to_owned() } else { wrap(line, indent) }
    };
    text.lines().map(line).collect::<Vec<_>>().join("\n")
}

/// Breaks a text into lines of at most 80 columns, at spaces or after Chinese characters. Later
/// lines are indented.
pub fn wrap(text: &str, indent: usize) -> String {
    let width = width();
    let (mut out, mut column) = (String::new(), 0);
    let mut push = |piece: &str| {
        // Punctuation may not begin a line, so other pieces leave room for it.
        let is_closing = piece.starts_with(['，', '。', '；', '：', '、', '）', '”']);
        let limit = if is_closing || piece.is_ascii() { width } else { width - 2 };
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
        match piece.len() > width - indent {
            true => piece.split_inclusive(|_| true).for_each(&mut push),
            false => push(piece),
        }
    }
    out
}

thread_local! {
    static MEASURED_LINES: Cell<usize> = const { Cell::new(0) };
}

static HAS_PRINTED_JSON: AtomicBool = AtomicBool::new(false);

#[cfg(test)]
mod tests {
    use super::{fit, wrap};

    #[test]
    fn a_warning_is_wrapped_for_a_terminal_only_and_never_within_a_link() {
        let (words, link) = ("some words ".repeat(20), format!("see {}", "x".repeat(90)));
        assert_eq!(fit(words.clone(), false), words);
        assert!(fit(words, true).lines().all(|line| line.trim_end().len() <= 80));
        assert_eq!(fit(link.clone(), true), link);
    }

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
