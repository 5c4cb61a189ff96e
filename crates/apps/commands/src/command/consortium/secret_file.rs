//! The file of a one-time decryption key.

use std::path::Path;

use medveil_steward::command::write_new;
use medveil_steward::failure::Failure;
use medveil_vault::committee::OneTimeSecret;
use medveil_vault::keys::read_secret;
use zeroize::Zeroizing;

/// The first line of the file. `of` is a noun, such as `challenge`.
fn title(of: &str) -> String {
    format!("medveil {of} secret 1")
}

/// Writes a new file that only its owner can read.
pub(super) fn write(path: &Path, of: &str, secret: &OneTimeSecret) -> Result<(), Failure> {
    let bytes = Zeroizing::new(secret.disclose());
    let hex = Zeroizing::new(hex::encode(bytes.as_slice()));
    let text = Zeroizing::new(format!("{}\n{}\n", title(of), hex.as_str()));
    write_new(path, text.as_bytes(), false, true)
}

/// Reads the file. Only its owner may be able to read it.
pub(super) fn read(path: &Path, of: &str) -> Result<OneTimeSecret, Failure> {
    let (bytes, title) = (read_secret(path, None).map_err(Failure::unusable)?, title(of));
    let secret = || -> Option<OneTimeSecret> {
        let line = std::str::from_utf8(&bytes).ok()?.strip_prefix(&title)?.trim();
        let mut secret = Zeroizing::new([0; 32]);
        hex::decode_to_slice(line, secret.as_mut_slice()).ok()?;
        Some(OneTimeSecret::from_bytes(&secret))
    };
    secret().ok_or_else(|| {
        Failure::unusable(format!("{}: not the secret of a {of} (`{title}`)", path.display()))
    })
}
