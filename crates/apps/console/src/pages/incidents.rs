//! Incidents: what went wrong with data or keys, and who is liable.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{
    ObjectKind, ObjectRef, Text,
    action::IncidentReport,
    state::{
        access::Access,
        incident::{Incident, IncidentCause},
    },
};
use medveil_protocol::{List, Record};

use super::{
    block_time,
    cases::{self, Stored},
    changes, details,
};
use crate::{
    Console,
    actor::Actor,
    form::Form,
    names::Names,
    node::Problem,
    parts,
    signing::{self, Asked},
    todo::{self, Todo},
    visit::{Fault, Look, Visit, part},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/incidents", get(incidents))
        .route("/incidents/report", get(choose).post(report))
        .route("/incidents/{id}", get(incident))
}

/// How long an incident stays on the home page, and a case counts as a response to it.
const RECENT_MS: u64 = 30 * 86_400_000;

/// The newest incidents of the last 30 days.
pub(super) async fn todos(visit: &Visit) -> Result<Vec<Todo>, Fault> {
    let from = visit.tip().await?.1.time_ms.saturating_sub(RECENT_MS);
    let list =
        visit.get::<List<Record<Incident>>>(format!("incidents?limit=20&from={from}")).await?;
    let mut todos = Vec::new();
    for Record { id, value, time_ms, .. } in list.items {
        let detail = changes::thing(visit, subject(visit, value.object).await?);
        let (title, href) = (html! { (name(visit, value.cause)) }, format!("/incidents/{id}"));
        todos.push(Todo { title, detail, href, state: html! {}, time_ms });
    }
    Ok(todos)
}

fn own_case(look: &Look, stored: &Stored) -> Todo {
    Todo {
        title: html! { (stored.title(look)) },
        detail: changes::thing(look, stored.case.object),
        href: stored.path(),
        state: html! {},
        time_ms: Some(stored.case.discovered_ms),
    }
}

/// The release of an access. Any other object stands for itself.
pub(super) async fn subject(visit: &Visit, object: ObjectRef) -> Result<ObjectRef, Fault> {
    if object.kind != ObjectKind::Access {
        return Ok(object);
    }
    let access =
        visit.allowed::<Record<Access>>(format!("accesses/{}", hex::encode(object.id))).await?;
    Ok(access.map_or(object, |access| ObjectRef::release(access.value.release)))
}

/// The page of the visitor's case about an incident, or the form that joins the response.
fn response_path(
    own: &[Stored],
    incident: &Record<Incident>,
    subject: ObjectRef,
) -> Option<String> {
    let is_about = |Stored { case, .. }: &&Stored| {
        let is_recent =
            incident.time_ms.is_some_and(|at| at.abs_diff(case.discovered_ms) < RECENT_MS);
        case.digest() == incident.value.details || case.object == subject && is_recent
    };
    if let Some(stored) = own.iter().find(is_about) {
        return Some(stored.path());
    }
    let by = match incident.value.cause {
        IncidentCause::RecipientBreach => "&by=recipient",
        IncidentCause::ReleaseFault => "&by=owner",
        IncidentCause::KeyFault | IncidentCause::ContractFault => "",
        IncidentCause::OperatorAct | IncidentCause::NotDestroyed => return None,
    };
    let form = cases::emergency_of(subject.kind).map(|_| cases::statement_path(subject))?;
    Some(format!("{form}&incident={}{by}", incident.id))
}

