//! Seals values under the key of a study.

use aes_siv::KeyInit;
use aes_siv::siv::Aes256Siv;
use borsh::{BorshDeserialize, BorshSerialize};
use zeroize::Zeroizing;

use crate::delivery::Sealed;
use crate::study::Study;

impl Sealed {
    pub fn new(study: &Study, value: &impl BorshSerialize) -> Sealed {
        let mut bytes = borsh::to_vec(value).expect("writing into memory does not fail");
        cipher(study).encrypt_in_place([FORMAT], &mut bytes).expect("one header is allowed");
        Sealed::from_bytes(bytes)
    }

    /// `None` if the bytes were changed, or belong to another study.
    pub fn open<T: BorshDeserialize + Default>(&self, study: &Study) -> Option<T> {
        if self.is_empty() {
            return Some(T::default());
        }
        borsh::from_slice(&cipher(study).decrypt([FORMAT], self.as_bytes()).ok()?).ok()
    }
}

fn cipher(study: &Study) -> Aes256Siv {
    let mut key = Zeroizing::new([0_u8; 64]);
    key[..32].copy_from_slice(study.subkey(&["register", "authentication"]).as_slice());
    key[32..].copy_from_slice(study.subkey(&["register", "encryption"]).as_slice());
    Aes256Siv::new((&*key).into())
}

const FORMAT: &[u8] = b"medveil/register/v1";
