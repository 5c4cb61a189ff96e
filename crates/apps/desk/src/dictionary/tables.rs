//! The first step: whose rows each table holds, and how the tables join.

use std::sync::Arc;

use axum::{
    Form, Router,
    extract::Path,
    response::Response,
    routing::{get, post},
};
use maud::{Html, html};
use medveil_run::sheet::{Edit, Facet, JoinLine, Patient, Sheet, SheetError, TableLine};
use medveil_schema::Schema;
use medveil_web::Look;

use super::{
    Attempt, confirmer_field,
    details::{self, DetailFields},
    doubts, exchange, status_mark,
};
use crate::{
    Desk, Visitor, diagram,
    failure::FailurePage,
    form::{self, Fields, decode, encode},
    inventory, parts, reading,
    scan::Scan,
    steps,
    tools::Failed,
    work::Work,
};

/// What the rows are to a doctor has a page of its own, with a preview.
const FACETS: [Facet; 2] = [Facet::Row, Facet::Class];

pub(super) fn routes() -> Router<Desk> {
    Router::new().route("/data/{id}", get(show)).route("/data/{id}/schema", post(save))
}

async fn show(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    Ok(page(&visitor, &work, &Attempt::default()).await)
}

async fn page(visitor: &Visitor, work: &Work, attempt: &Attempt) -> Response {
    let (look, revision) = (&visitor.look, work.draft().0);
    let (scan, sheet) = match visitor.read_input(work).await {
        Ok(input) => input,
        Err(page) => return *page,
    };
    let content = if let Some(sheet) = sheet {
        html! {
            form method="post" action=(work.url("/schema")) data-typed {
                (form::revision(revision))
                (tables(look, work, &scan, &sheet, &attempt.fields))
            }
            (exchange::panel(visitor, work, revision))
            (reading::form(look, work, false))
            p { (publish_link(look, work)) }
        }
    } else {
        html! { p .next {
            a .button href=(work.url("/purpose")) { (look.say("Choose a purpose", "选择用途")) }
            (publish_link(look, work))
        } }
    };
    let title = look.say("Check the data", "核对数据");
    visitor.page(title).status(attempt.status()).script("desk.js").body(html! {
        (steps(look, work, ""))
        h1 { (title) }
        p .lead { bdi .name { (work.title()) } }
        (attempt.notice(look))
        @if visitor.parameters.contains_key("corrected") {
            p .notice.good role="status" { (look.say(
                "Saved. Other proposals may have changed, so confirm once more.",
                "已保存。其余建议可能随之变化，请再确认一次。"
            )) }
        }
        (super::losses::panel(look, work, &scan))
        (super::layout::hidden_parts(look, work, &scan))
        (inventory::other_files(look, &scan))
        (content)
    })
}

fn publish_link(look: &Look, work: &Work) -> Html {
    html! { a href=(work.url("/publish")) {
        (look.say("Publish to the consortium", "登记到联盟"))
    } }
}

fn tables(look: &Look, work: &Work, scan: &Scan, sheet: &Sheet, typed: &Fields) -> Html {
    let mut tables = Vec::from_iter(sheet.tables.iter().enumerate());
    tables.sort_by_key(|(_, table)| group(look, table).0);
    html! {
        @for alike in tables.chunk_by(|a, b| group(look, a.1) == group(look, b.1)) {
            h2 .scope { (group(look, alike[0].1).1) }
            ul .sentences { @for &(at, table) in alike {
                li .asks[table.needs_answer] { details open[table.needs_answer] {
                    (summary(look, sheet, table))
                    div .editing {
                        @if let Some(at) = scan.tables.iter().position(|it| it.path == table.file) {
                            p { (inventory::table_facts(look, work, scan, at)) }
                        }
                        (super::layout::summary(look, work, table))
                        (table_fields(look, sheet, at, typed))
                        (super::meaning::link(look, work, at))
                    }
                } }
            } }
        }
        div #confirmation {
            (confirmer_field(look, work, true))
            button { (look.say("Confirm patients and joins", "确认患者与关联")) }
        }
        @if sheet.tables.iter().any(|table| !table.joins.is_empty()) { details .more {
            summary { (look.say("Diagram", "关系图")) }
            (diagram::tables(look, scan))
        } }
        (additions(look, sheet, typed))
    }
}

