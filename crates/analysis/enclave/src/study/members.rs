//! The people of a study, and their access codes.

use serde::{Deserialize, Serialize};

use super::{Status, Study, label};
use crate::key::random;
use crate::{EnclaveError, Result};

/// What a member does. A role never changes, so no author can become a reviewer.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub enum Role {
    Researcher,
    Reviewer,
}

/// Someone who has shown their access code, or has signed in at a node.
#[derive(Clone, Debug)]
pub struct Member {
    name: String,
    role: Role,
}

#[derive(Serialize, Deserialize)]
pub(super) struct Account {
    name: String,
    role: Role,
    /// The tag of the access code, unless that is revoked.
    code: Option<String>,
}

impl Study {
    /// Returns a person's new access code, which replaces any earlier one.
    pub fn invite(&self, name: &str, role: Role) -> Result<String> {
        let (name, code) = (label(name)?, hex::encode(&random()?[..20]));
        let tag = Some(self.key.tag("code", &code));
        self.update(|state| {
            match state.members.iter_mut().find(|account| account.is_called(&name)) {
                Some(account) if account.role != role => return Err(EnclaveError::OtherRole(name)),
                Some(account) => account.code = tag,
                None => state.members.push(Account { name, role, code: tag }),
            }
            Ok(code)
        })
    }

    /// Ends a person's access, and takes back their approvals of outputs that are still held.
    pub fn revoke(&self, name: &str) -> Result<()> {
        let name = label(name)?;
        self.update(|state| {
            let account = state.members.iter_mut().find(|account| account.is_called(&name));
            let account = account.ok_or(EnclaveError::NoMember(name))?;
            account.code = None;
            for entry in state.runs.iter_mut().filter(|entry| entry.run.status == Status::Held) {
                entry.approvals.retain(|approval| approval.reviewer != account.name);
            }
            Ok(())
        })
    }

    pub fn sign_in(&self, code: &str) -> Result<Member> {
        // The tags are keyed, so the time of a comparison tells nothing about a code.
        let tag = Some(self.key.tag("code", code));
        let account = self.state()?.members.into_iter().find(|account| account.code == tag);
        let Account { name, role, .. } = account.ok_or(EnclaveError::UnknownCode)?;
        Ok(Member { name, role })
    }
}

impl Member {
    /// **Skips the access code.** The caller has authenticated this person, and knows their role.
    pub fn assume_authenticated(name: String, role: Role) -> Self {
        Self { name, role }
    }

    pub fn name(&self) -> &str {
        &self.name
    }

    pub fn role(&self) -> Role {
        self.role
    }

    pub(super) fn require(&self, role: Role) -> Result<()> {
        (self.role == role).then_some(()).ok_or(EnclaveError::WrongRole)
    }
}

impl Account {
    fn is_called(&self, name: &str) -> bool {
        self.name.to_lowercase() == name.to_lowercase()
    }
}
