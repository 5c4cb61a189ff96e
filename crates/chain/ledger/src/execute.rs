//! Blocks: determines which transactions a block may contain, and executes them.
//!
//! A transaction is **admissible** if it is for this chain, has not expired, is signed by a key of
//! its account, and is the next one of the account. A block with any other transaction is invalid,
//! so nobody can fill blocks in another's name. If a rule refuses the action of an admissible
//! transaction, the transaction is still included and uses its nonce. The refusal is recorded with
//! its reason, so every attempt leaves a trace.
//!
//! Execution is a pure function of the block, its transactions and the previous state. If keys are
//! missing, one pass reports all that it finds. So a block takes two or three passes, and not one
//! for each key.

use std::borrow::Cow;
use std::collections::{BTreeMap, BTreeSet};

use borsh::{BorshDeserialize, BorshSerialize};
use serde::Serialize;

use crate::action::{Action, ActionSpec};
use crate::call::{Call, Caller, Halt};
use crate::encoding::Canonical;
use crate::event::Event;
use crate::extension::Extension;
use crate::id::{AccountId, ChainId, Digest, ObjectRef};
use crate::passkeys;
use crate::public_key::PublicKey;
use crate::refusal::{Fact, Refusal, fact, refusals};
use crate::role::{AuthorityRefusal, Capacity, KeyUse};
use crate::state::account::Account;
use crate::state::certificate;
use crate::state::charter::Charter;
use crate::state::key::{self, Key};
use crate::state::organisation::{Organisation, Status};
use crate::state::parameters::Parameters;
use crate::state::validators::{Roster, ValidatorSet};
use crate::state::voting_period::{self, VOTING_PERIOD_RULES};
use crate::state::{Missing, Record, Snapshot, State, Versioned};
use crate::transaction::{Body, Transaction, Verified};

/// Facts about the current block that the rules may use. The time comes from the header, and there
/// is no other clock.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct BlockContext {
    /// The chain.
    pub chain: ChainId,
    /// The height, counted from 1.
    pub height: u64,
    /// The epoch of the block, counted from 0.
    pub epoch: u64,
    /// The header's time in milliseconds since 1970.
    pub time_ms: u64,
    /// Whether it is the last block of its epoch.
    pub epoch_end: bool,
}

/// The result of executing a block.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct BlockOutcome {
    /// New values of the state by key. `None` removes a value.
    pub writes: BTreeMap<Key, Option<Vec<u8>>>,
    /// One receipt for each transaction.
    pub receipts: Vec<Receipt>,
    /// The events, in order.
    pub events: Vec<Event>,
    /// The canonical bytes of the events: the leaves of the event root.
    pub event_leaves: Vec<Vec<u8>>,
    /// The validators of the next epoch, if and only if this is the last block of an epoch.
    pub next_validators: Option<ValidatorSet>,
}

/// The receipt of a transaction.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize)]
pub struct Receipt {
    /// The transaction's id.
    pub transaction: Digest,
    /// The outcome.
    pub outcome: Outcome,
}

/// The outcome of a transaction's action.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Outcome {
    /// It was carried out.
    Applied,
    /// A rule refused it. Only the nonce was changed.
    Refused(Refusal),
}

