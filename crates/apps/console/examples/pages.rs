//! The pages for a node that runs elsewhere, for work on the pages: only this crate is compiled.
//!
//! ```text
//! medveil demo --tour
//! cargo run --release -p medveil-console --example pages -- http://127.0.0.1:8080 8090
//! ```
//!
//! It listens on this machine only. What scripts ask of the API is passed on, so one can sign in.
//! Live events come from the node itself and are not shown here.

use std::{error::Error, sync::Arc};

use axum::{
    Router,
    body::Bytes,
    extract::State,
    http::{HeaderMap, Method, Request, Uri, header},
    response::{IntoResponse, Response},
    routing::any,
};
use medveil_console::{Answer, Ask, Node, Problem};
use serde_json::Value;

/// A node behind an address.
#[derive(Clone)]
struct Remote {
    address: String,
    agent: ureq::Agent,
}

/// The status, the cookie if there is a new one, and the text of an answer.
type Answered = (u16, Option<header::HeaderValue>, String);

impl Remote {
    /// Asks the node for a visitor, whose cookie says who that is.
    async fn send(
        &self,
        method: Method,
        uri: &Uri,
        headers: &HeaderMap,
        body: String,
    ) -> Result<Answered, Problem> {
        let mut request = Request::builder().method(method).uri(format!("{}{uri}", self.address));
        if let Some(cookie) = headers.get(header::COOKIE) {
            request = request.header(header::COOKIE, cookie);
        }
        let agent = self.agent.clone();
        let answered = tokio::task::spawn_blocking(move || {
            let mut answer = match body.as_str() {
                "" => agent.run(request.body(()).ok()?),
                _ => {
                    let request = request.header(header::CONTENT_TYPE, "application/json");
                    agent.run(request.body(body).ok()?)
                }
            }
            .ok()?;
            let cookie = answer.headers().get(header::SET_COOKIE).cloned();
            Some((answer.status().as_u16(), cookie, answer.body_mut().read_to_string().ok()?))
        });
        answered.await.ok().flatten().ok_or_else(unreachable_node)
    }
}

impl Node for Remote {
    fn ask(&self, ask: Ask) -> Answer {
        let remote = self.clone();
        Box::pin(async move {
            let Ask { parts, body } = ask;
            let body = body.map(|body| body.to_string()).unwrap_or_default();
            let (status, _, text) =
                remote.send(parts.method, &parts.uri, &parts.headers, body).await?;
            let value: Value = serde_json::from_str(&text).unwrap_or_default();
            if status < 400 { Ok(value) } else { Err(Problem::read(status, &value)) }
        })
    }
}

/// Passes on what a script asks.
async fn pass_on(
    State(remote): State<Arc<Remote>>,
    method: Method,
    uri: Uri,
    headers: HeaderMap,
    body: Bytes,
) -> Response {
    let body = String::from_utf8_lossy(&body).into_owned();
    match remote.send(method, &uri, &headers, body).await {
        Ok((status, cookie, text)) => {
            let status = axum::http::StatusCode::from_u16(status).unwrap_or_default();
            let mut response = (status, text).into_response();
            response.headers_mut().extend(cookie.map(|cookie| (header::SET_COOKIE, cookie)));
            response
        }
        Err(problem) => problem.title.en.into_response(),
    }
}

fn unreachable_node() -> Problem {
    let answer = serde_json::json!({
        "code": "node.unreachable",
        "title": "The node does not answer",
        "title_zh": "节点无应答",
    });
    Problem::read(502, &answer)
}

#[tokio::main]
async fn main() -> Result<(), Box<dyn Error>> {
    let mut arguments = std::env::args().skip(1);
    let address = arguments.next().unwrap_or_else(|| "http://127.0.0.1:8080".to_owned());
    let port: u16 = arguments.next().map_or(Ok(8090), |port| port.parse())?;
    let agent = ureq::Agent::config_builder().http_status_as_error(false).build().new_agent();
    let node = Arc::new(Remote { address, agent });
    let api = Router::new().route("/api/{*path}", any(pass_on)).with_state(node.clone());
    let listener = tokio::net::TcpListener::bind(("127.0.0.1", port)).await?;
    axum::serve(listener, medveil_console::router(node).merge(api)).await?;
    Ok(())
}
