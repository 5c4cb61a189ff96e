//! Warns days before a problem stops the node or a part of it.
//!
//! Once a minute, the node checks the free space on its disks, its open files, and the ends of
//! certificates. Warnings appear once a day in the log, and always in `medveil node status` and
//! `/readyz`. `/metrics` contains the figures, which `packaging/prometheus-alerts.yml` uses.

use std::{
    collections::{BTreeMap, VecDeque},
    fs,
    os::unix::fs::MetadataExt as _,
    path::{Path, PathBuf},
    sync::{Mutex, MutexGuard, PoisonError},
    time::{Duration, Instant},
};

use medveil_custodian::Unrecovered;
use medveil_custodian::delivery::Backlog;
use medveil_engine::Engine;
use medveil_ledger::{
    CertificateId, ObjectKind, OrganisationId,
    state::{account::Account, certificate::Certificate},
    x509,
};
use medveil_protocol::{VoterState, Voting};
use medveil_words::reasons;
use rustix::process::{Resource, getrlimit};
use tracing::{debug, warn};

use crate::{
    Index, Undelivered,
    clock::now_ms,
    index::{ObjectFilter, Page, Times},
    read::{ReadError, latest_of},
    sources::Source,
    status::Report,
};

reasons! {
    /// A warning on which somebody should act within days.
    pub enum Warning {
        /// A disk is filling up.
        DiskFillsUp {
            /// A folder on it.
            path: String,
            /// The days until it is full at the present rate.
            days: u64,
            /// The free megabytes.
            free_mb: u64
        } = "disk.fills_up",
            "at the current rate, the disk of {path} will be full in {days} days; {free_mb} MB \
             are free",
            "{path} 所在磁盘按近期增速将在 {days} 天内写满，剩余 {free_mb} MB";
        /// A disk has little free space.
        DiskShort {
            /// A folder on it.
            path: String,
            /// The free megabytes.
            free_mb: u64
        } = "disk.short",
            "only {free_mb} MB are free on the disk of {path}: the node stops when it is full",
            "{path} 所在磁盘仅剩 {free_mb} MB：写满后节点将停止";
        /// The number of open files is close to the limit.
        OpenFiles {
            /// The number of open files.
            open: u64,
            /// The limit.
            limit: u64
        } = "node.open_files",
            "{open} of at most {limit} files are open: raise the limit (LimitNOFILE, ulimit -n)",
            "已打开 {open} 个文件，上限为 {limit}：请提高上限（LimitNOFILE、ulimit -n）";
        /// The certificate for HTTP will soon end.
        CertificateEnds {
            /// The file.
            path: String,
            /// The days until it ends, or 0 if it has ended.
            days: u64
        } = "tls.certificate_ends",
            "the certificate {path} expires in {days} days: replace it",
            "证书 {path} 将在 {days} 天后到期：请更换";
        /// Certificates of the organisation's accounts will soon end.
        AccountCertificatesEnd {
            /// The number of these certificates.
            count: u64,
            /// The account whose certificate ends first.
            account: String,
            /// The days until the first one ends, or 0 if it has ended.
            days: u64
        } = "certificate.ends", "{count} key certificates expire soon, the first in {days} days \
                                 (account/{account}): register new ones",
            "本机构有 {count} 张密钥证书即将到期，最早的在 {days} \
                     天后（account/{account}）：请登记新证书";
        /// The node has a seat but does not vote.
        VotesMissing {} = "node.votes_missing",
        "the data were lost or are older than the last votes: this node follows without a vote \
         until the next epoch begins, so as not to vote twice",
        "数据曾丢失或早于最近的投票：为避免重复投票，本节点在下一纪元开始前仅跟随、不投票";
        /// A service of the node has ended by a fault.
        ServiceEnded {
            /// Its name.
            service: String
        } = "node.service_ended",
            "the service `{service}` has crashed: see the log, and restart the node",
            "服务 `{service}` 因故障终止，原因见日志：请重启节点";
        /// The custodian cannot use the latest export of some of its sources.
        SourcesFaulty {
            /// The number of these sources.
            count: u64
        } = "custodian.sources",
            "the latest export of {count} sources is not in use: the page /sources names them",
            "有 {count} 个数据源的最新导出未被采用：详见 /sources 页面";
        /// Some validators are silent or do not vote.
        MembersAway {
            /// The names of their organisations.
            members: String,
            /// The number of these validators.
            away: u64,
            /// The number of others that may fail before no more blocks are made.
            spare: u64
        } = "members.away",
            "{away} validators are offline or do not vote: {members}; the chain tolerates at \
             most {spare} more failures",
            "{away} 个验证者失联或未投票：{members}；再有超过 {spare} 个故障时将无法产生区块";
    }
}

