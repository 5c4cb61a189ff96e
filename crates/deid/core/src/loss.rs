//! The privacy loss through noise.

use medveil_privacy::Spend;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::plan::Plan;
use crate::receipt::{FileReceipt, Receipt, RuleReceipt};

/// The privacy loss through noise, by basic composition over the values.
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize, Deserialize)]
pub struct Loss {
    pub epsilon: f64,
    pub delta: f64,
}

impl Loss {
    /// The privacy loss of a value under an action with these parameters. `None` if they have no
    /// epsilon.
    pub fn of_parameters(parameters: &Value) -> Option<Loss> {
        let epsilon = parameters.get("epsilon")?.as_f64()?;
        let delta = parameters.get("delta").and_then(Value::as_f64).unwrap_or(0.0);
        Some(Loss { epsilon, delta })
    }

    /// The highest privacy loss of a record in any table of a release, computed from its receipt
    /// and its plan. It leaves out FHIR. Callers that know more formats choose the files for
    /// [`Loss::of_files`] themselves.
    pub fn of_receipt(receipt: &Receipt, plan: &Plan) -> Loss {
        Loss::of_files(receipt.files.iter().filter(|file| !file.format.starts_with("fhir")), plan)
    }

    /// The highest privacy loss of a record in any of these files of a release. It counts each rule
    /// once for a record: a receipt does not say how often a value repeats within one.
    pub fn of_files<'a>(files: impl Iterator<Item = &'a FileReceipt>, plan: &Plan) -> Loss {
        let of_rule = |done: &RuleReceipt| {
            let rule = plan.rules.get(done.rule?.checked_sub(1)?)?;
            Loss::of_parameters(&rule.action.parameters())
        };
        let losses = files.filter_map(|file| Loss::sum(file.rules.iter().filter_map(of_rule)));
        losses.fold(Loss::default(), |most, loss| Loss {
            epsilon: most.epsilon.max(loss.epsilon),
            delta: most.delta.max(loss.delta),
        })
    }

    /// The loss in millionths of epsilon, and in units of `10^-12` of delta. `None` if it doesn't
    /// fit.
    pub fn exactly(self) -> Option<(u64, u64)> {
        let spend = Spend::new(self.epsilon, self.delta).ok()?;
        Some((spend.epsilon_micros(), spend.delta_picos()))
    }

    /// A loss from millionths of epsilon, and units of `10^-12` of delta.
    pub fn of((epsilon, delta): (u64, u64)) -> Loss {
        Loss { epsilon: epsilon as f64 / 1e6, delta: delta as f64 / 1e12 }
    }

    /// The sum of several losses, computed exactly in millionths. `None` if there are no losses.
    pub fn sum(losses: impl Iterator<Item = Loss>) -> Option<Loss> {
        let mut total: Option<Spend> = None;
        for loss in losses {
            let spend = Spend::new(loss.epsilon, loss.delta).ok()?;
            total = Some(total.unwrap_or(Spend::ZERO).checked_add(spend)?);
        }
        total.map(|spend| Loss::of((spend.epsilon_micros(), spend.delta_picos())))
    }
}
