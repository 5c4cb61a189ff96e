//! Tests deposits and fetches with a client in memory: interruptions, dishonest members and bad
//! input.

use std::{
    collections::{BTreeMap, BTreeSet},
    ops::Range,
    path::PathBuf,
    sync::Mutex,
    sync::atomic::{AtomicUsize, Ordering},
};

use medveil_ledger::{
    Action, ChainId, CustodyId, Digest, OrganisationId, Slug, Versioned,
    action::{CustodyReportPartial, CustodyRequestKey},
    state::custody::{Custody as Registered, OneTimeKeys as LedgerKeys},
};
use medveil_vault::{
    Canonical as _, Digest as VaultDigest, Member,
    committee::{
        KeyShare, MemberKey, OneTimeKeys, ReleaseList, SealKey, SealedPartial,
        ceremony::{Ceremony, Seat},
    },
    envelope::{Subject, Suite},
    shards::SourceError,
};

use super::*;

const CHAIN: ChainId = ChainId([7; 32]);

/// A committee of four with its ledger and stores, in memory. The tests choose its faults.
struct MemoryClient {
    roster: Roster,
    shares: Vec<KeyShare>,
    registered: Mutex<Option<Versioned<Registered>>>,
    requests: Mutex<BTreeMap<Digest, (Digest, LedgerKeys)>>,
    reports: Mutex<Vec<CustodyReportPartial>>,
    files: Mutex<BTreeMap<(u8, u64), Vec<u8>>>,
    manifest: Mutex<Option<Vec<u8>>>,
    /// The number of further segments that are accepted before the connection breaks.
    room: AtomicUsize,
    placed: AtomicUsize,
    /// Members that post the partial of another member.
    bad: BTreeSet<usize>,
    /// Members that post nothing.
    silent: BTreeSet<usize>,
    /// The number of further reads that succeed.
    reads: AtomicUsize,
    /// A shard whose holder never answers, and the number of requests to it.
    hangs: Option<u8>,
    hung: AtomicUsize,
}

fn hold(count: u8) -> (Roster, Vec<KeyShare>) {
    let seats: Vec<Seat> = (1..=count)
        .map(|at| {
            Seat::new(MemberKey::from_seed(&[at; 32]), OneTimeKeys::from_seed(&[100 + at; 32]))
        })
        .collect();
    let candidates = seats.iter().map(Seat::member).collect();
    let mut ceremony =
        Ceremony::open(VaultDigest(CHAIN.0), 1, candidates, count.into(), None).unwrap();
    for seat in &seats {
        ceremony.join(seat.member(), seat.join(&ceremony, true)).unwrap();
    }
    ceremony.advance().unwrap();
    for seat in &seats {
        ceremony.deal(seat.member(), seat.deal(&ceremony, None).unwrap()).unwrap();
    }
    ceremony.advance().unwrap();
    for seat in &seats {
        ceremony.answer(seat.member(), seat.answers(&ceremony).unwrap()).unwrap();
    }
    ceremony.advance().unwrap();
    for seat in &seats {
        ceremony.close(seat.member(), seat.close(&ceremony, None).unwrap()).unwrap();
    }
    let committee = ceremony.finish().unwrap();
    let shares = seats.iter().map(|seat| seat.share(&ceremony).unwrap()).collect();
    let members: BTreeMap<OrganisationId, Member> =
        (1..=count).zip(&seats).map(|(at, seat)| (organisation(at), seat.member())).collect();
    let seats = members.keys().copied().collect();
    (Roster { session: 1, height: 1, committee, members, seats }, shares)
}

fn organisation(at: u8) -> OrganisationId {
    OrganisationId::new(&format!("hospital-{at}")).unwrap()
}

impl MemoryClient {
    fn new() -> Self {
        let (roster, shares) = hold(4);
        Self {
            roster,
            shares,
            registered: Mutex::default(),
            requests: Mutex::default(),
            reports: Mutex::default(),
            files: Mutex::default(),
            manifest: Mutex::default(),
            room: AtomicUsize::new(usize::MAX),
            placed: AtomicUsize::new(0),
            bad: BTreeSet::new(),
            silent: BTreeSet::new(),
            reads: AtomicUsize::new(usize::MAX),
            hangs: None,
            hung: AtomicUsize::new(0),
        }
    }
}

