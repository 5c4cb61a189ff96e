//! `medveil bench soak`: runs seven members for any time. One after the other is killed, cut off or
//! slowed, has a full disk, or is restored from a backup.
//!
//! With `--earlier`, the members begin with another version of the program. They are upgraded to
//! this one in turn.
//!
//! Every member is a process with its folder, as in a hospital. A process that ends by itself is
//! restarted, as a service manager would do. Members get no other help. Wrong clocks are left to
//! the simulation, which controls the time, since a real node uses the clock of the machine.
//!
//! - `fault.rs` causes the faults.
//! - `member.rs` makes the load of one member, and `workload.rs` the parts that they share.

mod chance;
mod fault;
mod member;
mod workload;

use std::path::PathBuf;
use std::sync::atomic::{AtomicBool, Ordering};
use std::time::{Duration, Instant};

use clap::Args;
use medveil_commands::node_failure::IntoFailure as _;
use medveil_ledger::OrganisationId;
use medveil_protocol::{NodeStatus, Readiness};
use medveil_steward::console::Console;
use medveil_steward::failure::Failure;
use medveil_words::{Words, words};
use serde_json::{Value, json};

use self::chance::Chance;
use self::fault::Fault;
use self::member::MemberWorkload;
use self::workload::Workload;
use super::faults::check_forks;
use super::figures::quantile;
use super::load::agent;
use super::members::{Network, Plan};
use super::{load_average, megabytes};

/// `medveil bench soak`.
#[derive(Args, Debug)]
pub struct SoakArgs {
    /// The duration in minutes
    #[arg(
        long, value_name = "N", default_value_t = 30,
        value_parser = clap::value_parser!(u64).range(1..=10_080)
    )]
    pub minutes: u64,
    /// Nodes
    #[arg(
        long, value_name = "N", default_value_t = 7,
        value_parser = clap::value_parser!(u8).range(4..=32)
    )]
    pub nodes: u8,
    /// Total transactions per second
    #[arg(
        long, value_name = "N", default_value_t = 10,
        value_parser = clap::value_parser!(u64).range(1..=1000)
    )]
    pub rate: u64,
    /// The seed of the fault schedule
    #[arg(long, value_name = "N", default_value_t = 1)]
    pub seed: u64,
    /// Start with this earlier executable and perform a rolling upgrade, without other faults
    #[arg(long, value_name = "PROGRAM")]
    pub earlier: Option<PathBuf>,
    /// A folder for the network, which is removed afterwards [default: the system's]
    #[arg(long, value_name = "DIR")]
    pub dir: Option<PathBuf>,
    /// Print one JSON object
    #[arg(long)]
    pub json: bool,
}

/// The time limit for the recovery of a member, and for the start of the load.
const TIMEOUT: Duration = Duration::from_secs(420);

/// A fault of a member.
struct FaultRecord {
    fault: Fault,
    /// The seconds from the end of the fault until the member was at the tip and ready.
    /// `None` if this took longer than [`TIMEOUT`].
    back: Option<f64>,
}

/// Runs the soak.
///
/// # Errors
/// The network does not start, something was lost, the chain forked, or a member did not recover.
pub fn run(args: &SoakArgs, console: &Console) -> Result<(), Failure> {
    let folder = match &args.dir {
        Some(folder) => tempfile::tempdir_in(folder),
        None => tempfile::tempdir(),
    }
    .map_err(Failure::unusable)?;
    console.note(format_args!(
        "{} {} ...",
        console.text("starting node processes:", "正在启动节点进程："),
        args.nodes
    ));
    let count = usize::from(args.nodes);
    // An epoch takes some minutes, so that some members are away at the end of one.
    let plan = Plan {
        count,
        epoch_length: 300,
        threads: 2,
        program: args.earlier.clone(),
        ..Plan::default()
    };
    let (mut network, _) = Network::start(folder.path(), &plan)?;
    soak(&mut network, args, console).inspect_err(|_| network.save_logs(console))
}

