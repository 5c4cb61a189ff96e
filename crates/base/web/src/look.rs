//! A visitor's language and theme, read from the request.

use std::{collections::BTreeMap, fmt::Display, sync::Arc};

use axum::{
    extract::Query,
    http::{HeaderMap, HeaderValue, Uri, header, request::Parts},
};
use maud::Html;
use medveil_words::{Language, Text};
use percent_encoding::{AsciiSet, CONTROLS, utf8_percent_encode};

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
/// Both cookies last a year.
const COOKIE: &str = "Path=/; Max-Age=31536000; SameSite=Lax";

/// Who is looking at a page, according to the node's API. It selects content, and grants nothing.
#[derive(Debug, Default)]
pub struct Viewer {
    /// The signed-in account.
    pub account: Option<String>,
    pub roles: Vec<String>,
    /// Whether the node shows everything without a sign-in.
    pub trusted: bool,
}

impl Viewer {
    /// Whether the viewer is signed in with this role.
    pub fn has(&self, role: &str) -> bool {
        self.account.is_some() && self.roles.iter().any(|own| own == role)
    }
}

/// The choices of a visitor that concern every page.
#[derive(Clone, Debug)]
pub struct Look {
    pub language: Language,
    pub(crate) theme: Theme,
    /// The path of the page, for the marks in the navigation.
    pub path: String,
    /// The path with its query, to return to after signing in.
    pub address: String,
    pub viewer: Arc<Viewer>,
    /// A warning that is shown above the content.
    pub notice: Option<Box<Html>>,
    /// Whether the visitor has just chosen the language or the colours.
    chosen: (bool, bool),
}

impl Default for Look {
    /// The start page in English.
    fn default() -> Self {
        Self::read(&axum::http::Request::new(()).into_parts().0, &BTreeMap::new())
    }
}

impl Look {
    /// Reads the choices from a request with these parameters.
    pub fn read(parts: &Parts, parameters: &BTreeMap<String, String>) -> Self {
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
            viewer: Arc::default(),
            notice: None,
            chosen: (chosen.is_some(), theme.is_some()),
        }
    }

    pub fn is_chinese(&self) -> bool {
        self.language == Language::Zh
    }

    /// A text in the language of the page.
    pub fn say<'a>(&self, en: &'a str, zh: &'a str) -> &'a str {
        match self.language {
            Language::En => en,
            Language::Zh => zh,
        }
    }

    /// The text in the language of the page.
    pub fn text<'a, S: AsRef<str>>(&self, text: &'a Text<S>) -> &'a str {
        self.say(text.en.as_ref(), text.zh.as_ref())
    }

    /// Adds the cookies for a choice that was just made.
    pub fn remember(&self, headers: &mut HeaderMap) {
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
pub fn part(text: &str) -> impl Display + '_ {
    // A path of dots would mean another folder.
    let text = if text == "." || text == ".." { "-" } else { text };
    utf8_percent_encode(text, RESERVED)
}

/// The parameters of an address. Of one that occurs twice, the last counts. Unreadable ones are
/// ignored.
pub fn parameters(uri: &Uri) -> BTreeMap<String, String> {
    let pairs = Query::<Vec<(String, String)>>::try_from_uri(uri);
    pairs.map(|Query(pairs)| pairs.into_iter().collect()).unwrap_or_default()
}

/// The value of a cookie.
pub fn cookie<'a>(headers: &'a HeaderMap, name: &str) -> Option<&'a str> {
    let cookies = headers.get_all(header::COOKIE).into_iter().filter_map(|it| it.to_str().ok());
    cookies
        .flat_map(|cookies| cookies.split(';'))
        .filter_map(|cookie| cookie.trim().split_once('='))
        .find_map(|(key, value)| (key == name).then_some(value))
}

#[cfg(test)]
mod tests {
    use super::*;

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
