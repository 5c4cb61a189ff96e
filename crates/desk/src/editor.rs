//! The plan, column by column, with what it does to the first rows.

use std::{collections::BTreeMap, time::Duration};

use axum::{
    Form, Router,
    extract::Path,
    http::header,
    response::{IntoResponse as _, Redirect, Response},
    routing::get,
};
use maud::{Markup, html};
use medveil_web::Look;

use super::{
    Desk, Visitor, columns::tables, failure::FailurePage, purpose::distinct, sample::ROWS, steps,
};
use crate::{
    parts,
    plan::{
        Plan, action,
        effect::{Effect, SHOWN, named_people},
    },
};

pub(super) fn routes() -> Router<Desk> {
    Router::new()
        .route("/data/{id}/plan", get(editor).post(change))
        .route("/data/{id}/plan.toml", get(text))
}

/// A trial takes less than a second as a rule.
const LONG: Duration = Duration::from_secs(60);

async fn editor(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let Some(plan) = work.choices(|choices| choices.plan.clone()) else {
        return Ok(Redirect::to(&format!("/data/{id}/purpose")).into_response());
    };
    let look = &visitor.look;
    let tables = tables(&visitor, &work).await?;
    let number = |name: &str| visitor.parameters.get(name).and_then(|text| text.parse().ok());
    let at = number("table").unwrap_or(0).min(tables.len().saturating_sub(1));
    let from = number("row").filter(|row| (1..=ROWS).contains(row));
    let backend = &visitor.desk.0.backend;
    let (mut trial, mut rows) = (None, None);
    if let Some(table) = tables.get(at) {
        trial = work.trial(backend, at, table, &plan).outcome(LONG).await;
        rows = work.rows(backend, at, table).outcome(LONG).await.and_then(Result::ok);
    }
    let shown = Effect {
        look,
        plan: &plan,
        trial: trial.as_ref().and_then(|it| it.as_deref().ok()),
        rows: rows.as_deref(),
        from,
    };
    let columns = distinct(&tables);
    let table = tables.get(at).filter(|table| table.has_columns());
    let shown_columns = table.map_or(&[][..], |table| &table.columns);
    let here = |row: Option<usize>| {
        let row = row.map(|row| format!("&row={row}")).unwrap_or_default();
        format!("/data/{id}/plan?table={at}{row}")
    };
    let kept: Vec<String> =
        plan.kept_identifiers(&columns).iter().map(|column| column.name.clone()).collect();
    let title = look.say("Decide column by column", "逐列决定");
    Ok(visitor.page(title).script("plan.js").body(html! {
        (steps(look, &work, "/plan"))
        h1 { (title) }
        p .lead { bdi { (title_of(look, &plan)) } }
        form #plan .editor method="post" action=(here(from))
            data-busy=(look.say("Trying…", "正在试算……"))
                data-done=(look.say("The figures are up to date.", "指标已更新。")) {
            div #outcome .outcome {
                (shown.figures(trial.as_ref().and_then(|trial| trial.as_ref().err())))
                (named_people(look, &kept))
            }
            div {
                @if tables.len() > 1 {
                    p .tables {
                        (look.say("Table: ", "表："))
                        @for (other, table) in tables.iter().enumerate() {
                            a href={ "/data/" (id) "/plan?table=" (other) }
                            aria-current=[(other == at).then_some("true")] { bdi { (table.path) } }
                            " "
                        }
                    }
                }
                (pager(look, &shown, here))
            }
            @if shown_columns.is_empty() {
                p .notice {
                    (look.say(
                        "These data have no columns. The plan's rules for their format decide; its \
                         text below has them.",
                        "此类数据没有列，由方案中针对该格式的规则决定，见下方文本。"
                    ))
                }
            }
            ol .columns {
                @for (number, column) in shown_columns.iter().enumerate() {
                    li {
                        div .what {
                            strong { bdi { (column.name) } }
                            small { (column.title(look)) }
                            @if plan.is_changed(column) {
                                small .own { (look.say("changed by you", "已由您修改")) }
                            }
                        }
                        div .how { (action::fields(look, number, column, &plan.action(column))) }
                        div .then id={ "then" (number) } { (shown.column(column)) }
                    }
                }
            }
            (action::classes())
            p .next {
                button .quiet { (look.say("Try it", "试算")) }
                " "
                a .button href={ "/data/" (id) "/release" } {
                    (look.say("Go on to the release", "继续发布"))
                }
            }
            p .told role="status" {}
        }
        details .panel {
            summary { (look.say("The plan as a text", "方案文本")) }
            p .note {
                (look.say(
                    "It holds no patient's data, and may be published. ",
                    "其中不含患者数据，可以公开。"
                ))
                a href={ "/data/" (id) "/plan.toml" } { (look.say("Save it", "保存")) }
            }
            form method="post" action={ "/data/" (id) "/plan/text" } enctype="multipart/form-data" {
                textarea .code name="text" rows="18" spellcheck="false"
                    aria-label=(look.say("The plan as a text", "方案文本")) { "\n" (plan.text()) }
                p { button .quiet { (look.say("Use the text as it is now", "采用当前文本")) } }
            }
        }
    }))
}

