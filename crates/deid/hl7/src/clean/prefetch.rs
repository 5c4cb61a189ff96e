//! Tells the actions the numbers of the next messages, so that they are hashed together. This saves
//! time, and a number that is misread here changes no result.

use memchr::memmem::Finder;

use super::Executor;
use crate::message::is_header;
use crate::model::Name;
use crate::rules::Fate;

impl Executor {
    /// Prepares the pseudonyms of up to [`PREFETCHED`] messages.
    pub(crate) fn prefetch(&self, records: &[&[u8]]) {
        for (name, number) in NUMBERS {
            let rule = self.rules.segment(name).fields[number - 1];
            let Fate::Apply(action) = self.rules.fields[usize::from(rule)].main().fate else {
                continue;
            };
            let (finder, position) = (Finder::new(name), number - usize::from(is_header(name)));
            let segments = records.iter().filter_map(|record| record.get(finder.find(record)?..));
            let mut values = Vec::from_iter(segments.filter_map(|it| first_value(it, position)));
            values.dedup();
            self.rules.actions[usize::from(action)].transform.prefetch(&values);
        }
    }
}

/// The first value behind so many field separators, if the segment has the usual separators.
fn first_value(segment: &[u8], position: usize) -> Option<&str> {
    let field = segment.split(|byte| *byte == b'|').nth(position)?;
    let value = field.split(|byte| matches!(byte, b'^' | b'~' | b'\r' | b'\n')).next()?;
    std::str::from_utf8(value).ok()
}

pub(crate) const PREFETCHED: usize = 48;

/// The numbers of a message, of its patient and of the visit.
const NUMBERS: [(&Name, usize); 3] = [(b"MSH", 10), (b"PID", 3), (b"PV1", 19)];
