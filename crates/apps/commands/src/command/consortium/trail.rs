//! `medveil audit trail`: an object's audit log.
//!
//! The events of an object itself are not its whole audit log. A dataset is requested, released,
//! accessed and challenged under other ids. The audit log follows these downwards (from dataset to
//! request, release and access) but never upwards, so that it stays about the object.

use std::collections::{BTreeMap, BTreeSet};

use clap::Args;
use medveil_client::Client;
use medveil_ledger::{Facts, ObjectKind, ObjectRef};
use medveil_protocol::{Event, List, TrailItem, paths};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::de::DeserializeOwned;
use serde_json::json;

use super::{evidence, output};
use crate::fact_text::fact_text;
use crate::node_args::NodeArgs;

/// `medveil audit trail`.
#[derive(Args, Debug)]
pub struct TrailArgs {
    /// The object: KIND/ID; patient/HANDLE is the account of a patient
    #[arg(value_parser = parse_object)]
    pub object: ObjectRef,
    /// Show only manual entries (`medveil audit notarise`)
    #[arg(long)]
    pub notes: bool,
    /// The maximum number of events; the newest are shown
    #[arg(long, value_name = "N", default_value_t = 1000)]
    pub limit: usize,
    /// The node to connect to.
    #[command(flatten)]
    pub node: NodeArgs,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

fn parse_object(text: &str) -> Result<ObjectRef, String> {
    let account = text.strip_prefix("patient/").map(|handle| format!("account/{handle}"));
    account
        .as_deref()
        .unwrap_or(text)
        .parse()
        .map_err(|_| "expected KIND/ID, such as dataset/HEX".to_owned())
}

/// Whether the audit log of an object of kind `from` includes objects of kind `to`.
fn goes_on(from: ObjectKind, to: ObjectKind) -> bool {
    use ObjectKind::*;
    matches!(
        (from, to),
        (Dataset, Request | Release)
            | (Contract, Request)
            | (Request, Release | Access)
            | (Release, Access | Challenge | Incident)
            | (Access | Challenge, Incident)
            | (Account, Consent | Request)
            | (Custody, Incident)
    )
}

/// The events about an object and everything that belongs to it, oldest first. Also returns whether
/// older events were left out.
pub fn timeline(
    client: &Client,
    object: ObjectRef,
    limit: usize,
    console: &Console,
) -> Result<(Vec<Event>, bool), Failure> {
    let mut events: BTreeMap<(u64, u16), Event> = BTreeMap::new();
    let (mut known, mut queue) = (BTreeSet::from([object]), vec![object]);
    let (mut cut, mut hidden) = (false, false);
    while let Some(about) = queue.pop() {
        let mut lists = vec![paths::events().with("about", about)];
        if about == object {
            match object.as_organisation() {
                Some(name) => lists.insert(0, paths::events().with("organisation", name)),
                None if object.kind == ObjectKind::Account => {
                    lists.push(paths::events().with("account", id_of(&object)))
                }
                None => {}
            }
        }
        for list in lists {
            let found = pages::<Event>(client, &list, limit, console);
            // Patients see what is about them, but not all that belongs to it.
            if about != object && matches!(found, Err(Failure::Refused(_))) {
                hidden = true;
                continue;
            }
            let (found, more) = found?;
            cut |= more;
            for event in found {
                let child = event.object;
                if goes_on(about.kind, child.kind) && known.insert(child) {
                    queue.push(child);
                }
                let place = (event.height, event.index);
                events.insert(place, event);
            }
        }
    }
    while events.len() > limit {
        events.pop_first();
        cut = true;
    }
    if hidden {
        console.note(console.text(
            "events that this account may not see are left out",
            "该账户无权查看的事件未列出",
        ));
    }
    Ok((events.into_values().collect(), cut))
}

fn id_of(object: &ObjectRef) -> String {
    let text = object.to_string();
    text.split_once('/').map_or_else(String::new, |(_, id)| id.to_owned())
}

/// The items of a list, newest first. Also returns whether there are more.
pub fn pages<T: DeserializeOwned>(
    client: &Client,
    path: &str,
    limit: usize,
    console: &Console,
) -> Result<(Vec<T>, bool), Failure> {
    let (mut items, mut cursor): (Vec<T>, String) = (Vec::new(), String::new());
    let joint = if path.contains('?') { '&' } else { '?' };
    loop {
        let wanted = (limit - items.len()).clamp(1, 500);
        let page = output::get::<List<T>>(
            client,
            &format!("{path}{joint}limit={wanted}{cursor}"),
            console,
        )?;
        items.extend(page.items);
        match page.next.as_deref() {
            Some(_) if items.len() >= limit => return Ok((items, true)),
            Some(next) => cursor = format!("&cursor={next}"),
            None => return Ok((items, false)),
        }
    }
}

/// Runs the command.
pub fn run(args: &TrailArgs, console: &Console) -> Result<(), Failure> {
    let client = args.node.client()?;
    let mut notes = match pages::<TrailItem>(
        &client,
        &paths::audit_trail(args.object),
        args.limit.max(1),
        console,
    ) {
        Ok((notes, _)) => notes,
        // There are no notes about it.
        Err(Failure::Refused(_)) => Vec::new(),
        Err(failure) => return Err(failure),
    };
    // The node returns the newest first, but an audit log begins with the oldest.
    notes.reverse();
    if args.notes {
        return print_notes(args, &notes, console);
    }
    let (events, cut) = timeline(&client, args.object, args.limit.max(1), console)?;
    if args.json {
        return console.json(
            &json!({ "object": args.object, "entries": notes, "events": events, "cut": cut }),
        );
    }
    if events.is_empty() {
        return console.print(console.text("no events were found", "没有关于它的记录"));
    }
    if cut {
        console.note(
            console.text(
                "older events are left out: use --limit N",
                "更早的事件未列出：请用 --limit N",
            ),
        );
    }
    let columns = console.say(
        ["event", "time", "what", "object", "organisation", "facts"],
        ["事件", "时间", "内容", "对象", "机构", "要素"],
    );
    output::table(
        &columns,
        console,
        events.iter().map(|item| {
            let what = match item.description() {
                // One kind stands for a consent and an objection, another for a node and a person.
                Some(text) if item.consent_effect.is_some() || item.by_node == Some(true) => {
                    console.say(format!("{} ({})", item.kind, text.en), text.zh.to_owned())
                }
                Some(text) => console.text(&item.kind, text.zh).to_owned(),
                None => item.kind.clone(),
            };
            vec![
                item.id.clone(),
                evidence::time(item.time_ms),
                what,
                item.object.to_string(),
                output::text(item.organisation),
                facts(&item.facts),
            ]
        }),
    )
}

/// The facts in one line.
fn facts(facts: &Facts) -> String {
    output::join(facts.iter().map(|(name, value)| fact(name, &value.to_string())), ", ")
}

/// A fact with its name. Digests are shortened, except the ids that other commands take.
fn fact(name: &str, value: &str) -> String {
    let is_digest = value.len() == 64 && value.bytes().all(|byte| byte.is_ascii_hexdigit());
    if is_digest && parse_object(&format!("{name}/{value}")).is_err() {
        format!("{name} {}…", &value[..12])
    } else {
        fact_text(name, value)
    }
}

/// Prints only the notes.
fn print_notes(args: &TrailArgs, items: &[TrailItem], console: &Console) -> Result<(), Failure> {
    if args.json {
        return console.json(&json!({ "object": args.object, "entries": items }));
    }
    if items.is_empty() {
        return console.print(console.text("the object has no notes", "该对象没有存证"));
    }
    let columns = console.say(
        ["entry", "time", "step", "reason", "organisation", "account", "details"],
        ["序号", "时间", "环节", "原因", "机构", "账户", "详情摘要"],
    );
    output::table(
        &columns,
        console,
        items.iter().map(|item| {
            let value = &item.value;
            let step = console.text(value.step.name(), value.step.chinese()).to_owned();
            let reason = console.text(value.reason.name(), value.reason.chinese()).to_owned();
            let time = output::text(item.time_ms.map(evidence::time));
            vec![
                item.version.to_string(),
                time,
                step,
                reason,
                value.organisation.to_string(),
                value.actor.to_string(),
                value.details.to_string(),
            ]
        }),
    )
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_patient_is_an_account_and_ids_stay_whole() {
        let handle = "ab".repeat(32);
        assert_eq!(
            parse_object(&format!("patient/{handle}")),
            parse_object(&format!("account/{handle}"))
        );
        assert!(parse_object("patient/1").is_err());
        assert_eq!(fact("release", &handle), format!("release {handle}"));
        assert_eq!(fact("root", &handle), "root abababababab…");
    }

    #[test]
    fn a_trail_goes_down_and_never_up() {
        for from in ObjectKind::ALL {
            for to in ObjectKind::ALL {
                assert!(!(goes_on(*from, *to) && goes_on(*to, *from)), "{from:?} {to:?}");
            }
        }
    }
}
