//! Connects the ledger's rules to the engine. The engine passes bytes and a state, and
//! [`medveil_ledger`] decides.

use std::{
    collections::BTreeSet,
    sync::{Mutex, PoisonError},
    time::Duration,
};

use medveil_chain::{Bytes, PublicKey};
use medveil_engine::{
    AWAKE_INTERVAL, BlockContext, Executed, Key, Missing, Mode, Pacing, Peer, Refusal,
    StateMachine, StateSnapshot, Stop, TransactionInfo,
};
use medveil_ledger::{
    self as ledger, Action, AdmissionError, ChainId, ExecuteError, Genesis, Named, Snapshot,
    Transaction, Verified,
    measure::Measure,
    state::{
        key::Domain,
        parameters::{Parameters, parameters},
        validators::{SeatClaim, Validator, ValidatorKey, peers, seats_are_changing},
    },
};

/// The rules of one chain.
#[derive(Debug)]
pub struct Rules {
    genesis: Genesis,
    chain: ChainId,
    /// Keys of the members that earlier blocks needed. They are loaded with every block, since a
    /// transaction does not name the organisation of its account. This hint does not change any
    /// result.
    members: Mutex<BTreeSet<Key>>,
    own_pacing: OwnPacing,
}

/// The pace of this member's blocks, if it differs from the ledger's parameters.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct OwnPacing {
    /// The time between two blocks while no transactions wait.
    pub idle: Option<Duration>,
    /// The least time between two blocks while transactions wait.
    pub busy: Option<Duration>,
}

impl OwnPacing {
    /// The pace, with these parameters as defaults.
    pub fn over(&self, parameters: &Parameters) -> Pacing {
        Pacing {
            idle: self.idle.unwrap_or(Duration::from_millis(parameters.idle_interval_ms)),
            busy: self.busy.unwrap_or(Duration::from_millis(parameters.min_interval_ms)),
        }
    }
}

/// The maximum number of members whose records are loaded with every block.
const MAX_MEMBERS: usize = 128;

impl Rules {
    /// The rules of the chain that begins with `genesis`.
    pub fn new(genesis: Genesis) -> Self {
        Self {
            chain: genesis.chain_id(),
            genesis,
            members: Mutex::default(),
            own_pacing: OwnPacing::default(),
        }
    }

    /// The same rules, for a node with its own pace of blocks.
    pub fn with_pacing(self, own_pacing: OwnPacing) -> Self {
        Self { own_pacing, ..self }
    }

    pub fn genesis(&self) -> &Genesis {
        &self.genesis
    }

    /// The chain's id: the digest of the genesis.
    pub fn chain(&self) -> ChainId {
        self.chain
    }

    /// The genesis that headers, votes and evidence name. It commits to all of the ledger's
    /// genesis.
    ///
    /// # Errors
    /// Fails if the ledger's genesis was put together by hand and no chain can begin with it.
    pub fn chain_genesis(&self) -> Result<medveil_chain::Genesis, String> {
        medveil_evidence::chain_genesis(&self.genesis)
    }

    fn stop(&self, error: ExecuteError) -> Stop {
        if let ExecuteError::Missing(keys) = &error {
            let of_members = keys
                .iter()
                .map(|key| key.as_ref())
                .filter(|key| key[0] == Domain::Organisation as u8);
            let mut members = self.members.lock().unwrap_or_else(PoisonError::into_inner);
            let room = MAX_MEMBERS.saturating_sub(members.len());
            members.extend(of_members.map(<[u8]>::to_vec).take(room));
        }
        stop(error)
    }

    fn block(&self, block: &BlockContext) -> ledger::BlockContext {
        ledger::BlockContext {
            chain: self.chain,
            height: block.height,
            epoch: block.epoch,
            time_ms: block.time,
            epoch_end: block.epoch_end,
        }
    }
}

impl StateMachine for Rules {
    fn genesis_writes(&self) -> Vec<(Key, Vec<u8>)> {
        self.genesis
            .writes()
            .into_iter()
            .map(|(key, value)| (key.as_ref().to_vec(), value))
            .collect()
    }

