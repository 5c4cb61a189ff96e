//! Incidents: what went wrong with data or keys, and who is liable.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Markup, html};
use medveil_ledger::{
    ObjectKind, ObjectRef, Text,
    action::IncidentReport,
    state::incident::{Incident, IncidentCause},
};
use medveil_protocol::{List, Record};

use super::details;
use crate::{
    Console,
    actor::Actor,
    form::Form,
    names::Names,
    node::Problem,
    parts,
    signing::{self, Asked},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/incidents", get(incidents))
        .route("/incidents/report", get(choose).post(report))
        .route("/incidents/{id}", get(incident))
}

/// Explains a cause, and names the party that is responsible (INC-1).
fn about(cause: IncidentCause) -> Text {
    match cause {
        IncidentCause::ContractFault => Text {
            en: "The contract allowed too much. Its publisher is liable.",
            zh: "合同允许的范围过大。发布合同的机构承担责任。",
        },
        IncidentCause::ReleaseFault => Text {
            en: "The release did not follow its contract. The owner of the data is liable.",
            zh: "数据发布未遵守合同。数据方承担责任。",
        },
        IncidentCause::RecipientBreach => Text {
            en: "The recipient misused or leaked the data, and is liable.",
            zh: "接收方滥用或泄露数据，由接收方承担责任。",
        },
        IncidentCause::KeyFault => Text {
            en: "A key was not protected. Whoever had to keep it is liable.",
            zh: "密钥保管不当。负责保管的机构承担责任。",
        },
        IncidentCause::OperatorAct => Text {
            en: "A person or a node acted wrongly. Their organisation is liable.",
            zh: "人员或节点行为不当。其所属机构承担责任。",
        },
        IncidentCause::NotDestroyed => Text {
            en: "The recipient has not destroyed the data in time. The ledger accepts this only if \
                 it shows so itself.",
            zh: "接收方逾期未销毁数据。仅在账本记录证实时才会受理。",
        },
    }
}

/// The causes that an object can have (INC-1).
fn causes(kind: ObjectKind) -> &'static [IncidentCause] {
    match kind {
        ObjectKind::Contract => &[IncidentCause::ContractFault],
        ObjectKind::Release => &[IncidentCause::ReleaseFault, IncidentCause::NotDestroyed],
        ObjectKind::Access => &[IncidentCause::RecipientBreach],
        ObjectKind::Custody => &[IncidentCause::KeyFault],
        ObjectKind::Account => &[IncidentCause::OperatorAct, IncidentCause::KeyFault],
        _ => &[],
    }
}

fn name(look: &Look, cause: IncidentCause) -> String {
    look.say(&cause.name().replace('-', " "), cause.chinese()).to_owned()
}

/// The link to a report about an object.
pub(super) fn way(look: &Look, object: &str) -> Markup {
    html! {
        a href={ "/incidents/report?object=" (part(object)) } {
            (look.say("Report an incident", "报告安全事件"))
        }
    }
}

/// Incidents as a table.
pub(super) fn table(look: &Look, names: &Names, incidents: &List<Record<Incident>>) -> Markup {
    let columns = [
        (look.say("Opened", "立案时间"), false),
        (look.say("Cause", "原因"), false),
        (look.say("Liable", "责任方"), false),
        (look.say("Incident", "事件"), false),
    ];
    let rows = incidents.items.iter().map(|item| {
        let value = &item.value;
        vec![
            parts::time(item.time_ms),
            html! { (name(look, value.cause)) },
            names.link(value.liable),
            parts::link("incident", &item.id),
        ]
    });
    parts::table(look, look.say("Incidents", "安全事件"), &columns, rows)
}

async fn incidents(visit: Visit) -> Result<Response, Fault> {
    let cursor = visit.parameter("cursor").map(|cursor| format!("&cursor={}", part(cursor)));
    let list = visit
        .get::<List<Record<Incident>>>(format!("incidents?limit=50{}", cursor.unwrap_or_default()))
        .await?;
    let names = Names::ask(&visit).await?;
    let look = &*visit;
    let title = look.say("Incidents", "安全事件");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead { (look.say(
            "Who is liable follows from what the ledger has recorded. Nobody can claim it.",
            "责任方由账本记录推定，任何人都无法自行指定。"
        )) }
        p { (look.say(
            "To report one, open the page of what it is about: a release, its use, a contract, an \
             account or an object in custody.",
            "如需报告，请打开相关对象的页面：数据发布、数据使用、合同、账户或托管对象。"
        )) }
        (table(look, &names, &list))
        (parts::next(look, &list, &[]))
    }))
}

