//! The actions that a rule can apply to its values.
//!
//! Each action has a file with its name in plans. It registers once in [`METHODS`], with its
//! parameters, guarantee and citation. Parsing, `--help`, the JSON Schema and the documentation use
//! this registration.
//!
//! An [`Action`] is data, and is part of the plan's digest. [`Action::prepare`] binds it to a study
//! and a place, and returns a [`Transform`]. This is a pure function of value, subject and record.
//! It is the same for a CSV cell, a Parquet value and a FHIR element.
//!
//! Several actions share `format_preserving`. `merged` belongs to
//! `pseudonymize`, and `expression` to `recode`.

use std::borrow::Cow;
use std::fmt;
use std::sync::{Mutex, PoisonError};

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_errors::{Coded, Message, parser_error};
use medveil_identifiers::decimal::{Decimal, DecimalError};
use serde_json::{Number, Value};

use crate::cell;
use crate::code::calendar::{Date, Parsed, Precision};
use crate::image_review::ImageDecisions;
use crate::kind::{Kind, Text};
use crate::spans::SpanRules;
use crate::study::{Prf, Record, Study};

mod age_from_date;
mod clean_pixels;
mod clean_text;
mod document;
mod drop_row;
mod encrypt;
mod expression;
mod format_preserving;
mod gaussian;
pub(crate) mod generalize;
mod hash;
pub(crate) mod infer;
mod keep;
pub mod labels;
mod laplace;
pub(crate) mod lookup;
mod mask;
mod merged;
mod new_uid;
mod noise;
mod perturb;
mod pseudonymize;
mod recode;
mod redact;
pub(crate) mod review_pixels;
mod round;
mod set;
mod shift_date;
mod square_wave;
mod substitute;
mod truncate;

pub use clean_pixels::PixelMask;
pub use clean_text::ShiftedDates;
pub use document::Document;
pub use drop_row::RowFilter;
pub use encrypt::Decryptor;
pub use generalize::CLASSES;
pub use merged::{Given, Merged, PseudonymSpaces};
pub use pseudonymize::{REVERSIBLE_MARK, Restorer};
pub use set::Assignment;
pub(crate) use shift_date::{ShiftDate, midnight};

/// Every action, in the order of the documentation.
pub const METHODS: &[&Method] = &[
    &keep::METHOD,
    &redact::METHOD,
    &mask::METHOD,
    &pseudonymize::METHOD,
    &lookup::METHOD,
    &encrypt::METHOD,
    &hash::METHOD,
    &new_uid::METHOD,
    &generalize::METHOD,
    &recode::METHOD,
    &truncate::METHOD,
    &round::METHOD,
    &age_from_date::METHOD,
    &shift_date::METHOD,
    &laplace::METHOD,
    &gaussian::METHOD,
    &square_wave::METHOD,
    &perturb::METHOD,
    &substitute::METHOD,
    &clean_text::METHOD,
    &clean_pixels::METHOD,
    &review_pixels::METHOD,
    &set::METHOD,
    &drop_row::METHOD,
    &infer::METHOD,
];

// The actions that executors choose or recognise themselves.
pub const DROP_ROW: &Method = &drop_row::METHOD;
pub const GENERALIZE: &Method = &generalize::METHOD;
pub const KEEP: &Method = &keep::METHOD;
pub const LOOKUP: &Method = &lookup::METHOD;
pub const REDACT: &Method = &redact::METHOD;

/// The action with this name.
pub fn method(name: &str) -> Option<&'static Method> {
    METHODS.iter().copied().find(|method| method.name == name)
}

/// The published description of an action.
pub struct Method {
    /// The name in plans.
    pub name: &'static str,
    /// The effect in a few words, for people who choose from a list. `None` if few people need the
    /// action.
    pub title: Option<Text>,
    /// The effect of the action, in a sentence.
    pub summary: Text,
    /// The settings.
    pub parameters: &'static [Parameter],
    /// The guarantee that it gives.
    pub guarantee: Text,
    /// The source of the method: standard and clause, or paper and theorem.
    pub citation: &'static str,
    /// The type of the results, which decides the type of a Parquet column.
    pub output: Output,
    /// The change that it makes to a value.
    pub change: Change,
    /// The values that it can read.
    pub takes: Takes,
    /// The settings that a plan for values of a kind begins with.
    pub first: fn(Option<Kind>) -> Value,
    /// Builds the action from its parameters (an object, possibly empty).
    pub parse: fn(Value) -> Result<Box<dyn Action>, ParameterError>,
}

