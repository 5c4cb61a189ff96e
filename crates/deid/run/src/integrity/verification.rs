//! The checks of a release, with their results.

use medveil_checker::Proof;
use medveil_errors::Message;
use serde::{Serialize, Serializer};

/// One check with its result.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
pub struct Check {
    /// The statement that was checked. Programs match it, so it never changes.
    pub what: String,
    /// The same statement for people.
    #[serde(skip)]
    pub(crate) title: Message,
    /// Whether the statement holds.
    pub holds: bool,
    /// The difference, if it does not hold.
    #[serde(skip_serializing_if = "Option::is_none", serialize_with = "english")]
    pub difference: Option<Message>,
}

fn english<S: Serializer>(message: &Option<Message>, serializer: S) -> Result<S::Ok, S::Error> {
    message.as_ref().map(Message::to_string).serialize(serializer)
}

/// The results of all checks.
#[derive(Debug, Default)]
pub struct Verification {
    /// The checks in order.
    pub checks: Vec<Check>,
    /// The engine that made the release.
    pub engine: String,
    /// Whether the files are a draft. However intact, it must not be shared.
    pub draft: bool,
    /// Whether the release has left out patients who had withdrawn, and their list is not at hand.
    pub lacks_withdrawals: bool,
    /// What the raw data show of the released values, if they were compared.
    pub proof: Option<Proof>,
}

/// The numbers of released values by how well they are known to be right.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize)]
pub struct ValueCounts {
    pub proved: u64,
    pub stated: u64,
    pub unproved: u64,
    pub contradicted: u64,
}

impl Verification {
    /// Whether everything holds. `None` if nothing is wrong, but some values cannot be proved.
    pub fn verdict(&self) -> Option<bool> {
        match self.checks.iter().all(|check| check.holds) {
            true if self.values().is_some_and(|values| values.unproved > 0) => None,
            all => Some(all),
        }
    }

    pub fn values(&self) -> Option<ValueCounts> {
        let Proof { proved, stated, unproved, contradicted, .. } = *self.proof.as_ref()?;
        Some(ValueCounts { proved, stated, unproved, contradicted })
    }

    /// The engine that made the release, if values remain unproved. One that recorded no decisions
    /// can still repeat its run.
    pub fn repeated_by(&self) -> Option<&str> {
        self.verdict().is_none().then_some(&self.engine)
    }

    /// Whether everything was checked and holds.
    pub fn holds(&self) -> bool {
        self.verdict() == Some(true)
    }

    pub(crate) fn add(&mut self, statement: Message, differences: Vec<Message>) {
        let check = |difference: Option<Message>| Check {
            what: statement.to_string(),
            title: statement.clone(),
            holds: difference.is_none(),
            difference,
        };
        if differences.is_empty() {
            self.checks.push(check(None));
        }
        self.checks.extend(differences.into_iter().map(Some).map(check));
    }
}
