//! Tests the index with blocks that the ledger executed, without consensus.

use std::{collections::BTreeMap, fs, path::PathBuf, sync::Arc, time::Instant};

use medveil_chain::{Block, Body as BlockBody, EntryKind};
use medveil_ledger::{
    AccountId, Action, BlockContext, Body, Canonical as _, Digest, Genesis, Key, ObjectKind,
    ObjectRef, OrganisationId, SigningKey, Transaction,
    action::{AuditNotarise, DatasetRegister, GovernancePropose},
    execute_block,
    measure::AdmitOrganisation,
    role::Role,
    state::{
        dataset::{Fingerprint, HashSuite, Level},
        organisation::OrganisationName,
        trail::{Reason, Step},
    },
};
use medveil_protocol::document::DocumentKind;

use super::list::{EVENT, MENTION_EVENT, TRANSACTION};
use super::*;

/// A chain of one hospital, whose blocks are made by the test.
struct Chain {
    rules: Rules,
    state: BTreeMap<Key, Vec<u8>>,
    tip: medveil_chain::Header,
    actors: Vec<(SigningKey, AccountId, u64)>,
}

const EPOCH: u64 = 10;

impl Chain {
    fn new(accounts: u8) -> Self {
        let keys: Vec<SigningKey> =
            (1..=accounts).map(|seed| SigningKey::ed25519([seed; 32])).collect();
        let list: Vec<String> =
            keys.iter().map(|key| format!("\"{}\" = \"administrator\"", key.public())).collect();
        let seat = medveil_engine::NodeKey::from_seed([9; 32]).public();
        let text = format!(
            r#"
            chain = "index-test"
            time-ms = 1000000
            epoch-length = {EPOCH}
            [relying-party]
            id = "wallet.example.cn"
            origins = ["https://wallet.example.cn"]
            [parameters]
            min-validators = 1
            max-block-transactions = 10000
            max-block-bytes = 3000000
            [[member]]
            organisation = "hospital-1"
            name = "第一医院"
            role = "hospital"
            accounts = {{ {} }}
            seat = {{ key = "{}", address = "127.0.0.1:7001" }}
        "#,
            list.join(", "),
            hex::encode(seat.as_ref()),
        );
        let rules = Rules::new(Genesis::from_toml(&text).unwrap());
        let chain = rules.chain();
        let actors = keys.into_iter().map(|key| {
            let account = AccountId::derive(chain, &key.public());
            (key, account, 0)
        });
        let (state, tip) = (rules.genesis().writes(), rules.chain_genesis().unwrap().header());
        Self { actors: actors.collect(), state, tip, rules }
    }

    fn open(&self, path: PathBuf) -> Result<(Index, Writer), IndexError> {
        Index::open(path, &self.rules, &self.rules.chain_genesis().unwrap())
    }

    fn sign(&mut self, actor: usize, action: impl Into<Action>) -> Transaction {
        let chain = self.rules.chain();
        let expires = self.tip.height + 100;
        let (key, account, nonce) = &mut self.actors[actor];
        let body = Body {
            chain,
            account: *account,
            signer: key.public(),
            nonce: *nonce,
            expires,
            action: action.into(),
        };
        *nonce += 1;
        body.sign(key)
    }

