//! The terms of a data-use contract, and the checks for contradictions between them.
//!
//! Everybody reads the terms in the same way, since they are data. Anything that they cannot
//! express is not enforced. So a contract is refused with a named reason if its terms contradict
//! each other, or promise something that the ledger cannot enforce.

use std::collections::BTreeMap;

use borsh::{BorshDeserialize, BorshSerialize};
use serde::{Deserialize, Serialize};

use crate::answer_rules::AnswerPlan;
use crate::bounded::BoundedSet;
use crate::id::{DatasetId, Digest, OrganisationId};
use crate::refusal::refusals;
use crate::role::vocabulary;
use crate::template::Template;
use crate::vocabulary::{
    Condition, DataClass, DataClasses, Purpose, Purposes, Recipients, StudyId,
};

/// The terms of a contract: the permitted uses of data, the recipients and the conditions.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Terms {
    /// The template of the contract.
    pub template: Template,
    /// The study that it belongs to.
    pub study: Option<StudyId>,
    /// The datasets. Their owners must countersign, except the publisher.
    pub datasets: BoundedSet<DatasetId, 1, 32>,
    /// The permitted purposes.
    pub purposes: Purposes,
    /// The conditions.
    pub conditions: BoundedSet<Condition, 0, 16>,
    /// The permitted recipients.
    pub recipients: Recipients,
    /// The classes of data.
    pub classes: DataClasses,
    /// Whether commercial uses are allowed.
    pub commercial: bool,
    /// The patients whose data may be used: those who consented, those who did not object, or all
    /// under a waiver.
    pub consent: ConsentMode,
    /// The consequence for a release if a consent that it may depend on is withdrawn.
    pub on_withdrawal: OnWithdrawal,
    /// Digest of the de-identification plan (its canonical JSON).
    pub plan: Digest,
    /// The release model.
    pub release: ReleaseModel,
    /// The highest risk of re-identification that a release may have, in parts per million.
    pub max_risk_ppm: u32,
    /// The smallest number of patients in a release.
    pub min_cohort: u32,
    /// Privacy loss, in millionths of epsilon.
    pub epsilon: Epsilon,
    /// The price of a grant.
    pub price: Price,
    /// The limits on the number of requests.
    pub rate: RateLimit,
    /// The times.
    pub term: Term,
    /// The approvals that a request needs.
    pub approvals: Approvals,
    /// Bounds of a regulatory sandbox, if it is in one.
    pub sandbox: Option<Sandbox>,
    /// Whether data may leave the country.
    pub export: ExportRule,
}

/// The legal basis for the use of patients' data.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub enum ConsentMode {
    /// Only patients whose consents cover the use.
    Required,
    /// All patients without a consent that denies the use.
    OptOut,
    /// All patients, since an ethics committee or the law allows it.
    Waiver {
        /// Digest of the decision.
        ethics: Digest,
    },
}

vocabulary! {
    /// The consequence for releases if a consent is withdrawn. In every case the present version
    /// can no longer be accessed.
    OnWithdrawal {
        /// The owner posts a new version without the patient.
        Refresh = 0, "refresh", "重新发布";
        /// Everybody who holds the release destroys it.
        Destroy = 1, "destroy", "销毁";
    }
}

vocabulary! {
    /// The release models (GB/T 37964-2019, clause 6.5, and view only).
    ReleaseModel {
        /// To anyone.
        Public = 0, "public", "完全公开共享";
        /// To recipients under a contract.
        Controlled = 1, "controlled", "受控公开共享";
        /// Only the results of computations are released.
        Enclave = 2, "enclave", "领地公开共享";
        /// Visible on a screen, for a limited time.
        ViewOnly = 3, "view-only", "仅供查看";
    }
}

/// Privacy loss, in millionths of epsilon.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Epsilon {
    /// The limit for a request.
    pub per_request: u64,
    /// The limit under the contract, over all requests, recipients and hospitals.
    pub total: u64,
    /// The limit for a recipient, over all contracts of the consortium.
    pub per_recipient: u64,
}

/// The price of a grant in fen, and its distribution.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Price {
    /// The price in fen.
    pub fen: u64,
    /// The shares of organisations, in parts of ten thousand.
    pub organisations: BTreeMap<OrganisationId, u16>,
    /// The share of the patients whose data is released.
    pub patients: u16,
}

