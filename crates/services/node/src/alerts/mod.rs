//! The alert service: watches ledger events, stores alerts and posts them to the operator's
//! webhook.
//!
//! ```text
//!  engine.blocks(height + 1) --> follower (a thread) --> Watch --> Store --> API, pages, metrics
//!                                                                    |
//!                                                                    +--> webhook (a thread)
//! ```
//!
//! Alerts, what people decided on them, and what the watch knows of past blocks are in
//! `data/alerts/alerts.sqlite`. An alert has the same id whenever it is found, so blocks that are
//! read again after a restart repeat none and lose none. All this is the node's own: nothing of it
//! is on the ledger.
//!
//! | module | subject |
//! |---|---|
//! | `settings` | the section `[alerts]` of `node.toml` |
//! | `store` | the database |
//! | `follower` | the thread that reads blocks |
//! | `webhook`, `client` | the thread that posts alerts; its requests |

mod client;
mod follower;
mod settings;
mod store;
mod webhook;

#[cfg(test)]
mod tests;

use std::{
    path::Path,
    sync::{Arc, Condvar, Mutex},
    thread::JoinHandle,
};

use medveil_alerts::Rules;
use medveil_errors::Message;
use medveil_ledger::{Digest, OrganisationId, role::Role};
use tokio::sync::watch;

pub(crate) use client::WebhookClient;
pub use settings::{AlertSettings, Webhook};
pub use store::{AlertCounts, AlertFilter, AlertRow, AlertStatus, Decision, StoreError};

use crate::{Node, Opened, Refusal, files::create_private, index::Page, mutex::lock};
use store::Store;

/// A node's early warning. Clones are handles on the same one.
#[derive(Clone)]
pub struct Alerts {
    shared: Arc<Shared>,
    running: Arc<Running>,
}

/// The state that the threads share with the handles.
struct Shared {
    organisation: OrganisationId,
    rules: Rules,
    store: Mutex<Store>,
    /// Notified when there is something to post, or at the end.
    posts: Condvar,
}

/// The threads. They end when nobody has a handle any more.
struct Running {
    stop: watch::Sender<bool>,
    shared: Arc<Shared>,
    threads: Mutex<Vec<JoinHandle<()>>>,
}

impl Drop for Running {
    fn drop(&mut self) {
        self.end();
    }
}

impl Running {
    fn end(&self) {
        // Locked, so that a thread that is about to wait does not miss it.
        let _store = lock(&self.shared.store);
        self.stop.send_replace(true);
        self.shared.posts.notify_all();
    }
}

impl Alerts {
    /// Starts to watch the ledger, if the settings or the member's role say so.
    ///
    /// # Errors
    /// [`Refusal`] for a fault in the member's rules, or if the database cannot be used.
    pub(crate) fn start(opened: &Opened, node: &Node) -> Result<Option<Self>, Refusal> {
        let settings = &opened.settings.alerts;
        let own = opened.settings.organisation;
        let is_regulator = || {
            let mut members = opened.genesis.members.iter();
            members.any(|it| it.organisation == own && it.role == Role::Regulator)
        };
        if !settings.watch.unwrap_or_else(is_regulator) {
            return Ok(None);
        }
        let rules = settings.rules(opened.folder.root())?;
        let folder = opened.folder.data().join("alerts");
        Self::watch(node, own, rules, &folder, settings.webhook.clone()).map(Some)
    }

    /// Watches the ledger of a member's node. The alerts are kept in `folder`. [`Node::alerts`]
    /// returns them from then on, unless the node has its alerts already.
    ///
    /// # Errors
    /// [`Refusal`] if the database cannot be used.
    pub fn watch(
        node: &Node,
        organisation: OrganisationId,
        rules: Rules,
        folder: &Path,
        webhook: Option<Webhook>,
    ) -> Result<Self, Refusal> {
        create_private(folder)?;
        let path = folder.join("alerts.sqlite");
        let chain = node.rules().chain();
        let store = Store::open(&path, chain)
            .map_err(|error| Refusal::file(&path, Message::verbatim(error)))?;
        let (store, posts) = (Mutex::new(store), Condvar::new());
        let shared = Arc::new(Shared { organisation, rules, store, posts });
        let (stop, stopped) = watch::channel(false);
        let fail = |error| Refusal::file(&path, error);
        let engine = node.engine().clone();
        let mut threads =
            vec![follower::start(engine, shared.clone(), stopped.clone()).map_err(fail)?];
        if let Some(webhook) = webhook {
            let thread = webhook::start(webhook, chain, shared.clone(), stopped);
            threads.push(thread.map_err(fail)?);
        }
        let running = Running { stop, shared: shared.clone(), threads: Mutex::new(threads) };
        let alerts = Self { shared, running: Arc::new(running) };
        node.set_alerts(alerts.clone());
        Ok(alerts)
    }

    /// Ends the threads and waits for them. Blocks the thread.
    pub(crate) fn stop(&self) {
        self.running.end();
        for thread in std::mem::take(&mut *lock(&self.running.threads)) {
            // If a thread panicked, it has already reported it.
            let _ = thread.join();
        }
    }

    /// The member whose node this is.
    pub fn organisation(&self) -> OrganisationId {
        self.shared.organisation
    }

    /// The rules in force.
    pub fn rules(&self) -> &Rules {
        &self.shared.rules
    }

    /// The alerts that a filter selects, the newest first.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn list(&self, filter: &AlertFilter, page: Page<i64>) -> Result<Vec<AlertRow>, StoreError> {
        lock(&self.shared.store).list(filter, page)
    }

    /// An alert.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn get(&self, id: Digest) -> Result<Option<AlertRow>, StoreError> {
        lock(&self.shared.store).get(id)
    }

    /// Records what somebody decided on an alert. `None` if there is no such alert. One that is
    /// closed stays as it is.
    ///
    /// # Errors
    /// Fails if the database cannot be written.
    pub fn decide(&self, id: Digest, decision: &Decision) -> Result<Option<AlertRow>, StoreError> {
        lock(&self.shared.store).decide(id, decision)
    }

    /// How many alerts there are, and how far the watch has come.
    ///
    /// # Errors
    /// Fails if the database cannot be read.
    pub fn counts(&self) -> Result<AlertCounts, StoreError> {
        lock(&self.shared.store).counts()
    }
}