refusals! {
    /// The reasons why a transaction cannot be in a block.
    pub enum Inadmissible in "transaction" {
        /// TX-1: it is for another chain.
        WrongChain { expected: ChainId, got: ChainId } = "wrong_chain",
            "the transaction is for chain {got}, expected {expected}", "交易属于其他链";
        /// TX-2: it is larger than the parameter allows.
        TooLarge { bytes: u64, limit: u64 } = "too_large",
            "{bytes} bytes, at most {limit} are allowed", "交易超过大小上限";
        /// TX-3: its last height is past.
        Expired { expires: u64, height: u64 } = "expired",
            "the transaction expired at height {expires} (now {height})",
            "交易已过期";
        /// TX-3: its last height is too far away.
        ExpiryTooFar { expires: u64, limit: u64 } = "expiry_too_far",
            "the transaction expires at height {expires}, at most {limit} is allowed now",
            "交易有效期过长";
        /// TX-5: there is no such account.
        UnknownAccount { account: AccountId } = "unknown_account",
            "there is no account `{account}`", "账户不存在";
        /// TX-5: the key does not belong to the account.
        UnknownKey { account: AccountId, key: PublicKey } = "unknown_key",
            "`{key}` is not a key of the account `{account}`", "签名公钥不属于该账户";
        /// TX-7: the nonce is used.
        NonceUsed { account: AccountId, next: u64, got: u64 } = "nonce_used",
            "nonce {got} of `{account}` is used, the next is {next}", "交易序号已被使用";
        /// TX-7: transactions of the account before this one are missing.
        NonceAhead { account: AccountId, next: u64, got: u64 } = "nonce_ahead",
            "expected nonce {next} for `{account}`, got {got}", "交易序号不连续";
        /// TX-12: members do not allow the passkey's origin.
        PasskeyOrigin { allowed: u64 } = "passkey_origin",
            "the passkey's origin is not among the {allowed} allowed origins",
            "通行密钥的来源未获成员允许";
        /// TX-13: members do not allow passkeys of RSA.
        RsaPasskey {} = "rsa_passkey",
            "members do not allow passkeys that sign with RSA", "成员未允许 RSA 通行密钥";
        /// TX-14: the action belongs to rules that members have not adopted.
        LaterRules { needed: u64, rules: u64 } = "later_rules",
            "members have not voted for `rules` = {needed} yet, it is {rules}",
            "成员尚未表决采用更新的规则";
    }
}

impl Inadmissible {
    /// Whether it may become admissible later, after other transactions of the account or at a
    /// greater height.
    pub fn may_pass_later(&self) -> bool {
        matches!(self, Inadmissible::NonceAhead { .. } | Inadmissible::ExpiryTooFar { .. })
    }
}

/// The reasons why a transaction is not admitted, or cannot be judged yet.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum AdmissionError {
    /// A key must be loaded first.
    Missing(Missing),
    /// It cannot be in the block.
    Inadmissible(Inadmissible),
}

impl From<Missing> for AdmissionError {
    fn from(missing: Missing) -> Self {
        AdmissionError::Missing(missing)
    }
}

impl From<Inadmissible> for AdmissionError {
    fn from(fault: Inadmissible) -> Self {
        AdmissionError::Inadmissible(fault)
    }
}

/// The reasons why a block was not executed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum ExecuteError {
    /// These keys must be loaded first; then call again.
    #[error("{} keys are not loaded", .0.len())]
    Missing(Vec<Key>),
    /// The block is invalid: a transaction cannot be in it.
    #[error("transaction {index}: {fault}")]
    Inadmissible {
        /// The index of the transaction.
        index: usize,
        /// The reason.
        fault: Inadmissible,
    },
    /// The block is invalid: it is larger than the parameters allow (TX-9).
    #[error("the block has {found} {unit}, at most {limit} are allowed")]
    TooLarge {
        /// The actual number.
        found: u64,
        /// The limit.
        limit: u64,
        /// The unit: `bytes` or `transactions`.
        unit: &'static str,
    },
    /// The block belongs to another chain or epoch than the state. This is a mistake of the caller.
    #[error(
        "the block is of chain {chain} and epoch {epoch}, the state of chain {state_chain} and \
         epoch {state_epoch}"
    )]
    Context {
        /// The block's chain.
        chain: ChainId,
        /// The block's epoch.
        epoch: u64,
        /// The state's chain.
        state_chain: ChainId,
        /// The state's epoch.
        state_epoch: u64,
    },
}

/// Checks whether a transaction may be in a block of `height` that follows the snapshot's block.
///
/// Proposers, validators and mempools share this rule. The signature is checked separately. Later
/// transactions of the same account need the nonces that the earlier ones use. Within a block,
/// [`execute_block`] takes care of that.
///
/// # Errors
/// [`AdmissionError::Missing`] if a key must be loaded first, otherwise the first rule that
/// refuses.
pub fn admissible(
    chain: ChainId,
    height: u64,
    transaction: &Transaction,
    snapshot: &dyn Snapshot,
) -> Result<(), AdmissionError> {
    let block = BlockContext { chain, height, epoch: 0, time_ms: 0, epoch_end: false };
    let state = State::new(block, snapshot);
    let parameters = state.parameters()?;
    admit(&state, &parameters, transaction).map(drop)
}

