//! Decides which messages of a channel are due, and remembers those that were accepted.

use std::{
    collections::{BTreeMap, BTreeSet},
    path::PathBuf,
    sync::Arc,
};

use medveil_protocol::Duty;
use medveil_words::{Words, words};
use serde::{Deserialize, Serialize};
use tokio::{sync::oneshot, task::spawn_blocking};

use super::{Channel, Scope, SendFailure};
use crate::{Undelivered, json_file};

/// Open duties by their destinations.
pub(super) type Addressed = BTreeMap<String, Vec<Duty>>;

pub(super) struct Outbox {
    channel: Arc<dyn Channel>,
    path: PathBuf,
    journal: Journal,
    /// The journal as it is in the file.
    saved: Journal,
    /// The destinations whose last message failed.
    retries: BTreeMap<String, Retry>,
    /// The pause of the whole channel after its login was refused.
    login: Option<Retry>,
}

/// A duty, and the occasion on which somebody is told of it.
#[derive(Clone, Debug)]
pub(super) struct Notification {
    pub(super) duty: Duty,
    pub(super) stage: Stage,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "kebab-case")]
pub(super) enum Stage {
    New,
    Reminder,
    Overdue,
}

/// The last notification of each open duty, by destination and by the duty's id.
type Journal = BTreeMap<String, BTreeMap<String, Sent>>;

#[derive(Clone, Copy, PartialEq, Eq, Serialize, Deserialize)]
struct Sent {
    stage: Stage,
    time_ms: u64,
}

struct Retry {
    failed_ms: u64,
    backoff_ms: u64,
    cause: Words,
    scope: Scope,
    /// The duties and stages that are not tried again, unless others join them.
    given_up: BTreeSet<(String, Stage)>,
}

impl Outbox {
    /// An unreadable journal counts as empty, which only repeats messages.
    pub(super) fn open(path: PathBuf, channel: Arc<dyn Channel>) -> Self {
        let stored = json_file::read::<Journal>(&path, FORMAT)
            .inspect_err(|error| tracing::warn!(%error, "open duties will be sent again"));
        let journal = stored.ok().flatten().unwrap_or_default();
        Self {
            channel,
            path,
            saved: journal.clone(),
            journal,
            retries: BTreeMap::new(),
            login: None,
        }
    }

    /// Sends what is due of these duties, and forgets all others. Returns a warning while messages
    /// wait.
    pub(super) async fn deliver(&mut self, duties: Addressed, now_ms: u64) -> Option<Undelivered> {
        let messages = self.due_messages(duties, now_ms);
        self.retries.retain(|destination, _| messages.contains_key(destination));
        self.login.take_if(|pause| pause.is_due(now_ms));
        let mut outage = self.login.as_ref().map(|pause| SendFailure::outage(pause.cause.clone()));
        for (destination, content) in messages {
            if self
                .retries
                .get(&destination)
                .is_some_and(|retry| !retry.is_due(now_ms) || retry.has_given_up(&content))
            {
                continue;
            }
            let result = match outage.clone() {
                Some(failure) => Err(failure),
                None => self.send(destination.clone(), content.clone()).await,
            };
            match result {
                Ok(()) => self.note_sent(destination, content, now_ms),
                Err(failure) => {
                    self.note_failed(destination, content, &failure, now_ms);
                    if failure.scope == Scope::Login {
                        self.login = Some(Retry::new(&failure, now_ms, LOGIN_PAUSE_MS));
                    }
                    outage =
                        matches!(failure.scope, Scope::Channel | Scope::Login).then_some(failure);
                }
            }
        }
        self.save().await;
        let latest = self.retries.values().max_by_key(|retry| retry.failed_ms)?;
        Some(self.channel.warning(self.retries.len(), latest.cause.clone()))
    }

    fn due_messages(
        &mut self,
        duties: Addressed,
        now_ms: u64,
    ) -> BTreeMap<String, Vec<Notification>> {
        self.journal.retain(|destination, _| duties.contains_key(destination));
        let mut messages = BTreeMap::<_, Vec<_>>::new();
        for (destination, duties) in duties {
            let sent = self.journal.entry(destination.clone()).or_default();
            let open: BTreeSet<_> = duties.iter().map(|duty| &duty.id).collect();
            sent.retain(|id, _| open.contains(id));
            for duty in duties {
                if let Some(stage) = next_stage(&duty, sent.get(&duty.id), now_ms) {
                    let message = messages.entry(destination.clone()).or_default();
                    message.push(Notification { duty, stage });
                }
            }
        }
        messages
    }

