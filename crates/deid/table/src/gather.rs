//! The passes that collect what the other tables of a run must know about one table.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_deid_core::action::{Cell, Effect, Secret};
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::study::Study;
use medveil_treatment::Fate;

use crate::bind::Binding;
use crate::block::{ColumnBlock, NewValue, ReadExtent};
use crate::execute::{BlockSelection, transform};
use crate::fingerprints::{NO_ID, id, identity_space, ids, patient_ids};
use crate::input::TableInput;
use crate::pass::BoundTable;
use crate::repeated::{ChangedNumber, ChangedNumbers, SampledVisits};
use crate::shared_facts::{SharedFacts, Terms, ranks};
use crate::summary::is_changed;

/// The facts to gather from a table.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, BorshSerialize, BorshDeserialize)]
pub struct WantedFacts {
    /// The persons who are among the oldest.
    pub ages: bool,
    /// The records of each person that get noise.
    pub noise: bool,
    /// The new values of the numbers that are changed.
    pub changed: bool,
}

/// Gathers from a table the facts that other tables need.
///
/// # Errors
/// The first fault in the order of the file.
pub fn gather(
    input: TableInput<'_>,
    terms: &Terms<'_>,
    wanted: WantedFacts,
    into: &mut SharedFacts,
    job: &Job<'_>,
) -> Result<(), TableError> {
    let stored = into.stored.get(terms.beside.file).cloned();
    BoundTable::open(input, terms, job)?.scan(
        if wanted.changed { ReadExtent::CellsAndLeaves } else { ReadExtent::Cells },
        stored.as_deref(),
        |binding, rows| BlockFacts::gather(wanted, terms, binding, rows),
        |facts| {
            facts.add_to(into);
            Ok(())
        },
    )
}

/// Finds the columns of a table that repeat numbers which other tables change. `changed` names
/// those columns with their files.
///
/// # Errors
/// The first fault in the order of the file.
pub fn compare(
    input: TableInput<'_>,
    terms: &Terms<'_>,
    changed: &[(String, String)],
    shared: &mut SharedFacts,
    job: &Job<'_>,
) -> Result<(), TableError> {
    let seen = sample_visits(input, terms, shared, job)?;
    shared.changed.conclude(terms.beside.file, changed, seen);
    Ok(())
}

/// Reads what a table has about the sampled visits.
pub(super) fn sample_visits(
    input: TableInput<'_>,
    terms: &Terms<'_>,
    shared: &SharedFacts,
    job: &Job<'_>,
) -> Result<SampledVisits, TableError> {
    let mut seen = SampledVisits::default();
    BoundTable::open(input, terms, job)?.scan(
        ReadExtent::Cells,
        shared.stored.get(terms.beside.file).map(AsRef::as_ref),
        |binding, rows| Ok(shared.changed.compare_block(binding, rows)),
        |part| {
            seen.absorb(part);
            Ok(())
        },
    )?;
    Ok(seen)
}

/// Facts from one block that matter to other tables.
#[derive(Default)]
struct BlockFacts {
    oldest: Vec<u64>,
    noised: Vec<(u64, u64)>,
    changed: Vec<ChangedNumber>,
}

impl BlockFacts {
    fn add_to(self, all: &mut SharedFacts) {
        all.add_oldest(self.oldest);
        if let Some(noised) = &mut all.noised {
            self.noised.into_iter().for_each(|(person, rank)| noised.add(person, rank));
        }
        all.changed.absorb(self.changed);
    }

    fn gather(
        wanted: WantedFacts,
        terms: &Terms<'_>,
        binding: &Binding,
        rows: &ColumnBlock,
    ) -> Result<BlockFacts, TableError> {
        let (mut found, first) = (BlockFacts::default(), rows.origin.first);
        if let Some(patient) = binding.patient {
            if wanted.ages {
                found.oldest = oldest(terms.study, binding, patient, rows);
            }
            if wanted.noise {
                let rank = ranks(&terms.keys.noise);
                let has_noise = |row: usize| {
                    binding.noisy.iter().any(|column| !rows.text(row, *column).is_empty())
                };
                let people = patient_ids(binding, patient, rows).into_iter().enumerate();
                found.noised = people
                    .filter(|(row, person)| *person != NO_ID && has_noise(*row))
                    .map(|(row, person)| (person, rank(first + row as u64)))
                    .collect();
            }
        }
        if let Some(visit) = binding.visit_number().filter(|_| wanted.changed) {
            let records = terms.keys.noise.lazy_records(first, &rows.leaves);
            let changed = BlockSelection { columns: &|at| is_changed(binding, at), skipped: &[] };
            let done = transform(binding, terms.plan.head.invalid, rows, &records, changed)?;
            let visits = ids(binding, visit, rows);
            for column in (0..binding.columns.len()).filter(|column| is_changed(binding, *column)) {
                let name = &binding.columns[column].finding.name;
                let place = ChangedNumbers::place(terms.beside.file, name);
                for (row, visit) in visits.iter().enumerate().filter(|(_, visit)| **visit != NO_ID)
                {
                    if let Some(NewValue::New(text)) =
                        done.columns[column].as_ref().map(|new| new.get(row))
                    {
                        found.changed.extend(ChangedNumber::new(
                            *visit,
                            place,
                            rows.text(row, column),
                            text,
                        ));
                    }
                }
            }
        }
        Ok(found)
    }
}

/// Tells whether an age falls into the class of the oldest, for an entry of [`Binding::oldest`].
fn is_among_oldest<'a>(
    study: &Study,
    binding: &'a Binding,
    (column, class): &'a (usize, String),
) -> impl Fn(&str) -> bool + use<'a> {
    let noise = study.noise("ages");
    move |text| {
        let Fate::Apply { transform, .. } = &binding.columns[*column].fate else { return false };
        let record = noise.record(0, [0; 32]);
        let cell = Cell { value: Secret(text), subject: None, record: &record, occurrence: 0 };
        let mut released = String::new();
        transform.apply(&cell, &mut released) == Ok(Effect::Replaced) && released == *class
    }
}

/// The persons of a block who are among the oldest.
fn oldest(study: &Study, binding: &Binding, patient: usize, rows: &ColumnBlock) -> Vec<u64> {
    let (mut found, space) = (Vec::new(), identity_space(binding, patient));
    for pooled @ (column, _) in &binding.oldest {
        let old = rows.columns[*column].rows_where(&mut is_among_oldest(study, binding, pooled));
        found
            .extend(old.iter().map(|row| id(space, &binding.patient_of(rows.text(*row, patient)))));
    }
    found.retain(|person| *person != NO_ID);
    found
}
