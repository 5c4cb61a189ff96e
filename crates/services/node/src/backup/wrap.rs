//! Encrypts a backup's data key to the public key of a key file.
//!
//! | key | method |
//! |---|---|
//! | Ed25519 | HPKE to the same point in Montgomery form (RFC 7748, 4.1) |
//! | SM2 | ephemeral Diffie-Hellman as in RFC 8998, then the envelope's HKDF-SM3 and SM4-GCM |

use std::io::{Read as _, Write as _};

use borsh::{BorshDeserialize, BorshSerialize};
use curve25519_dalek::edwards::CompressedEdwardsY;
use medveil_ledger::{Digest, PublicKey};
use medveil_vault::{
    DataKey, ObjectId,
    committee::{OneTimeSecret, SealKey, Sealed},
    envelope::{Envelope, Opener, Sealer, Subject, Suite},
};
use rand_core::CryptoRng;
use sha2::{Digest as _, Sha512};
use sm2::elliptic_curve::{point::AffineCoordinates as _, sec1::ToSec1Point as _};
use zeroize::Zeroizing;

use crate::KeyFile;

const PURPOSE: &str = "medveil/backup-key/1";

#[derive(BorshSerialize, BorshDeserialize)]
struct Sm2Wrapped {
    /// The one-time public key, compressed.
    ephemeral: Vec<u8>,
    envelope: Envelope,
    sealed: Vec<u8>,
}

/// Whether a data key can be wrapped for this key. A passkey cannot decrypt.
pub(super) fn is_usable(key: &PublicKey) -> bool {
    match key {
        PublicKey::Ed25519(point) => montgomery(point).is_some_and(|key| key.check().is_ok()),
        PublicKey::Sm2(_) => key.check(),
        PublicKey::WebAuthn(_) | PublicKey::WebAuthnRsa(_) => false,
    }
}

/// `None` unless the recipient [is usable](is_usable).
pub(super) fn wrap(key: &DataKey, to: &PublicKey, rng: &mut impl CryptoRng) -> Option<Vec<u8>> {
    match to {
        PublicKey::Ed25519(point) => {
            let sealed = Sealed::seal(&montgomery(point)?, PURPOSE, point, key.expose(), rng);
            borsh::to_vec(&sealed.ok()?).ok()
        }
        PublicKey::Sm2(point) => borsh::to_vec(&wrap_sm2(key, point, rng)?).ok(),
        PublicKey::WebAuthn(_) | PublicKey::WebAuthnRsa(_) => None,
    }
}

/// `None` if the bytes were changed, or wrapped for another key.
pub(super) fn unwrap(wrapped: &[u8], with: &KeyFile) -> Option<DataKey> {
    let secret = with.expose_backup_secret()?;
    let bytes = match with.public() {
        PublicKey::Ed25519(point) => {
            // The scalar is the first half of the seed's hash (RFC 8032, 5.1.5). X25519 clamps it.
            let hash = Zeroizing::new(Sha512::digest(secret).0);
            let scalar = OneTimeSecret::from_bytes(hash.first_chunk()?);
            borsh::from_slice::<Sealed>(wrapped).ok()?.open(&scalar, PURPOSE, &point)?
        }
        _ => unwrap_sm2(&borsh::from_slice(wrapped).ok()?, secret)?,
    };
    Some(DataKey::from_bytes(bytes.as_slice().try_into().ok()?))
}

fn montgomery(point: &[u8; 32]) -> Option<SealKey> {
    Some(SealKey(CompressedEdwardsY(*point).decompress()?.to_montgomery().0))
}

fn wrap_sm2(key: &DataKey, point: &[u8], rng: &mut impl CryptoRng) -> Option<Sm2Wrapped> {
    // One draw in 2^32 is not below the order of the curve.
    let draws = std::iter::repeat_with(|| DataKey::generate(rng));
    let secret = draws.flat_map(|draw| sm2::SecretKey::from_slice(draw.expose())).next()?;
    let ephemeral = secret.public_key().to_sec1_point(true).as_bytes().to_vec();

    // The subject enters the key derivation, and so binds both public keys.
    let shared = agree(&secret, point)?;
    let object = ObjectId(Digest::of(PURPOSE, &[&ephemeral, point]).0);
    let envelope = Envelope::new(Suite::Sm4Gcm, Subject { object, version: 1 }, &shared, rng);
    let mut sealer = Sealer::new(Vec::new(), &envelope, &shared).ok()?;
    sealer.write_all(key.expose()).ok()?;
    let (sealed, _) = sealer.finish().ok()?;
    Some(Sm2Wrapped { ephemeral, envelope, sealed })
}

fn unwrap_sm2(wrapped: &Sm2Wrapped, secret: &[u8; 32]) -> Option<Zeroizing<Vec<u8>>> {
    let shared = agree(&sm2::SecretKey::from_slice(secret).ok()?, &wrapped.ephemeral)?;
    let mut opener = Opener::new(wrapped.sealed.as_slice(), &wrapped.envelope, &shared).ok()?;
    let mut bytes = Zeroizing::new(vec![0; 32]);
    opener.read_exact(&mut bytes).ok()?;
    Some(bytes)
}

/// The shared secret. Decoding checks that the point is on the curve, whose order is prime.
fn agree(secret: &sm2::SecretKey, point: &[u8]) -> Option<DataKey> {
    let point = sm2::PublicKey::from_sec1_bytes(point).ok()?;
    let scalar = Zeroizing::new(secret.to_nonzero_scalar());
    let shared = Zeroizing::new((point.to_projective() * **scalar).to_affine());
    Some(DataKey::from_bytes(shared.x().as_slice().try_into().ok()?))
}

#[cfg(test)]
mod tests {
    use chacha20::ChaCha20Rng;
    use medveil_ledger::Suite;
    use rand_core::SeedableRng as _;

    use super::*;
    use crate::keys::Kind;

    #[test]
    fn only_its_recipient_unwraps_a_key_and_only_unchanged() {
        let mut rng = ChaCha20Rng::from_seed([1; 32]);
        let key = DataKey::generate(&mut rng);
        for suite in [Suite::Ed25519, Suite::Sm2] {
            let [own, other] = [(); 2].map(|()| KeyFile::generate(Kind::Recovery, suite).unwrap());
            let mut wrapped = wrap(&key, &own.public(), &mut rng).unwrap();
            assert_eq!(unwrap(&wrapped, &own).unwrap().expose(), key.expose());
            assert!(unwrap(&wrapped, &other).is_none());
            *wrapped.last_mut().unwrap() ^= 1;
            assert!(unwrap(&wrapped, &own).is_none());
        }
    }

    #[test]
    fn passkeys_and_points_of_low_order_are_no_recipients() {
        let mut neutral = [0; 32];
        neutral[0] = 1;
        assert!(!is_usable(&PublicKey::Ed25519(neutral)));
        assert!(!is_usable(&PublicKey::WebAuthnRsa([7; 32])));
    }
}