impl PartialEq for Method {
    fn eq(&self, other: &Method) -> bool {
        self.name == other.name
    }
}

impl Method {
    /// The settings that have no default and must be given.
    pub fn required(&'static self) -> Vec<&'static str> {
        crate::plan::schema::required(self.parameters, &|settings| (self.parse)(settings).err())
    }
}

/// No settings: all have defaults, or nobody can choose them for the user.
fn by_default(_: Option<Kind>) -> Value {
    Value::Object(serde_json::Map::new())
}

impl fmt::Debug for Method {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Method({})", self.name)
    }
}

/// The change that an action makes to a value. Labels, reports, links between tables and auditors
/// depend on this, not on the names of actions.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// The value is unchanged.
    Kept,
    /// The value is removed. A fixed text, the same for all values, may replace it.
    Removed,
    /// The result covers more values than the original.
    Coarser,
    /// Some of the characters are covered.
    Masked,
    /// Random noise is added.
    Noised,
    /// A date moves together with all others of the same person.
    Shifted,
    /// A token of the study replaces the value.
    Pseudonym,
    /// A keyed hash replaces the value.
    Hashed,
    /// The ciphertext replaces the value.
    Encrypted,
    /// A value from the plan replaces the value.
    Substituted,
}

impl Change {
    /// The change that the action with this name makes. An unknown name means that no rule applies,
    /// so the value is removed.
    pub fn of(action: &str) -> Change {
        method(action).map_or(Change::Removed, |method| method.change)
    }

    /// Whether a token replaces the value. Equal values have equal tokens, and different values
    /// have different ones.
    #[inline]
    pub fn is_token(self) -> bool {
        matches!(self, Change::Pseudonym | Change::Hashed | Change::Encrypted)
    }

    /// Whether the result cannot be computed from the value without the key.
    #[inline]
    pub fn is_secret(self) -> bool {
        self.is_token() || matches!(self, Change::Noised | Change::Shifted)
    }
}

/// The values that an action can read.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Takes {
    /// All values.
    Any,
    Dates,
    Numbers,
    /// Dates, numbers and codes.
    Figures,
}

/// The type of the values that an action writes.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Output {
    /// The type of the input.
    Same,
    Text,
}

/// A setting of an action.
#[derive(Debug)]
pub struct Parameter {
    /// The name in plans.
    pub name: &'static str,
    /// The values that it accepts.
    pub shape: Shape,
    /// The default as JSON text; `None` if the setting is required.
    pub default: Option<&'static str>,
    /// The meaning of the setting.
    pub doc: Text,
}

/// The values that a parameter accepts.
#[derive(Debug)]
pub enum Shape {
    /// `true` or `false`.
    Boolean,
    /// An integer in the closed range.
    Integer(i64, i64),
    /// A number in the closed range.
    Number(f64, f64),
    /// Any text.
    Text,
    /// One of these words.
    Choice(&'static [&'static str]),
    /// A list of values with this shape.
    List(&'static Shape),
    /// Any JSON value, checked by the action itself.
    Any,
}

/// The reason why the parameters of an action are refused.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
#[error("{0}")]
#[coded(_0.clone().or_code("plan.parameter"))]
pub struct ParameterError(pub Message);

/// An action with its parameters. It is data, and can be compared by its JSON form.
pub trait Action: fmt::Debug + Send + Sync {
    /// The registration of this action.
    fn method(&self) -> &'static Method;

    /// The parameters that differ from their defaults, as an object (empty for none).
    fn parameters(&self) -> Value;

    /// The action that the plan writes, if this one stands in for it under a study's calendar.
    fn replaced_by_calendar(&self) -> Option<&Value> {
        None
    }

    /// The study's needs, if the action carries them.
    fn needs(&self) -> Option<&crate::needs::Needs> {
        None
    }

    /// The epsilon and delta that each released value costs. `None` if the action gives no
    /// differential privacy.
    fn epsilon(&self) -> Option<(f64, f64)> {
        None
    }

    /// The effect on an element as a whole, with everything in it. `None` if the action needs a
    /// text.
    fn on_whole(&self) -> Option<Effect> {
        None
    }

