//! Revises the verdicts on a table's columns by their neighbours.

use medveil_identifiers::kind::Kind;
use medveil_identifiers::name;
use medveil_schema::evidence::Clue;
use medveil_schema::header::Header;
use medveil_schema::sample::determines;
use medveil_schema::text::units_per_year;
use medveil_schema::{ValueType, dates, text};

use super::derived;
use super::words::{lists, words};
use crate::draft::{Verdict, is_record_number};
use crate::profile::ColumnProfile;

pub(super) struct Neighbours<'a> {
    /// The name of the table.
    pub(super) table: &'a str,
    pub(super) profiles: &'a [ColumnProfile],
    pub(super) headers: &'a [Header],
    pub(super) verdicts: &'a mut [Verdict],
}

impl Neighbours<'_> {
    pub(super) fn revise(&mut self) {
        let named = self.headers.iter().zip(self.verdicts.iter());
        let item_headers = Vec::from_iter(named.map(|(header, verdict)| {
            header.is_description() || medveil_detect::names_values(&verdict.column.name)
        }));
        (0..self.verdicts.len()).for_each(|at| self.diagnosis(at));
        let has = |kinds: &[Kind]| {
            self.verdicts.iter().filter_map(|v| v.column.kind).any(|kind| kinds.contains(&kind))
        };
        let lists_people = has(&[Kind::PersonName, Kind::BirthDate, Kind::Sex]);
        let has_year = self.verdicts.iter().any(|v| v.column.value_type == ValueType::Year);
        for at in 0..self.verdicts.len() {
            let column = &self.verdicts[at].column;
            match (column.value_type, column.kind) {
                (ValueType::Text | ValueType::Mixed, None | Some(Kind::FreeText))
                    if self.has_rare_names(at, lists_people) =>
                {
                    self.verdicts[at].revise(
                        ValueType::Text,
                        Some(Kind::PersonName),
                        &[Clue::Header, Clue::Fit],
                    );
                }
                (ValueType::Text | ValueType::Mixed, _)
                    if self.headers[at].is_description()
                        && !(lists_people && self.headers[at].ends("name")) =>
                {
                    self.description(at);
                }
                (ValueType::Number, Some(Kind::Age)) if column.unit.is_none() => self.age_unit(at),
                (ValueType::Number, None) => self.number(at, has_year),
                (ValueType::Code, None) if lists_people => self.personal_code(at),
                (ValueType::Code, Some(Kind::UniqueId))
                    if lists_people && !self.headers[at].is_key() =>
                {
                    self.postcode(at)
                }
                (ValueType::Year, _) => self.year(at),
                _ => {}
            }
        }
        self.births();
        self.births_by_spread();
        self.derived_columns();
        self.occasions_of_ages();
        for at in (0..self.verdicts.len()).filter(|at| self.headers[*at].is_result()) {
            self.result(at, &item_headers);
        }
    }

    /// Diagnoses under a plain header, and durations under the name of a disease.
    fn diagnosis(&mut self, at: usize) {
        let (header, column) = (&self.headers[at], &self.verdicts[at].column);
        let is_listed = ["code", "description"].contains(&&*column.name.to_lowercase())
            && super::header(self.table).has(&words().diagnosis_table);
        let is_named = |other: usize| {
            self.verdicts.get(other).is_some_and(|name| name.column.kind == Some(Kind::Diagnosis))
                && {
                    let (codes, names) =
                        (self.profiles[at].row_hashes(), self.profiles[other].row_hashes());
                    determines(&codes, &names, 85) && determines(&names, &codes, 70)
                }
        };
        match (column.value_type, column.kind) {
            (ValueType::Code, None)
                if is_listed || is_named(at + 1) || is_named(at.wrapping_sub(1)) =>
            {
                self.verdicts[at].revise(
                    ValueType::Code,
                    Some(Kind::DiagnosisCode),
                    &[Clue::Derived],
                );
            }
            (ValueType::Category, None) if is_listed => {
                self.verdicts[at].revise(
                    ValueType::Category,
                    Some(Kind::Diagnosis),
                    &[Clue::Derived],
                );
            }
            (_, Some(Kind::Diagnosis))
                if header.ends("days weeks months years")
                    && self.profiles[at].all(|value| value.parse::<f64>().is_ok()) =>
            {
                self.verdicts[at].revise(ValueType::Number, None, &[Clue::Derived]);
            }
            _ => {}
        }
    }

    /// Whether a column that is just called `name` has names that no list knows.
    fn has_rare_names(&self, at: usize, lists_people: bool) -> bool {
        let may_be_name = |value: &str| {
            name::whole(value).is_some()
                && (lists_people
                    || !text::is_lone_word(value) && !text::words(value).any(text::is_common))
        };
        let (header, table) = (&self.headers[at], super::header(self.table));
        let owner = header.joined.strip_suffix("name").map(|owner| match owner {
            "" => table.words.last().map_or("", |word| word.trim_end_matches('s')),
            owner => owner,
        });
        // Among people, the name of a patient is one whatever it looks like.
        lists_people && owner.is_some_and(|owner| lists(&header.roles.patient, owner))
            || header.stem() == "name" && self.profiles[at].rough_percent(may_be_name) >= 60
    }

    /// A description that a code determines is that code's name, however long it is.
    fn description(&mut self, at: usize) {
        let kind = self.verdicts[at].column.kind;
        if !matches!(kind, None | Some(Kind::FreeText)) || self.headers[at].names_provider() {
            return;
        }
        let names = self.profiles[at].row_hashes();
        let is_code = |other: &usize| {
            let (header, column) = (&self.headers[*other], &self.verdicts[*other].column);
            let is_code = if is_record_number(column.kind) {
                header.names_category()
            } else {
                column.value_type == ValueType::Code || header.is_code()
            };
            *other != at && is_code && {
                let codes = self.profiles[*other].row_hashes();
                determines(&codes, &names, 85) && determines(&names, &codes, 70)
            }
        };
        let codes = (0..self.verdicts.len()).filter(is_code);
        let Some(code) = codes.min_by_key(|other| other.abs_diff(at)) else { return };
        // Whatever a plan does to a diagnosis code, its name must not undo.
        let kind = match self.verdicts[code].column.kind {
            Some(Kind::Diagnosis | Kind::DiagnosisCode) => Some(Kind::Diagnosis),
            kind => kind.filter(|kind| matches!(kind, Kind::Procedure | Kind::Drug)),
        };
        self.verdicts[at].revise(ValueType::Category, kind, &[Clue::Derived]);
    }

    fn age_unit(&mut self, at: usize) {
        let is_unit = |other: &usize| {
            (*other == at + 1 || self.headers[*other].has("age ageu 年龄"))
                && self.profiles[*other].all(|unit| units_per_year(unit).is_some())
                && self.headers[*other].has(&words().age_unit)
        };
        if let Some(unit) = (0..self.verdicts.len()).find(is_unit) {
            self.verdicts[at].column.unit = Some(self.verdicts[unit].column.name.clone());
            self.verdicts[unit].revise(ValueType::Category, Some(Kind::Measure), &[Clue::Derived]);
        }
    }

    /// Coordinates, and the parts of a date beside its year.
    fn number(&mut self, at: usize, has_year: bool) {
        let is_degrees = |at: usize| self.profiles.get(at).is_some_and(is_coordinate);
        let is_part = |value: &str| text::integer(value).is_some_and(|digits| digits.len() <= 2);
        let (header, words) = (&self.headers[at], words());
        let is_length =
            header.ends("mm") && header.has("size length width depth diameter thickness");
        let is_bare_period =
            header.ends(&words.quarter) || header.words.len() == 1 && header.ends(&words.week);
        if is_degrees(at)
            && (header.has("lat lon lng long")
                || is_degrees(at + 1)
                || is_degrees(at.wrapping_sub(1)))
        {
            self.verdicts[at].revise(ValueType::Number, Some(Kind::Address), &[Clue::Derived]);
        } else if has_year
            && (header.ends(&words.month) || header.ends(&words.day) || is_bare_period)
            && !header.has("per a")
            && !is_length
            && self.profiles[at].all(is_part)
        {
            let clues = [Clue::HeaderHint, Clue::Fit, Clue::Neighbours];
            self.verdicts[at].revise(ValueType::DatePart, Some(Kind::EventDate), &clues);
        }
    }

    /// Among people, a "code" may be where they live, and one that no two share identifies them.
    fn personal_code(&mut self, at: usize) {
        let profile = &self.profiles[at];
        if profile.finding.kind == Some(Kind::DivisionCode) && self.headers[at].is_generic() {
            self.verdicts[at].column.kind = profile.finding.kind;
        } else if profile.is_unique()
            && profile.values.distinct() >= 10
            && !self.headers[at].names_code_system()
        {
            self.verdicts[at].revise(ValueType::Code, Some(Kind::UniqueId), &[Clue::Rare]);
        }
    }

    /// Five digits that several people share may be a code, but also where they live.
    fn postcode(&mut self, at: usize) {
        if self.profiles[at].all(|value| value.len() == 5 && text::is_digits(value)) {
            self.verdicts[at]
                .if_shared
                .iter_mut()
                .for_each(|(_, kind)| *kind = kind.or(Some(Kind::Postcode)));
        }
    }

    /// A year must follow the shifted date that it repeats.
    fn year(&mut self, at: usize) {
        let repeats = |other: &usize| {
            let pairs = self.profiles[at].cells.iter().zip(&self.profiles[*other].cells);
            let mut agree = pairs.filter_map(|(year, date)| {
                Some(text::number(year)? == f64::from(dates::day(date)?.year()))
            });
            self.verdicts[*other].column.value_type == ValueType::Date
                && agree.next() == Some(true)
                && agree.all(|agrees| agrees)
        };
        let date = (0..self.verdicts.len()).find(repeats);
        self.verdicts[at].column.of = date.map(|date| self.verdicts[date].column.name.clone());
    }

    /// Kept numbers that repeat an age or a part of a date are one too, whatever their header.
    fn derived_columns(&mut self) {
        let sources = derived::Sources::new(self.profiles, self.verdicts);
        for (profile, verdict) in self.profiles.iter().zip(self.verdicts.iter_mut()) {
            let is_guess = verdict.grounds.clues == [Clue::Rare];
            if is_guess || !verdict.column.kind.is_some_and(super::weigh::is_identifying) {
                sources.revise(profile, verdict);
            }
        }
    }

    /// Finds the column that says what each result is.
    fn result(&mut self, at: usize, item_headers: &[bool]) {
        if self.verdicts[at].column.value_type != ValueType::Mixed {
            return;
        }
        let names_items = |other: &usize| {
            let column = &self.verdicts[*other].column;
            *other != at
                && matches!(
                    column.value_type,
                    ValueType::Category | ValueType::Text | ValueType::Mixed
                )
                && column.kind != Some(Kind::PersonName)
                && item_headers[*other]
        };
        let items = (0..self.verdicts.len()).filter(names_items);
        let item = items.min_by_key(|other| (*other > at, other.abs_diff(at)));
        self.verdicts[at].column.of = item.map(|item| self.verdicts[item].column.name.clone());
    }
}

/// Whether the values are precise degrees within one region.
fn is_coordinate(profile: &ColumnProfile) -> bool {
    let is_precise = |value: &str| value.split_once('.').is_some_and(|(_, end)| end.len() >= 4);
    if profile.percent(is_precise) < 70 {
        return false;
    }
    let numbers = || profile.texts().filter_map(text::number).map(f64::abs);
    let (low, high) = (numbers().fold(f64::MAX, f64::min), numbers().fold(0.0, f64::max));
    high <= 180.0 && low > 1.0 && high - low < low / 5.0
}
