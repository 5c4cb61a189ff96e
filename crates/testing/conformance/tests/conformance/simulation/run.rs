//! Runs a scenario.

use std::{
    collections::{BTreeMap, BTreeSet},
    sync::{
        Arc, Mutex,
        atomic::{AtomicU64, Ordering},
    },
};

use medveil_chain::{Bytes, PublicKey};
use medveil_engine::{
    ChainConfig, Engine, NotQueued, Retention, Snapshot, StateMachine, SubmitError,
};
use medveil_ledger::{Action, Transaction};
use medveil_simulation::{Link, Node, World};

use super::{
    adversary::{Cheat, Liar, forged},
    chance::Chance,
    consortium::{Consortium, GENESIS_MS, node_key},
    hospital::Home,
    judge,
    people::Known,
    scenario::{Scenario, Step},
    watch::{Acknowledged, Failure, SETTLE_MS, STALL_MS, Watch},
};

/// The result of a run.
#[derive(Debug, PartialEq, Eq)]
pub struct Outcome {
    pub failures: Vec<String>,
    /// The digest of everything that happened.
    pub digest: String,
    pub height: u64,
    pub transactions: usize,
    pub simulated_ms: u64,
    /// The times at which blocks became final, in milliseconds after the start.
    pub finals: Vec<u64>,
    /// The longest time that a transaction took to become final.
    pub slowest_ms: u64,
    pub crashes: u64,
    /// The largest difference between clocks that a node has reported, in milliseconds.
    pub clock_difference: u64,
    /// The members that have pruned old blocks.
    pub pruning: Vec<usize>,
    /// The number of events of each kind, and of refusals by reason, in final blocks.
    pub seen: BTreeMap<String, usize>,
    /// The number of nodes that were asked for access directly after a withdrawal.
    pub asked: u64,
}

/// Runs a scenario and judges it.
pub fn run(scenario: &Scenario) -> Outcome {
    let rules = if scenario.people.as_ref().is_some_and(|people| people.pay) { 2 } else { 1 };
    let consortium = Arc::new(Consortium::new(scenario, rules));
    let start = GENESIS_MS + 1_000;
    let scenario = Arc::new(scenario.clone());
    let (mut outcome, digest) =
        medveil_simulation::run(scenario.seed, start, consortium.machines(), |world| async move {
            let cluster = Arc::new(Cluster::new(scenario, consortium, world));
            cluster.play().await
        });
    outcome.digest = digest;
    outcome
}

/// The running members.
pub struct Cluster {
    pub scenario: Arc<Scenario>,
    pub consortium: Arc<Consortium>,
    pub world: World,
    pub watch: Watch,
    slots: Mutex<Vec<Slot>>,
    network: Mutex<Network>,
    /// The actions that organisations must submit next, besides their notes.
    orders: Mutex<BTreeMap<usize, Action>>,
    /// The number of unfinished steps.
    pending: AtomicU64,
    /// The time at which all members had started and people began to work. Many members need a
    /// while.
    opened: AtomicU64,
    /// The people's knowledge of the chain.
    pub known: Mutex<Known>,
    /// Hospitals with a custodian.
    pub homes: Mutex<Vec<Arc<Home>>>,
}

#[derive(Default)]
struct Slot {
    /// The nodes: usually one, or two with the same key.
    nodes: Vec<Node>,
    /// Counts starts and stops, so that tasks of one run do not affect the next.
    turn: u64,
    offset: i64,
    /// The time at which it lost its disk, and with it its votes.
    forgot: Option<u64>,
    /// Whether it has no seat: before it takes one over, and after it has lost it.
    retired: bool,
}

#[derive(Default)]
struct Network {
    away: BTreeMap<u64, BTreeSet<usize>>,
    strained: BTreeMap<u64, (BTreeSet<usize>, Link)>,
}

