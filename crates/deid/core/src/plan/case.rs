//! Adapts a plan's strength to the circumstances of a request.
//!
//! A plan with `strength = "case"` states the least protection. Under a contract, each release gets
//! larger classes than that, as far as the contract's risk threshold and the circumstances of the
//! request demand. The plan that is run contains its [`Case`], so the receipt does too.

use std::collections::BTreeSet;

use medveil_errors::{Message, message};
use serde::{Deserialize, Serialize};

use super::{Plan, Privacy, required_class};
use crate::kind::Text;

/// The way in which a plan's requirements are meant.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Strength {
    /// Every release meets them as they are written.
    #[default]
    Fixed,
    /// They are the least. A release under a contract gets more, as its [`Case`] demands.
    Case,
}

impl Strength {
    pub(super) fn is_fixed(&self) -> bool {
        *self == Strength::Fixed
    }
}

/// A circumstance for which a release needs larger classes.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Circumstance {
    /// The use is commercial.
    Commercial,
    /// The recipient is abroad.
    Abroad,
    /// The data are genomic or restricted, or of the highest level.
    Sensitive,
    /// The recipient has had a release of the dataset.
    HasRecords,
    /// The pseudonyms are those of a study, so the recipient can join other hospitals' releases.
    Linked,
}

impl Circumstance {
    /// All of them.
    pub const ALL: [Self; 5] =
        [Self::Commercial, Self::Abroad, Self::Sensitive, Self::HasRecords, Self::Linked];

    /// The circumstance as a sentence.
    pub fn title(self) -> Text {
        match self {
            Self::Commercial => Text::new("The use is commercial", "用于商业目的"),
            Self::Abroad => Text::new("The data leave the country", "数据出境"),
            Self::Sensitive => Text::new("The data are highly sensitive", "数据高度敏感"),
            Self::HasRecords => Text::new(
                "The recipient has had a release of this dataset",
                "接收方已获得过该数据集的发布",
            ),
            Self::Linked => Text::new(
                "The recipient can join it with other hospitals' releases",
                "接收方可将其与其他医院的发布关联",
            ),
        }
    }
}

/// The case of one release, and the change that it made to the plan.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Case {
    /// The contract's risk threshold, in parts per million.
    pub max_risk_ppm: u32,
    /// The circumstances of the request.
    pub circumstances: BTreeSet<Circumstance>,
    /// The smallest class that the contract's plan allows.
    pub k_before: u64,
    /// The smallest class that this release may have.
    pub k: u64,
}

impl Case {
    /// The class in which one patient is found with no more than the contract's risk.
    pub fn by_threshold(&self) -> u64 {
        1_000_000_u64.div_ceil(self.max_risk_ppm.max(1).into())
    }

    /// The patients that each circumstance adds to a class: half as many again. This is a
    /// convention and no measurement. Answers of jobs follow the same one.
    pub fn step(&self) -> u64 {
        self.by_threshold().div_ceil(2)
    }

    /// The class that threshold and circumstances demand together.
    pub fn demanded(&self) -> u64 {
        self.by_threshold() + self.step() * self.circumstances.len() as u64
    }

    /// The highest risk of the release, in parts per million.
    pub fn risk_ppm(&self) -> u32 {
        1_000_000_u64.div_ceil(self.demanded()) as u32
    }
}

impl Plan {
    /// The case for which this plan was strengthened.
    pub fn case(&self) -> Option<&Case> {
        self.privacy.as_ref()?.case.as_ref()
    }

    /// The plan for one release under a contract. A plan of fixed strength stays as it is.
    #[must_use]
    pub fn for_case(mut self, max_risk_ppm: u32, circumstances: BTreeSet<Circumstance>) -> Plan {
        self.privacy = self.privacy.map(|it| it.for_case(max_risk_ppm, circumstances));
        self
    }

