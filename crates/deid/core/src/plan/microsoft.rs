//! Reads configurations of Microsoft's FHIR anonymizer as plans.
//!
//! The `fhirPathRules` become rules on FHIR paths in the same order. In both tools, the first rule
//! that reaches an element decides. Elements that no rule reaches are kept, as in that tool.
//! [`Imported::notes`] lists the settings that a plan cannot express, or expresses differently.
//!
//! **Keys are not imported**, because a plan is published. Hashes, ciphertexts and shifts come from
//! the key file instead. They are as consistent as those of the other tool, but differ from them.
//!
//! | method there | action here |
//! |---|---|
//! | keep, redact | `keep`, `redact` (`enablePartial...ForRedact` become `partial`) |
//! | dateShift | `shift-date` by at most 50 days |
//! | cryptoHash | `hash` |
//! | encrypt | `encrypt` |
//! | substitute | `substitute` |
//! | perturb | `perturb` |
//! | generalize | `recode` |
//! | pseudonymize, remove (fhir-pseudonymizer) | `pseudonymize`, `redact` |
//!
//! Source: "FHIR Data Anonymization" in the documentation of Tools for Health Data Anonymization,
//! and the documentation of fhir-pseudonymizer. The latter has the same configurations in YAML,
//! with a few more settings.
//!
//! As in that tool, comments and trailing commas are ignored, and the names of methods and settings
//! are read without regard to case.

use std::fmt;

use medveil_anonymity::did_you_mean;
use serde_json::{Value, json};

use self::json::{JsonError, JsonNode};
use self::methods::{generalize, hash, perturb, pseudonymize, substitute};
use self::paths::{ENTRY, corrected, of_one_type};
use super::parse::place;
use super::{Plan, yaml};

mod json;
mod methods;
mod paths;

/// A configuration as a plan.
#[derive(Debug)]
pub struct Imported {
    /// The plan as TOML, with the notes as comments.
    pub text: String,
    /// The same plan, parsed.
    pub plan: Plan,
    /// Facts that a person should know: settings that were not imported, and behaviour that
    /// differs.
    pub notes: Vec<String>,
}

/// The reason why a configuration cannot be read, with its place.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ImportError {
    /// The line, from 1.
    pub line: usize,
    /// The column in characters, from 1.
    pub column: usize,
    pub message: String,
    /// A suggestion.
    pub help: Option<String>,
}

impl fmt::Display for ImportError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "line {}, column {}: {}", self.line, self.column, self.message)?;
        match &self.help {
            Some(help) => write!(f, "; {help}"),
            None => Ok(()),
        }
    }
}

impl std::error::Error for ImportError {}

/// Reads a configuration.
pub fn import(text: &str) -> Result<Imported, ImportError> {
    let text = text.trim_start_matches('\u{feff}');
    let (plain, places) = match yaml::is_yaml(text) {
        false => (text.to_owned(), None),
        true => match yaml::to_json(text) {
            Ok(read) => (read.json, Some(read.places)),
            Err(yaml::YamlError { line, column, message }) => {
                return Err(ImportError { line, column, message, help: None });
            }
        },
    };
    let at = |fault: JsonError| {
        let (line, column) = match &places {
            None => place(text, fault.offset),
            Some(places) => yaml::place(places, fault.offset),
        };
        ImportError { line, column, message: fault.message, help: fault.help }
    };
    let root = json::parse(&plain).map_err(at)?;
    let configuration = Configuration::read(JsonNode(&root)).map_err(at)?;
    let text = configuration.to_toml();
    let plan = Plan::from_toml(&text).map_err(|error| {
        let offset = configuration.rules.first().map_or(0, |rule| rule.offset);
        at(JsonError {
            offset,
            message: format!("the plan made of it: {}", error.message),
            help: error.help.map(|help| help.to_string()),
        })
    })?;
    Ok(Imported { text, plan, notes: configuration.notes })
}

/// A parsed configuration.
struct Configuration {
    rules: Vec<ImportedRule>,
    skip_errors: bool,
    notes: Vec<String>,
}

struct ImportedRule {
    offset: usize,
    path: String,
    action: Value,
}

