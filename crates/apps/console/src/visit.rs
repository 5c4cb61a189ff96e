//! A visitor's request: who asks for which page, in which language and colours.

use std::{collections::BTreeMap, convert::Infallible, fmt::Display, sync::Arc};

use axum::{
    extract::FromRequestParts,
    http::{HeaderValue, Method, Uri, header, request::Parts},
    response::{IntoResponse, Response},
};
use medveil_ledger::{AccountId, ChainId, SigningKey, Text};
use medveil_protocol::{
    List, NodeStatus, Notice, Readiness, Session, SessionChallenge, SignIn, Transaction,
    TransactionState, Visitor,
    status::{Report, Tip},
};
use medveil_web::Viewer;
pub(crate) use medveil_web::{Look, parameters, part};
pub(crate) use medveil_words::Language;
use serde::{
    Serialize,
    de::{DeserializeOwned, IgnoredAny},
};
use serde_json::{Value, json};

use crate::{
    Console,
    node::{Ask, Problem},
    page::{self, Page},
    signing::unreadable,
    titles,
    trouble::Trouble,
};

/// A visitor's request for a page.
#[derive(Clone)]
pub(crate) struct Visit {
    console: Console,
    parts: Parts,
    look: Look,
    parameters: BTreeMap<String, String>,
    /// `None` if the API could not identify the visitor when the request arrived.
    visitor: Option<Visitor>,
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
        Ok(match parts.extensions.remove::<Self>() {
            Some(visit) => visit,
            None => Self::new(parts, console).await,
        })
    }
}

impl Visit {
    /// Identifies the visitor, and checks the node's health.
    pub(crate) async fn new(parts: &Parts, console: &Console) -> Self {
        let parameters = parameters(&parts.uri);
        let look = Look::read(parts, &parameters);
        let (console, parts) = (console.clone(), parts.clone());
        let mut visit = Self { console, parts, look, parameters, visitor: None };
        if visit.path.starts_with("/assets/") {
            return visit;
        }
        if let Ok(visitor) = visit.get("sessions/current").await {
            visit.identify(visitor);
        }
        if let (false, reasons) = visit.health().await {
            visit.look.notice =
                Trouble::of(&reasons).map(|trouble| trouble.notice(&visit.look).into());
        }
        visit
    }

    fn identify(&mut self, visitor: Visitor) {
        self.look.viewer = Arc::new(Viewer {
            account: visitor.account.map(|account| account.to_string()),
            roles: visitor.roles.clone(),
            trusted: visitor.trusted,
        });
        self.visitor = Some(visitor);
    }

    pub(crate) fn titles(&self) -> &titles::Cache {
        &self.console.1
    }

    /// A parameter of the page, unless it is empty.
    pub(crate) fn parameter(&self, name: &str) -> Option<&str> {
        self.parameters.get(name).map(|value| value.trim()).filter(|value| !value.is_empty())
    }

    /// Asks the API for a resource. `path` is relative to `/api/v1`, and its parts are made with
    /// [`path!`](crate::visit::path).
    pub(crate) async fn get<T: DeserializeOwned>(&self, path: impl Display) -> Result<T, Fault> {
        self.ask(Method::GET, &format!("/api/v1/{path}"), None).await
    }

    /// The resource, or `None` if there is none.
    pub(crate) async fn find<T: DeserializeOwned>(
        &self,
        path: impl Display,
    ) -> Result<Option<T>, Fault> {
        match self.get(path).await {
            Ok(found) => Ok(Some(found)),
            Err(fault) if fault.problem.status == 404 => Ok(None),
            Err(fault) => Err(fault),
        }
    }

    /// The resource, or `None` if there is none or the visitor may not see it.
    pub(crate) async fn allowed<T: DeserializeOwned>(
        &self,
        path: impl Display,
    ) -> Result<Option<T>, Fault> {
        match self.get(path).await {
            Ok(found) => Ok(Some(found)),
            Err(fault) if matches!(fault.problem.status, 400 | 401 | 403 | 404) => Ok(None),
            Err(fault) => Err(fault),
        }
    }

    /// Gives every item of a list to `take`, the newest first, until that wants no more. The list
    /// may have filters, and no cursor.
    pub(crate) async fn each<T: DeserializeOwned>(
        &self,
        list: &str,
        mut take: impl FnMut(T) -> bool,
    ) -> Result<(), Fault> {
        let mark = if list.contains('?') { '&' } else { '?' };
        let mut cursor = String::new();
        for _ in 0..PARTS {
            let found = self.get::<List<T>>(format!("{list}{mark}limit=500{cursor}")).await?;
            if !found.items.into_iter().all(&mut take) {
                break;
            }
            let Some(next) = found.next.as_deref() else { break };
            cursor = format!("&cursor={}", part(next));
        }
        Ok(())
    }

