//! Reads and writes hierarchy files in the format of ARX. A file has one row for each value, the
//! most specific label first, with `;`, tabs or `,` between the labels, and no header.
//!
//! A folder has one file for each column, named `<anything>hierarchy_<column>.csv` or
//! `<column>.csv`. A workbook may take the place of a CSV file.

use std::fmt;
use std::fs::File;
use std::io::{ErrorKind, Write};
use std::path::{Path, PathBuf};

use medveil_anonymity::hierarchy::Assembly;
use medveil_errors::{Coded, Message};
use sha2::{Digest, Sha256};

use super::{Hierarchy, HierarchyError};
use crate::csv::block::Block;
use crate::csv::blocks::Blocks;
use crate::csv::dialect::Dialect;
use crate::csv::rows::without_blank_lines;
use crate::csv::write::{neutralised, write_field};
use crate::error::{TableError, Trouble};
use crate::input::value::Spellings;
use crate::input::{List, decode, read_bytes};

/// An error in a hierarchy file.
#[derive(Debug)]
pub struct FileError {
    /// The path of the file or folder.
    pub path: PathBuf,
    /// The error.
    pub trouble: FileTrouble,
}

/// The kinds of errors in a hierarchy file or a folder of them.
#[derive(Debug, thiserror::Error, Coded)]
pub enum FileTrouble {
    /// Reading failed.
    #[error("cannot read: {0}")]
    #[coded(_0, "无法读取：{_0}")]
    Read(#[from] std::io::Error),
    /// The file is no table of text.
    #[error(transparent)]
    Table(Box<TableError>),
    /// The rows are no valid hierarchy.
    #[error(transparent)]
    Hierarchy(#[from] HierarchyError),
    /// The file is too large for memory.
    #[error("the hierarchy is larger than {limit} bytes")]
    #[coded("hierarchy.too_large", "泛化层次超过 {limit} 字节")]
    TooLarge {
        /// The limit in bytes.
        limit: u64,
    },
    /// A column has no file.
    #[error(
        "no hierarchy for column `{}`: no file is called `<anything>hierarchy_{column}.csv` or \
         `{column}.csv`",
        column.escape_debug()
    )]
    #[coded(
        "hierarchy.missing",
        "列 `{0}` 没有泛化层次：未找到 `*hierarchy_{0}.csv` 或 `{0}.csv`",
        column.escape_debug()
    )]
    Missing { column: String },
    /// A column has several files.
    #[error("several hierarchies for column `{}`: {}", column.escape_debug(), names(files))]
    #[coded(
        "hierarchy.ambiguous",
        "列 `{}` 有多个泛化层次：{}",
        column.escape_debug(), names(files)
    )]
    Ambiguous {
        column: String,
        /// The names of the files.
        files: Vec<String>,
    },
    /// Two columns have the same file.
    #[error("the file `{}` is for columns `{}` and `{}`", file.escape_debug(),
        columns.0.escape_debug(), columns.1.escape_debug())]
    #[coded(
        "hierarchy.ambiguous",
        "文件 `{}` 同时匹配列 `{}` 和 `{}`",
        file.escape_debug(), columns.0.escape_debug(), columns.1.escape_debug()
    )]
    Shared {
        /// The name of the file.
        file: String,
        columns: (String, String),
    },
    /// The file is not the one that the plan means.
    #[error("the file has the SHA-256 {found}, the plan asks for {expected}")]
    #[coded("hierarchy.digest", "文件的 SHA-256 为 {found}，而方案要求 {expected}")]
    Digest {
        /// The digest of the file, in hexadecimal.
        found: String,
        /// The digest in the plan.
        expected: String,
    },
}

impl From<TableError> for FileTrouble {
    fn from(error: TableError) -> FileTrouble {
        FileTrouble::Table(Box::new(error))
    }
}

fn names(files: &[String]) -> String {
    let names: Vec<String> =
        files.iter().map(|name| format!("`{}`", name.escape_debug())).collect();
    names.join(", ")
}

impl Coded for FileError {
    fn to_message(&self) -> Message {
        self.trouble.located(self.path.display())
    }
}

impl fmt::Display for FileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        self.to_message().fmt(f)
    }
}

impl std::error::Error for FileError {
    fn source(&self) -> Option<&(dyn std::error::Error + 'static)> {
        Some(&self.trouble)
    }
}

