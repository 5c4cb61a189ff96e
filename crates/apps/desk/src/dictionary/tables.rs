//! The first step: whose rows each table holds, and how the tables join.

use std::{collections::BTreeMap, sync::Arc};

use axum::{
    Form, Router,
    extract::Path,
    response::Response,
    routing::{get, post},
};
use maud::{Markup, html};
use medveil_run::sheet::{Edit, Facet, JoinLine, Patient, Sheet, SheetError, TableLine};
use medveil_schema::Schema;
use medveil_web::Look;

use super::{
    Attempt, confirmer_field, decode,
    details::{self, DetailFields},
    doubts, encode, exchange, status_mark,
};
use crate::{
    Desk, Visitor, diagram,
    failure::FailurePage,
    form::{self, Fields},
    inventory,
    job::PAGE_TIMEOUT,
    parts, reading,
    scan::{Scan, Table},
    steps,
    tools::Failed,
    work::Work,
};

pub(super) fn routes() -> Router<Desk> {
    Router::new().route("/data/{id}", get(show)).route("/data/{id}/schema", post(save))
}

async fn show(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    Ok(page(&visitor, &work, &Attempt::default()).await)
}

async fn page(visitor: &Visitor, work: &Work, attempt: &Attempt) -> Response {
    let (look, backend) = (&visitor.look, &visitor.desk.0.backend);
    let (revision, busy) = (work.draft().0, look.say("Reading the files", "正在读取文件"));
    let job = work.scan(backend);
    let scan = match job.outcome(PAGE_TIMEOUT).await {
        None => return visitor.wait(work, busy, &job),
        Some(Err(failed)) => return inventory::unreadable(visitor, work, &failed),
        Some(Ok(scan)) => scan,
    };
    let content = if scan.tables.iter().any(Table::has_columns) {
        let job = work.sheet(backend);
        let sheet = match job.outcome(PAGE_TIMEOUT).await {
            None => return visitor.wait(work, busy, &job),
            Some(Err(failed)) => return inventory::unreadable(visitor, work, &failed),
            Some(Ok(sheet)) => sheet,
        };
        html! {
            form method="post" action=(work.url("/schema")) {
                (form::revision(revision))
                (tables(look, work, &scan, &sheet, &attempt.fields))
            }
            (exchange::panel(visitor, work, revision))
            (reading::form(look, work, false))
        }
    } else {
        html! { p .next {
            a .button href=(work.url("/purpose")) { (look.say("Choose a purpose", "选择用途")) }
            (publish_link(look, work))
        } }
    };
    let title = look.say("Check the data", "核对数据");
    visitor.page(title).status(attempt.status()).body(html! {
        (steps(look, work, ""))
        h1 { (title) }
        p .lead { bdi .name { (work.title()) } }
        (attempt.notice(look))
        (inventory::other_files(look, &scan))
        (content)
    })
}

fn publish_link(look: &Look, work: &Work) -> Markup {
    html! { a .button.quiet href=(work.url("/publish")) {
        (look.say("Publish to the consortium", "登记到联盟"))
    } }
}

