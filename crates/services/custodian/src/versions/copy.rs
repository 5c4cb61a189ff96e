//! Copies a source into the folder of a version.

use std::path::Path;

use medveil_omop::Binding;
use medveil_run::{Converted, Source};
use medveil_scratch::SealedNames;

use crate::common_model;
use crate::comparison::same_bytes;
use crate::conversion::Conversion;
use crate::custodian::Custodian;
use crate::error::{CustodianError, JobError, file_fault};
use crate::files::{make_private, remove};
use crate::interrupt::{Interrupt, Point};
use crate::ledger::Ledger;
use crate::reason::Reason;
use crate::records::images;
use crate::settings::{DatasetSettings, Place};
use crate::source::live;
use crate::vault::Vault;

impl<L: Ledger, V: Vault, I: Interrupt> Custodian<L, V, I> {
    /// Like [`Self::copy_source`], from the converted source if there is one.
    pub(crate) fn copy_converted(
        &self,
        source: &Conversion<'_>,
        converted: Option<&Converted>,
        version: u64,
        before: Option<&Path>,
    ) -> Result<(), JobError> {
        let Some(folder) = converted.map(Converted::path) else {
            return self.copy_source(source.dataset, version, source.sources, before);
        };
        let local =
            DatasetSettings { path: Place::Folder(folder.into()), ..source.dataset.clone() };
        self.copy_source(&local, version, &live(folder)?, before)
    }

    /// Copies the live source beside the other versions, as a whole or not at all. Files that are
    /// the same in `before`, the copy of another version, are shared with it.
    pub(super) fn copy_source(
        &self,
        settings: &DatasetSettings,
        version: u64,
        sources: &[Source],
        before: Option<&Path>,
    ) -> Result<(), JobError> {
        let to = self.copy(settings, version);
        if to.exists() {
            return Ok(());
        }
        let partial = to.with_extension("partial");
        remove(&partial)?;
        make_private(&partial)?;
        let storage = self.storage(settings)?;
        let take = |from: &Path, name: &str, to: &Path| {
            if let Some(known) = before.map(|before| before.join(name))
                && same_bytes(from, &known)
            {
                return images::link(&known, to);
            }
            storage.copy(from, to)?.sync_all()
        };

        // Files are often named after their patients.
        let mut hidden = SealedNames::new(&partial).map_err(file_fault(&partial))?;
        for source in sources.iter().filter(|source| !source.format.is_folder()) {
            let place = hidden.place(&source.name).map_err(file_fault(&partial))?;
            take(&source.path, &source.name, &place).map_err(source_file_fault(source))?;
        }
        for (record, image) in (0..).zip(sources.iter().flat_map(Source::images)) {
            let place = hidden.place(&image.name).map_err(file_fault(&partial))?;
            take(&image.path, &image.name, &place).map_err(|error| image_fault(record, error))?;
        }
        hidden.finish(&storage).map_err(file_fault(&partial))?;

        if let Some(binding) = common_model::binding_beside(sources) {
            take(&binding, Binding::FILE, &partial.join(Binding::FILE))
                .map_err(file_fault(&binding))?;
        }
        std::fs::rename(&partial, &to).map_err(file_fault(&to))?;
        Ok(self.interrupt.at(Point::Copied)?)
    }
}

/// A file of a source that cannot be read or copied. It may have been removed since it was listed.
pub(crate) fn source_file_fault(source: &Source) -> impl FnOnce(std::io::Error) -> JobError {
    move |error| match error.kind() {
        std::io::ErrorKind::NotFound => Reason::SourceUnsteady { file: source.name.clone() }.into(),
        _ => file_fault(&source.path)(error).into(),
    }
}

/// An image that cannot be read or copied. It may have been removed since it was listed.
pub(crate) fn image_fault(record: u64, error: std::io::Error) -> JobError {
    let image = images::shown(record);
    match error.kind() {
        std::io::ErrorKind::NotFound => Reason::SourceUnsteady { file: image }.into(),
        _ => CustodianError::File { path: image, error }.into(),
    }
}
