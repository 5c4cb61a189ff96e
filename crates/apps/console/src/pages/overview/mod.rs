//! The overview: who sends what to whom, how often, and what needs attention.

mod evidence;
mod map;
mod months;

use axum::{Router, response::Response, routing::get};
use futures::future::try_join_all;
use maud::{Html, html};
use medveil_ledger::{OrganisationId, state::release::Release};
use medveil_protocol::{Activity, Alert, CountRange, DataFlow, List, Overview, Record};

use crate::{
    Console,
    names::Names,
    parts,
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/overview", get(page)).route("/overview/events", get(evidence::page))
}

/// The part of the consortium and of the year that a page is about.
#[derive(Clone, Default)]
struct Scope {
    organisation: Option<String>,
    month: Option<String>,
}

/// An overview with all that is needed to show it.
struct View {
    scope: Scope,
    overview: Overview,
    names: Names,
    /// `None` if the visitor may not read alerts.
    alerts: Option<List<Alert>>,
    /// For the largest flows, the dataset of the newest release.
    datasets: Vec<Option<Html>>,
}

async fn page(visit: Visit) -> Result<Response, Fault> {
    let mut scope = Scope::read(&visit);
    if visit.parameter("organisation").is_none() {
        scope.organisation = own_hospital(&visit).await?;
    }
    let (look, view) = (&*visit, View::load(&visit, scope).await?);
    let title = look.say("Overview", "总览");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        (view.form(look))
        (view.figures(look))
        (view.overdue(look))
        (view.flows(look))
        h2 { (look.say("By month", "逐月统计")) }
        (months::charts(look, &view.scope, &view.overview))
        p .note { (look.say(
            "Months are in UTC. Counts of single patients are shown as ranges. Withdrawals on \
             paper are not counted, but the deletions that they cause are.",
            "月份按 UTC 划分。涉及单个患者的次数以区间显示。纸质撤回不计入撤回次数，\
             但由此产生的删除要求会计入。"
        )) }
    }))
}

/// The overview on the home page of a regulator or a hospital.
pub(super) async fn summary(visit: &Visit) -> Html {
    let load = async {
        View::load(visit, Scope { organisation: own_hospital(visit).await?, month: None }).await
    };
    html! {
        @match load.await {
            Ok(view) => {
                (view.figures(visit)) (view.overdue(visit))
                h2 { (visit.say("Who sends what to whom", "数据流向")) }
                (map::picture(visit, &view.scope, &view.names, &view.overview.flows))
                p { a href="/overview" {
                    (visit.say("All flows, and counts by month", "查看全部流向和逐月统计"))
                } }
            }
            Err(_) => p .notice { (visit.say(
                "The overview could not be loaded. Reload the page.", "总览加载失败，请刷新页面。"
            )) },
        }
    }
}

/// A hospital starts with its own flows, and everybody else with all.
async fn own_hospital(visit: &Visit) -> Result<Option<String>, Fault> {
    let organisation = visit.session().await?.and_then(|session| session.organisation);
    Ok(organisation.filter(|_| visit.viewer.has("steward")).map(|id| id.to_string()))
}

impl Scope {
    fn read(visit: &Visit) -> Self {
        let organisation = visit.parameter("organisation").filter(|id| *id != EVERYBODY);
        let month = visit.parameter("month").map(str::to_owned);
        Self { organisation: organisation.map(str::to_owned), month }
    }

    /// Its parameters, each followed by `&`.
    fn query(&self) -> String {
        let pairs = [("organisation", &self.organisation), ("month", &self.month)].into_iter();
        pairs
            .filter_map(|(name, value)| Some(format!("{name}={}&", part(value.as_ref()?))))
            .collect()
    }

    /// The address of the overview of a member, or of all, in the same period.
    fn overview_of(&self, organisation: Option<&str>) -> String {
        let organisation = Some(organisation.unwrap_or(EVERYBODY).to_owned());
        let query = Self { organisation, ..self.clone() }.query();
        format!("/overview?{}", query.trim_end_matches('&'))
    }

    /// The address of the events behind a figure.
    fn evidence(&self, activity: Activity) -> String {
        format!("/overview/events?{}activity={}", self.query(), activity.name())
    }

    fn evidence_of(&self, flow: &DataFlow) -> String {
        let DataFlow { sender, recipient, .. } = flow;
        format!("{}&sender={sender}&recipient={recipient}", self.evidence(flow.activity))
    }

