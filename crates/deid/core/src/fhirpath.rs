//! The syntax of FHIRPath. Rules name elements by it, and `recode` has conditions and results in
//! it.
//!
//! [`parse`] makes a tree of a text. The readers of the tree decide which of its forms they accept:
//! a rule must lead to elements of FHIR, and an expression of `recode` sees a single value.
//!
//! Source: FHIRPath Normative Release (ANSI/HL7 NMN R1-2020), clauses 2 (navigation), 4.1
//! (literals) and 6.8 (precedence). `implies`, `~` and variables such as `%resource` are left out.

use medveil_errors::{Coded, Message, phrase};

/// A part of an expression.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Node {
    /// The column of its first letter, or of its operator or name, from 1.
    pub column: usize,
    /// The form of this part.
    pub form: Form,
    height: usize,
}

/// The form of a part, with the parts inside.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Form {
    /// `$this`
    This,
    /// `{}`
    Nothing,
    /// `true`, `false`
    Boolean(bool),
    /// A number without a sign, as it is written.
    Number(String),
    /// `'text'`
    Text(String),
    /// The text after the `@` of a date.
    Date(String),
    /// `name` or `on.name`
    Name(Option<Box<Node>>, String),
    /// `name(arguments)` or `on.name(arguments)`
    Call(Option<Box<Node>>, String, Vec<Node>),
    /// `list[index]`
    Item(Box<Node>, Box<Node>),
    /// `-number`
    Negative(Box<Node>),
    /// An operator with its two sides. `and`, `or` and `|` have all parts of a chain.
    Operation(Operator, Vec<Node>),
}

/// The operators.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Operator {
    Or,
    Xor,
    And,
    In,
    Contains,
    Equal,
    Different,
    AtMost,
    AtLeast,
    Less,
    Greater,
    Union,
    Is,
    As,
    Add,
    Subtract,
    Join,
    Multiply,
    Divide,
    Quotient,
    Remainder,
}

/// The operators by precedence, the loosest first.
const OPERATORS: [&[(&str, Operator)]; 9] = [
    &[("or", Operator::Or), ("xor", Operator::Xor)],
    &[("and", Operator::And)],
    &[("in", Operator::In), ("contains", Operator::Contains)],
    &[("=", Operator::Equal), ("!=", Operator::Different)],
    &[
        ("<=", Operator::AtMost),
        (">=", Operator::AtLeast),
        ("<", Operator::Less),
        (">", Operator::Greater),
    ],
    &[("|", Operator::Union)],
    &[("is", Operator::Is), ("as", Operator::As)],
    &[("+", Operator::Add), ("-", Operator::Subtract), ("&", Operator::Join)],
    &[
        ("*", Operator::Multiply),
        ("/", Operator::Divide),
        ("div", Operator::Quotient),
        ("mod", Operator::Remainder),
    ],
];

/// A fault in the syntax, and its place.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
#[error("column {column}: {fault}")]
#[coded(fault, "第 {column} 列：{fault}")]
pub struct SyntaxError {
    /// Counted from 1, in characters.
    pub column: usize,
    pub fault: SyntaxFault,
}

/// The faults of the syntax.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error, Coded)]
pub enum SyntaxFault {
    /// Something else is expected here.
    #[error("expected {expected}, found {found}")]
    #[coded("plan.expression", "此处应为{expected}，实际为{found}")]
    Expected {
        /// The part that is expected.
        expected: Message,
        /// The part that is there.
        found: Message,
    },
    /// More nesting than any sensible expression has.
    #[error("nested too deep")]
    #[coded("plan.expression", "嵌套过深")]
    TooDeep,
}

/// The deepest nesting of parentheses, signs and arguments. It keeps parsing from exhausting the
/// stack.
const DEEPEST: usize = 64;

/// The highest tree. It keeps the readers of a tree from exhausting the stack.
const HIGHEST: usize = 256;

