//! The exact part of a scan. It counts every cell, at a few nanoseconds each.

use medveil_math::PortableMath;

use super::finding::Statistics;

/// The counts over all cells of a column.
pub(super) struct Counts {
    rows: u64,
    empty: u64,
    bytes: u64,
    shortest: u64,
    longest: u64,
    numeric: u64,
    ascii: u64,
    sketch: Sketch,
}

/// The properties of a value that are counted.
#[derive(Clone, Copy, Default)]
pub(super) struct Found {
    /// The hash of its bytes.
    pub(super) hash: u64,
    is_number: bool,
    is_ascii: bool,
}

impl Counts {
    pub(super) fn new() -> Self {
        Counts {
            rows: 0,
            empty: 0,
            bytes: 0,
            shortest: u64::MAX,
            longest: 0,
            numeric: 0,
            ascii: 0,
            sketch: Sketch::new(),
        }
    }

    /// Counts an empty cell.
    pub(super) fn add_empty(&mut self) {
        self.rows += 1;
        self.empty += 1;
    }

    /// Counts a cell with at least one byte, and returns what it found.
    #[inline]
    pub(super) fn add(&mut self, value: &[u8]) -> Found {
        let length = value.len() as u64;
        let (hash, is_ascii) = hash(value);
        let found = Found { hash, is_number: is_number(value), is_ascii };
        self.shortest = self.shortest.min(length);
        self.longest = self.longest.max(length);
        self.sketch.insert(hash);
        self.add_again(value, found, 1);
        found
    }

    /// Counts so many more cells with a value that was counted before.
    #[inline]
    pub(super) fn add_again(&mut self, value: &[u8], found: Found, cells: u64) {
        self.rows += cells;
        self.bytes += value.len() as u64 * cells;
        self.numeric += u64::from(found.is_number) * cells;
        self.ascii += u64::from(found.is_ascii) * cells;
    }

    /// The number of cells that are not empty.
    pub(super) fn present(&self) -> u64 {
        self.rows - self.empty
    }

    pub(super) fn merge(&mut self, other: &Counts) {
        self.rows += other.rows;
        self.empty += other.empty;
        self.bytes += other.bytes;
        self.shortest = self.shortest.min(other.shortest);
        self.longest = self.longest.max(other.longest);
        self.numeric += other.numeric;
        self.ascii += other.ascii;
        self.sketch.merge(&other.sketch);
    }

    /// The figures so far. The caller adds those of the examined values.
    pub(super) fn statistics(&self) -> Statistics {
        let present = self.present();
        let per_value =
            |count: u64| if present == 0 { 0.0 } else { round(count as f64 / present as f64) };
        Statistics {
            rows: self.rows,
            empty: self.empty,
            examined: 0,
            distinct_estimate: self.sketch.estimate().min(present),
            entropy_bits: 0.0,
            min_len: if present == 0 { 0 } else { self.shortest },
            max_len: self.longest,
            mean_len: per_value(self.bytes),
            numeric_share: per_value(self.numeric),
            ascii_share: per_value(self.ascii),
            rising: false,
        }
    }
}

/// Rounds to four decimals, so that the last bits of a logarithm don't show.
pub(super) fn round(value: f64) -> f64 {
    (value * 10_000.0).round() / 10_000.0
}

/// Whether a value consists of digits, with at most a sign before them and a point among them. For
/// most texts, the first byte decides.
fn is_number(value: &[u8]) -> bool {
    // Long numbers with only digits are read in groups of eight. The last group may overlap the one
    // before.
    if let Some(last) = value.last_chunk()
        && value.as_chunks().0.iter().chain([last]).all(|eight| are_digits(*eight))
    {
        return true;
    }
    let body = match value {
        // Exports with a fixed width have spaces. Other values skip the search for them.
        [b' ', ..] | [.., b' '] => value.trim_ascii(),
        _ => value,
    };
    let body = match body {
        [b'+' | b'-', body @ ..] => body,
        body => body,
    };
    let mut points = 0;
    for byte in body {
        match byte {
            b'0'..=b'9' => {}
            b'.' if points == 0 => points = 1,
            _ => return false,
        }
    }
    body.len() > points
}

/// Whether all bytes are digits. The upper half of each must be that of a digit, even after adding
/// six.
#[inline]
pub fn are_digits(eight: [u8; 8]) -> bool {
    const UPPER: u64 = 0xf0f0_f0f0_f0f0_f0f0;
    let word = u64::from_le_bytes(eight);
    let more = word.wrapping_add(0x0606_0606_0606_0606);
    word & UPPER | (more & UPPER) >> 4 == 0x3333_3333_3333_3333
}

/// Returns a 64-bit hash, and whether all bytes are ASCII.
///
/// The hash is the same on every machine. It takes eight bytes at a time, multiplies and folds, as
/// in wyhash. It has no key, so it never leaves the process. It only serves estimates, and the
/// recognition of repeated values.
fn hash(bytes: &[u8]) -> (u64, bool) {
    const K0: u64 = 0xa076_1d64_78bd_642f;
    const K1: u64 = 0xe703_7ed1_a0b4_28db;
    let (mut state, mut seen) = (K0, 0);
    let (chunks, rest) = bytes.as_chunks::<8>();
    for chunk in chunks {
        let word = word(chunk);
        state = fold(state ^ word, K1);
        seen |= word;
    }
    let last = match (bytes.last_chunk::<8>(), rest.len()) {
        (_, 0) => 0,
        (Some(tail), _) => u64::from_le_bytes(*tail),
        // Fewer than eight bytes in total: two reads that overlap, or three single bytes.
        (None, 4..) => {
            let first = rest.first_chunk::<4>().map_or(0, |b| u32::from_le_bytes(*b));
            let last = rest.last_chunk::<4>().map_or(0, |b| u32::from_le_bytes(*b));
            u64::from(first) | u64::from(last) << 32
        }
        (None, n) => {
            u64::from(rest[0]) | u64::from(rest[n / 2]) << 8 | u64::from(rest[n - 1]) << 16
        }
    };
    // The length goes in last, so that no byte can cancel it.
    let hash = fold(fold(state ^ last, K1), K0 ^ bytes.len() as u64);
    (hash, (seen | last) & 0x8080_8080_8080_8080 == 0)
}

