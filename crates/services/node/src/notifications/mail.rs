//! Sends duties by e-mail.

use std::{collections::BTreeSet, path::Path, sync::Arc, time::Duration};

use lettre::{Message, message::SinglePart};
use medveil_ledger::OrganisationId;
use medveil_words::{Words, words};
use rustls::{
    ClientConfig, RootCertStore,
    crypto::aws_lc_rs::default_provider,
    pki_types::{CertificateDer, pem::PemObject as _},
};
use sha2::{Digest as _, Sha256};
use zeroize::Zeroizing;

use super::{
    Channel, MailSettings, Notification, Scope, SendFailure, Subscriber, letter,
    settings::{Login, TlsMode},
    smtp::{Server, SmtpError, Step},
};
use crate::{Refusal, Settings, Undelivered, clock::now_ms, config, duties::OpenDuty, keys};

pub(super) struct Mail {
    server: Server,
    settings: MailSettings,
    own: OrganisationId,
}

impl Mail {
    pub(super) fn new(
        settings: MailSettings,
        folder: &Path,
        own: OrganisationId,
    ) -> Result<Self, Refusal> {
        let usual_port = match settings.tls {
            TlsMode::Starttls => 587,
            TlsMode::Implicit => 465,
        };
        let mut server = Server {
            host: settings.server.0.clone(),
            port: settings.port.map_or(usual_port, u16::from),
            mode: settings.tls,
            tls: Arc::new(tls_config(&settings, folder)?),
            login: None,
        };
        if let Some(Login { user, password_file }) = &settings.login {
            let password = keys::read_text(&folder.join(password_file))?;
            server.login = Some((user.clone(), Zeroizing::new(password.trim().to_owned())));
        }
        Ok(Self { server, settings, own })
    }

    /// `None` if the address is invalid.
    fn message(&self, address: &str, content: &[Notification]) -> Option<Message> {
        let text = letter::body(content, self.own, self.settings.node_url.as_ref());
        Message::builder()
            .from(self.settings.from.0.clone())
            .to(address.parse().ok()?)
            .message_id(Some(self.message_id(address, content)))
            .subject(letter::subject(content))
            .singlepart(SinglePart::plain(text))
            .ok()
    }

    /// The same for each attempt, also after a restart, so that a mailbox can drop a second copy.
    fn message_id(&self, address: &str, content: &[Notification]) -> String {
        let notices = content.iter().map(|Notification { duty, stage }| {
            // A duty without a beginning may return, and is then news again.
            (&duty.id, stage, duty.due_ms, duty.since_ms.unwrap_or_else(|| now_ms() / DAY_MS))
        });
        let notice = serde_json::json!([self.own, address, Vec::from_iter(notices)]);
        let digest = hex::encode(&Sha256::digest(notice.to_string())[..16]);
        format!("<{digest}@{}>", self.settings.from.0.email.domain())
    }
}

impl Channel for Mail {
    fn name(&self) -> &'static str {
        "mail"
    }

    fn destinations(&self, open: &OpenDuty, people: &[Subscriber]) -> BTreeSet<String> {
        let responsible = people.iter().filter(|person| open.falls_to(person.id, &person.account));
        let mut addresses: BTreeSet<_> = responsible.map(|person| person.email.clone()).collect();
        let contact = self.settings.contacts.get(&open.duty.organisation);
        addresses.extend(contact.map(|contact| contact.0.email.to_string()));
        // Other members may have their addresses at another node.
        if addresses.is_empty() && open.duty.organisation == self.own {
            addresses.insert(NOBODY.to_owned());
        }
        addresses
    }

    fn send(&self, address: &str, content: &[Notification]) -> Result<(), SendFailure> {
        let message = self.message(address, content).ok_or_else(|| {
            SendFailure::rejection(words(
                "a responsible person has no valid e-mail address on the page /staff",
                "负责人尚未在 /staff 页面登记有效邮箱",
            ))
        })?;
        let (from, content) = (self.settings.from.0.email.to_string(), message.formatted());
        let mut recipients = message.envelope().to().iter();
        let sent = recipients.try_for_each(|to| self.server.submit(&from, to.as_ref(), &content));
        sent.map_err(|error| failure(&error))
    }

    /// More than all timeouts of a dialogue together.
    fn patience(&self) -> Duration {
        Duration::from_hours(1)
    }

    fn warning(&self, count: usize, Words { en, zh }: Words) -> Undelivered {
        Undelivered::Mail { count, en, zh }
    }
}

fn unusable(path: &Path, error: impl std::error::Error) -> Refusal {
    Refusal::file(path, medveil_errors::Message::verbatim(error))
}

fn tls_config(settings: &MailSettings, folder: &Path) -> Result<ClientConfig, Refusal> {
    let mut roots = RootCertStore::empty();
    roots.add_parsable_certificates(rustls_native_certs::load_native_certs().certs);
    if let Some(file) = &settings.ca_file {
        let path = folder.join(file);
        let text = config::read_text(&path)?;
        for root in CertificateDer::pem_slice_iter(text.as_bytes()) {
            let root = root.map_err(|error| unusable(&path, error))?;
            roots.add(root).map_err(|error| unusable(&path, error))?;
        }
    }
    let builder = ClientConfig::builder_with_provider(Arc::new(default_provider()))
        .with_safe_default_protocol_versions()
        .map_err(|error| unusable(&folder.join(Settings::FILE), error))?;
    Ok(builder.with_root_certificates(roots).with_no_client_auth())
}

/// The server's own words may quote an address, so only the log has them.
fn failure(SmtpError { step, code, text }: &SmtpError) -> SendFailure {
    tracing::warn!(?step, ?code, ?text, "SMTP failed");
    let cause = match (step, code) {
        (Step::Connection, None) => words(
            "there is no secure connection to the mail server; see the log",
            "无法与邮件服务器建立安全连接，详见日志",
        ),
        (Step::End, None) => words(
            "the mail server did not confirm the message, which may have arrived",
            "邮件服务器未确认收到，邮件可能已经送达",
        ),
        (_, None) => {
            words("the mail server broke off; see the log", "邮件服务器中断了连接，详见日志")
        }
        (Step::Login, Some(code)) => {
            words!("the mail server refuses the login ({code})", "邮件服务器拒绝登录（{code}）")
        }
        (Step::Sender, Some(code)) => {
            words!("the mail server refuses the sender ({code})", "邮件服务器拒绝发件人（{code}）")
        }
        (_, Some(code)) => words!("the mail server answers {code}", "邮件服务器返回 {code}"),
    };
    match (step, code) {
        (Step::Login | Step::Sender, Some(500..)) => SendFailure { cause, scope: Scope::Login },
        (Step::Message | Step::End, Some(500..)) => SendFailure { cause, scope: Scope::Permanent },
        (Step::End, None) => SendFailure { cause, scope: Scope::Unconfirmed },
        (Step::Message | Step::End, _) => SendFailure::rejection(cause),
        _ => SendFailure::outage(cause),
    }
}

/// The destination of duties that reach nobody. Sending there fails, which warns the stewards.
const NOBODY: &str = "";

const DAY_MS: u64 = 86_400_000;
