//! The simulated world: members, the network between them, and time.

use std::{
    collections::{BTreeMap, BTreeSet},
    future::Future,
    num::NonZeroUsize,
    pin::Pin,
    sync::{
        Arc,
        atomic::{AtomicU64, Ordering},
    },
    time::{Duration, UNIX_EPOCH},
};

use commonware_codec::Encode as _;
use commonware_p2p::{
    Recipients, Sender as _,
    simulated::{self, Control, Network, Oracle, Receiver, SplitTarget},
};
use commonware_runtime::{
    Clock as _, Handle, Runner as _, Spawner as _, Supervisor as _,
    deterministic::{Config, Context, Runner},
};
use commonware_utils::{
    NZUsize, Probability, SystemTimeExt as _, channel::mpsc, ordered::Set, sync::Mutex,
};
use medveil_chain::{Bytes, PublicKey};
use medveil_engine::{
    ChainConfig, Engine, Request, Snapshot, StateMachine,
    node::{self, CHANNELS},
};

use crate::{
    host::{Host, Load},
    members::{Lists, Members},
    power::Power,
    wire::{Wire, Withheld},
};

/// The maximum number of requests that wait at a node.
const REQUESTS: usize = 1024;

type Boxed<'a, T> = Pin<Box<dyn Future<Output = T> + Send + 'a>>;

/// The quality of a link from one member to another.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Link {
    /// The mean time that a message takes, in milliseconds.
    pub latency: u64,
    /// The standard deviation of this time, in milliseconds.
    pub jitter: u64,
    /// The percentage of lost messages.
    pub loss: u8,
}

/// Runs a scenario. Returns its result, with a digest of everything that happened in the run: the
/// order of tasks, the bytes on disks, and the messages.
///
/// # Panics
/// Panics if any part of any node panics, and if there is nothing left to wait for.
pub fn run<T, Fut>(
    seed: u64,
    start_ms: u64,
    members: Vec<PublicKey>,
    scenario: impl FnOnce(World) -> Fut,
) -> (T, String)
where
    Fut: Future<Output = T>,
{
    let config =
        Config::new().with_seed(seed).with_start_time(UNIX_EPOCH + Duration::from_millis(start_ms));
    Runner::new(config).start(|context| async move {
        let auditor = context.auditor();
        let world = World::new(context, seed, members).await;
        let result = scenario(world).await;
        (result, auditor.state())
    })
}

/// Members, the network between them, and time.
pub struct World {
    context: Arc<Context>,
    oracle: Oracle<PublicKey, Context>,
    members: Vec<PublicKey>,
    lists: Lists,
    links: Mutex<BTreeMap<(usize, usize), Link>>,
    /// Locked while links change, since that takes a while. The links are always those that were
    /// requested last.
    wiring: futures::lock::Mutex<()>,
    seed: u64,
    starts: Mutex<u64>,
    /// The number of disks that each member has lost.
    lost_disks: Mutex<BTreeMap<usize, u64>>,
    /// The time that a flush takes on each machine, in milliseconds.
    flush_ms: Vec<Arc<AtomicU64>>,
}

/// The two ends of a channel.
type Ends = (simulated::Sender<PublicKey, Context>, Receiver<PublicKey>);

impl World {
    async fn new(context: Context, seed: u64, members: Vec<PublicKey>) -> Self {
        let config = simulated::Config {
            max_size: node::max_message_size(),
            max_peers_per_set: NonZeroUsize::new(members.len().max(64)).expect("64 is not zero"),
            disconnect_on_block: true,
            tracked_peer_sets: NZUsize!(1),
        };
        let all = Set::from_iter_dedup(members.clone());
        let (network, oracle) =
            Network::new_with_peers(context.child("network"), config, all).await;
        network.start();
        Self {
            context: Arc::new(context),
            oracle,
            flush_ms: members.iter().map(|_| Arc::default()).collect(),
            members,
            lists: Lists::default(),
            links: Mutex::default(),
            wiring: futures::lock::Mutex::default(),
            seed,
            starts: Mutex::new(0),
            lost_disks: Mutex::default(),
        }
    }

    /// The exact time, in milliseconds since 1970.
    pub fn now(&self) -> u64 {
        self.context.current().epoch_millis()
    }

