//! Gives SQL typed cells.
//!
//! SQLite computes with any text: to it, `7,7` is 7 and `haemolysed` is 0. A column cannot simply
//! be loaded as numbers either, since results mix numbers and words. So cells are stored as text,
//! and each use of one as a number or a date is rewritten to a strict conversion:
//!
//! | written | run |
//! |---|---|
//! | `result * 18` | `as_number(result, SLOT) * 18` |
//! | `admitted + days` | `as_day(admitted, SLOT) + as_number(days, SLOT)` |
//! | `status <> 'void'` | `coalesce(status, '') <> 'void'` |
//!
//! A conversion that fails gives null, and reports its slot, so that the row is accounted for.

use std::collections::BTreeMap;
use std::iter::Peekable;

use medveil_cohort::sql::with_real_division;

use super::tokens::{bare_name, is_any, is_name, is_number, tokens};

const TAKE_DAYS: &str = "month year years_between";
const TAKE_NUMBERS: &str = "abs avg ceil exp floor ln log10 power round sign sqrt sum total";
const GIVE_AN_ARGUMENT: &str = "coalesce ifnull lag lead max min nullif";
/// SQLite refuses much deeper nesting anyway. The limit protects the stack.
const MAX_DEPTH: usize = 200;

/// What an expression gives.
#[derive(Clone, Copy, PartialEq, Eq, PartialOrd, Ord)]
pub(super) enum Type {
    Unknown,
    /// A text in single quotes.
    Literal,
    TextCell,
    NumberCell,
    DateCell,
    Number,
    /// Days since 1970.
    Day,
}

/// The type of each column, by its name in lower case.
pub(super) type ColumnTypes = BTreeMap<String, Type>;

/// An operand with its type, or else an operator or keyword.
struct Node {
    sql: String,
    value_type: Option<Type>,
}

struct Rewriter<'a> {
    tokens: Peekable<std::vec::IntoIter<&'a str>>,
    columns: &'a ColumnTypes,
    slot: usize,
    depth: usize,
}

/// Rewrites an expression or a join. What is no valid SQL stays invalid.
pub(super) fn typed(sql: &str, columns: &ColumnTypes, slot: usize) -> String {
    let tokens = tokens(sql).into_iter().peekable();
    with_real_division(&text(&Rewriter { tokens, columns, slot, depth: 0 }.sequence("")))
}

/// Writes the result of a typed expression as a date, if it is a number of days since 1970.
///
/// A spreadsheet counts from 1900, so sums of its serial numbers would lie 70 years late. Without a
/// date among its operands, a result from 2050 on is therefore unreadable.
pub(super) fn as_date(sql: &str) -> String {
    const YEAR_2050: i32 = 29_220;
    if sql.contains("as_number(") && !sql.contains("as_day(") {
        format!("iif(({sql}) BETWEEN {YEAR_2050} AND 1e6, 'no date', as_date({sql}))")
    } else {
        format!("as_date({sql})")
    }
}

