//! The server behind the demo's start page, which signs a browser in as one of the demo's people.
//!
//! It runs in the process of `medveil demo`. Nodes have no such route or setting: they see an
//! ordinary sign-in with a key from the demo's folder. Browsers share the cookies of `localhost`
//! between ports, which carries that session and key to the node's pages.
//!
//! It listens on loopback only. Every URL contains a random secret that is printed to the terminal,
//! and a request that names another host or comes from another site is rejected even with it.

use std::io::{BufRead as _, BufReader};
use std::net::{Ipv4Addr, TcpListener};
use std::process::{Child, Stdio};
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Arc, Mutex, PoisonError};

use axum::Router;
use axum::extract::State;
use axum::http::{StatusCode, header, request::Parts};
use axum::response::{AppendHeaders, IntoResponse as _, Redirect, Response};
use axum::routing::get;
use medveil_ledger::state::patient::{Enrolment, Patient};
use medveil_ledger::{AccountId, Digest, Text};
use medveil_node::keys::{KeyFile, Kind};
use medveil_protocol::{Record, Session, SessionChallenge, SignIn, session_digest};
use medveil_steward::command::random;
use medveil_steward::failure::Failure;
use medveil_web::{Look, assets, parameters};
use percent_encoding::{NON_ALPHANUMERIC, utf8_percent_encode};
use serde::Deserialize;
use serde_json::json;
use tokio::runtime::Runtime;

use super::people::{HOSPITAL, Person};
use super::{PEOPLE, Showcase, page};

/// The running server. Dropping it stops the server and the desk.
pub struct Lobby {
    server: Arc<Server>,
    _runtime: Runtime,
}

impl Lobby {
    /// Listens on `port`, or on a free one if that is taken.
    pub fn start(demo: Showcase, port: u16) -> Result<Self, Failure> {
        let secret = hex::encode(&random()?[..16]);
        Self::listen(demo, port, secret).map_err(Failure::unusable)
    }

    fn listen(demo: Showcase, port: u16, secret: String) -> std::io::Result<Self> {
        let bind = |port: u16| TcpListener::bind((Ipv4Addr::LOCALHOST, port));
        let listener = bind(port).or_else(|_| bind(0))?;
        listener.set_nonblocking(true)?;
        let host = format!("localhost:{}", listener.local_addr()?.port());
        let (is_ready, invitation, desk) = Default::default();
        let server = Arc::new(Server { demo, host, secret, is_ready, invitation, desk });
        let router =
            Router::new().merge(assets::routes()).fallback(get(serve)).with_state(server.clone());
        let runtime =
            tokio::runtime::Builder::new_multi_thread().worker_threads(1).enable_all().build()?;
        let listener = runtime.block_on(async { tokio::net::TcpListener::from_std(listener) })?;
        runtime.spawn(async { axum::serve(listener, router).await });
        Ok(Self { server, _runtime: runtime })
    }

    /// Adds the sample content that is still missing. Until then, visitors are asked to wait.
    pub fn populate(&self, interrupted: &AtomicBool) -> Result<(), Failure> {
        let outcome = super::scenario::run(&self.server.demo, interrupted);
        self.server.is_ready.store(true, Ordering::SeqCst);
        outcome
    }

    /// The start page's URL, with its secret.
    pub fn url(&self) -> String {
        self.server.url()
    }
}

struct Server {
    demo: Showcase,
    host: String,
    secret: String,
    is_ready: AtomicBool,
    invitation: Mutex<Option<Invitation>>,
    desk: Mutex<Option<Desk>>,
}

#[derive(Deserialize)]
struct Invitation {
    patient: AccountId,
    code: String,
}

async fn serve(State(server): State<Arc<Server>>, request: Parts) -> Response {
    let look = Look::read(&request, &parameters(&request.uri));
    let Some(role) = server.admit(&request).map(str::to_owned) else {
        return page::forbidden(look);
    };
    if !server.is_ready.load(Ordering::SeqCst) {
        return page::preparing(look);
    }
    let respond =
        move || server.respond(&look, &role).unwrap_or_else(|error| page::failed(look, &error));
    let response = tokio::task::spawn_blocking(respond).await;
    response.unwrap_or_else(|_| StatusCode::INTERNAL_SERVER_ERROR.into_response())
}

