//! The table of a segment, and the check of a segment file.

use super::fault::FaultKind;
use super::merkle::{self, Piece};
use super::scheme::Layout;
use crate::Digest;

/// The leaves of a segment's pieces, ordered by stripe and then by shard.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Table {
    leaves: Vec<Digest>,
    total: usize,
    first: u64,
}

impl Table {
    /// The table of these leaves.
    pub(super) fn new(leaves: Vec<Digest>, total: u8, first: u64) -> Table {
        Table { leaves, total: total.into(), first }
    }

    /// Reads the table of `segment` and compares it with the digest in the manifest.
    ///
    /// # Errors
    /// Fails if its length or digest is wrong.
    pub fn check(
        bytes: &[u8],
        layout: &Layout,
        segment: u64,
        digest: &Digest,
    ) -> Result<Table, FaultKind> {
        let expected = layout.table_range(segment).len();
        if bytes.len() != expected {
            return Err(FaultKind::Length { found: bytes.len() as u64, expected: expected as u64 });
        }
        let leaves = bytes.as_chunks().0.iter().copied().map(Digest).collect();
        let table = Table::new(leaves, layout.scheme().total(), layout.stripes_of(segment).start);
        if table.digest() == *digest { Ok(table) } else { Err(FaultKind::WrongTable) }
    }

    /// The digest for the manifest: the root over the roots of the stripes.
    pub fn digest(&self) -> Digest {
        let stripes: Vec<Digest> = self.leaves.chunks(self.total).map(merkle::root).collect();
        merkle::root(&stripes)
    }

    /// The leaf of a piece.
    pub fn leaf(&self, shard: u8, stripe: u64) -> Digest {
        self.leaves[(stripe - self.first) as usize * self.total + usize::from(shard)]
    }

    /// The encoded table, with which every segment file ends.
    pub fn to_bytes(&self) -> Vec<u8> {
        self.leaves.iter().flat_map(|leaf| leaf.0).collect()
    }

    /// Whether `piece` is the piece of `shard` in `stripe`.
    pub fn matches(&self, shard: u8, stripe: u64, piece: &[u8]) -> bool {
        Piece { shard, stripe, bytes: piece }.leaf() == self.leaf(shard, stripe)
    }

    /// Checks several pieces, which are hashed together.
    pub(super) fn match_each(&self, pieces: &[Piece<'_>]) -> Vec<bool> {
        let leaves = merkle::leaves(pieces);
        pieces
            .iter()
            .zip(leaves)
            .map(|(piece, leaf)| leaf == self.leaf(piece.shard, piece.stripe))
            .collect()
    }
}

/// Checks whole segment files. A member does this with the files that it receives and those on its
/// disk.
#[derive(Clone, Copy, Debug)]
pub struct SegmentCheck<'m> {
    layout: Layout,
    segments: &'m [Digest],
}

impl<'m> SegmentCheck<'m> {
    /// A checker for files of an object with this layout and these digests of its tables.
    pub fn new(layout: Layout, segments: &'m [Digest]) -> SegmentCheck<'m> {
        SegmentCheck { layout, segments }
    }

    /// Checks the file of one shard's segment: its length, its table and each of its pieces.
    ///
    /// # Errors
    /// The first fault.
    pub fn check(&self, shard: u8, segment: u64, bytes: &[u8]) -> Result<(), FaultKind> {
        let digest = usize::try_from(segment).ok().and_then(|segment| self.segments.get(segment));
        let (Some(digest), true) = (digest, shard < self.layout.scheme().total()) else {
            return Err(FaultKind::Unknown);
        };
        let expected = self.layout.segment_bytes(segment);
        if bytes.len() != expected {
            return Err(FaultKind::Length { found: bytes.len() as u64, expected: expected as u64 });
        }
        let table =
            Table::check(&bytes[self.layout.table_range(segment)], &self.layout, segment, digest)?;
        let pieces: Vec<_> = self
            .layout
            .stripes_of(segment)
            .map(|stripe| Piece { shard, stripe, bytes: &bytes[self.layout.piece_range(stripe)] })
            .collect();
        match pieces.iter().zip(table.match_each(&pieces)).find(|(_, matches)| !matches) {
            Some((Piece { stripe, .. }, _)) => Err(FaultKind::WrongPiece { stripe: *stripe }),
            None => Ok(()),
        }
    }
}
