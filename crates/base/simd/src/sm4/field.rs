//! The S-box of SM4 as algebra, with tables of sixteen values.
//!
//! The S-box is `A(1 / (A(x) + c)) + c` in the field of 256 elements, with `A` and `c` as below.
//! Vectors can look up only sixteen values at a time. So the inversion is split as Hamburg does for
//! AES ("Accelerating AES with Vector Permute Instructions", 2009). An element is `iα + jβ`, where
//! `i` and `j` belong to the subfield of sixteen elements and take four bits each, and `β = 1 / α`.
//! With `t = α + β`:
//!
//! ```text
//! p = 1 / (1/i + t²/(i+j)) + j
//! q = 1 / (1/j + t²/(i+j)) + i
//! 1 / (iα + jβ) = (β²/p + α²/q) / t³
//! ```
//!
//! In the byte that encodes an element, the high half is `i` and the low half is `i + j`.

/// The constant that the S-box adds before and after the inversion.
pub(super) const C: u8 = 0xd3;

const ALPHA: u8 = power(2, 15);
const BETA: u8 = power(ALPHA, 16);
const T: u8 = ALPHA ^ BETA;

/// The element of the subfield that four bits encode.
const SMALL: [u8; 16] = {
    let mut small = [0; 16];
    let mut bits = 1usize;
    while bits < 16 {
        // The highest bit adds a power of an element that generates the subfield.
        let highest = bits.ilog2() as usize;
        small[bits] = small[bits ^ 1 << highest] ^ power(2, 17 * highest);
        bits += 1;
    }
    small
};

/// Represents 1/0. Looking it up gives zero.
const INFINITE: u8 = 0x80;

/// The element that a byte encodes.
const ELEMENT: [u8; 256] = {
    let mut elements = [0; 256];
    let mut byte = 0;
    while byte < 256 {
        let (i, j) = (byte >> 4, byte >> 4 ^ byte & 15);
        elements[byte] = times(SMALL[i], ALPHA) ^ times(SMALL[j], BETA);
        byte += 1;
    }
    elements
};

/// The byte that encodes an element.
pub(super) const BYTE: [u8; 256] = inverted(&ELEMENT);

/// Maps a byte of text to the code of `A` of that byte.
pub(super) const INTO: [u8; 256] = {
    let mut into = [0; 256];
    let mut x = 0;
    while x < 256 {
        into[x] = BYTE[a(x as u8) as usize];
        x += 1;
    }
    into
};

/// The inverse of [`INTO`].
pub(super) const BACK: [u8; 256] = inverted(&INTO);

/// Both maps are linear, so the low and the high half of a byte are mapped separately.
pub(super) const INTO_HALVES: [[u8; 16]; 2] = halves(&INTO);
pub(super) const BACK_HALVES: [[u8; 16]; 2] = halves(&BACK);

/// `1/i`.
pub(super) const INVERSE: [u8; 16] = quotients(1);

/// `t²/i`.
pub(super) const QUOTIENT: [u8; 16] = quotients(times(T, T));

/// The results of `p` and `q` as the code of `A(s + (s << 2))`, where
/// `s` is the S-box's result without `c`.
pub(super) const SHIFTED_UP: [[u8; 16]; 2] = [outcomes(BETA, true), outcomes(ALPHA, true)];

/// The same for `A(s + (s >> 6))`.
pub(super) const SHIFTED_DOWN: [[u8; 16]; 2] = [outcomes(BETA, false), outcomes(ALPHA, false)];

const fn halves(map: &[u8; 256]) -> [[u8; 16]; 2] {
    let mut halves = [[0; 16]; 2];
    let mut i = 0;
    while i < 16 {
        halves[0][i] = map[i];
        halves[1][i] = map[i << 4];
        i += 1;
    }
    halves
}

const fn outcomes(root: u8, up: bool) -> [u8; 16] {
    let factor = times(power(root, 2), power(T, 255 - 3));
    let mut outcomes = [0; 16];
    let mut i = 1;
    while i < 16 {
        let s = a(times(factor, power(SMALL[i], 254)));
        outcomes[i] = INTO[(s ^ if up { s << 2 } else { s >> 6 }) as usize];
        i += 1;
    }
    outcomes
}

const fn quotients(of: u8) -> [u8; 16] {
    let mut quotients = [INFINITE; 16];
    let mut i = 1;
    while i < 16 {
        let quotient = times(of, power(SMALL[i], 254));
        let mut found = 0;
        while SMALL[found] != quotient {
            found += 1;
        }
        quotients[i] = found as u8;
        i += 1;
    }
    quotients
}

const fn inverted(map: &[u8; 256]) -> [u8; 256] {
    let mut inverted = [0; 256];
    let mut x = 0;
    while x < 256 {
        inverted[map[x] as usize] = x as u8;
        x += 1;
    }
    inverted
}

/// The linear part of the S-box.
const fn a(x: u8) -> u8 {
    x ^ x.rotate_left(1) ^ x.rotate_left(3) ^ x.rotate_left(6) ^ x.rotate_left(7)
}

/// The product modulo x⁸ + x⁷ + x⁶ + x⁵ + x⁴ + x² + 1.
const fn times(mut x: u8, y: u8) -> u8 {
    let mut product = 0;
    let mut bit = 0;
    while bit < 8 {
        if y >> bit & 1 == 1 {
            product ^= x;
        }
        x = x << 1 ^ if x >> 7 == 1 { 0xf5 } else { 0 };
        bit += 1;
    }
    product
}

const fn power(x: u8, exponent: usize) -> u8 {
    let mut power = 1;
    let mut square = x;
    let mut left = exponent;
    while left > 0 {
        if left & 1 == 1 {
            power = times(power, square);
        }
        square = times(square, square);
        left >>= 1;
    }
    power
}
