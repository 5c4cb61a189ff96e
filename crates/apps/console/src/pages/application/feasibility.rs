//! Feasibility counts. Each is a request, which blocks the next one until it is cancelled.
//!
//! The applicant signs the request and its cancellation together, and the node submits the second
//! when the hospitals have answered.

use std::time::Duration;

use axum::response::Response;
use maud::{Html, html};
use medveil_ledger::{
    RequestId,
    action::RequestCancel,
    state::request::{Ask, Request, RequestStatus},
};
use medveil_protocol::{CohortCount, List, Record, document::DocumentKind};
use medveil_words::words;

use crate::{
    actor::Actor,
    parts,
    signing::{self, Asked},
    visit::{Fault, Look, Visit, part},
};

/// Waits up to ten minutes, and returns whether every hospital has answered.
pub(crate) async fn counted(visit: &Visit, request: RequestId) -> bool {
    for _ in 0..600 {
        match read(visit, &request.to_string()).await {
            Ok(None) => break,
            Ok(Some(all)) if all.items.iter().all(|it| answer(visit, it).is_some()) => return true,
            _ => tokio::time::sleep(Duration::from_secs(1)).await,
        }
    }
    false
}

/// An earlier count of the applicant that would block a request, for example after a restart.
pub(super) async fn left_open(
    visit: &Visit,
    actor: &Actor,
    ask: &Ask,
) -> Result<Option<RequestId>, Fault> {
    let is_candidate = |Record { value, .. }: &Record<Request>| {
        actor.is_signed_in
            && actor.accounts.contains(&value.requester)
            && matches!(value.status, RequestStatus::Pending | RequestStatus::Granted(_))
            && value.released.is_empty()
            && DocumentKind::Selection.matches(value.ask.query)
            && !value.ask.datasets.is_disjoint(&ask.datasets)
    };
    let list = format!("requests?limit=100&organisation={}", actor.organisation);
    let mut requests = visit.get::<List<Record<Request>>>(list).await?.items;
    requests.retain(is_candidate);
    for request in requests {
        if read(visit, &request.id).await?.is_some() {
            return Ok(request.id.parse().ok());
        }
    }
    Ok(None)
}

/// Asks to cancel a count, and then repeats the form's step.
pub(super) async fn close(
    visit: &Visit,
    actor: &Actor,
    request: RequestId,
    back: String,
    step: &str,
) -> Result<Response, Fault> {
    let words = html! {
        p { (visit.say(
            "Your last count of these data is still open. Close it to continue.",
            "上一次计数尚未结束，结束后方可继续。"
        )) }
        (signing::continue_at(&format!("{back}&step={step}&closed=")))
    };
    let title = visit.say("Close your last count", "结束上一次计数");
    let asked = Asked { title, words, signers: actor.accounts.clone(), back, at_once: false };
    signing::ask(visit, RequestCancel { request }, asked).await
}

/// The hospitals' answers so far. Empty if the request is not a count.
pub(crate) async fn results(visit: &Visit, request: &str) -> Result<Html, Fault> {
    let Some(counts) = read(visit, request).await? else { return Ok(html! {}) };
    let status = visit.get::<Record<Request>>(format!("requests/{}", part(request))).await?;
    let is_open = matches!(status.value.status, RequestStatus::Pending | RequestStatus::Granted(_));
    let look = &**visit;
    Ok(html! {
        section .panel #counts aria-live="polite" data-poll[is_open] {
            h2 { (look.say("Feasibility count", "可行性计数")) }
            @for count in &counts.items {
                p {
                    (parts::link("dataset", &count.dataset)) (look.say(": ", "："))
                    @match answer(look, count) {
                        Some(text) => strong .wrong[count.refused.is_some()] { (text) },
                        None if is_open => (look.say("counting…", "正在计数…")),
                        None => "–",
                    }
                }
            }
            p .note { (look.say(
                "Counts cover eligible patients, include random noise, and are rounded to 10.",
                "仅统计合同允许纳入的患者；结果含随机噪声，并取整到十位。"
            )) }
            @if is_open {
                p .busy {
                    @if counts.items.iter().any(|count| answer(look, count).is_none()) {
                        progress aria-label=(look.say("Counting", "正在计数")) {} " "
                    }
                    a href={ "/requests/" (part(request)) "/cancel" } {
                        (look.say("Stop this count", "停止本次计数"))
                    }
                }
            }
        }
    })
}

pub(super) async fn read(visit: &Visit, request: &str) -> Result<Option<List<CohortCount>>, Fault> {
    visit.allowed(format!("requests/{}/counts", part(request))).await
}

pub(super) fn answer(look: &Look, count: &CohortCount) -> Option<String> {
    let text = match (count.about.map(parts::number), count.below, &count.refused) {
        (Some(n), ..) => words!("about {n} patients", "约 {n} 名患者"),
        (_, Some(n), _) => {
            words!("probably fewer than {n} patients", "可能不足 {n} 人")
        }
        (.., Some(why)) => words(&why.detail, &why.detail_zh),
        _ => return None,
    };
    Some(text.into_language(look.language))
}
