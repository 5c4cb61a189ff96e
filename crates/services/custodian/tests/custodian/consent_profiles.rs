//! The cases that two FHIR profiles publish: the MII's Broad Consent, and IHE's Privacy Consent on
//! FHIR (PCF). The forms here are written after their descriptions.

use medveil_custodian::register::{HoldCause, Issue, Row};
use medveil_ledger::state::consent::Answer;
use medveil_ledger::terms::ConsentMode;
use medveil_ledger::vocabulary::{DataClass, Purpose, Recipients};
use medveil_protocol::register::{DecisionKind, RecordedDecision, narrowings};
use serde_json::{Value, json};

use crate::latest_refusal::{causes, hospital, import, release};
use crate::register::{decide, parse, parse_confirming};
use crate::scene::set;

const MII: &str = "2.16.840.1.113883.3.1937.777.24";
const SIGNED: &str = "2024-05-06";
const END: &str = "2054-05-05";

fn form(scope: &str, policy: &str, date: &str, provision: Value) -> String {
    let consent = json!({
        "resourceType": "Consent", "status": "active", "dateTime": date,
        "scope": { "coding": [{ "code": scope }] }, "policy": [{ "uri": policy }],
        "patient": { "reference": "Patient/P0001" }, "provision": provision,
    });
    format!("{consent}\n")
}

fn rule(effect: &str, policies: &[u32], start: &str, end: &str) -> Value {
    let system = format!("urn:oid:{MII}.5.3");
    let code = |n| json!({ "coding": [{ "system": system, "code": format!("{MII}.5.3.{n}") }] });
    let codes = Vec::from_iter(policies.iter().map(code));
    json!({ "type": effect, "period": { "start": start, "end": end }, "code": codes })
}

fn permit(policies: &[u32]) -> Value {
    rule("permit", policies, SIGNED, END)
}

fn deny(policies: &[u32]) -> Value {
    rule("deny", policies, SIGNED, "3000-01-01T00:00:00+01:00")
}

fn broad(date: &str, rules: &[Value]) -> String {
    let period = json!({ "start": date, "end": "3000-01-01" });
    let root = json!({ "type": "deny", "period": period, "provision": rules });
    form("research", &format!("urn:oid:{MII}.2.2079"), date, root)
}

/// A form on treatment, payment and operations, with `changes` to its root provision.
fn privacy(changes: &Value) -> String {
    let purposes = ["TREAT", "HPAYMT", "HOPERAT"].map(|code| json!({ "code": code }));
    let mut root = json!({ "type": "permit", "purpose": purposes });
    root.as_object_mut().unwrap().extend(changes.as_object().unwrap().clone());
    form("patient-privacy", "https://example.org/privacy", SIGNED, root)
}

fn only_decision(form: &str) -> RecordedDecision {
    match &parse(form).unwrap()[..] {
        [Row::Valid(_, decision)] => decision.clone(),
        _ => panic!("not one valid decision: {form}"),
    }
}

fn is_left_out(form: &str) -> bool {
    matches!(parse(form).unwrap()[..], [Row::Skipped("provision")])
}

#[test]
fn a_signed_broad_consent_permits_health_research_and_objects_to_nothing() {
    let collection = rule("permit", &[6, 19], SIGNED, "2029-05-05");
    for (rules, has_genomics, has_claims) in [
        (vec![collection.clone(), permit(&[7]), permit(&[8]), permit(&[22])], true, false),
        (vec![collection, permit(&[7, 8, 13, 17]), deny(&[31])], false, true),
        (vec![permit(&[1]), rule("permit", &[22], SIGNED, "2025-01-01")], false, false),
    ] {
        let form = broad(SIGNED, &rules);
        let RecordedDecision { kind, provision, .. } = only_decision(&form);
        assert_eq!((kind, decide(&form)), (DecisionKind::Consent, Answer::Permitted));
        assert_eq!(provision.purposes, set([Purpose::HealthResearch]));
        let has = |class| provision.classes.iter().any(|own| *own == class);
        assert_eq!((has(DataClass::Genomics), has(DataClass::Claims)), (has_genomics, has_claims));
    }
    for (end, expected) in [("2025-01-01", Answer::Silent), ("3000-01-01", Answer::Permitted)] {
        assert_eq!(decide(&broad(SIGNED, &[rule("permit", &[8], SIGNED, end)])), expected);
    }
}

/// The consent that a form comes to, or what the steward has yet to confirm.
fn confirming(
    rules: &[Value],
    collection: bool,
    eu_recipients: &[&str],
) -> Result<RecordedDecision, &'static str> {
    match parse_confirming(&broad(SIGNED, rules), collection, eu_recipients).unwrap().remove(0) {
        Row::Valid(_, decision) => Ok(decision),
        Row::Skipped(field) | Row::Unreadable(field) => Err(field),
    }
}

#[test]
fn a_broad_consent_covers_no_rows_outside_its_period_of_collection() {
    let days = |rules: &[Value], is_confirmed| {
        let consent = confirming(rules, is_confirmed, &["hospital-1"]);
        consent.map(|it| (it.provision.until_ms - it.date_ms) / 86_400_000)
    };
    let (five_years, thirty_years) = (Ok(1826), Ok(10_957));
    let collection = || rule("permit", &[6], SIGNED, "2029-05-05");
    assert_eq!(days(&[collection(), permit(&[8, 45])], false), five_years);
    assert_eq!(days(&[permit(&[1, 44])], false), five_years);
    assert_eq!(days(&[permit(&[8, 45])], false), Err("collection"));
    assert_eq!(days(&[collection(), permit(&[8])], false), Err("collection"));
    assert_eq!(days(&[collection(), permit(&[8])], true), thirty_years);
}

