//! The questions that finding a person asks of an index, wherever that is kept.

use std::collections::BTreeMap;

use crate::demographics::Demographics;

/// The most entries that a directory returns for one value. It bounds the comparisons for a value
/// that very many records have.
pub const MAX_COMPARED: usize = 256;

/// An index of what datasets say about their patients' numbers.
pub trait Directory {
    type Error;

    /// What each dataset says about the patient with a number, by the dataset's label.
    fn demographics(&self, number: &str) -> Result<BTreeMap<String, Demographics>, Self::Error>;

    /// The entries of a number. Empty if it has never had records.
    fn entries(&self, number: &str) -> Result<Vec<Entry>, Self::Error>;

    /// The entries with this hash of an identity number.
    fn with_identity(&self, identity: i64) -> Result<Vec<Entry>, Self::Error>;

    /// The entries with these hashes of a name and a birth date.
    fn with_name_and_birth(&self, name: i64, birth: i64) -> Result<Vec<Entry>, Self::Error>;

    /// The numbers that something other than demographics connects with this one.
    fn links(&self, number: &str) -> Result<Vec<(String, Link)>, Self::Error>;

    /// The numbers that a steward has told apart from this one.
    fn split_from(&self, number: &str) -> Result<Vec<String>, Self::Error>;
}

/// What a dataset says about a record number. There is one for each identity number, or one
/// without any.
pub struct Entry {
    pub number: String,
    pub identity: Option<i64>,
    /// Whether the identity number is a valid resident number.
    pub is_well_formed: bool,
    pub name: Option<i64>,
    pub birth: Option<i64>,
}

/// What connects two numbers.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Link {
    /// A steward or a registration system has said that they are one person's.
    Merge,
    /// A row has both.
    Column,
    /// A record lists the other as a further identifier, which may equal a stranger's number.
    Identifier,
    /// Only a steward can tell whether they are one person's.
    Doubtful,
}

impl Demographics {
    /// Its entries, as the patient with this number.
    pub fn entries(&self, number: &str) -> impl Iterator<Item = Entry> {
        let known = self.identities.iter().map(|&(hash, is_valid)| (Some(hash), is_valid));
        let unknown = self.identities.is_empty().then_some((None, false));
        known.chain(unknown).map(move |(identity, is_well_formed)| Entry {
            number: number.to_owned(),
            identity,
            is_well_formed,
            name: self.name,
            birth: self.birth,
        })
    }
}