    /// Whether it drops whole records because of their values.
    fn drops_records(&self) -> bool {
        false
    }

    /// The areas that it covers in every image, as left, top, width and height. `None` if the
    /// action does not work on pixels.
    fn covers(&self) -> Option<&[[u16; 4]]> {
        None
    }

    /// The areas that it covers in the images of certain stations.
    fn masks(&self) -> &[PixelMask] {
        &[]
    }

    /// The steward's decisions about single images, if the action carries them.
    fn reviews(&self) -> Option<&ImageDecisions> {
        None
    }

    /// What it writes into a DICOM attribute, even an absent one.
    fn assignment(&self) -> Option<&Assignment> {
        None
    }

    /// Whether the holder of the key can restore the values.
    fn is_reversible(&self) -> bool {
        self.method().change == Change::Encrypted
    }

    /// Whether it finds identifiers by heuristics, so that it may miss some.
    fn is_heuristic(&self) -> bool {
        false
    }

    /// The same action with the settings that follow from its plan, if it cleans text.
    fn with_text_rules(&self, _rules: crate::plan::TextRules) -> Option<Box<dyn Action>> {
        None
    }

    /// For an action that cleans text: the same, but it shifts dates in place of hiding them.
    fn with_shifted_dates(&self, _dates: &ShiftedDates) -> Option<Box<dyn Action>> {
        None
    }

    /// Checks that this machine has what the action needs besides the program.
    ///
    /// # Errors
    /// What is missing. That is no fault of the plan.
    fn check_installed(&self) -> Result<(), ParameterError> {
        Ok(())
    }

    /// The origin of its pseudonyms, if a plan can choose it.
    fn pseudonyms(&self) -> Option<Pseudonyms> {
        None
    }

    /// The day for which it computes ages, if it computes any.
    fn age_day(&self) -> Option<AgeDay<'_>> {
        None
    }

    /// The number from which on all values fall into one class, such as the age of the oldest.
    fn top(&self) -> Option<f64> {
        None
    }

    /// Its longest shift in days, if it truncates shifted dates.
    fn truncation(&self) -> Option<i32> {
        None
    }

    /// Binds the action to a study and a place.
    fn prepare(&self, site: &Site<'_>) -> Result<Box<dyn Transform>, ParameterError>;

    /// The transform that made the pseudonyms in releases of earlier versions, if they differ. It
    /// is needed to find patients in those releases.
    fn former(&self, _: &Site<'_>) -> Option<Box<dyn Transform>> {
        None
    }
}

/// The origin of an action's pseudonyms.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Pseudonyms {
    /// Whether they are drawn at random, and not computed with the key.
    pub random: bool,
    /// Whether they are those of a study of the consortium.
    pub linked: bool,
}

/// The day for which an action or a hierarchy computes ages.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum AgeDay<'a> {
    /// The day of the run.
    OfRun,
    /// A day that the plan names.
    Named(&'a str),
}

impl<'a> AgeDay<'a> {
    /// The day by the setting `as-of`. Its default stands for the day of the run.
    pub(crate) fn of(as_of: &'a str, computes_ages: bool) -> Option<Self> {
        match as_of == AS_OF {
            true => computes_ages.then_some(AgeDay::OfRun),
            false => Some(AgeDay::Named(as_of)),
        }
    }
}

/// The JSON form of an action: its name alone, or `{name: parameters}`.
pub fn to_json(action: &dyn Action) -> Value {
    let name = action.method().name;
    match action.parameters() {
        Value::Object(map) if map.is_empty() => Value::from(name),
        parameters => serde_json::json!({ name: parameters }),
    }
}

/// The place where an action is applied.
#[derive(Debug)]
pub struct Site<'a> {
    /// The study whose keys apply.
    pub study: &'a Study,
    /// The kind of the values, if it is known.
    pub kind: Option<Kind>,
    /// A stable name of the place: the name of the column, or the path of the rule. It separates
    /// the streams of noise.
    pub label: &'a str,
}

