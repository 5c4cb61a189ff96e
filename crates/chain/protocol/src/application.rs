//! Applications and the reasons for committee votes.

use std::collections::BTreeSet;

use medveil_ledger::{Digest, OrganisationId, state::request::Request};

use crate::document::{Content, DocumentKind, InvalidDocument, check_line, check_paragraphs};
use crate::message::messages;

messages! {
    /// The study for which data is requested.
    #[derive(Default)]
    pub struct Application {
        pub title: String,
        pub aim: String,
        /// The name and contact details of the responsible person.
        pub investigator: String,
        pub documents: Vec<Attachment>,
    }

    /// A file of an application.
    pub struct Attachment {
        /// The file name, without a folder.
        pub name: String,
        /// The salted digest.
        pub digest: Digest,
    }

    /// Why a committee member voted as it did.
    #[derive(Default)]
    pub struct VoteReason {
        pub text: String,
    }

    /// A committee member's vote.
    pub struct CommitteeVote {
        pub organisation: OrganisationId,
        pub approve: bool,
        pub reason: Option<String>,
    }

    /// The documents of a request, each checked against its digest on the ledger.
    #[derive(Default)]
    pub struct Dossier {
        pub application: Option<Application>,
        /// Whether a vote was cast before the application was filed.
        pub filed_late: bool,
        /// The cohort criteria.
        pub criteria: Option<String>,
        pub votes: Vec<CommitteeVote>,
        /// Documents that the ledger binds, but of which no reachable node has a valid copy.
        pub unavailable: Vec<Digest>,
    }
}

impl Dossier {
    /// The votes on a request, without any document.
    pub fn new(request: &Request) -> Self {
        let vote =
            |(&organisation, &approve)| CommitteeVote { organisation, approve, reason: None };
        Self { votes: request.votes.iter().map(vote).collect(), ..Self::default() }
    }
}

impl Application {
    /// The limit on the number of files.
    pub const MAX_DOCUMENTS: usize = 16;
}

impl Attachment {
    /// Names a document of the kind [`DocumentKind::File`].
    pub fn new(name: impl Into<String>, digest: Digest) -> Self {
        Self { name: name.into(), digest }
    }
}

impl Content for Application {
    const KIND: DocumentKind = DocumentKind::Application;

    fn validate(&self) -> Result<(), InvalidDocument> {
        check_line("title", &self.title)?;
        check_paragraphs("aim", &self.aim)?;
        check_line("investigator", &self.investigator)?;
        let (mut names, max) = (BTreeSet::new(), Self::MAX_DOCUMENTS);
        for Attachment { name, digest } in &self.documents {
            check_line("document", name)?;
            // Readers save the files under these names.
            if name.starts_with('.')
                || name.contains(['/', '\\'])
                || !names.insert(name.to_lowercase())
                || names.len() > max
                || !DocumentKind::File.matches(*digest)
            {
                return Err(InvalidDocument::new(
                    format!("expected at most {max} files with distinct names, none hidden"),
                    format!("附件至多 {max} 个，不得重名，且不得为隐藏文件"),
                ));
            }
        }
        Ok(())
    }
}

impl Content for VoteReason {
    const KIND: DocumentKind = DocumentKind::Reason;

    fn validate(&self) -> Result<(), InvalidDocument> {
        check_paragraphs("reason", &self.text)
    }
}
