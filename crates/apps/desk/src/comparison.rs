//! One patient before and after, and the distributions of a table. The page shows patient data.
//!
//! A release is shuffled, so the patient is found by the pseudonym. A further run writes the
//! files and lists the pseudonyms on request: the release itself is never made with such a list.

use std::{collections::BTreeSet, ops::ControlFlow, sync::Arc};

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_deid_core::cell::identity;
use medveil_identifiers::kind::{Class, Kind};
use medveil_run::{Discovery, Source};
use medveil_table::Hints;
use medveil_web::Look;

use crate::{
    Desk, Visitor,
    backend::{
        RunKind,
        library::{job, spawn},
    },
    distribution::Distribution,
    failure::FailurePage,
    job::{Job, PAGE_TIMEOUT},
    parts::{self, Tone, mark},
    plan::trial::parse,
    run::{Output, Run, Setup},
    sample,
    scan::{Scan, Table},
    steps,
    tools::Failed,
    work::Work,
};

pub(super) fn routes() -> Router<Desk> {
    Router::new().route("/data/{id}/compare", get(show))
}

/// A copy of the release that is never handed over.
pub(crate) struct WrittenCopy {
    run: Run,
    /// The first patients' numbers, each with its pseudonym.
    pseudonyms: Vec<(String, String)>,
}

/// The most cells that are held for the distributions, and for one patient.
const MAX_CELLS: usize = 400_000;

/// The most values of a patient that are shown for a column.
const MAX_VALUES: usize = 6;

const MAX_CHARTS: usize = 30;

/// What the page needs of a table.
#[derive(Default)]
struct Excerpt {
    header: Vec<String>,
    /// The rows of one patient.
    own: Vec<Vec<String>>,
    /// Evenly spaced rows, or all of a small table.
    sample: Vec<Vec<String>>,
    is_sampled: bool,
}

async fn show(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let (look, work) = (&visitor.look, visitor.work(id)?);
    let scan = visitor.scan(&work).await?;
    let Some(run) = visitor.run(&work).await? else { return Ok(work.redirect("/purpose")) };
    let title = look.say("Before and after", "处理前后对比");
    let released =
        first_released(&run, &scan).filter(|_| !visitor.parameters.contains_key("table"));
    let at = released.unwrap_or_else(|| visitor.table(&scan));
    let found = scan.tables.get(at).filter(|table| table.has_columns()).zip(scan.sources.get(at));
    let (output, (table, source)) = match (run.job.outcome(PAGE_TIMEOUT).await, found) {
        (None, _) => return Ok(visitor.wait(&work, title, &run.job)),
        (Some(Ok(output)), Some(found)) => (output, found),
        _ => return Ok(work.redirect("/plan")),
    };
    let writing = run.comparison.get_or_start(|| {
        let setup = run.trial(&work);
        Job::tracked(Arc::clone(&setup.input.progress), write_copy(setup))
    });
    let Some(copy) = writing.outcome(PAGE_TIMEOUT).await else {
        return Ok(visitor.wait(&work, title, &writing));
    };
    let copy = copy.map_err(|failed| visitor.failure(failed, Some(&work)))?;
    let pseudonyms = &copy.pseudonyms;
    let number = match visitor.parameters.contains_key("patient") {
        true => visitor.number("patient"),
        false => first_patient(&copy, table, source).await.unwrap_or(0),
    };
    let excerpts = excerpts(&copy.run, &output, (table, source), pseudonyms.get(number)).await;
    let [before, after] = excerpts.map_err(|failed| visitor.failure(failed, Some(&work)))?;
    Ok(visitor.page(title).body(html! {
        (steps(look, &work, "/plan"))
        h1 { (title) }
        (parts::patient_data_notice(look))
        (tabs(look, &scan, at, &work.url(&format!("/compare?patient={number}&"))))
        @if patient_column(table).is_some() && number < pseudonyms.len() {
            (patient(look, &before, &after))
            (neighbours(look, &work, at, number, pseudonyms.len()))
        } @else {
            (unpaired(look, &before, &after))
        }
        (distributions(look, table, &before, &after))
        p .next {
            a .button href=(work.url("/plan")) {
                (look.say("Back to the plan", "返回方案"))
            }
        }
    }))
}

