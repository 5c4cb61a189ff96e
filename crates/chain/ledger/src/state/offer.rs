//! Offers: requests for a zero-knowledge proof about one patient.

use borsh::{BorshDeserialize, BorshSerialize};
use medveil_facts::{Claim, IssuerKey, MAX_CONDITIONS, POINT_BYTES, Question};
use serde::{Deserialize, Serialize};

use super::Record;
use super::key::Domain;
use crate::bounded::{BoundedList, OpaqueBytes};
use crate::encoding::Canonical as _;
use crate::id::{BoundedText, ChainId, Digest, OrganisationId};
use crate::refusal::refusals;
use crate::vocabulary::Purpose;

/// The longest term of an offer: 30 days.
pub const MAX_TERM_MS: u64 = 30 * 86_400_000;

/// The terms of an offer.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct OfferTerms {
    /// The hospital whose credentials count.
    pub hospital: OrganisationId,
    /// The reason for asking.
    pub purpose: Purpose,
    /// The conditions, such as `HbA1c >= 6.5 %`.
    pub question: BoundedList<BoundedText<160>, 1, MAX_CONDITIONS>,
    /// The commitment to the patient's number. Only the asker and the patient can open it.
    pub subject: OpaqueBytes<POINT_BYTES, POINT_BYTES>,
    /// The time from which no proof is taken.
    pub until_ms: u64,
}

impl OfferTerms {
    /// The question; `None` unless each condition is written in its one spelling.
    pub fn read_question(&self) -> Option<Question> {
        let texts = || self.question.iter().map(BoundedText::as_str);
        let question = Question::parse(texts()).ok()?;
        question.conditions().iter().map(ToString::to_string).eq(texts()).then_some(question)
    }
}

/// An offer. Its id is that of the transaction that made it.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Offer {
    /// The organisation that asks.
    pub asker: OrganisationId,
    /// The terms.
    pub terms: OfferTerms,
    /// The proof that answered it.
    pub proven: Option<Proven>,
}

/// A proof that the nodes have accepted.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Proven {
    /// The transaction that holds it.
    pub transaction: Digest,
    /// The time of its block.
    pub time_ms: u64,
    /// The version of the hospital's key against which it held.
    pub key_version: u64,
}

impl Record for Offer {
    const DOMAIN: Domain = Domain::Offer;
    type Id = Digest;
}

impl Offer {
    /// The claim that a proof for the offer `id` must hold for. `question` is the offer's, and
    /// `issuer` are the hospital's key and accumulator.
    pub fn claim<'a>(
        &self,
        chain: ChainId,
        id: Digest,
        question: &'a Question,
        issuer: &'a (IssuerKey, [u8; POINT_BYTES]),
    ) -> Claim<'a> {
        let parts: [&[u8]; 4] = [&chain.0, &id.0, self.asker.padded(), &self.terms.encode()];
        Claim {
            context: Digest::of("medveil/proof-offer/1", &parts).0,
            question,
            subject: self.terms.subject.as_ref().try_into().expect("the type fixes the size"),
            key: &issuer.0,
            accumulator: issuer.1,
        }
    }
}

refusals! {
    /// The reasons to refuse an offer, or to leave its proof unchecked.
    pub enum ProofRefusal in "proof" {
        /// PRF-3: the question cannot be read, or the subject is no point.
        Malformed {} = "malformed",
            "invalid statement or subject", "问题或其对象的格式不正确";
        /// PRF-3: the end is past, or more than 30 days away.
        Term { until_ms: u64, now_ms: u64 } = "term",
            "the offer would end at {until_ms}, which is not within 30 days after {now_ms}",
            "有效期须在今后 30 天之内";
        /// PRF-4: there is no such offer.
        Unknown { offer: Digest } = "unknown",
            "there is no offer {offer}", "证明请求不存在";
        /// PRF-4: another organisation made the offer.
        NotYours { asker: OrganisationId } = "not_yours",
            "only `{asker}` may submit a proof for this offer", "只有提问机构可以提交此证明";
        /// PRF-4: the offer has its proof.
        Answered { since: u64 } = "answered",
            "the offer was answered at height {since}", "该证明请求已得到证明";
        /// PRF-4: the offer has ended.
        Expired { until_ms: u64, now_ms: u64 } = "expired",
            "the offer ended at {until_ms} (now {now_ms})", "证明请求已过期";
        /// PRF-4: the hospital has revoked credentials or replaced its key since the proof was
        /// made.
        Outdated { latest: u64, got: u64 } = "outdated",
            "the proof is for version {got} of the hospital's key, which is at {latest}",
            "证明生成之后，医院吊销过凭证或更换过密钥";
        /// PRF-6: the block has checked all the proofs that it may.
        Busy {} = "busy",
            "this block's proof limit is reached; submit it again",
            "本区块核验的证明已达上限，请重新提交";
    }
}