    /// Executes the next block. Signatures are not checked.
    fn block(&mut self, transactions: Vec<Transaction>) -> Arc<Block> {
        let genesis = self.rules.chain_genesis().unwrap();
        let (height, time) = (self.tip.height + 1, self.tip.time + 250);
        let epoch_end = genesis.is_last_of_epoch(height);
        let epoch = genesis.epoch_of(height);
        let context =
            BlockContext { chain: self.rules.chain(), height, epoch, time_ms: time, epoch_end };
        let bytes = transactions.iter().map(|transaction| transaction.encode().into()).collect();
        let verified: Vec<_> =
            transactions.into_iter().map(Transaction::assume_signature_verified).collect();
        let outcome = execute_block(&context, &verified, &self.state).unwrap();
        for (key, value) in outcome.writes {
            match value {
                Some(value) => self.state.insert(key, value),
                None => self.state.remove(&key),
            };
        }
        let validators = self.rules.chain_genesis().unwrap();
        let body = BlockBody {
            transactions: bytes,
            receipts: outcome.receipts.iter().map(|receipt| receipt.encode().into()).collect(),
            events: outcome.event_leaves.into_iter().map(Into::into).collect(),
            next_validators: outcome.next_validators.map(|_| validators.validators().clone()),
        };
        let header = medveil_chain::Header {
            height,
            time,
            epoch,
            parent: self.tip.digest(),
            transaction_root: body.tree(EntryKind::Transaction).root(),
            receipt_root: body.tree(EntryKind::Receipt).root(),
            event_root: body.tree(EntryKind::Event).root(),
            next_validators: body.next_validators.as_ref().map(medveil_chain::ValidatorSet::digest),
            ..self.tip.clone()
        };
        self.tip = header.clone();
        Arc::new(Block::new(header, body).unwrap())
    }
}

fn note(object: ObjectRef, details: u64) -> AuditNotarise {
    let details = Digest::of("test", &[&details.to_be_bytes()]);
    AuditNotarise { object, step: Step::Deidentify, reason: Reason::Research, details }
}

fn register(version: u64) -> DatasetRegister {
    let fingerprint = Fingerprint {
        root: Digest([version as u8; 32]),
        count: 1,
        schema: Digest([1; 32]),
        level: Level::new(2).unwrap(),
        suite: HashSuite::National,
    };
    DatasetRegister { label: medveil_ledger::Slug::new("cohort").unwrap(), version, fingerprint }
}

fn admit(name: &str, seed: u8) -> GovernancePropose {
    let measure = AdmitOrganisation {
        organisation: OrganisationId::new(name).unwrap(),
        name: OrganisationName::new("研究所").unwrap(),
        role: Role::Research,
        administrators: [SigningKey::ed25519([seed; 32]).public()].into(),
        seat: None,
    };
    GovernancePropose { measure: measure.into() }
}

fn all(limit: u32) -> Page<Place> {
    Page { before: None, limit }
}

/// Blocks with entries of every kind: notes, refusals, proposals and ends of epochs.
fn varied(chain: &mut Chain) -> Vec<Arc<Block>> {
    let mut blocks = Vec::new();
    for round in 0..2 * EPOCH + 5 {
        let object = ObjectRef::external(Digest([(round % 4) as u8; 32]));
        // Some blocks are empty.
        let mut transactions = Vec::new();
        if round % 3 != 1 {
            transactions.push(chain.sign(0, note(object, round)));
            transactions.push(chain.sign(1, note(object, round + 1)));
        }
        match round {
            2 => transactions.push(chain.sign(1, register(1))),
            3 => transactions.push(chain.sign(1, register(7))),
            5 => transactions.push(chain.sign(0, admit("research-9", 90))),
            6 => transactions.push(chain.sign(0, admit("research-9", 91))),
            _ => {}
        }
        blocks.push(chain.block(transactions));
    }
    blocks
}