fn take(counter: &AtomicUsize) -> bool {
    counter.try_update(Ordering::SeqCst, Ordering::SeqCst, |left| left.checked_sub(1)).is_ok()
}

impl CustodyClient for MemoryClient {
    fn chain(&self) -> ChainId {
        CHAIN
    }

    fn organisation(&self) -> OrganisationId {
        organisation(1)
    }

    fn roster(&self) -> Result<Option<Roster>, CustodyClientError> {
        Ok(Some(self.roster.clone()))
    }

    fn registered(
        &self,
        _: CustodyId,
        version: Option<u64>,
    ) -> Result<Option<Versioned<Registered>>, CustodyClientError> {
        let found = lock(&self.registered).clone();
        Ok(found.filter(|found| version.is_none_or(|version| version == found.version)))
    }

    fn act(&self, action: Action) -> Result<Digest, CustodyClientError> {
        let id = Digest(*random::<32>().unwrap());
        match action {
            Action::CustodyRegister(action) => {
                let value = Registered {
                    organisation: organisation(1),
                    label: action.label,
                    manifest: action.manifest,
                    wrapped_key: action.wrapped_key,
                    policy: action.policy,
                };
                *lock(&self.registered) =
                    Some(Versioned { version: action.version, height: 5, value });
            }
            Action::CustodyRequestKey(action) => {
                lock(&self.requests).insert(id, (Digest(action.object.0), action.keys));
            }
            Action::CustodyReportPartial(action) => lock(&self.reports).push(action),
            other => panic!("{other:?}"),
        }
        Ok(id)
    }

    fn partials(
        &self,
        request: Digest,
        _: &[OrganisationId],
    ) -> Result<BTreeMap<OrganisationId, Vec<u8>>, CustodyClientError> {
        let registered = lock(&self.registered).clone().unwrap();
        let (object, keys) = lock(&self.requests)[&request].clone();
        let identity = identity(CHAIN, CustodyId(object.0), &registered);
        let mut release_list = ReleaseList::default();
        release_list.admit(identity).unwrap();
        let mut posted = BTreeMap::new();
        for (at, share) in
            self.shares.iter().enumerate().filter(|(at, _)| !self.silent.contains(at))
        {
            let organisation = organisation(at as u8 + 1);
            let mut partial = share.release(&identity, &release_list).unwrap();
            if self.bad.contains(&at) {
                // This is a valid point of the group, but another member's.
                partial.signature =
                    self.shares[(at + 1) % 4].release(&identity, &release_list).unwrap().signature;
            }
            let key = SealKey(keys[&organisation].0);
            let request = VaultDigest(request.0);
            let sealed =
                SealedPartial::seal(&partial, &key, &identity, &request, &mut rng().unwrap())
                    .unwrap();
            posted.insert(organisation, sealed.encode());
        }
        Ok(posted)
    }

    fn offer(
        &self,
        _: &Subject,
        _: Slug,
        manifest: &[u8],
    ) -> Result<Vec<Offered>, CustodyClientError> {
        let mut known = lock(&self.manifest);
        if known.as_deref().is_some_and(|known| known != manifest) {
            lock(&self.files).clear();
        }
        *known = Some(manifest.to_vec());
        let files = lock(&self.files);
        let offered = (0..4u8).map(|shard| Offered {
            shard,
            holder: Some(organisation(shard + 1)),
            segments: files
                .keys()
                .filter(|(of, _)| *of == shard)
                .map(|(_, segment)| *segment)
                .collect(),
            problem: None,
        });
        Ok(offered.collect())
    }

    fn place(
        &self,
        _: &Subject,
        shard: u8,
        segment: u64,
        bytes: Vec<u8>,
    ) -> Result<(), CustodyClientError> {
        if !take(&self.room) {
            return Err(CustodyClientError::Unreachable("the connection broke".into()));
        }
        self.placed.fetch_add(1, Ordering::SeqCst);
        lock(&self.files).insert((shard, segment), bytes);
        Ok(())
    }

