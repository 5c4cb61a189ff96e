//! The whole life of a refusal, checked against a reference model.
//!
//! A seed draws a life of operations. After each, the custodian works until it rests, and then:
//!
//! 1. no recipient can get a person whom the [reference](reference::Reference) forbids;
//! 2. each holder is told to delete those people, or to destroy all once its grant has ended;
//! 3. the ledger says that a holder has destroyed its copy only if a person of it said so;
//! 4. each wallet says of each delivery whether it had the person, under any of their numbers;
//! 5. no statistic has a forbidden person, and none fails because of a hold.
//!
//! Where a restore has lost the names, the second claim may take a week, unless the steward has
//! accepted the loss. At the end the steward settles everything, and that week passes. Then every
//! statistic must have ended, and a new study must get everybody who never refused.
//!
//! `MEDVEIL_SEEDS=0..2000` chooses other seeds than the gate's.

mod hospital;
mod linked;
mod operations;
mod projects;
mod reference;
mod sources;
mod statistics;
mod steward;
mod wallets;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use medveil_ledger::action::AccountCreate;
use medveil_ledger::role::Capacity;

use self::hospital::{Entry, Hospital, Paper, YEAR_MS};
use self::operations::{Ending, Form, Generator, Operation, Signed};
use self::projects::{NODE_KEY, Project};
use self::reference::{Decision, Duty, Mode, Person, Reference};
use self::sources::{ALL, FIRST, STRAY_FILE, STRAY_FILE_OF, Spelling, System};
use self::statistics::{Stage, Statistic};
use self::steward::Steward;
use crate::common::key;
use crate::scene::DAY_MS;

const GATE_SEEDS: Range<u64> = 0..12;
const OPERATIONS: usize = 10;
/// No consent expires within these years.
const MAX_YEARS: usize = 3;
/// The members with projects, and the one whose study comes last.
const RECIPIENTS: [u8; 2] = [2, 3];
const LAST_RECIPIENT: u8 = 4;

/// The seeds that `MEDVEIL_SEEDS` chooses, or else those of the gate.
fn seeds(of_gate: Range<u64>) -> Range<u64> {
    let chosen = std::env::var("MEDVEIL_SEEDS").ok().map(|text| {
        let (first, end) = text.split_once("..").expect("MEDVEIL_SEEDS is like 0..2000");
        first.parse().unwrap()..end.parse().unwrap()
    });
    chosen.unwrap_or(of_gate)
}

#[test]
fn refusals_hold_through_seeded_lives() {
    let (mut failed, mut seen) = (Vec::new(), BTreeMap::new());
    for seed in seeds(GATE_SEEDS) {
        let operations = Generator::new(seed).life(OPERATIONS);
        let mut life = Life::new();
        if catch_unwind(AssertUnwindSafe(|| life.run(&operations))).is_err() {
            eprintln!("seed {seed} fails after {:?}", &operations[..life.done]);
            failed.push(seed);
        }
        life.seen.into_iter().for_each(|(what, count)| *seen.entry(what).or_insert(0) += count);
    }
    println!("{seen:?}");
    assert_eq!(failed, [0_u64; 0]);
}

