//! Checks that a release matches its receipt, and that its plan makes it from the raw data.

use std::collections::BTreeMap;
use std::path::{Component, Path, PathBuf};

use medveil_deid_core::detect::Language;
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::{
    Contradiction, FileReceipt, MAX_DETAILED_FILES, Receipt, repeats,
};
use medveil_deid_core::search::{Comparison, Searched};
use medveil_deid_core::study::{MasterKey, Prf, Study, Suite};
use medveil_table::{IN_PARTS, TableFormat, Written, hash_parts};
use serde::Serialize;

use crate::compare::first_difference;
use crate::deidentify::{Request, Settled};
use crate::error::DatasetError;
use crate::formats::Format;
use crate::prepare;
use crate::source::{Source, names, parts, released};
use crate::withhold::release_readable;

/// One check with its result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Check {
    /// The statement that was checked.
    pub what: String,
    /// Whether the statement holds.
    pub holds: bool,
    /// The difference, if it does not hold.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub difference: Option<String>,
}

/// The results of all checks.
#[derive(Debug, Serialize)]
pub struct Verification {
    /// The checks in order.
    pub checks: Vec<Check>,
    /// The engine that can repeat the run, if this version has other rules and comes to another
    /// result. It is then unknown whether the release is what the plan makes of the raw data.
    pub repeated_by: Option<String>,
}

impl Verification {
    /// Whether everything holds. `None` if nothing is wrong, but another version must check the
    /// rest.
    pub fn verdict(&self) -> Option<bool> {
        match self.checks.iter().all(|check| check.holds) {
            true if self.repeated_by.is_some() => None,
            all => Some(all),
        }
    }

    /// Whether everything was checked and holds.
    pub fn holds(&self) -> bool {
        self.verdict() == Some(true)
    }

    fn add(&mut self, what: impl Into<String>, differences: Vec<String>) {
        let what = what.into();
        if differences.is_empty() {
            self.checks.push(Check { what, holds: true, difference: None });
            return;
        }
        for difference in differences {
            self.checks.push(Check {
                what: what.clone(),
                holds: false,
                difference: Some(difference),
            });
        }
    }
}

/// The additional input that only the key holder has.
pub struct Rerun<'a> {
    /// The inputs, as they were given to the run.
    pub inputs: &'a [PathBuf],
    /// The key.
    pub key: &'a MasterKey,
    /// The seed, if the run was given one.
    pub seed: Option<[u8; 32]>,
    /// The folder of the plan's hierarchy files, if the plan names any.
    pub folder: Option<&'a Path>,
    /// The earlier releases that the run was given. They are needed to check the receipt's
    /// statements about them.
    pub earlier: &'a [PathBuf],
}

/// Checks the receipt at `path` against the files beside it, and with `rerun` against the raw data.
///
/// # Errors
/// Only files that cannot be read. Statements that do not hold are in the [`Verification`].
pub fn verify(
    path: &Path,
    rerun: Option<&Rerun<'_>>,
    job: &Job<'_>,
) -> Result<Verification, DatasetError> {
    let shown = path.display().to_string();
    let text = std::fs::read_to_string(path)
        .map_err(|error| DatasetError::File { file: shown.clone(), error })?;
    let receipt = Receipt::parse(&text)
        .map_err(|error| DatasetError::Receipt { file: shown.clone(), error })?;
    let plan = receipt.plan().map_err(|error| DatasetError::Receipt { file: shown, error })?;
    let folder =
        path.parent().filter(|folder| !folder.as_os_str().is_empty()).unwrap_or(Path::new("."));

    let mut result = Verification { checks: Vec::new(), repeated_by: None };
    let contradictions = receipt.contradictions();
    result.add(
        "the receipt agrees with itself",
        contradictions.iter().map(ToString::to_string).collect(),
    );
    check_outputs(&receipt, folder, job, &mut result)?;

    if let Some(rerun) = rerun {
        let study = receipt.study_of(rerun.key, rerun.seed);
        let contradictions = receipt.contradictions_under(rerun.key, &study);
        result.add(
            "key, seed and authentication code fit",
            contradictions.iter().map(ToString::to_string).collect(),
        );
        if contradictions.iter().any(|it| matches!(it, Contradiction::Key | Contradiction::Known)) {
            // Another key or list makes another release of the same data, so nothing more can be
            // checked.
        } else {
            let request = Request {
                inputs: rerun.inputs,
                plan: &plan,
                key: rerun.key,
                study: &study,
                folder: rerun.folder,
                earlier: rerun.earlier,
                output_leaf_key: receipt.output_leaf_key,
                time: "",
                language: Language::En,
                settled: &Settled::of_receipt(&receipt),
            };
            let mut repeated = Verification { checks: Vec::new(), repeated_by: None };
            let outcome = run_again(&request, &receipt, folder, job, &mut repeated);
            let is_same = outcome.is_ok() && repeated.holds();
            if is_same || repeats(&receipt.engine) || job.check().is_err() {
                outcome?;
                result.checks.append(&mut repeated.checks);
            } else {
                // A correction may explain another result or a refusal, but not other raw data.
                check_inputs(&receipt, &plan, rerun.inputs, &study, job, &mut result)?;
                result.repeated_by = Some(receipt.engine.clone());
            }
        }
    }
    Ok(result)
}