fn word(chunk: &[u8]) -> u64 {
    chunk.first_chunk::<8>().map_or(0, |b| u64::from_le_bytes(*b))
}

fn fold(a: u64, b: u64) -> u64 {
    let product = u128::from(a) * u128::from(b);
    product as u64 ^ (product >> 64) as u64
}

/// Estimates the number of distinct values: Flajolet, Fusy, Gandouet, Meunier, *HyperLogLog*
/// (2007), with linear counting for small sets. With 4,096 registers, the standard error is 1.04 /
/// sqrt(4096) = 1.6 %.
struct Sketch {
    registers: Box<[u8; REGISTERS]>,
}

const REGISTER_BITS: u32 = 12;
const REGISTERS: usize = 1 << REGISTER_BITS;

impl Sketch {
    fn new() -> Self {
        Sketch { registers: Box::new([0; REGISTERS]) }
    }

    #[inline]
    fn insert(&mut self, hash: u64) {
        let rank = (hash << REGISTER_BITS | 1 << (REGISTER_BITS - 1)).leading_zeros() as u8 + 1;
        let register = &mut self.registers[(hash >> (64 - REGISTER_BITS)) as usize];
        if rank > *register {
            *register = rank;
        }
    }

    fn merge(&mut self, other: &Sketch) {
        for (mine, theirs) in self.registers.iter_mut().zip(other.registers.iter()) {
            *mine = (*mine).max(*theirs);
        }
    }

    fn estimate(&self) -> u64 {
        let m = REGISTERS as f64;
        let zeros = self.registers.iter().filter(|register| **register == 0).count();
        let sum: f64 = self.registers.iter().map(|rank| 0.5.portable_powi((*rank).into())).sum();
        let raw = 0.7213 / (1.0 + 1.079 / m) * m * m / sum;
        let estimate =
            if raw <= 2.5 * m && zeros > 0 { m * (m / zeros as f64).portable_ln() } else { raw };
        estimate.round() as u64
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    fn counts(values: impl Iterator<Item = String>) -> Counts {
        let mut counts = Counts::new();
        for value in values {
            counts.add(value.as_bytes());
        }
        counts
    }

    #[test]
    fn distinct_estimates_are_within_five_percent() {
        for n in [1_u64, 2, 10, 100, 1_000, 10_000, 300_000] {
            let found = counts((0..n).map(|i| format!("V{i:07}"))).statistics().distinct_estimate;
            assert!(found.abs_diff(n) * 20 <= n, "{n}: {found}");
        }
    }

    #[test]
    fn parts_add_up_to_the_whole() {
        let value = |i: u64| format!("{}", i * 7 % 5_000);
        let whole = counts((0..9_000).map(value));
        let mut first = counts((0..4_000).map(value));
        first.merge(&counts((4_000..9_000).map(value)));
        assert_eq!(first.statistics(), whole.statistics());
    }

    #[test]
    fn numbers_are_counted_and_dates_are_not() {
        let values = ["1", "-2.5", "+3 ", ".5", "2023-05-01", ".", "-", "1e5", "1.2.3", "一"];
        assert_eq!(counts(values.map(String::from).into_iter()).statistics().numeric_share, 0.4);
    }

    #[test]
    fn digits_are_known_eight_at_a_time() {
        for byte in 0..=u8::MAX {
            for at in 0..8 {
                let mut eight = *b"00991234";
                eight[at] = byte;
                assert_eq!(are_digits(eight), byte.is_ascii_digit(), "{eight:?}");
            }
        }
        for (text, number) in
            [("330127195811190595", true), ("33012719581119059X", false), ("12345678.5", true)]
        {
            assert_eq!(is_number(text.as_bytes()), number, "{text}");
        }
    }

    #[test]
    fn letters_beyond_ascii_are_seen_wherever_they_stand() {
        for length in 1..40 {
            assert!(hash(&vec![0x7f; length]).1);
            for at in 0..length {
                let mut bytes = vec![b'a'; length];
                bytes[at] = 0x80;
                assert!(!hash(&bytes).1, "byte {at} of {length}");
            }
        }
    }

    #[test]
    fn short_strings_have_different_hashes() {
        let mut seen = std::collections::BTreeSet::new();
        for a in 0..=255_u8 {
            assert!(seen.insert(hash(&[a]).0));
            for b in 0..=255 {
                assert!(seen.insert(hash(&[a, b]).0));
                assert!(seen.insert(hash(&[b'x', a, b]).0));
                assert!(seen.insert(hash(&[b'x', b'y', b'z', a, b]).0));
                assert!(seen.insert(hash(&[b'x', b'y', b'z', b'1', b'2', b'3', b'4', a, b]).0));
            }
        }
    }
}
