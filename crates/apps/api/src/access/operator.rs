//! Recognises the node's operator, who reads everything without an account.

use axum::http::{HeaderValue, request::Parts};
use medveil_node::OperatorToken;

use super::{origin::appears_local, sessions};

/// How a node recognises its operator. By default, nobody is the operator.
#[derive(Clone, Debug, Default)]
pub struct OperatorAccess {
    /// Local requests with this bearer token are the operator's.
    pub token: Option<OperatorToken>,
    /// Whether local requests need no token. This is unsafe behind a proxy or tunnel, whose
    /// requests can look local.
    pub trust_loopback: bool,
}

impl OperatorAccess {
    /// Whether a request is the operator's.
    pub(super) fn admits(&self, request: &Parts) -> bool {
        let tokens = self.token.as_ref().zip(sessions::token(&request.headers));
        appears_local(request)
            && (self.trust_loopback || tokens.is_some_and(|(own, sent)| own.matches(sent)))
    }

    /// Tells a refused client where the token is, if the client could use it.
    pub(crate) fn hint(&self, request: &Parts) -> Option<HeaderValue> {
        self.token.as_ref().filter(|_| appears_local(request))?.hint().parse().ok()
    }
}
