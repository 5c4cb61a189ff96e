//! Proposes a new member from its card.

use std::path::Path;

use axum::{Router, response::Response, routing::get};
use maud::html;
use medveil_ledger::{ChainId, action::GovernancePropose, measure::AdmitOrganisation};
use medveil_protocol::card::Card;

use super::{changes, electorate::Electorate, proposals};
use crate::{
    Console,
    form::Form,
    names::Names,
    signing::{self, Asked},
    visit::{Fault, Look, Visit},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/admission", get(upload).post(propose))
}

async fn upload(visit: Visit) -> Result<Response, Fault> {
    Electorate::find(&visit).await?.voter(&visit, "governance.propose").await?;
    Ok(page(&visit, ""))
}

fn page(visit: &Visit, error: &str) -> Response {
    let title = visit.say("Admit a member", "接纳新成员");
    let page = visit.page(title).status(if error.is_empty() { 200 } else { 422 });
    page.script("public_files.js").body(html! {
        h1 { (title) }
        p .lead { (visit.say(
            "Upload the card that the applicant sent you. It has their name and public keys.",
            "请上传申请机构发来的成员卡，其中包含机构名称和公钥。"
        )) }
        form .panel method="post" action="/admission" {
            input type="hidden" name="card";
            label .field {
                (visit.say("Member card (card.toml)", "成员卡（card.toml）"))
                input type="file" required disabled data-public-file="card";
            }
            p .wrong role="alert" { (error) }
            button disabled { (visit.say("Continue", "继续")) }
        }
        p .note {
            (visit.say(
                "The applicant makes its card from the ",
                "申请机构生成成员卡时需要本联盟的"
            ))
            a href="/api/v1/genesis" download="genesis.toml" {
                (visit.say("genesis file", "创世文件"))
            }
            (visit.say(": ", "：")) code { "medveil node card --genesis genesis.toml" }
        }
        (signing::messages(visit))
    })
}

async fn propose(visit: Visit, form: Form) -> Result<Response, Fault> {
    let (electorate, names, (chain, _)) =
        futures::try_join!(Electorate::find(&visit), Names::ask(&visit), visit.tip())?;
    let signers = electorate.voter(&visit, "governance.propose").await?.accounts;
    let (card, measure) = match read(&visit, &names, chain, form.get("card")) {
        Ok((card, admission)) => (card, admission.into()),
        Err(error) => return Ok(page(&visit, &error)),
    };
    let open = proposals::open(&visit).await?;
    if let Some(same) = open.iter().find(|proposal| proposal.value.measure == measure) {
        return Ok(signing::leave(&visit, &format!("/proposals/{}", same.id)));
    }
    let changes = changes::of(&visit, &names, &measure, None).await?;
    let words = html! {
        (changes::table(&visit, changes))
        p .notice {
            (visit.say("Confirm this fingerprint by telephone: ", "请与对方电话核对成员卡指纹："))
            code { (card.fingerprint()) }
        }
        (electorate.explain(&visit, measure.class()))
    };
    let title = visit.say("Propose the admission", "提交接纳议案");
    let asked = Asked { title, words, signers, back: "/proposals".to_owned(), at_once: false };
    signing::ask(&visit, GovernancePropose { measure }, asked).await
}

/// The card and its measure, or a message for the visitor.
fn read(
    look: &Look,
    names: &Names,
    chain: ChainId,
    text: &str,
) -> Result<(Card, AdmitOrganisation), String> {
    let card = Card::parse(text, Path::new(Card::FILE)).map_err(|refusal| {
        look.say("Invalid member card. ", "成员卡无效。").to_owned() + look.text(&refusal.words())
    })?;
    let id = card.organisation;
    if names.all().any(|(known, _)| known == id.as_str()) {
        return Err(format!(
            "{}{id}",
            look.say("A member already has this id: ", "已有成员使用此编号：")
        ));
    }
    let is_for_us = card.claim.as_ref().is_none_or(|claim| claim.check(chain, id).is_ok());
    let admission = card.admission().filter(|_| is_for_us).ok_or(look.say(
        "This card was not made for this consortium. Send the applicant the genesis file below.",
        "这张成员卡不是为本联盟生成的，请将下方的创世文件发给对方重新生成。",
    ))?;
    Ok((card, admission))
}
