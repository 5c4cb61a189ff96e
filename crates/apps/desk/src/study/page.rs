//! The list of studies, and the page of one study with its deliveries.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_errors::Coded as _;
use medveil_run::recipients::{Accounts, Disclosure};
use medveil_run::{Delivery, key_file};
use medveil_web::Look;

use super::{Study, delivery, papers};
use crate::{
    Desk, Visitor, draft::Draft, failure::FailurePage, parts, purpose, upload, withdrawals,
};

pub(crate) fn routes() -> Router<Desk> {
    Router::new()
        .route("/studies/{id}", get(show))
        .route("/studies/{id}/deletions/{number}", get(deletions))
        .merge(papers::routes())
}

/// The start page's list of studies.
pub(crate) fn list(visitor: &Visitor) -> Html {
    let (look, (studies, failures)) = (&visitor.look, visitor.desk.0.studies.list());
    let title = look.say("Studies", "已有研究");
    let heads = [
        (look.say("Study", "研究"), false),
        (look.say("Recipient", "接收方"), false),
        (look.say("Last delivery", "最近交付"), false),
        (look.say("Action", "操作"), false),
    ];
    let row = |study: &Study| {
        let name = study.settings.study();
        vec![
            html! { a .name href=(study.url("")) { bdi { (name) } } },
            html! { bdi .name { (study.settings.recipient) } },
            html! { (study.deliveries.last().map_or("–", |last| last.time.as_str())) },
            html! { a .button href=(study.url("#next")) {
                (look.say("Next delivery", "下一次交付")) span .unseen { " " (name) }
            } },
        ]
    };
    let reasons = failures.iter().map(|it| it.to_message().in_language(look.language).to_owned());
    html! {
        @if !studies.is_empty() {
            h2 { (title) }
            (parts::table(look, title, &heads, studies.iter().map(row)))
        }
        (parts::notices(
            look.say("Studies that cannot be opened", "无法打开的研究"), &Vec::from_iter(reasons), 5
        ))
    }
}

async fn show(visitor: Visitor, Path(id): Path<String>) -> Result<Response, FailurePage> {
    let (look, study) = (&visitor.look, visitor.study(&id)?);
    let name = study.settings.study();
    Ok(visitor.page(&name).script("drop.js").body(html! {
        h1 { bdi { (name) } }
        (facts(look, &study.settings))
        h2 #next { (look.say("Next delivery", "下一次交付")) }
        p { (look.say(
            "Add the complete new export, with the earlier patients. You will see what differs \
             before anything is released.",
            "请添加最新的完整导出数据（含以往的患者）。生成发布包之前，会先列出与上次的差异。"
        )) }
        @if !study.has_saved_settings {
            p .notice { (look.say(
                "This desk has no saved plan for the study. If you adjusted the plan last time, \
                 repeat that once.",
                "工作台未保存该研究的方案。如果上次调整过方案，本次请重新调整，之后即自动沿用。"
            )) }
        }
        (upload::forms(look, &format!("?study={}", study.id)))
        @if !study.deliveries.is_empty() { (deliveries(look, &study)) }
        (account(look, &study.settings))
        (withdrawals::of_study(&visitor, &study.settings))
        (papers::of_study(&visitor, &study.id))
    }))
}

fn facts(look: &Look, settings: &Draft) -> Html {
    let plan = settings.base.as_deref().map(|plan| purpose::title(look, plan));
    let edits = settings.k.map(|k| format!("k = {k}")).into_iter();
    let edits = Vec::from_iter(edits.chain(settings.actions.keys().cloned()));
    let facts = [
        (look.say("Recipient", "接收方"), settings.recipient.clone()),
        (look.say("Aim of the study", "研究目的"), settings.purpose.clone()),
        (look.say("Plan", "方案"), plan.unwrap_or_default()),
        (look.say("Adjusted", "已调整"), edits.join(look.say(", ", "、"))),
    ];
    let given = facts.into_iter().filter(|(_, value)| !value.is_empty());
    parts::facts(given.map(|(name, value)| (name.to_owned(), html! { bdi { (value) } })))
}

/// All that the study's recipient has, if that is more than this study.
fn account(look: &Look, settings: &Draft) -> Html {
    let key = key_file::read(&settings.key).ok();
    let accounts = key.and_then(|key| Accounts::open(&settings.key, &key).ok().flatten());
    let Some(accounts) = accounts else { return html! {} };
    let name = settings.study();
    let is_own = |entry: &Disclosure| entry.release().is_some_and(|own| own.study == name);
    let account = accounts.all().into_iter().find(|account| account.disclosures.iter().any(is_own));

    let title = look.say("All that this recipient has", "该接收方已获得的全部数据");
    let heads = [("When", "时间"), ("What", "内容"), ("Protection", "保护情况")];
    let heads = heads.map(|(en, zh)| (look.say(en, zh), false));
    let row = |entry: &Disclosure| {
        let cells =
            [entry.content(), entry.protection()].map(|own| html! { bdi { (look.text(&own)) } });
        [html! { (entry.time) }].into_iter().chain(cells).collect()
    };
    html! {
        @if let Err(loss) = accounts.check_complete() {
            p .notice { (loss.in_language(look.language)) }
        }
        @if let Some(account) = account.filter(|own| !own.disclosures.iter().all(is_own)) {
            h2 { (title) }
            p { (look.text(&account.summary())) }
            (parts::table(look, title, &heads, account.disclosures.iter().rev().map(row)))
        }
    }
}

fn deliveries(look: &Look, study: &Study) -> Html {
    let title = look.say("Deliveries", "历次交付");
    let mut heads = vec![(look.say("Delivery", "交付"), false)];
    heads.extend(delivery::COUNTS.iter().map(|count| (look.text(&count.title), true)));
    heads.extend([(look.say("Risk", "风险"), false), (look.say("To delete", "须删除"), false)]);
    let row = |made: &Delivery| {
        let mut cells = vec![html! { (made.number) small { (made.time) } }];
        cells.extend(delivery::COUNTS.iter().map(|count| html! { (count.shown(made)) }));
        let url = study.url(&format!("/deletions/{}", made.number));
        cells.extend([delivery::risk(look, made), delivery::deletion_link(look, made, &url)]);
        cells
    };
    html! {
        h2 { (title) }
        (parts::table(look, title, &heads, study.deliveries.iter().rev().map(row)))
    }
}

async fn deletions(
    visitor: Visitor,
    Path((id, number)): Path<(String, u32)>,
) -> Result<Response, FailurePage> {
    let study = visitor.study(&id)?;
    let found = study.deliveries.iter().find(|made| made.number == number);
    found.map(delivery::deletion_list).ok_or_else(|| FailurePage::gone(visitor.look))
}
