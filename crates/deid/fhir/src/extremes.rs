//! Skips the records that cannot have a patient's first day or last year.
//!
//! Finding the dates in a record costs far less than applying the rules to it. Records are compared
//! only if they have the same type, patient and dated elements, so the rules treat them alike.

use std::collections::HashMap;
use std::hash::{DefaultHasher, Hash, Hasher};

use medveil_deid_core::code::calendar::Date;

use crate::node::Node;

/// For each shape of released records, the first day and the last year of each of its dates.
#[derive(Default)]
pub(crate) struct Extremes(HashMap<u64, Vec<(i32, i32)>>);

/// The dates of a record.
pub(crate) struct Dated {
    shape: u64,
    dates: Vec<(i32, i32)>,
}

impl Extremes {
    pub(crate) fn cover(&self, record: &Dated) -> bool {
        self.0.get(&record.shape).is_some_and(|known| {
            known
                .iter()
                .zip(&record.dates)
                .all(|((first, last), (day, year))| first <= day && year <= last)
        })
    }

    pub(crate) fn add(&mut self, record: Dated) {
        if self.0.len() == MOST_SHAPES {
            self.0.clear();
        }
        let known = self.0.entry(record.shape).or_insert_with(|| record.dates.clone());
        for ((first, last), (day, year)) in known.iter_mut().zip(record.dates) {
            (*first, *last) = (day.min(*first), year.max(*last));
        }
    }
}

impl Dated {
    /// `None` if the record does not name its patient plainly.
    pub(crate) fn read(bytes: &[u8]) -> Option<Dated> {
        let (root, mut shape, mut dates) =
            (Node { bytes, at: 0 }, DefaultHasher::new(), Vec::new());
        let subject = root.child("subject").or_else(|| root.child("patient"))?;
        (root.member_text("resourceType")?, subject.json()).hash(&mut shape);

        // The last four quotes enclose a member's name and its value.
        let mut quotes = [0; 4];
        for at in memchr::memchr_iter(b'"', bytes) {
            quotes = [quotes[1], quotes[2], quotes[3], at];
            let value = bytes.get(quotes[2] + 1..at).unwrap_or_default();
            let has_form = matches!(value, [_, _, _, _] | [_, _, _, _, b'-', _, _, ..]);
            if !has_form || !value[..4].iter().all(u8::is_ascii_digit) {
                continue;
            }
            bytes[quotes[0]..quotes[1]].hash(&mut shape);
            match ordinary_day(value) {
                Some(date) => dates.push((date.day_number(), date.year())),
                None => value.hash(&mut shape),
            }
        }
        Some(Dated { shape: shape.finish(), dates })
    }
}

/// A partial date or a placeholder must not hide the real dates beyond it.
fn ordinary_day(value: &[u8]) -> Option<Date> {
    let text = std::str::from_utf8(value).ok()?;
    let (date, day) = (Date::parse(text)?.date, text.get(5..10)?);
    ((1905..2079).contains(&date.year()) && !["01-01", "12-31"].contains(&day)).then_some(date)
}

/// Bounds the memory to about 30 MB.
const MOST_SHAPES: usize = 400_000;

#[cfg(test)]
mod tests {
    use super::*;

    fn dated(patient: u8, date: &str) -> Dated {
        let record = serde_json::json!({
            "resourceType": "Observation", "effectiveDateTime": date,
            "subject": { "reference": format!("Patient/{patient}") },
        });
        Dated::read(record.to_string().as_bytes()).unwrap()
    }

    #[test]
    fn only_dates_between_a_patients_real_extremes_are_skipped() {
        let mut known = Extremes::default();
        for date in ["2010-05-06", "2012-02-03", "1900-01-01", "9999-12-31"] {
            known.add(dated(1, date));
        }
        assert!(known.cover(&dated(1, "2012-11-03T08:00:00Z")));
        for (patient, date) in
            [(2, "2011-02-03"), (1, "2010-05-05"), (1, "2013-02-03"), (1, "2014")]
        {
            assert!(!known.cover(&dated(patient, date)), "{date}");
        }
    }
}
