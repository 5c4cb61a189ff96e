//! Finds one patient's records in a time that does not depend on the size of the hospital.
//!
//! ```text
//! LABEL/VERSION-DIGEST/index.sqlite   for each patient, the places of their records
//! LABEL/VERSION-DIGEST/N              a hard link to file N of the version's copy
//! ```
//!
//! The links keep a version readable while the next one is indexed. Records that are not in their
//! file byte for byte, such as the rows of Parquet, are stored in the index instead. So are the
//! FHIR resources that patients share, such as drugs, under their `Type/id`, and the rows of
//! [code lists](super::code_lists).

use std::collections::BTreeSet;
use std::fs::{self, File};
use std::io::{self, BufReader, Read as _, Seek as _, SeekFrom};
use std::path::{Path, PathBuf};
use std::time::{SystemTime, UNIX_EPOCH};

use medveil_clinical_record::json;
use medveil_clinical_record::resources::{SHARED_TYPES, own_name, relative_name};
use medveil_ledger::{Digest, OrganisationId, Slug};
use medveil_run::formats::Structure;
use medveil_scratch::{Content, Storage, stored_path, unseal};
use rusqlite::{Connection, OpenFlags, Statement, params};
use serde_json::Value;

use super::CareError;
use super::code_lists::CodeLists;
use crate::files::{make_private, read_key, remove};
use crate::layout::SchemaFile;
use crate::ledger::Reader;
use crate::preview::read_only;
use crate::record_patients::RecordPatients;
use crate::records::Records;
use crate::sealed_fields::sealed_text;
use crate::settings::{DatasetSettings, Settings};
use crate::source::Dataset;
use crate::store::{integer, number};

const FILE: &str = "index.sqlite";

/// What the key of a record without a patient begins with. A patient's id is trimmed.
pub(super) const SHARED: char = ' ';

/// The key of an empty run, which says that a file has clinical records without a patient.
const UNATTRIBUTED: &str = " ";

/// The key of an empty run, which says that a file has several patients.
const SEVERAL: &str = "  ";

/// The index can be made again, so it needs no journal. It is synced before it gets its name.
const TABLES: &str = "
    PRAGMA journal_mode = OFF;
    PRAGMA synchronous = OFF;
    CREATE TABLE about (version INTEGER NOT NULL, schema BLOB NOT NULL, copied_ms INTEGER NOT NULL);
    CREATE TABLE header (file INTEGER PRIMARY KEY, bytes BLOB);
    -- Neighbouring records of one patient. `bytes` is sealed, or null if they are at `start` of
    -- the file.
    CREATE TABLE run (
        patient TEXT NOT NULL, file INTEGER NOT NULL, start INTEGER NOT NULL,
        lengths BLOB NOT NULL, bytes BLOB
    );
    BEGIN;
";

/// One patient's records in a version of a dataset.
pub(super) struct Extract {
    pub(super) version: u64,
    pub(super) schema: String,
    /// When the version was copied from the source.
    pub(super) copied_ms: u64,
    /// In the order of the schema.
    pub(super) files: Vec<ExtractedFile>,
    /// Whether the dataset has rows, or FHIR records about someone, that name no patient by an id.
    pub(super) has_unattributed: bool,
}

#[derive(Default)]
pub(super) struct ExtractedFile {
    pub(super) header: Option<Vec<u8>>,
    pub(super) records: Vec<Vec<u8>>,
    /// Whether the file has the records of several patients.
    pub(super) is_shared: bool,
    /// Whether it is a code list, of which `records` are those that the patient's rows use.
    pub(super) is_code_list: bool,
}