impl Price {
    /// A price of zero.
    pub fn free() -> Self {
        Price { fen: 0, organisations: BTreeMap::new(), patients: 0 }
    }
}

/// The number of requests that are accepted in a period.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct RateLimit {
    /// The limit for an account.
    pub per_account: u32,
    /// The limit for an organisation.
    pub per_organisation: u32,
    /// The period, in milliseconds.
    pub window_ms: u64,
}

/// Times and durations in milliseconds. Times count from 1970.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Term {
    /// The time from which requests are accepted.
    pub from_ms: u64,
    /// The end of the contract. Nothing is accessed after it.
    pub until_ms: u64,
    /// The duration of a grant.
    pub access_ms: u64,
    /// The time limit for a destruction.
    pub destroy_ms: u64,
}

/// A data access committee. `needed` of its organisations must approve a request. If it is 0, the
/// rules alone decide.
#[derive(Clone, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Approvals {
    /// The organisations that vote.
    pub committee: BoundedSet<OrganisationId, 0, 16>,
    /// The number of approvals needed.
    pub needed: u8,
}

/// The limits of a regulatory sandbox.
#[derive(
    Clone, Copy, Debug, PartialEq, Eq, BorshSerialize, BorshDeserialize, Serialize, Deserialize,
)]
#[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
#[cfg_attr(feature = "schema", schemars(rename = "SandboxBounds"))]
#[serde(deny_unknown_fields, rename_all = "kebab-case")]
pub struct Sandbox {
    /// The most organisations that may take part.
    pub participants: u32,
    /// The maximum number of records that may be released, over all releases.
    pub records: u64,
    /// The end of the sandbox.
    pub until_ms: u64,
}

vocabulary! {
    /// Whether data may leave the country (Data Security Law, Art. 31 and 36; Measures for Security
    /// Assessment of Data Export, 2022).
    #[cfg_attr(feature = "schema", schemars(rename = "ExportPermission"))]
    ExportRule {
        /// Data must stay in the country.
        Forbidden = 0, "forbidden", "不得出境";
        /// Data may leave with an assessment that the request names.
        Assessed = 1, "assessed", "经安全评估可出境";
    }
}

refusals! {
    /// The reasons why terms are refused.
    pub enum TermsRefusal in "contract" {
        /// CTR-4: the term is invalid or over.
        Term { from_ms: u64, until_ms: u64, now_ms: u64 } = "term",
            "a term from {from_ms} until {until_ms} at {now_ms}: it must end after it begins, and \
             in the future",
            "合同期限不当";
        /// CTR-4: grants that do not last, or outlast the contract.
        AccessTime { access_ms: u64, term_ms: u64 } = "access_time",
            "grants of {access_ms} milliseconds under a contract of {term_ms}",
            "授权时长与合同期限矛盾";
        /// CTR-4: commercial purposes without commercial use.
        CommercialPurpose { purpose: Purpose } = "commercial_purpose",
            "`{purpose}` is commercial, and commercial uses are not allowed",
            "商业目的与非商业条款矛盾";
        /// CTR-4: two terms exclude each other.
        Condition { condition: Condition, term: String } = "condition",
            "the condition `{condition}` contradicts {term}", "附加条件与其他条款矛盾";
        /// CTR-4: a waiver is not for gain.
        CommercialWaiver {} = "commercial_waiver",
            "commercial use requires consent",
            "豁免知情同意的数据不得商用";
        /// CTR-4: what is public cannot be destroyed, limited or taken back.
        PublicRelease { term: String } = "public_release",
            "a public release contradicts {term}", "公开发布与其他条款矛盾";
        /// CTR-4: the highest risk.
        Risk { max_risk_ppm: u32, limit_ppm: u32, release: ReleaseModel } = "risk",
            "a risk of {max_risk_ppm} parts per million, at most {limit_ppm} are allowed for \
             `{release}`",
            "风险阈值超出发布方式的上限";
        /// CTR-4: cohorts too small to hide in.
        Cohort { min_cohort: u32, least: u32 } = "cohort",
            "a cohort of {min_cohort}, at least {least} are required", "最少患者数过低";
        /// CTR-4: one request could spend more than all.
        Epsilon { per_request: u64, total: u64, per_recipient: u64 } = "epsilon",
            "{per_request} millionths of epsilon for a request, {total} for all, {per_recipient} \
             for a recipient",
            "隐私预算条款矛盾";
        /// CTR-4: shares that do not add up.
        Split { sum: u64, expected: u64 } = "split",
            "the shares are {sum} parts of ten thousand, expected {expected}", "收益分配比例不符";
        /// CTR-4: no request could ever be taken.
        Rate { per_account: u32, per_organisation: u32, window_ms: u64 } = "rate",
            "{per_account} requests of an account and {per_organisation} of an organisation in \
             {window_ms} milliseconds",
            "频率限制不当";
        /// CTR-4: more approvals than voters.
        Committee { needed: u64, members: u64 } = "committee",
            "{needed} approvals of {members} organisations", "审批人数与委员会不符";
        /// CTR-4: a sandbox without room.
        Sandbox { participants: u32, records: u64, until_ms: u64, now_ms: u64 } = "sandbox",
            "a sandbox of {participants} participants and {records} records until {until_ms} at \
             {now_ms}",
            "监管沙盒条款不当";
        /// CTR-5: a term that the template fixes.
        Template { template: Template, term: String } = "template",
            "the template `{template}` fixes {term}", "与合同模板的固定条款不符";
    }
}

