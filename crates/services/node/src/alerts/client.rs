//! Requests to the operator's webhook.

use std::time::Duration;

use medveil_words::words;
use serde_json::Value;

use super::Webhook;
use crate::notifications::SendFailure;

pub(crate) struct WebhookClient {
    webhook: Webhook,
    agent: ureq::Agent,
}

impl WebhookClient {
    pub(crate) fn new(webhook: Webhook) -> Self {
        let mut config = ureq::Agent::config_builder()
            .http_status_as_error(false)
            // The address says where messages go, and nothing else does.
            .max_redirects(0)
            .proxy(None)
            .timeout_connect(Some(CONNECT_TIMEOUT))
            .timeout_global(Some(TIMEOUT));
        if webhook.has_tls() {
            config = config.tls_config(medveil_tls::https());
        }
        Self { webhook, agent: config.build().into() }
    }

    /// Posts a message, which a status from 200 to 299 accepts. Blocks the thread.
    pub(crate) fn post(&self, message: &Value) -> Result<(), SendFailure> {
        let request = self.agent.post(self.webhook.address());
        let answer = request.header("content-type", "application/json").send(message.to_string());
        let cause = match answer.map(|answer| answer.status().as_u16()) {
            Ok(200..300) => return Ok(()),
            Ok(status) => {
                let cause = words!("it answers {status}", "对方返回 {status}");
                return Err(SendFailure::rejection(cause));
            }
            Err(ureq::Error::Timeout(_)) => words("the request timed out", "请求超时"),
            Err(ureq::Error::Io(error)) => words(error.kind().to_string(), "无法连接"),
            // Messages of other errors may contain the address.
            Err(_) => words("it cannot be reached", "无法连接"),
        };
        Err(SendFailure::outage(cause))
    }
}

const TIMEOUT: Duration = Duration::from_secs(20);
const CONNECT_TIMEOUT: Duration = Duration::from_secs(5);