/// Parses an expression.
///
/// # Errors
/// The first fault, with its place.
pub fn parse(text: &str) -> Result<Node, SyntaxError> {
    let tokens = tokens(text)?;
    let mut parser = Parser { tokens, at: 0, end: text.chars().count() + 1, depth: 0 };
    let node = parser.operation(0)?;
    match parser.peek() {
        None => Ok(node),
        Some(_) => Err(parser.expected(phrase!("an operator or the end", "运算符或表达式结尾"))),
    }
}

impl Node {
    /// The name of this part in messages.
    pub fn found(&self) -> Message {
        match &self.form {
            Form::This => in_backticks("$this"),
            Form::Nothing => in_backticks("{}"),
            Form::Boolean(truth) => in_backticks(truth),
            Form::Number(digits) => in_backticks(digits),
            Form::Text(text) => in_backticks(format!("'{text}'")),
            Form::Date(date) => in_backticks(format!("@{date}")),
            Form::Name(_, name) => in_backticks(name),
            Form::Call(_, name, _) => in_backticks(format!("{name}(..)")),
            Form::Item(..) => phrase!("an index", "下标"),
            Form::Negative(_) => phrase!("a negative number", "负数"),
            Form::Operation(operator, _) => in_backticks(operator.sign()),
        }
    }
}

