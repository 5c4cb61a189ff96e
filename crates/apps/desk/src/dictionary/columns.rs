//! The sheet: the export's variables beside what leaves, by table. It shows patient data.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_schema::Table;
use medveil_web::Look;
use medveil_words::words;

use super::{Attempt, answers, confirmer_field, exchange, row, rule, sentence::Sentence, traits};
use crate::{
    Desk, Visitor,
    draft::Draft,
    failure::{self, FailurePage},
    form::{self, decode, encode},
    inventory,
    job::LIVE_TIMEOUT,
    needs::{self, Offer, picker, ways_out},
    parts,
    scan::Scan,
    steps,
    trial::Trial,
    work::Work,
};

pub(super) fn routes() -> Router<Desk> {
    Router::new().route("/data/{id}/columns", get(show).post(answers::save))
}

struct SheetPage<'a> {
    visitor: &'a Visitor,
    work: &'a Work,
    scan: &'a Scan,
    draft: &'a Draft,
    revision: usize,
    offer: &'a Offer<'a>,
    /// The columns that the list selects.
    rows: Vec<Sentence<'a>>,
    attempt: &'a Attempt,
}

async fn show(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    page(&visitor, &work, &Attempt::default()).await
}

pub(super) async fn page(
    visitor: &Visitor,
    work: &Work,
    attempt: &Attempt,
) -> Result<Response, FailurePage> {
    let detour = needs::detour(work);
    let (scan, recent) = match visitor.read_input(work).await {
        Ok((scan, Some(sheet))) if detour != Some("/needs") => (scan, sheet),
        Ok(_) => return Ok(work.redirect(if detour.is_some() { "/needs" } else { "/plan" })),
        Err(page) => return Ok(*page),
    };

    // The last sheet stands in while that of a changed list is read. The trial follows it.
    let ((revision, draft), job) = (work.draft(), work.sheet());
    let latest = match job.outcome(LIVE_TIMEOUT / 4).await.transpose() {
        Ok(latest) => latest,
        Err(failed) => return Ok(inventory::unreadable(visitor, work, &failed)),
    };
    let moves_on = visitor.parameters.contains_key("confirmed");
    if moves_on && latest.is_none() {
        return Ok(visitor.wait(work, visitor.say("Reading the files", "正在读取文件"), &job));
    }
    let offer = Offer::new(latest.as_ref().unwrap_or(&recent), &draft);
    let shows_rows = shows_rows(visitor, &offer, &draft);
    let mut trial = None;
    if latest.is_some()
        && shows_rows
        && let Some(run) = visitor.run(work).await?
    {
        trial = Some(Trial::so_far(run, latest.as_ref(), LIVE_TIMEOUT).await);
    }

    let rows = if shows_rows { sentences(&offer, trial.as_ref()) } else { Vec::new() };
    let (scan, draft, offer) = (&*scan, &*draft, &offer);
    let page = SheetPage { visitor, work, scan, draft, revision, offer, rows, attempt };
    if moves_on && page.is_settled() {
        return Ok(work.redirect(page.next()));
    }
    let title = visitor.say("Choose what leaves", "选择要发布的内容");
    Ok(visitor.page(title).status(attempt.status()).script("desk.js").body(html! {
        (steps(visitor, work, "/columns"))
        h1 {
            (title) " "
            (parts::mark(parts::Tone::Waiting, visitor.say("Patient data", "含患者数据")))
        }
        (page.render(visitor, trial.as_ref()))
        @if latest.is_none() { (parts::pending(visitor, work, &job)) }
        @if let Some(trial) = &trial { (trial.progress(visitor, work)) }
    }))
}

/// A large new export starts with the list, and shows all its columns only on request.
fn shows_rows(visitor: &Visitor, offer: &Offer<'_>, draft: &Draft) -> bool {
    if offer.list.is_limited {
        return !offer.list.releases_nothing();
    }
    offer.variables.len() <= FEW_COLUMNS
        || visitor.parameters.contains_key("page")
        || offer.variables.iter().any(|variable| variable.column.is_confirmed_by_person())
        || draft.base.is_none()
}

