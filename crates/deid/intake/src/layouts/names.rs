//! The lasting name of a table: the same in each release, whatever stamp its file has.
//!
//! A year in such a name follows the file, so that no table leaves under the wrong one. A name with
//! any other period holds only for the file for which a person gave it.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::plan::Plan;
use medveil_errors::{Message, message};
use medveil_platform::paths;
use medveil_schema::{Schema, split_extension, table_name, without_pseudonym};

use super::series::{NameParts, years};
use crate::dictionary_entries::reads_file_name;
use crate::file_names::{could_identify, is_in_plan, is_number, telling_words};
use crate::source::{Source, Sources};
use crate::source_error::SourceError;
use crate::statements::Statement;

/// A name that a source may get, and whether it was given for this very file.
type Claim = (String, bool);

/// Gives the tables their lasting names. A running study keeps those that its recipient has:
/// `delivered`, without folders and extensions.
pub fn apply(
    sources: &mut Sources,
    plan: &Plan,
    delivered: &BTreeSet<String>,
) -> Result<(), SourceError> {
    let layouts = sources.layouts.clone();
    let files = &mut sources.files;
    let stated = |source: &Source| claim(layouts.given(source.input_name())?, source);
    let given =
        resolve_claims(files.iter().map(|file| stated(file).filter(|_| is_table(file))).collect());
    let earlier = earlier_pseudonyms(files, delivered);

    let mut claims = Vec::new();
    for (source, given) in files.iter_mut().zip(given) {
        let recorded =
            layouts.recorded(source.input_name()).and_then(|statement| claim(statement, source));
        let is_delivered = |name: &str| delivered.contains(name.rsplit('/').next().unwrap_or(name));
        let wanted = match &given {
            // A rule that names the table would not match another name.
            _ if !is_table(source) || is_in_plan(source.input_name(), plan) => None,
            _ if recorded.is_some() => recorded,
            _ if is_delivered(stem(source)) => None,
            Some(name) if is_delivered(name) || !years(name).is_empty() => {
                Some((name.clone(), true))
            }
            Some(name) => {
                let kept = earlier.get(without_pseudonym(table_name(&source.name)));
                let folder = &name[..name.rfind('/').map_or(0, |slash| slash + 1)];
                Some((kept.map_or_else(|| name.clone(), |kept| format!("{folder}{kept}")), true))
            }
            None => None,
        };
        source.stated_name = given;
        claims.push(wanted);
    }

    // A table that has such a name already keeps it, unless it gets another.
    let names = resolve_claims(claims);
    let staying = files.iter().zip(&names).filter(|(_, name)| name.is_none());
    let taken: BTreeSet<String> = staying.map(|(source, _)| source.name.to_lowercase()).collect();
    for (source, name) in files.iter_mut().zip(names) {
        let name = name.map(|name| name + split_extension(&source.name).1);
        let Some(name) = name.filter(|name| !taken.contains(&name.to_lowercase())) else {
            continue;
        };
        source.has_lasting_name = name != source.input_name() || name != source.name;
        source.rename(name);
    }
    sources.sort()
}

/// A source's path in the release, without its extension.
pub(super) fn stem(source: &Source) -> &str {
    split_extension(&source.name).0
}

/// The name for the dictionary of each of these tables, by its file in the input. A table gets none
/// if only a date or a number tells it from another.
pub fn propose(tables: &[&Source]) -> BTreeMap<String, String> {
    let unnamed = Vec::from_iter(tables.iter().filter(|source| source.stated_name.is_none()));
    let files =
        Vec::from_iter(unnamed.iter().map(|source| (source.input_name(), source.origin.is_some())));
    let stated = tables.iter().map(|source| source.stated_name.clone());
    let taken: BTreeSet<String> = stated.flatten().map(|name| name.to_lowercase()).collect();

    let claims = candidates(&files).into_iter().zip(&files);
    let names =
        resolve_claims(claims.map(|(name, (_, is_renamed))| Some((name?, !is_renamed))).collect());
    let names = names
        .into_iter()
        .map(|proposal| proposal.filter(|name| !taken.contains(&name.to_lowercase())));
    let proposed = unnamed.into_iter().zip(names);
    let all = tables.iter().map(|source| (source, source.stated_name.clone())).chain(proposed);
    all.filter_map(|(source, name)| Some((source.input_name().to_owned(), name?))).collect()
}