    fn period(&self, look: &Look) -> &str {
        self.month.as_deref().unwrap_or(look.say("Last 12 months", "最近 12 个月"))
    }
}

impl View {
    async fn load(visit: &Visit, scope: Scope) -> Result<Self, Fault> {
        let path = format!("overview?{}", scope.query());
        let (overview, names, alerts) = futures::try_join!(
            visit.get::<Overview>(path.trim_end_matches(['&', '?'])),
            Names::ask(visit),
            // A node may run without alerts.
            async { Ok(visit.get::<List<Alert>>("alerts?status=open&limit=100").await.ok()) },
        )?;
        let largest = overview.flows.iter().take(VISIBLE_ROWS);
        let datasets = try_join_all(largest.map(|flow| latest_dataset(visit, flow))).await?;
        Ok(Self { scope, overview, names, alerts, datasets })
    }

    fn form(&self, look: &Look) -> Html {
        let Scope { organisation, month } = &self.scope;
        html! {
            form .filters {
                label {
                    (look.say("Organisation", "机构"))
                    select name="organisation" {
                        option value=(EVERYBODY) { (look.say("Whole consortium", "整个联盟")) }
                        @for (id, name) in self.names.all() {
                            option value=(id) selected[organisation.as_deref() == Some(id)] {
                                (name)
                            }
                        }
                    }
                }
                label {
                    (look.say("Period", "时间范围"))
                    select name="month" {
                        option value="" { (Scope::default().period(look)) }
                        @for known in self.overview.months.iter().rev() {
                            option selected[month.as_ref() == Some(known)] { (known) }
                        }
                    }
                }
                button { (look.say("Show", "查看")) }
            }
        }
    }

    fn figures(&self, look: &Look) -> Html {
        let (scope, overview) = (&self.scope, &self.overview);
        let is_chosen = |month: &String| scope.month.as_ref().is_none_or(|chosen| chosen == month);
        let mut figures = Vec::new();
        for series in overview.series.iter().filter(|series| series.activity != Activity::Deletion)
        {
            let counts = overview.months.iter().zip(&series.counts);
            let total = counts.filter(|(month, _)| is_chosen(month)).map(|(_, count)| *count).sum();
            let this_month = Scope { month: overview.months.last().cloned(), ..scope.clone() };
            let remark = html! {
                @if let Some(latest) = series.counts.last().filter(|_| scope.month.is_none()) {
                    a href=(this_month.evidence(series.activity)) {
                        (look.say("this month: ", "本月：")) (count(*latest))
                    }
                }
            };
            let (name, href) = (title(look, series.activity), scope.evidence(series.activity));
            figures.push(figure(name, &count(total), &href, false, remark));
        }
        let now = html! { (look.say("now", "当前")) };
        if let Some(alerts) = &self.alerts {
            let open =
                format!("{}{}", alerts.items.len(), alerts.next.as_ref().map_or("", |_| "+"));
            let (name, is_urgent) =
                (look.say("Open alerts", "待处理预警"), !alerts.items.is_empty());
            let remark = html! { (look.say("now, about any member", "当前，含全体成员")) };
            figures.push(figure(name, &open, "/alerts?status=open", is_urgent, remark));
        }
        let (name, overdue) = (look.say("Overdue deletions", "逾期未删除"), overview.overdue_count);
        let href = if overdue > 0 { "#overdue".into() } else { scope.evidence(Activity::Deletion) };
        figures.push(figure(name, &parts::number(overdue), &href, overdue > 0, now));
        let subject = scope.organisation.as_deref().map(|id| self.names.of(id));
        html! {
            h2 .scope {
                bdi { (subject.unwrap_or(look.say("Whole consortium", "整个联盟"))) }
                " · " (scope.period(look))
            }
            dl .figures.glance { @for figure in figures { (figure) } }
            @if let Some(since_ms) = overview.since_ms {
                p .notice {
                    (look.say(
                        "Earlier releases and their deletions are missing, because this node has \
                         events only from ",
                        "更早的交付及其删除要求未计入，本节点的记录始于 "
                    ))
                    (parts::day(since_ms))
                }
            }
        }
    }

