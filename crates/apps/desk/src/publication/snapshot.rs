//! Copies the input for a node, which needs plain files: archives are unpacked, and sheets become
//! CSV.

use std::{
    fs::{self, File},
    io::{self, BufWriter, Write as _},
    ops::ControlFlow,
    path::Path,
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use medveil_identifiers::kind::{Class, Kind};
use medveil_run::{Format, Source};
use medveil_schema::{Column, table_name};
use medveil_table::Job;
use tempfile::TempDir;

use crate::{
    backend::{Input, library::job},
    draft::Draft,
    plan::trial::csv_line,
    scan::Scan,
    tools::Failed,
    work::private_folder,
};

pub(super) struct Snapshot {
    pub(super) scan: Arc<Scan>,
    pub(super) draft: Arc<Draft>,
    pub(super) input: Input,
}

impl Snapshot {
    /// Writes the copy into a new private folder under `parent`.
    pub(super) fn write(&self, parent: &Path, cancelled: &AtomicBool) -> Result<TempDir, Failed> {
        fs::create_dir_all(parent)?;
        let copy = private_folder("dataset-", parent)?;
        let job = job(self.draft.reading.hints()?, cancelled);
        for source in &self.scan.sources {
            job.check().map_err(|_| Failed::stopped())?;
            self.write_source(source, copy.path(), &job)?;
            self.input.progress.fetch_add(source.size, Ordering::Relaxed);
        }
        Ok(copy)
    }

    fn write_source(&self, source: &Source, folder: &Path, job: &Job<'_>) -> Result<(), Failed> {
        if source.format == Format::Dicom {
            for (number, image) in source.images().iter().enumerate() {
                job.check().map_err(|_| Failed::stopped())?;
                fs::copy(&image.path, folder.join(format!("{number:07}.dcm")))?;
            }
            return Ok(());
        }
        let omitted =
            omitted(&self.draft, &self.scan).into_iter().filter(|(file, _)| *file == source.name);
        let omitted: Vec<&str> = omitted.map(|(_, column)| column.as_str()).collect();
        if source.format == Format::Csv || !omitted.is_empty() {
            return write_csv(source, &omitted, create(folder, source, "csv")?, job);
        }
        let own = Path::new(&source.name).extension().and_then(|it| it.to_str());
        // A document keeps its container.
        let own = own.filter(|it| source.format == Format::Text && !["gz", "zst"].contains(it));
        let extension = own.unwrap_or(source.format.facts().endings[0]);
        io::copy(&mut source.open()?, &mut create(folder, source, extension)?)?;
        Ok(())
    }
}

/// The files and columns that only the steward recognised as identifying. A node would release
/// them unprotected. Columns that link tables or patients must stay.
pub(super) fn omitted<'a>(draft: &'a Draft, scan: &Scan) -> Vec<&'a (String, String)> {
    let tables = || scan.tables.iter().filter_map(|table| table.model.as_ref());
    let identifies = |kind: Kind| !matches!(kind.class(), Class::Sensitive | Class::Other);
    let links = |column: &Column| {
        let uses = tables().flat_map(|table| table.columns.iter().chain(table.link()));
        column.key.is_some() && uses.filter(|other| other.key == column.key).count() > 1
    };
    let columns = draft.corrections.columns.iter();
    let omitted = columns.filter(|(_, it)| it.kind.is_some_and(identifies) && !links(it));
    omitted.map(|(place, _)| place).collect()
}

/// Creates the file for a source. `a.xlsx` beside `a.csv` becomes `a.xlsx.csv`.
fn create(folder: &Path, source: &Source, extension: &str) -> io::Result<File> {
    let name = format!("{}.{extension}", table_name(&source.name));
    let mut path = folder.join(&source.name).with_file_name(name);
    if path.exists() {
        path = folder.join(format!("{}.{extension}", source.name));
    }
    fs::create_dir_all(path.parent().unwrap_or(folder))?;
    File::create_new(path)
}

/// Writes a table as the desk read it, so that the node needs no reading options.
fn write_csv(source: &Source, omitted: &[&str], file: File, job: &Job<'_>) -> Result<(), Failed> {
    let (mut out, mut written) = (BufWriter::new(file), Ok(()));
    let mut wanted: Option<Vec<usize>> = None;
    let read = source.read_rows(job, &mut |row| {
        let positions = || (0..row.len()).filter(|at| !omitted.contains(&row[*at])).collect();
        let cells = wanted.get_or_insert_with(positions).iter().map(|at| row[*at]);
        written = out.write_all(csv_line(cells).as_bytes());
        if written.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    });
    read.map_err(Failed::coded)?;
    Ok(written.and_then(|()| out.flush())?)
}