/// Executes a block.
///
/// # Errors
/// [`ExecuteError::Missing`]: load the missing keys and call again. Any other error means that the
/// block is invalid.
pub fn execute_block(
    block: &BlockContext,
    transactions: &[Verified],
    snapshot: &dyn Snapshot,
) -> Result<BlockOutcome, ExecuteError> {
    let mut execution = Execution::begin(block, snapshot)?;
    for (index, transaction) in transactions.iter().enumerate() {
        match execution.push(transaction) {
            Ok(()) => {}
            // If keys are missing, an earlier transaction may not have had its effect. So nothing
            // can be concluded yet.
            Err(_) if !execution.missing.is_empty() => {}
            Err(NotIncluded::Inadmissible(fault)) => {
                return Err(ExecuteError::Inadmissible { index, fault });
            }
            Err(NotIncluded::NoRoom { found, limit, unit }) => {
                return Err(ExecuteError::TooLarge { found, limit, unit });
            }
        }
    }
    execution.finish()
}

/// What a block would give if an account took this action now. Nothing is signed: the account's
/// master key stands in as the signer, and the block's epoch is taken from the state.
///
/// # Errors
/// [`ExecuteError::Missing`]: load the keys and call again. [`ExecuteError::Inadmissible`] if there
/// is no such account, or the members have not adopted the action.
pub fn try_action(
    block: &BlockContext,
    snapshot: &dyn Snapshot,
    account: AccountId,
    action: Action,
) -> Result<BlockOutcome, ExecuteError> {
    let state = State::new(*block, snapshot);
    let read = || -> Result<_, Missing> {
        let own = [Account::head_key(&account), key::nonce(&account)];
        state.request_keys(block_reads().into_iter().chain(own))?;
        let epoch = state.validators()?.value.epoch;
        Ok((epoch, state.latest::<Account>(&account)?, state.nonce(&account)?))
    };
    let (epoch, record, nonce) =
        read().map_err(|missing| ExecuteError::Missing(state.wanted_with(missing)))?;

    let mut execution = Execution::begin(&BlockContext { epoch, ..*block }, snapshot)?;
    let inadmissible = |fault| ExecuteError::Inadmissible { index: 0, fault };
    let record = record.ok_or(inadmissible(Inadmissible::UnknownAccount { account }))?.value;
    let (needed, rules) = (action.encoded_spec().edition(), execution.parameters.rules);
    if needed > rules {
        return Err(inadmissible(Inadmissible::LaterRules { needed, rules }));
    }

    let master = record.keys.iter().find(|(_, used)| *used == KeyUse::Master);
    let signer = *master.expect("ACC-2: an account has a master key").0;
    let body = Body { chain: block.chain, account, signer, nonce, expires: block.height, action };
    execution.state.begin();
    match execution.apply(&body, body.digest(), record, KeyUse::Master) {
        Ok(receipt) => execution.receipts.push(receipt),
        Err(missing) => return Err(ExecuteError::Missing(execution.state.wanted_with(missing))),
    }
    execution.finish()
}

/// Makes a block from candidates, in the given order. Leaves out inadmissible ones, and those for
/// which the block has no room.
///
/// # Errors
/// [`ExecuteError::Missing`]: load the keys and call again; [`ExecuteError::Context`].
pub fn propose_block(
    block: &BlockContext,
    candidates: &[Verified],
    snapshot: &dyn Snapshot,
) -> Result<(Vec<usize>, BlockOutcome), ExecuteError> {
    let mut execution = Execution::begin(block, snapshot)?;
    let mut included = Vec::with_capacity(candidates.len());
    for (index, transaction) in candidates.iter().enumerate() {
        if execution.transactions == execution.parameters.max_block_transactions {
            break;
        }
        if execution.push(transaction).is_ok() {
            included.push(index);
        }
    }
    Ok((included, execution.finish()?))
}

/// The keys that a transaction will probably read. Load them before [`execute_block`]. This is only
/// a hint, and other keys may be missing.
pub fn reads(body: &Body) -> Vec<Key> {
    let mut keys = Vec::with_capacity(6);
    keys.push(key::nonce(&body.account));
    keys.push(Account::head_key(&body.account));
    keys.extend(certificate::needed(body));
    match body.action.extension() {
        Some(extension) => extension.reads(body, &mut keys),
        None => body.action.reads(body, &mut keys),
    }
    keys
}

