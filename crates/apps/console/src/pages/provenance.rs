//! A picture of where the data of a dataset have gone: contracts, requests, releases and their use.
//!
//! Each thing is a box in the column of its kind, and lines lead to what came of it. The boxes are
//! links. A table with the same content follows for people who do not see the picture.

use std::collections::{BTreeMap, BTreeSet};

use futures::future::{join_all, try_join_all};
use maud::{Html, html};
use medveil_ledger::state::{release::Release, request::Request};
use medveil_protocol::{Event, List, Record};
use serde::de::IgnoredAny;

use crate::{
    names::Names,
    parts::{self, Tone},
    titles,
    visit::{Fault, Look, Visit, part},
};

/// A thing in the picture.
struct Thing {
    column: usize,
    /// Its name on the ledger, `KIND/ID`.
    object: String,
    label: String,
    remark: String,
    state: String,
    tone: Tone,
    /// The ledger name of the thing that it came from.
    from: String,
}

/// The columns, from the data to their use.
const COLUMNS: usize = 5;

/// The maximum number of boxes in a column. The newest ones are shown.
const ROWS: usize = 10;

/// Width and height of a box, and the distances between boxes.
const BOX: (usize, usize) = (184, 46);
const GAP: (usize, usize) = (38, 14);
const TOP: usize = 34;

/// The maximum number of things of a kind in the table. So the page takes as long on a ledger of a
/// million transactions as on a small one.
const LISTED: usize = 25;

/// The things that derive from a dataset.
struct Found {
    things: Vec<Thing>,
    /// The columns of which there is more than is listed.
    more: [bool; COLUMNS],
}

/// The newest events of a kind about an object, one for each thing, and whether there are more.
async fn newest(visit: &Visit, kind: &str, about: &str) -> Result<(Vec<Event>, bool), Fault> {
    let list = format!("events?limit={LISTED}&kind={kind}&about={about}");
    let list = visit.allowed::<List<Event>>(list).await?.unwrap_or_default();
    Ok((once(&list.items), list.next.is_some()))
}

/// The newest event of each object. A contract can be published again, and a release, too.
fn once(events: &[Event]) -> Vec<Event> {
    let mut met = BTreeSet::new();
    events.iter().filter(|event| met.insert(event.object)).cloned().collect()
}

