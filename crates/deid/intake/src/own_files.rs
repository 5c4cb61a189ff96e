//! Identifies the files that Medveil wrote, since no others may be overwritten.
//!
//! A release lists its files in its receipt, and the results of jobs have fixed names. Any other
//! output folder gets a hidden list of its files.

use std::collections::BTreeSet;
use std::io;
use std::path::Path;

use medveil_deid_core::receipt::Receipt;
use medveil_table::IN_PARTS;

use crate::formats::{folder_format, is_written_as};
use crate::housekeeping::{BANDS, FILE};

/// The name of the hidden list: a JSON array of paths.
pub(super) const LIST: &str = ".medveil-files";

/// Counts the files below `folder` that Medveil is not known to have written.
pub(super) fn count_foreign(folder: &Path) -> io::Result<usize> {
    let mut files = files(folder)?;
    let read = |name| std::fs::read_to_string(folder.join(name)).ok();
    if let Some(list) =
        read(LIST).and_then(|text| serde_json::from_str::<BTreeSet<String>>(&text).ok())
    {
        files.retain(|name| name != LIST && !list.contains(name));
    } else if let Some(receipt) = read("receipt.json").and_then(|text| Receipt::parse(&text).ok()) {
        remove_release(&receipt, &mut files);
    } else if let Some(result) =
        RESULTS.iter().find(|names| names.iter().all(|name| files.contains(*name)))
    {
        files.retain(|name| !result.contains(&name.as_str()));
    } else {
        files.retain(|name| !is_part(name));
    }
    Ok(files.len())
}

/// Lists the files of a new output folder, unless they are recognised without a list.
pub(super) fn record(folder: &Path) -> io::Result<()> {
    if count_foreign(folder)? == 0 {
        return Ok(());
    }
    std::fs::write(folder.join(LIST), serde_json::to_vec(&files(folder)?)?)
}

/// Removes the names of a release's files from `files`.
fn remove_release(receipt: &Receipt, files: &mut BTreeSet<String>) {
    files.retain(|name| !BESIDE_DATA.contains(&name.as_str()));
    for file in &receipt.files {
        if files.remove(&file.path) {
            continue;
        }
        let prefix = format!("{}/", file.path);
        if file.format.starts_with(IN_PARTS) {
            files.retain(|name| !name.strip_prefix(&prefix).is_some_and(is_part));
        } else if let Some(format) = folder_format(file) {
            // The receipt has only the number of images. Any more were added by somebody else.
            let mut left = file.output.records;
            files.retain(|name| {
                let is_own = left > 0 && name.starts_with(&prefix) && is_written_as(format, name);
                left -= u64::from(is_own);
                !is_own
            });
        }
    }
}

/// Whether a name is that of our parts on Spark, or of their list. Spark names its own otherwise.
fn is_part(name: &str) -> bool {
    let number = name.strip_prefix("part-").and_then(|rest| rest.strip_suffix(".parquet"));
    name == "_SHA256SUMS"
        || number
            .is_some_and(|number| number.len() == 6 && number.bytes().all(|b| b.is_ascii_digit()))
}

/// The relative paths of the files below a folder. Links count as files and are not followed.
fn files(folder: &Path) -> io::Result<BTreeSet<String>> {
    let (mut found, mut pending) = (BTreeSet::new(), vec![(folder.to_owned(), String::new())]);
    while let Some((folder, prefix)) = pending.pop() {
        for entry in std::fs::read_dir(folder)? {
            let entry = entry?;
            let name = entry.file_name().to_string_lossy().into_owned();
            if entry.file_type()?.is_dir() {
                pending.push((entry.path(), format!("{prefix}{name}/")));
            } else if !CACHES.contains(&name.as_str()) {
                found.insert(format!("{prefix}{name}"));
            }
        }
    }
    Ok(found)
}

/// The files of a release that its receipt does not list.
const BESIDE_DATA: [&str; 6] =
    ["receipt.json", "report.json", "report.html", FILE, BANDS, medveil_decisions::FILE_NAME];

/// The complete results of fetched jobs, local jobs, genomic studies and outbreak searches.
const RESULTS: [&[&str]; 4] = [
    &["answer.json", "answer.csv", "answer.html", "check.json", "digests.json", "job.evidence"],
    &["answer.json", "answer.csv", "answer.html"],
    &["results.json", "results.csv", "report.html"],
    &["signals.json", "index.html"],
];

/// What file managers leave in a folder that somebody has looked at.
const CACHES: [&str; 2] = [".DS_Store", "Thumbs.db"];
