//! A node's HTTP API, as a client.
//!
//! A client trusts the answers of its node, which should be that of its own organisation. Evidence
//! for others is exported with a proof (`audit export`).
//!
//! Clients of several nodes of one chain share the highest height that they have [`Seen`]. Every
//! answer states its height, every request names the highest one, and a node that has not reached
//! it waits. So anything written or read at one node is visible at the next.
//!
//! If a node shows something to accounts alone, the client uses the operator token of a local node
//! whose folder it can read. Otherwise it signs in with its [`Identity`].

use std::sync::atomic::{AtomicBool, AtomicU64, Ordering::Relaxed};
use std::sync::{Arc, Mutex, PoisonError};
use std::time::{Duration, Instant};

use medveil_ledger::{AccountId, ChainId, OrganisationId};
use medveil_protocol::{
    AccountRecord, BatchResult, BatchResults, NodeStatus, OperatorToken, Submission, paths,
};
use serde_json::Value;
use ureq::http::Response;
use ureq::{Agent, Body, RequestBuilder};

use crate::error::{
    AddressError, ClientError, Problem, asks_who_reads, code, decode, encode, incomplete_answer,
    is_for_later, successful_answer,
};
use crate::operator::Operator;
use crate::session::{Identity, Session};

/// The largest answer that is read, in bytes: the size of an evidence file.
const MAX_ANSWER: u64 = medveil_protocol::MAX_EVIDENCE_BYTES as u64;

/// The time limit for an answer, in addition to the time that the node is asked to wait.
const TIMEOUT: Duration = Duration::from_secs(30);

/// The time during which a request is repeated if the node is behind or busy.
const RETRY_TIMEOUT: Duration = Duration::from_secs(60);

/// The time between two attempts.
const RETRY_INTERVAL: Duration = Duration::from_millis(200);

/// The highest height that clients of one chain have seen. Clones share it.
#[derive(Clone, Debug, Default)]
pub struct Seen(Arc<AtomicU64>);

/// A client of one node. It keeps its connections open.
#[derive(Clone)]
pub struct Client {
    agent: Agent,
    base: String,
    seen: Seen,
    /// Whether the node's answers state no height. Such a node does not know `after` either.
    ignores_after: Arc<AtomicBool>,
    session: Arc<Session>,
    operator: Arc<Mutex<Option<Operator>>>,
    /// The bytes of the longest answer.
    max_answer: u64,
}

/// The status of a node.
#[derive(Clone, Debug)]
pub struct Status {
    /// The ledger's id of the chain.
    pub chain: ChainId,
    /// The height of the last block; 0 before the first one.
    pub height: u64,
    /// The time of that block, in milliseconds since 1970. The rules use it as the current time.
    pub time_ms: u64,
    /// The height up to which objects and transactions are indexed.
    pub indexed: u64,
    /// The organisation that runs the node.
    pub organisation: Option<OrganisationId>,
}

/// An account in the state of the node.
#[derive(Clone, Debug)]
pub struct AccountState {
    /// The organisation that it acts for.
    pub organisation: OrganisationId,
    /// Its next nonce after the last block.
    pub nonce: u64,
}

impl Client {
    /// Makes a client of the node at `url`, such as `http://127.0.0.1:8080` or
    /// `https://node.hospital.example`, that has seen no height yet.
    ///
    /// # Errors
    /// The address is not an HTTP URL.
    pub fn new(url: &str) -> Result<Self, AddressError> {
        Client::after(url, &Seen::default())
    }

