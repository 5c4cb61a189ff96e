//! A registered version of a dataset: its files with their records and Merkle trees.

use std::path::{Path, PathBuf};

use medveil_deid_core::merkle::{Checkpoints, Hash};
use medveil_deid_core::receipt::files_root;
use medveil_deid_core::study::{Prf, Suite};
use medveil_run::{Discovery, Source, SourceError};
use medveil_table::Side;

use crate::layout::{Layout, SchemaFile};
use crate::reason::Reason;
use crate::record_patients::RecordPatients;
use crate::records::Records;
use crate::records::images::{self, MAX_IMAGE};

/// A version of a dataset.
pub(crate) struct Dataset {
    /// Its files, ordered by path.
    pub(crate) files: Vec<Records>,
    pub(crate) schema: Vec<SchemaFile>,
}

impl Dataset {
    /// Reads the copy of a version.
    pub(crate) fn read(folder: &Path, schema: &str) -> Result<Self, Reason> {
        Self::read_some(folder, schema, |_| true)
    }

    /// Reads only the files with certain layouts.
    pub(crate) fn read_some(
        folder: &Path,
        schema: &str,
        wanted: impl Fn(Layout) -> bool,
    ) -> Result<Self, Reason> {
        let mut schema = SchemaFile::parse(schema).ok_or_else(damaged)?;
        if schema.iter().any(|file| file.layout().is_none()) {
            return Err(damaged());
        }
        schema.retain(|file| file.layout().is_some_and(&wanted));
        let files = schema.iter().map(|file| Self::read_file(folder, file));
        Ok(Dataset { files: files.collect::<Result<_, _>>()?, schema })
    }

    /// Reads one file of the copy of a version.
    pub(crate) fn read_file(folder: &Path, file: &SchemaFile) -> Result<Records, Reason> {
        let layout = file.source().ok_or_else(damaged)?;
        // Images lie anywhere in the folder.
        let path =
            if layout.format().is_folder() { folder.into() } else { folder.join(&file.path) };
        Records::read(&path, &file.path, layout)
    }

    /// The root over the trees of the files.
    pub(crate) fn root(&self, suite: Suite, key: impl Fn(&str) -> Prf) -> Result<Hash, Reason> {
        let mut files = Vec::new();
        for file in &self.files {
            files.push((file.name.as_str(), file.len(), file.root(suite, &key(&file.name))?));
        }
        Ok(root(suite, files))
    }

    /// The patients of each file, each once. `None` stands for its records without one.
    pub(crate) fn patients(&self, column: &str) -> Result<Vec<Vec<Option<String>>>, Reason> {
        Ok(RecordPatients::read(self, column)?.by_file())
    }
}

fn damaged() -> Reason {
    Reason::Source { fault: "the schema of the registered version is damaged".into() }
}

/// The root over several files, from their paths, numbers of records and roots.
pub(crate) fn root<'a>(
    suite: Suite,
    files: impl IntoIterator<Item = (&'a str, u64, Hash)>,
) -> Hash {
    let sides: Vec<(&str, Side)> = files
        .into_iter()
        .map(|(name, records, root)| {
            (name, Side { records, bytes: 0, root, checkpoints: Checkpoints::default() })
        })
        .collect();
    files_root(suite, sides.iter().map(|(name, side)| (*name, side)))
}

/// The file and the record number of a row. `counts` are the numbers of records in the files.
pub(crate) fn place(row: u64, counts: impl IntoIterator<Item = u64>) -> Option<(usize, u64)> {
    let mut left = row;
    for (file, count) in counts.into_iter().enumerate() {
        if left < count {
            return Some((file, left));
        }
        left -= count;
    }
    None
}

/// The data files of a live source.
pub(crate) fn live(path: &Path) -> Result<Vec<Source>, Reason> {
    let found = Discovery::plain(&[PathBuf::from(path)]).map_err(|error| match error {
        // Its own text lists the formats of a run, which are more.
        SourceError::Nothing { path } => Reason::Source { fault: format!("{path} {NO_DATA}") },
        error => Reason::Source { fault: error.to_string() },
    })?;
    if found.skips_packed_data() {
        return Err(Reason::Source { fault: PACKED_DATA.into() });
    }

    let sources = found.ignore_skipped("`dataset add` names them, and a node's log must not");
    let mut sizes = sources.iter().flat_map(Source::images).map(|image| image.size);
    if let Some(record) = sizes.position(|size| size > MAX_IMAGE as u64) {
        let (image, most) = (images::shown(record as u64), MAX_IMAGE >> 20);
        return Err(Reason::Source { fault: format!("{image} is larger than {most} MiB") });
    }
    Ok(sources)
}

const NO_DATA: &str = "\
    has no file that a dataset can hold: CSV, Parquet, FHIR, HL7 v2 or DICOM, not compressed";

/// It names no file, since the log gets it.
pub(crate) const PACKED_DATA: &str = "\
    the source has a workbook, a compressed file or a file of SAS, SPSS or Stata, whose data would \
    be left out; unpack it or save it as CSV under the same name, or move it away";

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn rows_are_numbered_over_files() {
        assert_eq!(place(0, [2, 0, 3]), Some((0, 0)));
        assert_eq!(place(2, [2, 0, 3]), Some((2, 0)));
        assert_eq!(place(4, [2, 0, 3]), Some((2, 2)));
        assert_eq!(place(5, [2, 0, 3]), None);
    }
}
