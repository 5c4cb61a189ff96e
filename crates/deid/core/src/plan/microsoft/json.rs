//! Parses JSON with comments, and keeps each value's span for errors.

use jsonc_parser::ast::{ObjectProp, Value};
use jsonc_parser::common::Ranged as _;
use jsonc_parser::{CollectOptions, ParseOptions, parse_to_ast};

use medveil_anonymity::did_you_mean;

/// Parses JSON that may have comments and trailing commas, but no other extensions.
pub(super) fn parse(text: &str) -> Result<Value<'_>, JsonError> {
    let options = ParseOptions {
        allow_comments: true,
        allow_trailing_commas: true,
        allow_loose_object_property_names: false,
        allow_missing_commas: false,
        allow_single_quoted_strings: false,
        allow_hexadecimal_numbers: false,
        allow_unary_plus_numbers: false,
        allow_bare_decimal_point_numbers: false,
        allow_non_finite_numbers: false,
        allow_extended_string_escapes: false,
    };
    let fail = |offset, message| JsonError { offset, message, help: None };
    let parsed = parse_to_ast(text, &CollectOptions::default(), &options)
        .map_err(|error| fail(error.range().start, error.kind().to_string()))?;
    parsed.value.ok_or_else(|| fail(0, "the configuration is empty".to_owned()))
}

/// An error at a byte of the text.
#[derive(Debug)]
pub(super) struct JsonError {
    pub(super) offset: usize,
    pub(super) message: String,
    pub(super) help: Option<String>,
}

impl JsonError {
    pub(super) fn help(mut self, help: impl Into<String>) -> Self {
        self.help = Some(help.into());
        self
    }
}

/// A JSON value with its place in the text.
#[derive(Clone, Copy)]
pub(super) struct JsonNode<'a>(pub(super) &'a Value<'a>);

impl<'a> JsonNode<'a> {
    pub(super) fn offset(self) -> usize {
        self.0.start()
    }

    pub(super) fn fault(self, message: impl Into<String>) -> JsonError {
        JsonError { offset: self.offset(), message: message.into(), help: None }
    }

    pub(super) fn is_null(self) -> bool {
        matches!(self.0, Value::NullKeyword(_))
    }

    pub(super) fn to_json(self) -> serde_json::Value {
        self.0.clone().into()
    }

    /// The other tool also accepts numbers in quotes.
    fn digits(self) -> &'a str {
        match self.0 {
            Value::NumberLit(number) => number.value,
            Value::StringLit(text) => &text.value,
            _ => "",
        }
    }

    pub(super) fn text(self, what: &str) -> Result<String, JsonError> {
        let text = self.0.as_string_lit().map(|text| text.value.to_string());
        text.ok_or_else(|| self.fault(format!("{what} must be a string")))
    }

    pub(super) fn boolean(self, what: &str) -> Result<bool, JsonError> {
        let value = self.0.as_boolean_lit().map(|literal| literal.value);
        value.ok_or_else(|| self.fault(format!("{what} must be `true` or `false`")))
    }

    pub(super) fn number(self, what: &str) -> Result<f64, JsonError> {
        let text = self.digits();
        text.parse::<f64>()
            .ok()
            .filter(|n| n.is_finite())
            .ok_or_else(|| self.fault(format!("{what} must be a number")))
    }

    pub(super) fn integer(self, what: &str) -> Result<i64, JsonError> {
        self.digits().parse().map_err(|_| self.fault(format!("{what} must be a whole number")))
    }

    pub(super) fn choice(
        self,
        what: &str,
        words: &[&'static str],
    ) -> Result<&'static str, JsonError> {
        let found = self.text(what)?;
        words.iter().copied().find(|word| word.eq_ignore_ascii_case(&found)).ok_or_else(|| {
            let mut fault =
                self.fault(format!("{what} must be one of {}, not `{found}`", words.join(", ")));
            fault.help = did_you_mean(&found, words.iter().copied()).map(|help| help.to_string());
            fault
        })
    }

    pub(super) fn array(self, what: &str) -> Result<Vec<JsonNode<'a>>, JsonError> {
        let array =
            self.0.as_array().ok_or_else(|| self.fault(format!("{what} must be a list")))?;
        Ok(array.elements.iter().map(JsonNode).collect())
    }

    pub(super) fn object(self, what: &str) -> Result<Object<'a>, JsonError> {
        let object =
            self.0.as_object().ok_or_else(|| self.fault(format!("{what} must be an object")))?;
        let object = Object(&object.properties);
        for (i, (name, node)) in object.entries().enumerate() {
            if object.names().take(i).any(|earlier| earlier == name) {
                return Err(node.fault(format!("`{name}` is given twice")));
            }
        }
        Ok(object)
    }
}

/// A JSON object with its members in order.
pub(super) struct Object<'a>(&'a [ObjectProp<'a>]);

impl<'a> Object<'a> {
    pub(super) fn get(&self, name: &str) -> Option<JsonNode<'a>> {
        self.entries().find(|(found, _)| found.eq_ignore_ascii_case(name)).map(|(_, node)| node)
    }

    pub(super) fn names(&self) -> impl Iterator<Item = &str> {
        self.entries().map(|(name, _)| name)
    }

    pub(super) fn entries(&self) -> impl Iterator<Item = (&str, JsonNode<'a>)> {
        self.0.iter().map(|member| (member.name.as_str(), JsonNode(&member.value)))
    }
}