    /// Like [`Client::new`], but shares the seen height, so that it never reads an older state.
    ///
    /// # Errors
    /// The address is not an HTTP URL.
    pub fn after(url: &str, seen: &Seen) -> Result<Self, AddressError> {
        let base = url.trim_end_matches('/');
        let (scheme, host) = base.split_once("://").unwrap_or_default();
        let is_named = !host.is_empty() && !host.contains(['/', '?', '#', ' ', '@']);
        if !["http", "https"].contains(&scheme) || !is_named {
            return Err(AddressError(url.to_owned()));
        }
        let config = Agent::config_builder()
            .http_status_as_error(false)
            .max_redirects(0)
            .proxy(None)
            .timeout_connect(Some(Duration::from_secs(10)));
        let config =
            if scheme == "https" { config.tls_config(medveil_tls::https()) } else { config };
        let config = config.build();
        let (agent, base, seen) = (config.into(), base.to_owned(), seen.clone());
        Ok(Client {
            agent,
            base,
            seen,
            ignores_after: Arc::default(),
            session: Arc::default(),
            operator: Arc::default(),
            max_answer: MAX_ANSWER,
        })
    }

    /// The same client, which signs in with this account where the node asks who reads.
    pub fn signing_in(self, identity: Option<Identity>) -> Self {
        Client { session: Arc::new(Session::new(identity)), ..self }
    }

    /// A client of another node, for the same account.
    ///
    /// # Errors
    /// The address is not an HTTP URL.
    pub fn at(&self, url: &str) -> Result<Self, AddressError> {
        Ok(Client::new(url)?.signing_in(self.session.identity().cloned()))
    }

    /// Ensures that later answers are not older than this height.
    pub fn saw(&self, height: u64) {
        self.seen.0.fetch_max(height, Relaxed);
    }

    /// The JSON under a path such as `/api/v1/status`.
    ///
    /// # Errors
    /// [`ClientError`]: unreachable, refused, or not JSON.
    pub fn get(&self, path: &str) -> Result<Value, ClientError> {
        self.get_within(path, TIMEOUT)
    }

    fn get_within(&self, path: &str, timeout: Duration) -> Result<Value, ClientError> {
        self.json(self.read(path, "application/json", timeout)?)
    }

    /// Reads a path. The answer is not older than the height that was seen.
    fn read(
        &self,
        path: &str,
        accept: &str,
        timeout: Duration,
    ) -> Result<(u16, Vec<u8>), ClientError> {
        let start = Instant::now();
        loop {
            let (seen, ignores_after) =
                (self.seen.0.load(Relaxed), self.ignores_after.load(Relaxed));
            let after = match seen {
                0 => String::new(),
                _ if ignores_after => {
                    self.wait_for_old(seen, start)?;
                    String::new()
                }
                _ => format!("{}after={seen}", if path.contains('?') { '&' } else { '?' }),
            };
            let answer = self.authorised(|base, token| {
                let request = self.agent.get(format!("{base}{path}{after}"));
                let request = with_bearer(request, token).header("accept", accept);
                request.config().timeout_global(Some(timeout)).build().call()
            })?;
            if !after.is_empty() && self.ignores_after.load(Relaxed) {
                // The node ignored `after`, so the answer may be too old.
                continue;
            }
            if !is_for_later(&answer) || start.elapsed() > RETRY_TIMEOUT {
                return Ok(answer);
            }
            std::thread::sleep(RETRY_INTERVAL);
        }
    }

    /// Sends a request, given the node's URL and a bearer token. If the node asks who reads, sends
    /// it again with new credentials.
    fn authorised(
        &self,
        send: impl Fn(&str, Option<&str>) -> Result<Response<Body>, ureq::Error>,
    ) -> Result<(u16, Vec<u8>), ClientError> {
        let operator = || self.operator.lock().unwrap_or_else(PoisonError::into_inner);
        let (known, token) = (operator().clone(), self.session.token());
        let response = match &known {
            Some(known) => send(&known.base, Some(known.token.expose_secret())),
            None => send(&self.base, token.as_deref()),
        };
        let hint = response.as_ref().ok().and_then(|response| {
            Some(response.headers().get(OperatorToken::HEADER)?.to_str().ok()?.to_owned())
        });
        let answer = self.answered(response)?;
        if !asks_who_reads(&answer) {
            return Ok(answer);
        }
        // The file is read again after every refusal, since a restart changes the token.
        let found = hint.and_then(|hint| Operator::find(&self.base, &hint));
        operator().clone_from(&found);
        if let Some(found) = found {
            let answer = self.answered(send(&found.base, Some(found.token.expose_secret())))?;
            if !asks_who_reads(&answer) {
                return Ok(answer);
            }
            *operator() = None;
        }
        self.session.begin(token.as_deref(), |path, body| self.post_json(path, body))?;
        self.answered(send(&self.base, self.session.token().as_deref()))
    }

