//! The sections of the page.

use std::collections::BTreeSet;

use maud::{Html, html};
use medveil_report::html::{name, say};
use medveil_words::{Text, counted};

use super::Live;
use super::chart::{chart, figure};
use crate::noise::Noise;
use crate::sender::Trouble;
use crate::syndrome::{DEFINITIONS, Syndrome};
use crate::watch::{Found, Line, Method, Series, Watch, iso};

/// The days for which signals are listed.
pub(super) const RECENT: i32 = 7;

/// The most districts and charts of a page. The files beside it have all.
const DISTRICTS: usize = 200;
const CHARTS: usize = 16;

/// The headline: a summary of the signals of the last seven days.
pub(super) fn verdict(found: &[Found<'_>]) -> Html {
    let districts = |strong: bool| {
        let of = found.iter().filter(|found| !strong || found.is_strong());
        of.map(|found| found.cell.district.as_str()).collect::<BTreeSet<&str>>().len()
    };
    let counted = |count: usize| counted(count, "district", "districts");
    match (districts(true), districts(false)) {
        (_, 0) => say("No signals in the last seven days", "最近七天没有信号"),
        (0, all) => say(
            &format!("Single signals in the last seven days, in {}", counted(all)),
            &format!("最近七天 {all} 个地区有个别信号"),
        ),
        (strong, _) => say(
            &format!("Several methods give signals in {}", counted(strong)),
            &format!("最近七天 {strong} 个地区有多种方法同时给出信号"),
        ),
    }
}

pub(super) fn period(watch: &Watch, live: Option<&Live>) -> Html {
    let (first, last) = (iso(watch.period.0), iso(watch.period.1));
    html! {
        @if watch.series.is_empty() { (say("No counts yet.", "尚无计数。")) } @else {
            (say(
                &format!("Counts from {first} to {last}."),
                &format!("计数期间：{first} 至 {last}。")
            ))
        }
        @if let Some(live) = live {
            " " (say(&format!("As of {}.", live.at), &format!("更新于 {}。", live.at)))
        }
    }
}

/// How far counts with noise can be trusted.
pub(super) fn noise(noise: &Noise) -> Html {
    let (epsilon, hours) = (noise.epsilon().to_f64(), noise.hours());
    let deviation = noise.deviation_of_day();
    say(
        &format!(
            "Counts are reported every {hours} h, with noise (epsilon {epsilon} per patient and \
             day). The noise in a day's count has a standard deviation of {deviation:.1}, so \
             cases can appear where there were none."
        ),
        &format!(
            "计数每 {hours} 小时公布一次，含噪声（每名患者每天 epsilon 为 {epsilon}）。\
             每日计数中噪声的标准差为 {deviation:.1}，因此没有病例的地区也可能显示病例。"
        ),
    )
}

/// The name of a syndrome: that of its definition, or what the table says.
pub(super) fn syndrome(text: &str) -> Html {
    match Syndrome::named(&medveil_deid_core::cell::meaning(text)) {
        Some(definition) => say(definition.title.en, definition.title.zh),
        None if text.is_empty() => say("All cases", "全部病例"),
        None => name(text),
    }
}

fn district(text: &str) -> Html {
    match text {
        "" => say("All districts", "全部地区"),
        crate::visit::UNKNOWN => say("Unknown", "不详"),
        text => name(text),
    }
}

/// The cases of the last seven days and of the seven before.
pub(super) fn weeks(series: &Series) -> (f64, f64) {
    let line = if series.days.counts.is_empty() { &series.weeks } else { &series.days };
    let length = (7 / line.step) as usize;
    let mut parts = line.counts.rchunks(length).map(|days| days.iter().sum::<f64>());
    (parts.next().unwrap_or(0.0), parts.next().unwrap_or(0.0))
}

/// All districts with their cases, and where there are signals.
pub(super) fn districts(watch: &Watch, found: &[Found<'_>]) -> Html {
    let syndromes: BTreeSet<&str> =
        watch.series.iter().map(|series| series.cell.syndrome.as_str()).collect();
    let all: BTreeSet<&str> =
        watch.series.iter().map(|series| series.cell.district.as_str()).collect();
    let of_series = |series: &Series| found.iter().find(|found| *found.cell == series.cell);
    // 0: no signal; 1: some; 2: several methods agree.
    let strength = |series: &Series| {
        of_series(series).map_or(0, |found| if found.is_strong() { 2 } else { 1 })
    };
    let mut rows: Vec<(u8, f64, &str)> = all
        .into_iter()
        .map(|district| {
            let of = || watch.series.iter().filter(move |it| it.cell.district == district);
            (of().map(strength).max().unwrap_or(0), of().map(|it| weeks(it).0).sum(), district)
        })
        .collect();
    // Districts with signals stand first, then those with most cases.
    rows.sort_by(|a, b| b.0.cmp(&a.0).then(b.1.total_cmp(&a.1)).then(a.2.cmp(b.2)));
    let left_out = rows.len().saturating_sub(DISTRICTS);
    html! { @if !rows.is_empty() {
        h2 { (say("Districts", "各地区")) }
        div .scroll { table {
            caption { (say(
                "Cases of the last seven days, and of the seven before. ▲ marks a signal, colour \
                 signals by several methods.",
                "最近七天的病例数，以及此前七天的病例数。▲ 表示有信号，\
                 着色表示多种方法同时给出信号。",
            )) }
            thead { tr {
                th scope="col" { (say("District", "地区")) }
                @for text in &syndromes { th .n scope="col" { (syndrome(text)) } }
            } }
            tbody { @for (_, _, of) in rows.iter().take(DISTRICTS) { tr {
                th scope="row" { (district(of)) }
                @for text in &syndromes {
                    @match watch.series.iter().find(
                        |it| it.cell.district == *of && it.cell.syndrome == *text
                    ) {
                        Some(series) => {
                            @let ((now, before), hits) = (weeks(series), strength(series));
                            td .n .signal[hits > 1] {
                                @if hits > 0 { "▲ " }
                                (figure(now)) " " small { "/ " (figure(before)) }
                            }
                        }
                        None => td .n { "–" },
                    }
                }
            } } }
        } }
        @if left_out > 0 { p .note { (say(
            &format!("{left_out} more districts are in the files beside this page."),
            &format!("另有 {left_out} 个地区见本页旁的文件。"),
        )) } }
    } }
}

pub(super) fn signals(found: &[Found<'_>]) -> Html {
    html! { @if !found.is_empty() {
        h2 { (say("Signals", "信号")) }
        div .scroll { table {
            caption { (say(
                "A signal is a reason to look, not an outbreak. The figures are those of the \
                 newest one.",
                "信号提示需要核查，并不等于暴发。数字为最近一次信号的数字。",
            )) }
            thead { tr {
                th scope="col" { (say("District", "地区")) }
                th scope="col" { (say("Syndrome", "症候群")) }
                th scope="col" { (say("Methods", "方法")) }
                th scope="col" { (say("Newest", "最近")) }
                th .n scope="col" { (say("Cases", "病例数")) }
                th .n scope="col" { (say("Expected", "预期")) }
                th .n scope="col" { (say("Limit", "上限")) }
            } }
            tbody { @for found in found.iter().take(DISTRICTS) { tr {
                @let newest = found.newest;
                th scope="row" { (district(&found.cell.district)) }
                td { (syndrome(&found.cell.syndrome)) }
                td { (found.methods()) }
                td { (newest.date) @if newest.days == 7 { " " (say("(week)", "（周）")) } }
                td .n { (figure(newest.count)) }
                td .n { (format!("{:.1}", newest.expected)) }
                td .n { (format!("{:.1}", newest.upper)) }
            } } }
        } }
    } }
}

/// Charts of the series that matter most: with signals, then with most cases.
pub(super) fn series(watch: &Watch, found: &[Found<'_>]) -> Html {
    let mut order: Vec<(usize, f64, &Series)> = watch
        .series
        .iter()
        .map(|series| {
            let own = found.iter().find(|found| *found.cell == series.cell);
            (own.map_or(0, |found| found.methods.len()), weeks(series).0, series)
        })
        .collect();
    order.sort_by(|a, b| b.0.cmp(&a.0).then(b.1.total_cmp(&a.1)));
    let has = |line: &Line, method| line.of(method).is_some();
    html! { @if !order.is_empty() {
        h2 { (say("Trends", "趋势")) }
        p .note { (say(
            "Bars are cases. The line is the alarm threshold: EARS C2 for days, \
             Farrington-Noufaily for weeks.",
            "柱为病例数。折线为不构成信号的最高计数：按日用 EARS C2，按周用 Farrington-Noufaily。",
        )) }
        div .charts { @for (at, (_, _, series)) in order.iter().take(CHARTS).enumerate() {
            @let title = html! {
                (district(&series.cell.district)) " · " (syndrome(&series.cell.syndrome))
            };
            @if !series.days.counts.is_empty() {
                figure { h3 id=(format!("days-{at}-title")) { (title) }
                    (chart(&series.days, Method::C2, 60, &format!("days-{at}"))) }
            }
            @if has(&series.weeks, Method::Noufaily) || series.days.counts.is_empty() {
                @let method = if has(&series.weeks, Method::Noufaily) {
                    Method::Noufaily
                } else {
                    Method::C2
                };
                figure {
                    h3 id=(format!("weeks-{at}-title")) { (title) " · " (say("weeks", "按周")) }
                    (chart(&series.weeks, method, 104, &format!("weeks-{at}"))) }
            }
        } }
    } }
}

/// The section on how the methods would have done on known outbreaks.
pub(super) fn records(watch: &Watch) -> Html {
    html! { @if !watch.records.is_empty() {
        h2 { (say("Past outbreaks", "既往暴发")) }
        div .scroll { table {
            caption { (say(
                "What each method would have said, in the districts and syndromes with known \
                 outbreaks.",
                "在有已知暴发的地区和症候群中，各方法当时会给出的结果。",
            )) }
            thead { tr {
                th scope="col" { (say("Method", "方法")) }
                th .n scope="col" { (say("Outbreaks found", "发现的暴发")) }
                th .n scope="col" { (say("First signal after, on average", "首个信号平均滞后")) }
                th .n scope="col" { (say("False signals", "误报")) }
            } }
            tbody { @for (method, record) in &watch.records { tr {
                th scope="row" { (method.name()) }
                td .n { (record.found) " / " (record.outbreaks) }
                td .n { @match record.found {
                    0 => "–",
                    found => {
                        @let waited = format!("{:.1}", record.waited as f64 / found as f64);
                        (say(
                            &format!("{waited} {}", unit(*method, watch).en),
                            &format!("{waited} {}", unit(*method, watch).zh)
                        ))
                    }
                } }
                td .n { (record.false_signals) " / " (record.quiet) }
            } } }
        } }
    } }
}

/// The unit of time in which a method counts: days or weeks.
fn unit(method: Method, watch: &Watch) -> Text {
    let by_day = watch.series.iter().any(|series| series.days.of(method).is_some());
    if by_day { Text::new("days", "天") } else { Text::new("weeks", "周") }
}

/// The systems whose messages are counted. A silent one makes counts too low.
pub(super) fn senders(live: &Live) -> Html {
    html! { @if !live.senders.is_empty() {
        h2 { (say("Sources", "数据来源")) }
        div .scroll { table {
            thead { tr {
                th scope="col" { (say("System", "系统")) }
                th scope="col" { (say("Last message", "最近消息")) }
                th scope="col" { (say("State", "状态")) }
            } }
            tbody { @for sender in &live.senders { tr {
                th scope="row" { (name(&sender.name)) }
                td { (sender.last) }
                td {
                    @if sender.troubles.is_empty() { (say("sends", "正常")) }
                    @for (at, trouble) in sender.troubles.iter().enumerate() {
                        @if at > 0 { "; " }
                        span .wrong { (trouble_in_words(*trouble)) }
                    }
                }
            } } }
        } }
    } }
}

fn trouble_in_words(trouble: Trouble) -> Html {
    let words = trouble.words();
    say(words.en, words.zh)
}

pub(super) fn methods(live: Option<&Live>) -> Html {
    html! {
        h2 { (say("How to read this", "说明")) }
        @if let Some(live) = live.filter(|live| live.noise.is_none()) { p { (say(
            &format!("Patients are reported in groups of at least {}, each once per day and \
                      syndrome. A group is reported in the hour in which it becomes large \
                      enough, so small districts seem to have few cases, and then several at \
                      once.",
                     live.fewest),
            &format!("患者至少满 {} 人才一并计入，每名患者每种症候群每天只计一次。\
                      人数凑足时计入当时的小时，因此小地区可能长时间无病例，随后一次出现数例。",
                     live.fewest),
        )) } }
        p { (say(
            "EARS compares a day with the seven days before: C1 with the last seven, C2 and C3 \
             with a gap of two days (Hutwagner et al., 2003). Farrington compares a week with the \
             same weeks of earlier years (Farrington et al., 1996; Noufaily et al., 2013). These \
             need three years.",
            "EARS 将某日与此前七天比较：C1 用最近七天，C2 和 C3 间隔两天（Hutwagner 等，2003）。\
             Farrington 将某周与往年同期比较（Farrington 等，1996；Noufaily 等，2013），\
             至少需要三年数据。",
        )) }
        details #syndromes {
            summary { (say("How syndromes are defined", "症候群的定义")) }
            div .scroll { table { tbody { @for definition in &DEFINITIONS { tr {
                th scope="row" { (say(definition.title.en, definition.title.zh)) }
                td { (name(definition.source)) }
            } } } } }
        }
    }
}
