//! Validates a source at registration, so that errors surface before a grant.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};

use medveil_deid_core::cell::same_header;
use medveil_deid_core::study::MasterKey;
use medveil_ledger::{ChainId, OrganisationId, Slug};
use medveil_omop::Mapped;
use medveil_protocol::{DatasetProfile, Variable};
use medveil_run::{Converted, copies, fingerprint};
use medveil_vault::store::Buckets;
use serde::Serialize;

use crate::classes::columns::classify;
use crate::classes::corrections::Corrections;
use crate::common_model;
use crate::conversion::Conversion;
use crate::error::{CustodianError, JobError, file_fault};
use crate::exports::acceptance_file;
use crate::files::{make_private, private_file, read_key};
use crate::keys::dataset_study;
use crate::layout::{Layout, SchemaFile};
use crate::ledger::Reader;
use crate::live_source::LiveSources;
use crate::losses::SourceLosses;
use crate::persons::{self, Declaration, MappedSource, Roster};
use crate::profile::{Refusers, profile};
use crate::reason::Reason;
use crate::record_patients::RecordPatients;
use crate::settings::{DatasetSettings, Place, Settings};
use crate::source::{Dataset, live};
use crate::store::Store;
use crate::variables::{Draft, draft};
use crate::versions::{check_whole_files, reading, unreadable};

/// What a source contains.
#[derive(Clone, Debug, Serialize)]
pub struct Contents {
    /// The patient column of its tables; empty if it has no tables.
    pub patient: String,
    /// The number of distinct patients.
    pub patients: usize,
    /// Whether its source dictionary is confirmed. Otherwise its releases are drafts.
    pub confirmed: bool,
    /// Its files, ordered by path.
    pub files: Vec<FileContents>,
    /// A draft of the variables for its description.
    pub variables: Vec<Variable>,
    /// The tables and names of the `variables` that nobody has confirmed.
    #[serde(skip)]
    pub unconfirmed_variables: BTreeSet<(String, String)>,
    /// The number of columns that the draft omits, since their headers may be patient data.
    pub omitted_variables: usize,
    /// The columns without a data class, by file. Only a grant of every class covers them.
    pub unclassified: BTreeMap<String, Vec<String>>,
    /// What the dataset's mapping makes of the source. The other fields then describe its result.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub mapped: Option<Mapped>,
    /// The protected figures for its description, if they were asked for.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub profile: Option<DatasetProfile>,
}

/// What one file of a source contains.
#[derive(Clone, Debug, Serialize)]
pub struct FileContents {
    /// The path in the dataset.
    pub path: String,
    /// The column by which a table's rows are matched to consents.
    pub patient_column: Option<String>,
    /// The number of records.
    pub records: usize,
    /// Records that name no patient, and that no consent can cover.
    pub without_patient: usize,
}

/// Reads a source as a release would. If `dataset.patient` is empty, the column is inferred.
///
/// # Errors
/// The reason why nothing could be released from it.
pub fn check(settings: &Settings, dataset: &DatasetSettings) -> Result<Contents, Reason> {
    let declaration = Declaration::read(&settings.plans, dataset.label)?;
    Ok(check_numbers(settings, dataset, &declaration)?.0)
}

/// Like [`check`], with the protected figures of the dataset and of its variables. They leave out
/// every patient who has refused any use.
///
/// # Errors
/// As [`check`], or a refusal may be about anybody, or the figures cannot be stored.
pub fn check_and_profile(
    settings: &Settings,
    dataset: &DatasetSettings,
    ledger: &dyn Reader,
    owner: OrganisationId,
) -> Result<Contents, Reason> {
    let declaration = Declaration::read(&settings.plans, dataset.label)?;
    let refusers = Refusers::find(settings, dataset.label, ledger, owner).map_err(to_reason)?;
    Ok(read(settings, dataset, &declaration, Some(&refusers)).map_err(to_reason)?.0)
}

/// Like [`check`], with the dataset's patients under a declaration.
///
/// # Errors
/// As [`check`], or the source lacks a declared column.
pub fn check_numbers(
    settings: &Settings,
    dataset: &DatasetSettings,
    declaration: &Declaration,
) -> Result<(Contents, Roster), Reason> {
    read(settings, dataset, declaration, None).map_err(to_reason)
}