/// The highest allowed risk for each release model, in parts per million. It is 0.09 for public
/// data (a cell size of 11: EMA Policy 0070; CMS), 0.2 under a contract (5), and 0.33 if data does
/// not leave (3) (El Emam, *Guide to the De-Identification of Personal Health Information*, 2013,
/// ch. 16). View only is for one patient whom the doctor treats, so nothing is hidden.
const fn risk_limit_ppm(release: ReleaseModel) -> u32 {
    match release {
        ReleaseModel::Public => 90_910,
        ReleaseModel::Controlled => 200_000,
        ReleaseModel::Enclave => 333_334,
        ReleaseModel::ViewOnly => 1_000_000,
    }
}

/// The smallest cohort that a contract may allow, if it releases data of many patients.
const MIN_COHORT: u32 = 5;

/// The whole price, in parts of ten thousand.
pub(crate) const WHOLE: u64 = 10_000;

impl Terms {
    /// Whether each release is about one patient. The doctor who treats the patient sees it.
    pub fn is_about_one_patient(&self) -> bool {
        self.release == ReleaseModel::ViewOnly
    }

    /// Refuses terms that contradict each other at this time (CTR-4, CTR-5).
    ///
    /// # Errors
    /// [`TermsRefusal`]: the first contradiction.
    pub fn check(&self, now_ms: u64) -> Result<(), TermsRefusal> {
        self.check_as(false, now_ms)
    }

    /// HST-2: whether these terms keep records at a host.
    pub(crate) fn can_be_hosted(&self) -> bool {
        self.release == ReleaseModel::Enclave
            && self.export == ExportRule::Forbidden
            && AnswerPlan::parse(self.plan).is_none()
    }

    /// Like [`Terms::check`], for a contract that may be hosted (HST-2).
    pub fn check_as(&self, is_hosted: bool, now_ms: u64) -> Result<(), TermsRefusal> {
        self.check_times(now_ms)?;
        self.check_uses()?;
        self.check_conditions()?;
        self.check_privacy(is_hosted)?;
        self.check_price()?;
        let RateLimit { per_account, per_organisation, window_ms } = self.rate;
        if per_account == 0 || per_organisation < per_account || window_ms == 0 {
            return Err(TermsRefusal::Rate { per_account, per_organisation, window_ms });
        }
        let (needed, members) =
            (u64::from(self.approvals.needed), self.approvals.committee.len() as u64);
        // The organisations of such a committee would wrongly expect to be asked.
        if needed > members || (needed == 0 && members > 0) {
            return Err(TermsRefusal::Committee { needed, members });
        }
        self.template.check(self)
    }

