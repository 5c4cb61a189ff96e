//! The key of one version of one object.

use std::fmt;

use rand_core::CryptoRng;
use zeroize::Zeroizing;

/// A fresh secret for one version of an object. It is erased when dropped and hidden from `Debug`.
pub struct DataKey(Zeroizing<[u8; 32]>);

impl DataKey {
    /// A new key.
    pub fn generate(rng: &mut impl CryptoRng) -> DataKey {
        let mut bytes = Zeroizing::new([0; 32]);
        rng.fill_bytes(bytes.as_mut());
        DataKey(bytes)
    }

    /// The key of these bytes. The caller must erase its own copy.
    pub fn from_bytes(bytes: &[u8; 32]) -> DataKey {
        DataKey(Zeroizing::new(*bytes))
    }

    /// The secret bytes.
    pub fn expose(&self) -> &[u8; 32] {
        &self.0
    }
}

impl fmt::Debug for DataKey {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("DataKey(..)")
    }
}