async fn incident(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let found = visit.get::<Record<Incident>>(format!("incidents/{}", part(&id))).await?;
    let names = Names::ask(&visit).await?;
    let look = &*visit;
    let value = &found.value;
    let title = look.say("Incident", "安全事件");
    Ok(visit.page(title).body(html! {
        h1 { (title) ": " (name(look, value.cause)) }
        (parts::facts([
            (look.say("Liable", "责任方").to_owned(), names.link(value.liable)),
            (
                look.say("About", "对象").to_owned(),
                parts::object(&value.object.to_string())
            ),
            (look.say("Reported by", "报告方").to_owned(), names.link(value.organisation)),
            (
                look.say("Act at block", "行为区块").to_owned(),
                html! { (parts::number(value.act_at)) }
            ),
            (look.say("Opened", "立案时间").to_owned(), parts::time(found.time_ms)),
            (
                look.say("Digest of the evidence", "证据文件摘要").to_owned(),
                parts::id(&value.details.to_string())
            ),
        ]))
        p .note { (look.say(
            "The ledger keeps an incident for ever. It is not closed, and what follows from it is \
             agreed outside of the ledger.",
            "账本永久保存安全事件，不设结案；后续处理在账本之外进行。"
        )) }
        (super::ledger::evidence(look, &format!("/api/v1/incidents/{}", part(&id))))
    }))
}

/// The object of a report, which must be one that can have an incident.
fn object(visit: &Visit, text: &str) -> Result<ObjectRef, Fault> {
    const TITLE: Text = Text {
        en: "An incident is about a contract, a release, its use, an account or an object in \
             custody",
        zh: "安全事件须针对合同、数据发布、数据使用、账户或托管对象",
    };
    let object = text.parse().ok().filter(|object: &ObjectRef| !causes(object.kind).is_empty());
    object.ok_or_else(|| visit.fault(Problem::new(422, "incident.kind", TITLE)))
}

/// Asks what happened.
async fn choose(visit: Visit) -> Result<Response, Fault> {
    let object = object(&visit, visit.parameter("object").unwrap_or_default())?;
    Actor::for_action(&visit, "incident.report").await?;
    let look = &*visit;
    let title = look.say("Report an incident", "报告安全事件");
    Ok(visit.page(title).script("digest.js").body(html! {
        h1 { (title) }
        p .lead { (look.say("About ", "对象：")) (parts::object(&object.to_string())) }
        form .panel method="post" action="/incidents/report" {
            fieldset {
                legend { (look.say("What happened?", "发生了什么？")) }
                @for (at, cause) in causes(object.kind).iter().enumerate() {
                    label .check {
                        input type="radio" name="cause" value=(cause) checked[at == 0];
                        span { strong { (name(look, *cause)) } br; (look.text(&about(*cause))) }
                    }
                }
            }
            (details::field(look))
            input type="hidden" name="object" value=(object);
            button { (look.say("Continue", "继续")) }
        }
        (signing::messages(look))
    }))
}

/// Asks for the signature that reports an incident.
async fn report(visit: Visit, form: Form) -> Result<Response, Fault> {
    let object = object(&visit, form.get("object"))?;
    let actor = Actor::for_action(&visit, "incident.report").await?;
    let known = causes(object.kind).iter().find(|cause| cause.name() == form.get("cause"));
    let cause = *known.unwrap_or(&causes(object.kind)[0]);
    let details = details::read(&visit, &form)?;
    let look = &*visit;
    let name_of_object = object.to_string();
    let asked = Asked {
        title: look.say("Report an incident", "报告安全事件"),
        words: html! {
            p .sentence { (name(look, cause)) ": " (look.text(&about(cause))) }
            p { (look.say("About ", "对象：")) (parts::object(&name_of_object)) }
            ul .notes {
                li {
                    (look.say(
                        "Every member sees the incident, who reported it and who is liable.",
                        "所有成员均可看到该事件、报告方及责任方。"
                    ))
                }
                li {
                    (look.say(
                        "Your evidence stays with you. The ledger has only its digest.",
                        "证据文件由您保管，账本仅记录其摘要。"
                    ))
                }
                li { (look.say("It cannot be taken back.", "提交后无法撤回。")) }
            }
        },
        signers: actor.accounts,
        back: parts::place(&name_of_object).unwrap_or_else(|| "/incidents".to_owned()),
        at_once: false,
    };
    signing::ask(&visit, IncidentReport { cause, object, details }, asked).await
}
