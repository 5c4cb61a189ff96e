//! Checks that each admitted row is released as the plan requires, or withheld for a reason.

use std::collections::{BTreeMap, BTreeSet};

use medveil_decisions::{Decision, Withheld};
use medveil_deid_core::plan::{Knows, Plan};
use medveil_ledger::state::challenge::Verdict;
use medveil_ledger::state::release::Figures;

use super::context::{Context, Places, Row};
use super::parts::Checker;
use super::{AuditError, Checked, Fault, Finding, Unproven, contradictions};
use crate::layout::SchemaFile;
use crate::openings::Fate;
use crate::plans::{looks_at_table, may_drop_patients, may_suppress};
use crate::run::counts_as_suppressed;

/// The rows that may be in the release, and those of them that must.
#[derive(Clone, Copy)]
pub(super) struct Admitted<'a> {
    pub(super) may: &'a Places,
    pub(super) must: &'a Places,
}

/// The result for the opened rows.
#[derive(Default)]
pub(super) struct Reviewed {
    pub(super) findings: BTreeSet<Finding>,
    /// The faults that the rules of an earlier version may explain.
    pub(super) differences: BTreeSet<Finding>,
    pub(super) checked: Checked,
    pub(super) unproven: BTreeSet<Unproven>,
}

pub(super) fn review(
    checker: &Checker<'_>,
    rows: &BTreeMap<(usize, u64), Row<'_>>,
    admitted: Admitted<'_>,
    figures: &Figures,
) -> Result<Reviewed, AuditError> {
    let context = checker.context;
    let mut reviewed = Reviewed::default();
    let mut suppressed = 0;
    for (file, schema) in context.schema.iter().enumerate() {
        let layout = context.layouts[file];
        let before = reviewed.checked.suppressed;
        let of_file = rows.range((file, 0)..(file + 1, 0)).map(|(_, row)| row);
        let part = Vec::from_iter(of_file.filter(|row| reviewed.sort(checker, row, admitted)));
        if counts_as_suppressed(layout.format()) {
            suppressed += reviewed.checked.suppressed - before;
        }
        if part.is_empty() {
            continue;
        }

        reviewed.checked.run_again += part.len() as u64;
        let path = Some(schema.path.as_str());
        let recoded = checker.recoded(&schema.path);
        if !may_be_recoded(&context.plan, schema, &recoded) {
            reviewed.differences.insert(Finding::new(Verdict::OtherPlan, Fault::Header, path));
        }
        // Rows show that a label covers its value, but not that its class is large enough.
        reviewed.unproven.extend(recoded.iter().map(|column| Unproven::new(&schema.path, column)));
        if context.plan.recodes_locally() && !layout.is_table() {
            reviewed.unproven.insert(Unproven::new(layout.format().facts().name, "demographics"));
        }

        // A plan that cannot be bound to these rows would have failed on all of them.
        let Some(proof) = checker.check(file, &part)? else {
            reviewed.differences.insert(Finding::new(Verdict::OtherPlan, Fault::PlanFails, path));
            continue;
        };
        if proof.record_epsilon > figures.epsilon {
            reviewed.differences.insert(Finding::new(Verdict::OtherPlan, Fault::Loss, path));
        }
        if proof.departures > 0 && checker.decisions.is_none() {
            reviewed.differences.insert(Finding::new(Verdict::AlteredValue, Fault::Value, path));
        }
        reviewed.unproven.extend(contradictions::unproven(&proof));
        reviewed.findings.extend(contradictions::findings(&proof, &schema.path, &part));
    }

    if suppressed > figures.suppressed {
        reviewed.differences.insert(Finding::new(Verdict::DroppedRows, Fault::Suppressed, None));
    }
    Ok(reviewed)
}

