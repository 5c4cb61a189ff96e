//! Keeps quasi-identifiers apart in criteria.
//!
//! Criteria run before recoding, so they see quasi-identifiers that the recipient will not. With
//! `on_insulin OR (born = 1950 AND district = 'X')`, the one patient without insulin would be known
//! by birth and district. So an expression that reads a quasi-identifier reads nothing else.
//!
//! The analysis is lexical and errs towards refusal: naming a table reads all its declared columns.

use std::collections::{BTreeMap, BTreeSet};

use medveil_cohort::AnalysisSet;

/// What a column tells. All but `Plain` are quasi-identifiers that the plan may recode.
#[derive(Clone, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Attribute {
    Plain,
    Diagnoses,
    Procedures,
    Other(String),
}

pub(super) type Reads = BTreeSet<Attribute>;

/// Words by which a subquery could count or number rows, which the recipient can do too.
const COUNTING: [&str; 6] = ["group", "having", "limit", "rowid", "oid", "_rowid_"];

/// Returns the name of the first expression that combines a quasi-identifier with something else.
pub(super) fn check<'a>(
    set: &'a AnalysisSet,
    tables: &BTreeMap<&str, Reads>,
    mut scalars: BTreeMap<&'a str, Reads>,
) -> Result<(), &'a str> {
    let index_date = set.index_date.iter().map(|sql| ("index_date", sql));
    let variables = (set.variables.iter())
        .map(|variable| (&*variable.name, variable.sql.as_ref().unwrap_or(&variable.name)));
    for (name, sql) in index_date.chain(variables) {
        let found = reads(sql, tables, &scalars).ok_or(name)?;
        scalars.entry(name).or_default().extend(found);
    }
    let mut criteria = set.include.iter();
    let combined = criteria.find(|criterion| reads(&criterion.sql, tables, &scalars).is_none());
    combined.map_or(Ok(()), |criterion| Err(&criterion.name))
}

/// What an expression reads; `None` if that is not allowed.
fn reads(
    sql: &str,
    tables: &BTreeMap<&str, Reads>,
    scalars: &BTreeMap<&str, Reads>,
) -> Option<Reads> {
    let words = words(sql);
    let named = tables.iter().chain(scalars).filter(|(name, _)| uses(&words, name) > 0);
    let found: Reads = named.flat_map(|(_, reads)| reads).cloned().collect();
    if found.iter().all(|attribute| *attribute == Attribute::Plain) {
        return Some(found);
    }
    let table_uses: usize = tables.keys().map(|name| uses(&words, name)).sum();
    let is_simple = table_uses == 0 || table_uses == 1 && is_existence_test(&words);
    (found.len() == 1 && is_simple).then_some(found)
}

/// Whether it is `[NOT] EXISTS (SELECT 1 FROM ...)`, with no further subquery.
fn is_existence_test(words: &[String]) -> bool {
    let text = words.join(" ");
    let test = text.trim_start_matches("not ");
    ["exists select 1 from ", "exists select from "].iter().any(|start| test.starts_with(start))
        && uses(words, "select") == 1
        && COUNTING.iter().all(|word| uses(words, word) == 0)
}

/// Splits as SQLite does between names, but also inside quotes.
fn words(text: &str) -> Vec<String> {
    let is_separator = |c: char| c.is_ascii() && !c.is_ascii_alphanumeric() && c != '_';
    text.split(is_separator).filter(|word| !word.is_empty()).map(str::to_ascii_lowercase).collect()
}

/// How often a name may occur. One that is all punctuation may be anywhere.
fn uses(sql: &[String], name: &str) -> usize {
    let name = words(name);
    if name.is_empty() {
        return 2;
    }
    sql.windows(name.len()).filter(|window| *window == name).count()
}
