//! The conditions and results of [`recode`](super::recode), in [FHIRPath](crate::fhirpath).
//!
//! An expression sees a single value, `$this`. There are:
//!
//! - numbers (exact decimals), texts, dates (`@1990`, `@1990-01-31`), `true`, `false`, and `{}`
//!   (nothing);
//! - `and`, `or`, `xor` and `not()`, comparisons, `in` and `contains` over `('a' | 'b')`;
//! - arithmetic with `div` and `mod`, and the functions in [`FUNCTIONS`].
//!
//! `$this` takes the type of the value with which it is compared or combined.
//!
//! Source: FHIRPath Normative Release (ANSI/HL7 NMN R1-2020), clauses 5.6 (string), 5.7 (math), 6
//! (operations).

use std::cmp::Ordering;
use std::fmt;

use medveil_errors::{Coded, Message, message};
use medveil_identifiers::decimal::Decimal;
use regex::Regex;

use crate::fhirpath::{self, Form, Operator, SyntaxError};
use crate::refusal::Refusal;

/// A parsed expression.
#[derive(Debug)]
pub(super) struct Expression(Node);

/// The reason why a text is no valid expression.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
#[error("column {column}: {message}")]
#[coded(message, "第 {column} 列：{message}")]
pub(super) struct ExpressionError {
    column: usize,
    message: Message,
}

impl From<SyntaxError> for ExpressionError {
    fn from(error: SyntaxError) -> Self {
        ExpressionError { column: error.column, message: error.fault.to_message() }
    }
}

/// The names of all functions, for messages.
const FUNCTIONS: [&str; 20] = [
    "abs",
    "ceiling",
    "contains",
    "endsWith",
    "floor",
    "indexOf",
    "length",
    "lower",
    "matches",
    "not",
    "replace",
    "replaceMatches",
    "round",
    "startsWith",
    "substring",
    "toDecimal",
    "toInteger",
    "toString",
    "truncate",
    "upper",
];

impl Expression {
    pub(super) fn parse(text: &str) -> Result<Self, ExpressionError> {
        Node::compile(fhirpath::parse(text)?).map(Expression)
    }

    /// Whether the condition is true for the value.
    pub(super) fn holds(&self, this: &str) -> Result<bool, Refusal> {
        Ok(self.0.evaluate(this)?.truth() == Some(true))
    }

    /// Writes the result for the value. Returns `false` if there is none.
    pub(super) fn write(&self, this: &str, out: &mut String) -> Result<bool, Refusal> {
        let item = self.0.evaluate(this)?;
        let Some(text) = item.text() else { return Ok(false) };
        out.push_str(&text);
        Ok(true)
    }
}

#[derive(Debug)]
enum Node {
    This,
    Literal(Item),
    Set(Vec<Node>),
    Negate(Box<Node>),
    /// `and` (true) or `or` (false) of all of them.
    Truth(bool, Vec<Node>),
    Binary(Operator, Box<Node>, Box<Node>),
    Call(Box<Node>, Function, Vec<Node>),
}

/// A function. Those with a pattern have it compiled.
#[derive(Debug)]
enum Function {
    Named(&'static str),
    Matches(Regex),
    ReplaceMatches(Regex, String),
}

/// A value of an expression.
#[derive(Clone, PartialEq, Eq)]
enum Item {
    Nothing,
    Boolean(bool),
    Number(Decimal),
    Text(String),
    Date(Moment),
}

impl fmt::Debug for Item {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        // The value may be patient data.
        f.write_str(match self {
            Item::Nothing => "Nothing",
            Item::Boolean(_) => "Boolean",
            Item::Number(_) => "Number",
            Item::Text(_) => "Text",
            Item::Date(_) => "Date",
        })
    }
}

impl Item {
    /// The value as a condition. Any value that is not a boolean counts as true, because it exists
    /// (4.5, singleton evaluation).
    fn truth(&self) -> Option<bool> {
        match self {
            Item::Nothing => None,
            Item::Boolean(truth) => Some(*truth),
            // `$this` of a boolean element.
            Item::Text(text) => Some(text != "false"),
            Item::Number(_) | Item::Date(_) => Some(true),
        }
    }

    fn text(&self) -> Option<String> {
        Some(match self {
            Item::Nothing => return None,
            Item::Boolean(b) => b.to_string(),
            Item::Number(n) => n.to_string(),
            Item::Text(text) => text.clone(),
            Item::Date(moment) => moment.0.clone(),
        })
    }