fn tables(look: &Look, work: &Work, scan: &Scan, sheet: &Sheet, typed: &Fields) -> Markup {
    let heads = [
        (look.say("Table", "数据表"), false),
        (look.say("Patient", "患者"), false),
        (look.say("Joins", "关联"), false),
    ];
    let positions: BTreeMap<_, _> = scan.tables.iter().map(|table| &table.path).zip(0..).collect();
    let row = |(at, table): (usize, &TableLine)| {
        let about = html! {
            input type="hidden" name={ (at) ".table" } value=(encode(&table.name));
            strong .name { bdi { (table.file) } }
            @if let Some(&position) = positions.get(&table.file) {
                (inventory::table_facts(look, work, scan, position))
            }
            (status_mark(look, &table.status))
        };
        let joins = html! { @for (number, join) in table.joins.iter().enumerate() {
            (join_field(look, &format!("{at}.{number}"), join, typed))
        } };
        let patient = patient_field(look, &format!("{at}.patient"), table, typed);
        let finer = DetailFields { prefix: &format!("{at}."), facets: &Facet::OF_TABLES, typed };
        let answers = html! { div .how {
            (patient)
            details {
                (details::summary(look, &details::titles(look, &table.details)))
                (finer.render(look, &table.file, &table.details))
            }
        } };
        vec![about, answers, joins]
    };
    let rows = sheet.tables.iter().enumerate().map(row);
    html! {
        p { (look.say(
            "Which column tells the patients apart, and how do the tables join? Pseudonyms, date \
             shifts and the risk all depend on this.",
            "请核对各表靠哪一列区分患者，以及各表如何关联。假名、日期平移和风险评估都以此为准。"
        )) }
        @if sheet.tables.len() > 1 { (diagram::tables(look, scan)) }
        (parts::table(look, look.say("Patients and joins", "患者与关联"), &heads, rows))
        (additions(look, sheet, typed))
        p .note { (look.say(
            "A correction can change the other proposals, so this page then returns for you to \
             confirm them.",
            "更正可能影响其余各项建议，因此更正后会回到本页，请再确认一次。"
        )) }
        (confirmer_field(look, work))
        p .next {
            button { (look.say("Confirm patients and joins", "确认患者与关联")) }
            (publish_link(look, work))
        }
    }
}

fn patient_field(look: &Look, name: &str, table: &TableLine, typed: &Fields) -> Markup {
    let current = if table.needs_answer { String::new() } else { encode(&table.patient.name()) };
    let shown = typed.find(name).unwrap_or(&current);
    html! {
        (form::was(name, &current))
        select name=(name) aria-label={ (look.say("Patient: ", "患者：")) (table.file) } {
            @if table.needs_answer { option value="" { (look.say("Not decided", "尚未决定")) } }
            @for patient in table.patient_choices() {
                @let value = encode(&patient.name());
                option value=(value) selected[value == shown] {
                    (look.text(&patient.title()).replace('`', ""))
                }
            }
        }
        (doubts(look, &table.doubts))
    }
}

fn join_field(look: &Look, prefix: &str, join: &JoinLine, typed: &Fields) -> Markup {
    let name = format!("{prefix}.parent");
    let current = encode(join.parent.as_deref().unwrap_or_default());
    let shown = typed.find(&name).unwrap_or(&current);
    let others = join.candidates.iter().filter(|id| Some(*id) != join.parent.as_ref());
    html! {
        input type="hidden" name={ (prefix) ".column" } value=(encode(&join.column));
        (form::was(&name, &current))
        label .how {
            small .name {
                bdi { (join.column) } (look.say(" refers to", " 关联到"))
                @if let Some(share) = join.matched.filter(|share| *share < 100) {
                    (look.say(" (", "（")) (share) (look.say(" % match)", " % 匹配）"))
                }
            }
            select name=(name) {
                option value="" { (look.say("No other column", "不关联")) }
                @for id in join.parent.iter().chain(others) {
                    option value=(encode(id)) selected[encode(id) == shown] { (id) }
                }
            }
        }
    }
}

fn additions(look: &Look, sheet: &Sheet, typed: &Fields) -> Markup {
    let options = html! {
        option value="" { "–" }
        @for table in &sheet.tables {
            @for id in table.columns.iter().map(|header| table.id(header)) {
                option value=(encode(&id)) { (id) }
            }
        }
    };
    html! { details open[!typed.get("place").is_empty()] {
        summary { (look.say("Add a join or a variable", "添加关联或变量")) }
        div .filters {
            label { (look.say("Join this column", "关联列")) select name="column" { (options) } }
            label { (look.say("To this column", "目标列")) select name="parent" { (options) } }
        }
        label .field {
            (look.say("Where a variable is (TABLE.NAME=PLACE)", "变量的位置（表.名称=位置）"))
            input name="place" value=(typed.get("place")) spellcheck="false"
                placeholder="visits.seen=date(year, month, day)";
        }
    } }
}

