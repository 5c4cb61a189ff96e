//! What was read from the input files, and what could not be.

use axum::response::Response;
use maud::{Html, html};
use medveil_run::notes_on_format;
use medveil_web::Look;

use crate::{Visitor, failure, parts, reading, scan::Scan, steps, tools::Failed, work::Work};

/// The size of the table at this position, and remarks on how it was read.
pub(crate) fn table_facts(look: &Look, work: &Work, scan: &Scan, at: usize) -> Html {
    let (table, source) = (&scan.tables[at], scan.sources.get(at));
    let hidden = source.map(|source| source.hidden.notes()).unwrap_or_default();
    html! {
        small {
            (parts::number(table.rows())) " "
            (parts::noun(look, table.rows(), "row", "rows", "行")) " · "
            a href=(work.url(&format!("/rows/{at}"))) target="_blank" {
                (look.say("Sample rows (patient data)", "查看样例（含患者数据）"))
            }
        }
        @if table.columns.len() == 1 {
            small .wrong { (look.say(
                "This file has a single column. It may be text rather than a table.",
                "该文件只有一列，可能是文本而非表格。"
            )) }
        }
        @for note in notes_on_format(&table.format).iter().chain(&hidden) {
            small { (look.text(note)) }
        }
    }
}

/// The files that are not tables, and those that are left out.
pub(crate) fn other_files(look: &Look, scan: &Scan) -> Html {
    let colon = look.say(": ", "：");
    let others = scan.tables.iter().enumerate().filter(|(_, file)| !file.has_columns());
    let names = others.clone().map(|(at, file)| {
        match scan.sources.get(at).map_or(0, |source| source.images().len() as u64) {
            0 => file.path.clone(),
            count => format!("{count} {}", parts::noun(look, count, "image", "images", "幅图像")),
        }
    });
    let fields = others.flat_map(|(_, file)| &file.columns);
    let mut fields =
        Vec::from_iter(fields.map(|it| format!("{}{colon}{}", it.name, it.title(look))));
    fields.sort();
    fields.dedup();
    html! {
        (parts::notices(
            look.say("Files that follow the rules for their format", "按各自格式的规则处理的文件"),
            &Vec::from_iter(names), 10
        ))
        (parts::notices(look.say("Detected fields", "识别出的字段"), &fields, 0))
        (parts::notices(look.say("Skipped files", "已跳过的文件"), &scan.skipped, 0))
    }
}

/// The page for data that cannot be read with the present settings.
pub(crate) fn unreadable(visitor: &Visitor, work: &Work, failed: &Failed) -> Response {
    let look = &visitor.look;
    let title = look.say("The data could not be read", "无法读取数据");
    visitor.page(title).status(422).body(html! {
        (steps(look, work, ""))
        h1 { (title) }
        p { bdi .name { (work.title()) } }
        (failure::explained(look, failed))
        (undo_form(look, work))
        (reading::form(look, work, failure::concerns_reading(failed)))
        p { a href="/" { (look.say("Choose other files", "选择其他文件")) } }
    })
}

/// Takes back changes of the source dictionary.
pub(crate) fn undo_form(look: &Look, work: &Work) -> Html {
    html! { @if work.previous_dictionary().is_some() {
        form .next method="post" action=(work.url("/schema")) {
            button .quiet name="undo" value="last" {
                (look.say("Undo the last change", "撤销上次修改"))
            }
            button .quiet name="undo" value="all" { (look.say("Undo all changes", "撤销全部修改")) }
        }
    } }
}
