//! `medveil project attest`: confirms the deletions of one release, or of a whole pooled study.
//!
//! Each hospital numbers its own deliveries. One number therefore cannot say what a recipient has
//! applied, and a delivery is covered only once the recipient has fetched it.

use medveil_ledger::ReleaseId;
use medveil_ledger::action::DeliveryAttest;
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::Request;
use medveil_protocol::{Record, View, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::{Value, json};

use super::output::get;
use super::project::deliveries;
use super::request_lookup::{IdOrContract, Resolved};
use crate::signer::{Signer, done};

pub(super) fn run(
    signer: &Signer,
    target: IdOrContract<ReleaseId>,
    delivery: Option<u64>,
    as_json: bool,
    console: &Console,
) -> Result<(), Failure> {
    let releases = releases(signer, target, console)?;
    if let (&[release], Some(number)) = (releases.as_slice(), delivery) {
        let said = confirmation(number, console);
        return signer.tell(DeliveryAttest { release, number }, &said, as_json, console);
    }
    let (client, mut attested, mut open) = (signer.client(), Vec::new(), Vec::new());
    for release in releases {
        let Some(found) = deliveries(client, release, console)? else { continue };
        let posted: Record<Release> = get(client, &paths::release(release), console)?;
        let owner = posted.value.organisation;
        let path = paths::release_view(release).with("account", signer.account());
        let fetched = get::<View>(client, &path, console)?.fetched;
        let number = fetched.min(delivery.unwrap_or(u64::MAX));
        if found.deletions.keys().any(|ordered| *ordered <= number) {
            let receipt = signer.act(DeliveryAttest { release, number }, console)?;
            if !as_json {
                let said = format!("{owner}: {}", confirmation(number, console));
                done(&receipt, Value::Null, &said, false, console)?;
            }
            attested.push(json!({
                "release": release, "owner": owner, "delivery": number, "transaction": receipt.json,
            }));
        }
        if let Some(later) = found.deletions.keys().rfind(|ordered| **ordered > number) {
            console.note(console.say(
                format!(
                    "{owner}: delivery {later} is still open; fetch it, delete, then attest. \
                         If you cannot fetch it: medveil project deletions {release}"
                ),
                format!(
                    "{owner}：第 {later} 次交付的删除尚未确认；请先获取该交付并完成删除。\
                         无法获取时：medveil project deletions {release}"
                ),
            ));
            open.push(json!({ "release": release, "owner": owner, "delivery": later }));
        }
    }
    if attested.is_empty() {
        let text = console.text(
            "no deletion is open in the deliveries that you have applied",
            "已处理的交付中没有待确认的删除",
        );
        return Err(Failure::Refused(text.to_owned()));
    }
    if as_json { console.json(&json!({ "attested": attested, "open": open })) } else { Ok(()) }
}

/// The named release, or that of each dataset of the signer's project.
pub(super) fn releases(
    signer: &Signer,
    target: IdOrContract<ReleaseId>,
    console: &Console,
) -> Result<Vec<ReleaseId>, Failure> {
    let id = match target.resolve(signer, console)? {
        Resolved::Request(id) => id,
        Resolved::Release(release) => {
            // A mistyped id must not pass for a release without deletions.
            get::<Record<Release>>(signer.client(), &paths::release(release), console)?;
            return Ok(vec![release]);
        }
    };
    let request: Record<Request> = get(signer.client(), &paths::request(id), console)?;
    Ok(request.value.ask.datasets.iter().map(|dataset| ReleaseId::derive(id, *dataset)).collect())
}

fn confirmation(number: u64, console: &Console) -> String {
    console.say(
        format!("attested the deletions up to delivery {number}"),
        format!("已确认完成截至第 {number} 次交付的删除"),
    )
}
