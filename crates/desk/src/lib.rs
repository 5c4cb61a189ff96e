//! Pages for files on this machine, without a node: a data steward drops a table, reads what is in
//! it, chooses a purpose, and gets the de-identified release with its report.
//!
//! The pages call the same library as the command line, so both make the same release. Only the
//! consortium's commands run as a separate program, which keeps the ledger out of this crate.
//!
//! ```text
//!  browser --a file--> upload --> private folder (0700, removed at the end)
//!          <--HTML---- page   --> backend: scan, de-identify, verify
//! ```
//!
//! No page shows a value of a patient unless its visitor asks for it, and no address contains one.
//! A command that takes more than a moment is a `job`: its page reloads until it is done.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `backend` | the operations behind the pages |
//! | [`tools`] | the program's commands |
//! | `guard` | who may see the pages |
//! | `work` | the files of a visitor, and what was decided about them |
//! | `job` | a command that runs while pages wait |
//! | `failure` | what went wrong, and the way out |
//! | `upload`, `columns`, `purpose`, `editor`, `release` | the pages, in the order of the work |
//! | `plan` | the plan editor: what a plan does, and changes to it |
//! | `sample` | the first rows, before and after |
//! | `publication` | the files as a dataset of a consortium |
//! | `fetch` | a release that a consortium keeps for the visitor |
//! | `files` | files that the visitor saves |

mod backend;
mod columns;
mod editor;
#[doc(hidden)]
pub mod failure;
mod fetch;
mod files;
mod guard;
mod job;
mod parts;
// A node's console embeds the plan editor.
#[doc(hidden)]
pub mod plan;
mod publication;
mod purpose;
mod release;
mod sample;
mod site;
pub mod tools;
mod upload;
mod work;

use std::{
    collections::BTreeMap,
    convert::Infallible,
    io,
    net::Ipv4Addr,
    sync::{Arc, Mutex, PoisonError},
};

use axum::{
    Router,
    extract::{FromRequestParts, Request},
    http::request::Parts,
    middleware::{Next, from_fn, from_fn_with_state},
    response::{IntoResponse as _, Redirect, Response},
};
use maud::{Markup, html};
use medveil_errors::phrase;
use medveil_web::assets;
use medveil_web::page::{self, Page};
use medveil_web::{Look, parameters};
use tokio::net::TcpListener;

use crate::site::SITE;
use backend::Backend;
use failure::FailurePage;
use fetch::Fetch;
use tools::{Failed, Tools};
use work::Work;

/// The pages. They let everybody in: [`serve`] adds the door.
pub fn desk(tools: Arc<dyn Tools>) -> Router {
    router(Backend { tools, in_process: false })
}

fn router(backend: Backend) -> Router {
    Router::new()
        .merge(upload::routes())
        .merge(columns::routes())
        .merge(purpose::routes())
        .merge(editor::routes())
        .merge(release::routes())
        .merge(publication::routes())
        .merge(fetch::routes())
        .merge(assets::routes())
        .fallback(not_found)
        // The address of a form that has failed, when its page is loaded again.
        .method_not_allowed_fallback(async || Redirect::to("/"))
        .layer(from_fn(explain_refusals))
        .with_state(Desk(Arc::new(State {
            backend,
            works: Mutex::default(),
            fetches: Mutex::default(),
        })))
}

/// Serves the pages to the user of this machine until the program is told to stop, and removes all
/// copies of files. `ready` gets the address to open. Port 0 means any free port.
///
/// # Errors
/// The port is in use, or the system gives no threads or random numbers.
pub fn serve(port: u16, tools: Arc<dyn Tools>, ready: impl FnOnce(&str)) -> io::Result<()> {
    listen(port, Backend { tools, in_process: false }, ready)
}

/// Like [`serve`], but the library scans, de-identifies and verifies in this process. `consortium`
/// only registers datasets and fetches releases.
///
/// # Errors
/// As [`serve`].
pub fn serve_in_process(
    port: u16,
    consortium: Arc<dyn Tools>,
    ready: impl FnOnce(&str),
) -> io::Result<()> {
    listen(port, Backend { tools: consortium, in_process: true }, ready)
}

fn listen(port: u16, backend: Backend, ready: impl FnOnce(&str)) -> io::Result<()> {
    let runtime = tokio::runtime::Builder::new_multi_thread().enable_all().build()?;
    runtime.block_on(async {
        let listener = TcpListener::bind((Ipv4Addr::LOCALHOST, port)).await?;
        let guard = guard::Guard::new(listener.local_addr()?.port()).map_err(io::Error::other)?;
        let guard = Arc::new(guard);
        let router = router(backend).layer(from_fn_with_state(Arc::clone(&guard), guard::check));
        ready(&guard.address());
        // Pages that are still open must not keep the program from ending.
        tokio::select! {
            served = axum::serve(listener, router) => served,
            () = stop() => Ok(()),
        }
    })
    // The runtime ends here, and with it all jobs and the folders of files.
}