    fn overdue(&self, look: &Look) -> Html {
        let Overview { overdue, overdue_count, .. } = &self.overview;
        let heading = look.say("Overdue deletions", "逾期未删除");
        let columns = [
            look.say("Recipient", "接收方"),
            look.say("Owner", "提供方"),
            look.say("To delete", "应删除"),
            look.say("Due", "截止日期"),
        ];
        let columns = columns.map(|label| (label, false));
        let rows = overdue.iter().map(|late| {
            let (href, what) = match late.whole {
                true => (
                    Some(format!("/destructions/{}", late.release)),
                    look.say("the whole release", "整个发布包"),
                ),
                false => (
                    parts::place(&late.release.to_string()),
                    look.say("withdrawn patients", "已撤回的患者"),
                ),
            };
            let what = html! { a href=[href] { (what) } };
            vec![
                self.names.link(late.recipient),
                self.names.link(late.sender),
                what,
                parts::day(late.due_ms),
            ]
        });
        html! {
            @if *overdue_count > 0 {
                h2 #overdue { (heading) }
                (folded_table(look, heading, &columns, rows.collect(), *overdue_count))
            }
        }
    }

    fn flows(&self, look: &Look) -> Html {
        let (flows, heading) =
            (&self.overview.flows, look.say("Who sends what to whom", "数据流向"));
        let columns = [
            (look.say("From", "提供方"), false),
            (look.say("To", "接收方"), false),
            (look.say("What", "内容"), false),
            (look.say("Count", "次数"), true),
        ];
        let member = |id: OrganisationId| {
            let id = id.as_str();
            let href = self.scope.overview_of(Some(id));
            html! { a href=(href) { bdi .name { (self.names.of(id)) } } }
        };
        let rows = flows.iter().take(MAX_ROWS).enumerate().map(|(at, flow)| {
            let what = html! {
                (title(look, flow.activity))
                @if let Some(Some(dataset)) = self.datasets.get(at) {
                    small { (look.say("latest: ", "最近一次：")) (dataset) }
                }
            };
            let count = html! { a href=(self.scope.evidence_of(flow)) { (count(flow.count)) } };
            vec![member(flow.sender), member(flow.recipient), what, count]
        });
        html! {
            h2 { (heading) }
            (map::picture(look, &self.scope, &self.names, flows))
            @if !flows.is_empty() {
                (folded_table(look, heading, &columns, rows.collect(), flows.len() as u64))
            }
        }
    }
}

async fn latest_dataset(visit: &Visit, flow: &DataFlow) -> Result<Option<Html>, Fault> {
    let Some(id) = flow.latest else { return Ok(None) };
    let release = visit.allowed::<Record<Release>>(format!("releases/{id}")).await?;
    Ok(release.map(|release| parts::link("dataset", &release.value.dataset)))
}

fn figure(name: &str, value: &str, href: &str, is_urgent: bool, remark: Html) -> Html {
    html! {
        div .urgent[is_urgent] {
            dt { (name) }
            dd { a href=(href) aria-label={ (name) " " (value) } { (value) } small { (remark) } }
        }
    }
}

/// A table whose later rows are folded away. `total` also counts those that are not listed.
fn folded_table(
    look: &Look,
    caption: &str,
    columns: &[(&str, bool)],
    mut rows: Vec<Vec<Html>>,
    total: u64,
) -> Html {
    let is_cut = (rows.len() as u64) < total;
    let rest = rows.split_off(rows.len().min(VISIBLE_ROWS));
    let more = format!("{caption}{}", look.say(", continued", "（续）"));
    html! {
        (parts::table(look, caption, columns, rows))
        @if !rest.is_empty() {
            details {
                summary { (look.say("Show more", "显示更多")) " (" (rest.len()) ")" }
                (parts::table(look, &more, columns, rest))
                @if is_cut {
                    p .note { (look.say(
                        "There are more. Choose an organisation to see its own.",
                        "未全部列出，请选择机构后查看。"
                    )) }
                }
            }
        }
    }
}

fn title(look: &Look, activity: Activity) -> &'static str {
    match activity {
        Activity::Release => look.say("Cohort deliveries", "队列数据交付"),
        Activity::Answer => look.say("Query answers", "统计查询答复"),
        Activity::Referral => look.say("Single-patient records", "单个患者病历"),
        Activity::Withdrawal => look.say("Patients' withdrawals", "患者撤回"),
        Activity::Deletion => look.say("Deletions ordered", "删除要求"),
        other => other.name(),
    }
}

fn count(range: CountRange) -> String {
    let least = parts::number(range.least);
    if range.least == range.most {
        least
    } else {
        format!("{least}–{}", parts::number(range.most))
    }
}

/// In place of an organisation, for a hospital that wants to see the whole consortium.
const EVERYBODY: &str = "*";
const VISIBLE_ROWS: usize = 10;
const MAX_ROWS: usize = 200;