/// Whether the custodian has registered a dataset, but has not yet indexed its patients. Until it
/// has, refusals under their other numbers are not found.
///
/// # Errors
/// The private database cannot be read.
pub fn awaits_index(
    settings: &Settings,
    chain: ChainId,
    owner: OrganisationId,
    label: Slug,
) -> Result<bool, CustodianError> {
    let path = private_file(&settings.folder);
    if !path.exists() {
        return Ok(false);
    }
    let store = Store::open(&path, chain, owner)?;
    Ok(!store.versions(label)?.is_empty() && !store.has_indexed_dataset(label)?)
}

/// Writes what a database or a server has now into a new folder, as a custodian would.
///
/// # Errors
/// The reason why it cannot be read.
pub fn extract(dataset: &DatasetSettings, folder: &Path) -> Result<(), Reason> {
    copy_remote(dataset, &Buckets::default(), folder).map_err(to_reason)
}

fn copy_remote(
    dataset: &DatasetSettings,
    buckets: &Buckets,
    folder: &Path,
) -> Result<(), JobError> {
    let mut sources = LiveSources::default();
    let listing = sources.listing(dataset, buckets)?;
    sources.files(dataset, listing, buckets, None, folder).map(drop)
}

fn to_reason(error: JobError) -> Reason {
    match error {
        JobError::Reason(reason) => reason,
        JobError::Error(error) => Reason::Source { fault: error.to_string() },
    }
}

/// The result of the custodian's attempt to register a source; `None` before the first attempt.
///
/// # Errors
/// The private database cannot be read.
pub fn registration(
    settings: &Settings,
    chain: ChainId,
    owner: OrganisationId,
    label: Slug,
) -> Result<Option<Result<(), String>>, CustodianError> {
    let path = private_file(&settings.folder);
    if !path.exists() {
        return Ok(None);
    }
    let store = Store::open(&path, chain, owner)?;
    for dataset in settings.datasets.iter().filter(|dataset| dataset.label == label) {
        copies::load_key(&dataset.key);
    }
    let state = store.source(label)?;
    Ok(state.map(|(_, fault)| fault.map_or(Ok(()), Err)))
}

/// The custodian's copy of a dataset's latest version, if there is one.
pub fn latest_copy(settings: &Settings, label: Slug) -> Option<PathBuf> {
    let copies = std::fs::read_dir(settings.folder.join("sources").join(label.as_str())).ok()?;
    let numbered = copies
        .flatten()
        .filter_map(|copy| Some((copy.file_name().to_str()?.parse::<u64>().ok()?, copy.path())));
    numbered.max().map(|(_, path)| path).inspect(|path| copies::unlock(path))
}

/// Lets the custodian register an export despite its `fault`, as [`registration`] gives it. Returns
/// a file that exists until the custodian has looked at the source again.
///
/// # Errors
/// The custodian's folder cannot be written.
pub fn accept(settings: &Settings, label: Slug, fault: &str) -> Result<PathBuf, CustodianError> {
    // A fault may name files, so it is sealed like the dataset's copies.
    let dataset = settings.datasets.iter().find(|dataset| dataset.label == label);
    let dataset = dataset.ok_or_else(|| CustodianError::Job(format!("`{label}` has no key")))?;
    let storage = copies::storage(&read_key(&dataset.key)?);

    let path = acceptance_file(&settings.folder, label);
    let partial = path.with_extension("partial");
    storage.write(&partial, fault.as_bytes()).map_err(file_fault(&partial))?;
    std::fs::rename(&partial, &path).map_err(file_fault(&path))?;
    Ok(path)
}

/// Reads a source without the damaged tables whose loss its dictionary accepts, as a custodian
/// does. With `refusers`, it also profiles the other patients.
fn read(
    settings: &Settings,
    dataset: &DatasetSettings,
    declaration: &Declaration,
    refusers: Option<&Refusers>,
) -> Result<(Contents, Roster), JobError> {
    let whole = read_whole(settings, dataset, declaration, refusers);
    let Err(JobError::Reason(Reason::Source { fault })) = &whole else { return whole };
    let Some(input) = dataset.path.local() else { return whole };

    // If the search fails too, the first fault is the one to tell.
    let found =
        live(input).and_then(|sources| SourceLosses::of_tables(&sources, dataset.label, settings));
    let Some(tables) = found.ok().filter(|tables| !tables.files().is_empty()) else { return whole };
    if tables.fault().is_some() {
        return Err(Reason::Source { fault: with_advice(fault, dataset) }.into());
    }

    let rest = Converted::without(input, &tables.files(), &settings.folder)
        .map_err(|error| Reason::Source { fault: error.to_string() })?;
    let readable = DatasetSettings { path: Place::Folder(rest.path().into()), ..dataset.clone() };
    read_whole(settings, &readable, declaration, refusers)
}

