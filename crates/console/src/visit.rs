//! A visitor's request: who asks for which page, in which language and colours.

use std::{collections::BTreeMap, convert::Infallible, fmt::Display};

use axum::{
    extract::{FromRequestParts, Query},
    http::{HeaderMap, HeaderValue, Method, Uri, header, request::Parts},
    response::{IntoResponse, Response},
};
use medveil_ledger::{Canonical as _, SigningKey, Text};
pub(crate) use medveil_words::Language;
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};
use serde_json::{Value, json};

use crate::{
    Console,
    node::{Ask, Problem},
    page::{self, Page},
    parts,
    signing::unreadable,
    trouble::Trouble,
};

/// The first language of the header `Accept-Language` that the pages have.
fn accepted(headers: &HeaderMap) -> Option<Language> {
    let accepted = headers.get(header::ACCEPT_LANGUAGE)?.to_str().ok()?;
    accepted.split(',').find_map(|range| Language::of_tag(range.trim()))
}

/// The colours of a page.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Theme {
    /// As the system says.
    System,
    Light,
    Dark,
}

impl Theme {
    pub(crate) const fn name(self) -> &'static str {
        match self {
            Theme::System => "system",
            Theme::Light => "light",
            Theme::Dark => "dark",
        }
    }

    fn parse(text: &str) -> Theme {
        [Theme::Light, Theme::Dark]
            .into_iter()
            .find(|theme| theme.name() == text)
            .unwrap_or(Theme::System)
    }
}

/// The cookie with the language.
const LANGUAGE: &str = "medveil-language";
/// The cookie with the colours.
const THEME: &str = "medveil-theme";
/// The cookie of somebody who is signed in, which the API sets.
const SESSION: &str = "medveil-session";
/// Those of language and colours last a year.
const COOKIE: &str = "Path=/; Max-Age=31536000; SameSite=Lax";

/// The choices of a visitor that concern every page.
#[derive(Clone, Debug)]
pub(crate) struct Look {
    pub(crate) language: Language,
    pub(crate) theme: Theme,
    /// The path of the page, for the marks in the navigation.
    pub(crate) path: String,
    /// The same with its query, for whoever signs in and comes back.
    pub(crate) address: String,
    /// Whether the browser has a session. The API alone knows whether it still holds.
    pub(crate) has_session: bool,
    /// The fault that keeps the node from showing the present, if any.
    pub(crate) trouble: Option<Trouble>,
    /// Whether the visitor has just chosen the language or the colours.
    chosen: (bool, bool),
}

impl Look {
    /// Reads the choices from a request with these parameters.
    pub(crate) fn read(parts: &Parts, parameters: &BTreeMap<String, String>) -> Self {
        let chosen = parameters.get("lang").and_then(|text| Language::of_tag(text));
        let language = chosen
            .or_else(|| Language::of_tag(cookie(&parts.headers, LANGUAGE)?))
            .or_else(|| accepted(&parts.headers))
            .unwrap_or(Language::En);
        let theme = parameters.get("theme").map(String::as_str);
        Self {
            language,
            theme: Theme::parse(
                theme.or_else(|| cookie(&parts.headers, THEME)).unwrap_or_default(),
            ),
            path: parts.uri.path().to_owned(),
            address: parts.uri.path_and_query().map_or("/", |it| it.as_str()).to_owned(),
            has_session: cookie(&parts.headers, SESSION).is_some_and(|it| !it.is_empty()),
            trouble: None,
            chosen: (chosen.is_some(), theme.is_some()),
        }
    }

    pub(crate) fn is_chinese(&self) -> bool {
        self.language == Language::Zh
    }

    /// A text in the language of the page.
    pub(crate) fn say<'a>(&self, en: &'a str, zh: &'a str) -> &'a str {
        match self.language {
            Language::En => en,
            Language::Zh => zh,
        }
    }

    /// The text in the language of the page.
    pub(crate) fn text<'a, S: AsRef<str>>(&self, text: &'a Text<S>) -> &'a str {
        self.say(text.en.as_ref(), text.zh.as_ref())
    }

    /// Adds the cookies for a choice that was just made.
    pub(crate) fn remember(&self, headers: &mut HeaderMap) {
        let cookies = [
            (self.chosen.0, LANGUAGE, self.language.tag()),
            (self.chosen.1, THEME, self.theme.name()),
        ];
        for (_, name, value) in cookies.into_iter().filter(|(chosen, ..)| *chosen) {
            if let Ok(cookie) = HeaderValue::from_str(&format!("{name}={value}; {COOKIE}")) {
                headers.append(header::SET_COOKIE, cookie);
            }
        }
    }
}

