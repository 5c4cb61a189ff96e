//! Withholds the unreadable files of a folder, so that they do not stop the others.
//!
//! A fault may show in the last record of a file, after its patients were counted. The run then
//! starts again without the file. So a release is always that of the readable files alone, and
//! repeating it gives the same result.

use std::path::{Path, PathBuf};

use medveil_deid_core::delivery::DeliveryTerms;
use medveil_deid_core::detect::Options;
use medveil_deid_core::job::Job;
use medveil_deid_core::plan::{Invalid, Plan};
use medveil_documents::DocumentError;
use medveil_errors::{Coded, Message, phrase};
use medveil_fhir::{FhirFileError, RecordFault};
use medveil_hl7::{Fault, FileError};
use medveil_report::Warning;
use medveil_words::{Words, counted};

use crate::error::{DatasetError, is_malformed};
use crate::input_versions::InputVersions;
use crate::request::{Request, RunOutcome};
use crate::scan::{Scanned, scan_checked, scan_sources};
use crate::source::{Source, Sources};
use crate::study_record::StudyRecord;
use crate::{pipeline, prepare};

/// Runs the plan into the empty `folder`, without unreadable files if the plan allows that.
pub(super) fn release_readable(
    request: &Request<'_>,
    mut sources: Sources,
    record: Option<&StudyRecord>,
    folder: &Path,
    job: &Job<'_>,
) -> Result<RunOutcome, DatasetError> {
    let may_withhold = allows_withholding(request.plan);
    if !may_withhold {
        sources = sources.strict()?;
    }
    let mut withheld = sources.take_unreadable();
    let mut is_probed = false;
    let versions = InputVersions::new(&sources.files);
    let mut outcome = loop {
        let attempt = pipeline::run(request, &mut sources, record, folder, job);
        // A file that is being written may also seem malformed.
        versions.check()?;
        let error = match attempt {
            Ok(outcome) => break outcome,
            Err(error) => error,
        };
        let mut files = sources.files.iter().enumerate().filter(|_| may_withhold);
        let Some((at, reason)) = files.find_map(|(at, file)| Some((at, fault(&error, file)?)))
        else {
            return Err(error);
        };
        withheld.push((sources.files.remove(at).input_name().to_owned(), reason));
        if !std::mem::replace(&mut is_probed, true) {
            // Without this pass, each further bad file would cost a whole run.
            for source in std::mem::take(&mut sources.files) {
                match probe(request, &source, folder, job)? {
                    Some(reason) => withheld.push((source.input_name().to_owned(), reason)),
                    None => sources.files.push(source),
                }
            }
        }
        if sources.files.is_empty() {
            return Err(error);
        }
        clear(folder)?;
    };
    let released = &mut outcome.released;
    if let Some(first) = released.report.files.first_mut().filter(|_| !withheld.is_empty()) {
        first.warnings.push(warning(withheld.len()));
    }
    released.skipped.extend(withheld.iter().map(|(name, _)| name.clone()));
    released.skipped.sort();
    let reasons = withheld.into_iter().map(|(name, reason)| (name, note(&reason)));
    let notes = reasons.chain(sources.explanations).map(|(name, words)| (name, vec![words]));
    released.notes.extend(notes);
    crate::file_names::note_origins(&sources.files, &mut released.notes);
    Ok(outcome)
}

/// The files that a scan has read, and those that it has left out.
#[derive(Debug)]
pub struct ScannedInputs {
    /// The files that were read.
    pub sources: Vec<Source>,
    /// The files that hold no data.
    pub skipped: Vec<String>,
    /// The files that cannot be read, or only in part, each with the reason.
    pub unreadable: Vec<(String, Message)>,
}