    /// Uses a thread of its own, since the runtime would wait for a slow server at shutdown.
    async fn send(
        &self,
        destination: String,
        content: Vec<Notification>,
    ) -> Result<(), SendFailure> {
        let (channel, (sender, receiver)) = (self.channel.clone(), oneshot::channel());
        let send = move || drop(sender.send(channel.send(&destination, &content)));
        // If the thread does not start, the receiver fails.
        let _ = std::thread::Builder::new().name("medveil-notify".into()).spawn(send);
        let answer =
            tokio::time::timeout(self.channel.patience(), receiver).await.ok().and_then(Result::ok);
        let result = answer.unwrap_or_else(|| {
            Err(SendFailure::outage(words("there was no answer", "对方无响应")))
        });
        result.inspect_err(|failure| {
            let (channel, cause) = (self.channel.name(), &failure.cause.en);
            tracing::warn!(channel, %cause, "a notification was not sent");
        })
    }

    fn note_sent(&mut self, destination: String, content: Vec<Notification>, time_ms: u64) {
        self.retries.remove(&destination);
        let sent = self.journal.entry(destination).or_default();
        for Notification { duty, stage } in content {
            sent.insert(duty.id, Sent { stage, time_ms });
        }
    }

    fn note_failed(
        &mut self,
        destination: String,
        content: Vec<Notification>,
        failure: &SendFailure,
        now_ms: u64,
    ) {
        let before = self.retries.get(&destination);
        let backoff_ms = 2 * before.map_or(0, |retry| retry.backoff_ms);
        let mut retry =
            Retry::new(failure, now_ms, backoff_ms.clamp(MIN_BACKOFF_MS, MAX_BACKOFF_MS));

        // A second copy is better than none, but a third is not.
        let is_repeated = before.is_some_and(|retry| retry.scope == Scope::Unconfirmed);
        if failure.scope == Scope::Permanent || failure.scope == Scope::Unconfirmed && is_repeated {
            retry.given_up = content.into_iter().map(|it| (it.duty.id, it.stage)).collect();
        }
        self.retries.insert(destination, retry);
    }

    async fn save(&mut self) {
        if self.journal == self.saved {
            return;
        }
        let (path, journal) = (self.path.clone(), self.journal.clone());
        let write = move || match json_file::write(&path, FORMAT, &journal) {
            Ok(()) => Some(journal),
            Err(error) => {
                tracing::warn!(%error, "a restart would repeat notifications");
                None
            }
        };
        if let Ok(Some(saved)) = spawn_blocking(write).await {
            self.saved = saved;
        }
    }
}

impl Retry {
    fn new(SendFailure { cause, scope }: &SendFailure, failed_ms: u64, backoff_ms: u64) -> Self {
        Self {
            failed_ms,
            backoff_ms,
            cause: cause.clone(),
            scope: *scope,
            given_up: BTreeSet::new(),
        }
    }

    fn has_given_up(&self, content: &[Notification]) -> bool {
        content.iter().all(|it| self.given_up.contains(&(it.duty.id.clone(), it.stage)))
    }

    /// A clock that is set back does not prolong the pause.
    fn is_due(&self, now_ms: u64) -> bool {
        now_ms.abs_diff(self.failed_ms) >= self.backoff_ms
    }
}

/// The notification that is due after the last one, if any.
fn next_stage(duty: &Duty, last: Option<&Sent>, now_ms: u64) -> Option<Stage> {
    let reminder_ms = if duty.kind.lapses() { LAPSE_REMINDER_MS } else { REMINDER_MS };
    let lead_ms =
        |due_ms: u64, last: &Sent| (due_ms.saturating_sub(last.time_ms) / 2).min(reminder_ms);
    let stage = match (duty.due_ms, last) {
        (Some(due_ms), _) if now_ms > due_ms && duty.kind.lapses() => return None,
        (Some(due_ms), _) if now_ms > due_ms => Stage::Overdue,
        (Some(due_ms), Some(last)) if due_ms - now_ms <= lead_ms(due_ms, last) => Stage::Reminder,
        _ => Stage::New,
    };
    last.is_none_or(|last| last.stage < stage).then_some(stage)
}

const FORMAT: u64 = 1;

/// A reminder comes so long before the deadline, or halfway to it if that is later.
const REMINDER_MS: u64 = 2 * 86_400_000;

/// The same for what cannot be made up for afterwards. It must not be lost in a weekend.
const LAPSE_REMINDER_MS: u64 = 7 * 86_400_000;

const MIN_BACKOFF_MS: u64 = 5_000;
const MAX_BACKOFF_MS: u64 = 300_000;
const LOGIN_PAUSE_MS: u64 = 3_600_000;
