//! A self-test of the SIMD code, run before its first use.

use std::sync::OnceLock;

use crate::vectors::{Vectors, has_sha256};
use crate::{Digest, Function, Sm4, Words};

/// The reason why messages are hashed one at a time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Alone {
    /// The processor has no suitable vectors.
    Missing,
    /// The vectors give wrong answers.
    Wrong,
    /// The program has [refused](refuse) them.
    Refused,
}

static TRIED: OnceLock<Result<Vectors, Alone>> = OnceLock::new();

/// The vectors, after a test.
pub(crate) fn vectors() -> Result<Vectors, Alone> {
    *TRIED.get_or_init(|| tested(Vectors::new()))
}

fn tested(vectors: Option<Vectors>) -> Result<Vectors, Alone> {
    let best = vectors.ok_or(Alone::Missing)?;
    [best, best.basic()].into_iter().find(|vectors| is_right(*vectors)).ok_or(Alone::Wrong)
}

/// Whether the processor reports that it has the vectors. They are not tested.
pub fn announced() -> bool {
    Vectors::new().is_some()
}

/// Whether the processor has the vectors, they passed their test, and they were not refused.
pub fn usable() -> bool {
    vectors().is_ok()
}

/// Turns the vectors off in this process. Has no effect after their first use.
pub fn refuse() {
    let _ = TRIED.set(Err(Alone::Refused));
}

/// Uses AVX2 alone in this process. Has no effect after the first use of the vectors.
pub fn refuse_avx512() {
    TRIED.get_or_init(|| tested(Vectors::new().map(Vectors::basic)));
}

/// The reason why SHA-256 is slow on this machine; `None` if it is not.
pub fn alone() -> Option<Alone> {
    vectors().err().filter(|_| !has_sha256())
}

/// Whether the vectors give the known results for the empty message (FIPS 180-4, GB/T 32905-2016)
/// and for the example of SM4.
fn is_right(vectors: Vectors) -> bool {
    const SHA_256: Digest = bytes(&[
        0xe3b0_c442,
        0x98fc_1c14,
        0x9afb_f4c8,
        0x996f_b924,
        0x27ae_41e4,
        0x649b_934c,
        0xa495_991b,
        0x7852_b855,
    ]);
    const SM3: Digest = bytes(&[
        0x1ab2_1d83,
        0x55cf_a17f,
        0x8e61_1948,
        0x31e8_1a8f,
        0x22be_c8c7,
        0x28fe_fb74,
        0x7ed0_35eb,
        0x5082_aa2b,
    ]);
    let gives = |function: Function, expected: Digest| {
        let mut words = [Words([0; 8]); 16];
        words[0] = Words([0x8000_0000; 8]);
        let mut states = function.initial().map(|word| Words([word; 8]));
        vectors.compress(function, &mut states, &words);
        vectors.digests(&states) == [expected; 8]
    };
    gives(Function::Sha256, SHA_256) && gives(Function::Sm3, SM3) && Sm4::is_right(vectors)
}

const fn bytes(words: &[u32; 8]) -> Digest {
    let mut bytes = [0; 32];
    let mut at = 0;
    while at < 32 {
        bytes[at] = words[at / 4].to_be_bytes()[at % 4];
        at += 1;
    }
    bytes
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn vectors_that_are_there_give_what_the_standards_say() {
        assert!(Vectors::new().is_none_or(|best| is_right(best) && is_right(best.basic())));
    }
}
