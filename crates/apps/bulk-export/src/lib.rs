//! Serves releases as FHIR Bulk Data
//! ([Bulk Data Access IG 3.0.0](https://hl7.org/fhir/uv/bulkdata/STU3/export.html)).
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! ```text
//!  GET BASE/Group/RELEASE/$export --> 202, address of the export   [a use, decided and recorded]
//!  GET BASE/exports/N             --> 202 while it is fetched, then 200 with the manifest
//!  GET BASE/exports/N/TYPE.ndjson --> the resources of a type
//!  DELETE BASE/exports/N          --> 202, and the files are gone
//! ```
//!
//! Other users of the machine can reach the port, so `BASE` has a secret that only the terminal
//! shows.

mod resources;

use std::collections::BTreeMap;
use std::error::Error;
use std::fmt::Display;
use std::fs::File;
use std::io::Read as _;
use std::path::{Path, PathBuf};
use std::sync::{Arc, Mutex, PoisonError};

use axum::body::Body;
use axum::extract::{Path as Parts, Query, State};
use axum::http::{HeaderMap, StatusCode, Uri, header};
use axum::response::{IntoResponse as _, Response};
use axum::routing::get;
use axum::{Json, Router};
use chrono::{DateTime, SecondsFormat};
use medveil_fhir::model::Model;
use medveil_ledger::ReleaseId;
use serde_json::{Value, json};
use tempfile::TempDir;
use tokio_stream::wrappers::ReceiverStream;

use crate::resources::{Counts, split};

/// The routes below `base`, a URL whose path is a secret. Exported files are kept in `folder`.
///
/// `fetch` writes a release into a new folder, and returns its time in Unix milliseconds. Its
/// errors are shown to the client.
///
/// # Panics
/// If `base` has no path.
pub fn router<E: Display>(
    base: String,
    folder: TempDir,
    fetch: impl Fn(ReleaseId, &Path) -> Result<u64, E> + Send + Sync + 'static,
) -> Router {
    let fetch: Fetch =
        Box::new(move |id, out| fetch(id, out).map_err(|error| error.to_string().into()));
    Arc::new(Exports { base, folder, fetch, all: Mutex::default() }).router()
}

/// The maximum number of exports that are kept at a time.
const MAX_EXPORTS: usize = 16;

/// Takes a release into a folder. Returns the time at which it was released.
type Fetch = Box<dyn Fn(ReleaseId, &Path) -> Result<u64, Box<dyn Error>> + Send + Sync>;

/// The exports of this process.
struct Exports {
    base: String,
    /// It is removed at the end.
    folder: TempDir,
    fetch: Fetch,
    /// The number of the last one, and all that were not deleted.
    all: Mutex<(u64, BTreeMap<u64, Export>)>,
}

#[derive(Clone)]
enum Export {
    Running,
    Done(Value),
    Failed(String),
}

impl Exports {
    fn router(self: Arc<Self>) -> Router {
        let root = self.base.splitn(4, '/').nth(3).unwrap_or_default().to_owned();
        let routes = Router::new()
            .route("/metadata", get(capabilities))
            .route("/Group/{release}/$export", get(begin))
            .route("/exports/{number}", get(status).delete(remove))
            .route("/exports/{number}/{file}", get(file));
        Router::new().nest(&format!("/{root}"), routes).with_state(self)
    }

    fn all(&self) -> std::sync::MutexGuard<'_, (u64, BTreeMap<u64, Export>)> {
        self.all.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn place(&self, number: u64) -> PathBuf {
        self.folder.path().join(number.to_string())
    }

    /// Takes a release, and makes the manifest.
    fn make(
        &self,
        number: u64,
        release: ReleaseId,
        wanted: &Wanted,
    ) -> Result<Value, Box<dyn Error>> {
        let place = self.place(number);
        let whole = place.join("release");
        std::fs::create_dir(&place)?;
        let released_ms = (self.fetch)(release, &whole)?;
        let counts = split(&whole, &place)?;
        std::fs::remove_dir_all(&whole)?;
        if counts.is_empty() {
            return Err("the release has no FHIR resources: use `release fetch`".into());
        }
        let address = format!("{}/exports/{number}", self.base);
        Ok(json!({
            "transactionTime": instant(released_ms),
            "request": wanted.request,
            "requiresAccessToken": false,
            "output": wanted.output(&address, counts, released_ms),
            "error": [],
        }))
    }