/// Lives that once ended in a leak, a loss, or a false statement.
#[test]
fn refusals_hold_through_known_routes() {
    use Operation::*;
    use System::*;
    let add = |system| AddDataset { system, is_declared: false };
    let request = |system, mode| Request { system, mode, destroys: false };
    let declared = |system| AddDataset { system, is_declared: true };
    let paper =
        |person, form, at, spelling| Paper { person, form, at, is_at_desk: false, spelling };
    let refuse = |person, form| paper(person, form, Inpatients, Spelling::Exact);
    let narrow = |person, at| paper(person, Form::Narrower, at, Spelling::Exact);
    let statistic = |system, mode, turns| Statistic { system, mode, turns };
    let fetched = [request(Inpatients, Mode::OptIn), Fetch(0)];
    let withdrawals = [3, 4].map(|person| refuse(person, Form::Withdrawal));
    let routes = [
        vec![add(Checkups), request(Checkups, Mode::OptIn)],
        vec![add(Warehouse), refuse(3, Form::Objection), request(Warehouse, Mode::OptOut)],
        vec![add(Survey), refuse(3, Form::Objection), request(Survey, Mode::OptOut)],
        [&fetched[..], &[End(0, Ending::OrderedByRegulator), Comply(0)]].concat(),
        [&fetched[..], &[End(0, Ending::Cancelled)]].concat(),
        vec![Backup, FaultyRow(3), Restore, request(Inpatients, Mode::OptIn)],
        [&fetched[..], &[Backup], &withdrawals, &[Restore, Settle, Online(5, Signed::Denial)]]
            .concat(),
        vec![add(Survey), request(Survey, Mode::OptOut), FaultyRow(3)],
        [&fetched[..], &[Backup, withdrawals[0], Restore, withdrawals[1]]].concat(),
        vec![WrongMerge(3, 4), WrongMerge(4, 5), withdrawals[0], UndoWrongMerges],
        vec![WrongMerge(3, 4), refuse(3, Form::Withdrawal), UndoWrongMerges],
        vec![add(Warehouse), request(Inpatients, Mode::OptIn), narrow(3, Warehouse)],
        vec![add(Warehouse), request(Warehouse, Mode::OptIn), narrow(5, Inpatients)],
        [&fetched[..], &[Backup, refuse(STRAY_FILE_OF, Form::Objection), Restore, Merge]].concat(),
        vec![refuse(3, Form::Withdrawal), statistic(Inpatients, Mode::OptIn, 1)],
        vec![add(Screening), request(Screening, Mode::OptIn)],
        vec![declared(Checkups), request(Checkups, Mode::OptIn), OpenWallet(5, Inpatients)],
        vec![declared(Registry), fetched[0], OpenWallet(3, Registry), withdrawals[0]],
        vec![Online(3, Signed::Denial), YearPasses, request(Inpatients, Mode::OptIn)],
        vec![
            paper(3, Form::Objection, Inpatients, Spelling::Grouped),
            RespeltExport,
            request(Inpatients, Mode::OptOut),
        ],
        [&fetched[..], &[Backup, withdrawals[0], Restore, AcceptLoss { retypes: false }]].concat(),
        [&fetched[..], &[Backup, withdrawals[0], Restore, AcceptLoss { retypes: true }]].concat(),
        [&fetched[..], &[RespeltExport, FaultyRow(STRAY_FILE)]].concat(),
        [
            &fetched[..],
            &[
                RespeltExport,
                paper(STRAY_FILE, Form::Withdrawal, Inpatients, Spelling::WithoutZeros),
            ],
        ]
        .concat(),
        vec![WrongMerge(3, 4), paper(3, Form::Withdrawal, Inpatients, Spelling::WithoutZeros)],
        vec![add(Survey), withdrawals[0], statistic(Survey, Mode::OptOut, 1)],
        vec![statistic(Inpatients, Mode::OptOut, 2), FaultyRow(3)],
        vec![FaultyRow(3), statistic(Inpatients, Mode::OptOut, 2), Backup, Restore],
        vec![RespeltExport, fetched[0], OpenWallet(STRAY_FILE, Inpatients)],
        vec![add(Registry), narrow(2, Registry), WrongMerge(3, 2)],
    ];
    let (mut failed, mut seen) = (Vec::new(), BTreeSet::new());
    for route in routes {
        let mut life = Life::new();
        if catch_unwind(AssertUnwindSafe(|| life.run(&route))).is_err() {
            failed.push(route);
        }
        seen.extend(life.seen.into_keys());
    }
    assert!(failed.is_empty(), "{failed:?}");
    assert_eq!(
        Vec::from_iter(seen),
        ["deletion", "delivery", "destruction", "loss", "statistic", "wallet"]
    );
}

struct Life {
    hospital: Hospital,
    steward: Steward,
    reference: Reference,
    projects: Vec<Project>,
    /// The number of operations that have begun.
    done: usize,
    /// Whether the week has passed in which a steward may complete a restore.
    has_waited: bool,
    /// Whether the steward has accepted the loss of the last restore.
    is_loss_accepted: bool,
    /// Whether a restore can lose a version of a source, for which the steward has that week.
    has_new_exports: bool,
    years: usize,
    /// How often each claim was really checked.
    seen: BTreeMap<&'static str, usize>,
}

