//! Keeps a project's pseudonyms, date shifts and noise as its earlier deliveries have derived them.
//!
//! Beside the key, a pseudonym depends on the model of its column. That model is inferred, so a new
//! version of the dataset or of Medveil may find another. What a delivery has settled is read from
//! its receipt, once, and stored. Later deliveries follow it through their
//! [amendments](crate::amendments), which an auditor gets too.

use std::collections::BTreeMap;

use medveil_deid_core::action::Change;
use medveil_deid_core::cell::same_header;
use medveil_deid_core::identity::Precedent;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::{FORMAT_V1, Receipt};
use medveil_ledger::state::release::Release;
use medveil_ledger::{DatasetId, ReleaseId, RequestId, Versioned};
use medveil_schema::{Column, Table, ValueType};
use medveil_table::SUBJECT_KINDS;
use rusqlite::{OptionalExtension as _, params};
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::DeliveryId;
use super::comparison::read_receipt;
use super::continuation::{engine_name, posted_before};
use crate::amendments::{Amendments, change};
use crate::changes::file_at;
use crate::custodian::Custodian;
use crate::error::JobError;
use crate::interrupt::Interrupt;
use crate::layout::{Layout, SchemaFile};
use crate::ledger::Ledger;
use crate::models::{Models, set_patients};
use crate::store::{Store, StoreError, integer};
use crate::vault::Vault;

/// It is added to older files, whose readers ignore it.
pub(crate) const TABLE: &str = "
    -- What the deliveries of a project up to this one have settled, as JSON.
    CREATE TABLE IF NOT EXISTS precedent (
        release BLOB NOT NULL, version INTEGER NOT NULL, settled TEXT NOT NULL,
        PRIMARY KEY (release, version)
    ) WITHOUT ROWID;
";

/// What the deliveries of a project have settled. It is stored, so its names must not change.
#[derive(Default, Serialize, Deserialize)]
pub(crate) struct ProjectPrecedent {
    pub(crate) study: Precedent,
    /// The columns that have had pseudonyms, by file and name.
    keys: BTreeMap<String, BTreeMap<String, KeyForm>>,
}

/// The parts of a column's model on which its pseudonyms depend.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub(crate) struct KeyForm {
    kind: Option<Kind>,
    space: Option<String>,
    integer: bool,
    pad: Option<u8>,
    trim: bool,
}

/// How far the rules of a delivery had come. Medveil 0.4 and earlier ran a plan under those that
/// its text named.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum FormerRules {
    /// Columns were taken one by one.
    Plain,
    /// The registration's first model was followed as it was.
    Schema,
    /// Its better model was followed, and a built-in plan was raised to the contract's limit.
    Checked,
    /// The check before each release decided on keys, and labels were kept between deliveries.
    FrozenLabels,
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// What a request's delivery `number` must follow.
    pub(crate) fn precedent(
        &self,
        (request, number): (RequestId, u64),
        dataset: DatasetId,
        plan: &Plan,
    ) -> Result<ProjectPrecedent, JobError> {
        let mut next = posted_before(&self.ledger, (request, number), dataset)?;
        let mut precedent = ProjectPrecedent::default();
        let mut unread = Vec::new();
        while let Some(posted) = next {
            if let Some(stored) = self.store.precedent(delivery_id(&posted))? {
                precedent = stored;
                break;
            }
            next = posted_before(&self.ledger, (posted.value.request, posted.version), dataset)?;
            unread.push(posted);
        }

        for posted in unread.iter().rev() {
            let files = self.schema_of(dataset, posted.value.figures.dataset_version)?;
            if let Some(receipt) = self.posted_receipt(posted) {
                precedent.add_receipt(&receipt, &files, plan);
                self.store.set_precedent(delivery_id(posted), &precedent)?;
            } else if implied_precedent(&posted.value, plan) != Precedent::default() {
                let patient = &self.dataset(dataset)?.0.patient;
                precedent.add_lost_receipt(&posted.value, &files, plan, patient);
            }
        }
        Ok(precedent)
    }

    /// Stores what a release has settled before its files go, since a request may continue it.
    pub(crate) fn keep_precedent(&self, latest: &Versioned<Release>) -> Result<(), JobError> {
        let Release { request, dataset, .. } = latest.value;
        let plan = self.posted_receipt(latest).and_then(|receipt| receipt.plan().ok());
        let Some(plan) = plan else { return Ok(()) };
        match self.precedent((request, latest.version + 1), dataset, &plan) {
            // A dataset that has left the settings must not hold up a destruction.
            Ok(_) | Err(JobError::Reason(_)) => Ok(()),
            Err(error) => Err(error),
        }
    }

    /// The receipt in a delivery's folder, unless it is that of an attempt which was never posted.
    pub(crate) fn posted_receipt(&self, posted: &Versioned<Release>) -> Option<Receipt> {
        let (id, number) = delivery_id(posted);
        let receipt = read_receipt(&self.release_folder(id, number))?;
        (receipt.output_root == posted.value.figures.root.0).then_some(receipt)
    }
}

