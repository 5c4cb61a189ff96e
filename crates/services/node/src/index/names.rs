//! Stores names as small numbers: kinds of events, actions, refusals, facts and organisations.

use foldhash::HashMap;

use medveil_ledger::OrganisationId;
use rusqlite::Connection;

/// All names in the index, by number. There are few, and they are never removed.
#[derive(Default)]
pub(crate) struct Names {
    texts: Vec<String>,
    numbers: HashMap<String, i64>,
}

impl Names {
    pub(crate) fn load(connection: &Connection) -> rusqlite::Result<Self> {
        let mut names = Self::default();
        let mut statement = connection.prepare("SELECT text FROM name ORDER BY id")?;
        let texts = statement.query_map((), |row| row.get(0))?;
        for text in texts {
            names.push(text?);
        }
        Ok(names)
    }

    /// The name with a number, counted from 1.
    pub(crate) fn text(&self, number: i64) -> &str {
        let place = usize::try_from(number - 1).ok();
        place.and_then(|place| self.texts.get(place)).map_or("", String::as_str)
    }

    /// The number of a name; `None` if the index does not know it.
    pub(crate) fn number(&self, text: &str) -> Option<i64> {
        self.numbers.get(text).copied()
    }

    pub(crate) fn organisation(&self, number: Option<i64>) -> Option<OrganisationId> {
        OrganisationId::new(self.text(number?)).ok()
    }

    /// Adds a name and returns its number.
    pub(crate) fn push(&mut self, text: String) -> i64 {
        self.texts.push(text.clone());
        let number = self.texts.len() as i64;
        self.numbers.insert(text, number);
        number
    }
}
