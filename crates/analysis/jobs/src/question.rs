//! The core of a query: filters, groups and measures.
//!
//! ```
//! use medveil_jobs::Question;
//!
//! let question = Question::parse(
//!     r#"
//!     kind = "table"
//!     title = "HbA1c of people with diabetes"
//!     from = "visits"
//!     where = [{ column = "diagnosis_code", starts-with = ["E10", "E11"] }]
//!     by = [{ column = "sex" }, { column = "age", bands = [18, 45, 65] }]
//!     measure = [{ column = "hba1c" }]
//!     "#,
//! )?;
//! assert_eq!(question.by.len(), 2);
//! # Ok::<(), medveil_jobs::JobError>(())
//! ```

use std::collections::BTreeSet;

use medveil_cohort::value::meaning;
use medveil_errors::{Message, phrase};
use serde::{Deserialize, Serialize};
use sha2::{Digest, Sha256};

use crate::error::JobError;
use crate::learning::Learning;
use crate::noise::Privacy;
use crate::prepared::OTHER;
use crate::quantiles;

/// A question. It is written in TOML or JSON.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Question {
    /// The kind of job.
    pub kind: Kind,
    /// The title of the answer.
    pub title: String,
    /// The table whose records count: the name of a file without its ending, or of a sheet.
    pub from: String,
    /// The column that identifies the patients, if it is not recognised.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub patient: Option<String>,
    /// The conditions for a record. All must hold.
    #[serde(default, rename = "where", skip_serializing_if = "Vec::is_empty")]
    pub conditions: Vec<Condition>,
    /// Only patients who have such a record in another table.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub patients_with: Vec<Cohort>,
    /// Only patients who have no such record in another table.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub patients_without: Vec<Cohort>,
    /// The groups. Each combination is a cell of the answer.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub by: Vec<Group>,
    /// The amounts of which each cell has the mean, the standard deviation and the sum.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub measure: Vec<Measure>,
    /// The outcome of a regression, or the event of survival.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub outcome: Option<Outcome>,
    /// The time of survival.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub time: Option<Time>,
    /// The predictors of a regression: amounts as they are, everything else in groups.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub predictors: Vec<Group>,
    /// Whether several hospitals share the intercept of a regression, or the baseline hazard of a
    /// Cox model. They do unless it says otherwise.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub baseline: Option<Baseline>,
    /// The model that is trained, and how.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub learning: Option<Learning>,
    /// Differential privacy for a table or for learning.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub privacy: Option<Privacy>,
}

/// The baseline hazard of a Cox model over several hospitals, or the intercept of a regression.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Baseline {
    /// One for all, as on pooled records. The combiner sees sums for each time of an event, and
    /// from them the predictors of single patients.
    Common,
    /// One for each hospital. The combiner sees sums over all times only.
    Hospital,
}

/// The kind of a job.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Kind {
    /// Counts, means and quantiles in groups.
    Table,
    /// A linear regression, or a logistic one if the outcome is a yes or no.
    Regression,
    /// The share of patients without an event after a time, and what changes its risk.
    Survival,
    /// A model that is trained in rounds.
    Learning,
}

/// A condition for the value of a column. A missing value satisfies none.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Condition {
    pub column: String,
    /// The value is one of these.
    #[serde(default, deserialize_with = "one_or_many", skip_serializing_if = "Vec::is_empty")]
    pub is: Vec<String>,
    /// The value is none of these.
    #[serde(default, deserialize_with = "one_or_many", skip_serializing_if = "Vec::is_empty")]
    pub is_not: Vec<String>,
    /// The value begins with one of these.
    #[serde(default, deserialize_with = "one_or_many", skip_serializing_if = "Vec::is_empty")]
    pub starts_with: Vec<String>,
    /// The value is at least this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub from: Option<Bound>,
    /// The value is below this.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub below: Option<Bound>,
}

/// A number, or a day such as `2024-01-31`.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(untagged, expecting = "expected a number, or a day in quotes")]
pub enum Bound {
    Number(f64),
    Day(String),
}

/// Patients, by their records in a table.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Cohort {
    pub table: String,
    /// The conditions for one of its records.
    #[serde(default, rename = "where", skip_serializing_if = "Vec::is_empty")]
    pub conditions: Vec<Condition>,
}

