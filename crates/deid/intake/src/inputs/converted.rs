//! Converts tables for registration.
//!
//! A registered dataset is hashed, released and audited file by file, by stored types. So a table
//! in parts, a table with a stated layout, or a Parquet file that would be misread that way, is
//! first written as one plain file. A file whose name could identify a person gets another one.

use std::collections::BTreeSet;
use std::fs;
use std::io::{self, BufWriter, Write as _};
use std::num::NonZeroUsize;
use std::ops::ControlFlow;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;

use medveil_deid_core::csv::dialect::{Dialect, Hints};
use medveil_deid_core::csv::write::write_field;
use medveil_deid_core::error::Trouble;
use medveil_deid_core::job::Job;
use medveil_deid_core::study::Study;
use medveil_platform::private::TempFolder;
use medveil_schema::Schema;
use medveil_scratch::{Storage, stored_path};
use medveil_table::ParquetTable;

use super::entry::InputFile;
use super::parts::names::table_of_part;
use super::{discover_plain, parts, table_logs};
use crate::file_names::{is_renamed_on_nodes, name_on_nodes};
use crate::format::Format;
use crate::formats::MAX_RECORD;
use crate::layouts::reading;
use crate::source::{Source, Sources};
use crate::source_error::{SourceError, invalid, read_error};
use crate::statements::Layouts;

#[cfg(unix)]
use std::os::unix::fs::symlink as link;

#[cfg(not(unix))]
use crate::formats::images::link;

/// A private temporary folder with a dataset's converted tables, and links to its other files.
#[derive(Debug)]
pub struct Converted {
    folder: TempFolder,
    tables: BTreeSet<String>,
}

impl Converted {
    /// Converts the tables of `inputs`, apart from those in `except`, into a new folder in
    /// `scratch`. Returns `None` if no table needs it. `label` names an input that is itself a
    /// table. With the dataset's study in `naming`, files are also
    /// renamed.
    ///
    /// # Errors
    /// An input is unreadable, a part is missing, or parts have different columns.
    pub fn new(
        inputs: &[PathBuf],
        (label, dictionary): (&str, &Schema),
        except: &BTreeSet<String>,
        naming: Option<&Study>,
        scratch: &Path,
    ) -> Result<Option<Converted>, SourceError> {
        let (mut all, mut tables) = (Sources::default(), BTreeSet::new());
        let mut links = Vec::new();
        let mut renamed = Vec::new();
        let layouts = &Layouts::new(dictionary);
        for input in inputs {
            let found = discover_plain(std::slice::from_ref(input))?;
            let mut entries = Vec::new();
            for mut source in found.files {
                let table = table_of(&source, label, layouts).filter(|name| !except.contains(name));
                match &table {
                    Some(name) if *name != source.name => {
                        entries.push(InputFile::new(source.path, source.name));
                    }
                    Some(_) => {
                        source.parquet = by_value(&source);
                        if source.format == Format::Csv {
                            (source.layout, source.as_stored) =
                                (layouts.layout(&source.name), false);
                            reading::follow(&mut source)
                                .map_err(|error| read_error(&source.path, error))?;
                        }
                        all.files.push(source);
                    }
                    None if source.format.is_folder() => links.extend(
                        source.images().iter().map(|it| (it.path.clone(), it.name.clone())),
                    ),
                    None if let Some(study) = naming
                        && is_renamed_on_nodes(&source.name, source.format) =>
                    {
                        let name = name_on_nodes(&source.name, source.format, study);
                        renamed.push((source.path, name));
                    }
                    None => links.push((source.path, source.name)),
                }
                tables.extend(table);
            }
            all.files.extend(join(input, table_name(label), entries, found.skipped, layouts)?);
        }
        if tables.is_empty() && renamed.is_empty() {
            return Ok(None);
        }
        all.sort()?;
        if let Some((_, name)) = links.iter().find(|(_, name)| tables.contains(name)) {
            return Err(SourceError::Twice { name: name.clone() });
        }
        let fail = |error| read_error(scratch, error);
        // A custodian removes leftover folders by this prefix when it starts.
        let folder = TempFolder::new_in(scratch, "run-", "").map_err(fail)?;
        let converted = Converted { folder, tables };
        for source in &all.files {
            converted.write(source).map_err(|error| read_error(&source.path, error))?;
        }
        links.iter().try_for_each(|(path, name)| converted.link(path, name)).map_err(fail)?;

        // A link would show the name that such a file is losing.
        for (path, name) in &renamed {
            let place = converted.place(name).map_err(fail)?;
            Storage::Temporary.copy(path, &place).map_err(fail)?;
        }
        Ok(Some(converted))
    }

