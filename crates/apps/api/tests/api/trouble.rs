//! Tests of the notices that pages show if their node is not ready.

use std::sync::Arc;

use medveil_console::{Answer, Ask, Node, Problem};
use serde_json::json;

/// A node that is not ready for this reason, and has nothing to show.
struct Unready(Option<&'static str>);

impl Node for Unready {
    fn ask(&self, ask: Ask) -> Answer {
        let answer = match self.0.filter(|_| ask.parts.uri.path() == "/readyz") {
            Some(reason) => Err(Problem::read(503, &json!({ "reasons": [{ "reason": reason }] }))),
            None => Ok(json!({ "items": [] })),
        };
        Box::pin(async { answer })
    }
}

async fn page(reason: Option<&'static str>) -> String {
    let listener = tokio::net::TcpListener::bind("127.0.0.1:0").await.unwrap();
    let address = format!("http://{}/datasets", listener.local_addr().unwrap());
    let router = medveil_console::router(Arc::new(Unready(reason)));
    tokio::spawn(async { axum::serve(listener, router).await });
    let read = || ureq::get(address).call().unwrap().body_mut().read_to_string().unwrap();
    tokio::task::spawn_blocking(read).await.unwrap()
}

#[tokio::test]
async fn pages_say_that_their_node_is_behind_or_alone() {
    assert!(page(Some("node.behind")).await.contains("is catching up"));
    assert!(page(Some("node.no_quorum")).await.contains("cannot reach enough"));
    assert!(page(Some("node.halted")).await.contains("has a fault"));
    assert!(!page(None).await.contains("trouble"));
}