/// The size of the largest file that is read. A million values with ten levels take about 100 MB.
pub const MAX_BYTES: u64 = 512 << 20;

/// Reads one hierarchy file. It may have any known encoding, `;`, tabs or `,` between the labels,
/// any line ends, and quoted fields.
///
/// # Errors
/// The path of the file, with row and column of the first fault. The error never contains a label.
pub fn read_file(path: &Path) -> Result<Hierarchy, FileError> {
    read_bytes_of(path)
        .and_then(|bytes| from_list(&List::single(path, &bytes, MAX_BYTES)?))
        .map_err(|trouble| FileError { path: path.into(), trouble })
}

/// Reads one hierarchy file if its bytes have this SHA-256 digest, in hexadecimal.
pub(super) fn read_file_with_digest(path: &Path, expected: &str) -> Result<Hierarchy, FileError> {
    let checked = |bytes: Vec<u8>| {
        let found = hex::encode(Sha256::digest(&bytes));
        if found.eq_ignore_ascii_case(expected) {
            from_list(&List::single(path, &bytes, MAX_BYTES)?)
        } else {
            Err(FileTrouble::Digest { found, expected: expected.to_owned() })
        }
    };
    read_bytes_of(path)
        .and_then(checked)
        .map_err(|trouble| FileError { path: path.into(), trouble })
}

fn read_bytes_of(path: &Path) -> Result<Vec<u8>, FileTrouble> {
    read_bytes(File::open(path)?, MAX_BYTES).map_err(|error| match error.kind() {
        ErrorKind::FileTooLarge => FileTrouble::TooLarge { limit: MAX_BYTES },
        _ => error.into(),
    })
}

/// Reads a hierarchy from the bytes of a file.
///
/// # Errors
/// As [`read_file`].
pub fn read(bytes: &[u8]) -> Result<Hierarchy, FileTrouble> {
    from_list(&List::from_text(decode(bytes)?))
}

fn from_list(list: &List) -> Result<Hierarchy, FileTrouble> {
    if list.body().trim_ascii().is_empty() {
        return Err(TableError::new(Trouble::Empty).into());
    }
    // Two spellings under different parents are meant to be two labels.
    assemble(list, true).or_else(|_| assemble(list, false))
}

/// With `unify`, the spellings of a label above the first column become one label.
fn assemble(list: &List, unify: bool) -> Result<Hierarchy, FileTrouble> {
    const BLOCK: usize = 1 << 20;
    const LONGEST_ROW: usize = 1 << 20;
    let dialect = &Dialect::plain(list.delimiter, false);
    let table = &*without_blank_lines(list.body().as_bytes(), list.delimiter);
    let mut blocks = Blocks::new(table, &[], *dialect, BLOCK, LONGEST_ROW);
    let mut levels: Vec<Spellings> = Vec::new();
    let mut assembly = Assembly::new();
    let mut columns = None;
    while let Some(raw) = blocks.next_block()? {
        let block = Block::parse(&raw, dialect, columns).map_err(ragged)?;
        columns = Some(block.columns());
        levels.resize_with(block.columns(), Spellings::default);
        for row in 0..block.records() {
            assembly.push(levels.iter_mut().enumerate().map(|(column, spellings)| {
                // Blanks around a label are no part of it, unless they are in quotes.
                let label = block.text(row, column);
                let is_quoted = block.raw_field(row, column).starts_with(b"\"");
                let label = if is_quoted { label } else { label.trim() };
                if unify && column > 0 { spellings.unify(label) } else { label }
            }))?;
        }
    }
    Ok(assembly.finish()?)
}

/// A hierarchy has no header, so the error must name the first row instead.
fn ragged(error: TableError) -> FileTrouble {
    match (&error.trouble, error.place.row) {
        (Trouble::Ragged { found, expected }, Some(row)) => {
            HierarchyError::Ragged { row: row as usize, found: *found, expected: *expected }.into()
        }
        _ => error.into(),
    }
}