fn soak(network: &mut Network, args: &SoakArgs, console: &Console) -> Result<(), Failure> {
    let count = network.count;
    let status = network.client(0)?.status().map_err(|error| error.failure(console))?;
    let names = network.members().iter().map(|member| OrganisationId::new(&member.organisation));
    let names = names.collect::<Result<_, _>>().map_err(Failure::unusable)?;
    let urls = network.members().iter().map(|member| member.url()).collect();
    let workload =
        Workload::new(network.genesis.chain_id(), names, urls, (status.height, status.time_ms));
    let administrators =
        (0..count).map(|index| network.administrator(index)).collect::<Result<Vec<_>, _>>()?;
    let pause = Duration::from_millis(1000 * count as u64 / args.rate);
    let seen_all = AtomicBool::new(false);
    let (workload, seen_all) = (&workload, &seen_all);
    let (records, lost) = std::thread::scope(|scope| {
        scope.spawn(|| workload.watch(seen_all));
        let work: Vec<_> = administrators
            .into_iter()
            .enumerate()
            .map(|(member, key)| {
                scope
                    .spawn(move || MemberWorkload::new(workload, member, key, args.seed).run(pause))
            })
            .collect();
        let records = match args.earlier {
            Some(_) => upgrade_in_turn(network, workload, args, console),
            None => inflict_faults(network, workload, args, console),
        };
        workload.end();
        // If a thread has panicked, the command panics too.
        work.into_iter().for_each(|work| work.join().expect("people do not panic"));
        let start = Instant::now();
        while records.is_ok() && workload.outstanding() > 0 && start.elapsed() < TIMEOUT {
            std::thread::sleep(Duration::from_millis(100));
        }
        seen_all.store(true, Ordering::Relaxed);
        records.map(|records| (records, workload.outstanding()))
    })?;
    let forks = check_forks(network, console)?;
    let (resident, files) = (network.resident(), network.open_files());
    let outcome = SoakResult { records, lost, forks, resident, files, workload };
    if args.json {
        console.json(&outcome.json(args))?
    } else {
        console.print(outcome.text(args, console))?
    }
    if outcome.holds() {
        return Ok(());
    }
    Err(Failure::Refused(console.text("not everything held", "并非所有目标均达到").to_owned()))
}

/// Waits until the load of all members has begun.
fn wait_for_load(network: &mut Network, workload: &Workload) -> Result<(), Failure> {
    let start = Instant::now();
    while workload.settled() < network.count as u64 {
        network.check()?;
        if start.elapsed() > TIMEOUT {
            return Err(Failure::Refused(format!(
                "people do not get to work: {:?}",
                workload.answers()
            )));
        }
        std::thread::sleep(Duration::from_millis(100));
    }
    Ok(())
}

/// Upgrades one member after the other, at regular intervals over the whole time. So different
/// versions run together for most of it.
fn upgrade_in_turn(
    network: &mut Network,
    workload: &Workload,
    args: &SoakArgs,
    console: &Console,
) -> Result<Vec<FaultRecord>, Failure> {
    wait_for_load(network, workload)?;
    let (start, whole) = (Instant::now(), Duration::from_secs(60 * args.minutes));
    let pause = whole / (network.count as u32 + 1);
    let mut records = Vec::new();
    for member in 0..network.count {
        watch_until(network, start + pause * (member as u32 + 1))?;
        records.push(cause_fault(
            network,
            Fault::Upgraded,
            member,
            Duration::ZERO,
            start,
            console,
        )?);
    }
    watch_until(network, start + whole)?;
    Ok(records)
}

/// Waits until a time, while all nodes must run.
fn watch_until(network: &mut Network, until: Instant) -> Result<(), Failure> {
    while Instant::now() < until {
        network.check()?;
        std::thread::sleep(Duration::from_millis(500));
    }
    Ok(())
}

/// Causes a fault at one member after the other, until the time is over.
fn inflict_faults(
    network: &mut Network,
    workload: &Workload,
    args: &SoakArgs,
    console: &Console,
) -> Result<Vec<FaultRecord>, Failure> {
    wait_for_load(network, workload)?;
    let (start, whole) = (Instant::now(), Duration::from_secs(60 * args.minutes));
    let mut chance = Chance::new(args.seed);
    let (mut records, mut order) = (Vec::new(), Vec::new());
    while start.elapsed() < whole {
        std::thread::sleep(Duration::from_secs(chance.between(2, 10)));
        if order.is_empty() {
            order = Fault::ALL.to_vec();
        }
        let fault = order.swap_remove(chance.index(order.len()));
        let (victim, lasts) =
            (chance.index(network.count), Duration::from_secs(chance.between(1, 30)));
        records.push(cause_fault(network, fault, victim, lasts, start, console)?);
    }
    Ok(records)
}