impl Cluster {
    fn new(scenario: Arc<Scenario>, consortium: Arc<Consortium>, world: World) -> Self {
        let mut slots: Vec<Slot> = consortium.machines().iter().map(|_| Slot::default()).collect();
        for slot in &mut slots[scenario.size..] {
            slot.retired = true;
        }
        Self {
            known: Mutex::new(Known::new(&consortium)),
            scenario,
            consortium,
            world,
            watch: Watch::default(),
            slots: Mutex::new(slots),
            network: Mutex::default(),
            orders: Mutex::default(),
            pending: AtomicU64::new(0),
            opened: AtomicU64::new(0),
            homes: Mutex::default(),
        }
    }

    async fn play(self: Arc<Self>) -> Outcome {
        let start = self.world.now();
        self.watch.seen().progress_ms = start;
        self.wire().await;
        for member in 0..self.scenario.size {
            self.start(member, None).await;
        }
        self.opened.store(self.world.now(), Ordering::Relaxed);
        for organisation in 0..self.scenario.size {
            let cluster = self.clone();
            self.world.spawn(async move { cluster.client(organisation).await });
        }
        for (member, cheat) in self.scenario.cheats.clone() {
            let cluster = self.clone();
            self.world.spawn(async move { cluster.cheat(member, cheat).await });
        }
        let cluster = self.clone();
        self.world.spawn(async move { cluster.monitor().await });
        self.people();
        for (index, (at, step)) in self.scenario.steps.clone().into_iter().enumerate() {
            let cluster = self.clone();
            self.pending.fetch_add(1, Ordering::Relaxed);
            self.world.spawn(async move {
                cluster.world.sleep(at).await;
                cluster.clone().step(index as u64, step).await;
                cluster.pending.fetch_sub(1, Ordering::Relaxed);
            });
        }
        self.world.sleep(self.scenario.ends).await;
        self.settle().await;
        judge::judge(&self).await;
        self.judge_books();
        self.judge_answers();
        let pruning = judge::pruning(&self).await;
        let seen = self.watch.seen();
        Outcome {
            failures: seen.failures.iter().map(ToString::to_string).collect(),
            digest: String::new(),
            height: seen.blocks.last_key_value().map_or(0, |(height, _)| *height),
            transactions: seen.blocks.values().map(|block| block.body().transactions.len()).sum(),
            simulated_ms: self.world.now() - start,
            finals: seen.finals.iter().map(|at| at - start).collect(),
            slowest_ms: seen.slowest_ms,
            crashes: seen.crashes,
            clock_difference: seen.clock_difference,
            pruning,
            seen: self.known.lock().unwrap().claims.seen.clone(),
            asked: seen.asked,
        }
    }

    /// Waits until the chain is well again: every acknowledged transaction is final, and every
    /// honest member is at the tip.
    async fn settle(&self) {
        let deadline = self.world.now() + SETTLE_MS + 3 * self.scenario.rest();
        let goal = self.watch.height() + 3;
        while self.world.now() < deadline {
            self.world.sleep(250).await;
            let all_there =
                self.running().into_iter().filter(|member| self.honest(*member)).all(|member| {
                    self.watch.seen().heights.get(&member).is_some_and(|height| *height >= goal)
                });
            let over = self.pending.load(Ordering::Relaxed) == 0;
            if all_there && over && judge::outstanding(self).is_empty() {
                return;
            }
            if !self.watch.seen().failures.is_empty() {
                return;
            }
        }
    }

    /// The time at which people stop.
    pub fn closes(&self) -> u64 {
        self.opened.load(Ordering::Relaxed) + self.scenario.ends
    }

    pub fn honest(&self, member: usize) -> bool {
        self.scenario.honest(member)
    }

    /// The members whose nodes run.
    pub fn running(&self) -> Vec<usize> {
        let slots = self.slots.lock().unwrap();
        (0..slots.len()).filter(|member| !slots[*member].nodes.is_empty()).collect()
    }

