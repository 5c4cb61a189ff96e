//! Generalises dates in all the forms that a schema knows.

use medveil_deid_core::action::{Cell, Effect, Reads, Refusal, Secret, Takes, Transform};
use medveil_deid_core::code::calendar::Date;
use medveil_schema::ValueType;

use super::date_forms::{compact_month, is_encoded, is_year};

pub(crate) struct CoarsenAction {
    pub(crate) inner: Box<dyn Transform>,
    pub(crate) form: ValueType,
    /// Whether a class is written as its first day, and the oldest as their last year.
    pub(crate) keeps_type: bool,
}

impl Transform for CoarsenAction {
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal> {
        let date = match self.form {
            form if is_encoded(form) => {
                let day = medveil_schema::dates::day_of(self.form, &cell.value.text());
                Some(day.ok_or(Refusal::NotADate)?.to_iso())
            }
            ValueType::DatePart => match cell.value.text().get(..4).filter(|year| is_year(year)) {
                Some(year) => Some(year.to_owned()),
                None => return Ok(Effect::Removed),
            },
            ValueType::Period => {
                let year = medveil_schema::dates::year_of_period(&cell.value.text());
                Some(year.ok_or(Refusal::NotADate)?.to_string())
            }
            _ => compact_month(&cell.value.text()),
        };
        let (start, value) = (out.len(), date.as_deref().map_or(cell.value, Secret));
        let effect = self.inner.apply(&Cell { value, ..*cell }, out)?;
        if self.keeps_type && effect == Effect::Replaced {
            let class = Date::parse(out[start..].trim_start_matches("<="));
            let first = class.ok_or(Refusal::NotADate)?.date.to_iso();
            out.truncate(start);
            out.push_str(if self.form == ValueType::Year { &first[..4] } else { &first });
        }
        Ok(effect)
    }

    fn reads(&self) -> Reads {
        self.inner.reads()
    }

    fn takes(&self) -> Takes {
        match self.form {
            form if form == ValueType::Period || is_encoded(form) => Takes::Dates,
            ValueType::DatePart => Takes::Any,
            _ => self.inner.takes(),
        }
    }
}
