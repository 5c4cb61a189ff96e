//! Options for text tables whose encoding, header or date order is detected wrongly.

use std::ffi::OsString;

use axum::{Form, Router, extract::Path, response::Response, routing::post};
use maud::{Html, html};
use medveil_deid_core::code::calendar::Order;
use medveil_errors::message;
use medveil_table::{Encoding, Hints};
use medveil_web::Look;
use serde::{Deserialize, Serialize};

use crate::{
    Desk, Visitor,
    failure::FailurePage,
    form::{self, Fields},
    tools::Failed,
    work::Work,
};

pub(super) fn routes() -> Router<Desk> {
    Router::new().route("/data/{id}/reading", post(save))
}

/// Empty values are detected.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(super) struct Reading {
    pub(super) encoding: String,
    pub(super) skip_rows: String,
    pub(super) no_header: bool,
    pub(super) date_order: String,
}

impl Reading {
    pub(super) fn hints(&self) -> Result<Hints, Failed> {
        let invalid = |value: &str| {
            Failed::coded(message!(
                "usage.invalid",
                "invalid setting `{value}`",
                "设置 `{value}` 无效"
            ))
        };
        let encoding = match self.encoding.as_str() {
            "" => None,
            name => Some(Encoding::from_label(name).ok_or_else(|| invalid(name))?),
        };
        let skip_rows = match self.skip_rows.as_str() {
            "" => None,
            rows => Some(rows.parse().map_err(|_| invalid(rows))?),
        };
        let dates = match self.date_order.as_str() {
            "" => Order::Undeclared,
            "day-first" => Order::DayFirst,
            "month-first" => Order::MonthFirst,
            "year-first" => Order::YearFirst,
            other => return Err(invalid(other)),
        };
        Ok(Hints {
            encoding,
            skip_rows,
            dates,
            header: self.no_header.then_some(false),
            ..Hints::default()
        })
    }

    /// The arguments for a command that reads the files.
    pub(super) fn arguments(&self) -> Vec<OsString> {
        let mut arguments = Vec::new();
        let named = [
            ("--encoding", &self.encoding),
            ("--skip-rows", &self.skip_rows),
            ("--date-order", &self.date_order),
        ];
        for (name, value) in named.into_iter().filter(|(_, value)| !value.is_empty()) {
            // With `=`, a value that begins with `-` is no option.
            arguments.push(format!("{name}={value}").into());
        }
        if self.no_header {
            arguments.push("--no-header".into());
        }
        arguments
    }
}

pub(crate) fn form(look: &Look, work: &Work, open: bool) -> Html {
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
    let (revision, draft) = work.draft();
    let reading = &draft.reading;
    let orders = [
        ("day-first", look.say("day first: 3 April", "日在前：4 月 3 日")),
        ("month-first", look.say("month first: 4 March", "月在前：3 月 4 日")),
    ];
    let found = look.say("Automatic", "自动识别");
    html! {
        details .more open[open] {
            summary { (look.say("Reading options", "读取选项")) }
            form .filters method="post" action={ "/data/" (work.id) "/reading" } {
                (form::revision(revision))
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
                    (look.say("Rows above the header", "表头上方的行数"))
                    input name="skip_rows" inputmode="numeric" pattern="[0-9]{1,4}"
                        value=(reading.skip_rows) placeholder=(found);
                }
                label {
                    (look.say("Meaning of 03/04/2024", "03/04/2024 的含义"))
                    select name="date_order" {
                        option value="" { (found) }
                        @for (value, name) in orders {
                            option value=(value) selected[reading.date_order == value] { (name) }
                        }
                    }
                }
                label .check {
                    input type="checkbox" name="no_header" checked[reading.no_header];
                    (look.say("No header row", "没有表头"))
                }
                button .quiet { (look.say("Read again", "重新读取")) }
            }
            p { a href=(work.url("/layout")) {
                (look.say("Header, range or name of one table", "单张表的表头、区域或名称"))
            } }
        }
    }
}

async fn save(
    visitor: Visitor,
    Path(id): Path<u64>,
    Form(fields): Form<Fields>,
) -> Result<Response, FailurePage> {
    let work = visitor.work(id)?;
    let [encoding, skip_rows, date_order] =
        ["encoding", "skip_rows", "date_order"].map(|name| fields.get(name).to_owned());
    let no_header = fields.find("no_header").is_some();
    work.state().scan.take_if(|scan| scan.job.has_failed());
    work.state().sheet.take_if(|(_, job)| job.has_failed());
    Ok(visitor.save(&work, &fields, "", |draft| {
        draft.reading = Reading { encoding, skip_rows, no_header, date_order };
    }))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn settings_cannot_become_options() {
        let reading = Reading { encoding: "--out".to_owned(), ..Reading::default() };
        assert_eq!(reading.arguments(), [OsString::from("--encoding=--out")]);
    }
}
