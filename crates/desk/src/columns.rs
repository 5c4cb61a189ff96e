//! The page of the files' columns: each column, its likely kind, and why that matters.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::Arc,
    time::Duration,
};

use axum::{
    Form, Router,
    extract::Path,
    response::{Redirect, Response},
    routing::{get, post},
};
use maud::{Markup, html};
use medveil_clinical::dataset::formats::{Format, Structure};
use medveil_errors::phrase;
use medveil_identifiers::kind::{Class, Kind};
use medveil_schema::{Schema, table_name};
use medveil_web::Look;
use serde::Deserialize as _;
use serde_json::Value;

use super::{
    Desk, Visitor,
    failure::{self, FailurePage},
    steps, waiting,
    work::{Reading, Work},
};
use crate::{
    parts::{self, Tone, mark},
    plan::{Column, Model},
};

pub(super) fn routes() -> Router<Desk> {
    Router::new()
        .route("/data/{id}", get(columns))
        .route("/data/{id}/rows/{table}", get(rows))
        .route("/data/{id}/reading", post(reading))
}

/// How long a page waits for a command before it shows that it waits.
pub(super) const PATIENCE: Duration = Duration::from_millis(1500);

/// A file or sheet, as `scan` describes it.
#[derive(Clone, Debug, Default)]
pub(super) struct Table {
    pub(super) path: String,
    pub(super) format: String,
    pub(super) columns: Vec<Column>,
    /// Its part of the schema of all files.
    pub(super) model: Option<medveil_schema::Table>,
}

impl Table {
    /// The tables that `scan` has found.
    pub(super) fn all(scan: &Value) -> Vec<Table> {
        let schema = Schema::new(Vec::deserialize(&scan["schema"]).unwrap_or_default());
        let mut kinds: BTreeMap<&str, BTreeSet<Option<Kind>>> = BTreeMap::new();
        for column in schema.tables().iter().flat_map(|table| &table.columns) {
            kinds.entry(&column.name).or_default().insert(column.kind);
        }
        let table = |(number, file): (usize, &Value)| {
            let path = parts::text(&file["path"]);
            let model = schema.table(&path);
            let column = |(at, column): (usize, &Value)| Column {
                name: parts::text(&column["name"]),
                kind: column["kind"].as_str().and_then(Kind::from_name),
                confidence: column["confidence"].as_u64().unwrap_or_default(),
                facts: column.clone(),
                model: model.and_then(|model| model.columns.get(at)).map(|column| Model {
                    table: table_name(&path).to_owned(),
                    detected: scan["detected_kinds"][number][at].as_str().and_then(Kind::from_name),
                    is_key: column.key.is_some(),
                    is_ambiguous: kinds[column.name.as_str()].len() > 1,
                }),
            };
            let columns = parts::items(&file["columns"]).iter().enumerate().map(column).collect();
            Table { format: parts::text(&file["format"]), columns, model: model.cloned(), path }
        };
        parts::items(&scan["files"]).iter().enumerate().map(table).collect()
    }

    /// Whether it has columns of its own. FHIR, messages and images have places.
    pub(super) fn has_columns(&self) -> bool {
        Format::described(&self.format).is_none_or(|it| it.facts().structure == Structure::Columns)
    }

    fn rows(&self) -> u64 {
        let rows = |column: &Column| column.facts["statistics"]["rows"].as_u64();
        self.columns.iter().filter_map(rows).max().unwrap_or_default()
    }
}

async fn columns(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let look = &visitor.look;
    let title = work.names.join(", ");
    let scan = work.scan(&visitor.desk.0.backend);
    let scan = match scan.outcome(PATIENCE).await {
        None => {
            let title = look.say("Reading what is in it", "正在读取内容");
            return Ok(waiting(
                &visitor,
                title,
                scan.seconds(),
                html! {},
                &format!("/data/{id}/stop"),
            ));
        }
        Some(Ok(scan)) => scan,
        Some(Err(failed)) => {
            // The way out is on this page: how the file is read.
            let title = failure::title(look, &failed);
            return Ok(visitor.page(title).status(422).body(html! {
                h1 { (title) }
                p { bdi { (work.names.join(", ")) } }
                (failure::explained(look, &failed))
                (reading_form(look, &work, true))
                p { a href="/" { (look.say("Take another file", "选择其他文件")) } }
            }));
        }
    };
    let tables = Table::all(&scan);
    Ok(visitor.page(title.clone()).body(html! {
        (steps(look, &work, ""))
        h1 { bdi { (title) } }
        (summary(look, &tables))
        @for (at, table) in tables.iter().enumerate() {
            @if tables.len() > 1 { h2 { bdi { (table.path) } } }
            p .note {
                (parts::number(table.rows())) " "
                (parts::noun(look, table.rows(), "row", "rows", "行")) " · " (table.format)
            }
            (of_table(look, table))
            @if table.has_columns() && !table.columns.is_empty() {
                p {
                    a .button.quiet href={ "/data/" (id) "/rows/" (at) } {
                        (look.say("Show five rows", "查看五行数据"))
                    }
                    " " span .note { (look.say("They hold patients' data.", "其中含患者数据。")) }
                }
            }
        }
        p .next {
            a .button href={ "/data/" (id) "/purpose" } {
                (look.say("Choose the purpose", "选择用途"))
            }
            a .button.quiet href={ "/data/" (id) "/publish" } {
                (look.say("Publish as a dataset", "登记为数据集"))
            }
        }
        (reading_form(look, &work, false))
    }))
}

