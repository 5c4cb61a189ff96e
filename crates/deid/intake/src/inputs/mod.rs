//! Turns the files and folders that a user names into sources.
//!
//! | module | subject |
//! |---|---|
//! | `entry` | one file: its container, its format, its sources |
//! | `archive`, `tar` | archives and their limits |
//! | `side_files` | files that lie beside data and hold none |
//! | `unsupported` | formats that are named and never released |
//! | `discs` | viewers and cover pages on DICOM CDs |
//! | `table_logs` | Delta, Iceberg and Hudi tables, which are refused |
//! | `parts` | folders that hold one table |
//! | `converted` | such tables as single files, for registration |
//! | `known` | the list of `--known` in any table format |
//! | `declared` | formats that the user states |
//! | `sheets` | workbooks, whose sheets become CSV |
//! | `statistical` | SAS transport, SPSS and Stata files, whose tables become CSV |

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};
use std::{fs, io};

use medveil_dicom::exchange::INCOMPLETE_FOLDER;
use medveil_platform::paths;
use medveil_scratch::{Content, NameList, stored_path};
use medveil_table::ParquetTable;
use medveil_words::Words;

use self::declared::FormatDeclaration;
use self::entry::InputFile;
use crate::format::Format;
use crate::formats::images;
use crate::housekeeping;
use crate::layouts::reading;
use crate::loss::Loss;
use crate::source::data_files::stem;
use crate::source::{Sources, UnreadableFile, holds_data, is_data};
use crate::source_error::{SourceError, read_error};
use crate::spool::{self, SpoolFile};
use crate::statements::Layouts;

pub use self::entry::Scope;
pub use self::entry::quote_as_recorded;
pub use crate::source::data_files::head;
pub use delimiters::{check_delimiter, follow_delimiter};
pub(super) use headers::correct_reading;
pub(super) use unsupported::{GENOMES, HEADLESS_IMAGE};

pub(crate) mod archive;
pub mod converted;
pub mod declared;
mod delimiters;
mod discs;
pub(crate) mod entry;
mod headers;
pub mod known;
pub mod parts;
pub mod sheets;
mod side_files;
pub(crate) mod statistical;
mod table_logs;
pub(crate) mod tar;
mod unsupported;

/// Lists the data of `inputs`. A fault of a named file is an error. Faults of files in folders and
/// archives are collected in [`Sources::unreadable`].
pub fn list(inputs: &[PathBuf], scope: Scope) -> Result<Sources, SourceError> {
    list_stated(inputs, scope, Layouts::default())
}

/// Like [`list`], and reads each file as `layouts` state.
pub fn list_stated(
    inputs: &[PathBuf],
    scope: Scope,
    layouts: Layouts,
) -> Result<Sources, SourceError> {
    list_as(inputs, scope, scope < Scope::ByName, layouts)
}

/// Lists what a run would find, and counts an input that it would refuse as unreadable.
pub(super) fn list_leniently(inputs: &[PathBuf], layouts: Layouts) -> Sources {
    let mut sources = Sources { layouts: layouts.into(), ..Sources::default() };
    for input in inputs {
        let scope = Scope::ByContent;
        let rules = &declared::rules(input);
        let added =
            Intake { scope, as_stored: false, rules, sources: &mut sources }.add_input(input);
        if let Some(error) = added.err().filter(|_| stored_path(input).is_file()) {
            let name = readable(input.file_name().unwrap_or_default());
            sources.unreadable.push(UnreadableFile { name, size: 0, error });
        }
    }
    sources
}

/// The same, with a choice to read tables as they are stored.
pub(super) fn list_as(
    inputs: &[PathBuf],
    scope: Scope,
    as_stored: bool,
    layouts: Layouts,
) -> Result<Sources, SourceError> {
    let mut sources = Sources { layouts: layouts.into(), ..Sources::default() };
    for input in inputs {
        let rules = declared::rules(input);
        Intake { scope, as_stored, rules: &rules, sources: &mut sources }.add_input(input)?;
    }
    if !sources.images.is_empty() {
        let path = inputs.first().map_or(Path::new(""), PathBuf::as_path);
        let mut source = images::source(std::mem::take(&mut sources.images), path);
        source.unpacked_images = std::mem::take(&mut sources.unpacked_images);
        sources.files.push(source);
    }
    if let Some(input) = inputs.first().filter(|_| sources.files.is_empty()) {
        sources.strict()?;
        return Err(SourceError::Nothing { path: input.display().to_string() });
    }
    for source in &mut sources.files {
        source.as_stored = as_stored;
        if source.format == Format::Parquet && !as_stored && source.parquet.is_none() {
            let table = ParquetTable::new(vec![source.as_part()], declared::reading().1);
            source.parquet = Some(table.map_err(|error| read_error(&source.path, error))?);
        }
    }
    sources.skipped.sort();
    sources.sort()?;
    reading::apply(&mut sources)?;
    Ok(sources)
}

