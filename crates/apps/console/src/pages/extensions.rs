//! Extending a contract: the publisher chooses a later end, and the other owners agree.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{
    ContractId,
    action::ContractExtend,
    state::{
        contract::{Contract, Standing},
        parameters::Parameters,
        term_extension::{EXTENSION_RULES, TermExtension},
    },
};
use medveil_protocol::Record;

use super::publication::{day_of, read_date};
use crate::{
    Console,
    actor::{self, Actor},
    fields::{Checked, Field},
    form::Form,
    names::Names,
    parts,
    signing::{self, Asked, unreadable},
    visit::{Fault, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/contracts/{id}/extend", get(extend))
}

/// A pending extension and the owner's next step, for a contract's page.
pub(super) async fn section(
    visit: &Visit,
    names: &Names,
    (id, contract): (ContractId, &Contract),
    actor: Option<&Actor>,
) -> Result<Html, Fault> {
    let owner = actor.filter(|actor| actor.is_among(&contract.owners));
    let Some(owner) = owner.filter(|_| contract.standing != Standing::Closed) else {
        return Ok(html! {});
    };
    if visit.get::<Record<Parameters>>("parameters/current").await?.value.rules < EXTENSION_RULES {
        return Ok(html! {});
    }
    let offer = pending(visit, id, contract).await?;
    let href = owner.at(&format!("/contracts/{id}/extend"));
    Ok(html! {
        @if let Some(offer) = &offer {
            p .notice {
                (visit.say("An extension until ", "合同拟延至 ")) (parts::day(offer.until_ms))
                (visit.say(" waits for ", "，尚待同意：")) (names.links(&offer.awaiting))
            }
        }
        @if owner.organisation == contract.organisation {
            p { a .button.quiet href=(href) { (visit.say("Extend", "延长期限")) } }
        } @else if offer.is_some_and(|offer| owner.is_among(&offer.awaiting)) {
            p { a .button href=(href) { (visit.say("Agree to the extension", "同意延期")) } }
        }
    })
}

async fn pending(
    visit: &Visit,
    id: ContractId,
    contract: &Contract,
) -> Result<Option<TermExtension>, Fault> {
    let found = visit.find::<Record<TermExtension>>(format!("contracts/{id}/extension")).await?;
    Ok(found.map(|found| found.value).filter(|offer| offer.is_pending(contract)))
}

async fn extend(visit: Visit, Path(id): Path<String>, form: Form) -> Result<Response, Fault> {
    let found = visit.get::<Record<Contract>>(format!("contracts/{}", part(&id))).await?;
    let id: ContractId = found.id.parse().map_err(|_| unreadable(&visit))?;
    let (contract, back) = (&found.value, format!("/contracts/{id}"));
    let actor = Actor::find(&visit, form.get(actor::CHOSEN)).await?;
    let Some(actor) = actor else { return Ok(signing::leave(&visit, &back)) };
    let end_ms = contract.terms.term.until_ms;
    let until_ms = if actor.organisation == contract.organisation {
        match read_date(form.get("until"), end_ms) {
            Some(until_ms) if until_ms > end_ms => until_ms,
            _ => return Ok(date_page(&visit, &form, &actor, &found)),
        }
    } else {
        match pending(&visit, id, contract).await? {
            Some(offer) if actor.is_among(&offer.awaiting) => offer.until_ms,
            _ => return Ok(signing::leave(&visit, &actor.at(&back))),
        }
    };

    let asked = Asked {
        title: visit.say("Extend the contract", "合同延期"),
        words: html! {
            p .sentence {
                (parts::link("contract", &found.id)) " · "
                (parts::day(end_ms)) " → " (parts::day(until_ms))
            }
            p { (visit.say(
                "The end changes once every data owner has signed. All other terms stay, and \
                 projects go on until their own terms end.",
                "所有数据方签署后，新的截止日期生效。其他条款不变，现有项目照常进行至各自到期。"
            )) }
        },
        signers: actor.accounts.clone(),
        back: actor.at(&back),
        at_once: false,
    };
    let action = ContractExtend { contract: id, revision: contract.revision, until_ms };
    signing::ask(&visit, action, asked).await
}

/// Asks the publisher for the new end. A date that the form already has was invalid.
fn date_page(visit: &Visit, form: &Form, actor: &Actor, contract: &Record<Contract>) -> Response {
    let mut checked = Checked::new(form);
    if form.has("until") {
        checked.refuse("until", visit.say("Choose a later date.", "请选择更晚的日期。"));
    }
    let end_ms = contract.value.terms.term.until_ms;
    let default = &day_of(end_ms.saturating_add(365 * 86_400_000));
    let label = visit.say("New end date", "新的截止日期");
    let field = Field { name: "until", label, default, kind: "date", ..Field::default() };
    let title = visit.say("Extend the contract", "合同延期");
    visit.page(title).status(if checked.is_wrong() { 422 } else { 200 }).body(html! {
        h1 { (title) }
        p {
            (parts::link("contract", &contract.id))
            (visit.say(" ends on ", " 现有截止日期：")) (parts::day(end_ms))
        }
        form .panel method="get" action={ "/contracts/" (contract.id) "/extend" } {
            (actor.field())
            (checked.text(&field))
            p .next { button { (visit.say("Review and sign", "核对并签署")) } }
        }
    })
}