    /// Waits until so many milliseconds have passed.
    pub fn sleep(&self, ms: u64) -> Boxed<'static, ()> {
        Box::pin(self.context.sleep(Duration::from_millis(ms)))
    }

    /// Runs a task concurrently.
    pub fn spawn(&self, task: impl Future<Output = ()> + Send + 'static) -> Handle<()> {
        self.context.child("scenario").spawn(move |_| task)
    }

    /// Connects each pair of members in each direction with the given link, or not at all.
    pub async fn connect(&self, link: impl Fn(usize, usize) -> Option<Link>) {
        let _turn = self.wiring.lock().await;
        for from in 0..self.members.len() {
            for to in 0..self.members.len() {
                if from == to {
                    continue;
                }
                let wanted = link(from, to);
                let is = self.links.lock().get(&(from, to)).copied();
                if is == wanted {
                    continue;
                }
                let (sender, receiver) = (self.members[from].clone(), self.members[to].clone());
                if is.is_some() {
                    self.oracle
                        .remove_link(sender.clone(), receiver.clone())
                        .await
                        .expect("the link was added");
                    self.links.lock().remove(&(from, to));
                }
                if let Some(link) = wanted {
                    let quality = simulated::Link {
                        latency: Duration::from_millis(link.latency),
                        jitter: Duration::from_millis(link.jitter),
                        success_rate: Probability::new(u64::from(100 - link.loss), 100)
                            .expect("a part of a hundred is at most one"),
                    };
                    self.oracle
                        .add_link(sender, receiver, quality)
                        .await
                        .expect("there was no link");
                    self.links.lock().insert((from, to), link);
                }
            }
        }
    }

    /// Pairs of members, of which the first has blocked the second for its behaviour.
    pub async fn blocked(&self) -> Vec<(usize, usize)> {
        let blocked = self.oracle.blocked().await.expect("the network runs");
        let place = |key: &PublicKey| self.members.iter().position(|member| member == key);
        blocked.iter().filter_map(|(by, whom)| Some((place(by)?, place(whom)?))).collect()
    }

    /// From now on, also after a restart, each flush of a member's disk takes this long.
    pub fn slow_down(&self, member: usize, flush_ms: u64) {
        self.flush_ms[member].store(flush_ms, Ordering::Relaxed);
    }

    /// Gives a member an empty disk. Its node must not be running.
    pub fn lose_disk(&self, member: usize) {
        *self.lost_disks.lock().entry(member).or_default() += 1;
    }

    /// Starts the node of a member on its disk. No node of it may be running.
    pub fn start(
        &self,
        member: usize,
        config: ChainConfig,
        machine: Arc<dyn StateMachine>,
        snapshot: Option<Snapshot>,
    ) -> Boxed<'_, Node> {
        Box::pin(async move {
            let me = self.members[member].clone();
            self.forget_blocks(&me).await;
            let mut ends = Vec::new();
            for (channel, quota) in CHANNELS {
                let end = self.oracle.control(me.clone()).register(channel, quota).await;
                ends.push((channel, end.expect("the network runs")));
            }
            self.boot(
                member,
                0,
                Members::new(me, self.lists.clone()),
                ends,
                config,
                machine,
                snapshot,
            )
        })
    }

    /// Starts two nodes with the key of one member. The first sends only to some of the others, the
    /// second to the rest. Both receive everything.
    pub fn start_twins(
        &self,
        member: usize,
        configs: [ChainConfig; 2],
        machines: [Arc<dyn StateMachine>; 2],
        first_speaks_with: &[usize],
    ) -> Boxed<'_, [Node; 2]> {
        let first: BTreeSet<usize> = first_speaks_with.iter().copied().collect();
        Box::pin(async move {
            let me = self.members[member].clone();
            self.forget_blocks(&me).await;
            let mut ends = [Vec::new(), Vec::new()];
            for (channel, quota) in CHANNELS {
                let (sender, receiver) = self
                    .oracle
                    .control(me.clone())
                    .register(channel, quota)
                    .await
                    .expect("the network runs");
                let (one, other) =
                    receiver.split_with(self.context.child("twins"), |_: &_| SplitTarget::Both);
                ends[0].push((channel, (sender.clone(), one)));
                ends[1].push((channel, (sender, other)));
            }
            let [config_a, config_b] = configs;
            let [machine_a, machine_b] = machines;
            let [ends_a, ends_b] = ends;
            let list = Members::new(me, self.lists.clone());
            let a = self.boot(member, 0, list.clone(), ends_a, config_a, machine_a, None);
            let b = self.boot(member, 1, list, ends_b, config_b, machine_b, None);
            let (one, rest): (Vec<usize>, Vec<usize>) =
                (0..self.members.len()).partition(|other| first.contains(other));
            for (channel, _) in CHANNELS {
                a.withhold(channel, &rest);
                b.withhold(channel, &one);
            }
            [a, b]
        })
    }

    async fn forget_blocks(&self, me: &PublicKey) {
        for (by, whom) in self.blocked().await {
            if self.members[by] == *me {
                let whom = self.members[whom].clone();
                self.oracle.unblock(me.clone(), whom).await.expect("the network runs");
            }
        }
    }

    #[expect(clippy::too_many_arguments, reason = "they are what a node is")]
    fn boot(
        &self,
        member: usize,
        twin: usize,
        list: Members,
        ends: Vec<(u64, Ends)>,
        config: ChainConfig,
        machine: Arc<dyn StateMachine>,
        snapshot: Option<Snapshot>,
    ) -> Node {
        let start = {
            let mut starts = self.starts.lock();
            *starts += 1;
            *starts
        };
        let me = self.members[member].clone();
        let power = Power::new(self.seed.wrapping_mul(0x9e37_79b9_7f4a_7c15) ^ start);
        let withheld = Withheld::default();
        let channels: Vec<(Wire, Receiver<PublicKey>)> = ends
            .into_iter()
            .map(|(channel, (inner, receiver))| {
                let wire = Wire {
                    me: me.clone(),
                    channel,
                    inner,
                    lists: self.lists.clone(),
                    withheld: withheld.clone(),
                };
                (wire, receiver)
            })
            .collect();
        let wires = channels.iter().map(|(wire, _)| wire.clone()).collect();
        let blocker: Control<PublicKey, Context> = self.oracle.control(me);
        let network = node::Network { manager: list, blocker, channels };
        let (requests, receiver) = mpsc::channel::<Request>(REQUESTS);
        let host = Host::new(
            self.context
                .child("node")
                .with_attribute("member", member)
                .with_attribute("twin", twin)
                .with_attribute("start", start),
            power.clone(),
            Load { clock: self.context.clone(), flush_ms: self.flush_ms[member].clone() },
        );
        let prefix = match self.lost_disks.lock().get(&member) {
            None => format!("member-{member}-{twin}"),
            Some(lost) => format!("member-{member}-{twin}-{lost}"),
        };
        let handle = spawn(host, prefix, config, machine, network, receiver, snapshot);
        Node {
            engine: Engine::attach(requests),
            clock: self.context.clone(),
            members: self.members.clone(),
            power,
            withheld,
            wires,
            handle,
        }
    }
}