/// Keys that every block reads.
pub fn block_reads() -> Vec<Key> {
    vec![
        Charter::head_key(&()),
        Parameters::head_key(&()),
        Roster::head_key(&()),
        ValidatorSet::head_key(&()),
        voting_period::next_to_end_key(),
    ]
}

/// The state during the execution of a block.
struct Execution<'a> {
    state: State<'a>,
    parameters: Parameters,
    /// The number of transactions so far, and the size of them, their receipts and their events.
    transactions: u64,
    bytes: u64,
    receipts: Vec<Receipt>,
    events: Vec<Event>,
    event_leaves: Vec<Vec<u8>>,
    missing: BTreeSet<Key>,
}

/// The reasons why a transaction is not included in a block.
enum NotIncluded {
    Inadmissible(Inadmissible),
    NoRoom { found: u64, limit: u64, unit: &'static str },
}

impl<'a> Execution<'a> {
    fn begin(block: &BlockContext, snapshot: &'a dyn Snapshot) -> Result<Self, ExecuteError> {
        let state = State::new(*block, snapshot);
        let fixed = || -> Result<_, Missing> {
            let charter: Versioned<Charter> =
                state.latest(&())?.expect("the genesis writes the charter");
            Ok((charter.value.chain, state.validators()?.value.epoch, state.parameters()?))
        };
        let missing = |Missing(key)| {
            // All missing keys among these are reported at once.
            let absent = |key: &Key| snapshot.get(key.as_ref()).is_err();
            let mut keys: BTreeSet<Key> = block_reads().into_iter().filter(absent).collect();
            keys.insert(key);
            ExecuteError::Missing(keys.into_iter().collect())
        };
        let (state_chain, state_epoch, parameters) = fixed().map_err(missing)?;
        let BlockContext { chain, epoch, .. } = *block;
        if chain != state_chain || epoch != state_epoch {
            return Err(ExecuteError::Context { chain, epoch, state_chain, state_epoch });
        }
        Ok(Execution {
            state,
            parameters,
            transactions: 0,
            bytes: 0,
            receipts: Vec::new(),
            events: Vec::new(),
            event_leaves: Vec::new(),
            missing: BTreeSet::new(),
        })
    }

    /// Takes the next transaction, or leaves everything unchanged. A missing key is noted, and the
    /// pass continues to find the others.
    fn push(&mut self, transaction: &Verified) -> Result<(), NotIncluded> {
        let (found, limit) = (self.transactions + 1, self.parameters.max_block_transactions);
        if found > limit {
            return Err(NotIncluded::NoRoom { found, limit, unit: "transactions" });
        }
        let first_event = self.events.len();
        self.state.begin();
        let start = self.state.mark();
        let receipt = match self.run(transaction) {
            Ok(receipt) => receipt,
            Err(AdmissionError::Inadmissible(fault)) => {
                return Err(NotIncluded::Inadmissible(fault));
            }
            Err(AdmissionError::Missing(Missing(key))) => {
                // Its nonce stays used, so that the account's next transactions also report the
                // keys that they need.
                self.missing.insert(key);
                self.missing.extend(self.state.take_wanted());
                return Ok(());
            }
        };
        let leaves: Vec<Vec<u8>> =
            self.events[first_event..].iter().map(Canonical::encode).collect();
        let bytes = transaction.encoded_len()
            + receipt.encode().len()
            + leaves.iter().map(Vec::len).sum::<usize>();
        let (found, limit) = (self.bytes + bytes as u64, self.parameters.max_block_bytes);
        if found > limit {
            self.state.roll_back(start);
            self.events.truncate(first_event);
            return Err(NotIncluded::NoRoom { found, limit, unit: "bytes" });
        }
        self.transactions += 1;
        self.bytes = found;
        self.event_leaves.extend(leaves);
        self.receipts.push(receipt);
        Ok(())
    }

    fn run(&mut self, transaction: &Verified) -> Result<Receipt, AdmissionError> {
        let (body, digest) = (transaction.body(), transaction.digest());
        let (account, used) = admit(&self.state, &self.parameters, transaction)?;
        Ok(self.apply(body, digest, account, used)?)
    }

