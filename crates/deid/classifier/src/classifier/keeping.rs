//! Tests the evidence for keeping a column that no reader has claimed.
//!
//! That nothing marks a column as identifying is no evidence. Patients must be seen to share its
//! values, and these must be neither dates nor places. A column that fails a test stays open.

use medveil_identifiers::code::division;
use medveil_identifiers::kind::{Class, Kind};
use medveil_schema::evidence::Clue;
use medveil_schema::{dates, text};

use super::distribution::Distribution;
use super::ownership::Ownership;
use super::precautions::is_clinical;
use super::readers::Candidate;
use super::words::{lists, words};
use crate::draft::{Draft, Field};

/// Why a column cannot be proposed for keeping.
pub(super) fn objection(draft: &Draft, at: usize) -> Option<Clue> {
    let field = &draft.fields[at];
    // All rows of a patient's own file are one patient's, so they say nothing about others.
    let is_one_patient = (0..draft.fields.len()).any(|at| draft.is_file_name(at));
    let patients = draft.link.map(|link| &draft.fields[link].codes);
    let column = KeptColumn {
        draft,
        at,
        field,
        values: Candidate::bare(&field.glimpse, &field.header),
        ownership: field.codes.ownership(patients.filter(|_| !is_one_patient)),
    };

    if column.values.distinct() == 0 {
        None
    } else if column.may_be_date() {
        Some(Clue::DateLike)
    } else if column.tells_patients_apart() && !is_one_patient {
        Some(Clue::OwnValues)
    } else if column.may_number_patients() {
        Some(Clue::GroupsRows)
    } else {
        column.may_be_place().then_some(Clue::PlaceLike)
    }
}

struct KeptColumn<'a> {
    draft: &'a Draft,
    at: usize,
    field: &'a Field,
    values: Candidate<'a>,
    ownership: Ownership,
}

impl KeptColumn<'_> {
    fn tells_patients_apart(&self) -> bool {
        let Ownership { patients, told_apart, nearly_told_apart, is_fixed } = self.ownership;
        if patients < FEWEST_PATIENTS || nearly_told_apart < 80 || self.is_continuous() {
            return false;
        }
        let is_one_to_one = told_apart >= 95 && is_fixed != Some(false);
        // Among few patients with one row each, that may be chance.
        let is_own_code = is_one_to_one && (patients >= 50 || is_fixed == Some(true));

        match self.field.distribution {
            Some(numbers) if numbers.avoids_repeats => !self.is_clinical() || is_one_to_one,
            Some(_) if self.is_measured() => false,
            Some(numbers) if numbers.is_padded => is_one_to_one,
            Some(Distribution { usual: (low, high @ ..10_000), is_sorted, .. }) => {
                let is_dense = high - low < 2 * patients as u64;
                is_own_code || is_one_to_one && (is_sorted || is_dense)
            }
            // Most diagnoses and drugs are rare, but never all of them.
            _ if self.is_clinical() || self.values.profile.percent(text::is_measurement) >= 70 => {
                is_own_code && !self.is_measured()
            }
            _ => self.values.profile.rough_percent(is_everyday) < 80 || is_one_to_one,
        }
    }

    /// Without a patient, the rows of one person would pass for several who share a code.
    fn may_number_patients(&self) -> bool {
        let is_fixed_by_it = |other: &Field| {
            matches!(other.verdict.column.kind, Some(Kind::Age | Kind::BirthDate))
                && other.values.sample.distinct() >= 10
                && other.codes.ownership(Some(&self.field.codes)).is_fixed == Some(true)
        };
        self.draft.link.is_none()
            && self.values.distinct() >= FEWEST_PATIENTS as u64
            && !self.is_continuous()
            && !self.is_clinical()
            && !self.is_measured()
            && (self.field.codes.is_grouped() || self.draft.fields.iter().any(is_fixed_by_it))
    }

    fn may_be_date(&self) -> bool {
        let Candidate { profile, header, .. } = self.values;
        if profile.percent(is_calendar_word) >= 60 && self.values.distinct() >= 2
            || self.tells_season()
        {
            return true;
        }
        if self.is_measured() || profile.all(text::is_flag) || header.names_code_system() {
            return false;
        }

        let names_moment = header.is_date() || header.has(&words().occasion);
        if let Some(Distribution { usual: (low, high), .. }) = self.field.distribution {
            let is_within = |(from, to): (u64, u64)| from <= low && high <= to && low < high;
            return !self.is_clinical() && CALENDARS.into_iter().any(is_within)
                || header.is_date() && low >= 100;
        }
        let is_serial_day = self.values.within(30_000.0, 50_000.0) >= 95;
        // A clotting time of `11.5` seconds has one decimal, and most days have two digits.
        let has_two_digits =
            |value: &str| value.rsplit(['.', '/', '-']).next().map(str::len) == Some(2);
        let lacks_year =
            profile.percent(is_day_of_month) >= 80 && profile.percent(has_two_digits) >= 40;
        profile.percent(dates::mentions_day) >= 50 && self.values.numbers() < 50
            || names_moment && (is_serial_day || lacks_year)
    }

    /// A zone's offset or a flag for summer time would outlast the shift of the row's date.
    fn tells_season(&self) -> bool {
        let mut months = self.draft.fields.iter().filter_map(|other| other.months.as_ref());
        (2..=4).contains(&self.values.distinct())
            && months.any(|months| self.field.codes.follows_from(months))
    }

    fn may_be_place(&self) -> bool {
        let Candidate { profile, header, .. } = self.values;
        // Few people move between their visits.
        let is_trait = self.ownership.is_fixed != Some(false);
        let distinct = self.values.distinct();
        if distinct < 2 || self.is_clinical() || self.is_measured() {
            return false;
        }

        if let Some(numbers) = self.field.distribution {
            let is_code = numbers.is_padded || numbers.is_jagged && distinct > 12;
            let is_long = numbers.usual.0 >= 1000 && !numbers.is_peaked && distinct > 4;
            let is_unexplained = self.values.is_opaque() || header.is_code();
            return is_trait && is_unexplained && (is_code && distinct > 4 || is_long);
        }
        if self.is_continuous() {
            let neighbours = [self.at.wrapping_sub(1), self.at + 1].into_iter();
            let mut neighbours = neighbours.filter_map(|at| self.draft.fields.get(at));
            return is_trait && may_be_degrees(self.field) && neighbours.any(may_be_degrees);
        }
        profile.rough_percent(names_place) >= 40
            || is_trait
                && distinct >= FEWEST_PLACES
                && profile.rough_percent(|value| self.is_unknown_term(value)) >= 60
    }

    /// The vocabulary lacks Chinese phrases, so they count only under a header that says nothing.
    fn is_unknown_term(&self, value: &str) -> bool {
        let is_han = value.contains(medveil_identifiers::name::is_han);
        !is_everyday(value)
            && !text::is_measurement(value)
            && !dates::is_time(value)
            && !text::is_prose(value)
            && (!is_han || self.values.is_opaque())
    }

    /// Nobody is numbered with fractions.
    fn is_continuous(&self) -> bool {
        self.values.has_fractions() && self.values.numbers() >= 50
            || self.values.profile.all(dates::is_time)
    }

    fn is_clinical(&self) -> bool {
        let is_sensitive = |kind: Kind| kind.class() == Class::Sensitive;
        self.field.verdict.column.kind.is_some_and(is_sensitive)
            || is_clinical(self.values.header)
            || self.values.profile.percent(text::is_snomed) >= 90
            || self.values.distinct() > 1 && self.values.are_clinical_codes()
    }

    /// Whether its header or its label names a quantity.
    fn is_measured(&self) -> bool {
        let column = &self.field.verdict.column;
        let by_label = |label: &String| super::header(label).has_whole(&words().measure);
        self.values.profile.percent(text::is_measurement) >= 50
            && (matches!(column.kind, Some(Kind::LaboratoryValue | Kind::Amount))
                || self.values.names_measure()
                || column.label.iter().any(by_label))
    }
}