fn read_whole(
    settings: &Settings,
    dataset: &DatasetSettings,
    declaration: &Declaration,
    refusers: Option<&Refusers>,
) -> Result<(Contents, Roster), JobError> {
    make_private(&settings.folder)?;
    // If this process is killed, the custodian's next start removes the folder by its prefix.
    let work = tempfile::Builder::new().prefix("run-").tempdir_in(&settings.folder);
    let work = work.map_err(file_fault(&settings.folder))?;
    let input = dataset.path.local().map_or_else(|| work.path().join("copy"), PathBuf::from);
    if dataset.path.local().is_none() {
        copy_remote(dataset, &settings.buckets, &input)?;
    }
    let mapping = common_model::load(&settings.plans, dataset.label)?;
    let (mut tables, mut mapped, mut source_roster) = (None, None, None);
    if let Some(mapping) = &mapping {
        let (folder, result) = common_model::map((mapping, dataset.label), &input, settings)?;
        let source =
            MappedSource { input: &input, mapping, mapped: &result, tables: folder.path() };
        source_roster = Some(source.roster(declaration, &reading(folder.path(), settings)?)?);
        (tables, mapped) = (Some(folder), Some(result));
    }
    let input = tables.as_ref().map_or(input, |tables| tables.path().to_owned());
    let (sources, scratch) = (&live(&input)?, work.path());
    // Once the node has taken the dataset, its exports wait for `dataset accept` instead.
    let is_new = !settings.folder.join("sources").join(dataset.label.as_str()).exists();
    let losses =
        is_new.then(|| SourceLosses::find((&input, sources), None, dataset.label, settings));
    if let Some(fault) = losses.transpose()?.and_then(|losses| losses.fault()) {
        return Err(Reason::Source { fault: with_advice(&fault.details, dataset) }.into());
    }
    let dictionary = &crate::confirmed_schema::read_dictionary(&settings.plans, dataset.label)?;
    // The steward must be able to find a faulty file, so all keep their names.
    let converted =
        Conversion { dataset, input: &input, sources, dictionary, naming: None, scratch }.all()?;
    let input = converted.as_ref().map_or(input, |converted| converted.path().to_owned());
    let (inputs, job) = (std::slice::from_ref(&input), reading(&input, settings)?);
    // The leaves are discarded, so any key will do.
    let study = dataset_study(&MasterKey::from_bytes([0; 32]), dataset.label, dataset.hashes);
    let found = fingerprint(inputs, dictionary, &study, &job).map_err(unreadable)?;
    let inferred = found.schema(inputs, None, &job).map_err(unreadable)?;
    let corrections = Corrections::read(&settings.plans, dataset.label)?;
    let inferred = SchemaFile::parse(&corrections.apply(&inferred)?).unwrap_or_default();
    let folder = input.parent().filter(|_| input.is_file()).unwrap_or(&input);
    let patient = choose_patient(folder, &inferred, &dataset.patient)?;
    let schema = found.schema(inputs, Some(&patient), &job).map_err(unreadable)?;
    let schema = corrections.apply(&common_model::inherit(schema, folder)?)?;
    check_whole_files(folder, &schema)?;
    let source = Dataset::read(folder, &schema)?;
    let of_records = RecordPatients::read(&source, &patient)?;
    let ids = of_records.by_file();
    let without_patient = |at: usize| {
        let runs = of_records.runs(at).filter(|(_, id)| id.is_none());
        runs.map(|(records, _)| (records.end - records.start) as usize).sum()
    };
    check_joined(&source.schema, &ids, &patient)?;
    let files = source.schema.iter().enumerate().map(|(at, file)| FileContents {
        path: file.path.clone(),
        patient_column: (is_table(file) && !file.is_reference(&patient)).then(|| {
            let link = file.through(&patient).map(|link| link.name.as_str());
            link.unwrap_or(file.patient_column(&patient)).to_owned()
        }),
        records: source.files[at].len() as usize,
        without_patient: without_patient(at),
    });
    let patients = ids.iter().flatten().flatten().collect::<BTreeSet<_>>().len();
    if patients == 0 {
        return Err(Reason::Source { fault: "no record names a patient".into() }.into());
    }
    let Draft { mut variables, unconfirmed, omitted } = draft(&source.schema, &ids, &patient);
    let memory = settings.folder.join("profiles").join(format!("{}.json", dataset.label));
    let profile = refusers
        .map(|refusers| {
            profile(&source, (&of_records, refusers), &patient, &mut variables, &memory)
        })
        .transpose()?;
    let unclassified = unclassified(&source.schema, &patient);
    let roster = match source_roster {
        Some(roster) => roster,
        None => persons::roster(&source, &of_records, declaration)?,
    };
    let contents = Contents {
        confirmed: crate::confirmed_schema::is_confirmed(&source.schema),
        files: files.collect(),
        patients,
        patient,
        variables,
        // Mapped tables have the names of the common model.
        unconfirmed_variables: if mapping.is_some() { BTreeSet::new() } else { unconfirmed },
        omitted_variables: omitted,
        unclassified,
        mapped,
        profile,
    };
    Ok((contents, roster))
}

