//! What the ledger adds to a trace: the releases of other hospitals for the same study.

use std::collections::HashMap;

use medveil_client::{Client, ClientError};
use medveil_custodian::trace::{Confidence, Finding};
use medveil_ledger::OrganisationId;
use medveil_ledger::state::contract::Contract;
use medveil_ledger::state::hosting::Hosting;
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::Request;
use medveil_protocol::{Record, RequestRecord, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use crate::node_args::NodeArgs;
use crate::node_failure::IntoFailure as _;

/// Tells each finding in a linked study who has received that study's pseudonyms.
pub(super) fn settle(
    findings: &mut [Finding],
    node: &NodeArgs,
    console: &Console,
) -> Result<(), Failure> {
    let mut shared =
        findings.iter_mut().filter(|it| it.confidence == Confidence::Shared).peekable();
    if shared.peek().is_none() {
        return Ok(());
    }
    let (client, fail) = (node.client()?, |error: ClientError| error.failure(console));
    let requests: Vec<RequestRecord> = client.list_all(&paths::requests()).map_err(fail)?;
    let contracts: Vec<Record<Contract>> = client.list_all(&paths::contracts()).map_err(fail)?;
    let contracts: HashMap<_, _> = contracts.into_iter().map(|it| (it.id, it.value)).collect();
    // The outer `None` means unknown: an earlier revision may have named another study.
    let study_of = |request: &Request| {
        let contract = contracts.get(&request.ask.contract.to_string())?;
        (contract.revision == request.ask.revision).then_some(contract.terms.study)
    };
    for finding in shared {
        let id = finding.request.to_string();
        let Some(own) = requests.iter().find(|request| request.id == id) else { continue };
        let study = study_of(&own.value);
        let may_share = |other: &&Request| {
            !other.released.is_empty()
                && study.zip(study_of(other)).is_none_or(|(own, other)| own == other)
        };
        let served = requests.iter().map(|request| &request.value).filter(may_share);
        let holders = served.map(|request| holder(&client, request, console));
        finding.settle(holders.collect::<Result<_, _>>()?);
    }
    Ok(())
}

/// The applicant, or the host of a hosted contract.
fn holder(
    client: &Client,
    request: &Request,
    console: &Console,
) -> Result<OrganisationId, Failure> {
    let path = paths::contract_hosting(request.ask.contract);
    let hosting = super::output::find::<Record<Hosting>>(client, &path, console)?;
    Ok(hosting.map_or(request.organisation, |found| found.value.host))
}

/// The other releases of a finding's request, each with its owner.
pub(super) fn companions(
    finding: &Finding,
    node: &NodeArgs,
    console: &Console,
) -> Result<Vec<(String, OrganisationId)>, Failure> {
    let releases = node.client()?.list_all::<Record<Release>>(&paths::releases());
    let (releases, own) =
        (releases.map_err(|error| error.failure(console))?, finding.release.to_string());
    let others =
        releases.into_iter().filter(|it| it.value.request == finding.request && it.id != own);
    Ok(others.map(|release| (release.id, release.value.organisation)).collect())
}
