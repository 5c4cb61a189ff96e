//! Everything that changes who may be released or who must delete, drawn from a seed.

use medveil_ledger::Digest;

use super::reference::{Mode, Person};
use super::sources::{FIRST, STRAY_FILE, Spelling, System};

/// A form on paper.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Form {
    Consent,
    /// A consent to genetic research only, which leaves out the studies.
    Narrower,
    Withdrawal,
    Objection,
}

/// What a patient signs with a wallet.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signed {
    Consent,
    Withdrawal,
    Denial,
}

/// The ways in which a grant ends.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Ending {
    Cancelled,
    ContractClosed,
    OrderedByRegulator,
    Expired,
}

/// A project is named by a number that is taken modulo the number of projects.
#[derive(Clone, Copy, Debug)]
pub enum Operation {
    /// Registers a system, with or without saying whose numbers it has.
    AddDataset {
        system: System,
        is_declared: bool,
    },
    /// The next exports have newcomers.
    Export,
    /// The next export of inpatients has lost its leading zeros.
    RespeltExport,
    /// A form under a system's number: in an import, or at the front desk.
    Paper {
        person: Person,
        form: Form,
        at: System,
        is_at_desk: bool,
        /// How a refusal's number is typed. A consent counts only under the exact one.
        spelling: Spelling,
    },
    /// A withdrawal in a row that cannot be read.
    FaultyRow(Person),
    Online(Person, Signed),
    /// A patient gets a wallet under their number in a system, and only reads it.
    OpenWallet(Person, System),
    YearPasses,
    /// The steward finds whose the stray file is.
    Merge,
    /// The steward takes two people for one.
    WrongMerge(Person, Person),
    UndoWrongMerges,
    /// The steward deals with all that the custodian reports.
    Settle,
    Request {
        system: System,
        mode: Mode,
        destroys: bool,
    },
    /// The recipient applies again under a project's contract.
    RequestAgain(usize),
    OrderDelivery(usize),
    Fetch(usize),
    /// A person of the recipient deletes what the ledger has ordered, and attests it.
    Comply(usize),
    /// The next operation follows after this many turns of the custodian, and so meets the job.
    Statistic {
        system: System,
        mode: Mode,
        turns: usize,
    },
    End(usize, Ending),
    /// The custodian is killed at this point of its next turn.
    Crash(usize),
    Backup,
    Restore,
    /// The steward accepts the loss of decisions, with the refusals typed anew or without any, and
    /// finds the archive afterwards.
    AcceptLoss {
        retypes: bool,
    },
    /// The files of all releases are lost, and the databases are not.
    LoseReleases,
    ReplaceWallet(Person),
    RetireDataKey(usize),
}

pub struct Generator {
    seed: u64,
    draws: u64,
}

impl Generator {
    pub fn new(seed: u64) -> Self {
        Self { seed, draws: 0 }
    }

    /// A life that begins with a second dataset, a fetched release, a wallet and a backup, so that
    /// few operations are wasted.
    pub fn life(&mut self, length: usize) -> Vec<Operation> {
        let second = self.pick(&System::ALL[1..]);
        let (system, mode) = (self.pick(&[System::Inpatients, second]), self.mode());
        let mut life = vec![
            Operation::AddDataset { system: second, is_declared: self.chance(2) },
            Operation::Request { system, mode, destroys: self.chance(5) },
            Operation::Fetch(0),
            Operation::OpenWallet(self.person(), self.pick(&[System::Inpatients, second])),
            Operation::Backup,
        ];
        let systems = [System::Inpatients, second, second, self.pick(&System::ALL)];
        for _ in 0..length {
            life.push(self.operation(&systems));
            if matches!(life.last(), Some(Operation::Restore)) && self.chance(2) {
                life.push(Operation::AcceptLoss { retypes: self.chance(2) });
            }
        }
        life
    }

    fn operation(&mut self, systems: &[System]) -> Operation {
        let (system, person, project) = (self.pick(systems), self.person(), self.below(4));
        match self.below(48) {
            0 => Operation::AddDataset { system: systems[3], is_declared: self.chance(2) },
            1 => Operation::Export,
            2..=8 => {
                use Form::*;
                let form = self.pick(&[Consent, Narrower, Withdrawal, Withdrawal, Objection]);
                let at = self.pick(&[System::Inpatients, system]);
                let spelling =
                    self.pick(&[Spelling::Exact, Spelling::WithoutZeros, Spelling::Grouped]);
                Operation::Paper { person, form, at, is_at_desk: self.chance(3), spelling }
            }
            9..=11 => Operation::FaultyRow(person),
            12..=15 => {
                let signed = self.pick(&[Signed::Consent, Signed::Withdrawal, Signed::Denial]);
                Operation::Online(person, signed)
            }
            16 => Operation::Merge,
            17 => Operation::WrongMerge(person, self.person()),
            18 => Operation::UndoWrongMerges,
            19..=21 => Operation::Settle,
            22 => Operation::Request { system, mode: self.mode(), destroys: self.chance(5) },
            23 => Operation::RequestAgain(project),
            24 => Operation::OrderDelivery(project),
            25..=27 => Operation::Fetch(project),
            28 => Operation::Comply(project),
            29 | 40..=41 => {
                Operation::Statistic { system, mode: self.mode(), turns: self.below(4) }
            }
            30..=31 => {
                use Ending::*;
                let endings = [Cancelled, Cancelled, ContractClosed, OrderedByRegulator, Expired];
                Operation::End(project, self.pick(&endings))
            }
            32 => Operation::Crash(self.below(10)),
            33 => Operation::Backup,
            34..=36 => Operation::Restore,
            37 => Operation::LoseReleases,
            38 => Operation::ReplaceWallet(person),
            39 => Operation::RetireDataKey(project),
            42..=43 => Operation::OpenWallet(person, system),
            44..=45 => Operation::YearPasses,
            46 => Operation::RespeltExport,
            _ => Operation::AcceptLoss { retypes: self.chance(2) },
        }
    }

    /// Mostly one of a few, so that a person's decisions meet.
    fn person(&mut self) -> Person {
        let anybody = 1 + self.below(FIRST.into()) as Person;
        self.pick(&[1, 2, 3, 3, 4, STRAY_FILE, FIRST + 1, anybody])
    }

    fn mode(&mut self) -> Mode {
        self.pick(&[Mode::OptIn, Mode::OptOut])
    }

    fn chance(&mut self, one_in: usize) -> bool {
        self.below(one_in) == 0
    }

    pub fn pick<T: Copy>(&mut self, choices: &[T]) -> T {
        choices[self.below(choices.len())]
    }

    pub fn below(&mut self, limit: usize) -> usize {
        self.draws += 1;
        let drawn = Digest::of("model", &[&self.seed.to_be_bytes(), &self.draws.to_be_bytes()]);
        usize::from(u16::from_be_bytes([drawn.0[0], drawn.0[1]])) % limit
    }
}
