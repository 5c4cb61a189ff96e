//! Turns eight messages into vectors that hold one word of each, and back.

use std::arch::x86_64::{
    __m256i, _mm256_permute2x128_si256, _mm256_set_epi64x, _mm256_setzero_si256,
    _mm256_shuffle_epi8, _mm256_unpackhi_epi32, _mm256_unpackhi_epi64, _mm256_unpacklo_epi32,
    _mm256_unpacklo_epi64,
};

use fearless_simd::{kernel, prelude::*, u8x32, u32x8};

use crate::{BLOCK, Digest, State, WIDTH, Words};

// Loops are used instead of closures, which would not be inlined.

kernel!(
    /// The words of the blocks, side by side.
    pub(crate) fn words(simd: Avx2, blocks: &[&[u8; BLOCK]; WIDTH]) -> [Words; 16] {
        let mut words = [Words([0; WIDTH]); 16];
        for (half, words) in words.as_chunks_mut::<8>().0.iter_mut().enumerate() {
            let mut rows = [_mm256_setzero_si256(); WIDTH];
            for (row, block) in rows.iter_mut().zip(blocks) {
                *row = swap_bytes(u8x32::from_slice(simd, &block[32 * half..][..32]).into());
            }
            for (words, column) in words.iter_mut().zip(transposed(rows)) {
                u32x8::simd_from(simd, column).store_slice(&mut words.0);
            }
        }
        words
    }
);

kernel!(
    /// The words of the states, side by side.
    pub(crate) fn states(simd: Avx2, states: &[&State; WIDTH]) -> [Words; 8] {
        let mut rows = [_mm256_setzero_si256(); WIDTH];
        for (row, state) in rows.iter_mut().zip(states) {
            *row = u32x8::from_slice(simd, *state).into();
        }
        let mut words = [Words([0; WIDTH]); 8];
        for (words, column) in words.iter_mut().zip(transposed(rows)) {
            u32x8::simd_from(simd, column).store_slice(&mut words.0);
        }
        words
    }
);

kernel!(
    /// The digest of each lane.
    pub(crate) fn digests(simd: Avx2, states: &[Words; 8]) -> [Digest; WIDTH] {
        let mut rows = [_mm256_setzero_si256(); 8];
        for (row, words) in rows.iter_mut().zip(states) {
            *row = u32x8::from_slice(simd, &words.0).into();
        }
        let mut digests = [[0; 32]; WIDTH];
        for (digest, column) in digests.iter_mut().zip(transposed(rows)) {
            u8x32::simd_from(simd, swap_bytes(column)).store_slice(digest);
        }
        digests
    }
);

/// Reverses the bytes of each word. Both hash functions read the highest byte first.
#[inline]
#[target_feature(enable = "avx2")]
fn swap_bytes(words: __m256i) -> __m256i {
    let (low, high) = (0x0405_0607_0001_0203, 0x0c0d_0e0f_0809_0a0b);
    _mm256_shuffle_epi8(words, _mm256_set_epi64x(high, low, high, low))
}

/// The columns of a square of words. It interleaves words, then pairs, then halves.
#[inline]
#[target_feature(enable = "avx2")]
fn transposed(rows: [__m256i; 8]) -> [__m256i; 8] {
    let mut fours = rows;
    for four in fours.as_chunks_mut().0 {
        let [a, b, c, d] = *four;
        let low = [_mm256_unpacklo_epi32(a, b), _mm256_unpacklo_epi32(c, d)];
        let high = [_mm256_unpackhi_epi32(a, b), _mm256_unpackhi_epi32(c, d)];
        *four = [
            _mm256_unpacklo_epi64(low[0], low[1]),
            _mm256_unpackhi_epi64(low[0], low[1]),
            _mm256_unpacklo_epi64(high[0], high[1]),
            _mm256_unpackhi_epi64(high[0], high[1]),
        ];
    }
    let mut columns = rows;
    for at in 0..4 {
        columns[at] = _mm256_permute2x128_si256::<0x20>(fours[at], fours[at + 4]);
        columns[at + 4] = _mm256_permute2x128_si256::<0x31>(fours[at], fours[at + 4]);
    }
    columns
}