    fn manifest(&self, _: &Subject) -> Result<Vec<u8>, CustodyClientError> {
        lock(&self.manifest).clone().ok_or(CustodyClientError::Unreachable("none".into()))
    }

    fn read(
        &self,
        _: &Subject,
        shard: u8,
        segment: u64,
        range: Range<usize>,
    ) -> Result<Vec<u8>, SourceError> {
        if self.hangs == Some(shard) {
            self.hung.fetch_add(1, Ordering::SeqCst);
            return Err(SourceError::Slow { waited: std::time::Duration::from_secs(30) });
        }
        if !take(&self.reads) {
            return Err(SourceError::Failed { what: "the connection broke".into() });
        }
        let files = lock(&self.files);
        let file = files.get(&(shard, segment)).ok_or(SourceError::Absent)?;
        Ok(file[range.start.min(file.len())..range.end.min(file.len())].to_vec())
    }

    fn holders(
        &self,
        _: &Subject,
        total: u8,
    ) -> Result<BTreeMap<u8, Option<OrganisationId>>, CustodyClientError> {
        Ok((0..total).map(|shard| (shard, Some(organisation(shard + 1)))).collect())
    }
}

struct Scene {
    folder: tempfile::TempDir,
    text: Vec<u8>,
}

impl Scene {
    /// A file with three full segments and a partial one.
    fn new() -> Self {
        let folder = tempfile::tempdir().unwrap();
        let text: Vec<u8> =
            (0..6_600_000u64).flat_map(|at| (at * 2_654_435_761).to_le_bytes()).collect();
        std::fs::write(folder.path().join("file"), &text).unwrap();
        Self { folder, text }
    }

    fn path(&self, name: &str) -> PathBuf {
        self.folder.path().join(name)
    }

    fn deposit(&self, client: &MemoryClient) -> Result<Deposited, CustodyError> {
        let (label, state) = (Slug::new("trial").unwrap(), self.path("put.state"));
        let options = Deposit { label, policy: Digest([3; 32]), suite: Suite::Aes256Gcm, state };
        deposit(client, &self.path("file"), &options)
    }

    fn fetch(&self, client: &MemoryClient, deposited: &Deposited) -> Result<Fetched, CustodyError> {
        let (object, version) = (deposited.object, deposited.version);
        let fetch = Fetch { object, version, out: self.path("out"), state: self.path("get.state") };
        super::fetch(client, &fetch, &|keys| CustodyRequestKey { object, version, keys }.into())
    }

    fn names(&self) -> Vec<String> {
        let mut names: Vec<_> = std::fs::read_dir(self.folder.path())
            .unwrap()
            .map(|entry| entry.unwrap().file_name().into_string().unwrap())
            .collect();
        names.sort();
        names
    }
}

#[test]
fn what_is_kept_is_fetched_and_nothing_is_left_beside() {
    let (scene, client) = (Scene::new(), MemoryClient::new());
    let deposited = scene.deposit(&client).unwrap();
    assert_eq!((deposited.version, deposited.holders.len(), deposited.missing.len()), (1, 4, 0));
    let fetched = scene.fetch(&client, &deposited).unwrap();
    assert_eq!(fetched.length, scene.text.len() as u64);
    assert!((fetched.faults.is_empty(), fetched.bad_partials.is_empty()) == (true, true));
    assert!(std::fs::read(scene.path("out")).unwrap() == scene.text);
    assert_eq!(scene.names(), ["file", "out"]);
    // An existing file is not overwritten.
    assert!(matches!(scene.fetch(&client, &deposited), Err(CustodyError::Exists(_))));
    // No member's files contain the text.
    let start = &scene.text[..64];
    assert!(
        !lock(&client.files).values().any(|file| file.windows(64).any(|window| window == start))
    );
}

