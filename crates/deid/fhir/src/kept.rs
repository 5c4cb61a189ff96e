//! Notices when direct identifiers of patients are released unchanged.

use std::borrow::Cow;
use std::collections::BTreeSet;
use std::sync::atomic::{AtomicBool, Ordering};

use crate::node::Node;

/// Elements of a Patient, with their members that identify the person.
const ELEMENTS: [(&str, &[&str]); 4] = [
    ("address", &["line", "text"]),
    ("identifier", &["value"]),
    ("name", &["family", "given", "text"]),
    ("telecom", &["value"]),
];

/// Whether a value of each of [`ELEMENTS`] was released unchanged.
#[derive(Default)]
pub(super) struct KeptIdentifiers([AtomicBool; ELEMENTS.len()]);

impl KeptIdentifiers {
    pub(super) fn observe(&self, raw: &[u8], released: &[u8]) {
        let released = values(released);
        if !released.is_empty() {
            for (element, _) in released.intersection(&values(raw)) {
                self.0[*element].store(true, Ordering::Relaxed);
            }
        }
    }

    pub(super) fn paths(&self) -> Vec<String> {
        let kept = ELEMENTS.iter().zip(&self.0).filter(|(_, kept)| kept.load(Ordering::Relaxed));
        kept.map(|((element, _), _)| format!("Patient.{element}")).collect()
    }
}

fn values(record: &[u8]) -> BTreeSet<(usize, Cow<'_, str>)> {
    let mut values = BTreeSet::new();
    Node::resources(record, &mut |ty, resource| {
        if ty != "Patient" {
            return;
        }
        for (index, (element, members)) in ELEMENTS.iter().enumerate() {
            for item in resource.children(element) {
                let texts =
                    members.iter().flat_map(|member| item.children(member)).filter_map(Node::text);
                values.extend(texts.filter(|text| !text.is_empty()).map(|text| (index, text)));
            }
        }
    });
    values
}