/// The block `parameters`.
#[derive(Default)]
struct Parameters {
    partial: Vec<&'static str>,
    restricted_zips: Vec<String>,
    fixed_days: Option<i64>,
}

const METHODS: [&str; 10] = [
    "keep",
    "redact",
    "dateShift",
    "cryptoHash",
    "encrypt",
    "substitute",
    "perturb",
    "generalize",
    "pseudonymize",
    "remove",
];

impl Configuration {
    fn read(root: JsonNode<'_>) -> Result<Self, JsonError> {
        let root_object = root.object("a configuration")?;
        let mut notes = vec![
            "release-model, name and version are not part of that configuration: set them before \
             the plan is used"
                .to_owned(),
        ];
        if let Some(version) = root_object.get("fhirVersion").filter(|node| !node.is_null()) {
            let name = version.text("`fhirVersion`")?;
            if !(name.is_empty() || name.eq_ignore_ascii_case("R4")) {
                return Err(version
                    .fault(format!("`fhirVersion` `{name}` is not supported"))
                    .help("resources are read as FHIR R4"));
            }
        }
        let skip_errors = match root_object.get("processingErrors").filter(|node| !node.is_null()) {
            None => false,
            Some(node) => node.choice("`processingErrors`", &["raise", "skip"])? == "skip",
        };
        if skip_errors {
            notes.push(
                "processingErrors: a value that cannot be processed is removed; that tool empties \
                 its whole resource"
                    .to_owned(),
            );
        }
        let parameters = match root_object.get("parameters").filter(|node| !node.is_null()) {
            None => Parameters::default(),
            Some(node) => Parameters::read(node, &mut notes)?,
        };
        let Some(rules) = root_object.get("fhirPathRules").filter(|node| !node.is_null()) else {
            return Err(root.fault("`fhirPathRules` is missing"));
        };
        const KNOWN: [&str; 4] = ["fhirVersion", "processingErrors", "fhirPathRules", "parameters"];
        for name in
            root_object.names().filter(|name| !KNOWN.iter().any(|k| k.eq_ignore_ascii_case(name)))
        {
            let help = did_you_mean(name, KNOWN.into_iter())
                .map(|help| format!(" ({help})"))
                .unwrap_or_default();
            notes.push(format!("`{name}` is not a setting of that tool, and is ignored{help}"));
        }
        let rules = rules
            .array("`fhirPathRules`")?
            .into_iter()
            .enumerate()
            .map(|(i, node)| {
                ImportedRule::read(node, i + 1, &parameters, &mut notes).map_err(|mut fault| {
                    fault.message = format!("rule {}: {}", i + 1, fault.message);
                    fault
                })
            })
            .collect::<Result<Vec<_>, JsonError>>()?;
        explain(&rules, &parameters, &mut notes);
        Ok(Configuration { rules, skip_errors, notes })
    }

    fn to_toml(&self) -> String {
        let mut text = String::from(
            "# Imported from a configuration of Microsoft's FHIR anonymizer.\n#\n# What to know:\n",
        );
        for note in &self.notes {
            // A name from the configuration must not end the comment.
            text.push_str(&format!("# - {}\n", note.replace(char::is_control, " ")));
        }
        text.push_str(
            "\n[plan]\nname = \"imported\"\nversion = 1\nrelease-model = \"controlled\"\n\
             title = \"Imported from a configuration of Microsoft's FHIR anonymizer\"\n\
             title-zh = \"由 Microsoft FHIR 匿名化工具的配置导入\"\n\
             basis = [\"Tools for Health Data Anonymization, FHIR configuration\"]\n\
             unmatched = \"keep\"\n",
        );
        if self.skip_errors {
            text.push_str("invalid = \"redact\"\n");
        }
        for (i, rule) in self.rules.iter().enumerate() {
            text.push_str(&format!(
                "\n[[rule]]\nmatch = {{ fhir = {} }}\naction = {}\nsource = \"configuration, rule \
                 {}\"\n",
                inline(&json!(rule.path)),
                inline(&rule.action),
                i + 1
            ));
        }
        text
    }
}

