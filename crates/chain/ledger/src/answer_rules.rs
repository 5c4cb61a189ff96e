//! A contract's disclosure rules for queries, and the circumstances that tighten them.
//!
//! Such a contract releases no records, so it needs no plan. The 32 bytes of its
//! [plan](Terms::plan) hold these rules instead, and owners countersign them with the other terms.

use std::collections::BTreeSet;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::call::Halt;
use crate::encoding::Canonical as _;
use crate::id::Digest;
use crate::role::vocabulary;
use crate::state::State;
use crate::state::parameters::Parameters;
use crate::terms::{ReleaseModel, Terms};

/// The rules for the answers of jobs.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct AnswerRules {
    /// The rules of disclosure.
    pub preset: Preset,
    /// The minimum number of hospitals behind an answer: 1, or at least [`FEWEST_TOGETHER`].
    pub hospitals: u8,
    /// Whether each answer must have noise, paid from the budgets.
    pub noise: bool,
    /// The time that a hospital has for one step, in seconds.
    pub patience_s: u32,
}

vocabulary! {
    /// Rules of disclosure, under the names by which they are known.
    Preset {
        /// No cell of 1 to 10 patients.
        Cms = 0, "cms", "CMS 规则";
        /// At least 10 patients, and none with more than half of a sum.
        Essnet = 1, "essnet", "ESSnet 规则";
        /// At least 3 patients.
        Datashield = 2, "datashield", "DataSHIELD 规则";
        /// No count up to 7; the others are rounded to 5.
        Opensafely = 3, "opensafely", "OpenSAFELY 规则";
    }
}

vocabulary! {
    /// A circumstance of a job for which its answer needs larger groups.
    Circumstance {
        /// The use is commercial.
        Commercial = 0, "commercial", "商业用途";
        /// The answer leaves the country.
        Abroad = 1, "abroad", "结果出境";
        /// The data are genomic or restricted, or of the highest level.
        Sensitive = 2, "sensitive", "数据高度敏感";
        /// The recipient has had records of one of the datasets.
        HasRecords = 3, "has-records", "接收方已获得过明细数据";
    }
}

/// The minimum number of hospitals whose sums are added. Of two, each would learn the sums of the
/// other.
pub const FEWEST_TOGETHER: u8 = 3;

/// The beginning of a plan that holds rules. No digest begins with 25 chosen bytes.
const MARK: &[u8; 25] = b"medveil/answer-rules/1\0\0\0";

/// The mark of `cell-key`. Earlier programs take such a plan for an unknown digest, so they refuse
/// its jobs instead of answering them exactly.
const CELL_KEY_MARK: &[u8; 25] = b"medveil/answer-rules/2\0\0\0";

impl AnswerRules {
    /// The rules of a contract; `None` if it is not one for jobs. [`AnswerPlan`] also reads those
    /// with `cell-key`.
    pub fn of(terms: &Terms) -> Option<AnswerRules> {
        AnswerRules::of_plan(terms.plan).filter(|_| terms.release == ReleaseModel::Enclave)
    }

    /// The rules that a plan holds; `None` if it is the digest of a plan, or they are out of range.
    pub fn of_plan(plan: Digest) -> Option<AnswerRules> {
        let rules = AnswerRules::decode(plan.0.strip_prefix(MARK)?).ok()?;
        let hospitals = rules.hospitals == 1 || rules.hospitals >= FEWEST_TOGETHER;
        (hospitals && rules.patience_s > 0).then_some(rules)
    }

    /// The plan of a contract with these rules.
    pub fn plan(&self) -> Digest {
        let bytes = [MARK.as_slice(), &self.encode()].concat();
        Digest(bytes.try_into().expect("25 bytes of the mark and 7 of the rules"))
    }
}

/// The plan of a contract for jobs, under any preset.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum AnswerPlan {
    /// The figures that pass the rules' preset are exact, or rounded.
    Exact(AnswerRules),
    /// Figures carry noise keyed by their patients. The rules' own preset applies only to genomic
    /// associations, which then need differential privacy.
    CellKey(AnswerRules),
}

impl AnswerPlan {
    /// The name of the preset with keyed noise.
    pub const CELL_KEY: &str = "cell-key";

    /// The first edition of the ledger's rules with `cell-key`.
    pub const CELL_KEY_RULES: u64 = 3;

    /// Reads the plan of a contract; `None` if it holds no valid rules.
    pub fn parse(mut plan: Digest) -> Option<AnswerPlan> {
        if !plan.0.starts_with(CELL_KEY_MARK) {
            return AnswerRules::of_plan(plan).map(AnswerPlan::Exact);
        }
        plan.0[..MARK.len()].copy_from_slice(MARK);
        AnswerRules::of_plan(plan).map(AnswerPlan::CellKey)
    }

    /// The plan of a contract for jobs, if the ledger's current rules know it.
    pub(crate) fn in_force(state: &State<'_>, terms: &Terms) -> Result<Option<AnswerPlan>, Halt> {
        let plan = AnswerPlan::parse(terms.plan).filter(|_| terms.release == ReleaseModel::Enclave);
        let is_early = matches!(plan, Some(AnswerPlan::CellKey(_)))
            && Parameters::edition(state)? < Self::CELL_KEY_RULES;
        Ok(plan.filter(|_| !is_early))
    }

    /// The value for [`Terms::plan`].
    pub fn to_digest(self) -> Digest {
        let mut plan = self.rules().plan();
        if let AnswerPlan::CellKey(_) = self {
            plan.0[..MARK.len()].copy_from_slice(CELL_KEY_MARK);
        }
        plan
    }

    /// The rules, as the record of a job has them.
    pub fn rules(self) -> AnswerRules {
        let (AnswerPlan::Exact(rules) | AnswerPlan::CellKey(rules)) = self;
        rules
    }

    /// The name of the preset.
    pub fn preset(self) -> &'static str {
        match self {
            AnswerPlan::Exact(rules) => rules.preset.name(),
            AnswerPlan::CellKey(_) => Self::CELL_KEY,
        }
    }
}

/// The minimum number of patients behind a figure (JOB-3). One of n patients is found with a chance
/// of 1/n, so the contract's risk gives a number. Each circumstance adds half of it: this is a
/// convention and no measurement.
pub fn fewest_patients(max_risk_ppm: u32, circumstances: &BTreeSet<Circumstance>) -> u32 {
    let by_risk = 1_000_000_u32.div_ceil(max_risk_ppm.max(1));
    by_risk + by_risk.div_ceil(2) * circumstances.len() as u32
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rules_are_read_from_their_plan_and_from_no_other() {
        let rules =
            AnswerRules { preset: Preset::Essnet, hospitals: 4, noise: true, patience_s: 600 };
        assert_eq!(AnswerRules::of_plan(rules.plan()), Some(rules));
        assert_eq!(AnswerRules::of_plan(Digest([0x51; 32])), None);
        for unfit in [
            AnswerRules { hospitals: 0, ..rules },
            AnswerRules { hospitals: 2, ..rules },
            AnswerRules { patience_s: 0, ..rules },
        ] {
            assert_eq!(AnswerRules::of_plan(unfit.plan()), None, "{unfit:?}");
        }
    }

    #[test]
    fn each_circumstance_asks_for_larger_groups() {
        let of = |risk, count| {
            fewest_patients(risk, &Circumstance::ALL.iter().copied().take(count).collect())
        };
        assert_eq!([of(90_910, 0), of(90_910, 1), of(90_910, 4)], [11, 17, 35]);
        assert_eq!([of(333_334, 0), of(200_000, 0), of(0, 4)], [3, 5, 3_000_000]);
    }
}
