//! The consents in force, as sentences, and narrowing them.

use axum::{Router, extract::Path, response::Response, routing::get};
use chrono::Utc;
use maud::{Html, html};
use medveil_ledger::{
    Text,
    action::ConsentNarrow,
    role::Role,
    state::consent::Consent,
    vocabulary::{
        DataClass, DataClasses, Effect, Provision, Provisions, Purpose, Purposes, Recipients,
        provision::is_narrower,
    },
};
use medveil_protocol::Record;

use medveil_ledger::state::consent::ConsentEffect;

use super::{
    Given, Patient,
    grants::{self, checkboxes},
    phrases::{self, Names, capital, sentence},
    standing::Standings,
    uses::number,
};
use crate::{
    Console,
    form::Form,
    node::Problem,
    parts::{self, Tone},
    signing::{self, Asked, unreadable},
    visit::{Fault, Look, Visit},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/consents/{id}", get(one))
        .route("/wallet/{handle}/consents/{number}", get(choose).post(narrow))
}

/// The consents in force, each with what the patient can do about it.
pub(super) fn section(
    look: &Look,
    patient: &Patient,
    names: &Names,
    standings: &Standings<'_>,
) -> Html {
    let (open, withdrawn): (Vec<_>, Vec<_>) =
        patient.consents.iter().partition(|given| given.consent.withdrawn.is_none());
    html! {
        h2 { (look.say("My consents and objections", "我的授权与拒绝")) }
        @if open.is_empty() {
            p {
                (look.say(
                    "You have no active online choices. Forms that you signed at the hospital may \
                     still apply.",
                    "您目前没有线上授权或拒绝。您在医院签署的纸质表单可能仍然有效。"
                ))
            }
        }
        @for given in open {
            section .panel id={ "consent-" (given.consent.number) } {
                h3 {
                    (capital(&number(look, given.consent.number))) " "
                    @if is_over(given) { (parts::mark(Tone::Plain, look.say("Expired", "已到期"))) }
                }
                (sentences(look, names, &given.consent.provisions))
                (standings.consent_note(given.consent.number))
                form .choices method="post" action={ (patient.path()) "/withdraw" } {
                    input type="hidden" name="consent" value=(given.id);
                    button .danger { (look.say("Withdraw", "撤回")) }
                    @if is_permitting(given) {
                        a .button.quiet href={
                            (patient.path()) "/consents/" (given.consent.number)
                        } {
                            (look.say("Narrow this consent", "缩小授权范围"))
                        }
                    }
                }
            }
        }
        @if !withdrawn.is_empty() {
            details .more {
                summary { (look.say("Withdrawn", "已撤回")) " (" (withdrawn.len()) ")" }
                @for given in withdrawn {
                    section id={ "consent-" (given.consent.number) } {
                        p {
                            (parts::mark(Tone::Plain, capital(&number(look, given.consent.number))))
                        }
                        (sentences(look, names, &given.consent.provisions))
                    }
                }
            }
        }
    }
}

/// One consent, as linked from the audit log.
async fn one(visit: Visit, Path(id): Path<String>) -> Result<Response, Fault> {
    let resource = format!("consents/{}", crate::visit::part(&id));
    let (found, names) =
        futures::try_join!(visit.get::<Record<Consent>>(&resource), Names::of(&visit))?;
    let consent = &found.value;
    let look = &*visit;
    let title = match ConsentEffect::of(&consent.provisions) {
        ConsentEffect::Deny => look.say("Patient objection", "患者拒绝"),
        _ => look.say("Patient consent", "患者授权"),
    };
    let state = match consent.withdrawn {
        Some(_) => parts::mark(Tone::Bad, look.say("withdrawn", "已撤回")),
        None if consent.provisions.iter().all(|provision| provision.end_ms() <= now_ms()) => {
            parts::mark(Tone::Plain, look.say("Expired", "已到期"))
        }
        None => parts::mark(Tone::Good, look.say("in force", "生效中")),
    };
    Ok(visit.page(title).body(html! {
        p .kicker { (names.say(look, consent.organisation.as_str())) }
        h1 { (title) }
        section .panel { (sentences(look, &names, &consent.provisions)) }
        (parts::facts([
            (look.say("Status", "状态").to_owned(), state),
            (
                look.say("Patient", "患者").to_owned(),
                parts::link("patient", &found.value.patient)
            ),
            (
                look.say("Signed by", "签署者").to_owned(),
                parts::link("account", &found.value.signed_by)
            ),
            (look.say("Last changed", "更新时间").to_owned(), parts::time(found.time_ms)),
        ]))
        (crate::pages::ledger::evidence(look, &resource))
    }))
}

