//! Ethnic groups have no hierarchy, so a rare one could only be hidden. "Other than Han" is true
//! of all minorities, and keeps them apart from the majority.

use std::collections::BTreeMap;

use medveil_deid_core::cell::is_missing;
use medveil_deid_core::kind::Kind;
use medveil_treatment::labels::minorities::excluded_by;

use crate::observe::ObservedColumn;
use crate::settings::RecodingSettings;

pub(crate) use medveil_treatment::labels::minorities::category;

/// The group that the others are set against. `None` for codes, among which words have no place.
pub(crate) fn majority(
    columns: &[&ObservedColumn],
    settings: &RecodingSettings<'_>,
) -> Option<String> {
    let is_ethnicity = columns[0].kind() == Some(Kind::Ethnicity);
    if !is_ethnicity || columns.iter().any(|own| own.filler.is_some()) {
        return None;
    }
    let mut counts = BTreeMap::<&str, usize>::new();
    for class in settings.frozen().iter().flat_map(|earlier| &earlier.classes) {
        for label in columns.iter().filter_map(|column| class.label(column.position?)) {
            if let Some(majority) = excluded_by(label) {
                return Some(majority.to_owned());
            }
        }
    }
    for column in columns {
        let mut by_code = vec![0; column.values.len()];
        column.codes.iter().for_each(|code| by_code[*code as usize] += 1);
        for (value, count) in column.values.iter().zip(by_code) {
            *counts.entry(value).or_default() += count;
        }
    }
    counts.retain(|value, count| *count > 0 && !is_missing(value));
    let are_words = counts.keys().all(|value| !value.contains(|c: char| c.is_ascii_digit()));
    let (majority, _) = counts.into_iter().max_by_key(|(_, count)| *count)?;
    (are_words && majority.len() > 2).then(|| majority.to_owned())
}
