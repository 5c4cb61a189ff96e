//! The rounds of SM4 (GB/T 32907-2016, 6 and 7.1). A vector holds one byte of each of 32 blocks. So
//! rotating a word by whole bytes only renames its vectors.
//!
//! From the first round to the last, bytes keep the encoding of [`field`](super::field). The
//! constant that the S-box adds at its end is left out. After 32 rounds it is missing eight times
//! in each word, and these cancel each other out. Until then, the round keys compensate for it.

use fearless_simd::{prelude::*, u8x16, u8x32, x86::Avx2};

use super::field::{
    self, BACK_HALVES, BYTE, INTO, INTO_HALVES, INVERSE, QUOTIENT, SHIFTED_DOWN, SHIFTED_UP,
};
use super::{Keys, Sm4};

type Bytes = u8x32<Avx2>;

/// One word of each block.
type Word = [Bytes; 4];

/// The round keys in the form that [`encrypt`] needs.
pub(crate) fn keys(schedule: &[u32; 32]) -> Keys {
    let mut keys = [[0; 4]; 32];
    for (i, (key, word)) in keys.iter_mut().zip(schedule).enumerate() {
        // The constant is missing from the sum of three words either once or not at all.
        let missing = if (i / 4 + i % 4) % 2 == 1 { INTO[usize::from(LEFT_OUT)] } else { 0 };
        *key = word
            .to_be_bytes()
            .map(|byte| INTO[usize::from(byte)] ^ BYTE[usize::from(field::C)] ^ missing);
    }
    keys
}

/// The constant `c` of the S-box in each byte after the linear transformation.
const LEFT_OUT: u8 = field::C.rotate_left(2);

#[inline(always)]
pub(crate) fn encrypt(simd: Avx2, keys: &Keys, blocks: &mut [[u8; 16]; Sm4::BLOCKS]) {
    let mut x = [Bytes::splat(simd, 0); 16];
    for (x, bytes) in x.iter_mut().zip(blocks.as_flattened().as_chunks::<32>().0) {
        *x = Bytes::from_slice(simd, bytes);
    }
    // Nine steps would restore the order of the 512 bytes. After five, the same bytes of all blocks
    // are together.
    for _ in 0..5 {
        x = interleaved(x);
    }
    let into = Linear::new(simd, &INTO_HALVES);
    for x in &mut x {
        *x = into.of(*x);
    }
    let [a0, a1, a2, a3, b0, b1, b2, b3, c0, c1, c2, c3, d0, d1, d2, d3] = x;
    let (mut a, mut b, mut c, mut d) =
        ([a0, a1, a2, a3], [b0, b1, b2, b3], [c0, c1, c2, c3], [d0, d1, d2, d3]);
    let tables = Tables::new(simd);
    for [first, second, third, fourth] in keys.as_chunks::<4>().0 {
        tables.round(&mut a, [&b, &c, &d], first);
        tables.round(&mut b, [&c, &d, &a], second);
        tables.round(&mut c, [&d, &a, &b], third);
        tables.round(&mut d, [&a, &b, &c], fourth);
    }
    let [[a0, a1, a2, a3], [b0, b1, b2, b3], [c0, c1, c2, c3], [d0, d1, d2, d3]] = [a, b, c, d];
    let mut x = [d0, d1, d2, d3, c0, c1, c2, c3, b0, b1, b2, b3, a0, a1, a2, a3];
    let back = Linear::new(simd, &BACK_HALVES);
    for x in &mut x {
        *x = back.of(*x);
    }
    for _ in 0..4 {
        x = interleaved(x);
    }
    for (x, bytes) in x.iter().zip(blocks.as_flattened_mut().as_chunks_mut::<32>().0) {
        x.store_slice(bytes);
    }
}

/// Interleaves the bytes of the first and the second half.
#[inline(always)]
fn interleaved(x: [Bytes; 16]) -> [Bytes; 16] {
    let mut riffled = x;
    for i in 0..8 {
        (riffled[2 * i], riffled[2 * i + 1]) = x[i].interleave(x[i + 8]);
    }
    riffled
}

