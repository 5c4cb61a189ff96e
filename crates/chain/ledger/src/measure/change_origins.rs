//! `change-origins`: sets the pages and apps in which passkeys may be used, in addition to those of
//! the genesis.

use std::collections::BTreeSet;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{Class, Enact, MeasureSpec};
use crate::Text;
use crate::call::{Call, Halt};
use crate::genesis::Genesis;
use crate::id::{ChainId, ObjectRef};
use crate::passkeys::{Origin, OriginRefusal, PasskeyOrigins, is_origin};
use crate::refusal::fact;
use crate::state::Versioned;
use crate::state::charter::Charter;

/// Replaces the origins that members allow in addition to those of the genesis, from the next
/// transaction on.
///
/// # Rules
/// > PAR-3: something must change.
/// >
/// > PAR-4: an origin is an app, or a page of the relying party.
///
/// See `docs/spec/parameters.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ChangeOrigins {
    /// All additional origins.
    pub origins: BTreeSet<Origin>,
}

impl Enact for ChangeOrigins {
    const SPEC: MeasureSpec = MeasureSpec {
        name: "change-origins",
        class: Class::Parameters,
        doc: Text {
            en: "changes where passkeys may be used", zh: "更改可使用通行密钥的来源"
        },
        rules: &["PAR-3", "PAR-4"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        let (origins, max) = (self.origins.len() as u64, Genesis::MAX_ORIGINS as u64);
        if origins > max { Err(OriginRefusal::TooMany { origins, max }.into()) } else { Ok(()) }
    }

    fn check(&self, call: &Call<'_, '_>) -> Result<(), Halt> {
        let charter: Versioned<Charter> =
            call.state.latest(&())?.expect("the genesis writes the charter");
        let id = charter.value.relying_party.id;
        if let Some(origin) = self.origins.iter().find(|origin| !is_origin(origin.as_str(), &id)) {
            return Err(OriginRefusal::Foreign { origin: origin.to_string(), id }.into());
        }
        let before = call.state.latest::<PasskeyOrigins>(&())?;
        let before = before.map(|before| before.value.origins).unwrap_or_default();
        if before == self.origins { Err(OriginRefusal::NoChange {}.into()) } else { Ok(()) }
    }

    fn enact(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let after = PasskeyOrigins { origins: self.origins.clone() };
        match call.state.latest::<PasskeyOrigins>(&())? {
            Some(before) => call.state.append_version(&(), before.version, after),
            None => call.state.create(&(), after),
        }
        call.emit(
            "parameters.changed",
            ObjectRef::parameters(),
            vec![fact("passkey-origins", self.origins.len())],
        );
        Ok(())
    }
}
