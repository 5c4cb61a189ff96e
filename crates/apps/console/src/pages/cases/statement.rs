//! The form that opens a case or revises its statement.

use axum::response::Response;
use chrono::NaiveDateTime;
use maud::{Html, html};
use medveil_incidents::{Case, Emergency, Holder, Law};
use medveil_ledger::{Digest, ObjectRef, state::incident::Incident};
use medveil_protocol::{CaseFile, CaseRevision, Record, build, internal::now_ms};

use super::{
    Stored, emergency_of,
    plan::{Choices, Depth, Plan},
    report_label,
};
use crate::{
    actor::Actor,
    fields::{Checked, Field},
    form::Form,
    parts,
    signing::{self, unreadable},
    visit::{Fault, Look, Visit, part},
};

/// A statement that is being written.
struct Draft {
    case: Case,
    /// The number of the revision that it becomes.
    number: u32,
    keep_release: bool,
}

pub(super) async fn show(visit: Visit, form: Form) -> Result<Response, Fault> {
    Ok(match Draft::start(&visit, &form).await? {
        Some(draft) => page(&visit, &draft, &Checked::new(&form)),
        None => signing::leave(&visit, "/incidents"),
    })
}

pub(super) async fn save(visit: Visit, form: Form) -> Result<Response, Fault> {
    let Some(mut draft) = Draft::start(&visit, &form).await? else {
        return Ok(signing::leave(&visit, "/incidents"));
    };
    let mut checked = Checked::new(&form);
    draft.read(&visit, &mut checked);
    if !checked.is_wrong() {
        match draft.store(&visit).await {
            Ok(id) => return Ok(signing::leave(&visit, &format!("/cases/{id}/sign"))),
            Err(fault) => checked.refuse("", visit.text(&fault.problem.title)),
        }
    }
    Ok(page(&visit, &draft, &checked))
}

impl Draft {
    /// The stored statement, or a new one. `None` if the form names no suitable object.
    async fn start(visit: &Visit, form: &Form) -> Result<Option<Self>, Fault> {
        let actor = Actor::for_action(visit, "incident.report").await?;
        if form.has("case") {
            let Stored { file: CaseFile { latest, .. }, case } =
                Stored::find(visit, form.get("case")).await?;
            let (number, keep_release) = (latest.number + 1, latest.keep_release);
            return Ok(Some(Self { case, number, keep_release }));
        }
        let Ok(object) = form.get("object").parse::<ObjectRef>() else { return Ok(None) };
        let Some(emergency) = emergency_of(object.kind) else { return Ok(None) };
        let reported_ms = match form.get("incident") {
            "" => None,
            id => visit.get::<Record<Incident>>(format!("incidents/{}", part(id))).await?.time_ms,
        };
        let mut salt = [0; 32];
        getrandom::fill(&mut salt).map_err(|_| unreadable(visit))?;
        let discovered_ms = reported_ms.unwrap_or_else(now_ms);
        let mut case =
            Case::new(emergency, object, actor.organisation, discovered_ms, Digest(salt));
        case.leaked_by = holder(form, emergency);
        Ok(Some(Self { case, number: 1, keep_release: false }))
    }

    fn read(&mut self, look: &Look, checked: &mut Checked<'_>) {
        let (form, case) = (checked.form, &mut self.case);
        let text = |field| {
            let text = form.get(field).replace("\r\n", "\n").replace('\t', " ");
            (!text.is_empty()).then_some(text)
        };
        (case.description, case.contact) = (text("description"), text("contact"));
        case.laws = form.chosen("law", Law::ALL, Law::name);
        case.leaked_by = holder(form, case.emergency);
        case.discovered_ms = time(look, checked, "discovered").unwrap_or(case.discovered_ms);
        case.since_ms = time(look, checked, "since").or(case.since_ms);
        if form.has("unknown-start") {
            case.since_ms = None;
        }
        self.keep_release = form.has("keep");
        if case.laws.is_empty() {
            checked.refuse("law", look.say("Select at least one.", "请至少选择一项。"));
        }
        if case.emergency == Emergency::LeakedRelease && case.leaked_by.is_none() {
            checked.refuse("by", look.say("Select one.", "请选择一项。"));
        }
        if form.get("number").parse() != Ok(self.number) {
            let conflict = look.say(
                "A colleague revised this statement while you were editing. Review their version \
                 in a new tab, then submit again to replace it.",
                "在您编辑期间，同事已修改了这份陈述。请在新标签页查看；再次提交将以您的内容为准。",
            );
            checked.refuse("", conflict);
        }
        if let Err(error) = case.check() {
            checked.refuse("", look.text(&error.words()));
        }
    }

    /// Stores the statement, unless the ledger contradicts it. Returns the id of the case.
    async fn store(&self, visit: &Visit) -> Result<Digest, Fault> {
        let Self { ref case, number, keep_release } = *self;
        Plan::new(visit, case, Choices { keep_release, new_key: None }, Depth::Containment).await?;
        let revision = build!(CaseRevision { number, statement: case.to_json(), keep_release });
        Ok(visit.post::<CaseFile>("cases", revision).await?.id)
    }
}

fn holder(form: &Form, emergency: Emergency) -> Option<Holder> {
    let chosen = form.chosen("by", Holder::ALL, Holder::name).pop();
    chosen.filter(|_| emergency == Emergency::LeakedRelease)
}

