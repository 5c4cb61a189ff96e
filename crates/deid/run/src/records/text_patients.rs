//! The patient of each note and CDA document. A release and its check find the same one.

use std::collections::BTreeMap;

use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::Notes;
use medveil_intake::formats::cda;
use medveil_intake::request::Request;
use medveil_intake::source::Source;

use super::text_names;
use crate::identity::documents::DocumentPatients;

#[derive(Default)]
pub(crate) struct TextPatients {
    /// The canonical ids, by the names of the sources.
    ids: BTreeMap<String, String>,
    notes: Option<Notes>,
}

impl TextPatients {
    pub(super) fn new(request: &Request<'_>, sources: &[&Source], job: &Job<'_>) -> TextPatients {
        let notes = request.plan.notes;
        let running = sources.iter().take_while(|_| job.check().is_ok());
        let stated = running.map(|source| cda::people(source, job).unwrap_or_default().numbers);
        let stated = Vec::from_iter(sources.iter().copied().zip(stated));
        let links = DocumentPatients::new(
            stated.iter().map(|(source, numbers)| (numbers.clone(), linked(source))),
        );

        let mut ids = BTreeMap::new();
        for (source, numbers) in &stated {
            let in_path = notes.map(|notes| text_names::patient(notes, source));
            // A document without a number counts as a patient of its own.
            let own = cda::is_cda(source).then_some(source.name.as_str());
            let number = linked(source).or(in_path.as_deref()).or(links.patient(numbers)).or(own);
            if let Some(number) = number {
                ids.insert(source.name.clone(), request.study.patient(number).to_owned());
            }
        }
        TextPatients { ids, notes }
    }

    /// The canonical id of a text's patient. Every CDA document has one.
    pub(super) fn id(&self, source: &Source) -> Option<&str> {
        self.ids.get(&source.name).map(String::as_str)
    }

    /// The identifiers of that patient in the text's path and in the other files.
    pub(super) fn identifiers(&self, source: &Source) -> Vec<(Kind, String)> {
        let in_path = self.notes.map(|notes| (notes.kind, text_names::patient(notes, source)));
        let elsewhere = source.patient.iter().flat_map(|patient| &patient.identifiers);
        in_path.into_iter().chain(elsewhere.cloned()).collect()
    }
}

/// The number by which the other files know a text's patient.
fn linked(source: &Source) -> Option<&str> {
    source.patient.as_ref().map(|patient| patient.number.as_str())
}
