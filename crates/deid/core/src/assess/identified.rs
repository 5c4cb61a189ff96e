//! The risk of a release that keeps direct identifiers.
//!
//! Classes measure what quasi-identifiers reveal. A recipient who can read names needs none of
//! them, so the stated risk is 100 %, whatever the sizes of the classes.

use crate::assess::{Assessment, Classes, Found, Risk};

impl Assessment {
    /// Sets every risk to 100 % if direct identifiers are released. The statistics of the classes
    /// stay as they were measured.
    pub fn with_identified_risk(mut self) -> Assessment {
        if self.identified.is_empty() || self.released == 0 {
            return self;
        }
        self.before = certain(self.before, self.records);
        self.after = certain(self.after, self.released);
        let sought = self.found.map_or(self.released, |found| found.sought);
        self.found = Some(Found { sought, certain: 1.0, guess: 1.0 });
        self
    }
}

fn certain(measured: Option<Risk>, records: u64) -> Option<Risk> {
    let alone = Risk::new(Classes::of_groups([(1, records)])?, Vec::new());
    let Some(measured) = measured else { return Some(alone) };
    let Risk { prosecutor, journalist, marketer, at_risk, sizes, .. } = alone;
    Some(Risk { prosecutor, journalist, marketer, at_risk, sizes, ..measured })
}
