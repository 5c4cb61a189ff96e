//! The statements on posted releases. Each stays at its owner's node, which others ask for it.

use medveil_custodian::statement::release_statement;
use medveil_ledger::role::Role;
use medveil_ledger::state::organisation::Organisation;
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::{Request, Subject};
use medveil_ledger::{OrganisationId, ReleaseId};
use medveil_protocol::ReleaseStatement;
use tokio::runtime::Handle;
use tokio::task::spawn_blocking;

use super::Custody;
use crate::read::ReadError;

impl Custody {
    /// Whether a member is a regulator, or took part in a release of a cohort. The contents of a
    /// release about one patient would tell of that patient.
    ///
    /// # Errors
    /// The ledger cannot be read.
    pub async fn may_read_statement(
        &self,
        release: &Release,
        reader: OrganisationId,
    ) -> Result<bool, ReadError> {
        let node = self.agent().node();
        let request = node.latest::<Request>(&release.request).await?.map(|found| found.value);
        let Some(request) = request.filter(|request| request.ask.subject == Subject::Cohort) else {
            return Ok(false);
        };
        let role = node.latest::<Organisation>(&reader).await?.map(|member| member.value.role);
        Ok(role == Some(Role::Regulator)
            || request.organisation == reader
            || self.reviewers(release.request).await?.is_some_and(|all| all.include(reader)))
    }

    /// The statement on the latest version of a release; `None` if its owner gives none.
    pub async fn statement(&self, id: ReleaseId) -> Option<ReleaseStatement> {
        let posted = self.agent().node().latest::<Release>(&id).await.ok()??;
        let (custody, runtime, owner) =
            (self.clone(), Handle::current(), posted.value.organisation);
        let read = move || {
            if owner == custody.organisation() {
                return release_statement(
                    custody.agent().node().custodian_folder()?,
                    id,
                    posted.version,
                );
            }
            let path = format!("/internal/v1/releases/{id}/statement");
            serde_json::from_slice(&custody.0.peers.ask(&runtime, owner, "GET", &path, &[]).ok()?)
                .ok()
        };
        spawn_blocking(read).await.ok()?
    }
}