/// Waits until the user or the system stops the program.
async fn stop() {
    let interrupted = tokio::signal::ctrl_c();
    #[cfg(unix)]
    {
        use tokio::signal::unix::{SignalKind, signal};
        if let (Ok(mut ended), Ok(mut closed)) =
            (signal(SignalKind::terminate()), signal(SignalKind::hangup()))
        {
            tokio::select! {
                _ = interrupted => {}
                _ = ended.recv() => {}
                _ = closed.recv() => {}
            }
            return;
        }
    }
    let _ = interrupted.await;
}

/// The state that all pages share.
#[derive(Clone)]
struct Desk(Arc<State>);

struct State {
    backend: Backend,
    works: Mutex<BTreeMap<u64, Arc<Work>>>,
    fetches: Mutex<BTreeMap<u64, Arc<Fetch>>>,
}

impl Desk {
    /// Changes the list of works.
    fn works<T>(&self, change: impl FnOnce(&mut BTreeMap<u64, Arc<Work>>) -> T) -> T {
        change(&mut self.0.works.lock().unwrap_or_else(PoisonError::into_inner))
    }

    /// Changes the list of releases that were fetched.
    fn fetches<T>(&self, change: impl FnOnce(&mut BTreeMap<u64, Arc<Fetch>>) -> T) -> T {
        change(&mut self.0.fetches.lock().unwrap_or_else(PoisonError::into_inner))
    }
}

/// A visitor's request.
struct Visitor {
    desk: Desk,
    look: Look,
    parameters: BTreeMap<String, String>,
}

impl std::ops::Deref for Visitor {
    type Target = Look;

    fn deref(&self) -> &Look {
        &self.look
    }
}

impl FromRequestParts<Desk> for Visitor {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, desk: &Desk) -> Result<Self, Infallible> {
        let parameters = parameters(&parts.uri);
        Ok(Self { desk: desk.clone(), look: Look::read(parts, &parameters), parameters })
    }
}

impl Visitor {
    /// The work with this number.
    fn work(&self, id: u64) -> Result<Arc<Work>, FailurePage> {
        let found = self.desk.works(|works| works.get(&id).cloned());
        found.ok_or_else(|| FailurePage::gone(self.look.clone()))
    }

    fn page(&self, title: impl Into<String>) -> Page {
        Page::new(&SITE, self.look.clone(), title.into())
    }

    /// The page about a failure, with the way back to a work if there is one.
    fn failure(&self, failed: Failed, work: Option<&Work>) -> FailurePage {
        FailurePage::new(self.look.clone(), failed, work.map(|work| work.id))
    }
}

/// The steps of the work. The numbers are part of the addresses' order, not of the addresses.
fn steps(look: &Look, work: &Work, here: &str) -> Markup {
    let steps = [
        ("", look.say("What is in it", "数据内容")),
        ("/purpose", look.say("Purpose", "用途")),
        ("/plan", look.say("Plan", "方案")),
        ("/release", look.say("Release", "发布")),
    ];
    let has_plan = work.choices(|choices| choices.plan.is_some());
    html! {
        nav .steps aria-label=(look.say("Steps", "步骤")) {
            ol {
                @for (path, name) in steps {
                    li {
                        @if path == here {
                            a href={ "/data/" (work.id) (path) } aria-current="step" { (name) }
                        } @else if has_plan || !matches!(path, "/plan" | "/release") {
                            a href={ "/data/" (work.id) (path) } { (name) }
                        } @else {
                            span { (name) }
                        }
                    }
                }
            }
        }
    }
}

/// A page that loads itself again until its job is done.
/// `stop` is the address that ends it.
fn waiting(visitor: &Visitor, title: &str, seconds: u64, more: Markup, stop: &str) -> Response {
    let mut response = visitor.page(title).body(html! {
        h1 { (title) }
        p .busy role="status" {
            progress aria-label=(title) {}
            " " (seconds) " s"
        }
        (more)
        form method="post" action=(stop) {
            button .quiet { (visitor.say("Stop", "停止")) }
        }
    });
    response.headers_mut().insert("refresh", axum::http::HeaderValue::from_static("2"));
    response
}