impl Reviewed {
    /// Counts a row by its fate, and judges what needs no values. Returns whether the checker must
    /// see it.
    fn sort(&mut self, checker: &Checker<'_>, row: &Row<'_>, admitted: Admitted<'_>) -> bool {
        let (context, at) = (checker.context, (row.file, row.record));
        let path = context.schema[row.file].path.as_str();
        let decisions = checker.decisions.map(|all| all.of_record(path, row.record));
        let reason = decisions.and_then(Decision::withheld);
        let fault = match &row.opened.fate {
            // The criteria of a selection read what the plan's rules make of the rows.
            Fate::Released { .. } if !admitted.may.contains(&at) => NOT_SELECTED,
            Fate::Released { .. } if reason.is_some() => (Verdict::OtherPlan, Fault::NotDropped),
            Fate::Released { place, released } => {
                return context.is_released(path, *place, released);
            }
            Fate::Outside if admitted.must.contains(&at) => LEFT_OUT,
            Fate::Dropped if admitted.may.contains(&at) => match reason {
                Some(reason) if !needs_other_rows(reason) => {
                    self.checked.dropped += 1;
                    return true;
                }
                Some(reason) if may_be_decided(context, row.file, reason) => {
                    self.checked.suppressed += 1;
                    return true;
                }
                None if stays_with_its_patient(context, row.file) => {
                    self.checked.dropped += 1;
                    self.unproven.insert(Unproven::new(path, WITHHELD));
                    return false;
                }
                // Nobody has recorded a reason, so only the posted number bounds such rows.
                None if decisions.is_none() => {
                    self.checked.suppressed += 1;
                    self.unproven.insert(Unproven::new(path, WITHHELD));
                    return false;
                }
                _ => LEFT_OUT,
            },
            Fate::Outside | Fate::Dropped => {
                self.checked.outside += 1;
                return false;
            }
        };
        let finding = Finding::new(fault.0, fault.1, Some(path));
        self.differences.insert(Finding { row: Some(row.opened.row), ..finding });
        false
    }
}

/// Whether a search can have generalised these columns: they must be quasi-identifiers of the plan.
/// Under local recoding, the checker knows what each column may hold.
fn may_be_recoded(plan: &Plan, file: &SchemaFile, columns: &[String]) -> bool {
    let Some(privacy) = plan.privacy.as_ref().filter(|_| looks_at_table(plan)) else {
        return columns.is_empty();
    };
    let (knows, kinds) = (privacy.knows.unwrap_or(Knows::Demographics), file.kinds());
    plan.recodes_locally()
        || columns.iter().all(|column| match privacy.quasi_identifiers.is_empty() {
            true => kinds.get(column).copied().flatten().is_some_and(|kind| knows.of(kind)),
            false => privacy.quasi_identifiers.contains(column),
        })
}

/// Whether only rows that were not opened can justify a reason.
fn needs_other_rows(reason: Withheld) -> bool {
    matches!(
        reason,
        Withheld::Followed | Withheld::Waiting | Withheld::Suppressed | Withheld::Omitted
    )
}

/// Whether the plan leaves room for such a reason. A search suppresses records of tables, and those
/// that belong to them in other tables follow. A patient whom a rule drops loses all records.
fn may_be_decided(context: &Context<'_>, file: usize, reason: Withheld) -> bool {
    let Context { plan, schema, layouts, .. } = context;
    may_drop_patients(plan, schema)
        || match layouts[file].is_table() {
            true => may_suppress(plan, &schema[file], schema.len()),
            // The checker knows which entries of its format may be omitted.
            false => reason == Withheld::Omitted,
        }
}

/// Whether a whole file may have stayed behind because a rule drops its patient. A run sets such a
/// file aside before it decides anything.
fn stays_with_its_patient(context: &Context<'_>, file: usize) -> bool {
    let Context { plan, schema, layouts, openings, .. } = context;
    !layouts[file].is_table()
        && may_drop_patients(plan, schema)
        && openings.output.iter().all(|released| released.path != schema[file].path)
}

/// Stands for a column in what is [`Unproven`].
const WITHHELD: &str = "withheld-records";

const LEFT_OUT: (Verdict, Fault) = (Verdict::DroppedRows, Fault::LeftOut);
const NOT_SELECTED: (Verdict, Fault) = (Verdict::NoConsent, Fault::Consent);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_search_makes_coarser_what_the_plan_says_that_somebody_knows() {
        let schema = r#"[{"path":"v.csv","format":"csv (utf-8, comma, header)","columns":[
            {"name":"age","kind":"age"},{"name":"ward","kind":"department"},
            {"name":"sugar","kind":"laboratory-value"}]}]"#;
        let schema = SchemaFile::parse(schema).unwrap();
        for (knows, column, fits) in [
            ("demographics", "age", true),
            ("demographics", "ward", false),
            ("one-visit", "age", true),
            ("one-visit", "ward", true),
            ("one-visit", "sugar", false),
        ] {
            let plan = format!(
                "[plan]\nname = \"t\"\nversion = 1\nrelease-model = \"controlled\"\n[privacy]\n\
                 models = [\"k=5\"]\nknows = \"{knows}\"\n"
            );
            let plan = Plan::from_toml(&plan).unwrap();
            assert_eq!(may_be_recoded(&plan, &schema[0], &[column.into()]), fits, "{column}");
        }
    }
}
