//! The patients whom a profile leaves out.
//!
//! A profile serves no one purpose and reaches all members, so a refusal of any use counts.

use std::collections::HashSet;

use medveil_ledger::{DatasetId, OrganisationId, Slug};

use crate::error::JobError;
use crate::files::make_private;
use crate::ledger::Reader;
use crate::persons::Issuer;
use crate::preview::read_only;
use crate::register::loose;
use crate::settings::Settings;

/// The patients of one dataset who have refused something, or who may have.
pub(crate) struct Refusers {
    issuer: Issuer,
    /// Their ids, in the form that all spellings share.
    ids: HashSet<String>,
}

impl Refusers {
    /// Reviews the hospital's refusals, beside its running custodian.
    pub(crate) fn find(
        settings: &Settings,
        label: Slug,
        ledger: &dyn Reader,
        owner: OrganisationId,
    ) -> Result<Self, JobError> {
        make_private(&settings.folder)?;
        let dataset = DatasetId::derive(ledger.chain(), owner, label);
        let mut custodian = read_only(settings.clone(), ledger, owner)?;
        custodian.review_for_preview()?;

        let ids = custodian.refusing_ids(dataset)?;
        let ids = ids.iter().map(|id| loose(id).into_owned()).collect();
        Ok(Self { issuer: custodian.store.issuer(dataset)?, ids })
    }

    /// Whether the patient with this number in the dataset is one of them.
    pub(super) fn contains(&self, number: &str) -> bool {
        let id = self.issuer.id(number);
        self.ids.contains(&*loose(&id))
    }
}
