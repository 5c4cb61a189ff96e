//! The hashes that commit to the pieces of shards.

use medveil_lanes::{Function, Lanes, Message};

use crate::Digest;
use crate::digest::tagged_hash;

/// A piece with its shard and stripe.
#[derive(Clone, Copy)]
pub(super) struct Piece<'a> {
    pub(super) shard: u8,
    pub(super) stripe: u64,
    pub(super) bytes: &'a [u8],
}

const PIECE: &str = "medveil/vault/piece/v1";

impl Piece<'_> {
    /// The hash of the piece and its place.
    pub(super) fn leaf(&self) -> Digest {
        tagged_hash(PIECE, &[&[self.shard], &self.stripe.to_le_bytes(), self.bytes])
    }
}

/// The leaves of several pieces. They are hashed side by side, since hashing is most of the work of
/// custody.
pub(super) fn leaves(pieces: &[Piece<'_>]) -> Vec<Digest> {
    match Lanes::new(Function::Sha256) {
        Some(lanes) if pieces.len() > 1 => side_by_side(lanes, pieces),
        _ => pieces.iter().map(Piece::leaf).collect(),
    }
}

fn side_by_side(lanes: Lanes, pieces: &[Piece<'_>]) -> Vec<Digest> {
    let initial = Function::Sha256.initial();
    let leads: Vec<Vec<u8>> = pieces
        .iter()
        .map(|piece| [PIECE.as_bytes(), &[0, piece.shard], &piece.stripe.to_le_bytes()].concat())
        .collect();
    let messages: Vec<_> = pieces
        .iter()
        .zip(&leads)
        .map(|(piece, lead)| Message {
            inner: &initial,
            outer: &initial,
            absorbed: 0,
            lead,
            body: piece.bytes,
        })
        .collect();
    let mut digests = vec![[0; 32]; pieces.len()];
    lanes.digests(&messages, &mut digests);
    digests.into_iter().map(Digest).collect()
}

/// The root of the tree over `leaves`. It does not commit to their number, which the reader knows.
pub(super) fn root(leaves: &[Digest]) -> Digest {
    let mut level = leaves.to_vec();
    while level.len() > 1 {
        level = level
            .chunks(2)
            .map(|pair| match pair {
                [left, right] => tagged_hash("medveil/vault/node/v1", &[&left.0, &right.0]),
                // A single node moves up unchanged. If it were paired with itself, two lists of
                // different lengths could have the same root.
                alone => alone[0],
            })
            .collect();
    }
    level.first().copied().unwrap_or_else(|| tagged_hash("medveil/vault/empty/v1", &[]))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn pieces_side_by_side_have_the_leaves_that_they_have_alone() {
        let Some(lanes) = Lanes::forced(Function::Sha256) else { return };
        let bytes: Vec<u8> = (0..1000u32).map(|i| (i * 7 + i / 256) as u8).collect();
        let pieces: Vec<_> = (0..21)
            .map(|shard| Piece {
                shard,
                stripe: 300 + u64::from(shard),
                bytes: &bytes[..usize::from(shard) * 50],
            })
            .collect();
        let alone: Vec<_> = pieces.iter().map(Piece::leaf).collect();
        assert_eq!(side_by_side(lanes, &pieces), alone);
        assert_eq!(leaves(&pieces), alone);
    }
}