impl Parameters {
    fn read(node: JsonNode<'_>, notes: &mut Vec<String>) -> Result<Self, JsonError> {
        let object = node.object("`parameters`")?;
        let mut parameters = Parameters::default();
        let mut keys = Vec::new();
        for (name, node) in object.entries() {
            match name.to_ascii_lowercase().as_str() {
                "dateshiftkey" | "cryptohashkey" | "encryptkey" => {
                    if !node.is_null() && !node.text(&format!("`{name}`"))?.is_empty() {
                        keys.push(format!("`{name}`"));
                    }
                }
                "dateshiftscope" => {
                    if !node.is_null() {
                        node.choice("`dateShiftScope`", &["resource", "file", "folder"])?;
                    }
                }
                "dateshiftfixedoffsetindays" => {
                    if !node.is_null() {
                        parameters.fixed_days = Some(node.integer("`dateShiftFixedOffsetInDays`")?);
                    }
                }
                "enablepartialdatesforredact" => parameters.enable("date", node, name)?,
                "enablepartialagesforredact" => parameters.enable("age", node, name)?,
                "enablepartialzipcodesforredact" => parameters.enable("zip", node, name)?,
                "restrictedzipcodetabulationareas" => {
                    if !node.is_null() {
                        for item in node.array(&format!("`{name}`"))? {
                            let prefix = item.text(&format!("an entry of `{name}`"))?;
                            if prefix.is_empty() || !prefix.bytes().all(|b| b.is_ascii_digit()) {
                                return Err(
                                    item.fault(format!("an entry of `{name}` must be digits"))
                                );
                            }
                            parameters.restricted_zips.push(prefix);
                        }
                    }
                }
                _ => notes.push(format!("parameter `{name}` is ignored")),
            }
        }
        if !keys.is_empty() {
            notes.push(format!(
                "{} stay behind: keys do not belong in a plan; pseudonyms, ciphertexts and shifts \
                 come from the key file and differ from that tool's",
                keys.join(", ")
            ));
        }
        Ok(parameters)
    }

    fn enable(
        &mut self,
        part: &'static str,
        node: JsonNode<'_>,
        name: &str,
    ) -> Result<(), JsonError> {
        if node.boolean(&format!("`{name}`"))? {
            self.partial.push(part);
        }
        Ok(())
    }

    fn redact(&self) -> Value {
        if self.partial.is_empty() {
            return json!("redact");
        }
        // The order is that of the documentation, not that of the configuration.
        let partial: Vec<&str> =
            ["date", "age", "zip"].into_iter().filter(|part| self.partial.contains(part)).collect();
        let mut settings = json!({ "partial": partial });
        if partial.contains(&"zip") && !self.restricted_zips.is_empty() {
            settings["restricted-zips"] = json!(self.restricted_zips);
        }
        json!({ "redact": settings })
    }

    /// The other tool shifts whole days, writes the time of day as zeros, and redacts dates that it
    /// cannot shift.
    fn shift(&self) -> Value {
        json!({ "shift-date": { "max-days": LARGEST_SHIFT } })
    }
}

/// The shifts of the other tool are up to 50 days in either direction.
const LARGEST_SHIFT: u32 = 50;

impl ImportedRule {
    fn read(
        node: JsonNode<'_>,
        number: usize,
        parameters: &Parameters,
        notes: &mut Vec<String>,
    ) -> Result<Self, JsonError> {
        let object = node.object("a rule")?;
        let required =
            |name: &str| object.get(name).ok_or_else(|| node.fault(format!("`{name}` is missing")));
        let path = required("path")?.text("`path`")?;
        if path.trim().is_empty() {
            return Err(required("path")?.fault("`path` is empty"));
        }
        let method = required("method")?.choice("`method`", &METHODS)?;
        let mut known = vec!["path", "method"];
        let action = match method {
            "keep" => json!("keep"),
            "redact" => parameters.redact(),
            "dateShift" => parameters.shift(),
            "cryptoHash" => {
                known.push("truncateToMaxLength");
                hash(&object, number, notes)?
            }
            "encrypt" => json!("encrypt"),
            // Removing the resource also removes its entry.
            "remove" if path.trim_start().starts_with(ENTRY) => json!("drop-row"),
            "remove" => json!("redact"),
            "pseudonymize" => {
                known.extend(["domain", "namespace", "domain-prefix"]);
                pseudonymize(&object)?
            }
            "substitute" => {
                known.push("replaceWith");
                substitute(required("replaceWith")?)
            }
            "perturb" => {
                known.extend(["span", "rangeType", "roundTo"]);
                perturb(required("span")?, &object)?
            }
            _ => {
                known.extend(["cases", "otherValues"]);
                generalize(required("cases")?, &object)?
            }
        };
        for name in
            object.names().filter(|name| !known.iter().any(|k| k.eq_ignore_ascii_case(name)))
        {
            notes.push(format!(
                "rule {number}: `{name}` is not a setting of {method}, and is ignored"
            ));
        }
        let removes = matches!(method, "redact" | "remove");
        let mut path = of_one_type(&corrected(path, number, notes), removes, number, notes);
        if action == "drop-row" && !path.contains(".resource.") && !path.ends_with(".resource") {
            path.push_str(".resource");
        }
        Ok(ImportedRule { offset: node.offset(), path, action })
    }
}