    /// Sends JSON to a path that changes something on the node alone.
    ///
    /// # Errors
    /// [`ClientError`]: unreachable, refused, or not JSON.
    pub fn post_to_node(&self, path: &str, body: &Value) -> Result<Value, ClientError> {
        self.post_within(path, body, TIMEOUT)
    }

    /// Like [`Client::post_to_node`], with the answer byte for byte.
    ///
    /// # Errors
    /// [`ClientError`]: unreachable or refused.
    pub fn post_for_file(&self, path: &str, body: &Value) -> Result<Vec<u8>, ClientError> {
        Ok(successful_answer(self.post_authorised(path, body, TIMEOUT)?)?.1)
    }

    /// Like [`Client::post_to_node`], for an answer that takes long.
    ///
    /// # Errors
    /// [`ClientError`]: unreachable, refused, or not JSON.
    pub fn post_within(
        &self,
        path: &str,
        body: &Value,
        timeout: Duration,
    ) -> Result<Value, ClientError> {
        self.json(self.post_authorised(path, body, timeout)?)
    }

    fn post_authorised(
        &self,
        path: &str,
        body: &Value,
        timeout: Duration,
    ) -> Result<(u16, Vec<u8>), ClientError> {
        self.authorised(|base, token| {
            let request = with_bearer(self.agent.post(format!("{base}{path}")), token);
            let request = request.header("content-type", "application/json");
            request.config().timeout_global(Some(timeout)).build().send(body.to_string())
        })
    }

    /// Sends JSON to a path that changes nothing on the ledger.
    fn post_json(&self, path: &str, body: &Value) -> Result<Value, ClientError> {
        let request = self.agent.post(format!("{}{path}", self.base));
        let request = request.header("content-type", "application/json");
        let request = request.config().timeout_global(Some(TIMEOUT)).build();
        self.json(self.answered(request.send(body.to_string()))?)
    }

    /// Waits until a node that does not know `after` has reached a height.
    fn wait_for_old(&self, height: u64, start: Instant) -> Result<(), ClientError> {
        loop {
            let request = self.agent.get(format!("{}{}", self.base, &*paths::status()));
            let status =
                self.answered(request.config().timeout_global(Some(TIMEOUT)).build().call())?;
            let indexed = self.json(status)?["indexed"].as_u64().unwrap_or(0);
            if indexed >= height {
                return Ok(());
            }
            if start.elapsed() > RETRY_TIMEOUT {
                return Err(ClientError::Problem(Box::new(Problem {
                    status: 503,
                    code: "node.behind".to_owned(),
                    detail: format!("the node is at height {indexed}, another was at {height}"),
                    chinese: Some("节点尚未到达客户端已见的高度".to_owned()),
                })));
            }
            std::thread::sleep(RETRY_INTERVAL);
        }
    }

    /// The bytes under a path.
    ///
    /// # Errors
    /// [`ClientError`]: unreachable, or refused.
    pub fn get_bytes(&self, path: &str) -> Result<Vec<u8>, ClientError> {
        /// The last draw of an answer to a challenge may add four images of the largest size.
        const MAX_OPENINGS: u64 = 2 << 30;
        const DOWNLOAD_TIMEOUT: Duration = Duration::from_secs(30 * 60);
        let client = Client { max_answer: MAX_OPENINGS, ..self.clone() };
        successful_answer(client.read(path, "*/*", DOWNLOAD_TIMEOUT)?).map(|(_, bytes)| bytes)
    }

