//! The studies that used the hospital's data, as releases or as statistical queries.

use std::{collections::BTreeSet, time::Duration};

use axum::{Router, extract::Path, response::Response, routing::get};
use futures::future::try_join_all;
use maud::{Html, html};
use medveil_ledger::{
    OrganisationId,
    state::{
        job::Job,
        release::Release,
        request::{Request, Subject},
    },
};
use medveil_protocol::{List, Record, StudySummary};
use tokio::time::timeout;

use super::{
    Patient,
    phrases::{self, Names},
    presence::{Used, basis, in_release, presence},
};
use crate::{
    Console,
    parts::{self, Tone},
    signing::unreadable,
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/wallet/{handle}/studies", get(|visit, handle| all(visit, handle, Kind::Release)))
        .route("/wallet/{handle}/questions", get(|visit, handle| all(visit, handle, Kind::Job)))
}

/// The number of uses of each kind on the main page, and on a page of all of them.
const NEWEST: usize = 5;
const PAGE: usize = 25;

/// A way in which the data of many patients are used.
#[derive(Clone, Copy)]
enum Kind {
    Release,
    Job,
}

impl Kind {
    fn title(self, look: &Look) -> &'static str {
        match self {
            Kind::Release => look.say("Studies that received data", "获得数据的研究"),
            Kind::Job => look.say("Statistical queries", "统计查询"),
        }
    }

    fn explained(self, look: &Look) -> &'static str {
        match self {
            Kind::Release => look.say(
                "Your hospital shared de-identified records with these studies.",
                "医院已向以下研究提供去标识化病历。",
            ),
            Kind::Job => look.say(
                "The records stayed in the hospital. Researchers received only statistics, such as \
                 the number of patients with a condition.",
                "病历不出医院，研究者只获得统计结果，例如某种疾病的患者人数。",
            ),
        }
    }
}

/// The newest uses of both kinds, for the main page.
pub(super) async fn section(
    visit: &Visit,
    patient: &Patient,
    names: &Names,
) -> Result<Html, Fault> {
    let (studies, queries) = futures::try_join!(
        newest(visit, patient, names, Kind::Release, "studies"),
        newest(visit, patient, names, Kind::Job, "questions"),
    )?;
    Ok(html! { (studies) (queries) })
}

/// The newest uses of one kind. `path` names the page that has them all.
async fn newest(
    visit: &Visit,
    patient: &Patient,
    names: &Names,
    kind: Kind,
    path: &str,
) -> Result<Html, Fault> {
    let list = list(visit, patient, kind, None).await?;
    if matches!(kind, Kind::Job) && list.items.is_empty() {
        return Ok(html! {});
    }
    let (cards, is_whole) = cards(visit, patient, names, &list, NEWEST).await?;
    Ok(html! {
        h2 { (kind.title(visit)) }
        p { (kind.explained(visit)) }
        (cards)
        @if !is_whole || list.next.is_some() {
            p .links {
                a href={ (patient.path()) "/" (path) } { (visit.say("Show all", "查看全部")) }
            }
        }
    })
}

/// All uses of one kind, a page at a time.
async fn all(visit: Visit, Path(handle): Path<String>, kind: Kind) -> Result<Response, Fault> {
    let (patient, names) = (Patient::find(&visit, &handle).await?, Names::of(&visit).await?);
    let list = list(&visit, &patient, kind, visit.parameter("cursor")).await?;
    let (cards, _) = cards(&visit, &patient, &names, &list, PAGE).await?;
    let look = &*visit;
    Ok(visit.page(kind.title(look)).body(html! {
        p .kicker { a href=(patient.path()) { (look.say("My data", "我的数据")) } }
        h1 { (kind.title(look)) }
        p .lead { (kind.explained(look)) }
        (cards)
        (parts::next(look, &list, &[]))
    }))
}

/// A page of the hospital's releases or jobs.
async fn list(
    visit: &Visit,
    patient: &Patient,
    kind: Kind,
    cursor: Option<&str>,
) -> Result<List<Cohort>, Fault> {
    let hospital = part(&patient.hospital);
    let cursor = cursor.map(|cursor| format!("&cursor={}", part(cursor))).unwrap_or_default();
    Ok(match kind {
        Kind::Release => {
            let path = format!("releases?organisation={hospital}&limit={PAGE}{cursor}");
            let list: List<Record<Release>> = visit.get(path).await?;
            List::new(list.items.into_iter().map(Cohort::released).collect(), list.next)
        }
        Kind::Job => {
            let path = format!("members/{hospital}/jobs?limit={PAGE}{cursor}");
            let list: List<Record<Job>> = visit.get(path).await?;
            let cohort = |job| Cohort::queried(job, patient.value.organisation);
            List::new(list.items.into_iter().map(cohort).collect(), list.next)
        }
    })
}

