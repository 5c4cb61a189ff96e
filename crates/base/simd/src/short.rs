//! HMAC of many short messages under one key.
//!
//! Each message is copied once, with its padding, into a lane of the group for its number of
//! blocks. A full group is hashed at once. So nothing is sorted, and all lanes end together.

use crate::vectors::Vectors;
use crate::{BLOCK, Digest, Function, Message, WIDTH, Words, outer_block};

/// The highest number of blocks of a short message. Longer ones are better read in place.
const MOST_BLOCKS: usize = 6;

/// Computes the tags of short messages as they come.
pub(crate) struct ShortMacs<'a> {
    vectors: Vectors,
    function: Function,
    inner: [Words; 8],
    outer: [Words; 8],
    absorbed: u64,
    lead: &'a [u8],
    /// The group at index `n` has messages of `n + 1` blocks.
    groups: [Group; MOST_BLOCKS],
}

/// Padded messages with the same number of blocks that wait for more.
#[derive(Clone, Copy)]
#[repr(C, align(64))]
struct Group {
    lanes: [[[u8; BLOCK]; MOST_BLOCKS]; WIDTH],
    /// The index of each message's tag.
    places: [usize; WIDTH],
    filled: usize,
}

impl<'a> ShortMacs<'a> {
    /// Takes the key and the lead from `model`.
    pub(crate) fn new(vectors: Vectors, function: Function, model: &Message<'a>) -> Self {
        let empty =
            Group { lanes: [[[0; BLOCK]; MOST_BLOCKS]; WIDTH], places: [0; WIDTH], filled: 0 };
        ShortMacs {
            vectors,
            function,
            inner: model.inner.map(|word| Words([word; WIDTH])),
            outer: model.outer.map(|word| Words([word; WIDTH])),
            absorbed: model.absorbed,
            lead: model.lead,
            groups: [empty; MOST_BLOCKS],
        }
    }

    /// Takes the message whose tag is the last of `tags`, unless it is too long. The tag is written
    /// by this call or a later one.
    pub(crate) fn take(&mut self, body: &[u8], tags: &mut [Digest]) -> bool {
        let length = self.lead.len() + body.len();
        // The padding has at least one byte, and eight for the length.
        let last = (length + 8) / BLOCK;
        let Some(group) = self.groups.get_mut(last) else { return false };

        // The padding begins in one of the last two blocks.
        let blocks = &mut group.lanes[group.filled];
        blocks[last.saturating_sub(1)] = [0; BLOCK];
        blocks[last] = [0; BLOCK];
        let bits = (self.absorbed + length as u64) * 8;
        blocks[last][BLOCK - 8..].copy_from_slice(&bits.to_be_bytes());
        let bytes = blocks.as_flattened_mut();
        match self.lead {
            // The usual leads need no call of `memcpy`.
            [] => {}
            [lead] => bytes[0] = *lead,
            lead => bytes[..lead.len()].copy_from_slice(lead),
        }
        bytes[self.lead.len()..length].copy_from_slice(body);
        bytes[length] = 0x80;

        group.places[group.filled] = tags.len() - 1;
        group.filled += 1;
        if group.filled == WIDTH {
            self.hash(last, tags);
        }
        true
    }

    /// Writes the tags of the messages that still wait.
    pub(crate) fn finish(&mut self, tags: &mut [Digest]) {
        for last in 0..MOST_BLOCKS {
            if self.groups[last].filled > 0 {
                self.hash(last, tags);
            }
        }
    }

    /// Empties the group whose messages end with block `last`.
    fn hash(&mut self, last: usize, tags: &mut [Digest]) {
        let (vectors, group) = (self.vectors, &mut self.groups[last]);
        let mut inner = self.inner;
        for block in 0..=last {
            let words = vectors.words(&group.lanes.each_ref().map(|lane| &lane[block]));
            vectors.compress(self.function, &mut inner, &words);
        }
        let mut outer = self.outer;
        vectors.compress(self.function, &mut outer, &outer_block(&inner));
        for (place, tag) in group.places[..group.filled].iter().zip(&vectors.digests(&outer)) {
            tags[*place] = *tag;
        }
        group.filled = 0;
    }
}