impl Rewriter<'_> {
    /// Reads up to and including the token `end`.
    fn sequence(&mut self, end: &str) -> Vec<Node> {
        let mut nodes = Vec::new();
        self.depth += 1;
        while let Some(token) = self.tokens.next() {
            if token.eq_ignore_ascii_case(end) {
                nodes.push(Node { sql: token.to_owned(), value_type: None });
                break;
            }
            nodes.push(self.node(token));
        }
        self.depth -= 1;
        fold(&mut nodes, "|| collate filter over", |left, operator, _| match operator {
            "||" => Type::Unknown,
            _ => left.value_type.unwrap_or(Type::Unknown),
        });
        self.arithmetic(&mut nodes);
        (0..nodes.len()).for_each(|at| self.comparison(&mut nodes[at..]));
        nodes
    }

    fn node(&mut self, token: &str) -> Node {
        let value_type = match token {
            _ if self.depth > MAX_DEPTH => None,
            "(" => return self.call(""),
            _ if is_any(token, "case") => {
                return operand(format!("CASE {}", text(&self.sequence("end"))), Type::Unknown);
            }
            _ if token.starts_with('\'') => Some(Type::Literal),
            _ if is_number(token) => Some(Type::Number),
            _ if !is_name(token) => None,
            _ if self.tokens.next_if_eq(&"(").is_some() => return self.call(&token.to_lowercase()),
            _ => Some(self.columns.get(&bare_name(token)).copied().unwrap_or(Type::Unknown)),
        };
        Node { sql: token.to_owned(), value_type }
    }

    /// Reads the arguments of a function. Plain parentheses have no name.
    fn call(&mut self, name: &str) -> Node {
        let mut nodes = self.sequence(")");
        let has_dates = nodes.iter().any(Node::is_date);
        let compares_numbers = is_any(name, "max min") && nodes.iter().any(Node::is_numeric);
        let value_type = match (name, &mut nodes[..]) {
            ("", [inner, _]) => inner.value_type.unwrap_or(Type::Unknown),
            ("date", [inner, _]) => {
                return operand(format!("as_day({}, {})", inner.sql, self.slot), Type::Day);
            }
            ("cast", [inner, _, to, _]) if !is_any(&to.sql, "text char varchar blob") => {
                if to.sql.contains("char") { Type::Unknown } else { self.number(inner) }
            }
            ("printf", [_, ..]) => return self.printf(nodes),
            (_, all) if is_any(name, TAKE_DAYS) => {
                arguments(all).for_each(|node| self.day(node));
                Type::Number
            }
            _ if is_any(name, GIVE_AN_ARGUMENT) && has_dates => Type::DateCell,
            (_, all) if is_any(name, TAKE_NUMBERS) || compares_numbers => {
                arguments(all).fold(Type::Number, |_, node| self.number(node))
            }
            _ => Type::Unknown,
        };
        operand(format!("{name}({}", text(&nodes)), value_type)
    }

    /// SQLite prints both a word and null as the number 0.
    fn printf(&self, mut nodes: Vec<Node>) -> Node {
        let (format, mut is_missing) = (nodes[0].sql.replace("%%", ""), "0".to_owned());
        for (field, node) in format.split('%').zip(arguments(&mut nodes)).skip(1) {
            if field.chars().find(char::is_ascii_alphabetic).is_some_and(|it| "defgi".contains(it))
            {
                self.number(node);
                is_missing += &format!(" OR {} IS NULL", node.sql);
            }
        }
        operand(format!("iif({is_missing}, NULL, printf({})", text(&nodes)), Type::Unknown)
    }

    fn arithmetic(&self, nodes: &mut Vec<Node>) {
        for at in (1..nodes.len()).rev() {
            let is_sign = nodes[at - 1].is("+ -") && (at < 2 || !nodes[at - 2].is_operand());
            if is_sign && nodes[at].is_operand() {
                self.number(&mut nodes[at]);
                merge(nodes, at - 1, at, Type::Number);
            }
        }
        fold(nodes, "* / %", |left, _, right| self.number(left).max(self.number(right)));
        fold(nodes, "+ -", |left, _, right| {
            let is_day = left.is_date() != right.is_date();
            for node in [left, right] {
                if node.is_date() {
                    self.day(node);
                }
                self.number(node);
            }
            if is_day { Type::Day } else { Type::Number }
        });
    }

    /// Gives one type to the operands of the comparison with which `nodes` begin, if they do.
    fn comparison(&self, nodes: &mut [Node]) {
        let [left, rest @ ..] = nodes else { return };
        let negations = rest.iter().take_while(|node| node.is("not")).count();
        let [operator, right, rest @ ..] = &mut rest[negations..] else { return };
        if !left.is_operand() || !right.is_operand() {
            return;
        }
        let is_equality = operator.is("= == <> !=");
        // Other tests of equality stay textual, so that joins can use an index.
        let is_computed = |node: &Node| {
            node.value_type == Some(Type::Day) || node.is_numeral() && node.sql.contains('.')
        };
        if operator.is("< > <= >= between")
            || is_equality && (is_computed(left) || is_computed(right))
        {
            let upper = rest.get_mut(1).filter(|_| operator.is("between"));
            self.unify([left, right].into_iter().chain(upper).collect());
        } else if operator.is("in like glob") || is_equality && right.is_constant() {
            left.read_null_as_empty();
        } else if is_equality && left.is_constant() {
            right.read_null_as_empty();
        }
    }

    fn unify(&self, nodes: Vec<&mut Node>) {
        let has = |value_type| nodes.iter().any(|node| node.value_type == Some(value_type));
        let (has_days, has_dates) = (has(Type::Day), has(Type::DateCell));
        let has_numbers = has(Type::Number) || has(Type::NumberCell);
        for node in nodes {
            if has_dates && node.is_numeral() {
                // It is a year, or a date such as 20240131.
                *node = operand(format!("'{}'", node.sql), Type::Literal);
            }
            if has_days || has_dates {
                self.day(node);
            } else if has_numbers {
                self.number(node);
            }
        }
    }

    fn number(&self, node: &mut Node) -> Type {
        self.convert(node, "as_number", Type::Number);
        Type::Number
    }

    fn day(&self, node: &mut Node) {
        self.convert(node, "as_day", Type::Day);
    }

    fn convert(&self, node: &mut Node, function: &str, to: Type) {
        if !matches!(node.value_type, None | Some(Type::Number | Type::Day)) {
            *node = operand(format!("{function}({}, {})", node.sql, self.slot), to);
        }
    }
}