/// A column by whose values records are grouped.
#[derive(Clone, Debug, Default, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Group {
    pub column: String,
    /// The lower limits of bands of numbers: `[18, 65]` makes `<18`, `18-<65` and `>=65`.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub bands: Vec<f64>,
    /// Only the first characters count, such as 3 of an ICD-10 code.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub first: Option<usize>,
    /// Days are grouped by this period.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub period: Option<Period>,
    /// The groups, if they shall not come from the data. All other values make one more group.
    #[serde(default, deserialize_with = "one_or_many", skip_serializing_if = "Vec::is_empty")]
    pub values: Vec<String>,
    /// A predictor is an amount between these limits. One beyond them counts as the limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub range: Option<[f64; 2]>,
}

/// A period of the calendar.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Period {
    Year,
    Month,
}

/// An amount.
#[derive(Clone, Debug, PartialEq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Measure {
    pub column: String,
    /// An amount beyond these limits counts as the limit.
    #[serde(default, skip_serializing_if = "Option::is_none")]
    pub range: Option<[f64; 2]>,
    /// The shares for which each cell has a quantile, such as 0.5 for the median.
    #[serde(default, skip_serializing_if = "Vec::is_empty")]
    pub quantiles: Vec<f64>,
}

/// The outcome of a regression: an amount, or whether the value is one of some.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Outcome {
    pub column: String,
    /// The values that count as yes.
    #[serde(default, deserialize_with = "one_or_many", skip_serializing_if = "Vec::is_empty")]
    pub is: Vec<String>,
}

/// The time until the event, or until a patient was last seen without it.
#[derive(Clone, Debug, PartialEq, Eq, Deserialize, Serialize)]
#[serde(untagged, deny_unknown_fields, expecting = "expected `column`, or `since` and `until`")]
pub enum Time {
    /// An amount, in any unit.
    Amount { column: String },
    /// The days between two dates.
    Between {
        /// The column with the first date.
        since: String,
        /// The column with the last one.
        until: String,
    },
}

/// Questions to begin with, by name.
pub const TEMPLATES: [(&str, &str); 6] = [
    ("table", include_str!("templates/table.toml")),
    ("distribution", include_str!("templates/distribution.toml")),
    ("regression", include_str!("templates/regression.toml")),
    ("survival", include_str!("templates/survival.toml")),
    ("learning", include_str!("templates/learning.toml")),
    ("private-table", include_str!("templates/private-table.toml")),
];

/// The size of the longest question.
pub(crate) const LONGEST: usize = 64 << 10;
/// The highest number of groups, and of other parts of one sort.
const GROUPS: usize = 4;
pub(crate) const PARTS: usize = 32;

impl Question {
    /// Reads a question in TOML or JSON.
    ///
    /// # Errors
    /// The first part without a meaning.
    pub fn parse(text: &str) -> Result<Question, JobError> {
        let question: Question = crate::query::deserialize(text)?;
        question.check()?;
        Ok(question)
    }

    /// The digest that names the question on a ledger: SHA-256 of its JSON.
    pub fn digest(&self) -> [u8; 32] {
        let text = serde_json::to_string(self).expect("a question has string keys only");
        Sha256::digest(text).into()
    }

    /// The privacy loss of the whole job, if it has noise: epsilon in millionths, and delta in
    /// units of `10^-12`.
    pub fn spend(&self) -> Option<(u64, u64)> {
        let spend = self.privacy.as_ref()?.spend().ok()?;
        Some((spend.epsilon_micros(), spend.delta_picos()))
    }

