//! A node's HTTP API: JSON resources, structured errors, and proofs that need no trust in the node.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! Lists and searches come from the read model ([`medveil_node::Index`]), and current values from
//! the state. With `?proof=1`, every answer from the ledger contains
//! [evidence](medveil_chain::Evidence), which needs only the genesis to be checked. The answer's
//! value is then read from the evidence itself. `docs/dev/api.md` lists the endpoints, and
//! [`medveil_protocol`] has the types of their requests and responses.
//!
//! ```text
//!  POST /transactions --> mempool (engine)   GET lists --> index   GET objects --> state (engine)
//!       ?wait=S waits until it is final      pages with cursors    ?version ?at ?proof
//! ```
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `connections`, `acceptor`, `tls` | TCP connections: their number, time limits and encryption |
//! | `router`, `endpoints` | the routes and their common middleware; the access levels |
//! | `access` | sessions, roles, who may read what, and how often |
//! | `pages` | the pages of the console |
//! | `app`, `limits`, `counters` | the state that all handlers share; limits; metrics |
//! | `node_reads`, `recent` | reads from the node; answers that hold until the next block |
//! | `monotonic_reads` | `?after=HEIGHT`: no answer is older than what the client has seen |
//! | `query`, `body`, `unread_body`, `frames` | parameters, bodies, and batches of transactions |
//! | `reply`, `problem`, `proof` | answers in JSON, errors, and evidence |
//! | `lookup`, `block_times` | records by version or height, for the endpoints below; their times |
//! | `objects`, `patients`, `budgets`, `destructions` | endpoints that read the state |
//! | `key_requests`, `audits`, `state`, `duties` | more endpoints that read the state |
//! | `payments`, `sandboxes`, `exports` | tariffs, settlements, earnings; sandboxes; data abroad |
//! | `blocks`, `transactions`, `events`, `decisions` | endpoints that read blocks |
//! | `jobs` | federated queries, and their sealed answers |
//! | `studies`, `offers` | studies and their pseudonyms; offers of proofs |
//! | `event_queries` | filters of events |
//! | `event_stream`, `live_events`, `live_places` | live events; their messages; their clients |
//! | `submit`, `finality` | accepting transactions, and waiting until they are final |
//! | `idempotency`, `entity_tag` | requests made again; answers that a program has already |
//! | `forecasts`, `rehearsal`, `consent_counts` | what the ledger would answer to a request |
//! | `plans`, `staff` | what is kept off the ledger: plans of contracts, names of people |
//! | `catalogue`, `documents` | descriptions of datasets; applications and reasons for votes |
//! | `overview` | who sends what to whom, and the events behind each figure |
//! | `alerts` | early warning of misuse, and what people decide on it |
//! | `custody` | shards between members, and custody for owners and readers |
//! | `status`, `health`, `metrics`, `sources` | the state of the node itself |
//! | `openapi` | the description of the API, for programs and people |
//! | `fhir`, `beacon` | the ledger in HL7 FHIR R4 and GA4GH Beacon v2 |

mod acceptor;
mod access;
mod alerts;
mod answers;
mod app;
mod audits;
mod backups;
mod beacon;
mod block_times;
mod blocks;
mod body;
mod budgets;
mod care;
mod cases;
mod catalogue;
mod cohort_counts;
mod connections;
mod consent_counts;
mod contracts;
mod counters;
mod custody;
mod decisions;
mod deletions;
mod destructions;
mod documents;
mod downloads;
mod duties;
mod endpoints;
mod entity_tag;
mod event_queries;
mod event_stream;
mod events;
mod exports;
mod fhir;
mod finality;
mod forecasts;
mod frames;
mod front_desk;
mod health;
mod hosting;
mod idempotency;
mod job_reviews;
mod jobs;
mod key_requests;
mod limits;
mod live_events;
mod live_places;
mod lookup;
mod metrics;
mod monotonic_reads;
mod node_reads;
mod objects;
mod offers;
mod openapi;
mod overview;
mod pages;
mod patients;
mod payments;
mod plans;
mod previews;
mod problem;
mod proof;
mod query;
mod recent;
mod recipients;
mod rehearsal;
mod reply;
mod router;
mod runner_relay;
mod sandboxes;
mod sources;
mod staff;
mod state;
mod statements;
mod status;
mod studies;
mod submit;
mod surveillance;
mod tls;
mod transactions;
mod unread_body;
mod views;