/// Causes a fault at a member, waits until it has recovered, and reports the time.
fn cause_fault(
    network: &mut Network,
    fault: Fault,
    victim: usize,
    lasts: Duration,
    start: Instant,
    console: &Console,
) -> Result<FaultRecord, Failure> {
    fault.inflict(network, victim, lasts)?;
    let back = recovery_time(network, victim)?;
    let name = &network.members()[victim].organisation;
    let said = back.map_or_else(|| "-".to_owned(), |back| format!("{back:.1} s"));
    let now = start.elapsed().as_secs();
    // An upgrade has no duration of its own.
    let lasts = match lasts.as_secs() {
        0 => Words::default(),
        seconds => words!(" for {seconds} s", " {seconds} 秒"),
    };
    let line = words!(
        "{now:>5} s  {name}: {}{}, back after {said}",
        "{now:>5} 秒  {name}：{}{}，恢复用时 {said}",
        fault.text().in_language(console.language()),
        lasts.in_language(console.language()),
    );
    console.note(line.in_language(console.language()));
    Ok(FaultRecord { fault, back })
}

/// Waits until a member is ready and at the tip. Returns the seconds that it took.
fn recovery_time(network: &mut Network, victim: usize) -> Result<Option<f64>, Failure> {
    let (start, agent) = (Instant::now(), agent(Duration::from_secs(5)));
    let urls: Vec<String> = network.members().iter().map(|member| member.url()).collect();
    let height = |member: usize| {
        let status =
            workload::get::<NodeStatus>(&agent, &format!("{}/api/v1/status", urls[member]))?;
        Some(status.report.tip?.height)
    };
    while start.elapsed() < TIMEOUT {
        if network.has_ended(victim)? {
            network.run(victim)?;
            std::thread::sleep(Duration::from_secs(1));
        }
        let tip = height((victim + 1) % urls.len()).unwrap_or(u64::MAX);
        let is_there = height(victim).is_some_and(|height| height + 1 >= tip);
        // The next fault must wait until a restored member votes again.
        let is_whole = |health: Readiness| {
            let mut warnings = health.warnings.iter();
            health.status == "ready"
                && warnings.all(|warning| warning.reason != "node.votes_missing")
        };
        if is_there
            && workload::get(&agent, &format!("{}/readyz", urls[victim])).is_some_and(is_whole)
        {
            return Ok(Some(start.elapsed().as_secs_f64()));
        }
        std::thread::sleep(Duration::from_millis(100));
    }
    Ok(None)
}

/// The result of a soak.
struct SoakResult<'a> {
    records: Vec<FaultRecord>,
    /// Transactions that were acknowledged and are in no block.
    lost: u64,
    /// The number of compared heights, and the number of heights with different blocks.
    forks: (usize, usize),
    resident: Vec<u64>,
    files: Vec<u64>,
    workload: &'a Workload,
}

