//! Datasets in the common model. The source is mapped before it is registered, so consents,
//! releases and queries read ordinary tables.
//!
//! The registered schema binds the mapping for auditors. The dataset's audit log tells all members
//! which shares are unmapped.

use std::path::{Path, PathBuf};

use medveil_errors::Message;
use medveil_ledger::action::AuditNotarise;
use medveil_ledger::state::dataset::Dataset as Registered;
use medveil_ledger::state::trail::{Reason as Why, Step, TrailEntry};
use medveil_ledger::{DatasetId, Digest, ObjectRef, Slug};
use medveil_omop::{Binding, Mapped, Mapping, Shares};
use medveil_run::Source;
use medveil_scratch::Storage;
use serde_json::{Map, Value, json};
use tempfile::TempDir;

use crate::completion::proposed;
use crate::custodian::Custodian;
use crate::error::{JobError, file_fault};
use crate::interrupt::Interrupt;
use crate::layout::{Layout, SchemaFile};
use crate::ledger::{Ledger, LedgerError, Reader, latest, version};
use crate::reason::Reason;
use crate::records::Records;
use crate::settings::Settings;
use crate::vault::Vault;
use crate::versions::reading;

/// The table whose entry in a schema holds the mapping.
pub(crate) const PERSONS: &str = "person.csv";
/// A note of shares begins with this, then has the dataset's version in four bytes.
const SHARES: [u8; 3] = *b"om1";
/// So does the note of the balance, which is written just before it.
const BALANCE: [u8; 3] = *b"ob1";

/// The file that gives a dataset its mapping.
pub fn mapping_file(plans: &Path, label: Slug) -> PathBuf {
    plans.join(format!("mappings/{label}.toml"))
}

/// The shares of a dataset, as its owner has stated them for the latest version up to `until`.
/// `None` if it is not in the common model.
///
/// # Errors
/// The ledger does not answer.
pub fn stated_shares(
    ledger: &dyn Reader,
    dataset: DatasetId,
    until: u64,
) -> Result<Option<Shares>, LedgerError> {
    let object = ObjectRef::dataset(dataset);
    let Some(last) = latest::<TrailEntry>(ledger, &object)? else { return Ok(None) };
    let owner = latest::<Registered>(ledger, &dataset)?.map(|found| found.value.organisation);
    let (mut shares, mut balance) = (None, None);
    for number in (1..=last.version).rev() {
        let entry = version::<TrailEntry>(ledger, &object, number)?.map(|entry| entry.value);
        // Any member can write to an audit log.
        let own =
            entry.filter(|entry| Some(entry.organisation) == owner && entry.step == Step::Result);
        let Some((tag, version, bytes)) = own.and_then(|it| decode(it.details)) else { continue };
        if let Some((of_shares, _)) = shares {
            balance =
                bytes.first_chunk().copied().filter(|_| (tag, version) == (BALANCE, of_shares));
            break;
        } else if tag == SHARES && version <= until {
            shares = Some((version, bytes));
        }
    }
    let shares = shares.map(|(_, bytes)| Shares::from_bytes(&bytes).with_balance(balance));
    Ok(shares.filter(|shares| *shares != Shares::default()))
}

/// The steward's mapping of a dataset, if it has one.
pub(crate) fn load(plans: &Path, label: Slug) -> Result<Option<Mapping>, Reason> {
    let path = mapping_file(plans, label);
    path.exists()
        .then(|| Mapping::load(&path.to_string_lossy()).map(Mapping::keeping_patient_numbers))
        .transpose()
        .map_err(invalid)
}

/// Maps a source into a temporary folder.
pub(crate) fn map(
    (mapping, label): (&Mapping, Slug),
    input: &Path,
    settings: &Settings,
) -> Result<(TempDir, Mapped), JobError> {
    // A custodian removes leftover folders by this prefix when it starts.
    let folder = tempfile::Builder::new().prefix("run-").tempdir_in(&settings.folder);
    let folder = folder.map_err(file_fault(&settings.folder))?;
    let job = reading(input, settings)?;
    let mapped =
        medveil_omop::map(&[input.to_owned()], mapping, folder.path(), &Storage::Temporary, &job);
    let mapped = mapped.map_err(invalid)?;
    // The model's tables have classes of their own.
    if let Some(name) = mapped.guarded.first()
        && !settings.plans.join(format!("classes/{label}.toml")).exists()
    {
        return Err(invalid(Message::verbatim(format!(
            "`{name}` seems to hold restricted or genomic data, which would lose their class; \
             leave it out, or state the classes of the mapped tables with --classes"
        )))
        .into());
    }
    Ok((folder, mapped))
}

/// The patients in a folder of mapped tables.
pub(crate) fn patient_numbers(mapped: &Path) -> Result<Vec<Option<String>>, Reason> {
    let layout = Layout::of_source("csv (utf-8, comma, header)").expect("a mapping writes this");
    Records::read(&mapped.join(PERSONS), PERSONS, layout)?.patients(medveil_omop::PERSON_ID)
}

