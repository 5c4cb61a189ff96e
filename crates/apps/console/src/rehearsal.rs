//! Dry runs of ledger actions.
//!
//! The ledger's own rules run here on what the node has in its state. Nothing is signed by anybody
//! or sent to the members. The answer can differ from the later one, because others act meanwhile.
//!
//! ```text
//! act(account, action) ---> try_action ----> these keys are missing
//!            ^                                  | GET /api/v1/state/{key}, as the visitor
//!            '----------------------------------'
//!                               ... until it says: applied, or refused with a reason
//! ```

use std::collections::BTreeMap;

use futures::future::try_join_all;
use medveil_ledger::{
    AccountId, Action, BlockContext, Canonical as _, Digest, Event, ExecuteError, Inadmissible,
    Key, Missing, Outcome, SigningKey, Snapshot, Versioned,
    role::Capacity,
    state::{
        Record,
        account::{Account, KeySet},
        key,
    },
    try_action,
};
use medveil_protocol::{StateValue, status::Tip};

use crate::{
    signing::unreadable,
    visit::{Fault, Visit},
};

/// The state as the node has it, with what earlier actions of the rehearsal have changed.
pub(crate) struct Rehearsal {
    block: BlockContext,
    known: Known,
}

/// The answer to an action.
pub(crate) struct Said {
    pub(crate) outcome: Outcome,
    pub(crate) events: Vec<Event>,
    writes: BTreeMap<Key, Option<Vec<u8>>>,
}

impl Said {
    /// Whether it was carried out, and has led to an event of this kind.
    pub(crate) fn has_led_to(&self, kind: &str) -> bool {
        self.outcome == Outcome::Applied && self.events.iter().any(|event| event.kind == kind)
    }
}

/// The keys that were asked for, with their values.
struct Known(BTreeMap<Key, Option<Vec<u8>>>);

impl Snapshot for Known {
    fn get(&self, key: &[u8]) -> Result<Option<&[u8]>, Missing> {
        let missing = || Missing(Key::from_slice(key).expect("rules ask for keys that fit"));
        self.0.get(key).map(Option::as_deref).ok_or_else(missing)
    }
}

impl Rehearsal {
    /// Begins with the present state.
    pub(crate) async fn begin(visit: &Visit) -> Result<Self, Fault> {
        let (chain, Tip { height, epoch, time_ms, .. }) = visit.tip().await?;
        // The tip of a resting chain is older than the next block will be.
        let time_ms = time_ms.max(medveil_protocol::internal::now_ms());
        let block = BlockContext { chain, height: height + 1, epoch, time_ms, epoch_end: false };
        Ok(Self { block, known: Known(BTreeMap::new()) })
    }

    /// The answer if an account did this now; `None` if the visitor may not read what it depends
    /// on.
    pub(crate) async fn act(
        &mut self,
        visit: &Visit,
        account: AccountId,
        action: impl Into<Action>,
    ) -> Result<Option<Said>, Fault> {
        let action = action.into();
        loop {
            match try_action(&self.block, &self.known, account, action.clone()) {
                Ok(outcome) => {
                    let receipt = outcome.receipts.into_iter().next();
                    let receipt = receipt.ok_or_else(|| unreadable(visit))?;
                    let (events, writes) = (outcome.events, outcome.writes);
                    return Ok(Some(Said { outcome: receipt.outcome, events, writes }));
                }
                Err(ExecuteError::Missing(keys)) => {
                    if !self.load(visit, keys).await? {
                        return Ok(None);
                    }
                }
                Err(ExecuteError::Inadmissible {
                    fault: Inadmissible::UnknownAccount { .. },
                    ..
                }) => return Ok(None),
                Err(_) => return Err(unreadable(visit)),
            }
        }
    }

    /// Lets later actions see what this one has changed.
    pub(crate) fn apply(&mut self, said: &Said) {
        self.known.0.extend(said.writes.iter().map(|(key, value)| (*key, value.clone())));
    }

    /// Changes a record for later actions. Returns whether there is one that the visitor may read.
    pub(crate) async fn amend<R: Record>(
        &mut self,
        visit: &Visit,
        id: &R::Id,
        change: impl FnOnce(&mut R),
    ) -> Result<bool, Fault> {
        let key = R::head_key(id);
        if !self.load(visit, vec![key]).await? {
            return Ok(false);
        }
        let Some(bytes) = self.known.0[&key].as_deref() else { return Ok(false) };
        let mut record = Versioned::<R>::decode(bytes).map_err(|_| unreadable(visit))?;
        change(&mut record.value);
        self.known.0.insert(key, Some(record.encode()));
        Ok(true)
    }

    /// Adds a record that the ledger does not have.
    pub(crate) fn invent<R: Record>(&mut self, id: &R::Id, value: R) {
        let record = Versioned { version: 1, height: 1, value };
        self.known.0.insert(R::head_key(id), Some(record.encode()));
    }

    /// Leaves out a record that the ledger may have.
    pub(crate) fn forget<R: Record>(&mut self, id: &R::Id) {
        self.known.0.insert(R::head_key(id), None);
    }

