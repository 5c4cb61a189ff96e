//! Recognises repeated segments. Every message of a patient repeats the same PID and NK1.

use foldhash::HashSet;

use crate::message::{Line, Message};

/// The groups of segments that were seen lately.
#[derive(Default)]
pub(crate) struct RecentSegments {
    groups: HashSet<Vec<u8>>,
    bytes: usize,
}

impl RecentSegments {
    /// Remembers a group of segments, and returns whether it is new.
    pub fn insert(&mut self, message: &Message<'_>, lines: &[Line]) -> bool {
        const MAX_BYTES: usize = 1 << 20;
        if self.bytes > MAX_BYTES {
            *self = RecentSegments::default();
        }
        let segments: Vec<&[u8]> = lines.iter().map(|line| line.of(message.bytes)).collect();
        let group = segments.join(&b'\r');
        let length = group.len();
        let is_new = self.groups.insert(group);
        self.bytes += if is_new { length } else { 0 };
        is_new
    }
}
