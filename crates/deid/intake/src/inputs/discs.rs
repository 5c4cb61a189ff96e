//! Distinguishes a DICOM CD's viewer and cover pages from data.

use std::collections::BTreeSet;

use super::entry::InputFile;

/// The CDs among some files. A CD is a folder with a DICOMDIR.
pub(super) struct DicomDiscs {
    roots: BTreeSet<String>,
    /// The top-level folders of CDs that hold a program; the root, if a program lies there.
    viewers: BTreeSet<String>,
}

impl DicomDiscs {
    pub(super) fn find(entries: &[InputFile]) -> Self {
        let roots = entries.iter().filter_map(|entry| {
            let folder = folders(&entry.name).last()?;
            entry.name[folder.len()..].eq_ignore_ascii_case("DICOMDIR").then(|| folder.to_owned())
        });
        let roots: BTreeSet<_> = roots.collect();
        let is_program = |entry: &&InputFile| {
            entry.ends_in(&["exe", "dll", "jar"]) || entry.name.contains(".app/")
        };
        let viewers = entries.iter().filter(is_program).filter_map(|entry| {
            let inside = folders(&entry.name).skip_while(|folder| !roots.contains(*folder));
            inside.take(2).last().map(str::to_owned)
        });
        Self { viewers: viewers.collect(), roots }
    }

    /// Whether a file belongs to a viewer, or to the pages that IHE's Portable Data for Imaging
    /// profile adds. Images never do.
    pub(super) fn is_accessory(&self, entry: &InputFile) -> bool {
        let is_cover = |path: &str| {
            let path = path.to_ascii_uppercase();
            ["README.", "INDEX.HTM", "IHE_PDI/"].iter().any(|start| path.starts_with(start))
        };
        let is_accessory = folders(&entry.name).any(|folder| {
            self.viewers.contains(folder)
                || self.roots.contains(folder) && is_cover(&entry.name[folder.len()..])
        });
        is_accessory
            && !crate::source::is_named_as_image(&entry.path)
            && entry.head().is_ok_and(|head| !medveil_dicom::is_image(&head))
    }
}

/// The folders above a file, outermost first: the empty path, `a/`, `a/b/`.
fn folders(name: &str) -> impl Iterator<Item = &str> {
    std::iter::once("").chain(name.match_indices('/').map(|(at, _)| &name[..=at]))
}