#[test]
fn events_come_back_as_the_chain_has_them_to_the_byte() {
    let mut chain = Chain::new(2);
    let folder = tempfile::tempdir().unwrap();
    let (index, mut writer) = chain.open(folder.path().join("index.sqlite")).unwrap();
    let blocks = varied(&mut chain);
    writer.apply(&blocks).unwrap();
    let mut leaves: Vec<(Place, Vec<u8>)> = Vec::new();
    for block in &blocks {
        let events = block.body().events.iter().enumerate();
        leaves.extend(
            events.map(|(at, leaf)| {
                (Place { height: block.height(), index: at as u16 }, leaf.to_vec())
            }),
        );
    }
    let rows = index.events_after(&EventFilter::default(), Place::first(0), 10_000).unwrap();
    let read: Vec<_> = rows.iter().map(|row| (row.place, row.event.encode())).collect();
    assert_eq!(read, leaves);
    let kinds: std::collections::BTreeSet<_> =
        rows.iter().map(|row| row.event.kind.to_string()).collect();
    for kind in
        ["audit.notarised", "validators.chosen", "organisation.admitted", "transaction.refused"]
    {
        assert!(kinds.contains(kind), "{kind} is not among {kinds:?}");
    }
    // Events at the end of an epoch belong to no transaction. Every other event belongs to the
    // transaction that it names.
    for block in &blocks {
        for (at, bytes) in block.body().transactions.iter().enumerate() {
            let id = Transaction::decode(bytes).unwrap().digest();
            let row = index.transaction(id).unwrap().unwrap();
            assert_eq!(row.place, Place { height: block.height(), index: at as u16 });
            let own =
                index.events_at(Place { index: row.first_event, ..row.place }, row.events).unwrap();
            assert!(!own.is_empty() && own.iter().all(|event| event.event.transaction == Some(id)));
        }
        assert_eq!(
            index.transaction_ids(block.height()).unwrap().len(),
            block.body().transactions.len()
        );
    }
}

#[test]
fn filters_are_those_of_a_plain_search() {
    let mut chain = Chain::new(2);
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("index.sqlite");
    let (mut index, mut writer) = chain.open(path.clone()).unwrap();
    let blocks = varied(&mut chain);
    // Short runs, so that there are several. The last digests stay in memory and are read again
    // when the index is opened.
    writer.run = 7;
    for (at, block) in blocks.into_iter().enumerate() {
        writer.apply(&[block]).unwrap();
        if at == 12 {
            drop((index, writer));
            (index, writer) = chain.open(path.clone()).unwrap();
            writer.run = 7;
        }
    }
    let runs: u32 = Connection::open(&path)
        .unwrap()
        .query_row("SELECT count(*) FROM run", (), |row| row.get(0))
        .unwrap();
    assert!(runs >= 6, "{runs} runs");
    let rows = index.event_list(&EventFilter::default(), all(10_000)).unwrap();
    let any = EventFilter::default;
    let hospital = OrganisationId::new("hospital-1").ok();
    let mut filters = vec![
        EventFilter { kind: Some("audit.notarised".into()), ..any() },
        EventFilter { organisation: hospital, ..any() },
        EventFilter { organisation: OrganisationId::new("nobody").ok(), ..any() },
        EventFilter {
            actor: Some(chain.actors[1].1),
            kind: Some("transaction.refused".into()),
            ..any()
        },
        EventFilter { kind: Some("validators.chosen".into()), organisation: hospital, ..any() },
        EventFilter { actor: Some(AccountId([5; 32])), ..any() },
        EventFilter { actor: Some(chain.actors[0].1), ..any() },
        EventFilter {
            actor: Some(chain.actors[1].1),
            object: Some(ObjectRef::external(Digest([1; 32]))),
            kind: Some("audit.notarised".into()),
            ..any()
        },
    ];
    let objects: std::collections::BTreeSet<_> = rows.iter().map(|row| row.event.object).collect();
    filters.extend(objects.into_iter().map(|object| EventFilter { object: Some(object), ..any() }));
    filters.push(EventFilter { object: Some(ObjectRef::transaction(Digest([1; 32]))), ..any() });
    for filter in filters {
        let expected: Vec<_> =
            rows.iter().filter(|row| filter.matches(&row.event)).cloned().collect();
        assert_eq!(index.event_list(&filter, all(10_000)).unwrap(), expected, "{filter:?}");
        let mut oldest = index.events_after(&filter, Place::first(0), 10_000).unwrap();
        oldest.reverse();
        assert_eq!(oldest, expected, "{filter:?}");
        // All pages together give the same list.
        let (mut paged, mut page) = (Vec::new(), all(3));
        loop {
            let rows = index.event_list(&filter, page).unwrap();
            let Some(last) = rows.last() else { break };
            page.before = Some(last.place);
            paged.extend(rows);
        }
        assert_eq!(paged, expected, "{filter:?}");
    }
    for row in index.transactions(&TransactionFilter::default(), all(10_000)).unwrap() {
        assert_eq!(index.transaction(row.id).unwrap(), Some(row));
    }
    assert_eq!(index.transaction(Digest([77; 32])).unwrap(), None);
    let transactions = index.transactions(&TransactionFilter::default(), all(10_000)).unwrap();
    let any = TransactionFilter::default;
    for filter in [
        TransactionFilter { refused: Some(true), ..any() },
        TransactionFilter { refused: Some(false), ..any() },
        TransactionFilter { refused: Some(true), account: Some(chain.actors[1].1), ..any() },
        TransactionFilter { refused: Some(true), organisation: hospital, ..any() },
        TransactionFilter { action: Some("dataset.register".into()), ..any() },
        TransactionFilter { account: Some(chain.actors[0].1), ..any() },
        TransactionFilter { account: Some(AccountId([5; 32])), ..any() },
    ] {
        let asked = |row: &&TransactionRow| {
            filter.refused.is_none_or(|refused| row.refusal.is_some() == refused)
                && filter.account.is_none_or(|account| row.account == account)
                && filter
                    .organisation
                    .is_none_or(|organisation| row.organisation == Some(organisation))
                && filter.action.as_ref().is_none_or(|action| row.action == *action)
        };
        let expected: Vec<_> = transactions.iter().filter(asked).cloned().collect();
        assert_eq!(index.transactions(&filter, all(10_000)).unwrap(), expected, "{filter:?}");
    }
    // A period includes its start but not its end.
    let time = |height: u64| 1_000_000 + 250 * height;
    let times = Times { from: Some(time(3)), to: Some(time(5)) };
    let heights: Vec<_> = index
        .blocks(times, Page { before: None, limit: 9 })
        .unwrap()
        .iter()
        .map(|block| block.height)
        .collect();
    assert_eq!(heights, [4, 3]);
    let between = Times { from: Some(time(3) + 1), to: Some(time(4) - 1) };
    assert!(index.blocks(between, Page { before: None, limit: 9 }).unwrap().is_empty());
}

