//! Binds the files of the data dictionary to the receipt.
//!
//! An analyst takes the bounds of bands and the meaning of dates from them, so an edit misleads as
//! much as one of the data.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

use medveil_deid_core::receipt::{FORMAT_V1, HexHash, Receipt};
use medveil_errors::{Message, message};
use sha2::{Digest as _, Sha256};

use super::{BANDS, FILE};
use crate::error::DatasetError;

/// The digests of the files of the dictionary that `folder` has.
pub(crate) fn digests(folder: &Path) -> Result<BTreeMap<String, HexHash>, DatasetError> {
    let mut digests = BTreeMap::new();
    for name in [FILE, BANDS] {
        let path = folder.join(name);
        match digest(&path) {
            Ok(digest) => digests.insert(name.to_owned(), digest),
            Err(error) if error.kind() == io::ErrorKind::NotFound => continue,
            Err(error) => {
                return Err(DatasetError::File { file: path.display().to_string(), error });
            }
        };
    }
    Ok(digests)
}

/// How the dictionary in `folder` differs from that of the receipt. `None` if the receipt binds
/// none.
pub(crate) fn differences(
    receipt: &Receipt,
    folder: &Path,
) -> Result<Option<Vec<Message>>, DatasetError> {
    if receipt.format == FORMAT_V1 {
        return Ok(None);
    }

    // The receipt's names are never used as paths, since they could lead anywhere.
    let found = digests(folder)?;
    let mut differences = Vec::new();
    for name in [FILE, BANDS] {
        differences.push(match (receipt.dictionary_sha256.get(name), found.get(name)) {
            (bound, found) if bound == found => continue,
            (None, _) => {
                message!("verify.extra_file", "{name} is not in the receipt", "回执中没有 {name}")
            }
            (_, None) => message!("verify.missing", "{name} is missing", "缺少 {name}"),
            _ => message!("verify.changed", "{name} was changed", "{name} 已被修改"),
        });
    }
    Ok(Some(differences))
}

fn digest(path: &Path) -> io::Result<HexHash> {
    let mut file = File::open(path)?;
    let mut hasher = Sha256::new();
    let mut buffer = [0; 8192];
    loop {
        match file.read(&mut buffer)? {
            0 => return Ok(HexHash(hasher.finalize().into())),
            length => hasher.update(&buffer[..length]),
        }
    }
}