    fn verify(&self, transactions: &[Bytes]) -> Vec<Result<TransactionInfo, Refusal>> {
        let decoded: Vec<_> = transactions.iter().map(|bytes| Transaction::decode(bytes)).collect();
        let readable: Vec<Transaction> = decoded.iter().flatten().cloned().collect();
        let mut signatures =
            ledger::verify_signatures(&self.genesis.relying_party, &readable).into_iter();
        decoded
            .into_iter()
            .map(|transaction| {
                let transaction = transaction.map_err(|fault| refusal(&fault))?;
                let signature = signatures.next().expect("one answer for each transaction");
                signature.map_err(|fault| refusal(&fault))?;
                let body = transaction.body();
                if body.chain != self.chain {
                    let (expected, got) = (self.chain, body.chain);
                    return Err(refusal(&ledger::Inadmissible::WrongChain { expected, got }));
                }
                // Older programs cannot decode a national seat. So on their chains it must not
                // enter a block, not even to be refused there.
                if let Some(claim) = seat_claim(&body.action)
                    && claim.seat().is_national() != self.genesis.is_national()
                {
                    let message = "the seat has another cryptographic suite than this chain".into();
                    return Err(Refusal { code: "validator.no_possession".into(), message });
                }
                Ok(TransactionInfo {
                    id: transaction.digest().0.into(),
                    account: body.account.0.to_vec(),
                    nonce: body.nonce,
                    expires: body.expires,
                })
            })
            .collect()
    }

    fn check(
        &self,
        transaction: &Bytes,
        at: &BlockContext,
        state: &dyn StateSnapshot,
    ) -> Result<(), Stop> {
        let transaction =
            Transaction::decode(transaction).map_err(|fault| Stop::Refused(refusal(&fault)))?;
        match ledger::admissible(self.chain, at.height, &transaction, &Loaded(state)) {
            Ok(()) => Ok(()),
            // The transaction waits for those with earlier nonces.
            Err(AdmissionError::Inadmissible(ledger::Inadmissible::NonceAhead { .. })) => Ok(()),
            Err(AdmissionError::Inadmissible(fault)) => Err(Stop::Refused(refusal(&fault))),
            Err(AdmissionError::Missing(missing)) => {
                Err(Stop::Missing(vec![missing.0.as_ref().to_vec()]))
            }
        }
    }

    fn reads(&self, _: &BlockContext, transactions: &[Bytes]) -> Vec<Key> {
        let decoded = transactions.iter().filter_map(|bytes| Transaction::decode(bytes).ok());
        let of_transactions = decoded.flat_map(|transaction| ledger::reads(transaction.body()));
        let mut keys: Vec<_> = ledger::block_reads().into_iter().chain(of_transactions).collect();
        keys.sort_unstable();
        keys.dedup();
        let mut keys: Vec<Key> = keys.into_iter().map(|key| key.as_ref().to_vec()).collect();
        if !transactions.is_empty() {
            let members = self.members.lock().unwrap_or_else(PoisonError::into_inner);
            keys.extend(members.iter().cloned());
        }
        keys
    }

    fn execute(
        &self,
        block: &BlockContext,
        transactions: &[Bytes],
        state: &dyn StateSnapshot,
        mode: Mode,
    ) -> Result<Executed, Stop> {
        // The engine executes only transactions that `verify` accepted.
        let verified =
            |bytes: &Bytes| Transaction::decode(bytes).map(Transaction::assume_signature_verified);
        let transactions: Result<Vec<Verified>, _> = transactions.iter().map(verified).collect();
        let transactions = transactions.map_err(|fault| Stop::Refused(refusal(&fault)))?;
        let (block, state) = (self.block(block), Loaded(state));
        let (included, outcome) = match mode {
            Mode::Propose => ledger::propose_block(&block, &transactions, &state),
            Mode::Validate => ledger::execute_block(&block, &transactions, &state)
                .map(|outcome| ((0..transactions.len()).collect(), outcome)),
        }
        .map_err(|error| self.stop(error))?;
        Ok(Executed {
            included,
            receipts: outcome.receipts.iter().map(ledger::Canonical::encode).collect(),
            events: outcome.event_leaves,
            writes: outcome
                .writes
                .into_iter()
                .map(|(key, value)| (key.as_ref().to_vec(), value))
                .collect(),
            next_validators: outcome
                .next_validators
                .map(|set| medveil_evidence::validator_set(&set.validators))
                .transpose()
                .expect("the rules let no roster pass that is no set of validators"),
        })
    }

    fn pacing(&self, state: &dyn StateSnapshot) -> Result<Option<Pacing>, Stop> {
        let parameters = parameters(&Loaded(state))
            .map_err(|missing| Stop::Missing(vec![missing.0.as_ref().to_vec()]))?;
        let mut pacing = self.own_pacing.over(&parameters);
        let is_changing = seats_are_changing(&Loaded(state))
            .map_err(|missing| Stop::Missing(vec![missing.0.as_ref().to_vec()]))?;
        // A resting chain would take most of a day to end the epoch.
        if is_changing {
            pacing.idle = pacing.idle.min(AWAKE_INTERVAL);
        }
        Ok(Some(pacing))
    }