impl ProjectPrecedent {
    /// Amends a schema where it would give other pseudonyms, shifts or noise.
    pub(crate) fn impose(
        &self,
        files: &mut [SchemaFile],
        amendments: &mut Amendments,
        plan: &Plan,
        patient: &str,
    ) {
        if let Some(first) = files.first().filter(|_| self.study != Precedent::default()) {
            amendments.set_precedent(&first.path, self.study);
            amendments.apply(files);
        }
        let schema = Models::new(files, plan, patient).schema();
        for table in schema.tables() {
            let Some(file) = file_at(files, &table.file) else { continue };
            for column in &table.columns {
                let Some(form) = self.form_for(file, column, schema.tables()) else { continue };
                if form != KeyForm::of(column) && form.applied_to(column, file, plan).is_some() {
                    amendments.set_key_form(&file.path, &column.name, form);
                }
            }
        }
        amendments.apply(files);
    }

    /// The form that a column had, or else that of the columns which it joins.
    fn form_for(&self, file: &SchemaFile, column: &Column, tables: &[Table]) -> Option<KeyForm> {
        let own = self.form_of(&file.path, &column.name);
        let joined = self.form_of_key(column, tables);
        // The steward may join two columns that were delivered apart.
        let declared = file.confirmed.as_ref().and_then(|table| entry(table, &column.name));
        let is_declared = declared.is_some_and(|declared| declared.key.is_some());
        let settled = if is_declared { joined.or(own) } else { own.or(joined) };
        let settled = settled.or_else(|| self.form_in_renamed_file(file, column))?;

        // Zeros that a new export has lost are restored, whatever the earlier ones needed.
        let (pad, trim) = match own.filter(|own| own.pad.is_some()) {
            Some(own) => (own.pad, own.trim),
            None => (column.pad, column.trim),
        };
        Some(KeyForm { pad, trim, ..settled.clone() })
    }

    fn form_of(&self, file: &str, name: &str) -> Option<&KeyForm> {
        let columns = self.keys.get(file)?;
        let respelt = || columns.iter().find(|(known, _)| same_header(known, name));
        columns.get(name).or_else(|| respelt().map(|(_, form)| form))
    }

    /// The form of the delivered columns with this column's key. That of a patient's own column
    /// comes first, and then that of a primary one.
    fn form_of_key(&self, column: &Column, tables: &[Table]) -> Option<&KeyForm> {
        let key = column.key.as_ref()?;
        let mut found = Vec::new();
        for table in tables {
            for other in table.columns.iter().filter(|other| other.key.as_ref() == Some(key)) {
                let is_patient = table.patient.as_ref() == Some(&other.name);
                let form = self.form_of(&table.file, &other.name);
                found.extend(form.map(|form| ((!is_patient, !other.primary), form)));
            }
        }
        found.into_iter().min_by_key(|(rank, _)| *rank).map(|(_, form)| form)
    }

    /// Exports often name their files by date. A header counts if it had one form in all files.
    fn form_in_renamed_file(&self, file: &SchemaFile, column: &Column) -> Option<&KeyForm> {
        if self.keys.contains_key(&file.path) || column.key.is_none() && column.kind.is_none() {
            return None;
        }
        let mut forms = self.keys.keys().filter_map(|other| self.form_of(other, &column.name));
        let first = forms.next()?;
        forms.all(|form| form == first).then_some(first)
    }

