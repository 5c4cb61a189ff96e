//! The schemas of all answers of the API, by name. Each file has one subject.

mod data_use;
mod members;
mod messages;
mod node;
mod oversight;
mod payments;
mod vocabulary;

use serde_json::{Map, Value};

/// All named schemas.
pub(super) fn schemas() -> Map<String, Value> {
    let all = [
        vocabulary::words(),
        messages::messages(),
        members::people(),
        data_use::uses(),
        data_use::jobs(),
        data_use::proofs(),
        payments::payments(),
        oversight::oversight(),
        oversight::safeguards(),
        node::node(),
        node::standards(),
    ];
    all.into_iter().flatten().map(|(name, schema)| (name.to_owned(), schema)).collect()
}
