//! Selects resources by the plan's `drop-row` rules.
//!
//! Each such rule walks the record by itself, so it sees elements that other rules remove, and
//! governs none.

use std::sync::Arc;

use medveil_deid_core::action::{RowFilter, Site};
use medveil_deid_core::plan::{Match, Plan};
use medveil_deid_core::study::Study;

use crate::automaton::{Automaton, Policy, Program, RuleEffect, Scope};
use crate::path::Path;
use crate::scan::{Fault, Skimmer, Token};
use crate::walk::{Tape, Walker, What};
use crate::{FhirPlanError, FhirPlanFault};

/// A rule that selects resources.
pub(crate) struct Filter {
    /// Its place in the plan.
    pub rule: usize,
    program: Arc<Program>,
    test: RowFilter,
}

/// One thread's memory for a filter.
pub(crate) struct FilterScratch {
    automaton: Automaton,
    tape: Tape,
    skimmer: Skimmer,
}

impl Filter {
    pub fn all(plan: &Plan, study: &Study) -> Result<Vec<Filter>, FhirPlanError> {
        let mut filters = Vec::new();
        for (rule, found) in plan.filters() {
            let fail = |fault| FhirPlanError { rule, fault };
            let Match::Fhir(text) = &found.matcher else { continue };
            let path = Path::parse(text).map_err(|error| fail(FhirPlanFault::Path(error)))?;
            let test = RowFilter::new(&*found.action, &Site { study, kind: None, label: text })
                .map_err(|error| fail(FhirPlanFault::Action(error)))?;
            let rules = [(path, RuleEffect::Apply(Scope::Any))];
            let program = Arc::new(Program::new(&rules, Policy::Keep, Policy::Keep));
            filters.push(Filter { rule, program, test });
        }
        Ok(filters)
    }

    pub fn scratch(&self) -> FilterScratch {
        FilterScratch {
            automaton: Automaton::new(Arc::clone(&self.program)),
            tape: Tape::default(),
            skimmer: Skimmer::default(),
        }
    }

    /// The sorted offsets of the record's resources that any filter leaves behind.
    pub fn unselected(
        filters: &[Filter],
        text: &str,
        scratches: &mut [FilterScratch],
    ) -> Result<Vec<u32>, Fault> {
        let mut offsets = Vec::new();
        for (filter, scratch) in filters.iter().zip(scratches) {
            filter.find(text, scratch, &mut offsets)?;
        }
        offsets.sort_unstable();
        Ok(offsets)
    }

    fn find(
        &self,
        text: &str,
        FilterScratch { automaton, tape, skimmer }: &mut FilterScratch,
        dropped: &mut Vec<u32>,
    ) -> Result<(), Fault> {
        tape.clear();
        skimmer.clear();
        Walker::new(text, automaton, tape, skimmer, false).record()?;

        for entry in tape.entries.iter().filter(|entry| matches!(entry.what, What::Apply(..))) {
            let start = entry.value as usize;
            let end = entry.end as usize;
            let token = match text.as_bytes()[start] {
                b'"' => Token { start: start + 1, end: end - 1, escaped: entry.escaped },
                _ => Token { start, end, escaped: false },
            };
            if self.test.drops(&token.of(text)) {
                let resource = &tape.resources[entry.resource as usize];
                dropped.push(tape.entries[resource.entry as usize].value);
            }
        }
        Ok(())
    }

    /// Whether it has selected a resource of any record.
    pub fn is_met(&self) -> bool {
        self.test.has_dropped()
    }
}
