//! Numbers the patients and events of all tables.
//!
//! An event is what a recipient knows at once: the records of one visit, or a record without one.

use medveil_anonymity::fingerprint::spread;
use medveil_anonymity::partition::NONE;
use medveil_deid_core::refusers::IS_PERSON;

use super::observe::Observations;

#[derive(Clone, Default)]
pub(super) struct Cohort {
    /// By table and record: the event, or `NONE` if the record is not released.
    pub(super) events: Vec<Vec<u32>>,
    /// By table: the event and the number of each released record, in ascending order.
    pub(super) records: Vec<Vec<(u32, u32)>>,
    /// By event: its patient. Events are sorted by patient.
    pub(super) patients: Vec<u32>,
    /// By patient: the first event. One more entry ends the last patient.
    pub(super) starts: Vec<u32>,
    /// By patient: the person that counts towards k. Records with an empty patient cell are recoded
    /// one by one, but may all belong to one person.
    pub(super) persons: Vec<u32>,
    /// By patient: the [`patient_key`] under which other tables find them.
    pub(super) keys: Vec<u64>,
}

/// Consecutive released records of one patient.
struct PatientRun {
    /// Its highest bit is set unless the patient cell is empty.
    patient: u64,
    table: u32,
    start: u32,
    end: u32,
}

impl Cohort {
    /// Takes the fingerprints out of the tables.
    pub(super) fn new(tables: &mut [Observations]) -> Cohort {
        let (mut cohort, mut runs) = (Cohort::default(), Vec::<PatientRun>::new());
        for (at, table) in (0_u32..).zip(&mut *tables) {
            for row in table.rows() {
                let patient = match table.patient(row) {
                    Some(patient) => patient_key(patient),
                    None if table.patients.is_empty() => event_key(table, at, row) | IS_PERSON,
                    None => event_key(table, at, row) & !IS_PERSON,
                };
                let (start, end) = (row as u32, row as u32 + 1);
                match runs.last_mut() {
                    Some(last) if (last.patient, last.table, last.end) == (patient, at, start) => {
                        last.end = end
                    }
                    _ => runs.push(PatientRun { patient, table: at, start, end }),
                }
            }
            table.patients = Vec::new();
            cohort.events.push(vec![NONE; table.released.len()]);
            cohort.records.push(Vec::with_capacity(table.released.len()));
        }

        runs.sort_unstable_by_key(|run| run.patient);
        let mut records = Vec::new();
        for (patient, own) in (0..).zip(runs.chunk_by(|a, b| a.patient == b.patient)) {
            cohort.starts.push(cohort.patients.len() as u32);
            cohort.keys.push(own[0].patient);
            cohort.persons.push(if own[0].patient & IS_PERSON == 0 { 0 } else { patient });
            records.clear();
            for &PatientRun { table, start, end, .. } in own {
                let event = |row: u32| event_key(&tables[table as usize], table, row as usize);
                records.extend((start..end).map(|row| (event(row), table, row)));
            }
            records.sort_unstable();
            for event in records.chunk_by(|a, b| a.0 == b.0) {
                let number = cohort.patients.len() as u32;
                for &(_, table, row) in event {
                    cohort.events[table as usize][row as usize] = number;
                    cohort.records[table as usize].push((number, row));
                }
                cohort.patients.push(patient);
            }
        }
        cohort.starts.push(cohort.patients.len() as u32);
        tables.iter_mut().for_each(Observations::drop_fingerprints);
        cohort
    }

    /// The number of persons.
    pub(super) fn count(&self) -> usize {
        self.persons.chunk_by(u32::eq).count()
    }

    /// Whether a patient stands for more than an empty patient cell.
    pub(super) fn is_named(&self, patient: usize) -> bool {
        self.keys[patient] & IS_PERSON != 0
    }

    /// The patient of a released record.
    pub(super) fn patient(&self, table: usize, row: usize) -> usize {
        self.patients[self.events[table][row] as usize] as usize
    }

    pub(super) fn person_of_event(&self, event: u32) -> u32 {
        self.persons[self.patients[event as usize] as usize]
    }

    pub(super) fn events_of(&self, patient: u32) -> std::ops::Range<u32> {
        self.starts[patient as usize]..self.starts[patient as usize + 1]
    }
}

/// The fingerprint of a record's visit, or else of the record itself.
fn event_key(table: &Observations, at: u32, row: usize) -> u64 {
    let visit = table.visits.get(row).copied().filter(|visit| *visit != 0);
    visit.unwrap_or_else(|| spread(u64::from(at) << 32 | row as u64))
}

/// The key under which recodings and registers know the patient with this fingerprint.
pub fn patient_key(patient: u64) -> u64 {
    patient | IS_PERSON
}