    /// Reads the evidence file for a path. It may prove that an object does not exist; then the
    /// node sends it with status 404. The newest block may have no certificate yet, so the client
    /// waits for it.
    ///
    /// # Errors
    /// [`ClientError`]: unreachable, or refused without evidence.
    pub fn get_evidence(&self, path: &str) -> Result<Vec<u8>, ClientError> {
        let start = Instant::now();
        let (status, bytes) = loop {
            let answer = self.read(path, "application/vnd.medveil.evidence", TIMEOUT)?;
            if code(&answer).as_deref() != Some("proof.not_ready") || start.elapsed() > TIMEOUT {
                break answer;
            }
            std::thread::sleep(RETRY_INTERVAL);
        };
        if bytes.starts_with(medveil_protocol::EVIDENCE_MAGIC) {
            return Ok(bytes);
        }
        successful_answer((status, bytes))?;
        Err(ClientError::Answer("invalid evidence file".into()))
    }

    /// Sends a request with a body and one additional header, and returns the body of the answer.
    /// The request is sent only once, since its path may be signed.
    ///
    /// # Errors
    /// [`ClientError`]: unreachable, or refused.
    pub fn send(
        &self,
        method: &str,
        path: &str,
        header: (&str, &str),
        body: &[u8],
        timeout: Duration,
    ) -> Result<Vec<u8>, ClientError> {
        let bad = |error: &dyn std::fmt::Display| ClientError::Unreachable(error.to_string());
        let request = ureq::http::Request::builder()
            .method(method)
            .uri(format!("{}{path}", self.base))
            .header(header.0, header.1)
            .header("content-type", "application/octet-stream")
            .body(body)
            .map_err(|error| bad(&error))?;
        let request = self.agent.configure_request(request).timeout_global(Some(timeout)).build();
        successful_answer(self.answered(self.agent.run(request))?).map(|(_, bytes)| bytes)
    }

    /// Sends a text once, and returns the answer as it comes, whatever its status is.
    ///
    /// # Errors
    /// [`ClientError::Unreachable`].
    pub fn follow(
        &self,
        path: &str,
        body: &str,
    ) -> Result<impl std::io::Read + use<>, ClientError> {
        let request = self.agent.post(format!("{}{path}", self.base));
        let answer = request.send(body);
        let unreachable = |error| ClientError::Unreachable(format!("{}: {error}", self.base));
        Ok(answer.map_err(unreachable)?.into_body().into_reader())
    }

    /// Submits one signed transaction, and waits at most `wait` until it is final.
    ///
    /// # Errors
    /// [`ClientError`]: unreachable, or not accepted.
    pub fn submit(&self, transaction: &[u8], wait: Duration) -> Result<Value, ClientError> {
        let seconds = (!wait.is_zero()).then_some(wait.as_secs().max(1));
        let path = paths::post_transactions().with_optional("wait", seconds);
        let body = encode(&Submission::new(transaction))?.to_string();
        self.json(self.post(&path, "application/json", body.as_bytes(), TIMEOUT + wait)?)
    }

    /// Submits data. A busy node has not processed it, so the request is repeated.
    fn post(
        &self,
        path: &str,
        media_type: &str,
        body: &[u8],
        timeout: Duration,
    ) -> Result<(u16, Vec<u8>), ClientError> {
        let start = Instant::now();
        loop {
            let request = self.agent.post(format!("{}{path}", self.base));
            let request = request.header("content-type", media_type);
            let answer =
                self.answered(request.config().timeout_global(Some(timeout)).build().send(body))?;
            if !is_for_later(&answer) || start.elapsed() > RETRY_TIMEOUT {
                return Ok(answer);
            }
            std::thread::sleep(RETRY_INTERVAL);
        }
    }

