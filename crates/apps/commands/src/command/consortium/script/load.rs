//! Fetches a project's releases into its study. Plain files exist only in a memory folder.

use std::collections::BTreeMap;
use std::fs;
use std::path::{Path, PathBuf};

use medveil_deid_core::receipt::Receipt;
use medveil_enclave::{EnclaveError, Extract, Study, memory_folder};
use medveil_ledger::state::dataset::Dataset;
use medveil_ledger::{ReleaseId, RequestId};
use medveil_omop::{PoolOptions, Shares};
use medveil_protocol::{Record, RequestRecord, paths};
use medveil_steward::command::enclave::PlainTables;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;

use super::super::output::get;
use super::super::release_files::take;
use super::{ServeArgs, pooled};
use crate::command::omop::pool::pool;
use crate::custody_client::connect;

pub(super) fn run(args: &ServeArgs, project: RequestId, console: &Console) -> Result<(), Failure> {
    let folder = args.folder.join(project.to_string());
    let study = Study::open(&folder)?;
    let scratch = memory_folder::find(&folder).ok_or(EnclaveError::OnLedger)?;
    let custody = connect(super::signer(&args.node, console)?, console)?;
    let client = custody.signer().client();

    let request = get::<RequestRecord>(client, &paths::request(project), console)?.value;
    let (mut fetched, mut releases) = (Vec::new(), BTreeMap::new());
    for id in request.ask.datasets.iter() {
        let dataset = get::<Record<Dataset>>(client, &paths::dataset(id), console)?.value;
        let (release, out) = (ReleaseId::derive(project, *id), scratch.join(id.to_string()));
        releases.insert(release.to_string(), take(&custody, release, &out, console)?.version);
        fetched.push((format!("{}/{}", dataset.organisation, dataset.label), out));
    }

    let plain = convert(&fetched, scratch.join("tables"))?;
    let (tables, inexact) = (plain.tables.clone(), plain.inexact.clone());
    // The hospitals apply withdrawals, so the host needs no patient numbers.
    let (patients, register) = Default::default();
    let extract = Extract { tables, source: &plain, patients, register, inexact, releases };
    let number = study.load(extract, args.epsilon)?.number;
    console.note(console.say(
        format!("request/{project}: delivery {number} is loaded"),
        format!("request/{project}：第 {number} 批数据已载入"),
    ));
    Ok(())
}

/// Pools releases of the common model. Several others each get a folder, `OWNER/LABEL`.
fn convert(fetched: &[(String, PathBuf)], out: PathBuf) -> Result<PlainTables, Failure> {
    let mut plain = PlainTables::new(out);
    if fetched.iter().all(|(_, folder)| Shares::read(folder).is_some()) {
        pool(fetched, &PoolOptions::default(), (&plain.folder, false))?;
        plain.tables = pooled::tables(&plain.folder).map_err(Failure::invalid)?;
        for (_, folder) in fetched {
            plain.note_inexact(&receipt(folder)?);
        }
        return Ok(plain);
    }

    for (name, folder) in fetched {
        let prefix = if fetched.len() > 1 { format!("{name}/") } else { String::new() };
        plain.import(&prefix, folder, &receipt(folder)?)?;
    }
    Ok(plain)
}

fn receipt(release: &Path) -> Result<Receipt, Failure> {
    let text = fs::read_to_string(release.join("receipt.json")).map_err(Failure::invalid)?;
    Receipt::parse(&text).map_err(Failure::invalid)
}