/// The parts of a node that are monitored besides its data.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Monitored {
    /// Other folders that need free space, such as those of shards and releases. They may be on
    /// separate disks.
    pub folders: Vec<PathBuf>,
    /// The certificate for HTTP, in PEM.
    pub certificate: Option<PathBuf>,
    /// The organisation whose accounts' certificates are monitored.
    pub organisation: Option<OrganisationId>,
}

/// The figures on which warnings are based.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Figures {
    /// The free bytes of the fullest disk.
    pub disk_free: Option<u64>,
    /// The number of files that the process has open.
    pub open_files: Option<u64>,
    /// The maximum number of open files; `None` if there is no limit.
    pub open_files_limit: Option<u64>,
    /// The end of the certificate for HTTP, in milliseconds since 1970.
    pub certificate_ends_ms: Option<u64>,
    /// The end of the first certificate of the organisation's accounts that will end.
    pub account_certificate_ends_ms: Option<u64>,
}

const DAY: Duration = Duration::from_secs(86_400);

/// The intervals at which the node checks its machine, and the certificates on the ledger.
const MACHINE_INTERVAL: Duration = Duration::from_secs(60);
const CERTIFICATES_INTERVAL: Duration = Duration::from_secs(3600);

/// The time before the end at which a warning begins, since new disks and certificates take some
/// time to get.
const FULL_IN: Duration = Duration::from_secs(14 * 86_400);
const ENDS_IN: Duration = Duration::from_secs(30 * 86_400);

/// The number of free bytes below which there is always a warning.
const SHORT: u64 = 1 << 30;

/// The maximum number of an organisation's certificates that are checked, the newest first.
const CERTIFICATES: u32 = 1000;

/// The time after which a silent validator counts as away. A restart takes less.
const SILENCE_MS: u64 = 600_000;

/// Reads the figures and derives the warnings from them.
#[derive(Debug)]
pub(crate) struct Monitor {
    monitored: Monitored,
    started: Instant,
    seen: Mutex<MonitorState>,
}

#[derive(Debug)]
struct MonitorState {
    /// The times of the last checks of the machine and of the certificates on the ledger.
    looked: Option<Instant>,
    certificates_looked: Option<Instant>,
    /// The disks, by device.
    disks: BTreeMap<u64, Disk>,
    figures: Figures,
    /// The accounts whose certificates end soon, with the ends. The first to end comes first.
    ending: Vec<(u64, String)>,
    /// The time at which each warning was last logged.
    told: BTreeMap<&'static str, Instant>,
    /// The services that have ended by a fault.
    ended: Vec<&'static str>,
    sources: Vec<Source>,
    unrecovered: Unrecovered,
    backlog: Backlog,
    /// The warning of each channel whose notifications wait.
    undelivered: BTreeMap<&'static str, Undelivered>,
}

/// The free space on a disk over the last days.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Disk {
    folder: PathBuf,
    free: u64,
    /// Earlier numbers of free bytes, with their times since the start.
    past: VecDeque<(Duration, u64)>,
}

impl Disk {
    /// The interval of these records, the time for which they are kept, and the shortest time from
    /// which growth is computed.
    const STEP: Duration = Duration::from_secs(1800);
    const HISTORY: Duration = DAY.saturating_mul(3);
    const MIN_SPAN: Duration = Duration::from_secs(6 * 3600);

