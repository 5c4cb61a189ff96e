//! Reads FHIR R4 Consent resources: single ones, bundles and NDJSON.
//!
//! Permissions are read narrowly and denials widely. A code has its narrowest meaning in a
//! permission and its widest in a denial. A restriction that has no equivalent here invalidates a
//! permission, and widens a denial. Of several dates, a permission has the earliest.
//!
//! A form is recorded whole or not at all: its denial without its permission would turn a signed
//! consent into an objection.

mod mii;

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

use super::{Defaults, Fields, Origin, Pages, RegisterError, Row, Sink, invalid};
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
    code: Vec<Concept>,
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

/// What one Consent resource comes to: all of its decisions, or one faulty row.
struct Form {
    rows: Vec<Row>,
    /// Whether it denies something, even if that is not recorded.
    refuses: bool,
    /// Whether its consent ends early, with its permission to collect data.
    limits_collection: bool,
}

impl Form {
    fn whole(mut rows: Vec<Row>) -> Self {
        let refuses = rows
            .iter()
            .any(|row| matches!(row, Row::Valid(_, it) if it.kind.effect() == Effect::Deny));
        let unreadable = rows.iter().position(|row| matches!(row, Row::Unreadable(_)));
        let skipped = rows.iter().position(|row| matches!(row, Row::Skipped(_)));
        if let Some(faulty) = unreadable.or(skipped) {
            rows = vec![rows.swap_remove(faulty)];
        }
        Self { rows, refuses, limits_collection: false }
    }

    /// A form that denies something, and has no equivalent in the register.
    fn unsupported() -> Self {
        Self { refuses: true, ..Self::whole(vec![Row::Skipped("provision")]) }
    }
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
    pages: &mut Pages,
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
            match resource["resourceType"].as_str() {
                Some("Bundle") => {
                    pages.add(&resource);
                    resolve_patients(&mut resource);
                    let entries = resource["entry"].as_array_mut().into_iter().flatten().rev();
                    stack.extend(entries.map(|entry| {
                        entry.get_mut("resource").map(Value::take).unwrap_or_default()
                    }));
                    continue;
                }
                Some("Consent") => read_consent(resource, number + 1, defaults, sink)?,
                Some(_) if !contains_consent(&resource) => {}
                _ => {
                    let origin = Origin { number: number + 1, ..Origin::default() };
                    sink(origin, Row::Unreadable("resourceType"))?;
                }
            }
            number += 1;
        }
    }
    Ok(())
}

fn read_consent(
    resource: Value,
    number: usize,
    defaults: &Defaults,
    sink: Sink<'_>,
) -> Result<(), RegisterError> {
    let Ok(consent) = Consent::deserialize(&resource) else {
        return sink(Origin { number, ..Origin::default() }, Row::Unreadable("Consent"));
    };
    let (patient, date) = (consent.patient.id().unwrap_or_default(), day(&consent.date_time));
    let is_draft = matches!(consent.status.as_str(), "draft" | "proposed");
    let effect = match is_draft {
        _ if consent.is_about_care() && !consent.provision.denies_a_purpose() => None,
        true => (consent.opts_out() || consent.provision.is_refusal()).then_some(Effect::Deny),
        false => Some(Effect::Permit),
    };
    let form = match is_draft {
        true => Ok(Form::whole(vec![Row::Skipped("status")])),
        false => read_form(&consent, resource, defaults),
    };
    let Form { rows, refuses, limits_collection } =
        form.unwrap_or_else(|field| Form::whole(vec![Row::Unreadable(field)]));
    let effect = if refuses { Some(Effect::Deny) } else { effect };
    let origin = Fields { patient, date, ..Fields::default() }.origin(number);
    rows.into_iter().try_for_each(|row| sink(Origin { effect, limits_collection, ..origin }, row))
}

