//! Measures the resources that a node needs over the years. These tests take minutes, so they do
//! not run by default.

use std::{
    path::Path,
    time::{Duration, Instant},
};

use medveil_ledger::{
    ConsentId, ContractId, Digest, OrganisationId, ReleaseId, RequestId, Slug,
    action::*,
    measure::{
        AdmitOrganisation, Cause, Grounds, Measure, ReinstateOrganisation, SuspendOrganisation,
    },
    role::Role,
    state::{organisation::OrganisationName, release::Figures, request::Ask},
    template::{Particulars, Template},
    terms::{Approvals, Epsilon, RateLimit, Terms},
};

use crate::{
    fixture::{Actor, Server, external, key, note, register},
    life::{Life, PLAN, ask, consent, figures, id_of, set, tip_ms},
};

/// The number of blocks that a test makes, as fast as the machine can.
fn blocks() -> u64 {
    std::env::var("MEDVEIL_BLOCKS").map_or(0, |blocks| blocks.parse().expect("a number"))
}

/// The open files and the resident memory (in kB) of this process. It includes a validator, its
/// index, its API and the test.
fn taken() -> (usize, u64) {
    let status = std::fs::read_to_string("/proc/self/status").unwrap();
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:")).unwrap();
    let memory = line.trim().trim_end_matches("kB").trim().parse().unwrap();
    (std::fs::read_dir("/proc/self/fd").unwrap().count(), memory)
}

/// The size of a folder on disk, since its files are sparse.
fn disk(folder: &Path) -> u64 {
    use std::os::unix::fs::MetadataExt as _;
    let entries = std::fs::read_dir(folder).unwrap().flatten();
    let sizes = entries.filter_map(|entry| {
        let metadata = entry.metadata().ok()?;
        Some(if metadata.is_dir() { disk(&entry.path()) } else { metadata.blocks() * 512 })
    });
    sizes.sum()
}

/// A node that makes blocks as fast as it can.
fn hurried(folder: &Path) -> Server {
    Server::start(folder.to_owned(), |config| {
        config.pacing.idle = Some(Duration::from_millis(1));
        config.pacing.busy = Some(Duration::from_millis(1));
    })
}

/// `MEDVEIL_BLOCKS=604800` first makes as many blocks as a week has. They need 120 MB below
/// `TMPDIR`.
#[test]
#[ignore = "measures: cargo test --release --workspace --test api -- --ignored --nocapture memory"]
fn memory_of_an_idle_node() {
    let folder = tempfile::tempdir().unwrap();
    let blocks = blocks();
    let server = match blocks {
        0 => Server::start(folder.path().to_owned(), |_| {}),
        _ => hurried(folder.path()),
    };
    let tell = || {
        let ((files, memory), height) = (taken(), server.node.index().height());
        println!("{} MB at height {height}, {files} open files", memory / 1000);
    };
    for eighth in 1..=blocks.min(8) {
        while server.node.index().height() < blocks * eighth / 8 {
            std::thread::sleep(Duration::from_millis(100));
        }
        tell();
    }
    for seconds in [2, 10, 20] {
        std::thread::sleep(Duration::from_secs(seconds));
        tell();
    }
    server.stop();
}

/// Runs the life of a consortium of seven members, as fast as the machine can. Every day patients
/// give and withdraw consents, and data are requested, released and used. Members join, are
/// suspended and return. After each row of the table, the node is restarted. `TMPDIR=/dev/shm`
/// spares the disk.
///
/// Only one member has a validator, so that a million blocks take minutes. `medveil bench soak`
/// tests several validators together. The memory is that of the whole process, which contains all
/// starts of the node.
#[test]
#[ignore = "measures: MEDVEIL_BLOCKS=1000000 cargo test --release --workspace --test api -- \
            --ignored --nocapture ten_years"]
