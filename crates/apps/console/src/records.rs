//! Records of the ledger for which the API has no resource of its own.

use medveil_ledger::{
    Canonical as _,
    state::{Record, Versioned},
};
use medveil_protocol::StateValue;

use crate::{
    signing::unreadable,
    visit::{Fault, Visit},
};

/// The latest version of a record; `None` if there is none, or if the visitor may not read it.
pub(crate) async fn latest<R: Record>(visit: &Visit, id: &R::Id) -> Result<Option<R>, Fault> {
    let found =
        visit.allowed::<StateValue>(format!("state/{}", hex::encode(R::head_key(id)))).await?;
    let Some(bytes) = found.as_ref().and_then(|found| found.value.as_deref()) else {
        return Ok(None);
    };
    let record = hex::decode(bytes).ok().and_then(|bytes| Versioned::<R>::decode(&bytes).ok());
    record.map(|record| Some(record.value)).ok_or_else(|| unreadable(visit))
}