    /// Notes what became of an export, unless it was deleted in the meantime.
    fn end(&self, number: u64, made: Result<Value, Box<dyn Error>>) {
        let has_failed = made.is_err();
        let is_wanted = match self.all().1.get_mut(&number) {
            Some(export) => {
                *export = match made {
                    Ok(manifest) => Export::Done(manifest),
                    Err(failure) => Export::Failed(failure.to_string()),
                };
                true
            }
            None => false,
        };
        if has_failed || !is_wanted {
            let _ = std::fs::remove_dir_all(self.place(number));
        }
    }
}

/// The request of a program.
struct Wanted {
    request: String,
    types: Option<Vec<String>>,
    since_ms: u64,
}

impl Wanted {
    fn read(request: String, parameters: &[(String, String)]) -> Result<Self, String> {
        let mut wanted = Self { request, types: None, since_ms: 0 };
        for (name, value) in parameters {
            match name.as_str() {
                "_outputFormat" => match value.as_str() {
                    // A plus sign in a query means a space.
                    "application/fhir+ndjson" | "application/fhir ndjson" => {}
                    "application/ndjson" | "ndjson" => {}
                    _ => return Err("`_outputFormat`: expected `application/fhir+ndjson`".into()),
                },
                "_type" => {
                    let types = value.split(',').map(|kind| kind.trim().to_owned());
                    if types.clone().any(|kind| Model::r4().find_resource(&kind).is_none()) {
                        return Err("`_type`: expected resource types of FHIR R4".into());
                    }
                    wanted.types.get_or_insert_default().extend(types);
                }
                "_since" => {
                    let since = DateTime::parse_from_rfc3339(&value.replace(' ', "+"));
                    let since = since.map_err(|_| "`_since`: expected an instant")?;
                    wanted.since_ms = since.timestamp_millis().try_into().unwrap_or(0);
                }
                _ => return Err(format!("`{name}` is not supported")),
            }
        }
        Ok(wanted)
    }

    /// The files of the manifest. All resources of a release changed when it was made.
    fn output(&self, address: &str, counts: Counts, released_ms: u64) -> Vec<Value> {
        let is_wanted = |kind: &String| {
            released_ms > self.since_ms && self.types.as_ref().is_none_or(|it| it.contains(kind))
        };
        let files = counts.into_iter().filter(|(kind, _)| is_wanted(kind));
        files
            .map(|(kind, count)| {
                json!({ "type": kind, "url": format!("{address}/{kind}.ndjson"), "count": count })
            })
            .collect()
    }
}

fn instant(time_ms: u64) -> String {
    let time = i64::try_from(time_ms).ok().and_then(DateTime::from_timestamp_millis);
    time.unwrap_or_default().to_rfc3339_opts(SecondsFormat::Millis, true)
}

/// The `CapabilityStatement`.
async fn capabilities(State(exports): State<Arc<Exports>>) -> Response {
    let definition = "http://hl7.org/fhir/uv/bulkdata/OperationDefinition/group-export";
    let group =
        json!({ "type": "Group", "operation": [{ "name": "export", "definition": definition }] });
    let now = chrono::Utc::now().to_rfc3339_opts(SecondsFormat::Millis, true);
    let statement = json!({
        "resourceType": "CapabilityStatement", "status": "active", "kind": "instance",
        "date": now, "fhirVersion": "4.0.1", "format": ["json"],
        "implementation": { "description": "Medveil releases", "url": exports.base },
        "rest": [{ "mode": "server", "resource": [group] }],
    });
    ([(header::CONTENT_TYPE, "application/fhir+json")], statement.to_string()).into_response()
}

