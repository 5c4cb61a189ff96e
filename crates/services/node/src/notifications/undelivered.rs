//! The warning that people have not been told of their duties.

use medveil_words::reasons;

use crate::Node;

reasons! {
    /// Messages that a channel has not accepted yet.
    pub enum Undelivered {
        /// E-mails about duties could not be sent.
        Mail {
            /// Their number.
            count: usize,
            /// The cause in English.
            en: String,
            /// The cause in Chinese.
            zh: String
        } = "notifications.mail",
            "e-mails about duties could not be sent ({count}): {en}",
            "{count} 封待办通知邮件未能发出：{zh}";
        /// Duties could not be posted to the webhook.
        Webhook {
            /// Their number.
            count: usize,
            /// The cause in English.
            en: String,
            /// The cause in Chinese.
            zh: String
        } = "notifications.webhook",
            "duties wait for the webhook and will be retried ({count}): {en}",
            "{count} 条待办通知未能发往 webhook，将自动重试：{zh}";
    }
}

impl Node {
    /// A warning for each channel whose messages wait.
    pub fn undelivered(&self) -> Vec<Undelivered> {
        self.monitor().undelivered()
    }
}
