//! Vectors of eight words, by AVX2 and, where it exists, AVX-512VL.

use fearless_simd::{Level, Simd as _, x86::Avx2};

use crate::sm4::{self, Sm4};
use crate::{BLOCK, Digest, Function, State, WIDTH, Words, sha256, sm3, transpose};

/// The proof that this processor has AVX2.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Vectors {
    simd: Avx2,
    /// Whether it has AVX-512VL, too. That rotates words, and combines three of them, in one
    /// instruction each. A compression then takes half as long.
    rotates: bool,
}

pub(crate) use crate::twins::Twins;

/// Whether the processor has instructions for SHA-256 and `sha2` uses them.
pub(crate) fn has_sha256() -> bool {
    !cfg!(any(sha2_backend = "soft", sha2_256_backend = "soft"))
        && std::arch::is_x86_feature_detected!("sha")
}

impl Vectors {
    /// The vectors, if the processor has AVX2.
    pub(crate) fn new() -> Option<Vectors> {
        let rotates = std::arch::is_x86_feature_detected!("avx512f")
            && std::arch::is_x86_feature_detected!("avx512vl");
        Level::new().as_avx2().map(|simd| Vectors { simd, rotates })
    }

    /// The same vectors by AVX2 alone.
    pub(crate) fn basic(self) -> Vectors {
        Vectors { rotates: false, ..self }
    }

    /// Runs one compression in each lane.
    #[inline(never)]
    pub(crate) fn compress(self, function: Function, states: &mut [Words; 8], words: &[Words; 16]) {
        match function {
            Function::Sha256 => self.at_best(
                #[inline(always)]
                || sha256::compress(self.simd, states, words),
            ),
            Function::Sm3 => self.at_best(
                #[inline(always)]
                || sm3::compress(self.simd, states, words),
            ),
        }
    }

    /// Runs `work`, compiled for the best instructions that this processor has.
    #[inline(always)]
    fn at_best(self, work: impl FnOnce()) {
        // The vectors keep their 256 bits. Those of 512 lower the clock rate for all later work.
        #[target_feature(enable = "avx512f,avx512vl")]
        #[target_feature(enable = "avx2,bmi1,bmi2,cmpxchg16b,f16c,fma,lzcnt,movbe,popcnt,xsave")]
        fn with_rotations(work: impl FnOnce()) {
            work();
        }
        if !self.rotates {
            return self.simd.vectorize(work);
        }
        // SAFETY: `rotates` proves the instructions of the first list, and `simd` the others.
        #[expect(unsafe_code, reason = "the compiler cannot know what the processor has")]
        unsafe {
            with_rotations(work);
        }
    }

    /// The words of the blocks, side by side.
    pub(crate) fn words(self, blocks: &[&[u8; BLOCK]; WIDTH]) -> [Words; 16] {
        transpose::words(self.simd, blocks)
    }

    /// The words of the states, side by side.
    pub(crate) fn states(self, states: &[&State; WIDTH]) -> [Words; 8] {
        transpose::states(self.simd, states)
    }

    /// The digest of each lane.
    pub(crate) fn digests(self, states: &[Words; 8]) -> [Digest; WIDTH] {
        transpose::digests(self.simd, states)
    }

    /// The round keys of SM4 in the form that [`sm4`](Vectors::sm4) needs.
    pub(crate) fn sm4_keys(self, schedule: &[u32; 32]) -> sm4::Keys {
        sm4::rounds::keys(schedule)
    }

    /// Encrypts each block.
    #[inline(never)]
    pub(crate) fn sm4(self, keys: &sm4::Keys, blocks: &mut [[u8; 16]; Sm4::BLOCKS]) {
        self.simd.vectorize(
            #[inline(always)]
            || sm4::rounds::encrypt(self.simd, keys, blocks),
        );
    }

    #[cfg(test)]
    pub(crate) fn simd(self) -> Avx2 {
        self.simd
    }
}