/// A visitor's request for a page.
#[derive(Clone)]
pub(crate) struct Visit {
    console: Console,
    parts: Parts,
    look: Look,
    parameters: BTreeMap<String, String>,
}

impl std::ops::Deref for Visit {
    type Target = Look;

    fn deref(&self) -> &Look {
        &self.look
    }
}

impl FromRequestParts<Console> for Visit {
    type Rejection = Infallible;

    async fn from_request_parts(parts: &mut Parts, console: &Console) -> Result<Self, Infallible> {
        let parameters = parameters(&parts.uri);
        let look = Look::read(parts, &parameters);
        let mut visit = Self { console: console.clone(), parts: parts.clone(), look, parameters };
        let (_, health) = visit.health().await;
        visit.look.trouble = Trouble::of(&health);
        Ok(visit)
    }
}

impl Visit {
    /// A parameter of the page, unless it is empty.
    pub(crate) fn parameter(&self, name: &str) -> Option<&str> {
        self.parameters.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    /// Asks the API for a resource. `path` is relative to `/api/v1`, and its parts are made with
    /// [`path!`](crate::visit::path).
    pub(crate) async fn get(&self, path: impl Display) -> Result<Value, Fault> {
        self.ask(Method::GET, &format!("/api/v1/{path}"), None).await
    }

    /// The resource, or `None` if there is none.
    pub(crate) async fn find(&self, path: impl Display) -> Result<Option<Value>, Fault> {
        match self.get(path).await {
            Ok(found) => Ok(Some(found)),
            Err(fault) if fault.problem.status == 404 => Ok(None),
            Err(fault) => Err(fault),
        }
    }

    /// The resource, or `None` if there is none or the visitor may not see it.
    pub(crate) async fn allowed(&self, path: impl Display) -> Result<Option<Value>, Fault> {
        match self.get(path).await {
            Ok(found) => Ok(Some(found)),
            Err(fault) if matches!(fault.problem.status, 400 | 401 | 403 | 404) => Ok(None),
            Err(fault) => Err(fault),
        }
    }

    /// Gives every item of a list to `take`, the newest first, until that wants no more. The list
    /// may have filters, and no cursor.
    pub(crate) async fn each(
        &self,
        list: &str,
        mut take: impl FnMut(&Value) -> bool,
    ) -> Result<(), Fault> {
        let mark = if list.contains('?') { '&' } else { '?' };
        let mut cursor = String::new();
        for _ in 0..PARTS {
            let found = self.get(format!("{list}{mark}limit=500{cursor}")).await?;
            if !parts::items(&found).iter().all(&mut take) {
                break;
            }
            let Some(next) = found["next"].as_str() else { break };
            cursor = format!("&cursor={}", part(next));
        }
        Ok(())
    }

    /// The items of a list that `wanted` chooses, the newest first.
    pub(crate) async fn all(
        &self,
        list: &str,
        wanted: impl Fn(&Value) -> bool,
    ) -> Result<Vec<Value>, Fault> {
        let mut found = Vec::new();
        let take = |item: &Value| {
            found.extend(wanted(item).then(|| item.clone()));
            true
        };
        self.each(list, take).await?;
        Ok(found)
    }

    /// Whether the node can be relied on, with the reasons against it and its warnings.
    pub(crate) async fn health(&self) -> (bool, Value) {
        match self.ask(Method::GET, "/readyz", None).await {
            Ok(health) => (true, health),
            Err(fault) => (false, *fault.problem.answer),
        }
    }

    /// Sends a body to the API.
    pub(crate) async fn post(&self, path: impl Display, body: Value) -> Result<Value, Fault> {
        self.ask(Method::POST, &format!("/api/v1/{path}"), Some(body)).await
    }

    /// The same visit as the account whose first key this is; `None` if no account has the key now.
    /// The browser does not get this session. [`Self::sign_out`] ends it.
    pub(crate) async fn sign_in(&self, key: &SigningKey) -> Result<Option<Self>, Fault> {
        let asked = self.post("sessions/challenges", json!({})).await?;
        let digest = asked["digest"].as_str().and_then(|digest| digest.parse().ok());
        let signature = key.sign_digest(digest.ok_or_else(|| unreadable(self))?);
        let signature = hex::encode(signature.encode());
        let body =
            json!({ "challenge": asked["challenge"], "key": key.public(), "signature": signature });
        let session = match self.post("sessions", body).await {
            Err(fault) if fault.problem.code == "access.account" => return Ok(None),
            session => session?,
        };
        let bearer = HeaderValue::from_str(&format!("Bearer {}", parts::text(&session["token"])));
        let mut visit = self.clone();
        visit.parts.headers.insert(header::AUTHORIZATION, bearer.map_err(|_| unreadable(self))?);
        Ok(Some(visit))
    }

    /// Ends the session of [`Self::sign_in`].
    pub(crate) async fn sign_out(self) {
        // If that fails, the session ends by itself. Nobody has its token.
        let _ = self.ask(Method::DELETE, "/api/v1/sessions/current", None).await;
    }

    async fn ask(&self, method: Method, path: &str, body: Option<Value>) -> Result<Value, Fault> {
        let Ok(uri) = path.parse::<Uri>() else {
            return Err(self.fault(Problem::new(400, "request.malformed", UNREADABLE)));
        };
        let mut parts = self.parts.clone();
        (parts.method, parts.uri) = (method, uri);
        self.console.0.ask(Ask { parts, body }).await.map_err(|problem| self.fault(problem))
    }

    /// The page about a problem.
    pub(crate) fn fault(&self, problem: Problem) -> Fault {
        Fault { look: self.look.clone(), problem: Box::new(problem) }
    }

    /// A page with this title.
    pub(crate) fn page(&self, title: impl Into<String>) -> Page {
        Page::new(self.look.clone(), title.into())
    }
}

/// The most parts of a list that a page reads, each with 500 items.
const PARTS: usize = 40;

const UNREADABLE: Text = Text { en: "The address cannot be read", zh: "地址无法解析" };

/// A problem that is shown as a page.
pub(crate) struct Fault {
    look: Look,
    pub(crate) problem: Box<Problem>,
}

impl IntoResponse for Fault {
    fn into_response(self) -> Response {
        page::fault(self.look, &self.problem)
    }
}

/// The characters that have a meaning in paths and queries.
const RESERVED: &AsciiSet = &CONTROLS
    .add(b' ')
    .add(b'"')
    .add(b'#')
    .add(b'%')
    .add(b'&')
    .add(b'+')
    .add(b'/')
    .add(b'<')
    .add(b'=')
    .add(b'>')
    .add(b'?')
    .add(b'[')
    .add(b'\\')
    .add(b']')
    .add(b'^')
    .add(b'`')
    .add(b'{')
    .add(b'|')
    .add(b'}');

/// A part of a path or a value in a query, in which every character stands for itself.
pub(crate) fn part(text: &str) -> impl Display + '_ {
    // A path of dots would mean another folder.
    let text = if text == "." || text == ".." { "-" } else { text };
    utf8_percent_encode(text, RESERVED)
}

