//! Notices an export that spells the categories of a frozen trait differently.
//!
//! Earlier patients keep `F`, so newcomers with `Female` would give the recipient two names for one
//! sex. Only the source knows which values mean the same, so they are never mapped.

use std::collections::{BTreeMap, BTreeSet};
use std::fmt;

use borsh::{BorshDeserialize, BorshSerialize};

use super::LabelColumn;

/// The categories that a study's exports have had.
#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
pub struct Spellings {
    columns: Vec<LabelColumn>,
    /// By column and value.
    categories: Vec<BTreeMap<String, KnownCategory>>,
}

#[derive(Clone, Default, BorshSerialize, BorshDeserialize)]
struct KnownCategory {
    /// The most patients that it has had in one export.
    patients: u64,
    /// A few of them, whose later values show a new spelling.
    witnesses: Vec<u64>,
}

/// A column of categories in one export.
#[derive(BorshSerialize, BorshDeserialize)]
pub struct CategoryColumn {
    pub(crate) column: LabelColumn,
    pub(crate) name: String,
    /// Whether a new site may bring quite other values, as it does for places.
    pub(crate) is_local: bool,
    /// The sorted patients of each value.
    pub(crate) values: BTreeMap<String, Vec<u64>>,
}

/// The names of the columns whose categories differ from those of earlier exports.
#[derive(Default)]
pub struct CategoryChanges {
    pub respelt: BTreeSet<String>,
    /// A new value has come while an established one is absent, which may be chance.
    pub doubtful: BTreeSet<String>,
}

impl Spellings {
    /// Adds the categories of an export, and compares them with the earlier ones.
    pub fn add(&mut self, export: &[CategoryColumn]) -> CategoryChanges {
        let columns = Vec::from_iter(export.iter().map(|own| own.column.clone()));
        let positions = LabelColumn::locate(&mut self.columns, &columns);
        self.categories.resize_with(self.columns.len(), BTreeMap::new);
        let mut changes = CategoryChanges::default();
        for (column, at) in export.iter().zip(positions) {
            let known = &mut self.categories[at as usize];
            if column.is_respelt(known) {
                changes.respelt.insert(column.name.clone());
            } else if column.most_unseen(known) > 0 && column.vanished(known).next().is_some() {
                changes.doubtful.insert(column.name.clone());
            }
            for (value, patients) in column.values.iter().filter(|(_, own)| !own.is_empty()) {
                let category = known.entry(value.clone()).or_default();
                if patients.len() as u64 >= category.patients.min(WITNESSES as u64) {
                    category.witnesses = patients.iter().copied().take(WITNESSES).collect();
                }
                category.patients = category.patients.max(patients.len() as u64);
            }
        }
        changes
    }
}

impl CategoryColumn {
    /// Whether an established category has vanished, and another value has taken its place.
    fn is_respelt(&self, known: &BTreeMap<String, KnownCategory>) -> bool {
        let mut new = Vec::from_iter(&self.values);
        new.retain(|(value, _)| known.get(*value).is_none_or(|old| old.patients < FEWEST as u64));
        let new_names = BTreeSet::from_iter(new.iter().map(|(value, _)| plain(value)));
        let patients: usize = self.values.values().map(Vec::len).sum();
        let has_common_new =
            new.iter().any(|(_, own)| own.len() >= FEWEST.max(patients / COMMON as usize));
        let may_be_replaced = has_common_new && known.len() > 1 && !self.is_local;

        let earlier: u64 = known.values().map(|old| old.patients).sum();
        let has_unseen = self.most_unseen(known) >= FEWEST && known.len() > 1;
        self.vanished(known).any(|(value, old)| {
            // If three patients are expected, chance gives none in one export of twenty.
            let is_missed = old.patients * patients as u64 >= FEWEST as u64 * earlier;
            let name = plain(value);
            may_be_replaced && old.patients * COMMON >= earlier
                || has_unseen && is_missed
                || new_names.contains(&name)
                || !self.is_local && new_names.iter().any(|new| is_abbreviated(&name, new))
                || new.iter().any(|(_, own)| old.has_moved_to(own))
        })
    }

    /// The established categories that this export lacks.
    fn vanished<'k>(
        &self,
        known: &'k BTreeMap<String, KnownCategory>,
    ) -> impl Iterator<Item = (&'k String, &'k KnownCategory)> {
        known.iter().filter(|(value, old)| {
            old.patients >= FEWEST as u64 && !self.values.contains_key(value.as_str())
        })
    }

    /// The patients of the most common value that no earlier export has had, except for places.
    fn most_unseen(&self, known: &BTreeMap<String, KnownCategory>) -> usize {
        let unseen =
            self.values.iter().filter(|(value, _)| !self.is_local && !known.contains_key(*value));
        unseen.map(|(_, patients)| patients.len()).max().unwrap_or(0)
    }
}

/// Shows no values, because they are patient data.
impl fmt::Debug for CategoryColumn {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CategoryColumn").finish_non_exhaustive()
    }
}

impl KnownCategory {
    fn has_moved_to(&self, patients: &[u64]) -> bool {
        self.witnesses.iter().filter(|own| patients.binary_search(own).is_ok()).count() >= FEWEST
    }
}

/// A value without its case and separators. A number also loses the zeros that spreadsheets change.
fn plain(value: &str) -> String {
    match value.trim().parse::<f64>() {
        Ok(number) => number.to_string(),
        Err(_) => value.to_lowercase().replace([' ', '_', '.'], ""),
    }
}

/// Whether one is the initial of the other, as in `F` and `Female`, or 汉 and 汉族.
fn is_abbreviated(a: &str, b: &str) -> bool {
    let (short, long) = if a.len() < b.len() { (a, b) } else { (b, a) };
    // Three bytes tell a word from a code such as the blood group `AB`.
    short.chars().count() == 1
        && long.len() >= 3
        && long.starts_with(short)
        && long.chars().all(char::is_alphabetic)
}

/// Fewer patients with a value may be typing errors or corrections.
const FEWEST: usize = 3;

/// A value is common if one in so many patients has it.
const COMMON: u64 = 4;

const WITNESSES: usize = 16;