    fn new(folder: PathBuf) -> Self {
        Self { folder, free: u64::MAX, past: VecDeque::new() }
    }

    fn note(&mut self, at: Duration, free: u64) {
        self.free = free;
        if self.past.back().is_none_or(|(last, _)| at >= *last + Self::STEP) {
            self.past.push_back((at, free));
        }
        while self.past.front().is_some_and(|(first, _)| at > *first + Self::HISTORY) {
            self.past.pop_front();
        }
    }

    /// The time until the disk is full at the present rate.
    fn full_in(&self) -> Option<Duration> {
        let ((first, before), (last, now)) = (self.past.front()?, self.past.back()?);
        let (span, taken) = (last.saturating_sub(*first), before.checked_sub(*now)?);
        if span < Self::MIN_SPAN || taken == 0 {
            return None;
        }
        let seconds = u128::from(self.free) * u128::from(span.as_secs()) / u128::from(taken);
        Some(Duration::from_secs(u64::try_from(seconds).unwrap_or(u64::MAX)))
    }

    fn warning(&self) -> Option<Warning> {
        let (path, free_mb) = (self.folder.display().to_string(), self.free / 1_000_000);
        match self.full_in() {
            Some(left) if left < FULL_IN => {
                Some(Warning::DiskFillsUp { path, days: left.as_secs() / DAY.as_secs(), free_mb })
            }
            _ if self.free < SHORT => Some(Warning::DiskShort { path, free_mb }),
            _ => None,
        }
    }
}

impl Monitor {
    /// The monitor of a node with this data folder.
    pub(crate) fn new(data: &Path, mut monitored: Monitored) -> Self {
        monitored.folders.insert(0, data.to_owned());
        let seen = MonitorState {
            looked: None,
            certificates_looked: None,
            disks: BTreeMap::new(),
            figures: Figures::default(),
            ending: Vec::new(),
            told: BTreeMap::new(),
            ended: Vec::new(),
            sources: Vec::new(),
            unrecovered: Unrecovered::default(),
            backlog: Backlog::default(),
            undelivered: BTreeMap::new(),
        };
        Self { monitored, started: Instant::now(), seen: Mutex::new(seen) }
    }

    /// Reads the figures if they are due, and logs new warnings.
    pub(crate) async fn update(&self, engine: &Engine, index: &Index) {
        let is_due = |last: Option<Instant>, beat| last.is_none_or(|last| last.elapsed() >= beat);
        let (due, certificates_due) = {
            let seen = self.seen();
            (
                is_due(seen.looked, MACHINE_INTERVAL),
                is_due(seen.certificates_looked, CERTIFICATES_INTERVAL),
            )
        };
        if !due {
            return;
        }
        self.read_machine();
        if certificates_due {
            self.read_certificates(engine, index).await;
        }
        let now = Instant::now();
        for warning in self.warnings(now_ms()) {
            let before = self.seen().told.get(warning.name()).copied();
            if before.is_none_or(|before| now - before >= DAY) {
                warn!(reason = warning.name(), "{}", warning.words().en);
                self.seen().told.insert(warning.name(), now);
            }
        }
    }

    fn read_machine(&self) {
        let mut seen = self.seen();
        seen.looked = Some(Instant::now());
        for folder in &self.monitored.folders {
            // A missing folder is checked once it exists.
            let (Ok(metadata), Ok(room)) = (fs::metadata(folder), rustix::fs::statvfs(folder))
            else {
                continue;
            };
            let disk =
                seen.disks.entry(metadata.dev()).or_insert_with(|| Disk::new(folder.clone()));
            disk.note(self.started.elapsed(), room.f_bavail.saturating_mul(room.f_frsize));
        }
        seen.figures.disk_free = seen.disks.values().map(|disk| disk.free).min();
        seen.figures.open_files = open_files();
        seen.figures.open_files_limit = getrlimit(Resource::Nofile).current;
        let certificate = self.monitored.certificate.as_ref();
        seen.figures.certificate_ends_ms =
            certificate.and_then(|file| x509::first_end_ms(&fs::read_to_string(file).ok()?));
    }