fn is_everyday(value: &str) -> bool {
    text::is_plain(value) && text::count_digits(value) < 3
}

/// Whether a value names a weekday, a month, a season or a time zone.
fn is_calendar_word(value: &str) -> bool {
    let is_offset = value.starts_with(['+', '-']) && dates::is_time(&value[1..]);
    let is_month = value.strip_suffix(['月']).is_some_and(|month| month.chars().count() <= 2);
    is_offset
        || is_month
        || dates::is_month_name(value)
        || lists(&words().calendar_values, &value.to_lowercase())
}

/// Whether a value may be a month and a day: `1.23`, `23/1`.
fn is_day_of_month(value: &str) -> bool {
    let Some((first, second)) = value.split_once(['.', '/', '-']) else { return false };
    let numbers = first.parse::<u8>().ok().zip(second.parse::<u8>().ok());
    matches!(numbers, Some((1..=12, 1..=31) | (1..=31, 1..=12)))
}

fn names_place(value: &str) -> bool {
    let has_ending = |list: &str| list.split_whitespace().any(|end| value.ends_with(end));
    let is_named = !value.is_ascii()
        && !text::is_prose(value)
        && (division::find_in_address(value).is_some()
            || has_ending(&words().place_endings)
                && !has_ending(&words().ward_endings)
                && !text::is_common(value));
    is_named || matches!(text::suspected(value), Some(Kind::Geography | Kind::Address))
}

/// Whether numbers are as precise, and as close together, as the coordinates of one region.
fn may_be_degrees(field: &Field) -> bool {
    let is_precise = |value: &str| value.split_once('.').is_some_and(|(_, rest)| rest.len() >= 4);
    let numbers = || field.glimpse.texts().filter_map(text::number).map(f64::abs);
    let low = numbers().fold(f64::MAX, f64::min);
    let high = numbers().fold(0.0, f64::max);
    field.glimpse.percent(is_precise) >= 70 && low >= 2.0 && high <= 180.0 && high <= 1.25 * low
}

/// The whole numbers that dates are written as: a spreadsheet's days since 1982, years, months and
/// days with their year, and Unix times in seconds and milliseconds.
const CALENDARS: [(u64, u64); 6] = [
    (30_000, 50_000),
    (1900, 2040),
    (190_001, 204_012),
    (19_000_101, 20_401_231),
    (600_000_000, 2_200_000_000),
    (600_000_000_000, 2_200_000_000_000),
];

const FEWEST_PATIENTS: usize = 10;

/// Fewer unknown words are treatment arms or the like.
const FEWEST_PLACES: u64 = 7;