/// Checks that every file of the receipt exists with the listed records, and that there are no
/// other files.
fn check_outputs(
    receipt: &Receipt,
    folder: &Path,
    job: &Job<'_>,
    result: &mut Verification,
) -> Result<(), DatasetError> {
    let leaves = receipt.output_leaves();
    for file in &receipt.files {
        let what = format!("{} is the file of the receipt", file.path);
        if !is_inside(&file.path) {
            result.add(
                what,
                vec!["the path leads out of the release; the file is not read".to_owned()],
            );
            continue;
        }
        let path = folder.join(&file.path);
        if file.format == IN_PARTS {
            let side = parts(&path)
                .map_err(TableError::from)
                .and_then(|mut files| hash_parts(&mut files, &leaves, receipt.suite, job));
            let differences = match side {
                Ok(side) => with_size(
                    side_differences(&file.output, &side, receipt, "the table", true),
                    file.output.bytes,
                    side.bytes,
                ),
                Err(error) => vec![format!("its parts cannot be read: {error}")],
            };
            result.add(what, differences);
            continue;
        }
        let is_folder = folder_format(file).is_some() && path.is_dir();
        if is_folder && file.output.records == 0 {
            // All images were withheld.
            result.add(what, Vec::new());
            continue;
        }
        if !path.is_file() && !is_folder {
            result.add(what, vec!["the file is missing".to_owned()]);
            continue;
        }
        let source = match released(&path, &file.format) {
            Ok(source) => described(source, file),
            Err(error) => {
                result.add(what, vec![format!("the file cannot be read: {error}")]);
                continue;
            }
        };
        let side = side_of(&source, &file.format, &leaves, receipt.suite, job)?;
        result.add(
            what,
            match side {
                Ok(side) => with_size(
                    side_differences(&file.output, &side, receipt, "the file", true),
                    file.output.bytes,
                    source.size,
                ),
                Err(error) => vec![format!("the file cannot be read: {error}")],
            },
        );
    }
    let there = names(folder)
        .map_err(|error| DatasetError::File { file: folder.display().to_string(), error })?;
    let holds = |file: &FileReceipt, name: &str| {
        let is_inside = || name.strip_prefix(&file.path).is_some_and(|rest| rest.starts_with('/'));
        file.path == name
            || folder_format(file).is_some_and(|format| is_inside() && is_written_as(format, name))
            || file.format == IN_PARTS && is_inside()
    };
    let files = by_path(receipt);
    let known = |name: &str| {
        let folders = name.match_indices('/').map(|(end, _)| &name[..end]);
        folders.chain([name]).filter_map(|path| files.get(path)).any(|file| holds(file, name))
            || matches!(name, "receipt.json" | "report.json")
    };
    let extra = there.iter().filter(|name| !known(name));
    let extra = extra.map(|name| format!("{name} is not in the receipt")).collect();
    result.add("the folder holds no other data", extra);
    Ok(())
}

/// Checks that the raw data is the data of the receipt. Its leaves depend on no rule.
fn check_inputs(
    receipt: &Receipt,
    plan: &Plan,
    inputs: &[PathBuf],
    study: &Study,
    job: &Job<'_>,
    result: &mut Verification,
) -> Result<(), DatasetError> {
    let sources = prepare::for_receipt(receipt, inputs, plan, study, job)?.files;
    let sources: BTreeMap<_, _> = sources.iter().map(|source| (&source.name, source)).collect();
    for file in &receipt.files {
        let leaves = study.prf(&["input-leaves", &file.path]);
        let differences = match sources.get(&file.path) {
            Some(source) => match side_of(source, &file.format, &leaves, receipt.suite, job)? {
                Ok(side) => side_differences(&file.input, &side, receipt, "the raw file", false),
                Err(error) => vec![format!("the raw file cannot be read: {error}")],
            },
            None => vec!["the file is missing among the raw data".to_owned()],
        };
        result.add(format!("{}: the raw data are those of the receipt", file.path), differences);
    }
    Ok(())
}