/// A prepared action, which is a pure function on text values. It is never called for a missing or
/// empty value.
pub trait Transform: Send + Sync {
    /// Transforms one value. If it returns [`Effect::Replaced`], it has appended the new text to
    /// `out`. Otherwise, appended text is ignored.
    fn apply(&self, cell: &Cell<'_>, out: &mut String) -> Result<Effect, Refusal>;

    /// The parts of a cell on which the result depends. Callers reuse a result for cells that agree
    /// in these parts. So an action that draws noise must not return less than it reads. The
    /// default is everything.
    fn reads(&self) -> Reads {
        Reads::Record
    }

    /// [`Takes::Dates`] or [`Takes::Numbers`] if it refuses every other value as
    /// [`Refusal::NotADate`] or [`Refusal::NotANumber`]. A table then converts values from the
    /// spelling of their column.
    fn takes(&self) -> Takes {
        Takes::Any
    }

    /// Whether it looks for the people whom the record names. The caller then [tells](Record::tell)
    /// them.
    fn asks_who(&self) -> bool {
        false
    }

    /// The spans and stand-ins that it may write, if it cleans texts.
    fn span_rules(&self) -> Option<&dyn SpanRules> {
        None
    }

    /// The action for identifiers of anyone or anything but the record's patient, if it differs.
    fn for_others(&self) -> Option<&dyn Transform> {
        None
    }

    /// The pseudonyms that were given so far, if they are short enough to be shared.
    fn given(&self) -> Option<&Merged> {
        None
    }

    /// A hint that this thread is about to transform these few dozen values. It changes no result.
    fn prefetch(&self, _values: &[&str]) {}

    /// The action as a [`Tagged`] one, if it needs a single tag for each cell. The tags of many
    /// cells are then computed together.
    fn tagged(&self) -> Option<&dyn Tagged> {
        None
    }
}

/// An action whose result depends only on the cell and one keyed hash.
pub trait Tagged {
    /// The keyed hash function.
    fn prf(&self) -> &Prf;

    /// The text of a cell that is to be hashed. If the action [reads](Reads::Subject) the patient,
    /// the text depends on the patient alone.
    fn text<'a>(&self, cell: &Cell<'a>) -> Cow<'a, str>;

    /// [`Transform::apply`], with the tag of that text given.
    fn apply_tag(
        &self,
        cell: &Cell<'_>,
        tag: &[u8; 32],
        out: &mut String,
    ) -> Result<Effect, Refusal>;
}

/// The parts of a [`Cell`] on which a result depends.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Reads {
    /// Only the value.
    Value,
    /// The value and the patient.
    Subject,
    /// The value, the patient and the record. Two equal cells may have different results.
    Record,
}

/// A value with its context.
#[derive(Clone, Copy, Debug)]
pub struct Cell<'a> {
    /// The value's text, without quoting or escapes.
    pub value: Secret<'a>,
    /// The patient of the record; `None` if none is named.
    pub subject: Option<Secret<'a>>,
    /// The record, for random choices.
    pub record: &'a Record<'a>,
    /// The number of this element among repeated ones at the same place in one record.
    pub occurrence: u32,
}

/// Text that may be patient data. It is never printed.
#[derive(Clone, Copy, PartialEq, Eq)]
pub struct Secret<'a>(pub &'a str);

impl<'a> Secret<'a> {
    /// The normalised text (see [`crate::cell::text`]). Actions use it, so that spelling makes no
    /// difference.
    #[inline]
    pub fn text(self) -> Cow<'a, str> {
        cell::text(self.0)
    }

    /// The identity that it names (see [`crate::cell::identity`]).
    #[inline]
    pub fn identity(self) -> Cow<'a, str> {
        cell::identity(self.0)
    }
}

impl fmt::Debug for Secret<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "<{} bytes>", self.0.len())
    }
}

/// The result of an action for a value.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Effect {
    /// The value stays unchanged, byte for byte.
    Kept,
    /// The text in `out` replaces the value.
    Replaced,
    /// The value is removed, which leaves an empty cell, a null, or no element.
    Removed,
    /// The whole record is removed.
    DropRecord,
}

