//! The shard layout: count, size and byte offsets.

use std::ops::Range;

use borsh::{BorshDeserialize, BorshSerialize};

use crate::encoding::invalid;
use crate::envelope::SEALED_CHUNK_BYTES;

/// The maximum number of shards of an object.
pub const MAX_PIECES: u8 = 64;
/// The maximum size of a stripe.
const MAX_STRIPE_BYTES: u32 = 16 << 20;
/// The maximum number of stripes in a segment.
const MAX_SEGMENT_STRIPES: u16 = 1024;
/// The maximum size of one shard's segment. A reader may have to hold `k` of them.
const MAX_SEGMENT_BYTES: u64 = 64 << 20;
/// The size of the blocks on which Reed-Solomon works.
const PIECE_ALIGNMENT: u64 = 64;
/// The size of a leaf in a table.
const LEAF_BYTES: usize = 32;

/// The parameters of the erasure code, and the sizes of its units.
#[derive(Clone, Copy, Debug, PartialEq, Eq, BorshSerialize)]
pub struct Scheme {
    needed: u8,
    total: u8,
    segment_stripes: u16,
    stripe_bytes: u32,
}

/// The reason why a scheme is not possible.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum SchemeError {
    /// The numbers of shards do not fit together.
    #[error("{needed} of {total} shards: at least 1, fewer than all, and at most 64 in all")]
    Shards {
        /// The number of shards that must suffice.
        needed: u8,
        /// The number of all shards.
        total: u8,
    },
    /// The stripe is empty or too large.
    #[error("stripes of {bytes} bytes, of 64 bytes to 16 MiB are possible")]
    Stripe {
        /// The requested size.
        bytes: u32,
    },
    /// The segment has no stripes or too many.
    #[error("segments of {stripes} stripes: 1 to 1,024, and at most 64 MiB a shard")]
    Segment {
        /// The requested number of stripes.
        stripes: u16,
    },
}

impl Scheme {
    /// A scheme in which any `needed` of `total` shards restore an object, with stripes and
    /// segments of the default size.
    ///
    /// # Errors
    /// Fails unless `needed` is at least one and less than `total`.
    pub fn new(needed: u8, total: u8) -> Result<Scheme, SchemeError> {
        // With few shards the pieces are large, and a member accepts segments of at most 8 MiB.
        let stripes = (7 * u16::from(needed)).min(16);
        Scheme::with_units(needed, total, SEALED_CHUNK_BYTES as u32, stripes)
    }

    /// A scheme with stripes of `stripe_bytes` and files of `segment_stripes` stripes.
    ///
    /// # Errors
    /// Fails if a number is outside its range.
    pub fn with_units(
        needed: u8,
        total: u8,
        stripe_bytes: u32,
        segment_stripes: u16,
    ) -> Result<Scheme, SchemeError> {
        if needed == 0 || needed >= total || total > MAX_PIECES {
            return Err(SchemeError::Shards { needed, total });
        }
        if !(64..=MAX_STRIPE_BYTES).contains(&stripe_bytes) {
            return Err(SchemeError::Stripe { bytes: stripe_bytes });
        }
        let scheme = Scheme { needed, total, stripe_bytes, segment_stripes };
        let largest = scheme.piece_bytes(stripe_bytes.into()) * u64::from(segment_stripes);
        if !(1..=MAX_SEGMENT_STRIPES).contains(&segment_stripes) || largest > MAX_SEGMENT_BYTES {
            return Err(SchemeError::Segment { stripes: segment_stripes });
        }
        Ok(scheme)
    }

    /// `k`, the number of shards that restore an object.
    pub fn needed(&self) -> u8 {
        self.needed
    }

    /// `n`, the number of all shards.
    pub fn total(&self) -> u8 {
        self.total
    }

    /// The number of sealed bytes in every stripe except the last.
    pub fn stripe_bytes(&self) -> u32 {
        self.stripe_bytes
    }

    /// The most memory that writing or reading with this scheme needs, without that of the source
    /// or sink.
    pub fn memory(&self) -> u64 {
        let piece = self.piece_bytes(self.stripe_bytes.into());
        // One segment of every shard, one stripe, and the work space of the code.
        u64::from(self.total) * piece * (u64::from(self.segment_stripes) + 4)
    }

    fn piece_bytes(&self, stripe_length: u64) -> u64 {
        stripe_length.div_ceil(self.needed.into()).next_multiple_of(PIECE_ALIGNMENT)
    }
}

/// Five of seven, in the default units. This is the usual size of a consortium.
impl Default for Scheme {
    fn default() -> Self {
        Scheme::new(5, 7).expect("5 of 7 is a code")
    }
}

impl BorshDeserialize for Scheme {
    fn deserialize_reader<R: borsh::io::Read>(reader: &mut R) -> borsh::io::Result<Self> {
        let needed = u8::deserialize_reader(reader)?;
        let total = u8::deserialize_reader(reader)?;
        let segment_stripes = u16::deserialize_reader(reader)?;
        let stripe_bytes = u32::deserialize_reader(reader)?;
        Scheme::with_units(needed, total, stripe_bytes, segment_stripes)
            .map_err(|error| invalid(error.to_string()))
    }
}

