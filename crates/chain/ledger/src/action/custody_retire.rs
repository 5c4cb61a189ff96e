//! `custody.retire`: retires object versions with compromised keys.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, CustodyId, ObjectRef};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::custody::{Custody, CustodyRefusal, Retirement};
use crate::state::key::Key;
use crate::transaction::Body;

/// Retires the versions of an object up to one. Members destroy them as soon as a later version is
/// in custody, which has a new data key.
///
/// # Rules
/// > CUS-6: the owner or a regulator retires versions that exist and are not retired yet.
///
/// See `docs/spec/accountability.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct CustodyRetire {
    /// The object.
    pub object: CustodyId,
    /// The last version that is retired.
    pub version: u64,
}

impl Execute for CustodyRetire {
    const SPEC: ActionSpec = ActionSpec {
        number: 290,
        name: "custody.retire",
        doc: Text {
            en: "retires versions of an object whose keys others may have",
            zh: "废止密钥可能外泄的托管对象版本",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator, Capacity::Custodian],
            roles: Role::ALL,
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["CUS-6"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let CustodyRetire { object, version } = *self;
        let kept = call.state.custody(&object)?;
        let organisation = kept.value.organisation;
        if organisation != call.caller.account.organisation && call.caller.role != Role::Regulator {
            return Err(CustodyRefusal::NotYours { object, organisation }.into());
        }
        let before = call.state.latest::<Retirement>(&object)?;
        let (retired, number) = before.map_or((0, 0), |it| (it.value.version, it.version));
        if version <= retired || version > kept.version {
            return Err(CustodyRefusal::Retired { version, retired, latest: kept.version }.into());
        }
        call.state.append_version(&object, number, Retirement { version });
        let facts = vec![fact("version", version), fact("owner", organisation)];
        call.emit("custody.retired", ObjectRef::custody(object), facts);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.extend([Custody::head_key(&self.object), Retirement::head_key(&self.object)]);
    }
}
