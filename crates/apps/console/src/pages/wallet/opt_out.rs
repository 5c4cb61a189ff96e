//! Stops all sharing. A withdrawal alone does not, since opt-out contracts need no consent.

use axum::{Router, extract::Path, response::Response, routing::post};
use maud::{Html, html};
use medveil_ledger::{
    state::consent::MAX_TERM_MS,
    vocabulary::{
        Commerce, DataClass, DataClasses, Effect, Provision, Purpose, Purposes, Recipients,
    },
};

use super::{Patient, back, grants, standing::Standings};
use crate::{
    Console,
    visit::{Fault, Look, Visit},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/wallet/{handle}/stop", post(stop).get(back))
}

/// The notice that sharing is stopped, and the offer to stop it. The offer stays while only
/// forms stop it, since the hospital can undo a form.
pub(super) fn sections(look: &Look, patient: &Patient, standings: &Standings<'_>) -> (Html, Html) {
    let everything = objection(0, u64::MAX);
    let notice = html! {
        @if standings.refuses_all(&everything) {
            section .notice.good {
                p { strong { (look.say("Sharing is stopped.", "已停止共享。")) } }
                (limits(look))
            }
        }
    };
    let offer = html! {
        @if !standings.refuses_all_online(&everything) { (offer_objection(look, &patient.path())) }
    };
    (notice, offer)
}

/// The form that stops sharing. `page` is the path of the patient's page.
pub(crate) fn offer_objection(look: &Look, page: &str) -> Html {
    html! {
        form .panel method="post" action={ (page) "/stop" } {
            p { (look.say(
                "Some studies include every patient who has not objected, even after a consent is \
                 withdrawn. To stay out of those too, stop sharing.",
                "部分研究默认纳入所有未拒绝的患者，撤回授权后仍可能使用您的数据。如不愿参与，\
                 请停止共享。"
            )) }
            button .danger { (look.say("Stop sharing my data", "停止共享我的数据")) }
        }
    }
}

/// What an objection cannot do.
pub(super) fn limits(look: &Look) -> Html {
    html! {
        p { (look.say(
            "Uses for which the law or an ethics committee waives consent can continue. Copies \
             already downloaded are governed by their contract, and finished results remain.",
            "依法或经伦理委员会批准免除知情同意的用途不受影响。已下载的数据按合同处理，\
             已得出的研究结果无法收回。"
        )) }
    }
}

async fn stop(visit: Visit, Path(handle): Path<String>) -> Result<Response, Fault> {
    let (patient, now_ms) = (Patient::find(&visit, &handle).await?, grants::now(&visit).await?);
    grants::sign(visit, patient, objection(now_ms, now_ms + MAX_TERM_MS)).await
}

/// Denies every purpose except the patient's own care.
pub(super) fn objection(from_ms: u64, until_ms: u64) -> Provision {
    let branches = Purpose::ALL.iter().copied().filter(|purpose| {
        purpose.parents() == [Purpose::NoRestriction] && *purpose != Purpose::ClinicalCare
    });
    Provision {
        effect: Effect::Deny,
        purposes: Purposes::new(branches).expect("purposes have few top-level branches"),
        recipients: Recipients::anyone(),
        classes: DataClasses::new(DataClass::ALL.iter().copied()).expect("all classes fit"),
        commerce: Commerce::Included,
        study: None,
        from_ms,
        until_ms,
    }
}

#[cfg(test)]
mod tests {
    use medveil_ledger::{role::Role, vocabulary::Use};

    use super::*;

    #[test]
    fn stopping_denies_every_purpose_but_care() {
        let stop = objection(0, 10);
        for purpose in Purpose::ALL {
            let used = Use {
                purposes: &[*purpose],
                recipient: "institute-1".parse().unwrap(),
                role: Role::Research,
                classes: &stop.classes,
                commercial: purpose.is_commercial(),
                study: None,
                from_ms: 1,
                until_ms: 2,
            };
            assert_eq!(stop.denies(&used), !purpose.is_within(Purpose::ClinicalCare), "{purpose}");
        }
    }
}