impl Life {
    fn new() -> Self {
        let (steward, reference, projects, seen) = Default::default();
        Self {
            hospital: Hospital::new(),
            steward,
            reference,
            projects,
            done: 0,
            has_waited: false,
            is_loss_accepted: false,
            has_new_exports: false,
            years: 0,
            seen,
        }
    }

    fn run(&mut self, operations: &[Operation]) {
        self.begin();
        for operation in operations {
            self.done += 1;
            self.hospital.world.chain().wait_ms(3 * DAY_MS);
            self.apply(*operation);
            if !matches!(operation, Operation::Statistic { .. }) {
                self.hospital.work();
                self.check();
            }
            self.check_statistics();
        }
        self.hospital.crash_after.set(None);
        self.hospital.export();
        self.steward.settle(&mut self.hospital);
        self.steward.undo_wrong_merges(&self.hospital);
        self.steward.settle(&mut self.hospital);
        self.hospital.world.chain().wait_ms(8 * DAY_MS);
        self.hospital.work();
        self.has_waited = true;
        self.check();
        self.check_statistics();
        assert!(self.hospital.statistics.is_empty(), "a statistic still waits");
        self.check_last_study();
    }

    /// Most people have consented before the life begins.
    fn begin(&mut self) {
        for member in RECIPIENTS {
            let node = key(NODE_KEY + member).public();
            let account = AccountCreate { key: node, capacity: Capacity::Custodian };
            self.hospital.world.chain().apply_action(&key(member), account);
        }
        self.hospital.turn();
        for person in (1..=ALL).filter(|person| person % 7 != 0).chain([STRAY_FILE]) {
            self.file(person, Form::Consent, System::Inpatients, Spelling::Exact);
        }
        self.hospital.import(&self.hospital.archive, Entry::Plain);
    }

    fn apply(&mut self, operation: Operation) {
        let hospital = &mut self.hospital;
        match operation {
            Operation::AddDataset { system, is_declared } => self.add_dataset(system, is_declared),
            Operation::Export => {
                (hospital.people, self.has_new_exports) = (ALL, true);
                hospital.export();
            }
            Operation::RespeltExport => {
                System::Inpatients.export(hospital.home(), hospital.people, Spelling::WithoutZeros);
                self.has_new_exports = true;
            }
            Operation::Paper { person, form, at, is_at_desk, spelling } => {
                let paper = self.file(person, form, at, spelling);
                if !(is_at_desk && self.hospital.enter_at_desk(&paper)) {
                    self.hospital.import(&[paper], Entry::Plain);
                }
            }
            Operation::FaultyRow(person) => {
                let paper =
                    self.file(person, Form::Withdrawal, System::Inpatients, Spelling::Exact);
                self.hospital.import(&[paper], Entry::Faulty);
            }
            Operation::Online(person, signed) => {
                hospital.sign(person, signed);
                let decision = match signed {
                    Signed::Consent => Decision::Consent,
                    Signed::Withdrawal => Decision::Lapse,
                    Signed::Denial => Decision::Refusal,
                };
                self.reference.decide(person, decision);
            }
            Operation::OpenWallet(person, at) => hospital.open_wallet(person, at),
            Operation::YearPasses if self.years < MAX_YEARS => {
                self.years += 1;
                hospital.world.chain().wait_ms(YEAR_MS);
            }
            Operation::Merge => {
                self.steward.merge_stray_file(hospital);
                self.reference.merge(STRAY_FILE, STRAY_FILE_OF);
            }
            Operation::WrongMerge(one, other) => self.steward.merge_wrongly(hospital, [one, other]),
            Operation::UndoWrongMerges => self.steward.undo_wrong_merges(hospital),
            Operation::Settle => self.steward.settle(hospital),
            Operation::Request { system, mode, destroys } => {
                let recipient = RECIPIENTS[self.projects.len() % RECIPIENTS.len()];
                if hospital.systems.contains(&system) {
                    self.projects.extend(Project::begin(
                        hospital,
                        (system, mode),
                        recipient,
                        destroys,
                    ));
                }
            }
            Operation::Statistic { system, mode, turns } if hospital.systems.contains(&system) => {
                let statistic = Statistic::submit(hospital, system, mode);
                hospital.statistics.extend(statistic);
                (0..turns).for_each(|_| hospital.turn());
            }
            Operation::Statistic { .. } | Operation::YearPasses => {}
            Operation::Crash(points) => hospital.crash_after.set(Some(points)),
            Operation::Backup => hospital.back_up(),
            Operation::Restore => {
                hospital.restore();
                self.is_loss_accepted = false;
            }
            Operation::AcceptLoss { retypes } => self.accept_loss(retypes),
            Operation::LoseReleases => hospital.lose_releases(),
            Operation::ReplaceWallet(person) => hospital.replace_wallet(person),
            Operation::RequestAgain(number)
            | Operation::OrderDelivery(number)
            | Operation::Fetch(number)
            | Operation::Comply(number)
            | Operation::End(number, _)
            | Operation::RetireDataKey(number) => self.apply_to_project(number, operation),
        }
    }

