//! The host's signed statement about a run, or about the end of a study.
//!
//! It shows that the files are unchanged, and what the host has declared. It cannot show that the
//! host is honest.

use std::collections::{BTreeMap, BTreeSet};
use std::fs::File;
use std::io::Read;
use std::path::Path;

use ed25519_zebra::{Signature, VerificationKey};
use hex::FromHex;
use medveil_errors::Coded;
use medveil_words::Language;
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::{
    APPROVALS, EnclaveError, Files, HostKey, Outcome, Result, Runtime, Script, figure, methods,
    report,
};

/// The file with the salt of each released output, if the reviewers have signed.
pub const SALTS: &str = "ledger/salts.json";

/// What the host declares.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Statement {
    pub study: String,
    pub purpose: String,
    /// The data that were read, or destroyed.
    pub deliveries: Vec<Delivery>,
    /// Without a run, the statement is about the end of the study.
    pub run: Option<RunRecord>,
    /// The day on which the run's working copy, or the study's data, were destroyed. An exact time
    /// would tell how long the script ran, which no reviewer has approved.
    pub destroyed: String,
}

/// One state of a study's data. Each load and each withdrawal makes a new one.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Delivery {
    pub number: u32,
    pub day: String,
    /// The SHA-256 of each table of patients, as scripts read it. Secret pseudonyms make it
    /// useless for testing guesses. A list of codes has none, and gets a keyed digest.
    pub tables: BTreeMap<String, String>,
    /// The variables of which de-identification has changed or removed some values.
    pub inexact: Vec<String>,
    /// In a consortium, the version of each release from which the tables were made.
    #[serde(default, skip_serializing_if = "BTreeMap::is_empty")]
    pub releases: BTreeMap<String, u64>,
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub flow: Option<Flow>,
}

/// How a delivery's patients have come together.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Flow {
    pub hospitals: Vec<Contribution>,
    /// If the hospitals' patients are linked: how many of them are a person who counts already.
    pub shared: Option<u64>,
    pub persons: u64,
}

/// The patients of one dataset.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Contribution {
    /// `None` for the host's own export.
    pub name: Option<String>,
    /// Those in the tables.
    pub patients: u64,
    /// Those whom the study has had to leave out, or to delete.
    pub withdrawn: u64,
    /// If a hospital states them: these, and all who have not consented or were not selected.
    pub left_out: Option<u64>,
}

impl Flow {
    /// No reviewer sees these numbers, so they are multiples of ten, or 5 for one to nine.
    #[must_use]
    pub(crate) fn rounded(mut self) -> Self {
        let own = self.hospitals.iter_mut().flat_map(|it| [&mut it.patients, &mut it.withdrawn]);
        for count in own.chain(&mut self.shared).chain([&mut self.persons]) {
            *count = if (1..10).contains(count) { 5 } else { (*count + 5) / 10 * 10 };
        }
        self
    }
}

/// A run and its review.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct RunRecord {
    pub number: u32,
    pub title: String,
    pub author: String,
    pub runtime: Runtime,
    pub outcome: Outcome,
    pub approvals: Vec<Approval>,
    /// The released outputs that the host has made from the patients' rows.
    #[serde(default, skip_serializing_if = "BTreeSet::is_empty")]
    pub checked: BTreeSet<String>,
}

/// One reviewer's consent that some outputs leave.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
pub struct Approval {
    pub reviewer: String,
    pub day: String,
    pub files: BTreeSet<String>,
}

#[derive(Serialize, Deserialize)]
#[serde(deny_unknown_fields)]
struct Evidence {
    format: String,
    statement: Statement,
    /// The SHA-256 of every other file in the folder.
    files: BTreeMap<String, String>,
    signature: String,
}

