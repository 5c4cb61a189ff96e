//! Care views: a doctor reads one patient's current records at their source.

use super::key::{self, Domain, Key};
use crate::id::{AccountId, ContractId};
use crate::refusal::refusals;
use crate::template::Template;
use crate::terms::Terms;

/// The first edition of the rules with care views.
pub const CARE_RULES: u64 = 4;

/// The key that exists if a contract lets the receiving hospital import a summary.
pub fn summaries_key(contract: &ContractId) -> Key {
    key::plain(Domain::Contract, contract).in_table(3)
}

/// Whether terms allow care views. A view has no request that could be approved or charged.
pub fn allows_views(terms: &Terms) -> bool {
    matches!(terms.template, Template::TeleConsultation | Template::ReferralExchange)
        && terms.approvals.needed == 0
        && terms.price.fen == 0
}

refusals! {
    /// The reasons to refuse a care view.
    #[non_exhaustive]
    pub enum CareRefusal in "care" {
        /// CARE-1: the contract is not one for care views.
        Terms { contract: ContractId } = "terms",
            "the contract `{contract}` is not a referral or consultation without price and \
             committee",
            "合同不是免费且无需审批的转诊或会诊合同";
        /// CARE-2: the viewer is no active member of staff.
        Viewer { account: AccountId } = "viewer",
            "`{account}` is not an active staff account of another hospital",
            "调阅人不是其他医院的有效员工账户";
        /// CARE-4: the contract is view only.
        Summary { contract: ContractId } = "summary",
            "the contract `{contract}` allows no summary for this purpose", "合同不允许导出摘要";
    }
}
