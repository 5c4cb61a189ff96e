//! Released conversions of the consortium's errors, which Rust allows only in the crate of
//! [`Failure`]. Neither program enables them, since they need the ledger.

#[cfg(feature = "node-errors")]
use medveil_custodian::register::RegisterError;
use medveil_errors::message;

use crate::failure::Failure;

/// The failure for a consent register that lacks a batch.
pub fn incomplete_register(batch: u64) -> Failure {
    Failure::refusal(message!(
        "custodian.register_incomplete",
        "the consent register does not match batch {batch} on the ledger; nothing was \
         changed. First repeat the imports and records since the backup, in their order. \
         If some are lost, use `consent import --accept-loss`",
        "知情同意登记簿与账本上的第 {batch} 批不符，未作任何更改。\
         请先按原顺序重做备份之后的导入和代录；\
         如有记录无法找回，请用 `consent import --accept-loss`"
    ))
}

#[cfg(feature = "node-errors")]
impl From<RegisterError> for Failure {
    fn from(error: RegisterError) -> Self {
        match error {
            RegisterError::Invalid(message) => Self::invalid(message),
            RegisterError::Table(error) => error.into(),
            RegisterError::Incomplete { batch } => incomplete_register(batch),
            error => Self::unusable(error),
        }
    }
}

#[cfg(feature = "node-errors")]
impl From<medveil_client::AddressError> for Failure {
    fn from(error: medveil_client::AddressError) -> Self {
        Self::unusable(error)
    }
}