    fn number(&self) -> Result<Decimal, Refusal> {
        match self {
            Item::Number(n) => Ok(*n),
            Item::Text(text) => Ok(Decimal::parse(text)?),
            _ => Err(Refusal::NotANumber),
        }
    }
}

impl Node {
    fn evaluate(&self, this: &str) -> Result<Item, Refusal> {
        Ok(match self {
            Node::This => Item::Text(this.to_owned()),
            Node::Literal(item) => item.clone(),
            Node::Set(nodes) => match nodes.as_slice() {
                [] => Item::Nothing,
                // Several values where one is needed count as none.
                [one] => one.evaluate(this)?,
                _ => Item::Nothing,
            },
            Node::Negate(node) => match node.evaluate(this)? {
                Item::Nothing => Item::Nothing,
                item => Item::Number(item.number()?.negate()),
            },
            Node::Truth(all, parts) => truth(*all, parts, this)?,
            Node::Binary(operator, left, right) => binary(*operator, left, right, this)?,
            Node::Call(node, function, arguments) => call(node, function, arguments, this)?,
        })
    }

    fn members(&self) -> &[Node] {
        match self {
            Node::Set(nodes) => nodes,
            node => std::slice::from_ref(node),
        }
    }
}

/// Three-valued logic (6.5). The first part that decides ends it.
fn truth(all: bool, parts: &[Node], this: &str) -> Result<Item, Refusal> {
    let mut undecided = false;
    for part in parts {
        match part.evaluate(this)?.truth() {
            None => undecided = true,
            Some(truth) if truth != all => return Ok(Item::Boolean(truth)),
            Some(_) => {}
        }
    }
    Ok(if undecided { Item::Nothing } else { Item::Boolean(all) })
}

fn binary(operator: Operator, left: &Node, right: &Node, this: &str) -> Result<Item, Refusal> {
    use Operator::*;
    match operator {
        Xor => {
            let truths = (left.evaluate(this)?.truth(), right.evaluate(this)?.truth());
            Ok(match truths {
                (Some(l), Some(r)) => Item::Boolean(l != r),
                _ => Item::Nothing,
            })
        }
        In | Contains => {
            let (one, set) = if operator == In { (left, right) } else { (right, left) };
            let one = one.evaluate(this)?;
            for member in set.members() {
                if compare(&one, &member.evaluate(this)?)? == Some(Ordering::Equal) {
                    return Ok(Item::Boolean(true));
                }
            }
            Ok(Item::Boolean(false))
        }
        Equal | Different | Less | AtMost | Greater | AtLeast => {
            let ordering = compare(&left.evaluate(this)?, &right.evaluate(this)?)?;
            Ok(ordering.map_or(Item::Nothing, |o| {
                Item::Boolean(match operator {
                    Equal => o.is_eq(),
                    Different => o.is_ne(),
                    Less => o.is_lt(),
                    AtMost => o.is_le(),
                    Greater => o.is_gt(),
                    _ => o.is_ge(),
                })
            }))
        }
        Join => {
            let part =
                |node: &Node| node.evaluate(this).map(|item| item.text().unwrap_or_default());
            Ok(Item::Text(part(left)? + &part(right)?))
        }
        Add | Subtract | Multiply | Divide | Quotient | Remainder => {
            let (l, r) = (left.evaluate(this)?, right.evaluate(this)?);
            match (operator, &l, &r) {
                (_, Item::Nothing, _) | (_, _, Item::Nothing) => return Ok(Item::Nothing),
                (Add, Item::Text(l), Item::Text(r)) => return Ok(Item::Text(format!("{l}{r}"))),
                _ => {}
            }
            let (l, r) = (l.number()?, r.number()?);
            Ok(match operator {
                Add => l.plus(r).map(Some),
                Subtract => l.plus(r.negate()).map(Some),
                Multiply => l.multiply(r).map(Some),
                Divide => l.divide(r),
                Quotient => l.quotient(r),
                _ => l.remainder(r),
            }?
            .map_or(Item::Nothing, Item::Number))
        }
        // These have forms of their own, or are refused.
        And | Or | Union | Is | As => Ok(Item::Nothing),
    }
}

