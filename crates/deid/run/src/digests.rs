//! Binds the files that the roots of their records do not cover wholly.
//!
//! An analyst takes the bounds of bands and the meaning of dates from the data dictionary, so an
//! edit misleads as much as one of the data. A workbook or a compressed file has room beside its
//! records, such as a further sheet.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::{self, Read as _};
use std::path::Path;

use medveil_deid_core::receipt::{FORMAT_V1, FileReceipt, HexHash, Receipt};
use medveil_errors::{Message, message};
use medveil_intake::error::DatasetError;
use medveil_intake::housekeeping::{BANDS, FILE};
use medveil_intake::packing::Packing;
use medveil_intake::receipt_path::is_inside;
use medveil_platform::paths;
use sha2::{Digest as _, Sha256};

/// The digests of the data dictionary and the packed files in `folder`.
pub(crate) fn of_release(
    files: &[FileReceipt],
    folder: &Path,
) -> Result<BTreeMap<String, HexHash>, DatasetError> {
    let mut digests = BTreeMap::new();
    for name in names(files) {
        let path = paths::join(folder, name);
        // A folder of images may be named like the archive that it came from.
        if !path.is_file() {
            continue;
        }
        let failed = |error| DatasetError::File { file: path.display().to_string(), error };
        digests.insert(name.to_owned(), digest(&path).map_err(failed)?);
    }
    Ok(digests)
}

/// How the files in `folder` differ from those of the receipt. `None` if the receipt binds none.
pub(crate) fn differences(
    receipt: &Receipt,
    folder: &Path,
) -> Result<Option<Vec<Message>>, DatasetError> {
    if receipt.format == FORMAT_V1 {
        return Ok(None);
    }

    let found = of_release(&receipt.files, folder)?;
    let mut differences = Vec::new();
    for name in names(&receipt.files) {
        differences.push(match (receipt.file_sha256.get(name), found.get(name)) {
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

fn names(files: &[FileReceipt]) -> impl Iterator<Item = &str> {
    // The paths of a forged receipt could lead anywhere.
    let paths = files.iter().map(|file| file.path.as_str()).filter(|path| is_inside(path));
    let packed = paths.filter(|path| Packing::of_name(Path::new(path)) != Packing::Plain);
    [FILE, BANDS].into_iter().chain(packed)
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
