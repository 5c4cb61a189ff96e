//! A committee's vote on an application, with its reason.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{
    Facts, ObjectRef, Outcome,
    action::RequestVote,
    state::{
        contract::Contract,
        dataset::Dataset,
        request::{Request, RequestStatus},
    },
    terms::Terms,
    view::Step,
};
use medveil_protocol::{Record, View, VoteReason, build, document::Content as _};

use super::requests::purposes;
use crate::{
    Console,
    actor::{self, Actor},
    documents,
    fields::Checked,
    form::Form,
    names::Names,
    parts,
    reasons::{Reason, explain},
    rehearsal::Rehearsal,
    signing::{self, Asked, unreadable},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/requests/{id}/approve", get(approve).post(approve))
        .route("/requests/{id}/refuse", get(refuse).post(refuse))
}

/// The committee's progress, and the visitor's decision.
pub(super) fn section(
    look: &Look,
    names: &Names,
    (id, request): (&str, &Request),
    terms: &Terms,
    actor: Option<&Actor>,
    view: &View,
) -> Html {
    let missing =
        terms.approvals.committee.iter().filter(|member| !request.votes.contains_key(member));
    html! {
        @if request.status == RequestStatus::Pending {
            section .panel {
                h2 { (look.say("Committee decision", "委员会审批")) }
                p {
                    (look.say("Approvals needed: ", "所需赞成票：")) (terms.approvals.needed)
                    (look.say(". Waiting for ", "。尚未表决：")) (names.links(missing))
                    (look.say(".", "。"))
                }
                @match actor {
                    Some(actor) if view.offer(Step::Approve).is_some() => {
                        (form(look, id, actor, &Checked::new(&Form::read("")), None))
                    }
                    Some(_) => {},
                    None => (actor::choice(look, names, None)),
                }
            }
        }
    }
}

/// The reason and the buttons. Once a vote is `chosen`, only its button is shown.
fn form(look: &Look, id: &str, actor: &Actor, checked: &Checked<'_>, chosen: Option<bool>) -> Html {
    let path = format!("/requests/{}", part(id));
    html! {
        form method="post" action={ (path) "/approve" } {
            (actor.field())
            // A reason is a document, which only a signed-in account can store.
            @if actor.is_signed_in {
                label .field {
                    (look.say("Reason", "审批意见"))
                    textarea name="reason" rows="3" { (checked.form.get("reason")) }
                    (checked.fault("reason"))
                    small { (look.say(
                        "Required for a refusal. The applicant will read it.",
                        "驳回时必填，申请方可见。"
                    )) }
                }
            }
            p .next {
                @if chosen != Some(false) { button { (look.say("Approve", "批准")) } }
                @if chosen != Some(true) {
                    button .danger formaction={ (path) "/refuse" } { (look.say("Refuse", "驳回")) }
                }
            }
        }
    }
}

async fn approve(visit: Visit, Path(id): Path<String>, form: Form) -> Result<Response, Fault> {
    vote(&visit, &id, &form, true).await
}

async fn refuse(visit: Visit, Path(id): Path<String>, form: Form) -> Result<Response, Fault> {
    vote(&visit, &id, &form, false).await
}

