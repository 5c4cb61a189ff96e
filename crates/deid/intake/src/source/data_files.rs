//! Tells which files of a folder may contain data, mostly by their names.

use std::collections::BTreeSet;
use std::fs::File;
use std::io::{self, Read};
use std::path::Path;

use medveil_documents::Container;
use medveil_platform::paths;
use medveil_scratch::Content;

use crate::format::Format;
use crate::housekeeping;

/// A name without the extension of the compression.
pub fn bare(name: &str) -> &str {
    match name.rsplit_once('.') {
        Some((bare, ending)) if PACKED.iter().any(|packed| packed.eq_ignore_ascii_case(ending)) => {
            bare
        }
        _ => name,
    }
}

/// Extensions of workbooks.
const BOOKS: [&str; 4] = ["xlsx", "xlsm", "xls", "ods"];
/// Extensions of compressed files, after that of their content.
const PACKED: [&str; 3] = ["gz", "zst", "zstd"];
/// Extensions of archives, and of the files of SAS, SPSS and Stata.
const OTHER_CONTAINERS: [&str; 6] = ["zip", "sas7bdat", "xpt", "sav", "zsav", "dta"];

/// The names of all files in a folder that may contain data. Only XML is judged by its content.
pub fn names(folder: &Path) -> io::Result<Vec<String>> {
    let mut names = Vec::new();
    for entry in std::fs::read_dir(folder)? {
        let entry = entry?;
        let name = entry.file_name().to_string_lossy().into_owned();
        let path = paths::join(folder, entry.file_name());
        if std::fs::metadata(&path)?.is_dir() {
            names.extend(self::names(&path)?.into_iter().map(|inner| format!("{name}/{inner}")));
        } else if holds_data(&name) || is_cda(&path) {
            names.push(name);
        }
    }
    names.sort();
    Ok(names)
}

fn is_cda(path: &Path) -> bool {
    let is_document = |head: Vec<u8>| Container::detect("", &head) == Some(Container::Cda);
    ends_in(path, &["xml"])
        && path.is_file()
        && Content::open(path).and_then(head).is_ok_and(is_document)
}

/// Opens the files of a table in parts, in order.
pub fn parts(folder: &Path) -> io::Result<impl Iterator<Item = io::Result<File>>> {
    Ok(names(folder)?.into_iter().map(move |name| File::open(folder.join(name))))
}

pub fn is_named_as_workbook(path: &Path) -> bool {
    ends_in(path, &BOOKS)
}

/// Whether a file of this name may contain data.
pub fn holds_data(name: &str) -> bool {
    let inner = Path::new(bare(name));
    is_data(inner) || is_named_as_workbook(inner) || is_named_as_image(inner)
}

/// Whether one of these files holds data in a container, which a dataset cannot have. It does not
/// count if its content lies beside it, as `visits.csv` or `visits/` beside `visits.xlsx`.
pub fn has_packed_data<'a>(names: impl Iterator<Item = &'a str>) -> bool {
    let (packed, plain): (BTreeSet<&str>, BTreeSet<&str>) = names.partition(|name| is_packed(name));
    packed.into_iter().any(|name| {
        let stem = stem(bare(name));
        let is_unpacked = [format!("{stem}."), format!("{stem}/")].iter().any(|start| {
            plain.range(start.as_str()..).next().is_some_and(|next| next.starts_with(start))
        });
        !is_unpacked
    })
}

fn is_packed(name: &str) -> bool {
    let path = Path::new(name);
    let is_plain = is_data(path) || is_named_as_image(path);
    let is_container = holds_data(name) && !is_plain || ends_in(path, &OTHER_CONTAINERS);
    is_container && !housekeeping::is_housekeeping(path, name)
}

/// Whether the name is that of a plain data file. Other files of a folder are skipped and named in
/// the report.
pub fn is_data(path: &Path) -> bool {
    Format::ALL.iter().any(|format| !format.is_folder() && ends_in(path, format.facts().endings))
}

/// Whether the name is that of an image. Images with other names are known only by their content.
pub fn is_named_as_image(path: &Path) -> bool {
    Format::ALL.iter().any(|format| format.is_folder() && ends_in(path, format.facts().endings))
}

pub(crate) fn ends_in(path: &Path, wanted: &[&str]) -> bool {
    let ending = path.extension().map(|ending| ending.to_string_lossy().to_ascii_lowercase());
    ending.is_some_and(|ending| wanted.contains(&ending.as_str()))
}

/// A path without its extension.
pub(crate) fn stem(name: &str) -> &str {
    let stem = name.rsplit_once('.').filter(|(_, extension)| !extension.contains('/'));
    // The stem may become a folder, which must be neither empty nor `..`.
    let is_safe =
        |stem: &&str| stem.rsplit('/').next().is_some_and(|last| !matches!(last, "" | "." | ".."));
    stem.map(|(stem, _)| stem).filter(is_safe).unwrap_or(name)
}

/// The number of bytes from which a format is recognised.
pub(crate) const HEAD: usize = 64 << 10;

/// The first bytes, which reveal the format.
pub fn head(content: impl Read) -> io::Result<Vec<u8>> {
    let mut head = Vec::with_capacity(HEAD);
    content.take(HEAD as u64).read_to_end(&mut head)?;
    Ok(head)
}
