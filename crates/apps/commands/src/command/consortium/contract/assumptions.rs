//! What a contract assumes about its recipients: their knowledge, and their controls.

use clap::Args;
use medveil_client::Client;
use medveil_custodian::knowledge::assumed_by;
use medveil_deid_core::plan::{Plan, builtin};
use medveil_ledger::state::assumptions::{Assumptions, Controls, Knowledge};
use medveil_ledger::state::parameters::Parameters;
use medveil_ledger::state::project::PROJECT_RULES;
use medveil_ledger::template::COHORT_PLAN;
use medveil_ledger::terms::Terms;
use medveil_ledger::{ContractId, Named as _};
use medveil_protocol::{Record, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use crate::command::consortium::arguments::vocabulary;
use crate::command::consortium::output::{find, get};
use crate::signer::Signer;

/// The assumptions on the command line.
#[derive(Args, Debug)]
pub struct AssumptionArgs {
    /// What a recipient may already know about a patient: demographics, one-visit or every-visit;
    /// --max-risk applies to it [default: as the plan assumes]
    #[arg(
        long, value_name = "KNOWLEDGE", value_parser = vocabulary(Knowledge::ALL, Knowledge::name)
    )]
    pub knows: Option<Knowledge>,
    /// The privacy and security controls that a recipient must have: none, low, medium or high
    #[arg(long, value_name = "LEVEL", value_parser = vocabulary(Controls::ALL, Controls::name))]
    pub controls: Option<Controls>,
}

impl AssumptionArgs {
    /// The checked assumptions of a contract's next revision; `None` if it has none.
    pub(super) fn resolve(
        &self,
        contract: ContractId,
        terms: &Terms,
        plan: Option<&Plan>,
        is_plan_named: bool,
        signer: &Signer,
        console: &Console,
    ) -> Result<Option<Assumptions>, Failure> {
        let is_stated = self.knows.is_some() || self.controls.is_some();
        if is_stated {
            signer.require_rules(PROJECT_RULES, console)?;
        }
        let current: Record<Parameters> =
            get(signer.client(), &paths::current_parameters(), console)?;
        if current.value.rules < PROJECT_RULES {
            return Ok(None);
        }
        let built_in = builtin::of_digest(&terms.plan.0);
        let plan = plan.or(built_in.as_ref());
        let before = read(signer.client(), contract, console)?;
        let needs_controls = plan.is_some_and(|plan| plan.head.name == COHORT_PLAN);
        if !is_stated && !needs_controls && before.is_none() {
            return Ok(None);
        }
        let assumed = plan.map(assumed_by);
        let knows = self.knows.or(before.map(|before| before.knows)).or(assumed);
        let knows = knows.ok_or_else(|| {
            Failure::unusable(console.text(
                "--controls needs --knows or --plan",
                "--controls 须与 --knows 或 --plan 同用",
            ))
        })?;
        if let Some(assumed) = assumed.filter(|assumed| *assumed < knows) {
            return Err(Failure::Refused(console.say(
                format!(
                    "the plan protects only against `{assumed}`, and the contract states \
                     `{knows}`; change --plan or --knows"
                ),
                format!("方案只防范 `{assumed}`，而合同约定为 `{knows}`；请更改 --plan 或 --knows"),
            )));
        }
        let controls = self.controls.or(before.map(|before| before.controls));
        // A plan that comes by default brings the controls that it needs.
        let usual =
            if needs_controls && !is_plan_named { Controls::Medium } else { Controls::Absent };
        let assumptions = Assumptions::new(knows, controls.unwrap_or(usual));
        assumptions.check(terms.release).map_err(|refusal| {
            let (name, zh) = (refusal.name(), refusal.chinese());
            Failure::Refused(console.say(
                format!("{refusal} ({name}); see --controls and --knows"),
                format!("{zh}（{name}：{refusal}）；参见 --controls 和 --knows"),
            ))
        })?;
        Ok(Some(assumptions))
    }
}

/// The assumptions of a contract, if it states any.
pub(super) fn read(
    client: &Client,
    contract: ContractId,
    console: &Console,
) -> Result<Option<Assumptions>, Failure> {
    let path = paths::contract_assumptions(contract);
    Ok(find::<Record<Assumptions>>(client, &path, console)?.map(|found| found.value))
}
