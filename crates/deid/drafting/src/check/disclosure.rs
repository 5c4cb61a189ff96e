//! Finds how a kept column discloses a protected one in the same row.
//!
//! Only the values of the kept column count, never its header. The protected column's kind says
//! what there is to hide: a name determines its patient's blood group, and that is no disclosure.

use std::collections::{BTreeMap, BTreeSet};

use medveil_deid_core::action::{Change, Site};
use medveil_deid_core::code::calendar::Date;
use medveil_deid_core::kind::{Class, Kind};
use medveil_deid_core::study::Study;
use medveil_schema::{Column, dates, has_gendered_word};

use super::dependence::{
    LabelPair, LinearFit, RowSupport, count_distinct, determines, forms_bands, has_repeats, mostly,
};
use super::sample::{ColumnSample, number};
use super::screening::SortedNumbers;
use super::treatment::{ActionBasis, ColumnTreatment, class, released};

/// How a kept column relates to a protected one, the closest relation first.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum ColumnRelation {
    Copies,
    /// The same age in this unit.
    Converts(&'static str),
    Contains,
    IsPart,
    /// Initials or a phonetic code of a name.
    Abbreviates,
    IsLinear,
    /// Other labels for the same groups.
    Relabels,
    /// Words such as `wife`, which follow the sex.
    NamesSex,
    Determines,
    /// A [duration](super::durations) from the date to a day that many patients share.
    EndsOnCommonDay,
    /// The time between the date and another, whose column has such days.
    SpansDates,
    /// New numbers that may end on such a day, on which too few patients are left to tell.
    MayEndOnCommonDay,
    /// Coarser groups, which the released values do not show.
    Groups,
}

pub(super) struct ColumnDisclosure {
    pub(super) relation: ColumnRelation,
    pub(super) support: RowSupport,
    /// Whether the evidence justifies changing the column. Otherwise it only raises a question.
    pub(super) is_firm: bool,
}

pub(super) struct KeptColumn<'a> {
    sample: &'a ColumnSample,
    basis: ActionBasis,
    has_repeats: bool,
    /// By label.
    numbers: Vec<Option<f64>>,
    numbers_by_row: Vec<Option<f64>>,
    /// The labels that are numbers, and the rows that have none.
    distinct_numbers: usize,
    gaps: usize,
    /// The length of the longest label.
    longest: usize,
}

pub(super) struct ProtectedColumn<'a> {
    pub(super) sample: &'a ColumnSample,
    column: &'a Column,
    treatment: ColumnTreatment<'a>,
    /// The rows with a value. A patient's repetitions of a value count once.
    rows: Vec<usize>,
    patients: usize,
    /// Whether different rows are known to be different patients.
    has_patients: bool,
    commonest: u16,
    has_repeats: bool,
    /// By label; empty unless the column has dates.
    days: Vec<Option<Date>>,
    /// By label, the [parts](date_parts) of those days.
    date_parts: Vec<Option<[u16; 5]>>,
    /// By label: the number, or the day's number.
    numbers: Vec<Option<f64>>,
    /// The numbers of `rows`, and the same without the commonest.
    for_bands: SortedNumbers,
    for_lines: SortedNumbers,
    /// By label, the class that the release shows.
    classes: Vec<u16>,
    /// Whether the action leaves all sampled values apart, as it does with states.
    keeps_labels: bool,
}

impl<'a> KeptColumn<'a> {
    pub(super) fn new(sample: &'a ColumnSample, basis: ActionBasis) -> Self {
        let has_repeats = has_repeats(sample.rows.iter().flatten().copied());
        let numbers: Vec<_> = sample.labels.iter().map(number).collect();
        let by_row = sample.rows.iter().map(|label| numbers[usize::from((*label)?)]);
        let numbers_by_row: Vec<_> = by_row.collect();
        KeptColumn {
            sample,
            basis,
            has_repeats,
            distinct_numbers: numbers.iter().flatten().count(),
            gaps: numbers_by_row.iter().filter(|number| number.is_none()).count(),
            longest: sample.labels.iter().map(str::len).max().unwrap_or(0),
            numbers,
            numbers_by_row,
        }
    }
}

