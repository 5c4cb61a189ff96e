//! Hashes two messages at once with the CPU's SHA-256 instructions.
//!
//! Each of these instructions must wait for the previous one. Meanwhile the processor can work on a
//! second message. This takes 26 ns per block instead of 48 on an AMD EPYC.

use std::arch::x86_64::{
    __m128i, _mm_add_epi32, _mm_alignr_epi8, _mm_extract_epi32, _mm_set_epi32, _mm_set_epi64x,
    _mm_setzero_si128, _mm_sha256msg1_epu32, _mm_sha256msg2_epu32, _mm_sha256rnds2_epu32,
    _mm_shuffle_epi8, _mm_shuffle_epi32,
};

use crate::sha256::K;
use crate::{BLOCK, State};

/// The proof that this processor has the instructions.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Twins(());

/// Four words of each message.
type FourWords<const N: usize> = [__m128i; N];

impl Twins {
    pub(crate) fn new() -> Option<Twins> {
        let there = std::arch::is_x86_feature_detected!("sha")
            && std::arch::is_x86_feature_detected!("sse4.1");
        there.then_some(Twins(()))
    }

    /// Runs one compression for each message.
    pub(crate) fn compress<const N: usize>(
        self,
        states: &mut [State; N],
        blocks: &[&[u8; BLOCK]; N],
    ) {
        // SAFETY: `self` exists only if the processor has reported these instructions.
        #[expect(unsafe_code, reason = "the compiler cannot know what the processor has")]
        unsafe {
            compress(states, blocks);
        }
    }
}

/// The compression function (FIPS 180-4, 6.2.2). The instructions need the words in this order: a,
/// b, e and f in one vector, and c, d, g and h in the other.
// Loops are used instead of closures. Closures would not be inlined, since the functions that call
// them lack the target feature.
#[target_feature(enable = "sha,sse4.1")]
fn compress<const N: usize>(states: &mut [State; N], blocks: &[&[u8; BLOCK]; N]) {
    let nothing = [_mm_setzero_si128(); N];
    let (mut abef, mut cdgh) = (nothing, nothing);
    let [mut w0, mut w1, mut w2, mut w3] = [nothing; 4];
    for lane in 0..N {
        let [a, b, c, d, e, f, g, h] = states[lane].map(u32::cast_signed);
        abef[lane] = _mm_set_epi32(a, b, e, f);
        cdgh[lane] = _mm_set_epi32(c, d, g, h);
        let (chunks, _) = blocks[lane].as_chunks();
        w0[lane] = words(chunks[0], chunks[1]);
        w1[lane] = words(chunks[2], chunks[3]);
        w2[lane] = words(chunks[4], chunks[5]);
        w3[lane] = words(chunks[6], chunks[7]);
    }
    let start = (abef, cdgh);
    let (sixteens, _) = K.as_chunks::<16>();
    for constants in &sixteens[..3] {
        let (fours, _) = constants.as_chunks();
        rounds(&mut abef, &mut cdgh, &w0, fours[0]);
        next(&mut w0, &w1, &w2, &w3);
        rounds(&mut abef, &mut cdgh, &w1, fours[1]);
        next(&mut w1, &w2, &w3, &w0);
        rounds(&mut abef, &mut cdgh, &w2, fours[2]);
        next(&mut w2, &w3, &w0, &w1);
        rounds(&mut abef, &mut cdgh, &w3, fours[3]);
        next(&mut w3, &w0, &w1, &w2);
    }
    let (fours, _) = sixteens[3].as_chunks();
    rounds(&mut abef, &mut cdgh, &w0, fours[0]);
    rounds(&mut abef, &mut cdgh, &w1, fours[1]);
    rounds(&mut abef, &mut cdgh, &w2, fours[2]);
    rounds(&mut abef, &mut cdgh, &w3, fours[3]);
    for lane in 0..N {
        let first = _mm_add_epi32(abef[lane], start.0[lane]);
        let second = _mm_add_epi32(cdgh[lane], start.1[lane]);
        let state = [
            _mm_extract_epi32::<3>(first),
            _mm_extract_epi32::<2>(first),
            _mm_extract_epi32::<3>(second),
            _mm_extract_epi32::<2>(second),
            _mm_extract_epi32::<1>(first),
            _mm_extract_epi32::<0>(first),
            _mm_extract_epi32::<1>(second),
            _mm_extract_epi32::<0>(second),
        ];
        states[lane] = state.map(i32::cast_unsigned);
    }
}

/// A quarter of a block: four words in big-endian order.
#[target_feature(enable = "sha,sse4.1")]
#[inline]
fn words(first: [u8; 8], second: [u8; 8]) -> __m128i {
    let turn = _mm_set_epi64x(0x0c0d_0e0f_0809_0a0b, 0x0405_0607_0001_0203);
    _mm_shuffle_epi8(_mm_set_epi64x(i64::from_le_bytes(second), i64::from_le_bytes(first)), turn)
}

/// Runs four rounds with their constants.
#[target_feature(enable = "sha,sse4.1")]
#[inline]
fn rounds<const N: usize>(
    abef: &mut FourWords<N>,
    cdgh: &mut FourWords<N>,
    words: &FourWords<N>,
    [k, l, m, n]: [u32; 4],
) {
    let constants =
        _mm_set_epi32(n.cast_signed(), m.cast_signed(), l.cast_signed(), k.cast_signed());
    for lane in 0..N {
        let four = _mm_add_epi32(words[lane], constants);
        cdgh[lane] = _mm_sha256rnds2_epu32(cdgh[lane], abef[lane], four);
        abef[lane] = _mm_sha256rnds2_epu32(abef[lane], cdgh[lane], _mm_shuffle_epi32::<0x0e>(four));
    }
}

/// Replaces the oldest four of sixteen words of the schedule by the next four.
#[target_feature(enable = "sha,sse4.1")]
#[inline]
fn next<const N: usize>(
    oldest: &mut FourWords<N>,
    second: &FourWords<N>,
    third: &FourWords<N>,
    newest: &FourWords<N>,
) {
    for lane in 0..N {
        let sum = _mm_add_epi32(
            _mm_sha256msg1_epu32(oldest[lane], second[lane]),
            _mm_alignr_epi8::<4>(newest[lane], third[lane]),
        );
        oldest[lane] = _mm_sha256msg2_epu32(sum, newest[lane]);
    }
}
