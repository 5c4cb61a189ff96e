//! The command that follows `deid`, written so that it runs as printed.

use std::env;
use std::ffi::{OsStr, OsString};
use std::path::Path;

use clap::parser::ValueSource;
use clap::{Arg, ArgMatches, Args, Command};

use crate::args::{DeidArgs, ReviewArgs};

/// Checks a release against its receipt.
pub(super) fn verify(release: &Path) -> String {
    line(&["verify".into(), release.join("receipt.json").into()])
}

/// Reviews the inputs of this run, with each typed option that `review` has too.
pub(super) fn review<L: Args>(args: &DeidArgs<L>, dictionary: &Path) -> String {
    let typed = typed_arguments::<L>();
    let mut words = vec![OsString::from("review")];
    // By now, `args` has temporary files in place of a database.
    match typed.as_ref().and_then(|typed| typed.get_raw("inputs")) {
        Some(inputs) => words.extend(inputs.map(OsString::from)),
        None => words.extend(args.inputs.iter().map(OsString::from)),
    }
    words.extend(["--schema".into(), dictionary.into()]);

    let review = ReviewArgs::augment_args(Command::new("review"));
    let options = review.get_arguments().filter(|option| match option.get_id().as_str() {
        "schema" | "save_extract" => false,
        "study" => args.key.is_some(),
        _ => true,
    });
    words.extend(options.filter_map(|option| repeat(option, typed.as_ref()?)).flatten());
    line(&words)
}

/// `None` if the process has another command line than `deid`.
fn typed_arguments<L: Args>() -> Option<ArgMatches> {
    let words = env::args_os().skip_while(|word| word != "deid");
    let deid = DeidArgs::<L>::augment_args(Command::new("deid")).arg(Arg::new("lang").long("lang"));
    deid.try_get_matches_from(crate::parser::with_stdin(words)).ok()
}

/// An option as it was typed; `None` if it was not.
fn repeat(option: &Arg, typed: &ArgMatches) -> Option<Vec<OsString>> {
    let (id, flag) = (option.get_id().as_str(), format!("--{}", option.get_long()?));
    let values = typed.try_get_raw(id).ok()??;
    if typed.value_source(id) != Some(ValueSource::CommandLine) {
        return None;
    }
    Some(match option.get_action().takes_values() {
        true => values.flat_map(|value| [OsString::from(&flag), value.into()]).collect(),
        false => vec![flag.into()],
    })
}

/// The program is named as the user has called it, since it need not be on the path.
fn line(words: &[OsString]) -> String {
    let program = env::args_os().next().unwrap_or_else(|| "medveil".into());
    let words = std::iter::once(&program).chain(words);
    Vec::from_iter(words.map(|word| quoted(word))).join(" ")
}

fn quoted(word: &OsStr) -> String {
    let word = word.to_string_lossy().replace('\t', "\\t").replace(char::is_control, "?");
    let marks = if cfg!(windows) { "-_./:\\" } else { "-_./:=@,+" };
    if !word.is_empty() && word.chars().all(|c| c.is_alphanumeric() || marks.contains(c)) {
        word
    } else if cfg!(windows) {
        format!("\"{word}\"")
    } else {
        format!("'{}'", word.replace('\'', r"'\''"))
    }
}