/// Whether another resource has a Consent inside, which would be skipped with it.
fn contains_consent(value: &Value) -> bool {
    match value {
        Value::Object(members) => {
            value["resourceType"] == "Consent" || members.values().any(contains_consent)
        }
        Value::Array(items) => items.iter().any(contains_consent),
        _ => false,
    }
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

fn read_form(
    consent: &Consent,
    mut resource: Value,
    defaults: &Defaults,
) -> Result<Form, &'static str> {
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
        _ => return Err("status"),
    };
    // Such a form is about care, but may still forbid a use of data.
    let is_about_care = consent.is_about_care();
    if is_about_care && !consent.provision.denies_a_purpose() {
        return Ok(Form::whole(vec![Row::Skipped("scope")]));
    }
    if !consent.modifier_extension.is_empty() {
        return Err("modifierExtension");
    }
    let fields = Fields {
        patient: consent.patient.id().ok_or("patient")?,
        form: consent.policy.first().map_or("", |policy| &policy.uri),
        digest: extension(&consent.extension, "urn:medveil:consent-form").unwrap_or(&digest),
        ..Fields::default()
    };
    if mii::is_broad_consent(consent) {
        return Ok(mii::read(consent, fields, defaults));
    }
    let (root, rule) = (&consent.provision, &consent.policy_rule);
    let opts_in = rule.has("OPTIN") || rule.has("OPTINR");
    let opts_out = consent.opts_out();
    // Some systems list permitted uses here; HL7's examples list exceptions.
    if opts_in && root.r#type.is_none() && root.is_restricted() {
        return Err("provision.type");
    }
    let base = root
        .r#type
        .or(opts_out.then_some(Effect::Deny))
        .or(opts_in.then_some(Effect::Permit))
        .ok_or("provision.type")?;
    let (mut decisions, mut stack) = (Vec::new(), vec![(vec![root], base)]);
    // An opt-out denies everything, whatever its root provision is about.
    if opts_out && (base == Effect::Permit || root.is_restricted()) {
        decisions.push((Vec::new(), DecisionKind::Objection));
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
            decisions.push((chain.clone(), kind));
        }
        for inner in chain.first().into_iter().flat_map(|outer| &outer.provision) {
            stack.push(([&[inner], &chain[..]].concat(), inner.r#type.ok_or("provision.type")?));
        }
    }
    // A denial of some records or persons would be widened until it cancels the permission.
    let permits = decisions.iter().any(|(_, kind)| kind.effect() == Effect::Permit);
    let mut provisions = decisions.iter().flat_map(|(chain, _)| chain.first());
    if permits && provisions.any(|provision| provision.is_unsupported_exclusion()) {
        return Ok(Form::unsupported());
    }
    // An exception lifts only the objection of its own day, so its whole form has one date.
    let exceptions = decisions.iter().filter(|(_, kind)| *kind == DecisionKind::Exception);
    let form_date =
        exceptions.map(|(chain, _)| consent.date(chain, Effect::Permit, defaults)).min();
    let rows = decisions.iter().map(|(chain, kind)| {
        let date = form_date.unwrap_or_else(|| consent.date(chain, kind.effect(), defaults));
        consent.row(chain, *kind, Fields { date, ..fields }, defaults)
    });
    Ok(Form::whole(rows.collect()))
}

impl Consent {
    fn is_about_care(&self) -> bool {
        self.scope.has("adr") || self.scope.has("treatment")
    }

    fn opts_out(&self) -> bool {
        self.policy_rule.has("OPTOUT") || self.policy_rule.has("OPTOUTE")
    }