/// The order of two values; `None` if they have none. A text takes the type of the other side.
fn compare(left: &Item, right: &Item) -> Result<Option<Ordering>, Refusal> {
    Ok(match (left, right) {
        (Item::Nothing, _) | (_, Item::Nothing) => None,
        (Item::Number(_), _) | (_, Item::Number(_)) => {
            Some(left.number()?.compare(right.number()?)?)
        }
        (Item::Date(l), Item::Date(r)) => l.compare(r),
        (Item::Date(l), Item::Text(r)) => l.compare(&Moment::parse(r).ok_or(Refusal::NotADate)?),
        (Item::Text(l), Item::Date(r)) => Moment::parse(l).ok_or(Refusal::NotADate)?.compare(r),
        (Item::Text(l), Item::Text(r)) => Some(l.cmp(r)),
        (Item::Boolean(l), Item::Boolean(r)) => Some(l.cmp(r)),
        (Item::Boolean(b), Item::Text(t)) | (Item::Text(t), Item::Boolean(b)) => {
            (t == if *b { "true" } else { "false" }).then_some(Ordering::Equal)
        }
        _ => None,
    })
}

fn call(node: &Node, function: &Function, arguments: &[Node], this: &str) -> Result<Item, Refusal> {
    let item = node.evaluate(this)?;
    let Some(text) = item.text() else { return Ok(Item::Nothing) };
    let name = match function {
        Function::Matches(pattern) => return Ok(Item::Boolean(pattern.is_match(&text))),
        Function::ReplaceMatches(pattern, with) => {
            return Ok(Item::Text(pattern.replace_all(&text, with.as_str()).into_owned()));
        }
        Function::Named(name) => *name,
    };
    let mut values = Vec::with_capacity(arguments.len());
    for argument in arguments {
        match argument.evaluate(this)? {
            Item::Nothing => return Ok(Item::Nothing),
            value => values.push(value),
        }
    }
    let word = |i: usize| values.get(i).and_then(Item::text).unwrap_or_default();
    let whole = |i: usize| -> Result<Option<i128>, Refusal> {
        values.get(i).map(|value| Ok(value.number()?.whole()?)).transpose()
    };
    let number = || item.number();
    Ok(match name {
        "startsWith" => Item::Boolean(text.starts_with(&word(0))),
        "endsWith" => Item::Boolean(text.ends_with(&word(0))),
        "contains" => Item::Boolean(text.contains(&word(0))),
        "indexOf" => {
            let at = text.find(&word(0)).map_or(-1, |at| text[..at].chars().count() as i128);
            Item::Number(Decimal::from_whole(at))
        }
        "replace" => Item::Text(text.replace(&word(0), &word(1))),
        "substring" => {
            let (start, length) = (whole(0)?.unwrap_or(0), whole(1)?);
            match usize::try_from(start).ok().filter(|start| *start < text.chars().count()) {
                None => Item::Nothing,
                Some(start) => {
                    let length = length
                        .map_or(usize::MAX, |n| usize::try_from(n.max(0)).unwrap_or(usize::MAX));
                    Item::Text(text.chars().skip(start).take(length).collect())
                }
            }
        }
        "length" => Item::Number(Decimal::from_whole(text.chars().count() as i128)),
        "lower" => Item::Text(text.to_lowercase()),
        "upper" => Item::Text(text.to_uppercase()),
        "toString" => Item::Text(text),
        "toDecimal" => Decimal::parse(&text).map_or(Item::Nothing, Item::Number),
        "toInteger" => match Decimal::parse(&text) {
            Ok(n) if n.scale == 0 => Item::Number(n),
            _ => Item::Nothing,
        },
        "not" => match item {
            Item::Boolean(b) => Item::Boolean(!b),
            _ => Item::Nothing,
        },
        "abs" => {
            let n = number()?;
            Item::Number(if n.mantissa < 0 { n.negate() } else { n })
        }
        "truncate" => Item::Number(Decimal::from_whole(number()?.whole()?)),
        "floor" => Item::Number(number()?.floor()),
        "ceiling" => Item::Number(number()?.negate().floor().negate()),
        "round" => {
            let digits = whole(0)?.unwrap_or(0).clamp(0, i128::from(Decimal::FINEST));
            Item::Number(number()?.round(digits as u32))
        }
        // `parse` accepts no other name.
        _ => Item::Nothing,
    })
}

/// A date, with or without time, in ISO 8601. It keeps the precision with which it is written.
#[derive(Clone, PartialEq, Eq)]
struct Moment(String);

