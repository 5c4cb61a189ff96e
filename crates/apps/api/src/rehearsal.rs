//! Dry runs: executes an action against the current state, without submitting it.

use std::{collections::BTreeMap, time::Instant};

use medveil_ledger::{
    AccountId, Action, BlockContext, Body, Canonical as _, ExecuteError, Key, Missing, Outcome,
    RelyingParty, SigningKey, Snapshot, Verified, Versioned, execute_block,
    state::{
        Record,
        account::{Account, KeySet},
        key,
    },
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
        // This key signs nothing outside of rehearsals, so everybody may know it.
        let signer = SigningKey::ed25519([7; 32]);
        let keys = KeySet::of(signer.public());
        self.assume(app, &account, |account: &mut Account| account.keys = keys).await?;
        let nonce_key = key::nonce(&account);
        let (tip, values) = app.node().engine().get(vec![key_of(nonce_key)]).await?;
        let stored = values.into_iter().next().flatten().map(|bytes| bytes.to_vec());
        let nonce = stored.as_deref().map_or(Ok(0), u64::decode);
        // The rules must see this nonce, also if the account acts meanwhile.
        self.state.insert(nonce_key, stored);
        let nonce = nonce.map_err(|_| Problem::of("state.unreadable"))?;
        let (chain, height) = (app.node().rules().chain(), tip.height + 1);
        let signed =
            Body { chain, account, signer: signer.public(), nonce, expires: height, action }
                .sign(&signer);
        let party = RelyingParty { id: String::new(), origins: Vec::new() };
        let signed = Verified::check(signed, &party).map_err(|_| Problem::of("node.not_ready"))?;
        // The tip of a resting chain is older than the next block will be.
        let time_ms = tip.time.max(medveil_node::clock::now_ms());
        let mut block = BlockContext { chain, height, epoch: tip.epoch, time_ms, epoch_end: false };
        loop {
            match execute_block(&block, std::slice::from_ref(&signed), &self) {
                Ok(done) => {
                    let receipt = done.receipts.into_iter().next();
                    let receipt = receipt.ok_or_else(|| Problem::of("node.not_ready"))?;
                    return Ok((receipt.outcome, height));
                }
                Err(ExecuteError::Missing(keys)) => self.load(app, keys).await?,
                // The next block is the first one of an epoch.
                Err(ExecuteError::Context { state_epoch, .. }) if state_epoch != block.epoch => {
                    block.epoch = state_epoch;
                }
                Err(_) => {
                    return Err(Problem::of("access.account").detail("this account cannot act now"));
                }
            }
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