impl<'a> ProtectedColumn<'a> {
    /// `owners` is the column that best tells whose each row is, and whether it names patients.
    pub(super) fn new(
        (sample, column): (&'a ColumnSample, &'a Column),
        treatment: ColumnTreatment<'a>,
        owners: Option<(&ColumnSample, bool)>,
        study: &Study,
    ) -> Self {
        let owner = |row: usize| owners.and_then(|(owners, _)| owners.rows[row]).ok_or(row);
        let (mut seen, mut counts) = (BTreeSet::new(), vec![0; sample.labels.len()]);
        let is_new = |row: &usize| sample.rows[*row].is_some_and(|l| seen.insert((owner(*row), l)));
        let rows: Vec<usize> = (0..sample.rows.len()).filter(is_new).collect();
        seen.iter().for_each(|(_, label)| counts[usize::from(*label)] += 1);
        let labels = || sample.labels.iter();
        let day = |text: &str| dates::day_of(column.value_type, text);
        let mut days: Vec<_> = labels().take_while(|_| column.is_date()).map(day).collect();
        if days.iter().flatten().count() * 2 < days.len() {
            days.clear();
        }
        let numbers = match days.is_empty() {
            true => labels().map(number).collect(),
            false => days.iter().map(|day| Some(day.as_ref()?.day_number().into())).collect(),
        };
        let classes = released_classes(sample, &days, (column, treatment), study);
        let mut protected = ProtectedColumn {
            for_bands: SortedNumbers::default(),
            for_lines: SortedNumbers::default(),
            has_repeats: has_repeats(rows.iter().filter_map(|row| sample.rows[*row])),
            date_parts: days.iter().map(|day| day.map(date_parts)).collect(),
            keeps_labels: count_distinct(classes.clone()) == classes.len(),
            patients: count_distinct(rows.iter().map(|row| owner(*row)).collect()),
            has_patients: owners.is_some_and(|(_, names_patients)| names_patients),
            commonest: (0..counts.len()).max_by_key(|label| counts[*label]).unwrap_or(0) as u16,
            classes,
            sample,
            column,
            treatment,
            rows,
            days,
            numbers,
        };
        protected.for_bands = protected.sorted_numbers(None);
        protected.for_lines = protected.sorted_numbers(Some(protected.commonest));
        protected
    }

    fn sorted_numbers(&self, except: Option<u16>) -> SortedNumbers {
        let rows = self.rows.iter().filter(|row| self.sample.rows[**row] != except);
        let points = rows
            .filter_map(|row| Some((self.numbers[usize::from(self.sample.rows[*row]?)]?, *row)));
        SortedNumbers::new(points.collect(), |spread| self.tolerance(spread))
    }

    /// How far a number may be from a line. It never shrinks as the numbers spread.
    fn tolerance(&self, spread: f64) -> f64 {
        match self.days.is_empty() {
            false if spread > 1000.0 => 16.0,
            false => 1.5,
            true if self.is_age() => 1.25,
            true => 0.01,
        }
    }

    /// Whether many patients have several values.
    pub(super) fn varies_within_patients(&self) -> bool {
        self.has_patients && self.rows.len() >= self.patients + (self.patients / 5).max(3)
    }

    /// Whether only recoding hides some of its values. The measured risk counts hints at those.
    pub(super) fn is_only_recoded(&self) -> bool {
        self.treatment.change == Change::Kept
    }

    /// Whether these are ages that mostly leave as they are, as when only the oldest are pooled.
    pub(super) fn is_shown_age(&self) -> bool {
        self.is_age()
            && self.treatment.change == Change::Coarser
            && !self.treatment.is_modelled
            && 2 * count_distinct(self.classes.clone()) > self.classes.len()
    }

    /// `shared_labels` is the number of texts that both columns have.
    pub(super) fn disclosed_by(
        &self,
        kept: &KeptColumn<'_>,
        shared_labels: usize,
    ) -> Option<ColumnDisclosure> {
        let pairs = self.pairs(kept);
        let literal = self.copied(kept, &pairs).or_else(|| self.contained(kept, &pairs));
        // A plan that keeps ages or places accepts what they imply about dates and addresses.
        let is_accepted =
            matches!(kept.basis, ActionBasis::Kind(kind) if kind.class() == Class::QuasiIdentifier);
        if literal.is_some() || is_accepted || !self.is_hidden() {
            return literal;
        }
        let found = self.linear(kept, &pairs).or_else(|| self.excerpted(kept, &pairs));
        let found = found.or_else(|| self.date_part(kept, &pairs));
        found
            .or_else(|| self.dependent(kept, &pairs))
            .or_else(|| self.copied_in_a_stretch(kept, shared_labels))
    }

