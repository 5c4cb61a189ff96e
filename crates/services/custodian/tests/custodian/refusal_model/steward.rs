//! A steward who knows the truth, but acts only on what the custodian reports.

use std::collections::BTreeSet;
use std::fs;

use medveil_custodian::register::{Hold, HoldCause, Recorder};
use medveil_custodian::*;
use medveil_ledger::ObjectRef;
use medveil_ledger::action::DestructionOrder;
use medveil_ledger::state::destruction::DestructionCause;
use medveil_ledger::state::release::Release;

use super::hospital::{Entry, Hospital};
use super::reference::Person;
use super::sources::{ALL, STRAY_FILE, STRAY_FILE_OF, System};
use crate::common::key;
use crate::world::HOSPITAL;

/// The steward's own notes, from which lost decisions are repeated.
#[derive(Default)]
pub struct Steward {
    merges: BTreeSet<[String; 2]>,
    wrong_merges: BTreeSet<[String; 2]>,
    splits: BTreeSet<[String; 2]>,
    /// The inpatients' numbers under which forms of the check-up centre were entered.
    pub misused: BTreeSet<String>,
    /// The people whom the steward has ever taken for somebody else.
    pub confused: BTreeSet<Person>,
}

impl Steward {
    /// Whether the custodian waits for the steward.
    pub fn is_needed(hospital: &Hospital) -> bool {
        let lacking = hospital.keeper.unrecovered();
        lacking.lacks_decisions || lacking.unresolved_refusals > 0 || !lacking.denials.is_empty()
    }

    pub fn settle(&mut self, hospital: &mut Hospital) {
        for _ in 0..8 {
            hospital.work();
            if !Self::is_needed(hospital) {
                return;
            }
            let lacking = hospital.keeper.unrecovered();
            if lacking.lacks_decisions {
                hospital.import(&hospital.archive, Entry::Plain);
                continue;
            }
            for (person, account) in &hospital.accounts {
                if lacking.denials.contains(&account.handle) {
                    let id = hospital.id(System::Inpatients, *person);
                    hospital.keeper.store().link(account.handle, &id).unwrap();
                }
            }
            // A declaration changes what the other holds mean.
            let holds = hospital.keeper.store().holds().unwrap();
            let is_about_numbers = holds.iter().any(is_about_numbers);
            if !(is_about_numbers && self.declare_all(hospital)) {
                holds.iter().for_each(|hold| self.resolve(hospital, hold));
            }
        }
        let holds = hospital.keeper.store().holds().unwrap();
        let causes = Vec::from_iter(holds.iter().map(|hold| hold.cause));
        panic!("the steward cannot settle {causes:?}, {:?}", hospital.keeper.unrecovered());
    }

    /// Goes on without the lost decisions, and enters the whole archive later.
    pub fn accept_loss(hospital: &mut Hospital, retypes: bool) {
        let refusals = hospital.archive.iter().filter(|paper| retypes && paper.is_refusal());
        hospital.import(&Vec::from_iter(refusals.copied()), Entry::Anew);
        hospital.work();
        hospital.import(&hospital.archive, Entry::Plain);
    }

    /// Says whose numbers a system has.
    pub fn declare(hospital: &mut Hospital, system: System) {
        let text = match system {
            System::Inpatients => "issuer = 'hospital'",
            System::Checkups => "issuer = 'checkups'",
            System::Screening => "issuer = 'screening'",
            System::Registry => "issuer = 'registry'",
            System::Warehouse => "columns = { person_source_value = 'hospital' }",
            System::Survey => return,
        };
        let folder = hospital.home().join("plans/numbers");
        fs::create_dir_all(&folder).unwrap();
        fs::write(folder.join(format!("{}.toml", system.label())), text).unwrap();
        hospital.declared.insert(system);
    }

    pub fn merge_stray_file(&mut self, hospital: &Hospital) {
        let pair = [STRAY_FILE, STRAY_FILE_OF].map(|person| System::Inpatients.number(person));
        self.merge(hospital, pair);
    }

    pub fn merge_wrongly(&mut self, hospital: &Hospital, people: [Person; 2]) {
        let is_one_person = people.iter().all(|it| [STRAY_FILE, STRAY_FILE_OF].contains(it));
        if people[0] != people[1] && !is_one_person {
            let pair = people.map(|person| System::Inpatients.number(person));
            hospital.keeper.store().confirm_duplicate(&pair[0], &pair[1]).unwrap();
            self.splits.retain(|split| !split.iter().all(|number| pair.contains(number)));
            self.wrong_merges.insert(pair);
            self.confused.extend(people);
        }
    }

