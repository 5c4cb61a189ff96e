//! Passes questions to the runners of hosted projects, and their answers back.
//!
//! A runner is a client that waits here for work. So it opens no port, needs no setting in the
//! node, and never sees a visitor's session. Nothing is stored.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Duration;

use medveil_ledger::AccountId;
use medveil_protocol::{RunnerCall, RunnerReply, internal::now_ms};
use serde_json::Value;
use tokio::sync::{Notify, oneshot};
use tokio::time::timeout;

use crate::problem::Problem;

#[derive(Default)]
pub(crate) struct RunnerRelay {
    state: Mutex<State>,
    arrived: Notify,
}

#[derive(Default)]
struct State {
    last_number: u64,
    open: Vec<Question>,
}

struct Question {
    runner: AccountId,
    call: RunnerCall,
    /// `None` once the runner has it.
    taken: Option<oneshot::Sender<()>>,
    answer: oneshot::Sender<Value>,
}

impl RunnerRelay {
    /// Gives a call its number, and waits for the runner's answer.
    pub(crate) async fn ask(&self, runner: AccountId, call: RunnerCall) -> Result<Value, Problem> {
        let ((taken, is_taken), (answer, answered)) = (oneshot::channel(), oneshot::channel());
        self.add(Question { runner, call, taken: Some(taken), answer })?;
        if timeout(PICKUP_TIMEOUT, is_taken).await.is_ok()
            && let Ok(Ok(content)) = timeout(ANSWER_TIMEOUT, answered).await
        {
            return Ok(content);
        }
        Err(Problem::of("runner.absent"))
    }

    /// Waits for the oldest call to a runner.
    pub(crate) async fn next(&self, runner: AccountId) -> RunnerCall {
        loop {
            let arrived = self.arrived.notified();
            if let Some(call) = self.take(runner) {
                return call;
            }
            arrived.await;
        }
    }

    pub(crate) fn answer(&self, runner: AccountId, reply: RunnerReply) {
        let mut state = self.state();
        let own = (runner, reply.number);
        if let Some(at) = state.open.iter().position(|it| (it.runner, it.call.number) == own) {
            let _ = state.open.remove(at).answer.send(reply.content);
        }
    }

    fn add(&self, mut question: Question) -> Result<(), Problem> {
        let mut state = self.state();
        let own = state.open.iter().filter(|it| it.call.account == question.call.account);
        if own.count() >= MAX_PER_ACCOUNT {
            return Err(Problem::of("request.too_many").retry_after(1));
        }

        // After a restart of the node, a late answer must not reach another visitor.
        state.last_number = (state.last_number + 1).max(now_ms() * 1000);
        question.call.number = state.last_number;
        state.open.push(question);
        self.arrived.notify_waiters();
        Ok(())
    }

    fn take(&self, runner: AccountId) -> Option<RunnerCall> {
        self.state().open.iter_mut().filter(|it| it.runner == runner).find_map(|question| {
            question.taken.take()?.send(()).ok()?;
            Some(question.call.clone())
        })
    }

    /// The questions whose visitors still wait.
    fn state(&self) -> MutexGuard<'_, State> {
        let mut state = self.state.lock().unwrap_or_else(PoisonError::into_inner);
        state.open.retain(|question| !question.answer.is_closed());
        state
    }
}

const MAX_PER_ACCOUNT: usize = 3;
const PICKUP_TIMEOUT: Duration = Duration::from_secs(10);
/// A trial takes up to two minutes, and may have to wait for another.
const ANSWER_TIMEOUT: Duration = Duration::from_secs(270);