    async fn read_certificates(&self, engine: &Engine, index: &Index) {
        let Some(organisation) = self.monitored.organisation else { return };
        let ending = match account_certificates(engine, index, organisation).await {
            Ok(ending) => ending,
            // There is no block yet, so the node tries again in a minute.
            Err(error) => return debug!(%error, "failed to check certificate expiry"),
        };
        let mut seen = self.seen();
        seen.certificates_looked = Some(Instant::now());
        seen.figures.account_certificate_ends_ms = ending.first().map(|(ends_ms, _)| *ends_ms);
        seen.ending = ending;
    }

    /// The last figures.
    pub(crate) fn figures(&self) -> Figures {
        self.seen().figures.clone()
    }

    /// The warnings that result from the last figures.
    pub(crate) fn warnings(&self, now_ms: u64) -> Vec<Warning> {
        let seen = self.seen();
        let days = |ends_ms: u64| ends_ms.saturating_sub(now_ms) / 86_400_000;
        let is_soon = |ends_ms: u64| u128::from(ends_ms) < u128::from(now_ms) + ENDS_IN.as_millis();
        let mut warnings: Vec<Warning> = seen.disks.values().filter_map(Disk::warning).collect();
        let Figures { open_files, open_files_limit, certificate_ends_ms, .. } = seen.figures;
        if let (Some(open), Some(limit)) = (open_files, open_files_limit)
            && open > limit / 5 * 4
        {
            warnings.push(Warning::OpenFiles { open, limit });
        }
        if let (Some(ends_ms), Some(path)) = (certificate_ends_ms, &self.monitored.certificate)
            && is_soon(ends_ms)
        {
            warnings.push(Warning::CertificateEnds {
                path: path.display().to_string(),
                days: days(ends_ms),
            });
        }
        let ending = seen.ending.iter().take_while(|(ends_ms, _)| is_soon(*ends_ms)).count();
        if let Some((ends_ms, account)) = seen.ending.first().filter(|_| ending > 0) {
            let (count, account, days) = (ending as u64, account.clone(), days(*ends_ms));
            warnings.push(Warning::AccountCertificatesEnd { count, account, days });
        }
        let ended = seen.ended.iter().map(|name| (*name).to_owned());
        warnings.extend(ended.map(|service| Warning::ServiceEnded { service }));
        match seen.sources.iter().filter(|source| source.fault.is_some()).count() as u64 {
            0 => {}
            count => warnings.push(Warning::SourcesFaulty { count }),
        }
        warnings
    }

    /// Reads or changes what the custodian could not recover.
    pub(crate) fn with_unrecovered<T>(&self, work: impl FnOnce(&mut Unrecovered) -> T) -> T {
        work(&mut self.seen().unrecovered)
    }

    pub(crate) fn backlog(&self) -> Backlog {
        self.seen().backlog.clone()
    }

    pub(crate) fn set_backlog(&self, backlog: Backlog) {
        self.seen().backlog = backlog;
    }

    /// The member whose node this is.
    pub(crate) fn organisation(&self) -> Option<OrganisationId> {
        self.monitored.organisation
    }

    pub(crate) fn undelivered(&self) -> Vec<Undelivered> {
        self.seen().undelivered.values().cloned().collect()
    }

    pub(crate) fn set_undelivered(&self, channel: &'static str, warning: Option<Undelivered>) {
        match warning {
            Some(warning) => self.seen().undelivered.insert(channel, warning),
            None => self.seen().undelivered.remove(channel),
        };
    }

    /// Notes that a service has ended by a fault.
    pub(crate) fn note_ended(&self, service: &'static str) {
        self.seen().ended.push(service);
    }

    /// Reads or changes what is known of the custodian's sources.
    pub(crate) fn with_sources<T>(&self, work: impl FnOnce(&mut Vec<Source>) -> T) -> T {
        work(&mut self.seen().sources)
    }

