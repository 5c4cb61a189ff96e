//! The mapping of a dataset, as its steward writes it.

use std::collections::BTreeMap;
use std::ops::Not;
use std::path::{Path, PathBuf};

use medveil_deid_core::input::{MAX_TEXT_BYTES, parse_toml, read_text};
use medveil_errors::{Coded as _, Message, message};
use medveil_identifiers::code::calendar::{Date, Order};
use medveil_identifiers::number::Mark;
use serde::{Deserialize, Serialize};

use crate::balance::{Fate, Outcome};
use crate::csv::file_error;
use crate::model::{Domain, Field};
use crate::source::{mentions, sql_name, wildcard};
use crate::systems::{Code, System};
use crate::terminology::Conversion;

/// The mappings that come with Medveil, by name.
pub const BUILT_IN: [(&str, &str); 6] = [
    ("fhir", include_str!("../mappings/fhir.toml")),
    ("hl7", include_str!("../mappings/hl7.toml")),
    ("hqms", include_str!("../mappings/hqms.toml")),
    ("omop", include_str!("../mappings/omop.toml")),
    ("synth", include_str!("../mappings/synth.toml")),
    ("synthea", include_str!("../mappings/synthea.toml")),
];

/// Version 2 differs from 1 only in that it must declare all its losses and code systems.
const VERSION: u32 = 2;
const MAX_BASES: usize = 4;

/// Says how the tables, codes and units of a source become those of the common model.
#[derive(Clone, Debug, Default, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub struct Mapping {
    version: u32,
    /// A built-in mapping or a file, which applies wherever this one says nothing.
    based_on: Option<String>,
    pub(crate) vocabulary: Option<PathBuf>,
    pub(crate) date_order: Option<Order>,
    decimal_comma: Option<bool>,
    /// The day on which the hospital's electronic records begin.
    records_begin: Option<String>,
    /// The source dictionary.
    pub(crate) dictionary: Option<PathBuf>,
    /// Whether HL7 v2 messages fill the tables of FHIR resources.
    #[serde(default)]
    pub(crate) hl7: bool,
    /// The tables, or patterns of tables, that hold no patients' records, such as vocabularies.
    #[serde(default)]
    reference_tables: Vec<String>,
    /// For each table or pattern of tables, the percentage of its rows that may be lost.
    #[serde(default)]
    accept: BTreeMap<String, BTreeMap<Outcome, u8>>,
    /// The `system` of the rules that name none.
    #[serde(default)]
    systems: BTreeMap<Domain, Choices>,
    #[serde(default)]
    pub(crate) code_maps: BTreeMap<Domain, PathBuf>,
    #[serde(default)]
    pub(crate) codes: BTreeMap<Domain, BTreeMap<String, Code>>,
    #[serde(default)]
    pub(crate) units: BTreeMap<Code, Conversion>,
    #[serde(flatten)]
    pub(crate) rules: BTreeMap<Domain, Vec<Rule>>,
    /// The files that it was read from.
    #[serde(skip)]
    files: Vec<PathBuf>,
    #[serde(skip)]
    pub(crate) keeps_patient_numbers: bool,
}

/// Makes rows of one of the model's tables.
#[derive(Clone, Debug, Deserialize, Serialize)]
pub(crate) struct Rule {
    /// A table, a pattern of tables, or an SQL join.
    pub(crate) from: String,
    #[serde(rename = "where")]
    pub(crate) filter: Option<String>,
    /// Whether a source may lack the table, or all columns of a pattern.
    #[serde(default, skip_serializing_if = "Not::not")]
    pub(crate) optional: bool,
    /// The standard systems that the codes may belong to.
    pub(crate) system: Option<Choices>,
    /// The systems that such sources often have. Only a mapping of version 1 relies on them.
    #[serde(rename = "usual-system")]
    pub(crate) usual_system: Option<Choices>,
    /// Columns or SQL expressions. The first that exists and has a value counts.
    #[serde(flatten)]
    pub(crate) fields: BTreeMap<Field, Choices>,
}

/// One text, or a list of them.
#[derive(Clone, Debug, Deserialize, Serialize)]
#[serde(untagged, expecting = "expected a text, or a list of texts")]
pub(crate) enum Choices {
    One(String),
    Several(Vec<String>),
}