/// Makes a page of what the router refuses by itself, such as a form that is too large.
async fn explain_refusals(request: Request, next: Next) -> Response {
    match page::answer(request, next).await {
        (look, refusal) if page::is_bare_refusal(&refusal) => FailurePage::new(
            look,
            Failed::coded(phrase!("the request is too long or unreadable", "请求过长或无法解析")),
            None,
        )
        .into_response(),
        (_, response) => response,
    }
}

async fn not_found(visitor: Visitor) -> FailurePage {
    FailurePage::gone(visitor.look)
}

#[cfg(test)]
mod tests {
    use std::{ffi::OsString, path::Path, sync::mpsc};

    use super::*;

    /// A program that fails, whatever it is asked.
    struct Broken;

    impl Tools for Broken {
        fn run(&self, _: &Path, _: Vec<OsString>) -> tools::Running {
            Box::pin(async { Err(Failed::new("v.csv: row 2: <script>alert(1)</script>")) })
        }
    }

    /// Starts the pages, and gives the address that is printed.
    fn start(in_process: bool) -> String {
        let (tell, told) = mpsc::channel();
        let ready = move |address: &str| tell.send(address.to_owned()).unwrap();
        std::thread::spawn(move || {
            listen(0, Backend { tools: Arc::new(Broken), in_process }, ready)
        });
        told.recv().unwrap()
    }

    /// Gets a page, or sends a path if there is one. Gives the status, the cookie and the text.
    fn ask(address: &str, headers: &[(&str, &str)], path: Option<&str>) -> (u16, String, String) {
        let config = ureq::Agent::config_builder().http_status_as_error(false).max_redirects(0);
        let agent = config.build().new_agent();
        let answer = match path {
            None => {
                let request =
                    headers.iter().fold(agent.get(address), |it, (k, v)| it.header(*k, *v));
                request.call()
            }
            Some(path) => {
                let request =
                    headers.iter().fold(agent.post(address), |it, (k, v)| it.header(*k, *v));
                request.send_form([("path", path)])
            }
        };
        let mut answer = answer.unwrap();
        let cookie = answer.headers().get("set-cookie").map(|it| it.to_str().unwrap());
        let cookie = cookie.and_then(|it| it.split(';').next()).unwrap_or_default().to_owned();
        (answer.status().as_u16(), cookie, answer.body_mut().read_to_string().unwrap())
    }

    #[test]
    fn only_who_has_the_address_comes_in() {
        let address = start(false);
        let (site, _) = address.split_once("/enter/").unwrap();
        assert_eq!(ask(site, &[], None).0, 403);
        assert_eq!(ask(&format!("{site}/enter/guess"), &[], None).0, 403);
        let (status, cookie, _) = ask(&address, &[], None);
        assert_eq!(status, 303);
        assert_eq!(ask(site, &[("cookie", &cookie)], None).0, 200);
        assert_eq!(ask(site, &[("cookie", &cookie), ("host", "evil.example")], None).0, 403);
        let send = |origin| {
            let headers = [("cookie", cookie.as_str()), ("origin", origin)];
            ask(&format!("{site}/folder"), &headers, Some("/")).0
        };
        assert_eq!((send("https://evil.example"), send(site)), (403, 303));
    }

    #[test]
    fn the_library_explains_a_bad_file_in_the_language_of_each_visit() {
        let folder = tempfile::tempdir().unwrap();
        let file = folder.path().join("visits.csv");
        std::fs::write(&file, "").unwrap();
        let address = start(true);
        let (site, _) = address.split_once("/enter/").unwrap();
        let cookie = ask(&address, &[], None).1;
        let headers = [("cookie", cookie.as_str()), ("origin", site)];
        ask(&format!("{site}/folder"), &headers, file.to_str());
        for (language, message, advice) in [
            ("en", "visits.csv: the file is empty", "Export it again"),
            ("zh", "visits.csv：文件为空", "请重新导出"),
        ] {
            let page = ask(&format!("{site}/data/1?lang={language}"), &headers, None).2;
            assert!(page.contains(message) && page.contains(advice), "{page}");
        }
    }

    #[test]
    fn what_the_program_says_stays_text() {
        let address = start(false);
        let (site, _) = address.split_once("/enter/").unwrap();
        let cookie = ask(&address, &[], None).1;
        let headers = [("cookie", cookie.as_str()), ("origin", site)];
        ask(&format!("{site}/folder"), &headers, Some("/dev/null"));
        let (status, _, page) = ask(&format!("{site}/data/1"), &headers, None);
        assert_eq!(status, 422);
        assert!(page.contains("&lt;script&gt;") && !page.contains("<script>alert"), "{page}");
    }
}