    /// Links to all files of the folder `input` but the `lost` ones, in a new folder in `scratch`.
    ///
    /// # Errors
    /// The input is unreadable, or the folder cannot be made.
    pub fn without(
        input: &Path,
        lost: &[String],
        scratch: &Path,
    ) -> Result<Converted, SourceError> {
        let found = discover_plain(&[input.to_owned()])?;
        let fail = |error| read_error(scratch, error);
        let folder = TempFolder::new_in(scratch, "run-", "").map_err(fail)?;
        let rest = Converted { folder, tables: BTreeSet::new() };
        for source in found.files.iter().filter(|source| !lost.contains(&source.name)) {
            if !source.format.is_folder() {
                rest.link(&source.path, &source.name).map_err(fail)?;
            }
            for image in source.images() {
                rest.link(&image.path, &image.name).map_err(fail)?;
            }
        }

        // Skipped files show missing parts, and how the tables were mapped.
        for name in found.skipped.iter().filter(|name| stored_path(&input.join(name)).is_file()) {
            rest.link(&input.join(name), name).map_err(fail)?;
        }
        Ok(rest)
    }

    /// The names of the tables into which some of these files are converted.
    pub fn tables_of(sources: &[Source], label: &str, dictionary: &Schema) -> BTreeSet<String> {
        let layouts = &Layouts::new(dictionary);
        sources.iter().filter_map(|source| table_of(source, label, layouts)).collect()
    }

    /// The folder, which replaces the inputs.
    pub fn path(&self) -> &Path {
        self.folder.path()
    }

    /// The names of the converted tables.
    pub fn tables(&self) -> &BTreeSet<String> {
        &self.tables
    }

    fn write(&self, source: &Source) -> io::Result<()> {
        let path = self.place(&source.name)?;
        if !source.layout.is_empty() {
            let mut file = Storage::Temporary.create(&path)?;
            write_rows(source, &mut file)?;
            return file.finish().map(drop);
        }
        let Some(table) = &source.parquet else {
            return Storage::Temporary.write(&path, source.content()?).map(drop);
        };
        let mut file = Storage::Temporary.create(&path)?;
        table.write_plain_copy(&mut file).map_err(|error| match error.trouble {
            Trouble::Read(error) | Trouble::Write(error) => error,
            _ => invalid(error),
        })?;
        file.finish().map(drop)
    }

    fn link(&self, path: &Path, name: &str) -> io::Result<()> {
        link(std::path::absolute(stored_path(path))?.as_path(), self.place(name)?.as_path())
    }

    fn place(&self, name: &str) -> io::Result<PathBuf> {
        let path = self.path().join(name);
        path.parent().map_or(Ok(()), fs::create_dir_all)?;
        Ok(path)
    }
}

/// The name of the table into which a file is converted; `None` if it is registered as it is.
fn table_of(source: &Source, label: &str, layouts: &Layouts) -> Option<String> {
    let may_be_part = source.in_folder && source.format.table().is_some();
    let needs_copy = || match source.format {
        Format::Csv => !layouts.layout(&source.name).is_empty(),
        _ => by_value(source).is_some_and(|table| table.needs_plain_copy()),
    };
    let joined = table_of_part(table_name(label), &source.name).filter(|_| may_be_part);
    joined.or_else(|| needs_copy().then(|| source.name.clone()))
}

/// Writes the header and the records of a table in UTF-8, with commas.
fn write_rows(source: &Source, file: impl io::Write + Send) -> io::Result<()> {
    let job = Job {
        threads: NonZeroUsize::MIN,
        memory: 0,
        max_record: MAX_RECORD,
        hints: Hints::default(),
        cancelled: &AtomicBool::new(false),
        progress: &|_| (),
    };
    let mut out = BufWriter::new(file);
    let mut line = Vec::new();
    let mut written = Ok(());
    let read = source.read_rows(&job, &mut |cells| {
        line.clear();
        for (at, cell) in cells.iter().enumerate() {
            if at > 0 {
                line.push(b',');
            }
            write_field(cell, &Dialect::plain(b',', true), cells.len() == 1, &mut line);
        }
        line.push(b'\n');
        written = out.write_all(&line);
        if written.is_ok() { ControlFlow::Continue(()) } else { ControlFlow::Break(()) }
    });
    written.and(read.map_err(invalid)).and_then(|()| out.flush())
}

/// The tables that these parts form. Skipped files show missing parts, and transaction logs.
fn join(
    input: &Path,
    name: &str,
    mut entries: Vec<InputFile>,
    skipped: Vec<String>,
    layouts: &Layouts,
) -> Result<Vec<Source>, SourceError> {
    if entries.is_empty() {
        return Ok(Vec::new());
    }
    table_logs::refuse_part(input)?;
    let mut others: Vec<InputFile> =
        skipped.into_iter().map(|name| InputFile::new(input.join(&name), name)).collect();
    if let Some((_, error)) = table_logs::take_tables(&mut others).pop() {
        return Err(error);
    }
    entries.extend(others.into_iter().filter(parts::is_marker));
    let tables = parts::take_tables(Path::new(name), &mut entries);
    tables.into_iter().map(|table| table.into_source(layouts)).collect()
}

/// The label, unless a file of that name would be taken for a part.
fn table_name(label: &str) -> &str {
    if table_of_part("", &format!("{label}.parquet")).is_some() { "table" } else { label }
}

fn by_value(source: &Source) -> Option<ParquetTable> {
    let parts = (source.format == Format::Parquet).then(|| vec![source.as_part()])?;
    ParquetTable::new(parts, None).ok()
}
