//! The report that leaves with approved outputs, and the parts that it shares with a review.

use std::collections::BTreeSet;

use maud::{Html, html};
use medveil_page::{name, say};
use medveil_words::{Language, Text};

use crate::check::{self, is_marked_line, marked_cells};
use crate::evidence::{Delivery, RunRecord, SALTS, Statement, digest};
use crate::{Files, Outcome, figure, methods, table_one};

/// The style of [`file()`].
pub const STYLE: &str = "pre{white-space:pre-wrap;overflow-wrap:anywhere;padding:.8rem;\
                         background:var(--faint);font:12.5px/1.5 var(--mono)}\
                         .facts dd{overflow-wrap:anywhere}\
                         mark{background:#ffe08a;outline:1px solid var(--warn)}";

/// Follows the name of an output that has not left.
pub const WITHHELD: Text = Text::new(" was not released.", " 未获放行。");

pub(crate) fn render(statement: &Statement, files: &Files, host: &str, first: Language) -> String {
    let body = html! {
        p .kicker { (name(&statement.study)) }
        @if let Some(run) = &statement.run {
            h1 { (name(&run.title)) }
            (run_facts(statement, run))
            h2 { (say("Results", "结果")) }
            (folder(files, "output/"))
            @if let Some(delivery) = statement.deliveries.last() {
                h2 { (say("Methods", "方法")) }
                @let paragraph = methods::paragraph(delivery, run);
                p { (say(&paragraph.en, &paragraph.zh)) }
                @if let Some(flow) = &delivery.flow { (methods::flow_chart(flow).to_html()) }
            }
            h2 { (say("Script", "脚本")) }
            (folder(files, "script/"))
        } @else {
            h1 { (say("Certificate of destruction", "销毁证明")) }
            p { (say(
                "The host has deleted the study's tables, their keys and all unreleased outputs. \
                 This does not cover backups, or the hospital's own records.",
                "托管方已删除本研究的数据表、其密钥及所有未放行的结果。\
                 备份和医院的原始记录不在此列。",
            )) }
            dl .facts {
                (fact("Purpose", "研究目的", &name(&statement.purpose)))
                (fact("Destroyed", "销毁日期", &name(&statement.destroyed)))
            }
        }
        h2 { (say("Data", "数据")) }
        @for delivery in &statement.deliveries { (delivery_facts(delivery)) }
        h2 { (say("Evidence", "证据")) }
        p { (say(
            "The host has signed this report and the files beside it. Compare the key with the one \
             that you got from the host, and run:",
            "托管方已签署本报告及随附文件。请先核对公钥与托管方提供的一致，再运行：",
        )) }
        pre { "medveil enclave verify . --host " (host) }
        @if files.contains_key(SALTS) {
            p { (say(
                "The reviewers have signed each output with their own keys. To check that too:",
                "审核人已用各自的密钥签署每个结果文件。如需一并核验，请运行：",
            )) }
            pre { "medveil script verify . --genesis genesis.toml" }
        }
        footer { (say(
            "The host sees the data, and these facts are its own statement. Review cannot stop a \
             script that encodes records on purpose.",
            "托管方能看到数据，以上事实均为其自行声明。审核无法阻止蓄意将记录编码后带出的脚本。",
        )) }
    };
    medveil_page::document_with_style(&statement.study, &body, first, STYLE)
}

/// A whole file as a table with its figure, or as text. Its small counts are marked if wished.
pub fn file(file_name: &str, text: &str, marks_counts: bool) -> Html {
    html! {
        @if let Some(rows) = check::rows(file_name, text) {
            @let marks = marked_cells(if marks_counts { &rows } else { &[] });
            @if let Some(layout) = table_one::layout(&rows) { (table(&layout, &BTreeSet::new())) }
            (table(&rows, &marks))
            @if let Some(figure) = figure::draw(file_name, text) { (figure.to_html()) }
        } @else {
            pre { @for line in text.split_inclusive('\n') {
                (marked(line, marks_counts && is_marked_line(line)))
            } }
        }
    }
}

/// A text in both languages.
pub fn both(text: Text) -> Html {
    say(text.en, text.zh)
}

/// How a script ended, as a sentence.
pub fn outcome(outcome: Outcome) -> Text {
    match outcome {
        Outcome::Completed => Text::new("The script completed.", "脚本已运行完毕。"),
        Outcome::Failed => Text::new("The script ended with an error.", "脚本出错退出。"),
        Outcome::TimeLimit => Text::new("The script ran out of time.", "脚本运行超时。"),
        Outcome::MemoryLimit => Text::new("The script ran out of memory.", "脚本内存超限。"),
        Outcome::DiskLimit => {
            Text::new("The script ran out of space for files.", "脚本的文件空间已用尽。")
        }
        Outcome::TooManyOutputs => {
            Text::new("The script wrote more than 20 outputs.", "脚本写出的结果文件超过 20 个。")
        }
        Outcome::Cancelled => Text::new("The host stopped the script.", "托管方终止了脚本。"),
    }
}

fn table(rows: &[Vec<String>], marks: &BTreeSet<(usize, usize)>) -> Html {
    html! {
        div .scroll tabindex="0" { table {
            @for (at, row) in rows.iter().enumerate() {
                tr { @for (column, cell) in row.iter().enumerate() {
                    @let content = marked(cell, marks.contains(&(at, column)));
                    @if at == 0 && !cell.is_empty() { th { (content) } } @else { td { (content) } }
                } }
            }
        } }
    }
}

fn marked(text: &str, is_marked: bool) -> Html {
    html! { @if is_marked { mark { (text) } } @else { (text) } }
}

fn run_facts(statement: &Statement, run: &RunRecord) -> Html {
    let reviewers = html! {
        @for it in &run.approvals { div { (name(&it.reviewer)) " · " (it.day) } }
    };
    html! {
        dl .facts {
            (fact("Purpose", "研究目的", &name(&statement.purpose)))
            (fact("Author", "作者", &name(&run.author)))
            (fact("Approved by", "批准人", &reviewers))
            (fact("Run", "运行", &html! { (run.number) " · " (both(outcome(run.outcome))) }))
            (fact("Runtime", "运行环境", &name(&run.runtime.version)))
            (fact("Working copy destroyed", "工作副本销毁日期", &name(&statement.destroyed)))
        }
    }
}

fn delivery_facts(delivery: &Delivery) -> Html {
    html! {
        h3 { (say("Delivery ", "数据批次 ")) (delivery.number) " · " (delivery.day) }
        @if !delivery.inexact.is_empty() {
            p {
                (say("Values were changed or removed in: ", "以下变量有取值被改动或删除："))
                (name(&delivery.inexact.join(", ")))
            }
        }
        @for (release, version) in &delivery.releases {
            p .note.hash { "release/" (release) (say(", version ", "，版本 ")) (version) }
        }
        dl .evidence {
            @for (table, sum) in &delivery.tables { dt { (name(table)) } dd .hash { (sum) } }
        }
    }
}

fn folder(files: &Files, prefix: &str) -> Html {
    html! {
        @for (path, text) in files.iter().filter(|(path, _)| path.starts_with(prefix)) {
            h3 { (name(path)) }
            (file(path, text, false))
            p .note.hash { "SHA-256 " (digest(text)) }
        }
    }
}

fn fact(en: &str, zh: &str, value: &Html) -> Html {
    html! { div { dt { (say(en, zh)) } dd { (value) } } }
}
