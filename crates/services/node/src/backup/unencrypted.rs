//! Reads the unencrypted backups of format 1.
//!
//! ```text
//! backup.json      the format, and the SHA-256 of every other file
//! node/            the member's folder, with the records under `data`
//! external/N       what node.toml names outside the folder, except sources
//! chain.snapshot   state and blocks, if the node was running
//! index.sqlite     the read model
//! ```

use std::{
    collections::BTreeMap,
    fs::File,
    io::Read as _,
    path::{Path, PathBuf},
};

use sha2::{Digest as _, Sha256};
use walkdir::WalkDir;

use super::{
    INDEX, SNAPSHOT,
    archive::{Name, Part, Sink},
    damaged, fault, manifest, outside_paths, quoted,
    tree::Tree,
};
use crate::{Folder, Refusal};

/// Refuses a backup unless it has exactly the listed files.
pub(super) fn verify(backup: &Path, listed: &BTreeMap<PathBuf, String>) -> Result<(), Refusal> {
    let found = checksums(backup)?;
    match listed.keys().chain(found.keys()).find(|name| listed.get(*name) != found.get(*name)) {
        Some(name) => Err(damaged(&backup.join(name))),
        None => Ok(()),
    }
}

pub(super) fn read(backup: &Path, sink: &mut dyn Sink) -> Result<(), Refusal> {
    let saved = Folder::new(backup.join("node"));
    let mut parts = vec![(saved.root().to_owned(), Part::Node, "")];
    for (number, named) in outside_paths(&saved.settings()?).into_iter().enumerate() {
        let from = backup.join(format!("external/{number}"));
        parts.push((from, Part::Outside(Name::new(named)), ""));
    }
    parts.push((backup.join(INDEX), Part::Chain, INDEX));
    parts.push((backup.join("chain.snapshot"), Part::Chain, SNAPSHOT));

    // After a rollback, an earlier version follows the links, and saves each record twice.
    let records = saved.records().into_iter().filter(|record| record.former.exists());
    let twice = Vec::from_iter(records.map(|record| record.apart));
    for (from, part, name) in parts.into_iter().filter(|(from, ..)| from.exists()) {
        Tree { from: &from, part, name: name.as_ref(), except: &twice, is_live: false }
            .read(sink)?;
    }
    Ok(())
}

fn checksums(backup: &Path) -> Result<BTreeMap<PathBuf, String>, Refusal> {
    let mut sums = BTreeMap::new();
    let mut buffer = vec![0; 1 << 16];
    for entry in WalkDir::new(backup).follow_links(true) {
        let path = entry.map_err(quoted(backup))?.into_path();
        let name = path.strip_prefix(backup).map_err(quoted(&path))?;
        if path.is_file() && name != Path::new(manifest::FILE) {
            let mut file = File::open(&path).map_err(fault(&path))?;
            let mut hash = Sha256::new();
            while let read @ 1.. = file.read(&mut buffer).map_err(fault(&path))? {
                hash.update(&buffer[..read]);
            }
            sums.insert(name.to_owned(), hex::encode(hash.finalize()));
        }
    }
    Ok(sums)
}
