//! Tariffs with their balances, and settlements.

use std::collections::BTreeMap;

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{
    action::SettlementClose,
    fen,
    state::{
        contract::Contract,
        settlement::Settlement,
        tariff::{Reward, Tariff},
    },
};
use medveil_protocol::{List, Record, TariffRecord};

use super::ledger::evidence;
use crate::{
    Console,
    actor::Actor,
    names::Names,
    parts::{self, Tone},
    signing::{self, Asked, unreadable},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/settlements", get(list))
        .route("/settlements/{id}", get(settlement))
        .route("/tariffs/{id}", get(tariff))
        .route("/tariffs/{id}/close", get(close))
}

/// An amount of fen, in yuan.
pub(super) fn yuan(amount: u64) -> String {
    format!("¥\u{a0}{}", fen::yuan(amount))
}

/// The label of a contract.
pub(super) async fn label(visit: &Visit, contract: &str) -> Result<String, Fault> {
    let found = visit.get::<Record<Contract>>(format!("contracts/{}", part(contract))).await?;
    Ok(found.value.label.to_string())
}

/// The tariff's addition to the terms of a contract, if the visitor may read it.
pub(super) async fn of_contract(visit: &Visit, contract: &str) -> Result<Html, Fault> {
    let tariff = visit.allowed::<TariffRecord>(format!("tariffs/{}", part(contract))).await?;
    Ok(html! {
        @if let Some(tariff) = tariff {
            p {
                (visit.say(
                    "Uses are charged. Each access also costs ", "本合同的使用将计费，每次访问另收 "
                ))
                (yuan(tariff.value.access_fen)) (visit.say(". ", "。"))
                a href={ "/tariffs/" (part(contract)) } {
                    (visit.say("Tariff and balances", "计费标准与余额"))
                }
            }
        }
    })
}

fn state(look: &Look, settlement: &Settlement) -> Html {
    match settlement.paid.is_none() {
        true => parts::mark(Tone::Waiting, look.say("to be paid", "待支付")),
        false => parts::mark(Tone::Good, look.say("paid", "已支付")),
    }
}

fn reward<'a>(look: &Look, reward: Reward) -> &'a str {
    match reward {
        Reward::PremiumDiscount => look.say("premium discount", "保费折扣"),
        Reward::Payment => look.say("cash payment", "现金支付"),
    }
}

async fn list(visit: Visit) -> Result<Response, Fault> {
    let cursor = visit.parameter("cursor").map(|cursor| format!("&cursor={}", part(cursor)));
    let list = visit
        .get::<List<Record<Settlement>>>(format!(
            "settlements?limit=50{}",
            cursor.unwrap_or_default()
        ))
        .await?;
    let (tariffs, names) =
        (visit.all::<Record<Tariff>>("tariffs", |_| true).await?, Names::ask(&visit).await?);
    // Every settlement has a tariff, whose id is that of its contract.
    let mut labels = BTreeMap::new();
    for tariff in &tariffs {
        labels.insert(tariff.id.clone(), label(&visit, &tariff.id).await?);
    }
    let named = |id: &str| {
        html! { @match labels.get(id) {
            Some(label) => bdi { (label) },
            None => (parts::id(id)),
        } }
    };
    let look = &*visit;
    let columns = [
        (look.say("Closed", "结算时间"), false),
        (look.say("Contract", "合同"), false),
        (look.say("Period", "结算期"), true),
        (look.say("Uses", "使用次数"), true),
        (look.say("Amount", "金额"), true),
        (look.say("Status", "状态"), false),
    ];
    let rows = list.items.iter().map(|item| {
        let (value, contract) = (&item.value, item.value.contract.to_string());
        vec![
            html! {
                a href={ "/settlements/" (part(&item.id)) } {
                    (parts::time(value.until_ms))
                }
            },
            html! { a href={ "/contracts/" (part(&contract)) } { (named(&contract)) } },
            html! { (parts::number(value.period)) },
            html! { (parts::number(value.uses)) },
            html! { (yuan(value.fen)) },
            state(look, value),
        ]
    });
    let of_tariffs = [
        (look.say("Contract", "合同"), false),
        (look.say("Cleared by", "清算机构"), false),
        (look.say("Fee per access", "单次访问费"), true),
        (look.say("Patient reward", "患者收益"), false),
    ];
    let tariffs = tariffs.iter().map(|item| {
        let (id, value) = (item.id.clone(), &item.value);
        vec![
            html! { a href={ "/tariffs/" (part(&id)) } { (named(&id)) } },
            names.link(value.clearer),
            html! { (yuan(value.access_fen)) },
            html! { (reward(look, value.reward)) },
        ]
    });
    let (title, second) = (look.say("Settlements", "结算"), look.say("Tariffs", "计费标准"));
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead { (look.say(
            "Each use is charged when it is recorded, and the fee is split as the contract \
             specifies. Payments go through a bank.",
            "每次使用在上链时即计费，并按合同约定的比例分成。资金始终存放于银行。"
        )) }
        (parts::table(look, title, &columns, rows))
        (parts::next(look, &list, &[]))
        h2 { (second) }
        (parts::table(look, second, &of_tariffs, tariffs))
    }))
}

