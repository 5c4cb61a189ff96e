//! Runs the queued scripts on the real data, one at a time.

use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{self, RecvTimeoutError};
use std::thread;
use std::time::Duration;

use medveil_platform::sharing;

use super::runs::Entry;
use super::store::DeliveryFiles;
use super::{Held, Run, State, Status, Study, today};
use crate::evidence::Delivery;
use crate::{Outcome, Result, check};

/// Held for as long as a working copy exists.
pub(super) const LOCK: &str = "runner";

/// Whether a script may start now.
pub enum Admission {
    /// It may, under this id if a ledger has recorded it.
    Granted(Option<String>),
    /// It never may, for a reason that its author reads.
    Refused(String),
}

impl Study {
    /// Runs the oldest queued script, and holds all that it writes. `None` if the queue is empty.
    pub fn run_next(&self, cancelled: &AtomicBool) -> Result<Option<Run>> {
        self.run_next_if(cancelled, |_, _| Ok(Admission::Granted(None)))
    }

    /// Like [`Study::run_next`], after `admit`. If that fails, the script stays in the queue.
    pub fn run_next_if(
        &self,
        cancelled: &AtomicBool,
        admit: impl FnOnce(&Run, &Delivery) -> Result<Admission>,
    ) -> Result<Option<Run>> {
        let _runner = self.lock(LOCK)?;
        let State { runs, data_key, .. } = self.state()?;
        let next = runs.iter().find(|entry| entry.run.status == Status::Waiting);
        let Some(number) = data_key.and(next).map(|it| it.run.number) else { return Ok(None) };
        let (run, data) = self.update(|state| {
            state.move_runs(&[Status::Running], Status::Interrupted);
            let (data, delivery) = (self.data(state)?, state.latest_delivery().clone());
            let Entry { run, record, delivery: read, .. } = state.entry(number)?;
            *read = Some(delivery.number);
            match admit(run, &delivery)? {
                Admission::Granted(id) => (run.status, *record) = (Status::Running, id),
                Admission::Refused(why) => (run.status, run.refusal) = (Status::Refused, Some(why)),
            }
            Ok((run.clone(), data))
        })?;
        if run.status == Status::Refused {
            return Ok(Some(run));
        }

        let held = self.while_wanted(number, cancelled, |stop| self.execute(number, &data, stop));

        let run = self.update(|state| {
            let run = &mut state.entry(number)?.run;
            match &held {
                _ if run.status != Status::Running => {}
                Ok(Some(held)) => {
                    data.hold(number, held)?;
                    run.status = Status::Held;
                }
                _ => run.status = Status::Interrupted,
            }
            Ok(run.clone())
        })?;
        // The files of a stopped run vanish under it, which is no fault.
        match held {
            Err(error) if !matches!(run.status, Status::Stopped | Status::Cancelled) => Err(error),
            _ => Ok(Some(run)),
        }
    }

    /// Marks the run of a dead host. It is not repeated, because it may have caused the crash.
    pub(super) fn recover(&self) -> Result<()> {
        if self.all_runs()?.iter().all(|run| run.status != Status::Running) {
            return Ok(());
        }
        let runner = self.lock_file(LOCK)?;
        if sharing::try_lock(&runner).is_err() {
            return Ok(());
        }
        self.update(|state| {
            state.move_runs(&[Status::Running], Status::Interrupted);
            Ok(())
        })
    }

    /// The checked outputs, unless the run is cancelled.
    fn execute(
        &self,
        number: u32,
        data: &DeliveryFiles,
        stop: &AtomicBool,
    ) -> Result<Option<Held>> {
        let (sandbox, script) = (self.sandbox()?, self.submission(number)?.script);
        let state = self.state()?;
        let finished = script.run(&sandbox, &state.library(), (&state.tables, data), stop)?;
        if finished.outcome == Outcome::Cancelled || stop.load(Ordering::Relaxed) {
            return Ok(None);
        }

        // Tables that leave from now on are not among those that these are compared with.
        let compared_runs = self.state()?.released_with_groups();
        let history = self.history(&state, number, data)?;
        Ok(Some(Held {
            compared_runs,
            uncompared_runs: Vec::new(),
            outcome: finished.outcome,
            destroyed: today(),
            runtime: sandbox.runtime(script.interpreter())?,
            outputs: check::screen(finished, &state.tables, data, &history)?,
            changes: Vec::new(),
            holdings: None,
        }))
    }

    /// Gives `work` a flag that is set once the host shuts down, or any process stops the run.
    fn while_wanted<T>(
        &self,
        number: u32,
        cancelled: &AtomicBool,
        work: impl FnOnce(&AtomicBool) -> T,
    ) -> T {
        let stop = &AtomicBool::new(false);
        thread::scope(|scope| {
            let (_working, ended) = mpsc::channel::<()>();
            scope.spawn(move || {
                while ended.recv_timeout(POLL_INTERVAL) == Err(RecvTimeoutError::Timeout) {
                    let status = self.state().and_then(|mut it| Ok(it.entry(number)?.run.status));
                    if cancelled.load(Ordering::Relaxed) || !matches!(status, Ok(Status::Running)) {
                        stop.store(true, Ordering::Relaxed);
                    }
                }
            });
            work(stop)
        })
    }
}

const POLL_INTERVAL: Duration = Duration::from_millis(500);
