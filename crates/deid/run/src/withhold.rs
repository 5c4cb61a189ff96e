//! Runs the pipeline without the files whose [loss](medveil_intake::losses) a person has accepted.
//!
//! A fault may show in the last record of a file, after its patients were counted. The run then
//! starts again without the file. So a release is always that of the readable files alone.

use std::path::Path;

use medveil_deid_core::error::Trouble;
use medveil_deid_core::job::Job;
use medveil_errors::phrase;
use medveil_intake::error::DatasetError;
use medveil_intake::input_versions::InputVersions;
use medveil_intake::loss::{Loss, NameSource};
use medveil_intake::losses::names::require_names;
use medveil_intake::losses::{gaps, require_accepted, search};
use medveil_intake::place::clear;
use medveil_intake::request::{Released, Request, RunOutcome};
use medveil_intake::source::Sources;
use medveil_report::Warning;
use medveil_schema::Schema;
use medveil_study::study_record::StudyRecord;
use medveil_words::{Words, counted};

use crate::loss_search::take_probed;
use crate::pipeline;

/// Runs the plan into the empty `folder`.
///
/// # Errors
/// Among others, a file cannot be read and its loss is not accepted, or would cause a leak.
pub(super) fn release_readable(
    request: &Request<'_>,
    mut sources: Sources,
    record: Option<&StudyRecord>,
    folder: &Path,
    job: &Job<'_>,
) -> Result<RunOutcome, DatasetError> {
    // A registered version was examined when the node took it from its source.
    if !request.settled.is_empty() {
        return release_registered(request, sources, folder, job);
    }

    // The study's record stands in for a dictionary that is not given.
    let given = request.study.extract().map(|extract| extract.schema().clone()).unwrap_or_default();
    let dictionary = &match record.filter(|_| given.tables().is_empty()) {
        Some(record) => given.with_tables(record.dictionary().to_vec()),
        None => given,
    };

    let mut outcome = run(request, &mut sources, record, Some(dictionary), folder, job)?;
    require_names(request, dictionary, &sources, &outcome.released, job)?;
    describe(&mut outcome.released, sources, dictionary);
    Ok(outcome)
}

/// Runs the plan on files whose losses are decided.
fn release_registered(
    request: &Request<'_>,
    mut sources: Sources,
    folder: &Path,
    job: &Job<'_>,
) -> Result<RunOutcome, DatasetError> {
    let mut outcome = run(request, &mut sources, None, None, folder, job)?;
    describe(&mut outcome.released, sources, &Schema::default());
    Ok(outcome)
}

/// Without a `dictionary`, every loss passes.
fn run(
    request: &Request<'_>,
    sources: &mut Sources,
    record: Option<&StudyRecord>,
    dictionary: Option<&Schema>,
    folder: &Path,
    job: &Job<'_>,
) -> Result<RunOutcome, DatasetError> {
    let check = |losses: &[Loss]| {
        dictionary.map_or(Ok(()), |dictionary| check(request, losses, dictionary))
    };
    let mut losses = search::take_listed(sources, dictionary.map_or(&[], Schema::tables));
    // Only a new run asks about gaps. They change nothing in what is written.
    if dictionary.is_some() {
        losses.extend(gaps::take(sources)?);
    }
    let versions = InputVersions::new(&sources.files);
    let mut is_probed = false;
    let mut outcome = loop {
        // One more pass finds all other losses. Otherwise each would cost a run, or a stop.
        if !losses.is_empty() && !is_probed {
            is_probed = true;
            losses.extend(take_probed(request, sources, job)?);
            versions.check()?;
        }
        check(&losses)?;
        if let Some(Loss { file, cause, .. }) = losses.first().filter(|_| sources.files.is_empty())
        {
            return Err(DatasetError::Unusable { file: file.clone(), reason: cause.clone() });
        }

        let attempt = pipeline::run(request, sources, record, folder, job);
        // A file that is being written may also seem malformed.
        versions.check()?;
        let error = match attempt {
            Ok(outcome) => break outcome,
            Err(error) => error,
        };
        if let Some(loss) = search::take_faulty(sources, &error) {
            losses.push(loss);
        } else if !mark_unreleased(sources, &error) {
            return Err(error);
        }
        clear(folder)?;
    };

    // Damaged images do not interrupt the others, and so are known in full only now.
    losses.append(&mut outcome.released.losses);
    losses.sort_by(|a, b| a.file.cmp(&b.file));
    losses.dedup_by(|a, b| a.file == b.file);
    check(&losses)?;
    outcome.released.losses = losses;
    Ok(outcome)
}

fn check(request: &Request<'_>, losses: &[Loss], dictionary: &Schema) -> Result<(), DatasetError> {
    require_accepted(losses, dictionary)?;

    // A rule that drops patients, for example those who objected, acts on all files. Without the
    // one that marks them, their other records would be released.
    let drops_records = request.plan.rules.iter().any(|rule| rule.action.drops_records());
    let may_mark = |loss: &&Loss| {
        !matches!(loss.names, NameSource::Image | NameSource::Note | NameSource::Bulk)
    };
    let Some(loss) = losses.iter().filter(|_| drops_records).find(may_mark) else { return Ok(()) };
    let file = loss.file.replace(char::is_control, "?");
    let cause = &loss.cause;
    let reason = phrase!(
        "{file} may mark patients whom the plan drops, so it must be repaired: {cause}",
        "{file} 可能标记了方案要剔除的患者，必须修复：{cause}"
    );
    Err(DatasetError::refused_early(request, vec![reason]))
}

/// Notes the table of a folder of which the plan releases no column, if that is the `error`. The
/// next attempt still reads it, for the names that it has.
fn mark_unreleased(sources: &mut Sources, error: &DatasetError) -> bool {
    let DatasetError::Table { file, error } = error else { return false };
    let leaving = sources.files.iter().filter(|source| !source.releases_nothing).count();
    if !matches!(error.trouble, Trouble::NothingReleased) || leaving < 2 {
        return false;
    }
    let found = sources.files.iter_mut().find(|source| *file == source.path.to_string_lossy());
    match found {
        // A table that is marked already would make the run start again for ever.
        Some(source) if source.in_folder && !source.releases_nothing => {
            source.releases_nothing = true;
            true
        }
        _ => false,
    }
}

/// Tells the steward which files have stayed, and the recipient how many were lost.
fn describe(released: &mut Released, sources: Sources, dictionary: &Schema) {
    let count = released.losses.len();
    if let Some(first) = released.report.files.first_mut().filter(|_| count > 0) {
        first.warnings.push(warning(count));
    }
    for loss in &released.losses {
        released.skipped.push(loss.file.clone());
        released.notes.push((loss.file.clone(), vec![loss.note(dictionary).into()]));
    }
    let unreleased = sources.unlisted.iter().filter(|source| source.releases_nothing);
    released.skipped.extend(unreleased.map(|source| source.input_name().to_owned()));
    released.skipped.sort();
    let explanations = sources.explanations.into_iter();
    released.notes.extend(explanations.map(|(name, words)| (name, vec![words])));
    medveil_intake::file_names::note_origins(&sources.files, &mut released.notes);
}

/// Tells the recipient that the release is incomplete. Only the steward learns the names.
fn warning(files: usize) -> Warning {
    let count = counted(files as u64, "input file was", "input files were");
    let words = Words {
        en: format!("the release is incomplete: {count} unreadable, wholly or in part"),
        zh: format!("发布包不完整：有 {files} 个输入文件全部或部分无法读取"),
    };
    Warning { code: "files-withheld", words }
}
