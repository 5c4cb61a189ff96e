//! Ledger queries and the state keys that answer them.

use medveil_ledger::{Digest, Event, Key, ObjectRef};

use crate::reading::{Period, Reading, Statement};
use crate::subject::Subject;

/// A question that evidence can answer.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Question {
    /// The present state of an object as of the evidence's block, or its absence.
    Latest(Subject),
    /// A version of an object, and the height until which it was in force.
    Version(Subject, u64),
    /// The state of an object after the block of this height, or its absence.
    At(Subject, u64),
    /// All entries of the audit log of an object, and the proof that there are no others.
    Trail(ObjectRef),
    /// The inclusion of a transaction, and its outcome.
    Transaction(Digest),
    /// An event, by height and index.
    Event {
        /// The block's height.
        height: u64,
        /// Its place in the block, from 0.
        index: u32,
    },
}

/// The answer of evidence to a question.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer<'a> {
    /// The object had this version.
    Version(&'a Period),
    /// The object does not exist, or did not exist then.
    Absent,
    /// All entries of the audit log.
    Trail(&'a [Period]),
    /// The value, which has no history.
    Number(u64),
    /// The transaction with its outcome.
    Transaction(&'a Statement),
    Event(&'a Event),
}

impl Question {
    /// The keys whose values, or absence, answer the question. The caller looks two numbers up in
    /// the state: `found`, the version in force (0 for none), and `latest`, the number of versions.
    /// Questions about entries of blocks have no keys.
    pub fn keys(&self, found: u64, latest: u64) -> Vec<Key> {
        let versions = |subject: &Subject, numbers: std::ops::RangeInclusive<u64>| {
            // A version that is not replaced is the head. If there is none, the head proves that.
            let past = numbers.clone().filter(|number| *number < latest);
            let mut keys: Vec<Key> =
                past.filter_map(|number| subject.version_key(number)).collect();
            if *numbers.end() >= latest {
                keys.push(subject.head_key());
            }
            keys
        };
        match self {
            Question::Latest(subject) => vec![subject.head_key()],
            Question::Version(subject, number) => {
                versions(subject, *number..=number.saturating_add(1))
            }
            // If no version was in force, the first one is absent or began later.
            Question::At(subject, _) if found == 0 => versions(subject, 1..=1),
            Question::At(subject, _) => versions(subject, found..=found.saturating_add(1)),
            Question::Trail(object) => versions(&Subject::Trail(*object), 1..=latest),
            Question::Transaction(_) | Question::Event { .. } => Vec::new(),
        }
    }
}

impl Reading {
    /// The answer to a question; `None` if the statements leave it open.
    pub fn answer(&self, question: &Question) -> Option<Answer<'_>> {
        match question {
            Question::Latest(subject) => match self.history(subject) {
                Some(history) if history.is_absent() => Some(Answer::Absent),
                Some(history) => {
                    let latest = history.versions.last()?;
                    (history.at_most == Some(latest.version)).then_some(Answer::Version(latest))
                }
                None => self.statements.iter().find_map(|statement| match statement {
                    Statement::Number { subject: found, value } if found == subject => {
                        Some(Answer::Number(*value))
                    }
                    _ => None,
                }),
            },
            Question::Version(subject, number) => {
                let history = self.history(subject)?;
                match history.versions.iter().find(|period| period.version == *number) {
                    Some(period) => Some(Answer::Version(period)),
                    None => {
                        history.at_most.is_some_and(|most| most < *number).then_some(Answer::Absent)
                    }
                }
            }
            Question::At(subject, height) => {
                if *height > self.at.height {
                    return None;
                }
                let history = self.history(subject)?;
                if let Some(period) = history.versions.iter().find(|period| period.covers(*height))
                {
                    return Some(Answer::Version(period));
                }
                let later = |period: &Period| period.version == 1 && period.from > *height;
                (history.is_absent() || history.versions.iter().any(later))
                    .then_some(Answer::Absent)
            }
            Question::Trail(object) => {
                let history = self.history(&Subject::Trail(*object))?;
                history.is_complete().then_some(Answer::Trail(&history.versions))
            }
            Question::Transaction(wanted) => {
                let found = |statement: &&Statement| {
                    matches!(
                        statement,
                        Statement::Transaction { id, body: Some(_), outcome: Some(_), .. }
                        if id == wanted
                    )
                };
                self.statements.iter().find(found).map(Answer::Transaction)
            }
            Question::Event { height, index: wanted } => {
                self.statements.iter().find_map(|statement| {
                    let here = *height == self.at.height;
                    match statement {
                        Statement::Event { index, event } if here && index == wanted => {
                            Some(Answer::Event(event))
                        }
                        _ => None,
                    }
                })
            }
        }
    }
}
