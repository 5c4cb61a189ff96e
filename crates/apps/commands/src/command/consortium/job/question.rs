//! Reads a federated query of any kind.

use std::path::Path;

use medveil_deid_core::input::{MAX_TEXT_BYTES, read_text};
use medveil_errors::{Coded as _, phrase};
use medveil_genomics::AssociationQuestion;
use medveil_jobs::{JobError, Query};
use medveil_ledger::Digest;
use medveil_ledger::action::JobSubmit;
use medveil_report::Words;
use medveil_steward::command::text_file;
use medveil_steward::failure::Failure;

/// A question about tables, or about genotypes.
pub enum AnyQuestion {
    /// One that `medveil job run` answers too.
    Tables(Box<Query>),
    /// A genomic association.
    Association(Box<AssociationQuestion>),
}

impl AnyQuestion {
    /// Reads a text in TOML or JSON.
    pub fn parse(text: &str) -> Result<Self, JobError> {
        Ok(match AssociationQuestion::is_meant(text) {
            true => Self::Association(AssociationQuestion::parse(text)?.into()),
            false => Self::Tables(Query::parse(text)?.into()),
        })
    }

    /// Reads a file, and the analysis set that it names.
    pub fn read(path: &Path) -> Result<Self, Failure> {
        let text = text_file::read(path)?;
        if AssociationQuestion::is_meant(&text) {
            return Self::parse(&text).map_err(text_file::invalid(path));
        }
        let load = |file: &str| {
            // A query must not be able to name a data file.
            if !file.ends_with(".toml") || file.contains(['/', '\\', ':']) {
                return Err(phrase!(
                    "expected a .toml file in the query's folder",
                    "应为查询所在文件夹中的 .toml 文件"
                ));
            }
            read_text(&path.with_file_name(file), MAX_TEXT_BYTES)
                .map_err(|error| error.to_message())
        };
        Ok(Self::Tables(Query::parse_with(&text, load).map_err(text_file::invalid(path))?.into()))
    }

    pub fn title(&self) -> &str {
        match self {
            Self::Tables(query) => &query.question.title,
            Self::Association(question) => &question.cases.title,
        }
    }

    /// The question in plain words.
    pub fn in_words(&self) -> Words {
        match self {
            Self::Tables(question) => question.in_words(),
            Self::Association(question) => question.in_words(),
        }
    }

    /// The digest that names it on the ledger.
    pub fn digest(&self) -> Digest {
        match self {
            Self::Tables(question) => Digest(question.digest()),
            Self::Association(question) => JobSubmit::query(&question.to_json()),
        }
    }
}
