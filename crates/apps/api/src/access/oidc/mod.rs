//! Single sign-on: the authorization code flow of OpenID Connect, with PKCE.
//!
//! The provider says who the visitor is, and the staff directory says which account is theirs. The
//! session gets those roles of the account that the visitor's groups allow. It cannot sign
//! transactions.

mod claims;
mod id_token;
mod provider;

use std::{sync::Arc, time::Duration, time::Instant};

use axum::{
    Router,
    extract::{Query, State},
    http::{header, request::Parts},
    response::{Html, IntoResponse, Redirect, Response},
    routing::get,
};
use maud::{DOCTYPE, html};
use medveil_ledger::Digest;
use medveil_node::oidc::OidcSettings;
use serde::Deserialize;
use tokio::sync::Semaphore;

use super::{
    level::Roles,
    origin::Origin,
    sessions::{CHALLENGE_LASTS, COOKIE, cookie},
    visitor::Visitor,
};
use crate::{app::App, problem::Problem, staff};
use provider::Provider;

/// The routes that browsers visit, if the node has a provider.
pub(crate) fn routes(app: &App) -> Router {
    let Some(settings) = app.node().oidc() else { return Router::new() };
    let calls = Arc::new(Semaphore::new(MAX_CALLS));
    Router::new().route("/sign-in/oidc", get(start)).route(CALLBACK, get(finish)).with_state(Flow {
        app: app.clone(),
        settings,
        calls,
    })
}

#[derive(Clone)]
struct Flow {
    app: App,
    settings: Arc<OidcSettings>,
    calls: Arc<Semaphore>,
}

impl Flow {
    /// Calls the provider on a thread that may block, within the visitor's rate limit.
    async fn call<T: Send + 'static>(
        &self,
        request: &Parts,
        call: impl FnOnce(Provider) -> Result<T, Error> + Send + 'static,
    ) -> Result<T, Error> {
        if let Some(origin) = Origin::of(&Visitor::Public, request) {
            self.app.rates().count(origin, Instant::now())?;
        }
        let permit = self.calls.clone().try_acquire_owned().map_err(Error::unavailable)?;
        let settings = self.settings.clone();
        let called = tokio::task::spawn_blocking(move || {
            let _permit = permit;
            call(Provider::discover(settings)?)
        });
        called.await.map_err(Error::unavailable)?
    }

    fn cookie(&self, name: &str, value: &str, same_site: &str, lasts: Duration) -> String {
        let secure = if self.settings.node_url.is_https() { "; Secure" } else { "" };
        let seconds = lasts.as_secs();
        format!("{name}={value}; Path=/; Max-Age={seconds}; HttpOnly; SameSite={same_site}{secure}")
    }
}

/// The one-time secret of a sign-in. The browser keeps it in a cookie, which binds `state`, `nonce`
/// and the PKCE verifier to that browser.
#[derive(Clone, Copy)]
struct Attempt(Digest);

impl Attempt {
    fn derive(self, purpose: &str) -> String {
        Digest::of("medveil/oidc/1", &[&self.0.0, purpose.as_bytes()]).to_string()
    }
}

#[derive(Deserialize)]
struct Start {
    next: Option<String>,
}

#[derive(Deserialize)]
struct Callback {
    code: Option<String>,
    state: Option<String>,
    error: Option<String>,
    error_description: Option<String>,
}

async fn start(
    State(flow): State<Flow>,
    Query(query): Query<Start>,
    request: Parts,
) -> Result<Response, Error> {
    let app = flow.app.clone();
    let (attempt, url) = flow
        .call(&request, move |provider| {
            let attempt = Attempt(app.sessions().challenge()?);
            Ok((attempt, provider.authorization_url(attempt)))
        })
        .await?;
    let next = query.next.filter(|next| next.len() <= 1024).unwrap_or_default();
    let value = format!("{}.{}", attempt.0, hex::encode(next));
    let cookie = flow.cookie(ATTEMPT_COOKIE, &value, "Lax", CHALLENGE_LASTS);
    Ok(([(header::SET_COOKIE, cookie)], NO_STORE, Redirect::to(&url)).into_response())
}

