//! The paths of files, which browsers and Word print into footers. They name users and patients.

use medveil_identifiers::kind::Kind;

use crate::{Finding, Reason};

/// `file:///home/ann/a.html`, `C:\Users\ann\a.docx` and `\\server\ann`.
pub(super) fn file_paths(text: &str) -> Vec<Finding> {
    let mut found = Vec::new();
    let mut separators = memchr::memchr2_iter(b'\\', b'/', text.as_bytes());
    if !separators.any(|at| text[at..].starts_with('\\') || text[..at].ends_with("file:")) {
        return found;
    }
    let mut after = 0;
    for (start, _) in text.char_indices() {
        if start >= after && begins_path(&text[..start], &text[start..]) {
            after = start + length(&text[start..]);
            found.push(Finding { kind: Kind::Url, start, end: after, reason: Reason::Context });
        }
    }
    found
}

fn begins_path(before: &str, rest: &str) -> bool {
    let has_root = match rest.as_bytes() {
        [drive, b':', b'\\', next, ..] => drive.is_ascii_alphabetic() && *next != b'.',
        [b'\\', b'\\', next, ..] => next.is_ascii_alphanumeric(),
        _ => rest.starts_with("file:/"),
    };
    has_root && !before.ends_with(|c: char| c.is_ascii_alphanumeric() || c == '\\')
}

/// The names of folders and files may have spaces, so a path goes on to a near separator or
/// extension.
fn length(path: &str) -> usize {
    let line = path[..path.floor_char_boundary(MAX_PATH)].split(ENDS).next().unwrap_or_default();
    let (mut end, mut at, mut skipped) = (0, 0, 0);
    for word in line.split(' ') {
        let name = word.trim_end_matches(['.', ',', ';', ')']);
        let is_file = name.rsplit_once('.').is_some_and(|(_, extension)| {
            (3..=4).contains(&extension.len()) && extension.bytes().all(|b| b.is_ascii_alphabetic())
        });
        if at == 0 || is_file || word.contains('\\') {
            (end, skipped) = (at + name.len(), 0);
        } else {
            skipped += 1;
        }
        if is_file || skipped > MAX_WORDS {
            break;
        }
        at += word.len() + 1;
    }
    end
}

const ENDS: [char; 9] = ['\n', '\r', '\t', '"', '<', '>', '，', '。', '；'];
/// In bytes.
const MAX_PATH: usize = 400;
/// The most words without a separator inside one name.
const MAX_WORDS: usize = 3;
