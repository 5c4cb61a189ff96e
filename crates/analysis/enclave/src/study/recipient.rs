//! The study's place in the account of its recipient.
//!
//! That account lies beside the hospital's key, which the service must not read. So the steward's
//! commands enter each delivery in it, and leave here what the reviewers need to know.

use std::path::PathBuf;

use medveil_words::{Text, Words};
use serde::{Deserialize, Serialize};

use super::data::read_roster;
use super::{Run, State, Status, Study};
use crate::{EnclaveError, Result};

/// Who gets a study's outputs.
#[derive(Clone, Serialize, Deserialize)]
pub struct Recipient {
    pub name: String,
    /// The key beside which its account is kept.
    pub key_file: PathBuf,
    /// The key under which that account knows groups of patients. It does not lead to the other.
    #[serde(default)]
    pub groups_key: Option<[u8; 32]>,
}

/// What the recipient had from elsewhere when a delivery was entered in its account.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Holdings {
    pub delivery: u32,
    /// One line for each disclosure.
    pub lines: Vec<Words>,
    /// Whether it has an exact figure about nearly the same patients.
    pub is_near: bool,
}

/// A run whose outputs have left.
pub struct ReleasedRun {
    pub run: Run,
    /// The number of the delivery that it has read, if that was noted.
    pub delivery: Option<u32>,
    /// The day of the last approval.
    pub day: String,
    pub reviewers: Vec<String>,
}

impl Holdings {
    pub const TITLE: Text = Text::new("The recipient also has", "接收方另已获得");

    /// The warning for a reviewer.
    pub fn warning(&self) -> Option<Text> {
        self.is_near.then_some(Text::new(
            "The data differ by only a few patients from those of an exact figure that the \
             recipient has from elsewhere. A count or a sum would describe them.",
            "本次数据与接收方另行获得的某项精确数字相比，仅有少数患者不同。\
             任何计数或合计都可能暴露这些患者的信息。",
        ))
    }
}

impl Study {
    pub fn recipient(&self) -> Result<Option<Recipient>> {
        Ok(self.state()?.recipient)
    }

    /// From now on, no output is approved until its delivery is [entered](Study::set_holdings).
    pub fn set_recipient(&self, recipient: Recipient) -> Result<()> {
        self.update(|state| {
            // Their groups are under the former key.
            if state.recipient.as_ref().and_then(|it| it.groups_key) != recipient.groups_key {
                state.move_runs(&[Status::Running, Status::Held], Status::Stopped);
            }
            state.recipient = Some(recipient);
            Ok(())
        })
    }

    /// Notes that a delivery is entered in the recipient's account.
    pub fn set_holdings(&self, holdings: Holdings) -> Result<()> {
        self.update(|state| {
            state.holdings = Some(holdings);
            Ok(())
        })
    }

    /// Whether any delivery is entered in an account.
    pub fn is_entered(&self) -> Result<bool> {
        Ok(self.state()?.holdings.is_some())
    }

    /// The number of the latest delivery, and the record numbers of its patients.
    pub fn patients(&self) -> Result<(u32, Vec<String>)> {
        let state = self.state()?;
        let roster = read_roster(&self.data(&state)?)?;
        Ok((state.latest_delivery().number, roster.into_iter().map(|own| own.number).collect()))
    }

    pub fn released_runs(&self) -> Result<Vec<ReleasedRun>> {
        let entries = self.state()?.runs.into_iter();
        let released = entries.filter(|entry| entry.run.status == Status::Released);
        let runs = released.map(|entry| ReleasedRun {
            day: entry.approvals.last().map(|last| last.day.clone()).unwrap_or_default(),
            reviewers: entry.approvals.into_iter().map(|approval| approval.reviewer).collect(),
            delivery: entry.delivery,
            run: entry.run,
        });
        Ok(runs.collect())
    }
}

impl State {
    /// Refuses an approval while the recipient's account lacks the latest delivery.
    pub(super) fn check_entered(&self) -> Result<()> {
        let entered = self.holdings.as_ref().map(|holdings| holdings.delivery);
        if self.recipient.is_some() && entered != Some(self.latest_delivery().number) {
            return Err(EnclaveError::NotEntered);
        }
        Ok(())
    }
}
