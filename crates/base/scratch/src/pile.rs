//! Many pieces of data that are read back together.
//!
//! Each piece in the file ends with the place of the one before it. So those pieces take no memory,
//! however many they are.

use std::io::{self, ErrorKind};

use crate::store::{FilePlace, SpillStore};

/// Pieces in one [`SpillStore`], in no particular order.
#[derive(Default)]
pub struct Pile {
    in_memory: Vec<Vec<u8>>,
    /// The last piece that went to the file.
    top: Option<FilePlace>,
    in_file: usize,
}

impl Pile {
    /// A piece with room for so many more bytes need not be copied.
    pub const SPARE_BYTES: usize = FilePlace::SIZE;

    /// # Errors
    /// The file cannot be written.
    pub fn push(&mut self, store: &SpillStore, mut piece: Vec<u8>) -> io::Result<()> {
        if store.reserve(piece.capacity()) {
            self.in_memory.push(piece);
            return Ok(());
        }
        if let Some(below) = &self.top {
            piece.extend_from_slice(&below.to_bytes());
        }
        self.top = Some(store.write(piece)?);
        self.in_file += 1;
        Ok(())
    }

    /// # Errors
    /// The file cannot be read, or is not as it was written.
    pub fn into_pieces(self, store: &SpillStore) -> io::Result<Vec<Vec<u8>>> {
        let Pile { in_memory: mut pieces, mut top, in_file } = self;
        for remaining in (0..in_file).rev() {
            let mut piece = store.read(&top.take().ok_or(ErrorKind::InvalidData)?)?;
            if remaining > 0 {
                let (own, below) = piece.split_last_chunk().ok_or(ErrorKind::InvalidData)?;
                top = Some(FilePlace::from_bytes(below));
                piece.truncate(own.len());
            }
            pieces.push(piece);
        }
        Ok(pieces)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn piles_that_share_a_store_return_their_own_pieces() {
        for budget in [0, 500, usize::MAX / 2] {
            let store = SpillStore::temporary(budget);
            let (mut piles, mut expected) = <([Pile; 3], [Vec<Vec<u8>>; 3])>::default();
            for number in 0..100 {
                let (at, piece) = (usize::from(number % 2), vec![number; number.into()]);
                piles[at].push(&store, piece.clone()).unwrap();
                expected[at].push(piece);
            }
            for (pile, expected) in piles.into_iter().zip(expected) {
                let mut pieces = pile.into_pieces(&store).unwrap();
                pieces.sort();
                assert_eq!(pieces, expected);
            }
        }
    }
}