impl Operator {
    /// The sign or word of the operator.
    pub fn sign(self) -> &'static str {
        let all = OPERATORS.iter().copied().flatten();
        all.clone().find(|(_, operator)| *operator == self).map_or("", |(sign, _)| *sign)
    }

    /// Whether `a o b o c` has the same result, whichever part is done first.
    fn is_associative(self) -> bool {
        matches!(self, Operator::Or | Operator::And | Operator::Union)
    }
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Token {
    Word(String),
    This,
    Number(String),
    Text(String),
    Date(String),
    Sign(&'static str),
}

impl Token {
    fn found(&self) -> Message {
        match self {
            Token::This => in_backticks("$this"),
            Token::Word(text) | Token::Number(text) => in_backticks(text),
            Token::Text(text) => in_backticks(format!("'{text}'")),
            Token::Date(date) => in_backticks(format!("@{date}")),
            Token::Sign(sign) => in_backticks(sign),
        }
    }
}

/// A part of an expression, for a message.
fn in_backticks(part: impl std::fmt::Display) -> Message {
    Message::verbatim(format_args!("`{part}`"))
}

/// The signs of the language, the longest first.
const SIGNS: [&str; 20] = [
    ">=", "<=", "!=", "{", "}", "(", ")", "[", "]", ".", ",", "|", "+", "-", "&", "*", "/", ">",
    "<", "=",
];

/// Splits a text into tokens with their columns.
fn tokens(text: &str) -> Result<Vec<(Token, usize)>, SyntaxError> {
    let letters: Vec<char> = text.chars().collect();
    let mut tokens = Vec::new();
    let mut at = 0;
    while let Some(&c) = letters.get(at) {
        let start = at;
        let run = |from: usize, accept: &dyn Fn(char) -> bool| {
            letters[from..].iter().take_while(|c| accept(**c)).count() + from
        };
        let expected = |expected: Message, found: Message| SyntaxError {
            column: start + 1,
            fault: SyntaxFault::Expected { expected, found },
        };
        let token = match c {
            c if c.is_whitespace() => {
                at += 1;
                continue;
            }
            '\'' | '"' => {
                let (text, after) = quoted(&letters, at).ok_or_else(|| {
                    expected(
                        phrase!("the closing quote", "结束引号"),
                        phrase!("the end", "表达式结尾"),
                    )
                })?;
                at = after;
                Token::Text(text)
            }
            '@' => {
                at = run(at + 1, &|c| c.is_ascii_digit() || c == '-');
                if letters.get(at) == Some(&'T') {
                    at = run(at + 1, &|c| c.is_ascii_digit() || ":.+-Z".contains(c));
                }
                Token::Date(letters[start + 1..at].iter().collect())
            }
            '$' => {
                at = run(at + 1, &|c| c.is_ascii_alphanumeric());
                let name: String = letters[start..at].iter().collect();
                if name != "$this" {
                    return Err(expected(in_backticks("$this"), in_backticks(name)));
                }
                Token::This
            }
            c if c.is_ascii_digit() => {
                at = run(at, &|c| c.is_ascii_digit());
                if letters.get(at) == Some(&'.')
                    && letters.get(at + 1).is_some_and(char::is_ascii_digit)
                {
                    at = run(at + 1, &|c| c.is_ascii_digit());
                }
                Token::Number(letters[start..at].iter().collect())
            }
            c if c.is_ascii_alphabetic() || c == '_' => {
                at = run(at, &|c| c.is_ascii_alphanumeric() || c == '_');
                Token::Word(letters[start..at].iter().collect())
            }
            _ => {
                let stands = |sign: &&str| {
                    sign.chars().enumerate().all(|(i, c)| letters.get(at + i) == Some(&c))
                };
                let sign = SIGNS.into_iter().find(stands);
                let sign = sign.ok_or_else(|| {
                    expected(
                        phrase!("a name, a value or an operator", "名称、值或运算符"),
                        in_backticks(c),
                    )
                })?;
                at += sign.len();
                Token::Sign(sign)
            }
        };
        tokens.push((token, start + 1));
    }
    Ok(tokens)
}

/// Reads the text in quotes at `at`. Returns it with the place after it, or `None` if it does not
/// end.
fn quoted(letters: &[char], at: usize) -> Option<(String, usize)> {
    let quote = letters.get(at)?;
    let mut content = String::new();
    let mut at = at + 1;
    loop {
        let letter = letters.get(at)?;
        at += 1;
        if letter == quote {
            return Some((content, at));
        }
        if *letter != '\\' {
            content.push(*letter);
            continue;
        }
        let escaped = match letters.get(at) {
            Some('n') => '\n',
            Some('r') => '\r',
            Some('t') => '\t',
            Some('f') => '\u{c}',
            Some(c @ ('\'' | '"' | '`' | '\\' | '/')) => *c,
            // Many people write patterns with single backslashes.
            _ => {
                content.push('\\');
                continue;
            }
        };
        content.push(escaped);
        at += 1;
    }
}

struct Parser {
    tokens: Vec<(Token, usize)>,
    at: usize,
    /// The column after the text.
    end: usize,
    depth: usize,
}

impl Parser {
    /// Parses parts between operators that bind at least as tight as those of `level`.
    fn operation(&mut self, level: usize) -> Result<Node, SyntaxError> {
        let mut left = self.signed()?;
        while let Some((operator, found)) = self.operator().filter(|(_, found)| *found >= level) {
            let column = self.column();
            self.at += 1;
            let right = self.operation(found + 1)?;
            let parts = match left.form {
                Form::Operation(same, mut parts) if same == operator && same.is_associative() => {
                    parts.push(right);
                    parts
                }
                form => vec![Node { form, ..left }, right],
            };
            left = self.node(column, Form::Operation(operator, parts))?;
        }
        Ok(left)
    }

    /// The next token as an operator, with its level.
    fn operator(&self) -> Option<(Operator, usize)> {
        let name = match self.peek()? {
            Token::Word(word) => word.as_str(),
            Token::Sign(sign) => sign,
            _ => return None,
        };
        let of_level = |level: usize| {
            let named = OPERATORS[level].iter().find(|(sign, _)| *sign == name)?;
            Some((named.1, level))
        };
        (0..OPERATORS.len()).find_map(of_level)
    }

    /// Parses a part with its sign. Everything that nests goes through here.
    fn signed(&mut self) -> Result<Node, SyntaxError> {
        self.depth += 1;
        if self.depth > DEEPEST {
            return Err(self.fault(SyntaxFault::TooDeep));
        }
        let column = self.column();
        let node = if self.take("-") {
            let inner = self.signed()?;
            self.node(column, Form::Negative(Box::new(inner)))?
        } else if self.take("+") {
            self.signed()?
        } else {
            self.chain()?
        };
        self.depth -= 1;
        Ok(node)
    }

    /// Parses a value or a name, and what is called on it.
    fn chain(&mut self) -> Result<Node, SyntaxError> {
        let mut node = self.term()?;
        loop {
            let column = self.column();
            if self.take(".") {
                node = self.named(Some(node))?;
            } else if self.take("[") {
                let index = self.operation(0)?;
                self.expect("]")?;
                node = self.node(column, Form::Item(Box::new(node), Box::new(index)))?;
            } else {
                return Ok(node);
            }
        }
    }

    fn term(&mut self) -> Result<Node, SyntaxError> {
        let column = self.column();
        let form = match self.peek().cloned() {
            Some(Token::This) => Form::This,
            Some(Token::Number(digits)) => Form::Number(digits),
            Some(Token::Text(text)) => Form::Text(text),
            Some(Token::Date(date)) => Form::Date(date),
            Some(Token::Word(word)) if word == "true" || word == "false" => {
                Form::Boolean(word == "true")
            }
            Some(Token::Word(_)) => return self.named(None),
            Some(Token::Sign("(")) => {
                self.at += 1;
                let node = self.operation(0)?;
                self.expect(")")?;
                return Ok(node);
            }
            Some(Token::Sign("{")) => {
                self.at += 1;
                self.expect("}")?;
                return self.node(column, Form::Nothing);
            }
            _ => return Err(self.expected(phrase!("a name or a value", "名称或值"))),
        };
        self.at += 1;
        self.node(column, form)
    }

    /// Parses a name, and its arguments if it is a function.
    fn named(&mut self, on: Option<Node>) -> Result<Node, SyntaxError> {
        let column = self.column();
        let Some(Token::Word(name)) = self.peek().cloned() else {
            return Err(self.expected(phrase!("an element or a function", "元素或函数")));
        };
        self.at += 1;
        let on = on.map(Box::new);
        if !self.take("(") {
            return self.node(column, Form::Name(on, name));
        }
        let mut arguments = Vec::new();
        if !self.take(")") {
            loop {
                arguments.push(self.operation(0)?);
                if !self.take(",") {
                    break;
                }
            }
            self.expect(")")?;
        }
        self.node(column, Form::Call(on, name, arguments))
    }

    /// Makes a node, unless the tree would be too high.
    fn node(&self, column: usize, form: Form) -> Result<Node, SyntaxError> {
        let inner = match &form {
            Form::Name(Some(on), _) | Form::Negative(on) => on.height,
            Form::Call(on, _, arguments) => {
                let on = on.as_ref().map(|on| on.height);
                arguments.iter().map(|part| part.height).chain(on).max().unwrap_or(0)
            }
            Form::Item(on, index) => on.height.max(index.height),
            Form::Operation(_, parts) => parts.iter().map(|part| part.height).max().unwrap_or(0),
            _ => 0,
        };
        if inner == HIGHEST {
            return Err(SyntaxError { column, fault: SyntaxFault::TooDeep });
        }
        Ok(Node { column, form, height: inner + 1 })
    }

    fn peek(&self) -> Option<&Token> {
        self.tokens.get(self.at).map(|(token, _)| token)
    }

    fn column(&self) -> usize {
        self.tokens.get(self.at).map_or(self.end, |(_, column)| *column)
    }

    fn take(&mut self, sign: &str) -> bool {
        let found = matches!(self.peek(), Some(Token::Sign(next)) if *next == sign);
        self.at += usize::from(found);
        found
    }

    fn expect(&mut self, sign: &str) -> Result<(), SyntaxError> {
        if self.take(sign) { Ok(()) } else { Err(self.expected(in_backticks(sign))) }
    }

    fn expected(&self, expected: Message) -> SyntaxError {
        let found = self.peek().map_or_else(|| phrase!("the end", "表达式结尾"), Token::found);
        self.fault(SyntaxFault::Expected { expected, found })
    }

    fn fault(&self, fault: SyntaxFault) -> SyntaxError {
        SyntaxError { column: self.column(), fault }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The tree with all its parentheses.
    fn shape(node: &Node) -> String {
        let all = |parts: &[Node], between: &str| {
            parts.iter().map(shape).collect::<Vec<_>>().join(between)
        };
        let after =
            |on: &Option<Box<Node>>| on.as_ref().map_or(String::new(), |on| shape(on) + ".");
        match &node.form {
            Form::Name(on, name) => after(on) + name,
            Form::Call(on, name, arguments) => {
                format!("{}{name}({})", after(on), all(arguments, ", "))
            }
            Form::Item(list, index) => format!("{}[{}]", shape(list), shape(index)),
            Form::Negative(inner) => format!("-{}", shape(inner)),
            Form::Operation(operator, parts) => {
                format!("({})", all(parts, &format!(" {} ", operator.sign())))
            }
            _ => node.found().to_string().trim_matches('`').to_owned(),
        }
    }

    #[test]
    fn operators_bind_as_in_the_standard() {
        for (text, expected) in [
            ("1 + 2 * 3 - 4", "((1 + (2 * 3)) - 4)"),
            ("a = 1 or b = 2 and c", "((a = 1) or ((b = 2) and c))"),
            ("a or b or c xor d", "((a or b or c) xor d)"),
            ("a.b | a.c as Age", "(a.b | (a.c as Age))"),
            ("$this in ('x' | 'y' | 'z')", "($this in ('x' | 'y' | 'z'))"),
            ("-a.abs() + {}", "(-a.abs() + {})"),
            ("a.where(b = 'c').d[0]", "a.where((b = 'c')).d[0]"),
            ("(a | b).c(1, true)", "(a | b).c(1, true)"),
            (
                "contains.contains('x') contains @2020-01",
                "(contains.contains('x') contains @2020-01)",
            ),
        ] {
            assert_eq!(shape(&parse(text).unwrap()), expected, "{text}");
        }
    }

    #[test]
    fn faults_tell_the_column() {
        for (text, fault) in [
            ("", "column 1: expected a name or a value, found the end"),
            ("a >= ", "column 6: expected a name or a value, found the end"),
            ("a.", "column 3: expected an element or a function, found the end"),
            ("(a", "column 3: expected `)`, found the end"),
            ("a(b", "column 4: expected `)`, found the end"),
            ("'open", "column 1: expected the closing quote, found the end"),
            ("a b", "column 3: expected an operator or the end, found `b`"),
            ("$that", "column 1: expected `$this`, found `$that`"),
            ("a.深", "column 3: expected a name, a value or an operator, found `深`"),
        ] {
            assert_eq!(parse(text).unwrap_err().to_string(), fault, "{text}");
        }
    }

    #[test]
    fn a_tree_is_never_too_high_for_the_stack() {
        for part in ["(", "-", "a(", "1+", "a.", "a[0]."] {
            let error = parse(&part.repeat(100_000)).unwrap_err();
            assert_eq!(error.fault, SyntaxFault::TooDeep, "{part}");
        }
        let many = vec!["code = 'x'"; 10_000].join(" or ");
        assert!(parse(&many).is_ok());
    }

    proptest::proptest! {
        #[test]
        fn any_text_is_parsed_or_refused(text in "[$@'()\\[\\]{}|.,0-9a-c<>=+*/\\\\ -]{0,60}") {
            let _ = parse(&text);
        }
    }
}