/// Begins an export.
async fn begin(
    State(exports): State<Arc<Exports>>,
    Parts(release): Parts<String>,
    Query(parameters): Query<Vec<(String, String)>>,
    uri: Uri,
    headers: HeaderMap,
) -> Response {
    let prefer = headers.get_all("prefer").into_iter().filter_map(|value| value.to_str().ok());
    if !prefer.flat_map(|value| value.split([',', ';'])).any(|it| it.trim() == "respond-async") {
        return refused(StatusCode::BAD_REQUEST, "an export needs `Prefer: respond-async`");
    }
    let Ok(release) = release.parse::<ReleaseId>() else {
        return refused(StatusCode::NOT_FOUND, "a group is named by the id of a release");
    };
    let wanted = match Wanted::read(format!("{}{uri}", exports.base), &parameters) {
        Ok(wanted) => wanted,
        Err(fault) => return refused(StatusCode::BAD_REQUEST, &fault),
    };
    let number = {
        let (last, all) = &mut *exports.all();
        if all.len() >= MAX_EXPORTS {
            let fault = format!("there are {MAX_EXPORTS} exports: delete those that you have read");
            return refused(StatusCode::TOO_MANY_REQUESTS, &fault);
        }
        *last += 1;
        all.insert(*last, Export::Running);
        *last
    };
    let address = format!("{}/exports/{number}", exports.base);
    // The members' partial keys may take a while, so this needs a thread of its own.
    std::thread::spawn(move || {
        let made = exports.make(number, release, &wanted);
        exports.end(number, made);
    });
    (StatusCode::ACCEPTED, [(header::CONTENT_LOCATION, address)]).into_response()
}

/// Says how an export is.
async fn status(State(exports): State<Arc<Exports>>, Parts(number): Parts<u64>) -> Response {
    let export = exports.all().1.get(&number).cloned();
    match export {
        None => refused(StatusCode::NOT_FOUND, "there is no such export"),
        Some(Export::Running) => {
            let headers =
                [("x-progress", "fetching and decrypting the release"), ("retry-after", "2")];
            (StatusCode::ACCEPTED, headers).into_response()
        }
        Some(Export::Done(manifest)) => Json(manifest).into_response(),
        Some(Export::Failed(fault)) => refused(StatusCode::INTERNAL_SERVER_ERROR, &fault),
    }
}

/// Deletes an export with its files.
async fn remove(State(exports): State<Arc<Exports>>, Parts(number): Parts<u64>) -> Response {
    match exports.all().1.remove(&number) {
        None => return refused(StatusCode::NOT_FOUND, "there is no such export"),
        // Its thread removes the files at the end.
        Some(Export::Running) => {}
        Some(_) => {
            let _ = std::fs::remove_dir_all(exports.place(number));
        }
    }
    StatusCode::ACCEPTED.into_response()
}

/// Sends the resources of a type.
async fn file(
    State(exports): State<Arc<Exports>>,
    Parts((number, name)): Parts<(u64, String)>,
) -> Response {
    let is_listed = match exports.all().1.get(&number) {
        Some(Export::Done(manifest)) => manifest["output"].as_array().is_some_and(|files| {
            let end = format!("/{name}");
            files.iter().any(|file| file["url"].as_str().is_some_and(|url| url.ends_with(&end)))
        }),
        _ => false,
    };
    let file = match is_listed {
        true => File::open(exports.place(number).join(&name)).ok(),
        false => None,
    };
    let Some(mut file) = file else {
        return refused(StatusCode::NOT_FOUND, "the export has no such file");
    };
    let (send, receive) = tokio::sync::mpsc::channel(4);
    tokio::task::spawn_blocking(move || {
        loop {
            let mut bytes = vec![0; 64 << 10];
            let read = file.read(&mut bytes);
            if matches!(read, Ok(0)) {
                return;
            }
            let is_last = read.is_err();
            let part = read.map(|count| {
                bytes.truncate(count);
                bytes
            });
            // A program that has gone needs no more.
            if send.blocking_send(part).is_err() || is_last {
                return;
            }
        }
    });
    let body = Body::from_stream(ReceiverStream::new(receive));
    ([(header::CONTENT_TYPE, "application/fhir+ndjson")], body).into_response()
}

/// An error, as an `OperationOutcome`.
fn refused(status: StatusCode, fault: &str) -> Response {
    let code = match status {
        StatusCode::NOT_FOUND => "not-found",
        StatusCode::TOO_MANY_REQUESTS => "throttled",
        StatusCode::INTERNAL_SERVER_ERROR => "exception",
        _ => "invalid",
    };
    let issue = json!([{ "severity": "error", "code": code, "diagnostics": fault }]);
    let outcome = json!({ "resourceType": "OperationOutcome", "issue": issue });
    (status, [(header::CONTENT_TYPE, "application/fhir+json")], outcome.to_string()).into_response()
}

#[cfg(test)]
mod tests {
    use super::*;