#[test]
fn a_broad_consent_covers_only_the_named_eu_recipients_unless_it_permits_others() {
    let worldwide = confirming(&[permit(&[8, 49])], true, &[]).unwrap();
    assert_eq!(worldwide.provision.recipients, Recipients::anyone());
    assert_eq!(confirming(&[permit(&[8])], true, &[]).err(), Some("eu-recipients"));
    let both = ["north", "south"].map(|name| confirming(&[permit(&[8])], true, &[name]).unwrap());
    let north = Recipients::new([], ["north".parse().unwrap()]).unwrap();
    assert_eq!(both[0].provision.recipients, north);
    assert!(narrowings(&both, &[1, 2]).is_empty(), "a later import adds its members");
}

#[test]
fn a_refused_module_of_a_broad_consent_denies_only_its_class() {
    let form = broad(SIGNED, &[permit(&[6, 7, 8]), deny(&[19, 20, 22])]);
    assert_eq!(decide(&form), Answer::Permitted);
    let Row::Valid(_, refusal) = parse(&form).unwrap().remove(1) else { panic!("invalid row") };
    assert_eq!(refusal.kind, DecisionKind::Withdrawal);
    assert_eq!(refusal.provision.classes, set([DataClass::Genomics]));
}

#[test]
fn a_refused_or_withdrawn_broad_consent_denies_research_until_a_new_one_is_signed() {
    let (signed, later) = (broad(SIGNED, &[permit(&[8])]), "2025-02-03");
    let again = broad("2025-09-01", &[rule("permit", &[8], "2025-09-01", END)]);
    for refusal in [
        broad(later, &[]),
        broad(later, &[deny(&[2, 6, 7, 8, 22])]),
        broad(later, &[permit(&[6, 7])]),
        broad(later, &[permit(&[8]), rule("deny", &[8], later, END)]),
        signed.replace("active", "inactive"),
        signed.replace(".2079", ".2722"),
    ] {
        assert_eq!(only_decision(&refusal).provision.purposes, set([Purpose::GeneralResearch]));
        assert_eq!(decide(&format!("{signed}{refusal}")), Answer::Denied, "{refusal}");
        assert_eq!(decide(&format!("{again}{refusal}")), Answer::Permitted, "{refusal}");
    }
}

#[test]
fn a_broad_consent_without_an_equivalent_is_left_out_whole() {
    let mut limited = permit(&[8]);
    limited["dataPeriod"] = json!({ "start": SIGNED });
    for rules in [
        vec![limited],
        vec![permit(&[8]), deny(&[999])],
        vec![permit(&[8]), deny(&[7])],
        vec![permit(&[8]), deny(&[46])],
        vec![permit(&[8]), deny(&[49])],
        vec![permit(&[64, 65])],
        vec![deny(&[22])],
    ] {
        assert!(is_left_out(&broad(SIGNED, &rules)), "{rules:?}");
    }
}

#[test]
fn the_basic_cases_of_pcf_are_recorded() {
    use Purpose::*;
    let treat = only_decision(&privacy(&json!({})));
    assert_eq!(treat.kind, DecisionKind::Consent);
    assert_eq!(treat.provision.purposes, set([ClinicalCare, BasicInsurance, Claims, Operations]));
    let expired = only_decision(&privacy(&json!({ "period": { "end": SIGNED } })));
    assert_eq!(expired.provision.until_ms - expired.date_ms, 86_400_000);
    let reject = privacy(&json!({ "type": "deny" }));
    assert_eq!(only_decision(&reject).kind, DecisionKind::Objection);
    assert_eq!(decide(&reject), Answer::Silent);
    assert_eq!(decide(&privacy(&json!({ "purpose": [{ "code": "HRESCH" }] }))), Answer::Permitted);
}

#[test]
fn the_cases_of_pcf_about_single_records_labels_and_persons_are_left_out_whole() {
    let data = |meaning| json!([{ "meaning": meaning, "reference": { "reference": "Basic/1" } }]);
    for mut limit in [
        json!({ "dataPeriod": { "start": "2021-01-01", "end": "2021-06-30" } }),
        json!({ "data": data("instance") }),
        json!({ "data": data("related") }),
        json!({ "data": data("authoredby") }),
        json!({ "securityLabel": [{ "code": "R" }] }),
        json!({ "actor": [{ "reference": { "reference": "Practitioner/7" } }] }),
    ] {
        assert!(is_left_out(&privacy(&limit)), "{limit}");
        for effect in ["permit", "deny"] {
            limit["type"] = effect.into();
            assert!(is_left_out(&privacy(&json!({ "provision": [limit] }))), "{limit}");
        }
    }
}

#[test]
fn a_refusal_whose_exception_cannot_be_recorded_holds_releases() {
    let exception = json!({ "type": "permit", "purpose": [{ "code": "BTG" }] });
    let form = privacy(&json!({ "type": "deny", "purpose": [], "provision": [exception] }));
    let world = hospital();
    let issues = import(&world, "form.json", &form).unwrap();
    assert!(is_left_out(&form) && issues.contains_key(&(Issue::Skipped("provision"), 0)));
    assert_eq!(causes(&world, release(&world, ConsentMode::OptOut)), [HoldCause::SkippedRow]);
}

#[test]
fn a_consent_inside_another_resource_is_not_overlooked() {
    let inner = json!([{ "resource": { "resourceType": "Consent" } }]);
    let wrapper = json!({ "resourceType": "Parameters", "parameter": inner });
    let rows = parse(&format!("{}{wrapper}", privacy(&json!({})))).unwrap();
    assert!(matches!(rows[..], [Row::Valid(..), Row::Unreadable("resourceType")]));
}
