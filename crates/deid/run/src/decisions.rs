//! Begins, completes and writes the [decisions](medveil_decisions) of a run.

use std::io;
use std::path::Path;

use medveil_decisions::{
    Band, Decision, Decisions, FILE_NAME, FileDecisions, PATIENT_LISTS, PatientList,
    RecordDecisions, Recorded, Recorder, RunDecisions, SHARED_SHIFTS, VariableBands,
};
use medveil_deid_core::delivery::{DeliveryTerms, ListedPatients, PatientLists, Sealed};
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
    (succession, listed): (&Succession, &ListedPatients),
    folder: &Path,
    job: &Job<'_>,
) -> Result<Recorder, DatasetError> {
    let store = SpillStore::new(job.cache_memory() / 32, Place(folder).scratch_folder())
        .map_err(|error| unwritable(folder, error))?;
    let recorder = Recorder::new(study, store);
    add_lists(&recorder, listed);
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

/// The lists stay with the steward and may change, so a check takes them from here.
fn add_lists(recorder: &Recorder, ListedPatients { listed, kept }: &ListedPatients) {
    const PATIENTS_PER_ENTRY: usize = 4096;
    let only = listed.only.iter().map(|only| (PatientList::Only, only));
    let lists = only.chain([(PatientList::Except, &listed.except), (PatientList::Kept, kept)]);

    let mut record = 0;
    for (list, patients) in lists {
        for chunk in Vec::from_iter(patients.iter().copied()).chunks(PATIENTS_PER_ENTRY) {
            let decisions = vec![Decision::Listed { list, patients: chunk.to_vec() }];
            recorder.add(PATIENT_LISTS, &[RecordDecisions { record, decisions }]);
            record += 1;
        }
    }
    if record > 0 {
        recorder.end_file(PATIENT_LISTS, &FileDecisions::default());
    }
}

/// The study for a check, with the shifts of groups and the lists that the run has recorded.
pub(super) fn as_recorded(
    study: &Study,
    decisions: Option<&Decisions>,
) -> Result<Study, DatasetError> {
    let Some(decisions) = decisions else { return Ok(study.clone()) };
    let owners = entries(decisions, SHARED_SHIFTS)?.filter_map(|decision| match decision {
        Decision::ShiftOwner { patient, owner } => Some((patient, owner)),
        _ => None,
    });
    let register = Register { shifts: owners.collect(), ..Register::default() };

    let mut all = ListedPatients::default();
    for decision in entries(decisions, PATIENT_LISTS)? {
        let Decision::Listed { list, patients } = decision else { continue };
        let own = match list {
            PatientList::Only => all.listed.only.get_or_insert_default(),
            PatientList::Except => &mut all.listed.except,
            PatientList::Kept => &mut all.kept,
        };
        own.extend(patients);
    }
    let patient_lists = PatientLists::Resolved(all.into());
    let terms = DeliveryTerms { patient_lists, ..study.delivery_terms().clone() };
    Ok(study.clone().with_register(Some(Sealed::new(study, &register))).with_delivery_terms(terms))
}

fn entries(
    decisions: &Decisions,
    path: &str,
) -> Result<impl Iterator<Item = Decision> + use<>, DatasetError> {
    let records = decisions.records(path).and_then(|mut cursor| cursor.take_through(u64::MAX));
    let records = records.map_err(|error| DatasetError::Unusable {
        file: FILE_NAME.to_owned(),
        reason: error.to_message(),
    })?;
    Ok(records.into_iter().flat_map(|record| record.decisions))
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
        earlier_deliveries: succession.continued_deliveries(),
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
