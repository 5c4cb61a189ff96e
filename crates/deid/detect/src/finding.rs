//! The findings of a scan about a column. Their explanations contain no value of it.

pub use medveil_words::Language;
use medveil_words::{Text, Words, words};
use serde::Serialize;

use crate::kind::Kind;

/// The findings about one column.
#[derive(Clone, Debug, Serialize)]
pub struct ColumnFinding {
    /// The column's header.
    pub name: String,
    /// The kind of its values, if the evidence reaches the threshold.
    pub kind: Option<Kind>,
    /// The points for that kind, limited to 0..=100 (see `score`). They allow kinds to be compared,
    /// but are no probability.
    pub confidence: u8,
    /// The reasons.
    pub evidence: Vec<Evidence>,
    /// Other kinds with some evidence, the best first.
    pub alternatives: Vec<(Kind, u8)>,
    /// Figures about the values.
    pub statistics: Statistics,
    /// Identifiers within some of the values, each with the share of examined values that contain
    /// one.
    pub also_contains: Vec<(Kind, f64)>,
}

/// Figures about the values of a column.
#[derive(Clone, Debug, Default, PartialEq, Serialize)]
pub struct Statistics {
    /// The number of cells.
    pub rows: u64,
    /// The number of cells without a character.
    pub empty: u64,
    /// The number of cells that were checked against patterns and dictionaries. Empty cells, and
    /// cells that mean "missing", are not among them.
    pub examined: u64,
    /// The estimated number of distinct values, without the empty one.
    pub distinct_estimate: u64,
    /// The Shannon entropy of the examined values in bits. It is at most log2 of their number.
    pub entropy_bits: f64,
    /// The length of the shortest value in bytes, without empty ones.
    pub min_len: u64,
    /// The length of the longest value in bytes.
    pub max_len: u64,
    /// The mean length of the values in bytes, without empty ones.
    pub mean_len: f64,
    /// The share of values that look like a number, without empty ones.
    pub numeric_share: f64,
    /// The share of values with only ASCII characters, without empty ones.
    pub ascii_share: f64,
    /// Whether the examined values are numbers, each greater than the one before.
    pub rising: bool,
}

impl Statistics {
    /// The number of distinct values divided by the number of values; at most 1.
    pub fn uniqueness(&self) -> f64 {
        match self.rows - self.empty {
            0 => 0.0,
            present => (self.distinct_estimate as f64 / present as f64).min(1.0),
        }
    }
}

/// One reason for a kind.
#[derive(Clone, Debug, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case", tag = "evidence")]
pub enum Evidence {
    /// The header contains a word that means this kind.
    Header {
        /// The word in the list.
        word: &'static str,
        points: i32,
    },
    /// Values have a form that is typical of the kind.
    Pattern {
        kind: Kind,
        /// The number of values that match.
        matched: u64,
        /// The number of examined values.
        examined: u64,
        points: i32,
    },
    /// Values satisfy the kind's check-digit rule.
    CheckDigit {
        kind: Kind,
        /// The number of values that match.
        matched: u64,
        /// The number of examined values.
        examined: u64,
        points: i32,
    },
    /// Values are in a dictionary of the kind.
    Dictionary {
        kind: Kind,
        /// The number of values that match.
        matched: u64,
        /// The number of examined values.
        examined: u64,
        points: i32,
    },
    /// Values may have this kind, but do not confirm it.
    Plausible {
        kind: Kind,
        /// The number of values that may have it.
        matched: u64,
        /// The number of examined values.
        examined: u64,
        /// The points. They are negative if few values fit.
        points: i32,
    },
    /// The distribution of the values.
    Distribution {
        /// The observed fact.
        fact: Fact,
        /// The points. They are negative if the fact contradicts the kind.
        points: i32,
    },
    /// The values have another kind than the header says.
    Contradiction {
        /// The kind of the values.
        shown: Kind,
        /// The points, which are negative.
        points: i32,
    },
}

