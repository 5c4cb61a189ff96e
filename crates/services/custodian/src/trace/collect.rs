//! Indexes the pseudonyms of posted releases, and puts the roots on the ledger.
//!
//! It works from the finished files and their receipt, so it does not depend on how a release is
//! made. Releases of earlier versions of Medveil are indexed too, while their files exist.

use std::collections::BTreeSet;
use std::path::Path;

use medveil_anonymity::fingerprint::{SEED, push};
use medveil_deid_core::cell::{identity, same_header};
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::{FileReceipt, Receipt, RuleReceipt};
use medveil_ledger::state::contract::Contract;
use medveil_ledger::state::release::Release;
use medveil_ledger::state::request::Request;
use medveil_ledger::state::trail::TrailEntry;
use medveil_ledger::{Digest, Outcome, ReleaseId};
use medveil_omop::{PERSON_ID, person_id};
use rusqlite::params;

use super::index::{Commitment, Header, Index, Tag, tag};
use super::words::pseudonyms;
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError};
use crate::interrupt::Interrupt;
use crate::layout::Layout;
use crate::ledger::{Ledger, latest};
use crate::reason::Reason;
use crate::records::Records;
use crate::retry;
use crate::statement::holder;
use crate::store::{Store, StoreError, integer, number};
use crate::vault::Vault;

/// The deliveries that were looked at. `due` is the height from which the root of an index is put
/// on the ledger. It is null once that is done, and if there is no index.
pub(crate) const TABLES: &str = "
    CREATE TABLE IF NOT EXISTS traced (
        release BLOB NOT NULL, version INTEGER NOT NULL, due INTEGER, PRIMARY KEY (release, version)
    ) WITHOUT ROWID;
";

/// A column with more distinct pseudonyms than this, and than twice the patients, numbers rows. It
/// is left out, since it would make the index as large as the release.
const MAX_DISTINCT: usize = 1_000_000;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Indexes the posted releases that have not been looked at.
    pub(crate) fn index_releases(&mut self) -> Result<(), CustodianError> {
        let sql = "SELECT release, version FROM given WHERE posted = 1 \
                   EXCEPT SELECT release, version FROM traced";
        for (id, version) in self.store.deliveries(sql)? {
            let since = std::time::Instant::now();
            let index = match self.index_release(id, version) {
                Ok(index) => index,
                Err(JobError::Reason(reason)) => {
                    tracing::warn!(release = %id, version, "leaks cannot be traced: {reason}");
                    None
                }
                Err(JobError::Error(error)) => return Err(error),
            };
            if let Some(index) = &index {
                index.write(&self.settings.folder)?;
                self.record_step("index pseudonyms", since);
            }
            self.store.set_traced(id, version, index.map(|_| 0))?;
        }
        Ok(())
    }

    /// Puts the roots of new indexes on the ledger.
    pub(crate) fn notarise_indexes(&self) -> Result<(), CustodianError> {
        let sql = "SELECT release, version FROM traced WHERE due NOT NULL";
        let height = self.ledger.tip()?.height;
        for (id, version) in self.store.deliveries(sql)? {
            if !retry::is_due(&self.ledger, self.store.trace_due(id, version)?)? {
                continue;
            }
            let (header, _) = Header::read(&Index::path(&self.settings.folder, id, version))?;
            let note = header.commitment.note();
            let is_done = latest::<TrailEntry>(&self.ledger, &note.object)?
                .is_some_and(|entry| entry.value.organisation == self.ledger.organisation())
                || self.act(note)? == Outcome::Applied;
            self.store.set_traced(id, version, (!is_done).then_some(retry::after(height)))?;
        }
        Ok(())
    }

    /// The index of a delivery; `None` if it is destroyed or has no pseudonyms.
    fn index_release(&self, id: ReleaseId, version: u64) -> Result<Option<Index>, JobError> {
        let folder = self.release_folder(id, version);
        let Some(release) = latest::<Release>(&self.ledger, &id)?.filter(|_| folder.exists())
        else {
            return Ok(None);
        };
        let Release { request, dataset, .. } = release.value;
        let asked = latest::<Request>(&self.ledger, &request)?.ok_or(Reason::Destroyed)?.value;
        let contract = latest::<Contract>(&self.ledger, &asked.ask.contract)?;
        let contract = contract.ok_or(Reason::Destroyed)?.value;
        let unusable = |fault: String| Reason::Source { fault: format!("receipt.json: {fault}") };
        let receipt = std::fs::read_to_string(folder.join("receipt.json"))
            .map_err(|error| unusable(error.to_string()))?;
        let receipt = Receipt::parse(&receipt).map_err(|error| unusable(error.to_string()))?;
        // It is derived, so that a restored custodian makes the index whose root is on the ledger.
        let salt = Digest(*self.dataset(dataset)?.1.subkey(&["trace-salt", &id.to_string()]));
        let members = self.store.members(id, version)?.into_iter().collect();
        let (tags, tagged) = Default::default();
        let mut collector = Collector { salt, members, tags, tagged, prefix: 0 };
        for file in &receipt.files {
            collector.add_file(&folder, file, &file.detailed(&receipt.files).rules)?;
        }
        let Collector { mut tags, prefix, .. } = collector;
        tags.sort_unstable();
        tags.dedup();
        let linked = Plan::from_json(&receipt.plan.to_string()).is_ok_and(|plan| plan.links());
        let commitment = Commitment::new((id, version), salt, &tags, prefix as u64, linked);
        let contract = format!("{}/{}", contract.organisation, contract.label);
        let header = Header::new(commitment, request, contract, holder(&self.ledger, &asked)?);
        Ok((!tags.is_empty()).then_some(Index { header, tags }))
    }
}

