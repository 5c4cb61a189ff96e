//! The key that signs for an account.

pub use medveil_protocol::{AccountKey, TokenPlace};
