//! What a hospital's patient index needs of a source, beyond the mapped tables.

use std::collections::BTreeSet;
use std::fmt;

use crate::mapping::{Mapping, Rule};
use crate::model::{Domain, Field};
use crate::source::{may_read, mentions};

/// Pairs of a patient's id and an identity number for which the model has no column.
#[derive(Clone, Default)]
pub struct IdentityNumbers {
    pub pairs: BTreeSet<(String, String)>,
}

impl fmt::Debug for IdentityNumbers {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("IdentityNumbers").finish_non_exhaustive()
    }
}

impl Mapping {
    /// Whether a `person` rule reads a table.
    pub fn reads_persons_from(&self, table: &str) -> bool {
        let mut rules = self.rules.get(&Domain::Person).into_iter().flatten();
        rules.any(|rule| may_read(rule, &table.to_lowercase()))
    }

    /// The position of the column that names the patient in a table, even one that no rule reads.
    pub fn patient_column(&self, table: &str, headers: &[String]) -> Option<usize> {
        let named_by = |rule: &Rule| {
            let mut choices = rule.fields.get(&Field::Person)?.all().iter();
            choices.find_map(|sql| headers.iter().position(|it| mentions(&sql.to_lowercase(), it)))
        };
        let rules = || self.rules.values().flatten();
        let own = rules().filter(|rule| may_read(rule, &table.to_lowercase())).filter_map(named_by);
        // Outside the table of patients, `id` numbers something else.
        let is_bare_id = |at: &usize| headers[*at].eq_ignore_ascii_case("id");
        let own = own.filter(|at| !is_bare_id(at) || self.reads_persons_from(table));
        own.chain(rules().filter_map(named_by).filter(|at| !is_bare_id(at))).next()
    }
}