/// The counts that matter first, and what to look for.
fn summary(look: &Look, tables: &[Table]) -> Markup {
    let count = |class: Option<Class>| {
        let columns = tables.iter().flat_map(|table| &table.columns);
        columns.filter(|column| column.class() == class).count()
    };
    let is_text = |table: &Table| table.has_columns() && table.columns.len() < 2;
    html! {
        (parts::figures([
            (
                look.say("Identify a person", "可直接识别个人"),
                count(Some(Class::DirectIdentifier)).to_string(),
                html! { (look.say("on their own", "单独即可")) }
            ),
            (
                look.say("May identify together", "合并可识别个人"),
                count(Some(Class::QuasiIdentifier)).to_string(),
                html! { (look.say("such as birthday and district", "如生日与地区")) }
            ),
            (
                look.say("Sensitive", "敏感"), count(Some(Class::Sensitive)).to_string(),
                html! { (look.say("what nobody should learn", "不应为他人所知")) }
            ),
            (
                look.say("Not recognised", "未识别"), count(None).to_string(),
                html! { (look.say("look at them yourself", "请自行查看")) }
            ),
        ]))
        p {
            (look.say(
                "The program can be wrong. Read the list with somebody who knows where the data \
                 come from.",
                "识别可能有误。请与了解数据来源的人一起核对。"
            ))
        }
        @if tables.iter().any(is_text) {
            p .notice {
                (look.say(
                    "This file has a single column. It may be a text, not a table.",
                    "该文件只有一列，可能是文本而不是表格。"
                ))
            }
        }
    }
}

fn of_table(look: &Look, table: &Table) -> Markup {
    let heads = [
        (look.say("Column", "列"), false),
        (look.say("What it is", "内容"), false),
        (look.say("Why it matters", "为何重要"), false),
        (look.say("How sure", "把握"), false),
    ];
    let rows = table.columns.iter().map(|column| {
        vec![
            html! { bdi .name { (column.name) } },
            html! { span { (column.title(look)) (inside(look, column)) } },
            danger(look, column.class()),
            html! {
                span { (sure(look, column)) small .reason { (reasons(look, &column.facts)) } }
            },
        ]
    });
    parts::table(look, &table.path, &heads, rows)
}

/// How a column endangers a person.
fn danger(look: &Look, class: Option<Class>) -> Markup {
    let (tone, word) = match class {
        Some(Class::DirectIdentifier) => (Tone::Bad, look.say("Identifies directly", "直接识别")),
        Some(Class::QuasiIdentifier) => {
            (Tone::Waiting, look.say("May identify with others", "合并可识别"))
        }
        Some(Class::Sensitive) => (Tone::Waiting, look.say("Sensitive", "敏感")),
        Some(Class::FreeText) => (Tone::Bad, look.say("Text: may name people", "文本：可能含姓名")),
        Some(Class::Other) => (Tone::Good, look.say("Harmless", "无害")),
        None => (Tone::Plain, look.say("Unknown: you decide", "未知：请自行判断")),
    };
    mark(tone, word)
}

/// The identifiers that some values of a column contain.
fn inside(look: &Look, column: &Column) -> Markup {
    let found = parts::items(&column.facts["also_contains"]).iter().filter_map(|pair| {
        let kind = Kind::from_name(pair[0].as_str()?)?;
        Some((look.say(kind.title().en, kind.title().zh), pair[1].as_f64()? * 100.0))
    });
    html! {
        @for (title, share) in found {
            small .wrong {
                (look.say("Some values contain: ", "部分值含有：")) (title)
                (format!(" ({share:.0} %)"))
            }
        }
    }
}

fn sure<'a>(look: &'a Look, column: &Column) -> &'a str {
    match (column.kind, column.confidence) {
        (None, _) => "–",
        (_, 80..) => look.say("Sure", "确定"),
        (_, 50..) => look.say("Likely", "较可能"),
        _ => look.say("A guess", "猜测"),
    }
}

/// Why the program thinks so, without any value.
fn reasons(look: &Look, column: &Value) -> String {
    let reason = |evidence: &Value| {
        let share = || {
            let count = |name: &str| evidence[name].as_f64().unwrap_or_default();
            format!("{:.0} %", 100.0 * count("matched") / count("examined").max(1.0))
        };
        Some(match evidence["evidence"].as_str()? {
            "header" => look.say("its name says so", "列名如此").to_owned(),
            "pattern" => format!("{} {}", share(), look.say("have this form", "符合该格式")),
            "check-digit" => format!("{} {}", share(), look.say("pass its check", "通过校验")),
            "dictionary" => format!("{} {}", share(), look.say("are known words", "为已知词语")),
            "contradiction" => look.say("the values look different", "取值与列名不符").to_owned(),
            _ => return None,
        })
    };
    let reasons: Vec<_> = parts::items(&column["evidence"]).iter().filter_map(reason).collect();
    reasons.join(look.say(", ", "，"))
}