    /// Carries out the action of an admitted transaction, or records its refusal.
    fn apply(
        &mut self,
        body: &Body,
        digest: Digest,
        account: Account,
        used: KeyUse,
    ) -> Result<Receipt, Missing> {
        self.state.write(key::nonce(&body.account), (body.nonce + 1).encode());
        // From here on, writes are rolled back if a rule refuses. The nonce stays used.
        let mark = self.state.mark();
        let (first_event, organisation) = (self.events.len(), account.organisation);
        let halt = match self.act(body, digest, account, used) {
            Ok(()) => return Ok(Receipt { transaction: digest, outcome: Outcome::Applied }),
            Err(halt) => halt,
        };
        self.state.roll_back(mark);
        self.events.truncate(first_event);
        match halt {
            Halt::Missing(missing) => Err(missing),
            Halt::Refused(reason) => {
                self.events.push(Event {
                    kind: Cow::Borrowed("transaction.refused"),
                    height: self.state.block().height,
                    transaction: Some(digest),
                    actor: Some(body.account),
                    organisation: Some(organisation),
                    object: ObjectRef::transaction(digest),
                    facts: refused_facts(self.interpret(&body.action).0.name, &reason),
                });
                Ok(Receipt { transaction: digest, outcome: Outcome::Refused(reason) })
            }
        }
    }

    fn act(
        &mut self,
        body: &Body,
        transaction: Digest,
        account: Account,
        used: KeyUse,
    ) -> Result<(), Halt> {
        let organisation: Organisation = self
            .state
            .latest(&account.organisation)?
            .expect("an account is made by an organisation, and none is deleted")
            .value;
        let (ActionSpec { authority, .. }, extension) = self.interpret(&body.action);
        check_standing(&account, &organisation, authority.while_frozen)?;
        authority.check(account.capacity, organisation.role, used)?;
        if self.parameters.require_certificates > 0 {
            self.state.check_certified(body, &account)?;
        }
        let chain = self.state.block().chain;
        let caller = Caller { id: body.account, account, role: organisation.role };
        let call = &mut Call {
            state: &mut self.state,
            caller: &caller,
            transaction,
            parameters: &self.parameters,
            events: &mut self.events,
        };
        match extension {
            Some(action) => action.verify(chain).and_then(|()| action.execute(call)),
            None => body.action.verify(chain).and_then(|()| body.action.execute(call)),
        }
    }

    /// TX-15: an envelope is opened only under rules that have its action. Until then it must be
    /// refused exactly as older programs refuse it.
    fn interpret(&self, action: &Action) -> (ActionSpec, Option<Extension>) {
        match action.extension().filter(|_| action.spec().edition() <= self.parameters.rules) {
            Some(extension) => (action.spec(), Some(extension)),
            None => (action.encoded_spec(), None),
        }
    }

    fn stop_if_missing(&self) -> Result<(), ExecuteError> {
        if self.missing.is_empty() {
            return Ok(());
        }
        Err(ExecuteError::Missing(self.missing.iter().copied().collect()))
    }

    fn finish(mut self) -> Result<BlockOutcome, ExecuteError> {
        if self.parameters.rules >= VOTING_PERIOD_RULES
            && let Err(Missing(key)) = self.state.end_voting_periods()
        {
            self.missing.insert(key);
            self.missing.extend(self.state.take_wanted());
        }
        let next_validators =
            if self.state.block().epoch_end { self.end_epoch() } else { Ok(None) };
        let next_validators = next_validators.unwrap_or_else(|Missing(key)| {
            self.missing.insert(key);
            None
        });
        self.stop_if_missing()?;
        // Adds the events at the end of an epoch.
        let told = self.event_leaves.len();
        self.event_leaves.extend(self.events[told..].iter().map(Canonical::encode));
        Ok(BlockOutcome {
            writes: self.state.into_writes(),
            receipts: self.receipts,
            events: self.events,
            event_leaves: self.event_leaves,
            next_validators,
        })
    }

