//! Shortens the help of `-h` to the commands and options that most users need.

use std::ffi::OsString;

use clap::{Arg, Command};
use medveil_words::{Language, words};

use super::headings;

/// Whether the arguments, without the program's name, are none or ask for help with `-h`.
pub(super) fn is_requested(arguments: impl Iterator<Item = OsString>) -> bool {
    let mut arguments = arguments.peekable();
    arguments.peek().is_none()
        || arguments
            .find(|word| matches!(word.to_str(), Some("-h" | "--help" | "--")))
            .is_some_and(|word| word == "-h")
}

/// Hides the other commands and options. They are still accepted.
pub(super) fn shorten(root: Command, language: Language) -> Command {
    let program = root.get_name();
    let hint = words!("`{program} --help` lists all commands.", "全部命令见 `{program} --help`。");
    let root = headings::with_common_commands(root, language);
    with_hint(root, hint.in_language(language))
        .mut_subcommands(|command| hide_rare_options(command, "", language))
}

fn hide_rare_options(command: Command, parent: &str, language: Language) -> Command {
    let path = format!("{parent} {}", command.get_name());
    let path = path.trim_start();
    let command = command.mut_subcommands(|child| hide_rare_options(child, path, language));
    if !command.get_arguments().any(|option| is_rare(option, path)) {
        return command;
    }
    let hint = language.say("`--help` lists all options.", "全部选项见 `--help`。");
    with_hint(command, hint)
        .mut_args(|option| if is_rare(&option, path) { option.hide(true) } else { option })
}

fn is_rare(option: &Arg, path: &str) -> bool {
    let Some(flag) = option.get_long() else { return false };
    let is_in = |flags: &str| flags.split(' ').any(|listed| listed == flag);
    if option.is_required_set() || is_in("help lang json") {
        return false;
    }
    match USUAL_OPTIONS.iter().find(|(command, _)| *command == path) {
        Some((_, usual)) => !is_in(usual),
        None => is_in(RARE_OPTIONS),
    }
}

/// Puts a hint between the options and the examples.
fn with_hint(command: Command, hint: &str) -> Command {
    let text = match command.get_after_help() {
        Some(examples) => format!("{hint}\n\n{examples}"),
        None => hint.to_owned(),
    };
    command.after_help(text)
}

/// What the commands with the most options show besides their required ones.
const USUAL_OPTIONS: &[(&str, &str)] = &[
    ("scan", "write-plan schema evidence overwrite"),
    ("review", "plan schema by set confirm write-sheet read-sheet key study"),
    (
        "deid",
        "plan out key study overwrite schema require-confirmed need needs recipient-name purpose \
         verbose",
    ),
    ("verify", "raw key genesis"),
    ("anonymize", "hierarchies quasi-identifiers sensitive model suppression local out overwrite"),
    ("dataset add", "label dir issuer schema mapping plan title description dry-run node account"),
    (
        "contract publish",
        "label template dataset plan need answers consent min-cohort access \
         committee approvals dry-run node account",
    ),
    ("request submit", "ethics-of title aim investigator document select epsilon node account"),
];

/// The shared options that all other commands leave out.
const RARE_OPTIONS: &str = "threads memory max-record encoding delimiter header no-header \
                            skip-rows date-order time-zone save-extract after account-id no-wait";
