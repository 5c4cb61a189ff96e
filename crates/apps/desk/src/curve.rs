//! Risk and loss for several values of k. Each point is a full run on all files.

use std::sync::{
    Arc,
    atomic::{AtomicU64, Ordering},
};

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_web::Look;

use crate::{
    Desk, Visitor,
    failure::{self, FailurePage},
    figures::Totals,
    form,
    job::{Job, PAGE_TIMEOUT},
    outcome,
    parts::{self, Tone, mark},
    reloading,
    run::{Run, Setup},
    steps,
    tools::Failed,
    work::Work,
};

pub(super) fn routes() -> Router<Desk> {
    Router::new().route("/data/{id}/curve", get(show))
}

/// The values that are tried, besides that of the plan.
const TRIED: [u32; 5] = [3, 5, 10, 20, 50];

/// The result of the plan with one value of k.
pub(crate) struct Point {
    k: u32,
    outcome: Result<Summary, Failed>,
}

struct Summary {
    totals: Totals,
    lost_columns: usize,
}

impl Point {
    fn totals(&self) -> Option<Totals> {
        Some(self.outcome.as_ref().ok()?.totals)
    }

    fn risk(&self) -> Option<f64> {
        let totals = self.totals()?;
        totals.lower_risk.or(totals.risk)
    }

    fn loss(&self) -> Option<f64> {
        Some(1.0 - self.totals()?.information?)
    }
}

async fn show(visitor: Visitor, Path(id): Path<u64>) -> Result<Response, FailurePage> {
    let (look, work) = (&visitor.look, visitor.work(id)?);
    let Some(run) = visitor.run(&work).await? else { return Ok(work.redirect("/purpose")) };
    let mut values: Vec<u32> = TRIED.into_iter().chain(run.plan.group()).collect();
    values.sort_unstable();
    values.dedup();
    let runs = values.len() as u64;
    let job = run.curve.get_or_start(|| {
        let done = Arc::<AtomicU64>::default();
        Job::tracked(Arc::clone(&done), measure(run.trial(&work), values, done))
    });
    let title = look.say("Risk and loss for each k", "不同 k 值下的风险与损失");
    let Some(points) = job.outcome(PAGE_TIMEOUT).await else {
        let bar = parts::progress(look, job.seconds(), job.share(runs));
        return Ok(reloading(&visitor, title, &bar, &work.url("/stop")));
    };
    let points = points.map_err(|failed| visitor.failure(failed, Some(&work)))?;
    Ok(visitor.page(title).body(html! {
        (steps(look, &work, "/plan"))
        h1 { (title) }
        p .lead { (look.say(
            "A higher k hides each patient among more others, and costs detail. Each point is a \
             full run of your plan.",
            "k 越大，每名患者混在越多的人当中，数据也越粗。每个点都是按当前方案完整运行的结果。"
        )) }
        @if let Some(totals) = points.iter().find_map(Point::totals) {
            @if let Some(knowledge) = totals.knowledge {
                p { (look.say("Risk: patients ", "风险：")) (outcome::assumption(look, knowledge)) }
            }
            @if totals.lower_risk.is_some() {
                p .notice { (look.say(
                    "A draft's risk is a range. The chart shows its lower end.",
                    "草稿的风险是一个区间，图中为其下限。"
                )) }
            }
        }
        div .charts {
            (chart(look.say("Re-identification risk", "重标识风险"), &points, Point::risk))
            (chart(look.say("Largest loss in a column", "单列最大信息损失"), &points, Point::loss))
        }
        (table(look, &work, &run, &points))
        p .next {
            a .button href=(work.url("/plan")) { (look.say("Back to the plan", "返回方案")) }
        }
    }))
}