fn unclassified(files: &[SchemaFile], patient: &str) -> BTreeMap<String, Vec<String>> {
    let mut found = BTreeMap::<String, Vec<String>>::new();
    for file in files.iter().filter(|file| is_table(file)) {
        for name in file.column_names().filter(|name| classify(file, name, patient).is_none()) {
            found.entry(file.path.clone()).or_default().push(name.to_owned());
        }
    }
    found
}

/// `named`, or else the most common inferred column that means the patient wherever it occurs. In
/// Synthea that is `PATIENT`, since `Id` also numbers encounters.
///
/// The ids of all other tables are checked against this column, so it must list many patients.
fn choose_patient(folder: &Path, files: &[SchemaFile], named: &str) -> Result<String, Reason> {
    if !named.is_empty() || !files.iter().any(is_table) {
        return Ok(named.to_owned());
    }
    let mut counts = BTreeMap::<&str, usize>::new();
    for column in files.iter().filter_map(SchemaFile::inferred_patient) {
        *counts.entry(column).or_default() += 1;
    }
    counts.retain(|column, _| {
        files.iter().all(|file| {
            file.inferred_patient().is_none_or(|own| same_header(own, file.patient_column(column)))
        })
    });
    let mut candidates = Vec::new();
    for (&column, &tables) in &counts {
        let patients = if counts.len() > 1 { count_patients(folder, files, column)? } else { 0 };
        candidates.push((tables, patients, column));
    }
    let most = candidates.iter().map(|(_, patients, _)| *patients).max().unwrap_or(0);
    let best = candidates.into_iter().filter(|(_, patients, _)| 2 * patients >= most).max();
    best.map(|(_, _, column)| column.to_owned()).ok_or_else(|| Reason::Source {
        fault: "the patient column cannot be inferred; name it with --patient".into(),
    })
}

/// The number of distinct ids in the tables whose patient column is `column`.
fn count_patients(folder: &Path, files: &[SchemaFile], column: &str) -> Result<usize, Reason> {
    let mut ids = BTreeSet::<String>::new();
    for file in files.iter().filter(|file| file.inferred_patient() == Some(column)) {
        let records = Dataset::read_file(folder, file)?;
        records.each_patient(column, |id| ids.extend(id.map(str::to_owned)))?;
    }
    Ok(ids.len())
}

/// Refuses a table that shares no patient with any other, unless it is a part of the same table or
/// the steward has confirmed its patient column.
fn check_joined(
    files: &[SchemaFile],
    ids: &[Vec<Option<String>>],
    patient: &str,
) -> Result<(), Reason> {
    let tables = files.iter().zip(ids).filter(|(file, _)| is_table(file));
    let tables = tables.map(|(file, ids)| (file, BTreeSet::from_iter(ids.iter().flatten())));
    let tables: Vec<_> = tables.filter(|(_, ids)| !ids.is_empty()).collect();
    for (file, ids) in &tables {
        let others =
            tables.iter().filter(|(other, _)| other.column_names().ne(file.column_names()));
        let mut others = others.peekable();
        let is_confirmed = file.confirmed.as_ref().is_some_and(|table| table.patient.is_some());
        if !is_confirmed
            && others.peek().is_some()
            && others.all(|(_, other)| other.is_disjoint(ids))
        {
            let (path, column) = (&file.path, file.patient_column(patient));
            let fault = format!("{path}: no id in `{column}` occurs in another table");
            return Err(Reason::Source { fault });
        }
    }
    Ok(())
}

fn is_table(file: &SchemaFile) -> bool {
    file.layout().is_some_and(Layout::is_table)
}

/// A loss, with the command that accepts it.
fn with_advice(fault: &dyn std::fmt::Display, dataset: &DatasetSettings) -> String {
    format!(
        "{fault}; repair the source, or accept the loss in the node's folder with `medveil review \
         SOURCE --schema plans/schemas/{}.toml --by NAME --accept-loss FILE`",
        dataset.label.as_str()
    )
}
