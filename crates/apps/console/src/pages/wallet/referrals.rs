//! The codes of a patient's consents for care, and each time that a doctor has opened the records.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{
    OrganisationId,
    vocabulary::{Effect, Provision, Purpose},
};
use medveil_protocol::{Empty, Event, List, build, care::ReferralRequest};

use super::{Patient, phrases::Names};
use crate::{
    Console,
    pages::care::slip,
    parts, signing,
    visit::{Fault, Look, Visit},
    words,
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/wallet/{handle}/referral", get(code))
}

/// The hospital to which a code leads, and what for.
type Destination = (OrganisationId, Purpose);

/// The destinations of the codes that a permission is for.
fn destinations(provision: &Provision) -> Vec<Destination> {
    let is_permitted = |purpose: &Purpose| {
        provision.effect == Effect::Permit && provision.purposes.contains(purpose)
    };
    let purposes = [Purpose::Referral, Purpose::TeleConsultation].into_iter().filter(is_permitted);
    let hospitals = provision.recipients.organisations();
    purposes.flat_map(|purpose| hospitals.iter().map(move |to| (*to, purpose))).collect()
}

/// Asks the hospital whether it would issue a code now.
async fn check(visit: &Visit, patient: &Patient, to: Destination) -> Result<(), Fault> {
    visit.post::<Empty>("care/checks", request(patient, to)).await.map(drop)
}

fn request(patient: &Patient, (recipient, purpose): Destination) -> ReferralRequest {
    build!(ReferralRequest { record: None, patient: Some(patient.handle), recipient, purpose })
}

/// Why there is no code.
fn obstacle<'a>(look: &Look, fault: &'a Fault) -> &'a str {
    match fault.problem.code.as_ref() {
        "care.no_consent" => look.say(
            "A later refusal overrules your consent, or your hospital is still checking one.",
            "此后的拒绝或撤回优先于您的授权，或医院正在核实相关记录。",
        ),
        "care.no_contract" => look.say(
            "Your hospital has no agreement with that hospital for this kind of care.",
            "您所在医院与该医院之间没有此类诊疗的共享合同。",
        ),
        "care.no_records" => look.say(
            "The records that your hospital shares with doctors have nothing under your number.",
            "医院供医生调阅的病历中没有您这个病案号的记录。",
        ),
        "access.own_node" | "access.role" | "access.sign_in" | "custody.none" => look.say(
            "Sign in as the patient, at your hospital's own site.",
            "请以患者身份登录您所在医院的网站。",
        ),
        _ => look.text(&fault.problem.title),
    }
}

/// Says, before a permission is signed, which codes will follow, and leads to the first.
pub(super) async fn promise(visit: &Visit, patient: &Patient, permit: &Provision) -> Html {
    let (look, mut coming, mut obstacles) = (&**visit, Vec::new(), Vec::new());
    for to in destinations(permit) {
        match check(visit, patient, to).await {
            // The consent is yet to be signed.
            Err(fault) if fault.problem.code != "care.no_consent" => obstacles.push((to.1, fault)),
            _ => coming.push(to),
        }
    }
    html! {
        @for (_, purpose) in &coming { p { (slip::identity_note(look, *purpose)) } }
        @for (purpose, fault) in &obstacles {
            p .notice {
                strong {
                    (look.say("You will get no code for: ", "以下用途无法获得转诊码："))
                    (words::purpose(look, purpose.name())) (look.say(". ", "。"))
                }
                (obstacle(look, fault))
            }
        }
        @if permit.purposes.contains(&Purpose::EmergencyCare) {
            p .notice { (look.say(
                "There is no code for emergency care. The other hospital must request your records \
                 from yours, and this consent allows that.",
                "急诊救治没有转诊码，须由对方医院向您所在医院申请调阅，此授权即为其依据。"
            )) }
        }
        @if let Some(to) = coming.first() {
            (signing::continue_at(&(path(patient, *to) + "&signed=")))
        }
    }
}

/// The page with the code.
fn path(patient: &Patient, (hospital, purpose): Destination) -> String {
    format!("{}/referral?to={hospital}&purpose={purpose}", patient.path())
}

async fn code(visit: Visit, Path(handle): Path<String>) -> Result<Response, Fault> {
    let patient = Patient::find(&visit, &handle).await?;
    let recipient = visit.parameter("to").and_then(|hospital| hospital.parse().ok());
    let Some(recipient) = recipient else { return Ok(signing::leave(&visit, &patient.path())) };
    let is_referral = visit.parameter("purpose") == Some(Purpose::Referral.name());
    let purpose = if is_referral { Purpose::Referral } else { Purpose::TeleConsultation };
    let saved =
        visit.say("Your choices are listed under My data.", "您的授权可在“我的数据”中查看。");
    let back = html! { a .button href=(patient.path()) { (visit.say("Continue", "继续")) } };
    slip::page(&visit, &request(&patient, (recipient, purpose)), saved, back).await
}

pub(super) async fn section(
    visit: &Visit,
    patient: &Patient,
    names: &Names,
) -> Result<Html, Fault> {
    let list = format!("events?about=account/{}&kind=care.opened", patient.handle);
    let (events, now_ms) = futures::try_join!(
        visit.get::<List<Event>>(format!("{list}&limit=500")),
        super::grants::now(visit)
    )?;
    let look = &**visit;
    let in_force = patient.consents.iter().filter(|given| given.consent.withdrawn.is_none());
    let provisions = in_force.flat_map(|given| given.consent.provisions.iter());
    let provisions = provisions.filter(|provision| provision.until_ms > now_ms);
    let wanted = std::collections::BTreeSet::from_iter(provisions.flat_map(destinations));
    let mut codes = Vec::new();
    for to in wanted {
        codes.push((to, check(visit, patient, to).await));
    }
    let row = |event: &Event| {
        let fact = |name| event.facts.text(name).unwrap_or_default();
        let outcome = match fact("form") {
            "summary" => look.say("Summary imported", "已导入摘要"),
            _ => look.say("Viewed", "已调阅"),
        };
        vec![
            parts::time(event.time_ms),
            html! { (names.say(look, fact("member"))) },
            html! { (words::purpose(look, fact("purpose"))) },
            html! { (outcome) },
            super::proof(look, &format!("events/{}", event.id.replacen(':', "/", 1))),
        ]
    };
    let columns = [
        (look.say("Time", "时间"), false),
        (look.say("Hospital", "医院"), false),
        (look.say("Purpose", "用途"), false),
        (look.say("Outcome", "结果"), false),
        (look.say("Proof", "存证"), false),
    ];
    let title = look.say("Referrals and consultations", "转诊与会诊");
    Ok(html! {
        @if !codes.is_empty() || !events.items.is_empty() { h2 { (title) } }
        @for (to, checked) in &codes {
            @let (hospital, purpose) = (names.say(look, to.0.as_str()), to.1.name());
            @let name = html! { (hospital) " · " (words::purpose(look, purpose)) };
            @match checked {
                Ok(()) => p { a href=(path(patient, *to)) {
                    (look.say("Show my code for ", "查看转诊码：")) (name)
                } },
                Err(fault) => p .note {
                    (look.say("No code for ", "暂无转诊码：")) (name) (look.say(". ", "。"))
                    (obstacle(look, fault))
                },
            }
        }
        @if !events.items.is_empty() {
            (parts::table(look, title, &columns, events.items.iter().map(row)))
        }
    })
}
