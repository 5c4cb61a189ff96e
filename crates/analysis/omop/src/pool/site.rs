//! One hospital's release.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use medveil_deid_core::action::Change;
use medveil_deid_core::input::read_text;
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::{FileReceipt, Receipt};
use medveil_errors::{Coded as _, Message, message};

use super::output::Output;
use crate::csv::file_error;
use crate::model::{Domain, Field, PERSON_ID};
use crate::source::{EachCells, Table};

const RECEIPT: &str = "receipt.json";
const MAX_RECEIPT: u64 = 256 << 20;
/// The column for which a plan decides whether hospitals are named.
pub(super) const NAME: &str = "care_site_name";

/// A release of a dataset in the common model.
pub struct Site {
    /// Its name in the pooled tables.
    pub(super) name: String,
    /// Its `care_site_id`, from 1.
    pub(super) number: u32,
    pub(super) folder: PathBuf,
    pub(super) receipt: Receipt,
    pub(super) plan: Plan,
    /// The pseudonyms whose rows are not pooled.
    withdrawn: BTreeSet<String>,
}

impl Site {
    /// Whether a folder holds a release of any kind.
    pub fn is_release(folder: &Path) -> bool {
        folder.join(RECEIPT).is_file()
    }

    /// Opens the release of the hospital with this name.
    ///
    /// # Errors
    /// The folder holds no release, or one of other tables than a mapping makes.
    pub fn open(name: &str, folder: &Path, job: &Job<'_>) -> Result<Site, Message> {
        let path = folder.join(RECEIPT);
        let text = read_text(&path, MAX_RECEIPT).map_err(file_error(&path))?;
        let receipt = Receipt::parse(&text).map_err(|error| error.located(path.display()))?;
        let plan = receipt.plan().map_err(|error| error.located(path.display()))?;
        let is_mapped = |file: &FileReceipt| {
            let domain = Domain::ALL.into_iter().find(|domain| file.path == file_name(*domain));
            let Some(domain) = domain else { return Ok(false) };
            let details = Field::DETAILS.into_iter().filter_map(|it| domain.detail_column(it));
            let columns =
                Vec::from_iter(details.chain(domain.columns().into_iter().map(From::from)));
            let headers = Table::open(&folder.join(&file.path), job)?.headers;
            Ok(headers.iter().all(|header| columns.contains(header)))
        };
        let are_mapped: Result<Vec<bool>, Message> = receipt.files.iter().map(is_mapped).collect();
        if are_mapped?.contains(&false) {
            return Err(message!(
                "pool.input",
                "{}: this release is not in the common model; its dataset needs a mapping",
                "{}：该发布不是通用数据模型；其数据集须先配置映射",
                folder.display()
            ));
        }
        let (name, folder) = (name.to_owned(), folder.to_owned());
        Ok(Site { name, number: 0, folder, receipt, plan, withdrawn: BTreeSet::new() })
    }

    /// States the pseudonyms that the hospital has taken back from its earlier deliveries.
    #[must_use]
    pub fn with_withdrawn(self, withdrawn: BTreeSet<String>) -> Site {
        Site { withdrawn, ..self }
    }

    pub(super) fn has(&self, domain: Domain) -> bool {
        self.receipt.files.iter().any(|file| file.path == file_name(domain))
    }

    /// Passes these cells of each row to `each`, unless its patient is withdrawn. A column that was
    /// not released is empty.
    pub(super) fn each_row(
        &self,
        domain: Domain,
        columns: &[&str],
        job: &Job<'_>,
        each: EachCells<'_>,
    ) -> Result<(), Message> {
        let name = file_name(domain);
        let Some(file) = self.receipt.files.iter().find(|file| file.path == name) else {
            return Ok(());
        };
        let (path, mut rows) = (self.folder.join(name), 0);
        let table = Table::open(&path, job)?;
        let names = std::iter::once(&PERSON_ID).chain(columns);
        let columns = Vec::from_iter(names.map(|name| table.position(name)));
        table.each_row(&columns, job, &mut |cells| {
            rows += 1;
            if self.withdrawn.contains(cells[0]) { Ok(()) } else { each(&cells[1..]) }
        })?;
        let (path, released) = (path.display(), file.output.records);
        if rows != released {
            return Err(message!(
                "pool.input",
                "{path} has {rows} rows, but its receipt has {released}; fetch the release again",
                "{path} 有 {rows} 行，而回执记载为 {released} 行；请重新获取该发布"
            ));
        }
        Ok(())
    }

    pub(super) fn copy_receipt(&self, folder: &Path) -> Result<(), Message> {
        let to = folder.join(format!("site-{}.json", self.number));
        std::fs::copy(self.folder.join(RECEIPT), &to).map(drop).map_err(file_error(&to))
    }

    fn may_be_named(&self) -> bool {
        let rule = self.plan.rule_for_column(NAME, Some(Kind::Institution));
        rule.is_some_and(|at| self.plan.rules[at].action.method().change == Change::Kept)
    }
}

/// Numbers the sites, and gives them pseudonyms unless all plans keep the names of institutions.
/// Their order follows from the keys of the releases, so it is the same in every delivery.
pub(super) fn name_all(sites: &mut [Site]) {
    sites.sort_by_key(|site| (site.receipt.key_commitment, site.receipt.study.clone()));
    let are_named = sites.iter().all(Site::may_be_named);
    for (number, site) in (1..).zip(sites) {
        site.number = number;
        if !are_named {
            site.name = format!("site-{number}");
        }
    }
}

/// Withdraws from all linked sites whomever one has withdrawn. The rest of a person would be false
/// data: without the hospital where they died, they survive. Returns the number of such persons
/// whom a site still delivers.
pub(super) fn withdraw_from_all(sites: &mut [Site], job: &Job<'_>) -> Result<usize, Message> {
    let linked = sites.iter().filter(|site| site.plan.links());
    let withdrawn = BTreeSet::from_iter(linked.flat_map(|site| site.withdrawn.iter().cloned()));
    if withdrawn.is_empty() {
        return Ok(0);
    }
    let mut delivered = BTreeSet::new();
    for site in sites.iter_mut().filter(|site| site.plan.links()) {
        site.each_row(Domain::Person, &[PERSON_ID], job, &mut |row| {
            delivered.extend(withdrawn.get(row[0]));
            Ok(())
        })?;
        site.withdrawn.clone_from(&withdrawn);
    }
    Ok(delivered.len())
}

/// Writes the sites. OMOP's events name only a provider, so each site is one too.
pub(super) fn write_all(sites: &[Site], output: &Output<'_>) -> Result<(), Message> {
    for table in ["care_site", "provider"] {
        let mut writer = output.table(table, &["care_site_id", "provider_id", NAME])?;
        for Site { number, name, .. } in sites {
            writer.write(&[
                &number.to_string(),
                &number.to_string(),
                name.trim_start_matches(['=', '+', '-', '@']),
            ])?;
        }
        writer.finish()?;
    }
    Ok(())
}

fn file_name(domain: Domain) -> String {
    format!("{}.csv", domain.table())
}
