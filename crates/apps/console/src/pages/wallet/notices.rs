//! The hospital's notices of incidents that may affect the patient.
//!
//! A notice about a release names no patient. It is shown unless no version includes the patient.
//! One about a referral is an entry in the patient's own audit log.

use std::collections::BTreeSet;

use maud::{Html, html};
use medveil_incidents::is_referral_notice;
use medveil_ledger::state::{
    release::Release,
    request::{Request, Subject},
};
use medveil_protocol::{Event, List, Record};

use super::{
    Patient,
    phrases::{self, Names},
    presence::{Used, in_release},
};
use crate::{
    parts,
    visit::{Fault, Look, Visit, part},
};

/// The number of the hospital's newest notices that are looked at.
const NEWEST: usize = 100;

pub(super) async fn section(
    visit: &Visit,
    patient: &Patient,
    names: &Names,
) -> Result<Html, Fault> {
    let hospital = part(&patient.hospital);
    let path = format!("events?kind=incident.notified&organisation={hospital}&limit={NEWEST}");
    let list = visit.get::<List<Event>>(path).await?;
    let look = &**visit;
    let (mut seen, mut notices) = (BTreeSet::new(), referrals(visit, patient).await?);
    for event in &list.items {
        let release = event.facts.text("release");
        if !seen.insert((event.object, release)) {
            continue;
        }
        let data = match release {
            Some(release) => shared(visit, patient, names, release).await?,
            None => Some(html! { (look.say(
                "It may affect the records that the hospital keeps itself.",
                "医院自己保存的记录可能受到影响。"
            )) }),
        };
        let resource = format!("events/{}", event.id.replacen(':', "/", 1));
        notices.extend(data.map(|data| {
            html! { p {
                strong { (parts::time(event.time_ms)) } " "
                (happened(look, event.facts.text("cause").unwrap_or_default())) " "
                (data) " " (super::proof(look, &resource))
            } }
        }));
    }
    Ok(html! {
        @if !notices.is_empty() {
            section #notices .panel.alarm {
                h2 { (look.say("Your data may have been exposed", "您的数据可能已泄露")) }
                @for notice in &notices { (notice) }
                p { (look.say(
                    "Be wary of calls or messages that mention your health and ask for money, \
                     passwords or codes. You can stop sharing below. Your hospital can tell you \
                     whether you are affected and what it is doing.",
                    "请警惕提及您的健康状况并索要钱款、密码或验证码的来电和短信。\
                     您可在下方停止共享，并向医院了解是否受影响及处置进展。"
                )) }
            }
        }
    })
}

/// The notices about the patient's referrals.
async fn referrals(visit: &Visit, patient: &Patient) -> Result<Vec<Html>, Fault> {
    let (hospital, handle) = (part(&patient.hospital), patient.handle);
    let path =
        format!("events?kind=audit.notarised&organisation={hospital}&object=account/{handle}");
    let is_notice = |event: &Event| event.facts.parse("details").is_some_and(is_referral_notice);
    let notice = |event: Event| {
        html! { p {
            strong { (parts::time(event.time_ms)) } " "
            (visit.say(
                "Your records were opened in a referral or consultation, and may have reached \
                 someone who should not see them.",
                "您的病历曾在转诊或会诊中被调阅，可能已被无权查看的人获知。"
            ))
            " " (super::proof(visit, &format!("events/{}", event.id.replacen(':', "/", 1))))
        } }
    };
    Ok(visit.all(&path, is_notice).await?.into_iter().map(notice).collect())
}

/// Describes the patient's data in a release; `None` if it has none.
async fn shared(
    visit: &Visit,
    patient: &Patient,
    names: &Names,
    id: &str,
) -> Result<Option<Html>, Fault> {
    // A patient may not read a release about somebody else.
    let Some(release) = visit.allowed::<Record<Release>>(format!("releases/{}", part(id))).await?
    else {
        return Ok(None);
    };
    let request = release.value.request;
    let request = visit.get::<Record<Request>>(format!("requests/{request}")).await?;
    let (request, look) = (&request.value, &**visit);
    let subject = &request.ask.subject;
    let whose = if *subject == Subject::Cohort {
        if in_release(visit, patient, &release, request).await? == Used::No {
            return Ok(None);
        }
        look.say(
            "It concerns a group of patients that may include you. Shared with ",
            "涉及多名患者的数据（可能包含您），接收方为",
        )
    } else if matches!(subject, Subject::Patient { patient: id, .. } if *id == patient.handle) {
        look.say("It concerns your individual record. Shared with ", "涉及您本人的数据，接收方为")
    } else {
        return Ok(None);
    };
    let classes = &request.ask.classes;
    let classes = phrases::join(look, classes.iter().map(|class| phrases::class(look, *class)));
    let holder = crate::pages::hosting::holder(visit, request).await?;
    let recipient = names.say(look, holder.as_str());
    Ok(Some(html! { (whose) (recipient) (look.say(": ", "：")) (classes) (look.say(".", "。")) }))
}

/// The cause of an incident in plain words.
fn happened(look: &Look, cause: &str) -> &'static str {
    match cause {
        "contract-fault" => look.say("A contract allowed too much.", "一份合同允许的范围过大。"),
        "release-fault" => {
            look.say("Shared data were not protected as agreed.", "共享的数据未按约定得到保护。")
        }
        "recipient-breach" => {
            look.say("A recipient lost or misused data.", "接收方泄露或滥用了数据。")
        }
        "key-fault" => look.say("A key may have been stolen.", "有密钥可能被盗。"),
        "not-destroyed" => look.say("Data were not destroyed in time.", "数据未按期销毁。"),
        _ => look.say("The rules were breached.", "发生了违规行为。"),
    }
}
