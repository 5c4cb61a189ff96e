//! The section `[releases]` of `node.toml`.

use std::num::{NonZeroU32, NonZeroUsize};
use std::path::{Path, PathBuf};

use medveil_databases::Address as DatabaseAddress;
use medveil_dicomweb::Address as PacsAddress;
use medveil_ledger::Slug;
use medveil_ledger::state::dataset::{HashSuite, Level};
use medveil_vault::store::{Address, AddressError, Buckets};
use serde::Deserialize;

use crate::fhir_source;

/// An operator's settings for the custodian. Relative paths start at the member's folder.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case", default)]
pub struct Settings {
    /// The folder for private files: copies of registered versions, releases, and the database that
    /// links handles to patients.
    pub folder: PathBuf,
    /// The folder with plans: `*.toml` and `*.json`. A contract names one by its digest. Built-in
    /// plans need no file.
    pub plans: PathBuf,
    /// A list of the staff, or other names, numbers and addresses for `clean-text`: one a line.
    pub known: Option<PathBuf>,
    /// The number of threads of a run.
    pub threads: NonZeroUsize,
    /// The memory for the data that a run processes at the same time, in MiB.
    pub memory_mib: NonZeroUsize,
    #[serde(rename = "dataset")]
    pub datasets: Vec<DatasetSettings>,
    /// The genotypes of datasets' patients, for jobs of the kind `association`.
    pub genotypes: Vec<GenotypeSettings>,
    /// The access to the buckets of datasets.
    #[serde(skip)]
    pub buckets: Buckets,
}

impl Default for Settings {
    fn default() -> Self {
        Settings {
            folder: FOLDER.into(),
            plans: "plans".into(),
            known: None,
            threads: NonZeroUsize::MIN,
            memory_mib: NonZeroUsize::new(256).expect("256 is not 0"),
            datasets: Vec::new(),
            genotypes: Vec::new(),
            buckets: Buckets::default(),
        }
    }
}

/// A dataset of the organisation.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct DatasetSettings {
    /// Its label on the ledger.
    pub label: Slug,
    /// The place of its files: CSV, Parquet, FHIR NDJSON, FHIR JSON, HL7 v2 and DICOM.
    pub path: Place,
    /// The key file (`medveil key new`) for leaves and releases.
    pub key: PathBuf,
    /// The column of tables that identifies the patient. In FHIR it is the id of the `Patient` or
    /// of the subject, in messages PID-3, and in images (0010,0020).
    pub patient: String,
    /// The sensitivity from 1 to 5; by default 4 with direct identifiers, and 3 without.
    #[serde(default)]
    pub level: Option<Level>,
    /// The hash functions of leaves and tree.
    #[serde(default = "international")]
    pub hashes: HashSuite,
    /// Whether exports automatically become new versions.
    #[serde(default = "yes")]
    pub watch: bool,
}

/// The genotypes of a dataset's patients. They are counted for jobs, and never released.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct GenotypeSettings {
    /// The label of the dataset.
    pub dataset: Slug,
    /// A VCF, or a folder of such with the same samples.
    pub path: PathBuf,
    /// A table with a sample and its patient's id in each row. Without it, samples are named by
    /// these ids.
    #[serde(default)]
    pub samples: Option<PathBuf>,
    /// Whether everybody has the reference where no file has a record. Otherwise nobody has a call.
    #[serde(default)]
    pub absent_is_reference: bool,
}

/// The place of a source: a folder or file on this machine, the objects of a bucket below a prefix,
/// the results of queries to a database, or the studies of a PACS.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize)]
#[serde(try_from = "PlaceText")]
pub enum Place {
    /// A folder, a file, or the address of a FHIR server: `fhir:https://HOST/BASE`.
    Folder(PathBuf),
    /// `s3://BUCKET/PREFIX`.
    Bucket(Address),
    /// Queries to a database.
    Database(DatabaseSource),
    /// Studies of a PACS.
    Pacs(PacsSource),
}

impl Place {
    /// The address of a FHIR server. It is held as a path, since this enum cannot gain a variant.
    pub fn fhir_address(&self) -> Option<&str> {
        let Place::Folder(path) = self else { return None };
        path.to_str().filter(|text| fhir_source::Address::is_meant(text))
    }

    /// The folder or file on this machine.
    pub(crate) fn local(&self) -> Option<&Path> {
        match self {
            Place::Folder(path) if self.fhir_address().is_none() => Some(path),
            _ => None,
        }
    }
}