/// Whether all terms of a consent have ended. It still counts until it is withdrawn (CON-1).
fn is_over(given: &Given) -> bool {
    given.consent.provisions.iter().all(|provision| provision.end_ms() <= now_ms())
}

/// The time of this machine, in milliseconds since 1970.
pub(super) fn now_ms() -> u64 {
    u64::try_from(Utc::now().timestamp_millis()).unwrap_or_default()
}

fn is_permitting(given: &Given) -> bool {
    given.consent.provisions.iter().any(|provision| provision.effect == Effect::Permit)
}

/// The sentences of a consent.
pub(super) fn sentences(look: &Look, names: &Names, provisions: &[Provision]) -> Html {
    html! { @for provision in provisions { p .sentence { (sentence(look, names, provision)) } } }
}

/// The form with which a patient permits less.
async fn choose(
    visit: Visit,
    Path((handle, number)): Path<(String, u32)>,
) -> Result<Response, Fault> {
    page(&visit, &handle, number, None).await
}

async fn page(
    visit: &Visit,
    handle: &str,
    number: u32,
    wrong: Option<&str>,
) -> Result<Response, Fault> {
    let patient = Patient::find(visit, handle).await?;
    let names = Names::of(visit).await?;
    let given = patient.consents.iter().find(|given| given.consent.number == number);
    let given = given.ok_or_else(|| unknown(visit))?;
    let look = &**visit;
    let title = look.say("Narrow this consent", "缩小授权范围");
    let permits = given.consent.provisions.iter().enumerate();
    let permits = permits.filter(|(_, provision)| provision.effect == Effect::Permit);
    Ok(visit.page(title).status(if wrong.is_some() { 422 } else { 200 }).body(html! {
        h1 { (title) }
        p .lead { (look.say(
            "Untick anything that you no longer want to allow.",
            "请取消勾选您不再同意的内容。"
        )) }
        form method="post" {
            @if let Some(wrong) = wrong { p .wrong role="alert" { (wrong) } }
            @for (at, provision) in permits {
                section .panel {
                    p .sentence { (sentence(look, &names, provision)) }
                    (checkboxes(
                        look.say("Purposes", "用途"),
                        &format!("purpose-{at}"),
                        narrower(provision).map(
                            |it| (
                                it.name(), phrases::purpose(look, it),
                                provision.purposes.iter().any(|old| *old == it)
                            )
                        ),
                    ))
                    p { small { (look.say(
                        "A broad purpose includes the more specific ones. Untick it to keep only \
                         those.",
                        "大类用途包含其下各项。如只保留其中几项，请取消勾选大类。"
                    )) } }
                    (checkboxes(
                        look.say("Types of data", "数据类别"),
                        &format!("class-{at}"),
                        provision.classes.iter().map(
                            |it| (it.name(), phrases::class(look, *it), true)
                        ),
                    ))
                    (checkboxes(
                        look.say("Who may use them", "使用方"),
                        &format!("who-{at}"),
                        phrases::recipients(look, &names, &provision.recipients).iter()
                            .map(|(id, name)| (id.as_str(), name.as_str(), true)),
                    ))
                    (grants::term(look, &format!("days-{at}"), None))
                }
            }
            p .choices {
                button { (look.say("Continue", "继续")) }
                a .button.quiet href=(patient.path()) { (look.say("Cancel", "取消")) }
            }
        }
    }))
}

/// The purposes of a provision, and those within them.
fn narrower(provision: &Provision) -> impl Iterator<Item = Purpose> {
    let within = |purpose: &Purpose| provision.purposes.iter().any(|old| purpose.is_within(*old));
    Purpose::ALL.iter().copied().filter(within)
}

/// Asks for the signature that narrows a consent.
async fn narrow(
    visit: Visit,
    Path((handle, number)): Path<(String, u32)>,
    form: Form,
) -> Result<Response, Fault> {
    let patient = Patient::find(&visit, &handle).await?;
    let given = patient.consents.iter().find(|given| given.consent.number == number);
    let given = given.ok_or_else(|| unknown(&visit))?;
    let now_ms = grants::now(&visit).await?;
    let old: Vec<Provision> = given.consent.provisions.iter().cloned().collect();
    let look = &*visit;
    let provisions = match narrowed(&old, &form, now_ms) {
        Some(new) if new == old => {
            let wrong = look.say("You have not changed anything.", "您没有作任何更改。");
            return page(&visit, &handle, number, Some(wrong)).await;
        }
        Some(new) if is_narrower(&new, &old) => {
            Provisions::new(new.into_iter().map(|it| it.for_signing(now_ms)).collect()).ok()
        }
        _ => None,
    };
    let Some(provisions) = provisions else {
        let wrong = look.say(
            "Keep at least one item in each group, or withdraw the consent instead.",
            "每组至少保留一项。如需全部取消，请撤回授权。",
        );
        return page(&visit, &handle, number, Some(wrong)).await;
    };
    let names = Names::of(&visit).await?;
    let asked = Asked {
        title: look.say("Narrow this consent", "缩小授权范围"),
        words: html! {
            p { (look.say("Your consent will change to:", "授权将变更为：")) }
            (sentences(look, &names, &provisions))
        },
        signers: patient.signers(),
        back: patient.path(),
        at_once: false,
    };
    let consent = given.id.parse().map_err(|_| unreadable(&visit))?;
    signing::ask(&visit, ConsentNarrow { consent, provisions }, asked).await
}

