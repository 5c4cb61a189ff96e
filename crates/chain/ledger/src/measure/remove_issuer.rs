//! `remove-issuer`: removes a certification authority.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{Class, Enact, Grounds, MeasureSpec};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, IssuerId, ObjectRef};
use crate::refusal::fact;
use crate::state::issuer::Issuer;

/// Removes a certification authority. Its certificates can no longer be registered, and registered
/// ones are no longer valid.
///
/// # Rules
/// > CERT-7: certificates of an issuer that was removed count as none, until it is admitted again.
///
/// See `docs/spec/governance.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct RemoveIssuer {
    /// The authority.
    pub issuer: IssuerId,
    /// The reason.
    pub grounds: Grounds,
}

impl Enact for RemoveIssuer {
    const SPEC: MeasureSpec = MeasureSpec {
        name: "remove-issuer",
        class: Class::Membership,
        doc: Text { en: "removes a certification authority", zh: "移除证书签发机构" },
        rules: &["CERT-1", "CERT-7"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn check(&self, call: &Call<'_, '_>) -> Result<(), Halt> {
        call.state.issuer(self.issuer).map(drop)
    }

    fn enact(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let (before, removed) = (call.state.issuer(self.issuer)?, Some(call.height()));
        call.state.append_version(&self.issuer, before.version, Issuer { removed, ..before.value });
        call.emit(
            "issuer.removed",
            ObjectRef::issuer(self.issuer),
            vec![fact("cause", self.grounds.cause), fact("details", self.grounds.details)],
        );
        Ok(())
    }
}
