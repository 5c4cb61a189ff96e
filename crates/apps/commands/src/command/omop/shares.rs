//! States the unmapped shares of the hospitals behind an answer.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use maud::html;
use medveil_client::{Client, HttpLedger};
use medveil_custodian::common_model::stated_shares;
use medveil_errors::Language::{En, Zh};
use medveil_ledger::DatasetId;
use medveil_ledger::state::job::Job;
use medveil_omop::{Binding, Shares};
use medveil_report::html::say;
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use serde::Serialize;

use crate::command::consortium::output::chain;

/// The shares of the hospitals whose data are in the common model, by name.
#[derive(Default, Serialize)]
pub(in crate::command) struct Statement(BTreeMap<String, Shares>);

impl Statement {
    /// From mapped folders on this machine.
    pub(in crate::command) fn of_folders(folders: &[PathBuf]) -> Result<Statement, Failure> {
        let mut all = BTreeMap::new();
        for folder in folders {
            let Some(text) = Binding::text_in(folder).map_err(Failure::invalid)? else { continue };
            let shares = Binding::parse(&text).map_err(Failure::invalid)?.shares();
            let whole = folder.canonicalize().map_err(Failure::invalid)?;
            all.insert(whole.file_name().unwrap_or_default().to_string_lossy().into(), shares);
        }
        Ok(Statement(all))
    }

    /// From the ledger, for the versions that a job has read.
    pub(in crate::command) fn of_job(
        client: &Client,
        job: &Job,
        console: &Console,
    ) -> Result<Statement, Failure> {
        let datasets = job.hospitals.iter().map(|(name, dataset)| {
            let version = job.joined.get(name).map(|joined| joined.dataset_version);
            (name.to_string(), *dataset, version.unwrap_or(u64::MAX))
        });
        Statement::of_datasets(client, datasets, console)
    }

    /// From the ledger, for names with their datasets and versions.
    pub(in crate::command) fn of_datasets(
        client: &Client,
        datasets: impl IntoIterator<Item = (String, DatasetId, u64)>,
        console: &Console,
    ) -> Result<Statement, Failure> {
        let ledger = HttpLedger::new(client.clone(), chain(client, console)?);
        let mut all = BTreeMap::new();
        for (name, dataset, version) in datasets {
            let shares = stated_shares(&ledger, dataset, version).map_err(Failure::unusable)?;
            all.extend(shares.map(|shares| (name, shares)));
        }
        Ok(Statement(all))
    }

    /// A line for each hospital and table.
    pub(in crate::command) fn note(&self, console: &Console) {
        for (name, shares) in &self.0 {
            for line in shares.lines() {
                console.note(format_args!("{name}: {}", line.in_language(console.language())));
            }
        }
    }

    /// Adds `coverage.json` to the folder of an answer, and a section to its report.
    pub(in crate::command) fn add_to_answer(&self, folder: &Path) -> Result<(), Failure> {
        if self.0.is_empty() {
            return Ok(());
        }
        let section = html! {
            h2 { (say("Unmapped data", "未映射的数据")) }
            p { (say(
                "A query cannot match rows that are unmapped or left out.",
                "查询无法匹配未映射或未纳入的记录。",
            )) }
            ul {
                @for (name, shares) in &self.0 {
                    @for line in shares.lines() {
                        li { bdi { (name) } ": " (say(line.in_language(En), line.in_language(Zh))) }
                    }
                }
            }
        };
        let report = folder.join("answer.html");
        let mut page = std::fs::read_to_string(&report).map_err(Failure::unusable)?;
        page.insert_str(page.rfind("</main>").unwrap_or(page.len()), &section.into_string());
        std::fs::write(report, page).map_err(Failure::unusable)?;
        let json = serde_json::to_string_pretty(self).map_err(Failure::unusable)?;
        std::fs::write(folder.join("coverage.json"), json + "\n").map_err(Failure::unusable)
    }
}