#[test]
fn only_documents_and_unindexed_entries_are_candidates_for_bindings() {
    let (mut chain, folder) = (Chain::new(1), tempfile::tempdir().unwrap());
    let (author, other) = ("hospital-1".parse().unwrap(), "research-9".parse().unwrap());
    let object = ObjectRef::organisation(author);
    let mut document = note(object, 0);
    document.details.0[..4].copy_from_slice(b"mvdd");
    assert!(DocumentKind::Description.matches(document.details));
    // Entries 2, 5 and 8 name documents.
    let blocks = [(); 3].map(|()| {
        let notes = [note(object, 1), document.clone(), note(object, 2)];
        let transactions = notes.map(|note| chain.sign(0, note));
        chain.block(transactions.into())
    });
    let candidates = |index: &Index, author, last| {
        Vec::from_iter(index.document_entries(object, &[author]).unwrap().candidates(last))
    };

    let path = folder.path().join("index.sqlite");
    let (index, mut writer) = chain.open(path.clone()).unwrap();
    assert_eq!(candidates(&index, author, 3), [1, 2, 3]);
    writer.apply(&blocks[..2]).unwrap();
    assert_eq!(candidates(&index, author, 9), [2, 5, 7, 8, 9]);
    assert_eq!(candidates(&index, author, 4), [2]);
    assert_eq!(candidates(&index, other, 7), [7]);

    // A file of version 0.2 gains the SQLite index without being rebuilt.
    writer.connection.execute_batch("DROP INDEX event_document").unwrap();
    drop((index, writer));
    assert_eq!(candidates(&chain.open(path).unwrap().0, author, 6), [2, 5]);

    let (index, mut writer) = chain.open(folder.path().join("synced.sqlite")).unwrap();
    writer.apply(&blocks[..1]).unwrap();
    writer.skip_to(3).unwrap();
    writer.apply(&blocks[2..]).unwrap();
    assert_eq!(candidates(&index, author, 9), [1, 2, 3, 4, 5, 6, 8]);
}

