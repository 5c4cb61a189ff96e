//! Reads what the receipts of Medveil 0.1 to 0.4 leave implicit.
//!
//! Those programs had several versions of the rules, which a plan selected by its `infer` rule or
//! by its name. Nothing runs them any more, but a study must go on as its releases began.

use serde::Deserialize;

use super::{PRECEDENT, Receipt};
use crate::identity::Precedent;
use crate::plan::builtin;

impl Receipt {
    /// What the study's next release must keep, so that it joins this one.
    pub fn precedent(&self) -> Precedent {
        let stated = Precedent::deserialize(&self.run_entries()[PRECEDENT]).unwrap_or_default();
        let Some(rules) = self.former_rules() else { return stated };
        let implied = Precedent::implied_by_rules(rules);
        let is_linked = self.plan().is_ok_and(|plan| plan.links());
        Precedent {
            unlinked: stated.unlinked || self.kept_numbers_apart(),
            formats: stated.formats,
            record_numbers_apart: stated.record_numbers_apart,
            local_shifts: implied.local_shifts && is_linked,
            ..implied
        }
    }

    /// Whether later deliveries of its study have kept the labels of this release.
    pub fn has_frozen_labels(&self) -> bool {
        self.former_rules().is_none_or(|rules| rules >= 5)
    }

    /// Whether its classes could include patients of earlier deliveries whom it lacks.
    pub fn has_cumulative_classes(&self) -> bool {
        self.former_rules().is_none_or(|rules| rules >= 6)
    }

    /// Whether every patient whom its export lacked was listed for deletion, without a statement
    /// that the export is complete.
    pub fn assumes_complete_exports(&self) -> bool {
        self.former_rules() == Some(5)
    }

    /// Whether its report names the DICOM studies that lack images.
    pub fn names_incomplete_studies(&self) -> bool {
        !self.is_before(3)
    }

    /// Whether its reversible pseudonyms show the length of their values.
    pub fn has_unpadded_pseudonyms(&self) -> bool {
        self.is_before(2)
    }

    /// Whether the run read its tables as they are stored. `None` if the receipt does not tell.
    pub(super) fn tables_as_stored(&self) -> Option<bool> {
        let stated = self.run_entries()[super::READING][super::AS_STORED].as_bool();
        stated.or(self.is_before(3).then_some(true))
    }

    /// The version of the rules, if the program had several.
    fn former_rules(&self) -> Option<u32> {
        self.is_before(5).then(|| self.stated_rules().unwrap_or(2))
    }

    /// The highest version that an `infer` rule of the plan states or implies.
    fn stated_rules(&self) -> Option<u32> {
        let rules = self.plan["rule"].as_array()?.iter();
        let actions = rules.map(|rule| &rule["action"]);
        let infers = actions.filter(|action| *action == "infer" || action.get("infer").is_some());
        let version = infers.map(|action| action["infer"]["rules"].as_u64().unwrap_or(3)).max()?;
        version.try_into().ok()
    }

    /// Medveil 0.2 linked no numbers, and neither did its built-in plans in later programs.
    fn kept_numbers_apart(&self) -> bool {
        let head = &self.plan["plan"];
        let has_builtin_name = builtin::list().iter().any(|builtin| head["name"] == builtin.name);
        let is_plan_of_0_2 = has_builtin_name
            && matches!(head["version"].as_u64(), Some(1 | 2))
            && self.stated_rules().is_none_or(|rules| rules <= 3);
        self.is_before(3) || self.stated_rules() == Some(2) || is_plan_of_0_2
    }

    /// Whether a program before version 0.`minor` made it.
    fn is_before(&self, minor: u32) -> bool {
        (1..minor).any(|earlier| self.engine.starts_with(&format!("medveil 0.{earlier}.")))
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::plan::Plan;
    use crate::receipt::ENGINE;
    use crate::receipt::tests::receipt;

    fn made_by(engine: &str, plan: &str) -> Receipt {
        let plan = Plan::from_toml(builtin::text(plan).unwrap()).unwrap().to_json();
        Receipt { engine: engine.to_owned(), plan, ..receipt() }
    }

    #[test]
    fn an_old_receipt_implies_what_its_rules_derived() {
        let precedent = |plan| made_by("medveil 0.4.0", plan).precedent();
        let noise =
            Precedent { noise_by_header: true, secret_shifts: true, ..Precedent::default() };
        let uids = Precedent { plain_uids: true, ..noise };
        let keys = Precedent { plain_keys: true, ..uids };
        assert_eq!(precedent("hipaa-safe-harbor@2"), Precedent { unlinked: true, ..keys });
        assert_eq!(precedent("dicom-basic"), keys);
        assert_eq!(precedent("hipaa-safe-harbor@3"), uids);
        assert_eq!(precedent("hipaa-safe-harbor@4"), noise);
        assert_eq!(precedent("hipaa-safe-harbor@5"), Precedent::default());
    }

    #[test]
    fn an_old_plan_implies_nothing_in_a_new_receipt() {
        let receipt = made_by(ENGINE, "hipaa-safe-harbor@2");
        assert_eq!(receipt.precedent(), Precedent::default());
        assert!(receipt.has_frozen_labels() && !receipt.assumes_complete_exports());
    }
}
