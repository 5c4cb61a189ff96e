//! Helpers for the tests of actions, and the claims that hold for all of them.

use super::*;
use crate::parameter::decimal_setting;
use crate::prf::Suite;
use crate::study::MasterKey;

/// Applies an action to one value. `parameters` are in JSON. The key, the study "s" and the
/// patient "p1" are fixed.
pub(crate) fn run(
    name: &str,
    parameters: Value,
    kind: Option<Kind>,
    value: &str,
) -> Result<Option<String>, Refusal> {
    run_in("s", "p1", name, parameters, kind, value)
}

pub(crate) fn run_in(
    study: &str,
    subject: &str,
    name: &str,
    parameters: Value,
    kind: Option<Kind>,
    value: &str,
) -> Result<Option<String>, Refusal> {
    let study = Study::new(&MasterKey::from_bytes([1; 32]), study, Suite::International, None);
    let action = (method(name).unwrap().parse)(parameters).unwrap();
    let transform = action.prepare(&Site { study: &study, kind, label: "column" }).unwrap();
    let noise = study.noise("file");
    let record = noise.record(0, [0; 32]);
    let cell = Cell {
        value: Secret(value),
        subject: Some(Secret(subject)),
        record: &record,
        occurrence: 0,
    };
    let mut out = String::new();
    Ok(match transform.apply(&cell, &mut out)? {
        Effect::Kept => Some(value.to_owned()),
        Effect::Replaced => Some(out),
        Effect::Removed | Effect::DropRecord => None,
    })
}

/// Applies an action to one value at a certain place, in a record without a patient.
pub(crate) fn apply_at(
    name: &str,
    parameters: &Value,
    (index, label, occurrence): (u64, &str, u32),
    value: &str,
) -> Result<Option<String>, Refusal> {
    let study = Study::new(&MasterKey::from_bytes([1; 32]), "s", Suite::International, None);
    let action = (method(name).unwrap().parse)(parameters.clone()).unwrap();
    let transform = action.prepare(&Site { study: &study, kind: None, label }).unwrap();
    let noise = study.noise("file");
    let record = noise.record(index, [0; 32]);
    let cell = Cell { value: Secret(value), subject: None, record: &record, occurrence };
    let mut out = String::new();
    Ok(match transform.apply(&cell, &mut out)? {
        Effect::Kept => Some(value.to_owned()),
        Effect::Replaced => Some(out),
        Effect::Removed | Effect::DropRecord => None,
    })
}

/// The minimal settings that an action requires.
fn least(name: &str) -> serde_json::Map<String, Value> {
    let least = match name {
        "generalize" => serde_json::json!({ "to": "year" }),
        "truncate" => serde_json::json!({ "length": 1 }),
        "set" => serde_json::json!({ "value": "x" }),
        "round" => serde_json::json!({ "to": 1 }),
        "perturb" => serde_json::json!({ "span": 1 }),
        "laplace" => serde_json::json!({ "epsilon": 1, "lower": 0, "upper": 1 }),
        "gaussian" => {
            serde_json::json!({ "epsilon": 1, "delta": 0.01, "lower": 0, "upper": 1 })
        }
        "square-wave" => {
            serde_json::json!({ "epsilon": 1, "lower": 0, "upper": 1, "window": 1 })
        }
        "substitute" => serde_json::json!({ "with": "x" }),
        "recode" => serde_json::json!({ "cases": [] }),
        _ => serde_json::json!({}),
    };
    least.as_object().unwrap().clone()
}

#[test]
fn numbers_of_plans_are_what_the_plan_writes() {
    let of =
        |number: Value| decimal_setting("step", number.as_number().unwrap()).map(|d| d.to_string());
    assert_eq!(of(serde_json::json!(0.1)), Ok("0.1".into()));
    assert_eq!(of(serde_json::json!(10.0)), Ok("10".into()));
    assert_eq!(of(serde_json::json!(-5)), Ok("-5".into()));
    assert_eq!(of(serde_json::json!(1e-7)), Ok("0.0000001".into()));
    assert!(of(serde_json::json!(1e300)).unwrap_err().to_string().contains("`step`"));
}

#[test]
fn transforms_declare_the_type_that_they_demand() {
    use serde_json::json;
    let study = Study::new(&MasterKey::from_bytes([1; 32]), "s", Suite::International, None);
    let variants = [
        ("generalize", json!({ "bin": 5 })),
        ("generalize", json!({ "to": "province" })),
        ("truncate", json!({ "decimals": 1 })),
        ("recode", json!({ "cases": [{ "when": "$this > 5", "value": "'high'" }] })),
    ];
    let usual = METHODS.iter().map(|method| (method.name, Value::Object(least(method.name))));
    for (name, parameters) in usual.chain(variants) {
        let action = (method(name).unwrap().parse)(parameters.clone()).unwrap();
        for kind in [None, Some(Kind::Age), Some(Kind::EventDate)] {
            let site = Site { study: &study, kind, label: "column" };
            let Ok(transform) = action.prepare(&site) else { continue };
            let demanded = match run(name, parameters.clone(), kind, "word") {
                Err(Refusal::NotADate) => Takes::Dates,
                Err(Refusal::NotANumber) => Takes::Numbers,
                _ => Takes::Any,
            };
            assert_eq!(transform.takes(), demanded, "{name} {parameters} {kind:?}");
        }
    }
}

