//! Counts of unusable values, which hospitals aggregate before any statistic.
//!
//! The researcher chooses the sets that are counted, so no exact count is published or decides an
//! error. Each gets [cell-key noise](crate::cell_key), under every preset.

use std::collections::{BTreeMap, BTreeSet};

use medveil_cohort::ColumnType;
use medveil_cohort::value::Problem;
use medveil_deid_core::cell;
use medveil_errors::{Message, phrase};
use sha2::{Digest, Sha256};

use super::codes::CodeDigests;
use super::fields::{Field, Role};
use crate::cell_key::{MARGIN, Meaning, Seed};
use crate::error::JobError;
use crate::query::Query;
use crate::rules::Rules;
use crate::selection::Selection;
use crate::version::Version;

pub(super) const PROBLEMS: [Problem; 4] =
    [Problem::Type, Problem::Ambiguous, Problem::Censored, Problem::Unit];
const UNIT_BITS: usize = 24;
/// A query stops if more than one in this many values of a column cannot be read.
const TOLERATED: u64 = 20;
/// Published counts are multiples of this.
pub(super) const ROUNDING: u64 = 10;

/// The counts of one hospital, or their sum.
#[derive(Clone)]
pub(crate) struct Profile {
    /// All rows of the table, or all candidates of the analysis set.
    pub(super) read: u64,
    pub(super) exclusions: Vec<Tally>,
    /// In the order of [`Query::inputs`].
    pub(super) fields: Vec<FieldProfile>,
    pub(super) negative_time: Tally,
    pub(super) repeated: Tally,
}

#[derive(Clone, Default)]
pub(super) struct FieldProfile {
    /// The hospitals that code it in words, and in numbers.
    pub(super) codings: [u64; 2],
    pub(super) digests: CodeDigests,
    /// The hospitals that clearly use another decimal mark than the declared one.
    pub(super) other_marks: u64,
    /// The selected records of the hospitals at which the column has unreadable cells.
    pub(super) records: u64,
    pub(super) missing: Tally,
    pub(super) problems: [Tally; PROBLEMS.len()],
    /// Records with neither an event nor an end of follow-up.
    pub(super) open_ended: Tally,
    /// For each bit of a unit's code, the records with 0 and with 1. These sums give the majority's
    /// unit and the size of the minority, without a list of units.
    units: [[Tally; 2]; UNIT_BITS],
}

/// A set of records.
#[derive(Clone, Copy, Default)]
pub(super) struct Tally {
    patients: u64,
    /// The two patients with the most records count like the third.
    records: u64,
    /// A sum of the patients' keyed fingerprints.
    key: u64,
}

/// Turns tallies into figures that may be published.
pub(super) struct Perturbation {
    meaning: Meaning,
    /// A factor on the noise.
    width: f64,
    rules: Rules,
}

impl Profile {
    /// Zeros, in the shape that the query determines.
    pub(super) fn new(query: &Query) -> Profile {
        let exclusions = query.analysis_set.as_ref().map_or(0, |set| set.exclusions().len());
        let fields = query.inputs().iter().map(|input| input.fields.len()).sum();
        Profile {
            read: 0,
            exclusions: vec![Tally::default(); exclusions],
            fields: vec![FieldProfile::default(); fields],
            negative_time: Tally::default(),
            repeated: Tally::default(),
        }
    }

    /// The number of values in a hospital's reply.
    pub(crate) fn length(query: &Query) -> u32 {
        Profile::new(query).slots().len() as u32
    }

    pub(crate) fn into_numbers(mut self) -> Vec<i128> {
        self.slots().into_iter().map(|slot| i128::from(*slot)).collect()
    }

    /// The sum of the hospitals' numbers. `None` if it cannot be one.
    pub(crate) fn from_sum(query: &Query, sum: &[i128]) -> Option<Profile> {
        let mut profile = Profile::new(query);
        for (slot, number) in profile.slots().into_iter().zip(sum) {
            *slot = u64::try_from(*number).ok().filter(|number| *number < 1 << 40)?;
        }
        Some(profile)
    }

    /// Checks types and units, and returns the code of each field's unit.
    pub(crate) fn agree(&self, query: &Query, rules: Rules) -> Result<Vec<u32>, JobError> {
        let fields = query.inputs().into_iter().flat_map(|input| input.fields);
        for (index, (field, profile)) in fields.zip(&self.fields).enumerate() {
            // A query has one error at most, so there is nothing to average.
            let noise =
                Perturbation { width: 1.0, ..Perturbation::for_field(query, index, &field, rules) };
            if let Some(wanted) = profile.defect(&field, &noise).filter(|_| !field.is_lenient()) {
                return Err(JobError::Type { column: field.column.to_owned(), wanted });
            }
        }
        Ok(self.fields.iter().map(FieldProfile::majority_unit).collect())
    }

