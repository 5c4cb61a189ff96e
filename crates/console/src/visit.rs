//! A visitor's request: who asks for which page, in which language and colours.

use std::{collections::BTreeMap, convert::Infallible, fmt::Display};

use axum::{
    extract::FromRequestParts,
    http::{HeaderValue, Method, Uri, header, request::Parts},
    response::{IntoResponse, Response},
};
use medveil_ledger::{Canonical as _, SigningKey, Text};
pub(crate) use medveil_web::{Look, parameters, part};
pub(crate) use medveil_words::Language;
use serde_json::{Value, json};

use crate::{
    Console,
    node::{Ask, Problem},
    page::{self, Page},
    parts,
    signing::unreadable,
    trouble::Trouble,
};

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
        visit.look.notice = Trouble::of(&health).map(|trouble| trouble.notice(&visit.look).into());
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
        Page::new(&page::SITE, self.look.clone(), title.into())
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

#[cfg(test)]
pub(crate) mod tests {
    /// An English page, for tests of its parts.
    pub(crate) fn look() -> super::Look {
        super::Look::default()
    }
}