    /// The members that should have a node.
    pub fn seated(&self) -> Vec<usize> {
        let slots = self.slots.lock().unwrap();
        (0..slots.len()).filter(|member| !slots[*member].retired).collect()
    }

    pub fn engine(&self, member: usize) -> Option<Engine> {
        let slots = self.slots.lock().unwrap();
        slots[member].nodes.first().map(|node| node.engine().clone())
    }

    fn config(&self, member: usize, offset: i64, forgot: Option<u64>) -> ChainConfig {
        let mut config =
            ChainConfig::new(self.consortium.chain_genesis.clone(), node_key(member), Vec::new());
        let seats = self.consortium.rules.genesis().validators().validators;
        config.peers = seats
            .iter()
            .map(|seat| medveil_engine::Peer {
                key: medveil_node::rules::key(&seat.key).unwrap(),
                address: seat.address.to_string(),
            })
            .collect();
        config.retention = Retention { blocks: self.scenario.retention };
        config.clock_offset = offset;
        // A real node computes the same. The clocks may differ by the drift, both here and where
        // the epoch began.
        config.votes_from = forgot.map(|forgot| forgot + 2 * config.clock_drift.as_millis() as u64);
        config
    }

    fn machine(&self, member: usize) -> Arc<dyn StateMachine> {
        match self.scenario.cheat(member) {
            Some(cheat @ (Cheat::ProposesInvalid | Cheat::ProposesForged)) => Arc::new(Liar {
                rules: self.consortium.rules.clone(),
                cheat,
                count: AtomicU64::new(0),
            }),
            _ => self.consortium.rules.clone(),
        }
    }

    /// Starts a member's node, unless it has one.
    pub async fn start(self: &Arc<Self>, member: usize, snapshot: Option<Snapshot>) {
        let (offset, forgot) = {
            let slots = self.slots.lock().unwrap();
            if slots[member].retired || !slots[member].nodes.is_empty() {
                return;
            }
            (slots[member].offset, slots[member].forgot)
        };
        let config = self.config(member, offset, forgot);
        let nodes: Vec<Node> = if self.scenario.cheat(member) == Some(Cheat::Equivocates) {
            let mut other = config.clone();
            // The times of their proposals differ, even if nothing else does.
            other.clock_offset += 7;
            let speaks_with: Vec<usize> =
                (0..self.scenario.size).filter(|peer| *peer != member && peer % 2 == 0).collect();
            let machines = [self.machine(member), self.machine(member)];
            self.world.start_twins(member, [config, other], machines, &speaks_with).await.into()
        } else {
            vec![self.world.start(member, config, self.machine(member), snapshot).await]
        };
        if self.scenario.cheat(member) == Some(Cheat::Withholds) {
            let others: Vec<usize> =
                (0..self.scenario.size).filter(|peer| *peer != member).collect();
            // The member answers nobody, and sends proposals to only one member.
            nodes[0].withhold(4, &others[1..]);
            nodes[0].withhold(3, &others);
        }
        if self.scenario.cheat(member) == Some(Cheat::VotesSelectively) {
            let some: Vec<usize> = (0..self.scenario.size).filter(|peer| peer % 2 == 1).collect();
            nodes[0].withhold(0, &some);
            nodes[0].withhold(1, &some);
        }
        let engine = nodes[0].engine().clone();
        let turn = {
            let mut slots = self.slots.lock().unwrap();
            slots[member].nodes = nodes;
            slots[member].turn += 1;
            slots[member].turn
        };
        if self.honest(member) {
            let cluster = self.clone();
            self.world.spawn(async move { cluster.follow(member, turn, engine).await });
        }
    }

    /// Stops a member's node.
    async fn kill(&self, member: usize) {
        let nodes = {
            let mut slots = self.slots.lock().unwrap();
            slots[member].turn += 1;
            std::mem::take(&mut slots[member].nodes)
        };
        for node in nodes {
            node.kill().await;
        }
    }

