use std::{
    io::{BufRead as _, BufReader},
    net::TcpListener,
    path::Path,
    process::{Child, Command, Stdio},
    sync::Mutex,
};

use medveil_ledger::{
    ChainId, ObjectRef, OrganisationId, ReleaseId, SigningKey, role::Capacity,
    state::account::KeySet,
};
use medveil_protocol::DutyKind;
use medveil_words::words;
use serde_json::Value;

use super::{outbox::Stage, *};
use crate::{files::replace, mutex::lock};

const HOUR: u64 = 3_600_000;
const WEEK: u64 = 168 * HOUR;
const ANNA: &str = "anna@example.org";

fn member(name: &str) -> OrganisationId {
    OrganisationId::new(name).unwrap()
}

/// A deletion that a member owes to the hospital.
fn deletion(recipient: &str, due_ms: u64) -> OpenDuty {
    let (kind, object) = (DutyKind::Deletion, ObjectRef::release(ReleaseId([1; 32])));
    let mut open = OpenDuty::new(kind, member(recipient), object, "deletion/1", "/releases/1");
    (open.duty.due_ms, open.duty.requested_by) = (Some(due_ms), Some(member("hospital")));
    open
}

fn addressed(addresses: &[&str], due_ms: u64) -> Addressed {
    let duty = deletion("institute", due_ms).duty;
    addresses.iter().map(|address| (address.to_string(), vec![duty.clone()])).collect()
}

/// A channel that records its attempts.
#[derive(Default)]
struct Recorder {
    failure: Option<Scope>,
    attempts: Mutex<Vec<Stage>>,
}

impl Recorder {
    fn take(&self) -> Vec<Stage> {
        std::mem::take(&mut *lock(&self.attempts))
    }
}

impl Channel for Recorder {
    fn name(&self) -> &'static str {
        "recorder"
    }

    fn destinations(&self, _: &OpenDuty, _: &[Subscriber]) -> BTreeSet<String> {
        [ANNA.to_owned()].into()
    }

    fn send(&self, _: &str, content: &[Notification]) -> Result<(), SendFailure> {
        lock(&self.attempts).extend(content.iter().map(|notification| notification.stage));
        self.failure
            .map_or(Ok(()), |scope| Err(SendFailure { cause: words("down", "停机"), scope }))
    }

    fn warning(&self, count: usize, Words { en, zh }: Words) -> Undelivered {
        Undelivered::Mail { count, en, zh }
    }
}

#[tokio::test]
async fn a_duty_is_sent_when_new_before_its_deadline_and_after_it_despite_restarts() {
    for (deadline, reminder) in [(168, 120), (24, 12)] {
        let (folder, channel) = (tempfile::tempdir().unwrap(), Arc::new(Recorder::default()));
        let mut sent = Vec::new();
        for hour in 0..200 {
            let mut outbox = Outbox::open(folder.path().join("sent.json"), channel.clone());
            outbox.deliver(addressed(&[ANNA], deadline * HOUR), hour * HOUR).await;
            sent.extend(channel.take().into_iter().map(|stage| (hour, stage)));
        }
        assert_eq!(
            sent,
            [(0, Stage::New), (reminder, Stage::Reminder), (deadline + 1, Stage::Overdue)]
        );
    }
}

#[tokio::test]
async fn an_end_is_announced_once_and_recalled_once_despite_absence_and_a_jumping_clock() {
    const DAY: u64 = 24 * HOUR;
    let (folder, channel) = (tempfile::tempdir().unwrap(), Arc::new(Recorder::default()));
    let mut duties = addressed(&[ANNA], 45 * DAY);
    duties.get_mut(ANNA).unwrap()[0].kind = DutyKind::ProjectEnd;
    let mut sent = Vec::new();
    for day in (0..5).chain(35..50) {
        for machine_ms in [day * DAY, 999 * DAY, 0] {
            let mut outbox = Outbox::open(folder.path().join("sent.json"), channel.clone());
            outbox.deliver(duties.clone(), plausible_time(machine_ms, day * DAY)).await;
        }
        sent.extend(channel.take().into_iter().map(|stage| (day, stage)));
    }
    assert_eq!(sent, [(0, Stage::New), (38, Stage::Reminder)]);
}

#[tokio::test]
async fn a_duty_is_sent_again_if_it_returns_or_the_journal_is_damaged() {
    let (folder, channel) = (tempfile::tempdir().unwrap(), Arc::new(Recorder::default()));
    let path = folder.path().join("sent.json");
    let mut outbox = Outbox::open(path.clone(), channel.clone());
    for addresses in [&[ANNA][..], &[], &[ANNA]] {
        outbox.deliver(addressed(addresses, WEEK), 0).await;
    }
    std::fs::write(&path, "{").unwrap();
    Outbox::open(path, channel.clone()).deliver(addressed(&[ANNA], WEEK), 0).await;
    assert_eq!(channel.take(), [Stage::New; 3]);
}