#[test]
fn an_object_is_fetched_and_deposited_again_without_a_readable_file() {
    let (scene, client) = (Scene::new(), MemoryClient::new());
    let first = scene.deposit(&client).unwrap();
    let (object, version) = (first.object, first.version);
    let fetch = Fetch { object, version, out: scene.path("out"), state: scene.path("get.state") };
    let ask = |keys| Action::from(CustodyRequestKey { object, version, keys });
    let mut text = Vec::new();
    fetch_into(&client, &fetch, &ask, &mut text).unwrap();
    assert!(text == scene.text);

    let (label, state) = (Slug::new("trial").unwrap(), scene.path("put.state"));
    let options = Deposit { label, policy: Digest([3; 32]), suite: Suite::Aes256Gcm, state };
    let other = MemoryClient::new();
    let second = deposit_from(&other, &fetch.out, &options, |_| Ok(text.as_slice())).unwrap();
    assert_eq!(second.length, first.length);
    assert_eq!(scene.names(), ["file"]);
}

#[test]
fn a_put_that_breaks_off_goes_on_with_what_is_missing() {
    let (scene, mut client) = (Scene::new(), MemoryClient::new());
    client.room = AtomicUsize::new(5);
    let error = scene.deposit(&client).unwrap_err();
    assert!(matches!(error, CustodyError::TooFewHolders { needed: 3, total: 4, .. }), "{error}");
    assert!(lock(&client.registered).is_none() && scene.path("put.state").exists());
    let before = client.placed.load(Ordering::SeqCst);
    assert_eq!(before, 5);
    client.room = AtomicUsize::new(usize::MAX);
    let deposited = scene.deposit(&client).unwrap();
    // There are 4 shards with 4 segments. Segments that the members already had were not sent
    // again.
    assert_eq!(client.placed.load(Ordering::SeqCst), 16);
    assert!(!scene.path("put.state").exists());
    scene.fetch(&client, &deposited).unwrap();
    assert!(std::fs::read(scene.path("out")).unwrap() == scene.text);
}

#[test]
fn an_object_that_was_registered_before_the_end_is_not_registered_again() {
    let (scene, client) = (Scene::new(), MemoryClient::new());
    client.room.store(5, Ordering::SeqCst);
    scene.deposit(&client).unwrap_err();
    let state = std::fs::read(scene.path("put.state")).unwrap();
    client.room.store(usize::MAX, Ordering::SeqCst);
    let deposited = scene.deposit(&client).unwrap();
    // Simulates a process that ended directly after the registration.
    std::fs::write(scene.path("put.state"), state).unwrap();
    #[cfg(unix)]
    {
        use std::os::unix::fs::PermissionsExt as _;
        let private = std::fs::Permissions::from_mode(0o600);
        std::fs::set_permissions(scene.path("put.state"), private).unwrap();
    }
    let again = scene.deposit(&client).unwrap();
    assert_eq!(
        (again.version, again.manifest, again.transaction),
        (deposited.version, deposited.manifest, None)
    );
    assert_eq!(scene.names(), ["file"]);
}

#[test]
fn a_file_that_changes_between_attempts_becomes_another_manifest_and_never_a_mixture() {
    let (scene, client) = (Scene::new(), MemoryClient::new());
    client.room.store(5, Ordering::SeqCst);
    scene.deposit(&client).unwrap_err();
    let first = lock(&client.manifest).clone();
    let mut changed = scene.text.clone();
    changed[1 << 24] ^= 1;
    std::fs::write(scene.path("file"), &changed).unwrap();
    client.room.store(usize::MAX, Ordering::SeqCst);
    let deposited = scene.deposit(&client).unwrap();
    assert_ne!(lock(&client.manifest).clone(), first);
    scene.fetch(&client, &deposited).unwrap();
    assert!(std::fs::read(scene.path("out")).unwrap() == changed);
}

