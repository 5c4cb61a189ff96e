//! Countersigning, freezing, reopening and closing a contract, for those who may.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{
    Action, ContractId, ObjectRef, Text,
    action::{ContractCountersign, ContractSetStanding},
    answer_rules::AnswerPlan,
    state::contract::{Contract, Standing},
    view::{Stage, Step},
};
use medveil_protocol::{ContractPlan, Record, View};

use super::views;
use crate::{
    Console,
    actor::{self, Actor},
    names::Names,
    parts,
    signing::{self, Asked, unreadable},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/contracts/{id}/change/{step}", get(ask))
}

/// An action that somebody can take on a contract.
struct Button {
    step: Step,
    name: Text,
    /// A description of its effect once it is signed.
    about: Text,
    /// The new standing; `None` agrees to the terms.
    standing: Option<Standing>,
}

const BUTTONS: [Button; 4] = [
    Button {
        step: Step::Countersign,

        name: Text { en: "Countersign", zh: "会签" },
        about: Text {
            en: "Your organisation agrees to share its data on these terms. The contract takes \
                 effect once every data owner has signed.",
            zh: "本机构同意按上述条款提供数据。所有数据方会签后合同生效。",
        },
        standing: None,
    },
    Button {
        step: Step::Freeze,

        name: Text { en: "Freeze this contract", zh: "冻结合同" },
        about: Text {
            en: "Approvals, releases and downloads under this contract stop immediately. Your \
                 organisation can lift the freeze.",
            zh: "此合同下的审批、交付和下载将立即暂停。本机构可随时解除冻结。",
        },
        standing: Some(Standing::Frozen),
    },
    Button {
        step: Step::Reopen,

        name: Text { en: "Lift the freeze", zh: "解除冻结" },
        about: Text {
            en: "Applications and downloads resume.", zh: "恢复受理申请和下载数据。"
        },
        standing: Some(Standing::Open),
    },
    Button {
        step: Step::Close,

        name: Text { en: "Terminate", zh: "终止合同" },
        about: Text {
            en: "Approvals, releases and downloads under this contract end permanently.",
            zh: "此合同下的审批、交付和下载将永久停止，无法恢复。",
        },
        standing: Some(Standing::Closed),
    },
];

impl Button {
    fn action(&self, contract: ContractId, revision: u64) -> Action {
        match self.standing {
            None => ContractCountersign { contract, revision }.into(),
            Some(standing) => ContractSetStanding { contract, standing }.into(),
        }
    }
}

/// The buttons on a contract's page.
pub(super) fn section(
    look: &Look,
    (id, contract): (ContractId, &Contract),
    view: &View,
    actor: Option<&Actor>,
) -> Html {
    let at = |path: String| actor.map_or(path.clone(), |actor| actor.at(&path));
    let publisher = actor.filter(|actor| actor.organisation == contract.organisation);
    let apply = match AnswerPlan::parse(contract.terms.plan) {
        Some(_) => look.say("New query", "新建统计查询"),
        None => look.say("Apply for data", "申请数据"),
    };
    let offered = BUTTONS.iter().filter(|button| view.offer(button.step).is_some());
    html! { p .next {
        @if view.stage == Stage::Active && !look.viewer.has("patient") {
            a .button href=(at(format!("/contracts/{id}/apply"))) { (apply) }
        }
        @if let Some(publisher) = publisher.filter(|_| view.stage != Stage::Closed) {
            a .button.quiet href=(super::publication::place(contract, publisher)) {
                (look.say("Amend", "修订条款"))
            }
        }
        @for Button { step, name, .. } in offered {
            a .button .quiet[*step != Step::Countersign] .danger[*step == Step::Close]
                href=(at(format!("/contracts/{id}/change/{step}"))) { (look.text(name)) }
        }
    } }
}

/// Asks for the signature under a step.
async fn ask(visit: Visit, Path((id, step)): Path<(String, String)>) -> Result<Response, Fault> {
    let back = format!("/contracts/{}", part(&id));
    let actor = Actor::find(&visit, visit.parameter(actor::CHOSEN).unwrap_or_default()).await?;
    let step = BUTTONS.iter().find(|button| button.step.name() == step);
    let Some((step, actor)) = step.zip(actor) else { return Ok(signing::leave(&visit, &back)) };
    let found = visit.get::<Record<Contract>>(format!("contracts/{}", part(&id))).await?;
    let names = Names::ask(&visit).await?;
    let (value, terms) = (&found.value, &found.value.terms);
    let look = &*visit;
    let contract = id.parse().map_err(|_| unreadable(&visit))?;
    let view = views::find(&visit, ObjectRef::contract(contract), views::account(Some(&actor)));
    let view = view.await?;
    let Some(consequences) = view.offer(step.step) else {
        return views::refusal(&visit, &view, step.step, &actor.at(&back)).await;
    };
    let mut details = html! {};
    if step.standing.is_none() {
        let datasets = super::datasets::links(&visit, &names, &terms.datasets).await?;
        let plan = plan(&visit, &id, value).await;
        let is_hosted = super::hosting::find(&visit, contract).await?.is_some();
        let assumptions = super::contracts::assumptions(&visit, &found).await?;
        let preview = super::previews::before_signing(&visit, &names, contract, terms).await;
        details = html! {
            (super::contracts::terms(look, &names, terms, is_hosted))
            (assumptions)
            (super::contracts::policy(look, value.policy.as_deref().unwrap_or_default()))
            (datasets)
            (plan)
            (preview)
        };
    }
    let asked = Asked {
        title: look.text(&step.name),
        words: html! {
            p .sentence {
                (names.link(value.organisation)) " · " (parts::link("contract", &found.id))
            }
            (details)
            p { (look.text(&step.about)) }
            (views::consequences(look, consequences))
        },
        signers: actor.accounts.clone(),
        back: actor.at(&back),
        at_once: false,
    };
    signing::ask(&visit, step.action(contract, value.revision), asked).await
}

/// The text of a contract's plan. Reading it also gives this node its own copy.
async fn plan(visit: &Visit, id: &str, contract: &Contract) -> Html {
    if AnswerPlan::parse(contract.terms.plan).is_some() {
        return html! {};
    }
    let plan = visit.get::<ContractPlan>(format!("contracts/{}/plan", part(id))).await.ok();
    html! {
        @match plan.and_then(|plan| plan.text.parse::<serde_json::Value>().ok()) {
            Some(plan) => details {
                summary { (visit.say("Full text of the plan", "方案全文")) }
                pre .said { (format!("{plan:#}")) }
            },
            None => p .notice { (visit.say(
                "The plan's text is unavailable. Ask the publisher for it before you sign.",
                "暂时无法获取方案全文，请向订立机构索取后再会签。"
            )) },
        }
    }
}
