//! Keeps the code to the ways of writing messages that `CONTRIBUTING.md` describes.

use std::path::Path;

use crate::architecture::sources;

/// The code that may match on the language. It defines the choice, or its two cases differ in
/// structure.
const MAY_BRANCH: &[&str] = &[
    "apps/steward/src/parser/mod.rs",
    "apps/steward/src/console.rs",
    "apps/console/src/pages/wallet/phrases.rs",
    "base/i18n/src/lib.rs",
    "base/web/src/",
];

#[test]
fn both_languages_stand_side_by_side_in_a_text() {
    for (path, text) in sources("") {
        let may = MAY_BRANCH.iter().any(|file| path.to_string_lossy().contains(file));
        for stray in ["::Zh =>", "::Zh) =>", "en, zh) = match", "fn in_english("] {
            let is_fine = !text.contains(stray) || may || is_this_file(&path);
            assert!(is_fine, "{} has `{stray}`: use `Text` or `say`", path.display());
        }
    }
}

fn is_this_file(path: &Path) -> bool {
    path.ends_with("conformance/messages.rs")
}
