//! Threshold cryptography over ristretto255: key generation, an OPRF and homomorphic sums.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! Members make a key in a [`ceremony`] without a dealer: nobody ever has the whole key. Each
//! member multiplies a [`Batch`] of elements by its [`Share`] and proves that it did so. Whoever
//! has the [`Answer`]s of a quorum gets the elements multiplied by the key. With blinded elements
//! this is the oblivious function of RFC 9497 ([`oprf`]). With the halves of ElGamal pairs it
//! decrypts the [`Sum`] of several parties' [`Counters`].
//!
//! ```
//! use medveil_quorum::{Member, Tally, ceremony, oprf::Blinded};
//!
//! let members: Vec<Member> = (1..=7).map(|number| Member([number; 32])).collect();
//! let (key, shares) = ceremony::rehearse(&members, &[0; 32])?;
//! let output = |seed: u8, asked: &[Member]| {
//!     let blinded = Blinded::new(&[b"110101199003070011".to_vec()], &[seed; 32])?;
//!     let mut tally = Tally::new(&key, blinded.batch());
//!     for member in asked {
//!         tally.add(*member, &shares[member].answer(blinded.batch(), &[seed; 32]).encode())?;
//!     }
//!     Ok::<_, Box<dyn std::error::Error>>(blinded.finish(&tally)?)
//! };
//! // Other blinds and other members give the same output. Four members give none.
//! assert_eq!(output(1, &members[..5])?, output(2, &members[2..])?);
//! assert!(output(3, &members[..4]).is_err());
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```
//!
//! The crate has no I/O, no clock and no randomness of its own: seeds are arguments. The ledger
//! runs the public side of the ceremony, so its results must never change for the same messages.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | [`ceremony`], `key` | makes a key or shares it again; the public key and a member's share |
//! | `evaluation`, `panel` | batches and the members' answers; asks all holders at once |
//! | [`oprf`] | the oblivious function |
//! | `counters`, `sum` | encrypted counts with range proofs; their sum |
//! | `proof`, `knowledge` | proofs of a correct answer, and of knowing a secret |
//! | `group` | ristretto255 with SHA-512 |

pub mod ceremony;
mod counters;
mod evaluation;
mod group;
mod key;
mod knowledge;
pub mod oprf;
mod panel;
mod proof;
mod sum;

pub use counters::{Checked, Counters};
pub use evaluation::{Answer, Batch, BatchError, MAX_BATCH, Tally, TallyError};
pub use group::Element;
pub use key::{Key, Member, Share, threshold};
pub use panel::{Fault, Panel};
pub use sum::{FEWEST, Sum, SumError, Summand};
