//! What the rules say about a contract, a request or a release at this moment.
//!
//! Pages, commands and the API show a [`View`], and work out no state of their own. Its stage comes
//! from the checks that every decision makes. Each step is tried by executing its action, so what
//! is offered succeeds unless the ledger changes first.

mod stage;
mod step;

pub use stage::Stage;
pub use step::{Consequences, Offer, Step, Visitor};

use crate::call::Halt;
use crate::execute::BlockContext;
use crate::id::ObjectRef;
use crate::refusal::Refusal;
use crate::state::key::Key;
use crate::state::{Snapshot, State};

/// The state of an object, and what a visitor can do about it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct View {
    /// Its stage.
    pub stage: Stage,
    /// The rule that keeps it from being used, where the contract is the cause.
    pub obstacle: Option<Refusal>,
    /// Every step for its kind, each possible or refused. Empty without a visitor.
    pub offers: Vec<Offer>,
}

/// The view of an object, or `None` if it does not exist or is of another kind.
///
/// # Errors
/// These keys must be loaded first; then call again.
pub fn view(
    block: &BlockContext,
    snapshot: &dyn Snapshot,
    object: ObjectRef,
    visitor: Option<Visitor>,
) -> Result<Option<View>, Vec<Key>> {
    let state = State::new(*block, snapshot);
    let halted = |halt| match halt {
        Halt::Missing(missing) => Err(state.wanted_with(missing)),
        // Only the lookup of an unknown object refuses.
        Halt::Refused(_) => Ok(None),
    };
    let (stage, obstacle) = match stage::of(&state, object) {
        Ok(Some(found)) => found,
        Ok(None) => return Ok(None),
        Err(halt) => return halted(halt),
    };
    let offers = match visitor {
        Some(visitor) => step::offers(&state, snapshot, object, visitor)?,
        None => Vec::new(),
    };
    Ok(Some(View { stage, obstacle, offers }))
}
