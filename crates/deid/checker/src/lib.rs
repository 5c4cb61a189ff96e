//! Proves that a release follows from its source, without repeating the run that made it.
//!
//! **Internal:** users reach it through `medveil verify --raw` and through audits.
//!
//! The checker takes the source, the key, the plan with its dictionary, the run's decisions and the
//! release. It has no detector, no search and no writer. So a fault of the engine does not verify,
//! and a better engine leaves old releases provable.
//!
//! # What it proves
//! - Each released value is what its action makes of its source, or a recorded decision has made it
//!   stricter.
//! - Each label covers its value. Each text is its source with spans replaced, and lacks its
//!   patient's own identifiers.
//! - Each record is released at its rank, or withheld for a reason that holds. None is added.
//! - Classes have k patients and l values. Suppression, waiting and noise keep their limits.
//!
//! Some values are only *stated*: a decision bounds them, but they cannot be derived. A date that
//! has moved with a recoded stay is one. A release without decisions leaves values *unproved*.
//!
//! It does not prove that a recoding was the best, or that a detector has found everything.
//!
//! # What it trusts
//! The readers of the formats, the index of who is which patient, and the actions as pure functions
//! of a value. `docs/spec/decisions.md` has the rules in prose.
//!
//! | module | job |
//! |---|---|
//! | `table` | derives each row, sorts the rows by rank, and compares them with the release |
//! | `records` | the same for FHIR, HL7 v2, DICOM and notes, as trees of fields |
//! | `labels` | whether a label stands for a value |
//! | `text` | whether a text is its source with allowed spans replaced |
//! | `census`, `classes`, `drifts` | what no single record shows: other records, budgets, k and l |
//! | `proof` | the result |

mod census;
mod classes;
mod drifts;
mod labels;
mod proof;
mod records;
mod table;
mod text;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::path::Path;
use std::sync::{Mutex, MutexGuard, PoisonError};

use medveil_decisions::{Decisions, RunDecisions};
use medveil_deid_core::plan::{Knowledge, Plan};
use medveil_deid_core::study::Study;

use self::census::Census;
use self::classes::Classes;

pub use self::proof::{Contradiction, Fault, Proof, Recount};
pub use self::records::{RecordCheck, RecordFile, RecordSequence};
pub use self::table::{TableCheck, TableComparison, TableFile};

/// What a release is checked against.
#[derive(Clone, Copy)]
pub struct Terms<'a> {
    pub plan: &'a Plan,
    /// The study with its keys, its dictionary and the index of its patients.
    pub study: &'a Study,
    /// `None` for a release that has recorded none. A difference that another version may explain
    /// is then unproved, and no contradiction.
    pub decisions: Option<&'a Decisions>,
    pub scope: Scope,
    /// Whether the study has the list of those who had withdrawn, if there was one.
    pub knows_withdrawals: bool,
    /// The folder of the plan's hierarchy files.
    pub folder: Option<&'a Path>,
}

/// How much of a release is at hand.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Scope {
    Whole,
    /// Some records, as in an audit. What depends on the others is only stated.
    Sample,
}

/// Checks the files of one release, in any order.
pub struct Checker<'a> {
    terms: Terms<'a>,
    findings: Mutex<Findings>,
}

/// What has been found in some records.
#[derive(Default)]
struct Findings {
    proof: Proof,
    census: Census,
    /// The classes of the formats that are no tables, by their names.
    classes: BTreeMap<&'static str, Classes>,
}

impl<'a> Checker<'a> {
    pub fn new(terms: Terms<'a>) -> Self {
        Checker { terms, findings: Mutex::default() }
    }

    /// Reports a fault that only the caller can see, such as a file that the source lacks.
    pub fn contradict(&self, file: &str, record: Option<u64>, fault: Fault) {
        self.lock().proof.contradict(file, record, None, fault);
    }

    /// Counts a file of the source that a release without decisions lacks. Its version may not have
    /// known the format.
    pub fn leave_unproved(&self) {
        self.lock().proof.unproved += 1;
    }

    /// Judges what concerns all files together.
    pub fn finish(self) -> Proof {
        let Findings { mut proof, census, classes } =
            self.findings.into_inner().unwrap_or_else(PoisonError::into_inner);
        census.judge(&self.terms, &mut proof);
        for (format, classes) in classes {
            classes.judge(&self.terms, format, &mut proof);
        }
        proof
    }

    /// Takes the findings about a whole file.
    fn add_file(&self, mut findings: Findings) {
        findings.census.end_file();
        self.lock().add(findings);
    }

    fn lock(&self) -> MutexGuard<'_, Findings> {
        self.findings.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

impl<'a> Terms<'a> {
    fn is_recorded(&self) -> bool {
        self.decisions.is_some()
    }

    fn run(&self) -> Option<&'a RunDecisions> {
        self.decisions.map(Decisions::run)
    }

    /// Whether the release continues a study, whose earlier labels it may have to keep.
    fn has_earlier_deliveries(&self) -> bool {
        self.run().is_some_and(|run| run.earlier_deliveries > 0)
    }

    /// Whether the facts of visits may have labels, and not only the traits of patients.
    fn recodes_visits(&self) -> bool {
        self.plan.recodes_locally() && Knowledge::assumed_by(self.plan) != Knowledge::Demographics
    }

    /// The privacy loss of one value under a rule, in millionths of epsilon.
    fn epsilon(&self, rule: Option<usize>) -> u64 {
        let loss = rule.and_then(|rule| self.plan.rules[rule].action.epsilon());
        loss.map_or(0, |(epsilon, _)| (epsilon * 1e6).round() as u64)
    }
}

impl Findings {
    fn add(&mut self, other: Findings) {
        self.proof.add(other.proof);
        self.census.add(other.census);
        for (format, classes) in other.classes {
            self.add_classes(format, classes);
        }
    }

    fn add_classes(&mut self, format: &'static str, classes: Classes) {
        match self.classes.entry(format) {
            Entry::Occupied(mut known) => known.get_mut().add(classes),
            Entry::Vacant(place) => _ = place.insert(classes),
        }
    }
}
