//! Contracts, and their terms in plain words.

use std::collections::BTreeSet;

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_deid_core::plan::{self, Plan, builtin};
use medveil_ledger::{
    ContractId, Digest, ObjectRef,
    answer_rules::{AnswerPlan, Preset},
    state::assumptions::{Assumptions, Knowledge},
    state::contract::Contract,
    terms::{ConsentMode, ExportRule, OnWithdrawal, ReleaseModel, Terms},
};
use medveil_protocol::{Event, List, ListedContract, Record};

use super::{ledger::evidence, standing, views};
use crate::{
    Console,
    actor::{self, Actor},
    fields::decimal,
    names::Names,
    parts,
    signing::unreadable,
    titles,
    visit::{Fault, Look, Visit, part},
    words,
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/contracts", get(contracts)).route("/contracts/{id}", get(contract))
}

/// Words of a vocabulary, with commas.
pub(super) fn list(
    look: &Look,
    words: &BTreeSet<impl ToString>,
    name: fn(&Look, &str) -> String,
) -> String {
    let names = words.iter().map(|word| name(look, &word.to_string()));
    names.collect::<Vec<_>>().join(look.say(", ", "、"))
}

/// A contract's purposes and recipients, in one line.
pub(super) fn purpose_and_recipients(look: &Look, names: &Names, terms: &Terms) -> Html {
    let recipients = &terms.recipients;
    let roles = list(look, recipients.roles(), words::role);
    html! {
        (look.say("Purposes: ", "用途："))
        strong { (list(look, &terms.purposes, words::purpose)) }
        (look.say(". Recipients: ", "；使用方："))
        (roles)
        @if !recipients.organisations().is_empty() {
            @if !roles.is_empty() { (look.say(", ", "、")) }
            (names.links(recipients.organisations()))
        }
        (look.say(".", "。"))
        @if terms.commercial {
            " " (look.say("Commercial use is allowed.", "允许商业使用。"))
        }
    }
}

async fn contracts(visit: Visit) -> Result<Response, Fault> {
    let cursor = visit.parameter("cursor").map(|cursor| format!("&cursor={}", part(cursor)));
    let list = visit
        .get::<List<ListedContract>>(format!("contracts?limit=50{}", cursor.unwrap_or_default()))
        .await?;
    let names = Names::ask(&visit).await?;
    let look = &*visit;
    let columns = [
        (look.say("Contract", "合同"), false),
        (look.say("Offered by", "订立机构"), false),
        (look.say("Purpose", "用途"), false),
        (look.say("Status", "状态"), false),
        (look.say("Ends", "有效期至"), false),
    ];
    let rows = list.items.iter().map(|item| {
        let value = &item.value;
        let terms = &value.terms;
        vec![
            parts::link("contract", &item.id),
            names.link(item.organisation()),
            html! { (self::list(look, &terms.purposes, words::purpose)) },
            views::mark(look, item.extra.stage),
            parts::day(terms.term.until_ms),
        ]
    });
    let title = look.say("Contracts", "合同");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead {
            (look.say(
                "A contract sets who may use which data, and for what. Every application is \
                 checked against it.",
                "合同规定数据的使用方、用途和保护要求，每项申请都须符合合同条款。"
            ))
        }
        @if look.viewer.has("steward") || look.viewer.trusted {
            p { a .button href="/contracts/new" { (look.say("New contract", "新建合同")) } }
        }
        (parts::table(look, title, &columns, rows))
        (parts::next(look, &list, &[]))
    }))
}

async fn contract(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.get::<Record<Contract>>(format!("contracts/{}", part(&id))).await?;
    let (look, value) = (&*visit, &found.value);
    let id: ContractId = found.id.parse().map_err(|_| unreadable(&visit))?;
    let names = Names::ask(&visit).await?;
    let datasets = super::datasets::links(&visit, &names, &value.terms.datasets).await?;
    let path = format!("events?limit=100&kind=request.submitted&about=contract/{id}");
    let requests = visit.allowed::<List<Event>>(path).await?.unwrap_or_default();
    let actor = Actor::find(&visit, visit.parameter(actor::CHOSEN).unwrap_or_default()).await?;
    let account = views::account(actor.as_ref());
    let view = views::with_duties(&visit, ObjectRef::contract(id), account).await?;
    let steps = standing::section(look, (id, value), &view, actor.as_ref());
    let extension = super::extensions::section(&visit, &names, (id, value), actor.as_ref()).await?;
    let oversight = super::freezes::actions(&visit, ObjectRef::contract(id)).await?;
    let tariff = super::settlements::of_contract(&visit, &found.id).await?;
    let is_hosted = super::hosting::find(&visit, id).await?.is_some();
    let assumptions = assumptions(&visit, &found).await?;
    let title = titles::of(&visit, &format!("contract/{id}")).await;
    Ok(visit.page(title.clone()).body(html! {
        p .kicker { (names.link(value.organisation)) }
        h1 { bdi { (title) } }
        p { (views::mark(look, view.stage)) " " (names.links(&value.awaiting)) }
        (views::duties(look, &view.duties))
        (terms(look, &names, &value.terms, is_hosted))
        (assumptions)
        (policy(look, value.policy.as_deref().unwrap_or_default()))
        (tariff)
        (steps)
        (extension)
        (oversight)
        @if visit.viewer.trusted { (actor::choice(look, &names, actor.as_ref())) }
        h2 { (look.say("Datasets", "数据集")) }
        (datasets)
        @if !requests.items.is_empty() {
            h2 { (look.say("Applications", "申请")) }
            (super::trail::entries(look, &requests.items, None))
        }
        p .note { (look.say("Identifier: ", "标识：")) (value.organisation) "/" (value.label) }
        (evidence(look, &format!("/api/v1/contracts/{id}")))
    }))
}