/// The first table of patients that the study's list does not leave out.
fn first_released(run: &Run, scan: &Scan) -> Option<usize> {
    let output = run.job.peek()?.ok()?;
    scan.tables.iter().position(|table| {
        let file = output.figures.file(&table.path);
        patient_column(table).is_some() && file.is_some_and(|file| file.output.records > 0)
    })
}

/// A link to each table. `url` ends where the parameter `table` can follow.
fn tabs(look: &Look, scan: &Scan, current: usize, url: &str) -> Html {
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

/// Repeats the run with a crosswalk, and keeps its beginning.
async fn write_copy(setup: Setup) -> Result<WrittenCopy, Failed> {
    const MAX_BYTES: usize = 1 << 20;
    let run = Run::start(Setup { kind: RunKind::WithPseudonyms, ..setup.clone() })?;
    let Ok(output) = run.job.finished().await else {
        // Some studies allow no such list. Their rows are shown unpaired.
        let run = Run::start(Setup { kind: RunKind::Written, ..setup })?;
        run.job.finished().await?;
        return Ok(WrittenCopy { run, pseudonyms: Vec::new() });
    };
    let bytes = &output.crosswalk[..output.crosswalk.len().min(MAX_BYTES)];
    let mut rows = parse(bytes, "csv");
    rows.truncate(rows.len().saturating_sub(usize::from(bytes.len() == MAX_BYTES)));
    let pair = |row: &Vec<String>| {
        Some((row.first()?.clone(), row.last().filter(|last| !last.is_empty())?.clone()))
    };
    Ok(WrittenCopy { run, pseudonyms: rows.iter().skip(1).filter_map(pair).collect() })
}

/// The column with the patient's own number. A table that is linked through visits has none.
fn patient_column(table: &Table) -> Option<&String> {
    table.model.as_ref().filter(|model| model.through.is_none())?.patient.as_ref()
}

/// The position of a table's first patient among the pseudonyms, which are those of all files.
async fn first_patient(copy: &WrittenCopy, table: &Table, source: &Source) -> Option<usize> {
    let (column, source) = (patient_column(table)?.clone(), source.clone());
    let hints = copy.run.draft.reading.hints().ok()?;
    let first = spawn(move |cancelled| {
        let mut reader = Reader::new(None);
        let mut add = |row: &[&str]| {
            reader.add(row)?;
            if reader.rows > 0 { ControlFlow::Break(()) } else { ControlFlow::Continue(()) }
        };
        source.read_rows(&job(hints, cancelled), &mut |row| add(&row)).map_err(Failed::coded)?;
        let Reader { excerpt, .. } = reader;
        Ok(excerpt.position(&column).and_then(|at| excerpt.sample.first()?.get(at).cloned()))
    });
    let first = first.await.ok()??;
    copy.pseudonyms.iter().position(|(number, _)| identity(number) == identity(&first))
}

/// Reads the input and the release of a table.
async fn excerpts(
    run: &Run,
    output: &Output,
    (table, source): (&Table, &Source),
    patient: Option<&(String, String)>,
) -> Result<[Excerpt; 2], Failed> {
    let (source, hints) = (source.clone(), run.draft.reading.hints()?);
    let (number, pseudonym) = patient.cloned().unzip();
    let column = patient_column(table).cloned();
    let released = output.figures.files_of(table).pop().map(|file| {
        let header = Some(!file.format.contains("no header"));
        (run.path("release").join(&file.path), Hints { clean: true, header, ..Hints::default() })
    });
    spawn(move |cancelled| {
        let read = |source: &Source, hints, id: &Option<String>| {
            let mut reader = Reader::new(column.as_deref().zip(id.as_deref()));
            let result = source.read_rows(&job(hints, cancelled), &mut |row| reader.add(&row));
            result.map(|()| reader.excerpt).map_err(Failed::coded)
        };
        let before = read(&source, hints, &number)?;
        let Some((path, hints)) = released else { return Ok([before, Excerpt::default()]) };
        let found = Discovery::new(&[path]).map_err(Failed::coded)?;
        let files = found.ignore_skipped("a released file is one table");
        let after = files.first().map(|file| read(file, hints, &pseudonym)).transpose()?;
        Ok([before, after.unwrap_or_default()])
    })
    .await
}

/// Collects an excerpt in one pass and in bounded memory.
struct Reader<'a> {
    /// The patient's column, and the value in it.
    sought: Option<(&'a str, &'a str)>,
    position: Option<usize>,
    excerpt: Excerpt,
    rows: usize,
    /// Every row whose number is a multiple of this is in the sample.
    stride: usize,
}