    /// Makes the noise of each count depend on the version of the data, or of its field.
    pub(super) fn set_versions(&mut self, all: Version, fields: impl Iterator<Item = Version>) {
        let steps = [&mut self.negative_time, &mut self.repeated].into_iter();
        steps.chain(&mut self.exclusions).for_each(|tally| tally.set_version(all));
        for (field, version) in self.fields.iter_mut().zip(fields) {
            let tallies = [&mut field.missing, &mut field.open_ended].into_iter();
            let tallies = tallies.chain(&mut field.problems).chain(field.units.as_flattened_mut());
            tallies.for_each(|tally| tally.set_version(version));
        }
    }

    fn slots(&mut self) -> Vec<&mut u64> {
        let mut slots = vec![&mut self.read];
        let mut tallies = vec![&mut self.negative_time, &mut self.repeated];
        tallies.extend(&mut self.exclusions);
        for field in &mut self.fields {
            slots.extend(field.codings.iter_mut().chain([&mut field.records]));
            slots.extend(field.digests.0.iter_mut().chain([&mut field.other_marks]));
            tallies.extend([&mut field.missing, &mut field.open_ended]);
            tallies.extend(field.problems.iter_mut().chain(field.units.as_flattened_mut()));
        }
        slots.extend(
            tallies
                .into_iter()
                .flat_map(|Tally { patients, records, key }| [patients, records, key]),
        );
        slots
    }
}

impl FieldProfile {
    /// Counts the selected records by the bits of their units' codes.
    pub(super) fn count_units(&mut self, selection: &Selection, unit: impl Fn(u32) -> Option<u32>) {
        let present: BTreeSet<u32> =
            selection.records.iter().filter_map(|(_, row)| unit(*row)).collect();
        // With few units, most bits split the records alike.
        let mut known = BTreeMap::new();
        for (bit, sides) in self.units.iter_mut().enumerate() {
            for (side, tally) in (0..).zip(sides) {
                let is_on_side = |code: u32| code >> bit & 1 == side;
                let split: Vec<bool> = present.iter().copied().map(is_on_side).collect();
                let count = || Tally::select(selection, |row| unit(row).is_some_and(is_on_side));
                *tally = *known.entry(split).or_insert_with(count);
            }
        }
    }

    fn majority_unit(&self) -> u32 {
        let bits = self.units.iter().rev().map(|[zero, one]| one.patients > zero.patients);
        bits.fold(0, |code, bit| code << 1 | u32::from(bit))
    }

    /// The records that cannot be read, by their problem.
    pub(super) fn unreadable(&self) -> impl Iterator<Item = (Problem, Tally)> {
        let size = |tally: &Tally| tally.patients;
        let minorities = self.units.map(|[zero, one]| std::cmp::min_by_key(zero, one, size));
        PROBLEMS.into_iter().zip(self.problems).map(move |(problem, tally)| {
            let others = minorities.into_iter().filter(|_| problem == Problem::Unit);
            (problem, others.chain([tally]).max_by_key(size).unwrap_or(tally))
        })
    }

    /// What the column lacks, if an answer from it would mislead.
    fn defect(&self, field: &Field<'_>, noise: &Perturbation) -> Option<Message> {
        if !self.codings.contains(&0) && !field.has_both_codings {
            return Some(phrase!(
                "common type: some hospitals code it in numbers and others in words (mixed \
                 types); list both codes, or declare it `lenient`",
                "类型不一致，有的医院用数字编码，有的用文字；请列出两种编码，或声明 `lenient`",
            ));
        }
        if !self.digests.agree() {
            return Some(phrase!(
                "common codes: hospitals use different pairs, such as yes/no and Y/N; list every \
                 spelling in `is`, or handle them in SQL and declare the column `lenient`",
                "各医院编码不一致，如 yes/no 与 Y/N；请在 `is` 中列出所有写法，或在 SQL \
                 中处理并声明 `lenient`",
            ));
        }
        if self.other_marks > 0 {
            return Some(phrase!(
                "common decimal mark; declare `decimal = \"either\"`",
                "小数点写法不一致；请声明 `decimal = \"either\"`",
            ));
        }
        let is_common = |tally| noise.estimate(tally).is_some_and(|n| n * TOLERATED > self.records);
        let is_date = field.column_type() == Some(ColumnType::Date);
        for (problem, tally) in self.unreadable() {
            return Some(match problem {
                Problem::Unit if noise.estimate(tally).is_some() => phrase!(
                    "agreed unit (mixed or undeclared units); declare `unit` and `convert`",
                    "单位不一致或未声明；请声明 `unit` 和 `convert`",
                ),
                // These are the extreme values, so even a small share of them biases a result.
                Problem::Censored if noise.estimate(tally).is_some() => phrase!(
                    "rule for results beyond a detection limit; declare `censored`",
                    "有超出检测限的结果；请声明 `censored`",
                ),
                _ if !is_common(tally) => continue,
                Problem::Ambiguous if is_date => phrase!(
                    "clear order of day and month; declare `date-order`, in each hospital's \
                     schema.toml if they differ",
                    "无法确定日、月顺序；请声明 `date-order`，各医院不同时请写在各自的 \
                     schema.toml 中",
                ),
                Problem::Ambiguous => phrase!(
                    "clear decimal mark; declare `decimal`",
                    "无法确定小数点写法；请声明 `decimal`",
                ),
                _ if is_date => phrase!(
                    "days in many records (wrong or mixed types, or years of two digits); \
                     `lenient` skips them",
                    "许多记录不是日期（类型有误或混杂，或年份只有两位）；可用 `lenient` 跳过",
                ),
                _ => phrase!(
                    "numbers in many records (wrong or mixed types); `lenient` skips them",
                    "许多记录不是数值（类型有误或混杂）；可用 `lenient` 跳过",
                ),
            });
        }
        is_common(self.open_ended).then(|| {
            phrase!(
                "end of follow-up for many patients without an event; declare `fill`, or use the \
                 last contact in an analysis set",
                "许多未发生事件的患者缺少随访终点；请声明 `fill`，或在分析集中使用末次就诊时间",
            )
        })
    }
}

