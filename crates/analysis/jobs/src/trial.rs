//! Tries a query on records without answering it.

use medveil_deid_core::study::Prf;

use crate::error::JobError;
use crate::input::{Prepared, Records};
use crate::observations::{Observations, are_amounts};
use crate::query::Query;
use crate::question::Kind;
use crate::rules::Rules;
use crate::selection::Selection;
use crate::variables::Variables;

impl Query {
    /// The fewest patients on whom one of its analyses rests: those selected, or those with or
    /// without the event. The number is exact, so it must not leave the hospital as it is.
    ///
    /// # Errors
    /// A part of the query that does not fit the records.
    pub fn fewest_patients(
        &self,
        records: Records,
        key: &Prf,
        rules: Rules,
    ) -> Result<u64, JobError> {
        let mut fewest = u64::MAX;
        for Prepared { query, tables, preparation } in records.prepare_all(self, key)? {
            preparation.profile(&query, &tables, key)?.agree(&query, rules)?;
            let question = &query.question;
            if question.kind == Kind::Table || question.outcome.is_none() {
                let selection = Selection::new(question, &tables, key)?;
                fewest = fewest.min(selection.by_patient().count() as u64);
                continue;
            }

            let variables = Variables::new(&query);
            let amounts = are_amounts(&variables, &tables)?;
            let Observations { selection, outcomes, .. } =
                Observations::new(&variables, &tables, key, &amounts)?;
            // An amount has one group of patients, and an event has two.
            let groups = if question.is_yes_or_no() { 2 } else { 1 };
            let group = |outcome: &f64| u32::from(groups == 2 && *outcome == 1.0);
            fewest = selection
                .patients(groups, outcomes.iter().map(group))
                .into_iter()
                .fold(fewest, u64::min);
        }
        Ok(fewest)
    }
}