/// Adds notes on methods that behave differently here, each once.
fn explain(rules: &[ImportedRule], parameters: &Parameters, notes: &mut Vec<String>) {
    if uses(rules, "shift-date") {
        notes.push(
            "dateShift: the time of day stays, which that tool writes as zeros; a date without a \
             day cannot be shifted and is removed, its year too; a date that shows an age over 89 \
             is shifted like any other"
                .to_owned(),
        );
        notes.push(
            "dateShift: the shift belongs to the patient, in all files of a study, whatever \
             `dateShiftScope` says; it is never 0"
                .to_owned(),
        );
        if parameters.fixed_days.is_some() {
            notes.push(
                "dateShiftFixedOffsetInDays is ignored: an offset that the plan discloses gives \
                 no protection"
                    .to_owned(),
            );
        }
    }
    if uses(rules, "encrypt") {
        notes.push(
            "encrypt: AES-SIV under the key file in place of AES-CBC, so that equal values of a \
             study stay equal"
                .to_owned(),
        );
    }
    if uses(rules, "substitute") {
        notes.push(
            "substitute: an object takes the place of the whole element, with what earlier rules \
             keep inside"
                .to_owned(),
        );
    }
    if uses(rules, "pseudonymize") {
        notes
            .push("pseudonymize: pseudonyms come from the key file, not from a service".to_owned());
    }
    if uses(rules, "redact") && parameters.partial.contains(&"date") {
        notes.push(
            "enablePartialDatesForRedact: ages are calculated at the action's `as-of` date \
             instead of today, so that a run is reproducible"
                .to_owned(),
        );
    }
}

fn uses(rules: &[ImportedRule], name: &str) -> bool {
    rules.iter().any(|rule| match &rule.action {
        Value::String(action) => action == name,
        other => other.get(name).is_some(),
    })
}

/// Writes a JSON value as TOML on one line.
fn inline(value: &Value) -> String {
    match value {
        Value::Object(map) => {
            let entries: Vec<String> = map
                .iter()
                .map(|(name, value)| format!("{} = {}", key(name), inline(value)))
                .collect();
            format!("{{ {} }}", entries.join(", "))
        }
        Value::Array(items) => {
            format!("[{}]", items.iter().map(inline).collect::<Vec<_>>().join(", "))
        }
        Value::String(text) => toml::Value::from(text.as_str()).to_string(),
        // TOML has no null. Actions read an empty text as no value.
        Value::Null => "\"\"".to_owned(),
        other => other.to_string(),
    }
}

