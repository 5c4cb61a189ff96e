//! Alerts about challenges, which make a hospital show raw rows.
//!
//! Each challenge raises its own alert, so the rule counts no acts.

use medveil_ledger::ObjectRef;

use crate::{alert::Alert, rules::Rules, watch::Entry};

/// The name of the rule.
pub(crate) const RULE: &str = "raw-rows";

/// The alert that an event raises, unless the member has turned the rule off. It follows the
/// challenge and not the answer, since only that names the auditor under all ledger rules.
pub(crate) fn alert(rules: &Rules, entry: &Entry<'_>, time_ms: u64) -> Option<Alert> {
    let rule = (entry.event.kind == "audit.challenged").then(|| rules.get(RULE))??.name;
    Some(Alert::of_event(rule, ObjectRef::account(entry.event.actor?), entry.at, time_ms))
}
