//! `medveil contract extend`: a later end, which keeps a contract's projects.

use std::collections::BTreeSet;

use clap::{ArgGroup, Args};
use medveil_client::Client;
use medveil_ledger::action::ContractExtend;
use medveil_ledger::state::assumptions::Assumptions;
use medveil_ledger::state::contract::Contract;
use medveil_ledger::state::parameters::Parameters;
use medveil_ledger::state::term_extension::{EXTENSION_RULES, TermExtension};
use medveil_ledger::terms::Terms;
use medveil_ledger::{ContractId, ObjectRef};
use medveil_node::clock::now_ms;
use medveil_protocol::{Record, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::super::arguments::{TransactionArgs, parse_span};
use super::super::documents;
use super::super::evidence::time;
use super::super::output::{find, get, join};
use super::super::references::IdOrLabel;
use super::{PublishArgs, assumptions, get_contract, store_title};
use crate::signer::{Signer, done};

/// `medveil contract extend`.
#[derive(Args, Debug)]
#[command(group(ArgGroup::new("end").required(true).args(["term", "agree"])))]
pub struct ExtendArgs {
    /// The contract: OWNER/LABEL or its id
    contract: IdOrLabel,
    /// As its publisher: how long it shall last from now, such as 730d
    #[arg(long, value_name = "SPAN", value_parser = parse_span)]
    term: Option<u64>,
    /// As another data owner: agree to the extension that `contract show` prints
    #[arg(long)]
    agree: bool,
    #[command(flatten)]
    common: TransactionArgs,
}

pub(super) fn run(args: &ExtendArgs, console: &Console) -> Result<(), Failure> {
    let signer = Signer::new(&args.common.sign, console)?;
    let id = args.contract.contract(signer.chain());
    let contract = get_contract::<Record<Contract>>(signer.client(), id, console)?.value;
    let until_ms = if args.agree {
        pending(signer.client(), id, &contract, console)?.map(|offer| offer.until_ms)
    } else {
        args.term.map(|term_ms| now_ms().saturating_add(term_ms))
    };
    let until_ms = until_ms.ok_or_else(|| {
        let text = console.text(
            "no extension of this contract is pending (contract.not_offered)",
            "该合同没有待同意的延期（contract.not_offered）",
        );
        Failure::Refused(text.to_owned())
    })?;
    sign(&signer, (id, &contract), until_ms, args.common.json, console)
}

/// The extension that waits for owners of a contract.
pub(super) fn pending(
    client: &Client,
    id: ContractId,
    contract: &Contract,
    console: &Console,
) -> Result<Option<TermExtension>, Failure> {
    let found = find::<Record<TermExtension>>(client, &paths::contract_extension(id), console)?;
    Ok(found.map(|found| found.value).filter(|offer| offer.is_pending(contract)))
}

/// Extends a contract if `contract publish` only asks for a later end, and returns whether it did.
/// Otherwise it says what a revision does to projects.
pub(super) fn instead_of_revision(
    args: &PublishArgs,
    id: ContractId,
    (terms, policy, assumed): (&Terms, Option<&str>, Option<Assumptions>),
    signer: &Signer,
    console: &Console,
) -> Result<bool, Failure> {
    let client = signer.client();
    let found = find::<Record<Contract>>(client, &paths::contract(id), console)?;
    let Some(contract) = found.map(|found| found.value) else { return Ok(false) };
    let mut extended = contract.terms.clone();
    extended.term.until_ms = terms.term.until_ms;
    // `--term` also moves the start to the present, which changes nothing once it has passed.
    if args.terms.term.is_some() {
        extended.term.from_ms = extended.term.from_ms.max(terms.term.from_ms);
    }
    let parameters: Record<Parameters> = get(client, &paths::current_parameters(), console)?;
    let is_extension = parameters.value.rules >= EXTENSION_RULES
        && terms.term.until_ms > contract.terms.term.until_ms
        && (&extended, contract.policy.as_deref()) == (terms, policy)
        && !(args.signed_consent || args.fhir_summary)
        && assumed == assumptions::read(client, id, console)?;
    if !is_extension {
        console.note(console.text(
            "a new revision stops the contract's projects, whose teams must apply again",
            "修订条款后，该合同下的现有项目即停止，项目组须重新申请",
        ));
        return Ok(false);
    }

    let title = args.title.clone().map(|title| store_title(signer, title, console)).transpose()?;
    sign(signer, (id, &contract), terms.term.until_ms, args.common.json, console)?;
    if let Some(digest) = title {
        documents::bind(signer, ObjectRef::contract(id), digest, console)?;
    }
    Ok(true)
}

fn sign(
    signer: &Signer,
    (id, contract): (ContractId, &Contract),
    until_ms: u64,
    as_json: bool,
    console: &Console,
) -> Result<(), Failure> {
    let revision = contract.revision;
    let answer = signer.act(ContractExtend { contract: id, revision, until_ms }, console)?;
    let offer = pending(signer.client(), id, contract, console)?;
    let awaiting = offer.map_or_else(BTreeSet::new, |offer| offer.awaiting);
    let is_extended = answer.height().is_some() && awaiting.is_empty();
    let (until, en, zh) = (time(until_ms), join(&awaiting, ", "), join(&awaiting, "、"));
    let said = if awaiting.is_empty() {
        console.say(
            format!("extended until {until}; its projects go on until their own terms end"),
            format!("合同已延至 {until}；现有项目照常进行，直至各自到期"),
        )
    } else {
        console.say(
            format!("the extension until {until} waits for `contract extend --agree` by {en}"),
            format!("延至 {until} 尚待 {zh} 运行 `contract extend --agree`"),
        )
    };
    // It has all fields of `contract publish`.
    let extra = json!({
        "contract": id, "organisation": contract.organisation, "label": contract.label,
        "revision": revision, "template": contract.terms.template, "awaiting": awaiting,
        "assumptions": assumptions::read(signer.client(), id, console)?, "previews": [],
        "extended": is_extended, "until_ms": until_ms,
    });
    done(&answer, extra, &said, as_json, console)
}