impl Moment {
    fn parse(text: &str) -> Option<Self> {
        let text = text.trim();
        let (date, time) =
            text.split_once('T').map_or((text, None), |(date, time)| (date, Some(time)));
        let lengths: Vec<usize> = date.split('-').map(str::len).collect();
        let plain = date.bytes().all(|b| b.is_ascii_digit() || b == b'-');
        let known = matches!(lengths.as_slice(), [4] | [4, 2] | [4, 2, 2]);
        let timed = time.is_none_or(|time| {
            lengths.len() == 3 && time.bytes().all(|b| b.is_ascii_digit() || b":.+-Z".contains(&b))
        });
        (plain && known && timed).then(|| Moment(text.to_owned()))
    }

    /// Compares the parts that both dates have. If they are equal and one date has more parts, the
    /// order is undecided (6.2).
    fn compare(&self, other: &Self) -> Option<Ordering> {
        let (mut left, mut right) =
            (self.0.split(['-', 'T']).take(3), other.0.split(['-', 'T']).take(3));
        loop {
            match (left.next(), right.next()) {
                (None, None) => break,
                (Some(l), Some(r)) if l == r => {}
                (Some(l), Some(r)) => return Some(l.cmp(r)),
                _ => return None,
            }
        }
        let time = |moment: &Moment| moment.0.split_once('T').map(|(_, time)| time.to_owned());
        (time(self) == time(other)).then_some(Ordering::Equal)
    }
}

impl Node {
    /// Reads the tree of an expression, and compiles what can be compiled.
    fn compile(part: fhirpath::Node) -> Result<Node, ExpressionError> {
        let found = part.found();
        let column = part.column;
        let fault = |message| Err(ExpressionError { column, message });
        Ok(match part.form {
            Form::This => Node::This,
            Form::Nothing => Node::Literal(Item::Nothing),
            Form::Boolean(truth) => Node::Literal(Item::Boolean(truth)),
            Form::Text(text) => Node::Literal(Item::Text(text)),
            Form::Number(digits) => match Decimal::parse(&digits) {
                Ok(number) => Node::Literal(Item::Number(number)),
                Err(_) => {
                    return fault(message!(
                        "plan.expression",
                        "a number of at most 18 digits and 18 decimals is expected",
                        "此处应为不超过 18 位数字和 18 位小数的数值"
                    ));
                }
            },
            Form::Date(date) => match Moment::parse(&date) {
                Some(moment) => Node::Literal(Item::Date(moment)),
                None => {
                    return fault(message!(
                        "plan.expression",
                        "a date is written as @2020, @2020-01 or @2020-01-31",
                        "日期应写作 @2020、@2020-01 或 @2020-01-31"
                    ));
                }
            },
            Form::Negative(inner) => Node::Negate(Box::new(Node::compile(*inner)?)),
            Form::Operation(operator, parts) => {
                let mut parts =
                    parts.into_iter().map(Node::compile).collect::<Result<Vec<_>, _>>()?;
                match operator {
                    Operator::Union => Node::Set(parts),
                    Operator::And | Operator::Or => Node::Truth(operator == Operator::And, parts),
                    Operator::Is | Operator::As => {
                        return fault(message!(
                            "plan.expression",
                            "a condition sees only a value, which has no FHIR type",
                            "条件只能访问单个值，不能判断 FHIR 类型"
                        ));
                    }
                    _ => {
                        let right = parts.pop().map(Box::new);
                        let left = parts.pop().map(Box::new);
                        let (Some(left), Some(right)) = (left, right) else {
                            return fault(message!(
                                "plan.expression",
                                "an operator needs two operands",
                                "运算符需要两个操作数"
                            ));
                        };
                        Node::Binary(operator, left, right)
                    }
                }
            }
            Form::Call(on, name, arguments) => {
                let on = on.map_or(Ok(Node::This), |on| Node::compile(*on))?;
                let arguments =
                    arguments.into_iter().map(Node::compile).collect::<Result<_, _>>()?;
                Node::function(column, on, &name, arguments)?
            }
            Form::Name(..) | Form::Item(..) => {
                return fault(message!(
                    "plan.expression",
                    "{} cannot be named here: a condition sees only `$this`",
                    "此处不能使用{}：条件只能访问 `$this`",
                    found
                ));
            }
        })
    }

