//! Reads all resources of a type by a paged search (FHIR R4, 3.1.0.14).

use std::collections::BTreeSet;

use serde::Deserialize;
use serde_json::value::RawValue;

use super::client::{Client, Fault};
use super::resources::Files;

/// The resources that are asked for at once. A server may give fewer.
const PAGE: usize = 500;

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Bundle {
    resource_type: String,
    total: Option<u64>,
    #[serde(default)]
    link: Vec<Link>,
    #[serde(default)]
    entry: Vec<Entry>,
}

#[derive(Deserialize)]
struct Link {
    relation: String,
    url: String,
}

#[derive(Deserialize)]
struct Entry {
    /// It stays text, since the digits of a decimal say how precise it is.
    resource: Option<Box<RawValue>>,
}

pub(super) fn read_all(
    client: &mut Client<'_>,
    name: &str,
    files: &mut Files<'_>,
) -> Result<(), Fault> {
    let address = client.address;
    let mut next = Some(format!("{}/{name}?_count={PAGE}", address.base));
    let (mut visited, mut total) = (BTreeSet::new(), None);
    let lost_before = files.loss.total();
    while let Some(url) = next {
        let page: Bundle = client.json(&url)?;
        if page.resource_type != "Bundle" || !visited.insert(url) {
            return Err(address.invalid(&format!("the pages of `{name}` are invalid")).into());
        }
        // The count that a search began with shows a resource that fell between two pages.
        total = total.or(page.total);
        for resource in page.entry.iter().filter_map(|entry| entry.resource.as_ref()) {
            files.add(resource.get().as_bytes())?;
        }
        let link = page.link.iter().find(|link| link.relation == "next");
        next = link.map(|link| client.resolve(&link.url));
    }
    match (total, files.count(name)) {
        (Some(total), found) if found + (files.loss.total() - lost_before) < total => {
            let fault = format!("it counts {total} of `{name}`, but gave {found}");
            Err(address.unreachable(fault).into())
        }
        _ => Ok(()),
    }
}
