//! Runs the hospital's front desk with the node's account.

use std::io;

use medveil_custodian::choices;
use medveil_custodian::front_desk::{FrontDesk, inclusions};
use medveil_custodian::register::RegisterError;
use medveil_ledger::AccountId;
use medveil_protocol::Inclusion;
use medveil_protocol::choices::Choices;
use tokio::task::spawn_blocking;

use super::Custody;
use crate::custodian::NodeLedger;

type Desk<'a> = FrontDesk<'a, NodeLedger>;

impl Custody {
    /// Runs `serve` for an account, on a blocking thread. `None` if the member has no dataset.
    ///
    /// # Errors
    /// The settings or the custodian's files cannot be used, or `serve` fails.
    pub async fn front_desk<T: Send + 'static>(
        &self,
        caller: AccountId,
        serve: impl FnOnce(&mut Desk<'_>) -> Result<T, RegisterError> + Send + 'static,
    ) -> io::Result<Option<T>> {
        let (folder, ledger) = (self.0.folder.clone(), NodeLedger::prompt(self.agent().clone()));
        let mut index = self.0.patients.clone().lock_owned().await;
        spawn_blocking(move || {
            let settings = folder.settings().map_err(io::Error::other)?.releases;
            let Some(settings) = settings.filter(|settings| !settings.datasets.is_empty()) else {
                return Ok(None);
            };
            let desk = FrontDesk::open(settings.within(folder.root()), &ledger, &mut index);
            desk.and_then(|desk| serve(&mut desk.serving(caller)))
                .map(Some)
                .map_err(io::Error::other)
        })
        .await?
    }

    /// The decisions of the person behind a handle, if this member knows it.
    ///
    /// # Errors
    /// The custodian's database or the register cannot be read.
    pub async fn choices(&self, handle: AccountId) -> io::Result<Option<Choices>> {
        let Some(folder) = self.agent().node().custodian_folder().cloned() else { return Ok(None) };
        let ledger = NodeLedger::prompt(self.agent().clone());
        let read = spawn_blocking(move || choices::of_handle(&folder, &ledger, handle));
        read.await?.map_err(io::Error::other)
    }

    /// Whether each of this member's releases includes a patient.
    ///
    /// # Errors
    /// The custodian's database cannot be read.
    pub async fn inclusions(&self, handle: AccountId) -> io::Result<Vec<Inclusion>> {
        let Some(folder) = self.agent().node().custodian_folder().cloned() else {
            return Ok(Vec::new());
        };
        spawn_blocking(move || inclusions(&folder, handle).map_err(io::Error::other)).await?
    }
}