/// Indexes the latest version of a dataset in `folder`, unless that is done, and removes the
/// indexes of earlier ones. Returns the version.
///
/// # Errors
/// The custodian has no version yet, or files cannot be used.
pub fn update_index(
    settings: Settings,
    ledger: &dyn Reader,
    owner: OrganisationId,
    label: Slug,
    folder: &Path,
) -> Result<u64, CareError> {
    let custodian = read_only(settings, ledger, owner)?;
    let dataset = custodian.settings.datasets.iter().find(|dataset| dataset.label == label);
    let (dataset, (version, fingerprint, schema)) =
        dataset.zip(custodian.store.versions(label)?.pop()).ok_or(CareError::Preparing)?;
    let parts = [&fingerprint, &schema, &dataset.patient].map(|part| part.as_bytes());
    let digest = Digest::of("medveil/care-index/5", &parts);
    let home = folder.join(label.as_str());
    let (partial, index) = (home.join("next.partial"), home.join(format!("{version}-{digest}")));
    if !index.exists() {
        make_private(folder)?;
        remove(&partial)?;
        make_private(&partial)?;
        let copy = custodian.copy(dataset, version);
        let storage = custodian.storage(dataset).map_err(CareError::failed)?;
        build(&copy, (version, &schema), &dataset.patient, &partial, &storage)?;
        fs::rename(&partial, &index)?;
    }
    for other in fs::read_dir(&home)?.flatten().filter(|entry| entry.path() != index) {
        remove(&other.path())?;
    }
    Ok(version)
}

fn build(
    copy: &Path,
    (version, schema): (u64, &str),
    patient_column: &str,
    out: &Path,
    storage: &Storage,
) -> Result<(), CareError> {
    let dataset = Dataset::read(copy, schema).map_err(CareError::failed)?;
    let patients = RecordPatients::read(&dataset, patient_column).map_err(CareError::failed)?;
    let db = Connection::open(out.join(FILE))?;
    db.execute_batch(TABLES)?;
    let copied_ms = milliseconds(fs::metadata(copy)?.modified()?);
    let schema = seal(storage, schema.as_bytes())?;
    let about = params![integer(version), schema, integer(copied_ms)];
    db.execute("INSERT INTO about VALUES (?1, ?2, ?3)", about)?;
    let mut insert = db.prepare("INSERT INTO run VALUES (?1, ?2, ?3, ?4, ?5)")?;
    let lists = CodeLists::new(&dataset.schema, patient_column);
    for (file, records) in dataset.files.iter().enumerate() {
        db.execute("INSERT INTO header VALUES (?1, ?2)", params![file as i64, records.header()])?;
        if lists.is_list(file) {
            add_codes(&mut insert, (file, records), &lists, storage)?;
            continue;
        }
        let original = stored_path(&copy.join(&records.name)).into_owned();
        let link = out.join(file.to_string());
        let is_linked = original.is_file() && fs::hard_link(original, &link).is_ok();
        let verbatim = is_linked.then(|| Verbatim::open(&link, records.header())).transpose()?;
        add_runs(&mut insert, (file, records), &patients, verbatim, storage)?;
    }
    drop(insert);
    db.execute_batch("CREATE INDEX run_patient ON run (patient); COMMIT;")?;
    db.close().map_err(|(_, error)| error)?;
    Ok(File::open(out.join(FILE))?.sync_all()?)
}

fn add_codes(
    insert: &mut Statement<'_>,
    (file, records): (usize, &Records),
    lists: &CodeLists<'_>,
    storage: &Storage,
) -> Result<(), CareError> {
    let mut stored = Ok(0);
    let read = records.each(|_, record| {
        let length = (record.len() as u32).to_le_bytes();
        for key in lists.own_keys(file, record) {
            if stored.is_ok() {
                stored = seal(storage, record).and_then(|sealed| {
                    insert.execute(params![key, file as i64, 0, length, sealed])
                });
            }
        }
    });
    read.map_err(CareError::failed)?;
    Ok(stored.map(drop)?)
}

