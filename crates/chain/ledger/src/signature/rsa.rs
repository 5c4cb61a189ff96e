//! Passkeys that sign with RSA, as Windows Hello does: COSE RS256, which is RSASSA-PKCS1-v1_5 with
//! SHA-256 (RFC 8017, 8.2.2). The modulus has 2,048 bits, and the exponent is 65537.
//!
//! The ledger stores the SHA-256 digest of the modulus, which is as long as other keys. Each
//! signature contains the modulus.

use crypto_bigint::modular::{FixedMontyForm, FixedMontyParams};
use crypto_bigint::{Odd, U64, U2048};
use sha2::{Digest as _, Sha256};

/// The size of a modulus and of a signature, in bytes.
pub const BYTES: usize = 256;

const EXPONENT: u64 = 65537;

/// The identifier of SHA-256 before a digest (RFC 8017, 9.2, note 1).
const SHA256: [u8; 19] = [
    0x30, 0x31, 0x30, 0x0d, 0x06, 0x09, 0x60, 0x86, 0x48, 0x01, 0x65, 0x03, 0x04, 0x02, 0x01, 0x05,
    0x00, 0x04, 0x20,
];

/// The key that the ledger stores for a modulus.
pub fn key(modulus: &[u8; BYTES]) -> [u8; 32] {
    Sha256::digest(modulus).into()
}

/// Whether the signature over a message was made with the key of the modulus.
pub fn verify(modulus: &[u8; BYTES], message: &[u8], signature: &[u8; BYTES]) -> bool {
    // The highest bit of the modulus must be set, and the signature must be smaller than the
    // modulus.
    let (modulus, signature) = (U2048::from_be_slice(modulus), U2048::from_be_slice(signature));
    if modulus.bit_width_vartime() != U2048::BITS || signature >= modulus {
        return false;
    }
    let Some(modulus) = Option::<Odd<U2048>>::from(Odd::new(modulus)) else { return false };
    let parameters = FixedMontyParams::new_vartime(modulus);
    let opened = FixedMontyForm::new(&signature, &parameters)
        .pow_vartime(&U64::from_u64(EXPONENT))
        .retrieve();

    let mut expected = [0xff; BYTES];
    let (padding, digest) = expected.split_at_mut(BYTES - 32);
    digest.copy_from_slice(&Sha256::digest(message));
    let (padding, name) = padding.split_at_mut(BYTES - 32 - SHA256.len());
    name.copy_from_slice(&SHA256);
    (padding[0], padding[1], padding[padding.len() - 1]) = (0, 1, 0);
    opened == U2048::from_be_slice(&expected)
}

#[cfg(test)]
mod tests {
    use super::*;

    /// A modulus and a signature from OpenSSL: vectors/rsa-2048/README.md.
    fn vector() -> ([u8; BYTES], [u8; BYTES]) {
        let lines: Vec<[u8; BYTES]> = include_str!("../../vectors/rsa-2048/key.txt")
            .lines()
            .map(|line| hex::decode(line).unwrap().try_into().unwrap())
            .collect();
        (lines[0], lines[2])
    }

    #[test]
    fn a_signature_of_openssl_holds_and_no_other() {
        let (modulus, signature) = vector();
        assert!(verify(&modulus, b"a message", &signature));
        assert!(!verify(&modulus, b"another", &signature));
        for bit in (0..BYTES * 8).step_by(61) {
            let (mut other_modulus, mut other_signature) = (modulus, signature);
            other_modulus[bit / 8] ^= 1 << (bit % 8);
            other_signature[bit / 8] ^= 1 << (bit % 8);
            assert!(!verify(&other_modulus, b"a message", &signature), "bit {bit}");
            assert!(!verify(&modulus, b"a message", &other_signature), "bit {bit}");
        }
    }

    #[test]
    fn what_is_no_modulus_or_signature_is_refused() {
        let (modulus, signature) = vector();
        for bad in [[0; BYTES], [0xff; BYTES], [0x7f; BYTES], [0x80; BYTES]] {
            assert!(!verify(&bad, b"a message", &signature));
            assert!(!verify(&modulus, b"a message", &bad));
        }
        assert!(!verify(&modulus, b"a message", &modulus), "as large as the modulus");
    }
}
