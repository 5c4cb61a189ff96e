//! `care.open`: records that a doctor is about to see a patient's records.

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::{ActionSpec, Execute};
use crate::Text;
use crate::border::Crossing;
use crate::bounded::BoundedSet;
use crate::call::{Call, Halt};
use crate::decision::{Requester, decide_view};
use crate::id::{AccountId, ChainId, ContractId, DatasetId, Digest, ObjectRef};
use crate::refusal::fact;
use crate::role::{Authority, Capacity, KeyUse, Role};
use crate::state::account::Account;
use crate::state::care::{CareRefusal, allows_views, summaries_key};
use crate::state::organisation::{Organisation, Status};
use crate::state::register::signatures_key;
use crate::state::request::{Ask, Subject};
use crate::vocabulary::{DataClasses, Purpose};

/// Opens a care view. The patient's hospital shows nothing until this is final, so the ledger
/// orders every view against withdrawals and freezes.
///
/// # Rules
/// > CARE-1: the patient's hospital opens a view under a referral or consultation contract without
/// > a price and a committee.
/// >
/// > CARE-2: the viewer is an active administrator or member of staff of another, active hospital.
/// >
/// > CARE-3: the view is decided like a request of the viewer for this moment. A consent on paper
/// > replaces a signed one, unless the contract requires signatures or the patient denies the use.
/// >
/// > CARE-4: a summary needs the purpose `referral`, and a contract of the patient's hospital
/// > that allows summaries.
///
/// See `docs/spec/contracts.md`.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct CareOpen {
    /// The referral's public id, from which its code does not follow.
    pub referral: Digest,
    /// The contract.
    pub contract: ContractId,
    /// The datasets that are read.
    pub datasets: BoundedSet<DatasetId, 1, 32>,
    /// The patient.
    pub patient: AccountId,
    /// The account that sees the records.
    pub viewer: AccountId,
    /// The purpose.
    pub purpose: Purpose,
    /// The classes of data that are shown.
    pub classes: DataClasses,
    /// Whether the hospital relies on a form in its register.
    pub on_paper: bool,
    /// Whether the records leave as a FHIR summary.
    pub summary: bool,
}

impl Execute for CareOpen {
    const SPEC: ActionSpec = ActionSpec {
        number: 410,
        name: "care.open",
        doc: Text {
            en: "shows a patient's records to a doctor", zh: "向医生展示患者病历"
        },
        authority: Authority {
            capacities: &[Capacity::Custodian],
            roles: &[Role::Hospital],
            key: KeyUse::Everyday,
            while_frozen: false,
        },
        rules: &["CARE-1", "CARE-2", "CARE-3", "CARE-4"],
    };

    fn verify(&self, _: ChainId) -> Result<(), Halt> {
        Ok(())
    }

    fn execute(&self, call: &mut Call<'_, '_>) -> Result<(), Halt> {
        let contract = self.contract;
        call.state.request_keys([signatures_key(&contract), summaries_key(&contract)])?;
        call.own_patient(&self.patient)?;
        let found = call.state.contract(&contract)?.value;
        if !allows_views(&found.terms) {
            return Err(CareRefusal::Terms { contract }.into());
        }
        let by = self.viewer(call)?;
        let may_leave = self.purpose == Purpose::Referral
            && found.organisation == call.caller.account.organisation
            && call.state.has(&summaries_key(&contract))?;
        if self.summary && !may_leave {
            return Err(CareRefusal::Summary { contract }.into());
        }
        let ask = self.ask(found.revision);
        let on_paper = self.on_paper && !call.state.has(&signatures_key(&contract))?;
        let decided = decide_view(call.state, &ask, by, on_paper)?;
        // This refuses a hospital abroad, since a view declares no transfer.
        Crossing::of(call.state, &ask, by.organisation, &found.terms, &decided.datasets)?;
        let facts = vec![
            fact("patient", self.patient),
            fact("viewer", self.viewer),
            fact("member", by.organisation),
            fact("contract", contract),
            fact("referral", self.referral),
            fact("purpose", self.purpose),
            fact("basis", if on_paper { "paper" } else { "signed" }),
            fact("form", if self.summary { "summary" } else { "view" }),
        ];
        call.emit("care.opened", ObjectRef::external(self.referral), facts);
        Ok(())
    }
}

impl CareOpen {
    fn viewer(&self, call: &Call<'_, '_>) -> Result<Requester, Halt> {
        let refusal = || CareRefusal::Viewer { account: self.viewer };
        let account = call.state.latest::<Account>(&self.viewer)?.ok_or_else(refusal)?.value;
        let organisation = account.organisation;
        let member = call.state.latest::<Organisation>(&organisation)?.ok_or_else(refusal)?.value;
        let is_staff = matches!(account.capacity, Capacity::Administrator | Capacity::Staff)
            && account.closed.is_none()
            && account.frozen.is_none();
        let is_other_hospital = organisation != call.caller.account.organisation
            && (member.role, member.status) == (Role::Hospital, Status::Active)
            && member.frozen.is_none();
        if !(is_staff && is_other_hospital) {
            return Err(refusal().into());
        }
        Ok(Requester { account: self.viewer, organisation, role: member.role })
    }

    /// The request that this view stands for, under a revision of the contract.
    pub fn ask(&self, revision: u64) -> Ask {
        Ask {
            contract: self.contract,
            revision,
            datasets: self.datasets.clone(),
            purposes: BoundedSet::new([self.purpose]).expect("one purpose is enough"),
            classes: self.classes.clone(),
            commercial: false,
            undertakings: BoundedSet::new([]).expect("undertakings are optional"),
            ethics: None,
            abroad: None,
            subject: Subject::Patient { patient: self.patient, salt: None },
            query: self.referral,
            epsilon: 0,
        }
    }
}
