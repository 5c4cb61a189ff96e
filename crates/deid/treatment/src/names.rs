//! Finds columns by name.

use medveil_deid_core::cell;
use medveil_deid_core::did_you_mean;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::plan::Plan;
use medveil_errors::Message;

/// The column with this name, in any spelling that reads the same.
pub fn find(names: &[String], name: &str) -> Result<usize, TableError> {
    let exact = names.iter().position(|column| column == name);
    exact.or_else(|| names.iter().position(|column| cell::same_header(column, name))).ok_or_else(
        || {
            let help = did_you_mean(name, names.iter().map(String::as_str));
            let help = Message::verbatim("").with_help(help);
            TableError::new(Trouble::NoColumn { name: name.to_owned(), help })
        },
    )
}

/// The plan's spelling of a column name, if it differs from the one in the file. Later steps look
/// for the column by that spelling.
pub(crate) fn plan_spelling(plan: &Plan, name: &str) -> Option<String> {
    let privacy = plan.privacy.iter().flat_map(|privacy| {
        let listed = privacy.quasi_identifiers.iter().chain(&privacy.sensitive);
        listed.chain(privacy.hierarchies.keys())
    });
    let mut known = plan.head.subject.iter().chain(privacy);
    known.find(|known| cell::same_header(known, name)).filter(|known| *known != name).cloned()
}
