//! Reads FHIR R4 Consent resources: single ones, bundles and NDJSON.
//!
//! A restriction that has no equivalent here invalidates a permission, and widens a denial.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{BufRead as _, BufReader};
use std::path::Path;

use medveil_errors::message;
use medveil_ledger::Digest;
use medveil_ledger::vocabulary::{Effect, Purpose};
use medveil_protocol::register::DecisionKind;
use serde::Deserialize;
use serde::de::IgnoredAny;
use serde_json::Value;
use sha2::{Digest as _, Sha256};

use super::{Defaults, Fields, RegisterError, Row, Sink, invalid};
use crate::error::file_fault;

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Consent {
    status: String,
    scope: Concept,
    patient: Reference,
    date_time: String,
    policy: Vec<Policy>,
    policy_rule: Concept,
    extension: Vec<Extension>,
    modifier_extension: Vec<IgnoredAny>,
    provision: Provision,
}

#[derive(Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Provision {
    r#type: Option<Effect>,
    period: Period,
    purpose: Vec<Coding>,
    class: Vec<Coding>,
    actor: Vec<Actor>,
    modifier_extension: Vec<Extension>,
    provision: Vec<Provision>,
    #[serde(flatten)]
    other: BTreeMap<String, IgnoredAny>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Period {
    start: String,
    end: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Concept {
    coding: Vec<Coding>,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Coding {
    system: String,
    #[serde(alias = "value")]
    code: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Reference {
    reference: String,
    identifier: Coding,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Actor {
    reference: Reference,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Policy {
    uri: String,
}

#[derive(Default, Deserialize)]
#[serde(default)]
struct Extension {
    url: String,
    #[serde(rename = "valueString", alias = "valueCode")]
    value: String,
}

const COMMERCE: &str = "urn:medveil:commerce";
const STUDY: &str = "urn:medveil:study";

/// Opens a file if it begins with a JSON object.
pub(super) fn open(path: &Path) -> Result<Option<BufReader<File>>, RegisterError> {
    if !path.is_file() {
        return Ok(None);
    }
    let mut file = BufReader::new(File::open(path).map_err(file_fault(path))?);
    let head = file.fill_buf().map_err(file_fault(path))?;
    let mark = if head.starts_with(b"\xef\xbb\xbf") { 3 } else { 0 };
    let is_json = head[mark..].trim_ascii_start().starts_with(b"{");
    file.consume(mark);
    Ok(is_json.then_some(file))
}

pub(super) fn read(
    path: &Path,
    file: BufReader<File>,
    defaults: &Defaults,
    sink: Sink<'_>,
) -> Result<(), RegisterError> {
    let mut number = 0;
    for value in serde_json::Deserializer::from_reader(file).into_iter::<Value>() {
        let mut stack = vec![value.map_err(|error| {
            let line = error.line();
            invalid(
                path,
                message!(
                    "consent.input",
                    "invalid JSON in line {line}",
                    "第 {line} 行不是有效的 JSON"
                ),
            )
        })?];
        while let Some(mut resource) = stack.pop() {
            let rows = match resource["resourceType"].as_str() {
                Some("Bundle") => {
                    resolve_patients(&mut resource);
                    let entries = resource["entry"].as_array_mut().into_iter().flatten().rev();
                    stack.extend(entries.map(|entry| {
                        entry.get_mut("resource").map(Value::take).unwrap_or_default()
                    }));
                    continue;
                }
                Some("Consent") => {
                    rows(resource, defaults).unwrap_or_else(|field| vec![Row::Unreadable(field)])
                }
                Some(_) => Vec::new(),
                None => vec![Row::Unreadable("resourceType")],
            };
            number += 1;
            rows.into_iter().try_for_each(|row| sink(number, row))?;
        }
    }
    Ok(())
}

/// Replaces references to the `fullUrl` of a bundle's Patient by that patient's id.
fn resolve_patients(bundle: &mut Value) {
    let Some(entries) = bundle["entry"].as_array_mut() else { return };
    let patients = entries.iter().filter(|entry| entry["resource"]["resourceType"] == "Patient");
    let ids: BTreeMap<String, String> = patients
        .filter_map(|entry| {
            let (url, id) = entry["fullUrl"].as_str().zip(entry["resource"]["id"].as_str())?;
            Some((url.to_owned(), format!("Patient/{id}")))
        })
        .collect();
    for entry in entries {
        if let Some(Value::String(reference)) = entry.pointer_mut("/resource/patient/reference")
            && let Some(id) = ids.get(reference)
        {
            reference.clone_from(id);
        }
    }
}

fn rows(mut resource: Value, defaults: &Defaults) -> Result<Vec<Row>, &'static str> {
    let consent = Consent::deserialize(&resource).map_err(|_| "Consent")?;
    // Without the digest of a paper form, the resource is the form. Servers change `meta`.
    resource.as_object_mut().and_then(|members| members.remove("meta"));
    resource.sort_all_objects();
    let digest = defaults
        .digest
        .unwrap_or_else(|| Digest(Sha256::digest(resource.to_string()).into()))
        .to_string();
    let has_ended = match consent.status.as_str() {
        "active" => false,
        "inactive" | "rejected" | "entered-in-error" => true,
        "draft" | "proposed" => return Ok(vec![Row::Skipped("status")]),
        _ => return Err("status"),
    };
    // Such a form is about care, but may still forbid a use of data.
    let is_about_care = consent.scope.has("adr") || consent.scope.has("treatment");
    if is_about_care && !consent.provision.denies_a_purpose() {
        return Ok(vec![Row::Skipped("scope")]);
    }
    if !consent.modifier_extension.is_empty() {
        return Err("modifierExtension");
    }
    let fields = Fields {
        patient: consent.patient.id().ok_or("patient")?,
        date: consent.date_time.split('T').next().unwrap_or_default(),
        form: consent.policy.first().map_or("", |policy| &policy.uri),
        digest: extension(&consent.extension, "urn:medveil:consent-form").unwrap_or(&digest),
        ..Fields::default()
    };
    let (root, rule) = (&consent.provision, &consent.policy_rule);
    let opts_in = rule.has("OPTIN") || rule.has("OPTINR");
    let opts_out = rule.has("OPTOUT") || rule.has("OPTOUTE");
    // Some systems mean what is permitted, and HL7's examples what is excepted.
    if opts_in && root.r#type.is_none() && root.is_restricted() {
        return Err("provision.type");
    }
    let base = root
        .r#type
        .or(opts_out.then_some(Effect::Deny))
        .or(opts_in.then_some(Effect::Permit))
        .ok_or("provision.type")?;
    let (mut rows, mut stack) = (Vec::new(), vec![(vec![root], base)]);
    // An opt-out denies everything, whatever its root provision is about.
    if opts_out && (base == Effect::Permit || root.is_restricted()) {
        rows.push(consent.row(&[], DecisionKind::Objection, fields, defaults));
    }
    while let Some((chain, effect)) = stack.pop() {
        let kind = match (effect, chain.len()) {
            (Effect::Deny, _) => DecisionKind::Objection,
            _ if has_ended => DecisionKind::Withdrawal,
            (_, 1) if opts_out && root.only_permits() => DecisionKind::Exception,
            (_, 2)
                if base == Effect::Deny && root.provision.iter().all(Provision::only_permits) =>
            {
                DecisionKind::Exception
            }
            _ => DecisionKind::Consent,
        };
        if !is_about_care || effect == Effect::Deny {
            rows.push(consent.row(&chain, kind, fields, defaults));
        }
        for inner in chain.first().into_iter().flat_map(|outer| &outer.provision) {
            stack.push(([&[inner], &chain[..]].concat(), inner.r#type.ok_or("provision.type")?));
        }
    }
    Ok(rows)
}

impl Consent {
    /// Reads the first provision of `chain`. It inherits what it lacks from those around it.
    fn row(
        &self,
        chain: &[&Provision],
        kind: DecisionKind,
        fields: Fields<'_>,
        defaults: &Defaults,
    ) -> Row {
        // `None` stands for a code without an equivalent.
        let inherit = |read: fn(&Provision) -> Option<Vec<&str>>| {
            let mut lists =
                chain.iter().map(|provision| read(provision).map(|list| list.join(" ")));
            lists.find(|list| list.as_deref() != Some("")).unwrap_or(Some(String::new()))
        };
        let values = [
            inherit(|own| own.purpose.iter().map(Coding::purpose).collect()),
            inherit(|own| own.class.iter().map(|class| class.local("data-class")).collect()),
            inherit(|own| own.actor.iter().map(Actor::recipient).collect()),
            inherit(|own| Some(Vec::from_iter(extension(&own.modifier_extension, STUDY)))),
            inherit(|own| Some(Vec::from_iter(extension(&own.modifier_extension, COMMERCE)))),
            inherit(|own| Some(own.period.start.split('T').take(1).collect())),
            inherit(|own| Some(own.period.end.split('T').take(1).collect())),
        ];
        let is_understood = values.iter().all(Option::is_some)
            && chain.iter().all(|provision| provision.is_supported());
        if kind.effect() == Effect::Permit && !is_understood {
            return Row::Skipped("provision");
        }
        let [mut purpose, class, recipient, study, commerce, from, until] =
            values.each_ref().map(|value| value.as_deref().unwrap_or_default());
        if values[0].as_deref() == Some("") && self.scope.has("research") {
            purpose = match kind.effect() {
                Effect::Permit => Purpose::HealthResearch.name(),
                Effect::Deny => Purpose::GeneralResearch.name(),
            };
        }
        Fields { purpose, class, recipient, study, commerce, from, until, ..fields }
            .parse_as(kind, defaults)
    }
}

impl Provision {
    fn is_restricted(&self) -> bool {
        self.purpose.len() + self.class.len() + self.actor.len() + self.modifier_extension.len() > 0
            || !self.is_supported()
    }

    fn denies_a_purpose(&self) -> bool {
        self.r#type == Some(Effect::Deny) && !self.purpose.is_empty()
            || self.provision.iter().any(Provision::denies_a_purpose)
    }

    fn only_permits(&self) -> bool {
        self.r#type == Some(Effect::Permit) && self.provision.is_empty()
    }

    fn is_supported(&self) -> bool {
        self.other.keys().all(|name| name == "id" || name == "extension")
            && self
                .modifier_extension
                .iter()
                .all(|known| [STUDY, COMMERCE].contains(&&*known.url) && !known.value.is_empty())
    }
}

impl Concept {
    fn has(&self, code: &str) -> bool {
        self.coding.iter().any(|coding| coding.code == code)
    }
}

impl Coding {
    /// The code, if it belongs to this system of Medveil.
    fn local(&self, system: &str) -> Option<&str> {
        (self.system.strip_prefix("urn:medveil:") == Some(system) && !self.code.is_empty())
            .then_some(&self.code)
    }

    fn purpose(&self) -> Option<&str> {
        let purpose = match self.code.as_str() {
            "HRESCH" => Some(Purpose::HealthResearch),
            "CLINTRCH" => Some(Purpose::ClinicalTrial),
            "TREAT" => Some(Purpose::ClinicalCare),
            "ETREAT" => Some(Purpose::EmergencyCare),
            "PUBHLTH" => Some(Purpose::PublicHealth),
            "HOPERAT" => Some(Purpose::Operations),
            "HQUALIMP" => Some(Purpose::QualityControl),
            code => Purpose::ALL.iter().copied().find(|purpose| purpose.duo() == Some(code)),
        };
        purpose.map(Purpose::name).or(self.local("purpose"))
    }
}

impl Actor {
    fn recipient(&self) -> Option<&str> {
        let identifier = &self.reference.identifier;
        identifier.local("role").or(identifier.local("organisation"))
    }
}

impl Reference {
    fn id(&self) -> Option<&str> {
        if self.reference.is_empty() {
            return Some(&self.identifier.code);
        }
        let local = self.reference.rsplit_once("Patient/").and_then(|(_, id)| id.split('/').next());
        local.or(self.reference.strip_prefix("urn:uuid:"))
    }
}

fn extension<'a>(all: &'a [Extension], url: &str) -> Option<&'a str> {
    all.iter().find(|extension| extension.url == url).map(|extension| extension.value.as_str())
}