/// Adds the figures, the report and the evidence to the files below `script/` and `output/`.
pub fn seal(
    statement: Statement,
    mut files: Files,
    key: &HostKey,
    language: Language,
) -> Result<Files> {
    let tables =
        files.iter().filter_map(|(path, text)| Some((path.strip_prefix("output/")?, text)));
    let figures = Vec::from_iter(tables.filter_map(|(name, text)| {
        let stem = name.strip_suffix(".csv").unwrap_or(name);
        Some((format!("figures/{stem}.svg"), figure::draw(name, text)?.to_svg(language)))
    }));
    files.extend(figures);
    let flow = statement.deliveries.last().and_then(|delivery| delivery.flow.as_ref());
    if let Some(flow) = flow.filter(|_| statement.run.is_some()) {
        files.insert("patients.svg".to_owned(), methods::flow_chart(flow).to_svg(language));
    }
    let report = report::render(&statement, &files, &key.public(), language);
    files.insert("report.html".to_owned(), report);

    let digests = files.iter().map(|(path, text)| (path.clone(), digest(text))).collect();
    let mut evidence =
        Evidence { format: FORMAT.to_owned(), statement, files: digests, signature: String::new() };
    evidence.check_approvals()?;
    evidence.signature = hex::encode(key.signing_key().sign(&evidence.message()).to_bytes());
    let text = serde_json::to_string_pretty(&evidence).expect("evidence is JSON");
    files.insert(FILE.to_owned(), text);
    Ok(files)
}

/// Checks a folder offline. The host's public key must come from elsewhere, such as the kit.
pub fn verify(folder: &Path, host: &str) -> Result<Statement> {
    let evidence = serde_json::from_slice::<Evidence>(&read(&folder.join(FILE))?).ok();
    let evidence = evidence.filter(|evidence| evidence.format == FORMAT);
    let mut evidence = evidence.ok_or(EnclaveError::EvidenceFormat)?;
    evidence.check_signature(host).ok_or(EnclaveError::Signature)?;
    evidence.check_approvals()?;

    // The paths come from the folder, so evidence cannot point outside it.
    for entry in walkdir::WalkDir::new(folder).min_depth(1).sort_by_file_name() {
        let entry = entry.map_err(std::io::Error::from)?;
        let path = entry.path().strip_prefix(folder).expect("the walk stays in the folder");
        let path = path.to_string_lossy().replace('\\', "/");
        if entry.file_type().is_dir() || path == FILE || entry.file_name() == ".DS_Store" {
            continue;
        }
        match evidence.files.remove(&path) {
            Some(own) if entry.file_type().is_file() && own == digest(read(entry.path())?) => {}
            _ => return Err(EnclaveError::Altered(path)),
        }
    }
    match evidence.files.pop_first() {
        Some((missing, _)) => Err(EnclaveError::Altered(missing)),
        None => Ok(evidence.statement),
    }
}

impl Evidence {
    fn message(&self) -> Vec<u8> {
        serde_json::to_vec(&(&self.format, &self.statement, &self.files)).expect("evidence is JSON")
    }

    fn check_signature(&self, host: &str) -> Option<()> {
        let key = VerificationKey::try_from(<[u8; 32]>::from_hex(host.trim()).ok()?).ok()?;
        let signature = Signature::from_bytes(&<[u8; 64]>::from_hex(&self.signature).ok()?);
        key.verify(&signature, &self.message()).ok()
    }

    fn check_approvals(&self) -> Result<()> {
        for output in self.files.keys().filter_map(|path| path.strip_prefix("output/")) {
            let run = self.statement.run.as_ref().ok_or(EnclaveError::Unapproved)?;
            let approvals = run.approvals.iter().filter(|it| it.files.contains(output));
            let others = approvals.map(|it| &it.reviewer).filter(|name| **name != run.author);
            if others.collect::<BTreeSet<_>>().len() < APPROVALS {
                return Err(EnclaveError::Unapproved);
            }
        }
        Ok(())
    }
}

/// What a reviewer signs for an output of a script. Without its salt, it tells nothing.
pub fn commitment(salt: &str, script: &Script, name: &str, text: &str) -> [u8; 32] {
    let parts = (FORMAT, salt, hex::encode(script.digest()), name, text);
    Sha256::digest(serde_json::to_vec(&parts).expect("texts are JSON")).into()
}

pub(crate) fn digest(bytes: impl AsRef<[u8]>) -> String {
    hex::encode(Sha256::digest(bytes))
}

fn read(path: &Path) -> Result<Vec<u8>> {
    let mut bytes = Vec::new();
    File::open(path)
        .and_then(|file| file.take(MAX_FILE_BYTES).read_to_end(&mut bytes))
        .map_err(|error| error.located(path.display()))?;
    Ok(bytes)
}

const FILE: &str = "evidence.json";
const FORMAT: &str = "medveil-enclave-evidence-v1";
/// More than the report on the largest outputs.
const MAX_FILE_BYTES: u64 = 64 << 20;
