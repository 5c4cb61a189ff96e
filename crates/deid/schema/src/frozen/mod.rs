//! How rules versions 1 to 3 guess kinds, joins and patients.
//!
//! It has known faults, and exists only so that their releases can be repeated byte for byte. Do
//! not change it: corrections belong in [`classifier`](crate::classifier).

mod classify;
mod joins;
mod patients;
mod siblings;

use std::sync::LazyLock;

use self::siblings::Siblings;
use crate::draft::{Draft, Verdict};
use crate::header::{Header, Roles};
use crate::keys::Keys;
use crate::model::table_name;
use crate::profile::Profile;
use crate::redcap::{Dictionary, field_name};
use crate::standards::{STANDARDS, Standard};

pub(crate) fn header(name: &str) -> Header {
    static ROLES: LazyLock<Roles> = LazyLock::new(|| {
        toml::from_str(include_str!("roles.toml")).expect("every test of a schema parses this file")
    });
    Header::new(name, &ROLES)
}

pub(crate) fn standards() -> impl Iterator<Item = &'static Standard> {
    STANDARDS.iter()
}

pub(crate) fn columns(profile: &Profile) -> (Vec<Header>, Vec<Verdict>) {
    let (table, profiles) = (table_name(&profile.file), &profile.columns);
    let headers: Vec<Header> = profiles.iter().map(|column| header(&column.finding.name)).collect();
    let columns = profiles.iter().zip(&headers);
    let mut verdicts: Vec<Verdict> =
        columns.map(|(column, header)| classify::classify(column, header)).collect();
    Siblings { table, profiles, headers: &headers, verdicts: &mut verdicts }.revise();
    (headers, verdicts)
}

pub(crate) fn apply_dictionaries(dictionaries: &[(String, Dictionary)], tables: &mut [Draft]) {
    for draft in tables {
        for (_, dictionary) in dictionaries {
            if dictionary.record_id.as_ref().is_some_and(|id| draft.position(id).is_some()) {
                for field in &mut draft.fields {
                    let name = field_name(&field.verdict.column.name).to_owned();
                    dictionary.apply(&name, &mut field.verdict);
                }
                draft.table.standard = Some("REDCap".to_owned());
            }
        }
    }
}

pub(crate) fn keys(tables: &mut [Draft]) -> Keys {
    Keys::find(tables, joins::pairs)
}

pub(crate) fn relate(tables: &mut [Draft]) {
    let keys = keys(tables);
    patients::link(tables, &keys);
    keys.apply(tables, None);
    tables.iter_mut().for_each(Draft::settle);
}
