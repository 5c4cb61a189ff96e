//! Sends duties by SMTP, always over TLS with a verified certificate.

use std::{collections::BTreeSet, path::Path, time::Duration};

use lettre::{
    Message, SmtpTransport, Transport as _,
    message::SinglePart,
    transport::smtp::{
        self, SUBMISSION_PORT, SUBMISSIONS_PORT,
        authentication::Credentials,
        client::{Certificate, Tls, TlsParameters},
    },
};
use medveil_ledger::OrganisationId;
use medveil_words::{Words, words};

use super::{
    Channel, MailSettings, Notification, SendFailure, Subscriber, letter,
    settings::{Login, TlsMode},
};
use crate::{Refusal, Settings, Undelivered, config, duties::OpenDuty, keys};

pub(super) struct Mail {
    transport: SmtpTransport,
    settings: MailSettings,
    own: OrganisationId,
}

impl Mail {
    pub(super) fn new(
        settings: MailSettings,
        folder: &Path,
        own: OrganisationId,
    ) -> Result<Self, Refusal> {
        let parameters = tls_parameters(&settings, folder)?;
        let (tls, usual_port) = match settings.tls {
            TlsMode::Starttls => (Tls::Required(parameters), SUBMISSION_PORT),
            TlsMode::Implicit => (Tls::Wrapper(parameters), SUBMISSIONS_PORT),
        };
        // This builder is only "dangerous" until it is given TLS.
        let mut builder = SmtpTransport::builder_dangerous(&settings.server.0)
            .tls(tls)
            .port(settings.port.map_or(usual_port, u16::from))
            .timeout(Some(TIMEOUT));
        if let Some(Login { user, password_file }) = &settings.login {
            let password = keys::read_text(&folder.join(password_file))?;
            builder = builder.credentials(Credentials::new(user.clone(), password.trim().into()));
        }
        Ok(Self { transport: builder.build(), settings, own })
    }

    /// `None` if the address is invalid.
    fn message(&self, address: &str, content: &[Notification]) -> Option<Message> {
        let text = letter::body(content, self.own, self.settings.node_url.as_ref());
        Message::builder()
            .from(self.settings.from.0.clone())
            .to(address.parse().ok()?)
            .message_id(None)
            .subject(letter::subject(content))
            .singlepart(SinglePart::plain(text))
            .ok()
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
        self.transport.send(&message).map(drop).map_err(|error| failure(&error))
    }

    fn warning(&self, count: usize, Words { en, zh }: Words) -> Undelivered {
        Undelivered::Mail { count, en, zh }
    }
}

fn tls_parameters(settings: &MailSettings, folder: &Path) -> Result<TlsParameters, Refusal> {
    let mut builder = TlsParameters::builder(settings.server.0.clone());
    if let Some(file) = &settings.ca_file {
        let path = folder.join(file);
        let roots = Certificate::from_pem(config::read_text(&path)?.as_bytes());
        builder = builder.add_root_certificate(roots.map_err(|error| Refusal::file(&path, error))?);
    }
    builder.build().map_err(|error| Refusal::file(&folder.join(Settings::FILE), error))
}

/// The server's own words may quote an address, so only the log has them.
fn failure(error: &smtp::Error) -> SendFailure {
    tracing::warn!(error = ?error.to_string(), "SMTP failed");
    let Some(code) = error.status() else {
        return SendFailure::outage(words(
            "there is no secure connection to the mail server; see the log",
            "无法与邮件服务器建立安全连接，详见日志",
        ));
    };
    let cause = words!("the mail server answers {code}", "邮件服务器返回 {code}");
    match u16::from(code) {
        // The service or the login has failed (RFC 5321, 4.2.3; RFC 4954, 6). Trying each further
        // message could lock the account.
        421 | 454 | 530..=538 => SendFailure::outage(cause),
        _ => SendFailure::rejection(cause),
    }
}

/// The destination of duties that reach nobody. Sending there fails, which warns the stewards.
const NOBODY: &str = "";

const TIMEOUT: Duration = Duration::from_secs(20);