    /// An account of an organisation that nobody has.
    pub(crate) fn stranger(&mut self, of: medveil_ledger::OrganisationId) -> AccountId {
        let account = AccountId(Digest::of("medveil/rehearsal/1", &[of.as_str().as_bytes()]).0);
        // This key signs nothing, so everybody may know it.
        let keys = KeySet::of(SigningKey::ed25519([7; 32]).public());
        self.invent(&account, Account::new(of, Capacity::Staff, keys));
        self.known.0.insert(key::nonce(&account), None);
        account
    }

    /// Reads these keys, unless they are known. Returns whether the visitor may.
    async fn load(&mut self, visit: &Visit, keys: Vec<Key>) -> Result<bool, Fault> {
        /// The number of keys that are asked for at once.
        const TOGETHER: usize = 16;
        let unknown = keys.into_iter().filter(|key| !self.known.0.contains_key(key));
        let unknown: Vec<Key> = unknown.collect();
        for keys in unknown.chunks(TOGETHER) {
            let paths = keys.iter().map(|key| format!("state/{}", hex::encode(key.as_ref())));
            let answers = try_join_all(paths.map(|path| visit.allowed::<StateValue>(path))).await?;
            for (key, answer) in keys.iter().zip(answers) {
                let Some(answer) = answer else { return Ok(false) };
                let value = answer.value.map(hex::decode).transpose();
                self.known.0.insert(*key, value.map_err(|_| unreadable(visit))?);
            }
        }
        Ok(true)
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use axum::{extract::FromRequestParts as _, http::Request};
    use futures::executor::block_on;
    use medveil_ledger::{
        ContractId, Genesis, action::ContractSetStanding, state::contract::Standing,
    };
    use serde_json::{Value, json};

    use super::*;
    use crate::{
        Console,
        node::{Answer, Ask, Node, Problem},
    };

    /// A node at the beginning of a chain. Some visitors may read its state.
    struct Beginning {
        genesis: Genesis,
        is_open: bool,
    }

    impl Node for Beginning {
        fn ask(&self, ask: Ask) -> Answer {
            let path = ask.parts.uri.path().to_owned();
            let answer = match path.strip_prefix("/api/v1/state/") {
                Some(key) if self.is_open => {
                    let key = Key::from_slice(&hex::decode(key).unwrap()).unwrap();
                    let value = self.genesis.writes().get(&key).map(hex::encode);
                    Ok(json!({ "key": hex::encode(key), "height": 0, "value": value }))
                }
                Some(_) => Err(Problem::read(403, &Value::Null)),
                None => Ok(json!({
                    "chain_id": self.genesis.chain_id(),
                    "tip": {
                        "height": 0, "time_ms": 1_767_225_601_000_u64, "epoch": 0, "digest": "",
                    },
                    "chain": "test", "key": "", "validator": true, "validators": [], "peers": [],
                    "mempool": { "transactions": 0, "bytes": 0, "accounts": 0 }, "version": "",
                    "genesis_digest": "", "indexed": 0, "indexed_since": 0,
                })),
            };
            Box::pin(async move { answer })
        }
    }

    /// A visitor of such a node, and the account of its only member's administrator.
    fn visit(is_open: bool) -> (Visit, AccountId) {
        let key = SigningKey::ed25519([1; 32]).public();
        let genesis = Genesis::from_toml(&format!(
            r#"
            chain = "example"
            time-ms = 1767225600000
            [relying-party]
            id = "wallet.example.cn"
            origins = ["https://wallet.example.cn"]
            [parameters]
            min-validators = 1
            [[member]]
            organisation = "hospital-1"
            name = "Hospital"
            role = "hospital"
            accounts = {{ "{key}" = "administrator" }}
            seat.key = "d75a980182b10ab7d54bfed3c964073a0ee172f3daa62325af021a68f707511a"
            seat.address = "10.0.0.1:7001"
            "#
        ));
        let genesis = genesis.unwrap();
        let account = AccountId::derive(genesis.chain_id(), &key);
        let (mut parts, ()) = Request::new(()).into_parts();
        let console = Console(Arc::new(Beginning { genesis, is_open }), Arc::default());
        let Ok(visit) = block_on(Visit::from_request_parts(&mut parts, &console));
        (visit, account)
    }

    #[test]
    fn the_ledger_answers_without_a_signature() {
        let (visit, account) = visit(true);
        let unknown = ContractId([9; 32]);
        let freeze = ContractSetStanding { contract: unknown, standing: Standing::Frozen };
        let said =
            block_on(async { Rehearsal::begin(&visit).await?.act(&visit, account, freeze).await });
        let Ok(Some(Said { outcome: Outcome::Refused(refusal), .. })) = said else {
            panic!("there is no contract")
        };
        assert_eq!(refusal.name, "contract.unknown");
    }

    #[test]
    fn whoever_may_not_read_the_state_gets_no_answer() {
        let (visit, account) = visit(false);
        let freeze =
            ContractSetStanding { contract: ContractId([9; 32]), standing: Standing::Frozen };
        let said =
            block_on(async { Rehearsal::begin(&visit).await?.act(&visit, account, freeze).await });
        assert!(matches!(said, Ok(None)));
    }
}
