//! Compares the patients of a delivery or a hosted study with the history of its recipient.
//!
//! Nearly every script prints how many patients it has read. So those of a hosted study count as an
//! exact figure from the moment at which they are loaded, and later answers are compared with them.

use std::path::{Path, PathBuf};

use medveil_deid_core::study::Prf;

use super::{MOST_GROUPS, Part, Told, fingerprints};
use crate::error::JobError;
use crate::people::People;
use crate::rules::CELL_KEY;

/// Stands in such an entry in place of the digest of a question.
pub(super) const NO_QUESTION: &str = "hosted";

impl Told {
    /// Records the patients with these `ids` in the first of a recipient's `folders`. `study` is a
    /// name of letters and digits. Returns the name of the entry, and whether the patients differ
    /// by only a few from those of an exact figure that the recipient has from elsewhere.
    ///
    /// # Errors
    /// The record cannot be read or written.
    pub fn add_hosted<'a>(
        (folder, others): (&Path, &[PathBuf]),
        key: &Prf,
        (study, delivery): (&str, u32),
        ids: impl IntoIterator<Item = &'a str>,
    ) -> Result<(String, bool), JobError> {
        let people = people(ids, key);

        // The study itself compares its deliveries, and knows which of them have yielded outputs.
        let is_own = |name: &str| name.starts_with(study);
        let told = Told::read_at_most((folder, others), key, ("", &is_own), MOST_GROUPS)?;
        let is_near = told.is_near(&people);

        let name = format!("{study}_{delivery}");
        let part = Part { of: "", people: &people, joint: None };
        told.write(&name, (NO_QUESTION, ""), std::iter::once(part), None)?;
        Ok((name, is_near))
    }

    /// Whether the patients with these `ids` differ by only a few from those of an exact figure.
    pub fn has_nearly<'a>(&self, ids: impl IntoIterator<Item = &'a str>, key: &Prf) -> bool {
        self.answers > 0 && self.is_near(&people(ids, key))
    }

    /// A record that cannot be compared may hold such a figure.
    fn is_near(&self, people: &People) -> bool {
        self.nearness("", people, CELL_KEY.fewest).tells(CELL_KEY.fewest) || self.check().is_err()
    }
}

fn people<'a>(ids: impl IntoIterator<Item = &'a str>, key: &Prf) -> People {
    let mut people = People::default();
    fingerprints(ids, key).iter().for_each(|patient| people.add(*patient));
    people
}
