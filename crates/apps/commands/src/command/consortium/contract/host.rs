//! `medveil contract host`, and what the other commands know of hosted contracts.

use clap::Args;
use medveil_client::Client;
use medveil_errors::message;
use medveil_ledger::action::ContractHost;
use medveil_ledger::state::hosting::Hosting;
use medveil_ledger::{AccountId, ChainId, ContractId, PublicKey, Slug};
use medveil_protocol::{Record, paths};
use medveil_steward::command::text_file;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use super::super::arguments::{TransactionArgs, bounded};
use super::super::output::find;
use crate::signer::Signer;

/// `medveil contract host`.
#[derive(Args, Debug)]
pub struct HostArgs {
    /// The label of your organisation's contract
    #[arg(long)]
    label: Slug,
    /// The staff account of `script serve`: its id, or the file of its public key
    #[arg(long, value_name = "ACCOUNT")]
    runner: String,
    /// The accounts of two or more reviewers, given in the same way
    #[arg(long, value_name = "ACCOUNTS", value_delimiter = ',', required = true)]
    reviewers: Vec<String>,
    #[command(flatten)]
    common: TransactionArgs,
}

pub(super) fn run(args: &HostArgs, console: &Console) -> Result<(), Failure> {
    let signer = Signer::new(&args.common.sign, console)?;
    let reviewers = args.reviewers.iter().map(|text| account(text, signer.chain()));
    let action = ContractHost {
        label: args.label,
        runner: account(&args.runner, signer.chain())?,
        reviewers: bounded("reviewers", reviewers.collect::<Result<Vec<_>, _>>()?)?,
    };
    let said = console.text("named the runner and the reviewers", "已指定运行账户和审核人");
    signer.tell(action, said, args.common.json, console)
}

pub(super) fn read(
    client: &Client,
    contract: ContractId,
    console: &Console,
) -> Result<Option<Hosting>, Failure> {
    let found = find::<Record<Hosting>>(client, &paths::contract_hosting(contract), console)?;
    Ok(found.map(|found| found.value))
}

/// Whether a contract is hosted. Exact records are never offered without a host.
pub(super) fn check(
    client: &Client,
    contract: ContractId,
    is_required: bool,
    console: &Console,
) -> Result<bool, Failure> {
    let is_hosted = read(client, contract, console)?.is_some();
    if is_required && !is_hosted {
        return Err(Failure::invalid(message!(
            "usage.invalid",
            "--hosted: first run `medveil contract host` with this label",
            "--hosted：请先用同一标签运行 `medveil contract host`"
        )));
    }
    Ok(is_hosted)
}

/// Tells an owner or a committee who will see the records.
pub(in crate::command::consortium) fn note(
    client: &Client,
    id: ContractId,
    console: &Console,
) -> Result<(), Failure> {
    if let Some(Hosting { host, .. }) = read(client, id, console)? {
        console.note(console.say(
            format!("this contract is hosted: {host} gets the records, and names the reviewers"),
            format!("这是托管合同：病历交给 {host}，审核人也由其指定"),
        ));
    }
    Ok(())
}

fn account(text: &str, chain: ChainId) -> Result<AccountId, Failure> {
    if let Ok(id) = text.strip_prefix("account/").unwrap_or(text).parse() {
        return Ok(id);
    }
    let key = text_file::read(text.as_ref())?.trim().parse::<PublicKey>().map_err(|_| {
        Failure::invalid(message!(
            "usage.invalid",
            "{text}: expected a public key, as `account new --public-out` writes it",
            "{text}：应为 `account new --public-out` 写出的公钥"
        ))
    })?;
    Ok(AccountId::derive(chain, &key))
}
