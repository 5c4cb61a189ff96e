//! Dry runs: executes an action against the current state, without submitting it.

use std::{
    collections::{BTreeMap, BTreeSet},
    time::Instant,
};

use medveil_ledger::{
    AccountId, Action, BlockContext, Canonical as _, ExecuteError, Key, Missing, ObjectRef,
    Outcome, Snapshot, Versioned,
    state::Record,
    try_action,
    view::{View, Visitor, view},
};

use crate::{
    app::App,
    lookup::{key_of, read},
    problem::Problem,
    proof::Wanted,
};

/// A part of the state: what the rules have asked for until now, and what is assumed.
#[derive(Default)]
pub(crate) struct Rehearsal {
    state: BTreeMap<Key, Option<Vec<u8>>>,
    has_live_consents: bool,
}

impl Snapshot for Rehearsal {
    fn get(&self, key: &[u8]) -> Result<Option<&[u8]>, Missing> {
        let missing = || Missing(Key::from_slice(key).expect("rules ask for keys that fit"));
        self.state.get(key).map(Option::as_deref).ok_or_else(missing)
    }
}

impl Rehearsal {
    /// Uses the present consents instead of today's cached counts. Not for questions that anyone
    /// can repeat at will.
    pub(crate) fn with_live_consents() -> Self {
        Self { has_live_consents: true, ..Self::default() }
    }

    /// Changes a record, as if the ledger had it so. Without a record, nothing happens.
    pub(crate) async fn assume<R: Record>(
        &mut self,
        app: &App,
        id: &R::Id,
        change: impl FnOnce(&mut R),
    ) -> Result<(), Problem> {
        let key = R::head_key(id);
        self.load(app, vec![key]).await?;
        if let Some(bytes) = self.state.get(&key).and_then(Option::as_deref) {
            let mut record =
                Versioned::<R>::decode(bytes).map_err(|_| Problem::of("state.unreadable"))?;
            change(&mut record.value);
            self.state.insert(key, Some(record.encode()));
        }
        Ok(())
    }

    /// The answer if an account did this now, and the height of the block in which it would be.
    pub(crate) async fn act(
        mut self,
        app: &App,
        account: AccountId,
        action: Action,
    ) -> Result<(Outcome, u64), Problem> {
        let block = next_block(app).await?;
        loop {
            match try_action(&block, &self, account, action.clone()) {
                Ok(mut done) => return Ok((done.receipts.remove(0).outcome, block.height)),
                Err(ExecuteError::Missing(keys)) => self.load(app, keys).await?,
                Err(_) => {
                    return Err(Problem::of("access.account").detail("this account cannot act now"));
                }
            }
        }
    }

    /// The views of these objects, each `None` if it does not exist.
    pub(crate) async fn views(
        mut self,
        app: &App,
        objects: &[ObjectRef],
        visitor: Option<Visitor>,
    ) -> Result<Vec<Option<View>>, Problem> {
        let block = next_block(app).await?;
        loop {
            // One read serves all objects, so a list needs no more of them than an item.
            let (mut views, mut missing) = (Vec::new(), BTreeSet::new());
            for object in objects {
                match view(&block, &self, *object, visitor) {
                    Ok(found) => views.push(found),
                    Err(keys) => missing.extend(keys),
                }
            }
            if missing.is_empty() {
                return Ok(views);
            }
            self.load(app, missing.into_iter().collect()).await?;
        }
    }

    /// Reads these keys, unless they are known.
    async fn load(&mut self, app: &App, mut keys: Vec<Key>) -> Result<(), Problem> {
        keys.retain(|key| !self.state.contains_key(key));
        if keys.is_empty() {
            return Ok(());
        }
        let (_, values, _) =
            read(app, keys.iter().copied().map(key_of).collect(), Wanted::Nothing).await?;
        let now = Instant::now();
        for (key, value) in keys.into_iter().zip(values) {
            let mut value = value.map(|value| value.to_vec());
            if !self.has_live_consents {
                value = app.consent_counts().of_today(key, value, now);
            }
            self.state.insert(key, value);
        }
        Ok(())
    }
}

/// The block in which an action of now would be.
async fn next_block(app: &App) -> Result<BlockContext, Problem> {
    let (tip, _) = app.node().engine().get(Vec::new()).await?;
    // The tip of a resting chain is older than the next block will be.
    let time_ms = tip.time.max(medveil_node::clock::now_ms());
    let (chain, height) = (app.node().rules().chain(), tip.height + 1);
    Ok(BlockContext { chain, height, epoch: tip.epoch, time_ms, epoch_end: false })
}