    pub(crate) fn check(&self) -> Result<(), JobError> {
        if self.title.trim().is_empty() || self.title.chars().count() > 200 {
            return Err(JobError::question(
                "title",
                phrase!("give it 1 to 200 characters", "须为 1 至 200 个字符"),
            ));
        }
        let cohorts = self.patients_with.iter().chain(&self.patients_without);
        let counts = [
            ("by", self.by.len(), GROUPS),
            ("where", self.conditions.len(), PARTS),
            ("measure", self.measure.len(), PARTS),
            ("predictors", self.predictors.len(), PARTS),
            ("patients-with and patients-without", cohorts.clone().count(), PARTS),
        ];
        if let Some((place, count, most)) = counts.into_iter().find(|(_, count, most)| count > most)
        {
            return Err(JobError::question(
                place,
                phrase!(
                    "has {count} parts, at most {most} are allowed",
                    "有 {count} 项，上限为 {most}"
                ),
            ));
        }
        let (of_table, of_regression) = (
            !self.by.is_empty() || !self.measure.is_empty(),
            self.outcome.is_some() || !self.predictors.is_empty(),
        );
        if self.time.is_some() != (self.kind == Kind::Survival) {
            return Err(JobError::question(
                "kind",
                phrase!(
                    "`time` belongs to survival, which needs it",
                    "`time` 仅适用于生存分析，且为其必填项",
                ),
            ));
        }
        match self.kind {
            Kind::Survival if self.outcome.as_ref().is_none_or(|event| event.is.is_empty()) => {
                let problem = phrase!(
                    "survival needs an event: outcome = {{ column = ..., is = ... }}",
                    "生存分析须指定事件：outcome = {{ column = ..., is = ... }}",
                );
                return Err(JobError::question("kind", problem));
            }
            Kind::Survival if self.by.len() > 1 || !self.measure.is_empty() => {
                let problem = phrase!(
                    "survival has one group in `by` at most, and no `measure`",
                    "生存分析的 `by` 最多一项，且不能有 `measure`",
                );
                return Err(JobError::question("kind", problem));
            }
            Kind::Table if of_regression => {
                let problem = phrase!(
                    "`outcome` and `predictors` belong to a regression or to survival",
                    "`outcome` 和 `predictors` 仅适用于回归或生存分析",
                );
                return Err(JobError::question("kind", problem));
            }
            Kind::Regression | Kind::Learning if of_table => {
                return Err(JobError::question(
                    "kind",
                    phrase!(
                        "`by` and `measure` belong to a table",
                        "`by` 和 `measure` 仅适用于统计表",
                    ),
                ));
            }
            Kind::Regression if self.outcome.is_none() || self.predictors.is_empty() => {
                let problem = phrase!(
                    "a regression needs an `outcome` and `predictors`",
                    "回归须设置 `outcome` 和 `predictors`",
                );
                return Err(JobError::question("kind", problem));
            }
            Kind::Table | Kind::Regression | Kind::Survival | Kind::Learning => {}
        }
        if self.baseline.is_some() && (self.kind == Kind::Learning || self.predictors.is_empty()) {
            return Err(JobError::question(
                "baseline",
                phrase!(
                    "it belongs to survival with `predictors`, or to a regression",
                    "仅适用于回归，或带 `predictors` 的生存分析",
                ),
            ));
        }
        if self.by.iter().any(|group| group.range.is_some()) {
            return Err(JobError::question(
                "by",
                phrase!(
                    "`range` belongs to a predictor: use `bands`",
                    "`range` 仅适用于自变量：请使用 `bands`",
                ),
            ));
        }
        for (at, measure) in self.measure.iter().enumerate() {
            let named = |problem| JobError::question(format!("measure {}", at + 1), problem);
            check_range(measure.range).map_err(named)?;
            quantiles::check(&measure.quantiles).map_err(named)?;
            if self.measure[..at].iter().any(|other| other.column == measure.column) {
                return Err(named(phrase!("its column is measured already", "该列已被统计")));
            }
        }
        let conditions = |place: &str, conditions: &[Condition]| {
            conditions.iter().enumerate().try_for_each(|(at, condition)| {
                condition
                    .check()
                    .map_err(|problem| JobError::question(format!("{place} {}", at + 1), problem))
            })
        };
        conditions("where", &self.conditions)?;
        for (at, cohort) in cohorts.enumerate() {
            conditions(&format!("cohort {}, where", at + 1), &cohort.conditions)?;
        }
        for (place, groups) in [("by", &self.by), ("predictors", &self.predictors)] {
            for (at, group) in groups.iter().enumerate() {
                let named = |problem| JobError::question(format!("{place} {}", at + 1), problem);
                group.check().map_err(named)?;
            }
        }
        self.check_outcome()?;
        Learning::check(self)?;
        self.privacy.as_ref().map_or(Ok(()), |privacy| privacy.check(self))
    }