fn sentences<'a>(offer: &Offer<'a>, trial: Option<&'a Trial>) -> Vec<Sentence<'a>> {
    let (sheet, mut rows) = (offer.sheet, Vec::new());
    for (line, table) in sheet.models().iter().enumerate() {
        let columns = table.columns.iter().filter(|column| offer.selects(table, column));
        let entries = columns.filter_map(|it| sheet.entry(&sheet.tables[line].id(&it.name)));
        let is_filtered = !offer.listed_items(table).is_empty();
        rows.extend(entries.map(|entry| Sentence { entry, table, trial, line, is_filtered }));
    }
    rows
}

/// A confirmation accepts these answers too, although they do not change this release.
fn classifications(look: &Look, rows: &[Sentence<'_>]) -> Html {
    let all = rows.iter().map(|row| (&row.entry.id, row.classification(look)));
    let all = Vec::from_iter(all.filter(|(_, text)| !text.is_empty()));
    html! { @if !all.is_empty() { details #classes .more {
        summary {
            (look.say("You also confirm these classes and roles", "一并确认的数据类别与临床用途"))
        }
        ul .notes.name { @for (id, text) in all { li { bdi { (id) } " · " (text) } } }
    } } }
}

impl SheetPage<'_> {
    fn render(&self, look: &Look, trial: Option<&Trial>) -> Html {
        let Self { work, offer, scan, .. } = *self;
        let notes =
            Vec::from_iter(offer.sheet.notes.iter().map(|it| look.text(it).replace('`', "")));
        let is_unexplained = self.rows.iter().any(|row| row.is_refused() && !row.entry.is_disputed);
        html! { div #sheet .sheet {
            @if self.draft.base.is_some() {
                section #offer aria-label=(look.say("The export", "导出的数据")) {
                    (needs::loader(look, work))
                    (picker::render(look, work, offer, scan))
                }
            }
            div #leaving {
                (self.attempt.notice(look))
                (self.preconditions(look))
                (exchange::changes(look, work, self.revision))
                (ways_out::form(work, "/columns", &ways_out::obstacles(look, offer, scan)))
                @if let Some(failed) = trial.and_then(Trial::failure).filter(|_| is_unexplained) {
                    div .notice role="alert" { (failure::details(look, failed)) }
                }
                @if trial.is_some_and(|trial| trial.run.unmet.get().is_some()) {
                    p #conflict .note { (look.say(
                        "These needs conflict, so some values show as “…”. The next step has the \
                         ways out.",
                        "所需变量无法同时满足，部分取值暂以“…”显示。下一步可选择解决办法。"
                    )) }
                }
                @if self.rows.is_empty() { (self.invitation(look)) } @else { (self.form(look)) }
                (traits::suggestions(offer.sheet))
                div #notes { (parts::notices(look.say("Notes", "说明"), &notes, 0)) }
                (exchange::panel(self.visitor, work, self.revision))
            }
        } }
    }

    fn preconditions(&self, look: &Look) -> Html {
        html! {
            @if self.visitor.parameters.contains_key("confirmed") && !self.rows.is_empty() {
                p #unfinished .notice role="status" { (look.say(
                    "Saved. The rows without a ✓ still need your answer.",
                    "已保存。没有 ✓ 的各列仍需您确认。"
                )) }
            }
            @if self.has_open_tables() {
                p .notice { a href=(self.work.url("")) {
                    (look.say("Confirm patients and joins first.", "请先确认患者与关联。"))
                } }
            }
            @if self.draft.base.is_none() {
                p .notice { (look.say(
                    "No purpose is chosen yet. The examples are those of a cohort study.",
                    "尚未选择用途，样例以队列研究为例。"
                )) }
            }
        }
    }

    fn invitation(&self, look: &Look) -> Html {
        let every = look.say("Release every column instead", "改为发布全部列");
        html! { form #invitation method="post" action=(self.work.url("/needs")) {
            p .sentence { (look.say("Tick what the study needs.", "请勾选研究所需的变量。")) }
            @if self.offer.list.is_limited {
                button .quiet name="unlimited" { (every) }
            } @else {
                a href=(self.work.url("/columns?page=0")) { (every) }
            }
        } }
    }

    fn form(&self, look: &Look) -> Html {
        let (edited, pages) = (self.edited(), Vec::from_iter(self.rows.chunks(ROWS_PER_PAGE)));
        let asked = self.visitor.parameters.get("page").and_then(|page| page.parse().ok());
        let first = edited.or_else(|| self.rows.iter().position(Sentence::is_open)).unwrap_or(0);
        let number = asked.unwrap_or(first / ROWS_PER_PAGE).min(pages.len() - 1);
        let edited = edited.map(|at| &self.rows[at].entry.id);
        let unconfirmed = pages[number].iter().filter(|row| !row.entry.status.is_confirmed());
        let shown = Vec::from_iter(unconfirmed.map(|row| encode(&row.entry.id)));
        let url = |page: usize| self.work.url(&format!("/columns?page={page}"));
        html! { form #answers method="post" action=(url(number)) autocomplete="off" data-private
            data-live data-typed {
            (form::revision(self.revision))
            input type="hidden" name="shown" value=(shown.join(" "));
            // Enter in a field presses the first button, which must not confirm the page.
            button hidden name="open" {}
            @if !self.offer.list.is_limited && self.draft.base.is_some() {
                p #unlimited .note { (look.say(
                    "Every column leaves until you tick those that the study needs.",
                    "勾选研究所需的变量之前，所有列都会发布。"
                )) }
            }
            @for rows in pages[number].chunk_by(|one, next| one.line == next.line) {
                section id={ "table-" (rows[0].line) } {
                    h2 { bdi { (self.offer.sheet.tables[rows[0].line].name) } }
                    (self.items(look, rows[0].table))
                    ul .sentences { @for row in rows {
                        @let is_edited = edited == Some(&row.entry.id);
                        (row.render(look, is_edited.then(|| self.editor(row))))
                    } }
                }
            }
            @if pages.len() > 1 { nav #pages .tables aria-label=(look.say("Pages", "分页")) {
                @for at in 0..pages.len() {
                    a href=(url(at)) aria-current=[(at == number).then_some("page")] { (at + 1) }
                }
            } }
            (traits::panel(look, self.offer.sheet, &self.attempt.fields))
            (classifications(look, pages[number]))
            (self.footer(look))
        } }
    }

    fn items(&self, look: &Look, table: &Table) -> Html {
        let items = self.offer.listed_items(table).join(look.say(", ", "、"));
        html! { @if !items.is_empty() { p .name {
            (look.say("Only the rows of ", "仅发布这些项目的记录："))
            strong { bdi { (parts::shortened(&items, 300)) } }
        } } }
    }

    fn footer(&self, look: &Look) -> Html {
        let open = self.rows.iter().filter(|row| row.is_open()).count();
        html! { div #confirmation {
            (confirmer_field(look, self.work, false))
            @if open > 0 {
                small role="status" { (look.text(&words!("{open} open", "{open} 列待确认"))) }
                button { (look.say("Confirm these columns", "确认以上各列")) }
            } @else {
                small role="status" { (look.say("All columns are confirmed.", "各列均已确认。")) }
                button { (look.say("Continue", "下一步")) }
            }
        } }
    }

    fn editor(&self, row: &Sentence<'_>) -> Html {
        let (look, entry) = (&self.visitor.look, row.entry);
        let file = &self.offer.sheet.tables[row.line].file;
        html! { div .editing id={ "editor-" (encode(&entry.id)) } {
            (row::fields(look, entry, row.is_refused(), &self.attempt.fields))
            (rule::fields(look, self.draft, self.scan, file, &entry.header))
            p { button name="open" { (look.say("Save corrections", "保存更正")) } }
        } }
    }

    /// The row that was asked for, or else the first that stops the release.
    fn edited(&self) -> Option<usize> {
        let asked = self.visitor.parameters.get("open").map(String::as_str);
        let id = self.attempt.fields.find(&format!("{}id", row::PREFIX)).or(asked).map(decode);
        let asked = self.rows.iter().position(|row| Some(&row.entry.id) == id.as_ref());
        asked.or_else(|| self.rows.iter().position(Sentence::is_refused))
    }

    fn has_open_tables(&self) -> bool {
        self.rows.iter().any(|row| !self.offer.sheet.tables[row.line].status.is_confirmed())
    }

    fn is_settled(&self) -> bool {
        !self.rows.is_empty() && !self.rows.iter().any(Sentence::is_open)
    }

    fn next(&self) -> &'static str {
        match self.draft.inherited {
            _ if self.has_open_tables() => "",
            Some(_) => "/release",
            None => "/plan",
        }
    }
}

const FEW_COLUMNS: usize = 60;
const ROWS_PER_PAGE: usize = 250;
