//! Copies the input for a node, which needs simple files: archives are unpacked, and sheets become
//! CSV. The copy and its names are sealed under the key of its dataset.

use std::{
    collections::BTreeSet,
    ffi::OsStr,
    fs::{self, File},
    io::{self, Write as _},
    ops::ControlFlow,
    path::{Path, PathBuf},
    sync::{
        Arc,
        atomic::{AtomicBool, Ordering},
    },
};

use medveil_errors::message;
use medveil_platform::{
    paths,
    private::{StagedFile, TempFolder},
};
use medveil_run::{Format, Source, copies, key_file, require_accepted};
use medveil_schema::{Schema, Table, table_name};
use medveil_scratch::{NewFile, SealedNames, Storage};
use medveil_table::Job;

use crate::{
    backend::{Input, ensure_key, library::job},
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
        key: &Path,
        cancelled: &AtomicBool,
    ) -> Result<(TempFolder, Schema), Failed> {
        let losses = &self.scan.unreadable;
        require_accepted(losses, &self.draft.dictionary)
            .map_err(|error| Failed::from_run(&error))?;
        let lost: BTreeSet<&str> = losses.iter().map(|loss| loss.file.as_str()).collect();
        ensure_key(Path::new(""), key)?;
        let storage = copies::storage(&key_file::read(key).map_err(Failed::coded)?);
        fs::create_dir_all(parent)?;
        let copy = TempFolder::new_in(parent, "dataset-", "")?;
        let hints = self.draft.reading.hints()?;
        let date_order = Some(hints.dates).filter(|order| *order != Default::default());
        let (job, corrected) = (job(hints, cancelled), &self.draft.dictionary);
        let (mut tables, mut names) = (Vec::new(), SealedNames::new(copy.path())?);
        for (source, scanned) in self.scan.sources.iter().zip(&self.scan.tables) {
            job.check().map_err(|_| Failed::stopped())?;
            if lost.contains(source.name.as_str()) {
                continue;
            }
            let hidden = scanned.model.as_ref().map(|model| source.hidden_variables(model));
            let hidden = hidden.unwrap_or_default();
            let name = write_source(source, (&lost, &hidden), &mut names, &storage, &job)?;
            self.input.progress.fetch_add(source.size, Ordering::Relaxed);
            let is_dated = date_order.is_some() && source.format == Format::Csv;
            // The scan has found the entries of a file that a later export renamed.
            let confirmed = scanned.model.as_ref().filter(|model| model.confirmed_by.is_some());
            let table = corrected.table(&source.name).filter(|table| !table.is_layout_only());
            let table = table.or(confirmed).cloned();
            if let Some(mut table) =
                table.or_else(|| (is_dated || !source.layout.is_empty()).then(Table::default))
            {
                table.file = paths::with_slashes(&name);
                table.layout = source.layout.of_copy();
                table.date_order = date_order.filter(|_| is_dated);
                tables.push(table);
            }
        }
        names.finish(&storage)?;
        Ok((copy, Schema::new(tables)))
    }
}

/// The key file that `dataset add` uses for a label.
pub(super) fn dataset_key(node: &Path, label: &str) -> Result<PathBuf, Failed> {
    let is_allowed = |byte: u8| byte.is_ascii_lowercase() || byte.is_ascii_digit() || byte == b'-';
    if label.len() > 32 || !label.bytes().all(is_allowed) {
        return Err(Failed::coded(message!(
            "usage.invalid",
            "the short name has at most 32 characters: a-z, 0-9 and hyphens",
            "代号至多 32 个字符，只能使用小写字母、数字和连字符"
        )));
    }
    Ok(node.join("keys").join(format!("dataset-{label}.key")))
}

/// Moves a new key into the node's folder. It never replaces one.
pub(super) fn install_key(from: &Path, to: &Path) -> io::Result<()> {
    let mut file = StagedFile::new_in(to.parent().unwrap_or(to))?;
    io::copy(&mut File::open(from)?, &mut file)?;
    file.as_file().sync_all()?;
    file.persist_new(to)?;
    fs::remove_file(from)
}

