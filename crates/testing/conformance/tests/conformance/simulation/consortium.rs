//! The simulated consortium: organisations with real keys, under the real rules.

use std::sync::Arc;

use medveil_chain::{Bytes, CryptoSuite, PublicKey};
use medveil_engine::NodeKey;
use medveil_ledger::{
    AccountId, Action, Body, ChainId, Digest, Genesis, ObjectRef, OrganisationId, Signature,
    SigningKey, Transaction,
    action::{AuditNotarise, ValidatorRotate},
    signature::possession_digest,
    state::{
        trail::{Reason, Step},
        validators::{Address, SeatClaim, ValidatorKey},
    },
};
use medveil_node::Rules;

/// The time at which the chain begins, a second before the simulation.
pub const GENESIS_MS: u64 = 1_767_225_600_000;

/// An organisation with its first account and the account of its staff.
pub struct Organisation {
    pub id: OrganisationId,
    pub account: AccountId,
    pub staff: AccountId,
    key: SigningKey,
}

/// The consortium. Members `0..size` have seats, and member `size + i` is the reserve machine `i`.
pub struct Consortium {
    pub rules: Arc<Rules>,
    pub chain_genesis: medveil_chain::Genesis,
    pub organisations: Vec<Organisation>,
    pub chain: ChainId,
}

/// The organisation that is a regulator. All others are hospitals.
pub const REGULATOR: usize = 3;

/// The number of reserve machines.
pub const RESERVE: usize = 2;

impl Consortium {
    pub fn new(scenario: &super::Scenario, rules: u64) -> Self {
        use std::fmt::Write as _;
        let super::Scenario { suite, size, epoch_length, idle, .. } = *scenario;
        let mut text = format!(
            "chain = \"simulation\"\ntime-ms = {GENESIS_MS}\nepoch-length = {epoch_length}\n\
             [parameters]\nrules = {rules}\nidle-interval-ms = {idle}\n\
             [relying-party]\nid = \"wallet.example.cn\"\n\
             origins = [\"https://wallet.example.cn\"]\n"
        );
        for member in 0..size {
            let (seat, key) = (node_key(member).public(), account_key(member).public());
            let (staff, custodian) = (staff_key(member).public(), custodian_key(member).public());
            let role = if member == REGULATOR { "regulator" } else { "hospital" };
            let address = seat_address(suite, 0, member);
            write!(
                text,
                "[[member]]\norganisation = \"hospital-{member}\"\nname = \"成员 {member}\"\n\
                 role = \"{role}\"\nseat = {{ key = \"{seat}\", address = \"{address}\" }}\n\
                 accounts = {{ \"{key}\" = \"administrator\", \"{staff}\" = \"administrator\", \
                 \"{custodian}\" = \"administrator\" }}\n",
            )
            .unwrap();
        }
        let genesis = Genesis::from_toml(&text).unwrap();
        let chain = genesis.chain_id();
        let organisations = (0..size)
            .map(|member| {
                let key = account_key(member);
                Organisation {
                    id: format!("hospital-{member}").parse().unwrap(),
                    account: AccountId::derive(chain, &key.public()),
                    staff: AccountId::derive(chain, &staff_key(member).public()),
                    key,
                }
            })
            .collect();
        let rules = Arc::new(Rules::new(genesis));
        let chain_genesis = rules.chain_genesis().unwrap();
        Self { rules, chain_genesis, organisations, chain }
    }

    /// The keys of all machines.
    pub fn machines(&self) -> Vec<PublicKey> {
        (0..self.organisations.len() + RESERVE).map(|member| node_key(member).public()).collect()
    }

    /// A transaction of an organisation.
    pub fn transaction(
        &self,
        organisation: usize,
        nonce: u64,
        expires: u64,
        action: Action,
    ) -> Bytes {
        let Organisation { account, key, .. } = &self.organisations[organisation];
        self.signed(*account, key, nonce, expires, action).encode().into()
    }

    /// A transaction of any account.
    pub fn signed(
        &self,
        account: AccountId,
        key: &SigningKey,
        nonce: u64,
        expires: u64,
        action: Action,
    ) -> Transaction {
        Body { chain: self.chain, account, signer: key.public(), nonce, expires, action }.sign(key)
    }

    /// A note in an audit trail.
    pub fn note(&self, object: u8, details: u64) -> Action {
        let mut digest = [0; 32];
        digest[..8].copy_from_slice(&details.to_be_bytes());
        AuditNotarise {
            object: ObjectRef::external(Digest([object; 32])),
            step: Step::Capture,
            reason: Reason::Treatment,
            details: Digest(digest),
        }
        .into()
    }

    /// Moves an organisation's seat to another machine.
    pub fn rotate(&self, organisation: usize, machine: usize) -> Action {
        let signer = SigningKey::ed25519(node_seed(machine));
        let key = ValidatorKey(node_key(machine).public().as_ref().try_into().unwrap());
        let digest = possession_digest(self.chain, self.organisations[organisation].id, &key.0);
        let suite = self.chain_genesis.suite();
        let possession = match (suite, signer.sign_digest(digest)) {
            (CryptoSuite::International, Signature::Ed25519(possession)) => possession,
            _ => node_key(machine).sm2().sign(&digest.0),
        };
        let address = seat_address(suite, 1, machine);
        ValidatorRotate { seat: SeatClaim { key, address, possession } }.into()
    }
}

fn seat_address(suite: CryptoSuite, subnet: u8, machine: usize) -> Address {
    let address: Address = format!("10.0.{subnet}.{}:7001", machine + 1).parse().unwrap();
    match suite {
        CryptoSuite::International => address,
        _ => address.with_sm2_key(node_key(machine).sm2().verifying_key().to_compressed()),
    }
}

fn node_seed(machine: usize) -> [u8; 32] {
    seed(1, machine)
}

/// The key of a machine.
pub fn node_key(machine: usize) -> NodeKey {
    NodeKey::from_seed(node_seed(machine))
}

/// The key of an organisation's staff.
pub fn staff_key(organisation: usize) -> SigningKey {
    SigningKey::ed25519(seed(151, organisation))
}

/// The key of an organisation's custodian.
pub fn custodian_key(organisation: usize) -> SigningKey {
    SigningKey::ed25519(seed(201, organisation))
}

fn account_key(organisation: usize) -> SigningKey {
    SigningKey::ed25519(seed(101, organisation))
}

fn seed(of: u8, number: usize) -> [u8; 32] {
    let mut seed = [of.wrapping_add(number as u8); 32];
    // From 50 on, one byte could repeat the seed of another kind, so the number has its own byte.
    if number >= 50 {
        (seed[0], seed[1]) = (of, number as u8);
    }
    seed
}
