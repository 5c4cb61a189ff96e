//! A hospital's gateway: takes readings, shows them and seals them, each on a thread of its own.

use std::fs::File;
use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering::SeqCst};
use std::sync::mpsc::{Receiver, Sender, SyncSender, channel, sync_channel};
use std::sync::{Arc, Mutex, PoisonError};
use std::thread::{self, JoinHandle};
use std::time::{Duration, Instant};

use axum::Router;
use medveil_deid_core::plan::{Plan, builtin};
use medveil_ledger::DatasetId;
use medveil_words::Words;
use tokio::sync::oneshot;

use crate::intake::{Answer, Message, News};
use crate::mqtt::{self, Broker};
use crate::permit::{Known, Ledger, ViewingRefusal};
use crate::plan::BoundPlan;
use crate::sealing::{SealError, Vault};
use crate::store::{Store, StoreError};
use crate::ticket::Ticket;
use crate::viewing::{Lines, Viewing};

/// The settings of a gateway.
pub struct Settings {
    /// The folder in which devices were paired.
    pub folder: PathBuf,
    /// The hospital's dataset that the readings continue. Only accesses to its releases count.
    pub dataset: DatasetId,
    /// Plans of contracts that are not built in.
    pub plans: Vec<Plan>,
    /// The longest time for which readings wait for custody.
    pub seal_every: Duration,
    /// The broker of MQTT, if devices use one.
    pub broker: Option<Broker>,
    /// The hospital's node.
    pub ledger: Arc<dyn Ledger>,
    /// The hospital's clock, in milliseconds since 1970.
    pub now: Box<dyn Fn() -> u64 + Send + Sync>,
    /// Hears what an operator should know. It is never told a value or a patient.
    pub report: Box<dyn Fn(&Words) + Send + Sync>,
}

/// A running gateway.
pub struct Gateway {
    shared: Arc<Shared>,
    threads: Vec<JoinHandle<()>>,
    sealer: JoinHandle<(Store, Box<dyn Vault>)>,
    _lock: File,
}

/// The state that the threads and the connections share.
pub(crate) struct Shared {
    pub(crate) settings: Settings,
    /// The name of the folder.
    pub(crate) name: String,
    pub(crate) jobs: SyncSender<Job>,
    /// For viewings that begin.
    store: Mutex<Store>,
    begun: Sender<Viewing>,
    open: AtomicUsize,
    /// Set when a viewing has ended.
    seal_soon: AtomicBool,
    stop: AtomicBool,
}

/// A message that waits for the disk. Without an answer it was not stored.
pub(crate) type Job = (Message, oneshot::Sender<Answer>);

/// The time from one look at the ledger to the next.
pub const ROUND: Duration = Duration::from_millis(400);

/// The most viewings at a time.
const VIEWINGS: usize = 64;

/// The messages that may wait, and are then stored together.
const WAITING: usize = 512;

/// How often a thread looks whether it must stop.
pub(crate) const LOOK: Duration = Duration::from_millis(100);

/// The pause after custody has failed, and between two erasures.
const RETRY: Duration = Duration::from_secs(60);

impl Gateway {
    /// Starts the threads.
    ///
    /// # Errors
    /// A folder that cannot be used, or in which another gateway runs.
    pub fn start(settings: Settings, vault: Box<dyn Vault>) -> Result<Gateway, StoreError> {
        let open = || Store::open(&settings.folder);
        let (store, taking, showing, sealing) = (open()?, open()?, open()?, open()?);
        let path = settings.folder.join("lock");
        let lock = File::create(&path).map_err(|error| StoreError::File(path, error))?;
        lock.try_lock().map_err(|_| StoreError::InUse)?;
        let ((jobs, waiting), (begun, viewings)) = (sync_channel(WAITING), channel());
        let shared = Arc::new(Shared {
            settings,
            name: store.name.clone(),
            jobs,
            store: Mutex::new(store),
            begun,
            open: AtomicUsize::new(0),
            // Readings left by an earlier run do not wait another period.
            seal_soon: AtomicBool::new(true),
            stop: AtomicBool::new(false),
        });
        let [one, two, three, four] = [(); 4].map(|()| Arc::clone(&shared));
        let threads = vec![
            thread::spawn(move || one.take(taking, &waiting)),
            thread::spawn(move || two.show(&showing, &viewings)),
            thread::spawn(move || mqtt::follow(&three)),
        ];
        let sealer = thread::spawn(move || {
            four.keep_sealing(&sealing, &*vault);
            (sealing, vault)
        });
        Ok(Gateway { shared, threads, sealer, _lock: lock })
    }

