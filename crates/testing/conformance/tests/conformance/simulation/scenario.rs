//! The scenario of a run: a list of steps that the seed chooses.

use std::collections::BTreeSet;

use medveil_chain::CryptoSuite;

use super::{adversary::Cheat, chance::Chance, consortium::RESERVE};

/// The settings and faults of a run.
#[derive(Clone, Debug)]
pub struct Scenario {
    pub seed: u64,
    pub suite: CryptoSuite,
    /// The number of members with a seat.
    pub size: usize,
    /// The number of blocks in an epoch.
    pub epoch_length: u64,
    /// The interval between empty blocks, in milliseconds.
    pub idle: u64,
    /// The number of blocks that members keep; `None` keeps all.
    pub retention: Option<u64>,
    /// The mean latency of a good link, in milliseconds.
    pub latency: u64,
    /// The dishonest members, each with its way of cheating.
    pub cheats: Vec<(usize, Cheat)>,
    /// The mean time between two transactions of an account, in milliseconds.
    pub pause: u64,
    /// The people in this run, if there are any.
    pub people: Option<People>,
    /// The faults, with their times in milliseconds after the start.
    pub steps: Vec<(u64, Step)>,
    /// The time after which no new fault begins.
    pub ends: u64,
}

/// The staff of the organisations, and their patients.
#[derive(Clone, Debug)]
pub struct People {
    /// The organisations whose staff try forbidden actions.
    pub dishonest: BTreeSet<usize>,
    /// The hospitals whose releases are made by a custodian.
    pub custodians: BTreeSet<usize>,
    /// The mean time between two actions of a person, in milliseconds.
    pub pause: u64,
    /// Whether uses are charged, under the newest rules. Hospital 0 then has no custodian.
    pub pay: bool,
}

impl People {
    /// Two out of three seeds have people. They are drawn separately from the rest of a scenario.
    fn from_seed(seed: u64, size: usize) -> Option<Self> {
        let mut chance = Chance::new(seed ^ 0x9e0_91e);
        let dishonest: BTreeSet<usize> = (0..size).filter(|_| chance.percent(30)).collect();
        let pause = chance.one_of(&[250, 400, 700]);
        // An honest hospital has either a custodian, or staff who register, release and answer by
        // hand.
        let custodians =
            (0..2).filter(|hospital| chance.percent(80) && !dishonest.contains(hospital)).collect();
        (!seed.is_multiple_of(3)).then_some(Self { dishonest, custodians, pause, pay: false })
    }
}

/// A fault, or a deliberate change. Times are in milliseconds.
#[derive(Clone, Debug)]
pub enum Step {
    /// The machine loses power during a change to the disk, after so many changes. It returns after
    /// a while.
    Crash { member: usize, after: u64, down: u64 },
    /// The process is killed.
    Kill { member: usize, down: u64 },
    /// The process ends and its disk is lost. It starts again and knows that it may have voted, so
    /// it votes only from the next epoch on.
    LoseDisk { member: usize },
    /// All machines lose power at the same time.
    Blackout { down: u64 },
    /// These members are cut off from the others.
    Partition { away: Vec<usize>, lasts: u64 },
    /// These members' links are slow or lossy.
    Strain { members: Vec<usize>, latency: u64, jitter: u64, loss: u8, lasts: u64 },
    /// All machines are overloaded: each flush of a disk takes this long.
    Overload { flush: u64, lasts: u64 },
    /// A member's clock is wrong by this offset. The member restarts with it, and later with a
    /// correct one.
    Clock { member: usize, offset: i64, lasts: u64 },
    /// An organisation's seat moves to a reserve machine, which starts from the blocks of others or
    /// from a snapshot.
    Replace { organisation: usize, machine: usize, snapshot: bool },
}

impl Scenario {
    /// The same faults, further apart, on a chain that rests between rare transactions.
    pub fn resting(self) -> Self {
        let steps = self.steps.into_iter().map(|(at, step)| (15_000 + 3 * at, step)).collect();
        let (ends, pause) = (15_000 + 3 * self.ends, 10_000 * self.size as u64);
        Self { idle: 60_000, people: None, steps, ends, pause, ..self }
    }

    /// The time by which resting can delay an empty block, in milliseconds.
    pub fn rest(&self) -> u64 {
        self.idle - 1_000
    }

