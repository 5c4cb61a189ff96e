//! What a plan and a study decide together about patients' numbers.

use super::Plan;
use crate::study::Study;

impl Study {
    /// Whether a run links a patient's numbers across issuers and formats. The consortium's
    /// pseudonyms are computed from the plain numbers.
    pub fn links_numbers(&self, plan: &Plan) -> bool {
        !self.precedent().unlinked && !plan.links()
    }
}