fn key(name: &str) -> String {
    let bare = !name.is_empty()
        && name.bytes().all(|b| b.is_ascii_alphanumeric() || b == b'-' || b == b'_');
    if bare { name.to_owned() } else { toml::Value::from(name).to_string() }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::action;
    use crate::plan::{Invalid, Match, Unmatched};

    /// The action that one rule becomes.
    fn mapped(rule: &str, parameters: &str) -> Value {
        let text = format!(r#"{{ "fhirPathRules": [{rule}], "parameters": {parameters} }}"#);
        read(&text)
            .unwrap_or_else(|fault| panic!("{rule}: {}", fault.message))
            .rules
            .remove(0)
            .action
    }

    fn read(text: &str) -> Result<Configuration, JsonError> {
        Configuration::read(JsonNode(&json::parse(text)?))
    }

    fn refused(text: &str) -> String {
        import(text).unwrap_err().to_string()
    }

    #[test]
    fn each_method_has_its_action() {
        let plain = |method: &str| {
            mapped(&format!(r#"{{"path": "Patient.id", "method": "{method}"}}"#), "{}")
        };
        assert_eq!(plain("keep"), "keep");
        assert_eq!(plain("redact"), "redact");
        assert_eq!(plain("dateshift"), json!({ "shift-date": { "max-days": 50 } }));
        assert_eq!(plain("cryptoHash"), "hash");
        assert_eq!(plain("ENCRYPT"), "encrypt");
    }

    #[test]
    fn redaction_keeps_the_parts_that_the_parameters_allow() {
        let rule = r#"{"path": "Patient.birthDate", "method": "redact"}"#;
        assert_eq!(
            mapped(
                rule,
                r#"{"enablePartialZipCodesForRedact": true, "enablePartialDatesForRedact": true, "enablePartialAgesForRedact": false,
                    "restrictedZipCodeTabulationAreas": ["036", "059"]}"#
            ),
            json!({ "redact": { "partial": ["date", "zip"], "restricted-zips": ["036", "059"] } })
        );
        assert_eq!(
            mapped(rule, r#"{"restrictedZipCodeTabulationAreas": ["036"]}"#),
            "redact",
            "the list counts only where postcodes are kept in part"
        );
    }

    #[test]
    fn perturbation_has_its_span_range_and_rounding() {
        let perturb = |settings: &str| {
            mapped(
                &format!(
                    r#"{{"path": "Condition.onset as Age", "method": "perturb", {settings}}}"#
                ),
                "{}",
            )["perturb"]
                .take()
        };
        assert_eq!(perturb(r#""span": 6"#), json!({ "span": 6.0, "decimals": 2 }));
        assert_eq!(
            perturb(r#""span": "0.1", "rangeType": "proportional", "roundTo": "0""#),
            json!({ "span": 0.1, "range": "proportional", "decimals": 0 })
        );
        assert_eq!(
            perturb(r#""span": 6, "rangeType": "Fixed", "roundTo": 0"#),
            json!({ "span": 6.0, "decimals": 0 })
        );
    }

    #[test]
    fn generalization_has_its_cases_in_order() {
        let rule = r#"{
            "path": "Observation.value.ofType(Quantity).value", "method": "generalize", "otherValues": "keep",
            "cases": { "$this >= 20 and $this < 40": "40", "$this >= 0": 20, "true": "($this div 10)*10" }
        }"#;
        assert_eq!(
            mapped(rule, "{}"),
            json!({ "recode": { "cases": [
                { "when": "$this >= 20 and $this < 40", "value": "40" },
                { "when": "$this >= 0", "value": "20" },
                { "when": "true", "value": "($this div 10)*10" },
            ], "otherwise": "keep" } })
        );
    }

    #[test]
    fn substitutes_are_texts_or_fragments() {
        let with = |value: &str| {
            mapped(
                &format!(
                    r#"{{"path": "Patient.address", "method": "substitute", "replaceWith": {value}}}"#
                ),
                "{}",
            )
        };
        assert_eq!(with(r#""12233""#), json!({ "substitute": { "with": "12233" } }));
        assert_eq!(with(r#"{"city": "x"}"#), json!({ "substitute": { "with": { "city": "x" } } }));
        assert_eq!(
            with(r#""{\"city\": \"x\"}""#),
            json!({ "substitute": { "with": { "city": "x" } } })
        );
    }

    #[test]
    fn a_rule_holds_for_the_type_that_its_path_begins_with() {
        let mut notes = Vec::new();
        let mut of = |path: &str| of_one_type(path, false, 1, &mut notes);
        assert_eq!(of("Patient.name | telecom"), "Patient.name | Patient.telecom");
        assert_eq!(
            of("Patient.name|nodesByType('Address')"),
            "Patient.name | Patient.nodesByType('Address')"
        );
        assert_eq!(
            of("Condition.onset | Condition.abatement as Age"),
            "Condition.onset | Condition.abatement as Age"
        );
        for all in [
            "Resource.id | id",
            "nodesByType('date') | nodesByType('instant')",
            "Patient.where(a = '|')",
        ] {
            assert_eq!(of(all), all);
        }
        assert_eq!(of("Patient.name | Person.name"), "Patient.name");
        assert!(notes.len() == 1 && notes[0].contains("`Person.name` is ignored"));
        let both = "Patient.name | Person.name";
        assert_eq!(of_one_type(both, true, 1, &mut notes), both, "what is to go goes");
    }

    #[test]
    fn settings_of_fhir_pseudonymizer_are_read_from_yaml() {
        let text = "---\n# a comment\nfhirVersion: R4\nfhirPathRules:\n  - path: \
            nodesByType('Identifier').where(type.coding.where(code='MR').exists()).value\n    \
            method: pseudonymize\n    domain: patients\n\x20 - {path: Resource.id, method: \
            cryptoHash, truncateToMaxLength: 32}\n  - path: Patient.birthDate\n    method: \
            generalize\n    cases:\n      \"$this < @1931-01-01\": \"@1930-01-01\"\n      \
            \"$this\": \"$this.toString().substring(0, 4)\"\n\x20 - path: Patient.address\n    \
            method: substitute\n    replaceWith: |\n      {\"city\": \"x\"}\n  - path: \
            Bundle.entry.where(resource is Encounter)\n    method: remove\nparameters:\n  \
            cryptoHashKey: hunter2\n";
        let imported = import(text).unwrap();
        let actions: Vec<Value> =
            imported.plan.rules.iter().map(|rule| action::to_json(&*rule.action)).collect();
        assert_eq!(
            actions,
            [
                json!({ "pseudonymize": { "namespace": "patients" } }),
                json!({ "hash": { "length": 32 } }),
                json!({ "recode": { "cases": [
                    { "when": "$this < @1931-01-01", "value": "@1930-01-01" },
                    { "when": "$this", "value": "$this.toString().substring(0, 4)" },
                ] } }),
                json!({ "substitute": { "with": { "city": "x" } } }),
                json!("drop-row"),
            ]
        );
        let whole = Match::Fhir("Bundle.entry.where(resource is Encounter).resource".into());
        assert_eq!(imported.plan.rules[4].matcher, whole);
        assert!(!imported.text.contains("hunter"));
        let fault =
            import("fhirPathRules:\n  - path: Patient.id\n    method: redcat\n").unwrap_err();
        assert_eq!((fault.line, fault.column), (3, 13), "{fault}");
        assert_eq!(import("fhirPathRules:\n  - [\n").unwrap_err().line, 3);
    }

    #[test]
    fn a_configuration_is_a_plan_with_its_rules_in_order() {
        let imported = import(
            r#"{
                // comments and trailing commas are read over
                "fhirVersion": "R4", "processingErrors": "skip",
                "fhirPathRules": [
                    {"path": "nodesByType('HumanName').use", "method": "keep"},
                    {"path": "nodesByType('HumanName')", "method": "redact"}, /* the rest */
                ],
            }"#,
        )
        .unwrap();
        let plan = &imported.plan;
        assert_eq!(plan.head.unmatched, Unmatched::Keep, "what no rule reaches is kept there");
        assert_eq!(plan.head.invalid, Invalid::Redact);
        let paths: Vec<&Match> = plan.rules.iter().map(|rule| &rule.matcher).collect();
        assert_eq!(
            paths,
            [
                &Match::Fhir("nodesByType('HumanName').use".into()),
                &Match::Fhir("nodesByType('HumanName')".into())
            ]
        );
        assert_eq!(plan.rules[1].source.as_deref(), Some("configuration, rule 2"));
    }

    #[test]
    fn keys_stay_behind_and_a_note_says_so() {
        let text = r#"{"fhirPathRules": [{"path": "Patient.id", "method": "keep"}],
            "parameters": {"dateShiftKey": "hunter2", "cryptoHashKey": "hunter3", "encryptKey": ""}}"#;
        let imported = import(text).unwrap();
        assert!(!imported.text.contains("hunter"));
        assert!(
            imported
                .notes
                .iter()
                .any(|n| n.starts_with("`dateShiftKey`, `cryptoHashKey` stay behind"))
        );
    }

    #[test]
    fn names_out_of_the_configuration_cannot_leave_their_comment() {
        let text = r#"{"fhirPathRules": [], "x\n[[rule]]\nmatch = { column = \"*\" }\naction = \"keep\"": 1}"#;
        let imported = import(text).unwrap();
        assert!(imported.plan.rules.is_empty());
        assert!(imported.notes.iter().any(|note| note.contains("is ignored")));
        let path = r#"{"fhirPathRules": [{"path": "Patient.where(a='\"\"\"\n[[rule]]\\')", "method": "keep"}]}"#;
        let plan = import(path).unwrap().plan;
        assert_eq!(
            plan.rules[0].matcher,
            Match::Fhir("Patient.where(a='\"\"\"\n[[rule]]\\')".into())
        );
    }

    #[test]
    fn a_misspelt_element_of_the_sample_is_corrected() {
        let text = r#"{"fhirPathRules": [{"path": "HealthcareService.notAvaliable.description", "method": "redact"}]}"#;
        let imported = import(text).unwrap();
        assert_eq!(
            imported.plan.rules[0].matcher,
            Match::Fhir("HealthcareService.notAvailable.description".into())
        );
        assert!(imported.notes.iter().any(|note| note.contains("notAvaliable")));
    }

    #[test]
    fn faults_have_their_line_column_and_suggestion() {
        for (text, fault) in [
            ("{\n  \"fhirPathRules\": [", "line 2, column 20: Unterminated array"),
            ("{ é: 1 }", "line 1, column 3: Expected string for object property"),
            ("[]", "line 1, column 1: a configuration must be an object"),
            ("{}", "line 1, column 1: `fhirPathRules` is missing"),
            (
                "{\"fhirVersion\": \"Stu3\", \"fhirPathRules\": []}",
                "line 1, column 17: `fhirVersion` `Stu3` is not supported; resources are read as \
                 FHIR R4",
            ),
            (
                "{\"processingErrors\": \"raze\", \"fhirPathRules\": []}",
                "line 1, column 22: `processingErrors` must be one of raise, skip, not `raze`; did \
                 you mean `raise`?",
            ),
            (
                "{\"fhirPathRules\": [\n  {\"path\": \"Patient.id\", \"method\": \"redcat\"}\n]}",
                "line 2, column 36: rule 1: `method` must be one of keep, redact, dateShift, \
                 cryptoHash, encrypt, substitute, perturb, generalize, pseudonymize, remove, not \
                 `redcat`; did you mean `redact`?",
            ),
            (
                "{\"fhirPathRules\": [{\"path\": \"a\"}]}",
                "line 1, column 20: rule 1: `method` is missing",
            ),
            (
                "{\"fhirPathRules\": [{\"path\": \"a\", \"path\": \"b\", \"method\": \"keep\"}]}",
                "line 1, column 42: rule 1: `path` is given twice",
            ),
            (
                "{\"fhirPathRules\": [{\"path\": \"a\", \"method\": \"perturb\", \"span\": -1}]}",
                "line 1, column 63: rule 1: `span` must not be negative",
            ),
            (
                "{\"fhirPathRules\": [{\"path\": \"a\", \"method\": \"generalize\", \"cases\": \
                 {\"true\": \"1\", \"$this >\": \"1\"}}]}",
                "line 1, column 92: rule 1: case 2, `when`: column 8: expected a name or a value, \
                 found the end; conditions and results are FHIRPath over `$this`",
            ),
            (
                "{\"fhirPathRules\": [], \"parameters\": {\"dateShiftScope\": \"patient\"}}",
                "line 1, column 56: `dateShiftScope` must be one of resource, file, folder, not \
                 `patient`",
            ),
            (
                "{\"fhirPathRules\": [], \"parameters\": {\"enablePartialAgesForRedact\": 1}}",
                "line 1, column 68: `enablePartialAgesForRedact` must be `true` or `false`",
            ),
        ] {
            assert_eq!(refused(text), fault, "{text}");
        }
    }

    proptest::proptest! {
        #[test]
        fn no_text_makes_it_panic(text in "[{}\\[\\]:,\"/*\\\\ a\u{e9}\n]{0,40}") {
            let _ = import(&text);
        }
    }
}
