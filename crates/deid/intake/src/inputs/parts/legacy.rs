//! Hive partitions as receipts with stored Parquet types bind them: copied into one file, with the
//! keys as text.

use std::collections::BTreeMap;
use std::path::{Path, PathBuf};

use medveil_deid_core::error::Trouble;
use medveil_errors::message;
use medveil_scratch::{Content, Spool};
use medveil_table::merge_partitions;
use percent_encoding::percent_decode_str;

use crate::format::Format;
use crate::inputs::entry::InputFile;
use crate::source::Source;
use crate::source_error::{SourceError, invalid, read_error};
use crate::spool::SpoolFile;

/// The value that stands for null.
const NULL: &str = "__HIVE_DEFAULT_PARTITION__";

/// The files of one table.
pub(in crate::inputs) struct Partitioned {
    /// The name of the table in the release.
    pub(in crate::inputs) name: String,
    path: PathBuf,
    files: Vec<InputFile>,
}

/// Removes the files of partitioned tables from the entries of `root`.
pub(in crate::inputs) fn take_tables(
    root: &Path,
    entries: &mut Vec<InputFile>,
) -> Vec<Partitioned> {
    let is_part = |entry: &mut InputFile| !columns(entry).0.is_empty() && entry.is_parquet();
    let mut tables: BTreeMap<String, Partitioned> = BTreeMap::new();
    for entry in entries.extract_if(.., is_part) {
        let depth = columns(&entry).0.len() + 1;
        // The name of the input itself is left out: it may change before the release is checked.
        let folder = entry.name.rsplitn(depth + 1, '/').nth(depth).unwrap_or("table");
        let name = format!("{}.parquet", folder.trim_end_matches(".parquet"));
        let path = entry.path.ancestors().nth(depth).unwrap_or(root).to_owned();
        let table = Partitioned { name: name.clone(), path, files: Vec::new() };
        tables.entry(name).or_insert(table).files.push(entry);
    }
    tables.into_values().collect()
}

impl Partitioned {
    /// Makes one source of the files.
    pub(in crate::inputs) fn merge(self) -> Result<Source, SourceError> {
        let fail = |error| read_error(&self.path, error);
        let keys = self.files.first().map(|file| columns(file).0).unwrap_or_default();
        if self.files.iter().any(|file| columns(file).0 != keys) {
            return Err(fail(invalid(message!(
                "parquet.invalid",
                "its folders name different partition columns",
                "各文件夹的分区列不一致"
            ))));
        }
        let mut merged = Spool::temporary();
        let files = self
            .files
            .iter()
            .map(|file| (file.open().and_then(Content::into_handle), columns(file).1));
        merge_partitions(&keys, files, &mut merged).map_err(|error| match error.trouble {
            Trouble::Read(error) | Trouble::Write(error) => fail(error),
            _ => fail(invalid(message!(
                "parquet.invalid",
                "{}",
                "无法读取 Parquet 分区（{}）",
                error.to_string()
            ))),
        })?;
        let merged = merged.finish().map_err(fail)?;
        let size = merged.size().map_err(fail)?;
        let source = Source::new(self.path, self.name, Format::Parquet, size);
        Ok(Source { text: Some(SpoolFile::new(merged)), ..source })
    }
}

/// The columns and values in the folders directly above a file, outermost first.
fn columns(entry: &InputFile) -> (Vec<String>, Vec<Option<String>>) {
    let decode = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
    let folders = entry.name.rsplit('/').skip(1).map_while(|folder| folder.split_once('='));
    let folders: Vec<(&str, &str)> = folders.collect();
    let column = |(key, value): (&str, &str)| (decode(key), (value != NULL).then(|| decode(value)));
    folders.into_iter().rev().map(column).unzip()
}