    /// The day of a decision. `dateTime` may be the day on which an old form was indexed, so a
    /// permission has its earliest date, and a denial its latest one that has come.
    fn date<'a>(&'a self, chain: &[&'a Provision], effect: Effect, defaults: &Defaults) -> &'a str {
        let starts = chain.iter().map(|provision| day(&provision.period.start));
        let has_come = |date: &&str| {
            let date_ms = Fields { date, ..Fields::default() }.origin(0).date_ms;
            date_ms.is_some_and(|date_ms| !defaults.is_future(date_ms))
        };
        let indexed = Some(day(&self.date_time)).filter(|date| !date.is_empty());
        // Dates of FHIR sort as text.
        let date = match effect {
            Effect::Permit => starts.filter(|date| !date.is_empty()).chain(indexed).min(),
            Effect::Deny => starts.filter(has_come).chain(indexed).max(),
        };
        date.unwrap_or_default()
    }

    /// Reads the first provision of `chain`. It inherits what it lacks from those around it.
    fn row(
        &self,
        chain: &[&Provision],
        kind: DecisionKind,
        fields: Fields<'_>,
        defaults: &Defaults,
    ) -> Row {
        // `None` stands for a code without an equivalent.
        let inherit = |read: &dyn Fn(&Provision) -> Option<Vec<&str>>| {
            let mut lists =
                chain.iter().map(|provision| read(provision).map(|list| list.join(" ")));
            lists.find(|list| list.as_deref() != Some("")).unwrap_or(Some(String::new()))
        };
        let values = [
            inherit(&|own| own.purposes(kind.effect())),
            inherit(&|own| own.class.iter().map(|class| class.local("data-class")).collect()),
            inherit(&|own| own.actor.iter().map(Actor::recipient).collect()),
            inherit(&|own| Some(Vec::from_iter(extension(&own.modifier_extension, STUDY)))),
            inherit(&|own| Some(Vec::from_iter(extension(&own.modifier_extension, COMMERCE)))),
            inherit(&|own| Some(vec![day(&own.period.start)])),
            inherit(&|own| Some(vec![day(&own.period.end)])),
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
                // The scope means one research protocol, so it permits only a study that is named.
                Effect::Permit if study.is_empty() => "",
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
        self.names_uses() || !self.is_supported()
    }

    fn names_uses(&self) -> bool {
        self.purpose.len() + self.class.len() + self.actor.len() + self.modifier_extension.len() > 0
    }

    /// Whether it denies no purpose of its own, but data or recipients that cannot be named here.
    fn is_unsupported_exclusion(&self) -> bool {
        let is_understood = self.is_supported()
            && self.class.iter().all(|class| class.local("data-class").is_some())
            && self.actor.iter().all(|actor| actor.recipient().is_some());
        self.r#type == Some(Effect::Deny) && self.purpose.is_empty() && !is_understood
    }

    fn denies_a_purpose(&self) -> bool {
        self.r#type == Some(Effect::Deny) && !self.purpose.is_empty()
            || self.provision.iter().any(Provision::denies_a_purpose)
    }

    /// The names of its purposes; `None` if a code has no equivalent.
    fn purposes(&self, effect: Effect) -> Option<Vec<&str>> {
        let lists = self.purpose.iter().map(|coding| coding.purposes(effect));
        Some(lists.collect::<Option<Vec<_>>>()?.concat())
    }

    fn is_refusal(&self) -> bool {
        self.r#type != Some(Effect::Permit)
            && (self.r#type.is_some() || self.provision.iter().any(Provision::is_refusal))
    }

    fn only_permits(&self) -> bool {
        self.r#type == Some(Effect::Permit) && self.provision.is_empty()
    }

    fn has_unknown_elements(&self) -> bool {
        self.other.keys().any(|name| name != "id" && name != "extension")
    }

    fn is_supported(&self) -> bool {
        self.code.is_empty()
            && !self.has_unknown_elements()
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

    /// The purposes that lie wholly within a code of a permission, or that overlap one of a denial.
    /// See <https://hl7.org/fhir/R4/v3/ActReason/cs.html> for the codes and their children.
    fn purposes(&self, effect: Effect) -> Option<Vec<&str>> {
        use Purpose::*;
        let (narrow, wide): (&[Purpose], &[Purpose]) = match self.code.as_str() {
            // It includes research on origin and ancestry, and the development of methods.
            "HRESCH" => (&[HealthResearch], &[GeneralResearch]),
            "CLINTRCH" => (&[ClinicalTrial], &[ClinicalTrial, DrugDevelopment]),
            "TREAT" => (&[ClinicalCare], &[ClinicalCare, ClinicalTrial, HealthSurveillance]),
            "ETREAT" => (&[EmergencyCare], &[EmergencyCare]),
            "PUBHLTH" => (&[PublicHealth], &[PublicHealth]),
            "HPAYMT" => (&[BasicInsurance, Claims], &[Insurance]),
            "HOPERAT" => (&[Operations], &[Operations, Insurance, Oversight]),
            "HQUALIMP" => (&[QualityControl], &[QualityControl]),
            code => {
                let duo = Purpose::ALL.iter().find(|purpose| purpose.duo() == Some(code));
                return Some(vec![duo.map(|purpose| purpose.name()).or(self.local("purpose"))?]);
            }
        };
        let purposes = if effect == Effect::Permit { narrow } else { wide };
        Some(purposes.iter().map(|purpose| purpose.name()).collect())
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

/// The date of a FHIR `dateTime`.
fn day(date_time: &str) -> &str {
    date_time.split('T').next().unwrap_or_default()
}

fn extension<'a>(all: &'a [Extension], url: &str) -> Option<&'a str> {
    all.iter().find(|extension| extension.url == url).map(|extension| extension.value.as_str())
}