    fn turn(&self, member: usize) -> u64 {
        self.slots.lock().unwrap()[member].turn
    }

    /// Reads a member's final blocks, from the first one that it has.
    async fn follow(self: Arc<Self>, member: usize, turn: u64, engine: Engine) {
        let mut from = 1;
        while self.turn(member) == turn {
            let mut blocks = engine.blocks(from).await;
            let mut last = None;
            while let Some(block) = blocks.next().await {
                last = Some(block.height());
                self.watch.block(self.world.now(), member, block);
            }
            match last {
                Some(last) => from = last + 1,
                // A node that started from a snapshot has no earlier blocks.
                None => {
                    let tip = engine.status().await.and_then(|status| status.tip);
                    if let Some(tip) = tip.filter(|tip| tip.height >= from) {
                        from = tip.height;
                    }
                }
            }
            self.world.sleep(200).await;
            if self.turn(member) == turn && !engine.is_running() {
                let dark = {
                    let slots = self.slots.lock().unwrap();
                    slots[member].nodes.iter().any(Node::is_dark)
                };
                if !dark {
                    self.watch.fail(Failure::Halted { member });
                }
                return;
            }
        }
    }

    /// Connects all members according to the present faults.
    async fn wire(&self) {
        let good =
            Link { latency: self.scenario.latency, jitter: self.scenario.latency / 4, loss: 0 };
        let (away, strained) = {
            let network = self.network.lock().unwrap();
            (network.away.clone(), network.strained.clone())
        };
        self.world
            .connect(|from, to| {
                if away.values().any(|away| away.contains(&from) != away.contains(&to)) {
                    return None;
                }
                let worst = strained
                    .values()
                    .filter(|(members, _)| members.contains(&from) || members.contains(&to))
                    .map(|(_, link)| *link)
                    .max_by_key(|link| (link.loss, link.latency));
                Some(worst.unwrap_or(good))
            })
            .await;
    }