    /// Serves releases: one with a patient, and all others with a table.
    fn serve() -> (tokio::runtime::Runtime, String) {
        let runtime = tokio::runtime::Runtime::new().unwrap();
        let listener = runtime.block_on(tokio::net::TcpListener::bind("127.0.0.1:0")).unwrap();
        let base = format!("http://{}/secret", listener.local_addr().unwrap());
        let fetch = |release: ReleaseId, out: &Path| -> Result<u64, Box<dyn Error>> {
            std::fs::create_dir(out).unwrap();
            let (name, text) = match release.0[0] {
                1 => ("Patient.ndjson", "{\"resourceType\":\"Patient\",\"id\":\"a\"}\n"),
                _ => ("visits.csv", "a,b\n"),
            };
            std::fs::write(out.join(name), text).unwrap();
            Ok(1_767_225_600_000)
        };
        let folder = tempfile::tempdir().unwrap();
        let exports = router(base.clone(), folder, fetch);
        runtime.spawn(async move { axum::serve(listener, exports).await });
        (runtime, base)
    }

    type Answer = ureq::http::Response<ureq::Body>;

    fn ask(method: &str, url: &str, prefer: &str) -> Answer {
        let agent: ureq::Agent =
            ureq::Agent::config_builder().http_status_as_error(false).build().into();
        let request = ureq::http::Request::builder().method(method).uri(url);
        agent.run(request.header("prefer", prefer).body(()).unwrap()).unwrap()
    }

    fn json_of(mut answer: Answer) -> Value {
        serde_json::from_str(&answer.body_mut().read_to_string().unwrap()).unwrap()
    }

    /// Begins an export and waits for its end.
    fn export(base: &str, release: u8, query: &str) -> (String, Answer) {
        let id = ReleaseId([release; 32]);
        let begun = ask("GET", &format!("{base}/Group/{id}/$export{query}"), "respond-async");
        assert_eq!(begun.status(), 202);
        let address = begun.headers()["content-location"].to_str().unwrap().to_owned();
        loop {
            let answer = ask("GET", &address, "");
            if answer.status() != 202 {
                return (address, answer);
            }
            std::thread::sleep(std::time::Duration::from_millis(10));
        }
    }

    #[test]
    fn a_program_exports_a_release_and_deletes_it() {
        let (_runtime, base) = serve();
        let (address, done) = export(&base, 1, "?_type=Patient");
        assert_eq!(done.status(), 200);
        let manifest = json_of(done);
        assert_eq!(manifest["transactionTime"], "2026-01-01T00:00:00.000Z");
        assert!(manifest["request"].as_str().unwrap().ends_with("/$export?_type=Patient"));
        let file = &manifest["output"][0];
        assert_eq!((&file["type"], &file["count"]), (&json!("Patient"), &json!(1)));
        let url = file["url"].as_str().unwrap();
        assert_eq!(json_of(ask("GET", url, ""))["id"], "a");
        assert_eq!(ask("DELETE", &address, "").status(), 202);
        assert_eq!(ask("GET", url, "").status(), 404);
        assert_eq!(ask("GET", &address, "").status(), 404);
        // Nothing has changed since the release was made.
        let (_, done) = export(&base, 1, "?_since=2026-01-01T00:00:00Z");
        assert_eq!(json_of(done)["output"], json!([]));
    }

    #[test]
    fn what_cannot_be_exported_is_told() {
        let (_runtime, base) = serve();
        let group = format!("{base}/Group/{}/$export", ReleaseId([1; 32]));
        assert_eq!(ask("GET", &group, "").status(), 400);
        assert_eq!(ask("GET", &format!("{group}?patient=a"), "respond-async").status(), 400);
        assert_eq!(ask("GET", &format!("{group}?_type=Visit"), "respond-async").status(), 400);
        let statement = json_of(ask("GET", &format!("{base}/metadata"), ""));
        assert_eq!(statement["rest"][0]["resource"][0]["operation"][0]["name"], "export");
        let other = group.replace("/secret/", "/guess/");
        assert_eq!(ask("GET", &other, "respond-async").status(), 404);
        let (_, table) = export(&base, 2, "");
        assert_eq!(table.status(), 500);
        let outcome = json_of(table);
        assert_eq!(outcome["resourceType"], "OperationOutcome");
        assert!(outcome["issue"][0]["diagnostics"].as_str().unwrap().contains("release fetch"));
    }
}
