//! Delta, Iceberg and Hudi tables. Only their logs record which rows still exist, so their files
//! are never read as plain Parquet.

use std::collections::BTreeMap;
use std::path::Path;

use medveil_errors::Coded;

use super::entry::InputFile;
use crate::source::data_files::ends_in;
use crate::source_error::{SourceError, invalid, read_error};

#[derive(Debug, thiserror::Error, Coded)]
#[error(
    "the files of this {0} table also hold deleted rows and old versions; read it through Spark \
     (`medveil.spark`), or export its current rows as Parquet or CSV"
)]
#[coded(
    "input.unsupported",
    "此 {_0} 表的文件还含有已删除的行和旧版本；请通过 Spark（`medveil.spark`）读取，\
     或将当前数据导出为 Parquet 或 CSV"
)]
struct LoggedTable(&'static str);

/// Removes the files of all such tables, and returns an error for each table with its name.
pub(super) fn take_tables(entries: &mut Vec<InputFile>) -> Vec<(String, SourceError)> {
    let mut tables = BTreeMap::new();
    for entry in entries.iter() {
        let parts: Vec<&str> = entry.name.split('/').collect();
        let mut pairs = parts.windows(2).enumerate();
        if let Some((at, kind)) = pairs.find_map(|(at, pair)| Some((at, log(pair[0], pair[1])?))) {
            let path = entry.path.ancestors().nth(parts.len() - at).unwrap_or(&entry.path);
            let prefix: String = parts[..at].iter().flat_map(|part| [*part, "/"]).collect();
            tables.insert(prefix, read_error(path, invalid(LoggedTable(kind))));
        }
    }
    entries.retain(|entry| !tables.keys().any(|prefix| entry.name.starts_with(prefix)));
    let name = |prefix: &str| prefix.strip_suffix('/').unwrap_or(".").to_owned();
    tables.into_iter().map(|(prefix, error)| (name(&prefix), error)).collect()
}

/// Refuses an input that is a data file or a subfolder of such a table.
pub(super) fn refuse_part(input: &Path) -> Result<(), SourceError> {
    let Ok(path) = input.canonicalize() else { return Ok(()) };
    for part in path.ancestors() {
        let name = part.file_name().unwrap_or_default().to_string_lossy();
        let is_part = name == "data" || name.contains('=') || ends_in(part, &["parquet"]);
        let Some(table) = part.parent().filter(|_| is_part) else { break };
        for folder in ["_delta_log", ".hoodie", "metadata"] {
            let mut files = table.join(folder).read_dir().into_iter().flatten().flatten();
            if let Some(kind) = files.find_map(|file| log(folder, file.file_name().to_str()?)) {
                return Err(read_error(table, invalid(LoggedTable(kind))));
            }
        }
    }
    Ok(())
}

/// The kind of table to whose log a file belongs.
fn log(folder: &str, file: &str) -> Option<&'static str> {
    match folder {
        "_delta_log" => Some("Delta"),
        ".hoodie" => Some("Hudi"),
        "metadata" if file.contains(".metadata.json") => Some("Iceberg"),
        _ => None,
    }
}