    /// Reads a call, and compiles its pattern.
    fn function(
        column: usize,
        on: Node,
        name: &str,
        arguments: Vec<Node>,
    ) -> Result<Node, ExpressionError> {
        let fault = |message| ExpressionError { column, message };
        let Some(name) = FUNCTIONS.into_iter().find(|known| *known == name) else {
            let all = FUNCTIONS.join(", ");
            return Err(fault(message!(
                "plan.expression",
                "unknown function `{name}`; there are {all}",
                "未知函数 `{name}`；可用：{all}"
            )));
        };
        let (fewest, most) = match name {
            "startsWith" | "endsWith" | "contains" | "indexOf" | "matches" => (1, 1),
            "replace" | "replaceMatches" => (2, 2),
            "substring" => (1, 2),
            "round" => (0, 1),
            _ => (0, 0),
        };
        if !(fewest..=most).contains(&arguments.len()) {
            return Err(fault(message!(
                "plan.expression",
                "`{name}` takes {most} arguments",
                "`{name}` 需要 {most} 个参数"
            )));
        }
        let literal = |i: usize| match arguments.get(i) {
            Some(Node::Literal(Item::Text(text))) => Ok(text.clone()),
            _ => Err(fault(message!(
                "plan.expression",
                "`{name}` takes quoted strings",
                "`{name}` 的参数须为带引号的字符串"
            ))),
        };
        let compiled = |text: String| {
            Regex::new(&bytes_classes(&text)).map_err(|_| {
                fault(message!(
                    "plan.expression",
                    "the pattern of `{name}` cannot be read",
                    "`{name}` 的正则表达式无效"
                ))
            })
        };
        let function = match name {
            "matches" => Function::Matches(compiled(literal(0)?)?),
            "replaceMatches" => Function::ReplaceMatches(compiled(literal(0)?)?, literal(1)?),
            name => Function::Named(name),
        };
        Ok(Node::Call(Box::new(on), function, arguments))
    }
}

