//! Gives a repeated question the answer that it already has, until enough patients have changed.
//!
//! A new answer after one withdrawal would differ from the old one by that patient. Noise hides one
//! such difference, but weekly reruns would average it away. So each answer is stored with its
//! *basis*, a sketch of the selected patients with their values. The same query, under any
//! title, gets the stored answer until so many have changed that they hide each other.
//!
//! ```text
//!  ENTRY.QUESTION.NUMBER.noisy   the basis of the recipient's NUMBERth answer, at each hospital
//!  ENTRY.QUESTION.NUMBER.exact   the same, with a sketch of each whole column
//!  ENTRY.output                  the answer, at the hospital that has combined it
//!  lost                          exists while answers are known to be missing
//! ```

use std::path::{Path, PathBuf};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_anonymity::fingerprint::{SEED, both, push};
use medveil_anonymity::sketch::{BUCKETS, Sketch};
use medveil_deid_core::cell;
use medveil_deid_core::study::Prf;
use medveil_errors::phrase;
use medveil_run::TableColumns;
use sha2::{Digest, Sha256};

use super::{Told, fail, file_error, files, write_file};
use crate::cell_key::{Meaning, Seed};
use crate::doubt::{Doubt, Review};
use crate::error::JobError;
use crate::output::Output;
use crate::people::{ShareKey, digest};
use crate::query::Query;
use crate::rules::Rules;
use crate::selection::{Seen, Selection};

/// The file whose presence holds a recipient's next answer for review.
pub const LOST: &str = "lost";

const FORMAT: &[u8] = b"medveil-basis/1";
/// An answer is renewed when this share of its patients has changed, but no sooner than for the
/// minimum of a cell, and no later than for so many times that. A recipient's guess about one of 36
/// changed patients gains 4 points from a new table, and about one of 16 up to 6.
const ONE_IN: u64 = 5;
const MOST_MINIMUMS: u64 = 3;

const NOISY: &str = "noisy";
const EXACT: &str = "exact";

/// One hospital's data behind an answer.
#[derive(Clone)]
pub(crate) struct Basis {
    /// Names all that must be equal for an answer to be repeated.
    question: String,
    rules: Rules,
    /// The selected patients of its smallest analysis.
    patients: u64,
    sketches: Sketches,
}

#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
struct Sketches {
    /// The digest of the query with its title.
    wording: [u8; 32],
    /// Stands for all records that were read.
    version: u64,
    /// The selected patients with their values.
    selected: Sketch,
    /// Each column that was read, with all its records. Only exact answers store these.
    columns: Vec<(String, Sketch)>,
}

/// What a hospital knows of an earlier answer. The findings of several are added up.
#[derive(Clone, Copy, Default)]
pub(crate) struct Recollection {
    /// The hospitals that have taken part in an answer to the question.
    found: i128,
    /// A number that stands for the latest such answer, and its square.
    answer: [i128; 2],
    /// The selected patients, and those who have come, gone or changed since.
    patients: i128,
    changed: i128,
    /// Whether any record has changed since, and whether the query has another title or order.
    is_other_version: i128,
    is_reworded: i128,
    /// The secret of the noise in the count.
    key: i128,
    /// The bytes of the answer, if it is stored here.
    pub(crate) length: i128,
    /// Whether an exact answer was given on data that differ by only a few patients.
    is_near: i128,
    is_lost: i128,
}

/// A file of a [`Basis`].
struct Stored {
    path: PathBuf,
    entry: String,
    question: String,
    number: u64,
    is_exact: bool,
}

