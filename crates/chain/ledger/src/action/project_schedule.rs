//! `project.schedule`: orders deliveries at regular intervals.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ObjectRef, RequestId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::project::{OpenProject, ProjectRefusal, Schedule};

/// Sets or ends the schedule of a project. The first delivery is due after one interval.
///
/// # Rules
/// > PRJ-3: the team orders deliveries, or sets a schedule, unless the contract has a price. An
/// > interval is at least a day.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ProjectSchedule {
    /// The project.
    pub project: RequestId,
    /// The interval in milliseconds; `None` ends the schedule.
    pub every_ms: Option<u64>,
}

impl Execute for ProjectSchedule {
    const SPEC: ActionSpec = ActionSpec {
        number: 403,
        name: "project.schedule",
        doc: Text {
            en: "sets the schedule of a project's deliveries", zh: "设定项目的定期交付"
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["PRJ-3"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        match self.every_ms {
            Some(every_ms) if every_ms < LEAST_MS => {
                Err(ProjectRefusal::Interval { every_ms, least_ms: LEAST_MS }.into())
            }
            _ => Ok(()),
        }
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let mut open = OpenProject::read(call, self.project)?;
        open.check_caller(call)?;
        let from_ms = call.now_ms();
        open.project.schedule = self.every_ms.map(|every_ms| Schedule { from_ms, every_ms });
        if self.every_ms.is_some() {
            open.check_free()?;
        }
        open.save(call);
        let facts = vec![fact("every_ms", self.every_ms.unwrap_or(0))];
        call.emit("project.scheduled", ObjectRef::request(self.project), facts);
        Ok(())
    }
}

/// The shortest interval: one day.
const LEAST_MS: u64 = 86_400_000;