    async fn step(self: Arc<Self>, index: u64, step: Step) {
        match step {
            Step::Crash { member, after, down } => {
                let armed = {
                    let slots = self.slots.lock().unwrap();
                    if let Some(node) = slots[member].nodes.first() {
                        node.lose_power_after(after);
                    }
                    (!slots[member].nodes.is_empty()).then_some(slots[member].turn)
                };
                let Some(turn) = armed else { return };
                self.watch.seen().crashes += 1;
                self.watch.unwell(member, "crash");
                // A node without anything to write loses power at a quiet moment.
                let give_up_ms = self.world.now() + 3_000;
                while self.world.now() < give_up_ms {
                    self.world.sleep(5).await;
                    let slots = self.slots.lock().unwrap();
                    if slots[member].turn != turn || slots[member].nodes.iter().any(Node::is_dark) {
                        break;
                    }
                }
                if self.turn(member) == turn {
                    self.kill(member).await;
                    self.world.sleep(down).await;
                    self.start(member, None).await;
                }
                self.watch.well(member, "crash");
            }
            Step::Kill { member, down } => {
                self.watch.seen().crashes += 1;
                self.watch.unwell(member, "kill");
                self.kill(member).await;
                self.world.sleep(down).await;
                self.start(member, None).await;
                self.watch.well(member, "kill");
            }
            Step::LoseDisk { member } => {
                self.watch.unwell(member, "disk");
                self.kill(member).await;
                self.world.lose_disk(member);
                // Its acknowledged transactions were on that disk, too.
                self.watch.seen().acknowledged.retain(|_, promise| promise.by != member);
                self.slots.lock().unwrap()[member].forgot = Some(self.world.now());
                self.start(member, None).await;
                while let Some(engine) = self.engine(member) {
                    self.world.sleep(500).await;
                    let status = engine.status().await;
                    if status.is_some_and(|status| status.validator && !status.abstains) {
                        break;
                    }
                }
                self.watch.well(member, "disk");
            }
            Step::Blackout { down } => {
                let all = self.running();
                self.watch.seen().crashes += all.len() as u64;
                for member in &all {
                    self.watch.unwell(*member, "blackout");
                    self.kill(*member).await;
                }
                self.world.sleep(down).await;
                for member in all {
                    self.start(member, None).await;
                    self.watch.well(member, "blackout");
                }
            }
            Step::Partition { away, lasts } => {
                let away: BTreeSet<usize> = away.into_iter().collect();
                // The members in the smaller part are cut off.
                let minority = if away.len() * 2 <= self.scenario.size {
                    away.clone()
                } else {
                    (0..self.scenario.size).filter(|member| !away.contains(member)).collect()
                };
                self.network.lock().unwrap().away.insert(index, away);
                for member in &minority {
                    self.watch.unwell(*member, "partition");
                }
                self.wire().await;
                self.world.sleep(lasts).await;
                self.network.lock().unwrap().away.remove(&index);
                self.wire().await;
                for member in &minority {
                    self.watch.well(*member, "partition");
                }
            }
            Step::Strain { members, latency, jitter, loss, lasts } => {
                let members: BTreeSet<usize> = members.into_iter().collect();
                let link = Link { latency, jitter, loss };
                let bad = loss > 5 || latency > 300;
                self.network.lock().unwrap().strained.insert(index, (members.clone(), link));
                for member in members.iter().filter(|_| bad) {
                    self.watch.unwell(*member, "strain");
                }
                self.wire().await;
                self.world.sleep(lasts).await;
                self.network.lock().unwrap().strained.remove(&index);
                self.wire().await;
                for member in &members {
                    self.watch.well(*member, "strain");
                }
            }
            Step::Overload { flush, lasts } => {
                for member in 0..self.scenario.size {
                    self.watch.unwell(member, "overload");
                    self.world.slow_down(member, flush);
                }
                let cluster = self.clone();
                let observer = self.world.spawn(async move { cluster.observe_clocks().await });
                self.world.sleep(lasts).await;
                observer.abort();
                for member in 0..self.scenario.size {
                    self.world.slow_down(member, 0);
                    self.watch.well(member, "overload");
                }
            }
            Step::Clock { member, offset, lasts } => {
                self.watch.unwell(member, "clock");
                for offset in [offset, 0] {
                    self.kill(member).await;
                    self.slots.lock().unwrap()[member].offset = offset;
                    self.start(member, None).await;
                    if offset != 0 {
                        self.world.sleep(lasts).await;
                    }
                }
                self.watch.well(member, "clock");
            }
            Step::Replace { organisation, machine, snapshot } => {
                self.replace(organisation, machine, snapshot).await;
            }
        }
    }

    /// Records what the nodes report about their clocks.
    async fn observe_clocks(&self) {
        loop {
            self.world.sleep(2_000).await;
            for engine in self.running().into_iter().filter_map(|member| self.engine(member)) {
                for offset in engine.status().await.into_iter().flat_map(|status| status.clocks) {
                    let mut seen = self.watch.seen();
                    seen.clock_difference = seen.clock_difference.max(offset.unsigned_abs());
                }
            }
        }
    }

    /// Moves an organisation's seat. The old machine runs until another one is in office.
    async fn replace(self: &Arc<Self>, organisation: usize, machine: usize, snapshot: bool) {
        self.watch.unwell(organisation, "replaced");
        self.watch.unwell(machine, "new");
        self.orders
            .lock()
            .unwrap()
            .insert(organisation, self.consortium.rotate(organisation, machine));
        let key = node_key(machine).public();
        while !self.in_office().contains(&key) {
            self.world.sleep(200).await;
            if self.world.now() > self.closes() + SETTLE_MS / 2 {
                return;
            }
        }
        let from = if snapshot { self.snapshot(organisation).await } else { None };
        self.slots.lock().unwrap()[machine].retired = false;
        self.start(machine, from).await;
        self.world.sleep(1_500).await;
        self.slots.lock().unwrap()[organisation].retired = true;
        self.kill(organisation).await;
        self.world.sleep(3_000).await;
        self.watch.well(machine, "new");
    }

