//! The contract under which `medveil syndromes` reports its counts.

use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use medveil_client::{Client, HttpLedger};
use medveil_custodian::ledger::latest;
use medveil_ledger::state::contract::{Contract, Standing};
use medveil_ledger::state::freeze::Freeze;
use medveil_ledger::terms::Terms;
use medveil_ledger::{ContractId, ObjectRef, Text};
use medveil_node::custody::surveillance::{
    demands_noise, gives_no_records, is_for_surveillance, is_within_budget,
};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use super::consortium::references::IdOrLabel;
use super::syndromes_clock;
use crate::node_args::NodeArgs;
use crate::node_failure::IntoFailure as _;

/// How often the ledger is asked.
const LOOK: Duration = Duration::from_secs(2);

/// Reads the contract, and keeps `paused` set whenever it does not hold or the node cannot tell.
/// Returns its id, and the minimum size of a group: the contract's, or more.
/// `epsilon` is that of the noise, in millionths, if counts are told with noise.
pub(super) fn follow(
    contract: IdOrLabel,
    node: &NodeArgs,
    fewest: u64,
    epsilon: Option<u64>,
    paused: Arc<AtomicBool>,
    console: Console,
) -> Result<(ContractId, u64), Failure> {
    let client = node.client()?;
    let chain = client.status().map_err(|error| error.failure(&console))?.chain;
    let (id, ledger) = (contract.contract(chain), HttpLedger::new(client.clone(), chain));
    let terms = in_force(&client, &ledger, id, &console)?;
    let fewest = fewest.max(terms.min_cohort.into());
    let holds = move |terms: Terms| match fault(&terms, fewest, epsilon, now_ms()) {
        Some(fault) => Err(Failure::Refused(fault.in_language(console.language()).to_owned())),
        None => Ok(()),
    };
    holds(terms.clone())?;
    if !gives_no_records(&terms) {
        console.warn(console.text(
            "this contract also lets its recipients fetch patients' records; for counts alone, \
             publish it again without --plan",
            "该合同还允许接收方获取患者记录；若只提供计数，请不带 --plan 重新订立合同",
        ));
    }
    // It ends with the program.
    std::thread::spawn(move || {
        loop {
            std::thread::sleep(LOOK);
            let fault = in_force(&client, &ledger, id, &console).and_then(holds).err();
            match (paused.swap(fault.is_some(), Ordering::Relaxed), fault) {
                (false, Some(fault)) => console.note(format_args!(
                    "{}: {fault}",
                    console.text("reporting is paused", "暂停公布新的计数")
                )),
                (true, None) => console.note(console.text("reporting has resumed", "恢复公布计数")),
                _ => {}
            }
        }
    });
    Ok((id, fewest))
}

/// The terms of a contract that is open, by a node that follows the chain.
fn in_force(
    client: &Client,
    ledger: &HttpLedger,
    id: ContractId,
    console: &Console,
) -> Result<Terms, Failure> {
    let ready = client.send("GET", "/readyz", ("accept", "application/json"), &[], 2 * LOOK);
    ready.map_err(|error| error.failure(console))?;
    syndromes_clock::observe_block(
        client.status().map_err(|error| error.failure(console))?.time_ms,
    );
    let contract = latest::<Contract>(ledger, &id).map_err(Failure::unusable)?;
    let freeze = latest::<Freeze>(ledger, &ObjectRef::contract(id)).map_err(Failure::unusable)?;
    let is_frozen = freeze.is_some_and(|freeze| freeze.value.since.is_some());
    let is_open =
        |it: &Contract| it.standing == Standing::Open && it.awaiting.is_empty() && !is_frozen;
    let terms = contract.map(|it| it.value).filter(is_open).map(|contract| contract.terms);
    terms.ok_or_else(|| {
        let text = (
            "the contract is unknown, not countersigned, frozen or closed",
            "合同不存在、未会签、已冻结或已终止",
        );
        Failure::Refused(console.text(text.0, text.1).to_owned())
    })
}

/// Why terms do not cover counts in groups of `fewest` now, or else those with noise.
fn fault(terms: &Terms, fewest: u64, epsilon: Option<u64>, now_ms: u64) -> Option<Text> {
    let (en, zh) = if !is_for_surveillance(terms) {
        (
            "the contract does not allow health surveillance without consent",
            "该合同不是免于同意的健康监测合同",
        )
    } else if !(terms.term.from_ms..terms.term.until_ms).contains(&now_ms) {
        ("the contract has ended, or not begun", "合同已到期或尚未生效")
    } else if epsilon.is_some_and(|epsilon| !is_within_budget(terms, epsilon)) {
        (
            "--epsilon is more than the contract allows: for one request, or for all days of its \
             term together",
            "--epsilon 超出合同允许的范围：单次申请的上限，或合同期内各日之和的上限",
        )
    } else if epsilon.is_none() && demands_noise(terms) {
        ("the contract demands noise: add --epsilon", "合同要求加噪：请加上 --epsilon")
    } else if epsilon.is_none() && u64::from(terms.min_cohort) > fewest {
        ("the contract now asks for larger groups: start again", "合同现要求更大的分组：请重新启动")
    } else {
        return None;
    };
    Some(Text { en, zh })
}

fn now_ms() -> u64 {
    syndromes_clock::now().timestamp_millis().cast_unsigned()
}

#[cfg(test)]
mod tests {
    use medveil_ledger::bounded::BoundedSet;
    use medveil_ledger::template::{Particulars, Template};
    use medveil_ledger::terms::ConsentMode;
    use medveil_ledger::{DatasetId, Digest, OrganisationId};

    use super::*;

    #[test]
    fn counts_are_told_within_purpose_term_threshold_and_budget_of_the_contract() {
        let particulars = Particulars {
            owner: OrganisationId::new("hospital-1").unwrap(),
            datasets: BoundedSet::new([DatasetId([1; 32])]).unwrap(),
            plan: Digest([2; 32]),
            ethics: Digest([3; 32]),
            now_ms: 10,
            committee: BoundedSet::new([]).unwrap(),
        };
        let report = Template::PublicHealthReport.terms(&particulars);
        assert_eq!(fault(&report, 5, None, 10), None);
        assert_eq!(fault(&report, 2, Some(1_000_000), 10), None);
        assert!(fault(&report, 5, Some(1_000_001), 10).is_some());
        // The term touches 731 days.
        for (total, is_enough) in [(731_000, true), (730_999, false)] {
            let mut scarce = report.clone();
            scarce.epsilon.total = total;
            assert_eq!(fault(&scarce, 5, Some(1_000), 10).is_none(), is_enough);
        }
        for (fewest, now_ms) in [(4, 10), (5, 9), (5, report.term.until_ms)] {
            assert!(fault(&report, fewest, None, now_ms).is_some());
        }
        assert!(fault(&Template::ClinicalResearch.terms(&particulars), 100, None, 10).is_some());
        assert!(fault(&Terms { consent: ConsentMode::OptOut, ..report }, 5, None, 10).is_some());
    }
}