    /// Adds a delivery from the registered `files`. Where it differs from an earlier one, the
    /// recipient works with the later.
    fn add_receipt(&mut self, receipt: &Receipt, files: &[SchemaFile], plan: &Plan) {
        self.study = receipt.precedent();
        let tables = match receipt.schema() {
            Some(schema) => schema.tables().to_vec(),
            None => {
                let tables = tables_without_models(files);
                self.study.plain_keys |= !tables.is_empty();
                tables
            }
        };
        for (file, name, form) in key_forms(&tables, plan) {
            self.keys.entry(file.to_owned()).or_default().insert(name.to_owned(), form);
        }
    }

    /// Adds another engine's delivery whose files are gone. Its registration stands in for them,
    /// where no receipt has told better.
    fn add_lost_receipt(
        &mut self,
        posted: &Release,
        files: &[SchemaFile],
        plan: &Plan,
        patient: &str,
    ) {
        let implied = implied_precedent(posted, plan);
        self.study =
            Precedent { plain_keys: implied.plain_keys || self.study.plain_keys, ..implied };
        let mut tables: Vec<Table> = match FormerRules::of(posted, plan) {
            _ if self.study.plain_keys => tables_without_models(files),
            FormerRules::Plain | FormerRules::Schema => {
                files.iter().filter_map(SchemaFile::first_model).cloned().collect()
            }
            FormerRules::Checked => {
                files.iter().filter_map(SchemaFile::latest_model).cloned().collect()
            }
            // The check finds the same keys again.
            FormerRules::FrozenLabels => Vec::new(),
        };
        if !self.study.plain_keys {
            set_patients(&mut tables, plan, patient);
        }
        for (file, name, form) in key_forms(&tables, plan) {
            self.keys.entry(file.to_owned()).or_default().entry(name.to_owned()).or_insert(form);
        }
    }
}

impl FormerRules {
    pub(crate) fn of(posted: &Release, plan: &Plan) -> FormerRules {
        let receipt = receipt_on_ledger(posted, plan);
        match receipt.precedent() {
            _ if receipt.has_frozen_labels() => FormerRules::FrozenLabels,
            Precedent { plain_keys: true, .. } => FormerRules::Plain,
            Precedent { plain_uids: true, .. } => FormerRules::Schema,
            _ => FormerRules::Checked,
        }
    }
}

impl KeyForm {
    fn of(column: &Column) -> KeyForm {
        let Column { kind, ref space, integer, pad, trim, .. } = *column;
        KeyForm { kind, space: space.clone(), integer, pad, trim }
    }

    /// The column with this form. `None` unless it then gets pseudonyms that its registration
    /// allows, since the form is the owner's word.
    fn applied_to(&self, column: &Column, file: &SchemaFile, plan: &Plan) -> Option<Column> {
        let KeyForm { kind, ref space, integer, pad, trim } = *self;
        let mut formed =
            Column { kind, space: space.clone(), integer, pad, trim, ..column.clone() };
        let table = file.model()?;
        if !change(plan, table, &formed).is_token() {
            return None;
        }
        let before = change(plan, table, column);
        if before.is_token() {
            return Some(formed);
        }

        // Inference no longer takes it for a key. A person's word would count.
        let was_kept = before == Change::Kept && column.kind.is_none();
        let is_detected = kind.is_some() && kind == file.detected_kind(&column.name);
        formed.value_type = ValueType::Code;
        (!column.is_confirmed() && (was_kept || is_detected)).then_some(formed)
    }
}

impl Store {
    pub(crate) fn precedent(
        &self,
        (release, version): DeliveryId,
    ) -> Result<Option<ProjectPrecedent>, StoreError> {
        let sql = "SELECT settled FROM precedent WHERE release = ?1 AND version = ?2";
        let found = self.db.query_row(sql, params![release.0, integer(version)], |row| row.get(0));
        let Some(text): Option<String> = found.optional()? else { return Ok(None) };
        serde_json::from_str(&text).map_err(|_| StoreError::Damaged { table: "precedent" })
    }

