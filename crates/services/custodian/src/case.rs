//! The case of a release: the circumstances for which its plan is strengthened (R29).
//!
//! All of them are on the ledger, and none changes afterwards. So the custodian and an auditor come
//! to the same plan.

use std::collections::BTreeSet;

use medveil_deid_core::plan::{Circumstance, Plan, Strength, builtin, required_class};
use medveil_ledger::state::dataset::Dataset as Registered;
use medveil_ledger::state::exposure::{self, Exposure};
use medveil_ledger::state::parameters::NEWEST_RULES;
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::{Obligations, Request};
use medveil_ledger::template::Template;
use medveil_ledger::vocabulary::DataClass;
use medveil_ledger::{DatasetId, ReleaseId};
use serde_json::json;

use crate::ledger::{LedgerError, Reader, at, version};
use crate::project::precedent::FormerRules;

/// The level of the most sensitive datasets.
const HIGHEST_LEVEL: u8 = 5;

/// The plan that must be run on a version of a dataset for a granted request.
pub(crate) fn plan_for(
    ledger: &dyn Reader,
    agreed: Plan,
    (request, obligations): (&Request, &Obligations),
    release: ReleaseId,
    (dataset, number): (DatasetId, u64),
) -> Result<Plan, LedgerError> {
    if agreed.privacy.as_ref().is_none_or(|privacy| privacy.strength == Strength::Fixed) {
        if began_as_agreed(ledger, release, &agreed)? {
            return Ok(agreed);
        }
        return Ok(within_limit(agreed, obligations.max_risk_ppm));
    }
    let source = version::<Registered>(ledger, &dataset, number)?;
    let source =
        source.ok_or_else(|| LedgerError(format!("no version {number} of `{dataset}`")))?;
    // As of the decision, so that a release does not count as an earlier one for its own versions.
    // A recipient has one open request for a dataset, so no other release comes in between.
    let exposure = exposure::id(request.organisation, dataset);
    let exposure = at::<Exposure>(ledger, &exposure, obligations.decided_at)?;
    let ask = &request.ask;
    let is_sensitive = source.value.fingerprint.level.number() == HIGHEST_LEVEL
        || [DataClass::Genomics, DataClass::Restricted].iter().any(|it| ask.classes.contains(it));
    let found = [
        (
            ask.commercial || ask.purposes.iter().any(|it| it.is_commercial()),
            Circumstance::Commercial,
        ),
        (ask.abroad.is_some(), Circumstance::Abroad),
        (is_sensitive, Circumstance::Sensitive),
        (exposure.is_some_and(|it| it.value.releases > 0), Circumstance::HasRecords),
        (agreed.links(), Circumstance::Linked),
    ];
    let circumstances = found.into_iter().filter_map(|(holds, it)| holds.then_some(it));
    Ok(agreed.for_case(obligations.max_risk_ppm, circumstances.collect()))
}

/// Whether a project began under rules that took its plan at its word: they raised no k, and
/// assumed no more knowledge than it states. The grant rests on that, and so do the values that its
/// recipient has.
pub(crate) fn began_as_agreed(
    ledger: &dyn Reader,
    release: ReleaseId,
    agreed: &Plan,
) -> Result<bool, LedgerError> {
    let first = version::<Release>(ledger, &release, 1)?;
    Ok(first.is_some_and(|first| FormerRules::of(&first.value, agreed) <= FormerRules::Schema))
}

/// Raises the k of a built-in plan to the contract's limit, since its releases would otherwise fail
/// after the vote.
fn within_limit(agreed: Plan, max_risk_ppm: u32) -> Plan {
    let name = agreed.head.name.as_str();
    let k = agreed.privacy.as_ref().and_then(required_class);
    // Without a k, a plan such as Safe Harbor is a legal rule, to which nothing is added.
    let may_recode = k.is_some()
        || Template::ALL.iter().any(|template| template.plan(NEWEST_RULES) == name)
            && builtin::of_digest(&agreed.digest()).is_some();
    let is_built_in = builtin::find(name).is_some();
    let is_enough = k.unwrap_or(1).saturating_mul(max_risk_ppm.into()) >= 1_000_000;
    if !is_built_in || !may_recode || is_enough {
        return agreed;
    }
    let mut plan = agreed.to_json();
    plan["privacy"]["strength"] = json!(Strength::Case);
    if k.is_none() {
        plan["privacy"]["models"] = json!(["k=2"]);
        plan["privacy"]["recoding"] = json!("local");
    }
    let plan = Plan::from_json(&plan.to_string());
    plan.map_or(agreed, |plan| plan.for_case(max_risk_ppm, BTreeSet::new()))
}

#[cfg(test)]
mod tests {
    use medveil_deid_core::plan::Case;
    use medveil_ledger::answer_rules::{self, fewest_patients};

    use super::*;

    #[test]
    fn releases_and_answers_of_jobs_need_the_same_groups() {
        for max_risk_ppm in [0, 50_000, 90_910, 200_000, 333_334] {
            for count in 0..=4 {
                let circumstances = Circumstance::ALL.into_iter().take(count).collect();
                let case = Case { max_risk_ppm, circumstances, k_before: 0, k: 0 };
                let of_job = answer_rules::Circumstance::ALL.iter().copied().take(count).collect();
                assert_eq!(case.demanded(), u64::from(fewest_patients(max_risk_ppm, &of_job)));
            }
        }
    }
}
