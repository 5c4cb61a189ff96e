//! Ties a new handle to a patient of the hospital's datasets, in the custodian's private database.

use std::path::Path;

use medveil_client::ClientError;
use medveil_custodian::Settings;
use medveil_custodian::patients::{CodeKey, EnrolmentCode, tie};
use medveil_custodian::store::Store;
use medveil_ledger::state::patient::{Enrolment, Patient};
use medveil_ledger::{AccountId, ChainId, OrganisationId};
use medveil_node::Folder;
use medveil_protocol::paths;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use crate::node_failure::{IntoFailure as _, unusable};
use crate::signer::Signer;

/// A patient of the hospital's datasets who has no wallet yet.
pub(super) struct Record {
    id: String,
    /// The code of the next invitation, if there is a key to derive it from.
    pub(super) code: Option<EnrolmentCode>,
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
        let (chain, organisation) = (signer.chain(), signer.state(console)?.organisation);
        let (settings, store) = open(member, chain, organisation, console)?;
        // Another handle would leave the patient's consents without effect.
        let is_invited = |handle: AccountId| match signer
            .client()
            .get_as::<medveil_protocol::Record<Patient>>(&paths::patient(handle))
        {
            Ok(found) if found.value.enrolment == Enrolment::Enrolled => {
                let has = console.text(
                    "this patient already has a key; replace a lost one with `patient reenrol`",
                    "该患者已绑定密钥；如有遗失请用 `patient reenrol` 更换",
                );
                Err(Failure::Refused(format!("patient/{handle}: {has}")))
            }
            Ok(_) => Ok(true),
            Err(ClientError::Problem(problem)) if matches!(problem.status, 403 | 404) => Ok(false),
            Err(error) => Err(error.failure(console)),
        };
        if let Some((known, _)) = store.tie(id).map_err(Failure::unusable)? {
            is_invited(known.handle)?;
        }
        let key = CodeKey::read(&settings, chain, organisation).map_err(Failure::unusable)?;
        let mut number = 0;
        while let Some(key) = &key
            && is_invited(AccountId::derive(chain, &key.code(id, number).key().public()))?
        {
            number += 1;
        }
        let code = key.map(|key| key.code(id, number));
        Ok(Record { id: id.to_owned(), code, folder: settings.folder, chain, organisation })
    }

    /// Ties the patient to the handle of a code, in place of an earlier invitation.
    pub(super) fn tie(self, code: EnrolmentCode) -> Result<(), Failure> {
        tie(&self.folder, self.chain, self.organisation, &[(self.id, code)])
            .map_err(Failure::unusable)
    }
}

/// `medveil patient link`.
#[derive(clap::Args, Debug)]
pub struct LinkArgs {
    /// The patient's handle
    patient: AccountId,
    /// The patient's id in the hospital's datasets
    #[arg(long, value_name = "ID")]
    record: String,
    /// The member's folder
    #[arg(long, value_name = "DIR")]
    dir: std::path::PathBuf,
    /// Print one JSON object
    #[arg(long)]
    json: bool,
}

pub(super) fn link(args: &LinkArgs, console: &Console) -> Result<(), Failure> {
    let (folder, patient) = (Folder::new(&args.dir), args.patient);
    let fail = |refusal| unusable(&refusal, console);
    let chain = folder.genesis().map_err(fail)?.chain_id();
    let (_, store) =
        open(&args.dir, chain, folder.settings().map_err(fail)?.organisation, console)?;
    if !store.link(patient, &args.record).map_err(Failure::unusable)? {
        let fault =
            console.text("not an unlinked handle of this hospital", "不是本院未关联的患者账号");
        return Err(Failure::Refused(format!("patient/{patient}: {fault}")));
    }
    if args.json {
        return console.json(&serde_json::json!({ "patient": patient }));
    }
    console.print(format_args!("patient/{patient} {}", console.text("is linked", "已关联")))
}

/// The settings and the private database of a member's custodian.
fn open(
    member: &Path,
    chain: ChainId,
    organisation: OrganisationId,
    console: &Console,
) -> Result<(Settings, Store), Failure> {
    let settings = Folder::new(member).settings().map_err(|refusal| unusable(&refusal, console))?;
    let settings = settings.releases.map(|releases| releases.within(member));
    let settings = settings.filter(|settings| settings.folder.is_dir()).ok_or_else(|| {
        let none = console.text("its node has run no custodian", "该节点未运行过托管程序");
        Failure::unusable(format!("{}: {none}", member.display()))
    })?;
    let store = Store::open(&settings.folder.join("custodian.sqlite"), chain, organisation);
    Ok((settings, store.map_err(Failure::unusable)?))
}
