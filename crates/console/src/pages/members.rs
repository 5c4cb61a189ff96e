//! Organisations and their accounts.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Markup, html};
use medveil_ledger::{
    role::Capacity,
    state::{
        dataset::Dataset,
        organisation::{Organisation, Status},
        validators::ValidatorSet,
    },
};
use medveil_protocol::{AccountRecord, Event, List, Record};

use super::{freezes, incidents, trail::entries};
use crate::{
    Console,
    names::{Names, in_language},
    parts::{self, Tone},
    visit::{Fault, Look, Visit, part},
    words,
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/members", get(members))
        .route("/members/{id}", get(member))
        .route("/accounts/{id}", get(account))
}

async fn members(visit: Visit) -> Result<Response, Fault> {
    let (members, validators) = futures::try_join!(
        visit.get::<List<Record<Organisation>>>("members?limit=500"),
        visit.get::<Record<ValidatorSet>>("validators/current")
    )?;
    let look = &*visit;
    let seats = &validators.value.validators;
    let votes = |id: &str| seats.iter().any(|seat| seat.organisation.as_str() == id);
    let columns = [
        (look.say("Name", "名称"), false),
        (look.say("Role", "角色"), false),
        (look.say("Votes", "表决权"), false),
        (look.say("State", "状态"), false),
        (look.say("Since", "加入时间"), false),
    ];
    let rows = members.items.iter().map(|member| {
        let (id, value) = (member.id.clone(), &member.value);
        vec![
            html! {
                a href={ "/members/" (part(&id)) } {
                    bdi { (in_language(look, &value.name.to_string())) }
                }
                " " small { (id) }
            },
            html! { (words::role(look, value.role.name())) },
            html! { (if votes(&member.id) { look.say("votes", "有") } else { "–" }) },
            standing(look, value),
            parts::day(member.created.as_ref().map(|created| created.time_ms)),
        ]
    });
    let title = look.say("Members", "成员");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead {
            (look.say(
                "They run the ledger together. What concerns all of them is put to the vote.",
                "成员共同运行账本，涉及全体的事项须经表决。"
            ))
        }
        p .links {
            a href="/proposals" { (look.say("Votes", "议案与表决")) }
            a href="/node" { (look.say("This node and the network", "本节点与网络")) }
        }
        (parts::table(look, title, &columns, rows))
    }))
}

/// Whether an organisation may act.
fn standing(look: &Look, value: &Organisation) -> Markup {
    match (value.status, value.frozen.is_none()) {
        (Status::Active, true) => parts::mark(Tone::Good, look.say("active", "正常")),
        (Status::Active, false) => parts::mark(Tone::Waiting, look.say("frozen", "已冻结")),
        (Status::Suspended, _) => parts::mark(Tone::Bad, look.say("suspended", "已暂停")),
        _ => parts::mark(Tone::Bad, look.say("removed", "已移除")),
    }
}

async fn member(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let (member, first, datasets, events) = futures::try_join!(
        visit.get::<Record<Organisation>>(format!("members/{}", part(&id))),
        visit.get::<Record<Organisation>>(format!("members/{}?version=1", part(&id))),
        visit
            .get::<List<Record<Dataset>>>(format!("datasets?limit=100&organisation={}", part(&id))),
        visit.allowed::<List<Event>>(format!("events?limit=20&organisation={}", part(&id))),
    )?;
    let look = &*visit;
    let value = &member.value;
    let name = value.name.to_string();
    let columns = [(look.say("Dataset", "数据集"), false), (look.say("Records", "记录数"), true)];
    Ok(visit.page(in_language(look, &name)).script("live.js").body(html! {
        p .kicker { (words::role(look, value.role.name())) }
        h1 { bdi { (name) } }
        (parts::facts([
            (look.say("Id", "编号").to_owned(), html! { code { (id) } }),
            (look.say("State", "状态").to_owned(), standing(look, value)),
            (look.say("Since", "加入时间").to_owned(), parts::day(first.time_ms)),
        ]))
        p .links { (freezes::way(look, &format!("organisation/{id}"), value.frozen.is_some())) }
        h2 { (look.say("Data", "数据")) }
        (parts::table(look, look.say("Data", "数据"), &columns,
        datasets.items.iter().map(|dataset| vec![
            html! {
                a href={ "/datasets/" (part(&dataset.id)) } {
                    bdi { (dataset.value.label) }
                }
            },
            html! { (parts::number(dataset.value.fingerprint.count)) },
        ])))
        @if let Some(events) = events {
            h2 { (look.say("What it did", "该机构的操作")) }
            (entries(look, &events.items, Some(&format!("organisation={}&", part(&id)))))
            p {
                a href={ "/trail?organisation=" (part(&id)) } {
                    (look.say("All of it", "全部记录"))
                }
            }
        }
        (super::ledger::evidence(look, &format!("/api/v1/members/{}", part(&id))))
    }))
}

async fn account(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let (account, events, names) = futures::try_join!(
        visit.get::<AccountRecord>(format!("accounts/{}", part(&id))),
        visit.get::<List<Event>>(format!("events?limit=50&account={}", part(&id))),
        Names::ask(&visit),
    )?;
    let look = &*visit;
    let value = &account.value;
    let title = look.say("Account", "账户");
    let state = match (value.closed, value.frozen) {
        (Some(_), _) => parts::mark(Tone::Bad, look.say("closed", "已关闭")),
        (_, Some(_)) => parts::mark(Tone::Waiting, look.say("frozen", "已冻结")),
        _ => parts::mark(Tone::Good, look.say("active", "正常")),
    };
    Ok(visit.page(title).body(html! {
        h1 { (title) " " (parts::id(&id)) }
        (parts::facts([
            (look.say("Organisation", "机构").to_owned(), names.link(value.organisation)),
            (
                look.say("Acts as", "身份").to_owned(),
                html! { (words::capacity(look, value.capacity.name())) }
            ),
            (look.say("State", "状态").to_owned(), state),
            (
                look.say("Transactions", "交易数").to_owned(),
                html! { (parts::number(account.extra.nonce)) }
            ),
        ]))
        p .links {
            @if value.capacity == Capacity::Patient {
                a href={ "/patients/" (part(&id)) } {
                    (look.say("Wallet and guardians", "钱包与监护人"))
                }
            }
            (freezes::way(look, &format!("account/{id}"), value.frozen.is_some()))
            (incidents::way(look, &format!("account/{id}")))
        }
        h2 { (look.say("Keys", "密钥")) }
        (parts::facts(value.keys.iter().map(|(key, used_for)| {
            (used_for.to_string(), html! { code { (key) } })
        })))
        h2 { (look.say("What it did", "该账户的操作")) }
        (entries(look, &events.items, None))
        (super::ledger::evidence(look, &format!("/api/v1/accounts/{}", part(&id))))
    }))
}