impl Mapping {
    /// Reads a built-in mapping or a file, with all that it is based on.
    ///
    /// # Errors
    /// A file is unreadable or invalid.
    pub fn load(name: &str) -> Result<Mapping, Message> {
        let mut mapping = Mapping::read(name, Path::new(""))?;
        while let Some(base) = mapping.based_on.take() {
            if mapping.files.len() > MAX_BASES {
                return Err(message!(
                    "mapping.invalid",
                    "{name}: `based-on` leads through more than {MAX_BASES} files",
                    "{name}：`based-on` 引用的文件超过 {MAX_BASES} 层"
                ));
            }
            let folder = mapping.files.last().and_then(|file| file.parent());
            mapping = Mapping::read(&base, folder.unwrap_or(Path::new("")))?.beneath(mapping);
        }
        for (domain, systems) in &mapping.systems {
            for rule in mapping.rules.get_mut(domain).into_iter().flatten() {
                rule.system.get_or_insert_with(|| systems.clone());
            }
        }
        mapping.check().map_err(|error| error.located(name))?;
        Ok(mapping)
    }

    /// Leaves each HL7 message its own patient number, by which consents and refusals name it.
    /// The messages under a number of several patients are then a loss.
    #[must_use]
    pub fn keeping_patient_numbers(self) -> Mapping {
        Mapping { keeps_patient_numbers: true, ..self }
    }

    /// The text of a mapping that only refers to another, and leaves it its version.
    pub fn reference(name: &str) -> String {
        format!("version = 1\nbased-on = {}\n", toml::Value::from(name))
    }

    /// A text that changes whenever one of its files does.
    pub fn stamp(&self) -> String {
        let files = self.files.iter().chain(self.code_maps.values()).chain(&self.vocabulary);
        let files = files.chain(&self.dictionary);
        let state = |path: &PathBuf| {
            let file = path.metadata().ok()?;
            let changed = file.modified().ok()?.duration_since(std::time::UNIX_EPOCH).ok()?;
            Some((file.len(), changed.as_nanos()))
        };
        serde_json::to_string(&Vec::from_iter(files.map(state))).unwrap_or_default()
    }

    pub(crate) fn records_begin(&self) -> Option<Date> {
        medveil_schema::dates::day(self.records_begin.as_ref()?)
    }

    pub(crate) fn decimal_mark(&self) -> Mark {
        self.decimal_comma.map_or(Mark::Unknown, |is| if is { Mark::Comma } else { Mark::Point })
    }

    /// Whether every run stops at a loss that it does not accept.
    pub(crate) fn is_strict(&self) -> bool {
        self.version >= 2
    }

    /// Whether it has to declare such a loss.
    pub(crate) fn must_accept(&self, fate: Fate) -> bool {
        self.is_strict() || fate.is_lost_by_sql() || fate == Fate::SharedNumber
    }

    /// The entry for the table itself, or else the highest of the patterns that match it.
    pub(crate) fn accepted_percent(&self, table: &str, loss: Outcome) -> u8 {
        let limits = self.accept.iter().filter_map(|(name, limits)| {
            let is_own = sql_name(name) == sql_name(table);
            (is_own || wildcard(name, table).is_some()).then_some((is_own, *limits.get(&loss)?))
        });
        limits.max().map_or(0, |(_, limit)| limit)
    }

    /// The rows of such a table are no loss, and are in no stated share.
    pub(crate) fn is_reference(&self, table: &str) -> bool {
        let mut names = self.reference_tables.iter();
        names.any(|name| sql_name(name) == sql_name(table) || wildcard(name, table).is_some())
    }

    pub(crate) fn names_table(&self, table: &str) -> bool {
        self.rules.values().flatten().any(|rule| mentions(&rule.from.to_lowercase(), table))
    }