    /// The routes for devices and doctors.
    pub fn router(&self) -> Router {
        crate::http::router(Arc::clone(&self.shared))
    }

    /// Ends all viewings, and seals what is left.
    ///
    /// # Errors
    /// Readings are not in custody. They stay on the disk for the next start.
    pub fn stop(self) -> Result<(), SealError> {
        self.shared.stop.store(true, SeqCst);
        // A thread that has panicked has said so.
        self.threads.into_iter().for_each(|thread| drop(thread.join()));
        let ended = |_| SealError::Custody("the encryption thread has exited".to_owned());
        let (store, vault) = self.sealer.join().map_err(ended)?;
        self.shared.seal(&store, &*vault)
    }
}

impl Shared {
    pub(crate) fn is_stopping(&self) -> bool {
        self.stop.load(SeqCst)
    }

    pub(crate) fn report(&self, en: String, zh: String) {
        (self.settings.report)(&Words { en, zh });
    }

    fn now_ms(&self) -> i64 {
        (self.settings.now)() as i64
    }

    /// Opens the viewing of a ticket. Blocks the thread.
    pub(crate) fn begin(&self, ticket: &Ticket) -> Result<Lines, ViewingRefusal> {
        let Settings { ledger, dataset, plans, .. } = &self.settings;
        let now_ms = self.now_ms();
        if ticket.until_ms < now_ms as u64 || !ticket.holds(ledger.chain()) {
            return Err(ViewingRefusal::Ticket {});
        }
        let mut known = Known::default();
        known.refresh(&**ledger, now_ms as u64)?;
        let permit = known.permit(&**ledger, ticket, *dataset)?;
        let built_in = builtin::of_digest(&permit.plan.0);
        let plan = plans.iter().find(|plan| plan.digest() == permit.plan.0).or(built_in.as_ref());
        let store = self.store.lock().unwrap_or_else(PoisonError::into_inner);
        let plan = BoundPlan::new(plan.ok_or(ViewingRefusal::Plan {})?, store.key, permit.request)?;
        // INVARIANT: only the holder of `store` adds to `open`.
        if self.open.load(SeqCst) >= VIEWINGS {
            return Err(ViewingRefusal::Full { most: VIEWINGS });
        }
        if !store.use_up(permit.id, permit.access.until_ms).map_err(ViewingRefusal::cannot_tell)? {
            return Err(ViewingRefusal::Used {});
        }
        let access = permit.id;
        let (viewing, lines) = Viewing::begin(permit, plan, now_ms);
        self.open.fetch_add(1, SeqCst);
        self.begun.send(viewing).map_err(|_| ViewingRefusal::Stopped {})?;
        self.report(
            format!("access/{access}: a viewing begins"),
            format!("access/{access}：查看开始"),
        );
        Ok(lines)
    }

    /// Stores messages, all that wait together.
    fn take(&self, mut store: Store, waiting: &Receiver<Job>) {
        let (mut listened, mut failed) = (Instant::now(), None);
        let mut tell = |news: rusqlite::Result<Vec<News>>| match news {
            Ok(news) => news.iter().for_each(|news| self.tell(news)),
            Err(error) if failed.is_none_or(|failed: Instant| failed.elapsed() > RETRY) => {
                failed = Some(Instant::now());
                self.report(
                    format!(
                        "the readings cannot be stored, so devices must send them again: {error}"
                    ),
                    format!("读数无法保存，设备须重发：{error}"),
                );
            }
            Err(_) => {}
        };
        while !self.is_stopping() {
            if let Ok(first) = waiting.recv_timeout(LOOK) {
                let jobs: Vec<Job> =
                    [first].into_iter().chain(waiting.try_iter().take(WAITING)).collect();
                let taken = store.take(jobs.iter().map(|(message, _)| message), self.now_ms());
                tell(taken.map(|(answers, news)| {
                    // It is harmless if a caller no longer waits.
                    jobs.into_iter().zip(answers).for_each(|((_, done), it)| drop(done.send(it)));
                    news
                }));
            }
            if listened.elapsed() > ROUND {
                listened = Instant::now();
                tell(store.listen(self.now_ms()));
            }
        }
    }

