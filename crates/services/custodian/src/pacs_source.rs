//! Datasets in a PACS: it is searched once in each period, and its studies are read like a folder.

use std::path::Path;
use std::sync::atomic::AtomicBool;

use medveil_dicomweb::{Pacs, PacsError};
use medveil_ledger::Digest;
use medveil_scratch::{NameList, Storage, stored_path};

use crate::database_source::period;
use crate::error::{CustodianError, JobError, file_fault};
use crate::files::make_private;
use crate::reason::Reason;
use crate::records::images::{MAX_IMAGE, link};
use crate::settings::PacsSource;

/// The search and the period of now. As long as both stay the same, nothing is read again.
pub(crate) fn listing(source: &PacsSource) -> String {
    let search = Digest::of("medveil/pacs-search/1", &[source.address.search().as_bytes()]);
    format!("{search} {}", period(source.hours))
}

/// Writes the studies that the search finds into `folder`, which is private. A study is taken from
/// `before`, the copy of the latest version, if it has the same patient and as many images there.
pub(crate) fn retrieve(
    source: &PacsSource,
    before: Option<&Path>,
    folder: &Path,
) -> Result<(), JobError> {
    let fault = |error| fault(source, folder, error);
    let never = AtomicBool::new(false);
    let pacs = Pacs::open(&source.address, MAX_IMAGE as u64, &never).map_err(fault)?;
    let pacs = pacs.with_storage(Storage::Temporary);
    let studies = pacs.studies().map_err(fault)?;
    if studies.is_empty() {
        let fault = format!("{}: the search finds no study", source.address);
        return Err(Reason::Source { fault }.into());
    }
    let names = before.map(NameList::of_folder).transpose().map_err(file_fault(folder))?;
    let names = names.flatten().unwrap_or_default();
    for study in studies {
        let to = folder.join(study.folder());
        make_private(&to)?;
        let known = before.map(|before| before.join(study.folder()));
        let known = known.and_then(|known| std::fs::read_dir(stored_path(&known)).ok());
        let known: Vec<_> = known.into_iter().flatten().flatten().collect();
        if known.is_empty() || Some(known.len() as u64) != study.images() {
            pacs.retrieve(&study, &to).map_err(fault)?;
            continue;
        }
        for image in known {
            let path = to.join(names.readable(&image.file_name()));
            link(&image.path(), &path).map_err(file_fault(&to))?;
        }
    }
    Ok(())
}

fn fault(source: &PacsSource, folder: &Path, error: PacsError) -> JobError {
    let (place, fault) = (source.address.to_string(), error.to_string());
    match error {
        PacsError::Write(error) => {
            CustodianError::File { path: folder.display().to_string(), error }.into()
        }
        PacsError::Denied { .. } | PacsError::Secret(_) => {
            Reason::StoreDenied { place, fault }.into()
        }
        PacsError::Unreachable { .. } | PacsError::Status { status: 408 | 429 | 500.. } => {
            Reason::StoreUnreachable { place, fault }.into()
        }
        PacsError::Unsteady => Reason::SourceUnsteady { file: place }.into(),
        _ => Reason::Source { fault: format!("{place}: {fault}") }.into(),
    }
}
