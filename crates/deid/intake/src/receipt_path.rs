//! Guards against the paths in a receipt.

use std::path::{Component, Path};

/// Whether a path of a receipt stays inside the release. A receipt comes from somebody else and may
/// contain any path.
pub fn is_inside(path: &str) -> bool {
    let mut parts = Path::new(path).components().peekable();
    parts.peek().is_some() && parts.all(|part| matches!(part, Component::Normal(_)))
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn paths_of_a_receipt_stay_inside_the_release() {
        for path in ["visits.csv", "fhir/Patient.ndjson", "a..b/..c"] {
            assert!(is_inside(path), "{path}");
        }
        for path in ["", "/etc/passwd", "../x.csv", "fhir/../../x.csv", "./x.csv", ".."] {
            assert!(!is_inside(path), "{path}");
        }
    }
}
