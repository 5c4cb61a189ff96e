//! The compression function of SHA-256 (FIPS 180-4, 6.2.2), once in each lane.

use fearless_simd::{Simd, prelude::*, u32x8};

use crate::Words;

/// The constants of the rounds (FIPS 180-4, 4.2.2).
pub(crate) const K: [u32; 64] = [
    0x428a2f98, 0x71374491, 0xb5c0fbcf, 0xe9b5dba5, 0x3956c25b, 0x59f111f1, 0x923f82a4, 0xab1c5ed5,
    0xd807aa98, 0x12835b01, 0x243185be, 0x550c7dc3, 0x72be5d74, 0x80deb1fe, 0x9bdc06a7, 0xc19bf174,
    0xe49b69c1, 0xefbe4786, 0x0fc19dc6, 0x240ca1cc, 0x2de92c6f, 0x4a7484aa, 0x5cb0a9dc, 0x76f988da,
    0x983e5152, 0xa831c66d, 0xb00327c8, 0xbf597fc7, 0xc6e00bf3, 0xd5a79147, 0x06ca6351, 0x14292967,
    0x27b70a85, 0x2e1b2138, 0x4d2c6dfc, 0x53380d13, 0x650a7354, 0x766a0abb, 0x81c2c92e, 0x92722c85,
    0xa2bfe8a1, 0xa81a664b, 0xc24b8b70, 0xc76c51a3, 0xd192e819, 0xd6990624, 0xf40e3585, 0x106aa070,
    0x19a4c116, 0x1e376c08, 0x2748774c, 0x34b0bcb5, 0x391c0cb3, 0x4ed8aa4a, 0x5b9cca4f, 0x682e6ff3,
    0x748f82ee, 0x78a5636f, 0x84c87814, 0x8cc70208, 0x90befffa, 0xa4506ceb, 0xbef9a3f7, 0xc67178f2,
];

#[inline(always)]
fn right<S: Simd>(x: u32x8<S>, by: u32) -> u32x8<S> {
    (x >> by) | (x << (32 - by))
}

#[inline(always)]
pub(crate) fn compress<S: Simd>(simd: S, states: &mut [Words; 8], words: &[Words; 16]) {
    let mut w = [u32x8::splat(simd, 0); 16];
    let start = states.map(|word| u32x8::from_slice(simd, &word.0));
    let [mut a, mut b, mut c, mut d, mut e, mut f, mut g, mut h] = start;
    // Sixteen rounds are written out by name, since a loop would keep the variables in memory.
    macro_rules! rounds {
        ($constants:expr, $word:ident) => {
            rounds! { $constants, $word:
                0 a b c d e f g h; 1 h a b c d e f g; 2 g h a b c d e f; 3 f g h a b c d e;
                4 e f g h a b c d; 5 d e f g h a b c; 6 c d e f g h a b; 7 b c d e f g h a;
                8 a b c d e f g h; 9 h a b c d e f g; 10 g h a b c d e f; 11 f g h a b c d e;
                12 e f g h a b c d; 13 d e f g h a b c; 14 c d e f g h a b; 15 b c d e f g h a;
            }
        };
        (
            $constants:expr, $word:ident:
            $(
                $i:literal $a:ident $b:ident $c:ident $d:ident $e:ident $f:ident $g:ident $h:ident;
            )*
        ) => { $(
            w[$i] = $word!($i);
            let choice = $g ^ ($e & ($f ^ $g));
            let majority = $b ^ (($a ^ $b) & ($b ^ $c));
            let t1 = $h + (w[$i] + u32x8::splat(simd, $constants[$i])) + choice
                + (right($e, 6) ^ right($e, 11) ^ right($e, 25));
            $d += t1;
            $h = t1 + (right($a, 2) ^ right($a, 13) ^ right($a, 22)) + majority;
        )* };
    }
    macro_rules! given {
        ($i:literal) => {
            u32x8::from_slice(simd, &words[$i].0)
        };
    }
    macro_rules! derived {
        ($i:literal) => {{
            let (x, y) = (w[($i + 1) % 16], w[($i + 14) % 16]);
            let x = right(x, 7) ^ right(x, 18) ^ (x >> 3);
            let y = right(y, 17) ^ right(y, 19) ^ (y >> 10);
            w[$i] + w[($i + 9) % 16] + x + y
        }};
    }
    rounds!(K, given);
    for constants in K[16..].as_chunks::<16>().0 {
        rounds!(constants, derived);
    }
    for ((state, start), end) in states.iter_mut().zip(start).zip([a, b, c, d, e, f, g, h]) {
        (start + end).store_slice(&mut state.0);
    }
}
