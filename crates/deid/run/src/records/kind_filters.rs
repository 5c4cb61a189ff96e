//! The `drop-row` rules for formats that know their values only by kind: notes and CDA documents.

use medveil_deid_core::action::{RowFilter, Site};
use medveil_deid_core::error::{TableError, Trouble};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::Match;
use medveil_intake::error::DatasetError;
use medveil_intake::request::Request;

/// Each test with the index of its rule, and the kind that it reads.
pub(super) struct KindFilters(Vec<(usize, Kind, RowFilter)>);

impl KindFilters {
    pub(super) fn new(request: &Request<'_>) -> Result<KindFilters, DatasetError> {
        let mut filters = Vec::new();
        for (index, rule) in request.plan.filters() {
            let Match::Kind(kind) = rule.matcher else { continue };
            let site = Site { study: request.study, kind: Some(kind), label: kind.name() };
            let filter = RowFilter::new(&*rule.action, &site).map_err(|error| {
                let trouble = Trouble::Action { action: rule.action.method().name, error };
                DatasetError::Table {
                    file: kind.name().to_owned(),
                    error: TableError::new(trouble),
                }
            })?;
            filters.push((index, kind, filter));
        }
        Ok(KindFilters(filters))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.0.is_empty()
    }

    /// Whether a document with this value stays behind.
    pub(super) fn drops(&self, kind: Kind, value: &str) -> bool {
        self.0.iter().any(|(_, own, filter)| *own == kind && filter.drops(value))
    }

    /// Marks the rules that have selected a document.
    pub(super) fn mark_used(&self, met: &mut [bool]) {
        for (rule, _, filter) in &self.0 {
            met[*rule] |= filter.has_dropped();
        }
    }
}