    /// The keys of the validators according to the last final block. If it is the last block of an
    /// epoch, these are the next validators.
    pub fn in_office(&self) -> Vec<PublicKey> {
        let seen = self.watch.seen();
        let named = seen
            .blocks
            .values()
            .filter_map(|block| block.body().next_validators.as_ref())
            .next_back();
        named.unwrap_or(self.consortium.chain_genesis.validators()).keys().cloned().collect()
    }

    /// A snapshot from another honest member; `None` if none is available soon. There is none after
    /// the last block of an epoch, and the next block may need the machine that waits for the
    /// snapshot.
    async fn snapshot(&self, except: usize) -> Option<Snapshot> {
        let directory = tempfile::tempdir().unwrap();
        let members =
            self.running().into_iter().filter(|member| *member != except && self.honest(*member));
        for (member, engine) in members.filter_map(|member| Some((member, self.engine(member)?))) {
            let path = directory.path().join(format!("snapshot-{member}"));
            let taken = Arc::new(Mutex::new(false));
            let (told, to) = (taken.clone(), path.clone());
            self.world
                .spawn(async move { *told.lock().unwrap() = engine.snapshot(to).await.is_ok() });
            for _ in 0..20 {
                self.world.sleep(100).await;
                if *taken.lock().unwrap() {
                    return Some(Snapshot::open(&path, &self.consortium.chain_genesis).unwrap());
                }
            }
        }
        None
    }

    /// An organisation that writes notes into audit trails, one after the other, through any node
    /// that answers.
    async fn client(self: Arc<Self>, organisation: usize) {
        let mut chance = Chance::new(self.scenario.seed ^ ((organisation as u64 + 1) << 32));
        let mut nonce = 0;
        while self.world.now() < self.closes() {
            let pause = chance.between(self.scenario.pause / 2, self.scenario.pause * 3 / 2);
            self.world.sleep(pause).await;
            let burst = if chance.percent(10) { chance.between(2, 20) } else { 1 };
            for _ in 0..burst {
                let order = self.orders.lock().unwrap().remove(&organisation);
                let action =
                    order.unwrap_or_else(|| self.consortium.note(chance.index(5) as u8, nonce));
                let expires = self.watch.height() + 900;
                let transaction = self.consortium.transaction(organisation, nonce, expires, action);
                let promise = Acknowledged { by: 0, account: organisation, nonce, expires };
                self.submit(promise, &transaction, &mut chance).await;
                nonce += 1;
            }
        }
    }

    /// Submits a transaction until a node accepts it or already has it.
    pub async fn submit(
        &self,
        mut promise: Acknowledged,
        transaction: &Bytes,
        chance: &mut Chance,
    ) {
        self.watch.seen().submitted += 1;
        self.watch.seen().waiting.insert(transaction.clone(), self.world.now());
        let id = Transaction::decode(transaction).unwrap().digest().0.into();
        loop {
            // Usually at the node of its own organisation.
            let member =
                if chance.percent(70) { promise.account } else { chance.index(self.scenario.size) };
            // Avoids a machine that will soon be replaced, since it keeps its promises only while
            // it runs.
            let given_up =
                self.watch.seen().unwell.get(&member).is_some_and(|why| why.contains("replaced"));
            if let Some(engine) = self.engine(member).filter(|_| !given_up) {
                let answers = engine.submit(vec![transaction.clone()]).await;
                match &answers[0] {
                    // A dishonest member's answer does not count, so an honest member must accept
                    // the transaction too.
                    _ if !self.honest(member) => {}
                    // The node already knows the transaction, so it has acknowledged it before.
                    Ok(_) | Err(SubmitError::NotQueued(NotQueued::Duplicate)) => {
                        promise.by = member;
                        self.watch.seen().acknowledged.insert(id, promise);
                        return;
                    }
                    Err(SubmitError::Refused(refusal))
                        if refusal.code == "transaction.nonce_used" =>
                    {
                        return;
                    }
                    // The clock, height or state of this node may be behind, or it has no room.
                    Err(_) => {}
                }
            }
            self.world.sleep(chance.between(20, 400)).await;
            if self.world.now() > self.closes() + SETTLE_MS / 2 {
                return;
            }
        }
    }

