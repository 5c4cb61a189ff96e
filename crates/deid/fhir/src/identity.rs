//! Reads the identifiers and links of patients for the run's patient index.

use std::io::Read;

use medveil_deid_core::identity::{Demographics, Identifier, Linker, Mention, Origin};
use medveil_deid_core::job::Job;
use memchr::memmem;

use crate::file::for_each_record;
use crate::node::Node;

/// Adds the patients of a file. Malformed records are left to the release, which reports them.
pub fn link(input: impl Read, lines: bool, job: &Job<'_>, linker: &mut Linker) {
    let finder = memmem::Finder::new("\"Patient\"");
    let _ = for_each_record(input, lines, job, &finder, |record| {
        Node::resources(record, &mut |ty, resource| {
            if ty == "Patient" {
                add_patient(resource, linker);
            }
        });
    });
}

fn add_patient(patient: Node<'_>, linker: &mut Linker) {
    let [links, about @ ..] = patient.members(["link", "id", "identifier", "name", "birthDate"]);
    let Some(own) = mention(about) else { return };
    linker.add(&own);
    for link in links.into_iter().flat_map(Node::all) {
        let reference = text(link, &["other", "reference"]);
        // An absolute URL may be that of another server, with other ids.
        let id = reference.strip_prefix("Patient/").or(reference.strip_prefix("urn:uuid:"));
        let id = id.and_then(|id| id.split('/').next()).map(Identifier::resource);
        let Some(other) = Mention::new(Vec::from_iter(id), Demographics::default()) else {
            continue;
        };
        match text(link, &["type"]).as_str() {
            "replaced-by" | "refer" => linker.merge(&other, &own),
            _ => linker.merge(&own, &other),
        }
    }
}

fn mention([id, identifiers, name, birth]: [Option<Node<'_>>; 4]) -> Option<Mention> {
    let id = id.and_then(Node::first).and_then(Node::text).map(String::from);
    let id =
        id.or_else(|| Some(text(identifiers?.first()?, &["value"]))).filter(|id| !id.is_empty());
    let mut all = vec![Identifier::resource(&id?)];
    for identifier in identifiers.into_iter().flat_map(Node::all) {
        let [value, system, code] = [&["value"][..], &["system"], &["type", "coding", "code"]]
            .map(|path| text(identifier, path));
        // The systems under `sid` are those of licences, passports and insurers.
        if ["", "MR", "MRN", "MRT", "PI", "PT", "NI", "NNCHN"].contains(&code.as_str())
            && !system.starts_with("http://hl7.org/fhir/sid/")
        {
            all.push(Identifier::new(Origin::Fhir, &value, ["", &system], &code));
        }
    }
    let name = name.and_then(Node::first);
    let part = |part| name.map(|name| text(name, &[part])).unwrap_or_default();
    let [family, given, whole] = ["family", "given", "text"].map(part);
    let family = if family.is_empty() && given.is_empty() { whole } else { family };
    let birth = birth.and_then(Node::first).and_then(Node::text).unwrap_or_default();
    Mention::new(all, Demographics::new(&family, &given, &birth))
}

/// The first string on a path; empty if there is none.
fn text(node: Node<'_>, path: &[&str]) -> String {
    let found = path.iter().try_fold(node, |node, name| node.child(name));
    found.and_then(Node::text).unwrap_or_default().into_owned()
}
