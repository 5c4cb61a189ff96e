//! An administrator chooses the staff who may issue enrolment codes.

use axum::response::Response;
use maud::{Html, html};
use medveil_ledger::{AccountId, Digest, ObjectRef, role::Capacity};
use medveil_protocol::{List, StaffAccount, front_desk::MAY_INVITE};

use crate::{
    actor::Actor,
    form::Form,
    parts,
    signing::{self, Asked},
    visit::{Fault, Look, Visit},
};

const PATH: &str = "/front-desk/issuers";

pub(super) fn title(look: &Look) -> &'static str {
    look.say("Who may issue QR codes", "二维码发放权限")
}

fn verb(look: &Look, allow: bool) -> &'static str {
    if allow { look.say("Allow", "授权") } else { look.say("Revoke", "取消授权") }
}

fn warning(look: &Look) -> Html {
    html! { p { (look.say(
        "Anyone who issues a code could use it to act as the patient. Allow only staff who check \
         patients' ID.",
        "发放人可凭登记码冒用患者身份，请只授权给负责核实患者身份的员工。"
    )) } }
}

pub(super) async fn page(visit: Visit) -> Result<Response, Fault> {
    let hospital = Actor::for_action(&visit, "patient.invite").await?.organisation;
    let list = visit.get::<List<StaffAccount>>(format!("staff?organisation={hospital}")).await?;
    let active = list.items.iter().filter(|one| one.closed.is_none() && one.frozen.is_none());
    let (look, mut rows) = (&*visit, Vec::new());
    for staff in active.filter(|one| one.capacity == Capacity::Staff) {
        let (account, allow) = (staff.account, !staff.may_invite);
        let button = html! {
            form method="post" action=(PATH) {
                input type="hidden" name="account" value=(account);
                button .quiet .danger[!allow] name="allow" value=(allow.to_string()) {
                    (verb(look, allow))
                }
            }
        };
        rows.push(vec![parts::name("account", &account), button]);
    }
    let columns = [(look.say("Staff member", "员工"), false), (look.say("Action", "操作"), false)];
    Ok(visit.page(title(look)).body(html! {
        h1 { (title(look)) }
        (warning(look))
        (parts::table(look, title(look), &columns, rows))
    }))
}

pub(super) async fn change(visit: Visit, form: Form) -> Result<Response, Fault> {
    let actor = Actor::for_action(&visit, "patient.invite").await?;
    let Ok(account) = form.get("account").parse::<AccountId>() else {
        return Ok(signing::leave(&visit, PATH));
    };
    let (look, allow) = (&*visit, form.get("allow") == "true");
    let asked = Asked {
        title: title(look),
        words: html! {
            p .sentence { (verb(look, allow)) " · " (parts::name("account", &account)) }
            (warning(look))
        },
        signers: actor.accounts,
        back: PATH.to_owned(),
        at_once: false,
    };
    let details = if allow { MAY_INVITE } else { Digest([0; 32]) };
    signing::ask(&visit, signing::attach(ObjectRef::account(account), details), asked).await
}
