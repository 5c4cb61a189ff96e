//! Turns the attributes of a format into the facts that a table would give to local recoding.
//!
//! FHIR and HL7 v2 cannot hold `<=1936`, and DICOM writes `90+` as `090Y`. So the oldest are pooled
//! here, where each patient's last date is known too.

use medveil_deid_core::code::address::Level;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::needs::Precision;
use medveil_deid_core::plan::recoded::{Category, may_be_address};
use medveil_intake::request::Request;

use super::spans::Span;

/// What happens to an attribute between its rule and the recoding.
#[derive(Clone, Copy)]
pub(super) enum Preparation {
    Unchanged,
    Birth {
        top: i32,
        /// The year of the run.
        year: i32,
        /// The patient's last year is rounded up to this; `None` if the year of the run counts.
        step: Option<u32>,
    },
    Age {
        top: u32,
    },
    /// With the level that the study states. A rule for a FHIR path may have kept any text.
    Place(Option<Category>),
}

impl Preparation {
    /// `sees_all_dates` says that no other source can have a later date of a patient.
    pub(super) fn new(
        request: &Request<'_>,
        (name, kind): (&str, Kind),
        sees_all_dates: bool,
    ) -> Preparation {
        let (plan, needs) = (request.plan, request.plan.needs());
        let precision = needs.precision("", name, Some(kind));
        let found = match kind {
            Kind::BirthDate => {
                let by_last_date = sees_all_dates && plan.top_age_at_last_date().is_some();
                let step = by_last_date.then(|| plan.step_of_last_years(request.study).into());
                let year = request.study.day().year();
                plan.top_of_recoded_births().map(|top| Preparation::Birth { top, year, step })
            }
            Kind::Age => {
                let rule = plan.rule_for_column("", Some(kind));
                let top = rule.and_then(|rule| plan.rules[rule].action.top());
                top.map(|top| Preparation::Age { top: top as u32 })
            }
            Kind::Geography => {
                let is_stated = matches!(precision, Some(Precision::Level(_)));
                let category = plan.recoded_category("", name, Some(kind));
                Some(Preparation::Place(category.filter(|_| is_stated)))
            }
            _ => None,
        };
        found.unwrap_or(Preparation::Unchanged)
    }

    /// The fact for a value that the rules release.
    pub(super) fn fact(self, value: &str, span: Span) -> String {
        match self {
            Preparation::Birth { top, year, step } if value.len() == 4 => {
                let last = span.last_year.zip(step).map_or(year, |(last, step)| {
                    last.unsigned_abs().next_multiple_of(step).cast_signed()
                });
                let newest = last.min(year) - top;
                let is_pooled = value.parse().is_ok_and(|born: i32| born <= newest);
                if is_pooled { format!("<={newest:04}") } else { value.to_owned() }
            }
            Preparation::Age { top } if value.parse() == Ok(top) => format!("{top}+"),
            Preparation::Place(Some(category)) => category.label(value).unwrap_or_default(),
            Preparation::Place(None) if may_be_address(value) => {
                Category::Place(Level::Prefecture).label(value).unwrap_or_default()
            }
            _ => value.to_owned(),
        }
    }

    /// A label as a format can hold it. An age is a number there, so a band becomes its middle.
    pub(super) fn written(self, label: &str) -> String {
        match self {
            _ if label == "*" => String::new(),
            Preparation::Birth { .. } if label.starts_with('<') => String::new(),
            Preparation::Age { top }
                if label.parse::<f64>().is_err() && label != format!("{top}+") =>
            {
                middle(label).map(|age| age.to_string()).unwrap_or_default()
            }
            _ => label.to_owned(),
        }
    }
}

/// `None` for a band that mixes infants, children and adults, of whom one number would be false.
fn middle(band: &str) -> Option<u8> {
    let (low, high) = band.split_once('-')?;
    let (low, high) = (low.parse::<u8>().ok()?, high.parse::<u8>().ok()?);
    let is_mixed = [1, 18].iter().any(|start| low < *start && *start <= high);
    (!is_mixed).then(|| low.midpoint(high))
}
