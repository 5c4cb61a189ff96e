//! Compares two deliveries as their recipient can: by pseudonym, from the released files alone.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;

use medveil_deid_core::cell::same_header;
use medveil_deid_core::receipt::{FileReceipt, Receipt};
use sha2::{Digest as _, Sha256};

use super::pseudonyms::Pseudonyms;
use crate::error::{CustodianError, file_fault};
use crate::layout::Layout;

/// The patients of a delivery by their pseudonyms. Records without one are under the empty name.
#[derive(Default)]
pub(super) struct Contents(BTreeMap<String, Patient>);

/// Hashes of a patient's records.
#[derive(Default)]
struct Patient {
    /// The sum over all records, which does not depend on their order.
    sum: u64,
    /// The different combinations of quasi-identifiers, sorted.
    labels: Vec<u64>,
    /// Each record without its quasi-identifiers, sorted. It is filled only under noise.
    records: Vec<u64>,
}

/// Pairs of a pseudonym and a label that an earlier delivery had and the latest lacks, as hashes.
#[derive(Default)]
pub(super) struct FormerLabels(BTreeSet<(u64, u64)>);

/// The differences between two deliveries.
#[derive(Default)]
pub(super) struct Comparison {
    pub(super) added: BTreeSet<String>,
    pub(super) changed: BTreeSet<String>,
    pub(super) withdrawn: BTreeSet<String>,
    /// Whether a patient who stays has lost a record. Its successor has new noise.
    pub(super) has_lost_records: bool,
    pub(super) former: FormerLabels,
    patients: u64,
    /// The groups of patients with equal labels in the later delivery.
    groups: u64,
    /// How many more groups there are if former labels count too.
    further_groups: u64,
}

impl Contents {
    /// Reads the files of a receipt; `None` if one of them is missing or damaged.
    pub(super) fn read(folder: &Path, mut finder: Pseudonyms<'_>, has_noise: bool) -> Option<Self> {
        let (mut contents, receipt) = (Self::default(), read_receipt(folder)?);
        for file in &finder.parents_first(&receipt.files) {
            // No patient can be found in a file without records, such as a table in parts.
            let Some(layout) = Layout::of_source(&file.format) else { continue };
            if let Err(fault) = contents.add(folder, file, layout, &mut finder, has_noise) {
                tracing::warn!(file = file.path, fault, "cannot compare a delivery");
                return None;
            }
        }
        for patient in contents.0.values_mut() {
            patient.records.sort_unstable();
        }
        Some(contents)
    }

    pub(super) fn pseudonyms(&self) -> impl Iterator<Item = &String> {
        self.0.keys().filter(|pseudonym| !pseudonym.is_empty())
    }

    /// The pseudonyms that another delivery lacks.
    pub(super) fn without(&self, other: &Self) -> BTreeSet<String> {
        self.pseudonyms().filter(|pseudonym| !other.0.contains_key(*pseudonym)).cloned().collect()
    }

    fn add(
        &mut self,
        folder: &Path,
        file: &FileReceipt,
        layout: Layout,
        finder: &mut Pseudonyms<'_>,
        has_noise: bool,
    ) -> Result<(), String> {
        let (access, layout) = (layout.access(), layout.released());
        let index = access.index(layout, &folder.join(&file.path))?;
        let columns = file.patients.as_ref().filter(|columns| columns.linkable);
        let pseudonyms = finder.in_file(file, layout, |column| index.patients(column))?;
        let quasi = columns.map_or(&[][..], |columns| &columns.quasi_identifiers);
        let names = index.header().and_then(|header| access.names(layout, header));
        let is_quasi: Vec<bool> = (names.iter().flatten())
            .map(|name| quasi.iter().any(|column| same_header(column, name)))
            .collect();
        let name = file.path.as_bytes();
        let mut pseudonyms = pseudonyms.into_iter();
        index.each(&mut |_, record| {
            let patient =
                self.0.entry(pseudonyms.next().flatten().unwrap_or_default()).or_default();
            let whole = hash([name, record]);
            patient.sum = patient.sum.wrapping_add(whole);
            let cells = (!quasi.is_empty()).then(|| access.cells(layout, record)).flatten();
            let part = |cells: &[Option<String>], wanted: bool| {
                let cells = cells.iter().zip(&is_quasi).filter(|(_, quasi)| **quasi == wanted);
                let cells = cells.map(|(cell, _)| cell.as_deref().unwrap_or_default().as_bytes());
                hash(std::iter::once(name).chain(cells))
            };
            if let Some(label) = cells.as_deref().map(|cells| part(cells, true))
                && let Err(place) = patient.labels.binary_search(&label)
            {
                patient.labels.insert(place, label);
            }
            if has_noise {
                patient.records.push(cells.as_deref().map_or(whole, |cells| part(cells, false)));
            }
        })
    }
}

impl FormerLabels {
    pub(super) fn read(path: &Path) -> Option<Self> {
        borsh::from_slice(&std::fs::read(path).ok()?).ok().map(Self)
    }

    pub(super) fn write(&self, path: &Path) -> Result<(), CustodianError> {
        let bytes = borsh::to_vec(&self.0).expect("writing into memory does not fail");
        crate::durable::write(path, &path.with_extension("partial"), &bytes)
            .map_err(file_fault(path))
    }
}

