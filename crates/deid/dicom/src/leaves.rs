//! The Merkle leaves of images.
//!
//! Hashing is most of the work on a large image. A processor hashes two messages side by side
//! almost as fast as one, so images are hashed together.

use medveil_deid_core::merkle::{Hash, LEAF};
use medveil_deid_core::study::{Keyed, Prf, tags};

/// The size of the blocks of SHA-256 and SM3, in bytes.
const BLOCK: usize = 64;
/// The least padding of a message, in bytes (FIPS 180-4, 5.1.1).
const PADDING: usize = 9;

/// [`medveil_deid_core::merkle::leaf`] of each image. An image is given in parts.
pub(crate) fn leaves(key: &Prf, images: &[Vec<&[u8]>]) -> Vec<Hash> {
    let key = key.after(&[LEAF]);
    let images: Vec<_> = images.iter().map(|parts| split_last(parts)).collect();
    // Only messages with the same number of blocks go side by side. So each image is cut into a
    // front of whole blocks, which is hashed alone, and a tail that is padded to this many.
    let blocks = images.iter().map(|(_, last)| last.len() / BLOCK).min().unwrap_or_default();
    let cut: Vec<(Prf, &[u8])> = (images.iter())
        .map(|(others, last)| {
            let size = 1 + others.iter().map(|part| part.len()).sum::<usize>() + last.len();
            let padding = (size + PADDING).next_multiple_of(BLOCK) - size;
            let tail = (blocks * BLOCK).saturating_sub(padding);
            let (front, tail) = last.split_at(last.len() - tail);
            (others.iter().fold(key.clone(), |key, part| key.after(part)).after(front), tail)
        })
        .collect();
    tags(&cut.iter().map(|(prf, body)| Keyed { prf, lead: &[], body }).collect::<Vec<_>>())
}

/// The last part that is not empty, after the parts before it.
fn split_last<'a, 'b>(parts: &'a [&'b [u8]]) -> (&'a [&'b [u8]], &'b [u8]) {
    let last = parts.iter().rposition(|part| !part.is_empty());
    last.map_or((&[], &[]), |at| (&parts[..at], parts[at]))
}

#[cfg(test)]
mod tests {
    use medveil_deid_core::merkle::leaf;
    use medveil_deid_core::study::Suite;

    use super::*;

    #[test]
    fn images_that_are_hashed_together_have_the_leaves_that_they_have_alone() {
        let bytes: Vec<u8> = (0..700u32).map(|at| (at * at % 251) as u8).collect();
        for suite in [Suite::International, Suite::National] {
            let key = Prf::new(suite, &[7; 32]);
            for size in 0..400 {
                let (first, second) = (&bytes[..size], &bytes[size / 3..]);
                let (front, rest) = second.split_at(size % 70);
                assert_eq!(
                    leaves(&key, &[vec![first], vec![front, rest, &[]]]),
                    [leaf(&key, first), leaf(&key, second)],
                    "{size}"
                );
            }
        }
    }
}
