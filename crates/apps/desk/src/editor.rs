//! The plan page: k, the needed columns and each column's action, beside the preview.

use axum::{
    Form, Router,
    extract::Path,
    http::header,
    response::{IntoResponse as _, Response},
    routing::get,
};
use maud::{Markup, html};
use medveil_errors::message;
use medveil_run::NOTE_FILES;
use medveil_web::Look;

use crate::{
    Desk, Visitor,
    draft::Draft,
    failure::FailurePage,
    figures::Figures,
    form::{self, Fields},
    job::PAGE_TIMEOUT,
    outcome,
    plan::{Column, Plan, action},
    purpose,
    run::Run,
    scan::{Scan, Table, is_identifier},
    steps,
    tools::Failed,
    work::Work,
};

pub(super) fn routes() -> Router<Desk> {
    Router::new()
        .route("/data/{id}/plan", get(show).post(change))
        .route("/data/{id}/needs", get(crate::needs::show).post(crate::needs::change))
        .route("/data/{id}/plan.toml", get(download))
}

const MAX_K: u32 = 1000;

async fn show(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let (look, work) = (&visitor.look, visitor.work(id)?);
    let scan = visitor.scan(&work).await?;
    let Some(run) = visitor.run(&work).await? else { return Ok(work.redirect("/purpose")) };
    let at = visitor.table(&scan);
    let result = run.job.outcome(PAGE_TIMEOUT).await;
    let output = result.as_ref().and_then(|result| result.as_deref().ok());
    let title = look.say("Adjust the plan", "调整方案");
    Ok(visitor.page(title).script("plan.js").body(html! {
        (steps(look, &work, "/plan"))
        h1 { (title) }
        p .lead { bdi { (purpose::title(look, &run.plan)) } }
        form #plan .editor method="post" action=(work.url(&format!("/plan?table={at}")))
            data-busy=(look.say("Saving…", "正在保存…"))
            data-done=(look.say("The preview is up to date.", "预览已更新。")) {
            (form::revision(run.revision))
            (group_size(look, &scan, &run))
            div #outcome .outcome data-result {
                (outcome::status(look, &work, &run, result.as_ref()))
            }
            div #findings data-result {
                @if let Some(output) = output { (outcome::findings(look, &work, output)) }
            }
            @if scan.tables.get(at).is_some_and(Table::has_columns) {
                p .rows {
                    a .button.quiet href=(work.url(&format!("/compare?table={at}"))) {
                        (look.say("Compare before and after", "对比处理前后"))
                        (look.say(" (patient data)", "（含患者数据）"))
                    }
                    a .button.quiet href=(work.url("/curve")) {
                        (look.say("Try other values of k", "试算不同的 k"))
                    }
                }
            }
            (tabs(look, &scan, at, &work.url("/plan?")))
            @match scan.tables.get(at).filter(|table| table.has_columns()) {
                Some(table) => (columns(look, &run.plan, table, output.map(|it| &it.figures))),
                None => p .note { (look.say(
                    "Images, notes, FHIR and HL7 follow the purpose's rules for their format. You \
                     can change those rules in the plan file below.",
                    "图像、文本、FHIR 和 HL7 数据按所选用途的规则处理，可在下方的方案文件中修改。"
                )) },
            }
            (action::classes(look))
            p .next { button name="next" value="release" { (look.say("Continue", "下一步")) } }
            p .told role="status" {}
        }
        p { a href=(work.url("/needs")) { (crate::needs::title(look)) } }
        (plan_file(look, &work, &run))
    }))
}

fn group_size(look: &Look, scan: &Scan, run: &Run) -> Markup {
    let (k, usual) = (run.plan.group(), run.draft.base.as_deref().and_then(Plan::group));
    html! {
        div #group data-setting {
            div .filters {
                label {
                    (look.say("Minimum group size (k)", "每组最少人数（k）"))
                    input #k name="k" type="number" min="2" max=(MAX_K) value=[k]
                        placeholder=(look.say("None", "不限"));
                }
                button #update .quiet { (look.say("Update preview", "更新预览")) }
            }
            p .note { (look.say(
                "Values are generalised until at least k patients look alike. A higher k is safer \
                 but less detailed. Columns that you mark as needed are generalised last.",
                "数据会被泛化，直到每组特征相同的患者不少于 k 人。k 越大越安全，数据也越粗。\
                 勾选“研究必需”的列会优先保持精度。"
            )) }
            @if let Some(usual) = usual.filter(|_| k < usual) {
                p .notice {
                    (look.say("This purpose normally requires k ≥ ", "该用途通常要求 k ≥ ")) (usual)
                }
            }
            @if scan.has_text_files() && run.plan.may_empty_note_files() {
                (note_files_box(look, &run.plan))
            }
        }
    }
}

fn note_files_box(look: &Look, plan: &Plan) -> Markup {
    let is_needed = plan.needed().contains(NOTE_FILES);
    html! {
        (form::was(NOTE_FILES, if is_needed { "on" } else { "" }))
        label .check {
            input type="checkbox" id=(NOTE_FILES) name=(NOTE_FILES) checked[is_needed];
            (look.say("Note files are needed for the study", "文书文件为研究必需"))
        }
        p .note { (look.say(
            "Otherwise they are emptied when visits are generalised. Notes can name a hidden \
             diagnosis, and that risk is not measured.",
            "若不勾选，就诊信息被泛化时会清空文书文件。文书可能写有已隐藏的诊断，该风险未经度量。"
        )) }
    }
}

