//! Applies the plan again, to the opened rows only.

use std::collections::{BTreeMap, BTreeSet};
use std::path::Path;
use std::sync::Arc;

use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::study::day_of_run;
use medveil_run::Settled;
use medveil_schema::Identifiers;
use medveil_scratch::Storage;

use crate::layout::{Layout, SchemaFile};
use crate::models::Facts;
use crate::openings::OpenedFile;
use crate::reason::Reason;
use crate::records::{self, Records, write_opened};
use crate::run::{Purpose, deidentify, loss_of};
use crate::settings::Settings;

/// The plan's result for the opened records of one file.
pub(crate) struct Rerun {
    /// The header in the output.
    pub(super) header: Option<Vec<u8>>,
    /// The released record for each record number of the source; `None` if the plan drops it.
    pub(super) records: BTreeMap<u64, Option<Vec<u8>>>,
    /// The highest privacy loss from noise of a released record, in millionths of epsilon.
    pub(super) epsilon: u64,
    /// The day for which ages were computed.
    pub(super) day: Date,
}

/// A file with opened records.
pub(crate) struct Opened<'a> {
    pub(crate) file: &'a OpenedFile,
    pub(crate) schema: &'a SchemaFile,
    pub(crate) layout: Layout,
    pub(crate) records: BTreeMap<u64, &'a [u8]>,
    /// The records that are said to be in the release.
    pub(crate) released: BTreeSet<u64>,
    /// The patients of the records that have one.
    pub(crate) patients: BTreeMap<u64, String>,
    /// The lookups of the owner's run, to replay.
    pub(crate) identifiers: &'a Arc<Identifiers>,
}

/// Applies a plan to the opened records of a file. Each keeps its position in the source. `plan`
/// must have no requirements for the whole table.
pub(crate) fn rerun(
    opened: &Opened<'_>,
    purpose: &Purpose<'_>,
    scratch: &Path,
) -> Result<Rerun, Reason> {
    let day = day_of_run(purpose.time_ms / 1_000);
    let all: BTreeSet<u64> = opened.records.keys().copied().collect();
    let RerunOutput { header, records: written, origins, mut epsilon } =
        run(opened, &all, purpose, scratch)?;
    // Outside of tables, the loss of a record depends on the number of its values. So only the
    // released records count.
    if !opened.layout.is_table() && opened.released.len() < all.len() {
        epsilon = match opened.released.is_empty() {
            true => 0,
            false => run(opened, &opened.released, purpose, scratch)?.epsilon,
        };
    }
    if opened.layout.format().is_folder() {
        let mut made: BTreeMap<u64, Vec<u8>> = origins.into_iter().zip(written).collect();
        let records = (0..).zip(all).map(|(at, record)| (record, made.remove(&at)));
        return Ok(Rerun { header, records: records.collect(), epsilon, day });
    }
    if written.len() == all.len() {
        let mut all: Vec<u64> = all.into_iter().collect();
        if let Some(order) = purpose.keys.order(purpose.release, purpose.plan, &opened.file.path) {
            all.sort_by_cached_key(|record| order.rank(*record));
        }
        let records = all.into_iter().zip(written).map(|(record, made)| (record, Some(made)));
        return Ok(Rerun { header, records: records.collect(), epsilon, day });
    }
    // Some records were dropped. Processing each alone shows which.
    let mut records = BTreeMap::new();
    for record in all {
        let written = run(opened, &BTreeSet::from([record]), purpose, scratch)?;
        records.insert(record, written.records.into_iter().next());
    }
    Ok(Rerun { header, records, epsilon, day })
}

struct RerunOutput {
    header: Option<Vec<u8>>,
    records: Vec<Vec<u8>>,
    /// For images, which of the chosen ones each was made of.
    origins: Vec<u64>,
    epsilon: u64,
}

fn run(
    opened: &Opened<'_>,
    chosen: &BTreeSet<u64>,
    purpose: &Purpose<'_>,
    scratch: &Path,
) -> Result<RerunOutput, Reason> {
    let failed = |error: std::io::Error| Reason::PlanFailed { fault: error.to_string() };
    let work = tempfile::Builder::new().prefix("audit-").tempdir_in(scratch).map_err(failed)?;
    let (input, output) = (work.path().join("in"), work.path().join("out"));
    let path = input.join(&opened.file.path);
    std::fs::create_dir_all(path.parent().unwrap_or(&input)).map_err(failed)?;
    let header = opened.file.header.as_ref().map(|header| header.record.as_slice());
    let records: Vec<&[u8]> =
        chosen.iter().filter_map(|record| opened.records.get(record).copied()).collect();
    write_opened(opened.layout, header, &records, &path, &Storage::Temporary)
        .map_err(|fault| Reason::Source { fault })?;
    let settled = Settled {
        format: Some(opened.layout.format()),
        hints: opened.layout.hints(),
        kinds: opened.schema.kinds(),
        patient: None,
        positions: records::positions(opened.layout, chosen.iter().copied().collect()),
    };
    let settled = BTreeMap::from([(opened.file.path.clone(), settled)]);
    let attributed = chosen.iter().filter_map(|record| {
        Some((opened.patients.get(record)?.as_str(), *opened.records.get(record)?))
    });
    let facts = Facts {
        owners: purpose.models.owners((&opened.file.path, opened.layout, header), attributed),
        identifiers: Some(Arc::clone(opened.identifiers)),
        ..Facts::default()
    };
    let (released, _) =
        deidentify(&input, &settled, facts, purpose, &output, &Settings::default())?;
    let made = Records::read(&output.join(&opened.file.path), &opened.file.path, opened.layout)?;
    let mut records = Vec::new();
    made.each(|_, record| records.push(record.to_vec()))?;
    Ok(RerunOutput {
        header: made.header().map(<[u8]>::to_vec),
        records,
        epsilon: loss_of(&released),
        origins: released.image_origins,
    })
}
