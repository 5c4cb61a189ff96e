//! Pools the births of those who were among the oldest at their last date.
//!
//! Counted to the year of the run, nearly all births of a cohort from past decades would be pooled.

use std::sync::Arc;

use medveil_deid_core::action::{Cell, Effect, Reads, Refusal, Takes, Transform};
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::extract::Extract;

/// On average, patients of 90 or more are about so many years older than that.
pub const MEAN_EXCESS: i32 = 3;

pub(crate) struct BirthPooling {
    /// For a patient without dates.
    pub(crate) as_of_run: Box<dyn Transform>,
    pub(crate) unpooled: Box<dyn Transform>,
    pub(crate) extract: Arc<Extract>,
    pub(crate) top: i32,
    /// The year of the run.
    pub(crate) year: i32,
    /// Whether the oldest get a typical year instead of a bound. Recoding would average the bound
    /// like a year, which makes long survivors younger, and overstates the effect of age.
    pub(crate) writes_mean: bool,
    pub(crate) step: u16,
}

impl BirthPooling {
    /// The patient's year of birth, and the latest that is pooled at the patient's last date.
    fn years(&self, cell: &Cell<'_>) -> Option<(i32, i32)> {
        let last = self.extract.index().last_year(cell.subject?.0)?;
        let last = i32::from(last.unsigned_abs().next_multiple_of(self.step));
        let born = Date::parse(&cell.value.text())?.date;
        Some((born.year(), last.min(self.year) - self.top))
    }
}

impl Transform for BirthPooling {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        match self.years(cell) {
            None => self.as_of_run.apply(cell, out),
            Some((born, newest)) if born > newest => self.unpooled.apply(cell, out),
            Some((_, newest)) => {
                let (sign, year) =
                    if self.writes_mean { ("", newest - MEAN_EXCESS) } else { ("<=", newest) };
                out.push_str(&format!("{sign}{year:04}"));
                Ok(Effect::Replaced)
            }
        }
    }

    fn reads(&self) -> Reads {
        Reads::Subject
    }

    fn takes(&self) -> Takes {
        Takes::Dates
    }
}