fn ten_years_of_a_network_take_no_more_files() {
    let blocks = blocks().max(30_000);
    let folder = tempfile::tempdir().unwrap();
    let mut life = Life::on(hurried(folder.path()));
    let mut year = Year::begin(&life);
    println!("| blocks | days | restarts | open files | memory | disk | started again in |");
    println!("|---|---|---|---|---|---|---|");
    let mut most = 0;
    for row in 1..=ROWS {
        while year.days < DAYS * row / ROWS {
            year.day(&life);
            let evening = blocks * year.days / DAYS;
            while life.server.node.index().height() < evening {
                std::thread::sleep(Duration::from_millis(1));
            }
        }
        let ((files, memory), height) = (taken(), life.server.node.index().height());
        let mut start = Instant::now();
        life = life.go_on(|server| {
            server.stop();
            start = Instant::now();
            hurried(folder.path())
        });
        println!(
            "| {height} | {} | {row} | {files} | {} MB | {} MB | {} ms |",
            year.days,
            memory / 1000,
            disk(folder.path()) / 1_000_000,
            start.elapsed().as_millis()
        );
        // Their number varies by some dozens between two prunings.
        most = if row <= ROWS / 2 { files.max(most) } else { most };
        assert!(files <= most + 40, "{files} open files, at most {most} in the first half");
    }
    life.server.stop();
}

/// The days of ten years, over which the blocks are spread.
const DAYS: u64 = 3650;

/// The number of rows in the table.
const ROWS: u64 = 10;

/// The events of every day.
struct Year {
    days: u64,
    contract: ContractId,
    suspended: bool,
}

impl Year {
    /// Admits members until there are seven, and publishes a contract for the requests.
    fn begin(life: &Life) -> Year {
        let Life { server, hospital, dataset, .. } = life;
        for number in 3..=7 {
            let admission = AdmitOrganisation {
                organisation: member(number),
                name: OrganisationName::new("第几医院").unwrap(),
                role: Role::Hospital,
                administrators: [key(50 + number).public()].into(),
                seat: None,
            };
            server.act(hospital, GovernancePropose { measure: admission.into() });
        }
        let owner = OrganisationId::new("hospital-1").unwrap();
        let terms = Terms {
            min_cohort: 5,
            epsilon: Epsilon { per_request: 0, total: 0, per_recipient: 0 },
            rate: RateLimit {
                per_account: 1_000_000,
                per_organisation: 1_000_000,
                window_ms: 86_400_000,
            },
            approvals: Approvals { committee: set([]), needed: 0 },
            ..Template::ClinicalResearch.terms(&Particulars {
                owner,
                datasets: set([*dataset]),
                plan: PLAN,
                ethics: Digest([0xe1; 32]),
                now_ms: tip_ms(server),
                committee: set([]),
            })
        };
        let label = Slug::new("all-year").unwrap();
        server.act(hospital, ContractPublish { label, revision: 1, terms });
        let contract = ContractId::derive(server.node.rules().chain(), owner, label);
        Year { days: 0, contract, suspended: false }
    }

    fn day(&mut self, life: &Life) {
        let Life { server, hospital, researcher, patients, dataset, .. } = life;
        let chain = server.node.rules().chain();
        let version = 2 + self.days / 30;
        if self.days.is_multiple_of(30) {
            server.act(hospital, register("visits", version, version as u8));
            server.act(hospital, GovernancePropose { measure: self.changed() });
        }
        // A patient gives another consent and withdraws it.
        let patient: &Actor = &patients[self.days as usize % patients.len()];
        let number = 2 + (self.days / patients.len() as u64) as u32;
        server.act(patient, consent(patient.id, number, tip_ms(server)));
        server.act(
            patient,
            ConsentWithdraw { consent: ConsentId::derive(chain, patient.id, number) },
        );
        // Data are requested, released and used, and then the request ends.
        let wanted = Ask { epsilon: 0, ..ask(self.contract, *dataset) };
        let request = RequestId(id_of(&server.act(researcher, RequestSubmit { ask: wanted })).0);
        let cohort_at = server.node.index().height();
        let figures = Figures {
            dataset_version: version,
            epsilon: 0,
            custody: None,
            ..figures(cohort_at, life.custody)
        };
        server.act(hospital, ReleasePost { request, dataset: *dataset, version: 1, figures });
        let release = ReleaseId::derive(request, *dataset);
        server.act(researcher, AccessRequest { release, version: 1, keys: Default::default() });
        server.act(researcher, RequestCancel { request });
        server.act(hospital, note(external(self.days as u8), 1));
        self.days += 1;
    }

    /// Suspends a member, or lets it return.
    fn changed(&mut self) -> Measure {
        self.suspended = !self.suspended;
        let grounds = Grounds { cause: Cause::Request, details: Digest([9; 32]) };
        match self.suspended {
            true => SuspendOrganisation { organisation: member(7), grounds }.into(),
            false => ReinstateOrganisation { organisation: member(7), seat: None }.into(),
        }
    }
}

fn member(number: u8) -> OrganisationId {
    OrganisationId::new(&format!("hospital-{number}")).unwrap()
}
