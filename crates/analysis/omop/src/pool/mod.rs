//! Joins the releases of several hospitals into one data set that loads into the OMOP DDL.
//!
//! Only the recipient holds all releases. So it is the recipient's program that pools them, and
//! that measures what pooling adds to the risk.

mod concepts;
mod ddl;
mod dictionary;
mod eras;
mod events;
mod output;
mod persons;
mod site;
mod summary;

use std::collections::BTreeSet;
use std::path::Path;

use medveil_deid_core::job::Job;
use medveil_errors::{Message, message};

use self::concepts::Concepts;
pub use self::ddl::is_pooled;
use self::events::Events;
use self::output::Output;
use self::persons::Persons;
pub use self::persons::person_id;
pub use self::site::Site;
pub use self::summary::Summary;
use crate::csv::file_error;
use crate::{dates, vocabulary};

/// The folder with all that is no table of the model.
const ABOUT: &str = "about";

/// OMOP's concept for version 5.4 of the model.
const CDM_5_4: &str = "756265";

/// How releases are pooled.
#[derive(Default)]
pub struct PoolOptions<'a> {
    /// Whether the tables are Parquet rather than CSV.
    pub parquet: bool,
    /// The folder of a vocabulary that gives concept ids to the codes.
    pub vocabulary: Option<&'a Path>,
    /// The datasets of the study that have not been delivered.
    pub missing: Vec<String>,
    /// Whether whole birth dates stay, for a hosted study in CSV. The stated risk knows only years.
    pub keeps_birth_dates: bool,
}

/// Pools releases into the empty folder `out`.
///
/// # Errors
/// A release is unreadable or given twice, or a file cannot be written.
pub fn pool(
    mut sites: Vec<Site>,
    options: &PoolOptions<'_>,
    out: &Path,
    job: &Job<'_>,
) -> Result<Summary, Message> {
    if BTreeSet::from_iter(sites.iter().map(|site| site.receipt.output_root)).len() < sites.len() {
        return Err(message!("pool.input", "a release is given twice", "同一份发布被重复指定"));
    }
    site::name_all(&mut sites);
    let left_out = site::withdraw_from_all(&mut sites, job)?;
    let output = Output {
        folder: out,
        parquet: options.parquet,
        keeps_birth_dates: options.keeps_birth_dates,
    };
    let mut persons = Persons::new(sites.iter().all(|site| site.plan.links()));
    let mut concepts = Concepts::new(&sites, options.vocabulary, job)?;
    let mut events = Events::new(&output)?;
    let mut counts = Vec::new();
    for site in &sites {
        persons.add_site(site, job)?;
        counts.push(events.add_site(site, (&mut persons, &mut concepts), job)?);
    }
    events.finish(&output)?;
    persons.write(&output)?;
    concepts.write(&output)?;
    site::write_all(&sites, &output)?;
    write_source(options.vocabulary, &output, job)?;

    let summary = Summary::new(&sites, counts, (&persons, left_out), options);
    let (about, receipts) = (out.join(ABOUT), out.join(ABOUT).join("receipts"));
    std::fs::create_dir_all(&receipts).map_err(file_error(&receipts))?;
    sites.iter().try_for_each(|site| site.copy_receipt(&receipts))?;
    dictionary::write(&about.join("dictionary.csv"), &sites)?;
    summary.write(&about)?;
    Ok(summary)
}

/// Writes `cdm_source`, without which OHDSI's tools do not start.
fn write_source(folder: Option<&Path>, output: &Output<'_>, job: &Job<'_>) -> Result<(), Message> {
    let version = folder.map(|folder| vocabulary::version(folder, job)).transpose()?.flatten();
    let version = String::from_iter(version.as_deref().unwrap_or("unknown").chars().take(20));
    // The day of a hospital's export could reveal date shifts, so both days are that of pooling.
    let today = dates::today().map(|day| day.to_iso()).unwrap_or_default();
    let cells = [
        ("cdm_source_name", "Releases pooled by Medveil"),
        ("cdm_source_abbreviation", "medveil"),
        ("cdm_holder", "The recipient of the releases"),
        ("source_release_date", &today),
        ("cdm_release_date", &today),
        ("cdm_version", "5.4"),
        ("cdm_version_concept_id", CDM_5_4),
        ("vocabulary_version", &version),
    ];
    let mut table = output.table("cdm_source", &cells.map(|(name, _)| name))?;
    table.write(&cells.map(|(_, cell)| cell))?;
    table.finish()
}
