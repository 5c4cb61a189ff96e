//! Shows what a run did to the whole release.

use maud::{Html, html};
use medveil_report::{Warning, html::verdict_panel, percentage};
use medveil_web::Look;
use medveil_words::Text;

use crate::{
    backend::REFUSED_REPORT,
    failure,
    figures::{Figures, Note, Totals},
    job::Outcome,
    parts::{self, Tone, mark},
    plan::effect::named_people,
    run::{Output, Run},
    study::exports,
    tools::Failed,
    withdrawals,
    work::Work,
};

/// The totals, or the progress or failure of the run.
pub(crate) fn status(
    look: &Look,
    work: &Work,
    run: &Run,
    outcome: Option<&Outcome<Output>>,
) -> Html {
    match outcome {
        Some(Ok(output)) => html! {
            @if output.figures.is_draft() {
                p { (mark(Tone::Waiting, look.say("Draft: not confirmed", "草稿：尚未确认"))) }
            }
            (totals(look, output.figures.totals(), run.previous))
        },
        Some(Err(failed)) => refusal(look, work, run, failed),
        None => html! {
            div .panel data-pending {
                (look.say("Updating the preview of all files…", "正在更新全部文件的预览…"))
                (parts::progress(look, run.job.seconds(), run.job.share(work.unpacked_bytes())))
                button .quiet formaction=(work.url("/stop")) formnovalidate {
                    (look.say("Stop", "停止"))
                }
            }
        },
    }
}

pub(crate) fn refusal(look: &Look, work: &Work, run: &Run, failed: &Failed) -> Html {
    if run.lookup().is_held() {
        return withdrawals::held_notice(look, work);
    }
    if failed.message.code() == exports::UNSTATED {
        return exports::notice(look, work);
    }
    let sheet = work.recent_sheet();
    let tables = sheet.iter().flat_map(|sheet| sheet.models());
    let mut columns = tables.flat_map(|it| it.columns.iter().map(|own| it.qualify(&own.name)));
    if let Some(column) = columns.find(|column| failed.is_about(column)) {
        return html! { div .notice role="alert" {
            p { strong { bdi { (column) } } (look.say(" stops the release.", " 未通过核查。")) }
            a .button href=(work.url("/columns")) { (look.say("Show the cell", "查看该单元格")) }
        } };
    }
    html! {
        div .notice role="alert" {
            strong { (failure::title(look, failed)) }
            (failure::explained(look, failed))
            p .links {
                @if failed.message.code() == withdrawals::HELD {
                    a href=(work.url("/withdrawals")) { (look.say("Withdrawals", "撤回清单")) }
                }
                @if !look.path.ends_with("/plan") {
                    a href=(work.url("/plan")) { (look.say("See the ways out", "查看解决办法")) }
                }
                a href=(work.url("/columns")) { (look.say("Change what leaves", "调整发布的内容")) }
                a href=(work.url("/purpose")) { (look.say("Change the purpose", "更换用途")) }
                @if run.path(REFUSED_REPORT).exists() {
                    a href=(work.url("/release/refused")) target="_blank" {
                        (look.say("Risk report", "风险报告"))
                    }
                }
            }
        }
    }
}

fn percent(share: f64) -> String {
    format!("{} %", percentage(share, 1))
}

pub(crate) fn totals(look: &Look, now: Totals, previous: Option<Totals>) -> Html {
    let figure = |name: &'static str, remark: &str, value: &dyn Fn(Totals) -> Option<String>| {
        let Some(shown) = value(now) else {
            return (name, "–".to_owned(), html! { (look.say("not measured", "未评估")) });
        };
        let before = previous.and_then(value).filter(|before| *before != shown);
        let remark = html! {
            (remark)
            @if let Some(before) = before { br; b { (look.say("was ", "调整前：")) (before) } }
        };
        (name, shown, remark)
    };
    let read = parts::number(now.records_in);
    let read = medveil_words::words!("the chosen tables have {read}", "所选各表共 {read} 条")
        .into_language(look.language);
    let limit = now.limit.map_or_else(|| look.say("none", "无").to_owned(), percent);
    let found = now.knowledge.map(|it| assumption(look, it)).unwrap_or_default();
    parts::figures([
        figure(
            look.say("Re-identification risk", "重标识风险"),
            &format!("{found}{}{limit}", look.say("; limit: ", "；上限：")),
            &Totals::stated_risk,
        ),
        figure(
            look.say("Smallest group", "最小等价类"),
            look.say("patients who look alike", "特征相同的患者人数"),
            &|it| it.smallest_class.map(parts::number),
        ),
        figure(look.say("Records released", "输出记录数"), &read, &|it| {
            Some(parts::number(it.records_out))
        }),
    ])
}

/// What a percentage of risk means. None is shown without this.
pub(crate) fn assumption(look: &Look, knowledge: Text) -> String {
    let Text { en, zh } = knowledge;
    look.say(&format!("found by someone who knows {en}"), &format!("知道{zh}即可找出的患者")).into()
}

/// What the steward must know before handing the release over.
pub(crate) fn findings(look: &Look, work: &Work, output: &Output) -> Html {
    let figures = &output.figures;
    let codes = [Warning::QUESTION, Warning::QUESTIONS_OPEN, Warning::UNCONFIRMED_WITHHELD];
    let mut notes = figures.review.values().flatten();
    let has_open_columns = figures.is_draft() || notes.any(|it| codes.contains(&it.code.as_str()));
    let (urgent, other) = warnings(look, figures);
    let images = output.images.len() as u64 + output.omitted_images;
    html! {
        (named_people(look, &figures.identifiers()))
        @if let Some(it) = &figures.conclusion { details #verdict .panel {
            summary { (look.text(&it.headline()).replace('`', "")) }
            (verdict_panel(it, look.language))
        } }
        @if has_open_columns {
            p {
                a .button href=(work.url("/columns")) {
                    (look.say("Confirm the open columns", "处理待确认的列"))
                }
                " " small { (look.say("Shows patient data", "将显示患者数据")) }
            }
        }
        (parts::notices(look.say("Warnings", "警告"), &urgent, 3))
        (parts::notices(look.say("Processing notes", "处理说明"), &other, 0))
        @if images > 0 || !output.removals.is_empty() {
            p {
                a .button.quiet href=(work.url("/review")) {
                    @if images > 0 { (look.say("Review images", "审核图像")) " (" (images) ")" }
                    @else { (look.say("Review removed text", "审核被删除的文本")) }
                }
                " " small { (look.say("Shows patient data", "将显示患者数据")) }
            }
        }
    }
}

/// The warnings of the page to sign, and the remaining notes.
fn warnings(look: &Look, figures: &Figures) -> (Vec<String>, Vec<String>) {
    let text = |note: &Note| failure::without_folders(note.text(look)).replace('`', "");
    let (mut urgent, mut other) =
        (Vec::from_iter(figures.checklist.iter().flatten().map(text)), Vec::new());
    for (file, notes) in figures.review.iter().chain(&figures.notes) {
        for note in notes.iter().filter(|note| !["note", "hidden"].contains(&note.code.as_str())) {
            let text = text(note);
            let line = match Warning::OF_THE_STUDY.contains(&note.code.as_str()) {
                true => text.clone(),
                false => format!("{file}{}{text}", look.say(": ", "：")),
            };
            if figures.checklist.is_none() && Warning::ATTENTION.contains(&note.code.as_str()) {
                urgent.push(line);
            } else if !urgent.iter().any(|warning| warning.ends_with(&text)) {
                other.push(line);
            }
        }
    }
    (urgent, other)
}
