//! What each recipient has of this member's datasets.

use std::io;

use medveil_custodian::Settings;
use medveil_custodian::recipient_accounts::recipient_accounts;
use medveil_ledger::{ObjectKind, OrganisationId, RequestId};
use medveil_protocol::RecipientAccount;
use tokio::task::spawn_blocking;

use super::Custody;
use crate::custodian::NodeLedger;
use crate::index::{ObjectFilter, Page, Times};

impl Custody {
    /// The accounts of one recipient, or of all.
    ///
    /// # Errors
    /// The settings, the ledger or the custodian's files cannot be read.
    pub async fn recipient_accounts(
        &self,
        recipient: Option<OrganisationId>,
    ) -> io::Result<Vec<RecipientAccount>> {
        let (custody, ledger) = (self.clone(), NodeLedger::new(self.agent().clone()));
        let read = move || {
            let Some(settings) = custody.custodian_settings()? else { return Ok(Vec::new()) };
            let requests = custody.requests_of(recipient)?;
            recipient_accounts(settings, &ledger, custody.organisation(), &requests)
                .map_err(io::Error::other)
        };
        spawn_blocking(read).await?
    }

    /// The settings of this member's custodian, if it has ever run.
    pub(super) fn custodian_settings(&self) -> io::Result<Option<Settings>> {
        let settings = self.0.folder.settings().map_err(io::Error::other)?.releases;
        let settings = settings.map(|settings| settings.within(self.0.folder.root()));
        Ok(settings.filter(|settings| settings.folder.is_dir()))
    }

    fn requests_of(&self, organisation: Option<OrganisationId>) -> io::Result<Vec<RequestId>> {
        let filter =
            ObjectFilter { kind: ObjectKind::Request, organisation, times: Times::default() };
        let (mut requests, mut page) = (Vec::new(), Page { before: None, limit: 500 });
        loop {
            let rows =
                self.agent().node().index().objects(filter, page).map_err(io::Error::other)?;
            let Some(last) = rows.last() else { return Ok(requests) };
            page.before = Some(last.number);
            requests.extend(rows.iter().map(|row| RequestId(row.object.id)));
        }
    }
}
