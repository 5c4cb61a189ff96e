//! Drafts what an older or absent source dictionary does not say about a mapping's tables.

use medveil_classifier::drafting::{self, Consumer};
use medveil_schema::Table;
use medveil_schema::clinical::{ClinicalRoles, VariableClasses};

/// The roles of each column.
pub(crate) fn roles(table: &Table) -> Vec<ClinicalRoles> {
    drafting::clinical_roles(table, Consumer::Mappings)
}

/// Whether a table or column has restricted or genomic data: as `stated`, or else by its name.
pub(crate) fn is_guarded(name: &str, stated: Option<&VariableClasses>) -> bool {
    let classes = stated.cloned().unwrap_or_else(|| drafting::topics(name));
    classes.iter().any(|class| class.is_guarded())
}
