//! `/api/v1/sessions`: an account signs a challenge with one of its keys, and gets a session.
//!
//! ```text
//!  POST /sessions/challenges --> { challenge, digest, chain }
//!  POST /sessions { challenge, key, signature } --> { token, account, roles, .. } and a cookie
//! ```
//!
//! The account signs the digest of chain and challenge with a domain of its own. So the signature
//! cannot be used for a transaction, nor for another chain.

use axum::{
    extract::{Request, State},
    http::{HeaderValue, header, request::Parts},
    response::Response,
};
use base64::{Engine as _, engine::general_purpose::URL_SAFE_NO_PAD};
use medveil_ledger::{
    AccountId, Canonical as _, Digest, PublicKey, RelyingParty, Signature,
    signature::{Assertion, ed25519, sm2, webauthn},
    state::account::Account,
};
use medveil_node::clock;
use medveil_protocol::{
    Empty, EnrolmentSignIn, Passkey, Session as NewSession, SessionChallenge, SignIn,
    Visitor as Identity, build, enrolment::Code, session_digest,
};

use super::{
    level::{Role, Roles},
    origin::appears_local,
    sessions::{CHALLENGE_LASTS, COOKIE, LASTS, Session, token},
    visitor::Visitor,
};
use crate::{access::origin::WithoutTls, app::App, body, problem::Problem, query::Params, reply};

/// The maximum size of a body: a passkey's assertion in JSON.
const MAX_BODY: usize = 8 << 10;

/// Returns a challenge.
pub(crate) async fn challenge(State(app): State<App>) -> Result<Response, Problem> {
    let challenge = app.sessions().challenge()?;
    let lasts = CHALLENGE_LASTS.as_millis() as u64;
    Ok(reply::json(&build!(SessionChallenge {
        challenge,
        digest: session_digest(app.node().rules().chain(), challenge),
        chain: app.node().rules().chain(),
        until_ms: clock::now_ms() + lasts
    })))
}

fn assertion(passkey: &Passkey) -> Option<Signature> {
    let bytes = |text: &str| URL_SAFE_NO_PAD.decode(text.trim_end_matches('=')).ok();
    Some(Signature::WebAuthn(Box::new(Assertion {
        authenticator_data: bytes(&passkey.authenticator_data)?,
        client_data_json: bytes(&passkey.client_data)?,
        signature: webauthn::from_der(&bytes(&passkey.signature)?)?,
    })))
}

/// Begins a session.
pub(crate) async fn begin(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    Params::read(request.uri(), &[])?;
    let (parts, body) = request.into_parts();
    if parts.extensions.get::<WithoutTls>().is_some() {
        return Err(Problem::of("request.not_encrypted"));
    }
    let body = body::read(&app, false, &parts.headers, body, MAX_BODY).await?;
    let asked: SignIn = serde_json::from_slice(&body.bytes).map_err(|error| {
        // The parser's message is not used, since it could repeat data of the client.
        let (line, column) = (error.line(), error.column());
        Problem::of("request.malformed").detail(format!(
            "expected `challenge`, `key` or `account`, and `signature` or `passkey`; invalid \
             JSON at line {line}, column {column}"
        ))
    })?;
    let signature = match (&asked.signature, &asked.passkey) {
        (Some(text), None) => {
            hex::decode(text).ok().and_then(|bytes| Signature::decode(&bytes).ok())
        }
        (None, Some(passkey)) => assertion(passkey),
        _ => None,
    };
    let refused = || Problem::of("access.signature");
    let signature = signature.ok_or_else(refused)?;
    // Each challenge has one answer, right or wrong.
    if !app.sessions().take(&asked.challenge) {
        return Err(Problem::of("access.challenge"));
    }
    let chain = app.node().rules().chain();
    let digest = session_digest(chain, asked.challenge);
    let party = &app.node().rules().genesis().relying_party;
    // An account that does not exist has no keys, so the answer does not tell whether it does.
    let keys: Vec<PublicKey> = match (asked.key, asked.account) {
        (Some(key), _) => vec![key],
        (None, Some(account)) => {
            let found = super::find::<Account>(&app, &account).await?;
            found.iter().flat_map(|found| found.keys.iter().map(|(key, _)| *key)).collect()
        }
        (None, None) => Vec::new(),
    };
    let key = keys.into_iter().find(|key| holds(party, key, digest, &signature));
    let key = key.ok_or_else(refused)?;
    let account = asked.account.unwrap_or_else(|| AccountId::derive(chain, &key));
    let (token, session) = app.sessions().begin(&app, account, key, Roles::ALL, LASTS).await?;
    with_cookie(&parts, &token, &session)
}