impl Node {
    fn is(&self, operators: &str) -> bool {
        !self.is_operand() && is_any(&self.sql, operators)
    }

    fn is_operand(&self) -> bool {
        self.value_type.is_some()
    }

    fn is_date(&self) -> bool {
        matches!(self.value_type, Some(Type::DateCell | Type::Day))
    }

    fn is_numeric(&self) -> bool {
        matches!(self.value_type, Some(Type::NumberCell | Type::Number))
    }

    fn is_numeral(&self) -> bool {
        is_number(&self.sql) && !self.sql.contains(' ')
    }

    fn is_constant(&self) -> bool {
        self.value_type == Some(Type::Literal) || self.is_numeral()
    }

    /// An empty status is not `cancelled`, although SQL would say that it cannot know.
    fn read_null_as_empty(&mut self) {
        let sql = &self.sql;
        self.sql = match self.value_type {
            Some(Type::TextCell | Type::NumberCell | Type::DateCell) => {
                format!("CAST(coalesce({sql}, '') AS TEXT) COLLATE cell")
            }
            // Parentheses may hold several values, and a subquery's column has its own affinity.
            Some(Type::Unknown) if !sql.starts_with('(') && sql.ends_with(')') => {
                format!("coalesce({sql}, '')")
            }
            _ => return,
        };
    }
}

fn operand(sql: String, value_type: Type) -> Node {
    Node { sql, value_type: Some(value_type) }
}

fn text(nodes: &[Node]) -> String {
    Vec::from_iter(nodes.iter().map(|node| node.sql.as_str())).join(" ")
}

/// The arguments of a call that are single operands. The others are comparisons, and so numbers.
fn arguments(nodes: &mut [Node]) -> impl Iterator<Item = &mut Node> {
    let parts = nodes.split_mut(|node| node.is(", ) distinct"));
    parts.filter_map(|part| if let [only] = part { Some(only) } else { None })
}

/// Joins each of these operators with its operands, after `convert` has seen them.
fn fold(
    nodes: &mut Vec<Node>,
    operators: &str,
    convert: impl Fn(&mut Node, &str, &mut Node) -> Type,
) {
    let mut at = 0;
    while let [left, operator, right, ..] = &mut nodes[at..] {
        if left.is_operand() && operator.is(operators) && right.is_operand() {
            let value_type = convert(left, &operator.sql, right);
            merge(nodes, at, at + 2, value_type);
        } else {
            at += 1;
        }
    }
}

fn merge(nodes: &mut Vec<Node>, first: usize, last: usize, value_type: Type) {
    nodes[first] = operand(text(&nodes[first..=last]), value_type);
    nodes.drain(first + 1..=last);
}
