//! The text of a place or notation: `name(argument, "quoted argument")`.

use std::fmt;

pub(super) struct Call {
    pub(super) name: String,
    pub(super) arguments: Vec<Argument>,
}

pub(super) struct Argument {
    pub(super) text: String,
    /// Whether an unquoted `*` follows the text.
    pub(super) is_prefix: bool,
}

impl Call {
    pub(super) fn new(name: &str, texts: impl IntoIterator<Item: ToString>) -> Call {
        let arguments =
            texts.into_iter().map(|text| Argument { text: text.to_string(), is_prefix: false });
        Call { name: name.to_owned(), arguments: arguments.collect() }
    }

    /// The brackets may be left out if there are no arguments. Full-width punctuation counts too.
    pub(super) fn parse(text: &str) -> Option<Call> {
        let (name, inside) = text.trim().split_once(['(', '（']).unwrap_or((text, ")"));
        let mut rest = inside.strip_suffix([')', '）'])?.trim();
        let mut arguments = Vec::new();
        while !rest.is_empty() {
            let (argument, after) = Argument::parse(rest)?;
            arguments.push(argument);
            rest = match after.trim_start() {
                "" => "",
                more => more.strip_prefix(COMMAS)?.trim_start(),
            };
        }
        Some(Call { name: name.trim().to_lowercase(), arguments })
    }

    /// The arguments, where a star has no special meaning.
    pub(super) fn texts(&self) -> Vec<String> {
        self.arguments.iter().map(|it| [&it.text, it.star()].concat()).collect()
    }
}

impl Argument {
    /// The first argument, and the text after it.
    fn parse(text: &str) -> Option<(Argument, &str)> {
        if !text.starts_with('"') {
            let (own, after) = text.split_at(text.find(COMMAS).unwrap_or(text.len()));
            let prefix = own.trim_end().strip_suffix('*');
            let text = prefix.unwrap_or(own.trim_end()).to_owned();
            return Some((Argument { text, is_prefix: prefix.is_some() }, after));
        }

        // As in CSV, a quote within quotes is doubled.
        let mut pieces = Vec::new();
        let mut rest = text;
        while let Some(opened) = rest.strip_prefix('"') {
            let (piece, after) = opened.split_once('"')?;
            pieces.push(piece);
            rest = after;
        }
        let argument = Argument { text: pieces.join("\""), is_prefix: rest.starts_with('*') };
        Some((argument, rest.strip_prefix('*').unwrap_or(rest)))
    }

    fn star(&self) -> &'static str {
        if self.is_prefix { "*" } else { "" }
    }
}

impl fmt::Display for Call {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let arguments: Vec<String> = self.arguments.iter().map(Argument::to_string).collect();
        write!(f, "{}({})", self.name, arguments.join(", "))
    }
}

impl fmt::Display for Argument {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let text = self.text.as_str();
        if text.is_empty() || text.trim() != text || text.contains([',', '，', '"', '*']) {
            write!(f, "\"{}\"{}", text.replace('"', "\"\""), self.star())
        } else {
            write!(f, "{text}{}", self.star())
        }
    }
}

const COMMAS: [char; 2] = [',', '，'];