/// A table of sixteen values, which a byte below sixteen selects. A byte of 128 or more gives zero,
/// as `vpshufb` does and [`field`] requires.
#[derive(Clone, Copy)]
struct Table(Bytes);

impl Table {
    #[inline(always)]
    fn new(simd: Avx2, values: &[u8; 16]) -> Table {
        Table(Bytes::block_splat(u8x16::from_slice(simd, values)))
    }

    #[inline(always)]
    fn at(self, bytes: Bytes) -> Bytes {
        self.0.swizzle_dyn_within_blocks(bytes)
    }
}

struct Linear([Table; 2]);

impl Linear {
    #[inline(always)]
    fn new(simd: Avx2, [low, high]: &[[u8; 16]; 2]) -> Linear {
        Linear([Table::new(simd, low), Table::new(simd, high)])
    }

    #[inline(always)]
    fn of(&self, x: Bytes) -> Bytes {
        self.0[0].at(x & 15) ^ self.0[1].at(x >> 4)
    }
}

struct Tables {
    inverse: Table,
    quotient: Table,
    up: [Table; 2],
    down: [Table; 2],
}

impl Tables {
    #[inline(always)]
    fn new(simd: Avx2) -> Tables {
        Tables {
            inverse: Table::new(simd, &INVERSE),
            quotient: Table::new(simd, &QUOTIENT),
            up: [Table::new(simd, &SHIFTED_UP[0]), Table::new(simd, &SHIFTED_UP[1])],
            down: [Table::new(simd, &SHIFTED_DOWN[0]), Table::new(simd, &SHIFTED_DOWN[1])],
        }
    }

    #[inline(always)]
    fn round(&self, word: &mut Word, [x, y, z]: [&Word; 3], key: &[u8; 4]) {
        let [(up0, down0), (up1, down1), (up2, down2), (up3, down3)] = [
            self.substituted(x[0] ^ y[0] ^ z[0] ^ key[0]),
            self.substituted(x[1] ^ y[1] ^ z[1] ^ key[1]),
            self.substituted(x[2] ^ y[2] ^ z[2] ^ key[2]),
            self.substituted(x[3] ^ y[3] ^ z[3] ^ key[3]),
        ];
        // Byte 0 of the linear transformation is up0 + up1 + down1 + up2 + down2 + down3: all terms
        // except down0 and up3.
        let parts = [down0 ^ up3, down1 ^ up0, down2 ^ up1, down3 ^ up2];
        let all = parts[0] ^ parts[1] ^ parts[2] ^ parts[3];
        for (word, part) in word.iter_mut().zip(&parts) {
            *word ^= *part ^ all;
        }
    }

    /// Two values from the S-box's result: its sum with itself shifted up by two bits, and with
    /// itself shifted down by six.
    #[inline(always)]
    fn substituted(&self, x: Bytes) -> (Bytes, Bytes) {
        let (i, sum) = (x >> 4, x & 15);
        let j = i ^ sum;
        let quotient = self.quotient.at(sum);
        let p = self.inverse.at(self.inverse.at(i) ^ quotient) ^ j;
        let q = self.inverse.at(self.inverse.at(j) ^ quotient) ^ i;
        (self.up[0].at(p) ^ self.up[1].at(q), self.down[0].at(p) ^ self.down[1].at(q))
    }
}

#[cfg(test)]
mod tests {
    use super::super::S_BOX;
    use super::field::BACK;
    use super::*;
    use crate::vectors::Vectors;

    #[test]
    fn the_s_box_of_the_standard_for_all_bytes() {
        let Some(simd) = Vectors::new().map(Vectors::simd) else { return };
        let tables = Tables::new(simd);
        for x in 0..=255u8 {
            let (up, down) = tables.substituted(Bytes::splat(
                simd,
                INTO[usize::from(x)] ^ BYTE[usize::from(field::C)],
            ));
            let s = S_BOX[usize::from(x)] ^ field::C;
            let found = [up, down].map(|bytes| {
                bytes.as_slice().iter().map(|x| BACK[usize::from(*x)]).collect::<Vec<_>>()
            });
            assert_eq!(found, [vec![s ^ s << 2; 32], vec![s ^ s >> 6; 32]], "{x}");
        }
    }
}
