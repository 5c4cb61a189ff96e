//! Adjusts the `[privacy]` section of a plan: k, and the columns that a study needs.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::needs::Needs;
use medveil_deid_core::plan::{LOCAL, Plan as Rules, Privacy};
use medveil_identifiers::kind::Kind;
use serde::Deserialize as _;
use serde_json::Value;

use super::{Column, Plan, max_risk};
use crate::tools::Failed;

impl Plan {
    /// The plan as the library reads it.
    pub(crate) fn compiled(&self) -> Result<Rules, Failed> {
        Rules::from_toml(&self.text()).map_err(Failed::coded)
    }

    pub(crate) fn has_privacy_models(&self) -> bool {
        let privacy = self.requirements();
        !privacy.models.is_empty() || privacy.max_risk.is_some()
    }

    pub(crate) fn recodes_locally(&self) -> bool {
        self.requirements().metric.as_deref() == Some(LOCAL)
    }

    pub(crate) fn may_empty_note_files(&self) -> bool {
        Rules::from_toml(&self.text).is_ok_and(|rules| rules.recodes_all_visits())
    }

    pub(crate) fn needed(&self) -> BTreeSet<String> {
        self.requirements().need().map(str::to_owned).collect()
    }

    /// Whether a rule is only for needed variables, and this column is none.
    pub(super) fn skips(&self, rule: &Value, column: &Column, kind: Option<Kind>) -> bool {
        let settings = &rule["action"]["generalize"];
        let table = column.model.as_ref().map_or("", |model| &model.table);
        settings["as-needed"] == true
            && settings["to"].is_null()
            && kind.is_some_and(|kind| rule["match"]["kind"] == kind.name())
            && Rules::from_toml(&self.text)
                .is_ok_and(|rules| rules.recoded_category(table, &column.name, kind).is_none())
    }

    /// Sets k. A plan without privacy models also gets local recoding.
    pub(crate) fn with_k(self, k: Option<u32>) -> Result<Self, Failed> {
        let Some(k) = k.filter(|_| k != self.group()) else { return Ok(self) };
        self.edited(|rules| {
            let privacy = rules.privacy.get_or_insert_default();
            privacy.models.retain(|model| !model.starts_with("k="));
            privacy.models.insert(0, format!("k={k}"));
            privacy.max_risk = Some(max_risk(k));
            if !self.has_privacy_models() {
                privacy.metric = Some(LOCAL.to_owned());
            }
            rules.head.name = format!("{}-adapted", rules.head.name.trim_end_matches("-adapted"));
        })
    }

    /// Adds and removes needed columns, as `--need` does. Only local recoding uses them.
    pub(crate) fn with_needed(self, changes: &BTreeMap<String, bool>) -> Result<Self, Failed> {
        let mut needed = self.needed();
        needed.extend(changes.keys().cloned());
        needed.retain(|name| changes.get(name) != Some(&false));
        if needed == self.needed() || !self.recodes_locally() {
            return Ok(self);
        }
        self.edited(|rules| {
            // A needed column has infinite weight.
            let weights = &mut rules.privacy.get_or_insert_default().weights;
            weights.retain(|_, weight| weight.is_finite());
            weights.extend(needed.into_iter().map(|name| (name, f64::INFINITY)));
        })
    }

    /// Applies the text of a study's list of variables, as `--needs` does.
    pub(crate) fn with_needs(self, text: &str) -> Result<Self, Failed> {
        if text.is_empty() {
            return Ok(self);
        }
        let needs = Needs::from_toml(text).map_err(Failed::coded)?;
        let rules = Rules::from_toml(&self.text).map_err(Failed::coded)?;
        let mut rules = rules.with_needs(needs).map_err(Failed::coded)?;
        // A run derives them again. Here they would pass for the steward's own.
        rules.rules.retain(|rule| rule.need().is_none());
        Self::read(&rules.to_json().to_string())
    }

    fn requirements(&self) -> Privacy {
        Privacy::deserialize(self.privacy()).unwrap_or_default()
    }

    fn edited(&self, edit: impl FnOnce(&mut Rules)) -> Result<Self, Failed> {
        let mut rules = Rules::from_toml(&self.text).map_err(Failed::coded)?;
        edit(&mut rules);
        Self::read(&rules.to_json().to_string())
    }
}

#[cfg(test)]
mod tests {
    use medveil_deid_core::plan::builtin;

    use super::*;

    #[test]
    fn privacy_written_as_an_empty_list_takes_k() {
        let text = "privacy = []\n[plan]\nname = 'a'\nversion = 1\nrelease-model = 'controlled'\n\
                    [[rule]]\nmatch = { kind = 'sex' }\naction = 'keep'";
        assert_eq!(Plan::read(text).unwrap().with_k(Some(7)).unwrap().group(), Some(7));
    }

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
