//! Datasets on a FHIR server: it is read once in each period, into one NDJSON file for each type.
//!
//! # Guarantees
//! - It contacts only the hosts that the address names, and follows no link elsewhere.
//! - The same resources give the same files, in whatever order and pages they come.
//! - An answer with fewer resources than the server counts is an error, not a smaller dataset.
//! - Reported errors and unreadable resources are counted, and only the steward can accept them.
//! - No message has a secret or the URL of a page. The server's words go only to the steward.

mod address;
mod bulk;
mod client;
mod outcome;
mod pending;
pub(crate) mod references;
mod resources;
mod search;
mod sign_in;

use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, RecvTimeoutError, channel};
use std::time::Duration;

use medveil_errors::Message;
use medveil_ledger::Digest;
use serde_json::Value;

use self::address::Mode;
pub(crate) use self::address::{Address, AddressError};
use self::client::Client;
pub(crate) use self::outcome::without_quotation;
use crate::database_source::period;
use crate::error::JobError;
use crate::reason::Reason;

/// The types that are read if the server has them, unless the address names others.
const CLINICAL_TYPES: [&str; 14] = [
    "AllergyIntolerance",
    "Condition",
    "DiagnosticReport",
    "DocumentReference",
    "Encounter",
    "Immunization",
    "Medication",
    "MedicationAdministration",
    "MedicationDispense",
    "MedicationRequest",
    "MedicationStatement",
    "Observation",
    "Patient",
    "Procedure",
];

/// The address and the period of now. As long as both stay the same, nothing is read again.
pub(crate) fn listing(address: &Address) -> String {
    let digest = Digest::of("medveil/fhir-source/1", &[address.text.as_bytes()]);
    format!("{digest} {}", period(address.hours))
}

/// A server that is being read. That can take hours, in which the custodian has other duties.
#[derive(Debug)]
pub(crate) struct Download {
    results: Receiver<Result<Vec<Message>, JobError>>,
    result: Option<Result<Vec<Message>, JobError>>,
    cancelled: Arc<AtomicBool>,
}

impl Download {
    /// Starts to write the resources into `folder`, which is private. An unfinished export is
    /// noted in the file `pending`, and resumed from it.
    pub(crate) fn start(address: Address, folder: PathBuf, pending: Option<PathBuf>) -> Self {
        let ((sender, results), cancelled) = (channel(), Arc::new(AtomicBool::new(false)));
        let flag = Arc::clone(&cancelled);
        std::thread::spawn(move || {
            sender.send(retrieve(&address, &folder, pending.as_deref(), &flag)).is_ok()
        });
        Download { results, result: None, cancelled }
    }

    /// Whether it has ended, after waiting at most `timeout`.
    pub(crate) fn has_ended(&mut self, timeout: Duration) -> bool {
        if self.result.is_none() {
            match self.results.recv_timeout(timeout) {
                Ok(result) => self.result = Some(result),
                Err(RecvTimeoutError::Timeout) => return false,
                Err(RecvTimeoutError::Disconnected) => {}
            }
        }
        true
    }

    /// Waits for the end. Returns the accepted losses.
    pub(crate) fn finish(mut self) -> Result<Vec<Message>, JobError> {
        let result = self.result.take().or_else(|| self.results.recv().ok());
        result.unwrap_or_else(|| {
            Err(Reason::Source { fault: "the download broke off".into() }.into())
        })
    }
}

impl Drop for Download {
    fn drop(&mut self) {
        self.cancelled.store(true, Ordering::Relaxed);
    }
}

fn retrieve(
    address: &Address,
    folder: &Path,
    pending: Option<&Path>,
    cancelled: &AtomicBool,
) -> Result<Vec<Message>, JobError> {
    let mut client = Client::open(address, cancelled)?;
    let statement: Value = client.json(&format!("{}/metadata", address.base))?;
    if statement["resourceType"] != "CapabilityStatement" {
        return Err(address
            .invalid("`metadata` is no CapabilityStatement; name the base URL")
            .into());
    }
    if statement["fhirVersion"].as_str().is_some_and(|version| !version.starts_with("4.")) {
        return Err(address.invalid("the server does not run FHIR R4").into());
    }
    let offered =
        Vec::from_iter(items(&statement, "rest").flat_map(|rest| items(rest, "resource")));
    let is_offered = |name: &&str| {
        !address.is_out_of_scope(name) && offered.iter().any(|resource| resource["type"] == *name)
    };
    let types: Vec<&str> = match address.types.is_empty() {
        true => CLINICAL_TYPES.into_iter().filter(is_offered).collect(),
        false => address.types.iter().map(String::as_str).collect(),
    };
    if types.is_empty() {
        return Err(address
            .invalid("it lists no clinical resources; name them with `types=`")
            .into());
    }
    let owners = items(&statement, "rest").chain(offered.iter().copied());
    let mut operations = owners.flat_map(|owner| items(owner, "operation"));
    let can_export = operations.any(|operation| {
        let name = operation["name"].as_str().unwrap_or_default().trim_start_matches('$');
        matches!(name, "export" | "patient-export")
    });
    let mut files = resources::Files::new(address, folder, &types)?;
    match address.mode.unwrap_or(if can_export { Mode::Export } else { Mode::Search }) {
        Mode::Export => bulk::export(&mut client, &types, pending, &mut files)?,
        Mode::Search => {
            for name in &types {
                match search::read_all(&mut client, name, &mut files) {
                    Err(fault) if fault.is_refusal() && references::is_shared(name) => {}
                    read => read?,
                }
            }
        }
    }
    references::fetch(&mut client, &mut files)?;
    files.finish()
}

/// The items of an array in a JSON object.
fn items<'a>(object: &'a Value, name: &str) -> std::slice::Iter<'a, Value> {
    object[name].as_array().map_or(&[][..], Vec::as_slice).iter()
}