async fn finish(
    State(flow): State<Flow>,
    Query(query): Query<Callback>,
    request: Parts,
) -> Result<Response, Error> {
    let app = &flow.app;
    let saved = cookie(&request.headers, ATTEMPT_COOKIE).and_then(|value| {
        let (secret, next) = value.split_once('.')?;
        Some((Attempt(secret.parse().ok()?), String::from_utf8(hex::decode(next).ok()?).ok()?))
    });
    let (attempt, next) = saved.ok_or(Error::Expired)?;
    if query.state != Some(attempt.derive("state")) || !app.sessions().take(&attempt.0) {
        return Err(Error::Expired);
    }
    let code = query.code.ok_or_else(|| {
        let cause = provider_error(query.error.as_deref(), query.error_description.as_deref());
        Error::Rejected(format!("the provider gave no code: {cause}"))
    })?;
    let identity = flow.call(&request, move |provider| provider.identify(attempt, &code)).await?;
    let accounts = staff::with_login(app, |login| identity.login.matches(login)).await?;
    let no_account = || Error::NoAccount(identity.login.text.clone());
    let [(id, account)] = accounts.as_slice() else { return Err(no_account()) };
    // As with a signature, the session ends when this key is replaced.
    let key = *account.keys.iter().next().ok_or_else(no_account)?.0;
    let allowed = Roles::ALL.filter(|role| {
        let mapped = identity.groups.iter().filter_map(|group| flow.settings.groups.get(group));
        mapped.flatten().any(|mapped| mapped.as_str() == role.name())
    });
    let (token, _) = app.sessions().begin(app, *id, key, allowed, SESSION_LASTS).await?;
    let cookie = flow.cookie(COOKIE, &token, "Strict", SESSION_LASTS);
    // After a redirect from another site, the browser would withhold the strict cookie.
    let next = flow.settings.node_url.join(if next.starts_with('/') { &next } else { "/" });
    let page = html! {
        (DOCTYPE) meta name="referrer" content="no-referrer";
        meta http-equiv="refresh" content={ "0;url=" (next) };
        title { "Medveil" } a href=(next) { "Continue 继续" }
    };
    Ok(([(header::SET_COOKIE, cookie)], NO_STORE, Html(page.into_string())).into_response())
}

/// A provider's error code and description for the log: short, and with control characters escaped.
fn provider_error(code: Option<&str>, description: Option<&str>) -> String {
    let text = [code.unwrap_or("no error code"), description.unwrap_or_default()].join(" ");
    format!("{:?}", text.trim_end().chars().take(300).collect::<String>())
}

/// Why a sign-in failed. The log gets the details, and the sign-in page explains the kind.
#[derive(Debug, thiserror::Error)]
enum Error {
    #[error("unavailable: {0}")]
    Unavailable(String),
    #[error("rejected: {0}")]
    Rejected(String),
    #[error("the attempt has expired, was used, or began in another browser")]
    Expired,
    /// The administrator needs the login to add the account. It is that of staff, not of a patient.
    #[error("not exactly one open account has the login {0:?}")]
    NoAccount(String),
    #[error("the account is frozen, or no group allows any of its roles")]
    NoRole,
}

impl Error {
    fn unavailable(cause: impl ToString) -> Self {
        Self::Unavailable(cause.to_string())
    }

    fn rejected(cause: impl ToString) -> Self {
        Self::Rejected(cause.to_string())
    }
}

impl From<Problem> for Error {
    fn from(problem: Problem) -> Self {
        if problem.code == "access.account" {
            Self::NoRole
        } else {
            Self::unavailable(problem.code)
        }
    }
}

impl IntoResponse for Error {
    fn into_response(self) -> Response {
        // Anybody can cause `Expired` at any rate.
        if !matches!(self, Self::Expired) {
            tracing::warn!(error = %self, "single sign-on failed");
        }
        let kind = match self {
            Self::Unavailable(_) => "unavailable",
            Self::Rejected(_) => "rejected",
            Self::Expired => "expired",
            Self::NoAccount(_) => "no-account",
            Self::NoRole => "no-role",
        };
        Redirect::to(&format!("/sign-in?error={kind}")).into_response()
    }
}

const CALLBACK: &str = "/sign-in/oidc/callback";
const ATTEMPT_COOKIE: &str = "medveil-oidc";
const NO_STORE: [(&str, &str); 1] = [("cache-control", "no-store")];

/// A change of groups at the provider takes effect after at most this time.
const SESSION_LASTS: Duration = Duration::from_secs(3600);

/// The most threads that may wait for a slow provider.
const MAX_CALLS: usize = 16;
