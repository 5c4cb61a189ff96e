//! Recognises keys and the files beside them, which are neither input nor output.

use std::fs::File;
use std::io::Read as _;
use std::path::Path;

use medveil_deid_core::codes::CODES_HEADER;
use medveil_deid_core::study::KEY_HEADER;
use zeroize::Zeroizing;

/// After a key's name, it gives the folder of its studies' records.
pub const RECORDS_SUFFIX: &str = ".studies";

/// Whether a file is a key or a table of codes, which no output may replace. That includes the keys
/// of nodes and accounts, locked keys, and keys in PEM.
pub fn holds_secret(path: &Path) -> bool {
    let mut start = Zeroizing::new(Vec::new());
    let marks = [
        KEY_HEADER,
        CODES_HEADER,
        "\nsecret = \"",
        "age-encryption.org/",
        "AGE ENCRYPTED FILE-----",
        "PRIVATE KEY-----",
    ];
    path.is_file()
        && File::open(path).and_then(|file| file.take(1024).read_to_end(&mut start)).is_ok()
        && marks.iter().any(|mark| memchr::memmem::find(&start, mark.as_bytes()).is_some())
}

/// Whether a folder has the records of a key beside it. They are no input, even among the data.
pub(crate) fn is_folder_of_records(path: &Path) -> bool {
    path.extension().is_some_and(|extension| extension == &RECORDS_SUFFIX[1..])
        && path.is_dir()
        && holds_secret(&path.with_extension(""))
}