async fn settlement(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.get::<Record<Settlement>>(format!("settlements/{}", part(&id))).await?;
    let (look, value) = (&*visit, &found.value);
    let (label, names) =
        (label(&visit, &value.contract.to_string()).await?, Names::ask(&visit).await?);
    let columns = [
        (look.say("Payee", "收款方"), false),
        (look.say("For", "款项"), false),
        (look.say("Amount", "金额"), true),
    ];
    let own = value.organisations.iter().map(|(&payee, &fen)| {
        vec![
            names.link(payee),
            html! { (look.say("own share", "机构分成")) },
            html! { (yuan(fen)) },
        ]
    });
    let patients = value.patients.iter().map(|(&hospital, share)| {
        let divided = if value.payrolls.contains_key(&hospital) {
            parts::mark(Tone::Good, look.say("allocated", "已分配"))
        } else {
            parts::mark(Tone::Waiting, look.say("not yet allocated", "尚未分配"))
        };
        let what = html! { span { (look.say("patients' share", "患者分成")) " " (divided) } };
        vec![names.link(hospital), what, html! { (yuan(share.fen)) }]
    });
    let (contract, period) = (value.contract.to_string(), value.period.to_string());
    let title = format!("{label}, {}{period}", look.say("period ", "结算期 "));
    let fact = |en, zh, value: Html| (look.say(en, zh).to_owned(), value);
    Ok(visit.page(title.clone()).body(html! {
        p .kicker { (look.say("Settlement", "结算")) }
        h1 { bdi { (title) } }
        (parts::facts([
            fact("Amount", "金额", html! { (yuan(value.fen)) " " (state(look, value)) }),
            fact("Uses", "使用次数", html! { (parts::number(value.uses)) }),
            fact("From", "开始时间", parts::time(value.from_ms)),
            fact("Until", "结束时间", parts::time(value.until_ms)),
            fact("Cleared by", "清算机构", names.link(value.clearer)),
            fact("Patient reward", "患者收益", html! { (reward(look, value.reward)) }),
        ]))
        (parts::table(look, &title, &columns, own.chain(patients)))
        h2 { (look.say("Export the payment file", "导出银行付款文件")) }
        pre .said {
            "medveil settlement export " (contract) " " (period) " --for bank --out bank.csv"
        }
        p .links {
            a href={ "/tariffs/" (part(&contract)) } {
                (look.say("Tariff and balances", "计费标准与余额"))
            }
        }
        (evidence(look, &format!("/api/v1/settlements/{}", part(&id))))
    }))
}

async fn tariff(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.get::<TariffRecord>(format!("tariffs/{}", part(&id))).await?;
    let (label, names) = (label(&visit, &found.id).await?, Names::ask(&visit).await?);
    let (look, value, book) = (&*visit, &found.value, &found.extra.book.book);
    let columns = [
        (look.say("Recipient", "接收方"), false),
        (look.say("Paid in", "已入账"), true),
        (look.say("Charged", "已计费"), true),
        (look.say("Balance", "余额"), true),
    ];
    let rows = book.balances.iter().map(|(&payer, balance)| {
        let (paid_in, charged) = (balance.paid_in, balance.charged);
        vec![
            names.link(payer),
            html! { (yuan(balance.paid_in)) },
            html! { (yuan(balance.charged)) },
            html! { @if charged > paid_in { "−" } (yuan(paid_in.abs_diff(charged))) },
        ]
    });
    let (period, balances) = (&book.period, look.say("Balances", "余额"));
    let fact = |en, zh, value: Html| (look.say(en, zh).to_owned(), value);
    Ok(visit.page(label.clone()).body(html! {
        p .kicker { (look.say("Tariff", "计费标准")) }
        h1 { bdi { (label) } }
        (parts::facts([
            fact("Contract", "合同", parts::link("contract", &found.id)),
            fact("Cleared by", "清算机构", names.link(value.clearer)),
            fact("Fee per access", "单次访问费", html! { (yuan(value.access_fen)) }),
            fact("Credit limit", "接收方信用额度", html! { (yuan(value.credit_fen)) }),
            fact("Patient reward", "患者收益", html! { (reward(look, value.reward)) }),
            fact(
                "Minimum period", "最短结算期", html! { (parts::span(look, value.period_ms)) }
            ),
        ]))
        h2 { (look.say("Current period ", "当前结算期 ")) (parts::number(period.number)) }
        (parts::facts([
            fact("Since", "开始时间", parts::time(period.from_ms)),
            fact("Uses", "使用次数", html! { (parts::number(period.uses)) }),
            fact("Amount", "金额", html! { (yuan(period.fen)) }),
        ]))
        @if period.uses != 0 {
            p .next {
                a .button href={ "/tariffs/" (part(&id)) "/close" } {
                    (look.say("Close the period", "结算本期"))
                }
            }
        }
        h2 { (balances) }
        (parts::table(look, balances, &columns, rows))
        (evidence(look, &format!("/api/v1/tariffs/{}", part(&id))))
    }))
}

/// Asks for the signature under the settlement of the open period.
async fn close(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.get::<TariffRecord>(format!("tariffs/{}", part(&id))).await?;
    let actor = Actor::for_action(&visit, "settlement.close").await?;
    let (look, open) = (&*visit, &found.extra.book.book.period);
    let contract = id.parse().map_err(|_| unreadable(&visit))?;
    let period = open.number;
    let label = label(&visit, &found.id).await?;
    let asked = Asked {
        title: look.say("Close the period", "结算本期"),
        words: html! {
            p .sentence {
                bdi { (label) }
                (look.say(", period ", "，结算期 ")) (period) ": " (yuan(open.fen))
            }
            p { (look.say(
                "This finalises the amounts due so far, and starts the next period.",
                "此操作将确定迄今所有使用的各方应得金额，并开始下一结算期。"
            )) }
        },
        signers: actor.accounts,
        back: format!("/tariffs/{}", part(&id)),
        at_once: false,
    };
    signing::ask(&visit, SettlementClose { contract, period }, asked).await
}
