//! One patient's resources, taken out of their Bundles, with their references resolved.
//!
//! A resolved reference holds the position of its target. So no id of the source is needed
//! afterwards, and none has to leave the hospital.

use std::collections::{BTreeMap, BTreeSet};

use serde_json::Value;

use crate::ClinicalTime;
use crate::json::resource_type;

const LINK: &str = "urn:medveil:resource:";

/// The types that complete a patient's resource, but need not name a patient themselves.
pub const SHARED_TYPES: [&str; 5] = ["Medication", "Substance", "Binary", "Specimen", "Device"];

/// Collects resources. `T` is what the caller knows about the origin of each.
pub struct ResourceSet<T> {
    resources: Vec<LinkedResource<T>>,
    /// The resources that a reference can mean.
    names: BTreeMap<(Scope, String), Vec<usize>>,
}

/// A resource without its contained ones, which stand beside it.
pub struct LinkedResource<T> {
    /// Null if the same resource, or a later version, is elsewhere in the set.
    pub value: Value,
    pub origin: T,
    /// The resource that contained it, which comes earlier.
    pub container: Option<usize>,
    record: usize,
    dataset: usize,
}

/// Where a name is valid.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
enum Scope {
    Container(usize),
    Record(usize),
    Dataset(usize),
}

impl<T> Default for ResourceSet<T> {
    fn default() -> Self {
        Self { resources: Vec::new(), names: BTreeMap::new() }
    }
}

impl<T> ResourceSet<T> {
    /// Adds a resource or a Bundle. References do not lead from one dataset into another.
    /// `origin` gets each resource, and whether it was contained.
    pub fn add(
        &mut self,
        record: Value,
        dataset: usize,
        mut origin: impl FnMut(&Value, bool) -> T,
    ) {
        let first = self.resources.len();
        let mut pending = vec![(record, None::<String>, None)];
        while let Some((mut value, url, container)) = pending.pop() {
            if resource_type(&value) == "Bundle" {
                for mut entry in take_list(&mut value, "entry").into_iter().rev() {
                    let url = entry["fullUrl"].as_str().map(str::to_owned);
                    pending.extend(entry.get_mut("resource").map(|it| (it.take(), url, container)));
                }
                continue;
            }
            let number = self.resources.len();
            let contained = take_list(&mut value, "contained").into_iter().rev();
            pending.extend(contained.map(|inner| (inner, None, container.or(Some(number)))));
            let mut names = BTreeSet::new();
            if let Some(container) = container {
                let id = value["id"].as_str().unwrap_or_default().trim_start_matches('#');
                names.insert((Scope::Container(container), format!("#{id}")));
            } else {
                for name in url.into_iter().chain(own_name(&value)) {
                    names.insert((Scope::Record(first), name.clone()));
                    names.insert((Scope::Dataset(dataset), name));
                }
            }
            names.into_iter().for_each(|name| self.names.entry(name).or_default().push(number));
            let origin = origin(&value, container.is_some());
            let linked = LinkedResource { value, origin, container, record: first, dataset };
            self.resources.push(linked);
        }
    }

    /// Keeps the latest version of each resource, and resolves the references.
    pub fn link(mut self) -> Vec<LinkedResource<T>> {
        let latest = self.latest_versions();
        for (number, resource) in self.resources.iter_mut().enumerate() {
            let outer = resource.container.unwrap_or(number);
            if latest[outer] != outer {
                resource.value = Value::Null;
            }
            let (record, dataset) = (resource.record, resource.dataset);
            let scopes = [Scope::Container(outer), Scope::Record(record), Scope::Dataset(dataset)];
            rewrite(&mut resource.value, &|text| {
                let names = [Some(text), relative_name(text)];
                let found = scopes.iter().find_map(|scope| {
                    names.iter().find_map(|name| self.names.get(&(*scope, (*name)?.to_owned())))
                })?;
                // Two different drugs under one id must not be resolved by chance.
                let target = latest[found[0]];
                found.iter().all(|other| latest[*other] == target).then_some(target)
            });
        }
        self.resources
    }

    /// For each resource, the one that stands for it.
    fn latest_versions(&self) -> Vec<usize> {
        let mut latest: Vec<_> = (0..self.resources.len()).collect();
        let value = |number: usize| &self.resources[number].value;
        let containers = BTreeSet::from_iter(self.resources.iter().filter_map(|it| it.container));
        for ((scope, name), namesakes) in &self.names {
            if !matches!(scope, Scope::Dataset(_)) || relative_name(name) != Some(name) {
                continue;
            }
            let newest = namesakes.iter().copied().max_by_key(|number| version(value(*number)));
            let newest = newest.expect("a name has a resource");
            for &number in namesakes {
                let (old, new) = (value(number), value(newest));
                // Some exports number each Bundle's resources from 1, so an id proves nothing.
                let is_same_subject = old["code"] == new["code"]
                    && old["medicationCodeableConcept"] == new["medicationCodeableConcept"];
                let is_older = version(old) != (None, None) && version(old) < version(new);
                let is_revised = is_older && (is_same_subject || version(old).0 < version(new).0);
                // Equal text can refer to different drugs, each in its own Bundle or container.
                let is_copy = old == new
                    && !containers.contains(&number)
                    && old["medicationReference"].is_null();
                if is_revised || is_copy {
                    latest[number] = newest;
                }
            }
        }
        latest
    }
}

/// The position that a resolved reference, or an attachment's URL, holds.
pub fn target(reference: &Value) -> Option<usize> {
    reference.as_str()?.strip_prefix(LINK)?.parse().ok()
}

/// The positions of the drugs that a resource names by reference, or has as ingredients.
pub fn drug_targets(resource: &Value) -> impl Iterator<Item = usize> {
    let ingredients = crate::json::items(&resource["ingredient"]).iter();
    let references = ingredients.map(|ingredient| &ingredient["itemReference"]);
    references.chain([&resource["medicationReference"]]).filter_map(|it| target(&it["reference"]))
}

/// `Type/id`.
pub fn own_name(resource: &Value) -> Option<String> {
    Some(format!("{}/{}", resource_type(resource), resource["id"].as_str()?))
}

/// The `Type/id` in a reference, without its server and version.
pub fn relative_name(reference: &str) -> Option<&str> {
    let current = reference.split("/_history/").next()?;
    let (path, _id) = current.rsplit_once('/')?;
    Some(&current[path.rfind('/').map_or(0, |slash| slash + 1)..])
}

fn version(resource: &Value) -> (Option<u64>, Option<i64>) {
    let meta = |name: &str| resource["meta"][name].as_str();
    let updated = meta("lastUpdated").and_then(ClinicalTime::parse);
    (meta("versionId").and_then(|id| id.parse().ok()), updated.map(|time| time.span(0).start))
}

fn take_list(object: &mut Value, name: &str) -> Vec<Value> {
    match object.as_object_mut().and_then(|members| members.remove(name)) {
        Some(Value::Array(items)) => items,
        other => other.into_iter().collect(),
    }
}

fn rewrite(value: &mut Value, resolve: &dyn Fn(&str) -> Option<usize>) {
    match value {
        Value::Array(items) => items.iter_mut().for_each(|item| rewrite(item, resolve)),
        Value::Object(members) => {
            for (name, member) in members {
                match member {
                    Value::String(text) if name == "reference" || name == "url" => {
                        if let Some(number) = resolve(text) {
                            *text = format!("{LINK}{number}");
                        } else if text.starts_with(LINK) {
                            text.truncate(LINK.len());
                        }
                    }
                    _ => rewrite(member, resolve),
                }
            }
        }
        _ => {}
    }
}