    fn apply_to_project(&mut self, number: usize, operation: Operation) {
        let Some(number) = number.checked_rem(self.projects.len()) else { return };
        let (hospital, project) = (&self.hospital, &mut self.projects[number]);
        match operation {
            Operation::RequestAgain(_) => {
                let again = project.apply_again(hospital);
                self.projects.extend(again);
            }
            Operation::OrderDelivery(_) => project.order_delivery(hospital),
            // The recipient keeps its earlier deliveries too.
            Operation::Fetch(_) => {
                project.holding.people.extend(project.access(hospital).into_iter().flatten());
            }
            Operation::Comply(_) => project.comply(hospital),
            Operation::End(_, ending) => project.end(hospital, ending),
            _ => project.retire_data_key(hospital),
        }
    }

    fn accept_loss(&mut self, retypes: bool) {
        if !self.hospital.keeper.unrecovered().lacks_decisions {
            return;
        }
        // Until the archive is found, a statistic may have those whose refusals are lost.
        self.hospital.statistics.drain(..).for_each(|it| it.cancel(&self.hospital.world));
        Steward::accept_loss(&mut self.hospital, retypes);
        self.is_loss_accepted = true;
        self.note("loss");
    }

    fn add_dataset(&mut self, system: System, is_declared: bool) {
        let hospital = &mut self.hospital;
        if hospital.systems.contains(&system) {
            return;
        }
        system.export(hospital.home(), hospital.people, Spelling::Exact);
        if is_declared {
            Steward::declare(hospital, system);
        }
        hospital.systems.push(system);
        hospital.restart();
        // These systems have forms of their own, here of people who have never said anything else.
        if matches!(system, System::Checkups | System::Warehouse | System::Registry) {
            let willing = (5..=FIRST).filter(|it| self.reference.must_release(*it, Mode::OptIn));
            let papers = Vec::from_iter(willing).into_iter();
            let papers = Vec::from_iter(
                papers.map(|it| self.file(it, Form::Consent, system, Spelling::Exact)),
            );
            self.hospital.import(&papers, Entry::Plain);
        }
    }

    /// A person signs a form, which the hospital files under their number in a system.
    fn file(&mut self, person: Person, form: Form, at: System, spelling: Spelling) -> Paper {
        // Nothing can connect a consent in an anonymous system with a later refusal elsewhere.
        let has_file = person <= self.hospital.people && self.hospital.systems.contains(&at);
        let at = if has_file && !at.is_anonymous() { at } else { System::Inpatients };
        if at == System::Checkups && !self.hospital.declared.contains(&at) {
            self.steward.misused.insert(at.number(person));
        }
        let decision = match form {
            Form::Consent => Decision::Consent,
            Form::Narrower => Decision::Lapse,
            Form::Withdrawal | Form::Objection => Decision::Refusal,
        };
        self.reference.decide(person, decision);
        let spelling = if decision == Decision::Refusal { spelling } else { Spelling::Exact };
        let signed_ms = self.hospital.world.chain().now_ms();
        let paper = Paper { person, form, at, spelling, signed_ms };
        self.hospital.archive.push(paper);
        paper
    }

