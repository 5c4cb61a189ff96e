//! Secure aggregation: a combiner learns the sum of the parties' vectors, but no single vector.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! Each two parties agree on a key (Diffie-Hellman in ristretto255). From it and the [`Round`] both
//! draw the same stream of numbers (ChaCha20). One adds the stream to its list and the other takes
//! it away, modulo 2^128. Each list then looks random, and the masks cancel in the sum ([BIK+17],
//! section 4.0.1).
//!
//! ```
//! use medveil_masks::{Added, Key, Memory, Round, Sum};
//!
//! let keys = [1, 2, 3].map(|seed| Key::new(&[seed; 32]));
//! let parties: Vec<[u8; 32]> = keys.iter().map(Key::public).collect();
//! let round = Round::new(b"a study", 1, &parties)?;
//!
//! let mut messages = Vec::new();
//! for (key, numbers) in keys.iter().zip([[10, 1], [20, -2], [30, 4]]) {
//!     messages.push(key.mask(&round, &numbers, &mut Memory::default())?);
//! }
//! let messages: Vec<&[u8]> = messages.iter().map(Vec::as_slice).collect();
//! let Added::Sum(sum) = Sum::of(&round, 2, &messages) else { panic!("all were honest") };
//! assert_eq!(sum.numbers(), [60, 3]);
//! # Ok::<(), medveil_masks::MaskError>(())
//! ```
//!
//! # Guarantees
//! - **Parts stay hidden** from the combiner and any parties beside it, while two parties are
//!   honest. They learn the sum over the honest ones.
//! - **No mask is used twice.** A party's [`Memory`] refuses other numbers for a round that it has
//!   answered, and every earlier round.
//! - **A party that leaves costs a round.** The others answer a new round with a shorter list of
//!   parties. No secret is shared or rebuilt.
//! - **A party with wrong masks is named** by an [`Inquiry`], which opens no honest number.
//!
//! # Assumptions
//! - The parties' public keys and their list reach each party from a source that it trusts.
//! - Anyone with all messages of a round has the sum. Seal them to the combiner.
//! - The sum with a party, less the same sum without it, is that party's part. So a party that was
//!   dropped must not send a late message, and what it added in earlier rounds is less hidden.
//! - A party may add false numbers of a plausible size. Masks cannot show that.
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | `key`, `round` | a party's key for one job; the parties and purpose of a round |
//! | `party`, `sum` | a party's masked message; the combiner's sum |
//! | `inquiry`, `proof` | finds the party whose masks are wrong; the proof that it needs |
//! | [`fixed`] | amounts as whole numbers |
//! | `bag` | [`Bag`] adds up sets whose members nobody knows beforehand |
//!
//! [BIK+17]: https://eprint.iacr.org/2017/281

mod bag;
pub mod fixed;
mod inquiry;
mod key;
mod party;
mod proof;
mod round;
mod sum;

pub use bag::Bag;
pub use inquiry::{Finding, Inquiry};
pub use key::{Key, is_public_key};
pub use party::Memory;
pub use round::{LARGEST, MOST_PARTIES, MaskError, Round};
pub use sum::{Added, Sum};