async fn save(
    visitor: Visitor,
    Path(id): Path<u64>,
    Form(fields): Form<Fields>,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    if let Some(extent) = fields.find("undo") {
        let previous = work.previous_dictionary().filter(|_| extent == "last");
        return Ok(visitor.save(&work, &fields, "", |draft| {
            let saved = draft.inherited.as_ref().map(|study| Arc::clone(&study.dictionary));
            draft.dictionary = previous.or(saved).unwrap_or_default();
        }));
    }
    if fields.find("by").is_none() {
        return super::legacy::correct(&visitor, &work, &fields).await;
    }
    let sheet = visitor.sheet(&work).await?;
    work.state().confirmer = fields.get("by").to_owned();
    let (dictionary, is_corrected) = match apply(&sheet, &fields).map_err(Failed::coded) {
        Ok(applied) => applied,
        Err(failed) => {
            return Ok(page(&visitor, &work, &Attempt { fields, failed: Some(failed) }).await);
        }
    };
    let next = match work.draft().1.base {
        _ if is_corrected => "",
        Some(_) => "/columns",
        None => "/purpose?next=columns",
    };
    Ok(visitor.save(&work, &fields, next, |draft| draft.dictionary = Arc::new(dictionary)))
}

/// The new dictionary, and whether the form corrected anything. A correction can change what is
/// proposed for other tables, so only a form without one confirms them all.
fn apply(sheet: &Sheet, fields: &Fields) -> Result<(Schema, bool), SheetError> {
    let mut edit = sheet.edit(fields.get("by"))?;
    let [column, parent] = ["column", "parent"].map(|name| decode(fields.get(name)));
    let mut is_corrected = !column.is_empty() && !parent.is_empty();
    if is_corrected {
        set_join(sheet, &mut edit, &column, &parent)?;
    }
    if !fields.get("place").is_empty() {
        edit.locate_by_text(fields.get("place"))?;
        is_corrected = true;
    }
    let mut unchanged = Vec::new();
    for (prefix, table) in fields.rows("", "table") {
        let table = decode(table);
        let finer = DetailFields { prefix: &prefix, facets: &Facet::OF_TABLES, typed: fields };
        edit.describe_table(&table, &finer.changed()?)?;
        for (join, column) in fields.rows(&prefix, "column") {
            if let Some(parent) = fields.changed(&format!("{join}parent")).map(decode) {
                set_join(sheet, &mut edit, &decode(column), &parent)?;
                is_corrected = true;
            }
        }
        if let Some(patient) = fields.changed(&format!("{prefix}patient")) {
            edit.set_patient(&table, &Patient::from_name(&decode(patient)))?;
            edit.confirm_table(&table)?;
            is_corrected = true;
        } else {
            unchanged.push(table);
        }
    }
    let open = sheet.tables.iter().filter(|table| !is_corrected && !table.status.is_confirmed());
    for table in open.filter(|table| unchanged.contains(&table.name)) {
        edit.confirm_table(&table.name)?;
    }
    Ok((edit.finish()?, is_corrected))
}

/// An empty `parent` removes the join. A table without a patient gets that of its new parent.
pub(super) fn set_join(
    sheet: &Sheet,
    edit: &mut Edit<'_>,
    id: &str,
    parent: &str,
) -> Result<(), SheetError> {
    edit.set_join(id, Some(parent).filter(|parent| !parent.is_empty()))?;
    let locate = |id: &str| {
        let header = &sheet.entry(id)?.header;
        Some((sheet.tables.iter().find(|table| table.id(header) == id)?, header.clone()))
    };
    let Some(((table, header), (other, target))) = locate(id).zip(locate(parent)) else {
        return Ok(());
    };
    let patient = match &other.patient {
        _ if table.patient != Patient::EachRow => return Ok(()),
        Patient::Column(own) if *own == target => Patient::Column(header),
        Patient::Column(_) | Patient::Through(_) => Patient::Through(header),
        _ => return Ok(()),
    };
    edit.set_patient(&table.name, &patient)
}