/// The settings for files that were not understood.
fn reading_form(look: &Look, work: &Work, open: bool) -> Markup {
    const ENCODINGS: [&str; 8] = [
        "gb18030",
        "big5",
        "utf-16",
        "windows-1252",
        "windows-1251",
        "shift_jis",
        "euc-kr",
        "koi8-r",
    ];
    let reading = work.choices(|choices| choices.reading.clone());
    let orders = [
        ("day-first", look.say("day first: 3 April", "先日：4 月 3 日")),
        ("month-first", look.say("month first: 4 March", "先月：3 月 4 日")),
    ];
    let found = look.say("As found", "自动判断");
    html! {
        details .panel open[open] {
            summary { (look.say("How the file is read", "文件读取方式")) }
            form .filters method="post" action={ "/data/" (work.id) "/reading" } {
                label {
                    (look.say("Encoding", "编码"))
                    select name="encoding" {
                        option value="" { (found) }
                        @for name in ENCODINGS {
                            option selected[reading.encoding == name] { (name) }
                        }
                    }
                }
                label {
                    (look.say("Rows above the column names", "列名上方的行数"))
                    input name="skip_rows" inputmode="numeric" pattern="[0-9]{1,4}"
                        value=(reading.skip_rows) placeholder=(found);
                }
                label {
                    "03/04/2024"
                    select name="date_order" {
                        option value="" { (found) }
                        @for (value, name) in orders {
                            option value=(value) selected[reading.date_order == value] { (name) }
                        }
                    }
                }
                label .check {
                    input type="checkbox" name="no_header" checked[reading.no_header];
                    (look.say("There are no column names", "没有列名"))
                }
                button .quiet { (look.say("Read again", "重新读取")) }
            }
        }
    }
}

async fn reading(
    visitor: Visitor,
    Path(id): Path<u64>,
    Form(fields): Form<Vec<(String, String)>>,
) -> Result<Redirect, FailurePage> {
    let work = visitor.work(id)?;
    let mut reading = Reading::default();
    for (name, value) in fields {
        match name.as_str() {
            "encoding" => reading.encoding = value,
            "skip_rows" => reading.skip_rows = value,
            "date_order" => reading.date_order = value,
            "no_header" => reading.no_header = true,
            _ => {}
        }
    }
    work.stop();
    work.choices(|choices| choices.reading = reading);
    Ok(Redirect::to(&format!("/data/{id}")))
}

/// The first rows of a table, for people who ask for them.
async fn rows(
    visitor: Visitor,
    Path((id, table)): Path<(u64, usize)>,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let look = &visitor.look;
    let failure = |failed| visitor.failure(failed, Some(&work));
    let scan = work.scan(&visitor.desk.0.backend);
    let scan = scan.outcome(PATIENCE * 9).await.and_then(Result::ok).unwrap_or_default();
    let tables = Table::all(&scan);
    let Some(found) = tables.get(table) else { return Err(FailurePage::gone(look.clone())) };
    let job = work.rows(&visitor.desk.0.backend, table, found);
    let rows = match job.outcome(PATIENCE).await {
        Some(rows) => rows.map_err(failure)?,
        None => {
            let title = look.say("Reading the first rows", "正在读取前几行");
            return Ok(waiting(
                &visitor,
                title,
                job.seconds(),
                html! {},
                &format!("/data/{id}/stop"),
            ));
        }
    };
    let heads: Vec<(&str, bool)> = rows.columns.iter().map(|name| (name.as_str(), false)).collect();
    let title = look.say("The first five rows", "前五行");
    Ok(visitor.page(title).body(html! {
        h1 { (title) }
        p .notice {
            (look.say(
                "Patients' data: mind who sees your screen.", "患者数据：请注意屏幕旁是否有他人。"
            ))
        }
        (parts::table(look, title, &heads, rows.rows.iter().take(5).map(|row| {
            row.iter().map(|cell| html! { bdi { (cell) } }).collect()
        })))
        p .next { a .button href={ "/data/" (id) } { (look.say("Hide them", "隐藏")) } }
    }))
}

/// The outcome of a scan that has ended well.
pub(super) async fn tables(visitor: &Visitor, work: &Arc<Work>) -> Result<Vec<Table>, FailurePage> {
    let scan = work.scan(&visitor.desk.0.backend);
    match scan.outcome(Duration::from_secs(600)).await {
        Some(Ok(scan)) => Ok(Table::all(&scan)),
        Some(Err(failed)) => Err(visitor.failure(failed, Some(work))),
        None => Err(visitor.failure(
            super::Failed::coded(phrase!("the files take too long", "读取文件超时")),
            Some(work),
        )),
    }
}
