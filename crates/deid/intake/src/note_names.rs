//! Names for notes that are cleaned outside a run.

use std::collections::BTreeMap;
use std::path::PathBuf;

use medveil_deid_core::plan::builtin;
use medveil_deid_core::study::{MasterKey, Study};
use medveil_documents::Container;

use crate::format::Format;
use crate::source::{Source, Sources};
use crate::source_error::SourceError;
use crate::{file_names, inputs as intake};

/// The names that a run would give to notes with these relative paths, in the same order.
///
/// # Errors
/// Two notes would get one name.
pub fn note_names(paths: &[PathBuf], key: &MasterKey) -> Result<Vec<String>, SourceError> {
    // No rule of this plan names a file.
    let plan = builtin::find("dicom-basic").expect("the plan is built in").plan();
    let study = Study::new(key, "clean-text", plan.head.suite, None);

    let source = |path: &PathBuf| {
        let name = input_name(path);
        let container =
            Container::detect(&name, b"").or(name.ends_with(".xml").then_some(Container::Cda));
        Source { container, ..Source::new(path.clone(), name, Format::Text, 0) }
    };
    let mut sources = Sources { files: paths.iter().map(source).collect(), ..Sources::default() };
    file_names::rename(&mut sources, &plan, &study, &|_| false)?;

    let names: BTreeMap<_, _> =
        sources.files.into_iter().map(|source| (source.path, source.name)).collect();
    Ok(paths.iter().map(|path| names[path].clone()).collect())
}

/// The name by which a run knows the file at this relative path.
pub fn input_name(path: &std::path::Path) -> String {
    path.iter().map(intake::readable).collect::<Vec<_>>().join("/")
}
