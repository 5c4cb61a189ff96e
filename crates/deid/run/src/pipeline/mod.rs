//! The stages of a run. Each is made from the one before it, and imports only earlier ones.
//!
//! | stage | adds |
//! |---|---|
//! | [`Inputs`] | the files, with their formats and names |
//! | [`Profile`] | samples of every table |
//! | [`Schema`] | the kinds and keys of columns; the patients and their identifiers |
//! | [`BoundPlan`] | the plan bound to each format; the facts that tables share |
//! | [`Recoding`] | the classes of local recoding |
//! | [`Release`] | the written files, with their counts and their measured risk |
//! | [`Check`] | the report; the run stops here if a requirement is not met |
//! | [`receipt`] | the sealed receipt |

mod bound_plan;
mod check;
mod inputs;
mod profile;
mod receipt;
mod recoding;
mod release;
mod schema;

use std::path::Path;
use std::sync::Arc;

use medveil_classifier::locator::Purpose;
use medveil_deid_core::job::Job;
use medveil_drafting::check::{CheckFindings, TableSamples};
use medveil_intake::error::DatasetError;
use medveil_intake::place::Place;
use medveil_intake::request::{Request, RunOutcome};
use medveil_intake::source::{Source, Sources};
use medveil_intake::table_cache::TableCache;
use medveil_study::study_record::StudyRecord;

use self::bound_plan::BoundPlan;
use self::check::Check;
use self::inputs::Inputs;
use self::profile::Profile;
use self::recoding::{Recoding, RehearsalPolicy};
use self::release::Release;
use self::schema::{Schema, UnseenPolicy};

pub(crate) use self::schema::SchemaDecision;

/// Writes the released files into `folder`, and returns their receipt and report.
pub(crate) fn run(
    request: &Request<'_>,
    sources: &mut Sources,
    record: Option<&StudyRecord>,
    folder: &Path,
    job: &Job<'_>,
) -> Result<RunOutcome, DatasetError> {
    let outcome = release(Inputs::new(request, sources, record, job)?, folder);
    match outcome {
        Ok(_) => medveil_study::needs::files::explain(sources),
        Err(_) => medveil_study::needs::files::restore(sources),
    }
    // What was stored holds for this run's plan and keys alone.
    sources.files.iter_mut().for_each(|source| source.stored = None);
    outcome
}

fn release(inputs: Inputs<'_>, folder: &Path) -> Result<RunOutcome, DatasetError> {
    let record = inputs.record;
    let profile =
        Profile::new(inputs.storing_tables_in(Place(folder).scratch_folder())?, Purpose::Release)?;
    let schema = Schema::new(profile)?;
    let release = write_within_limit(&schema, folder)?;
    let check = Check::new(release)?;
    receipt::seal(check, record)
}

/// Writes the release, and again with a tighter recoding if its measured risk is too high.
fn write_within_limit<'a>(
    schema: &'a Schema<'a>,
    folder: &'a Path,
) -> Result<Release<'a>, DatasetError> {
    let release = write(schema, RehearsalPolicy::IfNeeded, None, folder)?;
    if release.needs_tightening() {
        drop(release);
        medveil_intake::place::clear(folder)?;
        return write(schema, RehearsalPolicy::Always, None, folder);
    }

    let sizes = release.larger_classes();
    if sizes.is_empty() {
        return Ok(release);
    }
    drop(release);
    for size in sizes {
        medveil_intake::place::clear(folder)?;
        let tighter = write(schema, RehearsalPolicy::IfNeeded, Some(size), folder)?;
        if !tighter.meets_models() {
            break;
        }
        if tighter.measurement.excess().is_none() {
            return Ok(tighter);
        }
    }

    // The refusal must describe the plan as it is written.
    medveil_intake::place::clear(folder)?;
    write(schema, RehearsalPolicy::IfNeeded, None, folder)
}

fn write<'a>(
    schema: &'a Schema<'a>,
    rehearse: RehearsalPolicy,
    least_class: Option<u64>,
    folder: &'a Path,
) -> Result<Release<'a>, DatasetError> {
    Release::write(Recoding::new(BoundPlan::new(schema)?, rehearse)?, least_class, folder)
}

/// Runs only the stages that read, and gives `work` the sources with a study that knows their
/// patients. Tables wait in the folder `scratch`.
pub(crate) fn read<T>(
    request: &Request<'_>,
    sources: &mut Sources,
    scratch: &Path,
    job: &Job<'_>,
    work: impl FnOnce(&Request<'_>, &[Source]) -> Result<T, DatasetError>,
) -> Result<T, DatasetError> {
    let inputs = Inputs::new(request, sources, None, job)?.storing_tables_in(scratch)?;
    let schema = Schema::new(Profile::new(inputs, Purpose::Release)?)?;
    work(&schema.request(), &schema.sources.files)
}

/// Runs the stages only as far as the checked schema.
pub(crate) fn checked_schema(
    request: &Request<'_>,
    sources: &mut Sources,
    record: Option<&StudyRecord>,
    job: &Job<'_>,
) -> Result<(medveil_schema::Schema, CheckFindings), DatasetError> {
    let Profile { mut inputs, inference, samples } =
        Profile::new(Inputs::new(request, sources, record, job)?, Purpose::Release)?;
    let mut decision = schema::decide(&mut inputs, inference, &samples, UnseenPolicy::Withhold)?;
    medveil_drafting::meaning::survey(
        request,
        &inputs.sources.files,
        &mut decision.model,
        medveil_drafting::meaning::derived_items(request),
        job,
    )?;
    Ok((decision.model, decision.findings))
}

/// The same for the confirmation sheet, which shows what a release would withhold. What only the
/// index finds is left to the caller.
pub(crate) fn propose(
    request: &Request<'_>,
    sources: &mut Sources,
    record: Option<&StudyRecord>,
    cache: &mut TableCache,
    job: &Job<'_>,
) -> Result<(SchemaDecision, Arc<TableSamples>), DatasetError> {
    let inputs = Inputs::new(request, sources, record, job)?;
    cache.attach(request, &mut inputs.sources.files, Purpose::Review, job)?;
    let Profile { mut inputs, inference, samples } = Profile::new(inputs, Purpose::Review)?;
    let decision = schema::decide(&mut inputs, inference, &samples, UnseenPolicy::Propose)?;
    Ok((decision, samples))
}