/// The name of a de-identification plan, or of the disclosure rules for queries.
pub(super) fn plan_name(look: &Look, plan: Digest) -> &'static str {
    match AnswerPlan::parse(plan) {
        Some(AnswerPlan::Exact(rules)) => match rules.preset {
            Preset::Cms => look.say("Hide counts up to 10 (CMS)", "隐藏 10 人及以下的计数（CMS）"),
            Preset::Essnet => {
                look.say("Hide counts below 10 (ESSnet)", "隐藏不足 10 人的计数（ESSnet）")
            }
            Preset::Datashield => {
                look.say("Hide counts below 3 (DataSHIELD)", "隐藏不足 3 人的计数（DataSHIELD）")
            }
            Preset::Opensafely => {
                look.say("Round counts to 5 (OpenSAFELY)", "计数按 5 取整（OpenSAFELY）")
            }
        },
        Some(_) => {
            look.say("Add noise to each figure (cell key)", "对每个数值加入扰动（单元格密钥法）")
        }
        None => match builtin::in_any_version(&plan.0) {
            Some(found) => found.title.in_language(look.language),
            None => super::hosting::plan_name(look, plan)
                .unwrap_or_else(|| look.say("Custom plan", "自定义方案")),
        },
    }
}

/// What a contract assumes about its recipients, and demands of its sources.
pub(super) async fn assumptions(visit: &Visit, contract: &Record<Contract>) -> Result<Html, Fault> {
    let (id, terms) = (&contract.id, &contract.value.terms);
    if let Some(hosting) = super::hosting::find(visit, id).await? {
        return Ok(super::hosting::terms(visit, &hosting));
    }
    let path = format!("contracts/{id}/assumptions");
    let found = visit.find::<Record<Assumptions>>(path).await?;
    let plan = match AnswerPlan::parse(terms.plan) {
        None => super::catalogue::plan(visit, id, terms).await.ok().flatten(),
        Some(_) => None,
    };
    Ok(premises(visit, found.map(|found| found.value), plan.as_deref()))
}

/// The same in words. Unless the contract states assumptions, those of its plan apply.
pub(super) fn premises(look: &Look, stated: Option<Assumptions>, plan: Option<&Plan>) -> Html {
    let of_plan = plan.map(|plan| medveil_report::knowledge(plan::Knowledge::assumed_by(plan)));
    let known = stated.map(|stated| known(look, stated.knows));
    let facts = [
        (
            look.say("The risk limit assumes that recipients know", "风险上限假定接收方已知"),
            known.or(of_plan.map(|known| known.in_language(look.language))),
        ),
        (
            look.say("Controls that recipients must have", "接收方须具备的安全控制"),
            stated.map(|stated| look.say(stated.controls.name(), stated.controls.chinese())),
        ),
    ];
    let facts =
        facts.map(|(label, value)| value.map(|value| (label.to_owned(), html! { (value) })));
    html! { @if stated.is_some() || plan.is_some() { (parts::facts(facts.into_iter().flatten())) } }
}

fn known(look: &Look, knows: Knowledge) -> &'static str {
    let english = match knows {
        Knowledge::Demographics => "A patient's demographics",
        Knowledge::OneVisit => "A patient's demographics and one visit",
        _ => "A patient's demographics and every visit",
    };
    look.say(english, knows.chinese())
}

/// A contract's Cedar policy, unless it is empty.
pub(super) fn policy(look: &Look, text: &str) -> Html {
    html! {
        @if !text.is_empty() { h2 { (look.say(
            "Further restrictions",
            "附加限制"
        )) } pre .said { (text) } }
    }
}

/// The terms of a contract in plain words.
pub(super) fn terms(look: &Look, names: &Names, terms: &Terms, is_hosted: bool) -> Html {
    let all =
        [scope(look, terms, is_hosted), protection(look, terms), procedure(look, names, terms)]
            .concat();
    html! {
        p .lead { (purpose_and_recipients(look, names, terms)) }
        (parts::facts(all.into_iter().map(|(label, value)| (label.to_owned(), value))))
    }
}

