//! What a plan expects of its date shift, and how it counts the ages of the oldest.

use super::Knowledge;
use crate::action::Action;
use crate::code::calendar::Order;
use crate::csv::dialect::Hints;
use crate::effect::Change;
use crate::kind::Kind;
use crate::parameter::AgeDay;
use crate::plan::Plan;
use crate::recipient::ReleaseModel;
use crate::study::Study;

impl Plan {
    /// Whether the stated risk holds only while the shifts are secret. Dates that would give them
    /// away are then removed. Any other plan shifts every date, and is graded as if the recipient
    /// knew the shifts.
    pub fn needs_secret_shifts(&self) -> bool {
        let has_limit = self.privacy.as_ref().is_some_and(|privacy| privacy.max_risk.is_some());
        has_limit && Knowledge::assumed_by(self) != Knowledge::Demographics
            || self.truncation().is_some()
    }

    /// Whether the shifts must stay secret, for this plan or for the study's earlier releases.
    pub fn relies_on_shift(&self, study: &Study) -> bool {
        self.needs_secret_shifts() || study.precedent().secret_shifts
    }

    /// The longest shift in days, if the plan truncates shifted dates.
    pub fn truncation(&self) -> Option<i32> {
        self.rules.iter().filter_map(|rule| rule.action.truncation()).max()
    }

    /// The shift of events, if dates that no rule matches follow it, as in images and texts.
    pub fn common_shift(&self) -> Option<&dyn Action> {
        let action = &*self.rules[self.rule_for_column("", Some(Kind::EventDate))?].action;
        let shifts = action.method().change == Change::Shifted;
        shifts.then_some(action)
    }

    /// The lowest age at which births are pooled, if that is the age at a patient's last date.
    ///
    /// A public release counts to the day of the run. The patient may still be alive, and the year
    /// of birth is then "indicative of such age" (45 CFR 164.514(b)(2)(i)(C)).
    pub fn top_age_at_last_date(&self) -> Option<i32> {
        let action = &self.rules[self.rule_for_column("", Some(Kind::BirthDate))?].action;
        let applies = self.head.release_model != ReleaseModel::Public
            && self.top_implied_age().is_none()
            && action.age_day() == Some(AgeDay::OfRun);
        action.top().filter(|_| applies).map(|top| top as i32)
    }

    /// A pooled birth tells the true last year. Where shifts are secret, that is rounded up.
    pub fn step_of_last_years(&self, study: &Study) -> u16 {
        if self.relies_on_shift(study) { 5 } else { 1 }
    }

    /// Whether such births become a typical year, like the labels around them.
    pub fn averages_oldest(&self, study: &Study) -> bool {
        self.top_age_at_last_date().is_some()
            && self.recodes_locally()
            && !self.relies_on_shift(study)
    }
}

impl Hints {
    /// Adds the plan's statements about the data where the user makes none.
    pub fn with(self, plan: &Plan) -> Hints {
        let dates = match self.dates {
            Order::Undeclared => plan.head.date_order.unwrap_or_default(),
            said => said,
        };
        Hints { dates, ..self }
    }
}
