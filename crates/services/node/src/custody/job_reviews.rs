//! Held answers that await this member's reviewers.

use std::io;
use std::path::Path;

use medveil_custodian::CustodianError;
use medveil_custodian::joint::{held_answer, small_selections};
use medveil_ledger::RequestId;
use medveil_ledger::state::job::Job;
use medveil_protocol::{HeldAnswer, SmallSelections};
use tokio::task::spawn_blocking;

use super::Custody;

impl Custody {
    /// The held answer of a job, if the custodian has it. Show it only to this member's people.
    ///
    /// # Errors
    /// The custodian's folder cannot be read.
    pub async fn held_answer(&self, id: RequestId, job: Job) -> io::Result<Option<HeldAnswer>> {
        self.read_custodian(move |folder| held_answer(folder, id, &job)).await
    }

    /// The questions that selected too few patients, by recipient.
    ///
    /// # Errors
    /// The custodian's folder cannot be read.
    pub async fn small_selections(&self) -> io::Result<Vec<SmallSelections>> {
        self.read_custodian(small_selections).await
    }

    async fn read_custodian<T: Default + Send + 'static>(
        &self,
        read: impl FnOnce(&Path) -> Result<T, CustodianError> + Send + 'static,
    ) -> io::Result<T> {
        let Some(folder) = self.agent().node().custodian_folder().cloned() else {
            return Ok(T::default());
        };
        spawn_blocking(move || read(&folder).map_err(io::Error::other)).await?
    }
}
