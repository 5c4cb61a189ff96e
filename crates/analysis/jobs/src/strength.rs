//! The minimum cell size of an answer, and the circumstances that raised it.

use maud::{Html, html};
use medveil_report::Words;
use medveil_report::html::say;
use serde::Serialize;

use crate::rules::Rules;

/// The steps from known rules to those of one case.
#[derive(Clone, Debug, Serialize)]
pub struct Strength {
    #[serde(skip)]
    rules: Rules,
    steps: Vec<Raise>,
}

/// One step.
#[derive(Clone, Debug, Serialize)]
struct Raise {
    reason: &'static str,
    why: Words,
    /// The minimum number of patients after it.
    fewest: u64,
}

impl Strength {
    /// Begins with known rules.
    pub fn of(rules: Rules) -> Strength {
        let why = Words {
            en: format!("The rules `{}` ask for this.", rules.name),
            zh: format!("披露规则 `{}` 的要求。", rules.name),
        };
        Strength { rules, steps: vec![Raise { reason: "preset", why, fewest: rules.fewest }] }
    }

    /// Adds a reason for which a figure needs so many patients. It never lowers the number.
    #[must_use]
    pub fn raised(mut self, reason: &'static str, why: Words, fewest: u64) -> Strength {
        self.rules.fewest = self.rules.fewest.max(fewest);
        self.steps.push(Raise { reason, why, fewest: self.rules.fewest });
        self
    }

    /// The rules after all steps.
    pub fn rules(&self) -> Rules {
        self.rules
    }

    /// The reason for a step. `why` is part of answer.json, so it cannot be reworded.
    fn label(&self, step: &Raise) -> Html {
        let name = self.rules.name;
        match step.reason {
            "preset" => {
                say(&format!("Required by the {name} rules."), &format!("{name} 规则的基本要求。"))
            }
            _ => say(&step.why.en, &step.why.zh),
        }
    }

    /// The steps as a table. It does not say how many figures a step has hidden: that would tell
    /// the sizes of their cells.
    pub fn to_html(&self) -> Html {
        let before = |at: usize| Some(self.steps[at.checked_sub(1)?].fewest);
        html! {
            div .scroll tabindex="0" { table {
                thead { tr {
                    th scope="col" { (say("Reason", "原因")) }
                    th .n scope="col" { (say("Minimum patients", "最少患者数")) }
                } }
                tbody { @for (at, step) in self.steps.iter().enumerate() { tr {
                    th scope="row" { (self.label(step)) }
                    td .n { @match before(at) {
                        None => (step.fewest),
                        Some(before) if before == step.fewest => (say("no change", "不变")),
                        Some(before) => { (before) " → " (step.fewest) }
                    } }
                } } }
            } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::rules::{CELL_KEY, PRESETS};

    #[test]
    fn every_preset_is_explained_in_prose_while_its_json_is_unchanged() {
        for rules in PRESETS.into_iter().chain([CELL_KEY]) {
            let strength = Strength::of(rules);
            assert!(!rules.citation().zh.is_ascii(), "{}", rules.name);
            assert!(!strength.to_html().into_string().contains('`'));
            assert!(serde_json::to_string(&strength).unwrap().contains("` ask for this."));
        }
    }
}
