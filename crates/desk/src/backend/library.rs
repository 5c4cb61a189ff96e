//! The operations as calls of the library, with the command line's defaults.

use std::collections::BTreeMap;
use std::fs;
use std::io::{self, Write as _};
use std::num::NonZeroUsize;
use std::path::{MAIN_SEPARATOR, Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};

use medveil_clinical::dataset::{self, DatasetError, Run, RunOptions};
use medveil_clinical::fhir::FhirExecutor;
use medveil_clinical::{dicom, hl7};
use medveil_deid::codes::CodeTable;
use medveil_deid::detect::Options;
use medveil_deid::plan::Plan;
use medveil_deid::report::{Document, Report};
use medveil_deid::study::{MasterKey, Study};
use medveil_deid::table::{Hints, Job};
use medveil_errors::Coded;
use medveil_schema::Schema;
use medveil_words::Language;
use serde_json::{Value, json};
use zeroize::Zeroizing;

use super::{Deid, Input, REFUSED_REPORT, STEWARD_REPORT};
use crate::tools::Failed;

/// Cancels a run when its caller stops waiting.
#[derive(Default)]
pub(crate) struct CancelOnDrop(pub(crate) Arc<AtomicBool>);

impl Drop for CancelOnDrop {
    fn drop(&mut self) {
        self.0.store(true, Ordering::Relaxed);
    }
}

/// Runs an operation on a blocking thread. Dropping the future cancels it.
pub(super) async fn spawn<T: Send + 'static>(
    operation: impl FnOnce(&AtomicBool) -> Result<T, Failed> + Send + 'static,
) -> Result<T, Failed> {
    let guard = CancelOnDrop::default();
    let cancelled = Arc::clone(&guard.0);
    // The text of a panic is not shown, since it might quote data.
    tokio::task::spawn_blocking(move || operation(&cancelled))
        .await
        .map_err(|_| Failed::stopped())?
}

pub(super) fn scan(input: &Input, cancelled: &AtomicBool) -> Result<Value, Failed> {
    let job = job(input.reading.hints()?, cancelled);
    let scan =
        dataset::scan_extract(&input.resolved(), &Schema::default(), Options::default(), &job)
            .map_err(|error| input.failure(&error))?;
    let (tables, kinds) = (scan.schema.tables(), &scan.detected_kinds);
    Ok(json!({ "files": scan.files, "schema": tables, "detected_kinds": kinds }))
}

pub(super) fn deidentify(
    input: &Input,
    deid: Deid,
    cancelled: &AtomicBool,
) -> Result<Value, Failed> {
    // A cancelled release may still be ending, and must not replace its successor.
    let _turn = deid.reports.map(|_| input.owner.lock());
    let job = job(input.reading.hints()?, cancelled);
    job.check().map_err(|_| Failed::stopped())?;
    let schema = deid.schema.map(fs::read_to_string).transpose()?;
    let mut options = RunOptions::default();
    options.schema = schema.as_deref().map(Schema::from_toml).transpose().map_err(Failed::coded)?;
    options.plan_folder = deid.plan.parent().map(Path::to_owned);
    (options.key, options.study, options.earlier) = (deid.key, deid.study, deid.earlier);
    let run = Run::new(read_plan(&deid.plan)?, options).map_err(Failed::coded)?;
    let paths = input.resolved();
    let request =
        run.request(&paths, deid.reports.unwrap_or(Language::En)).map_err(Failed::coded)?;
    let write_report = |name: &str, report: &Report| {
        let Some(language) = deid.reports else { return Ok(()) };
        fs::write(
            deid.out.with_file_name(name),
            Document::new(report, request.study).to_html(language),
        )
    };
    let outcome = dataset::deidentify(&request, &deid.out, true, &job);
    // A report explains a breach of the privacy models, but not an identifier that was left over.
    if let Err(DatasetError::Refused { report, .. }) = &outcome
        && (!report.reasons.is_empty() || report.files.iter().any(|file| !file.reasons.is_empty()))
    {
        write_report(REFUSED_REPORT, report)?;
    }
    let released = outcome.map_err(|error| input.failure(&error))?;
    write_report(STEWARD_REPORT, &released.report)?;
    let (figures, files) = (released.figures, released.report.files.iter());
    let review: BTreeMap<_, _> = files.map(|file| (&file.path, &file.warnings)).collect();
    let notes: BTreeMap<_, _> = released.notes.into_iter().collect();
    Ok(json!({
        "files": figures.files, "risk": figures.risk, "utility": figures.utility,
        "notes": notes, "review": review,
    }))
}

pub(super) fn verify(receipt: &Path, cancelled: &AtomicBool) -> Result<Value, Failed> {
    let result =
        dataset::verify(receipt, None, &job(Hints::default(), cancelled)).map_err(Failed::coded)?;
    match result.checks.iter().find_map(|check| check.difference.clone()) {
        Some(message) => Err(Failed { code: Some(1), message }),
        None => Ok(json!({ "holds": result.holds() })),
    }
}

/// Binding the rules checks their paths and actions. The key does not matter for that.
pub(super) fn check_plan(file: &Path) -> Result<(), Failed> {
    let plan = read_plan(file)?;
    let codes = CodeTable::new("", [0; 32], Box::new(|_| Ok(()))).map_err(Failed::coded)?;
    let key = MasterKey::from_bytes([0; 32]).with_codes(codes);
    let study = Study::new(&key, "check", plan.head.suite, None);
    FhirExecutor::new(&plan, &study).map_err(Failed::coded)?;
    hl7::Executor::new(&plan, &study, None).map_err(Failed::coded)?;
    dicom::Executor::new(&plan, &study, 0).map(drop).map_err(Failed::coded)
}

pub(super) fn new_key(path: &Path) -> io::Result<()> {
    let mut bytes = Zeroizing::new([0; 32]);
    getrandom::fill(bytes.as_mut_slice()).map_err(io::Error::other)?;
    // Only its owner can read a temporary file.
    let mut file = tempfile::NamedTempFile::new_in(path.parent().unwrap_or(path))?;
    file.write_all(MasterKey::from_bytes(*bytes).to_text().as_bytes())?;
    file.as_file().sync_all()?;
    file.persist_noclobber(path).map(drop).map_err(|error| error.error)
}

fn read_plan(file: &Path) -> Result<Plan, Failed> {
    Plan::read(&fs::read(file)?).map_err(Failed::coded)
}

fn job(hints: Hints, cancelled: &AtomicBool) -> Job<'_> {
    Job {
        threads: std::thread::available_parallelism().unwrap_or(NonZeroUsize::MIN),
        memory: 128_000_000,
        max_record: 4_000_000,
        hints,
        cancelled,
        progress: &|_| (),
    }
}

impl Input {
    fn resolved(&self) -> Vec<PathBuf> {
        self.paths.iter().map(|path| self.base.join(path)).collect()
    }

    fn failure(&self, error: &DatasetError) -> Failed {
        let (failed, base) =
            (Failed::from_run(error), format!("{}{MAIN_SEPARATOR}", self.base.display()));
        Failed { message: failed.to_message().map(|text| text.replace(&base, "")).into(), ..failed }
    }
}
