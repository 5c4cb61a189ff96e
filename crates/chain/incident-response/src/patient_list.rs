//! The affected patients of one hospital, as CSV.

use std::collections::{BTreeMap, BTreeSet};

use medveil_ledger::{AccountId, ReleaseId};

/// Patients by hospital id, with their handles and releases. It has no `Debug`, as ids identify.
#[derive(Default)]
pub struct PatientList(BTreeMap<String, (Option<AccountId>, BTreeSet<ReleaseId>)>);

impl PatientList {
    /// Adds the patients of one version of a release.
    pub fn add(&mut self, release: ReleaseId, patients: BTreeMap<String, Option<AccountId>>) {
        for (patient, handle) in patients {
            self.0.entry(patient).or_insert((handle, BTreeSet::new())).1.insert(release);
        }
    }

    /// Adds a patient whose referral was opened.
    pub fn add_referred(&mut self, patient: String, handle: AccountId) {
        self.0.entry(patient).or_default().0 = Some(handle);
    }

    pub fn count(&self) -> usize {
        self.0.len()
    }

    pub fn to_csv(&self) -> String {
        let mut table = "patient,handle,releases\n".to_owned();
        for (patient, (handle, releases)) in &self.0 {
            let handle = handle.map(|handle| handle.to_string()).unwrap_or_default();
            let releases: Vec<String> = releases.iter().map(ToString::to_string).collect();
            table += &format!("{},{handle},{}\n", cell(patient), releases.join(" "));
        }
        table
    }
}

/// A text as a cell of CSV that no spreadsheet takes for a formula.
fn cell(text: &str) -> String {
    let guard = if text.starts_with(['=', '+', '-', '@', '\t', '\r']) { "'" } else { "" };
    format!("\"{guard}{}\"", text.replace('"', "\"\""))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_id_stays_text_in_a_spreadsheet() {
        assert_eq!((cell("=1+1"), cell("a\",b")), ("\"'=1+1\"".into(), "\"a\"\",b\"".into()));
    }
}