/// Asks for the signature on a vote and its reason.
async fn vote(visit: &Visit, id: &str, sent: &Form, approve: bool) -> Result<Response, Fault> {
    let (look, back) = (&**visit, format!("/requests/{}", part(id)));
    let Some(actor) = Actor::find(visit, sent.get(actor::CHOSEN)).await? else {
        return Ok(signing::leave(visit, &back));
    };
    let value = visit.get::<Record<Request>>(format!("requests/{}", part(id))).await?.value;
    let request = id.parse().map_err(|_| unreadable(visit))?;
    let title = if approve {
        look.say("Approve the application", "批准申请")
    } else {
        look.say("Refuse the application", "驳回申请")
    };
    let (text, mut checked) = (sent.get("reason"), Checked::new(sent));
    let has_reason = !text.is_empty() || !approve && sent.has("reason");
    let reason = has_reason.then(|| build!(VoteReason { text: text.replace("\r\n", "\n") }));
    if reason.as_ref().is_some_and(|reason| reason.validate().is_err()) {
        let wrong = look
            .say("Give a reason, in up to 10,000 characters.", "请填写审批意见，不超过一万字。");
        checked.refuse("reason", wrong);
    } else if has_reason && !is_at_party(visit, &value).await? {
        let wrong = look.say(
            "This node may not hold the reason. Vote at your own node, or a data owner's.",
            "此节点无权保存审批意见，请到本机构或数据方的节点审批。",
        );
        checked.refuse("reason", wrong);
    }
    let subject = html! { p .sentence { (parts::link("request", &request)) } };
    if checked.is_wrong() {
        let form = form(look, id, &actor, &checked, Some(approve));
        let body = html! { h1 { (title) } (subject) (form) };
        return Ok(visit.page(title).status(422).body(body));
    }
    let reason = documents::store_content(visit, reason).await?;
    let (names, action) = (Names::ask(visit).await?, RequestVote { request, approve });
    let forecast = forecast(visit, &names, &actor, &action).await?;
    let outlook = if approve {
        let contract = format!("contracts/{}", value.ask.contract);
        let terms = visit.get::<Record<Contract>>(contract).await?.value.terms;
        let outlook = super::application::before_approval(visit, id, &value).await;
        let previews = super::previews::before_voting(visit, &names, id, &value, &terms).await;
        html! { (outlook) (previews) }
    } else {
        html! {}
    };
    let asked = Asked {
        title,
        words: html! {
            (subject)
            p { (names.link(value.organisation)) " · " (purposes(look, &value)) }
            @if has_reason { p .said.authored { bdi { (text) } } }
            (outlook) (forecast)
            p .note {
                (look.say(
                    "You are voting for ",
                    "此票代表"
                )) (names.of(actor.organisation.as_str()))
                (look.say(". A vote cannot be changed.", "，提交后不可更改。"))
            }
        },
        signers: actor.accounts.clone(),
        back: actor.at(&back),
        at_once: false,
    };
    let attach = |_| Some(signing::attach(ObjectRef::request(request), reason?));
    signing::ask_with(visit, action, attach, asked).await
}

/// Whether this node's member may hold the request's documents.
async fn is_at_party(visit: &Visit, request: &Request) -> Result<bool, Fault> {
    let contract = format!("contracts/{}", request.ask.contract);
    let committee = visit.get::<Record<Contract>>(contract).await?.value.terms.approvals.committee;
    let mut parties = Vec::from_iter(committee.iter().copied().chain([request.organisation]));
    for id in request.ask.datasets.iter() {
        parties
            .push(visit.get::<Record<Dataset>>(format!("datasets/{id}")).await?.value.organisation);
    }
    let host = parts::text(visit.status().await?.organisation);
    Ok(parties.iter().any(|party| party.as_str() == host))
}

/// Predicts the ledger's answer to a vote.
async fn forecast(
    visit: &Visit,
    names: &Names,
    actor: &Actor,
    action: &RequestVote,
) -> Result<Html, Fault> {
    let Some(account) = actor.accounts.first() else { return Ok(html! {}) };
    let mut rehearsal = Rehearsal::begin(visit).await?;
    let Some(said) = rehearsal.act(visit, *account, action.clone()).await? else {
        return Ok(html! {});
    };
    let look = &**visit;
    let refused = said.events.iter().find(|event| event.kind == "request.refused");
    Ok(html! {
        @if let Outcome::Refused(refusal) = &said.outcome {
            p .notice {
                strong { (look.say("The ledger would not count this vote. ", "账本将不计此票。")) }
                (explain(look, names, refusal))
            }
        } @else if said.has_led_to("request.granted") {
            p .notice.good {
                (look.say("Your vote approves the application.", "您签署后，申请即获批准。"))
            }
        } @else if let Some(event) = refused {
            @let facts = Facts::from(event.facts.as_slice());
            @let name = facts.text("reason").unwrap_or_default();
            p .notice {
                strong {
                    (look.say(
                        "After your vote, the application is refused. ",
                        "您签署后，申请即被驳回。"
                    ))
                }
                (explain(look, names, Reason { name, facts: facts.clone() }))
            }
        } @else {
            p .notice.good {
                (look.say("More votes are needed after this one.", "此后仍需其他成员投票。"))
            }
        }
    })
}