    pub(crate) fn set_precedent(
        &self,
        (release, version): DeliveryId,
        precedent: &ProjectPrecedent,
    ) -> Result<(), StoreError> {
        let text = serde_json::json!(precedent).to_string();
        let sql = "INSERT OR REPLACE INTO precedent VALUES (?1, ?2, ?3)";
        self.db.execute(sql, params![release.0, integer(version), text])?;
        Ok(())
    }
}

/// Gives a table's model what the amendments of its `file` have imposed.
pub(crate) fn follow(
    table: &mut Table,
    file: &SchemaFile,
    (plan, patient): (&Plan, &str),
    precedent: Precedent,
) {
    if precedent.plain_keys {
        for column in &mut table.columns {
            (column.space, column.integer) = (None, false);
            (column.pad, column.trim) = (None, false);
        }
        // Without a model, the shifts followed this column, whichever one the consents named.
        let subject = plan.head.subject.is_none().then(|| detected_subject(file)).flatten();
        if let Some(subject) =
            subject.filter(|_| file.through(patient).is_none() && !table.reference)
        {
            table.patient = Some(subject.to_owned());
            table.through = None;
        }
    }
    for column in &mut table.columns {
        let form = file.key_forms.get(&column.name);
        if let Some(formed) = form.and_then(|form| form.applied_to(column, file, plan)) {
            *column = formed;
        }
    }
}

pub(crate) fn delivery_id(posted: &Versioned<Release>) -> DeliveryId {
    (ReleaseId::derive(posted.value.request, posted.value.dataset), posted.version)
}

/// The precedent that a release has followed without stating it. This engine implies none.
pub(crate) fn implied_precedent(posted: &Release, plan: &Plan) -> Precedent {
    receipt_on_ledger(posted, plan).precedent()
}

/// What the ledger tells of a lost receipt: its engine and its plan.
fn receipt_on_ledger(posted: &Release, plan: &Plan) -> Receipt {
    Receipt {
        format: FORMAT_V1.to_owned(),
        draft: false,
        engine: engine_name(&posted.figures.engine),
        study: String::new(),
        suite: plan.head.suite,
        plan: plan.to_json(),
        plan_sha256: plan.digest(),
        key_commitment: [0; 32],
        seed_commitment: [0; 32],
        known_commitment: None,
        output_leaf_key: [0; 32],
        day: None,
        files: Vec::new(),
        input_root: [0; 32],
        output_root: posted.figures.root.0,
        decisions_root: None,
        file_sha256: BTreeMap::new(),
        risk: Value::Null,
        utility: Value::Null,
        linked: Vec::new(),
        earlier: None,
        mac: [0; 32],
    }
}

/// The file, name and form of each column to which the plan gives pseudonyms.
fn key_forms<'a>(tables: &'a [Table], plan: &Plan) -> Vec<(&'a str, &'a str, KeyForm)> {
    let mut forms = Vec::new();
    for table in tables {
        let is_key = |column: &&Column| change(plan, table, column).is_token();
        for column in table.columns.iter().filter(is_key) {
            forms.push((table.file.as_str(), column.name.as_str(), KeyForm::of(column)));
        }
    }
    forms
}

/// The tables as a run without models has seen them.
fn tables_without_models(files: &[SchemaFile]) -> Vec<Table> {
    let mut tables = Vec::new();
    for file in files.iter().filter(|file| file.layout().is_some_and(Layout::is_table)) {
        let columns = file.column_names().map(|name| Column {
            name: name.to_owned(),
            kind: file.detected_kind(name),
            ..Column::default()
        });
        tables.push(Table {
            file: file.path.clone(),
            columns: columns.collect(),
            ..Table::default()
        });
    }
    tables
}

/// The column that such a run takes for the patient's.
fn detected_subject(file: &SchemaFile) -> Option<&str> {
    let of_kind =
        |kind: &Kind| file.column_names().find(|name| file.detected_kind(name) == Some(*kind));
    SUBJECT_KINDS.iter().find_map(of_kind)
}

fn entry<'a>(table: &'a Table, name: &str) -> Option<&'a Column> {
    table.columns.get(table.position(name)?)
}