    fn peers(&self, state: &dyn StateSnapshot) -> Result<Vec<Peer>, Stop> {
        let members = peers(&Loaded(state))
            .map_err(|missing| Stop::Missing(vec![missing.0.as_ref().to_vec()]))?;
        let peer = |validator: Validator| {
            let address = validator.address.to_string();
            Some(Peer { key: key(&validator.key).ok()?, address })
        };
        Ok(members.into_iter().filter_map(peer).collect())
    }
}

/// The engine's type of a validator's key.
///
/// # Errors
/// Fails if the bytes are not a point of the curve, which the rules refuse.
pub fn key(key: &ValidatorKey) -> Result<PublicKey, String> {
    medveil_chain::public_key(&key.0).map_err(|error| format!("validator key `{key}`: {error}"))
}

/// The seat that an action asks for.
fn seat_claim(action: &Action) -> Option<&SeatClaim> {
    match action {
        Action::ValidatorRotate(rotation) => Some(&rotation.seat),
        Action::GovernancePropose(proposal) => match &proposal.measure {
            Measure::AdmitOrganisation(admission) => admission.seat.as_ref(),
            Measure::ReinstateOrganisation(reinstatement) => reinstatement.seat.as_ref(),
            Measure::SeatValidator(seating) => Some(&seating.seat),
            _ => None,
        },
        _ => None,
    }
}

/// A refusal of the ledger in the engine's type.
fn refusal(reason: &impl Named) -> Refusal {
    Refusal { code: reason.name().into(), message: reason.to_string() }
}

fn stop(error: ExecuteError) -> Stop {
    match error {
        ExecuteError::Missing(keys) => {
            Stop::Missing(keys.into_iter().map(|key| key.as_ref().to_vec()).collect())
        }
        ExecuteError::Inadmissible { fault, .. } => Stop::Refused(refusal(&fault)),
        ExecuteError::TooLarge { .. } | ExecuteError::Context { .. } => {
            let code = match error {
                ExecuteError::TooLarge { .. } => "block.too_large",
                _ => "block.context",
            };
            Stop::Refused(Refusal { code: code.into(), message: error.to_string() })
        }
    }
}

/// Gives the ledger access to the state that the engine loaded.
struct Loaded<'a>(&'a dyn StateSnapshot);

impl Snapshot for Loaded<'_> {
    fn get(&self, key: &[u8]) -> Result<Option<&[u8]>, ledger::state::Missing> {
        self.0.get(key).map_err(|Missing(key)| {
            ledger::state::Missing(
                ledger::Key::from_slice(&key).expect("the key came from the ledger"),
            )
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_national_seat_never_enters_a_block_of_an_international_chain() {
        let genesis = include_str!("../../../chain/ledger/vectors/genesis.toml");
        let rules = Rules::new(Genesis::from_toml(genesis).unwrap());
        let (chain, key) = (rules.chain(), ledger::SigningKey::ed25519([1; 32]));
        let verdict = |address| {
            let seat = SeatClaim { key: ValidatorKey([1; 32]), address, possession: [0; 64] };
            let (signer, action) = (key.public(), ledger::action::ValidatorRotate { seat }.into());
            let account = ledger::AccountId::derive(chain, &signer);
            let body = ledger::Body { chain, account, signer, nonce: 0, expires: 9, action };
            rules.verify(&[body.sign(&key).encode().into()]).remove(0)
        };
        let address: ledger::state::validators::Address = "node:1".parse().unwrap();
        assert!(verdict(address.clone()).is_ok());
        let refusal = verdict(address.with_sm2_key([2; 33])).unwrap_err();
        assert_eq!(refusal.code, "validator.no_possession");
    }

    #[test]
    fn blocks_are_made_when_the_ledger_says_unless_the_member_says_otherwise() {
        let voted =
            Parameters { idle_interval_ms: 5000, min_interval_ms: 100, ..Parameters::default() };
        let (idle, busy) = (Duration::from_millis(5000), Duration::from_millis(100));
        assert_eq!(OwnPacing::default().over(&voted), Pacing { idle, busy });
        let own = Duration::from_millis(700);
        let own_idle = OwnPacing { idle: Some(own), busy: None };
        assert_eq!(own_idle.over(&voted), Pacing { idle: own, busy });
        let own_busy = OwnPacing { idle: None, busy: Some(own) };
        assert_eq!(own_busy.over(&voted), Pacing { idle, busy: own });
    }
}