impl Comparison {
    pub(super) fn new(old: &Contents, new: &Contents, former: FormerLabels) -> Self {
        let mut found =
            Self { added: new.without(old), withdrawn: old.without(new), ..Self::default() };
        let mut groups = BTreeMap::<&[u64], BTreeSet<BTreeSet<u64>>>::new();
        let newcomer = Patient::default();
        for (pseudonym, patient) in &new.0 {
            let before = old.0.get(pseudonym).unwrap_or(&newcomer);
            found.has_lost_records |=
                before.records.iter().any(|record| patient.records.binary_search(record).is_err());
            if pseudonym.is_empty() {
                continue;
            }
            if before.sum != patient.sum && !found.added.contains(pseudonym) {
                found.changed.insert(pseudonym.clone());
            }
            let id = hash([pseudonym.as_bytes()]);
            let earlier = former.0.range((id, 0)..=(id, u64::MAX)).map(|(_, label)| *label);
            let lost: BTreeSet<u64> = (earlier.chain(before.labels.iter().copied()))
                .filter(|label| patient.labels.binary_search(label).is_err())
                .collect();
            found.former.0.extend(lost.iter().map(|label| (id, *label)));
            groups.entry(&patient.labels).or_default().insert(lost);
            found.patients += 1;
        }
        found.groups = groups.len() as u64;
        found.further_groups = groups.values().map(|histories| distinct(histories) - 1).sum();
        found
    }

    /// The result if a delivery cannot be read. Its noise counts as new.
    pub(super) fn unknown() -> Self {
        Self { has_lost_records: true, ..Self::default() }
    }

    /// The risk of all deliveries together, if the later one alone has `own_ppm`.
    ///
    /// A recipient learns more only from labels that have changed: `40-59` and then `50-69` mean
    /// `50-59`. A best guess finds one patient of each group, so every further group adds one.
    /// Patients who left do not count, since the recipient had them before.
    pub(super) fn risk_ppm(&self, own_ppm: u32) -> u32 {
        let share = |groups: u64| (groups * 1_000_000).div_ceil(self.patients.max(1));
        let together = share(self.groups).min(own_ppm.into()) + share(self.further_groups);
        own_ppm.max(together.min(1_000_000) as u32)
    }
}

/// The number of histories that tell patients apart. One that is part of another does not: it fits
/// everybody whom the longer one fits.
fn distinct(histories: &BTreeSet<BTreeSet<u64>>) -> u64 {
    // Comparing all pairs must not take quadratic time. Counting them all errs on the safe side.
    if histories.len() > 256 {
        return histories.len() as u64;
    }
    let is_part = |one: &BTreeSet<u64>| {
        histories.iter().any(|other| other.len() > one.len() && one.is_subset(other))
    };
    histories.iter().filter(|history| !is_part(history)).count() as u64
}

/// Passes the name of each released file to `take`, with the pseudonym of each of its records.
/// Returns `None` if a file is missing or damaged.
pub(super) fn each_file(
    folder: &Path,
    mut finder: Pseudonyms<'_>,
    mut take: impl FnMut(&str, Vec<Option<String>>),
) -> Option<()> {
    let receipt = read_receipt(folder)?;
    for file in &finder.parents_first(&receipt.files) {
        let Some(layout) = Layout::of_source(&file.format) else { continue };
        let index = layout.access().index(layout.released(), &folder.join(&file.path)).ok()?;
        let pseudonyms = finder.in_file(file, layout.released(), |column| index.patients(column));
        take(&file.path, pseudonyms.ok()?);
    }
    Some(())
}

/// The receipt in a folder, if all its files are inside that folder.
pub(crate) fn read_receipt(folder: &Path) -> Option<Receipt> {
    let text = std::fs::read_to_string(folder.join("receipt.json")).ok()?;
    let is_inside = |file: &FileReceipt| {
        let mut parts = Path::new(&file.path).components();
        !file.path.is_empty() && parts.all(|part| matches!(part, std::path::Component::Normal(_)))
    };
    Receipt::parse(&text).ok().filter(|receipt| receipt.files.iter().all(is_inside))
}

fn hash<'a>(parts: impl IntoIterator<Item = &'a [u8]>) -> u64 {
    let mut hasher = Sha256::new();
    for part in parts {
        hasher.update((part.len() as u64).to_le_bytes());
        hasher.update(part);
    }
    hasher.finalize().iter().take(8).fold(0, |sum, byte| sum << 8 | u64::from(*byte))
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Patients 0, 1, .. with one label each.
    fn labelled(labels: &[u64]) -> Contents {
        let patient = |label: &u64| Patient { labels: vec![*label], ..Patient::default() };
        Contents(
            (0..).map(|number: u8| number.to_string()).zip(labels.iter().map(patient)).collect(),
        )
    }

    #[test]
    fn labels_that_cut_across_earlier_ones_raise_the_risk_and_departures_do_not() {
        let first = labelled(&[1, 1, 1, 1, 2, 2, 2, 2]);
        let risk = |later: &[u64]| {
            Comparison::new(&first, &labelled(later), FormerLabels::default()).risk_ppm(250_000)
        };
        assert_eq!(risk(&[1, 1, 1, 1, 2, 2, 2, 2, 2]), 250_000);
        assert_eq!(risk(&[1, 1, 1, 1, 2, 2, 2]), 250_000);
        assert_eq!(risk(&[3, 3, 4, 4, 3, 3, 4, 4]), 500_000);
    }

    #[test]
    fn a_label_counts_long_after_its_delivery() {
        let (first, later) = (labelled(&[1, 1, 2, 2]), labelled(&[3, 3, 3, 3]));
        let former = Comparison::new(&first, &later, FormerLabels::default()).former;
        assert_eq!(Comparison::new(&later, &later, former).risk_ppm(250_000), 500_000);
    }
}
