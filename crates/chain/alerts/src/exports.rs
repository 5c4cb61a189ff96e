//! Alerts about versions of datasets with unusually many changes.
//!
//! Each such version raises its own alert, so the rule counts no acts.

use medveil_ledger::action::dataset_update::Changes;
use medveil_ledger::extension::Extension;
use medveil_ledger::{Action, DatasetId, ObjectRef};

use crate::{alert::Alert, rules::Rules, watch::Entry};

/// The name of the rule.
pub(crate) const RULE: &str = "unusual-export";

/// The alert that an event raises, unless the member has turned the rule off.
pub(crate) fn alert(rules: &Rules, entry: &Entry<'_>, time_ms: u64) -> Option<Alert> {
    let is_unusual = match (entry.event.kind.as_ref(), entry.action?) {
        ("dataset.updated", action) => matches!(
            action.extension(),
            Some(Extension::DatasetUpdate(update))
                if update.changes.is_unusual(update.fingerprint.count)
        ),
        ("audit.notarised", Action::AuditNotarise(note)) => {
            *note == Changes::unusual_note(DatasetId(note.object.id))
        }
        _ => false,
    };
    let rule = is_unusual.then(|| rules.get(RULE))??.name;
    // It is about the member that has signed, so none can accuse another one.
    let about = ObjectRef::organisation(entry.event.organisation?);
    Some(Alert::of_event(rule, about, entry.at, time_ms))
}
