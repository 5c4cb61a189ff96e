//! Sending systems and the health of their streams.

use std::collections::{HashSet, VecDeque};
use std::hash::{BuildHasher as _, RandomState};

use chrono::{DateTime, FixedOffset, TimeDelta};
use medveil_deid_core::kind::Text;
use serde::Serialize;

/// A problem with a stream.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "kebab-case")]
pub enum Trouble {
    /// It has stopped.
    Silent,
    /// It sends the same messages again and again.
    Repeats,
    /// Its times cannot be right.
    Clock,
    /// Its messages have lost what they had: diagnoses, reasons or addresses.
    Changed,
    /// Its messages cannot be read.
    Unreadable,
}

impl Trouble {
    /// In words.
    pub fn words(self) -> Text {
        match self {
            Trouble::Silent => {
                Text { en: "silent: counts are too low", zh: "已停止发送：计数偏低" }
            }
            Trouble::Repeats => Text {
                en: "sends messages again: they count once",
                zh: "重复发送消息：只计一次",
            },
            Trouble::Clock => Text {
                en: "its times cannot be right: these messages do not count",
                zh: "时间有误：这些消息不计入",
            },
            Trouble::Changed => Text {
                en: "its messages have lost diagnoses or addresses: counts are too low",
                zh: "消息中不再有诊断或地址：计数偏低",
            },
            Trouble::Unreadable => Text {
                en: "its messages cannot be read: they do not count",
                zh: "消息无法读取：不计入",
            },
        }
    }
}

/// The quality of one message.
#[derive(Clone, Copy, Debug, Default)]
pub struct Note {
    /// Its time cannot be right.
    pub wrong_time: bool,
    /// It cannot be read, or names no patient.
    pub unreadable: bool,
    /// It is about a visit without an address, or without anything that tells a syndrome.
    pub poor: bool,
}

/// How a system is doing, for the page and for the hospital.
#[derive(Clone, Debug, Serialize)]
pub struct Standing {
    /// The name that it gives itself.
    pub name: String,
    /// When its last message came.
    pub last: String,
    /// The problems with its stream.
    pub troubles: Vec<Trouble>,
    /// Its messages since the start.
    pub messages: u64,
}

/// A system that sends messages.
pub struct Sender {
    name: String,
    last: DateTime<FixedOffset>,
    messages: u64,
    /// The last messages: what they were like, and whether they had come before.
    recent: VecDeque<(Note, bool)>,
    /// The numbers of the last messages, as hashes.
    numbers: VecDeque<u64>,
    known: HashSet<u64>,
    hasher: RandomState,
    /// The messages before the recent ones, and how many of them were poor.
    before: (u64, u64),
}

/// The messages by which a stream is judged, and the fewest of them.
const RECENT: usize = 100;
const FEWEST: usize = 20;
/// The numbers that are remembered.
const NUMBERS: usize = 10_000;

impl Sender {
    /// A system whose first message comes now.
    pub fn new(name: String, now: DateTime<FixedOffset>) -> Sender {
        Sender {
            name,
            last: now,
            messages: 0,
            recent: VecDeque::new(),
            numbers: VecDeque::new(),
            known: HashSet::new(),
            hasher: RandomState::new(),
            before: (0, 0),
        }
    }

    /// Notes a message with its number.
    pub fn note(&mut self, control: &str, note: Note, now: DateTime<FixedOffset>) {
        self.last = now;
        self.messages += 1;
        let number = self.hasher.hash_one(control);
        let repeated = !control.is_empty() && !self.known.insert(number);
        if !control.is_empty() && !repeated {
            self.numbers.push_back(number);
            if self.numbers.len() > NUMBERS
                && let Some(oldest) = self.numbers.pop_front()
            {
                self.known.remove(&oldest);
            }
        }
        self.recent.push_back((note, repeated));
        if self.recent.len() > RECENT
            && let Some((oldest, _)) = self.recent.pop_front()
        {
            self.before.0 += 1;
            self.before.1 += u64::from(oldest.poor);
        }
    }

    /// How the system is doing. One that sent nothing for `silence` has stopped.
    pub fn standing(&self, now: DateTime<FixedOffset>, silence: TimeDelta) -> Standing {
        let share = |is: &dyn Fn(&(Note, bool)) -> bool| {
            let enough = self.recent.len() >= FEWEST;
            let count = self.recent.iter().filter(|note| is(note)).count();
            if enough { count as f64 / self.recent.len() as f64 } else { 0.0 }
        };
        let was_poor = self.before.1 as f64 / self.before.0.max(1) as f64;
        let changed = self.before.0 >= FEWEST as u64
            && was_poor < 0.5
            && share(&|(note, _)| note.poor) > 0.5 + was_poor / 2.0;
        let troubles = [
            (now - self.last > silence, Trouble::Silent),
            (share(&|(_, repeated)| *repeated) > 0.1, Trouble::Repeats),
            (share(&|(note, _)| note.wrong_time) > 0.1, Trouble::Clock),
            (changed, Trouble::Changed),
            (share(&|(note, _)| note.unreadable) > 0.1, Trouble::Unreadable),
        ];
        let troubles = troubles.into_iter().filter(|(is, _)| *is).map(|(_, trouble)| trouble);
        Standing {
            name: self.name.clone(),
            last: self.last.format("%Y-%m-%d %H:%M").to_string(),
            troubles: troubles.collect(),
            messages: self.messages,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn what_is_wrong_with_a_stream_has_a_name() {
        let now = DateTime::parse_from_rfc3339("2026-12-24T18:05:00+08:00").unwrap();
        let silence = TimeDelta::minutes(30);
        let troubles = |notes: &dyn Fn(u32) -> (u32, Note), later: i64| {
            let mut sender = Sender::new("HIS".to_owned(), now);
            for at in 0..300 {
                let (control, note) = notes(at);
                sender.note(&control.to_string(), note, now);
            }
            sender.standing(now + TimeDelta::minutes(later), silence).troubles
        };
        let good = Note::default();
        assert!(troubles(&|at| (at, good), 5).is_empty());
        assert_eq!(troubles(&|at| (at, good), 31), [Trouble::Silent]);
        assert_eq!(troubles(&|at| (at / 2, good), 0), [Trouble::Repeats]);
        let wrong = |at| (at, Note { wrong_time: at % 4 == 0, ..good });
        assert_eq!(troubles(&wrong, 0), [Trouble::Clock]);
        assert_eq!(troubles(&|at| (at, Note { poor: at > 200, ..good }), 0), [Trouble::Changed]);
        // Some streams never had addresses.
        assert!(troubles(&|at| (at, Note { poor: true, ..good }), 0).is_empty());
        let unreadable = |at| (at, Note { unreadable: at > 250, ..good });
        assert_eq!(troubles(&unreadable, 0), [Trouble::Unreadable]);
    }
}