    /// `wife` and `son` tell the sex, even if `colleague` in other rows does not.
    pub(super) fn sex_named_by(&self, kept: &KeptColumn<'_>) -> Option<ColumnDisclosure> {
        if self.column.kind != Some(Kind::Sex) || !self.is_hidden() {
            return None;
        }
        let is_gendered = Vec::from_iter(kept.sample.labels.iter().map(has_gendered_word));
        let pairs = self.pairs(kept).into_iter().map(swap);
        let support = determines(pairs.filter(|(word, _)| is_gendered[usize::from(*word)]))?;
        Some(ColumnDisclosure { relation: ColumnRelation::NamesSex, support, is_firm: true })
    }

    /// The labels of the rows in which both columns have one.
    fn pairs(&self, kept: &KeptColumn<'_>) -> Vec<LabelPair> {
        let (own, other) = (&self.sample.rows[..], &kept.sample.rows[..]);
        let mut pairs = Vec::with_capacity(self.rows.len());
        for &row in &self.rows {
            if let (Some(own), Some(other)) = (own[row], other[row]) {
                pairs.push((own, other));
            }
        }
        pairs
    }

    /// Initials, Soundex codes and pinyin codes all begin with a letter that follows from the
    /// name's first. Each name counts once, because a doctor's name also fixes the department.
    pub(super) fn abbreviated_by(&self, kept: &KeptColumn<'_>) -> Option<ColumnDisclosure> {
        if self.column.kind != Some(Kind::PersonName) || !self.is_hidden() {
            return None;
        }
        let initial = |text: &str| {
            let letter = text.chars().next().filter(|letter| letter.is_alphabetic())?;
            u16::try_from(letter.to_ascii_uppercase()).ok()
        };
        let mut seen = BTreeSet::new();
        let initials = |row: &usize| {
            let pair = initial(self.sample.text(*row)).zip(initial(kept.sample.text(*row)))?;
            seen.insert(self.sample.rows[*row]).then_some(pair)
        };
        let pairs: Vec<LabelPair> = self.rows.iter().filter_map(initials).collect();
        if count_distinct(pairs.iter().map(|pair| pair.1).collect()) < 6 {
            return None;
        }
        let support = mostly(&pairs, 6, |(own, other)| Some(own == other))
            .or_else(|| determines(pairs.iter().copied()))?;
        Some(ColumnDisclosure { relation: ColumnRelation::Abbreviates, support, is_firm: true })
    }

    /// Digits of an identifier with other punctuation, such as a telephone without its hyphens.
    pub(super) fn respelt_by(&self, kept: &KeptColumn<'_>) -> Option<ColumnDisclosure> {
        if !self.is_identifier() || !self.is_hidden() {
            return None;
        }
        let digits = |text: &str| text.chars().filter(char::is_ascii_digit).collect::<String>();
        let pair = |row: &usize| kept.sample.rows[*row].zip(self.sample.rows[*row]);
        let pairs: Vec<LabelPair> = self.rows.iter().filter_map(pair).collect();
        let is_end = |pair: LabelPair| {
            let (own, other) = self.texts(kept, swap(pair));
            let end = digits(other);
            Some(end.len() >= 6 && digits(own).ends_with(end.as_str()))
        };
        let support = mostly(&pairs, 8, is_end)?;
        Some(ColumnDisclosure { relation: ColumnRelation::IsPart, support, is_firm: true })
    }

    /// A copy in consecutive rows only, as when a later export has filled the column differently.
    fn copied_in_a_stretch(
        &self,
        kept: &KeptColumn<'_>,
        shared_labels: usize,
    ) -> Option<ColumnDisclosure> {
        const DISTINCT: usize = 9;
        // Any two counters agree for a while.
        if self.sample.is_sorted || shared_labels < DISTINCT {
            return None;
        }
        let rows = kept.sample.file_order.iter().map(|row| usize::from(*row));
        let pairs = rows.filter_map(|row| self.sample.rows[row].zip(kept.sample.rows[row]));
        let (mut stretch, mut is_found) = (Vec::new(), false);
        let mut support = RowSupport { agreeing: 0, compared: 0 };
        for pair in pairs {
            let (own, other) = self.texts(kept, pair);
            support.compared += 1;
            support.agreeing += usize::from(own == other);
            if own != other {
                stretch.clear();
            } else if !is_found && !stretch.contains(&pair.0) {
                stretch.push(pair.0);
                is_found = stretch.len() >= DISTINCT;
            }
        }
        is_found.then_some(ColumnDisclosure {
            relation: ColumnRelation::Copies,
            support,
            is_firm: true,
        })
    }

