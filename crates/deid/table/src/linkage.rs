//! Follows the patients of a table through its release, and ties them to earlier releases.

use std::fs::File;
use std::io;

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_anonymity::fingerprint::{SEED, push, spread};
use medveil_deid_core::action::{Cell, Change, Effect, Secret, Site, Transform};
use medveil_deid_core::as_json;
use medveil_deid_core::cell::{identity, text};
use medveil_deid_core::csv::dialect::{Dialect, Hints};
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Class;
use medveil_deid_core::persons::{PatientColumns, Persons, SubjectColumn};
use medveil_deid_core::plan::{Plan, Unmatched};
use medveil_deid_core::study::{LazyRecords, MasterKey, Record, Study, Suite};
use medveil_treatment::IntegerPseudonyms;
use medveil_treatment::names;

use crate::bind::Binding;
use crate::block::{ColumnBlock, TextRows};
use crate::input::{Codec, TableInput};
use crate::reader::TableReader;
use crate::transformed::TransformedBlock;

/// Finds the pseudonym of a patient in an earlier release.
pub struct Tie {
    /// The column in that release.
    pub subject: SubjectColumn,
    /// The transforms that may have made the pseudonyms there. The list is empty if identifiers
    /// were kept.
    transforms: Vec<Box<dyn Transform>>,
    pub(super) recipe: TieRecipe,
}

/// What another machine with the key needs to make the same [`Tie`].
#[derive(Clone, BorshSerialize, BorshDeserialize)]
pub(super) struct TieRecipe {
    plan: String,
    study: String,
    #[borsh(serialize_with = "as_json::write", deserialize_with = "as_json::read")]
    suite: Suite,
    #[borsh(serialize_with = "as_json::write", deserialize_with = "as_json::read")]
    subject: SubjectColumn,
}

impl TieRecipe {
    pub(super) fn tie(&self, key: &MasterKey) -> Option<Tie> {
        let study = Study::new(key, &self.study, self.suite, None);
        Tie::new(&Plan::from_json(&self.plan).ok()?, &study, self.subject.clone())
    }
}

impl std::fmt::Debug for Tie {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        f.debug_struct("Tie").field("subject", &self.subject).finish_non_exhaustive()
    }
}

impl Tie {
    /// The tie to a release of `plan` in `study`. `None` if the released subject column cannot be
    /// computed again.
    pub fn new(plan: &Plan, study: &Study, subject: SubjectColumn) -> Option<Tie> {
        let recipe = TieRecipe {
            plan: plan.to_json().to_string(),
            study: study.id().to_owned(),
            suite: study.suite(),
            subject: subject.clone(),
        };
        let Some(rule) = plan.rule_for_column(&subject.column, subject.kind) else {
            let kept = plan.head.unmatched == Unmatched::Keep;
            return kept.then_some(Tie { subject, transforms: Vec::new(), recipe });
        };
        let action = plan.rules[rule].action.as_ref();
        match action.method().change {
            Change::Kept => Some(Tie { subject, transforms: Vec::new(), recipe }),
            change if change.is_token() => {
                let site = Site { study, kind: subject.kind, label: &subject.column };
                let mut transforms = vec![action.prepare(&site).ok()?];
                transforms.extend(action.former(&site));
                let fallback = action.prepare(&site).ok()?;
                transforms.push(Box::new(IntegerPseudonyms::new(study, "", fallback)));
                Some(Tie { subject, transforms, recipe })
            }
            _ => None,
        }
    }

    /// Passes every pseudonym that an identifier may have in that release to `each`.
    fn pseudonyms(&self, raw: &str, record: &Record<'_>, mut each: impl FnMut(u64)) {
        if self.transforms.is_empty() {
            each(push(SEED, &identity(raw)));
        }
        let cell = Cell { value: Secret(raw), subject: Some(Secret(raw)), record, occurrence: 0 };
        for transform in &self.transforms {
            let mut pseudonym = String::new();
            match transform.apply(&cell, &mut pseudonym) {
                Ok(Effect::Kept) => each(push(SEED, &identity(raw))),
                Ok(Effect::Replaced) => each(push(SEED, &identity(&pseudonym))),
                Ok(Effect::Removed | Effect::DropRecord) | Err(_) => {}
            }
        }
    }
}

/// The columns by this binding. `None` if no column names the patient, or no quasi-identifier
/// is released.
pub(super) fn patient_columns(binding: &Binding) -> Option<PatientColumns> {
    let (subject, quasi_identifiers) = places(binding)?;
    let linkable = binding.columns.iter().enumerate().any(|(c, column)| {
        let identifies =
            column.finding.kind.is_some_and(|kind| kind.class() == Class::DirectIdentifier);
        column.released() && (identifies || c == subject) && column.is_joinable()
    });
    let name = |c: &usize| binding.columns[*c].finding.name.clone();
    Some(PatientColumns {
        subject: binding.subject_column(subject),
        linkable,
        quasi_identifiers: quasi_identifiers.iter().map(name).collect(),
    })
}

/// The index of the column that names the patient, and those of the released quasi-identifiers.
fn places(binding: &Binding) -> Option<(usize, Vec<usize>)> {
    let subject = binding.subject?;
    let released = |c: &&usize| binding.columns[**c].released() && **c != subject;
    let quasi_identifiers: Vec<usize> =
        binding.quasi_identifiers.iter().filter(released).copied().collect();
    (!quasi_identifiers.is_empty()).then_some((subject, quasi_identifiers))
}

