//! How one table is read and named. The page needs no readable table, since it may mend one.

use std::sync::Arc;

use axum::{Form, Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_run::{LayoutEditor, LayoutPlace, sheet::TableLine};
use medveil_schema::StatedLayout;
use medveil_web::Look;

use super::Attempt;
use crate::{
    Desk, Visitor,
    backend::library::spawn,
    failure::FailurePage,
    form::{self, Fields, decode, encode},
    scan::Scan,
    steps,
    tools::Failed,
    work::Work,
};

pub(super) fn routes() -> Router<Desk> {
    Router::new().route("/data/{id}/layout", get(show).post(save))
}

/// What workbooks and documents hide, as long as nobody has answered for it.
pub(super) fn hidden_parts(look: &Look, work: &Work, scan: &Scan) -> Html {
    html! { @for source in scan.sources.iter().filter(|source| source.has_unanswered_parts()) {
        p .notice {
            @for note in source.hidden.notes() {
                bdi .name { (source.name) } (look.say(": ", "：")) (look.text(&note)) br;
            }
            a href=(work.url("/layout")) { (look.say("Decide what is read", "决定读取哪些内容")) }
        }
    } }
}

/// A table's name in releases, with the way to change it.
pub(super) fn summary(look: &Look, work: &Work, table: &TableLine) -> Html {
    html! { p { small {
        @if let Some(name) = &table.lasting_name {
            (look.say("Released as ", "发布时名为 ")) bdi .name { (name) } " · "
        }
        a href=(work.url("/layout")) { (look.say("Layout and name", "布局与名称")) }
    } } }
}

async fn show(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    page(&visitor, &work, &Attempt::default()).await
}

async fn page(visitor: &Visitor, work: &Work, attempt: &Attempt) -> Result<Response, FailurePage> {
    let look = &visitor.look;
    let revision = work.draft().0;
    let editor = editor(visitor, work).await?;
    let title = look.say("Layout and name", "布局与名称");
    Ok(visitor.page(title).status(attempt.status()).body(html! {
        (steps(look, work, ""))
        h1 { (title) }
        p .lead { (look.say(
            "The source dictionary keeps these for later exports. Empty ones are detected.",
            "这些设置会记入源数据字典，以后导出的数据沿用。留空的项自动识别。"
        )) }
        (attempt.notice(look))
        @for place in editor.places() {
            @let is_attempted = attempt.fields.get("file") == encode(&place.file);
            @let typed = is_attempted.then_some(&attempt.fields);
            details .more open[is_attempted || editor.places().len() == 1] {
                summary { bdi .name { (place.file) } }
                form .filters method="post" action=(work.url("/layout")) {
                    (form::revision(revision))
                    input type="hidden" name="file" value=(encode(&place.file));
                    (fields(look, &editor, place, typed))
                    button { (look.say("Save and read again", "保存并重新读取")) }
                }
            }
        }
        p { a href=(work.url("")) { (look.say("Back", "返回")) } }
    }))
}

fn fields(look: &Look, editor: &LayoutEditor, place: &LayoutPlace, typed: Option<&Fields>) -> Html {
    let mut stated = editor.layout(&place.file).settings();
    stated.extend(editor.name(&place.file).map(|name| (NAME, name)));
    html! { @for (setting, values) in settings().filter(|(setting, _)| place.takes(setting)) {
        @let found = stated.iter().find(|(name, _)| *name == setting);
        @let current = found.map_or("", |(_, value)| value.as_str());
        @let shown = typed.and_then(|typed| typed.find(setting)).unwrap_or(current);
        (form::was(setting, current))
        label {
            (title(look, setting))
            @if let [example] = values {
                input name=(setting) value=(shown) spellcheck="false"
                    placeholder={ (look.say("e.g. ", "如 ")) (example) };
            } @else {
                select name=(setting) {
                    option value="" { (look.say("Not stated", "未指定")) }
                    @for value in values {
                        option value=(value) selected[*value == shown] { (title(look, value)) }
                    }
                }
            }
        }
    } }
}

async fn save(
    visitor: Visitor,
    Path(id): Path<u64>,
    Form(fields): Form<Fields>,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let mut editor = editor(&visitor, &work).await?;
    let file = decode(fields.get("file"));
    let stated = settings().try_for_each(|(setting, _)| match fields.changed(setting) {
        None => Ok(()),
        Some("") => editor.state(&file, setting, StatedLayout::AUTO),
        Some(value) => editor.state(&file, setting, value),
    });
    if let Err(error) = stated {
        return page(&visitor, &work, &Attempt { fields, failed: Some(Failed::coded(error)) })
            .await;
    }
    let dictionary = Arc::new(editor.into_dictionary());
    Ok(visitor.save(&work, &fields, "", |draft| draft.dictionary = dictionary))
}

async fn editor(visitor: &Visitor, work: &Work) -> Result<LayoutEditor, FailurePage> {
    let draft = work.draft().1;
    let input = work.input(&draft.reading);
    let listed =
        spawn(move |_| Ok(LayoutEditor::new(&input.resolved(), (*draft.dictionary).clone())));
    listed.await.map_err(|failed| visitor.failure(failed, Some(work)))
}

fn settings() -> impl Iterator<Item = (&'static str, &'static [&'static str])> {
    std::iter::once((NAME, &["visits"][..])).chain(StatedLayout::SETTINGS)
}

/// The words for a setting, or for one of its values.
fn title(look: &Look, word: &'static str) -> &'static str {
    match word {
        NAME => look.say("Name in releases", "发布时的名称"),
        "header" => look.say("Header", "表头"),
        "skip-rows" => look.say("Rows above the header", "表头上方的行数"),
        "range" => look.say("Cells of the table", "表所在的区域"),
        "delimiter" => look.say("Separator", "分隔符"),
        "encoding" => look.say("Encoding", "编码"),
        "totals" => look.say("Rows like totals or remarks", "形似合计或备注的行"),
        "sheet" => look.say("This sheet", "本工作表"),
        "hidden-rows" => look.say("Hidden or filtered rows", "隐藏或被筛除的行"),
        "hidden-columns" => look.say("Hidden columns", "隐藏的列"),
        "hidden-text" => look.say("Covered or invisible text", "被遮盖或不可见的文字"),
        "yes" => look.say("One row", "一行"),
        "two-rows" => look.say("Two rows", "两行"),
        "no" => look.say("None", "没有"),
        "read" => look.say("Read", "读取"),
        "skip" => look.say("Leave out", "不纳入"),
        other => other,
    }
}

const NAME: &str = "name";