/// The dictionary with a name for every table, for a run whose key is used only once. Namesakes are
/// numbered in the order of their files, which tells their periods.
pub fn name_all_tables(dictionary: &Schema) -> Schema {
    let mut tables = dictionary.tables().to_vec();
    let mut taken: BTreeSet<String> =
        tables.iter().filter_map(|table| table.name.clone()).collect();
    let unnamed = tables.iter_mut().filter(|table| table.name.is_none() && !reads_file_name(table));
    let unnamed = Vec::from_iter(unnamed.filter(|table| !table.is_layout_only()));
    let names =
        candidates(&Vec::from_iter(unnamed.iter().map(|table| (table.file.as_str(), true))));
    let is_unique = resolve_claims(names.iter().map(|name| Some((name.clone()?, false))).collect());

    for ((table, name), unique) in unnamed.into_iter().zip(names).zip(is_unique) {
        let name = name.unwrap_or_else(|| "table".into());
        let numbered = (1..).map(|number| format!("{name}_{number}"));
        table.name = unique.into_iter().chain(numbered).find(|name| taken.insert(name.clone()));
    }
    dictionary.with_tables(tables)
}

/// Refuses a name that would leave the folder of the release, or that a system cannot store.
pub(super) fn check(name: &str) -> Result<(), Message> {
    let is_plain = |part: &str| {
        !part.is_empty() && !part.starts_with('.') && paths::portable_name(part) == part
    };
    if name.split('/').all(is_plain) && name.len() <= 200 && !name.contains('\\') {
        return Ok(());
    }
    Err(message!(
        "schema.layout",
        "a table's `name` must be usable as the name of a file, such as `visits`",
        "表的 `name` 须可用作文件名，如 `visits`"
    ))
}

fn is_table(source: &Source) -> bool {
    // A cluster writes its parts in place.
    source.format.table().is_some() && source.spread().is_none()
}

/// The name that a statement gives to a source.
fn claim((statement, is_exact): (&Statement, bool), source: &Source) -> Option<Claim> {
    let name = statement.name.as_deref().filter(|name| check(name).is_ok())?;
    if is_exact {
        return Some((name.to_owned(), true));
    }
    if name.split('/').any(|part| NameParts::new(part).has_period) {
        return None;
    }
    match (&years(name)[..], &years(split_extension(source.input_name()).0)[..]) {
        ([], _) => Some((name.to_owned(), false)),
        ([old], [new]) => Some((name.replace(old, new), false)),
        _ => None,
    }
}

/// Gives each name to its only claimant, or to the only one for whom it was given.
fn resolve_claims(claims: Vec<Option<Claim>>) -> Vec<Option<String>> {
    // The numbers of inherited and of exact claims, in lower case, as some file systems compare.
    let mut counts: BTreeMap<String, [usize; 2]> = BTreeMap::new();
    for (name, is_exact) in claims.iter().flatten() {
        counts.entry(name.to_lowercase()).or_default()[usize::from(*is_exact)] += 1;
    }
    let wins = |(name, is_exact): &Claim| match counts[&name.to_lowercase()] {
        [_, 1] => *is_exact,
        counts => counts == [1, 0],
    };
    claims.into_iter().map(|claim| claim.filter(wins).map(|(name, _)| name)).collect()
}

/// The pseudonyms under which a study has delivered tables, by their generic words. Only those
/// count whose words stand for one table then and now.
fn earlier_pseudonyms(files: &[Source], delivered: &BTreeSet<String>) -> BTreeMap<String, String> {
    let now = by_generic_words(files.iter().map(|source| table_name(&source.name)));
    let then = by_generic_words(delivered.iter().map(String::as_str)).into_iter();
    let single = then.filter(|(words, _)| now.get(words).is_some_and(Option::is_some));
    single.filter_map(|(words, name)| Some((words, name?))).collect()
}

/// The names that have a pseudonym, by their other words. Words that several share give `None`.
fn by_generic_words<'a>(names: impl Iterator<Item = &'a str>) -> BTreeMap<String, Option<String>> {
    let mut by_words: BTreeMap<String, Option<String>> = BTreeMap::new();
    for name in names.filter(|name| without_pseudonym(name) != *name) {
        let entry = by_words.entry(without_pseudonym(name).to_owned());
        entry.and_modify(|only| *only = None).or_insert_with(|| Some(name.to_owned()));
    }
    by_words
}