impl<'a> Reader<'a> {
    fn new(sought: Option<(&'a str, &'a str)>) -> Self {
        Reader { sought, position: None, excerpt: Excerpt::default(), rows: 0, stride: 1 }
    }

    fn add(&mut self, row: &[&str]) -> ControlFlow<()> {
        let owned = || row.iter().map(|cell| (*cell).to_owned()).collect::<Vec<_>>();
        let excerpt = &mut self.excerpt;
        if excerpt.header.is_empty() {
            excerpt.header = owned();
            self.position = self.sought.and_then(|(column, _)| excerpt.position(column));
            return ControlFlow::Continue(());
        }
        let limit = (MAX_CELLS / excerpt.header.len()).max(100);
        let cell = self.position.and_then(|at| row.get(at)).zip(self.sought);
        if cell.is_some_and(|(cell, (_, id))| identity(cell) == identity(id))
            && excerpt.own.len() < limit
        {
            excerpt.own.push(owned());
        }
        if self.rows.is_multiple_of(self.stride) {
            excerpt.sample.push(owned());
        }
        if excerpt.sample.len() > limit {
            excerpt.sample = std::mem::take(&mut excerpt.sample).into_iter().step_by(2).collect();
            (self.stride, excerpt.is_sampled) = (self.stride * 2, true);
        }
        self.rows += 1;
        ControlFlow::Continue(())
    }
}

impl Excerpt {
    fn position(&self, column: &str) -> Option<usize> {
        self.header.iter().position(|name| name == column)
    }

    /// The sorted cells of a column. They are empty if the table lacks it.
    fn cells<'a>(&self, rows: &'a [Vec<String>], column: &str) -> Vec<&'a str> {
        let at = self.position(column);
        let cell = |row: &'a Vec<String>| at.and_then(|at| row.get(at)).map_or("", String::as_str);
        let mut cells: Vec<&str> = rows.iter().map(cell).collect();
        cells.sort_unstable();
        cells
    }
}

/// A line for each column, with the patient's different values. So no row needs to be paired.
fn patient(look: &Look, before: &Excerpt, after: &Excerpt) -> Html {
    let heads = [
        (look.say("Column", "列"), false),
        (look.say("Before", "处理前"), false),
        (look.say("After", "处理后"), false),
    ];
    let row = |column: &String| {
        let [old, new] = [before, after].map(|excerpt| {
            let cells = excerpt.cells(&excerpt.own, column).into_iter();
            cells.filter(|cell| !cell.trim().is_empty()).collect::<BTreeSet<_>>()
        });
        let result = match (old == new, new.is_empty()) {
            (true, true) => html! { "–" },
            (true, false) => mark(Tone::Plain, look.say("unchanged", "未改动")),
            (false, true) => mark(Tone::Good, look.say("removed", "已删除")),
            (false, false) => html! { strong { (values(&new)) } },
        };
        vec![html! { bdi .name { (column) } }, values(&old), result]
    };
    let title = look.say("One patient", "同一名患者");
    html! {
        h2 { (title) }
        @if before.own.is_empty() {
            p { (look.say("This patient has no rows in this table.", "该患者在此表中没有记录。")) }
        } @else if after.own.is_empty() {
            p { (look.say(
                "No released row has this patient's pseudonym. The plan has dropped the rows, or \
                 has removed their link to the patient.",
                "发布的数据中没有该患者的假名：方案删除了这些记录，或去除了记录与患者的关联。"
            )) }
        } @else {
            p .note {
                (look.say("Rows of this patient: ", "该患者的记录数："))
                (before.own.len()) " → " (after.own.len())
                (look.say(". Each value is listed once.", "。相同的取值只列一次。"))
            }
            (parts::table(look, title, &heads, before.header.iter().map(row)))
        }
    }
}

