//! Verifies evidence files against a genesis, and describes what they prove.
//!
//! **For users** who verify evidence in their own programs.
//!
//! [`medveil_chain`] checks that the statements of a file hold on a chain: keys of the state with
//! or without a value, and entries of a block. [`medveil_ledger`] knows the meaning of keys and
//! bytes. This crate joins the two: [`read`] returns a [`Reading`] with [`Statement`]s and their
//! decoded values. Two examples are *version 2 of the dataset was in force from height 120 until
//! 340* and *the audit log has these three entries and no other*. Values that the rules of the
//! ledger cannot have written are refused. The crate does no I/O.
//!
//! ```text
//!  file --> Evidence::decode --> verify: links, certificate, proofs --> claims
//!           \_________ medveil-chain, which needs only the genesis _________/
//!
//!  claims --> keys and values of the ledger --> Reading --> answer(Question)
//!             \___________________ medveil-ledger ______________________/
//! ```
//!
//! A file proves its statements, which may be less than somebody asked for.
//! [`Reading::answer`] reports whether a [`Question`] is answered, and how. This crate's
//! `README.md` lists the statements that answer each question.
//!
//! # Example
//! ```no_run
//! use medveil_evidence::{Question, Subject, read};
//!
//! let genesis = medveil_ledger::Genesis::from_toml(&std::fs::read_to_string("genesis.toml")?)?;
//! let reading = read(&std::fs::read("dataset.evidence")?, &genesis)?;
//! for statement in &reading.statements {
//!     println!("{}", statement.words().en);
//! }
//! let dataset = Subject::Dataset(
//!     "5b1d5a3d0c4f1a4e8c1f5a2b9d7e6f3c5b1d5a3d0c4f1a4e8c1f5a2b9d7e6f3c".parse()?,
//! );
//! let then = reading.answer(&Question::At(dataset, 120));
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `subject` | keys of the state as the objects that they belong to |
//! | `reading` | the statements of a file |
//! | `question` | questions, and the keys that answer them |
//! | `words` | statements as sentences in both languages |
//! | `error` | file errors |

mod error;
mod question;
mod reading;
mod subject;
mod words;

pub use error::ReadError;
pub use question::{Answer, Question};
pub use reading::{At, History, Period, Reading, Statement, Until};
pub use subject::{Form, Subject, SubjectError, Value};
pub use words::Words;

use medveil_chain::{Claim, Evidence, StateProof, ValidatorSet};
use medveil_ledger::{Genesis, state::validators::Validator};
use reading::Fact;

/// The first bytes of every evidence file. Receipts and other files begin differently.
pub const MAGIC: &[u8] = b"MEDVEIL";

/// Reads and checks a file. Only the genesis is trusted.
///
/// # Errors
/// [`ReadError`] names the first fault.
pub fn read(file: &[u8], genesis: &Genesis) -> Result<Reading, ReadError> {
    let evidence = Evidence::decode(file).map_err(|error| ReadError::Damaged(error.to_string()))?;
    let links = evidence.links.len();
    let verified = evidence.verify(&chain_genesis(genesis).map_err(ReadError::Genesis)?)?;
    let facts: Vec<Fact<'_>> = verified.claims().iter().map(fact).collect();
    let header = verified.header();
    let at = At {
        height: header.height,
        time_ms: header.time,
        epoch: header.epoch,
        block: medveil_ledger::Digest(header.digest().0),
        validator_changes: links,
    };
    Reading::of(genesis, at, &facts)
}

/// The genesis that headers and evidence name. It commits to all of the ledger's genesis.
///
/// # Errors
/// Fails if the ledger's genesis was put together by hand and no chain can begin with it.
pub fn chain_genesis(genesis: &Genesis) -> Result<medveil_chain::Genesis, String> {
    let validators = validator_set(&genesis.validators().validators)?;
    let writes: Vec<_> = genesis.writes().into_iter().collect();
    let application = medveil_chain::Genesis::commit_application_with(validators.suite(), &writes);
    medveil_chain::Genesis::new(
        genesis.chain.to_string(),
        genesis.time_ms,
        genesis.epoch_length,
        validators,
        application,
    )
    .map_err(|error| error.to_string())
}

/// The ledger's validators as headers commit to them.
///
/// # Errors
/// Fails for seats that the ledger's rules refuse.
pub fn validator_set(validators: &[Validator]) -> Result<ValidatorSet, String> {
    let public_key = |Validator { key, .. }: &Validator| {
        medveil_chain::public_key(&key.0).map_err(|error| format!("validator key `{key}`: {error}"))
    };
    let keys = validators.iter().map(public_key).collect::<Result<Vec<_>, _>>()?;
    let sm2_keys: Vec<_> =
        validators.iter().filter_map(|validator| validator.address.sm2_key().copied()).collect();
    if sm2_keys.is_empty() {
        ValidatorSet::new(keys).map_err(|error| error.to_string())
    } else if sm2_keys.len() == keys.len() {
        ValidatorSet::national(keys.into_iter().zip(sm2_keys)).map_err(|error| error.to_string())
    } else {
        Err("only some validators are of the national suite".into())
    }
}

/// The statement of a claim, without its proof.
fn fact(claim: &Claim) -> Fact<'_> {
    match claim {
        Claim::State { key, proof: StateProof::Present { value, .. } } => {
            Fact::State { key, value: Some(value) }
        }
        Claim::State { key, proof: StateProof::Absent { .. } } => Fact::State { key, value: None },
        Claim::Entry { kind, index, entry, .. } => {
            Fact::Entry { kind: *kind, index: *index, entry }
        }
    }
}

#[cfg(test)]
mod tests;