/// The provisions with the choices of a form. Denials stay as they are (CON-5). `None` if a group
/// has no choice.
fn narrowed(old: &[Provision], form: &Form, now_ms: u64) -> Option<Vec<Provision>> {
    let one = |(at, provision): (usize, &Provision)| {
        if provision.effect == Effect::Deny {
            return Some(provision.clone());
        }
        let chosen = |field: &str| -> Vec<&str> { form.all(&format!("{field}-{at}")).collect() };
        let (purposes, classes, who) = (chosen("purpose"), chosen("class"), chosen("who"));
        let purposes = Purpose::ALL.iter().copied().filter(|it| purposes.contains(&it.name()));
        let purposes: Vec<Purpose> = purposes.collect();
        // A purpose within another chosen one adds nothing.
        let adds =
            |it: &&Purpose| !purposes.iter().any(|other| other != *it && it.is_within(*other));
        let classes = DataClass::ALL.iter().filter(|it| classes.contains(&it.name()));
        let (roles, organisations): (Vec<&str>, Vec<&str>) =
            who.into_iter().partition(|name| Role::ALL.iter().any(|role| role.name() == *name));
        let roles = Role::ALL.iter().copied().filter(|role| roles.contains(&role.name()));
        let organisations = organisations.into_iter().filter_map(|id| id.parse().ok());
        let until_ms = grants::until(form.get(&format!("days-{at}")), now_ms);
        Some(Provision {
            purposes: Purposes::new(purposes.iter().filter(adds).copied()).ok()?,
            classes: DataClasses::new(classes.copied()).ok()?,
            recipients: Recipients::new(roles, organisations).ok()?,
            until_ms: until_ms.map_or(provision.until_ms, |until| until.min(provision.until_ms)),
            ..provision.clone()
        })
    };
    old.iter().enumerate().map(one).collect()
}

pub(super) fn unknown(visit: &Visit) -> Fault {
    const TITLE: Text = Text { en: "Consent not found", zh: "授权不存在" };
    visit.fault(Problem::new(404, "consent.unknown", TITLE))
}

#[cfg(test)]
mod tests {
    use medveil_ledger::vocabulary::Commerce;

    use super::*;

    fn permit() -> Provision {
        Provision {
            effect: Effect::Permit,
            purposes: Purposes::new([Purpose::HealthResearch]).unwrap(),
            recipients: Recipients::new([Role::Research, Role::Hospital], []).unwrap(),
            classes: DataClasses::new([DataClass::Conditions, DataClass::Genomics]).unwrap(),
            commerce: Commerce::Excluded,
            study: None,
            from_ms: 0,
            until_ms: 400 * 86_400_000,
        }
    }

    #[test]
    fn choices_make_a_narrower_consent_and_keep_denials() {
        let denial = Provision { effect: Effect::Deny, ..permit() };
        let old = [permit(), denial.clone()];
        let form = "purpose-0=disease-research&class-0=conditions&who-0=research&days-0=30";
        let new = narrowed(&old, &Form::read(form), 0).unwrap();
        assert!(is_narrower(&new, &old) && !is_narrower(&old, &new));
        assert_eq!((new[0].until_ms, &new[1]), (30 * 86_400_000, &denial));
        let wide = form.replace("purpose-0", "purpose-0=health-research&purpose-0");
        assert_eq!(narrowed(&old, &Form::read(&wide), 0).unwrap()[0].purposes, old[0].purposes);
        let longer = form.replace("=30", "=3650");
        assert_eq!(narrowed(&old, &Form::read(&longer), 0).unwrap()[0].until_ms, old[0].until_ms);
        assert_eq!(narrowed(&old, &Form::read("purpose-0=disease-research"), 0), None);
    }

    #[test]
    fn a_form_cannot_widen_a_consent() {
        let form = "purpose-0=no-restriction&class-0=conditions&who-0=insurer";
        let new = narrowed(&[permit()], &Form::read(form), 0).unwrap();
        assert!(!is_narrower(&new, &[permit()]));
    }
}