impl Server {
    fn url(&self) -> String {
        format!("http://{}/{}/", self.host, self.secret)
    }

    /// The requested role, empty for the start page; `None` if the request is rejected.
    fn admit<'a>(&self, request: &'a Parts) -> Option<&'a str> {
        let text = |name: &str| request.headers.get(name).and_then(|value| value.to_str().ok());
        let path = request.uri.path().strip_prefix('/')?;
        let (secret, role) = path.split_once('/').unwrap_or((path, ""));
        // Comparing digests keeps the secret out of the response time.
        let digest = |secret: &str| Digest::of("medveil/demo/1", &[secret.as_bytes()]);
        // Other pages may link to the start page, which they can neither read nor frame.
        let is_own = matches!(text("sec-fetch-site"), None | Some("none" | "same-origin"));
        let is_admitted = text("host") == Some(self.host.as_str())
            && digest(secret) == digest(&self.secret)
            && (is_own || role.is_empty());
        is_admitted.then_some(role)
    }

    fn respond(&self, look: &Look, role: &str) -> Result<Response, Failure> {
        match role {
            "" => Ok(page::start(look, &self.url(), &self.demo.people, &self.invitation())),
            "desk" => {
                // The desk links to the node's pages, where the steward continues. The session's
                // cookie follows a link only from the same host name.
                let url = self.desk()?.replacen("127.0.0.1", "localhost", 1);
                let steward = self.demo.person("steward")?;
                self.enter(steward.name, Some(steward), &url)
            }
            "visitor" => self.enter(page::VISITOR, None, &self.pages(HOSPITAL)?),
            "new-patient" => self.enter(page::NEW_PATIENT, None, &self.invitation()?),
            "doctor" => {
                let doctor = self.demo.person("doctor")?;
                self.enter(doctor.name, Some(doctor), &(self.pages(doctor.node)? + "care"))
            }
            id => {
                let person = self.demo.person(id)?;
                self.enter(person.name, Some(person), &self.pages(person.node)?)
            }
        }
    }

    /// The URL of a member's pages.
    fn pages(&self, member: &str) -> Result<String, Failure> {
        Ok(format!("http://localhost:{}/", self.demo.node(member)?.port()))
    }

    /// Signs in as a person, or signs out, and redirects. `demo.js` reads the second cookie.
    fn enter(&self, name: Text, person: Option<&Person>, url: &str) -> Result<Response, Failure> {
        let credentials = person.map(|person| self.sign_in(person)).transpose();
        let (token, key) = credentials.map_err(Failure::unusable)?.unzip();
        let port = self.demo.node(person.map_or(HOSPITAL, |person| person.node))?.port();
        let role =
            json!({ "en": name.en, "zh": name.zh, "start": self.url(), "port": port, "key": key });
        let cookies = [
            format!("medveil-session={}; HttpOnly", token.as_deref().unwrap_or("; Max-Age=0")),
            format!("medveil-demo={}", utf8_percent_encode(&role.to_string(), NON_ALPHANUMERIC)),
        ];
        let cookies =
            cookies.map(|cookie| (header::SET_COOKIE, cookie + "; Path=/; SameSite=Strict"));
        Ok((AppendHeaders(cookies), Redirect::to(url)).into_response())
    }

    /// Returns a session token, and the key file without its comments.
    fn sign_in(&self, person: &Person) -> Result<(String, String), Box<dyn std::error::Error>> {
        let path = self.demo.dir.join(&person.key);
        let file = KeyFile::read(&path, Kind::Account)?;
        let client = self.demo.client(person.node).map_err(|failure| failure.to_string())?;
        let response = client.post_to_node("/api/v1/sessions/challenges", &json!({}))?;
        let SessionChallenge { chain, challenge, .. } = serde_json::from_value(response)?;
        let account = file.account().unwrap_or_else(|| AccountId::derive(chain, &file.public()));
        let signature = file.signing_key().sign_digest(session_digest(chain, challenge));
        let request = json!(SignIn::new(challenge, account, file.public(), &signature));
        let session: Session =
            serde_json::from_value(client.post_to_node("/api/v1/sessions", &request)?)?;
        let text = std::fs::read_to_string(path)?;
        let key = text.split_inclusive('\n').filter(|line| !line.starts_with('#')).collect();
        Ok((session.token.expose_secret().to_owned(), key))
    }

    /// The URL of an unused invitation. Once a visitor has used it, another patient is invited.
    fn invitation(&self) -> Result<String, Failure> {
        let mut current = self.invitation.lock().unwrap_or_else(PoisonError::into_inner);
        let client = self.demo.client(HOSPITAL)?;
        let is_unused = |invitation: &Invitation| {
            let path = format!("/api/v1/patients/{}", invitation.patient);
            let found = client.get_as::<Record<Patient>>(&path);
            found.is_ok_and(|found| found.value.enrolment != Enrolment::Enrolled)
        };
        let invitation = match current.take().filter(is_unused) {
            Some(invitation) => invitation,
            None => self.invite()?,
        };
        Ok(format!("{}wallet#{}", self.pages(HOSPITAL)?, current.insert(invitation).code))
    }

    /// Invites the hospital's patients from the last to the first.
    fn invite(&self) -> Result<Invitation, Failure> {
        let counter = self.demo.dir.join(PEOPLE).join("invited");
        let count =
            std::fs::read_to_string(&counter).unwrap_or_default().parse().unwrap_or(0_usize);
        // After the tour all records are taken, so the new patient has none yet.
        let toured = crate::tour::has_run(&self.demo.dir);
        let patients = if toured { Vec::new() } else { self.demo.patients() };
        let mut args = vec!["patient", "invite"];
        if let Some(record) = patients.iter().skip(1).nth_back(count) {
            args.extend(["--record", record, "--dir", HOSPITAL]);
        }
        std::fs::write(counter, (count + 1).to_string()).map_err(Failure::unusable)?;
        serde_json::from_value(self.demo.run("operator", &args)?).map_err(Failure::unusable)
    }

    /// The URL of the steward's desk, which is started on first use.
    fn desk(&self) -> Result<String, Failure> {
        let mut desk = self.desk.lock().unwrap_or_else(PoisonError::into_inner);
        if let Some(desk) = &*desk {
            return Ok(desk.url.clone());
        }
        Ok(desk.insert(Desk::start(&self.demo)?).url.clone())
    }
}

/// A process of `medveil desk`.
struct Desk {
    process: Child,
    url: String,
}

impl Desk {
    fn start(demo: &Showcase) -> Result<Self, Failure> {
        let (mut command, key) = (demo.command("steward")?, &demo.person("steward")?.key);
        command.args(["desk", "--dir", HOSPITAL, "--home", PEOPLE, "--account", key]);
        let process = command.stdout(Stdio::piped()).spawn().map_err(Failure::unusable)?;
        let mut desk = Self { process, url: String::new() };
        let output = desk.process.stdout.as_mut();
        let url = output.and_then(|output| BufReader::new(output).lines().next()?.ok());
        let failed = demo.console.text("the desk did not start", "工作台未能启动");
        desk.url = url.ok_or_else(|| Failure::unusable(failed))?;
        Ok(desk)
    }
}

impl Drop for Desk {
    fn drop(&mut self) {
        // On SIGINT the desk deletes its copies of uploaded files.
        #[cfg(unix)]
        let _ = rustix::process::kill_process(
            rustix::process::Pid::from_child(&self.process),
            rustix::process::Signal::INT,
        );
        #[cfg(not(unix))]
        let _ = self.process.kill();
        let _ = self.process.wait();
    }
}
