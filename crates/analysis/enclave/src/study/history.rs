//! The groups of patients behind the library's tables, with which each later one is compared.
//!
//! A run's groups wait in a folder of their own, and join the others if their table leaves.

use std::fs;
use std::io::ErrorKind;
use std::path::PathBuf;

use medveil_deid_core::study::{Prf, Suite};

use super::data::read_roster;
use super::store::DeliveryFiles;
use super::{Held, State, Status, Study};
use crate::library::History;
use crate::{Files, Result};

const HISTORY: &str = "history";
const RUNS: &str = "runs";

impl Study {
    /// The folder with the groups behind released tables, which belong in the recipient's account.
    pub fn released_groups(&self) -> Result<PathBuf> {
        Ok(self.groups_under(&self.groups_key(&self.state()?)))
    }

    pub(super) fn history(&self, state: &State, run: u32, data: &DeliveryFiles) -> Result<History> {
        let roster = read_roster(data)?.into_iter().filter(|entry| !entry.number.is_empty());
        let key = self.groups_key(state);
        Ok(History {
            folder: self.groups_of(state, run),
            released: self.groups_under(&key),
            key,
            numbers: roster.map(|entry| (entry.pseudonym, entry.number)).collect(),
        })
    }

    /// Adds the groups of the outputs that leave. Call this before they can.
    pub(super) fn release_groups(
        &self,
        state: &State,
        run: u32,
        held: &Held,
        leaving: &Files,
    ) -> Result<()> {
        let (from, to) = (self.groups_of(state, run), self.groups_under(&self.groups_key(state)));
        let outputs = held.outputs.iter().filter(|output| leaving.contains_key(&output.name));
        for entry in outputs.filter_map(|output| output.computed.as_ref()?.entry.as_ref()) {
            let name = format!("{entry}.told");
            fs::copy(from.join(&name), to.join(format!("{}_{name}", state.overview.identity())))?;
        }
        Ok(())
    }

    /// Removes the groups of the runs that have ended.
    pub(super) fn sweep_groups(&self, state: &State) -> Result<()> {
        let folder = self.groups_under(&self.groups_key(state)).join(RUNS);
        let entries = match fs::read_dir(folder) {
            Err(error) if error.kind() == ErrorKind::NotFound => return Ok(()),
            entries => entries?,
        };
        let open =
            state.runs.iter().filter(|it| matches!(it.run.status, Status::Running | Status::Held));
        let open = Vec::from_iter(open.map(|entry| self.groups_of(state, entry.run.number)));
        for entry in entries {
            let path = entry?.path();
            if !open.contains(&path) {
                fs::remove_dir_all(path)?;
            }
        }
        Ok(())
    }

    /// That of the recipient's account, so that its answers can be compared with these groups.
    fn groups_key(&self, state: &State) -> Prf {
        let named = state.recipient.as_ref().and_then(|recipient| recipient.groups_key);
        Prf::new(Suite::International, &named.unwrap_or_else(|| *self.key.derive("groups", &[])))
    }

    /// Groups under different keys cannot be compared.
    fn groups_under(&self, key: &Prf) -> PathBuf {
        self.folder.join(HISTORY).join(hex::encode(&key.tag(&[b"folder"])[..8]))
    }

    fn groups_of(&self, state: &State, run: u32) -> PathBuf {
        self.groups_under(&self.groups_key(state)).join(RUNS).join(run.to_string())
    }
}
