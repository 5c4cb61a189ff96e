//! Ties a new handle to a patient of the hospital's datasets, in the custodian's private database.

use std::path::Path;

use medveil_custodian::patients::{EnrolmentCode, tie};
use medveil_custodian::store::Store;
use medveil_ledger::{ChainId, OrganisationId};
use medveil_node::Folder;

use super::super::output::get;
use crate::console::Console;
use crate::failure::Failure;
use crate::node_failure::unusable;
use crate::signer::Signer;

/// A patient of the hospital's datasets who has no wallet yet.
pub(super) struct Record {
    id: String,
    /// The custodian's folder.
    folder: std::path::PathBuf,
    chain: ChainId,
    organisation: OrganisationId,
}

impl Record {
    /// Looks a patient up at the custodian of a member's folder.
    pub(super) fn without_wallet(
        id: &str,
        member: &Path,
        signer: &Signer,
        console: &Console,
    ) -> Result<Record, Failure> {
        let settings = Folder::new(member).settings().map_err(|it| unusable(&it, console))?;
        let (chain, organisation) = (signer.chain(), signer.state(console)?.organisation);
        let folder = settings.releases.map(|releases| releases.within(member).folder);
        let folder = folder.filter(|folder| folder.is_dir()).ok_or_else(|| {
            let none = console.text("its node has run no custodian", "该节点未运行过托管程序");
            Failure::unusable(format!("{}: {none}", member.display()))
        })?;
        let store = Store::open(&folder.join("custodian.sqlite"), chain, organisation);
        let known = store.and_then(|store| store.tie(id)).map_err(Failure::unusable)?;
        // Another handle would leave the patient's consents and denials without effect.
        if let Some((known, _)) = known {
            let found =
                get(signer.client(), &format!("/api/v1/patients/{}", known.handle), console)?;
            if found["value"]["enrolment"] == "enrolled" {
                let has = console.text(
                    "this patient has a wallet; replace a lost one with `patient reenrol`",
                    "该患者已绑定钱包；如有遗失请用 `patient reenrol` 更换",
                );
                return Err(Failure::Refused(format!("patient/{}: {has}", known.handle)));
            }
        }
        Ok(Record { id: id.to_owned(), folder, chain, organisation })
    }

    /// Ties the patient to the handle of a code, in place of an earlier invitation.
    pub(super) fn tie(self, code: EnrolmentCode) -> Result<(), Failure> {
        tie(&self.folder, self.chain, self.organisation, &[(self.id, code)])
            .map_err(Failure::unusable)
    }
}
