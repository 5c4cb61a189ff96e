//! `medveil contract plan`, and how a plan gets to the owners' nodes.

use clap::Args;
use medveil_deid_core::plan::{Plan, builtin};
use medveil_ledger::answer_rules::AnswerPlan;
use medveil_ledger::state::parameters::Parameters;
use medveil_ledger::template::Template;
use medveil_ledger::{ContractId, DatasetId, Digest};
use medveil_protocol::{ContractPlan, Record, paths};
use medveil_steward::command::plan_file::load_plan;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use super::Terms;
use crate::command::consortium::custody::custody_client;
use crate::command::consortium::output::get;
use crate::command::consortium::references::IdOrLabel;
use crate::node_args::NodeArgs;
use crate::node_failure::IntoFailure as _;
use crate::signer::{SignArgs, Signer};

/// `medveil contract plan`.
#[derive(Args, Debug)]
pub struct PlanArgs {
    /// The contract: OWNER/LABEL or its id
    contract: IdOrLabel,
    /// First give this plan to your own node, for a contract that was published without it
    #[arg(long, value_name = "FILE")]
    attach: Option<String>,
    #[command(flatten)]
    node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

pub(super) fn run(args: &PlanArgs, console: &Console) -> Result<(), Failure> {
    let sign = SignArgs { node: args.node.clone(), genesis: None, no_wait: false };
    let client = custody_client(&sign, console)?;
    let contract = args.contract.contract(client.signer().chain());
    let digest = Terms::of(client.signer().client(), contract, console)?.terms.plan;
    if let Some(file) = &args.attach {
        upload(&load_plan(file)?, digest, &sign, console)?;
    }
    let bytes = client.plan(digest).map_err(|error| error.failure(console))?;
    let plan =
        Plan::read(&bytes).ok().filter(|plan| plan.digest() == digest.0).ok_or_else(|| {
            Failure::unusable(console.text("the node sent another plan", "节点返回了其他方案"))
        })?;
    if args.json {
        console.json(&plan.to_json())
    } else {
        console.print(format_args!("{:#}", plan.to_json()))
    }
}

/// The plan of a contract that names none: the one settled for its only dataset, or the template's.
pub(super) fn usual(
    template: Template,
    datasets: &[DatasetId],
    signer: &Signer,
    console: &Console,
) -> Result<Plan, Failure> {
    if let [dataset] = datasets {
        match signer.client().get_as::<ContractPlan>(&paths::dataset_plan(dataset)) {
            Ok(settled) => {
                console.note(console.text(
                    "using the plan that was added with the dataset",
                    "采用登记数据集时选定的方案",
                ));
                return Plan::read(settled.text.as_bytes()).map_err(Failure::unusable);
            }
            Err(error) if error.is_not_found() || error.code() == Some("access.own_node") => {}
            Err(error) => return Err(error.failure(console)),
        }
    }
    let current: Record<Parameters> = get(signer.client(), &paths::current_parameters(), console)?;
    load_plan(template.plan(current.value.rules))
}

/// Gives a plan to the node. A failure is only a warning, since older nodes take no plans.
pub(super) fn share(plan: &Plan, sign: &SignArgs, console: &Console) {
    if builtin::of_digest(&plan.digest()).is_none() {
        warn(upload(plan, Digest(plan.digest()), sign, console), console);
    }
}

/// Has the node fetch a contract's plan now, so that releases do not depend on the publisher's.
pub(super) fn prefetch(contract: ContractId, sign: &SignArgs, console: &Console) {
    let fetch = || {
        let client = custody_client(sign, console)?;
        let digest = Terms::of(client.signer().client(), contract, console)?.terms.plan;
        if AnswerPlan::parse(digest).is_none() && builtin::of_digest(&digest.0).is_none() {
            client.plan(digest).map_err(|error| error.failure(console))?;
        }
        Ok(())
    };
    warn(fetch(), console);
}

fn upload(plan: &Plan, digest: Digest, sign: &SignArgs, console: &Console) -> Result<(), Failure> {
    let (client, text) = (custody_client(sign, console)?, plan.to_json().to_string());
    client.share_plan(digest, text.as_bytes()).map_err(|error| error.failure(console))
}

fn warn(transfer: Result<(), Failure>, console: &Console) {
    if let Err(failure) = transfer {
        let text = console.text(
            "warning: the plan did not reach the node; releases need it in the `plans` folder, or \
             `contract plan --attach`",
            "提醒：方案未能传到节点；发布前须将其放入 `plans` 文件夹，\
             或运行 `contract plan --attach`",
        );
        console.note(format_args!("{text}: {failure}"));
    }
}