impl Basis {
    /// The basis of a query, from the prepared tables of each of its analyses. Its answer is that
    /// of these `hospitals`, with these doubts `released`.
    pub(crate) fn new<'a>(
        query: &Query,
        analyses: impl Iterator<Item = (&'a Query, &'a [TableColumns])>,
        (rules, key): (Rules, &Prf),
        (hospitals, released): (&[String], &[Doubt]),
    ) -> Result<Basis, JobError> {
        let (mut sketches, secret) = (Sketches::default(), ShareKey::new(key));
        let mut patients = u64::MAX;
        for (analysis, tables) in analyses {
            patients = patients.min(sketches.add_selected(analysis, tables, key)?);
            for (name, sketch) in tables.iter().flat_map(|table| &table.sketches) {
                // A bucket of a small table could otherwise be guessed.
                let buckets = std::array::from_fn(|at| secret.draw(sketch.0[at], at));
                sketches.columns.push((name.clone(), Sketch(Box::new(buckets))));
            }
        }

        sketches.wording = query.digest();
        sketches.version = sketches.columns.iter().map(|(_, all)| digest(all)).fold(0, both);

        // Another version of the program may have corrected a result.
        let (program, rule) = (env!("CARGO_PKG_VERSION"), (rules.name, rules.fewest));
        let terms = borsh::to_vec(&(Meaning::whole(query).0, rule, hospitals, released, program));
        let question = Sha256::digest(terms.expect("names can be written to memory"));
        Ok(Basis { question: hex::encode(&question[..12]), rules, patients, sketches })
    }

    /// Compares it with the recipient's earlier answers, but for those of the job `own`. Also
    /// returns the stored answer, if it is here.
    pub(crate) fn recall(
        &self,
        (folder, others): (&Path, &[PathBuf]),
        own: &str,
    ) -> Result<(Recollection, Option<Output>), JobError> {
        let mut stored = Stored::list(folder, others)?;
        stored.retain(|earlier| earlier.entry != own);
        let is_lost = folder.join(LOST).exists().into();
        let mut found = Recollection { is_lost, ..Recollection::default() };
        for earlier in stored.iter().filter(|earlier| earlier.is_exact && !self.rules.is_noisy()) {
            found.is_near |= i128::from(self.is_near(&earlier.read()?));
        }

        let same = stored.iter().filter(|earlier| earlier.question == self.question);
        let Some(last) = same.max_by_key(|earlier| earlier.number) else {
            return Ok((found, None));
        };
        let answer = i128::from(push(SEED, &last.entry) as u32);
        let (now, before) = (&self.sketches, last.read()?);
        let output = Output::read(last.path.parent().unwrap_or(folder), &last.entry)?;
        found.found = 1;
        found.patients = self.patients.into();
        found.answer = [answer, answer * answer];
        found.changed = now.selected.difference(&before.selected) as i128;
        found.is_other_version = (now.version != before.version).into();
        found.is_reworded = (now.wording != before.wording).into();
        // The noise is fresh whenever anybody changes, so a new answer does not prove that a
        // withdrawn patient was selected.
        found.key = both(now.version, answer as u64).into();
        found.length = output.as_ref().map_or(0, |output| output.to_bytes().len() as i128);
        Ok((found, output))
    }

    /// Stores it as that of the latest answer, which has this entry.
    pub(crate) fn write(
        &self,
        folder: &Path,
        others: &[PathBuf],
        entry: &str,
    ) -> Result<(), JobError> {
        let stored = Stored::list(folder, others)?;
        let last = stored.iter().max_by_key(|earlier| earlier.number);
        // Each part of an answer is recorded on its own.
        let is_own = |last: &&Stored| last.entry == entry && last.question == self.question;
        let next = last.map_or(1, |last| last.number + 1);
        let number = last.filter(is_own).map_or(next, |last| last.number);

        let (mut sketches, mut ending) = (self.sketches.clone(), EXACT);
        if self.rules.is_noisy() {
            (sketches.columns, ending) = (Vec::new(), NOISY);
        }
        let bytes = borsh::to_vec(&sketches).expect("sketches can be written to memory");
        let name = format!("{entry}.{}.{number}.{ending}", self.question);
        write_file(&folder.join(name), &[FORMAT, &bytes].concat())
    }

    /// The cells that the history hides would then be those of these few patients. All records
    /// count, so the finding does not tell whom the query selects.
    fn is_near(&self, earlier: &Sketches) -> bool {
        self.sketches.columns.iter().any(|(name, sketch)| {
            let mut same = earlier.columns.iter().filter(|(other, _)| other == name);
            same.any(|(_, other)| {
                (1..self.rules.fewest).contains(&(sketch.difference(other) as u64))
            })
        })
    }
}

