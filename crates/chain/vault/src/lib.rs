//! Encrypted distributed storage (custody): erasure-coded shards and threshold keys, so that no
//! single member can read an object.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! An object is sealed under its own key and cut into one shard for each member, and any `k` shards
//! restore it. The key is wrapped so that only a quorum of the members can open it. Whoever has
//! fewer shards and fewer key shares than that can read nothing, even with these members' disks and
//! secrets.
//!
//! ```text
//!  put     text --> envelope --> sealed chunks --> shards --> one to each member
//!                                              \-> manifest, whose digest is on the ledger
//!          data key --> committee: WrappedKey, on the ledger
//!
//!  get     request on the ledger --> each member: partial, sealed to the requester
//!                                --> recover --> data key
//!          any k shards, each piece checked, wrong members named
//!                                --> sealed chunks --> envelope --> text
//!
//!  upkeep  scrub shards · repair lost ones · move those of members that leave
//!          · report how many more lost shards an object tolerates
//!  end     shred shards, take the identity off the release list, attest it
//! ```
//!
//! # Modules
//! | module | subject |
//! |---|---|
//! | [`envelope`] | encryption of an object in chunks that cannot change places |
//! | [`shards`] | erasure coding, which detects every wrong shard |
//! | [`manifest`] | the public facts about an object |
//! | [`object`] | encryption and coding in one pass |
//! | [`committee`] | the key that only a quorum can use: ceremonies, partials, misconduct |
//! | `store` | a member's shards, in a folder or a bucket (feature `store`, on by default) |
//! | [`upkeep`] | placement, scrubbing and repair of shards |
//! | [`keys`] | a member's secrets, in files and tokens |
//! | `data_key` | the key of one version of one object |
//! | `digest`, `encoding` | identifiers and hashes of 32 bytes; the canonical encoding |
//!
//! Time, randomness and the ledger's decisions are arguments. The modules that a ledger needs
//! (`committee`, `manifest`) do no I/O, and the crate without default features contains only what
//! they need. This crate's `README.md` describes custody as a whole, and what cannot be undone.
//!
//! # Example
//! ```
//! use medveil_vault::envelope::{Envelope, Subject, Suite};
//! use medveil_vault::shards::{MemoryShards, Scheme};
//! use medveil_vault::{DataKey, ObjectId, object};
//! # use rand_core::SeedableRng;
//! # let mut rng = chacha20::ChaCha20Rng::from_seed([7; 32]);
//!
//! let key = DataKey::generate(&mut rng);
//! let subject = Subject { object: ObjectId([1; 32]), version: 1 };
//! let envelope = Envelope::new(Suite::Aes256Gcm, subject, &key, &mut rng);
//!
//! // Seven shards, of which any five suffice.
//! let mut shards = MemoryShards::default();
//! let text = b"patient,glucose\n7,5.4\n";
//! let manifest = object::seal(&mut &text[..], &mut shards, &envelope, Scheme::default(), &key)?;
//!
//! // One member is gone, another lies.
//! shards.lose(0);
//! shards.files.get_mut(&(1, 0)).unwrap()[3] ^= 1;
//! let mut read = Vec::new();
//! let faults = object::open(&manifest, shards, &key, &mut read)?;
//! assert_eq!(read, text);
//! assert_eq!(faults.iter().map(|fault| fault.shard).collect::<Vec<_>>(), [0, 1]);
//! # Ok::<(), Box<dyn std::error::Error>>(())
//! ```

pub mod committee;
mod data_key;
mod digest;
mod encoding;
pub mod envelope;
pub mod keys;
pub mod manifest;
pub mod object;
pub mod shards;
#[cfg(feature = "store")]
pub mod store;
pub mod upkeep;

pub use data_key::DataKey;
pub use digest::{Digest, Member, NotHex, ObjectId};
pub use encoding::{Canonical, DecodeError};
