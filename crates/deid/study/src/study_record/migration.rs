//! Reads the records of formats 1 to 3.
//!
//! They name the version of the rules under which each plan ran. Format 4 states what that version
//! implied instead. The file itself changes only with the next delivery, in the same atomic step.

use medveil_deid_core::delivery::Exports;
use medveil_deid_core::identity::Precedent;
use serde_json::Value;

use super::record::StoredRecord;

/// Completes a record from `choices`, its stored form. `None` if that is damaged.
pub(super) fn complete(record: &mut StoredRecord, choices: &Value) -> Option<()> {
    let stored = choices["plans"].as_array()?.iter();
    let versions = stored.map(|plan| u32::try_from(plan["rules"].as_u64()?).ok());
    let versions: Vec<u32> = versions.collect::<Option<_>>()?;

    // Rules 5 listed every patient for deletion whom an export lacked.
    if versions.contains(&5) {
        record.history.exports.get_or_insert(Exports::Complete);
    }

    // A study that has moved to newer rules goes on as its releases under those.
    let Some(newest) = versions.iter().copied().max() else { return Some(()) };
    let plans = || record.plans.iter().zip(&versions).filter(|(_, rules)| **rules == newest);
    let has_linked_pseudonyms = plans()
        .flat_map(|(plan, _)| plan.pseudonyms.values())
        .any(|action| action["pseudonymize"]["linkage"] == "consortium");
    let links_numbers = plans().find_map(|(plan, _)| plan.links_numbers);
    let implied = Precedent::implied_by_rules(newest);
    record.precedent = Precedent {
        unlinked: links_numbers == Some(false) && !has_linked_pseudonyms,
        plain_keys: implied.plain_keys && plans().any(|(plan, _)| plan.has_tables),
        local_shifts: implied.local_shifts && has_linked_pseudonyms,
        ..implied
    };
    Some(())
}

#[cfg(test)]
mod tests {
    use serde::Deserialize;
    use serde_json::json;

    use super::*;

    fn plan(rules: u32, links_numbers: Option<bool>) -> Value {
        json!({
            "name": "own", "version": 1, "rules": rules, "suite": "international",
            "links_numbers": links_numbers, "has_tables": true, "pseudonyms": {}, "shifts": {},
        })
    }

    fn migrated(plans: &[Value]) -> StoredRecord {
        let mut choices = json!(StoredRecord::default());
        choices["plans"] = plans.into();
        let mut record = StoredRecord::deserialize(&choices).unwrap();
        complete(&mut record, &choices).unwrap();
        record
    }

    #[test]
    fn a_study_of_the_oldest_rules_keeps_its_plain_keys_and_unlinked_numbers() {
        let precedent = migrated(&[plan(2, Some(false))]).precedent;
        assert_eq!(
            precedent,
            Precedent { unlinked: true, local_shifts: false, ..Precedent::implied_by_rules(2) }
        );
        assert!(precedent.plain_keys && !migrated(&[plan(2, Some(true))]).precedent.unlinked);
    }

    #[test]
    fn a_study_that_has_moved_on_keeps_only_its_complete_exports() {
        let record = migrated(&[plan(2, Some(false)), plan(5, None), plan(6, Some(true))]);
        assert_eq!(record.precedent, Precedent::default());
        assert_eq!(record.history.exports, Some(Exports::Complete));
        assert_eq!(migrated(&[plan(6, None)]).history.exports, None);
    }
}
