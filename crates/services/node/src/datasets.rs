//! Datasets that were added by command. Each has a file `datasets.d/LABEL.toml` with the fields of
//! `[[releases.dataset]]`. A running node picks up new files.

use std::{io::ErrorKind, path::PathBuf};

use medveil_custodian::DatasetSettings;
use medveil_errors::phrase;
use medveil_ledger::Slug;

use crate::{Folder, Refusal, Settings, refusal::parse_toml};

impl Folder {
    /// The settings file of an added dataset.
    pub fn dataset_file(&self, label: Slug) -> PathBuf {
        self.root().join(FOLDER).join(format!("{label}.toml"))
    }

    /// The added datasets, ordered by file name.
    pub(crate) fn added_datasets(&self) -> Result<Vec<DatasetSettings>, Refusal> {
        let folder = self.root().join(FOLDER);
        let paths = std::fs::read_dir(&folder)
            .and_then(|entries| entries.map(|entry| Ok(entry?.path())).collect());
        let mut paths: Vec<PathBuf> = match paths {
            Err(error) if error.kind() == ErrorKind::NotFound => Vec::new(),
            paths => paths.map_err(|error| Refusal::file(&folder, error))?,
        };
        paths.retain(|path| path.extension().is_some_and(|extension| extension == "toml"));
        paths.sort();
        let read = |path: &PathBuf| {
            let text = crate::config::read_text(path)?;
            parse_toml(&text, &path.display().to_string())
        };
        paths.iter().map(read).collect()
    }

    /// Appends the added datasets to those of `node.toml`.
    pub(crate) fn with_added_datasets(&self, mut settings: Settings) -> Result<Settings, Refusal> {
        for dataset in self.added_datasets()? {
            let known = &mut settings.releases.get_or_insert_default().datasets;
            if known.iter().any(|known| known.label == dataset.label) {
                return Err(Refusal::file(
                    &self.dataset_file(dataset.label),
                    phrase!("duplicate label", "标签重复"),
                ));
            }
            known.push(dataset);
        }
        Ok(settings)
    }
}

const FOLDER: &str = "datasets.d";