fn add_runs(
    insert: &mut Statement<'_>,
    (file, records): (usize, &Records),
    patients: &RecordPatients,
    mut verbatim: Option<Verbatim>,
    storage: &Storage,
) -> Result<(), CareError> {
    let mut store = |patient: &str, start: Option<u64>, lengths: &[u8], bytes: &[u8]| {
        let offset = integer(start.unwrap_or(0));
        let kept = start.is_none().then(|| seal(storage, bytes)).transpose()?;
        insert.execute(params![patient, file as i64, offset, lengths, kept]).map(drop)
    };
    let mut named = patients.runs(file).filter_map(|(_, patient)| patient);
    if named.next().is_some_and(|first| named.any(|other| other != first)) {
        store(SEVERAL, None, &[], &[])?;
    }
    let mut runs = patients.runs(file).peekable();
    if records.layout.format().is_folder() {
        // Images are only counted.
        for (range, patient) in runs.filter_map(|(range, patient)| Some((range, patient?))) {
            store(patient, None, &vec![0; 4 * (range.end - range.start) as usize], &[])?;
        }
        return Ok(());
    }
    let (mut lengths, mut bytes, mut stored) = (Vec::new(), Vec::new(), Ok(()));
    let is_fhir = records.layout.format().facts().structure == Structure::Resources;
    // A table without any patient is announced by its name.
    let mut has_unattributed = records.layout.is_table()
        && patients.runs(file).any(|(_, patient)| patient.is_some())
        && patients.runs(file).any(|(_, patient)| patient.is_none());
    let read = records.each(|record_number, record| {
        if is_fhir && runs.peek().is_some_and(|(_, patient)| patient.is_none()) {
            let record = json::parse(record).unwrap_or_default();
            let listed = json::items(&record["entry"]).iter().map(|entry| &entry["resource"]);
            for resource in listed.chain([&record]) {
                has_unattributed |= names_someone(resource);
                if let Some(key) = own_name(resource).as_deref().and_then(shared_key)
                    && !names_someone(resource)
                    && stored.is_ok()
                {
                    let text = resource.to_string();
                    stored = store(&key, None, &(text.len() as u32).to_le_bytes(), text.as_bytes());
                }
            }
        }
        lengths.extend((record.len() as u32).to_le_bytes());
        bytes.extend_from_slice(record);
        let Some((_, patient)) = runs.next_if(|(range, _)| range.end == record_number + 1) else {
            return;
        };
        let start = verbatim.as_mut().and_then(|file| file.follow(&bytes));
        verbatim.take_if(|_| start.is_none());
        if let Some(patient) = patient.filter(|_| stored.is_ok()) {
            stored = store(patient, start, &lengths, &bytes);
        }
        lengths.clear();
        bytes.clear();
    });
    read.map_err(CareError::failed)?;
    if has_unattributed {
        store(UNATTRIBUTED, None, &[], &[])?;
    }
    Ok(stored?)
}

fn seal(storage: &Storage, records: &[u8]) -> rusqlite::Result<Vec<u8>> {
    storage.seal(records).map_err(|error| rusqlite::Error::ToSqlConversionFailure(error.into()))
}

fn names_someone(resource: &Value) -> bool {
    !resource["subject"].is_null() || !resource["patient"].is_null()
}

/// The key of a reference's target, if patients share resources of its type.
fn shared_key(reference: &str) -> Option<String> {
    let name = relative_name(reference)?;
    SHARED_TYPES.contains(&name.split_once('/')?.0).then(|| format!("{SHARED}{name}"))
}

/// The keys of the shared resources that a record may refer to. One too many does no harm, since
/// only what a reference leads to is shown.
fn shared_keys(record: &[u8]) -> Vec<String> {
    let text = String::from_utf8_lossy(record).replace("\\/", "/");
    text.split('"').filter_map(shared_key).collect()
}

/// Follows a file for as long as its records are in it byte for byte.
struct Verbatim {
    file: BufReader<Content>,
    position: u64,
    buffer: Vec<u8>,
}

impl Verbatim {
    fn open(path: &Path, header: Option<&[u8]>) -> io::Result<Self> {
        let (mut file, mut start) = (Content::open(path)?, [0; 3]);
        let has_mark = file.read_exact(&mut start).is_ok() && start == *b"\xef\xbb\xbf";
        let position = 3 * u64::from(has_mark) + header.map_or(0, <[u8]>::len) as u64;
        file.seek(SeekFrom::Start(position))?;
        Ok(Self { file: BufReader::with_capacity(1 << 18, file), position, buffer: Vec::new() })
    }

    /// The position of these bytes, if they come next.
    fn follow(&mut self, bytes: &[u8]) -> Option<u64> {
        self.buffer.resize(bytes.len(), 0);
        self.file.read_exact(&mut self.buffer).ok()?;
        let start = self.position;
        self.position += bytes.len() as u64;
        (self.buffer == bytes).then_some(start)
    }
}

