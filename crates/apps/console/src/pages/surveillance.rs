//! The health office's page: outbreak signals, the combined trend, and silent hospitals.

use axum::{Router, response::Response, routing::get};
use maud::{Html, html};
use medveil_protocol::surveillance::{
    ReportingHospital, ReportingStatus, SurveillanceView, SyndromeSeries,
};
use medveil_syndromes::syndrome::Syndrome;

use crate::{
    Console,
    parts::{self, Tone},
    visit::{Fault, Look, Visit},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/surveillance", get(page))
}

async fn page(visit: Visit) -> Result<Response, Fault> {
    let view = visit.allowed::<SurveillanceView>("surveillance").await?;
    let title = visit.say("Syndromic surveillance", "症候群监测");
    Ok(visit.page(title).script("research.js").body(html! {
        h1 { (title) }
        div #surveillance data-poll[view.is_some()] {
            @match &view {
                None => p .empty { (visit.say(
                    "To see the counts, sign in at your own organisation's node.",
                    "请登录本机构的节点查看计数。"
                )) },
                Some(view) if view.hospitals.is_empty() => p .empty { (visit.say(
                    "No surveillance contract names your organisation as a recipient.",
                    "尚无以本机构为接收方的监测合同。"
                )) },
                Some(view) => (sections(&visit, view)),
            }
        }
    }))
}

fn sections(look: &Look, view: &SurveillanceView) -> Html {
    html! {
        @if view.hospitals.iter().any(|row| row.status != ReportingStatus::Reporting) {
            p .notice { (look.say(
                "Not every hospital is reporting. Counts may be too low, and signals missing.",
                "部分医院未正常上报，计数可能偏低，信号可能遗漏。"
            )) }
        }
        (signals(look, view))
        (hospitals(look, &view.hospitals))
        h2 { (look.say("Daily cases in all hospitals", "各医院每日病例合计")) }
        p .note { (look.say(
            "To protect patients, cases arrive in groups or with noise. Today is incomplete.",
            "为保护患者，病例分组或加噪上报。当日数据尚不完整。"
        )) }
        div .charts.wider {
            @for series in view.series.iter().filter(|series| series.district.is_none()) {
                (chart(look, &view.dates, series))
            }
        }
        (last_week(look, view))
    }
}

fn signals(look: &Look, view: &SurveillanceView) -> Html {
    let title = look.say("Signals of the last seven days", "最近七天的信号");
    let columns = [
        (look.say("Syndrome", "症候群"), false),
        (look.say("District", "地区"), false),
        (look.say("Day", "日期"), false),
        (look.say("Cases", "病例数"), true),
        (look.say("Limit", "上限"), true),
        (look.say("Methods", "方法"), false),
    ];
    let rows = view.signals.iter().map(|signal| {
        vec![
            syndrome(look, &signal.syndrome),
            district(look, signal.district.as_deref()),
            html! { (signal.date) },
            html! { (signal.cases) },
            html! { (format!("{:.1}", signal.limit)) },
            html! { (signal.methods.join(", ")) },
        ]
    });
    html! {
        h2 { (title) }
        @if view.signals.is_empty() {
            p .empty { (look.say(
                "No signals. Detection needs at least eight days of counts.",
                "没有信号。至少积累八天的计数才能探测。"
            )) }
        } @else {
            (parts::table(look, title, &columns, rows))
        }
    }
}

fn hospitals(look: &Look, hospitals: &[ReportingHospital]) -> Html {
    let title = look.say("Hospitals", "上报医院");
    let columns = [
        (look.say("Hospital", "医院"), false),
        (look.say("Status", "状态"), false),
        (look.say("Last report on the ledger", "最近上链的报告"), false),
        (look.say("Contract", "合同"), false),
    ];
    let rows = hospitals.iter().map(|row| {
        let tone = match row.status {
            ReportingStatus::Reporting => Tone::Good,
            ReportingStatus::CatchingUp => Tone::Waiting,
            _ => Tone::Bad,
        };
        let label = row.status.label();
        let report = html! {
            (parts::time(row.last_report.as_ref().and_then(|anchor| anchor.time_ms)))
            @if row.noise { " · " (look.say("with noise", "已加噪")) }
        };
        vec![
            parts::link("organisation", &row.hospital),
            parts::mark(tone, look.text(&label)),
            report,
            parts::link("contract", &row.contract),
        ]
    });
    html! { h2 { (title) } (parts::table(look, title, &columns, rows)) }
}

fn last_week(look: &Look, view: &SurveillanceView) -> Html {
    let title = look.say("The last seven days by district", "最近七天各地区病例数");
    let first = view.dates.len().saturating_sub(7);
    let mut columns =
        vec![(look.say("Syndrome", "症候群"), false), (look.say("District", "地区"), false)];
    columns.extend(view.dates.iter().skip(first).map(|date| (date.as_str(), true)));
    let rows = view.series.iter().map(|series| {
        let names = [syndrome(look, &series.syndrome), district(look, series.district.as_deref())];
        let cases = series.cases.iter().skip(first).map(|cases| html! { (cases) });
        names.into_iter().chain(cases).collect()
    });
    html! { h2 { (title) } (parts::table(look, title, &columns, rows)) }
}

fn chart(look: &Look, dates: &[String], series: &SyndromeSeries) -> Html {
    const HEIGHT: u64 = 72;
    const STEP: usize = 11;
    let peak = series.cases.iter().copied().max().unwrap_or_default();
    let figures: Vec<_> = series.cases.iter().map(u64::to_string).collect();
    let width = dates.len() * STEP;
    html! {
        figure {
            figcaption {
                (syndrome(look, &series.syndrome)) small { (look.say("peak ", "峰值 ")) (peak) }
            }
            svg viewBox={ "0 0 " (width) " " (HEIGHT + 18) } role="img"
                aria-label=(figures.join(", ")) {
                @for (at, (date, cases)) in dates.iter().zip(&series.cases).enumerate() {
                    @let height = (cases * HEIGHT).div_ceil(peak.max(1));
                    rect .bar x=(at * STEP) y=(HEIGHT - height) width=(STEP - 2) height=(height) {
                        title { (date) ": " (cases) }
                    }
                }
                line .floor x1="0" x2=(width) y1=(HEIGHT) y2=(HEIGHT) {}
                text .remark x="0" y=(HEIGHT + 15) { (parts::text(dates.first())) }
                text .remark x=(width) y=(HEIGHT + 15) text-anchor="end" {
                    (parts::text(dates.last()))
                }
            }
        }
    }
}

fn syndrome(look: &Look, name: &str) -> Html {
    html! { bdi { (Syndrome::named(name).map_or(name, |known| look.text(&known.title))) } }
}

fn district(look: &Look, name: Option<&str>) -> Html {
    html! { bdi { (name.unwrap_or_else(|| look.say("All districts", "全部地区"))) } }
}
