//! Settlements: closed billing periods and their payments.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use super::book::PatientsPart;
use super::key::Domain;
use super::tariff::Reward;
use super::{Record, State, Versioned};
use crate::call::Halt;
use crate::id::{ContractId, Digest, OrganisationId};
use crate::refusal::refusals;

/// A closed period of a contract. Its amounts never change.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
pub struct Settlement {
    /// The contract.
    pub contract: ContractId,
    /// The number of the period, counted from 1.
    pub period: u64,
    /// Its beginning, in milliseconds since 1970.
    pub from_ms: u64,
    /// Its end.
    pub until_ms: u64,
    /// The organisation that pays it.
    pub clearer: OrganisationId,
    /// The form in which patients get their share.
    pub reward: Reward,
    /// The number of uses.
    pub uses: u64,
    /// Their cost in fen: the sum of the organisations' and the patients' parts.
    pub fen: u64,
    /// The organisations' parts, in fen.
    pub organisations: BTreeMap<OrganisationId, u64>,
    /// The patients' parts, by their hospital.
    pub patients: BTreeMap<OrganisationId, PatientsPart>,
    /// The digests of the payrolls of the hospitals that have divided their patients' part.
    pub payrolls: BTreeMap<OrganisationId, Digest>,
    /// The digest of the bank's reference, once it is paid.
    pub paid: Option<Digest>,
}

impl Record for Settlement {
    const DOMAIN: Domain = Domain::Settlement;
    type Id = Digest;
}

impl Settlement {
    /// The id of a contract's settlement.
    pub fn id(contract: ContractId, period: u64) -> Digest {
        Digest::of("medveil/settlement/1", &[&contract.0, &period.to_be_bytes()])
    }
}

refusals! {
    /// The reasons to refuse an action on a settlement.
    pub enum SettlementRefusal in "settlement" {
        /// PAY-7: the period is not closed.
        Unknown { period: u64 } = "unknown",
            "the period {period} of the contract is not closed", "该结算期尚未结算";
        /// PAY-7: neither the clearer nor an owner.
        NotParty { organisation: OrganisationId } = "not_party",
            "`{organisation}` neither clears the contract nor owns its data",
            "该机构既非清算机构也非数据方";
        /// PAY-7: another settlement has closed the period.
        Twice { period: u64, open: u64 } = "twice",
            "the period {period} is settled already, the open one is {open}", "该结算期已结算";
        /// PAY-7: the period has not lasted long enough, or has not begun.
        Early { period: u64, ready_ms: u64, now_ms: u64 } = "early",
            "the period {period} cannot be closed before {ready_ms} (now {now_ms})",
            "结算期尚未届满";
        /// PAY-7: the period has no use.
        Empty { period: u64 } = "empty",
            "nothing was charged in the period {period}", "该结算期没有计费记录";
        /// PAY-8: it is paid already.
        Paid { period: u64 } = "paid",
            "the settlement of the period {period} is paid already", "该结算已支付";
        /// PAY-8: recipients have not paid enough yet.
        Unfunded { fen: u64, payable: u64 } = "unfunded",
            "{fen} fen are to be paid, {payable} have been received for uses",
            "已收款项不足以支付该结算";
        /// PAY-9: the payroll is not for the part of the hospital's patients.
        Part { fen: u64, expected: u64 } = "part",
            "a payroll of {fen} fen, the hospital's patients have earned {expected}",
            "发放清单金额与患者应得金额不符";
        /// PAY-9: the hospital has posted its payroll.
        Distributed { organisation: OrganisationId } = "distributed",
            "`{organisation}` has divided its patients' part already", "该医院已登记发放清单";
    }
}

impl State<'_> {
    /// A contract's settlement.
    pub(crate) fn settlement(
        &self,
        contract: ContractId,
        period: u64,
    ) -> Result<Versioned<Settlement>, Halt> {
        let found = self.latest(&Settlement::id(contract, period))?;
        Ok(found.ok_or(SettlementRefusal::Unknown { period })?)
    }
}
