//! The codes of a patient's consents for care, and each time that a doctor has opened the records.

use axum::{Router, extract::Path, response::Response, routing::get};
use maud::{Markup, html};
use medveil_ledger::{
    OrganisationId,
    vocabulary::{Effect, Provision, Purpose},
};
use medveil_protocol::{Event, List, build, care::ReferralRequest};

use super::{Patient, phrases::Names};
use crate::{
    Console,
    pages::care::slip,
    parts, signing,
    visit::{Fault, Visit},
    words,
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/wallet/{handle}/referral", get(code))
}

/// The hospital and purpose of a permission for which a code can be issued.
pub(super) fn destination(provision: &Provision) -> Option<(OrganisationId, Purpose)> {
    let mut purposes = [Purpose::Referral, Purpose::TeleConsultation].into_iter();
    let purpose = purposes.find(|purpose| provision.purposes.contains(purpose))?;
    let hospital = provision.recipients.organisations().first()?;
    (provision.effect == Effect::Permit).then_some((*hospital, purpose))
}

/// The page with the code.
pub(super) fn path(patient: &Patient, (hospital, purpose): (OrganisationId, Purpose)) -> String {
    format!("{}/referral?to={hospital}&purpose={purpose}", patient.path())
}

async fn code(visit: Visit, Path(handle): Path<String>) -> Result<Response, Fault> {
    let patient = Patient::find(&visit, &handle).await?;
    let recipient = visit.parameter("to").and_then(|hospital| hospital.parse().ok());
    let Some(recipient) = recipient else { return Ok(signing::leave(&visit, &patient.path())) };
    let is_referral = visit.parameter("purpose") == Some(Purpose::Referral.name());
    let purpose = if is_referral { Purpose::Referral } else { Purpose::TeleConsultation };
    let request =
        build!(ReferralRequest { record: None, patient: Some(patient.handle), recipient, purpose });
    let saved =
        visit.say("Your choices are listed under My data.", "您的授权可在“我的数据”中查看。");
    let back = html! { a .button href=(patient.path()) { (visit.say("Continue", "继续")) } };
    slip::page(&visit, &request, saved, back).await
}

pub(super) async fn section(
    visit: &Visit,
    patient: &Patient,
    names: &Names,
) -> Result<Markup, Fault> {
    let list = format!("events?about=account/{}&kind=care.opened", patient.handle);
    let (events, now_ms) = futures::try_join!(
        visit.get::<List<Event>>(format!("{list}&limit=500")),
        super::grants::now(visit)
    )?;
    let look = &**visit;
    let in_force = patient.consents.iter().filter(|given| given.consent.withdrawn.is_none());
    let provisions = in_force.flat_map(|given| given.consent.provisions.iter());
    let provisions = provisions.filter(|provision| provision.until_ms > now_ms);
    let destinations = std::collections::BTreeSet::from_iter(provisions.filter_map(destination));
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
        @if !destinations.is_empty() || !events.items.is_empty() { h2 { (title) } }
        @for to in destinations {
            p { a href=(path(patient, to)) {
                (look.say("Show my code for ", "查看转诊码：")) (names.say(look, to.0.as_str()))
                " · " (words::purpose(look, to.1.name()))
            } }
        }
        @if !events.items.is_empty() {
            (parts::table(look, title, &columns, events.items.iter().map(row)))
        }
    })
}