    /// Submits up to 4,096 signed transactions of together 4 MiB. Returns the node's answer to
    /// each, in their order; `None` means accepted.
    ///
    /// # Errors
    /// [`ClientError`]: unreachable, or the whole request is not accepted.
    pub fn submit_all(
        &self,
        transactions: &[Vec<u8>],
    ) -> Result<Vec<Option<Problem>>, ClientError> {
        let mut body = Vec::with_capacity(transactions.iter().map(|bytes| bytes.len() + 4).sum());
        for bytes in transactions {
            let length = u32::try_from(bytes.len())
                .map_err(|_| incomplete_answer("room for a transaction"))?;
            body.extend_from_slice(&length.to_le_bytes());
            body.extend_from_slice(bytes);
        }
        let path = paths::post_transactions();
        let answer = self.json(self.post(&path, "application/octet-stream", &body, TIMEOUT)?)?;
        let BatchResults { results, .. } = decode(answer)?;
        if results.len() != transactions.len() {
            return Err(incomplete_answer("a result for each transaction"));
        }
        let problem = |result| {
            let BatchResult::Rejected { error } = result else { return None };
            Some(Problem {
                status: 422,
                code: error.code,
                detail: error.detail,
                chinese: Some(error.title_zh),
            })
        };
        Ok(results.into_iter().map(problem).collect())
    }

    /// The outcome of a transaction, after waiting at most `wait` for it.
    ///
    /// # Errors
    /// [`ClientError`]: unreachable, or unknown to the node.
    pub fn transaction(&self, id: &str, wait: Duration) -> Result<Value, ClientError> {
        let path = paths::transaction(id).with("wait", wait.as_secs().max(1));
        self.get_within(&path, TIMEOUT + wait)
    }

    /// The node's status.
    ///
    /// # Errors
    /// [`ClientError`]: unreachable, or an incomplete answer.
    pub fn status(&self) -> Result<Status, ClientError> {
        let NodeStatus { report, indexed, .. } = self.node_status()?;
        let (height, time_ms) = report.tip.map_or((0, 0), |tip| (tip.height, tip.time_ms));
        Ok(Status {
            chain: report.chain_id.parse().map_err(|_| incomplete_answer("chain_id"))?,
            height,
            time_ms,
            indexed,
            organisation: report.organisation.and_then(|name| name.parse().ok()),
        })
    }

    /// The account in the state of the node.
    ///
    /// # Errors
    /// [`ClientError`]: unreachable, unknown, or an incomplete answer.
    pub fn account(&self, id: AccountId) -> Result<AccountState, ClientError> {
        let account: AccountRecord = self.get_as(&paths::account(id))?;
        Ok(AccountState { organisation: account.value.organisation, nonce: account.extra.nonce })
    }

    /// The JSON of a successful answer.
    fn json(&self, answer: (u16, Vec<u8>)) -> Result<Value, ClientError> {
        let (_, bytes) = successful_answer(answer)?;
        let value: Value = serde_json::from_slice(&bytes)
            .map_err(|error| ClientError::Answer(error.to_string()))?;
        if self.ignores_after.load(Relaxed) {
            // The answer is at least as new as the height that it contains.
            self.saw(value["height"].as_u64().unwrap_or(0));
        }
        Ok(value)
    }

    fn answered(
        &self,
        answer: Result<Response<Body>, ureq::Error>,
    ) -> Result<(u16, Vec<u8>), ClientError> {
        let unreachable =
            |error: ureq::Error| ClientError::Unreachable(format!("{}: {error}", self.base));
        let mut answer = answer.map_err(unreachable)?;
        let status = answer.status().as_u16();
        let height =
            answer.headers().get(HEIGHT).and_then(|height| height.to_str().ok()?.parse().ok());
        self.ignores_after.store(height.is_none(), Relaxed);
        self.saw(height.unwrap_or(0));
        let bytes = answer
            .body_mut()
            .with_config()
            .limit(self.max_answer)
            .read_to_vec()
            .map_err(unreachable)?;
        Ok((status, bytes))
    }
}

fn with_bearer<B>(request: RequestBuilder<B>, token: Option<&str>) -> RequestBuilder<B> {
    match token {
        Some(token) => request.header("authorization", format!("Bearer {token}")),
        None => request,
    }
}

/// The header with the height up to which the answer is complete.
const HEIGHT: &str = "medveil-height";

#[cfg(test)]
mod tests {
    use std::io::{Read as _, Write as _};
    use std::net::TcpListener;

    use super::*;
    use crate::session::Key;
    use crate::test_node::answers;

