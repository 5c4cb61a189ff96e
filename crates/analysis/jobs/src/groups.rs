//! Groups of patient ids, for jobs that do not count records.
//!
//! A genomic association counts alleles among cases and controls. Its groups go into the same
//! [record](Told) as the cells of tables, so one kind of answer cannot be subtracted from another.

use std::collections::BTreeSet;
use std::path::Path;

use medveil_deid_core::cell;
use medveil_deid_core::study::{Prf, Suite};
use medveil_run::TableColumns;
use sha2::{Digest, Sha256};

use crate::error::JobError;
use crate::people::{People, fingerprint};
use crate::question::Question;
use crate::selection::{Seen, Selection};
use crate::told::{Part, Told};

/// The name under which groups with counted alleles are recorded. No column has it.
const GENOTYPES: &str = "\0genotypes";

impl Question {
    /// The ids of the patients who have a record that the question selects. `column` has the ids.
    ///
    /// # Errors
    /// A part of the question that does not fit the tables.
    pub fn patient_ids(
        &self,
        tables: &[TableColumns],
        column: &str,
    ) -> Result<BTreeSet<String>, JobError> {
        // The fingerprints are not used, so any key does.
        let selection = Selection::new(self, tables, &Prf::new(Suite::International, &[0; 32]))?;
        let column = Seen::new(tables, &self.from)?.column(column)?;
        let labels: BTreeSet<usize> = selection.labels(column).collect();
        Ok(labels.into_iter().map(|at| cell::identity(&column.labels[at]).into_owned()).collect())
    }
}

/// A hospital's groups whose alleles it counts for a recipient.
pub struct GenotypedGroups {
    told: Told,
    entry: String,
    groups: Vec<People>,
}

impl GenotypedGroups {
    /// Reads the recipient's record in `folder`, without the entry of this job. `hospitals` are
    /// those whose counts are added, in the order of their names.
    ///
    /// # Errors
    /// The record cannot be read, or is too large to be compared.
    pub fn new(
        folder: &Path,
        key: &Prf,
        job: &[u8; 32],
        hospitals: &[&str],
        groups: &[BTreeSet<String>],
    ) -> Result<Self, JobError> {
        let names = borsh::to_vec(hospitals).expect("names can be written to memory");
        let (hospitals, entry) = (hex::encode(Sha256::digest(names)), hex::encode(job));
        let people = |ids: &BTreeSet<String>| {
            let mut people = People::default();
            ids.iter().for_each(|id| people.add(fingerprint(key, id)));
            people
        };
        let told = Told::read_for((folder, &[]), key, &hospitals, &entry)?;
        told.check()?;
        Ok(Self { told, entry, groups: groups.iter().map(people).collect() })
    }

    /// Whether a group differs from earlier answers by fewer than `fewest` patients, or has been
    /// counted together with other hospitals. The difference of such sums is a hospital's own.
    pub fn tell(&self, fewest: u64) -> bool {
        self.groups.iter().any(|people| {
            let near = self.told.nearness(GENOTYPES, people, fewest);
            near.is_near || near.is_foreign || self.told.nearness("", people, fewest).tells(fewest)
        })
    }

    /// Adds the groups to the record. Call this before their counts can be decrypted.
    ///
    /// # Errors
    /// The file cannot be written.
    pub fn record(&self, question: &str, title: &str) -> Result<(), JobError> {
        let both = |people| ["", GENOTYPES].map(|of| Part { of, people, joint: None });
        self.told.write(&self.entry, (question, title), self.groups.iter().flat_map(both), None)
    }
}
