//! Lines up the records of all tables. It does not depend on the size of classes.

use std::sync::OnceLock;

use medveil_deid_core::error::TableError;

use super::attributes::{self, Attribute};
use super::cohort::Cohort;
use super::companions;
use super::lists::ListTable;
use super::observe::Observations;
use crate::settings::RecodingSettings;

#[derive(Clone)]
pub(super) struct Preparation {
    pub(super) cohort: Cohort,
    pub(super) leaders: Vec<Vec<Option<usize>>>,
    pub(super) lists: Vec<Option<ListTable>>,
    /// They have no weights yet.
    pub(super) attributes: Vec<Attribute>,
}

impl Preparation {
    /// Takes the fingerprints out of the tables. Tries that have the same tables and earlier labels
    /// may share the result in `prepared`.
    pub(super) fn new(
        tables: &mut [Observations],
        prepared: Option<&OnceLock<Preparation>>,
        settings: &RecodingSettings<'_>,
    ) -> Result<Self, TableError> {
        if let Some(earlier) = prepared.and_then(OnceLock::get) {
            tables.iter_mut().for_each(Observations::drop_fingerprints);
            return Ok(earlier.clone());
        }
        let cohort = Cohort::new(tables);
        let leaders: Vec<_> = tables.iter().map(companions::leaders).collect();
        let list = |at: usize| ListTable::find(&tables[at], at, &leaders[at], &cohort);
        let lists: Vec<_> = (0..tables.len()).map(list).collect();
        let attributes = attributes::find(tables, &leaders, &lists, &cohort, settings)?;
        let preparation = Preparation { cohort, leaders, lists, attributes };
        Ok(match prepared {
            Some(shared) => shared.get_or_init(|| preparation).clone(),
            None => preparation,
        })
    }
}