    pub fn from_seed(seed: u64) -> Self {
        let mut chance = Chance::new(seed);
        let size = if chance.percent(55) { 4 } else { 7 };
        let tolerated = (size - 1) / 3;
        let epoch_length = chance.one_of(&[8, 12, 20, 1000]);
        let ends = chance.between(12_000, 32_000);
        let mut cheats = Vec::new();
        if chance.percent(60) {
            for _ in 0..chance.between(1, tolerated as u64 + 1) {
                let member = chance.index(size);
                if cheats.iter().all(|(other, _)| *other != member) {
                    cheats.push((member, chance.one_of(&Cheat::ALL)));
                }
            }
        }
        let mut scenario = Self {
            seed,
            suite: CryptoSuite::International,
            size,
            epoch_length,
            idle: 1_000,
            retention: None,
            latency: chance.one_of(&[2, 10, 40, 90]),
            cheats,
            pause: chance.one_of(&[100, 300, 800, 2_000]),
            people: People::from_seed(seed, size),
            steps: Vec::new(),
            ends,
        };
        match chance.index(10) {
            // Several members are away at the same time and return.
            0..2 => scenario.several_down(&mut chance),
            _ => {
                for _ in 0..chance.between(1, 9) {
                    let at = chance.between(500, ends - 2_000);
                    let step = scenario.step(&mut chance);
                    scenario.steps.push((at, step));
                }
            }
        }
        if epoch_length < 100 && chance.percent(35) {
            for machine in 0..chance.between(1, RESERVE as u64 + 1) as usize {
                let organisation = chance.index(size);
                if scenario.honest(organisation) && !scenario.replaces(organisation) {
                    let machine = size + machine;
                    let step =
                        Step::Replace { organisation, machine, snapshot: chance.percent(50) };
                    scenario.steps.push((chance.between(1_000, ends / 2), step));
                }
            }
        }
        scenario.steps.sort_by_key(|(at, _)| *at);
        scenario
    }

    pub fn honest(&self, member: usize) -> bool {
        self.cheats.iter().all(|(cheat, _)| *cheat != member)
    }

    pub fn cheat(&self, member: usize) -> Option<Cheat> {
        self.cheats.iter().find(|(cheat, _)| *cheat == member).map(|(_, cheat)| *cheat)
    }

    fn replaces(&self, organisation: usize) -> bool {
        self.steps.iter().any(|(_, step)| {
            matches!(
                step, Step::Replace { organisation: other, .. } if *other == organisation
            )
        })
    }

    /// As many members are down as the chain tolerates, or one more. In the second case it must
    /// wait until one returns.
    fn several_down(&mut self, chance: &mut Chance) {
        let tolerated = (self.size - 1) / 3;
        let count = tolerated + usize::from(chance.percent(50));
        let first = chance.index(self.size);
        for place in 0..count {
            let member = (first + place) % self.size;
            let (at, down) = (chance.between(1_000, 4_000), chance.between(4_000, 14_000));
            let step = if chance.percent(50) {
                Step::Kill { member, down }
            } else {
                Step::Crash { member, after: chance.between(1, 60), down }
            };
            self.steps.push((at, step));
        }
    }

    fn some(&self, chance: &mut Chance) -> Vec<usize> {
        let count = chance.between(1, self.size as u64) as usize;
        let first = chance.index(self.size);
        (0..count).map(|place| (first + place) % self.size).collect()
    }

    fn step(&self, chance: &mut Chance) -> Step {
        let member = chance.index(self.size);
        let lasts = chance.between(500, 8_000);
        match chance.index(20) {
            0..8 => Step::Crash {
                member,
                after: chance.between(1, 300),
                down: chance.one_of(&[0, 300, 2_000, 6_000]),
            },
            8..11 => Step::Kill { member, down: chance.one_of(&[0, 300, 2_000, 6_000]) },
            11..14 => Step::Partition { away: self.some(chance), lasts },
            14 => Step::Blackout { down: chance.between(0, 3_000) },
            15..17 => Step::Strain {
                members: self.some(chance),
                latency: chance.one_of(&[5, 100, 300, 900]),
                jitter: chance.one_of(&[0, 20, 80]),
                loss: chance.one_of(&[0, 0, 5, 20, 50]) as u8,
                lasts,
            },
            _ => {
                let amount = if chance.percent(50) {
                    chance.between(500, 4_500)
                } else {
                    chance.between(6_000, 3_600_000)
                } as i64;
                let offset = if chance.percent(50) { amount } else { -amount };
                Step::Clock { member, offset, lasts }
            }
        }
    }
}
