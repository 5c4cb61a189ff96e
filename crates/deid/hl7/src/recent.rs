//! Recognises repeated segments. Every message of a patient repeats the same PID and NK1.

use std::hash::{BuildHasher, Hash, Hasher};

use foldhash::HashSet;
use foldhash::quality::RandomState;

use crate::message::{Line, Message};

/// The groups of segments that were seen lately, in any file.
#[derive(Default)]
pub struct RecentSegments {
    /// Of 128 bits under random seeds, since a collision would hide a patient.
    fingerprints: HashSet<[u64; 2]>,
    hashers: [RandomState; 2],
}

impl RecentSegments {
    /// Remembers a group of segments, and returns whether it is new.
    pub(crate) fn insert(&mut self, message: &Message<'_>, lines: &[Line]) -> bool {
        if self.fingerprints.len() == REMEMBERED {
            self.fingerprints.clear();
        }
        let fingerprint = self.hashers.each_ref().map(|state| {
            let mut hasher = state.build_hasher();
            (message.separators, message.letters).hash(&mut hasher);
            for line in lines {
                line.of(message.bytes).hash(&mut hasher);
            }
            hasher.finish()
        });
        self.fingerprints.insert(fingerprint)
    }
}

/// They take 2 MB.
const REMEMBERED: usize = 100_000;

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_segment_is_new_unless_it_was_read_in_the_same_way() {
        let (mut recent, mut lines) = (RecentSegments::default(), Vec::new());
        for (text, is_new) in [
            ("MSH|^~\\&|A\rPID|1||7^8", true),
            ("MSH|^~\\&|B\rPID|1||7^8", false),
            ("MSH|^~\\&|A\rPID|1||7^9", true),
            ("MSH|~^\\&|A\rPID|1||7^8", true),
        ] {
            let message = Message::open(text.as_bytes(), None, &mut lines).unwrap();
            assert_eq!(recent.insert(&message, &lines[1..]), is_new, "{text}");
        }
    }
}