/// The binding beside the files of a source, if they were mapped.
pub(crate) fn binding_beside(sources: &[Source]) -> Option<PathBuf> {
    let persons = sources.iter().find(|source| source.name == PERSONS)?;
    Some(persons.path.with_file_name(Binding::FILE)).filter(|path| path.is_file())
}

/// Whether two folders were mapped alike, or both were not.
pub(crate) fn is_same_binding(one: &Path, other: &Path) -> Result<bool, Reason> {
    Ok(Binding::text_in(one).map_err(invalid)? == Binding::text_in(other).map_err(invalid)?)
}

/// The schema of a copy, with the copy's binding if it has one.
pub(crate) fn bind(schema: String, copy: &Path) -> Result<String, Reason> {
    let Some(text) = Binding::text_in(copy).map_err(invalid)? else { return Ok(schema) };
    Binding::parse(&text).map_err(invalid)?;
    let mut files: Vec<Map<String, Value>> =
        serde_json::from_str(&schema).expect("the custodian has just written this schema");
    for file in files.iter_mut().filter(|file| file["path"] == PERSONS) {
        file.insert("mapping".to_owned(), json!(text));
    }
    Ok(json!(files).to_string())
}

/// The inferred schema of a copy, with the entries that follow from the confirmation of its source.
pub(crate) fn inherit(schema: String, copy: &Path) -> Result<String, Reason> {
    let Some(text) = Binding::text_in(copy).map_err(invalid)? else { return Ok(schema) };
    let binding = Binding::parse(&text).map_err(invalid)?;
    let Some(confirmation) = binding.confirmation() else { return Ok(schema) };
    let models = proposed(&SchemaFile::parse(&schema).unwrap_or_default());
    // Somebody may have added files to a folder of mapped tables.
    if !models.tables().iter().all(medveil_omop::is_mapped_table) {
        return Ok(schema);
    }

    let mut files: Vec<Map<String, Value>> =
        serde_json::from_str(&schema).expect("the custodian has just written this schema");
    for (file, mut table) in files.iter_mut().zip(models.tables().iter().cloned()) {
        confirmation.confirm(&mut table);
        file.insert("inherited".to_owned(), json!(table));
    }
    Ok(json!(files).to_string())
}

/// The binding in a registered schema.
pub(crate) fn binding(schema: &[SchemaFile]) -> Option<Result<Binding, Reason>> {
    let text = schema.iter().find_map(|file| file.mapping.as_ref())?;
    Some(Binding::parse(text).map_err(invalid))
}

/// The shares of a registered version, if it was mapped.
pub(crate) fn shares(schema: &[SchemaFile]) -> Result<Option<Shares>, Reason> {
    Ok(binding(schema).transpose()?.map(|binding| binding.shares()))
}

/// Tells the recipient of a release which shares of its dataset are unmapped.
pub(crate) fn state_in_release(schema: &[SchemaFile], folder: &Path) -> Result<(), Reason> {
    shares(schema)?.map_or(Ok(()), |shares| shares.write(folder).map_err(invalid))
}

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Notes the shares of a dataset's latest version on its audit log, if they have changed.
    pub(crate) fn state_shares(&self, id: DatasetId, label: Slug) -> Result<(), JobError> {
        let Some((version, _, schema)) = self.store.versions(label)?.pop() else { return Ok(()) };
        let shares = shares(&SchemaFile::parse(&schema).unwrap_or_default())?.unwrap_or_default();
        let stated = stated_shares(&self.ledger, id, version)?.unwrap_or_default();
        if (stated.to_bytes(), stated.balance()) == (shares.to_bytes(), shares.balance()) {
            return Ok(());
        }
        let balance = shares.balance().map(|bytes| encode(BALANCE, version, &bytes));
        for details in balance.into_iter().chain([encode(SHARES, version, &shares.to_bytes())]) {
            let object = ObjectRef::dataset(id);
            self.act(AuditNotarise {
                object,
                step: Step::Result,
                reason: Why::Operations,
                details,
            })?;
        }
        Ok(())
    }
}

fn encode(tag: [u8; 3], version: u64, bytes: &[u8]) -> Digest {
    let version = u32::try_from(version).unwrap_or(u32::MAX).to_be_bytes();
    let note = [&tag[..], &version, bytes].concat();
    Digest(std::array::from_fn(|at| note.get(at).copied().unwrap_or(0)))
}

fn decode(details: Digest) -> Option<([u8; 3], u64, [u8; Shares::BYTES])> {
    let (tag, rest) = details.0.split_first_chunk()?;
    let (version, bytes) = rest.split_first_chunk()?;
    let note = (*tag, u32::from_be_bytes(*version).into(), bytes.try_into().ok()?);
    [SHARES, BALANCE].contains(tag).then_some(note)
}

fn invalid(fault: Message) -> Reason {
    Reason::Source { fault: format!("the mapping: {fault}") }
}
