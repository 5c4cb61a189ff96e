//! SM4 for GCM. Processors with the right vector instructions encrypt many blocks at once, others
//! one after the other.

use ::sm4::cipher::array::Array;
use ::sm4::cipher::consts::{U16, U32};
use ::sm4::cipher::{
    Block, BlockCipherEncBackend, BlockCipherEncClosure, BlockCipherEncrypt, BlockSizeUser, InOut,
    Key, KeyInit, KeySizeUser, ParBlocks, ParBlocksSizeUser,
};
use medveil_lanes::Sm4 as Together;

/// An SM4 key. It is erased when dropped.
pub(super) struct Sm4 {
    alone: ::sm4::Sm4,
    together: Option<Together>,
}

impl KeySizeUser for Sm4 {
    type KeySize = U16;
}

impl KeyInit for Sm4 {
    fn new(key: &Key<Sm4>) -> Sm4 {
        Sm4 { alone: ::sm4::Sm4::new(key), together: Together::new(&key.0) }
    }
}

impl BlockSizeUser for Sm4 {
    type BlockSize = U16;
}

impl BlockCipherEncrypt for Sm4 {
    fn encrypt_with_backend(&self, f: impl BlockCipherEncClosure<BlockSize = U16>) {
        match &self.together {
            Some(together) => f.call(&Backend { alone: &self.alone, together }),
            None => self.alone.encrypt_with_backend(f),
        }
    }
}

struct Backend<'a> {
    /// Encrypts the remaining blocks.
    alone: &'a ::sm4::Sm4,
    together: &'a Together,
}

impl BlockSizeUser for Backend<'_> {
    type BlockSize = U16;
}

impl ParBlocksSizeUser for Backend<'_> {
    type ParBlocksSize = U32;
}

impl BlockCipherEncBackend for Backend<'_> {
    fn encrypt_block(&self, block: InOut<'_, '_, Block<Self>>) {
        self.alone.encrypt_block_inout(block);
    }

    fn encrypt_par_blocks(&self, mut blocks: InOut<'_, '_, ParBlocks<Self>>) {
        let mut text = blocks.clone_in();
        let together = Array::cast_slice_to_core_mut(&mut text).try_into();
        self.together.encrypt(together.expect("as many blocks as are encrypted together"));
        *blocks.get_out() = text;
    }
}

#[cfg(test)]
mod tests {
    use aes_gcm::AesGcm;
    use aes_gcm::aead::AeadInOut;
    use aes_gcm::aead::consts::U12;

    use super::*;

    #[test]
    fn gcm_is_the_same_however_many_blocks_are_encrypted_at_once() {
        let text: Vec<u8> = (0..2100u32).map(|i| (i * 31 + i / 256) as u8).collect();
        let (key, nonce) = (Array([7; 16]), Array([9; 12]));
        let (ours, library) = (AesGcm::<Sm4, U12>::new(&key), AesGcm::<::sm4::Sm4, U12>::new(&key));
        // Lengths around the boundaries of one block, one group of blocks, and several groups.
        let lengths =
            [0, 1, 2, 31, 32, 33, 63, 64, 65, 96, 128].into_iter().flat_map(|blocks: usize| {
                [(blocks * 16).saturating_sub(1), blocks * 16, blocks * 16 + 1, blocks * 16 + 15]
            });
        for length in lengths {
            let (mut found, mut expected) = (text[..length].to_vec(), text[..length].to_vec());
            let tag =
                ours.encrypt_inout_detached(&nonce, b"place", found.as_mut_slice().into()).unwrap();
            let right = library
                .encrypt_inout_detached(&nonce, b"place", expected.as_mut_slice().into())
                .unwrap();
            assert!(found == expected && tag == right, "{length} bytes");
            ours.decrypt_inout_detached(&nonce, b"place", found.as_mut_slice().into(), &tag)
                .unwrap();
            assert_eq!(found, text[..length], "{length} bytes");
        }
    }
}
