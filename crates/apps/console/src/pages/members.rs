//! Organisations and their accounts.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{
    ObjectRef,
    role::Capacity,
    state::{
        dataset::Dataset,
        organisation::{Organisation, Status},
        validators::ValidatorSet,
    },
};
use medveil_protocol::{AccountRecord, Event, List, Record, StaffAccount};

use super::{freezes, staff, trail::entries};
use crate::{
    Console,
    names::{Names, in_language},
    parts::{self, Tone},
    signing::unreadable,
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
        (look.say("Voting seat", "表决席位"), false),
        (look.say("Status", "状态"), false),
        (look.say("Joined", "加入时间"), false),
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
            html! { (if votes(&member.id) { look.say("yes", "有") } else { "–" }) },
            standing(look, value),
            parts::day(member.created.as_ref().map(|created| created.time_ms)),
        ]
    });
    let title = look.say("Members", "成员");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead {
            (look.say(
                "Members run the ledger together, and vote on changes to the consortium.",
                "各成员共同维护账本，重大事项由表决决定。"
            ))
        }
        (admission_link(look))
        (parts::table(look, title, &columns, rows))
    }))
}

pub(super) fn admission_link(look: &Look) -> Html {
    html! {
        @if look.viewer.has("operator") {
            p { a .button href="/admission" { (look.say("Admit a member", "接纳新成员")) } }
        }
    }
}

/// Whether an organisation may act.
fn standing(look: &Look, value: &Organisation) -> Html {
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
    let object = ObjectRef::organisation(id.parse().map_err(|_| unreadable(&visit))?);
    let oversight = freezes::actions(&visit, object).await?;
    let accounts =
        visit.allowed::<List<StaffAccount>>(format!("staff?organisation={}", part(&id))).await?;
    let columns = [(look.say("Dataset", "数据集"), false), (look.say("Records", "记录数"), true)];
    Ok(visit.page(in_language(look, &name)).script("live.js").body(html! {
        p .kicker { (words::role(look, value.role.name())) }
        h1 { bdi { (in_language(look, &name)) } }
        (parts::facts([
            (look.say("Id", "编号").to_owned(), html! { code { (id) } }),
            (look.say("Status", "状态").to_owned(), standing(look, value)),
            (look.say("Joined", "加入时间").to_owned(), parts::day(first.time_ms)),
        ]))
        (oversight)
        @if let Some(list) = accounts {
            h2 { (look.say("Staff", "员工")) }
            (staff::table(look, list.items, false))
        }
        h2 { (look.say("Data", "数据")) }
        (parts::table(look, look.say("Data", "数据"), &columns,
        datasets.items.iter().map(|dataset| vec![
            parts::link("dataset", &dataset.id),
            html! { (parts::number(dataset.value.fingerprint.count)) },
        ])))
        @if let Some(events) = events {
            h2 { (look.say("Recent activity", "近期操作")) }
            (entries(look, &events.items, Some(&format!("organisation={}&", part(&id)))))
            p {
                a href={ "/trail?organisation=" (part(&id)) } {
                    (look.say("All activity", "全部记录"))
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
    let state = staff::state(look, value.closed, value.frozen);
    let object = ObjectRef::account(id.parse().map_err(|_| unreadable(&visit))?);
    let oversight = freezes::actions(&visit, object).await?;
    Ok(visit.page(title).body(html! {
        p .kicker { (title) }
        h1 { (parts::name("account", &id)) }
        (parts::facts([
            (look.say("Organisation", "机构").to_owned(), names.link(value.organisation)),
            (
                look.say("Role", "身份").to_owned(),
                html! { (words::capacity(look, value.capacity.name())) }
            ),
            (look.say("Status", "状态").to_owned(), state),
            (
                look.say("Transactions", "交易数").to_owned(),
                html! { (parts::number(account.extra.nonce)) }
            ),
        ]))
        p .links {
            @if value.capacity == Capacity::Patient {
                a href={ "/patients/" (part(&id)) } {
                    (look.say("Patient and guardians", "患者与监护人"))
                }
            }
        }
        (oversight)
        details {
            summary { (look.say("Public keys", "公钥")) }
            (parts::facts(value.keys.iter().map(|(key, used_for)| {
                (used_for.to_string(), html! { code { (key) } })
            })))
        }
        h2 { (look.say("Recent activity", "近期操作")) }
        (entries(look, &events.items, None))
        (super::ledger::evidence(look, &format!("/api/v1/accounts/{}", part(&id))))
    }))
}
