//! Collects the resources of a server into one file for each type, ordered by id.

use std::collections::{BTreeMap, BTreeSet};
use std::io::{self, Write as _};
use std::path::Path;

use medveil_errors::{Message, phrase};
use medveil_scratch::{SpillStore, Storage, StoredBytes};
use serde::Deserialize;

use super::address::Address;
use super::outcome::Outcome;
use super::references::{self, DRUGS, Reference};
use crate::error::{JobError, file_fault};

/// The resources so far. They wait in an encrypted store, since they may not fit in memory.
pub(super) struct Files<'a> {
    address: &'a Address,
    folder: &'a Path,
    store: SpillStore,
    /// The line of each resource, by type and id.
    places: BTreeMap<String, BTreeMap<String, StoredBytes>>,
    referenced: BTreeSet<Reference>,
    pub(super) loss: Loss,
}

/// What a reading lacks.
#[derive(Clone, Default)]
pub(super) struct Loss {
    /// The errors that the server reports.
    reported: u64,
    /// The resources that are damaged, too long, or have no id.
    unreadable: u64,
    /// The server's code for the last error, as the end of a message.
    quotation: String,
}

#[derive(Deserialize)]
#[serde(rename_all = "camelCase")]
struct Head {
    resource_type: String,
    id: Option<String>,
}

impl<'a> Files<'a> {
    pub(super) fn new(
        address: &'a Address,
        folder: &'a Path,
        types: &[&str],
    ) -> Result<Self, JobError> {
        let store = SpillStore::new(0, folder).map_err(file_fault(folder))?;
        let places =
            types.iter().chain(&DRUGS).map(|name| ((*name).to_owned(), BTreeMap::new())).collect();
        Ok(Files {
            address,
            folder,
            store,
            places,
            referenced: BTreeSet::new(),
            loss: Loss::default(),
        })
    }

    /// Adds a resource of a wanted type. One that comes again replaces the earlier one.
    pub(super) fn add(&mut self, json: &[u8]) -> Result<(), JobError> {
        let Ok(head) = serde_json::from_slice::<Head>(json) else {
            self.loss.unreadable += 1;
            return Ok(());
        };
        if head.resource_type == "OperationOutcome" {
            return self.note(&Outcome::parse(json));
        }
        let Some(places) = self.places.get_mut(&head.resource_type) else { return Ok(()) };
        let Some(id) = head.id else {
            self.loss.unreadable += 1;
            return Ok(());
        };
        places.insert(id, self.store.put(one_line(json)).map_err(file_fault(self.folder))?);
        self.referenced.extend(references::find(json, &self.address.base));
        Ok(())
    }

    fn note(&mut self, outcome: &Outcome) -> Result<(), JobError> {
        if outcome.is_fatal() {
            let fault = format!("it has given up; see its own log{}", outcome.quote_code());
            return Err(self.address.invalid(&fault).into());
        }
        if let count @ 1.. = outcome.count_failures() {
            self.loss.reported += count;
            self.loss.quotation = outcome.quote_code();
        }
        Ok(())
    }

    /// Takes the next reference to a wanted resource that has not come.
    pub(super) fn next_missing(&mut self) -> Option<Reference> {
        std::iter::from_fn(|| self.referenced.pop_first())
            .find(|(name, id)| self.places.get(name).is_some_and(|ids| !ids.contains_key(id)))
    }

    /// The number of distinct resources of a type.
    pub(super) fn count(&self, name: &str) -> u64 {
        self.places.get(name).map_or(0, |places| places.len() as u64)
    }

    /// Writes the files of the types that have resources. Returns the accepted losses.
    pub(super) fn finish(self) -> Result<Vec<Message>, JobError> {
        let Files { address, folder, store, places, loss, .. } = self;
        loss.check(address)?;
        if places.values().all(BTreeMap::is_empty) {
            return Err(address.invalid("it has no resources of these types").into());
        }
        let write = || -> io::Result<()> {
            for (name, lines) in places.iter().filter(|(_, lines)| !lines.is_empty()) {
                let mut file = Storage::Temporary.create(&folder.join(format!("{name}.ndjson")))?;
                for line in lines.values() {
                    file.write_all(&store.get(line)?)?;
                }
                file.finish()?;
            }
            Ok(())
        };
        write().map_err(file_fault(folder))?;
        Ok(Vec::from_iter(loss.note()))
    }
}

impl Loss {
    pub(super) fn total(&self) -> u64 {
        self.reported + self.unreadable
    }

    /// The counts for recipients, without the server's words.
    fn note(&self) -> Option<Message> {
        let (reported, unreadable) = (self.reported, self.unreadable);
        (self.total() > 0).then(|| {
            phrase!(
                "errors that the FHIR server reported: {reported}; unreadable resources: \
                 {unreadable}",
                "FHIR 服务器报告的错误：{reported}；无法读取的资源：{unreadable}"
            )
        })
    }

    /// Refuses more than the steward has accepted.
    fn check(&self, address: &Address) -> Result<(), JobError> {
        let (Loss { reported, unreadable, quotation }, total) = (self, self.total());
        if total > address.accepted_loss {
            let fault = format!(
                "resources are missing (errors in the server's log: {reported}; damaged, too long \
                 or without an id: {unreadable}); to go on without them, add \
                 `;accept-loss={total}` to the address{quotation}"
            );
            return Err(address.invalid(&fault).into());
        }
        if total > 0 {
            tracing::warn!(reported, unreadable, "a FHIR server was read with an accepted loss");
        }
        Ok(())
    }
}

/// Valid JSON without the white space between its tokens, and with a line break.
fn one_line(json: &[u8]) -> Vec<u8> {
    let (mut line, mut in_text, mut is_escaped) =
        (Vec::with_capacity(json.len() + 1), false, false);
    for byte in json {
        if in_text || !byte.is_ascii_whitespace() {
            line.push(*byte);
        }
        in_text ^= *byte == b'"' && !is_escaped;
        is_escaped = *byte == b'\\' && !is_escaped;
    }
    line.push(b'\n');
    line
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn texts_and_decimals_keep_their_spelling_on_one_line() {
        let line = one_line(b"{\n \"a\": \"x \\\" y\\\\\",\r\n \"b\": 1.50 }");
        assert_eq!(line, b"{\"a\":\"x \\\" y\\\\\",\"b\":1.50}\n");
    }
}
