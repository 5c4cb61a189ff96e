//! Fits a plan's actions to the way in which a column writes its values.
//!
//! | module | job |
//! |---|---|
//! | `keys` | pseudonym spaces, integer pseudonyms, lost zeros |
//! | `dates` | chooses the transform for a column of dates |
//! | `shift`, `calendar`, `coarsen`, `date_forms` | those transforms; dates in other forms |
//! | `births` | the births of the oldest |
//! | `ages` | age groups |
//! | `adapters` | dates, numbers and identifiers in the spelling of their column |

pub(crate) mod adapters;
pub(crate) mod ages;
pub(crate) mod births;
pub(crate) mod calendar;
mod coarsen;
mod date_forms;
pub(crate) mod dates;
pub(crate) mod keys;
mod shift;

use medveil_deid_core::action::{Action, ParameterError, REDACT, Site, Transform};
use serde_json::json;

use crate::fate::Fate;

/// Empties every cell, or writes `filler` into it.
pub(crate) fn redacted(filler: Option<&str>, site: &Site<'_>) -> Result<Fate, ParameterError> {
    let parameters = filler.map_or_else(|| json!({}), |filler| json!({ "with": filler }));
    Fate::new(&*(REDACT.parse)(parameters)?, site)
}

/// An action with the default of one setting.
fn without(setting: &str, action: &dyn Action) -> Result<Box<dyn Action>, ParameterError> {
    let mut parameters = action.parameters();
    parameters.as_object_mut().and_then(|all| all.remove(setting));
    (action.method().parse)(parameters)
}

pub(crate) fn wrapped<T: Transform + 'static>(
    action: &dyn Action,
    site: &Site<'_>,
    wrap: impl FnOnce(Box<dyn Transform>) -> T,
) -> Result<Fate, ParameterError> {
    let (method, transform) = (action.method(), Box::new(wrap(action.prepare(site)?)));
    Ok(Fate::Apply { action: method.name, output: method.output, transform })
}