/// The listing of one input.
struct Intake<'a> {
    scope: Scope,
    as_stored: bool,
    rules: &'a [declared::FormatRule],
    sources: &'a mut Sources,
}

/// A file's name as text. `unzip` leaves the names of an archive from Chinese Windows in GBK.
pub(super) fn readable(name: &std::ffi::OsStr) -> String {
    archive::decode(name.as_encoded_bytes()).unwrap_or_else(|| name.to_string_lossy().into_owned())
}

impl Intake<'_> {
    fn add_input(&mut self, input: &Path) -> Result<(), SourceError> {
        let fail = |error| read_error(input, error);
        let name = readable(input.file_name().unwrap_or_default());
        let unpacks = self.scope > Scope::Registered;
        if unpacks && input.as_os_str() == spool::STDIN {
            let path = Path::new("standard input");
            let content = spool::of_stdin().map_err(|error| read_error(path, error))?;
            return self.add_piped(path, "stdin", content);
        }
        if unpacks && let Some(content) = spool::given(input) {
            return self.add_piped(input, &name, content);
        }
        let input = &*paths::literal(input);
        crate::copies::unlock(input);
        let stored = &*stored_path(input);
        let metadata = match fs::metadata(stored) {
            Err(error) if unpacks && input.parent().is_some_and(Path::is_file) => {
                return self.add_sheet(input, error);
            }
            other => other.map_err(fail)?,
        };
        if self.scope >= Scope::ByName {
            table_logs::refuse_part(input)?;
        }
        let before = self.sources.count();
        let entry = InputFile::new(input.to_owned(), name);
        let entry = if metadata.is_file() { entry.with_head()? } else { entry };
        if metadata.is_dir() {
            let mut entries = Vec::new();
            let names = NameList::above(input).map_err(fail)?;
            self.walk((input, stored), &names, "", &mut entries)?;
            self.add_all(input, entries)?;
        } else if self.scope >= Scope::ByName && archive::is_archive(&entry) {
            self.add_archive(&entry, "")?;
        } else {
            return self.add_file(&entry);
        }
        if self.sources.count() == before {
            return Err(SourceError::Nothing { path: input.display().to_string() });
        }
        Ok(())
    }

    fn add_piped(
        &mut self,
        path: &Path,
        name: &str,
        content: SpoolFile,
    ) -> Result<(), SourceError> {
        let entry = InputFile::new(path.to_owned(), name.to_owned());
        self.add_file(&InputFile { content: Some(content), is_piped: true, ..entry })
    }

    /// Adds a sheet that is named after its workbook, as in `visits.xlsx/Inpatients`.
    fn add_sheet(&mut self, path: &Path, error: io::Error) -> Result<(), SourceError> {
        let (Some(book), Some(sheet)) = (path.parent(), path.file_name()) else {
            return Err(read_error(path, error));
        };
        if !sheets::is_workbook(&Content::open(book).and_then(head).unwrap_or_default()) {
            return Err(read_error(path, error));
        }
        let name = book.file_name().unwrap_or_default().to_string_lossy();
        sheets::add(
            book,
            &name,
            &|| Content::open(book),
            Some(&sheet.to_string_lossy()),
            self.sources,
        )
    }

    /// Lists `folder`, which lies at `place` if its name is hidden. Entries get readable paths.
    fn walk(
        &mut self,
        (folder, place): (&Path, &Path),
        names: &NameList,
        prefix: &str,
        entries: &mut Vec<InputFile>,
    ) -> Result<(), SourceError> {
        let fail = |error| read_error(folder, error);
        let own_names = NameList::of_folder(place).map_err(fail)?;
        let names = own_names.as_ref().unwrap_or(names);
        for found in fs::read_dir(place).map_err(fail)? {
            let listed = found.map_err(fail)?.file_name();
            let file = names.readable(&listed);
            if file == crate::own_files::LIST || file == NameList::FILE {
                continue;
            }
            let name = format!("{prefix}{}", readable(file));
            let path = paths::join(folder, file);
            let stored = paths::join(place, &listed);
            match fs::metadata(&stored) {
                Ok(_) if crate::secret_files::is_folder_of_records(&path) => {}
                Ok(_) if file == INCOMPLETE_FOLDER => {
                    if stored.read_dir().is_ok_and(|mut held| held.next().is_some()) {
                        let bytes = housekeeping::size_below(&stored);
                        self.sources.gaps.push(Loss::of_transfer(name.clone(), bytes));
                        self.sources.skip(&path, name);
                    }
                }
                Ok(metadata) if metadata.is_dir() => {
                    self.walk(
                        (path.as_path(), stored.as_path()),
                        names,
                        &format!("{name}/"),
                        entries,
                    )?;
                }
                // Opening a named pipe or a device could block forever.
                Ok(metadata) if !metadata.is_file() => self.sources.skip(&path, name),
                _ => entries.push(InputFile::new(path, name)),
            }
        }
        Ok(())
    }

    /// Adds the files of the folder or archive `root`.
    fn add_all(&mut self, root: &Path, mut entries: Vec<InputFile>) -> Result<(), SourceError> {
        entries.sort_by(|a, b| a.name.cmp(&b.name));
        let first = self.sources.files.len();
        if self.scope >= Scope::ByName {
            for (name, error) in table_logs::take_tables(&mut entries) {
                if self.is_excluded(&name) {
                    self.sources.skip(&root.join(&name), name);
                } else {
                    self.sources.unreadable.push(UnreadableFile { name, size: 0, error });
                }
            }
            let discs = discs::DicomDiscs::find(&entries);
            let is_accessory = |entry: &InputFile| {
                self.scope == Scope::ByContent
                    && !matches!(
                        declared::find(self.rules, &entry.name),
                        Some(FormatDeclaration::Format(_))
                    )
                    && discs.is_accessory(entry)
            };
            let is_aside = |entry: &InputFile| {
                housekeeping::by_name(&entry.name)
                    || self.is_excluded(&entry.name)
                    || is_accessory(entry)
            };
            let (aside, rest): (Vec<_>, _) = entries.into_iter().partition(is_aside);
            aside.into_iter().for_each(|entry| self.sources.skip(&entry.path, entry.name));
            entries = rest;
        }
        if !self.as_stored {
            for table in parts::take_tables(root, &mut entries) {
                self.sources.gaps.extend(table.gap());
                self.sources.files.push(table.into_source(&self.sources.layouts)?);
            }
        } else if self.scope == Scope::ByContent {
            for table in parts::legacy::take_tables(root, &mut entries) {
                let name = table.name.clone();
                let added = table.merge().map(|source| self.sources.files.push(source));
                self.note_fault(name, 0, added)?;
            }
        }
        let mut budget = archive::UnpackBudget::of_root(root);
        for entry in entries {
            let before = self.sources.files.len();
            let added = self.add_found(&entry);
            self.note_fault(entry.name.clone(), entry.size().unwrap_or_default(), added)?;
            // Members may be compressed themselves.
            let size = self.sources.files[before..].iter().map(|source| source.size).sum();
            budget.spend(size).map_err(|error| read_error(root, error))?;
        }
        self.sources.files[first..]
            .iter_mut()
            .for_each(|source| source.in_folder = !source.is_joined);
        Ok(())
    }

    /// Adds a file of a folder or an archive if it holds data.
    fn add_found(&mut self, entry: &InputFile) -> Result<(), SourceError> {
        let declared = declared::find(self.rules, &entry.name);
        let by_content =
            self.scope == Scope::ByContent || declared == Some(FormatDeclaration::Auto);
        let is_named_as_data = !housekeeping::is_lock(&entry.name)
            && (is_data(&entry.path) || self.scope > Scope::Registered && holds_data(&entry.name));
        let entry = &entry.with_head()?;
        let head = entry.head()?;
        let is_data = match declared {
            Some(FormatDeclaration::Format(_)) => true,
            _ if self.scope == Scope::Registered && side_files::is_apple_double(&head) => false,
            _ if !is_data(&entry.path) && images::is_image(&entry.path, &head) => true,
            _ if is_named_as_data
                && (self.scope < Scope::ByName || !side_files::by_content(entry)) =>
            {
                true
            }
            _ if self.scope < Scope::ByName => false,
            _ if by_content && entry.ends_in(&["zip"]) => return self.add_found_archive(entry),
            _ if !entry.ends_in(&["zip"]) && !side_files::shows_data(entry, &head) => {
                unsupported::note_skipped(entry, &head, self.sources)?;
                false
            }
            _ if by_content => true,
            _ => {
                let en = "not released, although it looks like data; `--format auto` reads it";
                let zh = "疑似数据文件，但未发布；可用 `--format auto` 读取";
                self.sources.explain(&entry.name, Words { en: en.into(), zh: zh.into() });
                false
            }
        };
        if is_data {
            return self.add_file(entry);
        }
        if entry.unpacked_head().is_ok_and(|head| side_files::is_blank(&head)) {
            self.sources.empty.push(entry.name.clone());
        }
        self.sources.skip(&entry.path, entry.name.clone());
        Ok(())
    }

    fn add_found_archive(&mut self, entry: &InputFile) -> Result<(), SourceError> {
        if entry.content.is_some() {
            return Err(SourceError::Compressed { path: entry.path.display().to_string() });
        }
        let stem = stem(&entry.name);
        if stem != entry.name && stored_path(&entry.path.with_extension("")).is_dir() {
            let en = "not released: the folder of the same name is read instead";
            let zh = "未发布：已读取与其同名的文件夹";
            self.sources.explain(&entry.name, Words { en: en.into(), zh: zh.into() });
            self.sources.skip(&entry.path, entry.name.clone());
            return Ok(());
        }
        self.add_archive(entry, &format!("{stem}/"))
    }

    /// Adds the members of an archive, or none of them if it exceeds a limit.
    fn add_archive(&mut self, entry: &InputFile, prefix: &str) -> Result<(), SourceError> {
        let budget = &mut archive::UnpackBudget::of_root(&entry.path);
        let entries = archive::unpack(entry, prefix, &mut self.sources.misread_names, budget);
        let mut entries = entries.map_err(|error| read_error(&entry.path, error))?;
        let unfinished = take_unfinished(&mut entries);
        let (files, images) = (self.sources.files.len(), self.sources.images.len());
        self.add_all(&entry.path, entries).inspect_err(|_| {
            self.sources.files.truncate(files);
            self.sources.images.truncate(images);
        })?;

        for (name, bytes) in unfinished {
            self.sources.gaps.push(Loss::of_transfer(name.clone(), bytes));
            self.sources.skip(&entry.path.join(INCOMPLETE_FOLDER), name);
        }
        Ok(())
    }

    fn add_file(&mut self, entry: &InputFile) -> Result<(), SourceError> {
        match declared::find(self.rules, &entry.name) {
            Some(FormatDeclaration::Skip) => {
                self.sources.skip(&entry.path, entry.name.clone());
                Ok(())
            }
            Some(FormatDeclaration::Format(format)) => {
                entry.add(Some(format), self.scope, self.sources)
            }
            Some(FormatDeclaration::Auto) | None => entry.add(None, self.scope, self.sources),
        }
    }

    fn is_excluded(&self, name: &str) -> bool {
        declared::find(self.rules, name) == Some(FormatDeclaration::Skip)
    }

    /// Notes the fault of one file. A failure of the machine stays an error.
    fn note_fault(
        &mut self,
        name: String,
        size: u64,
        added: Result<(), SourceError>,
    ) -> Result<(), SourceError> {
        match added {
            Err(error) if !error.is_system_failure() => {
                self.sources.unreadable.push(UnreadableFile { name, size, error });
                Ok(())
            }
            other => other,
        }
    }
}

