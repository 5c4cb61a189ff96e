//! Finds columns that repeat a part of the name in the same row, such as a surname under an unknown
//! header. As free text they would only be cleaned, and names that are also words would stay.

use std::collections::BTreeSet;

use medveil_identifiers::kind::Kind;
use medveil_identifiers::name::is_eastern;
use medveil_schema::evidence::Clue;
use medveil_schema::{ValueType, text};

use crate::draft::{Draft, Field, Origin, Verdict};
use crate::profile::ColumnProfile;

/// Fewer different values may be titles or placeholders.
const FEWEST_NAMES: usize = 8;
/// The percentage of rows that must agree. Names change, and are mistyped.
const AGREEMENT: usize = 80;

pub(super) fn revise(profiles: &[ColumnProfile], verdicts: &mut [Verdict]) {
    let is_name = |at: &usize| verdicts[*at].column.kind == Some(Kind::PersonName);
    let names: Vec<usize> = (0..verdicts.len()).filter(is_name).collect();
    for (profile, verdict) in profiles.iter().zip(verdicts) {
        if matches!(verdict.column.kind, None | Some(Kind::FreeText))
            && names.iter().any(|at| repeats(profile, &profiles[*at]))
        {
            verdict.revise(ValueType::Text, Some(Kind::PersonName), &[Clue::Derived]);
        }
    }
}

/// Finds the columns whose values are names in another column, such as the logins of staff. As
/// study content they would stop a confirmed release.
pub(crate) fn adopt_shared_names(tables: &mut [Draft]) {
    let is_named = |field: &&Field| {
        field.verdict.column.kind == Some(Kind::PersonName)
            && (field.origin != Origin::Inferred
                || field.verdict.grounds.clues.contains(&Clue::Header))
    };
    let named = tables.iter().flat_map(|draft| &draft.fields).filter(is_named);
    let names: BTreeSet<u64> =
        named.flat_map(|it| it.values.sample.entries.keys().copied()).collect();
    for field in tables.iter_mut().flat_map(|draft| &mut draft.fields) {
        if field.origin == Origin::Inferred
            && matches!(field.verdict.column.kind, None | Some(Kind::FreeText | Kind::Measure))
            && field.values.sample.entries.keys().all(|hash| names.contains(hash))
            && field.glimpse.percent(|value| !text::is_plain(value)) >= 80
        {
            field.verdict.revise(ValueType::Text, Some(Kind::PersonName), &[Clue::Derived]);
        }
    }
}

fn repeats(column: &ColumnProfile, names: &ColumnProfile) -> bool {
    let rows = column.cells.iter().zip(&names.cells);
    let filled = rows.filter(|(cell, name)| !cell.is_empty() && !name.is_empty());
    let agreeing = filled.clone().filter(|(cell, name)| is_part(cell, name));
    let parts: Vec<_> = agreeing.map(|(cell, _)| cell).collect();
    parts.len() * 100 >= filled.count() * AGREEMENT
        && BTreeSet::from_iter(parts).len() >= FEWEST_NAMES
}

fn is_part(cell: &str, name: &str) -> bool {
    if cell.chars().all(is_eastern) {
        return name.contains(cell);
    }
    let is_in_name =
        |word: &str| text::words(name).any(|own| own.to_lowercase() == word.to_lowercase());
    cell.contains(char::is_alphabetic) && text::words(cell).all(is_in_name)
}