/// Scans the files that a run would release, and lists the others.
///
/// # Errors
/// A fault of a file that is named itself, or the first fault if no file can be read.
pub(super) fn scan_readable(
    inputs: &[PathBuf],
    options: Options,
    job: &Job<'_>,
) -> Result<(Vec<Scanned>, ScannedInputs), DatasetError> {
    let mut found = prepare::list(inputs, job.hints.delimiter, false)?;
    let (mut unreadable, mut first_error) = (found.take_unreadable(), None);
    let (mut files, mut sources) = (Vec::new(), Vec::new());
    for source in found.files {
        match scan_checked(&source, options, job) {
            Ok((scanned, damaged)) => {
                let is_lost = scanned.columns.is_empty() && damaged.len() >= source.images.len();
                if let Some((file, cause)) = damaged.first().filter(|_| is_lost) {
                    let error =
                        DatasetError::Unusable { file: file.clone(), reason: cause.clone() };
                    // As in a run, a damaged image never stops the other inputs.
                    if !source.in_folder && source.images.is_empty() {
                        return Err(error);
                    }
                    first_error.get_or_insert(error);
                } else {
                    files.push(scanned);
                    sources.push(source);
                }
                unreadable.extend(damaged);
            }
            Err(error) => {
                let Some(reason) = fault(&error, &source) else { return Err(error) };
                unreadable.push((source.name, reason));
                first_error.get_or_insert(error);
            }
        }
    }
    match first_error {
        Some(error) if files.is_empty() => Err(error),
        _ => Ok((files, ScannedInputs { sources, skipped: found.skipped, unreadable })),
    }
}

/// A rule that drops patients, for example those who objected, acts on all tables. Without the
/// table that marks them, their other records would be released.
fn allows_withholding(plan: &Plan) -> bool {
    plan.head.invalid == Invalid::Redact
        && plan.rules.iter().all(|rule| !rule.action.drops_records())
}

/// The reason why a file cannot be read, if there is one. A scan is cheaper than a run, but also
/// rejects some records that a plan merely redacts.
fn probe(
    request: &Request<'_>,
    source: &Source,
    folder: &Path,
    job: &Job<'_>,
) -> Result<Option<Message>, DatasetError> {
    let job = &Job { progress: &|_| (), ..*job };
    let is_suspect = || {
        let scanned = scan_sources(std::slice::from_ref(source), Options::default(), job);
        scanned.is_err_and(|error| fault(&error, source).is_some())
    };
    if !source.in_folder || !is_suspect() {
        return Ok(None);
    }
    clear(folder)?;
    let mut alone = Sources { files: vec![source.clone()], ..Sources::default() };
    // One file cannot tell whom the study's withdrawals name.
    let study = &request.study.clone().with_delivery_terms(DeliveryTerms::default());
    let outcome =
        pipeline::run(&Request { earlier: &[], study, ..*request }, &mut alone, None, folder, job);
    Ok(outcome.err().and_then(|error| fault(&error, source)))
}

/// The reason, if `error` says that this file of a folder is malformed or has nothing to release.
/// Faults of the plan, questions to the user and failures of the machine do not count.
fn fault(error: &DatasetError, source: &Source) -> Option<Message> {
    let (file, reason): (_, &dyn Coded) = match error {
        DatasetError::Table { file, error } if is_malformed(&error.trouble) => (file, error),
        DatasetError::File { file, error } if DocumentError::is_cause_of(error) => (file, error),
        DatasetError::Fhir { file, error } => match error {
            FhirFileError::Read(_) | FhirFileError::Write(_) | FhirFileError::Interrupted => {
                return None;
            }
            FhirFileError::Record { error, .. }
                if !matches!(error.reason, RecordFault::Malformed(_)) =>
            {
                return None;
            }
            _ => (file, error),
        },
        DatasetError::Hl7 { file, error } => match error {
            FileError::Read(_) | FileError::Write(_) | FileError::Interrupted => return None,
            FileError::Message { error, .. } if matches!(error.fault, Fault::Refused(_)) => {
                return None;
            }
            _ => (file, error),
        },
        _ => return None,
    };
    (source.in_folder && *file == source.path.to_string_lossy()).then(|| reason.to_message())
}

/// Removes what an abandoned attempt has written.
pub(super) fn clear(folder: &Path) -> Result<(), DatasetError> {
    let remove = |entry: std::io::Result<std::fs::DirEntry>| {
        let path = entry?.path();
        if path.is_dir() { std::fs::remove_dir_all(path) } else { std::fs::remove_file(path) }
    };
    let cleared = folder.read_dir().and_then(|mut entries| entries.try_for_each(remove));
    cleared.map_err(|error| DatasetError::File { file: folder.display().to_string(), error })
}

fn note(reason: &Message) -> Words {
    phrase!("withheld: {}", "未发布：{}", reason).into()
}

/// Tells the recipient that the release is incomplete. Only the steward learns the names.
fn warning(files: usize) -> Warning {
    let count = counted(files as u64, "other input file was", "other input files were");
    let words = Words {
        en: format!("the release is incomplete: {count} withheld"),
        zh: format!("发布包不完整：另有 {files} 个输入文件未发布"),
    };
    Warning { code: "files-withheld", words }
}