impl Sketches {
    /// Returns the number of the selected patients.
    fn add_selected(
        &mut self,
        query: &Query,
        tables: &[TableColumns],
        key: &Prf,
    ) -> Result<u64, JobError> {
        // A basis is compared with no figure, so it can have a faster hash than they have.
        let secret = ShareKey::new(key);
        let selection =
            Selection::with_fingerprints(&query.question, tables, key, |id| secret.hash(id))?;
        let mut records = vec![0_u64; selection.records.len()];
        for (name, column) in &Seen::new(tables, &query.question.from)?.table.columns {
            // A sum does not depend on the order of the columns.
            let name = push(SEED, name);
            let values = column.labels.iter().map(|label| push(name, &cell::identity(label)));
            let values = Vec::from_iter(values);
            for (record, label) in records.iter_mut().zip(selection.labels(column)) {
                *record = record.wrapping_add(values[label]);
            }
        }
        for ((patient, _), record) in selection.records.iter().zip(records) {
            self.selected.add_record(selection.fingerprints[*patient as usize], record);
        }
        Ok(selection.by_patient().count() as u64)
    }
}

impl Recollection {
    pub(crate) const NUMBERS: usize = 11;

    pub(crate) fn to_numbers(mut self) -> Vec<i128> {
        self.slots().map(|slot| *slot).to_vec()
    }

    pub(crate) fn from_numbers(sum: &[i128]) -> Recollection {
        let mut found = Recollection::default();
        found.slots().into_iter().zip(sum).for_each(|(slot, number)| *slot = *number);
        found
    }

    fn slots(&mut self) -> [&mut i128; Self::NUMBERS] {
        let [answer, square] = &mut self.answer;
        [
            &mut self.found,
            answer,
            square,
            &mut self.patients,
            &mut self.changed,
            &mut self.is_other_version,
            &mut self.is_reworded,
            &mut self.key,
            &mut self.length,
            &mut self.is_near,
            &mut self.is_lost,
        ]
    }

    /// Whether so many hospitals give the stored answer again.
    pub(crate) fn repeats(&self, query: &Query, rules: Rules, hospitals: usize) -> bool {
        // Numbers are all equal exactly if their variance is 0.
        let ([sum, squares], hospitals) = (self.answer, hospitals as i128);
        let is_same =
            self.found == hospitals && sum.wrapping_pow(2) == squares.wrapping_mul(hospitals);
        // The same data give the same figures, so the answer can have its new title.
        if self.is_reworded != 0 && self.is_other_version == 0 {
            return false;
        }
        let seed = Seed::new([self.key as u64; 2], &Meaning::whole(query));
        let fewest =
            (self.patients as u64 / ONE_IN).clamp(rules.fewest, MOST_MINIMUMS * rules.fewest);
        // A sketch counts no further than its buckets.
        let rules = Rules { fewest: fewest.min(BUCKETS as u64 / 2), ..rules };
        is_same && self.length > 0 && seed.patients(self.changed as u32 as u64, rules).is_none()
    }

    pub(crate) fn has_doubts(&self) -> bool {
        self.is_lost != 0 || self.is_near != 0
    }

    /// Raises the doubts about a new answer.
    pub(crate) fn raise(&self, review: &mut Review) -> Result<(), JobError> {
        review.raise(Doubt::Lost, self.is_lost != 0)?;
        review.raise(Doubt::Changed, self.is_near != 0)
    }
}

impl Told {
    /// What the record has of an earlier answer with this basis.
    pub(crate) fn recall(&self, basis: &Basis) -> Result<(Recollection, Option<Output>), JobError> {
        basis.recall((&self.folder, &self.others), "")
    }
}

impl Stored {
    fn list(folder: &Path, others: &[PathBuf]) -> Result<Vec<Stored>, JobError> {
        Ok(files(folder, others)?.into_iter().filter_map(Stored::named).collect())
    }

    fn named(path: PathBuf) -> Option<Stored> {
        let parts = Vec::from_iter(path.file_name()?.to_str()?.split('.'));
        let [entry, question, number, ending @ (NOISY | EXACT)] = parts[..] else { return None };
        let (entry, question) = (entry.to_owned(), question.to_owned());
        Some(Stored {
            entry,
            question,
            number: number.parse().ok()?,
            is_exact: ending == EXACT,
            path,
        })
    }

    fn read(&self) -> Result<Sketches, JobError> {
        let bytes = std::fs::read(&self.path).map_err(|error| file_error(&self.path, error))?;
        let sketches = bytes.strip_prefix(FORMAT).and_then(|rest| borsh::from_slice(rest).ok());
        sketches.ok_or_else(|| {
            fail(&self.path, phrase!("damaged, or of another version", "已损坏，或由其他版本写入"))
        })
    }
}
