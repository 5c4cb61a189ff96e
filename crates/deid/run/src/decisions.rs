//! Begins, completes and writes the [decisions](medveil_decisions) of a run.

use std::io;
use std::path::Path;

use medveil_decisions::{
    Band, Decision, Decisions, FILE_NAME, FileDecisions, RecordDecisions, Recorded, Recorder,
    RunDecisions, SHARED_SHIFTS, VariableBands,
};
use medveil_deid_core::delivery::Sealed;
use medveil_deid_core::job::Job;
use medveil_deid_core::refusers::patient_key;
use medveil_deid_core::study::Study;
use medveil_errors::Coded as _;
use medveil_intake::error::DatasetError;
use medveil_intake::place::Place;
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_recoding::register::Register;
use medveil_recoding::{LocalRecoding, TraitOutcome};
use medveil_scratch::SpillStore;
use medveil_study::succession::Succession;
use medveil_table::TableOutcome;

/// The recorder for a release that is written into `folder`.
pub(super) fn recorder(
    Request { plan, study, .. }: &Request<'_>,
    succession: &Succession,
    folder: &Path,
    job: &Job<'_>,
) -> Result<Recorder, DatasetError> {
    let store = SpillStore::new(job.cache_memory() / 32, Place(folder).scratch_folder())
        .map_err(|error| unwritable(folder, error))?;
    let recorder = Recorder::new(study, store);
    if succession.earlier_deliveries() > 0 {
        add_shared_shifts(&recorder, study);
    }
    if !plan.recodes_locally() {
        return Ok(recorder);
    }

    let labelling = succession.labelling();
    let corrected = labelling.map(|all| all.labels.corrected()).unwrap_or_default();
    Ok(recorder.recoding(move |patient| {
        !corrected.is_empty() && corrected.binary_search(&patient_key(patient)).is_ok()
    }))
}

/// A delivered patient keeps their shift when their group changes, so in a later delivery the
/// source alone does not tell whose shift each patient has.
fn add_shared_shifts(recorder: &Recorder, study: &Study) {
    let owners = study.extract().and_then(|extract| extract.index().shift_owners());
    for (record, (patient, owner)) in (0..).zip(owners.into_iter().flat_map(|all| all.iter())) {
        let decisions = vec![Decision::ShiftOwner { patient, owner: owner.to_owned() }];
        recorder.add(SHARED_SHIFTS, &[RecordDecisions { record, decisions }]);
    }
    recorder.end_file(SHARED_SHIFTS, &FileDecisions::default());
}

/// The study for a check, in which groups have the shifts that the run has recorded.
pub(super) fn with_shared_shifts(
    study: &Study,
    decisions: Option<&Decisions>,
) -> Result<Study, DatasetError> {
    let Some(decisions) = decisions else { return Ok(study.clone()) };
    let entries = decisions
        .records(SHARED_SHIFTS)
        .and_then(|mut cursor| cursor.take_through(u64::MAX))
        .map_err(|error| DatasetError::Unusable {
            file: FILE_NAME.to_owned(),
            reason: error.to_message(),
        })?;
    let owners = entries.into_iter().filter_map(|mut entry| match entry.decisions.pop() {
        Some(Decision::ShiftOwner { patient, owner }) => Some((patient, owner)),
        _ => None,
    });
    let register = Register { shifts: owners.collect(), ..Register::default() };
    Ok(study.clone().with_register(Some(Sealed::new(study, &register))))
}

pub(super) fn of_table(outcome: &TableOutcome) -> FileDecisions {
    let recoded = outcome.columns.iter().filter(|(column, _)| column.level > 0);
    FileDecisions { recoded: recoded.map(|(column, _)| column.finding.name.clone()).collect() }
}

/// Adds the bands and the place in the study, once all files are written.
pub(super) fn finish(
    recorder: Recorder,
    sources: &[Source],
    local: Option<&LocalRecoding>,
    succession: &Succession,
    folder: &Path,
) -> Result<Recorded, DatasetError> {
    let traits = local.map_or(&[][..], LocalRecoding::traits);
    let run = RunDecisions {
        bands: traits.iter().map(|outcome| bands(outcome, sources)).collect(),
        earlier_deliveries: succession.earlier_deliveries(),
        absent_patients: succession.absent_patients(),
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

fn bands(outcome: &TraitOutcome, sources: &[Source]) -> VariableBands {
    let is_table = sources.iter().any(|source| source.name == outcome.file);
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
