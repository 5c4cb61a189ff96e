//! A message and its padding.

use crate::{BLOCK, State};

/// A message that is hashed under a key: first `lead`, then `body`.
#[derive(Clone, Copy, Debug)]
pub struct Message<'a> {
    /// The state after the key's inner block, and after all further whole blocks.
    pub inner: &'a State,
    /// The state after the key's outer block.
    pub outer: &'a State,
    /// The number of bytes that `inner` already includes, a multiple of [`BLOCK`].
    pub absorbed: u64,
    /// The first part. It is short and the same for many messages.
    pub lead: &'a [u8],
    /// The second part.
    pub body: &'a [u8],
}

/// Memory for the blocks that don't lie within a body.
#[derive(Clone, Copy)]
pub(crate) struct Room([[u8; BLOCK]; 2]);

impl Room {
    pub(crate) const EMPTY: Room = Room([[0; BLOCK]; 2]);
}

/// The bytes after a message, but for its length.
const PADDING: [u8; BLOCK] = {
    let mut padding = [0; BLOCK];
    padding[0] = 0x80;
    padding
};

impl<'a> Message<'a> {
    fn len(&self) -> usize {
        self.lead.len() + self.body.len()
    }

    /// The number of blocks to compress, including the padding (FIPS 180-4, 5.1.1; GB/T 32905-2016,
    /// 5.2).
    pub(crate) fn blocks(&self) -> u32 {
        u32::try_from((self.len() + 9).div_ceil(BLOCK)).expect("a message is shorter than 256 GiB")
    }

    /// Block `k`. It is read in place if it lies within the body, and otherwise put together in
    /// `room`.
    #[inline]
    pub(crate) fn block<'b>(&self, k: u32, room: &'b mut Room) -> &'b [u8; BLOCK]
    where
        'a: 'b,
    {
        let at = k as usize * BLOCK;
        let rest = at.checked_sub(self.lead.len()).and_then(|from| self.body.get(from..));
        match rest.and_then(<[u8]>::first_chunk) {
            Some(block) => block,
            None => self.edge(at, rest.map(<[u8]>::len), room),
        }
    }

    /// The block at `at`, which is one of the first or last. `rest` is the number of bytes of the
    /// body from there on, if the block begins within it. The usual cases copy a fixed number of
    /// bytes, which needs neither a call nor a branch.
    fn edge<'b>(&self, at: usize, rest: Option<usize>, room: &'b mut Room) -> &'b [u8; BLOCK] {
        if let (Some(rest), Some(last)) = (rest, self.body.last_chunk()) {
            room.0 = [*last, PADDING];
            let block = room.0.as_flattened_mut()[BLOCK - rest..].first_chunk_mut();
            let block = block.expect("the padding follows the rest");
            self.write_length(at, block);
            return block;
        }
        let [block, _] = &mut room.0;
        match (at, self.lead, self.body.first_chunk::<{ BLOCK - 1 }>()) {
            (0, [lead], Some(first)) => {
                block[0] = *lead;
                block[1..].copy_from_slice(first);
            }
            _ => self.put_together(at, block),
        }
        block
    }

    fn put_together(&self, at: usize, room: &mut [u8; BLOCK]) {
        *room = [0; BLOCK];
        let lead = self.lead.get(at..).unwrap_or_default();
        let lead = &lead[..lead.len().min(BLOCK)];
        if !lead.is_empty() {
            room[..lead.len()].copy_from_slice(lead);
        }
        let body =
            self.body.get((at + lead.len()).saturating_sub(self.lead.len())..).unwrap_or_default();
        let body = &body[..body.len().min(BLOCK - lead.len())];
        room[lead.len()..lead.len() + body.len()].copy_from_slice(body);
        let length = self.len();
        if (at..at + BLOCK).contains(&length) {
            room[length - at] = 0x80;
        }
        self.write_length(at, room);
    }

    /// Writes the length of the message into the block at `at`, if that is the last.
    #[inline]
    fn write_length(&self, at: usize, block: &mut [u8; BLOCK]) {
        if self.len() + 9 <= at + BLOCK {
            let bits = (self.absorbed + self.len() as u64) * 8;
            block[BLOCK - 8..].copy_from_slice(&bits.to_be_bytes());
        }
    }
}
