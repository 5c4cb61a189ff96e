//! The plan for hosted data. It is not built in, so that nobody picks it for a release that leaves.

use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::plan::Plan;
use serde_json::json;

/// Removes direct identifiers, and keeps the other variables as they are.
pub fn exact() -> Plan {
    Plan::from_toml(&text()).expect("the plan for hosted data is valid")
}

/// Like [`exact`], with one pseudonym for a patient at all hospitals of a study.
pub fn linked() -> Plan {
    let action = json!({ "pseudonymize": { "linkage": "consortium" } });
    let mut plan = exact().to_json();
    let rules = plan["rule"].as_array_mut().expect("a plan has rules");
    rules.insert(0, json!({ "match": { "kind": "patient-id" }, "action": action }));
    Plan::from_json(&plan.to_string()).expect("the rule for linkage is valid")
}

/// [`exact`] as TOML.
pub fn text() -> String {
    let rules = Kind::ALL.iter().map(|kind| {
        let action = match kind.class() {
            _ if kind.namespace() == Kind::PatientId.namespace() => "pseudonymize",
            Class::DirectIdentifier => "redact",
            Class::FreeText => "clean-text",
            Class::QuasiIdentifier | Class::Sensitive | Class::Other => "keep",
        };
        format!("[[rule]]\nmatch = {{ kind = \"{kind}\" }}\naction = \"{action}\"\n")
    });
    format!("{}\n{}", include_str!("plan.toml"), Vec::from_iter(rules).join("\n"))
}