fn by_path(receipt: &Receipt) -> BTreeMap<&str, &FileReceipt> {
    receipt.files.iter().map(|file| (file.path.as_str(), file)).collect()
}

/// The format of a file of the receipt, if it is released as a folder of records.
pub(super) fn folder_format(file: &FileReceipt) -> Option<Format> {
    Format::described(&file.format).filter(|format| format.is_folder())
}

/// Whether a name has the extension that a run gives to the files of a format.
pub(super) fn is_written_as(format: Format, name: &str) -> bool {
    name.rsplit_once('.').is_some_and(|(_, ending)| format.facts().endings.starts_with(&[ending]))
}

/// The source in the format of the receipt, where its content leaves a doubt.
pub(super) fn described(source: Source, file: &FileReceipt) -> Source {
    let is_doubtful = |format: &Format| format.facts().is_doubtful;
    let described = Format::described(&file.format)
        .filter(|format| is_doubtful(format) && is_doubtful(&source.format));
    let in_parts = file.format == IN_PARTS;
    Source { format: described.unwrap_or(source.format), in_parts, ..source }
}

/// Records, bytes and root of a file that is read as the receipt describes it. The inner `Err`
/// describes a fault of the file.
fn side_of(
    source: &Source,
    described: &str,
    leaves: &Prf,
    suite: Suite,
    job: &Job<'_>,
) -> Result<Result<Side, String>, DatasetError> {
    let side = source.format.hash(source, Written::Release(described), leaves, suite, job);
    let name = source.format.table().map_or("", TableFormat::name);
    let other = || format!("it is {name}, the receipt speaks of another format");
    Ok(side.map_err(|fault| fault.to_string()).and_then(|side| side.ok_or_else(other)))
}

/// Whether a path of a receipt stays inside the release. A receipt comes from somebody else and may
/// contain any path.
fn is_inside(path: &str) -> bool {
    let mut parts = Path::new(path).components().peekable();
    parts.peek().is_some() && parts.all(|part| matches!(part, Component::Normal(_)))
}

/// Adds a difference in size. The records exclude a byte-order mark and blank lines, so only the
/// size reveals changes there.
fn with_size(mut differences: Vec<String>, expected: u64, found: u64) -> Vec<String> {
    if differences.is_empty() && expected != found {
        differences.push(format!(
            "the file has {found} bytes, the receipt says {expected}: bytes outside of the records \
             were changed"
        ));
    }
    differences
}

/// The differences between a file and its description in the receipt. With `placed` they include
/// the place of the first difference.
fn side_differences(
    expected: &Side,
    found: &Side,
    receipt: &Receipt,
    what: &str,
    placed: bool,
) -> Vec<String> {
    if expected.root == found.root && expected.records == found.records {
        return Vec::new();
    }
    let records = expected.records.min(found.records);
    // The header is the first leaf, so leaf n is record n.
    let block =
        expected.checkpoints.first_difference(&found.checkpoints, receipt.suite, records + 1);
    let has_checkpoints = |side: &Side| side.records == 0 || !side.checkpoints.roots.is_empty();
    let place = if placed && has_checkpoints(expected) && has_checkpoints(found) {
        format!(
            "; the first difference lies in records {} to {}",
            block.start.max(1),
            block.end.max(1)
        )
    } else {
        String::new()
    };
    let mut differences = Vec::new();
    match expected.records.cmp(&found.records) {
        std::cmp::Ordering::Equal => differences.push(format!("{what} was changed{place}")),
        std::cmp::Ordering::Greater => differences.push(format!(
            "{what} has {} records, the receipt says {}: {} dropped{place}",
            found.records,
            expected.records,
            expected.records - found.records
        )),
        std::cmp::Ordering::Less => differences.push(format!(
            "{what} has {} records, the receipt says {}: {} added{place}",
            found.records,
            expected.records,
            found.records - expected.records
        )),
    }
    differences
}