    /// An amount would predict itself perfectly, whatever the data are.
    fn check_outcome(&self) -> Result<(), JobError> {
        let Some(outcome) = self.outcome.as_ref().filter(|own| own.is.is_empty()) else {
            return Ok(());
        };
        let is_outcome =
            |group: &Group| group.column == outcome.column && group.is_amount() != Some(false);
        let Some(at) = self.predictors.iter().position(is_outcome) else { return Ok(()) };
        Err(JobError::question(
            format!("predictors {}", at + 1),
            phrase!("its column is the outcome; leave it out", "该列已用作结局，请从自变量中去掉"),
        ))
    }
}

impl Condition {
    fn check(&self) -> Result<(), Message> {
        let texts = [&self.is, &self.is_not, &self.starts_with];
        let bounds = [&self.from, &self.below];
        if texts.iter().all(|texts| texts.is_empty()) && bounds.iter().all(|bound| bound.is_none())
        {
            return Err(phrase!(
                "specify a test: is, is-not, starts-with, from or below",
                "请给出条件：is、is-not、starts-with、from 或 below",
            ));
        }
        let days = bounds.iter().filter(|bound| matches!(bound, Some(Bound::Day(_)))).count();
        if days == 1 && bounds.iter().all(|bound| bound.is_some()) {
            return Err(phrase!(
                "`from` and `below` must both be numbers or both be days",
                "`from` 和 `below` 须同为数值或同为日期",
            ));
        }
        let finite =
            |bound: &&Option<Bound>| !matches!(bound, Some(Bound::Number(n)) if !n.is_finite());
        if !bounds.iter().all(finite) {
            return Err(phrase!(
                "`from` and `below` must be finite",
                "`from` 和 `below` 须为有限值"
            ));
        }
        Ok(())
    }
}

impl Group {
    pub(crate) fn check(&self) -> Result<(), Message> {
        let ways = [!self.bands.is_empty(), self.first.is_some(), self.period.is_some()];
        if ways.into_iter().filter(|way| *way).count() > 1 {
            return Err(phrase!(
                "use only one of `bands`, `first` and `period`",
                "`bands`、`first` 和 `period` 只能用其一",
            ));
        }
        if self.bands.len() > 1000 || !self.bands.iter().all(|limit| limit.is_finite()) {
            return Err(phrase!(
                "`bands` are at most 1000 finite numbers",
                "`bands` 最多为 1000 个有限的数",
            ));
        }
        if !self.bands.windows(2).all(|pair| pair[0] < pair[1]) {
            return Err(phrase!("`bands` must rise", "`bands` 须递增"));
        }
        if self.range.is_some() && (ways.contains(&true) || !self.values.is_empty()) {
            return Err(phrase!(
                "`range` makes an amount, which has no groups",
                "设置 `range` 后为数值变量，不能分组",
            ));
        }
        let meanings: BTreeSet<_> = self.values.iter().map(|value| meaning(value)).collect();
        if !self.values.is_empty() && !self.bands.is_empty() {
            return Err(phrase!(
                "use only one of `bands` and `values`",
                "`bands` 和 `values` 只能用其一",
            ));
        }
        if meanings.len() != self.values.len()
            || meanings.len() > 1000
            || ["", OTHER].iter().any(|name| meanings.contains(*name))
        {
            return Err(phrase!(
                "`values` are at most 1000 different texts, of which none means missing",
                "`values` 最多 1000 个互不相同的取值，且不能表示缺失",
            ));
        }
        match self.first {
            Some(0) => Err(phrase!("`first` must be at least 1", "`first` 至少为 1")),
            _ => check_range(self.range),
        }
    }

    /// Whether the question alone says what the groups are.
    pub(crate) fn is_declared(&self) -> bool {
        !self.bands.is_empty() || !self.values.is_empty()
    }
}

fn check_range(range: Option<[f64; 2]>) -> Result<(), Message> {
    match range.is_none_or(|[low, high]| low < high && (high - low).is_finite()) {
        true => Ok(()),
        false => Err(phrase!(
            "`range` is two finite numbers, the lower one first",
            "`range` 须为两个有限的数，较小者在前",
        )),
    }
}