    /// A node that gives one answer, and returns the request that it received.
    fn node(status: &'static str, body: &'static str) -> (Client, std::thread::JoinHandle<String>) {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let url = format!("http://{}/", listener.local_addr().unwrap());
        let asked = std::thread::spawn(move || {
            let (mut stream, _) = listener.accept().unwrap();
            let mut request = vec![0; 4096];
            let read = stream.read(&mut request).unwrap();
            let length = body.len();
            write!(
                stream,
                "HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: {length}\r\n\r\n{body}"
            )
            .unwrap();
            // Reads the rest of the request. If a socket is closed with unread bytes, the system
            // discards the answer.
            stream.shutdown(std::net::Shutdown::Write).unwrap();
            let _ = stream.read_to_end(&mut Vec::new());
            String::from_utf8_lossy(&request[..read]).into_owned()
        });
        (Client::new(&url).unwrap(), asked)
    }

    const REFUSED: &str = r#"{"status":400,"code":"request.unknown_parameter","detail":"there is no parameter `after` here"}"#;
    const BEHIND: &str =
        r#"{"status":503,"code":"node.behind","detail":"the node is at height 3"}"#;

    #[test]
    fn what_one_node_told_is_not_read_older_at_another() {
        let seen = Seen::default();
        let (one, asked) = answers(&[
            ("200 OK", "medveil-height: 17\r\n", "{}"),
            ("200 OK", "medveil-height: 16\r\n", "{}"),
        ]);
        let first = Client::after(&one, &seen).unwrap();
        first.get("/a").unwrap();
        first.get("/b?limit=1").unwrap();
        assert_eq!(asked.join().unwrap(), ["/a", "/b?limit=1&after=17"]);
        // The second node is behind, and the request is repeated until it has caught up.
        let (other, asked) = answers(&[
            ("503 Service Unavailable", "medveil-height: 3\r\n", BEHIND),
            ("404 Not Found", "medveil-height: 18\r\n", "{}"),
        ]);
        assert!(Client::after(&other, &seen).unwrap().get("/c").unwrap_err().is_not_found());
        assert_eq!(asked.join().unwrap(), ["/c?after=17", "/c?after=17"]);
        assert_eq!(seen.0.load(Relaxed), 18);
    }