#[test]
fn each_pair_of_filters_has_an_index_in_the_order_of_places() {
    let folder = tempfile::tempdir().unwrap();
    let (_, writer) = Chain::new(1).open(folder.path().join("index.sqlite")).unwrap();
    let plan = |select: &str, conditions: &str, order: &str| -> String {
        let sql = format!(
            "EXPLAIN QUERY PLAN {select} WHERE {conditions} ORDER BY {order} DESC LIMIT 50"
        );
        let mut statement = writer.connection.prepare(&sql).unwrap();
        let steps = statement.query_map((), |row| row.get(3)).unwrap();
        steps.collect::<Result<Vec<String>, _>>().unwrap().join("; ")
    };
    for (select, order, conditions, index) in [
        (EVENT, "event.place", "event.kind = 1", "event_kind"),
        (EVENT, "event.place", "event.organisation = 1", "event_organisation"),
        (EVENT, "event.place", "event.actor = 1", "event_actor"),
        (EVENT, "event.place", "+event.organisation = 1 AND event.actor = 1", "event_actor"),
        (EVENT, "event.place", "event.object = 1 AND event.object > 0", "event_object"),
        (
            EVENT,
            "event.place",
            "event.kind = 1 AND event.organisation = 1",
            "event_organisation_kind",
        ),
        (EVENT, "event.place", "event.kind = 1 AND event.actor = 1", "event_actor_kind"),
        (
            EVENT,
            "event.place",
            "event.kind = 1 AND event.object = 1 AND event.object > 0",
            "event_object_kind",
        ),
        (
            MENTION_EVENT,
            "mention.place",
            "mention.object = 1 AND mention.kind = 1 AND event.kind = 1",
            "mention_kind",
        ),
        (TRANSACTION, "tx.place", "tx.account = 1", "tx_account"),
        (TRANSACTION, "tx.place", "tx.organisation = 1", "tx_organisation"),
        (TRANSACTION, "tx.place", "tx.action = 1", "tx_action"),
        (TRANSACTION, "tx.place", "tx.account = 1 AND tx.action = 1", "tx_account_action"),
        (
            TRANSACTION,
            "tx.place",
            "tx.organisation = 1 AND tx.action = 1",
            "tx_organisation_action",
        ),
    ] {
        let plan = plan(select, conditions, order);
        assert!(plan.contains(&format!("INDEX {index} (")), "{conditions}: {plan}");
        assert!(!plan.contains("TEMP B-TREE"), "{conditions} must be sorted: {plan}");
    }
}

#[test]
fn blocks_are_taken_once_and_in_order() {
    let mut chain = Chain::new(2);
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("index.sqlite");
    let (index, mut writer) = chain.open(path.clone()).unwrap();
    let blocks = varied(&mut chain);
    writer.apply(&blocks[..4]).unwrap();
    // The stream may start again before the place where it ended.
    writer.apply(&blocks[1..6]).unwrap();
    assert_eq!(index.height(), 6);
    assert!(matches!(writer.apply(&blocks[7..8]), Err(IndexError::Gap { height: 6, found: 8 })));
    assert_eq!(index.height(), 6);
    drop((index, writer));
    let (index, mut writer) = chain.open(path).unwrap();
    assert_eq!(index.height(), 6);
    writer.apply(&blocks[6..]).unwrap();
    let other = chain.open(folder.path().join("other.sqlite")).unwrap();
    let mut once = other.1;
    once.apply(&blocks).unwrap();
    let list = |index: &Index| {
        let transactions = index.transactions(&TransactionFilter::default(), all(10_000)).unwrap();
        (transactions, index.event_list(&EventFilter::default(), all(10_000)).unwrap())
    };
    assert_eq!(list(&index), list(&other.0));
}

