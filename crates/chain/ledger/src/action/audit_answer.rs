//! `audit.answer`: the custodian answers a challenge.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ChallengeId, Digest, ObjectRef};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::challenge::{Challenge, ChallengeRefusal};
use crate::state::key::Key;
use crate::state::opening_quota::{QUOTA_RULES, ROWS_PER_DRAW};
use crate::state::request::Subject;
use crate::transaction::Body;

/// Commits the owner of a release to the sealed openings that it sends to the auditor. Neither of
/// them can later claim that there were other openings.
///
/// # Rules
/// > CHA-2: the owner answers once, within 10,000 heights, with the digest of the sealed openings.
/// >
/// > CHA-6: from rules 5, an answer is recorded as the auditor's access to the dataset's rows.
///
/// See `docs/spec/accountability.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct AuditAnswer {
    /// The challenge.
    pub challenge: ChallengeId,
    /// Digest of the sealed openings.
    pub openings: Digest,
}

impl Execute for AuditAnswer {
    const SPEC: ActionSpec = ActionSpec {
        number: 111,
        name: "audit.answer",
        doc: Text {
            en: "answers a challenge with the digest of what was opened", zh: "答复质询"
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["CHA-2", "CHA-6"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let before = call.state.challenge(&self.challenge)?;
        let (challenge, height) = (before.value, call.height());
        if challenge.owner != call.caller.account.organisation {
            return Err(ChallengeRefusal::NotYours { organisation: challenge.owner }.into());
        }
        if challenge.answer.is_some() {
            return Err(ChallengeRefusal::Answered { challenge: self.challenge }.into());
        }
        if let Some(verdict) = challenge.verdict {
            return Err(ChallengeRefusal::Decided { challenge: self.challenge, verdict }.into());
        }
        if height > challenge.due {
            return Err(ChallengeRefusal::Late { due: challenge.due, height }.into());
        }
        let answer = Some(self.openings);
        call.state.append_version(
            &self.challenge,
            before.version,
            Challenge { answer, ..challenge },
        );
        call.emit(
            "audit.answered",
            ObjectRef::challenge(self.challenge),
            vec![fact("openings", self.openings)],
        );
        if call.parameters.rules >= QUOTA_RULES {
            record_access(call, self.challenge, &challenge)?;
        }
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Challenge::head_key(&self.challenge));
    }
}

/// CHA-6: the owner signs the answer, so the facts say who sees the rows.
fn record_access(
    call: &mut Call<'_, '_>,
    id: ChallengeId,
    challenge: &Challenge,
) -> Result<(), Halt> {
    let release = call.state.release(&challenge.release)?.value;
    let request = call.state.request(&release.request)?.value;
    let mut facts = vec![
        fact("viewer", challenge.auditor),
        fact("member", challenge.organisation),
        fact("dataset", release.dataset),
        fact("release", challenge.release),
        fact("version", challenge.version),
        fact("rows", u64::from(challenge.rows) * ROWS_PER_DRAW),
    ];
    if let Subject::Patient { patient, .. } = request.ask.subject {
        facts.push(fact("patient", patient));
    }
    call.emit("audit.opened", ObjectRef::challenge(id), facts);
    Ok(())
}
