//! `export.file`: an owner of data files its papers for a recipient abroad.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::call::{Call, Halt};
use crate::id::{ChainId, Digest, ObjectRef, OrganisationId};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::Record;
use crate::state::contract::ContractRefusal;
use crate::state::export::{ExportRefusal, Filing, MAX_PAPERS_MS, Review, Route};
use crate::state::key::Key;
use crate::state::organisation::Organisation;
use crate::transaction::Body;

/// Files the digests of the papers for one recipient. They replace earlier ones, and count once a
/// regulator has confirmed them.
///
/// # Rules
/// > EXP-3: an owner files an impact assessment and the paper of a route for each recipient, valid
/// > for at most three years.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct ExportFile {
    /// The recipient.
    pub recipient: OrganisationId,
    /// The route.
    pub route: Route,
    /// The digest of the impact assessment.
    pub impact: Digest,
    /// The digest of the paper of the route.
    pub paper: Digest,
    /// The end of their validity, in milliseconds since 1970.
    pub until_ms: u64,
}

impl Execute for ExportFile {
    const SPEC: ActionSpec = ActionSpec {
        number: 261,
        name: "export.file",
        doc: Text {
            en: "files the papers for a recipient abroad",
            zh: "提交面向境外接收方的出境材料",
        },
        authority: Authority {
            capacities: &[Capacity::Administrator],
            roles: Role::ALL,
            key: KeyUse::Master,
            while_frozen: false,
        },
        rules: &["EXP-3"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let ExportFile { recipient, route, impact, paper, until_ms } = *self;
        let (exporter, now_ms) = (call.caller.account.organisation, call.now_ms());
        if until_ms <= now_ms || until_ms - now_ms > MAX_PAPERS_MS {
            return Err(ExportRefusal::Validity { until_ms, now_ms, max_ms: MAX_PAPERS_MS }.into());
        }
        if !call.state.has(&Organisation::head_key(&recipient))? {
            return Err(ContractRefusal::UnknownOrganisation { organisation: recipient }.into());
        }
        let id = Filing::id(exporter, recipient);
        let before = call.state.latest::<Filing>(&id)?.map_or(0, |before| before.version);
        let review = Review::Filed;
        let filing = Filing { exporter, recipient, route, impact, paper, until_ms, review };
        call.state.append_version(&id, before, filing);
        let facts = vec![
            fact("filing", id),
            fact("version", before + 1),
            fact("member", recipient),
            fact("route", route),
            fact("impact", impact),
            fact("paper", paper),
        ];
        call.emit("export.filed", ObjectRef::organisation(exporter), facts);
        Ok(())
    }

    fn reads(&self, _: &Body, keys: &mut Vec<Key>) {
        keys.push(Organisation::head_key(&self.recipient));
    }
}
