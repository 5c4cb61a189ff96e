//! The Broad Consent of Germany's Medical Informatics Initiative (MII).
//!
//! Every such form, signed or refused, has a root provision that denies. It only says that nothing
//! is permitted but the policies below it, so it is no objection. See
//! <https://github.com/medizininformatik-initiative/kerndatensatzmodul-consent>.
//!
//! A recorded consent covers all of a patient's rows. The form does so only if it includes earlier
//! data, and only while it lets the hospital collect new ones. Anything more needs the steward's
//! word that the datasets hold no other rows.

use std::ops::RangeInclusive;

use chrono::{Months, NaiveDate};
use medveil_ledger::vocabulary::{DataClass, Effect, Purpose};
use medveil_protocol::register::DecisionKind;

use super::{Coding, Consent, Form, Provision, day};
use crate::register::{Defaults, Fields, Row};

/// The OIDs of the form's versions and of its policies, without their last numbers.
const VERSIONS: &str = "2.16.840.1.113883.3.1937.777.24.2.";
const POLICIES: &str = "2.16.840.1.113883.3.1937.777.24.5.3.";

/// The versions that are a refusal or a complete withdrawal.
const REFUSALS: [u32; 5] = [2718, 2720, 2722, 4053, 4054];
const KNOWN_POLICIES: RangeInclusive<u32> = 1..=124;
/// The module on patient data, with its policies to collect, store, use and link medical data.
const MEDICAL_DATA: &[u32] = &[1, 6, 7, 8, 9];
/// The scientific use of medical data, as a policy or by its module.
const RESEARCH: &[u32] = &[8, 1];
/// The collection of medical data, and the module that includes it for [`COLLECTION_TERM`].
const COLLECTION: &[u32] = &[6];
const PATIENT_DATA: &[u32] = &[1];
const COLLECTION_TERM: Months = Months::new(60);
/// The use of data from before the form.
const EARLIER_DATA: &[u32] = &[44, 45, 46];
/// The use by recipients outside the EU's level of protection.
const OUTSIDE_EU: &[u32] = &[48, 49];
/// The further permissions that a class needs: past and future insurance data, and biomaterial.
const OPTIONAL: [(DataClass, &[u32]); 3] = [
    (DataClass::Claims, &[13, 10]),
    (DataClass::Claims, &[17, 14]),
    (DataClass::Genomics, &[22, 18]),
];
/// Consent managers write the year 3000 for a period without an end.
const LAST_DAY: &str = "2099-12-31";

pub(super) fn is_broad_consent(consent: &Consent) -> bool {
    let mut codings = consent.provision.provision.iter().flat_map(codings);
    versions(consent).next().is_some()
        || codings.any(|coding| last_number(&coding.code, POLICIES).is_some())
}

