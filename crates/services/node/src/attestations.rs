//! Tells who has attested a destruction: a node, or a person.
//!
//! The ledger's record of an order names only organisations. Before DES-4 a recipient's node could
//! enter it, so the accounts of the events decide.

use medveil_ledger::{
    AccountId, ObjectKind, ObjectRef, OrganisationId, ReleaseId,
    role::Capacity,
    state::{
        account::Account,
        destruction::{Destruction, RecipientAttestations},
        hosting::Hosting,
        release::Release,
        request::Request,
    },
};
use medveil_protocol::{Attestation, build};

use crate::{
    Node,
    duties::DutyError,
    index::{EventFilter, Page},
    read::ReadError,
};

impl Node {
    /// The attestations of an object's destruction, in their order.
    ///
    /// # Errors
    /// [`DutyError`] if the state or the index cannot be read.
    pub async fn attestations(&self, object: ObjectRef) -> Result<Vec<Attestation>, DutyError> {
        let Some(order) = self.latest::<Destruction>(&object).await? else { return Ok(Vec::new()) };
        let mut all = self.recipient_attestations(object).await?;

        let kind = Some("destruction.attested".to_owned());
        let filter = EventFilter { kind, object: Some(object), ..EventFilter::default() };
        let page = Page { before: None, limit: u32::MAX };
        for row in self.ask_index(move |index| index.event_list(&filter, page)).await? {
            let event = row.event;
            let Some((actor, organisation)) = event.actor.zip(event.organisation) else { continue };
            let by_node = Some(self.is_node(actor).await?);
            all.push(build!(Attestation { organisation, height: event.height, by_node }));
        }

        // The index may begin later than the chain, or lag behind the state.
        for (organisation, height) in order.value.attested {
            if !all.iter().any(|one| (one.organisation, one.height) == (organisation, height)) {
                all.push(build!(Attestation { organisation, height, by_node: None }));
            }
        }
        all.sort_by_key(|one| (one.height, one.organisation, one.by_node));
        all.dedup_by_key(|one| (one.height, one.organisation, one.by_node));
        Ok(all)
    }

    /// Whether an account is a node's, and not a person's.
    ///
    /// # Errors
    /// [`ReadError`] if the state cannot be read.
    pub async fn is_node(&self, account: AccountId) -> Result<bool, ReadError> {
        let found = self.latest::<Account>(&account).await?;
        Ok(found.is_some_and(|found| found.value.capacity == Capacity::Custodian))
    }

    /// The member that holds a request's releases in place of its applicant (HST-3).
    pub(crate) async fn host_of(
        &self,
        request: &Request,
    ) -> Result<Option<OrganisationId>, ReadError> {
        Ok(self.latest::<Hosting>(&request.ask.contract).await?.map(|found| found.value.host))
    }

    /// Those of a release's recipient since DES-4.
    async fn recipient_attestations(
        &self,
        object: ObjectRef,
    ) -> Result<Vec<Attestation>, ReadError> {
        let (id, mut all) = (ReleaseId(object.id), Vec::new());
        if object.kind == ObjectKind::Release
            && let Some(found) = self.latest::<RecipientAttestations>(&id).await?
            && let Some(release) = self.latest::<Release>(&id).await?
            && let Some(request) = self.latest::<Request>(&release.value.request).await?
        {
            let organisation =
                self.host_of(&request.value).await?.unwrap_or(request.value.organisation);
            for (height, by_node) in [(found.value.node, true), (found.value.person, false)] {
                let Some(height) = height else { continue };
                all.push(build!(Attestation { organisation, height, by_node: Some(by_node) }));
            }
        }
        Ok(all)
    }
}
