//! The text of an e-mail. The node does not know a reader's language, so it has both.

use medveil_incidents::moment;
use medveil_ledger::OrganisationId;
use medveil_protocol::DutyKind;
use medveil_words::{Language, Words, words};

use super::outbox::{Notification, Stage};
use crate::oidc::SecureUrl;

impl Notification {
    /// What must be done, and how urgently.
    pub(super) fn title(&self) -> Words {
        let Words { en, zh } = self.duty.kind.title().into();
        match self.stage {
            Stage::New => words(en, zh),
            Stage::Reminder => words!("Reminder: {en}", "即将到期：{zh}"),
            Stage::Overdue => words!("Overdue: {en}", "已逾期：{zh}"),
        }
    }
}

/// Names the first duty, which is the most urgent, and counts the others.
pub(super) fn subject(content: &[Notification]) -> String {
    let Words { en, zh } = content.first().map(Notification::title).unwrap_or_default();
    match content.len().saturating_sub(1) {
        0 => format!("[Medveil] {en} / {zh}"),
        others => format!("[Medveil] {en} / {zh} (+{others})"),
    }
}

pub(super) fn body(
    content: &[Notification],
    sender: OrganisationId,
    node_url: Option<&SecureUrl>,
) -> String {
    let closing = words!(
        "Sent by the Medveil node of {sender}. Your home page there lists all your duties.",
        "本邮件由 {sender} 的 Medveil 节点自动发送。登录后可在首页查看全部待办事项。"
    );
    let letter = |language| {
        let duties = content.iter().map(|one| paragraph(one, node_url, language) + "\n\n");
        duties.collect::<String>() + closing.in_language(language)
    };
    [Language::En, Language::Zh].map(letter).join("\n\n----------\n\n")
}

fn paragraph(
    notification: &Notification,
    node_url: Option<&SecureUrl>,
    language: Language,
) -> String {
    let duty = &notification.duty;
    let responsible = duty.organisation;
    let mut lines = vec![notification.title()];
    lines.extend(duty.warning.as_ref().map(|warning| words(&warning.detail, &warning.detail_zh)));
    lines.push(words!("Responsible: {responsible}", "负责机构：{responsible}"));
    lines.extend(duty.requested_by.map(|member| words!("From: {member}", "来自：{member}")));
    lines.extend(duty.due_ms.map(moment).map(|Words { en, zh }| match duty.kind {
        DutyKind::Proposal => words!("Estimated deadline: {en}", "预计截止时间：{zh}"),
        _ => words!("Deadline: {en}", "截止时间：{zh}"),
    }));
    let page = node_url.map_or_else(|| duty.page.clone(), |url| url.join(&duty.page));
    lines.push(words!("Page: {page}", "办理页面： {page}"));
    lines.iter().map(|line| line.in_language(language)).collect::<Vec<_>>().join("\n  ")
}
