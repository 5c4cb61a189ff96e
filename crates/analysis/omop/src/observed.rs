//! The time in which a hospital has observed a patient, after OHDSI's convention [Observation
//! Periods for EHR Data](https://ohdsi.github.io/Themis/obs_periods_for_ehr.html).
//!
//! A period ends with the patient's last event. The convention would add 60 days, up to the day of
//! the export. Many patients would then share that day, which would give away their date shifts.

use medveil_identifiers::code::calendar::Date;

use crate::model::Domain;

/// An autopsy or a last note may follow a death.
const DAYS_AFTER_DEATH: i32 = 60;

/// The days on which a site's records begin. Earlier events are history that patients have told.
#[derive(Clone, Copy, Default)]
pub(crate) struct RecordsBegin {
    stated: Option<Date>,
    first_visit: Option<Date>,
}

#[derive(Clone, Copy, Default)]
pub(crate) struct Observed {
    first: Option<Date>,
    last: Option<Date>,
    has_visit: bool,
}

impl RecordsBegin {
    pub(crate) fn new(stated: Option<Date>) -> Self {
        Self { stated, first_visit: None }
    }

    /// Notes an event, and returns whether it is history. All visits must come first.
    pub(crate) fn is_history(&mut self, domain: Domain, day: Date) -> bool {
        if domain == Domain::Visit {
            self.first_visit = Some(self.first_visit.map_or(day, |first| first.min(day)));
        }

        // A laboratory's records may be older than those of visits.
        let inferred = self.first_visit.filter(|_| domain != Domain::Measurement);
        self.stated.or(inferred).is_some_and(|begin| day < begin)
    }
}

impl Observed {
    /// Adds an event. The patient's visits must come first.
    pub(crate) fn add(&mut self, domain: Domain, start: Date, end: Option<Date>, is_history: bool) {
        self.has_visit |= domain == Domain::Visit;

        // A disease that began before the patient's first visit was not seen to begin.
        let is_recalled = is_history || domain == Domain::Condition && self.has_visit;
        if !is_recalled {
            self.first = Some(self.first.map_or(start, |first| first.min(start)));
        }

        // The end of a prescription lies in the future, when nobody has observed the patient.
        self.last = self.last.max(Some(start)).max(end.filter(|_| domain == Domain::Visit));
    }

    /// The first and the last day. OMOP needs a period, so history alone gives a single day.
    pub(crate) fn period(self, death: Option<Date>) -> Option<(Date, Date)> {
        let last = self.last?;
        let limit = death.and_then(|day| day.shifted(DAYS_AFTER_DEATH));
        let last = limit.map_or(last, |limit| last.min(limit));
        Some((self.first.unwrap_or(last).min(last), last))
    }
}
