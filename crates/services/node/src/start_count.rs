//! Counts the starts of a node, to notice if it has lost its votes.
//!
//! The data of a validator contain its votes. If they are lost or replaced by an old copy, the
//! validator could vote a second time, and the others would consider it dishonest. So starts are
//! counted in two places: with the data and beside the key. If the data have a lower count, votes
//! are missing.

use std::{fs, path::Path};

use medveil_ledger::{ChainId, PublicKey};
use serde::{Deserialize, Serialize};

use crate::{disk_check, files::replace, refusal::Refusal};

/// The content of both files.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
struct Starts {
    chain: ChainId,
    key: PublicKey,
    starts: u64,
    /// The time at which missing votes were last noticed, in milliseconds since 1970.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    forgot_ms: Option<u64>,
}

/// The name of the file in the data folder.
pub(crate) const FILE: &str = "starts.toml";

/// Counts a start of the node with this key. `beside_key` is the file with the count beside the
/// key.
///
/// Returns the time at which missing votes were noticed, now or at an earlier start. `None` if they
/// never were.
///
/// # Errors
/// Fails if the data folder cannot be written.
pub(crate) fn count(
    data: &Path,
    beside_key: &Path,
    (chain, key): (ChainId, PublicKey),
    now_ms: u64,
) -> Result<Option<u64>, Refusal> {
    let file = data.join(FILE);
    let read = |path: &Path| {
        let found: Option<Starts> = toml::from_str(&fs::read_to_string(path).ok()?).ok();
        found.filter(|found| found.chain == chain && found.key == key)
    };
    let (of_data, of_key) = (read(&file), read(beside_key));
    let starts = |found: &Option<Starts>| found.as_ref().map_or(0, |found| found.starts);
    let forgot_ms = if starts(&of_data) < starts(&of_key) {
        Some(now_ms)
    } else {
        of_data.as_ref().and_then(|found| found.forgot_ms)
    };
    let next = Starts { chain, key, starts: starts(&of_data).max(starts(&of_key)) + 1, forgot_ms };
    let text = toml::to_string(&next).expect("numbers and texts have a form in TOML");
    let text = format!(
        "# Stands in data/{FILE} and beside the node's key, and tells when data were lost. Never \
         change it.\n{text}"
    );
    // The data are written first. After a crash in between, their count is higher, which does no
    // harm.
    replace(&file, text.as_bytes()).map_err(|error| disk_check::refusal(&file, &error))?;
    // The folder of the keys may be read-only for the node. Then a loss is not noticed, as in
    // versions without this file.
    let _ = replace(beside_key, text.as_bytes());
    Ok(forgot_ms)
}

#[cfg(test)]
mod tests {
    use medveil_ledger::SigningKey;

    use super::*;

    #[test]
    fn data_that_are_lost_or_older_than_the_key_are_noticed_and_remembered() {
        let folder = tempfile::tempdir().unwrap();
        let (data, backup) = (folder.path().join("data"), folder.path().join("backup.toml"));
        fs::create_dir(&data).unwrap();
        let key = SigningKey::ed25519([1; 32]).public();
        let start = |of: PublicKey, now_ms| {
            count(&data, &folder.path().join("node.starts"), (ChainId([1; 32]), of), now_ms)
                .unwrap()
        };
        assert_eq!([1, 2, 3].map(|now| start(key, now)), [None; 3]);
        fs::copy(data.join(FILE), &backup).unwrap();
        assert_eq!(start(key, 4), None);

        // Restores a copy from before the last start.
        fs::copy(&backup, data.join(FILE)).unwrap();
        assert_eq!([5, 6].map(|now| start(key, now)), [Some(5); 2]);
        // Removes the file, twice.
        for now in [7, 8] {
            fs::remove_file(data.join(FILE)).unwrap();
            assert_eq!(start(key, now), Some(now));
        }
        // A new key has not voted yet.
        fs::remove_file(data.join(FILE)).unwrap();
        assert_eq!(start(SigningKey::ed25519([2; 32]).public(), 9), None);
    }

    #[test]
    fn a_crash_between_the_two_files_is_no_loss() {
        let folder = tempfile::tempdir().unwrap();
        let (beside, key) =
            (folder.path().join("node.starts"), SigningKey::ed25519([1; 32]).public());
        let start = || count(folder.path(), &beside, (ChainId([1; 32]), key), 1).unwrap();
        start();
        let before = fs::read(&beside).unwrap();
        start();
        fs::write(&beside, before).unwrap();
        assert_eq!(start(), None);
        // A read-only folder of keys is not an error either.
        fs::remove_file(&beside).unwrap();
        fs::create_dir(&beside).unwrap();
        assert_eq!(start(), None);
    }
}
