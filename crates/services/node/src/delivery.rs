//! The progress of a granted request's releases, read from the ledger.

use medveil_custodian::delivery::{Backlog, Obstacle};
use medveil_ledger::state::project::Project;
use medveil_ledger::state::request::{Request, RequestStatus};
use medveil_ledger::state::{dataset::Dataset, job::Job, release::Release, trail::TrailEntry};
use medveil_ledger::{ObjectRef, ReleaseId, RequestId, Text};
use medveil_protocol::{DatasetDelivery, Delivery, DeliveryStatus as Status, build};

use crate::{Node, read::ReadError};

impl Node {
    /// The releases that this node's custodian owes, as of its last turn.
    pub fn backlog(&self) -> Backlog {
        self.monitor().backlog()
    }

    /// The code and text of the warning about granted releases that were not made.
    pub fn backlog_warning(&self) -> Option<(&'static str, Text<String>)> {
        let Backlog { waiting, failed, .. } = self.backlog();
        let text = Text {
            en: format!("releases: {waiting} waiting, {failed} failed; see `medveil request list`"),
            zh: format!("{waiting} 项发布等待中，{failed} 项失败：详见 `medveil request list`"),
        };
        (waiting + failed > 0).then_some(("custodian.releases", text))
    }

    /// The progress of a request; `None` for a job, and unless it is granted or has failed.
    ///
    /// # Errors
    /// [`ReadError`] if the state cannot be read.
    pub async fn delivery(&self, id: RequestId) -> Result<Option<Delivery>, ReadError> {
        let Some(request) = self.latest::<Request>(&id).await? else { return Ok(None) };
        let status = &request.value.status;
        if !matches!(status, RequestStatus::Granted(_)) && status.failed_at().is_none()
            || self.latest::<Job>(&id).await?.is_some()
        {
            return Ok(None);
        }
        let object = ObjectRef::request(id);
        let count = self.latest::<TrailEntry>(&object).await?.map_or(0, |entry| entry.version);
        let mut trail = Vec::new();
        for number in (1..=count).rev().take(MAX_ENTRIES) {
            trail.extend(self.version::<TrailEntry>(&object, number).await?);
        }
        // After an order or a renewal, the next delivery is being prepared.
        let project = self.latest::<Project>(&id).await?;
        let changed_at =
            project.map_or(0, |found| found.value.ordered_at.max(found.value.renewed_at));
        let mut datasets = Vec::new();
        for &dataset in request.value.ask.datasets.iter() {
            let release = ReleaseId::derive(id, dataset);
            let found = self.latest::<Release>(&release).await?;
            let posted = found.as_ref().map_or(0, |found| found.version);
            let is_current = found.is_some_and(|found| found.value.figures.cohort_at >= changed_at);
            let owner =
                self.latest::<Dataset>(&dataset).await?.map(|found| found.value.organisation);
            // Any member can write to an audit log, so only the owner's entries count.
            let own = trail.iter().filter(|entry| Some(entry.value.organisation) == owner);
            let details = own.map(|entry| entry.value.details);
            let obstacle = details.clone().find_map(|it| Obstacle::decode(it, release, posted + 1));
            let text = obstacle.map(|it| it.explain(details.rev(), (release, posted + 1)));
            datasets.push(build!(DatasetDelivery {
                dataset,
                status: match obstacle {
                    Some(obstacle) if obstacle.is_final => Status::Failed,
                    Some(_) => Status::Waiting,
                    None if is_current => Status::Released,
                    None => Status::Preparing,
                },
                reason: obstacle.map(|obstacle| obstacle.name.to_owned()),
                detail: text.as_ref().map(|text| text.en.clone()),
                detail_zh: text.map(|text| text.zh),
            }));
        }
        let status = datasets.iter().map(|part| part.status).max();
        Ok(status.map(|status| build!(Delivery { status, datasets })))
    }
}

/// How many of an audit log's latest entries are read.
const MAX_ENTRIES: usize = 256;
