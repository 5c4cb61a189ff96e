//! The records of an attempt: a copy of every table, with the rows of consenting patients only. A
//! query and its analysis set read this copy and nothing else of the dataset.

use std::collections::BTreeSet;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::kind::{Class, Kind};
use medveil_jobs::{Query, Records, SCHEMA_FILE};
use medveil_ledger::state::job::JobFault;
use medveil_ledger::{DatasetId, ReleaseId};
use medveil_run::table_of_part;
use medveil_schema::{Column, Schema};
use medveil_scratch::SealedNames;
use medveil_table::{Hints, Job as Run};

use super::folder::{read, write};
use super::{Part, Stop, is_exact};
use crate::classes::scope::Scope;
use crate::custodian::Custodian;
use crate::error::{JobError, file_fault};
use crate::files::make_private;
use crate::interrupt::Interrupt;
use crate::layout::SchemaFile;
use crate::ledger::{Ledger, Tip};
use crate::placed::{text_at, withheld_items};
use crate::reason::Reason;
use crate::record_patients::RecordPatients;
use crate::records::MAX_RECORD;
use crate::settings::Place;
use crate::store::Given;
use crate::vault::Vault;

/// The folder with the consented records of a job.
const TABLES: &str = "tables";

impl Part {
    fn source_fault(&self, error: impl Into<JobError>) -> Stop {
        let reason = match error.into() {
            JobError::Error(error) => return Stop::Error(error),
            JobError::Reason(reason @ Reason::Held { .. }) => return Stop::OnHold(reason),
            JobError::Reason(reason) => reason,
        };
        tracing::warn!(job = %self.id, reason = reason.name(), "{reason}");
        match reason {
            Reason::SourceChanged { .. } | Reason::SourceUnsteady { .. } => Stop::Later,
            _ => Stop::Leave(JobFault::Source),
        }
    }
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Copies the rows of the patients whose consents permit the use. Returns the version of the
    /// dataset and the height at which the consents were read.
    pub(super) fn copy_records(&mut self, part: &Part) -> Result<(u64, u64), Stop> {
        // The review follows the choice of the height, so it has seen every refusal up to there.
        let tip = self.ledger.tip()?;
        self.review_for_selection()?;
        let least = part.grant.obligations.min_cohort.into();
        let (version, patients) = self.write_records(part, tip, least)?;
        if is_exact(&self.ledger, part.id, part.grant.obligations.plan)? {
            let entry = self.entry(part.id, part.job.attempt, part.grant.request.organisation);
            self.note_population(&entry, &patients)?;
        }
        // The patients' part of the price is divided by this list.
        if part.grant.terms.price.fen > 0 {
            let id = self.dataset_of(part);
            let release = ReleaseId::derive(part.id, id);
            let given = Given { release, version: part.job.attempt.into(), patients };
            self.store.set_members(&given, id.0, part.grant.request.organisation)?;
        }
        Ok((version, tip.height))
    }

    /// Writes that copy, if it has at least `least` patients. Returns the version of the dataset,
    /// and the patients.
    pub(super) fn write_records(
        &self,
        part: &Part,
        tip: Tip,
        least: u64,
    ) -> Result<(u64, BTreeSet<String>), Stop> {
        let id = self.dataset_of(part);
        let (version, dataset) = self.current(id).map_err(|error| part.source_fault(error))?;
        let (settings, _) = self.dataset(id).map_err(|error| part.source_fault(error))?;
        let patients = RecordPatients::read(&dataset, &settings.patient);
        let patients = patients.map_err(|error| part.source_fault(error))?;
        let members = self.consenting(id, &patients.distinct(), &part.grant, tip);
        let members = members.map_err(|error| part.source_fault(error))?;
        // A pause lasts as long as a hold concerns these patients, so they are noted first.
        part.note_patients(&members)?;
        self.check_holds(id, &part.grant, tip, &members)
            .map_err(|error| part.source_fault(error))?;
        if (members.len() as u64) < least {
            return Err(Stop::Leave(JobFault::FewPatients));
        }
        let folder = part.file(TABLES);
        make_private(&folder)?;
        if let Place::Folder(source) = &settings.path
            && source.is_dir()
            && let Some(schema) = read(&source.join(SCHEMA_FILE))?
        {
            write(&folder.join(SCHEMA_FILE), &schema)?;
        } else if let Some(dictionary) = described(&dataset.schema) {
            write(&folder.join(SCHEMA_FILE), dictionary.to_toml().as_bytes())?;
        }
        let (granted, schema) = (&part.grant.request.ask.classes, &dataset.schema);
        let scope = Scope { granted, schema, patient: &settings.patient, selection: None };
        // A job goes on after a restart.
        let storage = self.storage(settings).map_err(|error| part.source_fault(error))?;
        let mut names = SealedNames::new(&folder).map_err(file_fault(&folder))?;
        for (at, records) in dataset.files.iter().enumerate() {
            let runs =
                patients.runs(at).filter(|(_, id)| id.is_some_and(|id| members.contains(id)));
            let mut rows: Vec<u64> = runs.flat_map(|(rows, _)| rows).collect();
            let hidden = hidden_items(records, &dataset.schema[at], scope);
            let hidden = hidden.map_err(|error| part.source_fault(error))?;
            rows.retain(|row| hidden.binary_search(row).is_err());
            let is_part = table_of_part(TABLES, &records.name).is_some();
            // A table without consenting patients is empty, not missing.
            if records.layout.is_table()
                && (is_part || patients.runs(at).any(|(_, id)| id.is_some()))
            {
                let path = names.place(&records.name).map_err(file_fault(&folder))?;
                let written = records.write_part(&rows, &path, &storage);
                written.map_err(|error| part.source_fault(error))?;
            }
        }
        names.finish(&storage).map_err(file_fault(&folder))?;
        Ok((version, members))
    }