#[tokio::test]
async fn an_outage_is_retried_ever_more_slowly_and_warns_until_the_duty_is_done() {
    let folder = tempfile::tempdir().unwrap();
    let channel = Arc::new(Recorder { failure: Some(Scope::Channel), ..Recorder::default() });
    let mut outbox = Outbox::open(folder.path().join("sent.json"), channel.clone());
    let mut attempts = Vec::new();
    for second in 0..1000 {
        let warning = outbox.deliver(addressed(&["a", "b"], WEEK), second * 1000).await;
        assert!(matches!(warning, Some(Undelivered::Mail { count: 2, .. })));
        attempts.extend(channel.take().iter().map(|_| second));
    }
    assert_eq!(attempts, [0, 5, 15, 35, 75, 155, 315, 615, 915]);
    assert!(outbox.deliver(Addressed::new(), HOUR).await.is_none());
}

#[tokio::test]
async fn a_refused_login_is_repeated_once_an_hour_however_many_messages_come() {
    let folder = tempfile::tempdir().unwrap();
    let channel = Arc::new(Recorder { failure: Some(Scope::Login), ..Recorder::default() });
    let mut outbox = Outbox::open(folder.path().join("sent.json"), channel.clone());
    let mut attempts = Vec::new();
    for minute in (0..150_u64).step_by(10) {
        let duties = addressed(&[ANNA, &minute.to_string()], WEEK);
        assert!(outbox.deliver(duties, minute * 60_000).await.is_some());
        attempts.extend(channel.take().iter().map(|_| minute));
    }
    assert_eq!(attempts, [0, 60, 120]);
}

#[tokio::test]
async fn a_refused_message_is_not_repeated_and_an_unconfirmed_one_only_once() {
    for (scope, expected) in [(Scope::Permanent, &[0, 169][..]), (Scope::Unconfirmed, &[0, 1, 169])]
    {
        let folder = tempfile::tempdir().unwrap();
        let channel = Arc::new(Recorder { failure: Some(scope), ..Recorder::default() });
        let mut outbox = Outbox::open(folder.path().join("sent.json"), channel.clone());
        let mut attempts = Vec::new();
        for hour in 0..200 {
            assert!(outbox.deliver(addressed(&[ANNA], WEEK), hour * HOUR).await.is_some());
            attempts.extend(channel.take().iter().map(|_| hour));
        }
        // That the duty is overdue is another notice.
        assert_eq!(attempts, expected);
    }
}

fn settings(lines: &str) -> Result<MailSettings, toml::de::Error> {
    toml::from_str(&format!("server = '127.0.0.1'\nfrom = 'Medveil <node@example.org>'\n{lines}"))
}

fn mail(folder: &Path, lines: &str) -> Mail {
    Mail::new(settings(lines).unwrap(), folder, member("hospital")).unwrap()
}

#[test]
fn settings_allow_no_plain_text_and_no_invalid_address() {
    assert!(settings("tls = 'implicit'").is_ok());
    for line in ["tls = 'none'", "port = 0", "contacts.institute = 'anna'", "login.user = 'a'"] {
        assert!(settings(line).is_err(), "{line}");
    }
}

#[test]
fn mail_goes_to_open_accounts_and_contacts_and_an_own_duty_without_either_fails() {
    let mail = mail(Path::new(""), "contacts.institute = 'Office <office@example.org>'");
    let person = |email: &str, employer, closed| {
        let keys = KeySet::of(SigningKey::ed25519([1; 32]).public());
        let account = Account { closed, ..Account::new(member(employer), Capacity::Staff, keys) };
        Subscriber { id: AccountId([1; 32]), account, email: email.to_owned() }
    };
    let people =
        [person(ANNA, "institute", None), person("left@example.org", "institute", Some(9))];
    let addresses = |member| Vec::from_iter(mail.destinations(&deletion(member, WEEK), &people));
    assert_eq!(addresses("institute"), [ANNA, "office@example.org"]);
    assert!(addresses("insurer").is_empty());
    assert!(mail.send(&addresses("hospital")[0], &[]).unwrap_err().cause.en.contains("/staff"));
}

#[test]
fn a_deletion_goes_to_the_webhooks_of_its_recipient_and_its_owner_only() {
    let messages = |own| {
        let address = "http://127.0.0.1/never-called".parse().unwrap();
        let webhook = DutyWebhook::new(address, ChainId([1; 32]), member(own));
        webhook.destinations(&deletion("institute", WEEK), &[]).len()
    };
    assert_eq!(["institute", "hospital", "insurer"].map(messages), [1, 1, 0]);
}

/// A mail server on loopback, with a certificate and a password file for its clients.
struct MailServer {
    folder: tempfile::TempDir,
    port: u16,
    process: Option<Child>,
}

