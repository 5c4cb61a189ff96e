//! The `medveil consent` commands for decisions that a hospital records.

pub mod extract;
pub(super) mod holds;
pub mod import;
pub(super) mod persons;
pub mod verify;
pub(super) mod with_dataset;

use std::path::Path;

use medveil_client::{Client, HttpLedger};
use medveil_custodian::register::{RegisterError, Spellings, search_spellings};
use medveil_custodian::store::Store;
use medveil_custodian::{CustodianError, Reader as _, Settings, preview};
use medveil_errors::message;
use medveil_ledger::OrganisationId;
use medveil_node::Folder;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use crate::node_failure::unusable;
use crate::signer::Signer;

/// A hospital's folder, with the ledger as its node has it.
pub(super) struct Hospital {
    pub(super) id: OrganisationId,
    pub(super) settings: Settings,
    pub(super) ledger: HttpLedger,
}

impl Hospital {
    pub(super) fn open(dir: &Path, client: &Client, console: &Console) -> Result<Self, Failure> {
        let (folder, fail) = (Folder::new(dir), |refusal| unusable(&refusal, console));
        let ledger = HttpLedger::new(client.clone(), folder.genesis().map_err(fail)?.chain_id());
        // This also checks that the node is on the folder's chain.
        ledger.tip().map_err(Failure::unusable)?;
        let member = folder.settings().map_err(fail)?;
        let settings = member.releases.unwrap_or_default().within(dir);
        Ok(Self { id: member.organisation, settings, ledger })
    }

    /// Opens the folder of the signer's own hospital.
    pub(super) fn for_signer(
        dir: &Path,
        signer: &Signer,
        console: &Console,
    ) -> Result<Self, Failure> {
        let hospital = Self::open(dir, signer.client(), console)?;
        let owner = hospital.id.to_string();
        if signer.state(console)?.organisation != hospital.id {
            return Err(Failure::refusal(message!(
                "consent.other_hospital",
                "use an account of `{owner}`, which owns this folder",
                "此文件夹属于 `{owner}`，请使用该机构的账户"
            )));
        }
        Ok(hospital)
    }

    pub(super) fn store(&self) -> Result<Store, Failure> {
        // The custodian makes its database when it gets its first dataset.
        let file = self.settings.folder.join("custodian.sqlite");
        if self.settings.datasets.is_empty() && !file.exists() {
            let error = message!("consent.no_dataset", "add a dataset first", "请先添加数据集");
            return Err(Failure::invalid(error));
        }
        let store = Store::open(&file, self.ledger.chain(), self.id).map_err(Failure::unusable)?;
        match store.compare_anchors(&self.ledger, self.id) {
            // The user may not be allowed to read the state. The custodian compares them too.
            Ok(()) | Err(CustodianError::Ledger(_)) => Ok(store),
            Err(error) => Err(Failure::unusable(error)),
        }
    }

    /// Visits the patients of all datasets. Returns `false`, with a note, if some are unavailable.
    pub(super) fn visit_patients(
        &self,
        console: &Console,
        visit: impl FnMut(&str),
    ) -> Result<bool, Failure> {
        let is_complete =
            preview::visit_patients(self.settings.clone(), &self.ledger, self.id, visit)
                .map_err(Failure::unusable)?;
        if !is_complete {
            note_unchecked_ids(console);
        }
        Ok(is_complete)
    }

    /// Finds how the datasets spell these ids.
    fn spellings<'a>(&self, ids: impl IntoIterator<Item = &'a str>) -> Result<Spellings, Failure> {
        search_spellings(self.settings.clone(), &self.ledger, self.id, ids)
            .map_err(Failure::unusable)
    }
}

fn note_unchecked_ids(console: &Console) {
    console.note(console.text(
        "patient ids were not checked: a dataset is unregistered or unreadable",
        "有数据集尚未登记或无法读取，未核对患者编号",
    ));
}

/// An error of the consent register as the failure of a command.
pub(super) fn failed(error: RegisterError) -> Failure {
    match error {
        RegisterError::Invalid(message) => Failure::invalid(message),
        RegisterError::Table(error) => error.into(),
        RegisterError::Incomplete { batch } => incomplete_register(batch),
        error => Failure::unusable(error),
    }
}

fn incomplete_register(batch: u64) -> Failure {
    Failure::refusal(message!(
        "custodian.register_incomplete",
        "the consent register does not match batch {batch} on the ledger; nothing was \
         changed. First repeat the imports and records since the backup, in their order. \
         If some are lost, use `consent import --accept-loss`",
        "知情同意登记簿与账本上的第 {batch} 批不符，未作任何更改。\
         请先按原顺序重做备份之后的导入和代录；\
         如有记录无法找回，请用 `consent import --accept-loss`"
    ))
}

/// Lists the first few row numbers.
pub(super) fn some_rows(rows: &[usize]) -> String {
    const SHOWN: usize = 10;
    let first = super::output::join(rows.iter().take(SHOWN), ", ");
    if rows.len() > SHOWN { format!("{first}, ... ({})", rows.len()) } else { first }
}