/// The inputs for following the patients of a table.
pub(super) struct PatientFollower<'a> {
    subject: usize,
    quasi_identifiers: Vec<usize>,
    ties: &'a [Tie],
    /// Whether each tie has the same identity space as the subject.
    tied: Vec<bool>,
}

impl<'a> PatientFollower<'a> {
    /// The inputs by this binding. `None` if no column names the patient, or no quasi-identifier is
    /// released.
    pub(super) fn new(binding: &Binding, ties: &'a [Tie]) -> Option<PatientFollower<'a>> {
        let (subject, quasi_identifiers) = places(binding)?;
        let space = binding.subject_column(subject);
        let tied = ties.iter().map(|tie| tie.subject.namespace() == space.namespace()).collect();
        Some(PatientFollower { subject, quasi_identifiers, ties, tied })
    }

    pub(super) fn persons(&self) -> Persons {
        Persons::new(self.ties.len())
    }

    /// The patients of a block, with its released values.
    pub(super) fn block(
        &self,
        binding: &Binding,
        rows: &ColumnBlock,
        records: &LazyRecords<'_>,
        done: &TransformedBlock,
    ) -> Persons {
        let mut persons = self.persons();
        for r in (0..rows.rows()).filter(|r| !done.dropped[*r]) {
            let patient = binding.patient_of(rows.text(r, self.subject));
            let raw = &*identity(&patient);
            if raw.is_empty() {
                continue;
            }
            persons.add(
                raw,
                self.quasi_identifiers
                    .iter()
                    .map(|c| done.first_age(r, *c).unwrap_or(done.released(binding, rows, r, *c))),
            );
            for (i, tie) in self.ties.iter().enumerate().filter(|(i, _)| self.tied[*i]) {
                // The earlier run may not have linked the patient's numbers.
                let number = binding.number_of(rows.text(r, self.subject));
                for id in [raw].into_iter().chain((number != patient).then_some(&*number)) {
                    tie.pseudonyms(id, &records[r], |pseudonym| {
                        persons.ties[i].insert(pseudonym, push(SEED, raw));
                    });
                }
            }
        }
        persons
    }
}

/// The patients of a release, read by the columns that its receipt names. `None` if the receipt
/// describes another format.
///
/// # Errors
/// The first fault in the order of the file; a column that is missing.
pub fn patients(
    input: TableInput<'_>,
    described: &str,
    columns: &PatientColumns,
    job: &Job<'_>,
) -> Result<Option<Persons>, TableError> {
    let hints = match (input.codec, Dialect::from_description(described)) {
        (Codec::Parquet, _) => job.hints,
        (Codec::Csv, Some(dialect)) => Hints { clean: true, ..dialect.hints() },
        (Codec::Csv, None) => return Ok(None),
    };
    read_patients(input, columns, &Job { hints, ..*job }).map(Some)
}

/// The patients of a released table in several Parquet files, by their pseudonyms in it.
///
/// # Errors
/// The first fault in the order of the files; a column that is missing.
pub fn patients_of_parts(
    files: &mut dyn Iterator<Item = io::Result<File>>,
    columns: &PatientColumns,
    job: &Job<'_>,
) -> Result<Persons, TableError> {
    let mut persons = Persons::default();
    for file in files {
        persons.absorb(read_patients(Codec::Parquet.input(file?), columns, job)?)?;
    }
    Ok(persons.complete())
}

pub(crate) fn read_patients(
    input: TableInput<'_>,
    columns: &PatientColumns,
    job: &Job<'_>,
) -> Result<Persons, TableError> {
    let mut table = TableReader::open(input, job)?;
    let released = ReleasedColumns::new(columns, table.names())?;
    let mut persons = Persons::default();
    let wanted = [&released.quasi_identifiers[..], &[released.subject]].concat();
    table.read(&wanted, job, |rows| Ok(released.block(rows)), |part, _| persons.absorb(part))?;
    Ok(persons.complete())
}

/// Separates the fingerprint of a patient from those in other identity spaces.
pub fn fingerprint_in(patient: u64, space: &str) -> u64 {
    spread(patient ^ push(SEED, space))
}

/// The indices of the columns in a released file.
struct ReleasedColumns {
    subject: usize,
    quasi_identifiers: Vec<usize>,
}

impl ReleasedColumns {
    fn new(columns: &PatientColumns, names: &[String]) -> Result<ReleasedColumns, TableError> {
        let find = |name: &String| names::find(names, name);
        let quasi_identifiers =
            columns.quasi_identifiers.iter().map(find).collect::<Result<_, _>>()?;
        Ok(ReleasedColumns { subject: find(&columns.subject.column)?, quasi_identifiers })
    }

    fn block(&self, rows: &impl TextRows) -> Persons {
        let mut persons = Persons::default();
        for r in 0..rows.rows() {
            let pseudonym = rows.text(r, self.subject);
            if !text(pseudonym).is_empty() {
                persons.add(pseudonym, self.quasi_identifiers.iter().map(|c| rows.text(r, *c)));
            }
        }
        persons
    }
}