/// A link to each table. `url` ends where the parameter `table` can follow.
pub(crate) fn tabs(look: &Look, scan: &Scan, current: usize, url: &str) -> Markup {
    html! {
        @if scan.tables.len() > 1 {
            nav .tables aria-label=(look.say("Tables", "数据表")) {
                @for (at, table) in scan.tables.iter().enumerate() {
                    @if table.has_columns() {
                        a href={ (url) "table=" (at) }
                            aria-current=[(at == current).then_some("true")] {
                            bdi { (table.path) }
                        }
                    }
                }
            }
        }
    }
}

fn columns(look: &Look, plan: &Plan, table: &Table, figures: Option<&Figures>) -> Markup {
    let files = figures.map(|figures| figures.files_of(table)).unwrap_or_default();
    html! {
        ol .columns {
            @for (at, column) in table.columns.iter().enumerate() {
                li {
                    div .what {
                        input type="hidden" name={ (at) ".column" } value=(column.name);
                        strong { bdi { (column.name) } }
                        small { (column.title(look)) }
                        @if plan.is_changed(column) {
                            small .own { (look.say("Adjusted", "已调整")) }
                        }
                        (needed_box(look, plan, column, at))
                    }
                    div .how { (action::fields(look, at, column, &plan.action(column))) }
                    div .then id={ "then" (at) } data-result {
                        @if let Some(figures) = figures {
                            (outcome::column(look, figures, &files, at))
                        }
                    }
                }
            }
        }
    }
}

fn needed_box(look: &Look, plan: &Plan, column: &Column, at: usize) -> Markup {
    let (name, is_needed) = (format!("{at}.needed"), plan.needed().contains(&column.name));
    html! {
        @if plan.recodes_locally() && (is_needed || !is_identifier(column.kind)) {
            (form::was(&name, if is_needed { "on" } else { "" }))
            label .check {
                input type="checkbox" id=(name) name=(name) checked[is_needed];
                (look.say("Needed for the study", "研究必需"))
            }
        }
    }
}

fn plan_file(look: &Look, work: &Work, run: &Run) -> Markup {
    let title = look.say("Plan file", "方案文件");
    html! {
        details .panel {
            summary { (title) }
            p { a href=(work.url("/plan.toml")) { (look.say("Download the plan", "下载方案")) } }
            (purpose::text_form(look, work, Some(run.revision), &run.plan.text()))
        }
    }
}

async fn change(
    visitor: Visitor,
    Path(id): Path<u64>,
    Form(fields): Form<Fields>,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let scan = visitor.scan(&work).await?;
    let k = fields.get("k").parse().ok().filter(|k| (2..=MAX_K).contains(k));
    if k.is_none() && !fields.get("k").is_empty() {
        let error = message!("usage.invalid", "k must be 2 to {}", "k 须在 2 到 {} 之间", MAX_K);
        return Err(visitor.failure(Failed::coded(error), Some(&work)));
    }
    let at = visitor.number("table");
    let next = match fields.get("next") {
        "release" => "/release".to_owned(),
        _ => format!("/plan?table={at}"),
    };
    Ok(visitor.save(&work, &fields, &next, |draft| {
        if fields.find("k").is_some() {
            draft.k = k.filter(|_| k != draft.base.as_deref().and_then(Plan::group));
        }
        if let Some(value) = fields.changed(NOTE_FILES) {
            draft.needed.insert(NOTE_FILES.to_owned(), !value.is_empty());
        }
        if let Some(table) = scan.tables.get(at) {
            apply(draft, table, &fields);
        }
    }))
}

/// Applies only what the visitor changed. If another tab has corrected a column's kind, the action
/// that this form still shows must not become an exception.
fn apply(draft: &mut Draft, table: &Table, fields: &Fields) {
    let Some(base) = draft.base.clone() else { return };
    for (at, column) in table.columns.iter().enumerate() {
        let field = |name: &str| fields.find(&format!("{at}.{name}"));
        // Browsers rewrite the line breaks of a header.
        let is_other = |name: &str| name.split_whitespace().ne(column.name.split_whitespace());
        if field("column").is_some_and(is_other) {
            continue;
        }
        if let Some(value) = fields.changed(&format!("{at}.needed")) {
            draft.needed.insert(column.name.clone(), !value.is_empty());
        }
        let Some(action) = action::read_change(column, field) else { continue };
        if base.is_exception(column, &action) {
            draft.actions.insert(column.rule_name(), action);
        } else {
            draft.actions.remove(&column.rule_name());
        }
    }
}

async fn download(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let Ok(Some(plan)) = visitor.work(id)?.draft().1.plan() else {
        return Err(FailurePage::gone(visitor.look));
    };
    let headers = [
        (header::CONTENT_TYPE, "application/toml; charset=utf-8"),
        (header::CONTENT_DISPOSITION, "attachment; filename=\"plan.toml\""),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
    ];
    Ok((headers, plan.text()).into_response())
}