    fn read(name: &str, folder: &Path) -> Result<Mapping, Message> {
        if let Some((_, text)) = BUILT_IN.iter().find(|(known, _)| *known == name) {
            return parse_toml(text);
        }
        let path = folder.join(name);
        let text = read_text(&path, MAX_TEXT_BYTES).map_err(file_error(&path))?;
        let mut mapping: Mapping =
            parse_toml(&text).map_err(|error| error.located(path.display()))?;
        if !(1..=VERSION).contains(&mapping.version) {
            let (path, version) = (path.display(), mapping.version);
            return Err(message!(
                "mapping.invalid",
                "{path}: version {version} of mappings is not supported",
                "{path}：不支持第 {version} 版映射文件"
            ));
        }
        let settings = mapping.vocabulary.iter_mut().chain(&mut mapping.dictionary);
        for relative in mapping.code_maps.values_mut().chain(settings) {
            *relative = path.with_file_name("").join(&relative);
        }
        mapping.files.push(path);
        Ok(mapping)
    }

    /// This mapping with another laid over it.
    fn beneath(mut self, upper: Mapping) -> Mapping {
        self.rules.extend(upper.rules);
        self.code_maps.extend(upper.code_maps);
        self.systems.extend(upper.systems);
        self.units.extend(upper.units);
        self.reference_tables.extend(upper.reference_tables);
        self.accept.extend(upper.accept);
        for (domain, codes) in upper.codes {
            self.codes.entry(domain).or_default().extend(codes);
        }
        Mapping {
            version: upper.version.max(self.version),
            hl7: upper.hl7 || self.hl7,
            dictionary: upper.dictionary.or(self.dictionary),
            vocabulary: upper.vocabulary.or(self.vocabulary),
            date_order: upper.date_order.or(self.date_order),
            decimal_comma: upper.decimal_comma.or(self.decimal_comma),
            records_begin: upper.records_begin.or(self.records_begin),
            files: [upper.files, self.files].concat(),
            ..self
        }
    }

    fn check(&self) -> Result<(), Message> {
        if self.rules.get(&Domain::Person).is_none_or(Vec::is_empty) {
            return Err(message!(
                "mapping.invalid",
                "a mapping needs a `[[person]]` rule",
                "映射文件须包含 `[[person]]` 规则"
            ));
        }
        if self.records_begin.is_some() && self.records_begin().is_none() {
            return Err(message!(
                "mapping.invalid",
                "write `records-begin` as a day, such as \"2015-01-01\"",
                "`records-begin` 须写成日期，如 \"2015-01-01\""
            ));
        }
        let mut rules = self.rules().map(|(domain, place, rule)| (place, rule.check(domain)));
        rules.try_for_each(|(place, checked)| checked.map_err(|error| error.located(place)))
    }

    /// Each rule, with its domain and its name in messages.
    pub(crate) fn rules(&self) -> impl Iterator<Item = (Domain, String, &Rule)> {
        self.rules.iter().flat_map(|(domain, rules)| {
            let place = |number: usize| format!("[[{}]] {number}", domain.name());
            (1..).zip(rules).map(move |(number, rule)| (*domain, place(number), rule))
        })
    }
}

impl Rule {
    pub(crate) fn systems(&self) -> Result<Vec<&'static System>, Message> {
        let names = self.system.as_ref().or(self.usual_system.as_ref());
        names.into_iter().flat_map(Choices::all).map(|name| System::named(name)).collect()
    }

    fn check(&self, domain: Domain) -> Result<(), Message> {
        let (required, optional) = domain.fields();
        let lacks = |field: &&Field| self.fields.get(field).is_none_or(|of| of.all().is_empty());
        if let Some(name) = required.iter().find(lacks).map(|field| field.name()) {
            return Err(message!("mapping.invalid", "`{name}` is missing", "缺少 `{name}`"));
        }
        let is_foreign = |field: &&Field| {
            !required.contains(field)
                && !optional.contains(field)
                && domain.detail_column(**field).is_none()
        };
        if let Some(name) = self.fields.keys().find(is_foreign).map(|field| field.name()) {
            return Err(message!(
                "mapping.invalid",
                "this table has no `{name}`",
                "该表没有 `{name}` 字段"
            ));
        }
        self.systems().map(drop)
    }
}

impl Choices {
    pub(crate) fn all(&self) -> &[String] {
        match self {
            Choices::One(text) => std::slice::from_ref(text),
            Choices::Several(texts) => texts,
        }
    }
}