    #[test]
    fn a_node_that_knows_no_heights_is_waited_for_by_its_status() {
        let (old, asked) = answers(&[
            ("400 Bad Request", "", REFUSED),
            ("200 OK", "", r#"{"indexed":16}"#),
            ("200 OK", "", r#"{"indexed":17}"#),
            ("200 OK", "", r#"{"height":19}"#),
        ]);
        let client = Client::new(&old).unwrap();
        client.saw(17);
        client.get("/a").unwrap();
        assert_eq!(
            asked.join().unwrap(),
            ["/a?after=17", "/api/v1/status", "/api/v1/status", "/a"]
        );
        assert_eq!(client.seen.0.load(Relaxed), 19, "what there is tells its height");
    }

    const SIGN_IN: &str = r#"{"status":401,"code":"access.sign_in","detail":"sign in"}"#;
    const OVER: &str = r#"{"status":401,"code":"access.session_over","detail":"it is over"}"#;
    const CHALLENGE: &str = r#"{"until_ms":1,"digest":"0303030303030303030303030303030303030303030303030303030303030303","challenge":"0101010101010101010101010101010101010101010101010101010101010101","chain":"0202020202020202020202020202020202020202020202020202020202020202"}"#;

    #[test]
    fn a_client_signs_in_when_it_is_asked_to_and_again_when_the_session_is_over() {
        let (url, asked) = answers(&[
            ("401 Unauthorized", "", SIGN_IN),
            ("200 OK", "", CHALLENGE),
            ("200 OK", "", r#"{"roles":[],"trusted":false,"until_ms":1,"token":"one"}"#),
            ("200 OK", "", "{}"),
            ("200 OK", "", "{}"),
            ("401 Unauthorized", "", OVER),
            ("200 OK", "", CHALLENGE),
            ("200 OK", "", r#"{"roles":[],"trusted":false,"until_ms":1,"token":"two"}"#),
            ("200 OK", "", "{}"),
            ("401 Unauthorized", "", SIGN_IN),
        ]);
        let key = Key::Open(medveil_ledger::SigningKey::ed25519([7; 32]).into());
        let client = Client::new(&url).unwrap().signing_in(Some(Identity { key, account: None }));
        for path in ["/a", "/b", "/c"] {
            client.get(path).unwrap();
        }
        assert_eq!(client.session.token().as_deref(), Some("two"));
        let nobody = Client::new(&url).unwrap();
        assert!(matches!(nobody.get("/d"), Err(ClientError::NoAccount)));
        let [challenge, session] = ["/api/v1/sessions/challenges", "/api/v1/sessions"];
        let asked = asked.join().unwrap();
        assert_eq!(
            asked,
            ["/a", challenge, session, "/a", "/b", "/c", challenge, session, "/c", "/d"]
        );
    }

    #[test]
    fn a_problem_is_told_with_its_name_in_both_languages() {
        let body = r#"{"status":409,"code":"transaction.nonce_used","title":"Nonce used","detail":"nonce 3 is used","title_zh":"交易序号已被使用"}"#;
        let (client, asked) = node("409 Conflict", body);
        let error = client.submit(&[1, 2], Duration::from_secs(5)).unwrap_err();
        assert!(asked.join().unwrap().starts_with("POST /api/v1/transactions?wait=5 HTTP/1.1"));
        assert_eq!(error.code(), Some("transaction.nonce_used"));
        let ClientError::Problem(problem) = &error else { panic!() };
        assert_eq!(problem.chinese.as_deref(), Some("交易序号已被使用"));
        assert_eq!(error.to_string(), "nonce 3 is used (transaction.nonce_used)");
    }

    #[test]
    fn evidence_that_there_is_nothing_is_evidence() {
        let (client, _) = node("404 Not Found", "MEDVEIL\u{1}...");
        assert_eq!(client.get_evidence("/api/v1/datasets/00").unwrap(), b"MEDVEIL\x01...");
        let (client, _) = node("404 Not Found", "{}");
        assert!(client.get_evidence("/api/v1/datasets/00").unwrap_err().is_not_found());
        let (client, _) = node("200 OK", "{}");
        assert!(matches!(client.get_evidence("/x"), Err(ClientError::Answer(_))));
    }

    #[test]
    fn what_is_no_answer_is_told_as_that() {
        let (client, _) = node("200 OK", "<html>");
        assert!(matches!(client.get("/x"), Err(ClientError::Answer(_))));
        let (client, _) = node(
            "200 OK",
            r#"{"chain":"c","chain_id":"zz","key":"","validator":true,"tip":null,"validators":[],"peers":[],"mempool":{"transactions":0,"bytes":0,"accounts":0},"version":"","genesis_digest":"","indexed":0,"indexed_since":0}"#,
        );
        assert!(
            matches!(client.status(), Err(ClientError::Answer(what)) if what.contains("chain_id"))
        );
        let (client, _) = node("503 Service Unavailable", "busy");
        let error = client.get("/x").unwrap_err();
        assert_eq!(error.code(), Some("http.503"));
        // The listener is closed, so nobody answers at its port.
        let gone = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap();
        let error = Client::new(&format!("http://{gone}")).unwrap().get("/x").unwrap_err();
        assert!(matches!(error, ClientError::Unreachable(_)));
    }

    #[test]
    fn a_node_is_named_by_an_http_url() {
        for bad in
            ["", "127.0.0.1:8080", "ftp://node", "http://", "https://", "http://a/b", "http://a b"]
        {
            assert!(Client::new(bad).is_err(), "{bad}");
        }
        for good in [
            "http://127.0.0.1:8080",
            "http://[::1]:8080/",
            "http://node.hospital.example",
            "https://node",
        ] {
            assert!(Client::new(good).is_ok(), "{good}");
        }
    }
}