    /// The misdeeds of a dishonest member beside running its node.
    async fn cheat(self: Arc<Self>, member: usize, cheat: Cheat) {
        let mut chance = Chance::new(self.scenario.seed ^ 0x5eed ^ member as u64);
        let mut nonce = 1_000_000;
        loop {
            self.world.sleep(chance.between(300, 1_500)).await;
            let past: Vec<Bytes> = {
                let seen = self.watch.seen();
                seen.blocks.values().flat_map(|block| block.body().transactions.clone()).collect()
            };
            let height = self.watch.height();
            nonce += 1;
            let victim = chance.index(self.scenario.size);
            let note = self.consortium.note(1, nonce);
            let forgery = forged(&self.consortium.transaction(victim, nonce, height + 500, note));
            let forged_for_itself = {
                let slots = self.slots.lock().unwrap();
                let Some(node) = slots[member].nodes.first() else { continue };
                match cheat {
                    Cheat::Forges => node.inject_transactions(height, vec![forgery]),
                    Cheat::Replays if !past.is_empty() => {
                        let again =
                            (0..20).map(|_| past[chance.index(past.len())].clone()).collect();
                        node.inject_transactions(height, again);
                    }
                    Cheat::Babbles => {
                        let bytes = (0..chance.between(0, 200))
                            .map(|_| chance.between(0, 256) as u8)
                            .collect();
                        node.inject(chance.between(0, 6), bytes);
                    }
                    _ => {}
                }
                (cheat == Cheat::ProposesForged).then(|| node.engine().clone())
            };
            // Submits it to its own node, whose rules accept it, since it has the next nonce of its
            // account.
            if let Some(engine) = forged_for_itself {
                let note = self.consortium.note(2, nonce);
                let forgery = forged(&self.consortium.transaction(
                    victim,
                    next_nonce(&past, victim, &self),
                    height + 500,
                    note,
                ));
                let _ = engine.submit(vec![forgery]).await;
            }
        }
    }

    /// Checks that blocks become final while enough members are well.
    async fn monitor(self: Arc<Self>) {
        let mut steady_since = self.world.now();
        loop {
            self.world.sleep(500).await;
            let now = self.world.now();
            let office = self.in_office();
            let running = self.running();
            let well = office
                .iter()
                .filter_map(|key| {
                    self.consortium.machines().iter().position(|machine| machine == key)
                })
                .filter(|member| {
                    running.contains(member) && self.honest(*member) && self.watch.is_well(*member)
                })
                .count();
            if well < office.len() - (office.len() - 1) / 3 {
                steady_since = now;
            }
            let since = steady_since.max(self.watch.seen().progress_ms);
            // A chain may rest only while no transaction waits.
            let oldest = self.watch.seen().waiting.values().min().copied();
            let due = oldest.unwrap_or(u64::MAX).clamp(since, since + self.scenario.rest());
            if now > due + STALL_MS {
                let height = self.watch.height();
                self.watch.fail(Failure::Stall { height, since_ms: now - since });
                return;
            }
        }
    }
}

/// The next nonce of an organisation's account after these transactions.
fn next_nonce(past: &[Bytes], organisation: usize, cluster: &Cluster) -> u64 {
    let account = cluster.consortium.organisations[organisation].account;
    let of_account = |bytes: &&Bytes| {
        Transaction::decode(bytes).is_ok_and(|transaction| transaction.body().account == account)
    };
    past.iter().filter(of_account).count() as u64
}