/// The position and the heading of the tables that find their patients in the same way.
fn group(look: &Look, table: &TableLine) -> (u8, &'static str) {
    match table.patient {
        Patient::Nobody => (2, look.say("No patients: codes, staff or places", "不含患者的字典表")),
        Patient::EachRow => {
            (1, look.say("Each row is a different patient", "每行是一名不同的患者"))
        }
        _ => (0, look.say("A column tells the patients apart", "靠某一列区分患者")),
    }
}

fn summary(look: &Look, sheet: &Sheet, table: &TableLine) -> Html {
    let joined = sheet.tables.iter().filter(|other| {
        let prefix = other.id("");
        table.joins.iter().flat_map(|join| &join.parent).any(|parent| parent.starts_with(&prefix))
    });
    let joined = Vec::from_iter(joined.map(|other| other.name.as_str()));
    html! { summary .row {
        span {
            strong { bdi { (table.name) } }
            @match &table.patient {
                Patient::Column(header) => { (look.say(" by ", " 按 ")) bdi { (header) } }
                Patient::Through(header) => { (look.say(" through ", " 通过 ")) bdi { (header) } }
                _ => {}
            }
            @if !table.doubts.is_empty() || table.columns.len() == 1 {
                " " (parts::mark(parts::Tone::Waiting, look.say("Check", "请核对")))
            }
            " " (status_mark(look, &table.status))
        }
        @for entries in table.details.iter().filter(|it| it.facet() == Facet::Entries) {
            small { (look.text(&Facet::Entries.title())) " · " (look.text(&entries.title())) }
        }
        @if !joined.is_empty() {
            small { (look.say("joins ", "关联 ")) bdi { (joined.join(look.say(", ", "、"))) } }
        }
    } }
}

fn table_fields(look: &Look, sheet: &Sheet, at: usize, typed: &Fields) -> Html {
    let table = &sheet.tables[at];
    let finer = DetailFields { prefix: &format!("{at}."), facets: &FACETS, typed };
    html! {
        input type="hidden" name={ (at) ".table" } value=(encode(&table.name));
        div .answers {
            div {
                small { (look.say("Patient", "患者")) }
                (patient_field(look, &format!("{at}.patient"), table, typed))
            }
            @for (number, join) in table.joins.iter().enumerate() {
                (join_field(look, &format!("{at}.{number}"), join, typed))
            }
        }
        details {
            (details::summary(look, &details::titles(look, &table.details)))
            div .answers { (finer.render(look, &table.file, &table.details)) }
        }
    }
}

fn patient_field(look: &Look, name: &str, table: &TableLine, typed: &Fields) -> Html {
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

fn join_field(look: &Look, prefix: &str, join: &JoinLine, typed: &Fields) -> Html {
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

fn additions(look: &Look, sheet: &Sheet, typed: &Fields) -> Html {
    let options = html! {
        option value="" { "–" }
        @for table in &sheet.tables {
            @for id in table.columns.iter().map(|header| table.id(header)) {
                option value=(encode(&id)) { (id) }
            }
        }
    };
    html! { details .more open[!typed.get("place").is_empty()] {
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
    let sheet = visitor.sheet(&work).await?;
    work.state().confirmer = fields.get("by").to_owned();
    let (dictionary, is_corrected) = match apply(&sheet, &fields).map_err(Failed::coded) {
        Ok(applied) => applied,
        Err(failed) => {
            return Ok(page(&visitor, &work, &Attempt { fields, failed: Some(failed) }).await);
        }
    };
    let next = match work.draft().1.base {
        _ if is_corrected => "?corrected=1",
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
        let finer = DetailFields { prefix: &prefix, facets: &FACETS, typed: fields };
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
fn set_join(sheet: &Sheet, edit: &mut Edit<'_>, id: &str, parent: &str) -> Result<(), SheetError> {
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
