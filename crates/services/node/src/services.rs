//! The services of a node, which act on the ledger.

use std::time::Duration;

use tokio::task::{AbortHandle, JoinHandle};

use crate::{
    Agent, Alerts, Custody, Node, Opened, Refusal, Stores, backup::administrators, custodian,
    notifications::Channels,
};

/// The time limit for a service to end.
const TIMEOUT: Duration = Duration::from_secs(10);

/// The services of a running node, and the account with which they act.
#[derive(Default)]
pub struct Services {
    agent: Option<Agent>,
    custody: Option<Custody>,
    alerts: Option<Alerts>,
    tasks: Vec<Watched>,
    /// These can be cancelled at any point.
    notifiers: Vec<Watched>,
}

/// The task of a service, and another one that waits for its end.
struct Watched {
    name: &'static str,
    task: AbortHandle,
    watcher: JoinHandle<()>,
}

impl Watched {
    /// Calls `ended` if the task panics. The node goes on voting: an input that breaks a service
    /// would break it at every start.
    fn new(
        name: &'static str,
        task: JoinHandle<()>,
        ended: impl FnOnce() + Send + 'static,
    ) -> Watched {
        let abort = task.abort_handle();
        let watcher = tokio::spawn(async move {
            // The message of the panic is in the log already.
            if task.await.is_err_and(|error| error.is_panic()) {
                tracing::error!(service = name, "a service has crashed");
                ended();
            }
        });
        Watched { name, task: abort, watcher }
    }
}

impl Services {
    /// Starts early warning, notifications, and the services for the folder's account with its open
    /// stores. Without an account, there are none of these. Call it within a tokio runtime.
    ///
    /// # Errors
    /// [`Refusal`] for the fault that prevents a service from starting.
    pub fn start(opened: &Opened, stores: Stores, node: &Node) -> Result<Self, Refusal> {
        let watched = |tasks: Vec<(&'static str, JoinHandle<()>)>| -> Vec<Watched> {
            let watch = |(name, task)| {
                let node = node.clone();
                Watched::new(name, task, move || node.monitor().note_ended(name))
            };
            tasks.into_iter().map(watch).collect()
        };
        let channels = Channels::open(opened, node)?;
        let alerts = Alerts::start(opened, node)?;
        let start_notifiers = |custody| {
            let organisation = opened.settings.organisation;
            let data = opened.folder.data();
            let mut tasks = channels.start(node, custody);
            let follower = administrators::follow(node.clone(), organisation, data);
            tasks.push(("administrators", tokio::spawn(follower)));
            watched(tasks)
        };
        let (Some(agent), Some(shards)) = (opened.agent(node), stores.shards) else {
            let notifiers = start_notifiers(None);
            return Ok(Self { alerts, notifiers, ..Self::default() });
        };
        let mut releases = opened.releases();
        releases.buckets = stores.buckets;
        if opened.settings.releases.is_some() {
            node.set_openings(releases.folder.clone());
        }
        let (custody, mut tasks) = Custody::start(agent.clone(), opened.custody(shards)?)?;
        tasks.push(("acting key", tokio::spawn(crate::agent::rotation::run(agent.clone()))));
        let folder = opened.folder.clone();
        tasks.push(("releases", custodian::start(folder, releases, &agent, &custody)));
        let tasks = watched(tasks);
        let notifiers = start_notifiers(Some(&custody));
        Ok(Self { agent: Some(agent), custody: Some(custody), alerts, tasks, notifiers })
    }

    /// The account with which the node acts, if it has one.
    pub fn agent(&self) -> Option<&Agent> {
        self.agent.as_ref()
    }

    /// The node's custody, if it takes part in it.
    pub fn custody(&self) -> Option<&Custody> {
        self.custody.as_ref()
    }

    /// Ends all services and waits for them. After that, the node can be stopped.
    pub async fn stop(self) {
        for Watched { task, watcher, .. } in self.notifiers {
            task.abort();
            let _ = watcher.await;
        }
        if let Some(agent) = &self.agent {
            agent.close();
        }
        if let Some(alerts) = self.alerts {
            // Its threads end within the time limit of a post.
            let ending = tokio::task::spawn_blocking(move || alerts.stop());
            if tokio::time::timeout(TIMEOUT, ending).await.is_err() {
                tracing::warn!("abandoned a webhook request at shutdown");
            }
        }
        for Watched { name, task, mut watcher } in self.tasks {
            if tokio::time::timeout(TIMEOUT, &mut watcher).await.is_err() {
                tracing::warn!(service = name, "a service did not stop in time");
                task.abort();
                watcher.abort();
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use super::*;
    use crate::warnings::{Monitor, Monitored, Warning};

    #[tokio::test]
    async fn a_service_that_panics_is_a_warning_and_one_that_returns_is_none() {
        let monitor = Arc::new(Monitor::new("data".as_ref(), Monitored::default()));
        let tasks = [
            ("studies", tokio::spawn(async {})),
            ("releases", tokio::task::spawn_blocking(|| panic!("on purpose"))),
        ];
        for (name, task) in tasks {
            let monitor = monitor.clone();
            Watched::new(name, task, move || monitor.note_ended(name)).watcher.await.unwrap();
        }
        assert_eq!(monitor.warnings(0), [Warning::ServiceEnded { service: "releases".into() }]);
    }
}
