//! The unreadable files without which a person lets a run go on.

use std::collections::BTreeSet;

use crate::model::{AcceptedLoss, Schema, Table};

impl Schema {
    /// The accepted losses, sorted by file.
    pub fn losses(&self) -> &[AcceptedLoss] {
        &self.losses
    }

    /// The decision about the file with this name and size.
    pub fn loss(&self, file: &str, bytes: u64) -> Option<&AcceptedLoss> {
        let found = self.losses.binary_search_by(|loss| loss.file.as_str().cmp(file));
        found.ok().map(|at| &self.losses[at]).filter(|loss| loss.bytes == bytes)
    }

    /// Adds decisions. Each replaces an earlier one about the same file.
    #[must_use]
    pub fn accepting(mut self, losses: impl IntoIterator<Item = AcceptedLoss>) -> Schema {
        self.losses.extend(losses);
        self.losses.reverse();
        let mut seen = BTreeSet::new();
        self.losses.retain(|loss| seen.insert(loss.file.clone()));
        self.losses.sort();
        self
    }

    /// This dictionary with other tables.
    #[must_use]
    pub fn with_tables(&self, tables: Vec<Table>) -> Schema {
        Schema { losses: self.losses.clone(), ..Schema::new(tables) }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn the_file_keeps_the_latest_decision_about_each_loss() {
        let loss = |file: &str, bytes| AcceptedLoss {
            file: file.into(),
            bytes,
            accepted_by: "Lin".into(),
        };
        let table = Table { file: "visits.csv".into(), ..Table::default() };
        let schema = Schema::default().accepting([loss("b.csv", 1), loss("a.pdf", 7)]);
        let schema = schema.accepting([loss("b.csv", 2)]).with_tables(vec![table]);

        let read = Schema::from_toml(&schema.to_toml()).unwrap();
        assert_eq!(read, schema);
        assert_eq!(read.losses(), [loss("a.pdf", 7), loss("b.csv", 2)]);
        assert!(read.loss("b.csv", 2).is_some() && read.loss("b.csv", 1).is_none());
    }
}
