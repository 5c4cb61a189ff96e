//! Passes [documents](crate::documents) between members. Their requests are signed but not
//! encrypted, so a document is sealed to a one-time key in the request.

use medveil_ledger::{Digest, ObjectRef, OrganisationId, RequestId};
use medveil_protocol::{
    Application, build,
    document::{Document, DocumentKind, DocumentRequest},
};
use medveil_vault::committee::{OneTimeSecret, SealKey, Sealed};
use tokio::{runtime::Handle, task::spawn_blocking};

use super::{Custody, random, rng};
use crate::documents::{Binding, Bindings, DocumentError, DocumentStore};

#[derive(Clone, Copy, PartialEq)]
enum Source {
    ThisNode,
    AnyNode,
}

impl Custody {
    /// The documents that this node has.
    pub fn documents(&self) -> DocumentStore {
        self.0.documents.clone()
    }

    /// A document of a request, from another party if necessary.
    ///
    /// # Errors
    /// As [`Custody::document`].
    pub async fn request_document(
        &self,
        request: RequestId,
        digest: Digest,
    ) -> Result<Document, DocumentError> {
        let bindings = Bindings::read(self.agent().node(), ObjectRef::request(request)).await?;
        self.document(&bindings, digest).await
    }

    /// A document of an object, from another member if necessary.
    ///
    /// # Errors
    /// The ledger does not bind it, this member may not read it, or no node supplies it.
    pub async fn document(
        &self,
        bindings: &Bindings,
        digest: Digest,
    ) -> Result<Document, DocumentError> {
        bindings.authorise(self.agent().node(), self.organisation(), digest).await?;
        self.resolve(bindings, digest, Source::AnyNode).await
    }

    /// A stored document, encrypted for another member's node.
    ///
    /// # Errors
    /// The ledger does not bind it, that member may not read it, or it is not here.
    pub async fn sealed_document(
        &self,
        reader: OrganisationId,
        digest: Digest,
        request: DocumentRequest,
    ) -> Result<Vec<u8>, DocumentError> {
        let bindings = Bindings::read(self.agent().node(), request.object).await?;
        bindings.authorise(self.agent().node(), reader, digest).await?;
        let document = self.resolve(&bindings, digest, Source::ThisNode).await?;
        let (key, mut rng) = (SealKey(request.key.0), rng()?);
        let seal = move || {
            let sealed = Sealed::seal(&key, PURPOSE, &digest.0, document.as_bytes(), &mut rng);
            borsh::to_vec(&sealed.ok()?).ok()
        };
        spawn_blocking(seal).await.ok().flatten().ok_or(DocumentError::Unavailable)
    }

    async fn resolve(
        &self,
        bindings: &Bindings,
        digest: Digest,
        source: Source,
    ) -> Result<Document, DocumentError> {
        if let Some(binding) = bindings.documents().iter().find(|bound| bound.digest == digest) {
            return self.load(bindings, *binding, source).await;
        }
        let parent = bindings.find(DocumentKind::Application).ok_or(DocumentError::Unknown)?;
        let application = self.load(bindings, parent, source).await?.decode::<Application>();
        if !application.iter().flat_map(|found| &found.documents).any(|file| file.digest == digest)
        {
            return Err(DocumentError::Unknown);
        }
        self.load(bindings, Binding { digest, ..parent }, source).await
    }

    async fn load(
        &self,
        bindings: &Bindings,
        binding: Binding,
        source: Source,
    ) -> Result<Document, DocumentError> {
        let (Binding { digest, author, .. }, store) = (binding, self.documents());
        let mut found = spawn_blocking(move || store.get(author, digest)).await.ok().flatten();
        if found.is_none() && source == Source::AnyNode {
            let object = bindings.object;
            let key = Digest::of("medveil/document-search/1", &[&object.id, &digest.0]);
            let search = self.search(key, bindings.parties.clone(), move |own, runtime, member| {
                own.download(runtime, member, object, binding)
            });
            found = search.await;
        }
        found.ok_or(DocumentError::Unavailable)
    }

    fn download(
        &self,
        runtime: &Handle,
        member: OrganisationId,
        object: ObjectRef,
        Binding { digest, author, height }: Binding,
    ) -> Option<Document> {
        let secret = OneTimeSecret::from_bytes(&*random().ok()?);
        let request = build!(DocumentRequest { object, key: Digest(secret.key().0) });
        let body = serde_json::to_vec(&request).ok()?;
        let path = format!("/internal/v1/documents/{digest}?after={height}");
        let answer = self.0.peers.ask(runtime, member, "POST", &path, &body).ok()?;
        let bytes = borsh::from_slice::<Sealed>(&answer).ok()?.open(&secret, PURPOSE, &digest.0)?;
        let document = Document::from_bytes(bytes.to_vec()).filter(|got| got.digest() == digest)?;
        if let Err(error) = self.0.documents.put(author, &document) {
            tracing::warn!(%error, %author, "a fetched document was not stored");
        }
        Some(document)
    }
}

const PURPOSE: &str = "medveil/document-transfer/1";
