//! Which documents the ledger binds to an object, and who may read them.
//!
//! | document | bound by | readers |
//! |---|---|---|
//! | description | the owner's last note on the dataset | all members |
//! | title | the publisher's last note on the contract | everybody |
//! | application, with its files | the requester's first note on the request | the parties |
//! | reason | a voter's first note on the request | the parties |
//! | cohort criteria | the request's `query` | the parties and regulators |
//!
//! The parties are the applicant, the owners of the requested datasets, and the committee. Any
//! member can add notes to an audit log; all other notes are ignored.

use std::collections::BTreeSet;

use medveil_ledger::{
    ContractId, DatasetId, Digest, ObjectKind, ObjectRef, OrganisationId, RequestId, Versioned,
    role::Role,
    state::{
        contract::Contract, dataset::Dataset, organisation::Organisation, request::Request,
        trail::TrailEntry,
    },
};
use medveil_protocol::document::DocumentKind;

use super::DocumentError;
use crate::Node;

/// The documents of one object.
#[derive(Clone, Debug)]
pub struct Bindings {
    pub(crate) object: ObjectRef,
    /// `None` if every member may read.
    pub(crate) parties: Option<BTreeSet<OrganisationId>>,
    documents: Vec<Binding>,
}

/// A digest on the ledger.
#[derive(Clone, Copy, Debug)]
pub struct Binding {
    /// The salted digest of the document.
    pub digest: Digest,
    /// The organisation that put it there.
    pub author: OrganisationId,
    /// The height of the record that has it.
    pub height: u64,
}

impl Bindings {
    /// Reads the bindings of a dataset, contract or request.
    ///
    /// # Errors
    /// The object does not exist, or the state cannot be read.
    pub async fn read(node: &Node, object: ObjectRef) -> Result<Self, DocumentError> {
        let notes = node.latest::<TrailEntry>(&object).await?.map_or(0, |note| note.version);
        let mut bindings = Self { object, parties: None, documents: Vec::new() };
        match object.kind {
            ObjectKind::Dataset => bindings.read_dataset(node, notes).await?,
            ObjectKind::Contract => bindings.read_contract(node, notes).await?,
            ObjectKind::Request => bindings.read_request(node, notes).await?,
            _ => return Err(DocumentError::Unknown),
        }
        Ok(bindings)
    }

    /// The documents, without the files of an application.
    pub fn documents(&self) -> &[Binding] {
        &self.documents
    }

    /// The first document of a kind.
    pub fn find(&self, kind: DocumentKind) -> Option<Binding> {
        self.documents.iter().copied().find(|binding| kind.matches(binding.digest))
    }

    /// Checks that an organisation may read a document of this object.
    ///
    /// # Errors
    /// It may not, or the state cannot be read.
    pub async fn authorise(
        &self,
        node: &Node,
        reader: OrganisationId,
        digest: Digest,
    ) -> Result<(), DocumentError> {
        if self.parties.as_ref().is_none_or(|parties| parties.contains(&reader)) {
            return Ok(());
        }
        let role = node.latest::<Organisation>(&reader).await?.map(|found| found.value.role);
        let audits = role == Some(Role::Regulator) && DocumentKind::Selection.matches(digest);
        audits.then_some(()).ok_or(DocumentError::NotAParty(reader))
    }

    async fn read_dataset(&mut self, node: &Node, notes: u64) -> Result<(), DocumentError> {
        let dataset = node.latest::<Dataset>(&DatasetId(self.object.id)).await?;
        let owner = dataset.ok_or(DocumentError::Unknown)?.value.organisation;
        self.read_last(node, notes, owner, DocumentKind::Description).await
    }

    async fn read_contract(&mut self, node: &Node, notes: u64) -> Result<(), DocumentError> {
        let contract = node.latest::<Contract>(&ContractId(self.object.id)).await?;
        let publisher = contract.ok_or(DocumentError::Unknown)?.value.organisation;
        self.read_last(node, notes, publisher, DocumentKind::Title).await
    }

    /// Binds the owner's latest document of a kind.
    async fn read_last(
        &mut self,
        node: &Node,
        notes: u64,
        owner: OrganisationId,
        kind: DocumentKind,
    ) -> Result<(), DocumentError> {
        for number in candidates(node, self.object, vec![owner], notes).await.rev() {
            if let Some(note) = node.version::<TrailEntry>(&self.object, number).await?
                && note.value.organisation == owner
                && kind.matches(note.value.details)
            {
                self.push(&note);
                break;
            }
        }
        Ok(())
    }

    async fn read_request(&mut self, node: &Node, notes: u64) -> Result<(), DocumentError> {
        let request = node.latest::<Request>(&RequestId(self.object.id)).await?;
        let Versioned { value: request, height, .. } = request.ok_or(DocumentError::Unknown)?;
        let mut voters: BTreeSet<_> = request.votes.keys().copied().collect();

        let parties = self.parties.insert(voters.clone());
        parties.insert(request.organisation);
        let datasets = Vec::from_iter(request.ask.datasets.iter().copied());
        let datasets = node.latest_of::<Dataset>(&datasets).await?;
        parties.extend(datasets.iter().flatten().map(|dataset| dataset.value.organisation));
        if let Some(contract) = node.latest::<Contract>(&request.ask.contract).await? {
            parties.extend(contract.value.terms.approvals.committee.iter());
        }

        if DocumentKind::Selection.matches(request.ask.query) {
            let (digest, author) = (request.ask.query, request.organisation);
            self.documents.push(Binding { digest, author, height });
        }
        let authors = voters.iter().copied().chain([request.organisation]).collect();
        for number in candidates(node, self.object, authors, notes).await {
            let Some(note) = node.version::<TrailEntry>(&self.object, number).await? else { break };
            let counts = match DocumentKind::from_digest(note.value.details) {
                Some(kind @ DocumentKind::Application) => {
                    note.value.actor == request.requester && self.find(kind).is_none()
                }
                Some(DocumentKind::Reason) => voters.remove(&note.value.organisation),
                _ => false,
            };
            if counts {
                self.push(&note);
            }
        }
        Ok(())
    }

    fn push(&mut self, note: &Versioned<TrailEntry>) {
        let (digest, author) = (note.value.details, note.value.organisation);
        self.documents.push(Binding { digest, author, height: note.height });
    }
}

/// The numbers of the notes in which one of `authors` may name a document. The index only narrows
/// the search; the state decides.
async fn candidates(
    node: &Node,
    object: ObjectRef,
    authors: Vec<OrganisationId>,
    notes: u64,
) -> impl DoubleEndedIterator<Item = u64> + use<> {
    let indexed = node.ask_index(move |index| index.document_entries(object, &authors)).await;
    let indexed = indexed.inspect_err(|error| tracing::warn!(%error, "reading a whole audit log"));
    indexed.unwrap_or_default().candidates(notes)
}