/// Looks up what came of a dataset, the newest things first.
async fn find(visit: &Visit, names: &Names, dataset: &str, label: &str) -> Result<Found, Fault> {
    let root = format!("dataset/{dataset}");
    let (contracts, requests, releases) = futures::try_join!(
        newest(visit, "contract.published", &root),
        newest(visit, "request.submitted", &root),
        newest(visit, "release.posted", &root),
    )?;
    // Decisions do not mention the dataset, so the present state of each thing is looked up.
    let path = |folder: &str, event: &Event| format!("{folder}/{}", hex::encode(event.object.id));
    let request = |event| visit.allowed::<Record<Request>>(path("requests", event));
    let release = |event| visit.allowed::<Record<Release>>(path("releases", event));
    let order = |event| visit.allowed::<IgnoredAny>(path("destructions/release", event));
    let released: Vec<String> = releases.0.iter().map(|event| event.object.to_string()).collect();
    let (decided, posted, destroyed, uses, openings) = futures::try_join!(
        try_join_all(requests.0.iter().map(request)),
        try_join_all(releases.0.iter().map(release)),
        try_join_all(releases.0.iter().map(order)),
        try_join_all(released.iter().map(|release| newest(visit, "access.granted", release))),
        newest(visit, "audit.opened", &root),
    )?;
    let thing = |column, event: &Event, from: String, kind: &str, (tone, state): (Tone, &str)| {
        let remark = names.of(&parts::text(event.organisation)).to_owned();
        let (object, label) = (event.object.to_string(), format!("{kind} · {state}"));
        Thing { column, object, label, remark, state: state.to_owned(), tone, from }
    };
    let fact = |event: &Event, name: &str| parts::text(event.facts.get(name));
    let mut things = vec![Thing {
        column: 0,
        object: root.clone(),
        label: label.to_owned(),
        remark: visit.say("dataset", "数据集").to_owned(),
        tone: Tone::Plain,
        state: String::new(),
        from: String::new(),
    }];
    for event in &contracts.0 {
        let state = (Tone::Plain, visit.say("published", "已订立"));
        things.push(thing(1, event, root.clone(), visit.say("Contract", "合同"), state));
    }
    for (event, request) in requests.0.iter().zip(&decided) {
        let from = format!("contract/{}", fact(event, "contract"));
        let status = request.as_ref().map_or("", |request| request.value.status.name());
        things.push(thing(
            2,
            event,
            from,
            visit.say("Application", "申请"),
            decision(visit, status),
        ));
    }
    for ((event, release), order) in releases.0.iter().zip(&posted).zip(&destroyed) {
        let from = format!("request/{}", fact(event, "request"));
        let failed = release.as_ref().is_some_and(|it| it.value.failed.is_some());
        let state = match (failed, order) {
            (true, _) => (Tone::Bad, visit.say("failed a challenge", "质询未通过")),
            (false, Some(_)) => (Tone::Waiting, visit.say("destruction ordered", "已责令销毁")),
            (false, None) => (Tone::Good, visit.say("delivered", "已交付")),
        };
        things.push(thing(3, event, from, visit.say("Release", "发布包"), state));
    }
    for (release, (events, _)) in releases.0.iter().zip(&uses) {
        for event in events {
            let from = release.object.to_string();
            let used = Thing {
                label: visit.say("Accessed", "已访问").to_owned(),
                ..thing(4, event, from, "", (Tone::Good, visit.say("granted", "已放行")))
            };
            things.push(used);
        }
    }
    for event in &openings.0 {
        let (from, rows) = (format!("release/{}", fact(event, "release")), fact(event, "rows"));
        let opened = Thing {
            label: visit
                .say(&format!("Audit: {rows} rows"), &format!("审计：{rows} 行"))
                .to_owned(),
            // The owner signs an opening, but the auditor sees the rows.
            remark: names.of(&fact(event, "member")).to_owned(),
            ..thing(4, event, from, "", (Tone::Plain, visit.say("opened", "已开启")))
        };
        things.push(opened);
    }
    let more_uses = releases.1 || openings.1 || uses.iter().any(|(_, more)| *more);
    Ok(Found { things, more: [false, contracts.1, requests.1, releases.1, more_uses] })
}

async fn add_title(visit: &Visit, thing: &mut Thing) {
    thing.label = titles::of(visit, &thing.object).await;
}

/// How a request was decided.
fn decision<'a>(look: &'a Look, status: &str) -> (Tone, &'a str) {
    match status {
        "granted" => (Tone::Good, look.say("granted", "已批准")),
        "refused" => (Tone::Bad, look.say("refused", "被拒绝")),
        "ended" | "cancelled" => (Tone::Waiting, look.say("ended", "已终止")),
        _ => (Tone::Waiting, look.say("open", "审批中")),
    }
}