    fn check(&mut self) {
        self.check_wallets();
        let (hospital, mut seen) = (&self.hospital, Vec::new());
        let has_time = !self.has_waited && (!self.is_loss_accepted || self.has_new_exports);
        for project in &self.projects {
            let (system, mode) = (project.system, project.mode);
            if let Some(rows) = project.access(hospital) {
                for (_, person) in rows {
                    let is_right = self.reference.may_release(person, mode);
                    assert!(is_right, "{system:?} releases {person} under {mode:?}");
                }
                seen.push("delivery");
            }

            let must_destroy = project.must_destroy(hospital);
            if must_destroy {
                project.let_node_attest(hospital);
            }
            let is_attested = project.is_attested(hospital);
            assert_eq!(is_attested, project.holding.is_attested, "a node attests for its people");

            match project.holding.duty(&self.reference, mode, project.is_granted(hospital)) {
                Duty::Nothing => {}
                Duty::Destroy => {
                    assert!(must_destroy, "the grant has ended, and no destruction is ordered");
                    seen.push("destruction");
                }
                // Meanwhile nothing more can be fetched.
                Duty::Delete(_) if must_destroy || Steward::is_needed(hospital) => {}
                Duty::Delete(_) if has_time && project.is_forgotten(hospital) => {}
                Duty::Delete(pseudonyms) => {
                    let untold = &pseudonyms - &project.must_delete(hospital);
                    let people = Vec::from_iter(untold.iter().map(|it| project.holding.people[it]));
                    assert!(people.is_empty(), "the holder is not told to delete {people:?}");
                    seen.push("deletion");
                }
            }
        }
        seen.into_iter().for_each(|what| self.note(what));
    }

    fn check_wallets(&mut self) {
        let Self { hospital, steward, reference, projects, seen, .. } = self;
        projects.iter_mut().for_each(|project| project.note_deliveries(hospital));
        // Until the steward has acted, a number may stand for two people, or a merge may be lost.
        if Steward::is_needed(hospital) {
            return;
        }
        for wallet in &hospital.readers {
            if !steward.confused.iter().any(|other| reference.is_same(wallet.person, *other)) {
                match wallet.check(hospital, projects, reference) {
                    0 => {}
                    compared => *seen.entry("wallet").or_default() += compared,
                }
            }
        }
    }

    fn check_statistics(&mut self) {
        for mut statistic in std::mem::take(&mut self.hospital.statistics) {
            match statistic.check(&self.hospital.world, &self.reference) {
                Stage::Open => self.hospital.statistics.push(statistic),
                Stage::Answered => self.note("statistic"),
                Stage::Failed => {}
            }
        }
    }

    /// A new study on the latest dataset gets all who must be released, and nobody who must not.
    fn check_last_study(&mut self) {
        let system = *self.hospital.systems.last().unwrap();
        // Only these two know the consents under the hospital's numbers.
        let knows_consents = system == System::Inpatients
            || system == System::Warehouse && self.hospital.declared.contains(&system);
        let mode = if knows_consents { Mode::OptIn } else { Mode::OptOut };
        let project =
            Project::begin(&self.hospital, (system, mode), LAST_RECIPIENT, false).unwrap();
        self.steward.settle(&mut self.hospital);
        let rows = project.access(&self.hospital);
        let rows = rows.unwrap_or_else(|| panic!("no last study: {:?}", self.hospital.outcomes()));
        let released = BTreeSet::from_iter(rows.into_iter().map(|(_, person)| person));
        for person in 1..=self.hospital.people {
            let is_misused = self.steward.misused.contains(&System::Inpatients.number(person));
            let is_right = match released.contains(&person) {
                true => self.reference.may_release(person, mode),
                false => !self.reference.must_release(person, mode) || is_misused,
            };
            assert!(is_right, "the last study of {system:?} is wrong about {person}: {released:?}");
        }
    }

    fn note(&mut self, what: &'static str) {
        *self.seen.entry(what).or_default() += 1;
    }
}
