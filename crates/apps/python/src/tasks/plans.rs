//! Plans: those that are built in, and the fields of any.

use std::sync::atomic::AtomicBool;

use medveil_deid_core::needs::Needs;
use medveil_deid_core::plan::{Plan, builtin};
use serde::Deserialize;
use serde_json::{Value, json};

use super::Run;
use crate::fault::Fault;
use crate::inputs::Inputs;

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct Plans {}

impl Run for Plans {
    fn run(&self, _: &Inputs, _: &AtomicBool) -> Result<Value, Fault> {
        let plans = builtin::all().map(|plan| (plan.name.to_owned(), plan.text.into()));
        Ok(Value::Object(plans.collect()))
    }
}

#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct ReadPlan {
    text: String,
    /// The text of a study's list of variables.
    needs: Option<String>,
}

impl Run for ReadPlan {
    fn run(&self, _: &Inputs, _: &AtomicBool) -> Result<Value, Fault> {
        let mut plan = Plan::read(self.text.as_bytes()).map_err(Fault::coded)?;
        if let Some(text) = &self.needs {
            let needs = Needs::from_toml(text).map_err(Fault::coded)?;
            plan = plan.with_needs(needs).map_err(Fault::coded)?;
        }
        Ok(json!({ "plan": plan.to_json(), "sha256": hex::encode(plan.digest()) }))
    }
}

/// The text of `NAME` or `NAME@VERSION`; null if there is no such plan.
#[derive(Deserialize)]
#[serde(deny_unknown_fields)]
pub(super) struct BuiltIn {
    name: String,
}

impl Run for BuiltIn {
    fn run(&self, _: &Inputs, _: &AtomicBool) -> Result<Value, Fault> {
        Ok(json!(builtin::text(&self.name)))
    }
}
