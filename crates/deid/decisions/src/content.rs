//! How much medicine a run has read, and how much of it the release lacks, in any format.

use crate::fields::FieldPair;

/// The sorts of medical content that are counted.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ContentKind {
    /// The value of an observation, or an answer.
    Result,
    /// A diagnosis, a test, a procedure or a drug.
    Concept,
    /// A comment, a conclusion or a passage of a report.
    Text,
    /// An embedded document or image.
    Attachment,
}

/// The counts of each kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ContentTally {
    read: [u64; ContentKind::COUNT],
    lost: [u64; ContentKind::COUNT],
}

impl ContentKind {
    const COUNT: usize = 4;
}

impl ContentTally {
    /// Adds a record. What its source has more of than its release is lost.
    pub(crate) fn count(&mut self, fields: &FieldPair) {
        let mut released = [0; ContentKind::COUNT];
        fields.released.content().for_each(|kind| released[kind as usize] += 1);

        for kind in fields.source.content() {
            self.read[kind as usize] += 1;
            match &mut released[kind as usize] {
                0 => self.lost[kind as usize] += 1,
                remaining => *remaining -= 1,
            }
        }
    }

    /// Adds the counts of another thread or file.
    pub fn add(&mut self, other: &ContentTally) {
        for at in 0..ContentKind::COUNT {
            self.read[at] += other.read[at];
            self.lost[at] += other.lost[at];
        }
    }

    /// The number of items in the input.
    pub fn read(&self, kind: ContentKind) -> u64 {
        self.read[kind as usize]
    }

    /// The number of those that are not in the release.
    pub fn lost(&self, kind: ContentKind) -> u64 {
        self.lost[kind as usize]
    }
}
