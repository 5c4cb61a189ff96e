//! Replaces the vectors on processors other than x86-64. Most of these have instructions for
//! SHA-256.

use crate::sm4::{self, Sm4};
use crate::{BLOCK, Digest, Function, State, WIDTH, Words};

/// Does not exist on this processor.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Vectors {}

/// Does not exist on this processor.
#[derive(Clone, Copy, Debug)]
pub(crate) enum Twins {}

impl Twins {
    pub(crate) fn new() -> Option<Twins> {
        None
    }

    pub(crate) fn compress<const N: usize>(self, _: &mut [State; N], _: &[&[u8; BLOCK]; N]) {
        match self {}
    }
}

pub(crate) fn has_sha256() -> bool {
    false
}

impl Vectors {
    pub(crate) fn new() -> Option<Vectors> {
        None
    }

    pub(crate) fn basic(self) -> Vectors {
        self
    }

    pub(crate) fn words(self, _: &[&[u8; BLOCK]; WIDTH]) -> [Words; 16] {
        match self {}
    }

    pub(crate) fn states(self, _: &[&State; WIDTH]) -> [Words; 8] {
        match self {}
    }

    pub(crate) fn digests(self, _: &[Words; 8]) -> [Digest; WIDTH] {
        match self {}
    }

    pub(crate) fn compress(self, _: Function, _: &mut [Words; 8], _: &[Words; 16]) {
        match self {}
    }

    pub(crate) fn sm4_keys(self, _: &[u32; 32]) -> sm4::Keys {
        match self {}
    }

    pub(crate) fn sm4(self, _: &sm4::Keys, _: &mut [[u8; 16]; Sm4::BLOCKS]) {
        match self {}
    }
}
