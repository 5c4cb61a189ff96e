//! Screens the extensions that a plan keeps for the type of their value, and counts those that go.
//!
//! A code or a number is mostly medicine. But an encounter may also repeat its patient's race, age
//! or account number in one.

use std::collections::BTreeSet;

use medveil_deid_core::detect::{answers, header_kind};
use medveil_deid_core::kind::{Class, Kind};

use crate::node::Node;
use crate::recode::concept_texts;
use crate::splice::Splicer;
use crate::walk::NONE;

/// The extensions that a release lacks.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct LostExtensions {
    pub count: u64,
    /// The first of their names, in alphabetical order.
    pub names: BTreeSet<String>,
}

impl LostExtensions {
    pub(crate) fn add(&mut self, other: &LostExtensions) {
        self.count += other.count;
        other.names.iter().for_each(|name| self.add_name(name));
    }

    fn add_name(&mut self, name: &str) {
        if !self.names.contains(name) {
            self.names.insert(name.to_owned());
            if self.names.len() > MAX_NAMES {
                self.names.pop_last();
            }
        }
    }
}

impl Splicer<'_> {
    /// Counts the losses in the member `extension` that has this entry.
    pub(crate) fn count_extensions(&self, list: u32, lost: &mut LostExtensions) {
        let entries = &self.tape.entries;
        let Some(holder) = entries.get(list as usize).map(|list| list.parent) else { return };
        let outer = entries[holder as usize].parent;
        let is_part = outer != NONE && self.key(&entries[outer as usize]) == "extension";
        // A complex extension that goes as a whole counts once.
        if is_part && self.is_removed(holder) {
            return;
        }
        let all = self.node(list).all().into_iter();
        for extension in all.filter(|it| self.is_removed(self.entry_around(it.at))) {
            lost.count += 1;
            // A part is named after the whole.
            let named = if is_part { self.node(holder) } else { extension };
            if let Some(name) = named.member_text("url").as_deref().and_then(definition_name) {
                lost.add_name(name);
            }
        }
    }
}

/// Whether the extension with this URL states a demographic or an identifier.
pub(crate) fn is_personal(url: &str, extension: Node<'_>) -> bool {
    let mut texts = Vec::from_iter(extension.member_text("valueCode"));
    let concepts = ["valueCodeableConcept", "valueCoding"].map(|name| extension.child(name));
    concepts.into_iter().flatten().for_each(|concept| concept_texts(concept, &mut texts));
    let mut numbers = ["valueInteger", "valuePositiveInt", "valueUnsignedInt", "valueDecimal"]
        .into_iter()
        .filter_map(|name| extension.child(name));
    has_personal_name(url)
        || texts.iter().any(|text| answers::stated(text, false).is_some())
        || numbers.any(|number| number.json().split('.').any(|part| part.len() > MAX_DIGITS))
}

fn has_personal_name(url: &str) -> bool {
    let name = words(url.rsplit(['/', '#', ':']).next().unwrap_or(url));
    let is_measurement = ["gestational age", "bone age", "birth weight"];
    let has = |word: &str| name.split(' ').any(|own| own == word);
    let is_identifier = |kind: Kind| kind.class() == Class::DirectIdentifier;
    !is_measurement.iter().any(|words| name.contains(words))
        && (PERSONAL.split(' ').any(has)
            || answers::asked(&name).is_some()
            || header_kind(&name).is_some_and(is_identifier))
}

/// A name such as `patient-birthPlace` in lower case, with spaces between its words.
fn words(name: &str) -> String {
    let (mut words, mut previous) = (String::new(), ' ');
    for c in name.chars() {
        if c.is_uppercase() && previous.is_lowercase() {
            words.push(' ');
        }
        words.push(if c.is_alphanumeric() { c.to_ascii_lowercase() } else { ' ' });
        previous = c;
    }
    words
}

/// The name of a definition, which a report may show. Any other URL might hold patient data.
fn definition_name(url: &str) -> Option<&str> {
    let (_, name) = url.rsplit_once("/StructureDefinition/")?;
    let is_plain = name.bytes().all(|byte| byte.is_ascii_alphanumeric() || b"-_.".contains(&byte));
    let digits = name.bytes().filter(u8::is_ascii_digit).count();
    (is_plain && digits <= 2 && (1..=64).contains(&name.len())).then_some(name)
}

/// The words by which profiles name facts about a person, a home or a record.
const PERSONAL: &str = "age birth birthdate birthday birthplace birthsex born dob sex gender race \
    ethnic ethnicity tribal indigenous nationality citizenship religion marital occupation \
    employer education address residence city county district town village postcode postal zip \
    census geolocation latitude longitude id identifier mrn account serial";

/// A number without a unit and with more digits may be a postcode, a day or a record number.
const MAX_DIGITS: usize = 4;
const MAX_NAMES: usize = 24;
