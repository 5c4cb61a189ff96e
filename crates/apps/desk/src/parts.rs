//! Page components, and accessors for the JSON reports of commands.

use maud::{Html, html};
use medveil_web::Look;
pub(crate) use medveil_web::parts::*;
use serde_json::Value;

use crate::{job::Job, work::Work};

/// A progress bar with the elapsed time.
pub(crate) fn progress(look: &Look, seconds: u64, percent: Option<u64>) -> Html {
    html! {
        p .busy {
            progress max="100" value=[percent] aria-label=(look.say("Progress", "进度")) {}
            @if let Some(percent) = percent { " " (percent) " % ·" }
            " " (seconds) (look.say(" s", " 秒"))
        }
        p .note { (look.say(
            "You can close this tab. The work continues, and the start page leads back to it.",
            "关闭此页不会中断处理，之后可从首页返回。"
        )) }
    }
}

/// The progress of a job whose results the page fills in.
pub(crate) fn pending<T: Send + Sync + 'static>(look: &Look, work: &Work, job: &Job<T>) -> Html {
    html! { form #pending .toast method="post" action=(work.url("/stop")) data-pending {
        label {
            (look.say("Trying it on all rows ", "正在对全部记录试运行 "))
            progress max="100" value=[job.share(work.unpacked_bytes())] {}
        }
        span { (job.seconds()) (look.say(" s", " 秒")) }
        button .quiet { (look.say("Stop", "停止")) }
        noscript { a href="" { (look.say("Refresh", "刷新")) } }
    } }
}

/// A titled list, which is folded if it has more than `max_open` lines.
pub(crate) fn notices(title: &str, lines: &[String], max_open: usize) -> Html {
    const MAX_LINES: usize = 500;
    html! {
        @if !lines.is_empty() {
            details .notice[max_open > 0] .more[max_open == 0] open[lines.len() <= max_open] {
                summary { (title) @if lines.len() > max_open { " (" (lines.len()) ")" } }
                ul .notes.name {
                    @for line in lines.iter().take(MAX_LINES) { li { bdi { (line) } } }
                    @if lines.len() > MAX_LINES { li { "…" } }
                }
            }
        }
    }
}

pub(crate) fn patient_data_notice(look: &Look) -> Html {
    html! {
        p .notice { (look.say(
            "This page shows patient data. Make sure that no one else can see your screen.",
            "本页含患者数据，请勿让无关人员看到屏幕。"
        )) }
    }
}

/// Cuts a label of a chart to about `width` Latin letters, since SVG does not wrap text.
pub(crate) fn shortened(text: &str, width: usize) -> String {
    let mut used = 0;
    let fits = |letter: &char| {
        used += if letter.is_ascii() { 1 } else { 2 };
        used <= width
    };
    let start: String = text.chars().take_while(fits).collect();
    if start.len() < text.len() { start + "…" } else { start }
}

/// A text of a JSON value: a string without quotes, nothing for `null`.
pub(crate) fn text(value: &Value) -> String {
    match value {
        Value::Null => String::new(),
        Value::String(text) => text.clone(),
        other => other.to_string(),
    }
}

/// The items of a list or of an array.
pub(crate) fn items(value: &Value) -> &[Value] {
    value["items"].as_array().or_else(|| value.as_array()).map_or(&[], Vec::as_slice)
}

/// A number of a JSON value.
pub(crate) fn count(value: &Value) -> String {
    value.as_u64().map(number).unwrap_or_else(|| "–".to_owned())
}
