//! Freezes: in an emergency, members stop an account, an organisation, a dataset or a contract.
//!
//! No member can do it alone. A page here proposes it, and the members vote.

use axum::{Router, response::Response, routing::get};
use maud::{Markup, html};
use medveil_ledger::{
    Digest, Measure, ObjectKind, ObjectRef, Text,
    action::GovernancePropose,
    measure::{Cause, Class, Freeze, Grounds, Unfreeze},
};

use super::{
    changes::{cause, frozen_or_not, is_frozen},
    details,
    electorate::Electorate,
};
use crate::{
    Console,
    form::Form,
    node::Problem,
    parts,
    signing::{self, Asked},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/freeze", get(choose).post(propose))
}

/// An object's freeze notice, and the oversight links that the visitor may use.
pub(super) async fn actions(visit: &Visit, object: ObjectRef) -> Result<Markup, Fault> {
    let (name, frozen) = (object.to_string(), is_frozen(visit, object).await?);
    Ok(html! { p .links { (way(visit, &name, frozen)) (super::incidents::way(visit, &name)) } })
}

/// The link to a freeze of an object, or to its end.
pub(super) fn way(look: &Look, object: &str, is_frozen: bool) -> Markup {
    html! {
        a href={ "/freeze?object=" (part(object)) } {
            @if is_frozen { (look.say("Propose to end the freeze", "提议解除冻结")) }
            @else { (look.say("Propose a freeze", "提议冻结")) }
        }
    }
}

/// The object of a freeze (GOV-10).
fn object(visit: &Visit, text: &str) -> Result<ObjectRef, Fault> {
    const TITLE: Text = Text {
        en: "Accounts, organisations, datasets and contracts can be frozen",
        zh: "可冻结的对象为账户、机构、数据集和合同",
    };
    let can = |object: &ObjectRef| {
        use ObjectKind::{Account, Contract, Dataset, Organisation};
        matches!(object.kind, Account | Organisation | Dataset | Contract)
    };
    let object = text.parse().ok().filter(can);
    object.ok_or_else(|| visit.fault(Problem::new(422, "freeze.kind", TITLE)))
}

/// Asks for the reason of a freeze. The end of one needs none.
async fn choose(visit: Visit) -> Result<Response, Fault> {
    let object = object(&visit, visit.parameter("object").unwrap_or_default())?;
    let electorate = Electorate::find(&visit).await?;
    electorate.voter(&visit, "governance.propose").await?;
    let frozen = is_frozen(&visit, object).await?;
    let look = &*visit;
    // The page of an alert leads here with its reasons.
    let given = |name| visit.parameter(name).unwrap_or_default();
    let details = given("details").parse::<Digest>().ok();
    let title = title(look, frozen);
    let (free, stopped) = frozen_or_not(look, object.kind);
    Ok(visit.page(title).script("digest.js").body(html! {
        h1 { (title) }
        p .lead { (parts::object(&object.to_string())) }
        p {
            (look.say("Now: ", "目前：")) (if frozen { stopped } else { free }) br;
            (look.say("Afterwards: ", "之后：")) strong { (if frozen { free } else { stopped }) }
        }
        @if frozen {
            form .panel method="post" action="/freeze" {
                input type="hidden" name="object" value=(object);
                input type="hidden" name="end" value="1";
                button { (look.say("Continue", "继续")) }
            }
        } @else {
            form .panel method="post" action="/freeze" {
                label .field {
                    (look.say("Why", "理由"))
                    select name="cause" required {
                        option value="" { (look.say("Choose a reason", "请选择理由")) }
                        @for why in Cause::ALL {
                            option value=(why) selected[why.name() == given("cause")] {
                                (cause(look, *why))
                            }
                        }
                    }
                }
                @match details {
                    Some(digest) => {
                        input type="hidden" name="details" value=(digest);
                        p {
                            (look.say("The file with your reasons: ", "说明理由的文件："))
                            (parts::id(&digest.to_string()))
                        }
                    }
                    None => (details::field(look)),
                }
                input type="hidden" name="object" value=(object);
                button { (look.say("Continue", "继续")) }
            }
        }
        (signing::messages(look))
    }))
}

fn title(look: &Look, frozen: bool) -> &str {
    match frozen {
        true => look.say("Propose to end a freeze", "提议解除冻结"),
        false => look.say("Propose a freeze", "提议冻结"),
    }
}

/// Asks for the signature that puts it to the vote.
async fn propose(visit: Visit, form: Form) -> Result<Response, Fault> {
    let object = object(&visit, form.get("object"))?;
    let electorate = Electorate::find(&visit).await?;
    let actor = electorate.voter(&visit, "governance.propose").await?;
    // The form says what its page has offered, whatever others have done since.
    let frozen = form.get("end") == "1";
    let (measure, class) = match frozen {
        true => (Measure::from(Unfreeze { object }), Class::Unfreeze),
        false => {
            let chosen = Cause::ALL.iter().find(|cause| cause.name() == form.get("cause"));
            let cause = chosen.copied().ok_or_else(|| {
                const TITLE: Text = Text {
                    en: "A freeze needs a reason: choose one",
                    zh: "冻结须说明理由，请选择",
                };
                visit.fault(Problem::new(422, "freeze.cause", TITLE))
            })?;
            let grounds = Grounds { cause, details: details::read(&visit, &form)? };
            (Freeze { object, grounds }.into(), Class::Freeze)
        }
    };
    let look = &*visit;
    let (free, stopped) = frozen_or_not(look, object.kind);
    let name = object.to_string();
    let asked = Asked {
        title: title(look, frozen),
        words: html! {
            p .sentence { (parts::object(&name)) ": " (if frozen { free } else { stopped }) }
            ul .notes {
                li {
                    (look.say(
                        "Your signature puts it to the vote and is the first vote for it. ",
                        "您的签名将提出议案，并计为第一张赞成票。"
                    ))
                    @if let Some(needed) = electorate.needed(class) {
                        (look.say("It takes effect as soon as ", "共 ")) (needed)
                        (look.say(" of ", " 票赞成即生效，有表决权的成员为 "))
                        (electorate.voters.len())
                        (parts::noun(
                            look, needed, " member is for it.", " members are for it.", " 个。"
                        ))
                    }
                }
                li {
                    (look.say(
                        "Every member sees the proposal, its reason and your vote.",
                        "所有成员均可看到该议案、理由及您的表决。"
                    ))
                }
                li {
                    (look.say(
                        "A proposal cannot be taken back. Members end a freeze by another vote.",
                        "议案无法撤回。解除冻结须另行表决。"
                    ))
                }
            }
        },
        signers: actor.accounts,
        back: "/proposals".to_owned(),
        at_once: false,
    };
    signing::ask(&visit, GovernancePropose { measure }, asked).await
}
