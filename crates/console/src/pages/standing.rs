//! Countersigning, freezing, reopening and closing a contract, for those who may.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Markup, html};
use medveil_ledger::{
    Action, ContractId, Outcome, Text,
    action::{ContractCountersign, ContractSetStanding},
    state::contract::{Contract, Standing},
};
use medveil_protocol::Record;

use crate::{
    Console,
    actor::{self, Actor},
    names::Names,
    rehearsal::Rehearsal,
    signing::{self, Asked, unreadable},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/contracts/{id}/change/{step}", get(ask))
}

/// An action that somebody can take on a contract.
struct Step {
    /// The last part of its address.
    path: &'static str,
    name: Text,
    /// A description of its effect once it is signed.
    about: Text,
    /// The new standing; `None` agrees to the terms.
    standing: Option<Standing>,
}

const STEPS: [Step; 4] = [
    Step {
        path: "countersign",
        name: Text { en: "Agree to the terms", zh: "会签条款" },
        about: Text {
            en: "Your organisation agrees that its data are used by these terms. Once all owners \
                 have agreed, requests are granted.",
            zh: "贵机构同意按上述条款使用其数据。所有数据方会签后，即可批准申请。",
        },
        standing: None,
    },
    Step {
        path: "freeze",
        name: Text { en: "Freeze", zh: "冻结" },
        about: Text {
            en: "From this moment nothing is granted, released or used by this contract. Your \
                 organisation can lift the freeze.",
            zh: "即刻起，不再依据此合同批准、发布或使用数据。贵机构可解除冻结。",
        },
        standing: Some(Standing::Frozen),
    },
    Step {
        path: "reopen",
        name: Text { en: "Reopen", zh: "恢复" },
        about: Text {
            en: "The freeze ends. Requests are taken, and releases can be used again.",
            zh: "冻结解除，可重新提交申请并使用已发布的数据。",
        },
        standing: Some(Standing::Open),
    },
    Step {
        path: "close",
        name: Text { en: "Close for ever", zh: "永久关闭" },
        about: Text {
            en: "Nothing is granted, released or used by this contract any more. It cannot be \
                 opened again.",
            zh: "不再依据此合同批准、发布或使用数据。关闭后不可恢复。",
        },
        standing: Some(Standing::Closed),
    },
];

impl Step {
    fn action(&self, contract: ContractId, revision: u64) -> Action {
        match self.standing {
            None => ContractCountersign { contract, revision }.into(),
            Some(standing) => ContractSetStanding { contract, standing }.into(),
        }
    }
}

/// Whether an organisation has published a contract or owns data in it.
pub(super) fn is_theirs(contract: &Contract, actor: &Actor) -> bool {
    contract.organisation == actor.organisation || actor.is_among(&contract.owners)
}

/// The steps that the visitor's organisation may take now. The ledger's own rules tell which.
pub(super) async fn section(
    visit: &Visit,
    id: ContractId,
    contract: &Contract,
    actor: &Actor,
) -> Result<Markup, Fault> {
    let Some(account) = actor.accounts.first().filter(|_| is_theirs(contract, actor)) else {
        return Ok(html! {});
    };
    let revision = contract.revision;
    let mut rehearsal = Rehearsal::begin(visit).await?;
    let mut open = Vec::new();
    for step in &STEPS {
        let said = rehearsal.act(visit, *account, step.action(id, revision)).await?;
        // A visitor who may not see the state learns only after signing whether they may do this.
        if said.is_none_or(|said| said.outcome == Outcome::Applied) {
            open.push(step);
        }
    }
    let look = &**visit;
    let place = |step: &Step| actor.at(&format!("/contracts/{id}/change/{}", step.path));
    Ok(html! {
        @if !open.is_empty() {
            p .next {
                @for step in open {
                    @let (is_first, is_last) = (
                        step.standing.is_none(), step.standing == Some(Standing::Closed)
                    );
                    a .button .quiet[!is_first && !is_last] .danger[is_last] href=(place(step)) {
                        (look.text(&step.name))
                    }
                }
            }
        }
    })
}

/// Asks for the signature under a step.
async fn ask(visit: Visit, Path((id, step)): Path<(String, String)>) -> Result<Response, Fault> {
    let back = format!("/contracts/{}", part(&id));
    let actor = Actor::find(&visit, visit.parameter(actor::CHOSEN).unwrap_or_default()).await?;
    let step = STEPS.iter().find(|one| one.path == step);
    let Some((step, actor)) = step.zip(actor) else { return Ok(signing::leave(&visit, &back)) };
    let found = visit.get::<Record<Contract>>(format!("contracts/{}", part(&id))).await?;
    let names = Names::ask(&visit).await?;
    let (value, terms) = (&found.value, &found.value.terms);
    let look = &*visit;
    let asked = Asked {
        title: look.text(&step.name),
        words: html! {
            p .sentence {
                (names.link(value.organisation)) ": " bdi { (value.label) }
            }
            p { (look.text(&step.about)) }
            @if step.standing.is_none() { (super::contracts::terms(look, &names, terms)) }
        },
        signers: actor.accounts.clone(),
        back: actor.at(&back),
        at_once: false,
    };
    let contract = id.parse().map_err(|_| unreadable(&visit))?;
    signing::ask(&visit, step.action(contract, value.revision), asked).await
}

/// The links of a contract for whoever wants to use it or looks after it.
pub(super) fn links(look: &Look, id: ContractId, actor: Option<&Actor>) -> Markup {
    let at = |path: String| actor.map_or(path.clone(), |actor| actor.at(&path));
    html! {
        p .next {
            a .button href=(at(format!("/contracts/{id}/apply"))) {
                (look.say("Apply for data", "申请数据"))
            }
        }
    }
}