/// Returns the name of the copy, which lacks the `lost` images and the cells of `hidden` columns.
fn write_source(
    source: &Source,
    (lost, hidden): (&BTreeSet<&str>, &[usize]),
    names: &mut SealedNames,
    storage: &Storage,
    job: &Job<'_>,
) -> Result<PathBuf, Failed> {
    if source.format == Format::Dicom {
        let images = source.images().iter().filter(|image| !lost.contains(image.name.as_str()));
        for (number, image) in images.enumerate() {
            job.check().map_err(|_| Failed::stopped())?;
            storage.copy(&image.path, &names.place(format!("{number:07}.dcm"))?)?;
        }
        return Ok(PathBuf::new());
    }
    if source.format == Format::Csv {
        let (name, file) = create(names, source, "csv")?;
        return write_csv(source, hidden, storage.begin(file)?, job).map(|()| name);
    }
    let own = Path::new(&source.name).extension().and_then(OsStr::to_str);
    // A document keeps its container.
    let own = own.filter(|own| source.format == Format::Text && !["gz", "zst"].contains(own));
    let (name, file) = create(names, source, own.unwrap_or(source.format.facts().endings[0]))?;
    let mut file = storage.begin(file)?;
    io::copy(&mut source.content()?, &mut file)?;
    file.finish()?;
    Ok(name)
}

/// Creates the file for a source. `a.xlsx` beside `a.csv` becomes `a.xlsx.csv`.
fn create(
    names: &mut SealedNames,
    source: &Source,
    extension: &str,
) -> io::Result<(PathBuf, File)> {
    let file_name = format!("{}.{extension}", table_name(&source.name));
    let mut name = Path::new(&source.name).with_file_name(file_name);
    if names.place(&name)?.exists() {
        name = PathBuf::from(format!("{}.{extension}", source.name));
    }
    File::create_new(names.place(&name)?).map(|file| (name, file))
}

/// Writes a table as the desk read it, so that the node needs no reading options.
fn write_csv(
    source: &Source,
    hidden: &[usize],
    mut out: NewFile,
    job: &Job<'_>,
) -> Result<(), Failed> {
    let mut written = Ok(());
    let mut emptied: &[usize] = &[];
    let read = source.read_rows(job, &mut |row| {
        let cells =
            row.iter().enumerate().map(|(at, cell)| if emptied.contains(&at) { "" } else { *cell });
        written = out.write_all(csv_line(cells).as_bytes());
        // The first row is the header.
        emptied = hidden;
        if written.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    });
    read.map_err(Failed::coded)?;
    Ok(written.and_then(|()| out.finish()).map(drop)?)
}

#[cfg(test)]
mod tests {
    use medveil_deid_core::detect::Options;
    use medveil_table::Hints;

    use super::*;

    #[test]
    fn a_published_table_is_sealed_under_the_key_of_its_dataset() {
        let node = tempfile::tempdir().unwrap();
        let [input, copy] = ["visits.csv", "copy"].map(|name| node.path().join(name));
        let table = "name,age\nAda Brook,41\nBo Lind,52\n";
        fs::write(&input, table).unwrap();
        let (cancelled, declared) = (AtomicBool::new(false), Schema::new(Vec::new()));
        let job = job(Hints::default(), &cancelled);
        let scan = medveil_run::scan_extract(&[input], &declared, Options::default(), &job);
        let sources = scan.unwrap().inputs.sources;

        assert!(dataset_key(node.path(), "../visits").is_err());
        let key = dataset_key(node.path(), "visits").unwrap();
        fs::create_dir(node.path().join("keys")).unwrap();
        let new = node.path().join("new.key");
        for is_first in [true, false] {
            key_file::create(&new).unwrap();
            assert_eq!(install_key(&new, &key).is_ok(), is_first);
        }
        let storage = copies::storage(&key_file::read(&key).unwrap());
        let mut names = SealedNames::new(&copy).unwrap();
        let name = write_source(&sources[0], (&BTreeSet::new(), &[]), &mut names, &storage, &job);
        names.finish(&storage).unwrap();

        let path = copy.join(name.unwrap());
        assert!(path.ends_with("visits.csv") && !path.exists());
        let stored = fs::read(medveil_scratch::stored_path(&path)).unwrap();
        assert!(!String::from_utf8_lossy(&stored).contains("Brook"));
        assert!(String::from_utf8(medveil_scratch::read(path).unwrap()).unwrap().contains("Brook"));
    }
}
