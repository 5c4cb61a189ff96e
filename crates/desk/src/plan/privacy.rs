//! Adjusts the `[privacy]` section of a plan: k, and the columns that a study needs.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::{Value, json};

use super::{Plan, max_risk};
use crate::{parts, tools::Failed};

impl Plan {
    pub(crate) fn has_privacy_models(&self) -> bool {
        !parts::items(&self.privacy()["models"]).is_empty() || !self.privacy()["max-risk"].is_null()
    }

    pub(crate) fn recodes_locally(&self) -> bool {
        self.privacy()["recoding"] == "local"
    }

    pub(crate) fn needed(&self) -> BTreeSet<String> {
        parts::items(&self.privacy()["need"]).iter().map(parts::text).collect()
    }

    /// Sets k. A plan without privacy models also gets local recoding.
    pub(crate) fn with_k(self, k: Option<u32>) -> Result<Self, Failed> {
        let Some(k) = k.filter(|_| k != self.group()) else { return Ok(self) };
        let mut plan = self.parsed.clone();
        let mut models = parts::items(&self.privacy()["models"]).to_vec();
        models.retain(|model| !parts::text(model).starts_with("k="));
        models.insert(0, json!(format!("k={k}")));
        plan["privacy"]["models"] = json!(models);
        plan["privacy"]["max-risk"] = json!(max_risk(k));
        if !self.has_privacy_models() {
            plan["privacy"]["recoding"] = json!("local");
        }
        let name = self.name();
        plan["plan"]["name"] = json!(format!("{}-adapted", name.trim_end_matches("-adapted")));
        Self::from_value(&plan)
    }

    /// Adds and removes needed columns, as `--need` does. Only local recoding uses them.
    pub(crate) fn with_needed(self, changes: &BTreeMap<String, bool>) -> Result<Self, Failed> {
        let mut needed = self.needed();
        needed.extend(changes.keys().cloned());
        needed.retain(|name| changes.get(name) != Some(&false));
        if needed == self.needed() || !self.recodes_locally() {
            return Ok(self);
        }
        let mut plan = self.parsed;
        plan["privacy"]["need"] = json!(needed);
        Self::from_value(&plan)
    }

    fn from_value(plan: &Value) -> Result<Self, Failed> {
        Self::read(&toml::to_string(plan).map_err(Failed::new)?)
    }
}

#[cfg(test)]
mod tests {
    use medveil_deid::plan::{Plan as Rules, builtin};

    use super::*;

    #[test]
    fn every_built_in_plan_takes_k_and_the_same_needs_as_the_command_line() {
        for built_in in builtin::all() {
            let plan = Plan::built_in(built_in).with_k(Some(11)).unwrap();
            assert_eq!(plan.group(), Some(11));
            let by_flag = Rules::from_toml(&plan.text()).unwrap().with_need(&["age".into()]);
            let by_form = plan.with_needed(&[("age".into(), true)].into()).unwrap().text();
            assert_eq!(Rules::from_toml(&by_form).unwrap().digest(), by_flag.unwrap().digest());
        }
    }
}