/// Reads a value or a list of values. Codes such as 1 and 2 need no quotes.
fn one_or_many<'de, D: serde::Deserializer<'de>>(from: D) -> Result<Vec<String>, D::Error> {
    #[derive(Deserialize)]
    #[serde(untagged)]
    enum Value {
        Text(String),
        Code(i64),
    }
    #[derive(Deserialize)]
    #[serde(untagged, expecting = "expected a text in quotes, a whole number, or a list of them")]
    enum Values {
        One(Value),
        Many(Vec<Value>),
    }
    let text = |value| match value {
        Value::Text(text) => text,
        Value::Code(code) => code.to_string(),
    };
    Ok(match Values::deserialize(from)? {
        Values::One(value) => vec![text(value)],
        Values::Many(values) => values.into_iter().map(text).collect(),
    })
}

#[cfg(test)]
mod tests {
    use super::*;

    fn refused(parts: &str) -> String {
        let text = format!("kind = \"table\"\ntitle = \"t\"\nfrom = \"visits\"\n{parts}");
        Question::parse(&text).unwrap_err().to_string()
    }

    #[test]
    fn a_question_is_the_same_in_toml_and_json() {
        for (name, template) in TEMPLATES {
            let question = Question::parse(template).unwrap_or_else(|e| panic!("{name}: {e}"));
            let json = serde_json::to_string(&question).unwrap();
            let again = Question::parse(&json).unwrap();
            assert_eq!((question.digest(), &question), (again.digest(), &again));
        }
    }

    #[test]
    fn what_has_no_meaning_is_named_by_its_place() {
        for (parts, expected) in [
            ("where = [{ column = \"sex\" }]", "where 1: specify a test"),
            ("where = [{ column = \"a\", from = 1, below = \"2024-01-01\" }]", "both be numbers"),
            ("where = [{ column = \"a\", from = nan }]", "must be finite"),
            ("by = [{ column = \"age\", bands = [5, 1] }]", "by 1: `bands` must rise"),
            ("by = [{ column = \"age\", bands = [5], first = 2 }]", "by 1: use only one"),
            ("by = [{ column = \"a\", first = 0 }]", "by 1: `first` must be at least 1"),
            (
                "patients-with = [{ table = \"labs\", where = [{ column = \"x\" }] }]",
                "cohort 1, where 1",
            ),
            ("by = [{ column = \"a\", values = [\"x\", \"X\"] }]", "different texts"),
            ("measure = [{ column = \"a\", range = [2, 1] }]", "measure 1: `range` is two"),
            ("by = [{ column = \"a\" }]\nprivacy = { epsilon = 1 }", "by 1: with noise"),
            ("measure = [{ column = \"a\" }]\nprivacy = { epsilon = 1 }", "measure 1: with noise"),
            ("privacy = { epsilon = nan }", "epsilon NaN is out of range"),
            ("privacy = { epsilon = 1, records = 0 }", "`records` is from 1"),
            ("learning = { rounds = 3 }", "belongs to the kind `learning`"),
            ("baseline = \"hospital\"", "belongs to survival"),
            ("measure = [{ column = \"a\", quantiles = [0.0, 1.0] }]", "1: `quantiles` rise"),
            ("measure = [{ column = \"a\", quantiles = [0.51] }]", "multiples of 0.05"),
            ("measure = [{ column = \"a\", quantiles = [0.5, 0.5] }]", "`quantiles` rise"),
            ("measure = [{ column = \"a\" }, { column = \"a\" }]", "measured already"),
            ("where = [{ column = \"a\", from = 2024-01-01 }]", "a day in quotes"),
            ("where = [{ column = \"a\", is = true }]", "a text in quotes"),
            ("by = [{ column = \"a\", values = [1, \"1\"] }]", "different texts"),
            ("having = 3", "unknown field `having`"),
            ("outcome = { column = \"died\" }", "belong to a regression"),
        ] {
            let error = refused(parts);
            assert!(error.contains(expected), "{parts}: {error}");
        }
        let model = "kind = 'regression'\ntitle = 't'\nfrom = 'v'\noutcome = { column = 'a' }\n\
            predictors = [{ column = 'b' }, { column = 'a' }]";
        assert!(Question::parse(model).unwrap_err().to_string().contains("2: its column is the"));
        let five =
            "by = [{column=\"a\"},{column=\"b\"},{column=\"c\"},{column=\"d\"},{column=\"e\"}]";
        assert!(refused(five).contains("by: has 5 parts, at most 4 are allowed"));
        assert!(refused(&"#".repeat(70_000)).contains("longer than"));
    }
}
