//! Names the tables whose file names a run has replaced.
//!
//! Keys are found by the names of tables, and the pseudonym would make each part a table of its
//! own. The original name is of no use: it may identify, and the names of keys are released.

use std::collections::{BTreeMap, BTreeSet};

use medveil_schema::renamed::{before_pseudonym, without_pseudonym};

use crate::draft::Draft;
use crate::keys::row_noun;

/// Names each renamed table by its generic words, unless a table with other columns has them too.
pub(crate) fn restore_names(tables: &mut [Draft]) {
    let mut layouts: BTreeMap<String, BTreeSet<BTreeSet<String>>> = BTreeMap::new();
    for draft in &*tables {
        let headers = draft.fields.iter().map(|field| field.verdict.column.name.clone());
        let noun = row_noun(without_pseudonym(&draft.name));
        layouts.entry(noun).or_default().insert(headers.collect());
    }
    for draft in tables {
        let words = without_pseudonym(&draft.name).to_owned();
        if layouts[&row_noun(&words)].len() == 1 {
            draft.name = words;
        }
        draft.is_nameless = before_pseudonym(&draft.name).is_some();
    }
}