/// Reads the hierarchies of `columns` from a folder, in the order of the columns.
///
/// # Errors
/// A column without a file or with several files, a file for two columns, and the errors of
/// [`read_file`].
pub fn read_directory<S: AsRef<str>>(
    folder: &Path,
    columns: &[S],
) -> Result<Vec<Hierarchy>, FileError> {
    let fail = |trouble| FileError { path: folder.into(), trouble };
    let mut files: Vec<String> = Vec::new();
    for entry in std::fs::read_dir(folder).map_err(|error| fail(error.into()))? {
        let entry = entry.map_err(|error| fail(error.into()))?;
        // A file name that is no text belongs to no column.
        if let Some(name) = entry.file_name().to_str().filter(|_| entry.path().is_file()) {
            files.push(name.to_owned());
        }
    }
    files.sort_unstable();
    let mut chosen: Vec<&str> = Vec::with_capacity(columns.len());
    for column in columns.iter().map(AsRef::as_ref) {
        let mut fitting: Vec<&String> = files.iter().filter(|file| is_for(file, column)).collect();
        // A workbook beside a CSV file is usually its source.
        let is_csv = |file: &&String| {
            Path::new(file).extension().is_some_and(|it| it.eq_ignore_ascii_case("csv"))
        };
        if fitting.iter().any(is_csv) {
            fitting.retain(is_csv);
        }
        match fitting[..] {
            [] => return Err(fail(FileTrouble::Missing { column: column.to_owned() })),
            [file] => {
                if let Some(other) = chosen.iter().position(|earlier| earlier == file) {
                    let columns = (columns[other].as_ref().to_owned(), column.to_owned());
                    return Err(fail(FileTrouble::Shared { file: file.clone(), columns }));
                }
                chosen.push(file);
            }
            _ => {
                let files = fitting.into_iter().cloned().collect();
                return Err(fail(FileTrouble::Ambiguous { column: column.to_owned(), files }));
            }
        }
    }
    chosen.into_iter().map(|file| read_file(&folder.join(file))).collect()
}

/// Whether a file with this name belongs to the column.
fn is_for(file: &str, column: &str) -> bool {
    let Some((stem, extension)) = file.rsplit_once('.') else { return false };
    let named = stem
        .strip_suffix(column)
        .is_some_and(|before| before.is_empty() || before.ends_with("hierarchy_"));
    let is_list = ["csv", "tsv", "xlsx", "xls", "ods"].contains(&&*extension.to_lowercase());
    // Excel's lock files and macOS's attribute files.
    is_list && named && !file.starts_with("~$") && !file.starts_with("._")
}

/// The file name that [`read_directory`] finds for a column. `None` if the column's name cannot be
/// part of a file name.
pub fn file_name(column: &str) -> Option<String> {
    // `/` and `\` would lead to another folder. Some file systems refuse `:` and the others.
    let unfit = |c: char| {
        c.is_control() || matches!(c, '/' | '\\' | ':' | '*' | '?' | '"' | '<' | '>' | '|')
    };
    let name = format!("hierarchy_{column}.csv");
    // The limit of most file systems.
    (!column.is_empty() && !column.contains(unfit) && name.len() <= 255).then_some(name)
}

/// Writes a hierarchy in a form that ARX and [`read_file`] can read: UTF-8, `;`, LF.
///
/// # Errors
/// Those of `out`.
pub fn write(hierarchy: &Hierarchy, out: &mut dyn Write) -> std::io::Result<()> {
    write_labels(hierarchy, |_| None, out)
}

/// Like [`write()`], for a file that a person will open. A label that a spreadsheet would run gets
/// an apostrophe, which lookups ignore.
///
/// # Errors
/// Those of `out`.
pub fn write_for_review(hierarchy: &Hierarchy, out: &mut dyn Write) -> std::io::Result<()> {
    write_labels(hierarchy, neutralised, out)
}