#[test]
fn defaults_are_those_that_are_published() {
    for method in METHODS {
        let least = least(method.name);
        let mut spelt_out = least.clone();
        for p in method.parameters {
            if let Some(default) = p.default {
                spelt_out.entry(p.name).or_insert_with(|| serde_json::from_str(default).unwrap());
            }
        }
        let form = |given| {
            let action = (method.parse)(Value::Object(given))
                .unwrap_or_else(|e| panic!("{}: {e}", method.name));
            assert_eq!(action.method().name, method.name);
            to_json(&*action)
        };
        assert_eq!(form(spelt_out), form(least), "{}", method.name);
    }
}

#[test]
fn an_action_answers_for_its_settings() {
    use serde_json::json;
    let of = |name, settings| (method(name).unwrap().parse)(settings).unwrap();
    assert!(of("encrypt", json!({})).is_reversible());
    assert!(of("pseudonymize", json!({ "reversible": true })).is_reversible());
    assert!(!of("pseudonymize", json!({})).is_reversible());
    let random = of("pseudonymize", json!({ "codes": "random" })).pseudonyms();
    assert_eq!(random, Some(Pseudonyms { random: true, linked: false }));
    assert_eq!(of("hash", json!({})).pseudonyms(), None);
    let pooled = of("generalize", json!({ "to": "year", "top": 90 }));
    assert_eq!((pooled.top(), pooled.age_day()), (Some(90.0), Some(AgeDay::OfRun)));
    let dated = of("generalize", json!({ "to": "year", "top": 90, "as-of": "2020-01-01" }));
    assert_eq!(dated.age_day(), Some(AgeDay::Named("2020-01-01")));
    assert_eq!(of("redact", json!({})).age_day(), None);
}

#[test]
fn an_outcome_depends_on_no_more_than_the_action_says() {
    let study = Study::new(&MasterKey::from_bytes([1; 32]), "s", Suite::International, None);
    let noise = study.noise("file");
    for method in METHODS {
        let action = (method.parse)(Value::Object(least(method.name))).unwrap();
        for kind in [None, Some(Kind::Age), Some(Kind::EventDate)] {
            let transform = action.prepare(&Site { study: &study, kind, label: "column" }).unwrap();
            let outcome = |value: &str, subject: &str, index| {
                let record = noise.record(index, [0; 32]);
                // Half of the records say that the value is somebody's number.
                record.tell(|| {
                    if index % 2 == 0 {
                        Vec::new()
                    } else {
                        vec![(Kind::PatientId, value.to_owned())]
                    }
                });
                let subject = Some(Secret(subject));
                let cell = Cell { value: Secret(value), subject, record: &record, occurrence: 0 };
                let mut out = String::new();
                let effect = transform.apply(&cell, &mut out);
                (effect, if effect == Ok(Effect::Replaced) { out } else { String::new() })
            };
            let (mut subjects, mut records) = (false, false);
            for value in ["2024-01-05", "45", "0.5", "1.2.840.1", "word", "123456789"] {
                for n in 0..20 {
                    subjects |= outcome(value, "p", 0) != outcome(value, &n.to_string(), 0);
                    records |= outcome(value, "p", 0) != outcome(value, "p", n);
                }
            }
            let reads = if records {
                Reads::Record
            } else if subjects {
                Reads::Subject
            } else {
                Reads::Value
            };
            assert_eq!(transform.reads(), reads, "{}", method.name);
        }
    }
}

proptest::proptest! {
    #[test]
    fn no_value_makes_an_action_panic(
        value in "\\PC{1,40}|[-+]?[0-9.]{1,40}|[0-9]{4}[-/年][0-9]{1,2}[-/月\
            ][0-9]{1,2}|[0-9A-Zx.]{5,20}",
        occurrence in 0..3u32,
    ) {
        for method in METHODS {
            let parameters = Value::Object(least(method.name));
            let _ = apply_at(method.name, &parameters, (0, "column", occurrence), &value);
            let _ = run(method.name, parameters.clone(), Some(Kind::Age), &value);
        }
    }
}

#[test]
fn the_form_of_an_action_is_read_as_the_same_action() {
    for method in METHODS {
        let action = (method.parse)(Value::Object(least(method.name))).unwrap();
        let again = (method.parse)(action.parameters()).unwrap();
        assert_eq!(again.parameters(), action.parameters(), "{}", method.name);
    }
}

#[test]
fn every_registered_parameter_is_the_one_that_is_read() {
    for method in METHODS {
        for parameter in method.parameters {
            let value =
                parameter.default.map_or(Value::Null, |text| serde_json::from_str(text).unwrap());
            if let Err(error) = (method.parse)(serde_json::json!({ parameter.name: value })) {
                assert!(!error.to_string().contains("unknown field"), "{}: {error}", method.name);
            }
        }
        let error = (method.parse)(serde_json::json!({ "no-such-parameter": 1 })).unwrap_err();
        assert!(
            error.to_string().contains("no-such-parameter")
                || error.to_string().contains("missing"),
            "{}: {error}",
            method.name
        );
    }
}
