//! The interface to encrypted distributed storage.

use medveil_ledger::{CustodyId, Digest, OrganisationId, ReleaseId, RequestId, Slug};
use medveil_protocol::document::Document;

use crate::bundle::Contents;
use crate::linkage::StudyWithdrawal;

/// Custody fails now. A later attempt may succeed.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("custody: {0}")]
pub struct VaultError(pub String);

/// The operations of custody that a custodian needs.
pub trait Vault {
    /// Puts a release into custody as a version of an object of the custodian's organisation, and
    /// waits until that is final. `policy` becomes a part of the key's identity. A version that is
    /// already in custody is not changed.
    ///
    /// # Errors
    /// [`VaultError`].
    fn keep(
        &self,
        contents: Contents<'_>,
        label: Slug,
        version: u64,
        policy: Digest,
    ) -> Result<CustodyId, VaultError>;

    /// Takes a version of the organisation's own object out of custody, into places that do not
    /// exist yet. Returns `false` if the members give its key, but lack its shards.
    ///
    /// # Errors
    /// [`VaultError`].
    fn fetch(&self, object: CustodyId, _: u64, _: Contents<'_>) -> Result<bool, VaultError> {
        Err(VaultError(format!("no route to the holders of `{object}`")))
    }

    /// Destroys the shards and key shares of an object that this member holds. If they are already
    /// destroyed, nothing happens.
    ///
    /// # Errors
    /// [`VaultError`].
    fn destroy(&self, object: CustodyId) -> Result<(), VaultError>;

    /// Fetches a document that a request binds; `None` if no member supplies it now.
    fn request_document(&self, _request: RequestId, _digest: Digest) -> Option<Document> {
        None
    }

    /// Copies a plan from another member into the [`PlanStore`](crate::PlanStore). Returns whether
    /// it is there now.
    fn fetch_plan(&self, _digest: Digest) -> bool {
        false
    }

    /// Asks holders of a study's key to evaluate a batch that the ledger has granted. The request
    /// is the number of the key's ceremony in 8 bytes, big-endian, and then the elements. Returns
    /// an answer for each holder, which the caller checks. For the sum of a job, a `SumRequest`
    /// stands in place of the elements.
    fn evaluate(
        &self,
        holders: &[OrganisationId],
        _study: Digest,
        _request: &[u8],
    ) -> Vec<Result<Vec<u8>, VaultError>> {
        holders.iter().map(|holder| Err(VaultError(format!("no route to `{holder}`")))).collect()
    }

    /// Asks another hospital of a linked study who has left it.
    ///
    /// # Errors
    /// [`VaultError`].
    fn study_withdrawals(
        &self,
        hospital: OrganisationId,
        _study: Digest,
    ) -> Result<Vec<StudyWithdrawal>, VaultError> {
        Err(VaultError(format!("no route to `{hospital}`")))
    }

    /// Asks another member for a sealed message of a job. The caller checks its digest.
    ///
    /// # Errors
    /// [`VaultError`].
    fn message(
        &self,
        sender: OrganisationId,
        job: RequestId,
        message: Digest,
    ) -> Result<Vec<u8>, VaultError> {
        Err(VaultError(format!("no route to `{sender}` for message `{message}` of `{job}`")))
    }
}

/// The label of a release in custody. The first 12 bytes of its id are enough to distinguish it
/// from the owner's other releases.
pub fn custody_label(release: ReleaseId) -> Slug {
    Slug::new(&format!("r-{}", hex::encode(&release.0[..12])))
        .expect("26 letters of a slug's alphabet")
}

impl<V: Vault + ?Sized> Vault for std::sync::Arc<V> {
    fn keep(
        &self,
        contents: Contents<'_>,
        label: Slug,
        version: u64,
        policy: Digest,
    ) -> Result<CustodyId, VaultError> {
        (**self).keep(contents, label, version, policy)
    }

    fn fetch(&self, object: CustodyId, version: u64, to: Contents<'_>) -> Result<bool, VaultError> {
        (**self).fetch(object, version, to)
    }

    fn destroy(&self, object: CustodyId) -> Result<(), VaultError> {
        (**self).destroy(object)
    }

    fn request_document(&self, request: RequestId, digest: Digest) -> Option<Document> {
        (**self).request_document(request, digest)
    }

    fn fetch_plan(&self, digest: Digest) -> bool {
        (**self).fetch_plan(digest)
    }

    fn evaluate(
        &self,
        holders: &[OrganisationId],
        study: Digest,
        request: &[u8],
    ) -> Vec<Result<Vec<u8>, VaultError>> {
        (**self).evaluate(holders, study, request)
    }

    fn study_withdrawals(
        &self,
        hospital: OrganisationId,
        study: Digest,
    ) -> Result<Vec<StudyWithdrawal>, VaultError> {
        (**self).study_withdrawals(hospital, study)
    }

    fn message(
        &self,
        sender: OrganisationId,
        job: RequestId,
        message: Digest,
    ) -> Result<Vec<u8>, VaultError> {
        (**self).message(sender, job, message)
    }
}