    /// Whether the release is meant to hide who somebody is, or a fact that others know of them.
    fn is_hidden(&self) -> bool {
        let is_shown = self.keeps_labels && !self.is_age();
        !is_shown && (self.is_identifier() || self.is_attribute())
    }

    fn is_identifier(&self) -> bool {
        class(self.column) == Some(Class::DirectIdentifier)
    }

    fn is_attribute(&self) -> bool {
        // Years and times of day pass through most actions on dates.
        (!self.column.is_date() || !self.days.is_empty())
            && (class(self.column) == Some(Class::QuasiIdentifier)
                || self.column.kind == Some(Kind::Institution))
    }

    fn is_age(&self) -> bool {
        self.column.kind == Some(Kind::Age) && self.column.unit.is_none()
    }

    fn texts<'k>(&self, kept: &KeptColumn<'k>, (own, other): LabelPair) -> (&str, &'k str) {
        (self.sample.labels.get(own), kept.sample.labels.get(other))
    }

    /// `None` for the commonest value: two columns that are mostly 0 agree for no reason.
    fn numbers(&self, kept: &KeptColumn<'_>, (own, other): LabelPair) -> Option<(f64, f64)> {
        let numbers = self.numbers[usize::from(own)].zip(kept.numbers[usize::from(other)]);
        numbers.filter(|_| own != self.commonest)
    }

    fn copied(&self, kept: &KeptColumn<'_>, pairs: &[LabelPair]) -> Option<ColumnDisclosure> {
        let is_long = self.sample.labels.get(self.commonest).len() >= 5;
        let is_equal = |pair: LabelPair| {
            let (own, other) = self.texts(kept, pair);
            let is_same_number = self.numbers(kept, pair).is_some_and(|(own, other)| own == other);
            (pair.0 != self.commonest).then(|| is_same_number || own.eq_ignore_ascii_case(other))
        };
        // Ages at admission and discharge, or with decimals, differ by up to a year.
        let is_near =
            |pair| self.numbers(kept, pair).map(|(own, other)| (own - other).abs() <= 1.0);
        let support = mostly(pairs, if is_long { 3 } else { 9 }, is_equal)
            .or_else(|| self.is_age().then(|| mostly(pairs, 9, is_near))?)?;
        Some(ColumnDisclosure { relation: ColumnRelation::Copies, support, is_firm: true })
    }

    fn contained(&self, kept: &KeptColumn<'_>, pairs: &[LabelPair]) -> Option<ColumnDisclosure> {
        let is_long = self.sample.labels.get(self.commonest).len() >= 5;
        let contains = |pair: LabelPair| {
            let (own, other) = self.texts(kept, pair);
            let Some(day) = self.days.get(usize::from(pair.0)) else {
                return Some(if is_long { other.contains(own) } else { has_token(other, own) });
            };
            day.map(|day| other.len() >= 6 && spells(other, day))
        };
        let is_secret = self.is_identifier() || self.is_attribute();
        let has_room = self.days.is_empty() || kept.longest >= 6;
        let support = (is_secret && has_room)
            .then(|| mostly(pairs, if is_long { 4 } else { 10 }, contains))??;
        Some(ColumnDisclosure { relation: ColumnRelation::Contains, support, is_firm: true })
    }

    /// A surname, or the last digits of a number. Plans may keep the town of an address.
    fn excerpted(&self, kept: &KeptColumn<'_>, pairs: &[LabelPair]) -> Option<ColumnDisclosure> {
        if !self.is_identifier() || self.column.kind == Some(Kind::Address) {
            return None;
        }
        let swapped: Vec<LabelPair> = pairs.iter().map(|(own, other)| (*other, *own)).collect();
        let is_part = |(other, own): LabelPair| {
            let (own, other) = self.texts(kept, (own, other));
            Some(other.len() >= 3 && own.contains(other))
        };
        let support = mostly(&swapped, 8, is_part)?;
        // A number may begin with the code of its site or year, which many patients share.
        let is_personal = count_distinct(swapped.iter().map(|pair| pair.0).collect()) * 3
            >= count_distinct(pairs.iter().map(|pair| pair.0).collect());
        Some(ColumnDisclosure { relation: ColumnRelation::IsPart, support, is_firm: is_personal })
    }

    fn linear(&self, kept: &KeptColumn<'_>, pairs: &[LabelPair]) -> Option<ColumnDisclosure> {
        // Within one patient, every study day is linear in its date.
        if self.patients < 10 || !self.for_lines.may_be_linear(kept.distinct_numbers, kept.gaps) {
            return None;
        }
        let line = match self.for_lines.beside(&kept.numbers_by_row) {
            Some(points) => LinearFit::through_sorted(&points),
            None => LinearFit::fit(pairs.iter().filter_map(|pair| self.numbers(kept, *pair))),
        }?;
        let tolerance = self.tolerance(line.spread);
        let is_on_line =
            |pair| self.numbers(kept, pair).map(|(x, y)| (line.invert(y) - x).abs() <= tolerance);
        let support = (line.spread >= 8.0 * tolerance).then(|| mostly(pairs, 10, is_on_line))??;
        // Any two counters are linear in each other.
        let are_counters = self.sample.is_sorted && kept.sample.is_sorted;
        if are_counters && self.is_identifier() && line.slope != 1.0 {
            return None;
        }
        let units = [("months", 12.0), ("weeks", 52.18), ("days", 365.25)];
        let unit = units.into_iter().find(|(_, per_year)| {
            (line.slope / per_year - 1.0).abs() < 0.03 && line.invert(0.0).abs() < 2.5
        });
        let relation = match unit.filter(|_| self.is_age()) {
            Some((unit, _)) => ColumnRelation::Converts(unit),
            None => ColumnRelation::IsLinear,
        };
        Some(ColumnDisclosure { relation, support, is_firm: !are_counters })
    }

    /// The month, day, day of the year, quarter or weekday of a date, in any spelling.
    fn date_part(&self, kept: &KeptColumn<'_>, pairs: &[LabelPair]) -> Option<ColumnDisclosure> {
        let has_numbers = kept.distinct_numbers > 0;
        let found = |part: usize| {
            let part = |own: u16| Some(self.date_parts[usize::from(own)]?[part]);
            let parts = || pairs.iter().filter_map(|(own, other)| Some((part(*own)?, *other)));
            let is_equal = |(own, other): LabelPair| {
                Some(f64::from(part(own)?) == kept.numbers[usize::from(other)]?)
            };
            let variety = || count_distinct(parts().map(|pair| pair.0).collect());
            let relabelled = || {
                let support = kept.has_repeats.then(|| determines(parts().map(swap)))??;
                determines(parts()).map(|_| support)
            };
            // With only two or three weekdays or months, any timetable would match.
            let equal = has_numbers.then(|| mostly(pairs, 10, is_equal)).flatten();
            let equal = equal.filter(|_| variety() >= 6);
            equal.or_else(|| relabelled().filter(|_| variety() >= 4))
        };
        let support = (!self.days.is_empty()).then(|| (0..5).find_map(found))??;
        let disclosure =
            ColumnDisclosure { relation: ColumnRelation::IsPart, support, is_firm: true };
        self.splits_classes(pairs).then_some(disclosure)
    }

    fn dependent(&self, kept: &KeptColumn<'_>, pairs: &[LabelPair]) -> Option<ColumnDisclosure> {
        if !self.is_attribute() || !self.has_repeats && !kept.has_repeats {
            return None;
        }
        let own = || count_distinct(pairs.iter().map(|pair| pair.0).collect());
        let other = || count_distinct(pairs.iter().map(|pair| pair.1).collect());
        // Without a patient column, small groups may be the repeated rows of one person.
        let are_many = |groups: usize| self.has_patients || pairs.len() >= 12 * groups;
        let follows = self.has_repeats.then(|| determines(pairs.iter().copied())).flatten();
        if kept.has_repeats
            && let Some(support) = determines(pairs.iter().copied().map(swap))
        {
            let (relation, is_close) = match follows {
                // With a few dates, any timetable or quota is another coding of them.
                Some(_) => (ColumnRelation::Relabels, self.days.is_empty() || own() >= 5),
                // A ward implies its hospital and a reference range a sex, yet both say more.
                None => (
                    ColumnRelation::Determines,
                    own() >= 5 && self.column.kind != Some(Kind::Institution),
                ),
            };
            return are_many(other()).then_some(ColumnDisclosure {
                relation,
                support,
                is_firm: is_close,
            });
        }
        if self.treatment.change == Change::Removed {
            return None;
        }
        let point = |(own, other): &LabelPair| Some((self.numbers[usize::from(*own)]?, *other));
        let is_ordered = self.is_age() || !self.days.is_empty();
        let may_form_bands = is_ordered && self.for_bands.may_form_bands(&kept.sample.rows);
        let bands = may_form_bands.then(|| forms_bands(pairs.iter().filter_map(point))).flatten();
        let support =
            bands.or(follows.filter(|_| are_many(own()))).filter(|_| self.splits_classes(pairs))?;
        let is_firm = if self.days.is_empty() {
            self.treatment.is_modelled || bands.is_some() || other() * 2 >= own()
        } else {
            // Periods of about a year, such as the phases of a study, say no more than the year.
            let years = count_distinct(self.days.iter().flatten().map(|day| day.year()).collect());
            if other() <= years + 1 {
                return None;
            }
            // In a file that is sorted by date, any counter forms bands. It names no year, though.
            let names_year = |pair: LabelPair| {
                let year = (*self.days.get(usize::from(pair.0))?)?.year();
                Some(self.texts(kept, pair).1.contains(&year.to_string()))
            };
            let is_counter = || kept.sample.is_sorted && mostly(pairs, 3, names_year).is_none();
            bands.is_some() && other() >= 3 * years && !is_counter()
        };
        Some(ColumnDisclosure { relation: ColumnRelation::Groups, support, is_firm })
    }

    /// Whether the kept column separates rows that the release puts into one class.
    fn splits_classes(&self, pairs: &[LabelPair]) -> bool {
        let mut first = BTreeMap::new();
        pairs.iter().any(|(own, other)| {
            first.entry(self.classes[usize::from(*own)]).or_insert(other) != &other
        })
    }
}

