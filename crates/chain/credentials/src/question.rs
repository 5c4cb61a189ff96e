//! Statements to prove, in text form and in the ledger's encoding.
//!
//! ```text
//! diagnosis E10-E14,O24.4
//! HbA1c >= 6.5 % since 2026-06-01
//! ```
//!
//! All nodes must read a text alike, so no table of Unicode is used.

use std::fmt;
use std::ops::RangeInclusive;

use crate::curve::SCALAR_BYTES;
use crate::record::{Day, MAX_NUMBER, Record, amount, codes, diagnosis_topic, result_topic};

/// The most conditions of a question.
pub const MAX_CONDITIONS: usize = 4;

/// The most codes and ranges of a diagnosis.
const MAX_RANGES: usize = 12;

/// The maximum number of bytes of a condition, as it is displayed.
const MAX_BYTES: usize = 160;

/// One to four conditions, all of which must hold.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Question(Vec<Condition>);

/// A condition holds if the patient has at least one record that satisfies it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Condition {
    fact: Fact,
    since: Option<Day>,
    pub(crate) topic: [u8; SCALAR_BYTES],
    /// The record's number must be in one of these. INVARIANT: there is one, and none is empty.
    pub(crate) intervals: Vec<RangeInclusive<u64>>,
}

/// The content of a record that a condition asks for.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Fact {
    /// A diagnosis under one of these codes or ranges of codes.
    Diagnosis(Vec<String>),
    /// A result on one side of a threshold.
    Result {
        /// The test, as the hospital names it.
        test: String,
        /// The side.
        comparison: Comparison,
        /// The threshold, with at most three decimals.
        threshold: String,
        /// The unit, as the hospital writes it. It may be empty.
        unit: String,
    },
}

/// The side of a threshold.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Comparison {
    /// `>=`
    AtLeast,
    /// `>`
    Above,
    /// `<=`
    AtMost,
    /// `<`
    Below,
}

/// The signs of comparisons. The first of each is displayed.
const SIGNS: [(&str, Comparison); 6] = [
    (">=", Comparison::AtLeast),
    ("<=", Comparison::AtMost),
    (">", Comparison::Above),
    ("<", Comparison::Below),
    ("≥", Comparison::AtLeast),
    ("≤", Comparison::AtMost),
];

/// The reasons why texts are not a question.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum QuestionError {
    /// Too few or too many conditions.
    #[error("a statement has 1 to {MAX_CONDITIONS} conditions")]
    Count,
    /// Neither a diagnosis nor a comparison, or too long.
    #[error(
        "expected a line of at most {MAX_BYTES} bytes such as `diagnosis E10-E14` or `HbA1c >= 6.5 \
         %`"
    )]
    Form,
    /// The codes cannot be read.
    #[error("expected 1 to {MAX_RANGES} codes of ICD-10 or rising ranges, such as `E10-E14,O24.4`")]
    Codes,
    /// The threshold cannot be read.
    #[error("expected a threshold with at most 8 digits before its point and 3 after it")]
    Threshold,
    /// The day cannot be read.
    #[error("expected a day after `since`, such as 2026-06-01")]
    Since,
}

impl Question {
    /// Reads the conditions.
    ///
    /// # Errors
    /// [`QuestionError`] for the first fault.
    pub fn parse<'a>(texts: impl IntoIterator<Item = &'a str>) -> Result<Self, QuestionError> {
        let conditions: Vec<_> =
            texts.into_iter().map(Condition::parse).collect::<Result<_, _>>()?;
        let fits = (1..=MAX_CONDITIONS).contains(&conditions.len());
        fits.then_some(Question(conditions)).ok_or(QuestionError::Count)
    }

    /// The conditions, in their order.
    pub fn conditions(&self) -> &[Condition] {
        &self.0
    }
}

impl Condition {
    /// Reads a condition.
    ///
    /// # Errors
    /// [`QuestionError`] for the first fault.
    pub fn parse(text: &str) -> Result<Self, QuestionError> {
        if text.len() > 2 * MAX_BYTES {
            return Err(QuestionError::Form);
        }
        let text = text.split_ascii_whitespace().collect::<Vec<_>>().join(" ");
        let (text, since) = match text.rsplit_once(" since") {
            Some((text, day)) => {
                (text, Some(Day::parse(day.trim_ascii()).ok_or(QuestionError::Since)?))
            }
            None => (text.as_str(), None),
        };
        let condition = match text.strip_prefix("diagnosis ") {
            Some(list) => Condition::diagnosis(list, since).ok_or(QuestionError::Codes)?,
            None => Condition::result(text, since)?,
        };
        (condition.to_string().len() <= MAX_BYTES).then_some(condition).ok_or(QuestionError::Form)
    }

