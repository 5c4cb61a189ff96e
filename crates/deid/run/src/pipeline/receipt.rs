//! Stage 8: seals the receipt, and searches all that is about to leave for identifiers.

use medveil_deid_core::assess::{Assessment, Treatment};
use medveil_deid_core::receipt::{Draft, FileReceipt};
use medveil_intake::error::DatasetError;
use medveil_intake::request::{Figures, Released, RunOutcome};
use medveil_intake::terms::checkpoint_mask;
use medveil_intake::{layouts, stage};
use medveil_study::registered;
use medveil_study::study_record::StudyRecord;
use serde_json::Value;

use super::check::Check;
use crate::{decisions, digests, residual, verify};

pub(super) fn seal(
    check: Check<'_>,
    record: Option<&StudyRecord>,
) -> Result<RunOutcome, DatasetError> {
    let Check { schema, folder, report, mut files, assessments, linked, earlier, details, .. } =
        check;
    let request = &schema.request();
    let is_written = request.writes(&schema.sources.files);
    registered::bind(&mut files, &schema.sources.files, request.study, schema.job)?;
    let by_file = |figures: &dyn Fn(&Assessment) -> Value| {
        let entries = assessments.iter().map(|(name, found)| (name.clone(), figures(found)));
        Value::Object(entries.collect())
    };
    let published = |file: &FileReceipt| {
        let mask = checkpoint_mask(request.study, &request.output_leaf_key, &file.path);
        file.leaving(&mask, request.study.suite())
    };
    let mut utility = by_file(&|found| utility_of_changes(found.leaving()));
    if let Some((record, first)) = record.zip(files.first()) {
        record.add_to_receipt(request, &mut utility, &first.path);
    }
    if let Some((inputs, first)) = layouts::record(schema.sources, request.study).zip(files.first())
    {
        utility[&first.path][layouts::INPUTS_KEY] = serde_json::json!(inputs);
    }
    let receipt = Draft {
        plan: request.plan,
        key: request.key,
        study: request.study,
        output_leaf_key: request.output_leaf_key,
        files: files.iter().map(published).collect(),
        risk: by_file(&|found| found.leaving().risk_json()),
        utility,
        linked,
        earlier,
        decisions_root: check.decisions.root,
        file_sha256: digests::of_release(&files, folder)?,
    }
    .seal();
    let report = report.bound_to(receipt.input_root, receipt.output_root);
    let sources = &schema.sources.files;
    let (job, documents) = (schema.job, (&receipt, &report, &check.measurement));
    // A recorded delivery must reach the disk, which can work meanwhile.
    let to_sync = (record.is_some() && is_written).then_some(folder);
    let (synced, searched) = stage::sync_during(to_sync, job.threads, || {
        residual::check(request.plan, &schema.extract, sources, folder, documents, job)
    });
    searched?;
    if is_written {
        decisions::write(&check.decisions, request.study, folder)?;
        verify::check_if_asked(request, sources, (folder, &files, &check.decisions.root), job)?;
    }
    synced.map_err(|error| DatasetError::File { file: folder.display().to_string(), error })?;
    let (risk, utility) = (by_file(&Assessment::risk_json), by_file(&Assessment::utility_json));
    let released = Released {
        receipt,
        report,
        figures: Figures { files, risk, utility },
        skipped: schema.sources.skipped.clone(),
        losses: details.losses,
        notes: details.notes.into_values().collect(),
        dropped: details.dropped,
        image_origins: details.image_origins,
        unused: details.unused_rules,
    };
    Ok(RunOutcome {
        released,
        measurement: check.measurement,
        delivered: check.delivered,
        is_written,
    })
}

/// The utility figures without the columns that are kept or removed as a whole. The rules say all
/// about those, and a wide table has thousands.
fn utility_of_changes(mut assessment: Assessment) -> Value {
    assessment.utility.columns.retain(|column| match column.treatment {
        Treatment::Kept => column.changed > 0.0 || column.removed > 0.0,
        treatment => treatment != Treatment::Removed,
    });
    assessment.utility_json()
}