impl Tally {
    fn set_version(&mut self, version: Version) {
        self.key = (self.key as u32).wrapping_add(version.whole() as u32).into();
    }

    /// The selected records whose rows pass a test.
    pub(super) fn select(selection: &Selection, test: impl Fn(u32) -> bool) -> Tally {
        let share = |records: &[(u32, u32)]| {
            let count = records.iter().filter(|(_, row)| test(*row)).count();
            (selection.fingerprints[records[0].0 as usize], count)
        };
        selection.by_patient().map(share).collect()
    }
}

/// Collects each patient's fingerprint and number of records.
impl FromIterator<(u64, usize)> for Tally {
    fn from_iter<I: IntoIterator<Item = (u64, usize)>>(patients: I) -> Tally {
        let (mut tally, mut largest) = (Tally::default(), [1; 3]);
        for (fingerprint, records) in patients.into_iter().filter(|(_, records)| *records > 0) {
            tally.patients += 1;
            tally.records += records as u64;
            tally.key = (tally.key as u32).wrapping_add(fingerprint as u32).into();
            largest[0] = largest[0].max(records as u64);
            largest.sort_unstable();
        }
        tally.records -= largest[1] + largest[2] - 2 * largest[0];
        tally
    }
}

impl Perturbation {
    /// For the steps of the question.
    pub(super) fn for_question(query: &Query, rules: Rules) -> Perturbation {
        Perturbation { meaning: Meaning::total(query), rules, width: 1.0 }
    }

    /// For the steps of the analysis set, which are the same in all of a study's answers.
    pub(super) fn for_analysis_set(query: &Query, rules: Rules) -> Perturbation {
        Perturbation { meaning: Meaning::analysis_set(query), rules, width: 1.0 }
    }

    /// For the field at `index` of [`Query::inputs`].
    pub(super) fn for_field(
        query: &Query,
        index: usize,
        field: &Field<'_>,
        rules: Rules,
    ) -> Perturbation {
        // An analysis set can repeat one set of patients in many lines. Each gets its own noise,
        // so wide that their mean says no more than a single line.
        let (meaning, lines) = match (&query.analysis_set, field.role) {
            (Some(set), Role::Source) => (
                Meaning::analysis_set(query).narrowed(&index),
                set.tables.values().map(|table| table.columns.len()).sum(),
            ),
            (Some(set), Role::Optional) => (Meaning::total(query), set.variables.len()),
            _ => (Meaning::total(query), 1),
        };
        let meaning = meaning.narrowed(&cell::header(field.column).to_lowercase());
        Perturbation { meaning, rules, width: (lines as f64).sqrt() }
    }

    /// The approximate number of records. `None` for few patients, or none.
    pub(super) fn estimate(&self, tally: Tally) -> Option<u64> {
        let (key, patients) = (u64::from(tally.key as u32), tally.patients as f64);
        let drawn = Seed::new([key, key], &self.meaning).count("patients", tally.patients);
        let noisy = patients + self.width * (drawn as f64 - patients);
        let threshold = self.rules.fewest as f64 + self.width * MARGIN as f64;
        (tally.patients >= self.rules.fewest.max(1) && noisy >= threshold)
            .then(|| rounded((tally.records as f64 / patients * noisy) as u64))
    }
}

pub(super) fn rounded(count: u64) -> u64 {
    (count + ROUNDING / 2) / ROUNDING * ROUNDING
}

pub(super) fn unit_code(unit: &str) -> u32 {
    let digest = Sha256::digest(unit);
    u32::from_le_bytes([digest[0], digest[1], digest[2], 0])
}
