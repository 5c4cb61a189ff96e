//! What the names of files and folders say about tables in parts.

use percent_encoding::percent_decode_str;

use crate::source::bare;

/// The partition values that stand for null: Hive's, and that of older versions of DuckDB.
const NULLS: [&str; 2] = ["__HIVE_DEFAULT_PARTITION__", "NULL"];

/// Partition keys with their values, outermost first.
pub(super) type PartitionKeys = Vec<(String, Option<String>)>;

/// A path in an input: `visits/year=2024/part-0.parquet`.
pub(super) struct PartPath<'a> {
    /// The table's folder; empty if that is the input itself.
    pub(super) folder: &'a str,
    pub(super) keys: PartitionKeys,
    pub(super) file: &'a str,
}

/// How a writer numbers its parts.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum PartNumbering<'a> {
    /// `part-3`, `part.3` or `data_3`.
    Consecutive(u32),
    /// `visits-00003-of-00008`, with the name and the total.
    Counted(&'a str, u32),
    /// The number and the job of Spark, which writes no file for an empty partition.
    Spark(u32, &'a str),
    /// `0000000a`. Polars counts in hexadecimal, but another writer of such names may not.
    Polars(u32),
    /// A random name, or one of Hive.
    Other,
}

impl<'a> PartPath<'a> {
    pub(super) fn new(path: &'a str) -> PartPath<'a> {
        let last = |path: &'a str| path.rsplit_once('/').unwrap_or(("", path));
        let decode = |text: &str| percent_decode_str(text).decode_utf8_lossy().into_owned();
        let ((mut folder, file), mut keys) = (last(path), Vec::new());
        while let Some((key, value)) = last(folder).1.split_once('=') {
            keys.insert(0, (decode(key), (!NULLS.contains(&value)).then(|| decode(value))));
            folder = last(folder).0;
        }
        PartPath { folder, keys, file }
    }

    /// The name of the table in a release, if this is one of its parts. `input` is the name of the
    /// input folder.
    pub(super) fn table(&self, input: &str) -> Option<String> {
        let input = if input.is_empty() || input.contains('=') { "table" } else { input };
        let folder = if self.folder.is_empty() { input } else { self.folder };
        let (stem, extension) = self.split()?;
        let named = folder.strip_suffix(extension);
        let numbering =
            self.numbering().filter(|_| extension != ".csv" || stem.starts_with("part-"));
        Some(match numbering {
            Some(PartNumbering::Counted(name, _)) if !matches!(name, "part" | "data" | "") => {
                format!("{}/{name}{extension}", self.folder).trim_start_matches('/').to_owned()
            }
            None if self.keys.is_empty() && named.is_none() => return None,
            _ => format!("{}{extension}", named.unwrap_or(folder)),
        })
    }

    pub(super) fn numbering(&self) -> Option<PartNumbering<'a>> {
        let stem = self.split()?.0;
        if let Some((start, total)) = stem.rsplit_once("-of-") {
            let (name, number) = start.rsplit_once('-').unwrap_or(("", start));
            return number
                .parse::<u32>()
                .and(total.parse())
                .ok()
                .map(|n| PartNumbering::Counted(name, n));
        }
        let split = stem.split_once(['-', '_', '.']);
        let split = split.filter(|(word, _)| matches!(*word, "part" | "chunk" | "data"));
        let (word, rest) = split.unwrap_or(("", stem));
        let is_random = |id: &str| id.bytes().all(|b| b.is_ascii_hexdigit() || b == b'-');
        let (digits, tail) = rest.split_at(rest.bytes().take_while(u8::is_ascii_digit).count());
        let is_counter = digits.len() < 4 || digits.starts_with('0') || word == "part";
        match digits.parse().ok().filter(|_| is_counter) {
            Some(number) if word == "part" && tail.len() > 32 => {
                Some(PartNumbering::Spark(number, tail.get(..32)?))
            }
            _ if stem.len() == 8 && stem.starts_with("0000") && is_random(stem) => Some(
                u32::from_str_radix(stem, 16).map_or(PartNumbering::Other, PartNumbering::Polars),
            ),
            Some(number) if tail.is_empty() => Some(PartNumbering::Consecutive(number)),
            Some(_) if digits.len() >= 5 => Some(PartNumbering::Other),
            _ => rest.get(..32).is_some_and(is_random).then_some(PartNumbering::Other),
        }
    }

    /// The name without extensions, and the extension of its table. Hive's parts have none.
    fn split(&self) -> Option<(&'a str, &'static str)> {
        let (stem, extension) = bare(self.file).rsplit_once('.').unwrap_or((self.file, "parquet"));
        let extension = match extension.to_ascii_lowercase().as_str() {
            _ if stem.is_empty() || stem.starts_with(['.', '_']) => return None,
            "parquet" | "parq" | "pq" => ".parquet",
            "csv" => ".csv",
            _ => return None,
        };
        Some((bare(stem).trim_end_matches(".snappy").trim_end_matches(".gzip"), extension))
    }
}

/// The table of which the file at `path` in the folder `input` is a part, judged by names.
pub fn table_of_part(input: &str, path: &str) -> Option<String> {
    PartPath::new(path).table(input)
}
