//! The parts of a contract that stay off the ledger.

use crate::document::{Content, DocumentKind, InvalidDocument, check_line};
use crate::message::messages;

messages! {
    /// A contract's public name, in any language.
    #[derive(Default)]
    pub struct ContractTitle {
        pub title: String,
    }

    /// A contract's de-identification plan.
    #[derive(Default)]
    pub struct ContractPlan {
        /// The plan in JSON or TOML.
        pub text: String,
    }
}

impl Content for ContractTitle {
    const KIND: DocumentKind = DocumentKind::Title;

    fn validate(&self) -> Result<(), InvalidDocument> {
        check_line("title", &self.title)
    }
}
