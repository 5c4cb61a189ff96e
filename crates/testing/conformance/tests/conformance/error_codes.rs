//! Keeps the reference of error codes equal to the codes in the source.

use std::collections::BTreeSet;

use crate::architecture::sources;

#[test]
fn the_reference_lists_exactly_the_codes_in_use() {
    let sources = sources("");
    let mut used = BTreeSet::from(["other"]);
    for (_, text) in sources.iter().filter(|(path, _)| !path.ends_with("error_codes.rs")) {
        for marker in ["#[coded(", "message!(", "Message::new(", ".or_code("] {
            let literals = text
                .split(marker)
                .skip(1)
                .filter_map(|rest| rest.trim_start().strip_prefix('"')?.split('"').next());
            // The examples of `medveil-errors` are about a door.
            used.extend(literals.filter(|code| !code.starts_with("door.")));
        }
    }
    for page in [
        include_str!("../../../../../docs/errors.md"),
        include_str!("../../../../../docs/errors.zh-CN.md"),
    ] {
        let listed: BTreeSet<_> =
            page.lines().filter_map(|line| line.strip_prefix("| `")?.split('`').next()).collect();
        let differing: Vec<_> = used.symmetric_difference(&listed).collect();
        assert!(differing.is_empty(), "undocumented or no longer used: {differing:?}");
    }
}