    /// VAL-1: the present seats become the validators of the next epoch.
    fn end_epoch(&mut self) -> Result<Option<ValidatorSet>, Missing> {
        let before = self.state.validators()?;
        let set = self.state.roster()?.value.set(before.value.epoch + 1);
        let joined = set
            .validators
            .iter()
            .filter(|validator| !before.value.has(validator.organisation))
            .count();
        let left = before
            .value
            .validators
            .iter()
            .filter(|validator| !set.has(validator.organisation))
            .count();
        self.state.append_version(&(), before.version, set.clone());
        self.events.push(Event {
            kind: Cow::Borrowed("validators.chosen"),
            height: self.state.block().height,
            transaction: None,
            actor: None,
            organisation: None,
            object: ObjectRef::validators(set.epoch),
            facts: vec![
                fact("validators", set.validators.len()),
                fact("joined", joined),
                fact("left", left),
            ],
        });
        Ok(Some(set))
    }
}

impl State<'_> {
    fn parameters(&self) -> Result<Parameters, Missing> {
        Ok(self.latest(&())?.expect("the genesis writes the parameters").value)
    }
}

/// Applies the rules of admission. Returns the account, and the use of the key that signed.
fn admit(
    state: &State<'_>,
    parameters: &Parameters,
    transaction: &Transaction,
) -> Result<(Account, KeyUse), AdmissionError> {
    let (body, height) = (transaction.body(), state.block().height);
    let chain = state.block().chain;
    if body.chain != chain {
        return Err(Inadmissible::WrongChain { expected: chain, got: body.chain }.into());
    }
    let (bytes, limit) = (transaction.encoded_len() as u64, parameters.max_transaction_bytes);
    if bytes > limit {
        return Err(Inadmissible::TooLarge { bytes, limit }.into());
    }
    let (needed, rules) = (body.action.encoded_spec().edition(), parameters.rules);
    if needed > rules {
        return Err(Inadmissible::LaterRules { needed, rules }.into());
    }
    let expires = body.expires;
    if expires < height {
        return Err(Inadmissible::Expired { expires, height }.into());
    }
    let limit = height.saturating_add(parameters.expiry_window);
    if expires > limit {
        return Err(Inadmissible::ExpiryTooFar { expires, limit }.into());
    }
    let account = body.account;
    let record: Versioned<Account> =
        state.latest(&account)?.ok_or(Inadmissible::UnknownAccount { account })?;
    let used = record.value.keys.used_for(&body.signer);
    let used = used.ok_or(Inadmissible::UnknownKey { account, key: body.signer })?;
    let (next, got) = (state.nonce(&account)?, body.nonce);
    match got.cmp(&next) {
        std::cmp::Ordering::Less => Err(Inadmissible::NonceUsed { account, next, got }.into()),
        std::cmp::Ordering::Greater => Err(Inadmissible::NonceAhead { account, next, got }.into()),
        std::cmp::Ordering::Equal => {
            passkeys::admit(state, parameters, transaction)?;
            Ok((record.value, used))
        }
    }
}

/// ACC-5, ORG-3, GOV-9: checks whether the account and the organisation may act at all.
fn check_standing(
    account: &Account,
    organisation: &Organisation,
    while_frozen: bool,
) -> Result<(), AuthorityRefusal> {
    if let Some(since) = account.closed {
        return Err(AuthorityRefusal::Closed { since });
    }
    // The rights of patients do not depend on the organisation that enrolled them.
    let patient = account.capacity == Capacity::Patient;
    if organisation.status != Status::Active && !patient {
        let (status, since) = (organisation.status.name().to_owned(), organisation.since);
        return Err(AuthorityRefusal::OrganisationInactive { status, since });
    }
    if while_frozen {
        return Ok(());
    }
    if let Some(since) = account.frozen {
        return Err(AuthorityRefusal::AccountFrozen { since });
    }
    match organisation.frozen {
        Some(since) if !patient => Err(AuthorityRefusal::OrganisationFrozen { since }),
        _ => Ok(()),
    }
}

fn refused_facts(action: &'static str, reason: &Refusal) -> Vec<Fact> {
    let mut facts = Vec::with_capacity(reason.facts.len() + 2);
    facts.push(fact("action", action));
    facts.push(fact("reason", reason.name.clone().into_owned()));
    facts.extend(reason.facts.iter().cloned());
    facts
}
