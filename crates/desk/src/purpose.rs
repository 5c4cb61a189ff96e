//! The purpose: each built-in plan as a card that says what it does with these data.

use std::collections::BTreeSet;

use axum::{
    Form, Router,
    extract::{Multipart, Path},
    response::{Redirect, Response},
    routing::{get, post},
};
use maud::{Markup, html};
use medveil_deid::action::Change;
use medveil_deid::plan::builtin::{self, Builtin};
use medveil_web::Look;
use serde_json::Value;

use super::{
    Desk, Visitor,
    columns::{Table, tables},
    failure::FailurePage,
    steps,
    tools::Failed,
};
use crate::{
    parts::{self, Tone, mark},
    plan::{Column, Plan, name_of},
};

pub(super) fn routes() -> Router<Desk> {
    Router::new()
        .route("/data/{id}/purpose", get(cards).post(choose))
        .route("/data/{id}/plan/text", post(own))
}

async fn cards(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let look = &visitor.look;
    let tables = tables(&visitor, &work).await?;
    let columns = distinct(&tables);
    let chosen = work.choices(|choices| choices.plan.as_ref().map(Plan::name));
    let title = look.say("What are the data for?", "数据用于什么？");
    Ok(visitor.page(title).body(html! {
        (steps(look, &work, "/purpose"))
        h1 { (title) }
        p .lead {
            (look.say(
                "Each purpose has a plan that says what happens to each column. You can change it \
                 in the next step.",
                "每种用途对应一个方案，规定如何处理各列。下一步可以修改。"
            ))
        }
        ul .cards {
            @for built_in in builtin::list() {
                li { (card(look, id, built_in, &columns, chosen.as_deref())) }
            }
        }
        details .panel {
            summary { (look.say("I have a plan of my own", "使用自己的方案")) }
            form method="post" action={ "/data/" (id) "/plan/text" } enctype="multipart/form-data" {
                label .field {
                    (look.say("A plan file (TOML or JSON)", "方案文件（TOML 或 JSON）"))
                    input type="file" name="file" accept=".toml,.json" required;
                }
                button { (look.say("Use this plan", "使用此方案")) }
            }
        }
    }))
}

fn card(
    look: &Look,
    id: u64,
    built_in: &Builtin,
    columns: &[Column],
    chosen: Option<&str>,
) -> Markup {
    let plan = &Plan::built_in(built_in);
    let is_chosen = chosen.is_some_and(|name| name == built_in.name);
    let basis: Vec<String> = parts::items(plan.head("basis")).iter().map(parts::text).collect();
    html! {
        form .panel.card method="post" action={ "/data/" (id) "/purpose" } {
            h2 { (look.say(built_in.title.en, built_in.title.zh)) }
            p { (recipient(look, plan.head("release-model"))) }
            @if !columns.is_empty() { (fates(look, plan, columns)) }
            @if let Some(promise) = promise(look, plan) { p { (promise) } }
            p .note { (look.say("Law: ", "依据：")) (basis.join(look.say("; ", "；"))) }
            input type="hidden" name="plan" value=(built_in.name);
            button .quiet[!is_chosen] {
                (if is_chosen { look.say("Chosen", "已选择") } else { look.say("Choose", "选择") })
                span .unseen { " " (look.say(built_in.title.en, built_in.title.zh)) }
            }
        }
    }
}

/// A label for the audience that may see the release.
fn recipient(look: &Look, model: &Value) -> Markup {
    match model.as_str() {
        Some("public") => mark(Tone::Waiting, look.say("For anybody", "可完全公开")),
        Some("controlled") => {
            mark(Tone::Plain, look.say("For named recipients under contract", "供签约的指定接收方"))
        }
        _ => {
            mark(Tone::Plain, look.say("Stays in a protected environment", "仅在受保护环境内使用"))
        }
    }
}

/// Lists the columns that the plan keeps, changes and removes.
fn fates(look: &Look, plan: &Plan, columns: &[Column]) -> Markup {
    let named = |wanted: Fate| {
        let names = columns.iter().filter(|column| Fate::of(&plan.action(column)) == wanted);
        names.map(Column::rule_name).collect::<Vec<_>>()
    };
    let rows = [
        (look.say("Keeps", "保留"), named(Fate::Kept)),
        (look.say("Changes", "更改"), named(Fate::Changed)),
        (look.say("Removes", "删除"), named(Fate::Removed)),
    ];
    html! {
        dl .fates {
            @for (what, names) in rows {
                div {
                    dt { (what) " " (names.len()) }
                    dd {
                        bdi { (if names.is_empty() { "–".to_owned() } else { names.join(", ") }) }
                    }
                }
            }
        }
    }
}

/// The effect of a plan on a column, in one word.
#[derive(Clone, Copy, PartialEq, Eq)]
enum Fate {
    Kept,
    Changed,
    Removed,
}

impl Fate {
    fn of(action: &Value) -> Fate {
        match Change::of(name_of(action)) {
            Change::Kept => Fate::Kept,
            Change::Removed => Fate::Removed,
            _ => Fate::Changed,
        }
    }
}

/// The plan's guarantee for the release as a whole, in words.
fn promise(look: &Look, plan: &Plan) -> Option<String> {
    let k = plan.group()?;
    Some(match look.say("en", "zh") {
        "en" => format!(
            "Hides each person among at least {k}. What is kept becomes coarser until that holds."
        ),
        _ => format!("每个人至少隐藏在 {k} 人之中；为此，保留的列会进一步概括。"),
    })
}

/// The columns of all tables. Those that one rule names appear once.
pub(super) fn distinct(tables: &[Table]) -> Vec<Column> {
    let mut seen = BTreeSet::new();
    let columns =
        tables.iter().filter(|table| table.has_columns()).flat_map(|table| &table.columns);
    columns.filter(|column| seen.insert(column.rule_name())).cloned().collect()
}

async fn choose(
    visitor: Visitor,
    Path(id): Path<u64>,
    Form(fields): Form<Vec<(String, String)>>,
) -> Result<Redirect, FailurePage> {
    let work = visitor.work(id)?;
    let wanted = fields.into_iter().find(|(name, _)| name == "plan").unwrap_or_default().1;
    let Some(found) = builtin::find(&wanted) else {
        return Err(FailurePage::gone(visitor.look));
    };
    work.choices(|choices| {
        // A visitor who chooses the same plan again keeps the changes.
        if choices.plan.as_ref().is_none_or(|plan| plan.name() != wanted) {
            choices.plan = Some(Plan::built_in(found));
        }
    });
    Ok(Redirect::to(&format!("/data/{id}/plan")))
}

/// Takes a plan that the visitor has written, if the program finds it valid.
async fn own(
    visitor: Visitor,
    Path(id): Path<u64>,
    mut form: Multipart,
) -> Result<Redirect, FailurePage> {
    let work = visitor.work(id)?;
    let checked = async {
        let mut text = String::new();
        while let Some(field) = form.next_field().await.map_err(Failed::new)? {
            text = String::from_utf8_lossy(&field.bytes().await.map_err(Failed::new)?).into_owned();
        }
        let aside = work.folder().aside();
        tokio::fs::write(aside.join("plan.toml"), &text).await?;
        visitor.desk.0.backend.check_plan(&aside).await?;
        Plan::read(&text)
    };
    let plan = checked.await.map_err(|failed| visitor.failure(failed, Some(&work)))?;
    work.choices(|choices| choices.plan = Some(plan));
    Ok(Redirect::to(&format!("/data/{id}/plan")))
}
