//! [Converts](Converted) the tables of a live source, in agreement with its registered version.

use std::collections::BTreeSet;
use std::path::Path;

use medveil_run::{Converted, Source, table_of_part};
use medveil_schema::Schema;

use crate::reason::Reason;
use crate::settings::{DatasetSettings, Place};
use crate::source::live;

/// A source whose tables may need conversion.
pub(crate) struct Conversion<'a> {
    pub(crate) dataset: &'a DatasetSettings,
    /// The local file or folder, and its data files.
    pub(crate) input: &'a Path,
    pub(crate) sources: &'a [Source],
    /// It states the layouts of the files.
    pub(crate) dictionary: &'a Schema,
    pub(crate) scratch: &'a Path,
}

impl Conversion<'_> {
    /// Converts every table that needs it.
    pub(crate) fn all(&self) -> Result<Option<Converted>, Reason> {
        self.except(&BTreeSet::new())
    }

    /// Converts the tables for comparison with the `copy` of a version. Tables that the version
    /// holds unconverted stay so, which keeps their roots and their noise.
    pub(crate) fn after(&self, copy: &Path) -> Result<Option<Converted>, Reason> {
        if self.tables(self.sources, self.dictionary).is_empty() {
            return Ok(None);
        }
        self.except(&self.tables(&live(copy)?, &Schema::default()))
    }

    fn except(&self, kept: &BTreeSet<String>) -> Result<Option<Converted>, Reason> {
        if self.tables(self.sources, self.dictionary).is_subset(kept) {
            return Ok(None);
        }
        let dataset = (self.dataset.label.as_str(), self.dictionary);
        Converted::new(&[self.input.to_owned()], dataset, kept, self.scratch)
            .map_err(|error| Reason::Source { fault: error.to_string() })
    }

    fn tables(&self, sources: &[Source], dictionary: &Schema) -> BTreeSet<String> {
        // The result of a query is a whole table, whatever its name.
        if matches!(self.dataset.path, Place::Database(_)) {
            return BTreeSet::new();
        }
        Converted::tables_of(sources, self.dataset.label.as_str(), dictionary)
    }
}

/// Whether a file is a part in a folder such as `patient_id=17`, whose name is patient data.
pub(crate) fn is_partition(name: &str) -> bool {
    name.rsplit('/').nth(1).is_some_and(|folder| folder.contains('='))
        && table_of_part("", name).is_some()
}
