//! Syndromic surveillance: reports from hospitals, and the recipient's combined view.

use std::{num::NonZeroUsize, ops::RangeInclusive};

use axum::{
    Extension,
    extract::{Request, State},
    http::Uri,
    response::Response,
};
use chrono::{DateTime, Local};
use medveil_ledger::role::Capacity;
use medveil_node::custody::surveillance::{SurveillanceError, Totals};
use medveil_protocol::{
    build,
    surveillance::{
        AcceptedReport, DEFAULT_DAYS, MAX_DAYS, OutbreakSignal, ReportingHospital,
        SurveillanceView, SyndromeReport, SyndromeSeries,
    },
};
use medveil_syndromes::{
    counts::{Cell, Counts},
    visit::Hour,
    watch::{Extent, Found, Watch, iso},
};

use crate::{
    access::{own_staff::OwnStaff, visitor::Reader},
    app::App,
    custody::{UnsignedAnswer, not_allowed, respond},
    problem::Problem,
    query::{Params, bad},
    reply,
};

/// Accepts a report from the node's own hospital, and answers once it is anchored.
pub(crate) async fn post(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    let staff = OwnStaff::<SyndromeReport>::read(&app, request, MAX_BODY).await?;
    let behind = staff.custody.accept_counts(staff.body).await?;
    Ok(reply::json(&build!(AcceptedReport { behind })))
}

/// Hands this hospital's reports to a recipient's node.
pub(crate) async fn for_member(State(app): State<App>, request: Request) -> Response {
    respond(&app, request, |custody, caller, body| async move {
        if caller.capacity != Capacity::Custodian {
            return Err(not_allowed(caller));
        }
        let wanted = serde_json::from_slice(&body).map_err(|_| Problem::of("request.malformed"))?;
        Ok(UnsignedAnswer::bytes(custody.sealed_counts(caller, wanted).await?))
    })
    .await
}

/// Returns the combined counts to the staff of the node's own organisation.
pub(crate) async fn get(
    State(app): State<App>,
    uri: Uri,
    reader: Option<Extension<Reader>>,
) -> Result<Response, Problem> {
    const EXPECTED: &str = "a number of days from 1 to 2200";
    let days = Params::read(&uri, &["days"])?.parse("days", EXPECTED)?.unwrap_or(DEFAULT_DAYS);
    if !(1..=MAX_DAYS).contains(&days) {
        return Err(bad("days", EXPECTED));
    }
    let Some(custody) = app.custody() else { return Ok(reply::json(&SurveillanceView::default())) };

    // An open node trusts every visitor, so a session is always required.
    let Extension(Reader(session)) = reader.ok_or_else(|| Problem::of("access.sign_in"))?;
    if session.organisation != custody.organisation() {
        return Err(Problem::of("surveillance.other_node"));
    }

    // No report is newer than the last block, and this machine's clock may be wrong.
    let (tip, _) = app.node().engine().get(Vec::new()).await?;
    let time = DateTime::from_timestamp_millis(tip.time.cast_signed()).unwrap_or_default();
    let today = Hour::of(time.with_timezone(&Local).naive_local()).day();
    let shown = today + 1 - i32::from(days)..=today;

    let _turn = app.limits().query().await?;
    let read = shown.start() - BASELINE_DAYS..=today;
    let (hospitals, totals) = custody.combined_counts(session.account, read).await?;
    let view = tokio::task::spawn_blocking(move || view(hospitals, totals, shown)).await;
    Ok(reply::json(&view.map_err(|_| Problem::of("node.not_ready"))??))
}

fn view(
    hospitals: Vec<ReportingHospital>,
    totals: Totals,
    shown: RangeInclusive<i32>,
) -> Result<SurveillanceView, Problem> {
    let mut counts = with_all_districts(totals);
    counts.until = Some(*shown.end());
    let dates: Vec<_> = shown.clone().map(iso).collect();
    if counts.cells().count() * dates.len() > MAX_VIEW_COUNTS {
        return Err(bad("days", "fewer days, since there are so many districts"));
    }

    let mut series = Vec::new();
    for (cell, days) in counts.cells() {
        let cases = shown.clone().map(|day| days.get(&day).map_or(0, |cases| *cases as u64));
        let (district, syndrome) = names(cell);
        series.push(build!(SyndromeSeries { district, syndrome, cases: cases.collect() }));
    }

    let watch = Watch::new(&counts, &[], Extent { weeks: 1, threads: NonZeroUsize::MIN });
    let recent = watch.signals(7);
    let signals = Found::of(&recent).iter().map(signal).collect();
    Ok(build!(SurveillanceView { dates, hospitals, series, signals }))
}

/// Adds each syndrome's sum under the empty district. Negative totals become 0 only afterwards, so
/// that the noise of many hospitals and districts cancels out.
fn with_all_districts(totals: Totals) -> Counts {
    let mut sums = Totals::new();
    for ((syndrome, _, day), cases) in &totals {
        *sums.entry((syndrome.clone(), String::new(), *day)).or_default() += cases;
    }
    let mut counts = Counts::default();
    for ((syndrome, district, day), cases) in sums.into_iter().chain(totals) {
        counts.add(Cell { district, syndrome }, day, cases.max(0) as f64);
    }
    counts
}

fn signal(found: &Found<'_>) -> OutbreakSignal {
    let (district, syndrome) = names(found.cell);
    build!(OutbreakSignal {
        district,
        syndrome,
        methods: found.methods.iter().map(|method| method.name().to_owned()).collect(),
        date: found.newest.date.clone(),
        cases: found.newest.count as u64,
        limit: found.newest.upper
    })
}

fn names(cell: &Cell) -> (Option<String>, String) {
    ((!cell.district.is_empty()).then(|| cell.district.clone()), cell.syndrome.clone())
}

impl From<SurveillanceError> for Problem {
    fn from(error: SurveillanceError) -> Self {
        let code = match error {
            SurveillanceError::NotAllowed(_) => "surveillance.not_allowed",
            SurveillanceError::Invalid => "request.malformed",
            SurveillanceError::NotReady | SurveillanceError::Read(_) => "node.not_ready",
            _ => {
                tracing::error!(%error, "syndrome counts cannot be read or stored");
                return Problem::of("surveillance.failed");
            }
        };
        Problem::of(code).detail(error.to_string())
    }
}

const MAX_BODY: usize = 2 << 20;
const MAX_VIEW_COUNTS: usize = 5_000_000;
/// EARS C3 looks back eleven days from each of the last seven.
const BASELINE_DAYS: i32 = 18;
