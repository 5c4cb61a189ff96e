//! The reasons why a request to a node fails.

use medveil_protocol::Refusal;
use serde::de::DeserializeOwned;
use serde_json::Value;

/// A text that is not the address of a node.
#[derive(Debug, thiserror::Error)]
#[error("`{0}`: expected a node URL such as http://HOST:PORT or https://HOST:PORT")]
pub struct AddressError(pub String);

/// The problem with which a node refuses a request (RFC 9457).
#[derive(Clone, Debug)]
pub struct Problem {
    /// The HTTP status.
    pub status: u16,
    /// The reason's name, such as `transaction.nonce_used`.
    pub code: String,
    /// The message.
    pub detail: String,
    /// The reason in Chinese.
    pub chinese: Option<String>,
}

/// The reasons why a request to a node failed.
#[derive(Debug)]
pub enum ClientError {
    /// There was no answer.
    Unreachable(String),
    /// The node refused.
    Problem(Box<Problem>),
    /// The answer is invalid.
    Answer(String),
    /// The node shows this to accounts alone, and none was named.
    NoAccount,
    /// The key of the account cannot be used.
    Key(Box<Refusal>),
}

impl std::fmt::Display for ClientError {
    fn fmt(&self, f: &mut std::fmt::Formatter<'_>) -> std::fmt::Result {
        match self {
            ClientError::Problem(problem) => write!(f, "{} ({})", problem.detail, problem.code),
            ClientError::Unreachable(what) | ClientError::Answer(what) => f.write_str(what),
            ClientError::NoAccount => f.write_str("the node requires authentication"),
            ClientError::Key(refusal) => write!(f, "{refusal}"),
        }
    }
}

impl std::error::Error for ClientError {}

impl ClientError {
    /// Whether the requested object does not exist.
    pub fn is_not_found(&self) -> bool {
        matches!(self, ClientError::Problem(problem) if problem.status == 404)
    }

    /// The reason's name, if the node gave one.
    pub fn code(&self) -> Option<&str> {
        match self {
            ClientError::Problem(problem) => Some(&problem.code),
            _ => None,
        }
    }
}

/// Returns a successful answer, or the problem as an error.
pub(crate) fn successful_answer(
    (status, bytes): (u16, Vec<u8>),
) -> Result<(u16, Vec<u8>), ClientError> {
    if (200..300).contains(&status) {
        return Ok((status, bytes));
    }
    let said: Value = serde_json::from_slice(&bytes).unwrap_or_default();
    let text = |field: &str| said[field].as_str().map(str::to_owned);
    Err(ClientError::Problem(Box::new(Problem {
        status,
        code: text("code").unwrap_or_else(|| format!("http.{status}")),
        detail: text("detail")
            .or_else(|| text("title"))
            .unwrap_or_else(|| format!("status {status}")),
        chinese: text("title_zh"),
    })))
}

/// The name of the reason why a node does not answer now or to this client.
pub(crate) fn code((status, bytes): &(u16, Vec<u8>)) -> Option<String> {
    let said: Value =
        serde_json::from_slice(bytes).ok().filter(|_| matches!(status, 401 | 429 | 503))?;
    said["code"].as_str().map(str::to_owned)
}

/// Whether the node can answer the same request later.
pub(crate) fn is_for_later(answer: &(u16, Vec<u8>)) -> bool {
    let reasons = ["node.behind", "node.busy", "request.too_many"];
    code(answer).is_some_and(|code| reasons.contains(&code.as_str()))
}

/// Whether the node answers only to accounts that have signed in.
pub(crate) fn asks_who_reads(answer: &(u16, Vec<u8>)) -> bool {
    matches!(code(answer).as_deref(), Some("access.sign_in" | "access.session_over"))
}

/// Converts a request body to JSON.
pub(crate) fn encode(body: &impl serde::Serialize) -> Result<Value, ClientError> {
    serde_json::to_value(body)
        .map_err(|error| ClientError::Unreachable(format!("invalid request body: {error}")))
}

/// Converts a response to its type.
pub(crate) fn decode<T: DeserializeOwned>(response: Value) -> Result<T, ClientError> {
    serde_json::from_value(response).map_err(|error| ClientError::Answer(error.to_string()))
}

pub(crate) fn incomplete_answer(field: &str) -> ClientError {
    ClientError::Answer(format!("it lacks `{field}`"))
}
