//! Patient identity in FHIR: reads identifiers and links for the run's patient index, and gives
//! ids and references the pseudonym of their patient.

use std::io::Read;

use medveil_deid_core::action::{Cell, Effect, Secret};
use medveil_deid_core::identity::{Demographics, Identifier, Linker, Mention, Origin};
use medveil_deid_core::job::Job;
use memchr::memmem;

use crate::file::for_each_record;
use crate::model::Model;
use crate::node::Node;
use crate::pattern::Pattern;
use crate::splice::{Place, Refused, Splicer};
use crate::walk::Resource;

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

impl Splicer<'_> {
    /// Replaces an identifier that is not in a reference.
    pub(super) fn rename_value(
        &mut self,
        at: &Place<'_>,
        text: &str,
        pattern: Pattern,
    ) -> Result<Effect, Refused> {
        let resource = &self.tape.resources[at.entry.resource as usize];
        if self.work.patients.is_some() && self.is_patient(at.entry.resource) {
            if at.entry.parent == resource.entry && matches!(pattern, Pattern::Id) {
                return self.rename_patient(at, text);
            }
            let action = self.rules[at.rule as usize].transform.as_ref();
            if action.is_some_and(|action| action.plain.for_others().is_some()) {
                self.find_subject(at.entry.resource);
                self.work.patient = Some(self.work.subject.clone());
            }
        }
        self.rename(at, text, pattern)
    }

    /// Replaces the id of a Patient. Ids must stay unique, so a patient's further resources keep
    /// pseudonyms of their own, which only links and Bundle entries use.
    pub(super) fn rename_patient(&mut self, at: &Place<'_>, id: &str) -> Result<Effect, Refused> {
        let Some(index) = &self.work.patients else { return self.rename(at, id, Pattern::Id) };
        let own = Identifier::resource(id);
        let means_resource =
            matches!(self.type_name(at.entry.resource), Some("Patient" | "Bundle"));
        if !(means_resource && index.is_duplicate(&own)) {
            self.work.patient = Some(index.patient(&own).unwrap_or(id).to_owned());
            let effect = self.rename(at, id, Pattern::Id)?;
            // `unlisted` drops the patient's resources, and spares a Bundle of several patients.
            if effect != Effect::DropRecord {
                return Ok(effect);
            }
        }
        self.rename(at, &format!("Patient/{id}"), Pattern::Id)
    }

    /// The entries of the resources whose patients a `lookup` rule leaves out, however they refer
    /// to them.
    pub(super) fn unlisted(&mut self) -> Result<Vec<usize>, Refused> {
        let (rules, mut entries) = (self.rules, Vec::new());
        let Some(index) = self.work.patients.clone() else { return Ok(entries) };
        let mut actions = rules.iter().filter_map(|rule| Some(&*rule.transform.as_ref()?.plain));
        let Some(lookup) = actions.find(|action| action.for_others().is_some()) else {
            return Ok(entries);
        };
        for number in (0u32..).take(self.tape.resources.len()) {
            let Resource { subject, entry, .. } = self.tape.resources[number as usize];
            if !self.is_patient(number) && self.named_subject(subject).is_none() {
                continue;
            }
            self.find_subject(number);
            let (patient, entry) = (self.work.subject.as_str(), entry as usize);
            let cell =
                Cell { value: Secret(patient), subject: None, record: self.record, occurrence: 0 };
            let offset = self.tape.entries[entry].value as usize;
            let effect = index.pseudonymize(lookup, patient, &cell, &mut String::new());
            if effect.map_err(|refusal| Refused { offset, refusal })? == Effect::DropRecord {
                entries.push(entry);
            }
        }
        Ok(entries)
    }

    /// Whether a resource is a Patient that is not contained in another resource.
    pub(super) fn is_patient(&self, resource: u32) -> bool {
        let parent = self.tape.resources[resource as usize].parent;
        self.type_name(resource) == Some("Patient")
            && matches!(self.type_name(parent), None | Some("Bundle"))
    }

    fn type_name(&self, resource: u32) -> Option<&'static str> {
        Some(Model::r4().get(self.tape.resources.get(resource as usize)?.ty).name)
    }
}
