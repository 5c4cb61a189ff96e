//! Withdraws a consent, alone or together with an objection to the studies that would go on.

use axum::{
    Router,
    extract::Path,
    response::Response,
    routing::{get, post},
};
use maud::{Html, html};
use medveil_ledger::{
    action::ConsentWithdraw,
    state::consent::MAX_TERM_MS,
    vocabulary::{Effect, Purpose},
};

use super::{
    Given, Patient, back,
    consents::{sentences, unknown},
    grants, opt_out,
    outlook::Outlook,
    phrases::Names,
};
use crate::{
    Console,
    form::Form,
    signing::{self, Asked, unreadable},
    visit::{Fault, Look, Visit},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/wallet/{handle}/withdraw", post(withdraw).get(back))
        .route("/wallet/{handle}/consents/{number}/stop", get(withdraw_and_object))
}

/// Asks for the signature that withdraws a consent or an objection.
async fn withdraw(visit: Visit, Path(handle): Path<String>, form: Form) -> Result<Response, Fault> {
    let patient = Patient::find(&visit, &handle).await?;
    let given = patient.consents.iter().find(|given| given.id == form.get("consent"));
    let given = given.ok_or_else(|| unknown(&visit))?;
    let names = Names::of(&visit).await?;
    let forbids = given.consent.provisions.iter().any(|provision| provision.effect == Effect::Deny);
    let outlook = match permits_studies(given) {
        true => Some(Outlook::load(&visit, &patient, given, None).await),
        false => None,
    };
    let look = &*visit;
    let asked = Asked {
        title: look.say("Confirm withdrawal", "确认撤回"),
        words: html! {
            (ending(look, &names, given))
            @if let Some(outlook) = &outlook {
                (outlook.render(look, &names))
                // The list has only running studies, so even an empty one promises nothing.
                p { (look.say(
                    "Some studies, including future ones, take in all patients who do not object. \
                     A withdrawal alone does not stop them.",
                    "部分研究（包括今后开展的研究）只要患者未拒绝即可纳入，仅撤回授权不会使其停止。"
                )) }
                p { a .button.quiet href={
                    (patient.path()) "/consents/" (given.consent.number) "/stop"
                } { (look.say("Stop these studies too", "一并停止这些研究")) } }
            }
            @if forbids {
                p { strong { (look.say(
                    "Your data may then be used for these purposes again.",
                    "撤回后，您的数据可能重新用于上述用途。"
                )) } }
            }
        },
        signers: patient.signers(),
        back: patient.path(),
        // Without a denial, more can be permitted than before. A list must be read first.
        at_once: !forbids && outlook.is_none(),
    };
    signing::ask(&visit, action(&visit, given)?, asked).await
}

/// Asks for the signatures that withdraw a consent and stop all sharing.
async fn withdraw_and_object(
    visit: Visit,
    Path((handle, number)): Path<(String, u32)>,
) -> Result<Response, Fault> {
    let patient = Patient::find(&visit, &handle).await?;
    let mut open = patient.consents.iter().filter(|given| given.consent.withdrawn.is_none());
    let Some(given) = open.find(|given| given.consent.number == number && permits_studies(given))
    else {
        return Ok(signing::leave(&visit, &patient.path()));
    };
    let (names, now_ms) = futures::try_join!(Names::of(&visit), grants::now(&visit))?;
    let denial = opt_out::objection(now_ms, now_ms + MAX_TERM_MS);
    let outlook = Outlook::load(&visit, &patient, given, Some(&denial)).await;
    let objection = grants::action(&visit, &patient, &names, denial)?;
    let look = &*visit;
    let asked = Asked {
        title: look.say("Withdraw and stop sharing", "撤回并停止共享"),
        words: html! {
            (ending(look, &names, given))
            p { (look.say(
                "You also sign this objection, so your device may ask you twice:",
                "您将同时签署以下拒绝声明，设备可能要求确认两次："
            )) }
            (sentences(look, &names, &objection.provisions))
            (outlook.render(look, &names))
            (opt_out::limits(look))
        },
        signers: patient.signers(),
        back: patient.path(),
        at_once: false,
    };
    let withdrawal = action(&visit, given)?.into();
    signing::ask_after(&visit, Some(withdrawal), objection.into(), |_| None, asked).await
}

fn action(visit: &Visit, given: &Given) -> Result<ConsentWithdraw, Fault> {
    Ok(ConsentWithdraw { consent: given.id.parse().map_err(|_| unreadable(visit))? })
}

/// Whether a consent permits more than the patient's own care.
fn permits_studies(given: &Given) -> bool {
    let permits = given.consent.provisions.iter().filter(|rule| rule.effect == Effect::Permit);
    let mut purposes = permits.flat_map(|rule| rule.purposes.iter());
    purposes.any(|purpose| !purpose.is_within(Purpose::ClinicalCare))
}

fn ending(look: &Look, names: &Names, given: &Given) -> Html {
    html! {
        (sentences(look, names, &given.consent.provisions))
        p { (look.say(
            "This choice ends as soon as you sign. You need not give a reason. Finished research \
             results are not affected.",
            "签署后上述内容立即失效，无需说明理由。已得出的研究结果不受影响。"
        )) }
    }
}