#[test]
fn a_full_disk_holds_the_index_up_and_takes_nothing_from_it() {
    let mut chain = Chain::new(2);
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("index.sqlite");
    let (index, mut writer) = chain.open(path.clone()).unwrap();
    let mut blocks = varied(&mut chain);
    // The block is too large for the pages of an empty index.
    let object = ObjectRef::external(Digest([9; 32]));
    let many = (0..500).map(|round| chain.sign(0, note(object, round))).collect();
    blocks.push(chain.block(many));
    let set_room = |writer: &Writer, pages: i64| {
        let told = |row: &rusqlite::Row<'_>| row.get::<_, i64>(0);
        writer.connection.pragma_update_and_check(None, "max_page_count", pages, told).unwrap();
    };
    // Allows no new pages.
    set_room(&writer, 1);
    let error = writer.apply(&blocks).unwrap_err();
    assert!(writer.recover(&error), "{error}");
    writer.halt(error.to_string());
    assert!(index.progress().borrow().halted.is_some());

    set_room(&writer, 1 << 20);
    writer.apply(&blocks).unwrap();
    assert_eq!(
        *index.progress().borrow(),
        Progress { since: 1, height: blocks.len() as u64, halted: None }
    );
    let events = index.event_list(&EventFilter::default(), all(10_000)).unwrap();
    drop((index, writer));
    let (index, _writer) = chain.open(path).unwrap();
    let again = index.event_list(&EventFilter::default(), all(10_000)).unwrap();
    assert_eq!(again, events, "names have the numbers that they had");
}

#[test]
fn an_index_that_begins_late_says_so() {
    let mut chain = Chain::new(2);
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("index.sqlite");
    let (index, mut writer) = chain.open(path.clone()).unwrap();
    let blocks = varied(&mut chain);
    writer.skip_to(8).unwrap();
    writer.apply(&blocks[7..]).unwrap();
    let progress = index.progress().borrow().clone();
    assert_eq!((progress.since, progress.height), (8, blocks.len() as u64));
    assert_eq!(index.block(5).unwrap(), None);
    assert_eq!(index.block(8).unwrap().unwrap().height, 8);
    // Times are also found if blocks are missing.
    let since = Times { from: Some(1_000_250), to: None };
    assert_eq!(index.blocks(since, Page { before: Some(10), limit: 9 }).unwrap().len(), 2);
    drop((index, writer));
    let (index, _) = chain.open(path).unwrap();
    assert_eq!(index.progress().borrow().since, 8);
}

#[test]
fn nominees_have_accounts_once_their_organisation_is_admitted() {
    let mut chain = Chain::new(2);
    let folder = tempfile::tempdir().unwrap();
    let (index, mut writer) = chain.open(folder.path().join("index.sqlite")).unwrap();
    let propose = chain.sign(0, admit("research-9", 90));
    let again = chain.sign(1, admit("research-9", 91));
    writer.apply(&[chain.block(vec![propose, again])]).unwrap();
    let organisation = OrganisationId::new("research-9").ok();
    let filter = ObjectFilter { kind: ObjectKind::Account, organisation, times: Times::default() };
    let accounts = index.objects(filter, Page { before: None, limit: 10 }).unwrap();
    let first = AccountId::derive(chain.rules.chain(), &SigningKey::ed25519([90; 32]).public());
    assert_eq!(
        accounts.iter().map(|row| row.object).collect::<Vec<_>>(),
        [ObjectRef::account(first)]
    );
}

