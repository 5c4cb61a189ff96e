//! Fetches a project's releases into its study. Plain files exist only in a memory folder.

use std::collections::{BTreeMap, HashSet};
use std::path::{Path, PathBuf};
use std::{fs, io};

use medveil_custodian::project::{WITHDRAWN, left_out};
use medveil_deid_core::receipt::Receipt;
use medveil_enclave::evidence::{Contribution, Flow};
use medveil_enclave::{EnclaveError, Extract, Link, Loaded, Study, memory_folder};
use medveil_ledger::state::dataset::Dataset;
use medveil_ledger::state::release::Release;
use medveil_ledger::{ReleaseId, RequestId};
use medveil_omop::{PoolOptions, Shares};
use medveil_protocol::{Record, RequestRecord, paths};
use medveil_steward::command::enclave::{PlainTables, print_types};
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
    let (mut fetched, mut releases, mut hospitals) = (Vec::new(), BTreeMap::new(), Vec::new());
    for id in request.ask.datasets.iter() {
        let dataset = get::<Record<Dataset>>(client, &paths::dataset(id), console)?.value;
        let (release, out) = (ReleaseId::derive(project, *id), scratch.join(id.to_string()));
        releases.insert(release.to_string(), take(&custody, release, &out, console)?.version);
        let name = format!("{}/{}", dataset.organisation, dataset.label);
        let posted = get::<Record<Release>>(client, &paths::release(release), console)?.value;
        // A first delivery has no such list.
        let withdrawn = fs::read_to_string(out.join(WITHDRAWN)).unwrap_or_default().lines().count();
        hospitals.push(Contribution {
            name: Some(name.clone()),
            patients: posted.figures.patients,
            withdrawn: withdrawn as u64,
            left_out: left_out(&out),
        });
        fetched.push((name, out));
    }

    let mut plain = PlainTables::new(scratch.join("tables"), args.time_zone.clone());
    convert(&fetched, &mut plain)?;
    let is_linked =
        fetched.len() > 1 && receipt(&fetched[0].1)?.plan().is_ok_and(|plan| plan.links());
    let flow = Some(flow(hospitals, is_linked, &plain).map_err(Failure::invalid)?);
    let notation = std::mem::take(&mut plain.notation);
    let (tables, inexact) = (plain.tables.clone(), plain.inexact.clone());
    // The hospitals apply withdrawals, so the host needs no patient numbers.
    let (patients, register) = Default::default();
    let extract =
        Extract { tables, source: &plain, notation, flow, patients, register, inexact, releases };
    let Loaded { delivery, changed } = study.load(extract, args.epsilon)?;
    print_types(&study.tables()?, &changed, console);
    let number = delivery.number;
    console.note(console.say(
        format!("request/{project}: delivery {number} is loaded"),
        format!("request/{project}：第 {number} 批数据已载入"),
    ));
    Ok(())
}

/// Pools releases of the common model. Several others each get a folder, `OWNER/LABEL`.
fn convert(fetched: &[(String, PathBuf)], plain: &mut PlainTables) -> Result<(), Failure> {
    if fetched.iter().all(|(_, folder)| Shares::read(folder).is_some()) {
        pool(
            fetched,
            &PoolOptions { keeps_birth_dates: true, ..PoolOptions::default() },
            (&plain.folder, false),
        )?;
        plain.tables = pooled::tables(&plain.folder).map_err(Failure::invalid)?;
        for (_, folder) in fetched {
            plain.note_inexact(&receipt(folder)?);
        }
        return Ok(());
    }

    for (name, folder) in fetched {
        let prefix = if fetched.len() > 1 { format!("{name}/") } else { String::new() };
        plain.import(&prefix, folder, &receipt(folder)?)?;
    }
    Ok(())
}

/// Counts the persons in the tables. A linked person has one pseudonym at all hospitals.
fn flow(hospitals: Vec<Contribution>, is_linked: bool, plain: &PlainTables) -> io::Result<Flow> {
    let mut persons = HashSet::new();
    for table in &plain.tables {
        let Link::Patient(at) = table.link else { continue };
        table.for_each_row(plain, |row| {
            if !row[at].is_empty() && !persons.contains(&row[at]) {
                persons.insert(row[at].clone());
            }
            Ok(())
        })?;
    }
    let (persons, records) =
        (persons.len() as u64, hospitals.iter().map(|it| it.patients).sum::<u64>());
    Ok(Flow { hospitals, shared: is_linked.then_some(records.saturating_sub(persons)), persons })
}

fn receipt(release: &Path) -> Result<Receipt, Failure> {
    let text = fs::read_to_string(release.join("receipt.json")).map_err(Failure::invalid)?;
    Receipt::parse(&text).map_err(Failure::invalid)
}
