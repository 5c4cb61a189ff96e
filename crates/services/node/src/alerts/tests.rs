use std::{
    io::{Read as _, Write as _},
    net::TcpListener,
    time::{Duration, Instant},
};

use medveil_alerts::{Alert, Place};
use medveil_ledger::{AccountId, ChainId, ObjectRef, ReleaseId, Slug};

use super::{store::VERSION, *};

const CHAIN: ChainId = ChainId([1; 32]);

fn alert(number: u8, total: u32) -> Alert {
    Alert {
        id: Digest([number; 32]),
        rule: Slug::new("one-by-one").unwrap(),
        about: ObjectRef::account(AccountId([number; 32])),
        raised_ms: 1000,
        last_ms: 1000 + u64::from(total),
        found: 5,
        limit: 5,
        events: (0..u64::from(total)).map(|height| Place { height, index: 0 }).collect(),
        total,
    }
}

fn store(folder: &Path) -> Store {
    Store::open(&folder.join("alerts.sqlite"), CHAIN).unwrap()
}

fn all(store: &Store) -> Vec<AlertRow> {
    store.list(&AlertFilter::default(), Page { before: None, limit: 50 }).unwrap()
}

fn dismissal(reason: &str) -> Decision {
    Decision { dismissed: Some(reason.to_owned()), account: None, time_ms: 7 }
}

#[test]
fn blocks_that_are_read_again_repeat_no_alert_and_undo_no_decision() {
    let folder = tempfile::tempdir().unwrap();
    let mut first = store(folder.path());
    first.add(&[alert(1, 5), alert(2, 5)], |_| true).unwrap();
    first.add(&[alert(1, 8)], |_| true).unwrap();
    first.decide(Digest([1; 32]), &dismissal("a new project")).unwrap();
    drop(first);
    let mut again = store(folder.path());
    again.add(&[alert(1, 5)], |_| true).unwrap();
    let rows = all(&again);
    assert_eq!(rows.iter().map(|row| row.alert.total).collect::<Vec<_>>(), [5, 8]);
    assert_eq!(rows[1].alert, alert(1, 8));
    assert_eq!(rows[1].status, AlertStatus::Dismissed);
    assert_eq!(rows[1].reason.as_deref(), Some("a new project"));
}

#[test]
fn a_freeze_settles_the_alerts_about_its_object_that_nobody_dismissed() {
    let folder = tempfile::tempdir().unwrap();
    let mut store = store(folder.path());
    store.add(&[alert(1, 5), alert(2, 5)], |_| false).unwrap();
    store.decide(Digest([2; 32]), &dismissal("nothing")).unwrap();
    for number in [1, 2, 3] {
        let object = ObjectRef::account(AccountId([number; 32]));
        store.frozen(&object, Place { height: 9, index: 1 }, 2000).unwrap();
    }
    let rows = all(&store);
    assert_eq!(rows[1].status, AlertStatus::Frozen);
    assert_eq!(rows[1].freeze.as_deref(), Some("9:1"));
    assert_eq!(rows[0].status, AlertStatus::Dismissed);
    // A settled alert stays as it is.
    let row = store.decide(Digest([1; 32]), &dismissal("late")).unwrap().unwrap();
    assert_eq!((row.status, row.reason), (AlertStatus::Frozen, None));
    assert!(store.decide(Digest([9; 32]), &dismissal("none")).unwrap().is_none());
}

#[test]
fn alerts_of_another_chain_or_a_later_version_are_refused() {
    let folder = tempfile::tempdir().unwrap();
    drop(store(folder.path()));
    let path = folder.path().join("alerts.sqlite");
    let other = Store::open(&path, ChainId([2; 32])).err().unwrap();
    assert!(matches!(other, StoreError::OtherChain(CHAIN)), "{other}");
    let connection = rusqlite::Connection::open(&path).unwrap();
    connection.pragma_update(None, "user_version", VERSION + 1).unwrap();
    let newer = Store::open(&path, CHAIN).err().unwrap();
    assert!(matches!(newer, StoreError::Newer(2)), "{newer}");
}

#[test]
fn a_webhook_is_tried_again_and_gets_each_alert_once() {
    let folder = tempfile::tempdir().unwrap();
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let address = format!("http://{}/a-secret", listener.local_addr().unwrap());
    let mut store = store(folder.path());
    store.add(&[alert(1, 5), alert(2, 5)], |_| true).unwrap();
    let shared = Arc::new(Shared {
        organisation: OrganisationId::new("regulator-1").unwrap(),
        rules: Rules::built_in(),
        store: Mutex::new(store),
        posts: Condvar::new(),
    });
    let (stop, stopped) = watch::channel(false);
    let webhook: Webhook = address.parse().unwrap();
    assert!(!format!("{webhook:?}").contains("secret"));
    let thread = webhook::start(webhook, CHAIN, shared.clone(), stopped).unwrap();
    let mut posts = Vec::new();
    for status in ["503 Later", "200 OK", "204 Done"] {
        let (mut stream, _) = listener.accept().unwrap();
        let mut request = Vec::new();
        let mut part = [0; 4096];
        while !request.ends_with(b"}") {
            let read = stream.read(&mut part).unwrap();
            request.extend_from_slice(&part[..read]);
        }
        write!(stream, "HTTP/1.1 {status}\r\nconnection: close\r\ncontent-length: 0\r\n\r\n")
            .unwrap();
        let request = String::from_utf8(request).unwrap();
        let body = request.split("\r\n\r\n").nth(1).unwrap();
        posts.push(serde_json::from_str::<serde_json::Value>(body).unwrap());
    }
    assert_eq!(posts[0], posts[1]);
    assert_eq!(posts[1]["id"], Digest([1; 32]).to_string());
    assert_eq!(posts[2]["id"], Digest([2; 32]).to_string());
    assert_eq!(posts[2]["level"], "high");
    let since = Instant::now();
    while lock(&shared.store).counts().unwrap().to_post > 0 {
        assert!(since.elapsed() < Duration::from_secs(20));
        std::thread::sleep(Duration::from_millis(20));
    }
    let running = Running { stop, shared, threads: Mutex::new(vec![thread]) };
    running.end();
    let thread = lock(&running.threads).pop().unwrap();
    thread.join().unwrap();
}

#[test]
fn the_reasons_of_custodians_are_recognised() {
    let release = ReleaseId([7; 32]);
    for reason in ["custodian.differencing", "custodian.cohort_small"] {
        let expected = medveil_custodian::reason_digest(reason, Digest(release.0), 1);
        assert_eq!(medveil_alerts::reason_digest(reason, release), expected);
    }
}