#[test]
fn a_get_that_breaks_off_goes_on_with_its_request_and_shows_nothing_half_written() {
    let (scene, mut client) = (Scene::new(), MemoryClient::new());
    let deposited = scene.deposit(&client).unwrap();
    client.reads = AtomicUsize::new(6);
    let error = scene.fetch(&client, &deposited).unwrap_err();
    assert!(matches!(error, CustodyError::Object(_)), "{error}");
    assert!(!scene.path("out").exists());
    client.reads = AtomicUsize::new(usize::MAX);
    let fetched = scene.fetch(&client, &deposited).unwrap();
    assert!(std::fs::read(scene.path("out")).unwrap() == scene.text);
    let requests = lock(&client.requests);
    assert_eq!(requests.keys().copied().collect::<Vec<_>>(), [fetched.request]);
    assert_eq!(scene.names(), ["file", "out"]);
}

#[test]
fn a_bad_partial_is_survived_and_its_member_reported_with_the_key_that_shows_it() {
    let (scene, mut client) = (Scene::new(), MemoryClient::new());
    let deposited = scene.deposit(&client).unwrap();
    client.bad = BTreeSet::from([0]);
    let fetched = scene.fetch(&client, &deposited).unwrap();
    assert_eq!(fetched.bad_partials, [(organisation(1), true)]);
    let reports = lock(&client.reports);
    let [report] = &reports[..] else { panic!("{reports:?}") };
    let keys = &lock(&client.requests)[&report.request].1;
    let public = medveil_vault::committee::OneTimeSecret::from_bytes(&report.secret.0).key();
    assert_eq!((report.organisation, keys[&organisation(1)].0), (organisation(1), public.0));
}

#[test]
fn with_too_few_good_partials_the_request_stays_and_nothing_is_written() {
    let (scene, mut client) = (Scene::new(), MemoryClient::new());
    let deposited = scene.deposit(&client).unwrap();
    client.bad = BTreeSet::from([0, 3]);
    let error = scene.fetch(&client, &deposited).unwrap_err();
    assert!(
        matches!(
            &error, CustodyError::TooFewPartials { good: 2, needed: 3, bad, .. } if bad.len() == 2
        ),
        "{error}"
    );
    assert_eq!(scene.names(), ["file", "get.state"]);
    client.bad.clear();
    scene.fetch(&client, &deposited).unwrap();
    assert_eq!(lock(&client.requests).len(), 1);
}

#[test]
fn a_liar_and_a_lost_shard_are_told_apart() {
    let (scene, client) = (Scene::new(), MemoryClient::new());
    let deposited = scene.deposit(&client).unwrap();
    lock(&client.files).get_mut(&(0, 1)).unwrap()[77] ^= 1;
    let fetched = scene.fetch(&client, &deposited).unwrap();
    let faults: Vec<_> = fetched.faults.iter().map(|(who, _, wrong)| (*who, *wrong)).collect();
    assert_eq!(faults, [(organisation(1), true)]);
    std::fs::remove_file(scene.path("out")).unwrap();
    lock(&client.files).retain(|(shard, _), _| *shard != 0);
    let fetched = scene.fetch(&client, &deposited).unwrap();
    let faults: Vec<_> = fetched.faults.iter().map(|(who, _, wrong)| (*who, *wrong)).collect();
    assert_eq!(faults, [(organisation(1), false)]);
    // If two of four shards are missing, the fetch fails, and no file appears.
    std::fs::remove_file(scene.path("out")).unwrap();
    lock(&client.files).retain(|(shard, _), _| *shard > 1);
    assert!(matches!(scene.fetch(&client, &deposited), Err(CustodyError::Object(_))));
    assert!(!scene.path("out").exists());
}

#[test]
fn a_member_that_never_answers_is_waited_for_once_and_not_with_every_segment() {
    for hangs in 0..4 {
        let (scene, mut client) = (Scene::new(), MemoryClient::new());
        let deposited = scene.deposit(&client).unwrap();
        client.hangs = Some(hangs);
        let fetched = scene.fetch(&client, &deposited).unwrap();
        assert!(std::fs::read(scene.path("out")).unwrap() == scene.text);
        // It is asked once for a table, if it was the first, and once for pieces.
        assert!(client.hung.load(Ordering::SeqCst) <= 2, "shard {hangs}");
        let named: Vec<_> =
            fetched.faults.iter().map(|(who, what, wrong)| (*who, what, *wrong)).collect();
        match named[..] {
            [(who, what, false)] => {
                assert!(who == organisation(hangs + 1) && what.contains("30"), "{what}");
            }
            // Three of four shards are enough, so the last one may not be needed.
            _ => assert!(named.is_empty() && hangs == 3, "{named:?}"),
        }
    }
}