/// A search of a PACS by DICOMweb, and how often it runs.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct PacsSource {
    /// The PACS and the search.
    pub address: PacsAddress,
    /// It runs once in so many hours.
    pub hours: NonZeroU32,
}

/// Queries to a database, and how often they run.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DatabaseSource {
    /// The database.
    pub address: DatabaseAddress,
    /// A file of SQL, or a folder of such. Each file gives a table.
    pub queries: PathBuf,
    /// They run once in so many hours.
    pub hours: NonZeroU32,
}

/// A place as `node.toml` has it.
#[derive(Deserialize)]
#[serde(
    untagged,
    deny_unknown_fields,
    expecting = "a place is a path, `s3://BUCKET/PREFIX`, `{ database = .., queries = .., hours = \
        .. }` or `{ pacs = .., hours = .. }`"
)]
enum PlaceText {
    Text(String),
    Database { database: String, queries: PathBuf, hours: Option<NonZeroU32> },
    Pacs { pacs: String, hours: Option<NonZeroU32> },
}

/// The reason why a place cannot be used.
#[derive(Debug, thiserror::Error)]
#[error(transparent)]
enum PlaceError {
    Bucket(#[from] AddressError),
    Database(#[from] medveil_databases::AddressError),
    Pacs(#[from] medveil_dicomweb::AddressError),
    Fhir(#[from] fhir_source::AddressError),
}

/// The hours of a period, unless the settings name them.
pub(crate) const DAY: NonZeroU32 = NonZeroU32::new(24).expect("24 is not 0");

impl TryFrom<PlaceText> for Place {
    type Error = PlaceError;

    fn try_from(text: PlaceText) -> Result<Self, PlaceError> {
        match text {
            PlaceText::Text(text) if text.starts_with(Address::SCHEME) => {
                Ok(Place::Bucket(text.parse()?))
            }
            PlaceText::Text(text) if text.starts_with(PacsAddress::SCHEME) => {
                Ok(Place::Pacs(PacsSource { address: text.parse()?, hours: DAY }))
            }
            PlaceText::Pacs { pacs, hours } => {
                Ok(Place::Pacs(PacsSource { address: pacs.parse()?, hours: hours.unwrap_or(DAY) }))
            }
            PlaceText::Text(text) => {
                if fhir_source::Address::is_meant(&text) {
                    text.parse::<fhir_source::Address>()?;
                }
                Ok(Place::Folder(text.into()))
            }
            PlaceText::Database { database, queries, hours } => {
                let hours = hours.unwrap_or(DAY);
                Ok(Place::Database(DatabaseSource { address: database.parse()?, queries, hours }))
            }
        }
    }
}

fn international() -> HashSuite {
    HashSuite::International
}

fn yes() -> bool {
    true
}

/// The default of `folder`.
const FOLDER: &str = "data/custodian";

/// The custodian's folder. A node moves the default one out of `data`, and leaves a link there
/// that a repair of `data` may remove.
fn locate(home: &Path, folder: &Path) -> PathBuf {
    let (named, default) = (home.join(folder), home.join(FOLDER));
    let apart = home.join(Settings::RECORDS).join("custodian");
    let is_default = std::path::absolute(&named).ok() == std::path::absolute(&default).ok();
    let has_stayed = default.symlink_metadata().is_ok_and(|found| found.is_dir());
    if is_default && !has_stayed && apart.is_dir() { apart } else { named }
}

impl Settings {
    /// The folder in which a node keeps what the ledger cannot rebuild.
    pub const RECORDS: &str = "node-records";

    /// The settings with paths relative to `home`. The default `folder` is found also after a node
    /// has moved it to `node-records`.
    #[must_use]
    pub fn within(mut self, home: &Path) -> Self {
        self.folder = locate(home, &self.folder);
        self.plans = home.join(&self.plans);
        self.known = self.known.map(|path| home.join(path));
        for genotypes in &mut self.genotypes {
            genotypes.path = home.join(&genotypes.path);
            genotypes.samples = genotypes.samples.as_ref().map(|path| home.join(path));
        }
        for dataset in &mut self.datasets {
            let fhir =
                dataset.path.fhir_address().map(|text| fhir_source::Address::within(text, home));
            match &mut dataset.path {
                Place::Folder(path) | Place::Database(DatabaseSource { queries: path, .. }) => {
                    *path = fhir.map_or_else(|| home.join(&path), PathBuf::from);
                }
                Place::Pacs(source) => source.address.within(home),
                Place::Bucket(_) => {}
            }
            dataset.key = home.join(&dataset.key);
        }
        self
    }
}