    /// The items of a list that `wanted` chooses, the newest first.
    pub(crate) async fn all<T: DeserializeOwned>(
        &self,
        list: &str,
        wanted: impl Fn(&T) -> bool,
    ) -> Result<Vec<T>, Fault> {
        let mut found = Vec::new();
        let take = |item: T| {
            found.extend(Some(item).filter(&wanted));
            true
        };
        self.each(list, take).await?;
        Ok(found)
    }

    /// Whether the node is ready. With it come its warnings if so, and the reasons if not.
    pub(crate) async fn health(&self) -> (bool, Vec<Notice>) {
        match self.ask::<Readiness>(Method::GET, "/readyz", None).await {
            Ok(ready) => (true, ready.warnings),
            Err(fault) => (false, fault.problem.reasons()),
        }
    }

    pub(crate) async fn status(&self) -> Result<Report, Fault> {
        Ok(self.get::<NodeStatus>("status").await?.report)
    }

    /// The chain and its last block.
    pub(crate) async fn tip(&self) -> Result<(ChainId, Tip), Fault> {
        let status = self.status().await?;
        status.chain_id.parse().ok().zip(status.tip).ok_or_else(|| unreadable(self))
    }

    /// The visitor, if signed in.
    pub(crate) async fn session(&self) -> Result<Option<Visitor>, Fault> {
        let visitor = match &self.visitor {
            Some(visitor) => Some(visitor.clone()),
            None => self.allowed::<Visitor>("sessions/current").await?,
        };
        Ok(visitor.filter(|visitor| visitor.account.is_some()))
    }

    /// A transaction, or `None` while it waits for a block. A query may follow the id.
    pub(crate) async fn transaction(&self, id: impl Display) -> Result<Option<Transaction>, Fault> {
        Ok(match self.get::<TransactionState>(format!("transactions/{id}")).await? {
            TransactionState::Final(transaction) => Some(transaction),
            _ => None,
        })
    }

    /// Sends a body to the API.
    pub(crate) async fn post<T: DeserializeOwned>(
        &self,
        path: impl Display,
        body: impl Serialize,
    ) -> Result<T, Fault> {
        self.ask(Method::POST, &format!("/api/v1/{path}"), Some(json!(body))).await
    }

    /// The same visit as the account whose first key this is; `None` if no account has the key now.
    /// The browser does not get this session. [`Self::sign_out`] ends it.
    pub(crate) async fn sign_in(&self, key: &SigningKey) -> Result<Option<Self>, Fault> {
        let asked = self.post::<SessionChallenge>("sessions/challenges", json!({})).await?;
        let account = AccountId::derive(asked.chain, &key.public());
        let body =
            SignIn::new(asked.challenge, account, key.public(), &key.sign_digest(asked.digest));
        let session = match self.post::<Session>("sessions", body).await {
            Err(fault) if fault.problem.code == "access.account" => return Ok(None),
            session => session?,
        };
        let bearer = HeaderValue::from_str(&format!("Bearer {}", session.token.expose_secret()));
        let mut visit = self.clone();
        visit.identify(session.visitor.clone());
        visit.parts.headers.insert(header::AUTHORIZATION, bearer.map_err(|_| unreadable(self))?);
        Ok(Some(visit))
    }

    /// Ends the session of [`Self::sign_in`].
    pub(crate) async fn sign_out(self) {
        // If that fails, the session ends by itself. Nobody has its token.
        let _ = self.ask::<IgnoredAny>(Method::DELETE, "/api/v1/sessions/current", None).await;
    }

    async fn ask<T: DeserializeOwned>(
        &self,
        method: Method,
        path: &str,
        body: Option<Value>,
    ) -> Result<T, Fault> {
        let Ok(uri) = path.parse::<Uri>() else {
            return Err(self.fault(Problem::new(400, "request.malformed", UNREADABLE)));
        };
        let mut parts = self.parts.clone();
        (parts.method, parts.uri) = (method, uri);
        let answer = self.console.0.ask(Ask { parts, body }).await;
        let answer = answer.map_err(|problem| self.fault(problem))?;
        serde_json::from_value(answer).map_err(|_| unreadable(self))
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

const UNREADABLE: Text = Text { en: "Invalid address", zh: "网址无效" };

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

    /// An event at a height, about an object of its own.
    pub(crate) fn event(height: u64) -> medveil_protocol::Event {
        let event = serde_json::json!({
            "id": format!("{height}:0"), "height": height, "index": 0, "time_ms": height * 10,
            "kind": "governance.proposed", "organisation": "hospital-1",
            "object": format!("proposal/{height}"), "facts": {},
        });
        serde_json::from_value(event).unwrap()
    }
}