impl SoakResult<'_> {
    fn holds(&self) -> bool {
        self.lost == 0 && self.forks.1 == 0 && self.not_recovered() == 0
    }

    fn not_recovered(&self) -> usize {
        self.records.iter().filter(|record| record.back.is_none()).count()
    }

    /// The number of times that a fault occurred, with the median and the longest recovery time in
    /// seconds.
    fn recovery_times(&self, fault: Fault) -> (usize, f64, f64) {
        let records: Vec<&FaultRecord> =
            self.records.iter().filter(|record| record.fault == fault).collect();
        let mut times: Vec<f64> = records.iter().filter_map(|record| record.back).collect();
        times.sort_by(f64::total_cmp);
        (records.len(), quantile(&times, 0.5), quantile(&times, 1.0))
    }

    /// The faults that can occur in this soak.
    fn faults(args: &SoakArgs) -> &'static [Fault] {
        if args.earlier.is_some() { &[Fault::Upgraded] } else { Fault::ALL }
    }

    fn json(&self, args: &SoakArgs) -> Value {
        let faults = SoakResult::faults(args).iter().map(|fault| {
            let (count, median, slowest) = self.recovery_times(*fault);
            json!(
                {
                    "fault": fault.text().en, "count": count, "median_seconds": median,
                    "slowest_seconds": slowest
                }
            )
        });
        json!({
            "faults": faults.collect::<Vec<_>>(),
            "acknowledged": self.workload.acknowledged(), "acknowledged_and_lost": self.lost,
            "blocks_compared": self.forks.0, "blocks_that_differ": self.forks.1,
            "members_not_back": self.not_recovered(), "met": self.holds(),
            "height": self.workload.height(),
            "longest_gap_seconds": self.workload.longest_gap().as_secs_f64(),
            "resident_bytes": self.resident, "open_files": self.files,
            "answers_without_success": self.workload.answers(),
            "environment": {
                "nodes": args.nodes, "minutes": args.minutes, "rate": args.rate, "seed": args.seed,
                "cores": medveil_steward::command::cores(), "load_average": load_average(),
            },
        })
    }

    fn text(&self, args: &SoakArgs, console: &Console) -> String {
        let mut text = console
            .text(
                "| fault | times | median time to recover | slowest |\n|---|---|---|---|",
                "| 故障 | 次数 | 恢复用时中位数 | 最长 |\n|---|---|---|---|",
            )
            .to_owned();
        for fault in SoakResult::faults(args) {
            let (count, median, slowest) = self.recovery_times(*fault);
            let name = fault.text().in_language(console.language());
            text += &format!("\n| {name} | {count} | {median:.1} s | {slowest:.1} s |");
        }
        let workload = self.workload;
        let (acknowledged, lost, (compared, differ)) =
            (workload.acknowledged(), self.lost, self.forks);
        let (all, away, gap) =
            (self.records.len(), self.not_recovered(), workload.longest_gap().as_secs_f64());
        text += &words!(
            "\n\n{} members, {} minutes, {acknowledged} transactions acknowledged; lost: \
             {lost}\nforks: {differ} ({compared} blocks compared)\n\
             back by themselves: {} of {all}\nlongest time without a block: {gap:.1} s",
            "\n\n{} 个成员，{} 分钟，已确认受理 {acknowledged} 笔交易；丢失：{lost}\n\
             分叉：{differ}（比对 {compared} 个区块）\n自行恢复：{all} 次中 {} 次\n\
             最长无区块时间：{gap:.1} 秒",
            args.nodes,
            args.minutes,
            all - away
        )
        .into_language(console.language());
        let most = self.files.iter().max().copied().unwrap_or(0);
        text + &format!(
            "\n{}: {}; {}: {most}",
            console.text("memory at the end", "结束时内存"),
            megabytes(&self.resident),
            console.text("open files of a node at most", "单节点最多打开文件数"),
        )
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_seed_decides_what_is_met() {
        let draw = |seed| {
            let mut chance = Chance::new(seed);
            (0..50).map(|_| chance.between(2, 10)).collect::<Vec<_>>()
        };
        assert_eq!(draw(1), draw(1));
        assert_ne!(draw(1), draw(2));
        assert!(draw(3).iter().all(|number| (2..10).contains(number)));
    }

    #[test]
    fn what_did_not_come_back_is_told_and_does_not_hold() {
        let workload =
            Workload::new(medveil_ledger::ChainId([0; 32]), Vec::new(), Vec::new(), (0, 0));
        let records = [Some(4.0), Some(1.0), None]
            .map(|back| FaultRecord { fault: Fault::Killed, back })
            .into();
        let (resident, files) = (vec![1], vec![2]);
        let mut outcome =
            SoakResult { records, lost: 0, forks: (9, 0), resident, files, workload: &workload };
        assert_eq!(outcome.recovery_times(Fault::Killed), (3, 1.0, 4.0));
        assert_eq!((outcome.not_recovered(), outcome.holds()), (1, false));
        outcome.records.pop();
        assert!(outcome.holds());
        outcome.lost = 1;
        assert!(!outcome.holds());
    }
}
