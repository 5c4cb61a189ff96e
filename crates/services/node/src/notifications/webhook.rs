//! Posts duties to the webhook of alerts.

use std::collections::BTreeSet;

use medveil_ledger::{ChainId, Digest, OrganisationId};
use medveil_protocol::DutyKind;
use medveil_words::Words;
use serde_json::{Value, json};

use super::{Channel, Notification, SendFailure, Subscriber, outbox::Stage};
use crate::{
    Undelivered,
    alerts::{Webhook, WebhookClient},
    clock::now_ms,
    duties::OpenDuty,
};

pub(super) struct DutyWebhook {
    client: WebhookClient,
    chain: ChainId,
    own: OrganisationId,
}

impl DutyWebhook {
    pub(super) fn new(webhook: Webhook, chain: ChainId, own: OrganisationId) -> Self {
        Self { client: WebhookClient::new(webhook), chain, own }
    }

    /// It has every field of an alert, so that a receiver of alerts can show it.
    fn message(&self, notification: &Notification) -> Value {
        let (Notification { duty, stage }, title) = (notification, notification.title());
        // A hold can come back under the same id, and must not then be dropped as a repetition.
        let raised_ms = duty.since_ms.unwrap_or_else(now_ms);
        let parts: [&[u8]; 3] = [duty.id.as_bytes(), &[*stage as u8], &raised_ms.to_be_bytes()];
        json!({
            "id": Digest::of("medveil/duty-message/1", &parts),
            "rule": "duty",
            "title": title.en,
            "title_zh": title.zh,
            "level": if *stage == Stage::New { "medium" } else { "high" },
            "about": duty.object,
            "found": 1,
            "limit": 1,
            "raised_ms": raised_ms,
            "member": self.own,
            "chain": self.chain,
            "stage": stage,
            "duty": duty,
        })
    }
}

impl Channel for DutyWebhook {
    fn name(&self) -> &'static str {
        "webhook"
    }

    /// The member's own duties, and those of recipients of its data. Each has its own message.
    fn destinations(&self, OpenDuty { duty, .. }: &OpenDuty, _: &[Subscriber]) -> BTreeSet<String> {
        let is_about_own_data = duty.requested_by == Some(self.own)
            && matches!(duty.kind, DutyKind::Deletion | DutyKind::Destruction);
        let is_wanted = duty.organisation == self.own || is_about_own_data;
        is_wanted.then(|| duty.id.clone()).into_iter().collect()
    }

    fn send(&self, _: &str, content: &[Notification]) -> Result<(), SendFailure> {
        content.iter().try_for_each(|notification| self.client.post(&self.message(notification)))
    }

    fn warning(&self, count: usize, Words { en, zh }: Words) -> Undelivered {
        Undelivered::Webhook { count, en, zh }
    }
}
