//! The decisions of a release that concern all of its files.

use std::io;
use std::path::Path;

use medveil_decisions::{Band, FILE_NAME, Recorded, Recorder, RunDecisions, VariableBands};
use medveil_deid_core::refusers::patient_key;
use medveil_deid_core::study::Study;
use medveil_scratch::SpillStore;
use medveil_table::{LocalRecoding, TraitOutcome};

use super::recoding::Recoding;
use super::schema::Schema;
use crate::error::DatasetError;
use crate::place::Place;
use crate::succession::Succession;

/// The recorder for a release that is written into `folder`.
pub(super) fn recorder(recoding: &Recoding<'_>, folder: &Path) -> Result<Recorder, DatasetError> {
    let schema = recoding.bound.schema;
    let store = SpillStore::new(schema.job.cache_memory() / 32, Place(folder).scratch_folder())
        .map_err(|error| unwritable(folder, error))?;
    let recorder = Recorder::new(schema.request().study, store);
    if recoding.local.is_none() {
        return Ok(recorder);
    }

    let labelling = recoding.succession.labelling();
    let corrected = labelling.map(|all| all.labels.corrected()).unwrap_or_default();
    Ok(recorder.recoding(move |patient| {
        !corrected.is_empty() && corrected.binary_search(&patient_key(patient)).is_ok()
    }))
}

/// Adds the bands and the place in the study, once all files are written.
pub(super) fn finish(
    recorder: Recorder,
    schema: &Schema<'_>,
    local: Option<&LocalRecoding>,
    succession: &Succession,
    folder: &Path,
) -> Result<Recorded, DatasetError> {
    let traits = local.map_or(&[][..], LocalRecoding::traits);
    let run = RunDecisions {
        bands: traits.iter().map(|outcome| bands(outcome, schema)).collect(),
        earlier_deliveries: succession.earlier_deliveries(),
        absent_patients: succession.labelling().map_or(0, |all| all.labels.absent_patients()),
        ..RunDecisions::default()
    };
    recorder.finish(run).map_err(|error| unwritable(folder, error))
}

/// Writes the encrypted file into the folder of the release.
pub(super) fn write(recorded: &Recorded, study: &Study, folder: &Path) -> Result<(), DatasetError> {
    let file = std::fs::File::create(folder.join(FILE_NAME));
    file.and_then(|file| recorded.write(study, &mut io::BufWriter::new(file)))
        .map_err(|error| unwritable(folder, error))
}

fn bands(outcome: &TraitOutcome, schema: &Schema<'_>) -> VariableBands {
    let is_table = schema.sources.files.iter().any(|source| source.name == outcome.file);
    let bands = outcome.bands.iter().map(|band| Band {
        label: band.value.clone(),
        low: band.low.clone(),
        high: band.high.clone(),
    });
    VariableBands {
        table: is_table.then(|| outcome.file.clone()),
        name: outcome.column.clone(),
        kind: outcome.kind.clone(),
        is_stay: outcome.is_stay,
        bands: bands.collect(),
    }
}

fn unwritable(folder: &Path, error: io::Error) -> DatasetError {
    DatasetError::File { file: folder.join(FILE_NAME).display().to_string(), error }
}
