//! The table of identifiers and pseudonyms for the honest broker.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use zeroize::Zeroizing;

use super::PatientIndex;
use crate::cell::is_missing;
use crate::csv::dialect::Dialect;
use crate::csv::write::write_field;

/// Collects the pseudonyms that a run gives to patients.
pub struct Crosswalk {
    path: Option<PathBuf>,
    pseudonyms: Mutex<Pseudonyms>,
    text: Mutex<Zeroizing<Vec<u8>>>,
}

/// Pairs of a canonical id and a pseudonym, in one buffer. A plan with several rules may give a
/// patient several.
#[derive(Default)]
struct Pseudonyms {
    text: String,
    pairs: Vec<PairPlace>,
    /// So many pairs are sorted and distinct.
    sorted: usize,
}

/// The start of a pair in the buffer, and the lengths of its parts.
type PairPlace = (usize, u32, u32);

impl Crosswalk {
    /// The first line of its file.
    pub const HEADER: &str = "identifier,issuer,type,format,patient,pseudonym\n";

    /// An empty crosswalk that is to be saved at `path`. Without one, the caller takes it.
    pub fn new(path: Option<PathBuf>) -> Crosswalk {
        Crosswalk { path, pseudonyms: Mutex::default(), text: Mutex::default() }
    }

    /// Its file.
    pub fn path(&self) -> Option<&Path> {
        self.path.as_deref()
    }

    /// Forgets the pseudonyms of an abandoned attempt.
    pub fn clear(&self) {
        *self.pseudonyms.lock().unwrap_or_else(PoisonError::into_inner) = Pseudonyms::default();
    }

    pub(crate) fn add(&self, patient: &str, pseudonym: &str) {
        self.pseudonyms.lock().unwrap_or_else(PoisonError::into_inner).add([patient, pseudonym]);
    }

    /// Lists every identifier of the index, once all records are written.
    pub fn complete(&self, index: &PatientIndex) {
        let mut pseudonyms = self.pseudonyms.lock().unwrap_or_else(PoisonError::into_inner);
        pseudonyms.sort();
        let indexed: BTreeSet<&str> = index.entries.iter().map(|entry| &*entry.patient).collect();
        let rows = index.entries.iter().map(|entry| {
            let id = &entry.id;
            [&*id.value, &*id.issuer, &*id.scheme, id.origin.name(), &*entry.patient]
        });
        let others = pseudonyms.patients().filter(|id| !indexed.contains(id) && !is_missing(id));
        let mut text = Vec::from(Crosswalk::HEADER);
        for row in rows.chain(others.map(|id| [id, "", "", "", id])) {
            for pseudonym in pseudonyms.of(row[4]) {
                row.iter().for_each(|field| write(field, b',', &mut text));
                write(pseudonym, b'\n', &mut text);
            }
        }
        **self.text.lock().unwrap_or_else(PoisonError::into_inner) = text;
    }

    /// Takes out the [completed](Crosswalk::complete) CSV.
    pub fn take(&self) -> Zeroizing<Vec<u8>> {
        std::mem::take(&mut *self.text.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

impl Pseudonyms {
    fn add(&mut self, new: [&str; 2]) {
        const UNSORTED: usize = 1 << 10;
        let sorted = &self.pairs[..self.sorted];
        let repeats = self.pairs.last().is_some_and(|place| pair(&self.text, *place) == new);
        if repeats || sorted.binary_search_by(|place| pair(&self.text, *place).cmp(&new)).is_ok() {
            return;
        }
        self.pairs.push((self.text.len(), new[0].len() as u32, new[1].len() as u32));
        self.text.extend(new);
        if self.pairs.len() > self.sorted + self.sorted / 16 + UNSORTED {
            self.sort();
        }
    }

    fn sort(&mut self) {
        let text = &self.text;
        self.pairs.sort_by_key(|place| pair(text, *place));
        self.pairs.dedup_by_key(|place| pair(text, *place));
        self.sorted = self.pairs.len();
    }

    /// The canonical ids in order, once the pairs are sorted.
    fn patients(&self) -> impl Iterator<Item = &str> {
        let patient = move |place: &PairPlace| pair(&self.text, *place)[0];
        self.pairs.chunk_by(move |a, b| patient(a) == patient(b)).map(move |own| patient(&own[0]))
    }

    /// A patient's pseudonyms in order, or else an empty one.
    fn of(&self, patient: &str) -> Vec<&str> {
        let first = self.pairs.partition_point(|place| pair(&self.text, *place)[0] < patient);
        let pairs = self.pairs[first..].iter().map(|place| pair(&self.text, *place));
        let own: Vec<&str> = pairs.take_while(|it| it[0] == patient).map(|it| it[1]).collect();
        if own.is_empty() { vec![""] } else { own }
    }
}

fn pair(text: &str, (start, patient, pseudonym): PairPlace) -> [&str; 2] {
    let (patient, rest) = text[start..].split_at(patient as usize);
    [patient, &rest[..pseudonym as usize]]
}

/// A spreadsheet must not run a field as a formula, so such a field gets an apostrophe.
fn write(field: &str, end: u8, out: &mut Vec<u8>) {
    let is_formula = field.starts_with(['=', '+', '-', '@', '\'']) && field.parse::<i64>().is_err();
    let field = [if is_formula { "'" } else { "" }, field].concat();
    write_field(&field, &Dialect::plain(b',', true), false, out);
    out.push(end);
}
