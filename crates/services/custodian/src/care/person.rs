//! Who the records under one number are about, and whether that is one person.

use std::collections::{BTreeMap, BTreeSet};

use medveil_clinical_record::ClinicalTime;
use medveil_clinical_record::json::{items, resource_type};
use medveil_clinical_record::tables::read_time;
use medveil_deid_core::cell::identity;
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::input::value::DateFormat;
use medveil_deid_core::kind::{Class, Kind};
use medveil_protocol::care::CarePatient;
use medveil_schema::clinical::ClinicalRole::{NamePart, OtherPerson, PatientName, PatientSex};
use serde_json::Value;

use super::column::Column;

/// What all records say about the patient, whichever classes are permitted.
#[derive(Default)]
pub(super) struct Person {
    /// By table, since tables write names in different ways.
    names: BTreeMap<String, BTreeSet<String>>,
    births: BTreeSet<i32>,
    numbers: BTreeSet<(Kind, String)>,
    sex: Option<String>,
    /// As FHIR gave it, which may be a year alone.
    written_birth: Option<String>,
    pub(super) is_deceased: bool,
    /// Every identifying value, to mask it in text.
    pub(super) identifiers: BTreeSet<(Kind, String)>,
}

impl Person {
    pub(super) fn add_row(
        &mut self,
        table: &str,
        columns: &[Column],
        row: &[Option<String>],
        dates: DateFormat,
    ) {
        let (mut name, mut parts) = (None, Vec::new());
        for (column, cell) in columns.iter().zip(row) {
            let (Some(kind), Some(cell)) = (column.kind, cell) else { continue };
            if column.is_clinical {
                continue;
            }
            if kind.class() == Class::DirectIdentifier || kind == Kind::BirthDate {
                self.identifiers.insert((kind, cell.clone()));
            }
            let is_own = || !column.has(OtherPerson);
            match kind {
                Kind::PersonName if column.has(PatientName) => name = Some(cell.clone()),
                Kind::PersonName if column.has(NamePart) => parts.push(cell.as_str()),
                Kind::BirthDate if is_own() => {
                    let day = read_time(column.value_type, cell, dates).and_then(ClinicalTime::day);
                    self.births.extend(day.map(Date::day_number));
                }
                Kind::CnResidentId | Kind::SocialSecurityNumber if is_own() => {
                    self.numbers.insert((kind, identity(cell).to_uppercase()));
                }
                // A code such as `1` means nothing without its list.
                Kind::Sex if is_own() && cell.contains(char::is_alphabetic) => {
                    // Other columns of single letters may have been taken for a sex.
                    let known = self.sex.take().filter(|_| !column.has(PatientSex));
                    self.sex = known.or_else(|| Some(cell.clone()));
                }
                _ => {}
            }
        }
        self.add_name(table, name.unwrap_or_else(|| parts.join(" ")));
    }

    /// Adds a FHIR `Patient`. The names of one `source` must agree.
    pub(super) fn add_patient(&mut self, source: &str, patient: &Value) {
        let names = items(&patient["name"]);
        let official = names.iter().find(|name| name["use"] == "official").or(names.first());
        self.add_name(source, official.map(whole_name).unwrap_or_default());
        let born = patient["birthDate"].as_str();
        self.identifiers.extend(born.map(|text| (Kind::BirthDate, text.to_owned())));
        self.written_birth = born
            .and_then(ClinicalTime::parse)
            .map(ClinicalTime::date_text)
            .or(self.written_birth.take());
        let born = born.and_then(|text| DateFormat::default().day(text).ok());
        self.births.extend(born.map(Date::day_number));
        self.sex = patient["gender"].as_str().map(str::to_owned).or(self.sex.take());
        self.is_deceased |=
            patient["deceasedBoolean"] == true || !patient["deceasedDateTime"].is_null();
    }

    /// Notes the identifiers of a resource that is a person.
    pub(super) fn add_identifiers(&mut self, resource: &Value) {
        if !["Patient", "Person", "RelatedPerson", "Practitioner"]
            .contains(&resource_type(resource))
        {
            return;
        }
        for person in items(&resource["contact"]).iter().chain([resource]) {
            let names = items(&person["name"]).iter().map(whole_name);
            self.identifiers.extend(names.map(|name| (Kind::PersonName, name)));
            for (element, part, kind) in [
                ("identifier", "value", Kind::UniqueId),
                ("telecom", "value", Kind::Phone),
                ("address", "line", Kind::Address),
                ("address", "text", Kind::Address),
            ] {
                let values = items(&person[element]).iter().flat_map(|item| items(&item[part]));
                self.identifiers.extend(values.filter_map(|it| Some((kind, it.as_str()?.into()))));
            }
        }
    }

    fn add_name(&mut self, table: &str, name: String) {
        if !name.is_empty() {
            self.names.entry(table.to_owned()).or_default().insert(identity(&name).into_owned());
        }
    }

    /// The birth date, as a day number.
    pub(super) fn born(&self) -> Option<i32> {
        self.births.first().copied()
    }

    /// Whether the records contradict each other. A name may change, if a number vouches for it.
    pub(super) fn is_ambiguous(&self) -> bool {
        // The identity numbers of 15 and of 18 digits differ for one person.
        let forms: BTreeSet<_> = self.numbers.iter().map(|(kind, id)| (kind, id.len())).collect();
        let has_two_names = self.names.values().any(|names| {
            names.iter().map(|name| name.to_lowercase()).collect::<BTreeSet<_>>().len() > 1
        });
        self.births.len() > 1
            || forms.len() < self.numbers.len()
            || has_two_names && self.numbers.is_empty()
    }

    pub(super) fn describe(&self, is_identified: bool, today: Option<Date>) -> CarePatient {
        let born = self.born().and_then(Date::from_day_number);
        let mut patient = CarePatient::default();
        patient.sex.clone_from(&self.sex);
        let age = born.zip(today).map(|(born, today)| born.years_until(today));
        patient.age = age.and_then(|age| age.try_into().ok());
        if is_identified {
            let names = self.names.values().max_by_key(|names| names.len());
            patient.name = names.map(|names| Vec::from_iter(names.iter().cloned()).join(" / "));
            patient.birth_date = born.map(Date::to_iso).or_else(|| self.written_birth.clone());
            patient.identity_number = self.numbers.last().map(|(_, number)| {
                let hidden = number.chars().count().saturating_sub(4).max(4);
                "*".repeat(hidden) + &number.chars().skip(hidden).collect::<String>()
            });
        }
        patient
    }
}

/// A FHIR `HumanName` as people write it. A Chinese name begins with the family name.
fn whole_name(name: &Value) -> String {
    let [given, family] = ["given", "family"]
        .map(|part| Vec::from_iter(items(&name[part]).iter().filter_map(Value::as_str)));
    let is_chinese = family.concat().contains(|letter| matches!(letter, '\u{3400}'..='\u{9fff}'));
    match name["text"].as_str() {
        Some(text) => text.to_owned(),
        None if is_chinese => [family, given].concat().concat(),
        None => [given, family].concat().join(" "),
    }
}
