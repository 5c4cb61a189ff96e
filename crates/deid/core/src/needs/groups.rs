//! Replaces categories with the labels of their [groups](Groups).

use std::collections::BTreeMap;

use serde_json::{Value, json};

use crate::action::{Action, Cell, GENERALIZE, Method, Reads, Site, Transform};
use crate::effect::Effect;
use crate::parameter::ParameterError;
use crate::precision::groups::Groups;
use crate::refusal::Refusal;

/// As an action it is `generalize` with a map, except that a missing value joins no group.
impl Action for Groups {
    fn method(&self) -> &'static Method {
        GENERALIZE
    }

    fn parameters(&self) -> Value {
        let map: BTreeMap<_, _> = self.members().map(|(label, value)| (value, label)).collect();
        json!({ "map": map, "other": self.other.as_deref().unwrap_or_default() })
    }

    fn prepare(&self, site: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError> {
        crate::action::listed_values::check(site, self.members().map(|(_, value)| value))?;
        Ok(Box::new(self.clone()))
    }
}

impl Transform for Groups {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        let Some(label) = self.label(&cell.value.text()) else { return Ok(Effect::Removed) };
        out.push_str(label);
        Ok(Effect::Replaced)
    }

    fn reads(&self) -> Reads {
        Reads::Value
    }
}