    /// The validators that are away or do not vote. There is no warning until the node has run
    /// long enough to hear them.
    pub(crate) fn members_away(&self, report: &Report, voting: &Voting) -> Option<Warning> {
        if self.started.elapsed() < Duration::from_millis(SILENCE_MS) {
            return None;
        }
        members_away(report, voting)
    }

    fn seen(&self) -> MutexGuard<'_, MonitorState> {
        self.seen.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn members_away(report: &Report, voting: &Voting) -> Option<Warning> {
    let mut away = Vec::new();
    for validator in report.validators.iter().filter(|validator| validator.key != report.key) {
        let peer = report.peers.iter().find(|peer| peer.key == validator.key);
        let is_there =
            peer.and_then(|peer| peer.silent_ms).is_some_and(|silent| silent < SILENCE_MS);
        if !is_there || voting.state_of(&validator.key) == Some(VoterState::NotVoting) {
            away.push(validator.organisation.clone().unwrap_or_else(|| validator.key.clone()));
        }
    }
    let (count, spare) = (away.len() as u64, voting.spare);
    (count > 0).then(|| Warning::MembersAway { members: away.join(", "), away: count, spare })
}

/// The number of files that this process has open, if the system reports it.
fn open_files() -> Option<u64> {
    let folder = fs::read_dir("/proc/self/fd").or_else(|_| fs::read_dir("/dev/fd")).ok()?;
    Some(folder.count() as u64)
}

/// The ends of certificates with which the organisation's accounts sign, with the accounts. The
/// first to end comes first.
async fn account_certificates(
    engine: &Engine,
    index: &Index,
    organisation: OrganisationId,
) -> Result<Vec<(u64, String)>, ReadError> {
    let filter = ObjectFilter {
        kind: ObjectKind::Certificate,
        organisation: Some(organisation),
        times: Times::default(),
    };
    // Without an index there are no warnings. The node reports a missing index separately.
    let rows =
        index.objects(filter, Page { before: None, limit: CERTIFICATES }).unwrap_or_default();
    let ids: Vec<CertificateId> = rows.iter().map(|row| CertificateId(row.object.id)).collect();
    let certificates = latest_of::<Certificate>(engine, &ids).await?.into_iter().flatten();
    let standing: Vec<Certificate> = certificates
        .map(|found| found.value)
        .filter(|certificate| certificate.revoked.is_none())
        .collect();
    let accounts: Vec<_> = standing.iter().map(|certificate| certificate.account).collect();
    let accounts = latest_of::<Account>(engine, &accounts).await?;
    // A key that the account no longer uses needs no certificate.
    let used = standing.into_iter().zip(accounts).filter(|(certificate, account)| {
        account.as_ref().is_some_and(|account| {
            account.value.closed.is_none()
                && account.value.keys.used_for(&certificate.key).is_some()
        })
    });
    let mut ending: Vec<_> = used
        .map(|(certificate, _)| (certificate.not_after_ms, certificate.account.to_string()))
        .collect();
    ending.sort_unstable();
    Ok(ending)
}

#[cfg(test)]
mod tests {
    use medveil_protocol::{Voter, build};

    use super::*;
    use crate::status::{Member, Mempool, Peer, Tip};

    const HOUR: Duration = Duration::from_secs(3600);
    const GB: u64 = 1_000_000_000;

    #[test]
    fn a_disk_that_fills_up_is_told_days_before() {
        let mut disk = Disk::new("data".into());
        for hour in 0..=24 {
            disk.note(HOUR * hour, 100 * GB - u64::from(hour) * GB);
            if hour < 6 {
                assert_eq!(disk.warning(), None, "a few hours tell nothing");
            }
        }
        // 76 GB remain, at 24 GB per day.
        let told = Warning::DiskFillsUp { path: "data".into(), days: 3, free_mb: 76_000 };
        assert_eq!(disk.warning(), Some(told));
        // Somebody frees space, but it is used up again and then stays constant.
        disk.note(HOUR * 25, 500 * GB);
        assert_eq!(disk.warning(), None);
        for hour in 26..200 {
            disk.note(HOUR * hour, GB);
        }
        assert_eq!(disk.full_in(), None);
        assert!(matches!(disk.warning(), Some(Warning::DiskShort { free_mb: 1000, .. })));
        assert!(disk.past.len() <= 1 + 2 * 24 * 3, "{}", disk.past.len());
    }

