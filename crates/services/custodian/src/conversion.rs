//! [Converts](Converted) the tables of a live source, in agreement with its registered version.

use std::collections::BTreeSet;
use std::path::Path;

use medveil_deid_core::study::Study;
use medveil_run::{Converted, Source, is_renamed_on_nodes, table_of_part};
use medveil_schema::Schema;

use crate::layout::SchemaFile;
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
    /// The dataset's study, which gives files their new names. `None` keeps their own.
    pub(crate) naming: Option<&'a Study>,
    pub(crate) scratch: &'a Path,
}

impl Conversion<'_> {
    /// Converts every table that needs it.
    pub(crate) fn all(&self) -> Result<Option<Converted>, Reason> {
        self.except(&BTreeSet::new(), self.naming)
    }

    /// Converts the tables for comparison with the `copy` of a version. Tables that the version
    /// holds unconverted stay so, which keeps their roots and their noise. So do the names of a
    /// version that has kept them, which are replaced in a version of their own.
    pub(crate) fn after(&self, copy: &Path) -> Result<Option<Converted>, Reason> {
        if self.tables(self.sources, self.dictionary).is_empty() && !needs_names(self.sources) {
            return Ok(None);
        }
        let before = live(copy)?;
        let naming = self.naming.filter(|_| !needs_names(&before));
        self.except(&self.tables(&before, &Schema::default()), naming)
    }

    fn except(
        &self,
        kept: &BTreeSet<String>,
        naming: Option<&Study>,
    ) -> Result<Option<Converted>, Reason> {
        let naming = naming.filter(|_| needs_names(self.sources));
        if self.tables(self.sources, self.dictionary).is_subset(kept) && naming.is_none() {
            return Ok(None);
        }
        let dataset = (self.dataset.label.as_str(), self.dictionary);
        Converted::new(&[self.input.to_owned()], dataset, kept, naming, self.scratch)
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

fn needs_names(sources: &[Source]) -> bool {
    sources.iter().any(|source| is_renamed_on_nodes(&source.name, source.format))
}

/// Whether a file was registered under a name that conversion would hide.
pub(crate) fn has_telling_name(file: &SchemaFile) -> bool {
    is_partition(&file.path)
        || file.layout().is_some_and(|layout| is_renamed_on_nodes(&file.path, layout.format()))
}

/// Whether a file is a part in a folder such as `patient_id=17`, whose name is patient data.
fn is_partition(name: &str) -> bool {
    name.rsplit('/').nth(1).is_some_and(|folder| folder.contains('='))
        && table_of_part("", name).is_some()
}
