//! Extension actions: those added since rules 3.
//!
//! [`Action`] and its encoding are closed, so that existing programs can decode every block. An
//! extension action therefore travels as a `committee.post` in round 255, which earlier rules
//! always refuse: `session` is the action's number, and `payload` its encoding (TX-15).
//! Convert one with `Action::from`, and get it back with [`Action::extension`].

use serde::{Serialize, Serializer};

use crate::action::{self, Action, ActionSpec, CommitteePost, Execute, Tagged};
use crate::call::{Call, Halt};
use crate::encoding::Canonical;
use crate::id::ChainId;
use crate::state::custody::CommitteePayload;
use crate::state::key::Key;
use crate::transaction::Body;

/// The round that marks an envelope.
const ENVELOPE: u8 = u8::MAX;

macro_rules! extensions {
    ($($(#[$attribute:meta])* $action:ident;)*) => {
        /// An extension action.
        #[derive(Clone, Debug, PartialEq, Eq)]
        #[non_exhaustive]
        pub enum Extension {
            $(
                #[doc = concat!("See [`action::", stringify!($action), "`].")]
                $(#[$attribute])*
                $action(action::$action),
            )*
        }

        /// Every extension action, in the order of their numbers.
        pub const EXTENSIONS: &[ActionSpec] = &[$(<action::$action as Execute>::SPEC),*];

        impl Action {
            /// The extension action in this envelope. `None` for any other action, and for an
            /// unknown number or an invalid payload.
            pub fn extension(&self) -> Option<Extension> {
                let Action::CommitteePost(post) = self else { return None };
                let number = spec(post)?.number;
                $(
                    if number == <action::$action as Execute>::SPEC.number {
                        let decoded = Canonical::decode(post.payload.as_ref());
                        return decoded.ok().map(Extension::$action);
                    }
                )*
                None
            }
        }

        impl Extension {
            pub(crate) fn verify(&self, chain: ChainId) -> Result<(), Halt> {
                match self { $(Extension::$action(action) => action.verify(chain)),* }
            }

            pub(crate) fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
                match self { $(Extension::$action(action) => action.execute(call)),* }
            }

            pub(crate) fn reads(&self, body: &Body, keys: &mut Vec<Key>) {
                match self { $(Extension::$action(action) => action.reads(body, keys)),* }
            }
        }

        impl Serialize for Extension {
            fn serialize<S: Serializer>(&self, s: S) -> Result<S::Ok, S::Error> {
                match self {
                    $(Extension::$action(action) => {
                        let name = <action::$action as Execute>::SPEC.name;
                        Tagged { name, action }.serialize(s)
                    })*
                }
            }
        }

        /// Reads the fields of the extension action with this name, if there is one.
        pub(crate) fn from_json(
            name: &str,
            fields: serde_json::Value,
        ) -> Option<serde_json::Result<Action>> {
            $(
                if name == <action::$action as Execute>::SPEC.name {
                    return Some(serde_json::from_value::<action::$action>(fields).map(Into::into));
                }
            )*
            None
        }

        $(
            impl From<action::$action> for Action {
                fn from(action: action::$action) -> Self {
                    wrap(&action)
                }
            }
        )*
    };
}

extensions! {
    ConsentRecord;
    ContractRequireSignatures;
    ContractAssume;
    ProjectSetTeam;
    ProjectOrder;
    ProjectSchedule;
    ProjectRenew;
    DeliveryDescribe;
    DeliveryAttest;
    JobConfirm;
    CareOpen;
    ContractAllowSummaries;
    DatasetUpdate;
    DeletionOrder;
    ExportDeclare;
    ContractHost;
    RunStart;
    RunApprove;
    RunRelease;
    ContractExtend;
    ProjectRefuseRenewal;
}

/// The registration of the action that an envelope names.
pub(crate) const fn spec(post: &CommitteePost) -> Option<ActionSpec> {
    let mut index = 0;
    while post.round == ENVELOPE && index < EXTENSIONS.len() {
        if EXTENSIONS[index].number as u64 == post.session {
            return Some(EXTENSIONS[index]);
        }
        index += 1;
    }
    None
}

fn wrap<A: Execute + Canonical>(action: &A) -> Action {
    let payload = CommitteePayload::new(action.encode())
        .expect("the fields of an extension action are bounded to fit its envelope");
    CommitteePost { session: A::SPEC.number.into(), round: ENVELOPE, payload }.into()
}
