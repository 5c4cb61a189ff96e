//! Tells applicant and committee what is known of a cohort's size before they sign.
//!
//! It repeats the applicant's noisy count, which both may already read, and so costs no privacy
//! budget. An exact check before approval would let an applicant test for single patients.

use std::time::Duration;

use maud::{Html, html};
use medveil_ledger::{
    OrganisationId,
    state::request::{Ask, Request, RequestStatus},
};
use medveil_protocol::{CohortCount, Dossier, List, Record, document::DocumentKind};
use tokio::time::timeout;

use super::{
    Offer,
    cohort::{self, Selection},
    feasibility,
    outlook::Outlook,
};
use crate::{
    form::Form,
    parts,
    visit::{Look, Visit, part},
};

/// Documents may be at a node that does not answer.
const TIMEOUT: Duration = Duration::from_secs(5);
/// The number of the applicant's latest selections that are searched.
const MAX_SEARCHED: usize = 20;
/// Three times the scale of a count's noise, plus its rounding.
const MARGIN: u64 = 20;

/// The size and release conditions of a pending application, for those who may read it.
pub(crate) async fn before_approval(visit: &Visit, id: &str, request: &Request) -> Html {
    let ask = &request.ask;
    if request.status != RequestStatus::Pending || !DocumentKind::Selection.matches(ask.query) {
        return html! {};
    }
    let section = async {
        let text = criteria(visit, id).await.filter(|it| !cohort::is_count(it))?;
        let offer = Offer::find(visit, &ask.contract.to_string(), &Form::read("")).await.ok()?;
        let outlook = Outlook::new(visit, &offer, ask, Some(text.as_str())).await.ok()?;
        let has_criteria = Selection::parse(&text).is_none_or(|it| it.has_criteria());
        let size = if has_criteria {
            notice(visit, &offer, request.organisation, ask, &text, None).await
        } else {
            html! {}
        };
        Some(html! { (size) (outlook.conditions(visit, &offer, has_criteria)) })
    };
    Box::pin(section).await.unwrap_or_default()
}

/// The latest count of a cohort, or a warning that there is none. `draft` is the form's address.
pub(super) async fn notice(
    visit: &Visit,
    offer: &Offer,
    applicant: OrganisationId,
    ask: &Ask,
    selection: &str,
    draft: Option<&str>,
) -> Html {
    let counts = timeout(TIMEOUT, Box::pin(latest(visit, applicant, ask, selection))).await;
    let (look, minimum) = (&**visit, u64::from(offer.terms().min_cohort));
    let Ok(Some(counts)) = counts else {
        return html! {
            p .notice {
                strong { (look.say("No count of this cohort was found. ", "未找到此队列的计数。")) }
                (look.say(
                    "If it is too small, the release fails even after approval. The applicant \
                     should count the patients first.",
                    "人数过少时，即使获批也无法交付。建议申请人先估算患者数。"
                ))
            }
            @if let Some(draft) = draft {
                p { a .button href={ (draft) "&step=count" } {
                    (look.say("Count patients", "估算患者数"))
                } }
            }
        };
    };
    html! {
        @for count in &counts {
            @let risk = warning(look, count.about, minimum);
            p .notice[risk.is_some()] {
                @if let Some(risk) = risk { strong { (risk) } br; }
                (look.say("Latest count in ", "最近一次计数 · "))
                (parts::link("dataset", &count.dataset)) (look.say(": ", "："))
                (feasibility::answer(look, count).unwrap_or_default())
            }
        }
    }
}

fn warning(look: &Look, about: Option<u64>, minimum: u64) -> Option<&'static str> {
    let text = match about {
        Some(patients) if patients >= minimum + MARGIN => return None,
        Some(_) => look.say(
            "This cohort is close to the minimum size, so its release may fail.",
            "此队列接近人数下限，可能无法交付。",
        ),
        None => look.say(
            "This cohort is probably too small to be released, even if approved. It needs wider \
             criteria.",
            "此队列很可能人数不足，即使获批也无法交付，需要放宽入组条件。",
        ),
    };
    Some(text)
}

async fn latest(
    visit: &Visit,
    applicant: OrganisationId,
    ask: &Ask,
    selection: &str,
) -> Option<Vec<CohortCount>> {
    let list = format!("requests?limit=100&organisation={applicant}");
    let mut requests = visit.get::<List<Record<Request>>>(list).await.ok()?.items;
    requests.retain(|it| has_same_consents(&it.value.ask, ask) && it.value.released.is_empty());
    requests.truncate(MAX_SEARCHED);
    for request in requests {
        let text = criteria(visit, &request.id).await.unwrap_or_default();
        if cohort::is_count_of(&text, selection)
            && let Ok(Some(list)) = feasibility::read(visit, &request.id).await
        {
            let mut counts = list.items;
            counts.retain(|it| ask.datasets.contains(&it.dataset));
            if counts.iter().all(|it| it.about.or(it.below).is_some()) {
                return Some(counts);
            }
        }
    }
    None
}

/// Whether an earlier selection drew on the same consenting patients.
fn has_same_consents(earlier: &Ask, ask: &Ask) -> bool {
    DocumentKind::Selection.matches(earlier.query)
        && (earlier.contract, earlier.revision) == (ask.contract, ask.revision)
        && (&earlier.purposes, &earlier.classes) == (&ask.purposes, &ask.classes)
        && (earlier.commercial, earlier.abroad) == (ask.commercial, ask.abroad)
        && ask.datasets.is_subset(&earlier.datasets)
}

async fn criteria(visit: &Visit, id: &str) -> Option<String> {
    visit.get::<Dossier>(format!("requests/{}/dossier", part(id))).await.ok()?.criteria
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_count_within_the_noise_of_the_minimum_is_a_warning() {
        let said = |about| warning(&Look::default(), about, 20);
        assert!(said(None).is_some() && said(Some(30)).is_some());
        assert_ne!(said(None), said(Some(30)));
        assert_eq!(said(Some(40)), None);
    }
}
