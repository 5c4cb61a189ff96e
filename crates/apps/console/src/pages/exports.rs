//! Data that leave the country: the rule, each hospital's count of the year, and its papers.

use std::collections::BTreeSet;

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{
    Digest, OrganisationId,
    action::ExportReview,
    state::export::{Filing, Regime, Review, Route},
};
use medveil_protocol::{OutflowRecord, Record};

use crate::{
    Console,
    actor::Actor,
    names::Names,
    parts::{self, Tone},
    signing::{self, Asked},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/exports", get(overview)).route("/exports/{id}/review", get(review))
}

fn route(look: &Look, route: Route) -> String {
    look.say(route.name(), route.chinese()).replace('-', " ")
}

/// The rule's requirements, and the members to which they apply.
fn rule(look: &Look, names: &Names, rule: &Regime) -> Html {
    let from = |persons: u64| html! { (parts::number(persons)) };
    let members = |members: &BTreeSet<OrganisationId>| {
        if members.is_empty() {
            html! { "–" }
        } else {
            names.links(members)
        }
    };
    let important = html! {
        @if rule.important.is_empty() { "–" }
        @for id in rule.important.iter() { (parts::link("dataset", id)) " " }
    };
    let fact = |en, zh, value: Html| (look.say(en, zh).to_owned(), value);
    parts::facts([
        fact(
            "Security assessment threshold (sensitive data)",
            "安全评估门槛（敏感个人信息，人）",
            from(rule.thresholds.sensitive),
        ),
        fact(
            "Security assessment threshold (other data)",
            "安全评估门槛（其他个人信息，人）",
            from(rule.thresholds.assessment),
        ),
        fact(
            "Standard contract or certification threshold",
            "标准合同或认证门槛（其他个人信息，人）",
            from(rule.thresholds.contract),
        ),
        fact("Members abroad", "境外成员", members(&rule.abroad)),
        fact("Critical infrastructure", "关键信息基础设施运营者", members(&rule.critical)),
        fact("Important data", "重要数据", important),
    ])
}

async fn overview(visit: Visit) -> Result<Response, Fault> {
    let filings = visit.all::<Record<Filing>>("exports", |_| true).await?;
    let (in_force, names) =
        (visit.find::<Record<Regime>>("export-rule").await?, Names::ask(&visit).await?);
    let session = visit.session().await?;
    let reviews = session.iter().flat_map(|session| &session.roles).any(|role| role == "regulator");
    let look = &*visit;
    let exporters: BTreeSet<OrganisationId> =
        filings.iter().map(|filing| filing.value.exporter).collect();
    let mut counts = Vec::new();
    for exporter in exporters {
        let found = visit.find::<OutflowRecord>(format!("members/{exporter}/outflow")).await?;
        let year = found.map(|found| found.extra.this_year);
        let (sensitive, ordinary) = year.map_or((0, 0), |year| (year.sensitive, year.ordinary));
        let persons = |count: u64| html! { (parts::number(count)) };
        counts.push(vec![names.link(exporter), persons(sensitive), persons(ordinary)]);
    }
    let of_counts = [
        (look.say("Owner", "数据方"), false),
        (look.say("People (sensitive data)", "敏感个人信息（人）"), true),
        (look.say("People (other data)", "其他个人信息（人）"), true),
    ];
    let of_papers = [
        (look.say("Owner", "数据方"), false),
        (look.say("Recipient", "接收方"), false),
        (look.say("Transfer mechanism", "出境途径"), false),
        (look.say("Valid until", "有效期至"), false),
        (look.say("Status", "状态"), false),
    ];
    let rows = filings.iter().map(|filing| {
        let value = &filing.value;
        let (confirm, revoke) = (look.say("Confirm", "确认"), look.say("Revoke", "撤销"));
        let (state, step) = match value.review {
            Review::Confirmed => (parts::mark(Tone::Good, look.say("confirmed", "已确认")), revoke),
            Review::Revoked => (parts::mark(Tone::Bad, look.say("revoked", "已撤销")), confirm),
            _ => (parts::mark(Tone::Waiting, look.say("filed", "待确认")), confirm),
        };
        let place = format!("/exports/{}/review", part(&filing.id));
        vec![
            names.link(value.exporter),
            names.link(value.recipient),
            html! { (route(look, value.route)) },
            parts::day(value.until_ms),
            html! { span { (state) @if reviews { " " a href=(place) { (step) } } } },
        ]
    });
    let title = look.say("Cross-border transfers", "数据出境");
    let (year, papers) = (look.say("Since 1 January", "本年累计"), look.say("Filings", "出境材料"));
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        @match &in_force {
            Some(found) => {
                p .lead { (look.say(
                    "The ledger counts the people whose data each owner sends abroad, and blocks a \
                     transfer that would reach a threshold without the required filing. Sensitive \
                     data always needs a standard contract, certification or security assessment.",
                    "账本累计各数据方向境外提供信息的人数；将达到门槛而手续不全的访问会被拒绝。\
                     敏感个人信息出境一律须有标准合同、认证或安全评估。"
                )) }
                (rule(look, &names, &found.value))
            }
            None => p .lead { (look.say(
                "No regulator has set transfer rules yet. Until then, only contracts apply, and \
                 transfers are not counted.",
                "监管机构尚未设定数据出境规则。在此之前仅依合同裁决，不累计人数。"
            )) },
        }
        h2 { (year) }
        (parts::table(look, year, &of_counts, counts))
        h2 { (papers) }
        (parts::table(look, papers, &of_papers, rows))
    }))
}

/// Asks for a regulator's signature: it revokes confirmed papers, and confirms others.
async fn review(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.get::<Record<Filing>>(format!("exports/{}", part(&id))).await?;
    let actor = Actor::for_action(&visit, "export.review").await?;
    let (look, value, names) = (&*visit, &found.value, Names::ask(&visit).await?);
    let action = ExportReview {
        exporter: value.exporter,
        recipient: value.recipient,
        version: found.version,
        confirm: value.review != Review::Confirmed,
    };
    let fact = |en, zh, value: Html| (look.say(en, zh).to_owned(), value);
    let digest = |digest: Digest| html! { code { (digest) } };
    let asked = Asked {
        title: match action.confirm {
            true => look.say("Confirm the filing", "确认出境材料"),
            false => look.say("Revoke the filing", "撤销出境材料"),
        },
        words: parts::facts([
            fact("Owner", "数据方", names.link(value.exporter)),
            fact("Recipient", "接收方", names.link(value.recipient)),
            fact("Transfer mechanism", "出境途径", html! { (route(look, value.route)) }),
            fact("Valid until", "有效期至", parts::day(value.until_ms)),
            fact("SHA-256 of the filing", "出境材料的 SHA-256", digest(value.paper)),
            fact(
                "SHA-256 of the impact assessment",
                "影响评估报告的 SHA-256",
                digest(value.impact),
            ),
        ]),
        signers: actor.accounts,
        back: "/exports".to_owned(),
        at_once: false,
    };
    signing::ask(&visit, action, asked).await
}
