//! Finds the `Medication` and `Substance` resources to which released FHIR records refer.
//!
//! They belong to no patient, so no consent selects them. Without them an order has no drug. The
//! others stay behind, because a source may have one for each order of a patient who refused.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::record_set::RecordSet;
use medveil_run::formats::Structure;
use serde_json::Value;

use crate::classes::scope::Scope;
use crate::fhir_source::references::DRUGS;
use crate::reason::Reason;
use crate::source::Dataset;

/// Adds them to the records that are `given` of each file, as far as the grant covers them.
pub(crate) fn add(
    dataset: &Dataset,
    scope: Scope<'_>,
    given: &mut [RecordSet],
) -> Result<(), Reason> {
    let (mut drugs, mut wanted) = (BTreeMap::new(), BTreeSet::new());
    for (at, (records, schema)) in dataset.files.iter().zip(&dataset.schema).enumerate() {
        if records.layout.format().facts().structure != Structure::Resources {
            continue;
        }
        records.each(|number, record| {
            let Some(resource) = parse(record) else { return };
            if given[at].contains(number) {
                wanted.extend(references(&resource));
            } else if let Some(name) = name(&resource)
                && scope.covers_record(schema, record)
            {
                drugs.insert(name, (at, number, references(&resource)));
            }
        })?;
    }
    let mut added = BTreeMap::<usize, Vec<u64>>::new();
    while let Some(name) = wanted.pop_first() {
        if let Some((at, number, ingredients)) = drugs.remove(&name) {
            added.entry(at).or_default().push(number);
            wanted.extend(ingredients);
        }
    }
    for (at, mut numbers) in added {
        numbers.extend(given[at].iter());
        numbers.sort_unstable();
        given[at] = numbers.into_iter().collect();
    }
    Ok(())
}

/// Whether a record may have been added .
pub(crate) fn may_include(record: &[u8]) -> bool {
    parse(record).as_ref().and_then(name).is_some()
}

/// `None` for the many records that do not mention a drug.
fn parse(record: &[u8]) -> Option<Value> {
    let text = std::str::from_utf8(record).ok()?.trim_start_matches('\u{feff}');
    DRUGS.iter().any(|name| text.contains(name)).then(|| serde_json::from_str(text).ok())?
}

/// `Type/id` of a drug. One that contains other resources might name a patient in them.
fn name(resource: &Value) -> Option<String> {
    let is_drug = |own: &Value| DRUGS.iter().any(|name| own["resourceType"] == *name);
    let mut all = resource["contained"].as_array().into_iter().flatten().chain([resource]);
    let (ty, id) = (resource["resourceType"].as_str()?, resource["id"].as_str()?);
    all.all(is_drug).then(|| format!("{ty}/{id}"))
}

/// The names of the drugs to which a resource refers.
fn references(resource: &Value) -> Vec<String> {
    let (mut pending, mut found) = (vec![resource], Vec::new());
    while let Some(value) = pending.pop() {
        let parts = value["reference"].as_str().unwrap_or_default().split('/');
        let mut parts = parts.skip_while(|part| !DRUGS.contains(part));
        found.extend(parts.next().zip(parts.next()).map(|(ty, id)| format!("{ty}/{id}")));
        pending.extend(value.as_array().into_iter().flatten());
        pending.extend(value.as_object().into_iter().flat_map(|members| members.values()));
    }
    found
}
