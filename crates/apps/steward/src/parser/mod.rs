//! Parses the command line, with help and errors in the user's language.

mod chinese_errors;
pub mod chinese_help;
mod headings;
mod short_help;

use std::ffi::OsString;
use std::io::Write as _;

use chinese_errors::explain;
use chinese_help::in_chinese;
use clap::{Command, ValueEnum};
use medveil_errors::Message;
use medveil_platform::desktop;

use crate::console::{Console, Lang};
use crate::failure::Failure;
use crate::program::Program;

/// Parses the command line. Help and errors are in the user's language. Ends the process on
/// `--help` and on wrong usage.
pub fn parse<P: Program>(commit: &str) -> (P, clap::ArgMatches) {
    let lang = language();
    let mut command = command::<P>(lang).long_version(long_version(commit));
    if short_help::is_requested(std::env::args_os().skip(1)) {
        command = short_help::shorten(command, Console::new(Some(lang)).language());
    }
    let parsed = command.try_get_matches_from_mut(arguments()).and_then(|matches| {
        let cli = P::from_arg_matches(&matches).map_err(|error| error.format(&mut command))?;
        Ok((cli, matches))
    });
    if let Err(error) = &parsed
        && error.use_stderr()
        && wants_json_errors()
    {
        let english = error.to_string();
        let chinese = explain(error).unwrap_or_else(|| english.clone());
        let message = Message::new(
            "usage.invalid",
            english.trim_start_matches("error: ").trim_end(),
            chinese.trim_start_matches("错误："),
        );
        Console::new(Some(lang)).json_error(&Failure::invalid(message));
    }
    parsed.unwrap_or_else(|error| match explain(&error) {
        Some(problem) if lang == Lang::Zh => {
            // A closed stderr must not change the exit code.
            let _ = writeln!(std::io::stderr(), "{problem}");
            std::process::exit(error.exit_code())
        }
        _ => error.exit(),
    })
}

/// What `--version` prints after the program's name. `-V` prints the number alone.
fn long_version(commit: &str) -> &'static str {
    let number = env!("CARGO_PKG_VERSION");
    if commit.is_empty() { number } else { format!("{number} (commit {commit})").leak() }
}

/// The user's language, even if the command line is invalid.
pub fn language() -> Lang {
    language_named(std::env::args_os().skip(1)).unwrap_or_else(Lang::of_locale)
}

/// Whether the command has error codes and `--json`, even if the rest is invalid.
pub fn wants_json_errors() -> bool {
    let words = std::env::args_os().skip(1).map(|word| word.to_string_lossy().into_owned());
    let mut words = words.take_while(|word| word != "--");
    let command = words.find(|word| !word.starts_with('-') && Lang::from_str(word, false).is_err());
    let has_codes = match command.as_deref() {
        Some("consent" | "patient") => matches!(
            words.next().as_deref(),
            Some("import" | "record" | "extract" | "verify" | "letters")
        ),
        command => matches!(command, Some("scan" | "review" | "deid" | "verify")),
    };
    has_codes && words.any(|word| word == "--json")
}

/// The command line with its help in a language.
pub fn command<P: Program>(lang: Lang) -> Command {
    let command = match lang {
        Lang::En => P::command(),
        Lang::Zh => in_chinese::<P>(),
    };
    let name = command.get_name().to_owned();
    headings::with_headings(rename_examples(command, &name), Console::new(Some(lang)).language())
}

/// Makes the examples, which are written for `medveil`, name the running program.
fn rename_examples(command: Command, program: &str) -> Command {
    let command = command.mut_subcommands(|command| rename_examples(command, program));
    let Some(examples) = command.get_after_help().map(ToString::to_string) else { return command };
    let examples = examples
        .replace("  medveil ", &format!("  {program} "))
        .replace("completions/medveil", &format!("completions/{program}"));
    command.after_help(examples)
}

/// The arguments of the process. A double click opens the desk.
fn arguments() -> impl Iterator<Item = OsString> {
    let implied = desktop::was_double_clicked().then_some(["desk", "--open"]);
    with_stdin(std::env::args_os()).chain(implied.into_iter().flatten().map(OsString::from))
}

/// Replaces `--stdin` by `-`, which stands for standard input in place of a file.
pub(crate) fn with_stdin(
    arguments: impl Iterator<Item = OsString>,
) -> impl Iterator<Item = OsString> {
    let mut options = true;
    arguments.map(move |argument| {
        options &= argument != "--";
        if options && argument == "--stdin" { "-".into() } else { argument }
    })
}

/// Finds the language that `--lang` names, before parsing. The parser later refuses invalid values.
fn language_named(arguments: impl IntoIterator<Item = OsString>) -> Option<Lang> {
    let mut arguments = arguments.into_iter().take_while(|argument| argument != "--");
    while let Some(argument) = arguments.next() {
        let argument = argument.to_string_lossy();
        if let Some(name) = argument.strip_prefix("--lang=") {
            return Lang::from_str(name, false).ok();
        }
        if argument == "--lang" {
            return Lang::from_str(&arguments.next()?.to_string_lossy(), false).ok();
        }
    }
    None
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn stdin_is_a_file_called_dash() {
        let said = ["medveil", "scan", "--stdin", "--", "--stdin"].map(OsString::from);
        assert_eq!(
            with_stdin(said.into_iter()).collect::<Vec<_>>(),
            ["medveil", "scan", "-", "--", "--stdin"]
        );
    }

    #[test]
    fn the_language_is_read_ahead_of_parsing() {
        let named = |line: &str| language_named(line.split(' ').map(OsString::from));
        assert_eq!(named("deid x --lang zh --help"), Some(Lang::Zh));
        assert_eq!(named("--lang=en help"), Some(Lang::En));
        assert_eq!(named("scan x"), None);
        assert_eq!(named("scan --lang"), None);
        assert_eq!(named("scan --lang fr"), None);
        assert_eq!(named("scan -- --lang zh"), None);
    }
}
