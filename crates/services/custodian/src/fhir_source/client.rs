//! Requests to a FHIR server, with a token that is renewed when it expires.

use std::io::Read as _;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::Duration;

use medveil_dicomweb::{PacsError, http_agent};
use serde::de::DeserializeOwned;
use ureq::http::{HeaderValue, Response};
use ureq::{Agent, Body};

use super::address::{Address, origin};
use super::sign_in::authorization;
use crate::reason::Reason;

/// The seconds before each new attempt at a busy server, unless it names its own.
const BACKOFF: [u64; 4] = [1, 2, 4, 8];
/// The longest `Retry-After` that is waited for at once, in seconds.
const MAX_RETRY_AFTER: u64 = 600;
/// The most bytes of an answer in JSON.
const MAX_JSON: u64 = 128 << 20;

pub(super) const FHIR_JSON: (&str, &str) = ("accept", "application/fhir+json");

/// A client of one server.
pub(super) struct Client<'a> {
    pub(super) address: &'a Address,
    agent: Agent,
    authorization: Option<HeaderValue>,
    cancelled: &'a AtomicBool,
}

impl<'a> Client<'a> {
    /// Signs in, if the address has credentials.
    pub(super) fn open(address: &'a Address, cancelled: &'a AtomicBool) -> Result<Self, Reason> {
        let agent = http_agent(true);
        let authorization = authorization(address, &agent)?;
        Ok(Client { address, agent, authorization, cancelled })
    }

    /// The resource at a URL of the server.
    pub(super) fn json<T: DeserializeOwned>(&mut self, url: &str) -> Result<T, Reason> {
        let answer = self.get(url, &[FHIR_JSON], true)?;
        read_json(self.address, answer)
    }

    /// Sends a request. It is repeated while the server is busy, and once with a new token.
    pub(super) fn get(
        &mut self,
        url: &str,
        headers: &[(&str, &str)],
        with_token: bool,
    ) -> Result<Response<Body>, Reason> {
        let address = self.address;
        if !address.is_own(url) && (address.files.is_none() || origin(url) != address.files) {
            return Err(address.invalid(
                "it links to another host; correct its base URL, or name the host with `files=`",
            ));
        }
        let (url, mut backoff, mut is_renewed) = (escaped(url), BACKOFF.into_iter(), false);
        loop {
            self.wait(0)?;
            let mut request = self.agent.get(&url);
            for (name, value) in headers {
                request = request.header(*name, *value);
            }
            if let Some(authorization) = self.authorization.as_ref().filter(|_| with_token) {
                request = request.header("authorization", authorization.clone());
            }
            let answer = request.call().map_err(|error| broken(address, error))?;
            match answer.status().as_u16() {
                401 | 403 if with_token && !is_renewed && self.authorization.is_some() => {
                    self.authorization = authorization(address, &self.agent)?;
                    is_renewed = true;
                }
                429 | 502..=504 => {
                    let Some(seconds) = backoff.next() else { return Ok(answer) };
                    self.wait(retry_after(&answer).unwrap_or(seconds))?;
                    // The token may have expired meanwhile.
                    is_renewed = false;
                }
                _ => return Ok(answer),
            }
        }
    }

    /// Asks the server to delete an export. If it does not, it does so when the export expires.
    pub(super) fn delete(&self, url: &str) {
        if self.address.is_own(url) {
            let mut request = self.agent.delete(escaped(url));
            if let Some(authorization) = &self.authorization {
                request = request.header("authorization", authorization.clone());
            }
            drop(request.call());
        }
    }

    /// Sleeps in short steps, so that the node can stop.
    pub(super) fn wait(&self, seconds: u64) -> Result<(), Reason> {
        for step in 0..=seconds * 10 {
            if self.cancelled.load(Ordering::Relaxed) {
                return Err(self.address.unreachable("interrupted"));
            }
            std::thread::sleep(Duration::from_millis(if step == 0 { 0 } else { 100 }));
        }
        Ok(())
    }

    /// The URL of a link, which may be relative.
    pub(super) fn resolve(&self, link: &str) -> String {
        let base = &self.address.base;
        match origin(base) {
            _ if link.starts_with("http://") || link.starts_with("https://") => link.to_owned(),
            Some(origin) if link.starts_with('/') => origin + link,
            _ if link.starts_with('?') => format!("{base}{link}"),
            _ => format!("{base}/{link}"),
        }
    }
}

/// The value of a header.
pub(super) fn header<'a>(answer: &'a Response<Body>, name: &str) -> Option<&'a str> {
    answer.headers().get(name)?.to_str().ok()
}

/// The seconds for which the server asks to wait.
pub(super) fn retry_after(answer: &Response<Body>) -> Option<u64> {
    let text = header(answer, "retry-after")?.trim();
    let seconds = text.parse().ok().or_else(|| {
        let time = chrono::DateTime::parse_from_rfc2822(text).ok()?;
        u64::try_from(time.timestamp() - chrono::Utc::now().timestamp()).ok()
    })?;
    Some(MAX_RETRY_AFTER.min(seconds))
}

/// Refuses an answer with another status.
pub(super) fn expect_status(
    address: &Address,
    answer: &Response<Body>,
    expected: u16,
) -> Result<(), Reason> {
    let status = answer.status().as_u16();
    let fault = format!("the server returned {status}");
    match status {
        _ if status == expected => Ok(()),
        401 | 403 => Err(address.denied(fault)),
        // A page of a search expires, and the next attempt gets new ones.
        408 | 410 | 429 | 500.. => Err(address.unreachable(fault)),
        300..=399 => Err(address.invalid(&format!("{fault}; name the address that it leads to"))),
        _ => Err(address.invalid(&format!("{fault}; check the base URL, `types=` and `mode=`"))),
    }
}

/// The body of a successful answer.
pub(super) fn read_json<T: DeserializeOwned>(
    address: &Address,
    answer: Response<Body>,
) -> Result<T, Reason> {
    expect_status(address, &answer, 200)?;
    let (body, mut bytes) = (answer.into_body().into_reader(), Vec::new());
    body.take(MAX_JSON).read_to_end(&mut bytes).map_err(|error| broken(address, error))?;
    let text = bytes.strip_prefix(b"\xef\xbb\xbf").unwrap_or(&bytes);
    serde_json::from_slice(text).map_err(|_| address.invalid("an answer is not the expected JSON"))
}

/// A fault of the connection. The library's own message may have the URL.
pub(super) fn broken(address: &Address, error: impl Into<ureq::Error>) -> Reason {
    address.unreachable(PacsError::from(error.into()))
}

/// Escapes what servers leave unescaped in their links, such as the `|` of a token.
fn escaped(url: &str) -> String {
    let escape = |byte: u8| match byte.is_ascii_graphic() && !b"\"<>\\^`{|}".contains(&byte) {
        true => char::from(byte).to_string(),
        false => format!("%{byte:02X}"),
    };
    url.bytes().map(escape).collect()
}
