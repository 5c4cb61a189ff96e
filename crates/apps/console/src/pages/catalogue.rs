//! The descriptions of datasets, as parts of their pages.

use std::collections::BTreeMap;
use std::fmt::Display;
use std::sync::{Arc, Mutex, PoisonError};

use medveil_deid_core::plan::{Plan, builtin};
use medveil_identifiers::kind::{Class, Kind};
use medveil_ledger::{Digest, terms::Terms};
use medveil_protocol::{CatalogueEntry, ContractPlan, List, Variable};

use crate::visit::{Fault, Look, Visit, part};

/// The entries that match a search. Visitors who are not members get none.
pub(super) async fn search(visit: &Visit, words: &str) -> Result<Vec<CatalogueEntry>, Fault> {
    Ok(filter(visit, &[("q", words)]).await?.unwrap_or_default())
}

/// The entries that match all parameters; `None` if the visitor is not a member.
pub(super) async fn filter(
    visit: &Visit,
    parameters: &[(&str, &str)],
) -> Result<Option<Vec<CatalogueEntry>>, Fault> {
    let query = parameters.iter().map(|(name, value)| format!("{name}={}", part(value)));
    let path = format!("catalogue?{}", Vec::from_iter(query).join("&"));
    match visit.get::<List<_>>(format!("{path}&limit=500")).await {
        Ok(list) if list.next.is_some() => visit.all(&path, |_| true).await.map(Some),
        Ok(list) => Ok(Some(list.items)),
        Err(fault) if fault.problem.status == 400 => Ok(Some(Vec::new())),
        Err(fault) if matches!(fault.problem.status, 401 | 403) => Ok(None),
        Err(fault) => Err(fault),
    }
}

pub(super) fn title<'a>(look: &Look, entry: &'a CatalogueEntry) -> Option<&'a str> {
    let missing = look.say("description unavailable", "说明暂不可用");
    let title = entry.description.as_ref().map(|found| found.title_in(look.language));
    title.or(entry.unavailable.then_some(missing))
}

/// Whether a variable was detected as this class.
pub(super) fn has_class(variable: &Variable, class: Class) -> bool {
    kind(variable).is_some_and(|kind| kind.class() == class)
}

/// The detected kind of a variable, whose title is its drafted label.
pub(super) fn kind(variable: &Variable) -> Option<Kind> {
    Kind::ALL.iter().copied().find(|kind| variable.label.as_deref() == Some(kind.title().en))
}

/// Whether a variable names a person, or numbers their records.
pub(super) fn is_identifier(variable: &Variable) -> bool {
    has_class(variable, Class::DirectIdentifier)
}

/// Whether a variable is a field of another format than tables. It is then listed under the
/// format's name, and classified record by record.
pub(super) fn is_field(variable: &Variable) -> bool {
    ["fhir", "hl7", "dicom"].iter().any(|format| variable.table.starts_with(format))
}

/// A contract's plan; `None` if no reachable node has it.
pub(super) async fn plan(
    visit: &Visit,
    contract: impl Display,
    terms: &Terms,
) -> Result<Option<Arc<Plan>>, Fault> {
    plan_by_digest(visit, contract, terms.plan).await
}

/// The built-in plan with this digest, or else the contract's current plan.
pub(super) async fn plan_by_digest(
    visit: &Visit,
    contract: impl Display,
    digest: Digest,
) -> Result<Option<Arc<Plan>>, Fault> {
    // Finding a built-in plan by its digest parses all of them.
    static BUILT_IN: Mutex<BTreeMap<Digest, Option<Arc<Plan>>>> = Mutex::new(BTreeMap::new());
    let built_in = {
        let mut known = BUILT_IN.lock().unwrap_or_else(PoisonError::into_inner);
        let find = || builtin::of_digest(&digest.0).map(Arc::new);
        known.entry(digest).or_insert_with(find).clone()
    };
    if built_in.is_some() {
        return Ok(built_in);
    }
    let stored = visit.allowed::<ContractPlan>(format!("contracts/{contract}/plan")).await?;
    Ok(stored.and_then(|stored| Plan::read(stored.text.as_bytes()).ok()).map(Arc::new))
}