/// The picture, and the same as a table.
pub(super) async fn picture(
    visit: &Visit,
    names: &Names,
    dataset: &str,
    label: &str,
) -> Result<Html, Fault> {
    let Found { mut things, more } = find(visit, names, dataset, label).await?;
    // Contracts and applications are known by their titles.
    let titled = things.iter_mut().filter(|thing| matches!(thing.column, 1 | 2));
    join_all(titled.map(|thing| add_title(visit, thing))).await;
    let look: &Look = visit;
    let heads = [
        look.say("Data", "数据"),
        look.say("Contracts", "合同"),
        look.say("Applications", "申请"),
        look.say("Releases", "发布包"),
        look.say("Access", "访问"),
    ];
    let mut places = BTreeMap::new();
    let mut counts = [0; COLUMNS];
    for thing in &things {
        if counts[thing.column] < ROWS {
            let x = thing.column * (BOX.0 + GAP.0);
            places.insert(thing.object.as_str(), (x, TOP + counts[thing.column] * (BOX.1 + GAP.1)));
        }
        counts[thing.column] += 1;
    }
    let width = COLUMNS * (BOX.0 + GAP.0) - GAP.0;
    let rows = counts.iter().copied().max().unwrap_or(1).min(ROWS);
    let height = TOP + rows * (BOX.1 + GAP.1);
    let line = |thing: &Thing| {
        let (to, from) = (places.get(&*thing.object)?, places.get(&*thing.from)?);
        let (x1, y1, x2, y2) = (from.0 + BOX.0, from.1 + BOX.1 / 2, to.0, to.1 + BOX.1 / 2);
        let middle = x1.midpoint(x2);
        Some(format!("M{x1} {y1}C{middle} {y1} {middle} {y2} {x2} {y2}"))
    };
    let columns = [
        (look.say("Type", "类型"), false),
        (look.say("Organisation", "机构"), false),
        (look.say("Name", "名称"), false),
    ];
    Ok(html! {
        div .scroll.picture role="region" tabindex="0"
            aria-label=(look.say("Data flow", "数据流向图")) {
            svg viewBox={ "0 0 " (width) " " (height) } width=(width) height=(height) role="group"
                aria-label=(
                    look.say(
                        "Data flow; the table below has the same content",
                        "数据去向；下表内容相同"
                    )
                ) {
                @for (column, head) in heads.iter().enumerate() {
                    text .head x=(column * (BOX.0 + GAP.0)) y="16" {
                        (head) " " (counts[column]) @if more[column] { "+" }
                    }
                }
                @for line in things.iter().filter_map(line) { path .way d=(line) {} }
                @for thing in &things {
                    @if let Some((x, y)) = places.get(&*thing.object) { (boxed(thing, *x, *y)) }
                }
            }
        }
        details {
            summary { (look.say("Show as a table", "以表格显示")) }
            (parts::table(look, look.say("Use of the data", "数据使用"), &columns,
            things.iter().skip(1).map(|thing| vec![
                html! { (heads[thing.column]) " " (parts::mark(thing.tone, &thing.state)) },
                html! { bdi { (thing.remark) } },
                parts::object(&thing.object),
            ])))
        }
    })
}

/// A box with two lines of text.
fn boxed(thing: &Thing, x: usize, y: usize) -> Html {
    let class = match thing.tone {
        Tone::Good => "thing good",
        Tone::Bad => "thing bad",
        Tone::Waiting => "thing waiting",
        Tone::Plain => "thing",
    };
    // SVG does not wrap or cut texts.
    let short = |text: &str, most: usize| {
        let width = |c: char| if c.is_ascii() { 1 } else { 2 };
        let mut taken = 0;
        let cut: String = text
            .chars()
            .take_while(|c| {
                taken += width(*c);
                taken <= most
            })
            .collect();
        if cut.len() < text.len() { format!("{cut}…") } else { cut }
    };
    let remark = match thing.column {
        2 => format!("{} · {}", thing.state, thing.remark),
        _ => thing.remark.clone(),
    };
    html! {
        a
            href=(
                parts::place(&thing.object)
                    .unwrap_or_else(|| format!("/search?q={}", part(&thing.object)))
            ) {
            rect class=(class) x=(x) y=(y) width=(BOX.0) height=(BOX.1) rx="5" {}
            text x=(x + 11) y=(y + 19) { (short(&thing.label, 25)) }
            text .remark x=(x + 11) y=(y + 36) { (short(&remark, 28)) }
            title { (thing.label) ", " (thing.remark) }
        }
    }
}

#[cfg(test)]
mod tests {

    use super::*;

    #[test]
    fn a_thing_is_listed_once() {
        let mut events = [9, 8, 7].map(crate::visit::tests::event);
        events[2].object = events[0].object;
        let heights: Vec<u64> = once(&events).iter().map(|event| event.height).collect();
        assert_eq!(heights, [9, 8]);
    }
}
