//! The settings of actions and hierarchies: their descriptions, and how plans spell them.

use medveil_anonymity::did_you_mean;
use medveil_errors::{Coded, Message, parser_error};
use medveil_identifiers::decimal::Decimal;
use serde_json::{Map, Number, Value, json};

use crate::code::calendar::{Date, Parsed, Precision};
use crate::kind::Text;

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
        _ => Map::new(),
    };
    let default = to_map(&T::default());
    Value::Object(
        to_map(value).into_iter().filter(|(name, v)| default.get(name) != Some(v)).collect(),
    )
}

/// Returns the error of a method's parser for these settings, if there is one.
type Refuses<'a> = &'a dyn Fn(Value) -> Option<ParameterError>;

/// The settings that a method requires, found by the errors of its parser.
pub(crate) fn required(parameters: &[Parameter], refuses: Refuses<'_>) -> Vec<&'static str> {
    let mut given = Map::new();
    let mut required = Vec::new();
    while let Some(error) = refuses(Value::Object(given.clone())) {
        let text = error.to_string();
        let missing = text.strip_prefix("missing field `").and_then(|rest| rest.split('`').next());
        let Some(parameter) =
            parameters.iter().find(|p| Some(p.name) == missing && !given.contains_key(p.name))
        else {
            break;
        };
        required.push(parameter.name);
        given.insert(parameter.name.to_owned(), example(&parameter.shape));
    }
    required
}

fn example(shape: &Shape) -> Value {
    match shape {
        Shape::Boolean => json!(true),
        Shape::Integer(low, _) => json!(low),
        Shape::Number(low, high) => json!(low.max(high.min(1.0))),
        Shape::Text => json!("x"),
        Shape::Choice(words) => json!(words.first()),
        Shape::List(item) => json!([example(item)]),
        Shape::Any => Value::Null,
    }
}

/// Makes `did you mean ...` from serde's "unknown field `x`, expected one of `a`, `b`".
pub(crate) fn unknown_field_help(message: &str) -> Option<Message> {
    let mut words = message.split('`').skip(1).step_by(2);
    if !(message.contains("unknown field") || message.contains("unknown variant")) {
        return None;
    }
    let found = words.next()?.to_owned();
    did_you_mean(&found, words)
}

/// The day for runs that name none, and whose receipts name none.
pub const FIRST_DAY: Date = match Date::new(2026, 12, 31) {
    Some(day) => day,
    None => panic!("a day of the calendar"),
};