/// Reads a patient's records from the newest index of a dataset. The id must be in normal form.
pub(super) fn extract(
    folder: &Path,
    dataset: &DatasetSettings,
    patient: &str,
) -> Result<Extract, CareError> {
    let index = newest(&folder.join(dataset.label.as_str())).ok_or(CareError::Preparing)?;
    read_key(&dataset.key)?;
    match read(&index, &dataset.patient, patient) {
        // The next version's index has just replaced it.
        Err(_) if !index.join(FILE).exists() => Err(CareError::Preparing),
        result => result,
    }
}

fn newest(home: &Path) -> Option<PathBuf> {
    let versions = fs::read_dir(home).ok()?.flatten().filter_map(|entry| {
        let version: u64 = entry.file_name().to_str()?.split_once('-')?.0.parse().ok()?;
        Some((version, entry.path()))
    });
    versions.max().map(|(_, path)| path)
}

fn read(index: &Path, patient_column: &str, patient: &str) -> Result<Extract, CareError> {
    let db = Connection::open_with_flags(index.join(FILE), OpenFlags::SQLITE_OPEN_READ_ONLY)?;
    let mut headers = db.prepare("SELECT bytes FROM header ORDER BY file")?;
    let files = headers.query_map([], |row| {
        Ok(ExtractedFile { header: row.get(0)?, ..ExtractedFile::default() })
    })?;
    let mut files = files.collect::<Result<Vec<_>, _>>()?;
    let (version, schema, copied_ms) = db.query_row("SELECT * FROM about", [], |row| {
        Ok((number(row, 0)?, sealed_text(row, 1)?.unwrap_or_default(), number(row, 2)?))
    })?;
    let described = SchemaFile::parse(&schema).ok_or(CareError::Failed)?;
    let lists = CodeLists::new(&described, patient_column);
    for (at, file) in files.iter_mut().enumerate() {
        file.is_code_list = lists.is_list(at);
    }

    let sql = "SELECT file, start, lengths, bytes FROM run WHERE patient = ?1 ORDER BY rowid";
    let mut query = db.prepare(sql)?;
    let (mut pending, mut seen) = (vec![patient.to_owned()], BTreeSet::new());
    while let Some(key) = pending.pop() {
        let mut runs = query.query([key])?;
        while let Some(run) = runs.next()? {
            let (file, records) = (number(run, 0)? as usize, read_run(index, run)?);
            let shared = records.iter().flat_map(|record| shared_keys(record));
            let codes = records.iter().flat_map(|record| lists.used_keys(file, record));
            pending.extend(shared.chain(codes).filter(|key| seen.insert(key.clone())));
            let damaged = || CareError::failed("an index of patients is damaged");
            files.get_mut(file).ok_or_else(damaged)?.records.extend(records);
        }
    }
    for file in query.query_map([SEVERAL], |run| number(run, 0))? {
        if let Some(file) = files.get_mut(file? as usize) {
            file.is_shared = true;
        }
    }
    let has_unattributed = query.exists([UNATTRIBUTED])?;
    Ok(Extract { version, schema, copied_ms, files, has_unattributed })
}

fn read_run(index: &Path, run: &rusqlite::Row<'_>) -> Result<Vec<Vec<u8>>, CareError> {
    let mut source: Box<dyn io::Read> = match run.get::<_, Option<Vec<u8>>>(3)? {
        Some(bytes) => Box::new(io::Cursor::new(unseal(bytes)?)),
        None => {
            let mut linked = Content::open(index.join(number(run, 0)?.to_string()))?;
            linked.seek(SeekFrom::Start(number(run, 1)?))?;
            Box::new(BufReader::new(linked))
        }
    };
    let mut records = Vec::new();
    for length in run.get::<_, Vec<u8>>(2)?.as_chunks::<4>().0 {
        let mut record = vec![0; u32::from_le_bytes(*length) as usize];
        source.read_exact(&mut record)?;
        records.push(record);
    }
    Ok(records)
}

pub(super) fn milliseconds(time: SystemTime) -> u64 {
    time.duration_since(UNIX_EPOCH).map_or(0, |since| since.as_millis() as u64)
}
