//! The web pages of a node, for patients, researchers, data stewards, regulators and operators.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! The pages show only data from the HTTP API. They read everything through [`Node`],
//! which answers requests of the API within the same process. So a page shows what its visitor may
//! read, and the API alone decides that.
//!
//! ```text
//!  browser --GET /datasets--> page --Node::ask--> GET /api/v1/datasets, as the same visitor
//!          <--- HTML ---------     <--- JSON ----
//! ```
//!
//! Pages are made on the server, in Chinese and English. Scripts only add what HTML cannot do:
//! live updates and signatures. Nothing is loaded from elsewhere, and a content security policy
//! forbids it. Every text from the ledger is escaped by `maud`.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `node` | the requests that pages make |
//! | `visit` | a visitor's request: language, colours, parameters |
//! | `page`, `parts` | the frame of all pages; tables, times, ids, figures |
//! | `menu`, `todo` | each role's menu and pending work |
//! | `titles` | readable names in place of ids |
//! | `trouble` | what pages say if their node is behind or alone |
//! | `words`, `names` | names of the ledger's words and of organisations, for people |
//! | `form`, `fields` | submitted form fields and their errors |
//! | `actor` | for whom a visitor acts, and what that account may sign |
//! | `signing` | transactions that people sign in their browsers |
//! | `rehearsal` | what the ledger would say to them |
//! | `reasons` | why it refuses, in plain words |
//! | `records` | records of the ledger for which the API has no resource |
//! | `pages` | the pages, one file for each subject |

mod actor;
mod documents;
mod fields;
mod form;
mod menu;
mod names;
mod node;
mod page;
mod pages;
mod parts;
mod qr;
mod reasons;
mod records;
mod rehearsal;
mod signing;
mod titles;
mod todo;
mod trouble;
mod visit;
mod words;

use std::sync::Arc;

use axum::Router;
use medveil_desk::plan;
use medveil_web::assets;

pub use assets::POLICY;
pub use node::{Answer, Ask, Node, Problem};

/// The node behind the pages.
#[derive(Clone)]
pub(crate) struct Console(Arc<dyn Node>, Arc<titles::Cache>);

/// The pages of a node. Any path without a page is answered by a page that says so.
pub fn router(node: Arc<dyn Node>) -> Router {
    let console = Console(node, Arc::default());
    Router::new()
        .merge(pages::routes())
        .merge(signing::routes())
        .merge(assets::routes())
        .fallback(pages::not_found)
        .layer(axum::middleware::from_fn_with_state(console.clone(), page::finish))
        .with_state(console)
}