/// A past time in the browser's zone; `None` if the field is empty.
fn time(look: &Look, checked: &mut Checked<'_>, field: &str) -> Option<u64> {
    let text = Some(checked.form.get(field)).filter(|text| !text.is_empty())?;
    let time = to_ms(text, checked.form.get("zone").parse().unwrap_or(0));
    let wrong = look.say("Enter a time in the past.", "请填写过去的时间。");
    checked.need(field, time.filter(|time| *time <= now_ms()), wrong)
}

fn to_ms(local: &str, minutes_east: i16) -> Option<u64> {
    let local = NaiveDateTime::parse_from_str(local, "%Y-%m-%dT%H:%M").ok()?;
    (local.and_utc().timestamp_millis() - i64::from(minutes_east) * 60_000).try_into().ok()
}

fn page(visit: &Visit, draft: &Draft, checked: &Checked<'_>) -> Response {
    let (look, case) = (&**visit, &draft.case);
    let title = report_label(look, case.emergency);
    let contact = Field {
        name: "contact",
        label: look.say("Contact for patients and authorities", "对外联系方式"),
        default: case.contact.as_deref().unwrap_or_default(),
        ..Field::default()
    };
    let choice = |it: &Law| (it.name().into(), law(look, *it).into(), case.laws.contains(it));
    let laws = Law::ALL.iter().map(choice);
    let context = checked.form.without(|name| !["case", "object", "incident"].contains(&name));
    visit.page(title).status(if checked.is_wrong() { 422 } else { 200 }).body(html! {
        h1 { (title) }
        p .lead { (parts::object(&case.object.to_string())) }
        (checked.summary(look))
        p role="alert" { (checked.fault("")) }
        form .panel method="post" action="/cases/statement" {
            (context.hidden())
            input type="hidden" name="number" value=(draft.number);
            @if case.emergency == Emergency::LeakedRelease { (leak(look, draft, checked)) }
            label .field {
                (look.say("What happened", "事件经过"))
                textarea name="description" rows="4" maxlength=(Case::MAX_TEXT) {
                    (case.description.as_deref().unwrap_or_default())
                }
                small { (look.say(
                    "Appears in the notices and the report, and is stored on this node. Do not \
                     name patients. You can revise it later.",
                    "将写入通知和报告，保存在本节点，之后可以修改。请勿填写患者信息。"
                )) }
            }
            (times(look, case, checked))
            (checked.text(&contact))
            (checked.checks("law", look.say("Applicable law", "适用法律"), laws))
            button { (look.say("Continue", "继续")) }
        }
    })
}

fn times(look: &Look, case: &Case, checked: &Checked<'_>) -> Html {
    let field = |name, label| Field { name, label, kind: "datetime-local", ..Field::default() };
    html! {
        input type="hidden" name="zone" data-zone-offset;
        (checked.text(&field("discovered", look.say("Discovered at", "发现时间"))))
        p .note {
            (look.say("Deadlines count from this time. If blank: ", "法定时限由此起算。留空则为 "))
            (parts::time(case.discovered_ms))
        }
        (checked.text(&field("since", look.say("Earliest possible start", "最早可能发生的时间"))))
        @if case.since_ms.is_some() {
            p .note { (look.say("If blank: ", "留空则为 ")) (parts::time(case.since_ms)) }
            label .check {
                input type="checkbox" name="unknown-start";
                (look.say("The start is unknown", "发生时间不明"))
            }
        } @else {
            p .note { (look.say("If blank, all history is searched.", "留空则排查全部历史记录。")) }
        }
    }
}

fn leak(look: &Look, draft: &Draft, checked: &Checked<'_>) -> Html {
    let holders = [
        (Holder::Recipient, look.say("The recipient's", "接收方的副本")),
        (Holder::Owner, look.say("The data owner's", "数据方的副本")),
    ];
    html! {
        fieldset {
            legend { (look.say("Whose copy leaked?", "哪一方发生了泄露？")) (checked.fault("by")) }
            @for (holder, label) in holders {
                label .check {
                    input type="radio" name="by" value=(holder.name()) required
                        checked[draft.case.leaked_by == Some(holder)];
                    (label)
                }
            }
            small { (look.say("The ledger records it as liable.", "该方将被记为责任方。")) }
        }
        label .check {
            input type="checkbox" name="keep" checked[draft.keep_release];
            (look.say(
                "Keep the release as evidence: freeze its contract instead of destroying it",
                "保留发布包作为证据：冻结合同，暂不销毁"
            ))
        }
    }
}

fn law(look: &Look, law: Law) -> &'static str {
    match law {
        Law::Cn => look.say("China", "中国"),
        Law::CnCritical => look.say("China, critical infrastructure", "中国（关键信息基础设施）"),
        Law::Eu => look.say("EU (GDPR)", "欧盟（GDPR）"),
        Law::Us => look.say("US (HIPAA)", "美国（HIPAA）"),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn times_are_read_in_the_browsers_zone() {
        assert_eq!(to_ms("1970-01-01T09:00", 480), Some(3_600_000));
        assert_eq!((to_ms("1970-01-01T07:00", 480), to_ms("yesterday", 0)), (None, None));
    }
}