/// The parameters of an address. Of one that occurs twice, the last counts. Unreadable ones are
/// ignored.
pub(crate) fn parameters(uri: &Uri) -> BTreeMap<String, String> {
    let pairs = Query::<Vec<(String, String)>>::try_from_uri(uri);
    pairs.map(|Query(pairs)| pairs.into_iter().collect()).unwrap_or_default()
}

/// The value of a cookie.
pub(crate) fn cookie<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    let cookies = headers.get_all(header::COOKIE).into_iter().filter_map(|it| it.to_str().ok());
    cookies
        .flat_map(|cookies| cookies.split(';'))
        .filter_map(|cookie| cookie.trim().split_once('='))
        .find_map(|(key, value)| (key == name).then_some(value))
}

#[cfg(test)]
pub(crate) mod tests {
    use super::*;

    /// An English page, for tests of its parts.
    pub(crate) fn look() -> Look {
        Look {
            language: Language::En,
            theme: Theme::System,
            path: "/".to_owned(),
            address: "/".to_owned(),
            has_session: false,
            trouble: None,
            chosen: (false, false),
        }
    }

    #[test]
    fn the_first_known_language_is_taken() {
        let accepted = |text: &str| {
            let mut headers = HeaderMap::new();
            headers.insert(header::ACCEPT_LANGUAGE, HeaderValue::from_str(text).unwrap());
            accepted(&headers)
        };
        assert_eq!(accepted("fr-CH, zh-CN;q=0.9, en;q=0.8"), Some(Language::Zh));
        assert_eq!(accepted("en-GB,zh"), Some(Language::En));
        assert_eq!(accepted("fr"), None);
    }

    #[test]
    fn ids_cannot_change_the_path() {
        assert_eq!(part("a/../b?c=d&e#f").to_string(), "a%2F..%2Fb%3Fc%3Dd%26e%23f");
        assert_eq!(part("..").to_string(), "-");
    }
}