/// Runs the plan again and compares inputs, outputs and counts.
fn run_again(
    request: &Request<'_>,
    receipt: &Receipt,
    folder: &Path,
    job: &Job<'_>,
    result: &mut Verification,
) -> Result<(), DatasetError> {
    let sources = prepare::for_receipt(receipt, request.inputs, request.plan, request.study, job)?;
    let again = tempfile::tempdir()
        .map_err(|error| DatasetError::File { file: "temporary folder".into(), error })?;
    let released = match release_readable(request, sources, again.path(), job) {
        Err(error @ DatasetError::Refused { .. }) => {
            result.add("the plan makes a release of the raw data", vec![error.to_string()]);
            return Ok(());
        }
        other => other?,
    };
    let now = &released.receipt;
    let names = |r: &Receipt| r.files.iter().map(|file| file.path.clone()).collect::<Vec<_>>();
    if names(now) != names(receipt) {
        let message = "the raw data are other files than those of the receipt".to_owned();
        result.add("the raw data are those of the receipt", vec![message]);
        return Ok(());
    }
    for (then, now) in receipt.files.iter().zip(&now.files) {
        // Masked subtree roots cannot be converted to another level.
        let placed = then.input.checkpoints.level == now.input.checkpoints.level;
        let differences =
            side_differences(&then.input, &now.input, receipt, "the raw file", placed);
        result.add(format!("{}: the raw data are those of the receipt", then.path), differences);

        if !is_inside(&then.path) {
            // The check of the outputs has already reported it.
            continue;
        }
        let released_file = folder.join(&then.path);
        let is_folder = folder_format(then).is_some() || then.format == IN_PARTS;
        let differences = match is_folder
            .then(|| side_differences(&then.output, &now.output, receipt, "the release", true))
        {
            Some(differences) => differences,
            None => match first_difference(&released_file, &again.path().join(&then.path)) {
                Ok(None) => Vec::new(),
                Ok(Some(difference)) => vec![difference],
                Err(error) => vec![format!("the released file cannot be read: {error}")],
            },
        };
        result.add(
            format!("{}: the release is exactly what the plan makes of the raw data", then.path),
            differences,
        );
        // Earlier versions listed the rules of every file, however many there were.
        let is_abridged = receipt.files.len() > MAX_DETAILED_FILES && now.rules.is_empty();
        let counts = if then.dropped == now.dropped && (is_abridged || then.rules == now.rules) {
            Vec::new()
        } else {
            vec!["the counts of the receipt are not those of the run".to_owned()]
        };
        result.add(format!("{}: the counts are those of the run", then.path), counts);
        if then.search.is_some() || now.search.is_some() {
            let differences = match same_search(then.search.as_ref(), now.search.as_ref()) {
                true => Vec::new(),
                false => {
                    vec!["the search on the raw data comes to other levels or figures".to_owned()]
                }
            };
            result.add(
                if then.search.as_ref().is_some_and(|search| search.metric == "local") {
                    format!("{}: the recoding is the one that the plan gives", then.path)
                } else {
                    format!("{}: the generalisation is the best that the plan allows", then.path)
                },
                differences,
            );
        }
    }
    if !(receipt.linked.is_empty() && now.linked.is_empty()) {
        let differences = match receipt.linked == now.linked {
            true => Vec::new(),
            false => vec!["the tables of the run show other figures".to_owned()],
        };
        result.add("the figures of linked tables are those of the run", differences);
    }
    if !request.earlier.is_empty() {
        let differences = match receipt.earlier == now.earlier {
            true => Vec::new(),
            false => vec!["these earlier releases show other figures".to_owned()],
        };
        result.add("the figures of earlier releases are those of the run", differences);
    }
    Ok(())
}

/// Whether two searches gave the same result. The comparison with neighbouring solutions is left
/// out, because no receipt contains it.
fn same_search(then: Option<&Searched>, now: Option<&Searched>) -> bool {
    let bare = |found: Option<&Searched>| {
        found.map(|found| Searched { comparison: Comparison::default(), ..found.clone() })
    };
    bare(then) == bare(now)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_of_a_receipt_stay_inside_the_release() {
        for path in ["visits.csv", "fhir/Patient.ndjson", "a..b/..c"] {
            assert!(is_inside(path), "{path}");
        }
        for path in ["", "/etc/passwd", "../x.csv", "fhir/../../x.csv", "./x.csv", ".."] {
            assert!(!is_inside(path), "{path}");
        }
    }

    #[test]
    fn a_size_is_named_only_where_records_agree() {
        assert!(with_size(Vec::new(), 3, 3).is_empty());
        assert_eq!(with_size(Vec::new(), 3, 4).len(), 1);
        assert_eq!(with_size(vec!["changed".to_owned()], 3, 4), ["changed"]);
    }
}
