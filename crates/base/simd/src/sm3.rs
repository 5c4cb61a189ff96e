//! The compression function of SM3 (GB/T 32905-2016, 5.3), once in each lane.

use fearless_simd::{Simd, prelude::*, u32x8};

use crate::Words;

/// The constant of each round, rotated as the round requires (GB/T 32905-2016, 4.2 and 5.3.3).
const T: [u32; 64] = {
    let mut t = [0; 64];
    let mut j = 0;
    while j < 64 {
        let constant: u32 = if j < 16 { 0x79cc_4519 } else { 0x7a87_9d8a };
        t[j] = constant.rotate_left(j as u32 % 32);
        j += 1;
    }
    t
};

#[inline(always)]
fn left<S: Simd>(x: u32x8<S>, by: u32) -> u32x8<S> {
    (x << by) | (x >> (32 - by))
}

#[inline(always)]
pub(crate) fn compress<S: Simd>(simd: S, states: &mut [Words; 8], words: &[Words; 16]) {
    let mut w = [u32x8::splat(simd, 0); 68];
    for (w, word) in w.iter_mut().zip(words) {
        *w = u32x8::from_slice(simd, &word.0);
    }
    for j in 16..68 {
        let x = w[j - 16] ^ w[j - 9] ^ left(w[j - 3], 15);
        w[j] = (x ^ left(x, 15) ^ left(x, 23)) ^ left(w[j - 13], 7) ^ w[j - 6];
    }
    let start = states.map(|word| u32x8::from_slice(simd, &word.0));
    let [mut a, mut b, mut c, mut d, mut e, mut f, mut g, mut h] = start;
    macro_rules! round {
        (
            $j:expr, $first:ident, $second:ident,
            $a:ident $b:ident $c:ident $d:ident $e:ident $f:ident $g:ident $h:ident
        ) => {
            let turned = left($a, 12);
            let one = left(turned + $e + u32x8::splat(simd, T[$j]), 7);
            $d = $first($a, $b, $c) + $d + (one ^ turned) + (w[$j] ^ w[$j + 4]);
            let two = $second($e, $f, $g) + $h + one + w[$j];
            $b = left($b, 9);
            $f = left($f, 19);
            $h = two ^ left(two, 9) ^ left(two, 17);
        };
    }
    macro_rules! rounds {
        ($range:expr, $first:ident, $second:ident) => {
            for j in $range.step_by(4) {
                round!(j, $first, $second, a b c d e f g h);
                round!(j + 1, $first, $second, d a b c h e f g);
                round!(j + 2, $first, $second, c d a b g h e f);
                round!(j + 3, $first, $second, b c d a f g h e);
            }
        };
    }
    rounds!((0..16), odd, odd);
    rounds!((16..64), majority, choice);
    for ((state, start), end) in states.iter_mut().zip(start).zip([a, b, c, d, e, f, g, h]) {
        (start ^ end).store_slice(&mut state.0);
    }
}

#[inline(always)]
fn odd<S: Simd>(x: u32x8<S>, y: u32x8<S>, z: u32x8<S>) -> u32x8<S> {
    x ^ y ^ z
}

#[inline(always)]
fn majority<S: Simd>(x: u32x8<S>, y: u32x8<S>, z: u32x8<S>) -> u32x8<S> {
    (x & y) | (z & (x | y))
}

#[inline(always)]
fn choice<S: Simd>(x: u32x8<S>, y: u32x8<S>, z: u32x8<S>) -> u32x8<S> {
    z ^ (x & (y ^ z))
}
