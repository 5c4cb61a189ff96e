//! Tells people of their duties, by e-mail and through the webhook.
//!
//! ```text
//!  open duties --> Channel::destinations --> Outbox --> Channel::send
//!                                              |
//!                               data/notified-CHANNEL.json
//! ```
//!
//! There is no queue that could be lost. Every few seconds, each channel compares the open duties
//! with what it has already sent, and sends the difference. A crash can only repeat a message.
//!
//! | module | subject |
//! |---|---|
//! | `outbox` | which messages are due; reminders and retries |
//! | `mail`, `letter`, `settings` | duties as e-mail; its text; `[alerts.mail]` in `node.toml` |
//! | `smtp` | the dialogue with a mail server |
//! | `webhook` | duties as JSON |
//! | `undelivered` | the warning while messages wait |

mod letter;
mod mail;
mod outbox;
mod settings;
mod smtp;
mod undelivered;
mod webhook;

#[cfg(test)]
mod tests;

use std::{collections::BTreeSet, error::Error, sync::Arc, time::Duration};

use medveil_ledger::{
    AccountId,
    state::{account::Account, parameters::Parameter},
};
use medveil_words::Words;
use tokio::task::{JoinHandle, spawn_blocking};

use crate::{Custody, Node, Opened, Refusal, clock::now_ms, duties::OpenDuty};
use mail::Mail;
use outbox::{Addressed, Notification, Outbox};
pub(crate) use settings::MailSettings;
pub use undelivered::Undelivered;
use webhook::DutyWebhook;

/// The channels that a node's settings name.
pub(crate) struct Channels(Vec<Arc<dyn Channel>>);

/// A way to reach people.
trait Channel: Send + Sync {
    fn name(&self) -> &'static str;

    /// Where a duty goes. The duties of one destination share a message.
    fn destinations(&self, open: &OpenDuty, people: &[Subscriber]) -> BTreeSet<String>;

    /// Sends one message. Blocks the thread.
    fn send(&self, destination: &str, content: &[Notification]) -> Result<(), SendFailure>;

    /// How long one message may take.
    fn patience(&self) -> Duration {
        Duration::from_mins(2)
    }

    /// The warning that so many messages wait.
    fn warning(&self, count: usize, cause: Words) -> Undelivered;
}

/// A person with an e-mail address in the staff directory.
struct Subscriber {
    id: AccountId,
    account: Account,
    email: String,
}

/// Why a message was not accepted.
#[derive(Clone, Debug)]
pub(crate) struct SendFailure {
    /// It appears in `/readyz`, so it names no address.
    pub(crate) cause: Words,
    scope: Scope,
}

/// Which messages a failure concerns.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Scope {
    Destination,
    /// The destination refuses this message for good.
    Permanent,
    /// The destination may have it already.
    Unconfirmed,
    Channel,
    /// All of the channel, and further attempts could lock its account.
    Login,
}

impl SendFailure {
    pub(crate) fn outage(cause: Words) -> Self {
        Self { cause, scope: Scope::Channel }
    }

    pub(crate) fn rejection(cause: Words) -> Self {
        Self { cause, scope: Scope::Destination }
    }
}

impl Channels {
    /// Reads the settings and the files that they name. It connects to nothing.
    pub(crate) fn open(opened: &Opened, node: &Node) -> Result<Self, Refusal> {
        let (own, folder) = (opened.settings.organisation, &opened.folder);
        let mut channels: Vec<Arc<dyn Channel>> = Vec::new();
        if let Some(settings) = opened.settings.alerts.mail.clone() {
            channels.push(Arc::new(Mail::new(settings, folder.root(), own)?));
        }
        if let Some(webhook) = opened.settings.alerts.webhook.clone() {
            channels.push(Arc::new(DutyWebhook::new(webhook, node.rules().chain(), own)));
        }
        Ok(Self(channels))
    }

    /// Gives each channel a task, so that an outage of one does not delay the other.
    pub(crate) fn start(
        self,
        node: &Node,
        custody: Option<&Custody>,
    ) -> Vec<(&'static str, JoinHandle<()>)> {
        let start = |channel: Arc<dyn Channel>| {
            (channel.name(), tokio::spawn(run(channel, node.clone(), custody.cloned())))
        };
        self.0.into_iter().map(start).collect()
    }
}

async fn run(channel: Arc<dyn Channel>, node: Node, custody: Option<Custody>) {
    let name = channel.name();
    let mut outbox =
        Outbox::open(node.data().join(format!("notified-{name}.json")), channel.clone());
    loop {
        tokio::time::sleep(INTERVAL).await;
        // A node that is catching up would tell of duties that have long been done.
        if !node.readiness().await.is_empty() {
            continue;
        }
        let Ok(chain_ms @ 1..) = node.indexed_time_ms().await else { continue };
        let now_ms = plausible_time(now_ms(), chain_ms);
        let warning = match address(&*channel, &node, custody.as_ref()).await {
            Ok(duties) => outbox.deliver(duties, now_ms).await,
            Err(error) => {
                tracing::warn!(channel = name, %error, "cannot list the duties to send");
                continue;
            }
        };
        node.monitor().set_undelivered(name, warning);
    }
}

/// The machine's time, as far as the chain bears it out. Otherwise a clock that jumps ahead would
/// use up every reminder, and one that falls behind would miss them.
fn plausible_time(machine_ms: u64, chain_ms: u64) -> u64 {
    let (_, longest_pause_ms) = Parameter::IdleIntervalMs.bounds();
    machine_ms.clamp(chain_ms, chain_ms + longest_pause_ms)
}

/// The open duties by their destinations.
async fn address(
    channel: &dyn Channel,
    node: &Node,
    custody: Option<&Custody>,
) -> Result<Addressed, Box<dyn Error + Send + Sync>> {
    let people = subscribers(node).await?;
    // If a channel carried its own warning, the failure to send that would sustain it.
    let own_warning = channel.warning(0, Words::default()).name();
    let is_wanted = |open: &OpenDuty| {
        open.duty.warning.as_ref().is_none_or(|warning| warning.reason != own_warning)
            && !channel.destinations(open, &people).is_empty()
    };
    let mut addressed = Addressed::new();
    for open in node.duties(custody, is_wanted).await? {
        for destination in channel.destinations(&open, &people) {
            addressed.entry(destination).or_default().push(open.duty.clone());
        }
    }
    Ok(addressed)
}

async fn subscribers(node: &Node) -> Result<Vec<Subscriber>, Box<dyn Error + Send + Sync>> {
    let directory = node.staff();
    // A damaged directory must not silence the webhook and the contacts too.
    let people = spawn_blocking(move || directory.people())
        .await?
        .inspect_err(|error| tracing::error!(%error, "staff get no e-mail"))
        .unwrap_or_default();
    let (ids, emails): (Vec<_>, Vec<_>) =
        people.into_iter().filter_map(|(id, person)| Some((id, person.email?))).unzip();
    let accounts = node.latest_of::<Account>(&ids).await?;
    let entries = ids.into_iter().zip(emails).zip(accounts);
    let subscribers = entries.filter_map(|((id, email), account)| {
        Some(Subscriber { id, account: account?.value, email })
    });
    Ok(subscribers.collect())
}

const INTERVAL: Duration = Duration::from_secs(5);
