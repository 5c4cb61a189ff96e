//! `GET /api/v1/overview`: who sends what to whom, and the events behind each figure.

use std::{cmp::Reverse, collections::BTreeMap};

use axum::{extract::State, http::Uri, response::Response};
use chrono::{DateTime, Months, NaiveDate};
use medveil_ledger::{OrganisationId, ReleaseId};
use medveil_node::index::{ActivityCount, ActivityFilter};
use medveil_protocol::{
    Activity, CountRange, CountedEvent, DataFlow, Duty, DutyKind, MonthlyCounts, OverdueDeletion,
    Overview, build,
};

use crate::{
    app::App,
    event_queries,
    problem::Problem,
    query::{Params, bad},
    reply,
};

/// Returns the overview of the consortium, or of one member.
pub(crate) async fn get(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    let params = Params::read(&uri, &["organisation", "month"])?;
    let organisation = member(&params, "organisation")?;
    let Period { time_ms, months, chosen } = Period::read(&app, &params).await?;
    let [first, last] = [0, MONTHS - 1].map(|at| months[at].clone());
    let (counts, mut overdue, since_ms) = app
        .index(move |index| {
            let since = index.progress().borrow().since;
            let since_ms = if since > 1 { index.time_of(since)? } else { None };
            let counts = index.activity_counts([&first, &last], organisation)?;
            Ok((counts, index.overdue_deletions(time_ms, organisation)?, since_ms))
        })
        .await?;
    add_attested_by_nodes(&app, &mut overdue, time_ms, organisation).await?;
    let overdue_count = overdue.len() as u64;
    overdue.truncate(MAX_OVERDUE);
    Ok(reply::json(&build!(Overview {
        time_ms,
        since_ms,
        series: series(&counts, &months),
        flows: flows(&counts, chosen.as_deref()),
        months,
        overdue_count,
        overdue
    })))
}

/// Adds the overdue destructions that the index takes for done, because a recipient's node has
/// attested them under earlier rules.
async fn add_attested_by_nodes(
    app: &App,
    overdue: &mut Vec<OverdueDeletion>,
    time_ms: u64,
    member: Option<OrganisationId>,
) -> Result<(), Problem> {
    let duties = app.node().duties(None, |open| open.duty.kind == DutyKind::Destruction).await;
    for open in duties.map_err(|_| Problem::of("node.not_ready"))? {
        let Duty { object: release, organisation: recipient, requested_by, due_ms, .. } = open.duty;
        let Some((sender, due_ms)) = requested_by.zip(due_ms) else { continue };
        if due_ms < time_ms
            && member.is_none_or(|member| member == sender || member == recipient)
            && overdue.iter().all(|late| late.release != release)
        {
            overdue.push(build!(OverdueDeletion {
                release,
                sender,
                recipient,
                due_ms,
                whole: true
            }));
        }
    }
    overdue.sort_by_key(|late| late.due_ms);
    Ok(())
}

/// Lists the events that one figure of the overview counts.
pub(crate) async fn events(State(app): State<App>, uri: Uri) -> Result<Response, Problem> {
    let names = ["activity", "organisation", "sender", "recipient", "month", "limit", "cursor"];
    let params = Params::read(&uri, &names)?;
    let activity = params.get("activity").map_or(Some(Activity::Release), Activity::from_name);
    let Period { months, chosen, .. } = Period::read(&app, &params).await?;
    let filter = ActivityFilter {
        activity: activity.ok_or_else(|| bad("activity", &activities().join(", ")))?,
        months: [0, MONTHS - 1].map(|at| chosen.as_ref().unwrap_or(&months[at]).clone()),
        organisation: member(&params, "organisation")?,
        sender: member(&params, "sender")?,
        recipient: member(&params, "recipient")?,
    };
    let page = params.page::<i64>()?;
    let rows = app.index(move |index| index.activity_rows(&filter, page)).await?;
    let events = Vec::from_iter(rows.iter().map(|row| row.event.clone()));
    let events = event_queries::described(&app, &events).await?;
    let items = rows.iter().zip(events).map(|(row, event)| {
        build!(CountedEvent { sender: row.sender, recipient: row.recipient, event })
    });
    Ok(reply::page(items.collect(), page.limit, rows.last().map(|row| row.number)))
}

