//! Shows what a run did: to the whole release, and to each column.

use maud::{Markup, html};
use medveil_deid_core::receipt::FileReceipt;
use medveil_report::{IDENTIFIERS_REMOVED, LocalRecoding, Warning, html::verdict_panel};
use medveil_web::Look;
use medveil_words::Text;

use crate::{
    backend::REFUSED_REPORT,
    failure,
    figures::{ColumnUtility, Figures, Note, Totals},
    job::Outcome,
    parts::{self, Tone, mark},
    plan::effect::{meter, named_people, treatment_name},
    run::{Output, Run},
    tools::Failed,
    work::Work,
};

/// The totals, or the progress or failure of the run.
pub(crate) fn status(
    look: &Look,
    work: &Work,
    run: &Run,
    outcome: Option<&Outcome<Output>>,
) -> Markup {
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

pub(crate) fn refusal(look: &Look, work: &Work, run: &Run, failed: &Failed) -> Markup {
    html! {
        div .notice role="alert" {
            strong { (failure::title(look, failed)) }
            (failure::explained(look, failed))
            p .links {
                a href=(work.url("/columns")) { (look.say("Check the columns", "核对各列")) }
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

pub(crate) fn totals(look: &Look, now: Totals, previous: Option<Totals>) -> Markup {
    let percent = |share: f64| format!("{:.1} %", share * 100.0);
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
    let read = format!("{}{}", look.say("of ", "原始记录数："), parts::number(now.records_in));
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
        figure(
            look.say("Information retained", "信息保留率"),
            look.say("in the column that loses most", "按损失最大的一列计"),
            &|it| it.information.map(percent),
        ),
    ])
}

/// What a percentage of risk means. None is shown without this.
pub(crate) fn assumption(look: &Look, knowledge: Text) -> String {
    let Text { en, zh } = knowledge;
    look.say(&format!("found by someone who knows {en}"), &format!("知道{zh}即可找出的患者")).into()
}

/// What the steward must know before handing the release over.
pub(crate) fn findings(look: &Look, work: &Work, output: &Output) -> Markup {
    let figures = &output.figures;
    let line = |file: &str, text: &str| format!("{file}{}{text}", look.say(": ", "："));
    let lost = figures.lost_columns.iter();
    let lost = lost.flat_map(|(file, columns)| columns.iter().map(move |name| line(file, name)));
    let (mut urgent, mut other) = (Vec::new(), Vec::new());
    let mut has_open_columns = figures.is_draft();
    let empty = figures.files.iter().filter(|file| file.input.records == 0);
    let empty: Vec<&String> = empty.map(|file| &file.path).collect();
    for (file, notes) in figures.review.iter().chain(&figures.notes) {
        let repeats = ["note", "hidden", "join-checked", Warning::LOOSE_KEY, Warning::COLUMNS_LOST];
        // The sheet shows these beside their columns.
        let doubts = [Warning::QUESTION, Warning::QUESTIONS_OPEN];
        for note in notes {
            let code = note.code.as_str();
            has_open_columns |= doubts.contains(&code) || code == Warning::UNCONFIRMED_WITHHELD;
            if repeats.contains(&code) || doubts.contains(&code) {
                continue;
            }
            let is_urgent =
                is_urgent(note) && !empty.contains(&file) || figures.skipped.contains(file);
            let list = if is_urgent { &mut urgent } else { &mut other };
            list.push(line(file, &failure::without_folders(note.text(look))));
        }
    }
    let variables = figures.conclusion.iter().flat_map(medveil_report::Conclusion::variable_lines);
    let variables =
        Vec::from_iter(variables.map(|line| line.in_language(look.language).to_owned()));
    let images = output.images.len() as u64 + output.omitted_images;
    html! {
        (named_people(look, &figures.identifiers()))
        @if let Some(it) = &figures.conclusion { (verdict_panel(it, look.language)) }
        @if has_open_columns {
            p {
                a .button href=(work.url("/columns")) {
                    (look.say("Confirm the open columns", "处理待确认的列"))
                }
                " " small { (look.say("Shows patient data", "将显示患者数据")) }
            }
        }
        (parts::notices(
            look.say("Columns that lose most of their information", "丢失大部分信息的列"),
            &lost.collect::<Vec<_>>(), 3
        ))
        (parts::notices(medveil_report::VARIABLES_TITLE.in_language(look.language), &variables, 8))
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

fn is_urgent(note: &Note) -> bool {
    const OTHERS: &[&str] = &[
        IDENTIFIERS_REMOVED,
        Warning::UNCONFIRMED_WITHHELD,
        Warning::INCOMPLETE_STUDY,
        Warning::STUDY_DIFFERS,
        Warning::STUDY_RECORD,
        "identifiers-inside",
        "identities-merged",
        "noise-alone",
        "pixels-uninspected",
        "records-for-persons",
        "withheld",
    ];
    Warning::ATTENTION.iter().chain(OTHERS).any(|code| *code == note.code)
}

/// The reasons for which local recoding empties a column.
const REMOVED: [&str; 3] = ["dates-removed", "left-out", "unlinked"];

/// What happened to the column at this position. Of several files, the worst one is shown.
pub(crate) fn column(look: &Look, figures: &Figures, files: &[&FileReceipt], at: usize) -> Markup {
    let measured = files.iter().filter_map(|file| {
        Some((*file, figures.utility.get(&file.path)?.columns.get(at)?, file.rules.get(at)?.counts))
    });
    let share = |column: &ColumnUtility| column.entropy_kept.unwrap_or(1.0);
    let Some((file, column, counts)) = measured.min_by(|a, b| share(a.1).total_cmp(&share(b.1)))
    else {
        return html! { p .effect { (look.say("No values released", "无输出")) } };
    };
    let (name, search) = (&column.column, file.search.as_ref());
    let recoded = column.recoding(file);
    let treatment = match column.treatment.as_str() {
        _ if recoded.is_some_and(|it| REMOVED.contains(&&*it.hierarchy)) => "removed",
        _ if file.rules[at].action == "clean-text" => "cleaned",
        "kept" if recoded.is_some() => "generalised",
        "kept" if counts.changed + counts.removed + counts.invalid > 0 => "screened",
        other => other,
    };
    let recoding = search.and_then(LocalRecoding::new).and_then(|local| local.treatment(name));
    let is_lost = figures.lost_columns.get(&file.path).is_some_and(|lost| lost.contains(name));
    html! {
        p .effect {
            span { (treatment_name(look, treatment)) }
            @if !["removed", "cleaned"].contains(&treatment) {
                @if let Some(share) = column.retained(file) { (meter(look, share)) }
                @if is_lost { (mark(Tone::Bad, look.say("Mostly lost", "损失过半"))) }
            }
        }
        @if let Some(recoding) = recoding { small { (look.text(&recoding)) } }
    }
}