/// A fact about the distribution of a column.
#[derive(Clone, Copy, Debug, PartialEq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Fact {
    /// Nearly every value occurs once.
    NearlyUnique {
        /// The number of distinct values in a hundred values.
        percent: u8,
    },
    /// There are many distinct values, but each occurs several times. References to records look
    /// like that.
    ManyTokens {
        /// The approximate number.
        distinct: u64,
    },
    /// There are few distinct values.
    FewValues {
        /// The approximate number.
        distinct: u64,
    },
    /// There are more distinct values than the kind can have.
    TooManyValues {
        /// The approximate number.
        distinct: u64,
    },
    /// The numbers rise from row to row.
    Rising,
    /// Whole numbers from 0 to 120.
    AgeRange,
    /// Numbers outside 0 to 120.
    OutsideAgeRange,
    /// Dates spread over many years without a time of day.
    BirthYears,
    /// Dates are close together, or have a time of day.
    EventYears,
}

impl Evidence {
    /// The points that it adds to the confidence. They may be negative.
    pub fn points(&self) -> i32 {
        match *self {
            Evidence::Header { points, .. }
            | Evidence::Pattern { points, .. }
            | Evidence::CheckDigit { points, .. }
            | Evidence::Dictionary { points, .. }
            | Evidence::Plausible { points, .. }
            | Evidence::Distribution { points, .. }
            | Evidence::Contradiction { points, .. } => points,
        }
    }

    /// The reason as a sentence, without any value of the data.
    pub fn explain(&self, language: Language) -> String {
        let points = self.points();
        let Words { en, zh } = self.reason();
        words!("{en} ({points:+})", "{zh}（{points:+}）").into_language(language)
    }

    fn reason(&self) -> Words {
        match self {
            Evidence::Header { word, .. } => words!("header word `{word}`", "列名含“{word}”"),
            Evidence::Pattern { kind, matched, examined, .. } => {
                let Text { en, zh } = kind.title();
                words!(
                    "{matched} of {examined} values have the form of: {en}",
                    "抽查的 {examined} 个值中有 {matched} 个符合{zh}的格式"
                )
            }
            Evidence::CheckDigit { kind, matched, examined, .. } => {
                let Text { en, zh } = kind.title();
                words!(
                    "{matched} of {examined} values pass the check-digit rule of: {en}",
                    "抽查的 {examined} 个值中有 {matched} 个通过{zh}的校验位"
                )
            }
            Evidence::Dictionary { kind, matched, examined, .. } => {
                let Text { en, zh } = kind.title();
                words!(
                    "{matched} of {examined} values are in the dictionary of: {en}",
                    "抽查的 {examined} 个值中有 {matched} 个见于{zh}词典"
                )
            }
            Evidence::Plausible { kind, matched, examined, .. } => {
                let Text { en, zh } = kind.title();
                words!(
                    "{matched} of {examined} values could be: {en}",
                    "抽查的 {examined} 个值中有 {matched} 个可能是{zh}"
                )
            }
            Evidence::Distribution { fact, .. } => match fact {
                Fact::NearlyUnique { percent } => words!(
                    "{percent} distinct values per 100 values",
                    "每 100 个值约有 {percent} 个不同值"
                ),
                Fact::ManyTokens { distinct } => words!(
                    "about {distinct} distinct tokens, as references to records have",
                    "约 {distinct} 个不同代码，像对记录的引用"
                ),
                Fact::FewValues { distinct } => {
                    words!("only about {distinct} distinct values", "仅约 {distinct} 个不同值")
                }
                Fact::TooManyValues { distinct } => words!(
                    "about {distinct} distinct values, too many for the kind",
                    "约 {distinct} 个不同值，多于该类型应有的取值"
                ),
                Fact::Rising => words(
                    "numbers rise from row to row, as serial numbers do",
                    "数值逐行递增，像流水号",
                ),
                Fact::AgeRange => words("whole numbers from 0 to 120", "0 至 120 的整数"),
                Fact::OutsideAgeRange => words("numbers outside 0 to 120", "数值超出 0 至 120"),
                Fact::BirthYears => words(
                    "dates spread over decades without a time of day",
                    "日期跨越数十年且不含时刻",
                ),
                Fact::EventYears => words(
                    "dates lie within a few years or carry a time of day",
                    "日期集中在数年内或含时刻",
                ),
            },
            Evidence::Contradiction { shown, .. } => {
                let Text { en, zh } = shown.title();
                words!("the values show something else: {en}", "取值显示为另一类型：{zh}")
            }
        }
    }
}