    /// The steward also looks at the merges that a restore has brought back.
    pub fn undo_wrong_merges(&mut self, hospital: &Hospital) {
        self.splits.append(&mut self.wrong_merges);
        for [one, other] in &self.splits {
            hospital.keeper.store().split_records(one, other).unwrap();
        }
    }

    fn merge(&mut self, hospital: &Hospital, pair: [String; 2]) {
        hospital.keeper.store().confirm_duplicate(&pair[0], &pair[1]).unwrap();
        self.merges.insert(pair);
    }

    /// Returns whether a system was not declared yet.
    fn declare_all(&mut self, hospital: &mut Hospital) -> bool {
        let before = hospital.declared.len();
        for system in hospital.systems.clone() {
            if system.is_issuer() && !hospital.declared.contains(&system) {
                destroy_releases(hospital, system);
            }
            Self::declare(hospital, system);
        }
        let has_declared = hospital.declared.len() > before;
        if has_declared {
            hospital.work();
            hospital.import(&hospital.archive, Entry::Plain);
        }
        has_declared
    }

    fn resolve(&mut self, hospital: &Hospital, hold: &Hold) {
        match (hold.cause, hold.patient.as_ref().zip(hold.refuser.as_ref())) {
            (HoldCause::PossibleDuplicate, Some((one, other))) => {
                if owner(hospital, one) == owner(hospital, other) {
                    return self.merge(hospital, [one.clone(), other.clone()]);
                }
            }
            // The patient is not in the exports yet.
            (HoldCause::UnknownPatient, _) => {}
            (HoldCause::ConflictingRecords | HoldCause::SharedNumbers, _) => {
                let numbers = hold.patient.iter().chain(&hold.possible_ids);
                retract_consents(hospital, numbers.filter(|id| self.misused.contains(*id)));
                hospital.import(&hospital.archive, Entry::Plain);
            }
            // In the other systems, it is the stray file's person whom nobody can find.
            (HoldCause::UnsearchableDataset, _) => {
                let mut anonymous = System::ALL.into_iter().filter(|it| it.is_anonymous());
                if let Some(system) = anonymous.find(|it| hold.datasets == [it.label()]) {
                    for person in 1..=ALL {
                        let pair = [system, System::Inpatients].map(|it| hospital.id(it, person));
                        self.merge(hospital, pair);
                    }
                }
            }
            // Rows that are not in the register, or changes that a restore has lost.
            _ => {
                hospital.import(&hospital.archive, Entry::Plain);
                for pair in self.merges.clone() {
                    self.merge(hospital, pair);
                }
            }
        }
        hospital.keeper.store().dismiss_holds(&[hold]).unwrap();
    }
}

fn is_about_numbers(hold: &Hold) -> bool {
    use HoldCause::*;
    matches!(hold.cause, SharedNumbers | ConflictingRecords | UnsearchableDataset)
}

/// The person whose file has an id.
fn owner(hospital: &Hospital, id: &str) -> Option<Person> {
    let has_id =
        |person: &Person| hospital.systems.iter().any(|it| hospital.id(*it, *person) == id);
    (1..=ALL).find(has_id)
}

fn retract_consents<'a>(hospital: &Hospital, numbers: impl Iterator<Item = &'a String>) {
    let book = &hospital.world.book;
    let recorder = Recorder::open(&hospital.settings(), book, book.organisation()).unwrap();
    let mut batch = recorder.begin().unwrap();
    for number in numbers {
        batch.retract_consents(number).unwrap();
    }
    batch.store(false).unwrap();
    if let Some(action) = recorder.pending().unwrap() {
        book.act(action.into()).unwrap();
    }
}

/// Orders the destruction of a system's releases, since they rest on the wrong numbers.
fn destroy_releases(hospital: &Hospital, system: System) {
    let (dataset, mut chain) = (hospital.dataset(system), hospital.world.chain());
    let posted = chain.events.iter().filter(|event| event.kind == "release.posted");
    let objects: Vec<ObjectRef> = posted.map(|event| event.object).collect();
    for object in objects {
        let release = chain.latest::<Release>(&medveil_ledger::ReleaseId(object.id)).unwrap();
        if release.value.dataset == dataset {
            let order = DestructionOrder { object, cause: DestructionCause::Owner };
            chain.submit(&key(HOSPITAL), order);
        }
    }
}