#[test]
fn pieces_of_another_object_or_of_another_shard_are_named_as_wrong() {
    let (scene, client) = (Scene::new(), MemoryClient::new());
    let deposited = scene.deposit(&client).unwrap();
    let other = (Scene::new(), MemoryClient::new());
    other.0.deposit(&other.1).unwrap();
    let own = lock(&client.files).clone();
    let others = lock(&other.1.files).clone();
    for segment in 0..4 {
        // Tries the same text sealed under another key for another committee, and a neighbour's
        // shard, which then appears twice.
        for wrong in [&others[&(0, segment)], &own[&(1, segment)]] {
            *lock(&client.files) = own.clone();
            lock(&client.files).insert((0, segment), wrong.clone());
            let fetched = scene.fetch(&client, &deposited).unwrap();
            assert!(std::fs::read(scene.path("out")).unwrap() == scene.text);
            std::fs::remove_file(scene.path("out")).unwrap();
            let faults: Vec<_> =
                fetched.faults.iter().map(|(who, _, wrong)| (*who, *wrong)).collect();
            assert_eq!(faults, [(organisation(1), true)]);
        }
    }
}

#[test]
fn cut_and_overlong_shards_are_named_and_do_without() {
    let (scene, client) = (Scene::new(), MemoryClient::new());
    let deposited = scene.deposit(&client).unwrap();
    let own = lock(&client.files).clone();
    for cut in [0, 1, 100_000] {
        *lock(&client.files) = own.clone();
        lock(&client.files).get_mut(&(0, 2)).unwrap().truncate(cut);
        let fetched = scene.fetch(&client, &deposited).unwrap();
        assert!(std::fs::read(scene.path("out")).unwrap() == scene.text);
        std::fs::remove_file(scene.path("out")).unwrap();
        let faults: Vec<_> = fetched.faults.iter().map(|(who, _, wrong)| (*who, *wrong)).collect();
        assert_eq!(faults, [(organisation(1), true)], "{cut}");
    }
    // Bytes after the end of a file are never requested.
    *lock(&client.files) = own;
    lock(&client.files).get_mut(&(0, 2)).unwrap().extend_from_slice(&[7; 1000]);
    let fetched = scene.fetch(&client, &deposited).unwrap();
    assert!(fetched.faults.is_empty() && std::fs::read(scene.path("out")).unwrap() == scene.text);
}

#[test]
fn another_manifest_than_the_ledgers_is_refused() {
    let (scene, client) = (Scene::new(), MemoryClient::new());
    let deposited = scene.deposit(&client).unwrap();
    let mut manifest = lock(&client.manifest);
    let last = manifest.as_mut().unwrap().last_mut().unwrap();
    *last ^= 1;
    drop(manifest);
    assert!(matches!(scene.fetch(&client, &deposited), Err(CustodyError::Manifest(_))));
    assert!(!scene.path("out").exists());
}

#[test]
fn a_state_file_of_something_else_is_refused_by_name() {
    let (scene, client) = (Scene::new(), MemoryClient::new());
    let deposited = scene.deposit(&client).unwrap();
    let write = |name: &str, bytes: &[u8], mode: u32| {
        let path = scene.path(name);
        std::fs::write(&path, bytes).unwrap();
        #[cfg(unix)]
        std::fs::set_permissions(&path, std::os::unix::fs::PermissionsExt::from_mode(mode))
            .unwrap();
    };
    write("get.state", b"damaged", 0o600);
    assert!(matches!(scene.fetch(&client, &deposited), Err(CustodyError::State { .. })));
    write("put.state", b"damaged", 0o600);
    assert!(matches!(scene.deposit(&client), Err(CustodyError::State { .. })));
    write("put.state", b"", 0o644);
    assert!(matches!(
        scene.deposit(&client),
        Err(CustodyError::State { what, .. }) if what.contains("mode 644")
    ));
}