    fn check_times(&self, now_ms: u64) -> Result<(), TermsRefusal> {
        let Term { from_ms, until_ms, access_ms, .. } = self.term;
        if from_ms >= until_ms || until_ms <= now_ms {
            return Err(TermsRefusal::Term { from_ms, until_ms, now_ms });
        }
        let term_ms = until_ms - from_ms;
        if access_ms == 0 || access_ms > term_ms {
            return Err(TermsRefusal::AccessTime { access_ms, term_ms });
        }
        match self.sandbox {
            Some(Sandbox { participants, records, until_ms, .. })
                if participants == 0
                    || records == 0
                    || until_ms <= now_ms
                    || until_ms > self.term.until_ms =>
            {
                Err(TermsRefusal::Sandbox { participants, records, until_ms, now_ms })
            }
            _ => Ok(()),
        }
    }

    fn check_uses(&self) -> Result<(), TermsRefusal> {
        if let Some(purpose) =
            self.purposes.iter().find(|purpose| purpose.is_commercial() && !self.commercial)
        {
            return Err(TermsRefusal::CommercialPurpose { purpose: *purpose });
        }
        if self.commercial && matches!(self.consent, ConsentMode::Waiver { .. }) {
            return Err(TermsRefusal::CommercialWaiver {});
        }
        if self.release != ReleaseModel::Public {
            return Ok(());
        }
        let contradicted = if self.on_withdrawal == OnWithdrawal::Destroy {
            "destruction on withdrawal"
        } else if self.sandbox.is_some() {
            "the sandbox"
        } else if self.recipients != Recipients::anyone() {
            "limited recipients"
        } else if self.classes.contains(&DataClass::Restricted)
            || self.classes.contains(&DataClass::Notes)
        {
            "the classes `restricted` and `notes`"
        } else if self.price.fen > 0 {
            "a price"
        } else {
            return Ok(());
        };
        Err(TermsRefusal::PublicRelease { term: contradicted.into() })
    }

    fn check_conditions(&self) -> Result<(), TermsRefusal> {
        use Condition::*;
        let within =
            |broader: Purpose| self.purposes.iter().any(|purpose| purpose.is_within(broader));
        for condition in self.conditions.iter() {
            let contradicted = match condition {
                NonCommercial | NotForProfitNonCommercial if self.commercial => "commercial use",
                Geographical if self.export != ExportRule::Forbidden => "the rule of export",
                ApprovedUser if self.approvals.needed == 0 => "that nobody approves",
                ApprovedProject if self.study.is_none() => "that it is of no study",
                ApprovedInstitution if !self.recipients.are_named() => "recipients by role",
                NoMethods if within(Purpose::MethodDevelopment) => {
                    "the purpose `method-development`"
                }
                NoAncestry if within(Purpose::AncestryResearch) => {
                    "the purpose `ancestry-research`"
                }
                GeneticStudiesOnly
                    if !self.purposes.iter().all(|p| p.is_within(Purpose::GeneticResearch)) =>
                {
                    "purposes outside of `genetic-research`"
                }
                _ => continue,
            };
            return Err(TermsRefusal::Condition {
                condition: *condition,
                term: contradicted.into(),
            });
        }
        Ok(())
    }

    fn check_privacy(&self, is_hosted: bool) -> Result<(), TermsRefusal> {
        let (max_risk_ppm, release) = (self.max_risk_ppm, self.release);
        let limit_ppm = if is_hosted { 1_000_000 } else { risk_limit_ppm(release) };
        if max_risk_ppm > limit_ppm {
            return Err(TermsRefusal::Risk { max_risk_ppm, limit_ppm, release });
        }
        let least = if self.is_about_one_patient() { 1 } else { MIN_COHORT };
        if self.min_cohort < least {
            return Err(TermsRefusal::Cohort { min_cohort: self.min_cohort, least });
        }
        let Epsilon { per_request, total, per_recipient } = self.epsilon;
        if per_request > total || per_request > per_recipient {
            return Err(TermsRefusal::Epsilon { per_request, total, per_recipient });
        }
        Ok(())
    }

    fn check_price(&self) -> Result<(), TermsRefusal> {
        let Price { fen, organisations, patients } = &self.price;
        let sum =
            organisations.values().copied().map(u64::from).sum::<u64>() + u64::from(*patients);
        let expected = if *fen > 0 { WHOLE } else { 0 };
        if sum == expected && organisations.len() <= 64 {
            Ok(())
        } else {
            Err(TermsRefusal::Split { sum, expected })
        }
    }
}