    #[test]
    fn certificates_and_files_are_told_before_it_is_too_late() {
        let certificate = Some(PathBuf::from("http.crt"));
        let monitor =
            Monitor::new("data".as_ref(), Monitored { certificate, ..Monitored::default() });
        let day = 86_400_000;
        {
            let mut seen = monitor.seen();
            seen.figures.certificate_ends_ms = Some(100 * day);
            seen.figures.open_files = Some(801);
            seen.figures.open_files_limit = Some(1000);
            seen.ending =
                vec![(95 * day, "a1".into()), (96 * day, "b2".into()), (500 * day, "c3".into())];
        }
        let names = |now| monitor.warnings(now).iter().map(Warning::name).collect::<Vec<_>>();
        assert_eq!(names(60 * day), ["node.open_files"]);
        assert_eq!(
            names(75 * day),
            ["node.open_files", "tls.certificate_ends", "certificate.ends"]
        );
        let told = monitor.warnings(90 * day);
        assert!(told.contains(&Warning::AccountCertificatesEnd {
            count: 2,
            account: "a1".into(),
            days: 5
        }));
        assert!(monitor.warnings(101 * day)[1].words().en.contains("expires in 0 days"));
    }

    #[test]
    fn validators_that_are_away_or_do_not_vote_are_named_with_what_is_left() {
        let key = |number: u64| number.to_string();
        let validator = |number| Member {
            organisation: (number != 6).then(|| format!("hospital-{number}")),
            key: key(number),
            address: None,
        };
        let peer = |number: u64, height: u64, silent_ms| Peer {
            organisation: None,
            key: key(number),
            address: String::new(),
            height: Some(height),
            silent_ms,
        };
        let mut report = Report {
            chain: String::new(),
            chain_id: String::new(),
            organisation: None,
            key: key(0),
            validator: true,
            tip: Some(Tip { height: 5000, time_ms: 0, epoch: 0, digest: String::new() }),
            validators: (0..7).map(validator).collect(),
            peers: (1..7).map(|number| peer(number, 5000, Some(500))).collect(),
            mempool: Mempool { transactions: 0, bytes: 0, accounts: 0 },
            version: String::new(),
        };
        let validators =
            vec![build!(Voter { organisation: None, key: key(2), state: VoterState::Voting })];
        let mut voting = build!(Voting { validators, voting: 7, needed: 5, spare: 2 });
        assert_eq!(members_away(&report, &voting), None);
        (voting.validators[0].state, voting.spare) = (VoterState::NotVoting, 1);
        let told = Warning::MembersAway { members: "hospital-2".into(), away: 1, spare: 1 };
        assert_eq!(members_away(&report, &voting), Some(told));
        (report.peers[5].silent_ms, voting.spare) = (None, 0);
        let told = Warning::MembersAway { members: "hospital-2, 6".into(), away: 2, spare: 0 };
        assert_eq!(members_away(&report, &voting), Some(told));
    }

    #[test]
    fn a_look_finds_the_machine_as_it_is() {
        let data = tempfile::tempdir().unwrap();
        let folders = vec![data.path().join("not there yet"), data.path().to_owned()];
        let monitor = Monitor::new(data.path(), Monitored { folders, ..Monitored::default() });
        monitor.read_machine();
        let Figures { disk_free, open_files, .. } = monitor.figures();
        assert!(disk_free.is_some_and(|free| free > 0));
        assert!(open_files.is_none_or(|open| open > 0));
        assert_eq!(monitor.seen().disks.len(), 1, "one disk, however many folders");
    }
}
