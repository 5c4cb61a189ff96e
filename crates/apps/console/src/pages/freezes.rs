//! Freezes: in an emergency, members stop an account, an organisation, a dataset or a contract.
//!
//! No member can do it alone. A page here proposes it, and the members vote.

use axum::{Router, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{
    Digest, Measure, ObjectKind, ObjectRef, Text,
    action::GovernancePropose,
    measure::{Cause, Class, Freeze, Grounds, Unfreeze},
    state::{release::Release, request::Request},
};
use medveil_protocol::Record;
use serde::de::IgnoredAny;

use super::{
    cases,
    changes::{cause, frozen_or_not, is_frozen, thing},
    details,
    electorate::Electorate,
    incidents, proposals,
};
use crate::{
    Console,
    form::Form,
    menu,
    node::Problem,
    parts,
    signing::{self, Asked},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/freeze", get(choose).post(propose))
}

/// The kinds that can have an incident other than an emergency.
const REPORTABLE: [ObjectKind; 3] = [ObjectKind::Release, ObjectKind::Access, ObjectKind::Account];

/// An object's freeze or destruction notice, and the oversight links that the visitor may use.
pub(super) async fn actions(visit: &Visit, object: ObjectRef) -> Result<Html, Fault> {
    if !menu::is_staff(visit) {
        return Ok(html! {});
    }
    let may = |role| visit.viewer.has(role) || visit.viewer.account.is_none();
    let supervises = ["steward", "regulator", "operator"].into_iter().any(may);
    // Only supervisors may read freezes.
    let mut frozen = Vec::new();
    for target in if supervises { targets(visit, object).await? } else { Vec::new() } {
        frozen.extend(is_frozen(visit, target).await?.then_some(target));
    }
    let is_destroyed = object.kind == ObjectKind::Release
        && visit.allowed::<IgnoredAny>(format!("destructions/{object}")).await?.is_some();
    let name = object.to_string();
    Ok(html! {
        @for target in &frozen {
            p .notice {
                (visit.say(
                    "Frozen by vote: ",
                    "经表决已冻结："
                )) (parts::object(&target.to_string()))
            }
        }
        @if is_destroyed {
            p .notice { a href={ "/destructions/" (name) } {
                (visit.say("This release is under a destruction order.", "此发布包已被下令销毁。"))
            } }
        }
        p .links {
            @if may("regulator") || may("operator") {
                a href={ "/freeze?object=" (part(&name)) } {
                    (title(visit, frozen.contains(&object)))
                }
            }
            (cases::report_link(visit, object))
            @if REPORTABLE.contains(&object.kind) { (incidents::way(visit, &name)) }
            @if supervises {
                a href={ "/trail?about=" (part(&name)) } { (visit.say("Full history", "完整记录")) }
            }
        }
    })
}

/// What to freeze to stop an object. Applications and releases have no freeze of their own.
async fn targets(visit: &Visit, object: ObjectRef) -> Result<Vec<ObjectRef>, Fault> {
    let object = incidents::subject(visit, object).await?;
    let id = hex::encode(object.id);
    let (request, dataset) = match object.kind {
        ObjectKind::Request => (id, None),
        ObjectKind::Release => {
            let release = visit.get::<Record<Release>>(format!("releases/{id}")).await?.value;
            (release.request.to_string(), Some(release.dataset))
        }
        _ => return Ok(vec![object]),
    };
    let request = visit.get::<Record<Request>>(format!("requests/{request}")).await?.value;
    let mut targets = vec![
        ObjectRef::contract(request.ask.contract),
        ObjectRef::organisation(request.organisation),
    ];
    let datasets = request.ask.datasets.iter().copied();
    targets
        .extend(datasets.filter(|id| dataset.is_none_or(|own| own == *id)).map(ObjectRef::dataset));
    Ok(targets)
}

fn choose_target(visit: &Visit, targets: &[ObjectRef]) -> Response {
    let title = visit.say("What should be frozen?", "请选择冻结范围");
    visit.page(title).body(html! {
        h1 { (title) }
        ul .ways {
            @for target in targets {
                li { a href={ "/freeze?object=" (part(&target.to_string())) } {
                    strong { (thing(visit, *target)) }
                    span { (frozen_or_not(visit, target.kind).1) }
                } }
            }
        }
    })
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
    let named = visit.parameter("object").unwrap_or_default();
    if let Ok(object) = named.parse()
        && let several @ [_, _, ..] = targets(&visit, object).await?.as_slice()
    {
        return Ok(choose_target(&visit, several));
    }
    let object = object(&visit, named)?;
    let electorate = Electorate::find(&visit).await?;
    electorate.voter(&visit, "governance.propose").await?;
    let frozen = is_frozen(&visit, object).await?;
    // A second proposal would split the votes.
    let pending =
        proposals::open(&visit).await?.into_iter().find(|open| match &open.value.measure {
            Measure::Freeze(it) => it.object == object && !frozen,
            Measure::Unfreeze(it) => it.object == object && frozen,
            _ => false,
        });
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
            (look.say("If approved: ", "通过后：")) strong { (if frozen { free } else { stopped }) }
        }
        @if let Some(open) = pending {
            p .notice { a href={ "/proposals/" (open.id) } {
                (look.say("This is already proposed. Go to the vote.", "已有相同议案，前往表决。"))
            } }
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
                    (look.say("Reason", "理由"))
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
                        p .note { (look.say(
                            "The alert's file is recorded as the supporting document.",
                            "预警文件将作为佐证材料存证。"
                        )) }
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
        true => look.say("Propose to unfreeze", "提议解除冻结"),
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
                const TITLE: Text =
                    Text { en: "Select a reason for the freeze", zh: "请选择冻结理由" };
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
            (electorate.explain(look, class))
        },
        signers: actor.accounts,
        back: "/proposals".to_owned(),
        at_once: false,
    };
    signing::ask(&visit, GovernancePropose { measure }, asked).await
}