/// A name for each file, with a flag that says whether its own name may identify.
fn candidates(files: &[(&str, bool)]) -> Vec<Option<String>> {
    // The date of an export says nothing, unless it tells one table from another.
    let short =
        resolve_claims(files.iter().map(|file| Some((candidate(*file, false)?, false))).collect());
    let names =
        files.iter().zip(short).map(|(file, short)| short.or_else(|| candidate(*file, true)));
    names.map(|name| name.filter(|name| check(name).is_ok())).collect()
}

fn candidate((file, may_identify): (&str, bool), with_years: bool) -> Option<String> {
    let stem = split_extension(file).0;
    if !may_identify {
        return Some(stem.to_owned());
    }
    let parts: Option<Vec<_>> = stem.split('/').map(|part| safe_part(part, with_years)).collect();
    Some(parts?.join("/"))
}

/// What may leave of one part of a path: harmless words, and a year. A month or quarter would tell
/// more of its rows' dates than plans allow.
fn safe_part(part: &str, with_years: bool) -> Option<String> {
    if !could_identify(part, false) {
        return Some(paths::portable_name(part));
    }
    let NameParts { subject, years, is_dated, .. } = NameParts::new(part);
    let mut name = String::new();
    for word in telling_words(&subject) {
        // A counter stays joined to its word, as in `form1`.
        if !name.is_empty() && !is_number(word) {
            name.push('_');
        }
        name.push_str(word);
    }
    if name.is_empty() || could_identify(&name, false) || part.contains(['=', '@']) {
        return None;
    }
    match years[..] {
        [year] if with_years || !is_dated => Some(format!("{name}_{year}")),
        _ => Some(name),
    }
}

#[cfg(test)]
mod tests {
    use medveil_schema::Table;

    use super::*;

    fn proposed(files: &str) -> String {
        let files = Vec::from_iter(files.split(' ').map(|file| (file, true)));
        let names = resolve_claims(
            candidates(&files).into_iter().map(|name| Some((name?, false))).collect(),
        );
        Vec::from_iter(names.into_iter().map(|name| name.unwrap_or("-".into()))).join(" ")
    }

    #[test]
    fn a_proposed_name_drops_the_stamp_and_keeps_the_year_of_the_data() {
        assert_eq!(proposed("visits_2024-01-31.csv form1_20240131.csv"), "visits form1");
        assert_eq!(proposed("HQMS_2023_Q1.csv 病案首页2024年3月.csv"), "HQMS_2023 病案首页");
        assert_eq!(
            proposed("claims_2021-12-31.csv claims_2022-12-31.csv"),
            "claims_2021 claims_2022"
        );
        assert_eq!(proposed("export_2024-05-02/Visits.xlsx"), "export/Visits");
    }

    #[test]
    fn no_name_is_proposed_that_tells_a_person_or_a_quarter() {
        assert_eq!(proposed("labs_2023_Q1.csv labs_2023_Q2.csv"), "- -");
        assert_eq!(proposed("Okonkwo_7730215.csv Li_Na_20240101.csv P07.csv"), "- - -");
        assert_eq!(proposed("Mary_Brown_labs_7730215.csv patient_17.csv"), "labs patient");
        assert_eq!(proposed("王秀英检验结果20240101.csv"), "-");
    }

    #[test]
    fn a_hosted_study_numbers_namesakes() {
        let table = |file: &str| Table { file: file.into(), ..Table::default() };
        let files = ["labs_2023_Q1.csv", "labs_2023_Q2.csv", "visits_20240131.csv"];
        let named = name_all_tables(&Schema::new(files.map(table).into()));
        let names = Vec::from_iter(named.tables().iter().filter_map(|it| it.name.as_deref()));
        assert_eq!(names, ["labs_2023_1", "labs_2023_2", "visits"]);
    }

    #[test]
    fn a_name_stays_in_the_release() {
        assert!(["visits", "2024/就诊"].into_iter().all(|name| check(name).is_ok()));
        assert!(
            ["", "../x", "/etc/x", "a\\b", "con", "a:b"].into_iter().all(|it| check(it).is_err())
        );
    }
}