/// The reason why a value cannot be transformed. It does not contain the value. The caller adds the
/// place.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, thiserror::Error, Coded, BorshSerialize, BorshDeserialize,
)]
pub enum Refusal {
    /// The value is not a valid date in any known spelling.
    #[error("not a valid date")]
    #[coded("value.date", "不是有效的日期")]
    NotADate,
    /// The value may be several dates, and its column doesn't show which one.
    #[error("the date can be read day first or month first; specify the order with `--date-order`")]
    #[coded("value.date_order", "无法确定日期是日在前还是月在前；请用 `--date-order` 指定")]
    DateOrder,
    /// A spreadsheet has rounded the number.
    #[error(
        "a spreadsheet has rounded this number, and its last digits are lost; export the table \
         again with the column as text"
    )]
    #[coded("value.rounded", "电子表格已将该数字舍入，末位丢失；请将该列设为文本后重新导出")]
    Rounded,
    /// Shifting would leave the years 1 to 9999, or the fewer years of the date's format.
    #[error("the shifted date is outside the years that its format can express")]
    #[coded("value.overflow", "平移后的日期超出其格式所能表示的年份")]
    DateOverflow,
    /// The value is not a plain decimal number. NaN, infinity and exponents are not accepted.
    #[error("not a plain decimal number")]
    #[coded("value.number", "不是普通的十进制数")]
    NotANumber,
    /// The number has more digits than the grid of the action.
    #[error("number too large for the declared precision")]
    #[coded("value.overflow", "数值超出所声明的精度")]
    NumberOverflow,
    /// The value has letters that would stay readable.
    #[error(
        "format-preserving encryption supports only the letters A to Z; others would stay \
         readable"
    )]
    #[coded("value.encryption", "含 A 至 Z 以外的字母，无法做保留格式加密")]
    ForeignLetters,
    /// The value is not in the hierarchy or code system.
    #[error("not a known {0}")]
    #[coded("value.unknown", "不是已知的{}", unknown_in_chinese(_0))]
    Unknown(#[borsh(deserialize_with = "read_name")] &'static str),
    /// The patient of the record is not known.
    #[error("the record's patient is not known, so its dates cannot be shifted consistently")]
    #[coded("value.no_patient", "无法确定该记录属于哪位患者，因此无法一致地平移日期")]
    NoSubject,
    /// The value is too short for format-preserving encryption (NIST SP 800-38G: radix^length must
    /// be at least 1,000,000).
    #[error(
        "too short for format-preserving encryption: fewer than 1,000,000 values have this format"
    )]
    #[coded("value.encryption", "过短，无法做保留格式加密：此格式的取值不足 1,000,000 个")]
    DomainTooSmall,
    /// The value is too long for its place.
    #[error("too long: {actual} bytes, at most {limit} fit")]
    #[coded("value.too_long", "过长：共 {actual} 字节，最多 {limit} 字节")]
    TooLong {
        /// The length of the value in bytes.
        actual: usize,
        /// The highest possible length in bytes.
        limit: usize,
    },
    /// The plan asks for the consortium's pseudonym, and the members have not computed this one.
    #[error(
        "this patient has no consortium pseudonym in this study; check `--study`, and add a table \
         with the patient's identity number to the inputs, or run `medveil linkage make` on it"
    )]
    #[coded(
        "value.unlinked",
        "该患者在此研究中尚无联盟假名；请检查 `--study`，并在输入中加入含其身份证号的表，\
         或对该表运行 `medveil linkage make`"
    )]
    Unlinked,
    /// The plan asks for a model that this machine lacks.
    #[error("the model that `clean-text` needs is not installed, or is another one")]
    #[coded("model.missing", "`clean-text` 所需的模型未安装，或与方案指定的不符")]
    NoModel,
}

/// Reads the name of a code system. Each name is kept once, for the life of the process.
fn read_name(from: &mut impl std::io::Read) -> std::io::Result<&'static str> {
    static NAMES: Mutex<Vec<&'static str>> = Mutex::new(Vec::new());
    let name = String::deserialize_reader(from)?;
    let mut names = NAMES.lock().unwrap_or_else(PoisonError::into_inner);
    if let Some(known) = names.iter().copied().find(|known| *known == name) {
        return Ok(known);
    }
    let name: &'static str = name.leak();
    names.push(name);
    Ok(name)
}

impl Refusal {
    /// Whether the run stops, even if the plan removes unreadable values. Someone who knows the
    /// file can resolve such a value.
    #[inline]
    pub fn stops(self) -> bool {
        matches!(self, Refusal::DateOrder | Refusal::Rounded | Refusal::NoModel)
            || self.is_unknown_patient()
    }

