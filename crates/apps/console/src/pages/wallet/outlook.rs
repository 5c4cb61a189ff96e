//! The running studies that a withdrawal will stop, and those that it will not.

use std::{collections::BTreeSet, time::Duration};

use futures::future::try_join_all;
use maud::{Html, html};
use medveil_ledger::{
    OrganisationId,
    state::{
        contract::Contract,
        job::Job,
        release::Release,
        request::{Request, RequestStatus, Subject},
    },
    vocabulary::Provision,
};
use medveil_protocol::{Record, StudySummary, choices::Choices};
use tokio::time::{Instant, timeout, timeout_at};

use super::{
    Given, Patient, grants,
    phrases::Names,
    presence::{Presence, decide},
    uses::Asked,
};
use crate::visit::{Fault, Look, Visit, part};

/// Neither a slow node nor an unreachable member may keep a patient from withdrawing.
const LIST_TIMEOUT: Duration = Duration::from_secs(15);
const TITLES_TIMEOUT: Duration = Duration::from_secs(5);
const CONCURRENT_STUDIES: usize = 8;

/// The studies that may use a patient's data; `None` if they cannot be listed.
pub(super) struct Outlook(Option<Vec<Study>>);

struct Study {
    title: String,
    recipient: OrganisationId,
    /// The patient's standing after signing.
    after: Presence,
}

/// What a patient is about to sign.
struct Change<'a> {
    patient: &'a Patient,
    /// Their choices after signing.
    after: Choices,
}

impl Outlook {
    pub(super) async fn load(
        visit: &Visit,
        patient: &Patient,
        withdrawn: &Given,
        objection: Option<&Provision>,
    ) -> Self {
        let change =
            Change { patient, after: patient.after(Some(withdrawn.consent.number), objection) };
        Self(timeout(LIST_TIMEOUT, change.studies(visit)).await.ok().and_then(Result::ok))
    }

    pub(super) fn render(&self, look: &Look, names: &Names) -> Html {
        let Some(studies) = &self.0 else {
            return html! { p .notice { (look.say(
                "The studies cannot be listed just now.",
                "暂时无法列出各项研究。"
            )) } };
        };
        let (continuing, stopping): (Vec<_>, Vec<_>) =
            studies.iter().partition(|study| study.after.is_possible());
        let lists = [
            (
                look.say("Studies that will stop using your data", "将停止使用您数据的研究"),
                stopping,
            ),
            (look.say("Studies that can still use your data", "仍可使用您数据的研究"), continuing),
        ];
        html! {
            @for (heading, studies) in lists {
                section {
                    h2 { (heading) }
                    @if studies.is_empty() { p { (look.say("None.", "无。")) } } @else {
                        ul { @for study in studies { (study.render(look, names)) } }
                    }
                }
            }
        }
    }
}

impl Study {
    fn render(&self, look: &Look, names: &Names) -> Html {
        let reason = match self.after {
            Presence::Denied | Presence::NotPermitted => None,
            Presence::NotObjected => Some(look.say(
                "It includes every patient who has not objected.",
                "该研究默认纳入所有未拒绝的患者。",
            )),
            Presence::Permitted(_) => {
                Some(look.say("Another of your consents allows it.", "您的另一项授权允许该研究。"))
            }
            Presence::Recorded => {
                Some(look.say("A form that you signed allows it.", "您签署的表单允许该研究。"))
            }
            Presence::Unknown => {
                Some(look.say("It depends on your paper forms.", "取决于您签署的纸质表单。"))
            }
            Presence::Waived => Some(look.say(
                "The law or an ethics committee has waived consent, so you cannot stop it here.",
                "该研究依法或经伦理委员会批准免除知情同意，无法在此停止。",
            )),
        };
        html! {
            li {
                strong { bdi { (self.title) } } " · "
                bdi { (names.say(look, self.recipient.as_str())) }
                @if let Some(reason) = reason { br; small { (reason) } }
            }
        }
    }
}

impl Change<'_> {
    /// The studies with a release of the hospital, or with a query that is still running there.
    async fn studies(&self, visit: &Visit) -> Result<Vec<Study>, Fault> {
        let hospital = part(&self.patient.hospital);
        let releases = format!("releases?organisation={hospital}");
        let jobs = format!("members/{hospital}/jobs");
        let (releases, jobs, now_ms) = futures::try_join!(
            visit.all::<Record<Release>>(&releases, |_| true),
            visit.all::<Record<Job>>(&jobs, |job| job.value.end.is_none()),
            grants::now(visit),
        )?;
        let mut requests: BTreeSet<_> = jobs.into_iter().map(|job| job.id).collect();
        requests.extend(releases.iter().map(|release| release.value.request.to_string()));
        let (titles_by, mut studies) = (Instant::now() + TITLES_TIMEOUT, Vec::new());
        for batch in Vec::from_iter(requests).chunks(CONCURRENT_STUDIES) {
            let batch =
                Vec::from_iter(batch.iter().map(|id| self.study(visit, id, now_ms, titles_by)));
            studies.extend(try_join_all(batch).await?.into_iter().flatten());
        }
        studies.sort_by(|one, other| one.title.cmp(&other.title));
        Ok(studies)
    }

    /// `None` if the study has ended, or may use the patient's data neither before nor after.
    async fn study(
        &self,
        visit: &Visit,
        request: &str,
        now_ms: u64,
        titles_by: Instant,
    ) -> Result<Option<Study>, Fault> {
        let path = format!("requests/{}", part(request));
        let request = visit.allowed::<Record<Request>>(&path).await?.map(|found| found.value);
        let Some(request) = request else { return Ok(None) };
        let RequestStatus::Granted(grant) = &request.status else { return Ok(None) };
        if request.ask.subject != Subject::Cohort || grant.until_ms <= now_ms {
            return Ok(None);
        }
        let contract = format!("contracts/{}?at={}", request.ask.contract, grant.decided_at);
        let contract = visit.get::<Record<Contract>>(contract).await?.value;
        let asked = Asked::new(&request);
        let used = asked.used(now_ms, grant.until_ms);
        let [before, after] = [&self.patient.choices, &self.after]
            .map(|choices| decide(self.patient, choices.now(), &used, &contract.terms));
        if !before.is_possible() && !after.is_possible() {
            return Ok(None);
        }
        let summary = visit.get::<StudySummary>(format!("{path}/summary"));
        let summary = timeout_at(titles_by, summary).await.ok().and_then(Result::ok);
        let title = summary.map_or_else(|| contract.label.to_string(), |summary| summary.title);
        Ok(Some(Study { title, recipient: request.organisation, after }))
    }
}