/// Removes the members that unfinished transfers have left. Returns their bytes by folder.
fn take_unfinished(members: &mut Vec<InputFile>) -> BTreeMap<String, u64> {
    let mut folders = BTreeMap::<String, u64>::new();
    members.retain(|member| {
        let parts = Vec::from_iter(member.name.split('/'));
        let Some(at) = parts.iter().position(|part| *part == INCOMPLETE_FOLDER) else {
            return true;
        };
        *folders.entry(parts[..=at].join("/")).or_default() += member.size().unwrap_or_default();
        false
    });
    folders
}

/// Lists a file of a release whose format is known.
pub(super) fn released(path: &Path, format: Format) -> Result<Sources, SourceError> {
    let name = path.file_name().unwrap_or_default().to_string_lossy().into_owned();
    let mut sources = Sources::default();
    InputFile::new(path.to_owned(), name).add(Some(format), Scope::Exact, &mut sources)?;
    Ok(sources)
}

/// Lists the files of `inputs` that contain data without a container. Workbooks in folders are
/// skipped.
///
/// # Errors
/// The errors of `Discovery::new`, and a workbook that is named itself.
pub fn discover_plain(inputs: &[PathBuf]) -> Result<Sources, SourceError> {
    list(inputs, Scope::Registered)?.strict()
}

#[cfg(test)]
mod tests {
    use std::io::Write as _;

    use super::*;
    use crate::losses::gaps;

    #[test]
    fn an_unfinished_transfer_in_an_archive_is_a_loss() {
        let folder = tempfile::tempdir().unwrap();
        let path = folder.path().join("export.zip");
        let mut zip = zip::ZipWriter::new(fs::File::create(&path).unwrap());
        let options = zip::write::SimpleFileOptions::default()
            .compression_method(zip::CompressionMethod::STORE);
        for name in ["labs.csv", "pacs/.medveil-incomplete/study/a.dcm"] {
            zip.start_file(name, options).unwrap();
            zip.write_all(b"patient_id,glucose\nP1,5.5\n").unwrap();
        }
        zip.finish().unwrap();

        let mut sources = list(&[path], Scope::ByContent).unwrap();
        let losses = gaps::take(&mut sources).unwrap();
        let found = Vec::from_iter(losses.iter().map(|loss| (loss.file.as_str(), loss.bytes)));
        assert_eq!(found, [("pacs/.medveil-incomplete", 26)]);
    }
}