    /// The plan as its contract names it: without a study's needs and the changes for a case.
    #[must_use]
    pub fn agreed(mut self) -> Plan {
        self.privacy = self.privacy.map(Privacy::agreed);
        self.without_needs()
    }
}

impl Privacy {
    fn for_case(self, max_risk_ppm: u32, circumstances: BTreeSet<Circumstance>) -> Privacy {
        let mut privacy = self.agreed();
        if privacy.strength.is_fixed() {
            return privacy;
        }
        let k_before = required_class(&privacy).unwrap_or(1);
        let mut case = Case { max_risk_ppm, circumstances, k_before, k: k_before };
        if case.demanded() > k_before {
            case.k = case.demanded();
            privacy.models.push(format!("k={}", case.k));
        }
        Privacy { case: Some(case), ..privacy }
    }

    fn agreed(mut self) -> Privacy {
        if self.case.take().is_some_and(|case| case.k > case.k_before) {
            self.models.pop();
        }
        self
    }

    /// Validates the strength and the use case against the privacy requirements.
    pub(super) fn check_strength(&self) -> Result<(), Message> {
        if !self.strength.is_fixed() && !self.clone().agreed().asks() {
            return Err(message!(
                "privacy.setting",
                "`strength = \"case\"` needs `models` or `max-risk`: the least protection, which \
                 also holds without a contract",
                "`strength = \"case\"` 需要 `models` 或 `max-risk`，\
                 作为没有合同时也适用的最低保护"
            ));
        }
        let Some(case) = self.case.clone() else { return Ok(()) };
        if self.clone().for_case(case.max_risk_ppm, case.circumstances) != *self {
            return Err(message!(
                "privacy.setting",
                "`case` does not fit the requirements; a custodian writes it",
                "`case` 与隐私要求不符；该项应由托管方写入"
            ));
        }
        Ok(())
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn plan(privacy: &str) -> Result<Plan, String> {
        let head = "[plan]\nname = \"t\"\nversion = 1\nrelease-model = \"controlled\"\n";
        Plan::from_toml(&format!("{head}[privacy]\n{privacy}"))
            .map_err(|error| error.message.to_string())
    }

    fn following(k: u64) -> Plan {
        plan(&format!("strength = \"case\"\nmodels = [\"k={k}\"]")).unwrap()
    }

    #[test]
    fn each_circumstance_raises_the_class_and_none_lowers_it() {
        let of = |k, risk, count| {
            let circumstances = Circumstance::ALL.into_iter().take(count).collect();
            let run = following(k).for_case(risk, circumstances);
            assert_eq!(run.privacy.as_ref().and_then(required_class), run.case().map(|it| it.k));
            let read = Plan::from_json(&run.to_json().to_string()).unwrap();
            assert_eq!(read.agreed().digest(), following(k).digest());
            run.case().unwrap().k
        };
        assert_eq!([0, 1, 2, 5].map(|count| of(3, 200_000, count)), [5, 8, 11, 20]);
        assert_eq!([of(3, 90_910, 1), of(9, 200_000, 1), of(5, 200_000, 0)], [17, 9, 5]);
    }

    #[test]
    fn a_plan_of_fixed_strength_keeps_its_bytes_in_every_case() {
        let fixed = || plan("models = [\"k=3\"]").unwrap();
        let text = fixed().for_case(50_000, Circumstance::ALL.into()).to_json().to_string();
        assert_eq!(text, fixed().to_json().to_string());
        assert!(!text.contains("strength") && !text.contains("case"));
    }

    #[test]
    fn a_case_that_claims_more_than_the_plan_demands_is_refused() {
        let text = following(3).for_case(200_000, [Circumstance::Abroad].into()).to_json();
        let weaker = Plan::from_json(&text.to_string().replace("k=8", "k=4"));
        assert!(weaker.unwrap_err().to_string().contains("`case` does not fit"));
        assert!(plan("strength = \"case\"").unwrap_err().contains("least protection"));
    }
}
