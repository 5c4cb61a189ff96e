//! The whole life of a refusal, checked against a reference model.
//!
//! A seed draws a life of operations. After each, the custodian works until it rests, and then:
//!
//! 1. no recipient can get a person whom the [reference](reference::Reference) forbids;
//! 2. each holder is told to delete those people, or to destroy all once its grant has ended;
//! 3. the ledger says that a holder has destroyed its copy only if a person of it said so.
//!
//! Where a restore has lost the names, the second claim may take a week. At the end the steward
//! settles everything, that week passes, and a new study must get everybody who never refused.
//! `MEDVEIL_SEEDS=0..2000` chooses other seeds than the gate's.

mod hospital;
mod operations;
mod projects;
mod reference;
mod sources;
mod steward;

use std::collections::{BTreeMap, BTreeSet};
use std::ops::Range;
use std::panic::{AssertUnwindSafe, catch_unwind};

use medveil_ledger::action::AccountCreate;
use medveil_ledger::role::Capacity;

use self::hospital::{Hospital, Paper};
use self::operations::{Ending, Form, Generator, Operation, Signed};
use self::projects::{NODE_KEY, Project, statistic};
use self::reference::{Decision, Duty, Mode, Person, Reference};
use self::sources::{ALL, FIRST, STRAY_FILE, STRAY_FILE_OF, System};
use self::steward::Steward;
use crate::common::key;
use crate::scene::DAY_MS;

const GATE_SEEDS: Range<u64> = 0..12;
const OPERATIONS: usize = 10;
/// The members with projects, and the one whose study comes last.
const RECIPIENTS: [u8; 2] = [2, 3];
const LAST_RECIPIENT: u8 = 4;

#[test]
fn refusals_hold_through_seeded_lives() {
    let chosen = std::env::var("MEDVEIL_SEEDS").ok().map(|text| {
        let (first, end) = text.split_once("..").expect("MEDVEIL_SEEDS is like 0..2000");
        first.parse().unwrap()..end.parse().unwrap()
    });
    let (mut failed, mut seen) = (Vec::new(), BTreeMap::new());
    for seed in chosen.unwrap_or(GATE_SEEDS) {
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

/// Lives that once ended in a leak, or in a false statement of the ledger.
#[test]
fn refusals_hold_through_known_routes() {
    use Operation::*;
    use System::*;
    let add = |system| AddDataset { system, is_declared: false };
    let request = |system, mode| Request { system, mode, destroys: false };
    let refuse = |person, form| Paper { person, form, at: Inpatients, is_at_desk: false };
    let narrow = |person, at| Paper { person, form: Form::Narrower, at, is_at_desk: false };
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
        vec![refuse(3, Form::Withdrawal), Statistic { system: Inpatients, mode: Mode::OptIn }],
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
    assert_eq!(Vec::from_iter(seen), ["deletion", "delivery", "destruction", "statistic"]);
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
            seen,
        }
    }

    fn run(&mut self, operations: &[Operation]) {
        self.begin();
        for operation in operations {
            self.done += 1;
            self.hospital.world.chain().wait_ms(3 * DAY_MS);
            self.apply(*operation);
            self.hospital.work();
            self.check();
        }
        self.hospital.crash_after.set(None);
        self.steward.settle(&mut self.hospital);
        self.steward.undo_wrong_merges(&self.hospital);
        self.steward.settle(&mut self.hospital);
        self.hospital.world.chain().wait_ms(8 * DAY_MS);
        self.hospital.work();
        self.has_waited = true;
        self.check();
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
            self.file(person, Form::Consent, System::Inpatients);
        }
        self.hospital.import(&self.hospital.archive, false);
    }

    fn apply(&mut self, operation: Operation) {
        let hospital = &mut self.hospital;
        match operation {
            Operation::AddDataset { system, is_declared } => self.add_dataset(system, is_declared),
            Operation::Export => {
                hospital.people = ALL;
                hospital.systems.iter().for_each(|system| system.export(hospital.home(), ALL));
            }
            Operation::Paper { person, form, at, is_at_desk } => {
                let paper = self.file(person, form, at);
                if !(is_at_desk && self.hospital.enter_at_desk(&paper)) {
                    self.hospital.import(&[paper], false);
                }
            }
            Operation::FaultyRow(person) => {
                let paper = self.file(person, Form::Withdrawal, System::Inpatients);
                self.hospital.import(&[paper], true);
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
            Operation::Statistic { system, mode } if hospital.systems.contains(&system) => {
                for person in statistic(hospital, system, mode) {
                    assert!(self.reference.may_release(person, mode), "a statistic has {person}");
                    self.note("statistic");
                }
            }
            Operation::Statistic { .. } => {}
            Operation::Crash(points) => hospital.crash_after.set(Some(points)),
            Operation::Backup => hospital.back_up(),
            Operation::Restore => hospital.restore(),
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

    fn add_dataset(&mut self, system: System, is_declared: bool) {
        let hospital = &mut self.hospital;
        if hospital.systems.contains(&system) {
            return;
        }
        system.export(hospital.home(), hospital.people);
        if is_declared {
            Steward::declare(hospital, system);
        }
        hospital.systems.push(system);
        hospital.restart();
        // These systems have forms of their own, here of people who have never said anything else.
        if matches!(system, System::Checkups | System::Warehouse) {
            let willing = (5..=FIRST).filter(|it| self.reference.must_release(*it, Mode::OptIn));
            let papers = Vec::from_iter(willing).into_iter();
            let papers = Vec::from_iter(papers.map(|it| self.file(it, Form::Consent, system)));
            self.hospital.import(&papers, false);
        }
    }

    /// A person signs a form, which the hospital files under their number in a system.
    fn file(&mut self, person: Person, form: Form, at: System) -> Paper {
        // Nothing can connect a consent at the survey with a later refusal at the hospital.
        let has_file = person <= self.hospital.people && self.hospital.systems.contains(&at);
        let at = if has_file && at != System::Survey { at } else { System::Inpatients };
        if at == System::Checkups && !self.hospital.declared.contains(&at) {
            self.steward.misused.insert(at.number(person));
        }
        let decision = match form {
            Form::Consent => Decision::Consent,
            Form::Narrower => Decision::Lapse,
            Form::Withdrawal | Form::Objection => Decision::Refusal,
        };
        self.reference.decide(person, decision);
        let paper = Paper { person, form, at, signed_ms: self.hospital.world.chain().now_ms() };
        self.hospital.archive.push(paper);
        paper
    }

    fn check(&mut self) {
        let (hospital, mut seen) = (&self.hospital, Vec::new());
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
                Duty::Delete(_) if project.is_forgotten(hospital) && !self.has_waited => {}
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