/// Gathers the pseudonyms of a release's files.
struct Collector {
    salt: Digest,
    /// The hospital's own ids of the patients. One that a plan keeps or masks must not outlast
    /// the release.
    members: foldhash::HashSet<String>,
    tags: Vec<Tag>,
    /// The fingerprints of the values that have their tags.
    tagged: foldhash::HashSet<u64>,
    prefix: usize,
}

impl Collector {
    fn add_file(
        &mut self,
        folder: &Path,
        file: &FileReceipt,
        rules: &[RuleReceipt],
    ) -> Result<(), Reason> {
        let Some(layout) = Layout::of_source(&file.format) else { return Ok(()) };
        let path = folder.join(&file.path);
        if file.output.records == 0 {
            return Ok(());
        }
        let is_pseudonym = |rule: &&RuleReceipt| {
            // The basic profile of DICOM gives the patient a pseudonym.
            matches!(rule.action.as_str(), "pseudonymize" | "hash" | "profile")
        };
        let mut rules = rules.iter().filter(is_pseudonym).peekable();
        if rules.peek().is_none() {
            return Ok(());
        }
        let records = Records::read(&path, &file.path, layout.released())?;
        if !layout.is_table() {
            return self.add_column(&records, "", usize::MAX);
        }
        let names = rules.filter_map(|rule| {
            let column = rule.matched.split_once(" -> ").map_or(&*rule.matched, |(_, rest)| rest);
            column.strip_prefix("column ")
        });
        // A contract may have withheld a column.
        let header = records.header().and_then(|header| layout.access().names(layout, header));
        let is_released = |name: &&str| {
            header.as_ref().is_none_or(|all| all.iter().any(|own| same_header(own, name)))
        };
        let limit = MAX_DISTINCT.max(2 * self.members.len());
        let names: BTreeSet<&str> = names.filter(is_released).collect();
        names.into_iter().try_for_each(|name| self.add_column(&records, name, limit))
    }

    /// Adds a column, unless it has more than `limit` distinct values.
    fn add_column(&mut self, records: &Records, name: &str, limit: usize) -> Result<(), Reason> {
        // The distinct values stand in one text, which saves an allocation for each.
        let (mut text, mut ends) = (String::new(), Vec::new());
        let (mut seen, mut last) = (foldhash::HashSet::default(), None);
        records.each_cell(name, |cell| {
            let Some(cell) = cell.filter(|_| ends.len() <= limit) else { return };
            let own = fingerprint(cell);
            if last.replace(own) != Some(own) && seen.insert(own) {
                text.push_str(cell);
                ends.push(text.len());
            }
        })?;
        if ends.len() <= limit {
            let starts = std::iter::once(&0).chain(&ends);
            let values = starts.zip(&ends).map(|(start, end)| &text[*start..*end]);
            self.add_values(values.clone());
            // The recipient's pooled tables have a number in place of the pseudonym.
            if name == PERSON_ID {
                let values = values.filter(|value| self.is_pseudonym(value));
                let ids = Vec::from_iter(values.map(|value| person_id(value).to_string()));
                self.add_values(ids.iter().map(String::as_str));
            }
        }
        Ok(())
    }

    fn is_pseudonym(&self, value: &str) -> bool {
        !value.contains('*') && !self.members.contains(&*identity(value))
    }

    /// Adds the distinct values of one column.
    fn add_values<'a>(&mut self, values: impl Iterator<Item = &'a str>) {
        let (mut first, mut shared) = (None::<String>, None::<usize>);
        for value in values {
            if !self.is_pseudonym(value) {
                continue;
            }
            // Most values recur in several tables.
            let is_new = self.tagged.insert(fingerprint(value));
            for pseudonym in pseudonyms(value) {
                self.tags.extend(is_new.then(|| tag(self.salt, &pseudonym)));
                let Some(first) = &first else {
                    first = Some(pseudonym);
                    continue;
                };
                let pairs = first.bytes().zip(pseudonym.bytes());
                let length = pairs.take_while(|(one, other)| one == other).count();
                shared = Some(shared.map_or(length, |shared| shared.min(length)));
            }
        }
        self.prefix = self.prefix.max(shared.unwrap_or(0));
    }
}

fn fingerprint(value: &str) -> u64 {
    push(SEED, value)
}

impl Store {
    /// The releases and versions that a query selects.
    fn deliveries(&self, sql: &str) -> Result<Vec<(ReleaseId, u64)>, StoreError> {
        let mut statement = self.db.prepare_cached(sql)?;
        let rows = statement.query_map([], |row| Ok((ReleaseId(row.get(0)?), number(row, 1)?)))?;
        Ok(rows.collect::<Result<_, _>>()?)
    }

    fn trace_due(&self, id: ReleaseId, version: u64) -> Result<u64, StoreError> {
        let sql = "SELECT due FROM traced WHERE release = ?1 AND version = ?2";
        Ok(self.db.query_row(sql, params![id.0, integer(version)], |row| number(row, 0))?)
    }

    /// Lets the next turn index a delivery whose files were missing.
    pub(crate) fn set_untraced(&self, id: ReleaseId, version: u64) -> Result<(), StoreError> {
        let sql = "DELETE FROM traced WHERE release = ?1 AND version = ?2";
        self.db.execute(sql, params![id.0, integer(version)])?;
        Ok(())
    }

    fn set_traced(&self, id: ReleaseId, version: u64, due: Option<u64>) -> Result<(), StoreError> {
        let sql = "INSERT OR REPLACE INTO traced VALUES (?1, ?2, ?3)";
        self.db.execute(sql, params![id.0, integer(version), due.map(integer)])?;
        Ok(())
    }
}
