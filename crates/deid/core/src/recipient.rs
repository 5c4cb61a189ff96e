//! Facts about the recipient of a release, and the probability of an attack that follows from them.

use std::str::FromStr;

use medveil_errors::Coded;
use medveil_math::PortableMath;
use serde::{Deserialize, Serialize};

use crate::kind::Text;

/// What the steward states about the recipient. A fact that is left out gets a cautious default.
///
/// ```
/// use medveil_deid_core::assess::Recipient;
///
/// assert!("controls=high,motive=low,prevalence=0.001,breach=0.1".parse::<Recipient>().is_ok());
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Serialize)]
pub struct Recipient {
    /// The strength of the recipient's privacy and security controls.
    pub controls: Option<Rating>,
    /// The recipient's motive and means to re-identify.
    pub motive: Option<Rating>,
    /// The share of the population that is in the data.
    pub prevalence: Option<f64>,
    /// The probability of a data breach at the recipient.
    pub breach: Option<f64>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Rating {
    Low,
    Medium,
    High,
}

/// The probability of an attack (GB/T 42460-2023, D.1.4).
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
pub struct Context {
    pub deliberate: f64,
    pub recognition: f64,
    pub breach: f64,
    /// pr(context): the largest of the three, or 1 for a public release.
    pub(crate) probability: f64,
}

/// An invalid description of a recipient.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
#[error(
    "invalid or repeated fact `{0}`: `controls` and `motive` take low, medium or high; \
     `prevalence` and `breach` take a number above 0 and at most 1"
)]
#[coded(
    "usage.invalid",
    "`{_0}` 无效或重复：`controls` 和 `motive` 可取 low、medium 或 high；\
     `prevalence` 和 `breach` 须大于 0 且不超过 1"
)]
pub struct RecipientError(String);

impl Recipient {
    pub fn context(&self, model: ReleaseModel) -> Context {
        let controls = self.controls.unwrap_or(Rating::Low) as usize;
        let deliberate = DELIBERATE[controls][self.motive.unwrap_or(Rating::High) as usize];
        let recognition = 1.0 - (1.0 - self.prevalence.unwrap_or(1.0)).portable_powi(ACQUAINTANCES);
        let breach = self.breach.unwrap_or(BREACH[controls]);
        let probability = match model {
            ReleaseModel::Public => 1.0,
            _ => deliberate.max(recognition).max(breach),
        };
        Context { deliberate, recognition, breach, probability }
    }

    /// Whether the worst case stands in for a missing fact.
    pub fn is_incomplete(&self) -> bool {
        self.controls.is_none() || self.motive.is_none() || self.prevalence.is_none()
    }

    /// Adds a `name=value` pair; `None` if it is invalid or repeated.
    fn add(&mut self, fact: &str) -> Option<()> {
        let (name, value) = fact.split_once('=')?;
        let rating = [Rating::Low, Rating::Medium, Rating::High]
            .into_iter()
            .find(|rating| rating.title().en == value.trim());
        let share = value.trim().parse().ok().filter(|share| *share > 0.0 && *share <= 1.0);
        let is_new = match name.trim() {
            "controls" => self.controls.replace(rating?).is_none(),
            "motive" => self.motive.replace(rating?).is_none(),
            "prevalence" => self.prevalence.replace(share?).is_none(),
            "breach" => self.breach.replace(share?).is_none(),
            _ => false,
        };
        is_new.then_some(())
    }
}

impl FromStr for Recipient {
    type Err = RecipientError;

    fn from_str(text: &str) -> Result<Self, RecipientError> {
        let mut recipient = Recipient::default();
        for fact in text.split([',', '，']).filter(|fact| !fact.trim().is_empty()) {
            recipient.add(fact).ok_or_else(|| RecipientError(fact.escape_debug().to_string()))?;
        }
        Ok(recipient)
    }
}

impl Rating {
    pub fn title(self) -> Text {
        match self {
            Rating::Low => Text { en: "low", zh: "低" },
            Rating::Medium => Text { en: "medium", zh: "中" },
            Rating::High => Text { en: "high", zh: "高" },
        }
    }
}

/// By controls, then by motive (IPC Ontario, De-identification Guidelines for Structured Data).
const DELIBERATE: [[f64; 3]; 3] = [[0.4, 0.5, 0.6], [0.2, 0.3, 0.4], [0.05, 0.1, 0.2]];
/// The upper end of the 150 to 190 that the same guidelines give.
const ACQUAINTANCES: i32 = 190;
/// By controls. These are assumptions: the guidelines ask for the rate in the recipient's industry.
const BREACH: [f64; 3] = [0.55, 0.27, 0.14];

/// The recipients of the release (GB/T 37964-2019, 5.2; GB/T 42460-2023, 5).
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum ReleaseModel {
    /// Anybody.
    Public,
    /// Named recipients under contract.
    Controlled,
    /// Recipients who must keep it in a protected environment. Medveil does not enforce that.
    Enclave,
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_likeliest_attack_decides_the_context() {
        for (facts, expected) in [
            ("", 1.0),
            ("controls=high,motive=low", 1.0),
            ("prevalence=1e-6", 0.6),
            ("controls=medium,motive=medium,prevalence=1e-6", 0.3),
            ("controls=high,motive=low,prevalence=1e-6", 0.14),
            ("controls=high,motive=low,prevalence=1e-6,breach=0.01", 0.05),
            ("controls=high, motive=low，prevalence=0.001", 0.1731),
        ] {
            let recipient: Recipient = facts.parse().unwrap();
            let found = recipient.context(ReleaseModel::Controlled).probability;
            assert!((found - expected).abs() < 1e-4, "{facts}: {found}");
            assert_eq!(recipient.context(ReleaseModel::Public).probability, 1.0);
        }
    }

    #[test]
    fn invalid_facts_are_refused() {
        for facts in
            ["high", "trust=high", "motive=1", "breach=NaN", "prevalence=0", "breach=1,breach=1"]
        {
            assert!(facts.parse::<Recipient>().is_err(), "{facts}");
        }
    }
}
