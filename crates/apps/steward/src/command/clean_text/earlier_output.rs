//! Tells the output of version 0.2, which left no list of its files, from raw notes.

use std::collections::BTreeMap;
use std::path::Path;

use medveil_deid_core::kind::Kind;

use super::inputs::Note;

/// Whether a file with this relative path and these first bytes is one of `notes` after cleaning:
/// it has a tag, or equals the note.
pub(super) fn recogniser(notes: &[Note]) -> impl Fn(&str, &[u8]) -> bool + '_ {
    let by_name: BTreeMap<&Path, &Note> = notes.iter().map(|note| (&*note.name, note)).collect();
    move |name, start| {
        let Some(note) = by_name.get(Path::new(name)) else { return false };
        // Replacing a mere copy of the input loses nothing.
        has_tag(&String::from_utf8_lossy(start))
            || std::fs::read(&note.path).is_ok_and(|input| input == start)
    }
}

fn has_tag(text: &str) -> bool {
    let is_tag = |name: &str| {
        ["地址", "日期", "地名", "机构", "编号"].contains(&name)
            || Kind::from_name(name).is_some()
            || Kind::ALL.iter().any(|kind| kind.title().zh == name)
    };
    text.split('[').skip(1).filter_map(|rest| rest.split_once(']')).any(|(name, _)| is_tag(name))
}
