//! Validates responses against the OpenAPI description.
//!
//! This is stricter than a JSON Schema library: a member that the description lacks is an error,
//! and so is a keyword that is not checked here.

use std::{cell::RefCell, collections::HashMap};

use regex::Regex;
use serde_json::Value;

use crate::fixture::{Answer, Server};

pub struct Description {
    document: Value,
    patterns: RefCell<HashMap<String, Regex>>,
}

impl Description {
    pub fn fetch(server: &Server) -> Self {
        Self { document: server.ok("/api/v1/openapi.json"), patterns: RefCell::default() }
    }

    /// Checks the status, media type and body of a response to an operation.
    #[track_caller]
    pub fn check(&self, method: &str, route: &str, answer: &Answer) {
        let responses = &self.document["paths"][route][method]["responses"];
        let class = &responses[format!("{}XX", answer.status / 100)];
        let response = responses.get(answer.status.to_string()).unwrap_or(class);
        let schema = &response["content"][&answer.media_type]["schema"];
        assert!(!schema.is_null(), "{method} {route}: {} {}", answer.status, answer.media_type);
        if answer.media_type.ends_with("json") {
            assert_eq!(self.validate(schema, &answer.json()), Ok(()), "{method} {route}");
        }
    }

    pub fn validate(&self, schema: &Value, value: &Value) -> Result<(), String> {
        let Some(keywords) = schema.as_object() else {
            return if *schema == true { Ok(()) } else { Err("is not described".into()) };
        };
        for (keyword, rule) in keywords {
            if keyword == "$ref" {
                let target = self.document.pointer(&rule.as_str().unwrap()[1..]).unwrap();
                self.validate(target, value)?;
            } else if !self.satisfies(keyword, rule, value) {
                return Err(format!("{value} violates {keyword} {rule}"));
            }
        }
        // A schema without a type only refers to others, which have checked the children.
        if !keywords.contains_key("type") {
            return Ok(());
        }
        for (name, member) in value.as_object().into_iter().flatten() {
            let mut patterns = schema["patternProperties"].as_object().into_iter().flatten();
            let by_pattern = patterns.find(|(pattern, _)| self.matches(pattern, name));
            let found = schema["properties"].get(name).or(by_pattern.map(|(_, found)| found));
            self.validate(found.unwrap_or(&schema["additionalProperties"]), member)
                .map_err(|error| format!("{name}: {error}"))?;
        }
        for (index, item) in value.as_array().into_iter().flatten().enumerate() {
            self.validate(schema["prefixItems"].get(index).unwrap_or(&schema["items"]), item)?;
        }
        Ok(())
    }

    fn satisfies(&self, keyword: &str, rule: &Value, value: &Value) -> bool {
        let mut rules = rule.as_array().map_or(std::slice::from_ref(rule), Vec::as_slice).iter();
        let size = match value {
            Value::String(text) => Some(text.chars().count() as f64),
            Value::Array(items) => Some(items.len() as f64),
            other => other.as_f64(),
        };
        match keyword {
            "type" => rules.any(|name| name == type_name(value)),
            "enum" | "const" => rules.any(|allowed| allowed == value),
            "anyOf" => rules.any(|schema| self.validate(schema, value).is_ok()),
            "oneOf" => rules.filter(|schema| self.validate(schema, value).is_ok()).count() == 1,
            "required" => value.as_object().is_none_or(|members| {
                rules.all(|name| members.contains_key(name.as_str().unwrap()))
            }),
            "pattern" => {
                value.as_str().is_none_or(|text| self.matches(rule.as_str().unwrap(), text))
            }
            "minimum" | "minLength" | "minItems" => size.is_none() || size >= rule.as_f64(),
            "maximum" | "maxLength" | "maxItems" => size <= rule.as_f64(),
            "uniqueItems" => value.as_array().is_none_or(|items| {
                items.iter().enumerate().all(|(index, item)| !items[..index].contains(item))
            }),
            "properties" | "patternProperties" | "additionalProperties" => true,
            "items" | "prefixItems" => true,
            "description" | "examples" | "default" | "format" | "contentEncoding" => true,
            _ => panic!("`{keyword}` is not checked"),
        }
    }

    fn matches(&self, pattern: &str, text: &str) -> bool {
        let mut patterns = self.patterns.borrow_mut();
        patterns
            .entry(pattern.into())
            .or_insert_with(|| Regex::new(pattern).unwrap())
            .is_match(text)
    }
}

fn type_name(value: &Value) -> &'static str {
    match value {
        Value::Null => "null",
        Value::Bool(_) => "boolean",
        Value::Number(number) if number.is_f64() => "number",
        Value::Number(_) => "integer",
        Value::String(_) => "string",
        Value::Array(_) => "array",
        Value::Object(_) => "object",
    }
}