    /// The source columns that a query needs, if the grant and the registered schema allow each.
    pub(super) fn query_records(&self, part: &Part, query: &Query) -> Result<Records, Stop> {
        let run = Run {
            threads: self.settings.threads,
            memory: self.settings.memory_mib.get() << 20,
            max_record: MAX_RECORD,
            hints: Hints::default(),
            cancelled: &AtomicBool::new(false),
            progress: &|_| (),
        };
        let found = self.dataset(self.dataset_of(part));
        let (settings, _) = found.map_err(|error| part.source_fault(error))?;
        let records = query.read_by_patient(&settings.patient, &[part.file(TABLES)], &run);
        let records = records.map_err(|error| part.leave(&error))?;
        let latest = self.store.versions(settings.label)?.pop();
        let schema = &latest.and_then(|(.., text)| SchemaFile::parse(&text)).unwrap_or_default();
        let granted = &part.grant.request.ask.classes;
        let scope = Scope { granted, schema, patient: &settings.patient, selection: None };
        for table in records.all_tables() {
            let is_own = |file: &&SchemaFile| {
                table_of_part(TABLES, &file.path).as_ref().unwrap_or(&file.path) == &table.name
            };
            let files: Vec<_> = schema.iter().filter(is_own).collect();
            for (column, _) in &table.columns {
                if files.is_empty() || !files.iter().all(|file| scope.covers_column(file, column)) {
                    tracing::warn!(job = %part.id, column, "the column's class is not granted");
                    return Err(Stop::Leave(JobFault::NoColumn));
                }
                if files.iter().any(|file| is_withheld(file, column, scope)) {
                    tracing::warn!(job = %part.id, column, "it is or holds a withheld variable");
                    return Err(Stop::Leave(JobFault::NoColumn));
                }
                // The reader confines the identifiers that it detects to joins, but it has seen
                // fewer rows than the registration.
                let finding = table.findings.iter().find(|finding| finding.name == *column);
                if files.iter().any(|file| identifies(file.content_kind(column)))
                    && !identifies(finding.and_then(|finding| finding.kind))
                {
                    tracing::warn!(job = %part.id, column, "the column is a registered identifier");
                    return Err(Stop::Leave(JobFault::Identifies));
                }
            }
        }
        Ok(records)
    }

    pub(super) fn dataset_of(&self, part: &Part) -> DatasetId {
        part.job.hospitals[&self.ledger.organisation()]
    }
}

/// The registered dictionary, unless it is an older one, which queries have never read.
fn described(files: &[SchemaFile]) -> Option<Schema> {
    let tables = files.iter().filter_map(|file| file.confirmed.clone());
    let tables = Vec::from_iter(tables.filter(|table| table.data_class.is_some()));
    (!tables.is_empty()).then(|| Schema::new(tables))
}

/// The numbers of the rows whose item no query may read.
fn hidden_items(
    records: &crate::records::Records,
    file: &SchemaFile,
    scope: Scope<'_>,
) -> Result<Vec<u64>, Reason> {
    let items = withheld_items(file, |item| is_hidden(item, file, scope));
    let (layout, mut rows) = (records.layout, Vec::new());
    if !items.is_empty() {
        records.each(|row, record| {
            if layout
                .access()
                .cells(layout, record)
                .is_none_or(|cells| items.contains(text_at(&cells)))
            {
                rows.push(row);
            }
        })?;
    }
    Ok(rows)
}

/// Whether no query may read a variable, or a field or part of its cells.
fn is_withheld(file: &SchemaFile, name: &str, scope: Scope<'_>) -> bool {
    let parts = file.placed_in(name).filter(|(_, place)| place.item_column().is_none());
    let own = file.placed().filter(|(variable, _)| variable.name == name);
    file.completed().entry(name).is_some_and(|entry| entry.is_new)
        || parts.chain(own).any(|(variable, _)| is_hidden(variable, file, scope))
}

fn is_hidden(variable: &Column, file: &SchemaFile, scope: Scope<'_>) -> bool {
    variable.remove || identifies(variable.kind) || !scope.grants(file, &variable.name)
}

fn identifies(kind: Option<Kind>) -> bool {
    matches!(kind.map(Kind::class), Some(Class::DirectIdentifier | Class::FreeText))
}