/// Run it with `cargo test --release -p medveil-node -- --ignored --nocapture index_throughput`.
#[test]
#[ignore = "measures for a minute"]
fn index_throughput() {
    const BLOCKS: u64 = 200;
    const TRANSACTIONS: u64 = 1250;
    let mut chain = Chain::new(64);
    let folder = tempfile::tempdir().unwrap();
    let (index, mut writer) = chain.open(folder.path().join("index.sqlite")).unwrap();
    let on_cpu = || -> f64 {
        let figures = fs::read_to_string("/proc/thread-self/schedstat").unwrap_or_default();
        figures.split(' ').next().and_then(|text| text.parse::<f64>().ok()).unwrap_or(0.0) / 1e9
    };
    let (mut wrote, mut cpu, mut chain_bytes) = (std::time::Duration::ZERO, 0.0, 0);
    for height in 0..BLOCKS {
        let transactions = (0..TRANSACTIONS).map(|n| {
            // Each note is about another patient's record, which needs the most writing.
            let object = ObjectRef::external(Digest::of(
                "object",
                &[&height.to_be_bytes(), &n.to_be_bytes()],
            ));
            chain.sign((n % 64) as usize, note(object, n))
        });
        let transactions = transactions.collect();
        let block = chain.block(transactions);
        let body = block.body();
        chain_bytes += [&body.transactions, &body.receipts, &body.events]
            .iter()
            .flat_map(|list| list.iter())
            .map(|entry| entry.len())
            .sum::<usize>();
        let (started, before) = (Instant::now(), on_cpu());
        writer.apply(&[block]).unwrap();
        wrote += started.elapsed();
        cpu += on_cpu() - before;
        // Otherwise the state would exceed the memory of the test.
        if height % 20 == 19 {
            let count = (height + 1) * TRANSACTIONS;
            let each = |seconds: f64| seconds * 1e6 / count as f64;
            println!(
                "{count} transactions: {:.1} us each, {:.1} us of them on a CPU",
                each(wrote.as_secs_f64()),
                each(cpu)
            );
        }
    }
    let count = BLOCKS * TRANSACTIONS;
    let connection = Connection::open(folder.path().join("index.sqlite")).unwrap();
    connection.execute_batch("PRAGMA wal_checkpoint(TRUNCATE)").unwrap();
    let size = fs::metadata(folder.path().join("index.sqlite")).unwrap().len();
    println!(
        "{} bytes a transaction in the index, {} in blocks",
        size / count,
        chain_bytes as u64 / count
    );
    let mut sizes = connection
        .prepare("SELECT name, sum(pgsize) FROM dbstat GROUP BY name ORDER BY 2 DESC")
        .ok();
    if let Some(sizes) = &mut sizes {
        for row in sizes
            .query_map((), |row| Ok((row.get::<_, String>(0)?, row.get::<_, i64>(1)?)))
            .unwrap()
        {
            let (name, size) = row.unwrap();
            println!("  {name}: {}", size as u64 / count);
        }
    }
    let transactions = index.transactions(&TransactionFilter::default(), all(500)).unwrap();
    for (what, ask) in [
        (
            "by id",
            Box::new(|n: usize| drop(index.transaction(transactions[n % 500].id).unwrap()))
                as Box<dyn Fn(usize)>,
        ),
        (
            "50 of an account",
            Box::new(|n| {
                let filter = TransactionFilter {
                    account: Some(chain.actors[n % 64].1),
                    ..Default::default()
                };
                drop(index.transactions(&filter, all(50)).unwrap());
            }),
        ),
        (
            "50 events of a kind",
            Box::new(|_| {
                let filter =
                    EventFilter { kind: Some("audit.notarised".into()), ..Default::default() };
                drop(index.event_list(&filter, all(50)).unwrap());
            }),
        ),
        (
            "1,250 ids of a block",
            Box::new(|n| drop(index.transaction_ids(n as u64 % BLOCKS + 1).unwrap())),
        ),
    ] {
        let started = Instant::now();
        (0..200).for_each(&ask);
        println!("{what}: {:.0} us", started.elapsed().as_secs_f64() * 1e6 / 200.0);
    }
}
