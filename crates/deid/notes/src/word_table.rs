//! A look-up table for the large word lists. It points into their text, which makes it small and
//! quick to build.

use std::hash::{BuildHasher, Hasher};

use foldhash::fast::FixedState;

use crate::terms::Classes;

/// Words with their classes.
pub(crate) struct WordTable {
    text: &'static str,
    /// In the order of the text, where the frequent words are together.
    entries: Vec<Entry>,
    /// An open table: the number of an entry, from 1, below the high bits of its hash.
    slots: Vec<u32>,
}

struct Entry {
    start: u32,
    end: u32,
    classes: Classes,
}

/// The bits of a slot that hold the number of its entry.
const NUMBER: u32 = (1 << 18) - 1;

impl WordTable {
    /// Of `words` that are slices of `text`. A repeated word gets all of its classes.
    pub(crate) fn new(
        text: &'static str,
        words: impl Iterator<Item = (&'static str, Classes)>,
    ) -> Self {
        let size = (text.len() / 4).next_power_of_two();
        let mut table =
            WordTable { text, entries: Vec::with_capacity(size / 2), slots: vec![0; size] };
        for (word, classes) in words {
            match table.search(word.as_bytes()) {
                Ok(entry) => table.entries[entry].classes |= classes,
                Err((at, tag)) => {
                    let start = (word.as_ptr().addr() - text.as_ptr().addr()) as u32;
                    table.entries.push(Entry { start, end: start + word.len() as u32, classes });
                    assert!(table.entries.len() < size.min(NUMBER as usize), "the table is full");
                    table.slots[at] = tag | table.entries.len() as u32;
                }
            }
        }
        table
    }

    /// 0 for a word that is not listed.
    pub(crate) fn classes(&self, word: &[u8]) -> Classes {
        self.search(word).map_or(0, |entry| self.entries[entry].classes)
    }

    pub(crate) fn words(&self) -> impl Iterator<Item = (&'static [u8], Classes)> {
        self.entries.iter().map(|entry| (self.word(entry), entry.classes))
    }

    /// The index of a word's entry, or else its free slot and the high bits of its hash.
    #[inline]
    fn search(&self, word: &[u8]) -> Result<usize, (usize, u32)> {
        let mut hasher = FixedState::default().build_hasher();
        hasher.write(word);
        let (hash, mask) = (hasher.finish(), self.slots.len() - 1);
        let (mut at, tag) = (hash as usize & mask, (hash >> 32) as u32 & !NUMBER);
        while self.slots[at] != 0 {
            let entry = (self.slots[at] & NUMBER) as usize - 1;
            if self.slots[at] & !NUMBER == tag && self.word(&self.entries[entry]) == word {
                return Ok(entry);
            }
            at = (at + 1) & mask;
        }
        Err((at, tag))
    }

    fn word(&self, entry: &Entry) -> &'static [u8] {
        &self.text.as_bytes()[entry.start as usize..entry.end as usize]
    }
}