fn values(values: &BTreeSet<&str>) -> Html {
    html! { span .name {
        @if values.is_empty() { "–" }
        @for (at, value) in values.iter().take(MAX_VALUES).enumerate() {
            @if at > 0 { " · " }
            bdi { (parts::shortened(value, 400)) }
        }
        @if values.len() > MAX_VALUES { " … (+" (values.len() - MAX_VALUES) ")" }
    } }
}

/// The links hold a position in the list, never a patient's number.
fn neighbours(look: &Look, work: &Work, table: usize, number: usize, all: usize) -> Html {
    let url = |number: usize| work.url(&format!("/compare?patient={number}&table={table}"));
    html! { p .rows {
        @if number > 0 {
            a .button.quiet href=(url(number - 1)) { (look.say("Previous patient", "上一名患者")) }
        }
        @if number + 1 < all {
            a .button.quiet href=(url(number + 1)) { (look.say("Next patient", "下一名患者")) }
        }
    } }
}

/// Some rows of each side, where no pseudonym leads from one to the other.
fn unpaired(look: &Look, before: &Excerpt, after: &Excerpt) -> Html {
    let table = |title: &str, excerpt: &Excerpt| {
        let rows = [&excerpt.header].into_iter().chain(excerpt.sample.iter().take(sample::ROWS));
        sample::table(look, title, &Ok(rows.cloned().collect()))
    };
    html! {
        p { (look.say(
            "No pseudonym in this table leads to a patient, so these samples can show different \
             patients.",
            "此表中没有可对应到患者的假名，因此两份样例未必是同一批患者。"
        )) }
        (table(look.say("Before", "处理前"), before))
        (table(look.say("After", "处理后"), after))
    }
}

fn distributions(look: &Look, table: &Table, before: &Excerpt, after: &Excerpt) -> Html {
    let (mut charts, mut unchanged, mut omitted) = (Vec::new(), Vec::new(), 0);
    for column in &table.columns {
        let is_key = column.model.as_ref().is_some_and(|model| model.is_key);
        let class = column.kind.map(Kind::class);
        if is_key || matches!(class, Some(Class::DirectIdentifier | Class::FreeText)) {
            continue;
        }
        let [old, new] =
            [before, after].map(|excerpt| excerpt.cells(&excerpt.sample, &column.name));
        if old == new {
            unchanged.push(column.name.as_str());
        } else if charts.len() < MAX_CHARTS {
            charts.push(Distribution::new(column.kind, &old, &new).figure(look, &column.name));
        } else {
            omitted += 1;
        }
    }
    html! {
        @if !charts.is_empty() || !unchanged.is_empty() {
            h2 { (look.say("Distributions", "分布")) }
        }
        @if !charts.is_empty() {
            p .note {
                (look.say(
                    "Share of the rows. The upper, hollow bar is before; the lower, filled bar is \
                     after. A band such as 40-49 counts as its midpoint.",
                    "各取值所占的记录比例。上方的空心条为处理前，下方的实心条为处理后。\
                     40-49 这样的区间按中点计。"
                ))
                @if before.is_sampled {
                    (look.say(" Both are samples of a large table.", "此表较大，均为抽样。"))
                }
            }
            div .charts.cards { @for chart in &charts { (chart) } }
        }
        @if omitted > 0 {
            p .note { (look.say("Columns not shown: ", "未显示的列数：")) (omitted) }
        }
        @if !unchanged.is_empty() {
            p .name { (look.say("Unchanged: ", "分布不变：")) bdi { (unchanged.join(", ")) } }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_large_table_is_sampled_evenly_and_its_patient_is_found_at_its_end() {
        let mut reader = Reader::new(Some(("id", "P999")));
        let header = [&["id"][..], &["other"; 3999]].concat();
        let _ = reader.add(&header);
        for number in 0..1000 {
            let _ = reader.add(&[&format!("P{number}")]);
        }
        let Excerpt { own, sample, is_sampled, .. } = reader.excerpt;
        assert_eq!(own, [["P999"]]);
        assert!(is_sampled && sample.len() == 63 && sample[62] == ["P992"]);
    }
}