/// Begins a patient's session with an enrolment code, which saves a second passkey prompt. Any
/// other session of that code ends with the enrolment.
pub(crate) async fn enrol(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    Params::read(request.uri(), &[])?;
    let (parts, body) = request.into_parts();
    let body = body::read(&app, false, &parts.headers, body, MAX_BODY).await?;
    let malformed = || Problem::of("request.malformed").detail("expected `code` and `key`");
    let asked: EnrolmentSignIn = serde_json::from_slice(&body.bytes).map_err(|_| malformed())?;
    let key = asked.code.expose_secret().parse::<Code>().map_err(|_| malformed())?.key().public();
    let account = AccountId::derive(app.node().rules().chain(), &key);
    let roles = Roles::ALL.filter(|role| role == Role::Patient);
    let (token, session) = app.sessions().begin(&app, account, key, roles, LASTS).await?;
    app.sessions().expect_key(&token, asked.key);
    with_cookie(&parts, &token, &session)
}

/// The response for a new session.
fn with_cookie(parts: &Parts, token: &str, session: &Session) -> Result<Response, Problem> {
    let answer = build!(NewSession {
        visitor: describe(session),
        token: token.to_owned().into(),
        until_ms: clock::now_ms() + LASTS.as_millis() as u64
    });
    // A browser sends a secure cookie over TLS only, so a local page without TLS gets a plain one.
    // `Origin` reveals TLS in front of a proxy that adds no headers.
    let origin = parts.headers.get(header::ORIGIN);
    let is_plain = appears_local(parts)
        && !origin.is_some_and(|origin| origin.as_bytes().starts_with(b"https:"));
    let secure = if is_plain { "" } else { "; Secure" };
    let cookie = format!(
        "{COOKIE}={token}; Path=/; Max-Age={}; HttpOnly; SameSite=Strict{secure}",
        LASTS.as_secs()
    );
    let mut response = reply::json(&answer);
    let cookie = HeaderValue::from_str(&cookie).map_err(|_| Problem::of("node.not_ready"))?;
    response.headers_mut().insert(header::SET_COOKIE, cookie);
    Ok(response)
}

/// Whether a signature over a digest belongs to a key.
fn holds(party: &RelyingParty, key: &PublicKey, digest: Digest, signature: &Signature) -> bool {
    match (key, signature) {
        (PublicKey::Ed25519(key), Signature::Ed25519(signature)) => {
            ed25519::verify(key, &digest.0, signature)
        }
        (PublicKey::Sm2(key), Signature::Sm2(signature)) => sm2::verify(key, &digest.0, signature),
        (PublicKey::WebAuthn(key), Signature::WebAuthn(assertion)) => {
            webauthn::verify(party, key, digest, assertion).is_ok()
        }
        (PublicKey::WebAuthnRsa(key), Signature::WebAuthnRsa(assertion)) => {
            webauthn::verify_rsa(party, key, digest, assertion).is_ok()
        }
        _ => false,
    }
}

/// Returns who the visitor is.
pub(crate) async fn current(State(app): State<App>, request: Request) -> Result<Response, Problem> {
    let (request, _) = request.into_parts();
    Params::read(&request.uri, &[])?;
    let found = super::recognise(&app, &request).await?;
    let single_sign_on = app.node().oidc().is_some();
    Ok(reply::json(&match found {
        Visitor::Account(session) => describe(&session),
        Visitor::Trusted => build!(Identity {
            account: None,
            organisation: None,
            roles: vec![Role::Operator.name().to_owned()],
            trusted: true,
            single_sign_on
        }),
        Visitor::Public | Visitor::Expired => build!(Identity {
            account: None,
            organisation: None,
            roles: Vec::new(),
            trusted: false,
            single_sign_on
        }),
    }))
}

fn describe(session: &Session) -> Identity {
    build!(Identity {
        account: Some(session.account),
        organisation: Some(session.organisation),
        roles: session.roles.iter().map(|role| role.name().to_owned()).collect(),
        trusted: false,
        single_sign_on: false
    })
}

/// Ends the session.
pub(crate) async fn end(State(app): State<App>, request: Request) -> Response {
    if let Some(token) = token(request.headers()) {
        app.sessions().end(token);
    }
    let mut response = reply::json(&Empty::default());
    let cookie = format!("{COOKIE}=; Path=/; Max-Age=0; HttpOnly; SameSite=Strict");
    if let Ok(cookie) = HeaderValue::from_str(&cookie) {
        response.headers_mut().insert(header::SET_COOKIE, cookie);
    }
    response
}
