//! What happens in a month, and how a seed draws it.

use std::ops::Range;

use sha2::{Digest, Sha256};

use super::People;
use super::hospital::{FINDINGS, Person, Spelling};

#[derive(Debug)]
pub struct Month {
    pub events: Vec<Event>,
    pub export: Export,
}

#[derive(Debug)]
pub enum Event {
    Withdraws(Person, Spelling),
    ConsentsAgain(Person),
    /// The list was pasted from an e-mail.
    Greeting,
}

#[derive(Clone, Debug)]
pub struct Export {
    /// The people with rows. Those who have withdrawn may be among them.
    pub rows: People,
    /// Whether a spreadsheet has saved it.
    pub drops_zeros: bool,
}

impl Export {
    pub fn of(people: Range<Person>) -> Export {
        Export { rows: people.collect(), drops_zeros: false }
    }
}

impl Event {
    /// Its line as the front desk sends it, and as the steward corrects it. `None` if it cannot
    /// happen, because only a patient who has refused consents again.
    pub fn lines(
        &self,
        findable: &People,
        (known, refusers): (&People, &People),
    ) -> Option<[String; 2]> {
        match *self {
            Event::Withdraws(person, spelling) => {
                let meant =
                    if matches!(spelling, Spelling::Mistyped) { Spelling::Exact } else { spelling };
                let prefix = if findable.contains(&person) { "" } else { "dismiss: " };
                // An earlier list may have dismissed this very line, and that lasts.
                let is_repeated = !prefix.is_empty() && refusers.contains(&person);
                let lines = [spelling.write(person), format!("{prefix}{}", meant.write(person))];
                (!is_repeated).then_some(lines)
            }
            Event::ConsentsAgain(person) => {
                let line = format!("+{}", Spelling::Exact.write(person));
                (known.contains(&person) && refusers.contains(&person))
                    .then(|| [line.clone(), line])
            }
            Event::Greeting => Some(["Dear Lin,".to_owned(), String::new()]),
        }
    }

    /// Whether its line has a right number of one of these people.
    pub fn names_one_of(&self, people: &People) -> bool {
        match self {
            Event::Withdraws(_, Spelling::Mistyped) | Event::Greeting => false,
            Event::Withdraws(person, _) | Event::ConsentsAgain(person) => people.contains(person),
        }
    }

    pub fn apply(&self, refusers: &mut People) {
        match self {
            Event::Withdraws(person, _) => _ = refusers.insert(*person),
            Event::ConsentsAgain(person) => _ = refusers.remove(person),
            Event::Greeting => {}
        }
    }
}

pub fn draw(seed: u64) -> Vec<Month> {
    let mut dice = Dice { seed, throws: 0 };
    let mut withdrawn: Vec<Person> = Vec::new();
    let mut months = Vec::new();
    for _ in 0..MONTHS {
        // Nobody decides twice in a month, since a list does not say which line is the later one.
        let (mut events, mut deciders) = (Vec::new(), People::new());
        for _ in 0..=dice.below(3) {
            let (person, spelling) = (dice.below(FINDINGS.len()), dice.below(Spelling::ALL.len()));
            let (decider, event) = match dice.below(8) {
                0 => (usize::MAX, Event::Greeting),
                1 | 2 if !withdrawn.is_empty() => {
                    let person = withdrawn[dice.below(withdrawn.len())];
                    (person, Event::ConsentsAgain(person))
                }
                _ => (person, Event::Withdraws(person, Spelling::ALL[spelling])),
            };
            if deciders.insert(decider) {
                withdrawn.extend(matches!(event, Event::Withdraws(..)).then_some(person));
                events.push(event);
            }
        }
        let rows = (0..FINDINGS.len()).filter(|person| dice.below(4) > person / 12).collect();
        months.push(Month { events, export: Export { rows, drops_zeros: dice.below(3) == 0 } });
    }
    months
}

struct Dice {
    seed: u64,
    throws: u64,
}

impl Dice {
    fn below(&mut self, end: usize) -> usize {
        self.throws += 1;
        let digest = Sha256::digest([self.seed, self.throws].map(u64::to_be_bytes).concat());
        usize::from(u16::from_be_bytes([digest[0], digest[1]])) % end
    }
}

const MONTHS: usize = 3;