/// The places of the pieces of an object with a known length.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Layout {
    scheme: Scheme,
    length: u64,
}

impl Layout {
    /// The layout of `length` sealed bytes.
    pub fn new(scheme: Scheme, length: u64) -> Layout {
        Layout { scheme, length }
    }

    pub fn scheme(&self) -> &Scheme {
        &self.scheme
    }

    /// The number of sealed bytes.
    pub fn length(&self) -> u64 {
        self.length
    }

    /// The number of stripes.
    pub fn stripes(&self) -> u64 {
        self.length.div_ceil(self.scheme.stripe_bytes.into())
    }

    /// The number of segments.
    pub fn segments(&self) -> u64 {
        self.stripes().div_ceil(self.scheme.segment_stripes.into())
    }

    /// The segment that contains a stripe.
    pub fn segment_of(&self, stripe: u64) -> u64 {
        stripe / u64::from(self.scheme.segment_stripes)
    }

    /// The stripes of a segment.
    pub fn stripes_of(&self, segment: u64) -> Range<u64> {
        let size = u64::from(self.scheme.segment_stripes);
        let start = segment.saturating_mul(size).min(self.stripes());
        start..start.saturating_add(size).min(self.stripes())
    }

    /// The number of sealed bytes in a stripe.
    pub fn stripe_length(&self, stripe: u64) -> usize {
        let size = u64::from(self.scheme.stripe_bytes);
        let left = self.length.saturating_sub(stripe.saturating_mul(size));
        left.min(size) as usize
    }

    /// The size of each piece of a stripe.
    pub fn piece_bytes(&self, stripe: u64) -> usize {
        self.scheme.piece_bytes(self.stripe_length(stripe) as u64) as usize
    }

    /// The place of a stripe's piece in the segment file.
    pub fn piece_range(&self, stripe: u64) -> Range<usize> {
        // All pieces except the object's last one have the same size.
        let first = self.stripes_of(self.segment_of(stripe)).start;
        let full = self.scheme.piece_bytes(self.scheme.stripe_bytes.into());
        let start = ((stripe - first) * full) as usize;
        start..start + self.piece_bytes(stripe)
    }

    /// The place of the table, which is at the end of the segment file.
    pub fn table_range(&self, segment: u64) -> Range<usize> {
        let stripes = self.stripes_of(segment);
        let start = if stripes.is_empty() { 0 } else { self.piece_range(stripes.end - 1).end };
        let leaves = (stripes.end - stripes.start) as usize * usize::from(self.scheme.total);
        start..start + leaves * LEAF_BYTES
    }

    /// The size of a segment file, which is the same for every shard.
    pub fn segment_bytes(&self, segment: u64) -> usize {
        self.table_range(segment).end
    }

    /// The size of one whole shard.
    pub fn shard_bytes(&self) -> u64 {
        match self.segments() {
            0 => 0,
            count => {
                (count - 1) * self.segment_bytes(0) as u64 + self.segment_bytes(count - 1) as u64
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::Canonical;

    #[test]
    fn a_segment_of_any_default_scheme_fits_into_one_request() {
        for needed in 1..MAX_PIECES {
            let scheme = Scheme::new(needed, MAX_PIECES).unwrap();
            let stripe = scheme.piece_bytes(scheme.stripe_bytes.into()) + 64 * LEAF_BYTES as u64;
            assert!(stripe * u64::from(scheme.segment_stripes) <= 8 << 20, "{needed}");
        }
    }

    #[test]
    fn what_is_no_code_is_refused() {
        for (needed, total) in [(0, 3), (3, 3), (4, 3), (60, 65)] {
            assert_eq!(Scheme::new(needed, total), Err(SchemeError::Shards { needed, total }));
        }
        assert!(matches!(Scheme::with_units(5, 7, 63, 1), Err(SchemeError::Stripe { .. })));
        assert!(matches!(Scheme::with_units(5, 7, 64, 0), Err(SchemeError::Segment { .. })));
        assert!(matches!(Scheme::with_units(1, 7, 16 << 20, 5), Err(SchemeError::Segment { .. })));
    }

    #[test]
    fn a_scheme_that_cannot_be_is_not_decoded() {
        let bytes = Scheme::default().encode();
        assert_eq!(Scheme::decode(&bytes), Ok(Scheme::default()));
        for at in [0, 1] {
            let mut bytes = bytes.clone();
            bytes[at] = 0;
            assert!(Scheme::decode(&bytes).is_err());
        }
    }

    #[test]
    fn pieces_and_table_fill_a_segment_without_gaps() {
        let scheme = Scheme::with_units(3, 5, 1000, 4).unwrap();
        for length in [1, 999, 1000, 1001, 4000, 4001, 11_999] {
            let layout = Layout::new(scheme, length);
            let mut total = 0;
            for segment in 0..layout.segments() {
                let mut at = 0;
                for stripe in layout.stripes_of(segment) {
                    assert_eq!(layout.segment_of(stripe), segment);
                    assert_eq!(layout.piece_range(stripe).start, at);
                    at = layout.piece_range(stripe).end;
                    total += layout.stripe_length(stripe);
                }
                assert_eq!(layout.table_range(segment).start, at);
            }
            assert_eq!(total as u64, length);
        }
    }
}