    fn diagnosis(list: &str, since: Option<Day>) -> Option<Self> {
        let list = list.to_ascii_uppercase().replace(' ', "");
        let ranges: Vec<String> = list.split([',', '，', '、']).map(str::to_owned).collect();
        let under = |code: &str| match code.split_once('.') {
            Some((category, rest)) if category.len() == 3 && !rest.is_empty() => {
                codes([category, rest].concat().as_bytes())
            }
            _ => codes(code.as_bytes()),
        };
        let interval = |range: &String| {
            let (first, last) = range.split_once('-').unwrap_or((range, range));
            Some(*under(first)?.start()..=*under(last)?.end()).filter(|it| !it.is_empty())
        };
        let intervals = ranges.iter().map(interval).collect::<Option<Vec<_>>>()?;
        let (fact, topic) = (Fact::Diagnosis(ranges), diagnosis_topic());
        (intervals.len() <= MAX_RANGES).then_some(Condition { fact, since, topic, intervals })
    }

    fn result(text: &str, since: Option<Day>) -> Result<Self, QuestionError> {
        let split = |(sign, comparison): &(&str, Comparison)| {
            text.split_once(sign).map(|(test, rest)| (test.trim_ascii(), *comparison, rest))
        };
        let (test, comparison, rest) = SIGNS.iter().find_map(split).ok_or(QuestionError::Form)?;
        let rest = rest.trim_ascii();
        let end = rest.find(|it| !matches!(it, '0'..='9' | '.' | ',' | '-')).unwrap_or(rest.len());
        let (threshold, unit) = (&rest[..end], rest[end..].trim_ascii());
        if test.is_empty() || !test.chars().chain(unit.chars()).all(is_plain) {
            return Err(QuestionError::Form);
        }
        let number = amount(threshold).filter(|number| number.is_multiple_of(2));
        let number = number.ok_or(QuestionError::Threshold)?;
        let interval = match comparison {
            Comparison::AtLeast => number..=MAX_NUMBER,
            Comparison::Above => number + 1..=MAX_NUMBER,
            Comparison::AtMost => 0..=number,
            Comparison::Below => 0..=number - 1,
        };
        let topic = result_topic(test, unit);
        let [test, threshold, unit] = [test, threshold, unit].map(str::to_owned);
        let fact = Fact::Result { test, comparison, threshold, unit };
        Ok(Condition { fact, since, topic, intervals: vec![interval] })
    }

    /// The content that the record must have.
    pub fn fact(&self) -> &Fact {
        &self.fact
    }

    /// The first day that the record may be of.
    pub fn since(&self) -> Option<Day> {
        self.since
    }

    /// Whether a record satisfies the condition.
    pub fn is_met_by(&self, record: &Record) -> bool {
        record.topic == self.topic
            && self.intervals.iter().any(|interval| interval.contains(&record.number))
            && self.since.is_none_or(|since| record.day >= since)
    }
}

/// A patient reads the condition before answering. So it has no second comparison, and no character
/// that is invisible or turns the direction of the text.
fn is_plain(character: char) -> bool {
    !matches!(character, '<' | '>' | '=' | '≥' | '≤' | '\0'..='\u{1f}' | '\u{7f}'..='\u{9f}'
        | '\u{61c}' | '\u{200b}'..='\u{200f}' | '\u{2028}'..='\u{202e}' | '\u{2060}'..='\u{206f}')
}

impl fmt::Display for Condition {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.fact {
            Fact::Diagnosis(ranges) => write!(f, "diagnosis {}", ranges.join(","))?,
            Fact::Result { test, comparison, threshold, unit } => {
                let sign = SIGNS.iter().find(|(_, it)| it == comparison).map_or("", |it| it.0);
                f.write_str(format!("{test} {sign} {threshold} {unit}").trim_ascii())?;
            }
        }
        self.since.map_or(Ok(()), |day| write!(f, " since {day}"))
    }
}
