//! `medveil project deletions`: prints whom to delete, also when no delivery can be fetched.

use medveil_client::Client;
use medveil_ledger::state::destruction::Destruction;
use medveil_ledger::{ObjectRef, ReleaseId};
use medveil_protocol::{DeletionList, Record, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde_json::json;

use super::output::find;
use super::project::deliveries;
use super::project_attest::releases;
use super::request_lookup::IdOrContract;
use crate::signer::Signer;

pub(super) fn run(
    signer: &Signer,
    target: IdOrContract<ReleaseId>,
    as_json: bool,
    console: &Console,
) -> Result<(), Failure> {
    // One hospital's failure must not hide the lists of the others.
    let (mut lists, mut failure) = (Vec::new(), None);
    for release in releases(signer, target, console)? {
        let path = paths::release_deletions(release);
        match find::<DeletionList>(signer.client(), &path, console) {
            Ok(list) => lists.extend(list),
            Err(error) => failure = Some(error),
        }
    }
    if as_json {
        console.json(&json!({ "releases": lists }))?;
    } else {
        for list in &lists {
            print(list, lists.len() > 1, console)?;
        }
    }
    if let Some(failure) = failure {
        return Err(failure);
    }

    let missing = lists.iter().filter(|list| list.pseudonyms.is_none() && !list.must_destroy);
    let missing = Vec::from_iter(missing.map(|list| list.owner.as_str())).join(", ");
    if missing.is_empty() {
        return Ok(());
    }
    Err(Failure::Refused(console.say(
        format!("{missing} gave no complete list; try again later, or at its node with --node"),
        format!("{missing} 未提供完整名单；请稍后重试，或用 --node 连接其节点"),
    )))
}

/// Says what the recipient of a release that it could not fetch still has to do.
pub(super) fn note_duties(client: &Client, release: ReleaseId, console: &Console) {
    let path = paths::destruction(ObjectRef::release(release));
    if let Ok(Some(_)) = find::<Record<Destruction>>(client, &path, console) {
        note_destruction(release, console);
    }
    let open = deliveries(client, release, console).ok().flatten();
    if open.is_some_and(|open| !open.deletions.is_empty()) {
        let command = format!("medveil project deletions {release}");
        console.note(console.say(
            format!("withdrawn patients must be deleted all the same; list them:\n  {command}"),
            format!("仍须删除撤回患者的数据；获取名单：\n  {command}"),
        ));
    }
}

/// Prints one pseudonym on each line. With several hospitals, a tab and the hospital follow it.
fn print(list: &DeletionList, has_others: bool, console: &Console) -> Result<(), Failure> {
    let DeletionList { release, owner, .. } = *list;
    let site = if has_others { format!("\t{owner}") } else { String::new() };
    for pseudonym in list.pseudonyms.iter().flatten() {
        // Another member wrote the text, and it goes to a terminal.
        console.print(format_args!("{}{site}", pseudonym.escape_debug()))?;
    }

    if list.must_destroy {
        note_destruction(release, console);
    } else if let Some((pseudonyms, number)) = list.pseudonyms.as_ref().zip(list.delivery) {
        let command = format!("medveil project attest {release} --delivery {number}");
        let count = pseudonyms.len();
        console.note(console.say(
            format!(
                "{owner}: patients to delete from all copies: {count}; then attest it:\n  {command}"
            ),
            format!("{owner}：请从所有副本中删除 {count} 名患者，然后确认：\n  {command}"),
        ));
    }
    Ok(())
}

fn note_destruction(release: ReleaseId, console: &Console) {
    let command = format!("medveil destruction attest release/{release}");
    console.note(console.say(
        format!("destroy every copy of this release, then attest it:\n  {command}"),
        format!("请销毁该发布包的全部副本，然后确认：\n  {command}"),
    ));
}