/// Explains a cause, and names the party that is responsible (INC-1).
fn about(cause: IncidentCause) -> Text {
    match cause {
        IncidentCause::ContractFault => Text {
            en: "The contract allowed too much. Its publisher is liable.",
            zh: "合同的许可范围过宽，由订立方承担责任。",
        },
        IncidentCause::ReleaseFault => Text {
            en: "The release violated its contract. The data owner is liable.",
            zh: "发布包不符合合同约定，由数据方承担责任。",
        },
        IncidentCause::RecipientBreach => Text {
            en: "The recipient misused or leaked the data, and is liable.",
            zh: "接收方滥用或泄露数据，由接收方承担责任。",
        },
        IncidentCause::KeyFault => Text {
            en: "A key was not kept safe. Its holder's organisation is liable.",
            zh: "密钥保管不当。负责保管的机构承担责任。",
        },
        IncidentCause::OperatorAct => Text {
            en: "A person or a node acted wrongly. Their organisation is liable.",
            zh: "人员或节点行为不当。其所属机构承担责任。",
        },
        IncidentCause::NotDestroyed => Text {
            en: "The recipient missed the deadline of a destruction order.",
            zh: "接收方未在销毁令规定的期限内销毁数据。",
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
    let text = match cause {
        IncidentCause::ContractFault => look.say("Faulty contract", "合同缺陷"),
        IncidentCause::ReleaseFault => {
            look.say("Faulty or leaked release", "发布包有误或由数据方泄露")
        }
        IncidentCause::RecipientBreach => {
            look.say("Leak or misuse by a recipient", "接收方泄露或滥用")
        }
        IncidentCause::KeyFault => look.say("Compromised key", "密钥失窃"),
        IncidentCause::OperatorAct => look.say("Misconduct", "违规操作"),
        IncidentCause::NotDestroyed => look.say("Data not destroyed in time", "逾期未销毁"),
    };
    text.to_owned()
}

/// The link to a report about an object.
pub(super) fn way(look: &Look, object: &str) -> Html {
    html! {
        a href={ "/incidents/report?object=" (part(object)) } {
            (look.say("Report a violation", "报告违规"))
        }
    }
}

/// Incidents as a table.
pub(super) fn table(look: &Look, names: &Names, incidents: &List<Record<Incident>>) -> Html {
    let columns = [
        (look.say("Opened", "立案时间"), false),
        (look.say("Cause", "原因"), false),
        (look.say("Liable", "责任方"), false),
        (look.say("Reported by", "报告方"), false),
    ];
    let rows = incidents.items.iter().map(|item| {
        let value = &item.value;
        vec![
            parts::time(item.time_ms),
            html! { a href={ "/incidents/" (item.id) } { (name(look, value.cause)) } },
            names.link(value.liable),
            names.link(value.organisation),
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
    let own: Vec<Todo> = Stored::all(&visit).await?.iter().map(|it| own_case(look, it)).collect();
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        (cases::entry_points(look))
        @if !own.is_empty() {
            (todo::section(look, look.say("Your responses", "本机构的处置记录"), &own))
        }
        h2 { (look.say("All reported incidents", "全部已报告事件")) }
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
    let (subject, acted_ms) =
        (subject(&visit, value.object).await?, block_time::past(&visit, value.act_at).await);
    let response = response_path(&Stored::all(&visit).await?, &found, subject);
    Ok(visit.page(title).body(html! {
        p .kicker { (title) }
        h1 { (name(look, value.cause)) }
        p .lead { (parts::object(&subject.to_string())) }
        (parts::facts([
            (look.say("Liable", "责任方").to_owned(), names.link(value.liable)),
            (look.say("Reported by", "报告方").to_owned(), names.link(value.organisation)),
            (look.say("Act in question", "涉事行为时间").to_owned(), parts::time(acted_ms)),
            (look.say("Opened", "立案时间").to_owned(), parts::time(found.time_ms)),
        ]))
        @if let Some(path) = response {
            p .next { a .button href=(path) { (look.say("Respond", "进入处置")) } }
        }
        p .note title=(value.details) { (look.say(
            "The consortium's rules derive the liable party from the reported cause. The reporter \
             holds the evidence.",
            "责任方由联盟规则根据报告的原因确定，证据由报告方保管。"
        )) }
        (super::ledger::evidence(look, &format!("/api/v1/incidents/{}", part(&id))))
    }))
}

/// The object of a report, which must be one that can have an incident.
fn object(visit: &Visit, text: &str) -> Result<ObjectRef, Fault> {
    const TITLE: Text = Text {
        en: "Select a contract, release, access, account or stored object",
        zh: "请选择合同、发布包、访问记录、账户或存储对象",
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
                li { (look.say("A report cannot be withdrawn.", "提交后无法撤回。")) }
            }
        },
        signers: actor.accounts,
        back: parts::place(&name_of_object).unwrap_or_else(|| "/incidents".to_owned()),
        at_once: false,
    };
    signing::ask(&visit, IncidentReport { cause, object, details }, asked).await
}
