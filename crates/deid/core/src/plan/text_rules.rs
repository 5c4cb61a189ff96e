//! The plan settings that `clean-text` inherits.

use medveil_identifiers::kind_set::KindSet;
use medveil_notes::DEMOGRAPHICS;

use super::{Knowledge, Plan};
use crate::action::ShiftDate;
use crate::effect::Change;
use crate::kind::Kind;

/// Settings of `clean-text` that are not among its parameters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct TextRules {
    /// Whether ages over 89 stay.
    pub(crate) keeps_ages: bool,
    /// The demographics that become tags, because the tables may hide them.
    pub(crate) hidden: KindSet,
    /// The plan's [shift](Plan::common_shift), for surrogates of dates.
    pub(crate) shift: Option<ShiftDate>,
    /// Whether dates in columns of notes get that shift. They would reveal a recoded stay.
    pub(crate) shifts_in_columns: bool,
}

impl Plan {
    /// Whether a rule uses `clean-text`.
    pub fn cleans_text(&self) -> bool {
        self.rules.iter().any(|rule| rule.action.method().name == "clean-text")
    }

    /// Tells `clean-text` how the plan treats dates and demographics.
    pub(crate) fn with_text_rules(mut self) -> Plan {
        let age = self.rule_for_column("", Some(Kind::Age)).map(|rule| &self.rules[rule]);
        let keeps_ages =
            age.is_some_and(|rule| rule.action.method().change == Change::Kept && !rule.infers());
        let hidden = DEMOGRAPHICS.iter().filter(|kind| self.may_hide(*kind));
        let hidden = KindSet::of(&Vec::from_iter(hidden));
        let shift = self.common_shift().and_then(ShiftDate::from_action);
        let keeps_stays = !self.privacy.as_ref().is_some_and(|all| all.asks())
            || Knowledge::assumed_by(&self) == Knowledge::Demographics;
        let shifts_in_columns = shift.is_some() && keeps_stays;
        let text_rules = TextRules { keeps_ages, hidden, shift, shifts_in_columns };
        for rule in &mut self.rules {
            if let Some(action) = rule.action.with_text_rules(text_rules) {
                rule.action = action;
            }
        }
        self
    }

    /// Whether a privacy model or the kind's rule may change a demographic, other than by pooling
    /// the oldest.
    fn may_hide(&self, kind: Kind) -> bool {
        let rule = self.rule_for_column("", Some(kind)).map(|rule| &self.rules[rule]);
        let is_changed = rule.filter(|rule| !rule.infers()).is_some_and(|rule| {
            match rule.action.method().change {
                Change::Kept | Change::Shifted => false,
                Change::Coarser if kind == Kind::Age => {
                    let parameters = rule.action.parameters();
                    parameters.as_object().is_none_or(|all| all.keys().any(|key| key != "top"))
                }
                _ => true,
            }
        });
        is_changed || self.privacy.as_ref().is_some_and(|all| all.asks() && all.searches())
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::action::{Cell, Secret, Site};
    use crate::plan::builtin;
    use crate::prf::Suite;
    use crate::study::{MasterKey, Study};

    fn plan(name: &str) -> Plan {
        Plan::from_toml(builtin::text(name).unwrap()).unwrap()
    }

    fn study() -> Study {
        Study::new(&MasterKey::from_bytes([1; 32]), "s", Suite::International, None)
    }

    fn clean(plan: &Plan) -> String {
        let (study, kind) = (&study(), Some(Kind::FreeText));
        let action = &plan.rules[plan.rule_for_column("note", kind).unwrap()].action;
        let (noise, mut out) = (study.noise("file"), String::new());
        let value = Secret("A 93-year-old man. Pain is 8/10 since 2024-03-05.");
        let cell = Cell { value, subject: None, record: &noise.record(0, [0; 32]), occurrence: 0 };
        action
            .prepare(&Site { study, kind, label: "note" })
            .unwrap()
            .apply(&cell, &mut out)
            .unwrap();
        out
    }

    #[test]
    fn ages_over_89_stay_only_if_the_plan_keeps_ages() {
        assert!(clean(&plan("hipaa-limited-data-set")).starts_with("A 93-year-old"));
        assert!(clean(&plan("tele-consultation")).starts_with("A 90+-year-old man. Pain is 8/10"));
    }

    #[test]
    fn a_privacy_model_hides_demographics_in_texts() {
        assert!(clean(&plan("gbt-37964-enclave")).starts_with("A [age]-year-old [sex]. Pain"));
        assert!(clean(&plan("gbt-37964-enclave@4")).starts_with("A [age]-year-old [sex]. Pain"));
    }
}