impl MailServer {
    fn stopped() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let arguments = "req -x509 -newkey ec -pkeyopt ec_paramgen_curve:P-256 -nodes -days 1 \
                         -keyout mail.key -out mail.crt -subj /CN=mail \
                         -addext subjectAltName=IP:127.0.0.1 -addext basicConstraints=CA:FALSE";
        let made = Command::new("openssl").args(arguments.split(' ')).current_dir(&folder).output();
        assert!(made.unwrap().status.success());
        replace(&folder.path().join("password"), b"secret\n").unwrap();
        let port = TcpListener::bind("127.0.0.1:0").unwrap().local_addr().unwrap().port();
        Self { folder, port, process: None }
    }

    fn start(&mut self, mode: &str) {
        let process = Command::new("/usr/bin/python3")
            .args(["-c", include_str!("../../tests/mail_server.py"), &self.port.to_string(), mode])
            .current_dir(&self.folder)
            .stdin(Stdio::piped())
            .stdout(Stdio::piped())
            .stderr(Stdio::null())
            .spawn();
        let output = self.process.insert(process.unwrap()).stdout.take().unwrap();
        assert_eq!(BufReader::new(output).lines().next().expect("aiosmtpd runs").unwrap(), "ready");
    }

    fn outbox(&self, user: &str, lines: &str) -> Outbox {
        let (folder, port) = (self.folder.path(), self.port);
        let login = format!("login = {{ user = '{user}', password-file = 'password' }}");
        let mail = mail(folder, &format!("port = {port}\n{login}\n{lines}"));
        Outbox::open(folder.join("sent.json"), Arc::new(mail))
    }

    fn inbox(&self) -> Vec<Value> {
        let text = std::fs::read_to_string(self.folder.path().join("inbox.jsonl"));
        text.unwrap_or_default().lines().map(|line| serde_json::from_str(line).unwrap()).collect()
    }
}

impl Drop for MailServer {
    fn drop(&mut self) {
        if let Some(process) = &mut self.process {
            // This closes its input, which ends it.
            let _ = process.wait();
        }
    }
}

#[tokio::test]
#[ignore = "needs aiosmtpd"]
async fn mail_survives_an_outage_and_a_restart_and_one_bad_address_stops_no_other() {
    for mode in ["starttls", "implicit"] {
        let mut server = MailServer::stopped();
        let lines = format!("tls = '{mode}'\nca-file = 'mail.crt'\nnode-url = 'https://a.example'");
        let duties = || addressed(&["unknown@example.org", "wang@example.org"], WEEK);
        let warning = server.outbox("medveil", &lines).deliver(duties(), 0).await.unwrap();
        assert_eq!(DutyKind::for_warning(warning.name()), Some(DutyKind::Undelivered));

        server.start(mode);
        let mut outbox = server.outbox("medveil", &lines);
        for now_ms in [HOUR, 2 * HOUR, WEEK - HOUR] {
            let warning = outbox.deliver(duties(), now_ms).await.unwrap().words().en;
            assert!(warning.ends_with("(1): the mail server answers 550"), "{warning}");
        }
        let [first, reminder] = server.inbox().try_into().unwrap();
        assert!(first["to"][0] == "wang@example.org" && first["tls"] == true, "{first}");
        assert_eq!(first["subject"], "[Medveil] Delete withdrawn patients / 删除已撤回患者的数据");
        for part in ["1970-01-08 00:00:00 UTC", "https://a.example/releases/1", "截止时间"] {
            assert!(first["body"].as_str().unwrap().contains(part), "{first}");
        }
        assert!(reminder["subject"].as_str().unwrap().contains("Reminder"), "{reminder}");
    }
}

#[tokio::test]
#[ignore = "needs aiosmtpd"]
async fn no_mail_is_sent_without_tls_a_trusted_certificate_and_the_right_login() {
    for (mode, user, lines, cause) in [
        ("plain", "medveil", "ca-file = 'mail.crt'", "no secure connection"),
        ("starttls", "medveil", "", "no secure connection"),
        ("starttls", "mistyped", "ca-file = 'mail.crt'", "535"),
    ] {
        let mut server = MailServer::stopped();
        server.start(mode);
        let warning = server.outbox(user, lines).deliver(addressed(&[ANNA], WEEK), 0).await;
        let warning = warning.unwrap().words().en;
        assert!(warning.contains(cause) && server.inbox().is_empty(), "{mode}: {warning}");
    }
}

#[tokio::test]
#[ignore = "needs aiosmtpd"]
async fn each_notice_has_one_message_id_however_often_it_is_sent() {
    let mut server = MailServer::stopped();
    server.start("starttls");
    let mut duties = addressed(&[ANNA], WEEK);
    duties.get_mut(ANNA).unwrap()[0].since_ms = Some(0);
    for now_ms in [0, HOUR, 2 * WEEK] {
        server.outbox("medveil", "ca-file = 'mail.crt'").deliver(duties.clone(), now_ms).await;
        std::fs::remove_file(server.folder.path().join("sent.json")).unwrap();
    }
    let [first, again, overdue] = server.inbox().try_into().unwrap();
    assert!(first["id"] == again["id"] && first["id"] != overdue["id"]);
    assert!(!first["id"].as_str().unwrap().contains("localhost"), "{first}");
}