async fn measure(
    setup: Setup,
    values: Vec<u32>,
    done: Arc<AtomicU64>,
) -> Result<Vec<Point>, Failed> {
    let mut points = Vec::new();
    for k in values {
        // The same steps as choosing this k on the plan's page.
        let mut draft = (*setup.draft).clone();
        draft.k = Some(k);
        let plan = draft.plan()?.ok_or_else(Failed::stopped)?;
        let trial = Run::start(Setup { plan, ..setup.clone() })?;
        let outcome = trial.job.finished().await.map(|output| Summary {
            totals: output.figures.totals(),
            lost_columns: output.figures.lost_columns.values().map(Vec::len).sum(),
        });
        points.push(Point { k, outcome });
        done.fetch_add(1, Ordering::Relaxed);
    }
    Ok(points)
}

fn percent(share: Option<f64>) -> String {
    share.map_or_else(
        || "–".to_owned(),
        |share| format!("{} %", medveil_report::percentage(share, 1)),
    )
}

/// A line from zero to the highest value. The table below has the same figures as text.
fn chart(title: &str, points: &[Point], value: fn(&Point) -> Option<f64>) -> Html {
    const FLOOR: f64 = 140.0;
    let top = points.iter().filter_map(value).fold(0.1, f64::max);
    let x = |at: usize| (400 * (2 * at + 1) / (2 * points.len())) as f64;
    let y = |share: f64| (FLOOR - 115.0 * share / top).round();
    let known = points.iter().enumerate().filter_map(|(at, point)| Some((x(at), value(point)?)));
    let known: Vec<(f64, f64)> = known.collect();
    let line: Vec<String> = known.iter().map(|(x, share)| format!("{x},{}", y(*share))).collect();
    html! { figure {
        figcaption { strong { (title) } }
        svg viewBox="0 0 400 164" role="img" aria-label=(title) {
            line .floor x1="0" x2="400" y1=(FLOOR) y2=(FLOOR) {}
            polyline .way points=(line.join(" ")) {}
            @for (x, share) in &known {
                circle .bar cx=(x) cy=(y(*share)) r="4" {}
                text x=(x) y=(y(*share) - 9.0) text-anchor="middle" { (percent(Some(*share))) }
            }
            @for (at, point) in points.iter().enumerate() {
                text .remark x=(x(at)) y="158" text-anchor="middle" { "k = " (point.k) }
            }
        }
    } }
}

fn table(look: &Look, work: &Work, run: &Run, points: &[Point]) -> Html {
    let heads = [
        ("k", true),
        (look.say("Re-identification risk", "重标识风险"), true),
        (look.say("Largest loss in a column", "单列最大信息损失"), true),
        (look.say("Columns mostly lost", "损失过半的列"), true),
        (look.say("Records released", "输出记录数"), true),
        (look.say("Choice", "选择"), false),
    ];
    let choice = |point: &Point| match &point.outcome {
        Err(failed) => mark(Tone::Bad, failure::title(look, failed)),
        Ok(_) if run.plan.group() == Some(point.k) => mark(Tone::Good, look.say("Chosen", "当前")),
        Ok(_) => html! { form method="post" action=(work.url("/plan")) {
            (form::revision(run.revision))
            button .quiet name="k" value=(point.k) { (look.say("Use k = ", "采用 k = ")) (point.k) }
        } },
    };
    let row = |point: &Point| {
        let count = |part: fn(&Summary) -> u64| {
            point.outcome.as_ref().map_or("–".to_owned(), |summary| parts::number(part(summary)))
        };
        let figures = [
            point.k.to_string(),
            point.totals().and_then(Totals::stated_risk).unwrap_or_else(|| percent(None)),
            percent(point.loss()),
            count(|summary| summary.lost_columns as u64),
            count(|summary| summary.totals.records_out),
        ];
        figures.iter().map(|figure| html! { (figure) }).chain([choice(point)]).collect()
    };
    parts::table(
        look,
        look.say("Results for each k", "各 k 值的结果"),
        &heads,
        points.iter().map(row),
    )
}
