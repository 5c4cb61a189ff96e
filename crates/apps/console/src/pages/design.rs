//! The parts of all pages, for those who make pages.

use axum::{Router, response::Response, routing::get};
use maud::html;

use crate::{
    Console,
    parts::{self, Tone},
    visit::Visit,
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/design", get(design))
}

const COLOURS: [&str; 9] =
    ["ink", "soft", "line", "paper", "ground", "accent", "good", "bad", "wait"];

async fn design(visit: Visit) -> Response {
    let look = &*visit;
    let title = look.say("Page components", "页面组件");
    let columns = [(look.say("Text", "文本"), false), (look.say("Number", "数字"), true)];
    visit.page(title).body(html! {
        h1 { (title) }
        p .lead {
            (look.say(
                "All pages are built from these components, colours and sizes.",
                "所有页面均由以下组件构成，不另设颜色与尺寸。"
            ))
        }
        h2 { (look.say("Colours", "颜色")) }
        ul .swatches {
            @for colour in COLOURS { li { span class={ "swatch " (colour) } {} code { (colour) } } }
        }
        h2 { (look.say("Headings and text", "标题与正文")) }
        h3 { (look.say("Third-level heading", "三级标题")) }
        p {
            (look.say("Text with a ", "正文中的")) a href="#content" { (look.say("link", "链接")) }
            " " code { "code" } " " small { (look.say("and a remark.", "与备注。")) }
        }
        p .kicker { (look.say("A kicker names the section", "眉题说明所处位置")) }
        p .sentence { (look.say("A statement to sign.", "供人签署的语句。")) }
        h2 { (look.say("Spacing", "间距")) }
        ul .swatches {
            @for step in 1..=5 {
                li { span class={ "swatch accent s" (step) } {} code { "s" (step) } }
            }
        }
        h2 { (look.say("Notices", "提示")) }
        p .notice { (look.say("A warning.", "需要留意的事项。")) }
        p .notice.good { (look.say("A confirmation.", "已经确认的事项。")) }
        p .wrong { (look.say("An error.", "必须修正的问题。")) }
        h2 { (look.say("States", "状态")) }
        p {
            (parts::mark(Tone::Good, look.say("good", "正常"))) " "
            (parts::mark(Tone::Waiting, look.say("waiting", "等待中"))) " "
            (parts::mark(Tone::Bad, look.say("bad", "异常"))) " "
            (parts::mark(Tone::Plain, look.say("plain", "一般")))
        }
        h2 { (look.say("Figures, facts and tables", "数据、要点与表格")) }
        (parts::figures([
            (
                look.say("Figure", "数据"), parts::number(1_234_567_u64),
                html! { (look.say("with a remark", "附说明")) }
            ),
            (look.say("Another", "另一项"), "20 %".to_owned(), html! { "–" }),
        ]))
        (parts::facts(
            [(look.say("Fact", "要点").to_owned(), parts::time(1_767_225_600_000))]
        ))
        (parts::table(look, look.say("Example", "示例"), &columns, (1_u64..=3).map(|number| vec![
            html! { (look.say("Row", "行")) " " (number) },
            html! { (parts::number(number * 1000)) },
        ])))
        h2 { (look.say("Forms", "表单")) }
        form .panel {
            label .field {
                (look.say("Name", "名称")) input name="name";
                small { (look.say("A remark about the field.", "字段说明。")) }
            }
            button type="button" { (look.say("Submit", "执行")) } " "
            button .quiet type="button" { (look.say("Other action", "其他操作")) } " "
            button .danger type="button" { (look.say("Withdraw", "撤回")) }
        }
    })
}
