//! Reports the files that a command skipped.

use std::collections::BTreeMap;

use medveil_errors::Coded;
use medveil_run::{Loss, Released, ScannedInputs, collect_skipped};
use medveil_schema::Schema;

use crate::console::{Console, printable};

/// Runs `work`, and then names the files and sheets that its readers have skipped.
pub fn naming_skipped<T>(console: &Console, work: impl FnOnce() -> T) -> T {
    const SHOWN: usize = 20;
    let (result, skipped) = collect_skipped(work);
    skipped
        .iter()
        .take(SHOWN)
        .for_each(|part| console.warn(part.describe().in_language(console.language())));
    if let more @ 1.. = skipped.len().saturating_sub(SHOWN) {
        console.warn(console.say(format!("{more} more skipped"), format!("另有 {more} 项已跳过")));
    }
    result
}

/// Reports the files among `inputs` that are no part of a dataset. Its reader reports any error.
pub fn report_unregistered(inputs: &[std::path::PathBuf]) {
    if let Ok(found) = medveil_run::Discovery::plain(inputs) {
        found.report_skipped();
    }
}

/// Prints the losses that the dictionary accepts.
pub(super) fn print_accepted(losses: &[Loss], dictionary: &Schema, console: &Console) {
    for loss in losses {
        let note = loss.note(dictionary).located(&loss.file);
        console.warn(printable(note.in_language(console.language())));
    }
}

/// Prints each withheld file with its reason, and then the files without data.
pub(super) fn print_unreleased(released: &Released, console: &Console) {
    let notes: BTreeMap<_, _> = released.notes.iter().map(|(name, notes)| (name, notes)).collect();
    let mut without_data = Vec::new();
    for name in &released.skipped {
        match notes.get(name).and_then(|notes| notes.first()) {
            Some(note) => {
                console.warn(format_args!("{name}: {}", console.text(&note.en, &note.zh)))
            }
            None => without_data.push(name.clone()),
        }
    }
    let reason = console.text("not a data file, not released", "不是数据文件，未发布");
    print_skipped(&without_data, reason, console);
}

/// Prints each unreadable file with its reason, and then the files without data.
pub(super) fn print_unscanned(found: &ScannedInputs, console: &Console) {
    for loss in &found.unreadable {
        let name = &loss.file;
        let reason = loss.cause.in_language(console.language());
        console.warn(format_args!("{name}: {}{reason}", console.text("not read: ", "未读取：")));
    }
    let reason = console.text("not a data file, skipped", "不是数据文件，已跳过");
    print_skipped(&found.skipped, reason, console);
}

/// Prints the first few names, and counts the others.
pub(super) fn print_skipped(names: &[String], reason: &str, console: &Console) {
    const SHOWN: usize = 8;
    for name in names.iter().take(SHOWN) {
        console.warn(format_args!("{name}: {reason}"));
    }
    if names.len() > SHOWN {
        let more =
            console.text("more skipped; --json lists all", "个其他文件已跳过；--json 可列出全部");
        console.warn(format_args!("{} {more}", names.len() - SHOWN));
    }
}
