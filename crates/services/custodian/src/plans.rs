//! Finds plans by their digests, since a contract names its plan only by the digest.

use std::path::Path;

use medveil_deid_core::hierarchy::HierarchySpec;
use medveil_deid_core::plan::{Knows, Plan, Privacy, Strength, builtin};
use medveil_ledger::Digest;

use crate::layout::SchemaFile;
use crate::plan_store::PlanStore;
use crate::reason::Reason;
use crate::settings::Settings;
use crate::vault::Vault;

/// The plan with this digest, from the operator's folder, the [`PlanStore`] or another member.
///
/// # Errors
/// [`Reason::PlanUnknown`]. [`Reason::PlanFiles`] if the plan needs files that the digest does not
/// cover.
pub(crate) fn find(
    settings: &Settings,
    vault: &impl Vault,
    digest: Digest,
) -> Result<Plan, Reason> {
    let read = |path: &Path| -> Option<Plan> {
        let ending = path.extension()?.to_str()?.to_ascii_lowercase();
        matches!(&*ending, "toml" | "json").then(|| Plan::read(&std::fs::read(path).ok()?).ok())?
    };
    let entries = std::fs::read_dir(&settings.plans).into_iter().flatten().flatten();
    let mut of_files = entries.filter_map(|entry| read(&entry.path()));
    let found = of_files.find(|plan| plan.digest() == digest.0);
    let store = PlanStore::new(settings);
    let plan = found
        .or_else(|| store.plan(digest))
        .or_else(|| vault.fetch_plan(digest).then(|| store.plan(digest))?)
        .ok_or(Reason::PlanUnknown { plan: digest })?;
    let hierarchies = plan.privacy.iter().flat_map(|privacy| privacy.hierarchies.values());
    match hierarchies.into_iter().any(|spec| matches!(spec, HierarchySpec::File(_))) {
        true => Err(Reason::PlanFiles),
        false => Ok(plan),
    }
}

/// The plan without its requirements for the whole table. The rest is applied to each record alone.
pub(crate) fn by_record(plan: &Plan) -> Plan {
    let by_record = Plan { privacy: None, ..copy(plan) };
    if by_record.needs_secret_shifts() == plan.needs_secret_shifts() {
        return by_record;
    }

    // The days that would reveal a shift are removed only under a limit. Every table meets this
    // one.
    let privacy = Privacy {
        knows: Some(Knows::OneVisit),
        max_risk: Some(1.0),
        search: Some(false),
        ..Privacy::default()
    };
    Plan { privacy: Some(privacy), ..by_record }
}

/// A copy of the plan with its study's needs, but without the changes for a case.
pub(crate) fn without_case(plan: &Plan) -> Plan {
    Plan { privacy: agreed(plan).privacy, ..copy(plan) }
}

/// A copy of the plan as its contract names it.
fn agreed(plan: &Plan) -> Plan {
    copy(plan).agreed()
}

fn copy(plan: &Plan) -> Plan {
    let copy = Plan::from_json(&plan.to_json().to_string());
    copy.expect("the canonical form of a plan is a plan")
}

/// The plan with a contract's digest from which a run's plan may have been made for its
/// [case](crate::case). Whether it was made rightly is not checked.
pub(crate) fn named_by(plan: &Plan, digest: Digest) -> Option<Plan> {
    let mut fixed = agreed(plan);
    fixed.privacy.iter_mut().for_each(|privacy| privacy.strength = Strength::Fixed);
    let built_in = builtin::of_digest(&digest.0).filter(|it| it.head.name == plan.head.name);
    [agreed(plan), fixed].into_iter().chain(built_in).find(|plan| plan.digest() == digest.0)
}

/// The most of `records` that a plan may suppress for its requirements on whole tables. If a
/// patient or visit is suppressed, its records in other tables are left out too, and some patients
/// have many of them.
pub(crate) fn suppression_limit(plan: &Plan, tables: usize, records: u64) -> u64 {
    let share = plan
        .privacy
        .as_ref()
        .filter(|_| looks_at_table(plan))
        .and_then(|privacy| privacy.suppression);
    let share = share.unwrap_or(0.0) * if tables > 1 { 2.0 } else { 1.0 };
    (share * records as f64).floor() as u64
}

/// Whether a file lists the diagnoses or procedures of visits, and the plan may omit entries. Such
/// rows do not count towards the [`suppression_limit`].
pub(crate) fn omits_entries(plan: &Plan, file: &SchemaFile) -> bool {
    match file.model() {
        Some(model) => medveil_table::may_omit_rows(plan, model),
        None => file.has_listed_resources() && plan.recodes_all_visits(),
    }
}

/// Whether the plan may leave out a row of one of `tables` tables for the sake of other rows.
pub(crate) fn may_suppress(plan: &Plan, file: &SchemaFile, tables: usize) -> bool {
    if plan.recodes_locally() && !plan.rules.iter().any(|rule| rule.action.drops_records()) {
        return omits_entries(plan, file);
    }
    looks_at_table(plan) || tables > 1
}

/// Whether a rule may drop a patient from one of the tables, and so from all other files.
pub(crate) fn may_drop_patients(plan: &Plan, files: &[SchemaFile]) -> bool {
    let is_filtered = |file: &SchemaFile| {
        let mut columns = file.model().into_iter().flat_map(|model| &model.columns);
        columns.any(|column| {
            plan.filters_in_table(&file.path, &column.name, column.kind).next().is_some()
        })
    };
    files.len() > 1 && files.iter().any(is_filtered)
}

/// Whether the plan's treatment of a record depends on the whole table.
pub(crate) fn looks_at_table(plan: &Plan) -> bool {
    plan.privacy.as_ref().is_some_and(|privacy| privacy.asks() && privacy.searches())
}
