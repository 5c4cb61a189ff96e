//! Copies the input for a node, which needs plain files: archives are unpacked, and sheets become
//! CSV.

use std::{
    collections::BTreeSet,
    ffi::OsStr,
    fs::{self, File},
    io::{self, BufWriter, Write as _},
    ops::ControlFlow,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use medveil_platform::{paths, private::TempFolder};
use medveil_run::{Format, Source, require_accepted};
use medveil_schema::{Schema, Table, table_name};
use medveil_scratch::Content;
use medveil_table::Job;

use crate::{
    backend::{Input, library::job},
    draft::Draft,
    plan::trial::csv_line,
    scan::Scan,
    tools::Failed,
};

pub(super) struct Snapshot {
    pub(super) scan: Arc<Scan>,
    pub(super) draft: Arc<Draft>,
    pub(super) input: Input,
}

impl Snapshot {
    /// Writes the copy into a new private folder under `parent`. Also returns the steward's
    /// dictionary, for the files as the copy names them.
    pub(super) fn write(
        &self,
        parent: &Path,
        cancelled: &AtomicBool,
    ) -> Result<(TempFolder, Schema), Failed> {
        let losses = &self.scan.unreadable;
        require_accepted(losses, &self.draft.dictionary).map_err(|it| Failed::from_run(&it))?;
        let lost: BTreeSet<&str> = losses.iter().map(|loss| loss.file.as_str()).collect();
        fs::create_dir_all(parent)?;
        let copy = TempFolder::new_in(parent, "dataset-", "")?;
        let hints = self.draft.reading.hints()?;
        let date_order = Some(hints.dates).filter(|order| *order != Default::default());
        let (job, corrected) = (job(hints, cancelled), &self.draft.dictionary);
        let mut tables = Vec::new();
        for (source, scanned) in self.scan.sources.iter().zip(&self.scan.tables) {
            job.check().map_err(|_| Failed::stopped())?;
            if lost.contains(source.name.as_str()) {
                continue;
            }
            let hidden = scanned.model.as_ref().map(|model| source.hidden_variables(model));
            let path =
                write_source(source, (&lost, &hidden.unwrap_or_default()), copy.path(), &job)?;
            self.input.progress.fetch_add(source.size, Ordering::Relaxed);
            let is_dated = date_order.is_some() && source.format == Format::Csv;
            // The scan has found the entries of a file that a later export renamed.
            let confirmed = scanned.model.as_ref().filter(|model| model.confirmed_by.is_some());
            let table = corrected.table(&source.name).filter(|it| !it.is_layout_only());
            let table = table.or(confirmed).cloned();
            if let Some(mut table) =
                table.or_else(|| (is_dated || !source.layout.is_empty()).then(Table::default))
            {
                table.file = paths::with_slashes(path.strip_prefix(copy.path()).unwrap_or(&path));
                table.layout = source.layout.of_copy();
                table.date_order = date_order.filter(|_| is_dated);
                tables.push(table);
            }
        }
        Ok((copy, Schema::new(tables)))
    }
}

/// Returns the path of the copy, which lacks the `lost` images and the cells of `hidden` columns.
fn write_source(
    source: &Source,
    (lost, hidden): (&BTreeSet<&str>, &[usize]),
    folder: &Path,
    job: &Job<'_>,
) -> Result<PathBuf, Failed> {
    if source.format == Format::Dicom {
        let images = source.images().iter().filter(|image| !lost.contains(image.name.as_str()));
        for (number, image) in images.enumerate() {
            job.check().map_err(|_| Failed::stopped())?;
            let mut copy = File::create(folder.join(format!("{number:07}.dcm")))?;
            io::copy(&mut Content::open(&image.path)?, &mut copy)?;
        }
        return Ok(folder.to_owned());
    }
    if source.format == Format::Csv {
        let (path, file) = create(folder, source, "csv")?;
        return write_csv(source, hidden, file, job).map(|()| path);
    }
    let own = Path::new(&source.name).extension().and_then(OsStr::to_str);
    // A document keeps its container.
    let own = own.filter(|own| source.format == Format::Text && !["gz", "zst"].contains(own));
    let (path, mut file) = create(folder, source, own.unwrap_or(source.format.facts().endings[0]))?;
    io::copy(&mut source.content()?, &mut file)?;
    Ok(path)
}

/// Creates the file for a source. `a.xlsx` beside `a.csv` becomes `a.xlsx.csv`.
fn create(folder: &Path, source: &Source, extension: &str) -> io::Result<(PathBuf, File)> {
    let name = format!("{}.{extension}", table_name(&source.name));
    let mut path = folder.join(&source.name).with_file_name(name);
    if path.exists() {
        path = folder.join(format!("{}.{extension}", source.name));
    }
    fs::create_dir_all(path.parent().unwrap_or(folder))?;
    File::create_new(&path).map(|file| (path, file))
}

/// Writes a table as the desk read it, so that the node needs no reading options.
fn write_csv(source: &Source, hidden: &[usize], file: File, job: &Job<'_>) -> Result<(), Failed> {
    let (mut out, mut written) = (BufWriter::new(file), Ok(()));
    let mut emptied: &[usize] = &[];
    let read = source.read_rows(job, &mut |row| {
        let cells =
            row.iter().enumerate().map(|(at, it)| if emptied.contains(&at) { "" } else { *it });
        written = out.write_all(csv_line(cells).as_bytes());
        // The first row is the header.
        emptied = hidden;
        if written.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    });
    read.map_err(Failed::coded)?;
    Ok(written.and_then(|()| out.flush())?)
}