fn title_of(look: &Look, plan: &Plan) -> String {
    let title = parts::text(plan.head(look.say("title", "title-zh")));
    if title.is_empty() { plan.name() } else { title }
}

/// Shows and hides the values of rows.
fn pager(look: &Look, shown: &Effect<'_>, here: impl Fn(Option<usize>) -> String) -> Markup {
    let rows = shown.rows.map_or(0, |rows| rows.rows.len());
    html! {
        @if rows > 0 {
            nav .rows aria-label=(look.say("Rows", "行")) {
                @match shown.from {
                    None => a href=(here(Some(1))) {
                        (look.say("Show rows before and after", "查看前后对比"))
                    },
                    Some(from) => {
                        span {
                            (look.say("Rows ", "第 ")) (from) "–" ((from + SHOWN - 1).min(rows))
                            (look.say("", " 行"))
                        }
                        @if from > SHOWN {
                            a rel="prev" href=(here(Some(from - SHOWN))) {
                                (look.say("Previous", "上一组"))
                            }
                        }
                        @if from + SHOWN <= rows {
                            a rel="next" href=(here(Some(from + SHOWN))) {
                                (look.say("Next", "下一组"))
                            }
                        }
                        a href=(here(None)) { (look.say("Hide them", "隐藏")) }
                    }
                }
            }
        }
    }
}

async fn change(
    visitor: Visitor,
    Path(id): Path<u64>,
    Form(fields): Form<BTreeMap<String, String>>,
) -> Result<Redirect, FailurePage> {
    let work = visitor.work(id)?;
    let tables = tables(&visitor, &work).await?;
    work.choices(|choices| {
        let Some(plan) = choices.plan.as_mut() else { return };
        // The form has the columns of one table.
        let table = visitor.parameters.get("table").and_then(|text| text.parse::<usize>().ok());
        let Some(table) = tables.get(table.unwrap_or(0)) else { return };
        for (at, column) in table.columns.iter().enumerate() {
            let field = |name: &str| fields.get(&format!("{at}.{name}")).map(String::as_str);
            if let Some(action) = action::read(column, field) {
                plan.change(column, action);
            }
        }
    });
    let kept = |name: &str| {
        let number: Option<usize> = visitor.parameters.get(name)?.parse().ok();
        Some(format!("{name}={}", number?))
    };
    let query: Vec<String> = ["table", "row"].into_iter().filter_map(kept).collect();
    Ok(Redirect::to(&format!("/data/{id}/plan?{}", query.join("&"))))
}

/// The plan as a file.
async fn text(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let plan = visitor.work(id)?.choices(|choices| choices.plan.clone());
    let Some(plan) = plan else { return Err(FailurePage::gone(visitor.look)) };
    let headers = [
        (header::CONTENT_TYPE, "application/toml; charset=utf-8"),
        (header::CONTENT_DISPOSITION, "attachment; filename=\"plan.toml\""),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ];
    Ok((headers, plan.text()).into_response())
}
