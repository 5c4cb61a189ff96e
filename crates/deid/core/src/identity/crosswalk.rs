//! The table of identifiers and pseudonyms for the honest broker.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::{Mutex, PoisonError};

use zeroize::Zeroizing;

use super::PatientIndex;
use crate::cell::is_missing;
use crate::csv::dialect::Dialect;
use crate::csv::write::write_field;

/// Collects the pseudonyms that a run gives to patients.
pub struct Crosswalk {
    path: PathBuf,
    /// By canonical id. A plan with several rules may give a patient several, in order.
    pseudonyms: Mutex<BTreeMap<Box<str>, Vec<Box<str>>>>,
    text: Mutex<Zeroizing<Vec<u8>>>,
}

impl Crosswalk {
    /// The first line of its file.
    pub const HEADER: &str = "identifier,issuer,type,format,patient,pseudonym\n";

    /// An empty crosswalk that is to be saved at `path`.
    pub fn new(path: PathBuf) -> Crosswalk {
        Crosswalk { path, pseudonyms: Mutex::default(), text: Mutex::default() }
    }

    /// Its file.
    pub fn path(&self) -> &Path {
        &self.path
    }

    /// Forgets the pseudonyms of an abandoned attempt.
    pub fn clear(&self) {
        self.pseudonyms.lock().unwrap_or_else(PoisonError::into_inner).clear();
    }

    pub(super) fn add(&self, patient: &str, pseudonym: &str) {
        let mut all = self.pseudonyms.lock().unwrap_or_else(PoisonError::into_inner);
        let Some(known) = all.get_mut(patient) else {
            all.insert(patient.into(), vec![pseudonym.into()]);
            return;
        };
        if let Err(at) = known.binary_search_by(|other| (**other).cmp(pseudonym)) {
            known.insert(at, pseudonym.into());
        }
    }

    /// Lists every identifier of the index, once all records are written.
    pub fn complete(&self, index: &PatientIndex) {
        let pseudonyms = self.pseudonyms.lock().unwrap_or_else(PoisonError::into_inner);
        let indexed: BTreeSet<&str> = index.entries.iter().map(|entry| &*entry.patient).collect();
        let rows = index.entries.iter().map(|entry| {
            let id = &entry.id;
            [&*id.value, &*id.issuer, &*id.scheme, id.origin.name(), &*entry.patient]
        });
        let others =
            pseudonyms.keys().map(|id| &**id).filter(|id| !indexed.contains(id) && !is_missing(id));
        let (mut text, none) = (Vec::from(Crosswalk::HEADER), vec![Box::from("")]);
        for row in rows.chain(others.map(|id| [id, "", "", "", id])) {
            for pseudonym in pseudonyms.get(row[4]).unwrap_or(&none) {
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

/// A spreadsheet must not run a field as a formula, so such a field gets an apostrophe.
fn write(field: &str, end: u8, out: &mut Vec<u8>) {
    let is_formula = field.starts_with(['=', '+', '-', '@', '\'']) && field.parse::<i64>().is_err();
    let field = [if is_formula { "'" } else { "" }, field].concat();
    write_field(&field, &Dialect::plain(b',', true), false, out);
    out.push(end);
}
