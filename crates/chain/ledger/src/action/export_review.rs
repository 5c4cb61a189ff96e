//! `export.review`: a regulator confirms or revokes papers.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, ObjectRef, OrganisationId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::export::{ExportRefusal, Filing, Review};
use crate::state::key::Key;
use crate::state::{Record, Versioned};
use crate::transaction::Body;

/// Confirms papers, or revokes them. It names their version, so that nobody confirms papers that
/// were replaced meanwhile.
///
/// # Rules
/// > EXP-4: data leave only with valid papers that a regulator has confirmed and not revoked.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ExportReview {
    /// The owner of the data.
    pub exporter: OrganisationId,
    /// The recipient.
    pub recipient: OrganisationId,
    /// The latest version of the filing.
    pub version: u64,
    /// Whether the papers count from now on.
    pub confirm: bool,
}

impl Execute for ExportReview {
    const SPEC: ActionSpec = ActionSpec {
        number: 262,
        name: "export.review",
        doc: Text {
            en: "confirms or revokes the papers of an export", zh: "确认或撤销出境材料"
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Staff],
            roles: &[Role::Regulator],
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["EXP-4"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let ExportReview { exporter, recipient, confirm, .. } = *self;
        let id = Filing::id(exporter, recipient);
        let found = call.state.latest::<Filing>(&id)?;
        let Versioned { version, value, .. } =
            found.ok_or(ExportRefusal::NoPapers { exporter, recipient })?;
        if self.version != version {
            return Err(ExportRefusal::Version { expected: version, got: self.version }.into());
        }
        let review = if confirm { Review::Confirmed } else { Review::Revoked };
        let facts = vec![
            fact("filing", id),
            fact("member", recipient),
            fact("review", review),
            fact("paper", value.paper),
        ];
        call.state.append_version(&id, version, Filing { review, ..value });
        call.emit("export.reviewed", ObjectRef::organisation(exporter), facts);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Filing::head_key(&Filing::id(self.exporter, self.recipient)));
    }
}