/// The month, day, day of the year, quarter and weekday.
fn date_parts(day: Date) -> [u16; 5] {
    let (month, number) = (i32::from(day.month()), day.day_number());
    let in_year = Date::new(day.year(), 1, 1).map_or(0, |first| number - first.day_number() + 1);
    [month, day.day().into(), in_year, (month + 2) / 3, number.rem_euclid(7) + 1].map(|n| n as u16)
}

/// Only a generalisation has classes that are known before the release.
fn released_classes(
    sample: &ColumnSample,
    days: &[Option<Date>],
    (column, treatment): (&Column, ColumnTreatment<'_>),
    study: &Study,
) -> Vec<u16> {
    let is_fixed = treatment.change == Change::Coarser && !treatment.is_modelled;
    let site = Site { study, kind: column.kind, label: &column.name };
    let action = treatment.action.filter(|_| is_fixed);
    let Some(transform) = action.and_then(|action| action.prepare(&site).ok()) else {
        return vec![0; sample.labels.len()];
    };
    let mut classes = BTreeMap::new();
    let class = |(label, text): (usize, &str)| {
        let day = days.get(label).copied().flatten().map(Date::to_iso);
        let next = classes.len() as u16;
        *classes.entry(released(&*transform, study, day.as_deref().unwrap_or(text))).or_insert(next)
    };
    sample.labels.iter().enumerate().map(class).collect()
}

/// Whether a text has a short value with no digit before or after it.
fn has_token(text: &str, token: &str) -> bool {
    let is_digit = |c: char| c.is_ascii_digit() || c == '.';
    text.match_indices(token).any(|(at, _)| {
        !text[..at].trim_end_matches('0').ends_with(is_digit)
            && !text[at + token.len()..].starts_with(is_digit)
    })
}

/// Whether the digits of a text include a day, with year, month and day in a usual order.
fn spells(text: &str, day: Date) -> bool {
    let digits: String = text.chars().filter(char::is_ascii_digit).collect();
    let (year, month, day) = (day.year(), day.month(), day.day());
    digits.len() >= 6
        && [
            format!("{:02}{month:02}{day:02}", year % 100),
            format!("{day:02}{month:02}{year}"),
            format!("{month:02}{day:02}{year}"),
        ]
        .iter()
        .any(|spelling| digits.contains(spelling))
}

fn swap((a, b): LabelPair) -> LabelPair {
    (b, a)
}