fn write_labels(
    hierarchy: &Hierarchy,
    escape: fn(&str) -> Option<String>,
    out: &mut dyn Write,
) -> std::io::Result<()> {
    let dialect = Dialect::plain(b';', false);
    let alone = hierarchy.levels() == 1;
    let mut line = Vec::new();
    for value in 0..hierarchy.values() as u32 {
        line.clear();
        for (level, label) in hierarchy.row(value).enumerate() {
            if level > 0 {
                line.push(dialect.delimiter);
            }
            let escaped = escape(label);
            let label = escaped.as_deref().unwrap_or(label);
            // Blanks around a label would be removed, and so would a byte-order mark at the start.
            // In a file with one column, `,` would be taken for the delimiter.
            let outer = label.trim().len() < label.len();
            let first = level == 0
                && (label.starts_with('\u{feff}') || alone && label.contains([',', '\t', '|']));
            let quotable = label.contains(['"', ';', '\n', '\r']);
            if (outer || first) && !quotable {
                line.push(b'"');
                line.extend_from_slice(label.as_bytes());
                line.push(b'"');
            } else {
                write_field(label, &dialect, alone, &mut line);
            }
        }
        line.push(b'\n');
        out.write_all(&line)?;
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(bytes: &[u8]) -> String {
        read(bytes).unwrap_err().to_string()
    }

    fn rows(hierarchy: &Hierarchy) -> Vec<Vec<&str>> {
        (0..hierarchy.values() as u32).map(|value| hierarchy.row(value).collect()).collect()
    }

    #[test]
    fn both_delimiters_marks_line_ends_and_quotes_are_read() {
        let expected = [["a", "x", "*"], ["b", "x", "*"]];
        for text in [
            "a;x;*\nb;x;*\n",
            "a,x,*\nb,x,*",
            "a;x;*\n;;\nb;x;*\n;;\n",
            "a;x;*\rb;x;*\r",
            "\u{feff}a;x;*\r\nb;x;*\r\n",
            "\u{feff}sep=|\r\na|x|*\r\nb|x|*\r\n",
            "\"a\",x,*\n\"b\",\"x\",*\n\n",
        ] {
            assert_eq!(rows(&read(text.as_bytes()).unwrap()), expected, "{text:?}");
        }
        for encoding in [encoding_rs::GB18030, encoding_rs::UTF_8] {
            let (bytes, _, _) = encoding.encode("男\t*\n\n女\t*\n");
            assert_eq!(rows(&read(&bytes).unwrap()), [["男", "*"], ["女", "*"]]);
        }
        let padded = read(" a ; x ;* \nb;x;*\n".as_bytes()).unwrap();
        assert_eq!(["a", " a ", "b"].map(|value| padded.code(value)), [Some(0), Some(0), Some(1)]);
        assert_eq!(rows(&padded), [["a", "x", "*"], ["b", "x", "*"]]);
        let wide: Vec<u8> =
            "\u{feff}a;*\r\nb;*\r\n".encode_utf16().flat_map(u16::to_le_bytes).collect();
        assert_eq!(rows(&read(&wide).unwrap()), [["a", "*"], ["b", "*"]]);
    }

    #[test]
    fn spellings_of_a_label_are_one_unless_their_parents_differ() {
        let one = read("Aa;Médecine;*\nb;me\u{301}decine;*\n".as_bytes()).unwrap();
        assert_eq!((one.labels(1).len(), one.code("AA")), (1, Some(0)));
        assert_eq!(read(b"a;Other;x\nb;other;y\n").unwrap().labels(1).len(), 2);
    }

    #[test]
    fn labels_may_hold_the_other_delimiter() {
        let intervals = "3;[0, 5[;[0, 10[;*\n7;[5, 10[;[0, 10[;*\n";
        assert_eq!(read(intervals.as_bytes()).unwrap().levels(), 4);
        assert_eq!(rows(&read(b"a,\"x;y\"\nb,\"z;w\"\n").unwrap()), [["a", "x;y"], ["b", "z;w"]]);
        assert_eq!(read(b"\"a,b\"\nc\n").unwrap().levels(), 1);
    }

    #[test]
    fn faults_are_named_by_row_and_column_without_labels() {
        for (bytes, expected) in [
            (&b""[..], "the file is empty"),
            (b"\n\n", "the file is empty"),
            (b"\xef\xbb\xbf", "the file is empty"),
            (
                b"secret;x;*\nb;*\n",
                "row 2 of the hierarchy has 2 columns where the first row has 3",
            ),
            (
                b"secret,x,*\nb,*\n",
                "row 2 of the hierarchy has 2 columns where the first row has 3",
            ),
            (b"secret;x;*\nsecret;y;*\n", "rows 1 and 2 of the hierarchy are for the same value"),
            (
                b"a;secret;1\nb;secret;2\n",
                "rows 1 and 2 of the hierarchy have one label at level 1",
            ),
            (b"a;*\nb;\"secret\n", "row 2: a quoted field is opened here"),
            (b"a;*\nb;\"secret\"x\n", "row 2, column 2: text after the closing quote"),
            (b"a;*\nb\x00;*\n", "not text"),
            (b"a;\xff\xff*\n", "save the file as UTF-8"),
        ] {
            let error = refused(bytes);
            assert!(error.contains(expected) && !error.contains("secret"), "{bytes:?}: {error}");
        }
    }

    #[test]
    fn a_fault_beyond_the_first_block_has_its_row() {
        let mut text: String = (0..200_000).map(|n| format!("{n};{};*\n", n / 10)).collect();
        assert!(text.len() > 2 << 20);
        assert_eq!(read(text.as_bytes()).unwrap().values(), 200_000);
        text.push_str("200000;x\n");
        assert!(refused(text.as_bytes()).contains("row 200001 of the hierarchy has 2 columns"));
    }

    #[test]
    fn a_folder_has_one_file_a_column() {
        let folder = tempfile::tempdir().unwrap();
        let put = |name: &str, text: &str| std::fs::write(folder.path().join(name), text).unwrap();
        put("adult_hierarchy_age.csv", "1;*\n");
        put("sex.csv", "M;*\nF;*\n");
        put("my-hierarchy_性别.CSV", "男;*\n");
        put("readme.txt", "nothing");
        let read = |columns: &[&str]| {
            read_directory(folder.path(), columns).map_err(|error| error.to_string())
        };
        let found = read(&["sex", "age", "性别"]).unwrap();
        assert_eq!(found.iter().map(Hierarchy::values).collect::<Vec<_>>(), [2, 1, 1]);
        let error = read(&["age", "ag"]).unwrap_err();
        assert!(error.contains("no hierarchy for column `ag`"), "{error}");
        put("age.csv", "1;*\n");
        let error = read(&["sex", "age"]).unwrap_err();
        assert!(
            error.contains(
                "several hierarchies for column `age`: `adult_hierarchy_age.csv`, `age.csv`"
            ),
            "{error}"
        );
        put("hierarchy_a_hierarchy_b.csv", "1;*\n");
        let error = read(&["b", "a_hierarchy_b"]).unwrap_err();
        assert!(error.contains("is for columns `b` and `a_hierarchy_b`"), "{error}");
        put("bad.csv", "1;*\n1;*\n");
        let error = read(&["bad"]).unwrap_err();
        assert!(error.contains("bad.csv: rows 1 and 2"), "{error}");
        assert!(read_directory(&folder.path().join("none"), &["a"]).is_err());
    }

    #[test]
    fn the_name_of_a_written_file_is_the_one_that_is_looked_for() {
        for column in ["age", "marital-status", "性别", "a b.c"] {
            assert!(is_for(&file_name(column).unwrap(), column), "{column}");
        }
        for column in ["", "a/b", "..\\x", "a:b", "a\nb", "a*"] {
            assert_eq!(file_name(column), None, "{column:?}");
        }
    }

    #[test]
    fn what_is_written_is_read_the_same() {
        for given in [
            &[&["a;b", "x\"y", "*"][..], &["c\nd", "", "*"], &["", "", "*"]][..],
            &[&["a,b"], &["c"]],
            &[&[""], &[" "]],
            &[&["\u{feff}a"], &["b"]],
            &[&["\u{feff}a;", "x"], &["b", "x"]],
            &[&[" "]],
            &[&["\"", "*"], &["\"a\"", "*"]],
        ] {
            let hierarchy = Hierarchy::from_rows(
                given
                    .iter()
                    .map(|row| row.iter().map(|label| (*label).to_owned()).collect())
                    .collect(),
            )
            .unwrap();
            let mut bytes = Vec::new();
            write(&hierarchy, &mut bytes).unwrap();
            assert_eq!(read(&bytes).unwrap(), hierarchy, "{given:?}");
        }
    }

    #[test]
    fn a_formula_is_written_as_text_and_still_found() {
        let mut bytes = Vec::new();
        write_for_review(&read(b"=1+1;*\n-5;*\n").unwrap(), &mut bytes).unwrap();
        assert_eq!(bytes, b"'=1+1;*\n-5;*\n");
        assert_eq!(read(&bytes).unwrap().code("=1+1"), Some(0));
    }
}
