//! Encrypted backups of a member's folder, whether its node runs or not.
//!
//! ```text
//! backup.json      the format, the cipher's parameters, and the data key for each recovery key
//! content.sealed   one encrypted stream of all files
//! ```
//!
//! Files are encrypted while they are read, so no readable copy exists at any moment. Making a
//! backup needs only public keys.
//!
//! | module | subject |
//! |---|---|
//! | `save`, `restore` | the two commands |
//! | `tree`, `database` | reading the files and databases of a running node |
//! | `archive`, `manifest` | the two files of a backup |
//! | `recovery_keys`, `administrators`, `wrap` | whose keys open a backup, and how |
//! | `unencrypted` | backups of format 1 |
//! | `history` | the recent backups, for the console |

pub(crate) mod administrators;
mod archive;
mod database;
pub(crate) mod history;
mod manifest;
mod recovery_keys;
mod restore;
mod save;
mod tree;
mod unencrypted;
mod wrap;

use std::{
    io,
    path::{Component, Path, PathBuf},
};

use medveil_errors::{Message, phrase};
pub use recovery_keys::FallbackKeys;
pub use restore::RestoreOptions;
pub use save::Saved;
pub(crate) use save::{remove_staged_snapshots, try_lock};

use crate::{Refusal, Settings};

const INDEX: &str = "index.sqlite";
const SNAPSHOT: &str = "restored.snapshot";
const LOCK: &str = "backup.lock";

/// What the settings name outside the folder, except sources. Format 1 relies on the order.
fn outside_paths(settings: &Settings) -> Vec<&PathBuf> {
    let mut named: Vec<&PathBuf> =
        settings.tls.iter().flat_map(|tls| [&tls.certificate, &tls.key]).collect();
    if let Some(releases) = &settings.releases {
        named.extend([&releases.folder, &releases.plans]);
        named.extend(&releases.known);
        named.extend(releases.datasets.iter().map(|dataset| &dataset.key));
    }
    named.retain(|path| {
        path.is_absolute() || path.components().any(|part| part == Component::ParentDir)
    });
    named
}

/// Whether an existing folder is among what a backup of `root` saves, and so is lost with the node.
fn is_saved(folder: &Path, root: &Path, settings: &Settings) -> io::Result<bool> {
    let folder = folder.canonicalize()?;
    let outside = outside_paths(settings).into_iter().map(|path| root.join(path));
    let mut saved = outside.chain([root.to_owned()]).flat_map(|path| path.canonicalize());
    Ok(saved.any(|path| folder.starts_with(path)))
}

fn require_absent(path: &Path) -> Result<(), Refusal> {
    if path.symlink_metadata().is_ok() {
        return Err(Refusal::Exists { path: path.display().to_string() });
    }
    Ok(())
}

fn damaged(path: &Path) -> Refusal {
    let problem = phrase!(
        "damaged backup: it is incomplete, or has been changed",
        "备份已损坏：内容不完整或已被改动",
    );
    Refusal::file(path, problem)
}

fn fault(path: &Path) -> impl FnOnce(io::Error) -> Refusal {
    move |error| Refusal::file(path, error)
}

/// Like [`fault`], for the error of a library, which has no translation.
fn quoted<E: std::error::Error>(path: &Path) -> impl FnOnce(E) -> Refusal {
    move |error| Refusal::file(path, Message::verbatim(error))
}