/// The patients behind a release or a job.
struct Cohort {
    /// The API path of the release or job.
    resource: String,
    request: String,
    time_ms: Option<u64>,
    /// The height at which consents were evaluated.
    height: Option<u64>,
    release: Option<Record<Release>>,
}

impl Cohort {
    fn released(release: Record<Release>) -> Self {
        Self {
            resource: format!("releases/{}", release.id),
            request: release.value.request.to_string(),
            time_ms: release.created.as_ref().map(|created| created.time_ms),
            height: Some(release.value.figures.cohort_at),
            release: Some(release),
        }
    }

    fn queried(job: Record<Job>, hospital: OrganisationId) -> Self {
        // A hospital that has left the job selected its patients when it joined, or just before.
        let joined = job.value.joined.get(&hospital).map(|joined| joined.cohort_at);
        Self {
            resource: format!("jobs/{}", job.id),
            request: job.id,
            time_ms: job.created.as_ref().map(|created| created.time_ms),
            height: joined.or(job.created.map(|created| created.height)),
            release: None,
        }
    }
}

/// At most `limit` studies of a list, and whether these are all.
async fn cards(
    visit: &Visit,
    patient: &Patient,
    names: &Names,
    list: &List<Cohort>,
    limit: usize,
) -> Result<(Html, bool), Fault> {
    // A hospital joins a job once for each attempt.
    let mut seen = BTreeSet::new();
    let items: Vec<_> = list.items.iter().filter(|item| seen.insert(&item.resource)).collect();
    let (mut cards, mut rest) = (Vec::new(), items.as_slice());
    while cards.len() < limit && !rest.is_empty() {
        let batch;
        (batch, rest) = rest.split_at(rest.len().min(limit - cards.len()).min(NEWEST));
        let batch = Vec::from_iter(batch.iter().map(|item| card(visit, patient, names, item)));
        cards.extend(try_join_all(batch).await?.into_iter().flatten());
    }
    let markup = html! {
        @if cards.is_empty() { p .empty { (visit.say("None so far.", "暂无记录。")) } }
        @for card in cards { (card) }
    };
    Ok((markup, rest.is_empty()))
}

/// One study; `None` for a request about a single patient.
async fn card(
    visit: &Visit,
    patient: &Patient,
    names: &Names,
    item: &Cohort,
) -> Result<Option<Html>, Fault> {
    let path = format!("requests/{}", part(&item.request));
    let request = visit.allowed::<Record<Request>>(&path).await?.map(|found| found.value);
    let Some(request) = request.filter(|request| request.ask.subject == Subject::Cohort) else {
        return Ok(None);
    };
    // An unreachable member must not keep a patient from withdrawing.
    let summary = visit.get::<StudySummary>(format!("{path}/summary"));
    let summary = timeout(Duration::from_secs(2), summary).await;
    let (is_late, summary) = (summary.is_err(), summary.ok().and_then(Result::ok));
    let height = item.height.ok_or_else(|| unreadable(visit))?;
    let presence = presence(visit, patient, height, &request).await?;
    let used = match &item.release {
        Some(release) => in_release(visit, patient, release, &request).await?,
        None if presence.is_possible() => Used::Possibly,
        None => Used::No,
    };
    let hosted = crate::pages::hosting::uses(visit, &item.request).await?.unwrap_or_default();
    let purposes = request.ask.purposes.iter().map(|purpose| phrases::purpose(visit, *purpose));
    let purposes = phrases::capital(&phrases::join(visit, purposes));
    Ok(Some(html! {
        section .panel {
            h3 { bdi { (summary.as_ref().map_or(&purposes, |study| &study.title)) } }
            @if let Some(study) = &summary { p .authored { bdi { (study.aim) } } }
            @if is_late {
                p .note { (visit.say("Reload to see the study's title.", "请刷新查看研究名称。")) }
            }
            p {
                (mark(visit, used)) " "
                @if presence.is_possible() == matches!(used, Used::Yes | Used::Possibly) {
                    @if matches!(used, Used::Formerly) {
                        (visit.say("For the new version: ", "生成新版时："))
                    }
                    (basis(visit, patient, presence))
                }
            }
            (hosted)
            p .note {
                bdi { (names.say(visit, request.organisation.as_str())) } " · "
                @if summary.is_some() { (purposes) " · " }
                (parts::day(item.time_ms)) " · " (super::proof(visit, &item.resource))
            }
        }
    }))
}

fn mark(look: &Look, used: Used) -> Html {
    let (tone, text) = match used {
        Used::Yes => (Tone::Waiting, look.say("You were included", "已纳入您的数据")),
        Used::Formerly => {
            (Tone::Plain, look.say("Included earlier, since removed", "曾纳入，新版已移除"))
        }
        Used::Possibly => {
            (Tone::Waiting, look.say("You may have been included", "可能纳入了您的数据"))
        }
        Used::No => (Tone::Plain, look.say("You were not included", "未纳入您的数据")),
    };
    parts::mark(tone, text)
}