    /// Whether the patient lacks a pseudonym that the run cannot make itself.
    pub fn is_unknown_patient(self) -> bool {
        matches!(self, Refusal::Unlinked | Refusal::Unknown(lookup::UNLISTED))
    }
}

impl From<DecimalError> for Refusal {
    fn from(error: DecimalError) -> Refusal {
        match error {
            DecimalError::NotANumber => Refusal::NotANumber,
            DecimalError::Overflow => Refusal::NumberOverflow,
        }
    }
}

/// Reads parameters into `T`. The error names the problem.
pub(crate) fn parameters<T: serde::de::DeserializeOwned>(
    value: Value,
) -> Result<T, ParameterError> {
    serde_json::from_value(value).map_err(|error| ParameterError(parser_error(&error.to_string())))
}

/// The number of a plan as it is written there (`0.1` is a tenth), without zeros at its end.
pub(crate) fn decimal_setting(name: &str, number: &Number) -> Result<Decimal, ParameterError> {
    // `Display` of a float never has an exponent. That of a JSON number may have one.
    let text = number
        .as_f64()
        .filter(|_| number.is_f64())
        .map_or_else(|| number.to_string(), |n| n.to_string());
    Decimal::parse(&text).map(Decimal::trimmed).map_err(|_| {
        invalid_parameter!(
            "`{name}` must be a number of at most 18 digits and 18 decimals",
            "`{name}` 须为数值，且不超过 18 位数字和 18 位小数"
        )
    })
}

/// All parameters. This is the canonical form of an action that has required ones.
pub(crate) fn all_parameters<T: serde::Serialize>(value: &T) -> Value {
    serde_json::to_value(value).unwrap_or_default()
}

/// Means the day of the run, for which ages are computed if a plan names no day. It used to be a
/// real default day, so a plan that names it is treated like one without a day.
pub(crate) const AS_OF: &str = "2026-12-31";

/// The day for which ages are computed by this setting of a plan. It is the day of the run, unless
/// the plan names another.
pub(crate) fn day_of_reckoning(
    name: &str,
    text: &str,
    study: &Study,
) -> Result<Date, ParameterError> {
    if text == AS_OF { Ok(study.day()) } else { day(name, text) }
}

/// The day that a setting names.
pub(crate) fn day(name: &str, text: &str) -> Result<Date, ParameterError> {
    let whole = |parsed: &Parsed<'_>| parsed.precision == Precision::Day && parsed.time.is_empty();
    let day = Date::parse(text).filter(whole).map(|parsed| parsed.date);
    day.ok_or_else(|| {
        invalid_parameter!(
            "`{name}` must be a day, such as \"2026-12-31\"",
            "`{name}` 须为日期，如 \"2026-12-31\""
        )
    })
}

/// The fields of `value` that differ from those of `T::default()`. This is the canonical form of
/// parameters.
pub(crate) fn beyond_default<T: serde::Serialize + Default>(value: &T) -> Value {
    let to_map = |v: &T| match serde_json::to_value(v) {
        Ok(Value::Object(map)) => map,
        _ => serde_json::Map::new(),
    };
    let default = to_map(&T::default());
    Value::Object(
        to_map(value).into_iter().filter(|(name, v)| default.get(name) != Some(v)).collect(),
    )
}

/// The subject of [`Refusal::Unknown`], which is made for each value and so is not formatted.
fn unknown_in_chinese(what: &str) -> &'static str {
    match what.split([':', ',']).next().unwrap_or_default() {
        "ICD-10 code" => " ICD-10 编码",
        "ZIP code" => "美国邮政编码",
        "postcode" => "邮政编码",
        "level of a postcode" => "邮政编码层级（只能泛化到省）",
        "division or address" => "行政区划或地址",
        "value of the map" => "对照表取值",
        "birth date" => "出生日期（晚于年龄计算基准日）",
        "age" => "年龄（应为 0 至 150 岁）",
        "key" => "编号（疑似已被电子表格舍入）",
        "subject" => {
            "受试者：--patients 对照表中没有该患者，或需用 `issuer`、`type` 区分同号患者；\
             请补全对照表，或在 `lookup` 规则中设置 `missing`"
        }
        "UID" => " UID",
        "id of FHIR" => " FHIR id（只能含字母、数字、`-` 和 `.`）",
        _ => "取值",
    }
}

#[cfg(test)]
pub(crate) mod tests;
