//! Ethnic groups have no hierarchy, so a rare one could only be hidden. "Other than Han" is true
//! of all minorities, and keeps them apart from the majority.

use std::collections::BTreeMap;

use medveil_deid_core::cell::is_missing;
use medveil_deid_core::kind::Kind;

use crate::local::RecodingSettings;
use crate::local::observe::ObservedColumn;

/// The group that the others are set against. `None` for codes, among which words have no place.
pub(in crate::local) fn majority(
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

/// The wider category of a value; `None` if it may be the majority in another spelling.
pub(in crate::local) fn category(value: &str, majority: &str) -> Option<String> {
    let [own, other] = [value, majority].map(|text| text.trim().to_lowercase());
    let is_chinese = majority.contains(|c| ('\u{4e00}'..='\u{9fff}').contains(&c));
    match is_chinese {
        _ if own.contains(&other) || other.contains(&own) => None,
        true => Some(format!("{majority}{CHINESE_SUFFIX}")),
        false => Some(format!("{ENGLISH_PREFIX}{majority}")),
    }
}

pub(in crate::local) fn covers(label: &str, value: &str) -> bool {
    excluded_by(label).is_some_and(|majority| category(value, majority).is_some())
}

fn excluded_by(label: &str) -> Option<&str> {
    label.strip_prefix(ENGLISH_PREFIX).or_else(|| label.strip_suffix(CHINESE_SUFFIX))
}

const ENGLISH_PREFIX: &str = "other than ";
const CHINESE_SUFFIX: &str = "以外";