/// A term's name in English and Chinese, and its value.
type Term = (&'static str, Html);

fn scope(look: &Look, terms: &Terms, is_hosted: bool) -> Vec<Term> {
    let delivered = match terms.release {
        _ if is_hosted => look.say("Results of their own scripts", "自编脚本的运行结果"),
        _ if AnswerPlan::parse(terms.plan).is_some() => look.say("Statistics only", "仅统计结果"),
        ReleaseModel::ViewOnly => look.say("One patient's record, to view", "个人病历，仅供调阅"),
        ReleaseModel::Public => look.say("Records for public release", "可完全公开的明细数据"),
        _ => look.say("De-identified records", "去标识化的明细数据"),
    };
    let patients = match terms.consent {
        ConsentMode::Required => look.say("Only those who consented", "仅已授权的患者"),
        ConsentMode::OptOut => look.say("All who have not objected", "所有未拒绝的患者"),
        ConsentMode::Waiver { .. } => look.say("All (consent waived)", "全部患者（免除知情同意）"),
    };
    let classes = list(look, &terms.classes, words::class);
    let mut scope = vec![
        (look.say("Recipients get", "提供内容"), html! { (delivered) }),
        (look.say("Patients included", "患者范围"), html! { (patients) }),
        (look.say("Types of data", "数据类别"), html! { (classes) }),
    ];
    if !terms.conditions.is_empty() {
        let conditions = list(look, &terms.conditions, words::condition);
        scope.push((look.say("Conditions", "附加条件"), html! { (conditions) }));
    }
    if terms.export == ExportRule::Assessed {
        let rule = look.say("After a security assessment", "经安全评估可出境");
        scope.push((look.say("Transfer abroad", "数据出境"), html! { (rule) }));
    }
    scope
}

fn protection(look: &Look, terms: &Terms) -> Vec<Term> {
    let plan = html! { (plan_name(look, terms.plan)) };
    let withdrawal = match terms.on_withdrawal {
        _ if matches!(terms.consent, ConsentMode::Waiver { .. }) => look.say("No effect", "不影响"),
        OnWithdrawal::Destroy => look.say("The release must be destroyed", "须销毁发布包"),
        OnWithdrawal::Refresh => look.say("The release is reissued without them", "剔除后重新交付"),
    };
    let mut all = match AnswerPlan::parse(terms.plan).map(AnswerPlan::rules) {
        Some(rules) => vec![
            (look.say("Disclosure rules", "披露控制规则"), plan),
            (
                look.say("Minimum hospitals per query", "最少参与医院数"),
                html! { (rules.hospitals) },
            ),
        ],
        None => vec![
            (look.say("De-identification plan", "去标识化方案"), plan),
            (look.say("If a patient opts out", "患者退出后"), html! { (withdrawal) }),
        ],
    };
    let risk = decimal(u64::from(terms.max_risk_ppm) * 100);
    all.push((look.say("Maximum re-identification risk", "重标识风险上限"), html! { (risk) " %" }));
    all.push((look.say("Minimum number of patients", "最少患者数"), html! { (terms.min_cohort) }));
    if terms.epsilon.total > 0 {
        let [each, total] = [terms.epsilon.per_request, terms.epsilon.total].map(decimal);
        let budget = html! { (each) (look.say(" per application, total ", "／次，总额 ")) (total) };
        all.push((look.say("Privacy budget (ε)", "隐私预算（ε）"), budget));
    }
    all
}

fn procedure(look: &Look, names: &Names, terms: &Terms) -> Vec<Term> {
    let Terms { approvals, term, price, .. } = terms;
    let approval = html! {
        @if approvals.needed == 0 { (look.say(
            "Automatic if the terms are met",
            "符合条款即自动批准"
        )) }
        (names.links(approvals.committee.iter()))
        @if approvals.committee.len() > 1 {
            (look.say(" (", "（须 ")) (approvals.needed) (look.say(" must approve)", " 家同意）"))
        }
    };
    let access = html! {
        (parts::span(look, term.access_ms)) (look.say(", then destroy within ", "，期满后 "))
        (parts::span(look, term.destroy_ms)) (look.say("", "内销毁"))
    };
    let valid = html! { (parts::day(term.from_ms)) " – " (parts::day(term.until_ms)) };
    let mut all = vec![
        (look.say("Approval", "审批方"), approval),
        (look.say("Contract period", "合同期限"), valid),
        (look.say("Access period", "使用期限"), access),
    ];
    if price.fen > 0 {
        let yuan = super::settlements::yuan(price.fen);
        all.push((look.say("Price per application", "每次申请价格"), html! { (yuan) }));
    }
    all
}
