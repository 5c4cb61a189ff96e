//! What a plan assumes of its recipient, and the size of the classes that it requires.

use medveil_anonymity::threshold::cell_size;
use serde::{Deserialize, Serialize};

use crate::model::{Model, ModelKind};
use crate::plan::{Knows, Plan, Privacy};
use crate::recipient::ReleaseModel;

/// The class size that a plan requires.
pub fn required_class(privacy: &Privacy) -> Option<u64> {
    let of_model = |model: &String| match model.parse::<Model>().ok()?.kind {
        ModelKind::K(k) => Some(k),
        ModelKind::MaxRisk(risk) => Some(cell_size(risk)),
        _ => None,
    };
    privacy.models.iter().filter_map(of_model).chain(privacy.max_risk.map(cell_size)).max()
}

/// What a recipient knows about a patient whom they look for in a release.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Knowledge {
    /// Sex, birth date, home and the like.
    Demographics,
    /// The columns that the plan names as quasi-identifiers, in one record.
    NamedColumns,
    /// Demographics, and the dates, type, department, diagnoses, procedures and bill of a visit.
    OneVisit,
    /// Demographics, and the days of two events.
    TwoDates,
    /// One visit with all that was recorded at it, such as drugs and results.
    Chart,
    /// Demographics, and as much of every visit as [`Knowledge::OneVisit`] has of one.
    EveryVisit,
    /// Every released value.
    Everything,
}

impl Knowledge {
    /// The knowledge to which the plan's `max-risk` applies.
    pub fn assumed_by(plan: &Plan) -> Knowledge {
        let privacy = plan.privacy.as_ref();
        if privacy.is_some_and(|privacy| !privacy.quasi_identifiers.is_empty()) {
            return Knowledge::NamedColumns;
        }
        // Anybody can get a public release, including whoever holds a patient's records.
        if plan.head.release_model == ReleaseModel::Public {
            return Knowledge::Everything;
        }
        match privacy.and_then(|privacy| privacy.knows) {
            None | Some(Knows::Demographics) => Knowledge::Demographics,
            Some(Knows::OneVisit) => Knowledge::OneVisit,
            Some(Knows::EveryVisit) => Knowledge::EveryVisit,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_largest_class_that_is_asked_for_counts() {
        let privacy = |models: &[&str], max_risk| Privacy {
            models: models.iter().map(|model| (*model).to_owned()).collect(),
            max_risk,
            ..Privacy::default()
        };
        assert_eq!(required_class(&privacy(&["k=5", "distinct-l=9"], Some(0.05))), Some(20));
        assert_eq!(required_class(&privacy(&["k=5"], Some(0.5))), Some(5));
        assert_eq!(required_class(&privacy(&["t=0.2"], None)), None);
    }
}
