//! `medveil budget`: the privacy loss of datasets, contracts and recipients so far.

use clap::{Args, Subcommand};
use medveil_ledger::ObjectRef;
use medveil_ledger::action::BudgetSet;
use medveil_ledger::state::budget::Budget;
use medveil_protocol::{Record, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::arguments::{ListArgs, ReadOnlyArgs, TransactionArgs, parse_epsilon};
use super::output;
use super::references::IdOrLabel;
use crate::signer::{Signer, done};

/// `medveil budget`.
#[derive(Args, Debug)]
pub struct BudgetArgs {
    /// The command.
    #[command(subcommand)]
    pub command: BudgetCommand,
}

/// The commands of `medveil budget`.
#[derive(Subcommand, Debug)]
pub enum BudgetCommand {
    /// Set a dataset's total privacy budget, over all contracts and recipients
    #[command(after_help = "Example:\
                            \n  medveil budget set hospital-1/visits --epsilon 20 --account \
                            administrator.key\n\n\
                            Spent budget is not returned: a limit below it blocks further \
                            requests.")]
    Set {
        /// The dataset: OWNER/LABEL or its id
        dataset: IdOrLabel,
        /// The total epsilon
        #[arg(long, value_name = "EPSILON", value_parser = parse_epsilon)]
        epsilon: u64,
        /// The account that signs.
        #[command(flatten)]
        common: TransactionArgs,
    },
    /// List the budgets in use by contracts, datasets and recipients
    #[command(after_help = "Example:\n  medveil budget list")]
    List(ListArgs),
    /// Show a budget
    #[command(after_help = "Example:\n  medveil budget show organisation/research-1")]
    Show {
        /// Its holder: contract/HEX, dataset/HEX or organisation/NAME
        object: ObjectRef,
        /// The node, and the form of the output.
        #[command(flatten)]
        read: ReadOnlyArgs,
    },
}

/// Runs the command.
pub fn run(args: &BudgetArgs, console: &Console) -> Result<(), Failure> {
    match &args.command {
        BudgetCommand::Set { dataset, epsilon, common } => {
            let signer = Signer::new(&common.sign, console)?;
            let (dataset, ceiling) = (dataset.dataset(signer.chain()), *epsilon);
            let answer = signer.act(BudgetSet { dataset, ceiling }, console)?;
            let shown = format_epsilon(ceiling);
            let said = console.say(
                format!("dataset/{dataset} has a budget of {shown} in all"),
                format!("dataset/{dataset} 的隐私预算上限为 {shown}"),
            );
            done(
                &answer,
                json!({ "dataset": dataset, "ceiling": ceiling }),
                &said,
                common.json,
                console,
            )
        }
        BudgetCommand::List(args) => output::list(
            &paths::budgets(),
            args,
            &console.say(["of", "spent", "ceiling"], ["对象", "已用", "上限"]),
            console,
            |item: &Record<Budget>| {
                let ceiling = output::text(item.value.ceiling.map(format_epsilon));
                vec![item.id.clone(), format_epsilon(item.value.spent), ceiling]
            },
        ),
        BudgetCommand::Show { object, read } => {
            output::fetch_and_show(&paths::budget(*object), read, console)
        }
    }
}

/// Writes millionths of epsilon as a decimal number.
pub fn format_epsilon(millionths: u64) -> String {
    let (whole, part) = (millionths / 1_000_000, millionths % 1_000_000);
    let part = format!("{part:06}");
    match part.trim_end_matches('0') {
        "" => whole.to_string(),
        part => format!("{whole}.{part}"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn an_epsilon_is_said_as_it_is_read() {
        for text in ["0", "1", "0.5", "12.000001", "3.14"] {
            assert_eq!(format_epsilon(parse_epsilon(text).unwrap()), text);
        }
    }
}
