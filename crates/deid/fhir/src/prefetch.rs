//! Tells the action for ids those of the next records, so that they are hashed together. This saves
//! time, and an id that is missed or misread here changes no result.

use memchr::memmem::Finder;

use crate::node::Node;
use crate::{FhirExecutor, Scratch, scan};

impl FhirExecutor {
    /// Prepares the pseudonyms of up to [`PREFETCHED`] records.
    pub(crate) fn prefetch<'a>(&self, records: impl Iterator<Item = &'a str>, scratch: &Scratch) {
        let rule = scratch.work.memory.id_rule.map(|rule| self.rules.action(rule));
        let Some(action) = rule.and_then(|rule| rule.transform.as_ref()) else { return };
        let (finder, mut ids) = (Finder::new(REFERENCE), Vec::with_capacity(2 * PREFETCHED));
        let mut previous = [""; 4];
        for record in records.filter(|record| record.len() <= LONGEST) {
            let bytes = record.as_bytes();
            ids.extend(Node { bytes, at: 0 }.child("id").map(|id| string_from(record, id.at + 1)));

            // Neighbouring records mostly refer to the same patient and visit.
            for (previous, at) in previous.iter_mut().zip(finder.find_iter(bytes)) {
                let reference = string_from(record, at + REFERENCE.len());
                if std::mem::replace(previous, reference) != reference {
                    ids.extend(reference.rsplit(['/', ':']).next());
                }
            }
        }
        action.plain.prefetch(&ids);
    }
}

fn string_from(record: &str, start: usize) -> &str {
    record.get(start..scan::plain(record.as_bytes(), start)).unwrap_or_default()
}

pub(crate) const PREFETCHED: usize = 64;
const REFERENCE: &str = "\"reference\":\"";
/// In bytes. A longer record has too few of these ids to repay the search.
const LONGEST: usize = 4 << 10;