    fn tell(&self, (device, trouble): &News) {
        let (name, words) = (trouble.name(), trouble.words());
        let device = if device.is_empty() { "?" } else { device };
        self.report(
            format!("{device}: {} ({name})", words.en),
            format!("{device}：{}（{name}）", words.zh),
        );
    }

    /// Asks the ledger about all viewings, round after round, and sends what it allows.
    fn show(&self, store: &Store, begun: &Receiver<Viewing>) {
        let (mut viewings, mut known, mut could_tell) = (Vec::new(), Known::default(), true);
        let ledger = &*self.settings.ledger;
        while !self.is_stopping() {
            viewings.extend(begun.recv_timeout(ROUND).into_iter().chain(begun.try_iter()));
            if viewings.is_empty() {
                continue;
            }
            // INVARIANT: the entries are counted before the ledger is asked. So none is sent that
            // arrived after the node knew of a withdrawal.
            let mut newest = store.newest().map_err(ViewingRefusal::cannot_tell);
            if let Err(refusal) = known.refresh(ledger, self.now_ms() as u64) {
                newest = Err(refusal);
            }
            viewings.retain_mut(|viewing: &mut Viewing| {
                let check = |newest| known.check(ledger, &viewing.permit).map(|()| newest);
                let allowed = newest.clone().and_then(check);
                // A node that does not answer is not waited for once for each viewing.
                if let Err(ViewingRefusal::CannotTell { .. }) = allowed {
                    newest = allowed.clone();
                }
                let end = viewing.round(store, allowed, self.now_ms()).err();
                let goes_on = end.is_none() && !viewing.is_left();
                if !goes_on {
                    self.end(viewing, end.as_ref());
                }
                goes_on
            });
            if let (Err(ViewingRefusal::CannotTell { why }), true) = (&newest, could_tell) {
                self.report(format!("viewings pause: {why}"), format!("查看已暂停：{why}"));
            }
            could_tell = newest.is_ok();
        }
        for viewing in viewings.into_iter().chain(begun.try_iter()) {
            self.end(&viewing, Some(&ViewingRefusal::Stopped {}));
        }
    }

    /// Ends a viewing for a reason, or because the doctor has left.
    fn end(&self, viewing: &Viewing, refusal: Option<&ViewingRefusal>) {
        refusal.into_iter().for_each(|refusal| viewing.end(refusal));
        self.open.fetch_sub(1, SeqCst);
        self.seal_soon.store(true, SeqCst);
        let (access, why) =
            (viewing.permit.id, refusal.map_or("vitals.left", ViewingRefusal::name));
        self.report(
            format!("access/{access}: the viewing has ended ({why})"),
            format!("access/{access}：查看结束（{why}）"),
        );
    }

    fn keep_sealing(&self, store: &Store, vault: &dyn Vault) {
        let (mut due, mut erased) = (Instant::now() + self.settings.seal_every, Instant::now());
        while !self.is_stopping() {
            if self.seal_soon.swap(false, SeqCst) || Instant::now() >= due {
                let pause = self.seal(store, vault).map_or_else(
                    |error| {
                        self.report(
                            format!("the readings wait for custody: {error}"),
                            format!("读数等待托管：{error}"),
                        );
                        RETRY
                    },
                    |()| self.settings.seal_every,
                );
                due = Instant::now() + pause;
            }
            if erased.elapsed() > RETRY {
                erased = Instant::now();
                if let Err(error) = store.erase(self.now_ms()) {
                    self.report(error.to_string(), error.to_string());
                }
            }
            thread::sleep(LOOK);
        }
    }

    fn seal(&self, store: &Store, vault: &dyn Vault) -> Result<(), SealError> {
        for batch in store.seal(vault, self.now_ms())? {
            let (label, readings) = (batch.label, batch.readings);
            self.report(
                format!("{readings} readings are in custody as `{label}`"),
                format!("{readings} 条读数已交付托管：`{label}`"),
            );
        }
        Ok(store.erase(self.now_ms())?)
    }
}