use std::{future::Future, io, pin::pin, time::Duration};

use medveil_node::{Custody, Node};
use tokio::{net::TcpListener, time::timeout};

use acceptor::Acceptor;
use app::App;
use connections::CONNECTIONS;

pub use access::{
    level::{Level, Role},
    operator::OperatorAccess,
};
pub use endpoints::{ENDPOINTS, Endpoint};
pub use medveil_protocol::session_digest;
pub use tls::{Tls, TlsError};

/// The time limit for requests that are in progress at shutdown.
const GRACE: Duration = Duration::from_secs(10);

/// How a node's API is served.
#[derive(Default)]
pub struct Service {
    /// The certificate. With it, other machines must use TLS. Two kinds of requests are also
    /// answered without it: those for the node's health, and those of members' nodes, which are
    /// signed and carry only sealed shards. On a national chain, nodes use national TLS instead,
    /// with or without this certificate.
    pub tls: Option<Tls>,
    /// Whether everybody may read everything. Otherwise, only the [operator](OperatorAccess) does,
    /// and others must sign in.
    pub open: bool,
}

impl Service {
    /// Serves the API of a node, that of its custody if it has one, and the pages, until `shutdown`
    /// returns. Then live events end, and requests in progress are still answered.
    ///
    /// # Errors
    /// None at present. If the listener provides no connection, it is asked again.
    pub async fn serve(
        self,
        node: Node,
        custody: Option<Custody>,
        listener: TcpListener,
        shutdown: impl Future<Output = ()> + Send + 'static,
    ) -> io::Result<()> {
        self.serve_with(OperatorAccess::default(), node, custody, listener, shutdown).await
    }

    /// Like [`Service::serve`], with an operator who reads everything without signing in.
    ///
    /// # Errors
    /// As [`Service::serve`].
    pub async fn serve_with(
        self,
        operator: OperatorAccess,
        node: Node,
        custody: Option<Custody>,
        listener: TcpListener,
        shutdown: impl Future<Output = ()> + Send + 'static,
    ) -> io::Result<()> {
        let (close, closing) = tokio::sync::watch::channel(false);
        let tls = Acceptor::new(self.tls, node.tls_identity());
        let router = router::router(App::new(node, custody, self.open, operator, closing.clone()));
        let serving = connections::serve(listener, router, closing, CONNECTIONS, tls);
        let mut serving = pin!(serving);
        tokio::select! {
            () = &mut serving => {}
            () = shutdown => {
                let _ = close.send(true);
                let _ = timeout(GRACE, serving).await;
            }
        }
        Ok(())
    }
}

/// Serves other routes than a node's with the same bounds on connections, until `closing` is set.
/// With a certificate, other machines must use TLS.
pub async fn serve_routes(
    routes: axum::Router,
    listener: TcpListener,
    tls: Option<Tls>,
    closing: tokio::sync::watch::Receiver<bool>,
) {
    let routes = routes.layer(axum::middleware::from_fn(router::only_encrypted));
    connections::serve(listener, routes, closing, CONNECTIONS, Acceptor::new(tls, None)).await;
}

/// Serves the API of a node to everybody, without TLS.
///
/// # Errors
/// As [`Service::serve`].
pub async fn serve(
    node: Node,
    custody: Option<Custody>,
    listener: TcpListener,
    shutdown: impl Future<Output = ()> + Send + 'static,
) -> io::Result<()> {
    Service { tls: None, open: true }.serve(node, custody, listener, shutdown).await
}
