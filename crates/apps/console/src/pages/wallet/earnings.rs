//! The earnings from the patient's data. The hospital's node reports them, since the ledger does
//! not know who is in a release.

use std::collections::{BTreeMap, btree_map::Entry};

use maud::{Html, html};
use medveil_ledger::state::tariff::Reward;
use medveil_protocol::Earnings;

use super::Patient;
use crate::{
    pages::settlements::{label, yuan},
    parts::{self, Tone},
    visit::{Fault, Visit, part},
};

pub(super) async fn section(visit: &Visit, patient: &Patient) -> Result<Html, Fault> {
    let look = &**visit;
    let title = look.say("Payments for my data", "我的数据收益");
    let found =
        match visit.allowed::<Earnings>(format!("patients/{}/earnings", patient.handle)).await {
            Ok(Some(found)) if found.known && found.items.is_empty() => return Ok(html! {}),
            Ok(Some(found)) => found,
            // Regulators may open a patient's page, but may not see this.
            Ok(None) => return Ok(html! {}),
            // A patient must be able to withdraw while the custodian's file cannot be read.
            Err(_) => {
                let said = look.say("Temporarily unavailable.", "暂时无法读取。");
                return Ok(html! { h2 { (title) } p .empty { (said) } });
            }
        };
    let (mut rows, mut labels) = (Vec::new(), BTreeMap::new());
    for item in &found.items {
        let contract = item.contract.to_string();
        if let Entry::Vacant(unknown) = labels.entry(contract.clone()) {
            unknown.insert(label(visit, &contract).await?);
        }
        let state = match (item.reward == Reward::PremiumDiscount, item.paid) {
            (true, _) => parts::mark(Tone::Good, look.say("premium voucher", "保费抵扣券")),
            (_, true) => parts::mark(
                Tone::Good,
                look.say("paid to your hospital for you", "已拨付至医院代发"),
            ),
            (_, false) => parts::mark(Tone::Waiting, look.say("to be paid", "待支付")),
        };
        rows.push(vec![
            parts::day(item.until_ms),
            html! { a href={ "/contracts/" (part(&contract)) } { bdi { (labels[&contract]) } } },
            html! { (yuan(item.fen)) },
            state,
            html! { code { (item.reference) } },
        ]);
    }
    let has_voucher = found.items.iter().any(|item| item.reward == Reward::PremiumDiscount);
    let columns = [
        (look.say("Settled", "结算日期"), false),
        (look.say("Contract", "合同"), false),
        (look.say("Amount", "金额"), true),
        (look.say("Status", "状态"), false),
        (look.say("Reference", "凭证号"), false),
    ];
    Ok(html! {
        h2 { (title) }
        @if !found.known {
            p .empty { (look.say(
                "To see any payments, sign in at your hospital's own site.",
                "请登录您所在医院的网站查看收益。"
            )) }
        } @else {
            p {
                (look.say("Total: ", "累计：")) strong { (yuan(found.fen)) }
                (look.say(
                    ". This list is not on the ledger. Your hospital keeps it.",
                    "。此明细不上链，由您的医院保管。"
                ))
            }
            (parts::table(look, title, &columns, rows))
            @if has_voucher {
                p { (look.say(
                    "Give the reference of a voucher to the insurer to lower your premium. The \
                     insurer then learns that your data were among those of this contract. You \
                     need not do it.",
                    "向保险机构出示抵扣券的凭证号即可抵扣保费。\
                     保险机构将因此得知该合同的数据中包含您的数据；您可以选择不使用。"
                )) }
            }
        }
    })
}