/// Writes out character classes, because the regex engine has no Unicode tables. Identifiers and
/// dates are ASCII.
fn bytes_classes(pattern: &str) -> String {
    let mut out = String::with_capacity(pattern.len() + 16);
    let mut letters = pattern.chars();
    let mut in_class = false;
    while let Some(c) = letters.next() {
        match c {
            '\\' => {
                let class = |inner: &'static str, in_class: bool| {
                    if in_class { inner.to_owned() } else { format!("[{inner}]") }
                };
                match letters.next() {
                    Some('d') => out.push_str(&class("0-9", in_class)),
                    Some('w') => out.push_str(&class("0-9A-Za-z_", in_class)),
                    Some('s') => out.push_str(&class(r" \t\r\n\x0C", in_class)),
                    Some('D') if !in_class => out.push_str("[^0-9]"),
                    Some('W') if !in_class => out.push_str("[^0-9A-Za-z_]"),
                    Some('S') if !in_class => out.push_str(r"[^ \t\r\n\x0C]"),
                    Some('b') if !in_class => out.push_str(r"(?-u:\b)"),
                    Some(other) => out.extend(['\\', other]),
                    None => out.push('\\'),
                }
            }
            '[' => {
                in_class = true;
                out.push(c);
            }
            ']' => {
                in_class = false;
                out.push(c);
            }
            c => out.push(c),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    fn value(expression: &str, this: &str) -> Result<Option<String>, Refusal> {
        let mut out = String::new();
        let some = Expression::parse(expression)
            .unwrap_or_else(|e| panic!("{expression}: {e}"))
            .write(this, &mut out)?;
        Ok(some.then_some(out))
    }

    #[test]
    fn results_are_those_of_fhirpath() {
        for (expression, this, expected) in [
            ("($this div 10)*10", "18", Some("10")),
            ("($this div 10)*10", "-18", Some("-10")),
            ("$this / 4", "1", Some("0.25")),
            ("$this / 3", "2", Some("0.66666667")),
            ("$this / 0", "2", None),
            ("$this mod 7", "18.5", Some("4.5")),
            ("$this * 0.1", "0.30", Some("0.030")),
            ("1 + 2 * 3", "", Some("7")),
            ("-$this.abs()", "-2", Some("-2")),
            ("($this).round(1)", "2.25", Some("2.3")),
            ("$this.round()", "-2.5", Some("-3")),
            ("$this.floor()", "-2.5", Some("-3")),
            ("$this.ceiling()", "-2.5", Some("-2")),
            ("$this.truncate()", "-2.5", Some("-2")),
            ("$this.substring(0,2)+'****'", "1230005", Some("12****")),
            ("$this.substring(9)", "123", None),
            ("$this.substring(1)", "甲乙丙", Some("乙丙")),
            ("$this.length()", "甲乙", Some("2")),
            ("$this.upper() & '-' & 5", "ab", Some("AB-5")),
            ("@1990", "x", Some("1990")),
            ("'it\\'s'", "x", Some("it's")),
            ("{}", "x", None),
            ("$this.toInteger() + 1", "41", Some("42")),
            ("$this.toInteger() + 1", "41.5", None),
            ("$this in ('en-AU' | 'en-CA' | 'en-GB')", "en-CA", Some("true")),
            ("$this in ('en-AU' | 'en-CA')", "en", Some("false")),
            ("$this.startsWith('123') or $this.startsWith('234')", "2340", Some("true")),
            ("$this >= @1990-01-01 and $this <= @2000-01-01", "1995-06-07", Some("true")),
            ("$this >= @1990-01-01", "1989-12-31T10:00:00Z", Some("false")),
            ("$this >= @1990-01-01", "1990", None),
            ("$this = 1.0", "1", Some("true")),
            ("$this > 9 and $this != 11", "10", Some("true")),
            ("($this = 'a').not()", "b", Some("true")),
            ("1 < 2 and 2 < 1 or true", "", Some("true")),
            ("{} or true", "", Some("true")),
            ("{} and true", "", None),
            (
                r#"$this.replaceMatches('(?<year>\\d{2,4})-(?<month>\\d{1,2})-(?<day>\\d{1,2})\\b', '${year}-${month}')"#,
                "2016-01-31",
                Some("2016-01"),
            ),
            (r"$this.matches('^[\\d-]+$')", "2016-01", Some("true")),
            (r"$this.matches('^\w+$')", "ab c", Some("false")),
        ] {
            assert_eq!(
                value(expression, this),
                Ok(expected.map(str::to_owned)),
                "{expression} on {this}"
            );
        }
    }

    #[test]
    fn a_value_that_is_there_is_a_condition_that_holds() {
        let holds = |expression: &str, this: &str| {
            Expression::parse(expression).unwrap().holds(this).unwrap()
        };
        assert!(holds("$this", "1980-02-03") && holds("$this and true", "x") && holds("5", "x"));
        assert!(!holds("$this", "false") && !holds("{}", "x") && !holds("$this.substring(9)", "x"));
    }

    #[test]
    fn values_of_another_type_are_refused() {
        assert_eq!(value("$this > 5", "five"), Err(Refusal::NotANumber));
        assert_eq!(value("$this > @2020", "spring"), Err(Refusal::NotADate));
        assert_eq!(
            value("$this * $this * $this", "999999999999999999"),
            Err(Refusal::NumberOverflow)
        );
    }

    #[test]
    fn faults_tell_the_column() {
        for (expression, fault) in [
            ("", "column 1: expected a name or a value, found the end"),
            ("$this >= ", "column 10: expected a name or a value, found the end"),
            ("$that = 1", "column 1: expected `$this`, found `$that`"),
            ("value > 1", "column 1: `value` cannot be named here: a condition sees only `$this`"),
            (
                "value is Quantity",
                "column 1: `value` cannot be named here: a condition sees only `$this`",
            ),
            ("@2010-1-1", "column 1: a date is written as @2020, @2020-01 or @2020-01-31"),
            ("$this.matches('(')", "column 7: the pattern of `matches` cannot be read"),
            ("$this.substring()", "column 7: `substring` takes 2 arguments"),
        ] {
            assert_eq!(
                Expression::parse(expression).unwrap_err().to_string(),
                fault,
                "{expression}"
            );
        }
        assert!(
            Expression::parse("$this.now()")
                .unwrap_err()
                .to_string()
                .contains("unknown function `now`")
        );
    }

    proptest::proptest! {
        #[test]
        fn no_text_and_no_value_makes_it_panic(text in "[$@'()|.,0-9a-z<>=+*/ -]{0,40}", this
            in ".{0,12}") {
            if let Ok(expression) = Expression::parse(&text) {
                let _ = expression.holds(&this);
            }
        }

        #[test]
        fn arithmetic_on_whole_numbers_is_that_of_integers(a in -1_000_000i64..1_000_000, b
            in -1000i64..1000) {
            let pair = |operator: &str| value(&format!("$this {operator} ({b})"),
                &a.to_string()).unwrap();
            proptest::prop_assert_eq!(pair("+"), Some((a + b).to_string()));
            proptest::prop_assert_eq!(pair("*"), Some((a * b).to_string()));
            proptest::prop_assert_eq!(pair("div"), a.checked_div(b).map(|n| n.to_string()));
            proptest::prop_assert_eq!(pair("mod"), a.checked_rem(b).map(|n| n.to_string()));
        }
    }
}