/// The decisions of a form about research. It decides nothing about other purposes.
pub(super) fn read(consent: &Consent, fields: Fields<'_>, defaults: &Defaults) -> Form {
    let root = &consent.provision;
    let rules = |effect, wanted: &'static [u32]| {
        root.provision.iter().filter(move |rule| {
            rule.r#type == Some(effect) && policies(rule).any(|policy| wanted.contains(&policy))
        })
    };
    let refusal = |kind, class: &str, about: &'static [u32]| {
        let chain: Vec<_> = rules(Effect::Deny, about).chain([root]).collect();
        let date = consent.date(&chain, Effect::Deny, defaults);
        let purpose = Purpose::GeneralResearch.name();
        Fields { date, purpose, class, ..fields }.parse_as(kind, defaults)
    };
    if consent.status != "active" {
        return Form::whole(vec![refusal(DecisionKind::Withdrawal, "", RESEARCH)]);
    }
    if root.r#type != Some(Effect::Deny) || root.is_restricted() {
        return Form::unsupported();
    }
    let has = |effect, wanted| rules(effect, wanted).next().is_some();
    let is_revoked = |permit: &Provision| {
        rules(Effect::Deny, RESEARCH).any(|denial| start(denial) >= start(permit))
    };
    let permits: Vec<_> = rules(Effect::Permit, RESEARCH).filter(|it| !is_revoked(it)).collect();
    // A form on other modules alone may add to an earlier one, or withdraw only a part of it.
    let is_main_form = root.provision.is_empty()
        || has(Effect::Permit, MEDICAL_DATA)
        || has(Effect::Deny, MEDICAL_DATA);
    let is_understood = root.provision.iter().all(is_plain);
    let is_refused = has(Effect::Deny, RESEARCH) || is_main_form && is_understood;
    if permits.is_empty() && is_refused || versions(consent).any(|it| REFUSALS.contains(&it)) {
        return Form::whole(vec![refusal(DecisionKind::Objection, "", RESEARCH)]);
    }
    // These denials also bind opt-out contracts, and the register cannot express them.
    let has_exception =
        [MEDICAL_DATA, EARLIER_DATA, OUTSIDE_EU].into_iter().any(|it| has(Effect::Deny, it));
    if permits.is_empty() || !is_understood || has_exception {
        return Form::unsupported();
    }
    let collected_until = (rules(Effect::Permit, COLLECTION).map(|it| end(it).to_owned()).max())
        .or_else(|| rules(Effect::Permit, PATIENT_DATA).filter_map(end_of_collection).max());
    let eu_recipients =
        Vec::from_iter(defaults.eu_recipients.iter().map(|id| id.as_str())).join(" ");
    let (mut rows, mut limits_collection) = (Vec::new(), false);
    for permit in permits {
        let (from, until) = (start(permit).max(start(root)), end(permit).min(end(root)));
        let is_permitted = |needed: &'static [u32]| {
            let covers = |rule: &Provision| start(rule) <= from && end(rule) >= until;
            rules(Effect::Permit, needed).any(covers) && !has(Effect::Deny, needed)
        };
        let last_day = match collected_until.as_deref() {
            _ if defaults.is_collection_confirmed => until,
            Some(collected_until) if is_permitted(EARLIER_DATA) => collected_until.min(until),
            _ => {
                rows.push(Row::Skipped("collection"));
                continue;
            }
        };
        limits_collection |= last_day < until;
        let recipient = match eu_recipients.as_str() {
            _ if is_permitted(OUTSIDE_EU) => "",
            "" => {
                rows.push(Row::Skipped("eu-recipients"));
                continue;
            }
            named => named,
        };
        let classes = DataClass::ALL.iter().filter(|class| {
            OPTIONAL.iter().all(|(optional, needed)| optional != *class || is_permitted(needed))
        });
        let class = &classes.map(|class| class.name()).collect::<Vec<_>>().join(" ");
        let date = consent.date(&[permit], Effect::Permit, defaults);
        let purpose = Purpose::HealthResearch.name();
        let fields = Fields { date, purpose, class, recipient, from, until: last_day, ..fields };
        rows.push(fields.parse_as(DecisionKind::Consent, defaults));
    }
    // Unlike an objection, a withdrawal yields to a later form that permits the module.
    let denied = OPTIONAL.into_iter().filter(|(_, needed)| has(Effect::Deny, needed));
    rows.extend(denied.map(|(class, by)| refusal(DecisionKind::Withdrawal, class.name(), by)));
    Form { limits_collection, ..Form::whole(rows) }
}

/// Whether a rule has what the profile requires and nothing else: a type, a period, known policies.
fn is_plain(rule: &Provision) -> bool {
    let known = policies(rule).filter(|policy| KNOWN_POLICIES.contains(policy)).count();
    rule.r#type.is_some()
        && !rule.period.end.is_empty()
        && known >= rule.code.len().max(1)
        && rule.provision.is_empty()
        && !rule.names_uses()
        && !rule.has_unknown_elements()
}

fn versions(consent: &Consent) -> impl Iterator<Item = u32> {
    consent.policy.iter().filter_map(|policy| last_number(&policy.uri, VERSIONS))
}

fn codings(rule: &Provision) -> impl Iterator<Item = &Coding> {
    rule.code.iter().flat_map(|concept| &concept.coding)
}

fn policies(rule: &Provision) -> impl Iterator<Item = u32> {
    codings(rule).filter_map(|coding| last_number(&coding.code, POLICIES))
}

fn last_number(oid: &str, parent: &str) -> Option<u32> {
    oid.trim_start_matches("urn:oid:").strip_prefix(parent)?.parse().ok()
}

/// The last day of collection under a rule that permits the whole module on patient data.
fn end_of_collection(module: &Provision) -> Option<String> {
    let first: NaiveDate = start(module).parse().ok()?;
    let last = first.checked_add_months(COLLECTION_TERM)?.pred_opt()?;
    Some(last.to_string().min(end(module).to_owned()))
}

fn start(rule: &Provision) -> &str {
    day(&rule.period.start)
}

fn end(rule: &Provision) -> &str {
    Some(day(&rule.period.end)).filter(|end| !end.is_empty() && *end < LAST_DAY).unwrap_or(LAST_DAY)
}