/// Compiles the engine for the simulation, since it is generic.
fn spawn(
    host: Host,
    prefix: String,
    config: ChainConfig,
    machine: Arc<dyn StateMachine>,
    network: node::Network<Members, Control<PublicKey, Context>, Wire, Receiver<PublicKey>>,
    requests: mpsc::Receiver<Request>,
    snapshot: Option<Snapshot>,
) -> Handle<()> {
    use commonware_runtime::{Spawner as _, Supervisor as _};
    host.spawn(move |host| async move {
        let engine = host.child("engine");
        let node = node::start(engine, prefix, config, machine, network, requests, snapshot).await;
        let _ = node.await;
    })
}

/// A running node.
pub struct Node {
    engine: Engine,
    clock: Arc<Context>,
    members: Vec<PublicKey>,
    power: Power,
    withheld: Withheld,
    wires: Vec<Wire>,
    handle: Handle<()>,
}

impl Node {
    /// Requests to a node.
    pub fn engine(&self) -> &Engine {
        &self.engine
    }

    /// The number of changes that the node has made to its disk since it started.
    pub fn steps(&self) -> u64 {
        self.power.steps()
    }

    /// Sets power to be lost during the given change to the disk, counted from now.
    pub fn lose_power_after(&self, steps: u64) {
        self.power.lose_after(steps);
    }

    /// Whether power was lost. The node must then be [killed](Self::kill) before it can start
    /// again.
    pub fn is_dark(&self) -> bool {
        self.power.is_off()
    }

    /// Turns power off, if it is still on, and ends all tasks of the node.
    pub fn kill(self) -> Boxed<'static, ()> {
        Box::pin(async move {
            self.power.lose().await;
            self.handle.abort();
            let _ = self.handle.await;
            drop(self.engine);
            while self.power.open_files() > 0 {
                self.clock.sleep(Duration::from_millis(1)).await;
            }
        })
    }

    /// From now on, withholds all messages on a channel from these members.
    pub fn withhold(&self, channel: u64, from: &[usize]) {
        let from = from.iter().map(|member| self.members[*member].clone()).collect();
        self.withheld.lock().insert(channel, from);
    }

    /// Sends bytes on a channel to all members, as if the node had sent them.
    pub fn inject(&self, channel: u64, bytes: Vec<u8>) {
        if let Some(wire) = self.wires.iter().find(|wire| wire.channel == channel) {
            wire.clone().send(Recipients::All, bytes, false);
        }
    }

    /// Sends arbitrary transactions to all members, as if the node had verified them and were at
    /// this height.
    pub fn inject_transactions(&self, height: u64, transactions: Vec<Bytes>) {
        let (channel, _) = CHANNELS[5];
        self.inject(channel, (height, transactions).encode().to_vec());
    }
}
