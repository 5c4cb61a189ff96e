//! Recognises resources of FHIR STU3 and R5 by their elements, since JSON states no version.

use std::collections::HashSet;
use std::sync::LazyLock;

use crate::model::definitions;

/// Whether a type has this property in STU3 or R5, but not in R4.
pub(crate) fn is_of_other_version(ty: &str, property: &str) -> bool {
    static PROPERTIES: LazyLock<HashSet<String>> = LazyLock::new(|| {
        let mut paths = HashSet::new();
        for words in definitions(include_str!("other_versions.txt")) {
            paths.extend(words[1..].iter().map(|property| format!("{}.{property}", words[0])));
        }
        paths
    });
    PROPERTIES.contains(&format!("{ty}.{property}"))
}
