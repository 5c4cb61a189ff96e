//! How much medicine a run has read, and how much of it the release lacks, in any format.

use medveil_words::Text;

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

impl ContentKind {
    /// All kinds, in the order of reports.
    pub const ALL: [ContentKind; 4] = [Self::Result, Self::Concept, Self::Text, Self::Attachment];

    /// Its plural in English, and its name in Chinese.
    pub fn name(self) -> Text {
        match self {
            Self::Result => Text::new("results", "结果"),
            Self::Concept => Text::new("coded concepts", "编码概念"),
            Self::Text => Text::new("texts", "文本"),
            Self::Attachment => Text::new("attachments", "附件"),
        }
    }
}

/// The counts of each kind.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct ContentTally {
    read: [u64; ContentKind::ALL.len()],
    lost: [u64; ContentKind::ALL.len()],
}

impl ContentTally {
    /// Counts a value of the input.
    #[inline]
    pub fn count(&mut self, kind: ContentKind, is_lost: bool) {
        self.read[kind as usize] += 1;
        self.lost[kind as usize] += u64::from(is_lost);
    }

    /// Adds the counts of another thread or file.
    pub fn add(&mut self, other: &ContentTally) {
        for at in 0..ContentKind::ALL.len() {
            self.read[at] += other.read[at];
            self.lost[at] += other.lost[at];
        }
    }

    /// The number of values in the input.
    pub fn read(&self, kind: ContentKind) -> u64 {
        self.read[kind as usize]
    }

    /// The number of those that are not in the release.
    pub fn lost(&self, kind: ContentKind) -> u64 {
        self.lost[kind as usize]
    }
}