/// The names of all activities, for problems and the description.
pub(crate) fn activities() -> Vec<&'static str> {
    Activity::ALL.iter().map(|activity| activity.name()).collect()
}

/// The months that a request is about.
struct Period {
    /// The time of the newest indexed block.
    time_ms: u64,
    /// They end with the present month, unless the chosen one would not be among them.
    months: Vec<String>,
    chosen: Option<String>,
}

impl Period {
    async fn read(app: &App, params: &Params) -> Result<Self, Problem> {
        let chosen = params.get("month");
        let first_day = |month: &str| {
            let day = format!("{month}-01").parse::<NaiveDate>().ok();
            day.filter(|day| month.len() == 7 && month_of(*day) == month)
                .ok_or_else(|| bad("month", "a month such as `2026-03`"))
        };
        let chosen_day = chosen.map(first_day).transpose()?;
        let time_ms = app.index(|index| index.time_of(index.height())).await?.unwrap_or(0);
        let today = DateTime::from_timestamp_millis(time_ms.cast_signed()).unwrap_or_default();
        let mut months = months_until(today.date_naive());
        if let Some(day) = chosen_day.filter(|day| !months.contains(&month_of(*day))) {
            months = months_until(day);
        }
        Ok(Self { time_ms, months, chosen: chosen.map(str::to_owned) })
    }
}

fn months_until(last: NaiveDate) -> Vec<String> {
    (0..MONTHS as u32).rev().map(|back| month_of(last - Months::new(back))).collect()
}

fn month_of(day: NaiveDate) -> String {
    day.format("%Y-%m").to_string()
}

fn member(params: &Params, name: &str) -> Result<Option<OrganisationId>, Problem> {
    params.parse(name, "an organisation's name")
}

fn series(counts: &[ActivityCount], months: &[String]) -> Vec<MonthlyCounts> {
    let mut totals = BTreeMap::<_, CountRange>::new();
    for cells in counts.chunk_by(|left, right| key(left) == key(right)) {
        let protected = cells.iter().map(|cell| cell.activity.protect(cell.count));
        totals.insert(key(&cells[0]), protected.sum());
    }
    let series = |&activity: &Activity| {
        let in_month =
            |month: &String| totals.get(&(activity, month.as_str())).copied().unwrap_or_default();
        build!(MonthlyCounts { activity, counts: months.iter().map(in_month).collect() })
    };
    Activity::ALL.iter().map(series).collect()
}

fn key(cell: &ActivityCount) -> (Activity, &str) {
    (cell.activity, &cell.month)
}

fn flows(counts: &[ActivityCount], month: Option<&str>) -> Vec<DataFlow> {
    let mut totals = BTreeMap::<_, (CountRange, [u8; 32])>::new();
    for cell in counts.iter().filter(|cell| month.is_none_or(|month| cell.month == month)) {
        if let Some(recipient) = cell.recipient.filter(|_| cell.activity.is_flow()) {
            let total = totals.entry((cell.activity, cell.sender, recipient)).or_default();
            *total = ([total.0, cell.activity.protect(cell.count)].into_iter().sum(), cell.latest);
        }
    }
    let flows = totals.into_iter().map(|((activity, sender, recipient), (count, latest))| {
        let latest = (activity == Activity::Release).then_some(ReleaseId(latest));
        build!(DataFlow { activity, sender, recipient, count, latest })
    });
    let mut flows = Vec::from_iter(flows);
    flows.sort_by_key(|flow| Reverse(flow.count.least));
    flows
}

const MONTHS: usize = 12;
const MAX_OVERDUE: usize = 200;
