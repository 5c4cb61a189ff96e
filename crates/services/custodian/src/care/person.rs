//! Who the records under one number are about, and whether that is one person.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::cell::identity;
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::input::value::DateFormat;
use medveil_deid_core::kind::{Class, Kind};
use medveil_protocol::care::CarePatient;
use serde_json::Value;

use super::roles::Column;
use super::rows::day;

/// Headers about somebody else than the patient.
const OTHERS: &str = "contact kin guardian spouse mother father parent baby newborn child infant \
                      donor doctor provider 联系 家属 监护 配偶 母 父 婴 新生儿 医生 医师";
/// Tables name staff in too many ways, so the patient's name is known by these headers alone.
const NAMES: [&str; 11] = [
    "name",
    "fullname",
    "patientname",
    "patname",
    "personname",
    "xm",
    "hzxm",
    "brxm",
    "姓名",
    "患者姓名",
    "病人姓名",
];

/// What all records say about the patient, whichever classes are permitted.
#[derive(Default)]
pub(super) struct Person {
    /// By table, since tables write names in different ways.
    names: BTreeMap<String, BTreeSet<String>>,
    births: BTreeSet<i32>,
    numbers: BTreeSet<(Kind, String)>,
    sex: Option<String>,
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
            let is_own = || !column.has(OTHERS);
            match kind {
                Kind::PersonName => {
                    let header = column.name.to_lowercase().replace(['_', ' ', '-'], "");
                    let part = header.strip_suffix("name").unwrap_or(&header);
                    if NAMES.contains(&header.as_str()) {
                        name = Some(cell.clone());
                    } else if ["first", "given", "last", "family", "sur"].contains(&part) {
                        parts.push(cell.as_str());
                    }
                }
                Kind::BirthDate if is_own() => {
                    self.births.extend(day(column, cell, dates).map(Date::day_number));
                }
                Kind::CnResidentId | Kind::SocialSecurityNumber if is_own() => {
                    self.numbers.insert((kind, identity(cell).to_uppercase()));
                }
                // A code such as `1` means nothing without its list.
                Kind::Sex if is_own() && cell.contains(char::is_alphabetic) => {
                    self.sex = Some(cell.clone());
                }
                _ => {}
            }
        }
        self.add_name(table, name.unwrap_or_else(|| parts.join(" ")));
    }

    pub(super) fn add_resource(&mut self, file: &str, patient: &Value) {
        let texts = |value: &Value| -> Vec<String> {
            let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
            items.iter().filter_map(Value::as_str).map(str::to_owned).collect()
        };
        let name = &patient["name"][0];
        let parts = [texts(&name["given"]), texts(&name["family"])].concat();
        let whole = name["text"].as_str().map_or_else(|| parts.join(" "), str::to_owned);
        self.identifiers.insert((Kind::PersonName, whole.clone()));
        self.add_name(file, whole);
        let born = patient["birthDate"].as_str();
        let born = born.and_then(|text| DateFormat::default().day(text).ok());
        self.births.extend(born.map(Date::day_number));
        self.sex = patient["gender"].as_str().map(str::to_owned).or(self.sex.take());
        for (element, kind) in [("identifier", Kind::UniqueId), ("telecom", Kind::Phone)] {
            let items = patient[element].as_array().into_iter().flatten();
            let values = items.flat_map(|item| texts(&item["value"]));
            self.identifiers.extend(values.map(|value| (kind, value)));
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
            patient.birth_date = born.map(Date::to_iso);
            patient.identity_number = self.numbers.last().map(|(_, number)| {
                let hidden = number.chars().count().saturating_sub(4).max(4);
                "*".repeat(hidden) + &number.chars().skip(hidden).collect::<String>()
            });
        }
        patient
    }
}
