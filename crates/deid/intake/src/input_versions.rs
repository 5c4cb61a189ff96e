//! Notices an input that changes during a run. Its passes would otherwise see different records,
//! and the release would not be the one that was checked.

use std::path::{Path, PathBuf};
use std::time::SystemTime;

use medveil_deid_core::error::{TableError, Trouble};
use medveil_scratch::Content;

use crate::error::DatasetError;
use crate::source::{Source, names};

/// The files that a run reads in place, as they were at its start.
pub struct InputVersions(Vec<InputVersion>);

struct InputVersion {
    /// The path of the source. That of a part or an image may hold values.
    source: PathBuf,
    file: PathBuf,
    version: Version,
}

#[derive(PartialEq)]
struct Version {
    size: u64,
    modified: Option<SystemTime>,
}

impl InputVersions {
    pub fn new(sources: &[Source]) -> InputVersions {
        let mut all = Vec::new();
        for source in sources.iter().filter(|source| source.text.is_none()) {
            for file in files_of(source) {
                let Some(mut version) = Version::of(&file) else { continue };
                // The order of the records depends on the size at which the file was listed.
                if source.images.is_empty() && source.parquet.is_none() && !source.is_joined {
                    version.size = source.size;
                }
                all.push(InputVersion { source: source.path.clone(), file, version });
            }
        }
        InputVersions(all)
    }

    /// Fails if a file has been changed or removed.
    pub fn check(&self) -> Result<(), DatasetError> {
        match self.0.iter().find(|it| Version::of(&it.file).as_ref() != Some(&it.version)) {
            Some(changed) => Err(DatasetError::Table {
                file: changed.source.display().to_string(),
                error: TableError::new(Trouble::Changed),
            }),
            None => Ok(()),
        }
    }
}

impl Version {
    fn of(file: &Path) -> Option<Version> {
        let metadata = file.metadata().ok().filter(std::fs::Metadata::is_file)?;
        let size = Content::open(file).and_then(|content| content.size()).ok()?;
        Some(Version { size, modified: metadata.modified().ok() })
    }
}

fn files_of(source: &Source) -> Vec<PathBuf> {
    if source.is_joined {
        let parts = names(&source.path).unwrap_or_default();
        parts.iter().map(|part| source.path.join(part)).collect()
    } else if source.images.is_empty() {
        vec![source.path.clone()]
    } else {
        source.images.iter().map(|image| image.path.clone()).collect()
    }
}
