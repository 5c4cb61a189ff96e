//! Numbers the patients and events of all tables.
//!
//! An event is what a recipient knows at once: the records of one visit, or a record without one.

use medveil_anonymity::fingerprint::spread;
use medveil_anonymity::partition::NONE;

use super::observe::Observations;
use crate::fingerprints::{IS_PERSON, patient_key};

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

/// Consecutive records of one event, with the keys by which they are grouped.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct CohortEntry {
    /// Its highest bit is set unless the patient cell is empty.
    patient: u64,
    event: u64,
    table: u32,
    start: u32,
    end: u32,
}

impl Cohort {
    /// Takes the fingerprints out of the tables.
    pub(super) fn new(tables: &mut [Observations]) -> Cohort {
        let mut cohort = Cohort::default();
        let mut entries =
            Vec::<CohortEntry>::with_capacity(tables.iter().map(|t| t.released.len()).sum());
        for (at, table) in (0_u32..).zip(tables) {
            for row in table.rows() {
                let own = spread(u64::from(at) << 32 | row as u64);
                let visit = table.visits.get(row).copied().filter(|visit| *visit != 0);
                let event = visit.unwrap_or(own);
                let patient = match table.patient(row) {
                    Some(patient) => patient_key(patient),
                    None if table.patients.is_empty() => event | IS_PERSON,
                    None => event & !IS_PERSON,
                };
                let (start, end) = (row as u32, row as u32 + 1);
                match entries.last_mut().filter(|last| (last.table, last.end) == (at, start)) {
                    Some(last) if (last.patient, last.event) == (patient, event) => last.end = end,
                    _ => entries.push(CohortEntry { patient, event, table: at, start, end }),
                }
            }
            table.drop_fingerprints();
            cohort.events.push(vec![NONE; table.released.len()]);
            cohort.records.push(Vec::with_capacity(table.released.len()));
        }
        entries.sort_unstable_by_key(|entry| entry.patient);
        for (patient, own) in (0..).zip(entries.chunk_by_mut(|a, b| a.patient == b.patient)) {
            own.sort_unstable();
            cohort.starts.push(cohort.patients.len() as u32);
            cohort.keys.push(own[0].patient);
            cohort.persons.push(if own[0].patient & IS_PERSON == 0 { 0 } else { patient });
            for event in own.chunk_by(|a, b| a.event == b.event) {
                let number = cohort.patients.len() as u32;
                for &CohortEntry { table, start, end, .. } in event {
                    cohort.events[table as usize][start as usize..end as usize].fill(number);
                    cohort.records[table as usize].extend((start..end).map(|row| (number, row)));
                }
                cohort.patients.push(patient);
            }
        }
        cohort.starts.push(cohort.patients.len() as u32);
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
