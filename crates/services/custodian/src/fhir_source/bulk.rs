//! Reads resources by a Bulk Data export: kick-off, status, files (HL7 FHIR Bulk Data Access).

use std::io::{BufRead as _, BufReader, Read as _};
use std::path::Path;
use std::time::{Duration, Instant};

use serde::Deserialize;
use serde_json::Value;

use super::client::{
    Client, FHIR_JSON, Fault, MAX_PAUSE, broken, expect_status, header, read_json, retry_after,
};
use super::pending::PendingExport;
use super::references::is_shared;
use super::resources::Files;
use crate::error::JobError;
use crate::files::remove;
use crate::records::MAX_RECORD;

/// The longest time that a server may take to prepare an export.
pub(super) const TIMEOUT: Duration = Duration::from_secs(24 * 3600);

const MAX_REDIRECTS: usize = 3;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Manifest {
    /// Oracle Soarian writes it as a string, and older versions of HAPI leave it out.
    #[serde(default)]
    requires_access_token: Value,
    output: Vec<Item>,
    /// Files of OperationOutcomes. Version 3 of the standard calls them `outcome`.
    #[serde(default, alias = "outcome")]
    error: Option<Vec<Item>>,
}

impl Manifest {
    fn requires_token(&self) -> Option<bool> {
        let stated = &self.requires_access_token;
        stated.as_bool().or_else(|| stated.as_str()?.to_lowercase().parse().ok())
    }
}

#[derive(Deserialize)]
struct Item {
    url: String,
    count: Option<u64>,
}

pub(super) fn export(
    client: &mut Client<'_>,
    types: &[&str],
    pending: Option<&Path>,
    files: &mut Files<'_>,
) -> Result<(), Fault> {
    let earlier = pending.and_then(PendingExport::read);
    let (status, manifest) = match earlier.and_then(|earlier| resume(client, types, earlier)) {
        Some(resumed) => resumed,
        None => begin(client, types, pending)?,
    };
    let result = manifest.and_then(|manifest| {
        manifest.error.iter().flatten().chain(&manifest.output).try_for_each(|item| {
            let before = files.loss.clone();
            client.retrying(|client| {
                // A file that is read again must not count twice.
                files.loss.clone_from(&before);
                download(client, item, manifest.requires_token(), files)
            })
        })
    });
    if pending.is_none() || !client.is_cancelled() {
        // The export is a copy of all patients' data, which should not stay on the server.
        client.delete(&status);
        pending.map(remove).transpose().map_err(JobError::from)?;
    }
    result
}

/// The URL of an export's status, and what that has said in the end.
type Awaited = (String, Result<Manifest, Fault>);

/// `None` if the export is outdated, or the server no longer has it.
fn resume(client: &mut Client<'_>, types: &[&str], earlier: PendingExport) -> Option<Awaited> {
    if earlier.answers(client.address, types) {
        match await_manifest(client, &earlier.status) {
            Err(fault) if matches!(fault.status, Some(400..=499)) => client.has_export = false,
            manifest => return Some((earlier.status, manifest)),
        }
    }
    client.delete(&earlier.status);
    None
}

fn begin(
    client: &mut Client<'_>,
    types: &[&str],
    pending: Option<&Path>,
) -> Result<Awaited, Fault> {
    let own = Vec::from_iter(types.iter().copied().filter(|name| !is_shared(name)));
    let status = match kick_off(client, types) {
        // HAPI exports only the types that refer to a patient.
        Err(fault) if fault.is_refusal() && (1..types.len()).contains(&own.len()) => {
            kick_off(client, &own)?
        }
        begun => begun?,
    };
    let export = PendingExport::new(client.address, types, status);
    if let Some(Err(error)) = pending.map(|path| export.write(path)) {
        tracing::warn!(%error, "a restart will not resume this FHIR export");
    }
    let manifest = await_manifest(client, &export.status);
    Ok((export.status, manifest))
}

/// Begins an export, and returns the URL of its status.
fn kick_off(client: &mut Client<'_>, types: &[&str]) -> Result<String, Fault> {
    let address = client.address;
    let level = address.group.as_ref().map_or("Patient".to_owned(), |id| format!("Group/{id}"));
    let url = format!("{}/{level}/$export?_type={}", address.base, types.join(","));
    let begun = client.retrying(|client| {
        let answer = client.get(&url, &[FHIR_JSON, ("prefer", "respond-async")], true)?;
        expect_status(address, answer, 202, "check `group=`, `scope=`, `types=` and `mode=`")
    })?;
    let status = header(&begun, "content-location").map(|link| client.resolve(link));
    status.ok_or_else(|| address.invalid("the export has no Content-Location").into())
}

fn await_manifest(client: &mut Client<'_>, status: &str) -> Result<Manifest, Fault> {
    client.has_export = true;
    let (start, mut pause) = (Instant::now(), 1);
    while start.elapsed() < TIMEOUT {
        let manifest = client.retrying(|client| {
            let answer = client.get(status, &[("accept", "application/json")], true)?;
            if answer.status() != 202 {
                return read_json(client.address, answer).map(Some);
            }
            client.wait(retry_after(&answer).unwrap_or(pause).max(1))?;
            Ok(None)
        })?;
        if let Some(manifest) = manifest {
            return Ok(manifest);
        }
        pause = MAX_PAUSE.min(2 * pause);
    }
    Err(client.address.unreachable("the export did not end within a day").into())
}

/// Reads one file. It can be repeated, since a resource that comes again replaces the earlier one.
fn download(
    client: &mut Client<'_>,
    item: &Item,
    requires_token: Option<bool>,
    files: &mut Files<'_>,
) -> Result<(), Fault> {
    const NDJSON: [(&str, &str); 1] = [("accept", "application/fhir+ndjson")];
    let (address, url) = (client.address, client.resolve(&item.url));
    let needs_token = requires_token.unwrap_or(address.is_own(&url));
    let mut answer = client.get(&address.signed(&url)?, &NDJSON, needs_token)?;
    for _ in 0..MAX_REDIRECTS {
        let link = header(&answer, "location").filter(|_| answer.status().is_redirection());
        let Some(url) = link.map(|link| client.resolve(link)) else { break };
        answer = client.get(&url, &NDJSON, needs_token && address.is_own(&url))?;
    }
    let advice = "a file of the export is not available (Azure's storage needs `files-sas=`)";
    let answer = expect_status(address, answer, 200, advice)?;
    let (mut body, mut line, mut found) =
        (BufReader::new(answer.into_body().into_reader()), Vec::new(), 0);
    loop {
        line.clear();
        let read = body.by_ref().take(MAX_RECORD as u64).read_until(b'\n', &mut line);
        if read.map_err(|error| broken(address, error))? == 0 {
            break;
        }
        if line.len() == MAX_RECORD && !line.ends_with(b"\n") {
            body.skip_until(b'\n').map_err(|error| broken(address, error))?;
        }
        let resource = line.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&line).trim_ascii();
        if !resource.is_empty() {
            client.wait(0)?;
            files.add(resource)?;
            found += 1;
        }
    }
    match item.count {
        Some(count) if found < count => {
            let fault = format!("it counts {count} resources in a file, but gave {found}");
            Err(address.unreachable(fault).into())
        }
        _ => Ok(()),
    }
}
