//! The requests that pages make of the API.

use std::{future::Future, pin::Pin};

use axum::http::request::Parts;
use medveil_ledger::Text;
use medveil_protocol::{Notice, build};
use serde_json::Value;

/// A request of the API for a visitor of a page.
pub struct Ask {
    /// The request of the visitor, with the method and path of the API instead of those of the
    /// page. Its headers and extensions say who the visitor is.
    pub parts: Parts,
    /// The body, if there is one.
    pub body: Option<Value>,
}

/// The answer to a request.
pub type Answer = Pin<Box<dyn Future<Output = Result<Value, Problem>> + Send>>;

/// A node's API, as pages use it.
pub trait Node: Send + Sync + 'static {
    /// Answers a request of the API.
    fn ask(&self, ask: Ask) -> Answer;
}

/// The reason why a request of the API has failed.
#[derive(Clone, Debug)]
pub struct Problem {
    /// The HTTP status.
    pub status: u16,
    /// The name for programs.
    pub code: String,
    /// The reason for people.
    pub title: Text<String>,
    /// The exact fault, in English.
    pub detail: String,
    /// All that the API has answered.
    pub answer: Box<Value>,
}

impl Problem {
    /// Reads a problem from the API's answer.
    pub fn read(status: u16, answer: &Value) -> Self {
        let text = |field: &str| answer[field].as_str().unwrap_or_default().to_owned();
        let title = Text { en: text("title"), zh: text("title_zh") };
        Self {
            status,
            code: text("code"),
            title,
            detail: text("detail"),
            answer: Box::new(answer.clone()),
        }
    }

    /// The reasons why a node is not ready. Like [`Self::read`], this accepts missing fields.
    pub(crate) fn reasons(&self) -> Vec<Notice> {
        let notice = |line: &Value| {
            let text = |field: &str| line[field].as_str().map(str::to_owned);
            let detail = text("detail").unwrap_or_default();
            let detail_zh = text("detail_zh").unwrap_or_else(|| detail.clone());
            build!(Notice { reason: text("reason").unwrap_or_default(), detail, detail_zh })
        };
        self.answer["reasons"].as_array().into_iter().flatten().map(notice).collect()
    }

    /// A problem of the pages themselves.
    pub(crate) fn new(status: u16, code: &str, title: Text) -> Self {
        let title = Text { en: title.en.to_owned(), zh: title.zh.to_owned() };
        Self { status, code: code.to_owned(), title, detail: String::new(), answer: Box::default() }
    }
}
