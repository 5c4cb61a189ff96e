//! New consents: a few common ones, each with the choices that matter for it.

use axum::{Router, extract::Path, response::Response, routing::post};
use maud::{Html, html};
use medveil_ledger::{
    Digest, Text,
    action::ConsentGrant,
    role::Role,
    state::consent::MAX_TERM_MS,
    vocabulary::{
        Commerce, DataClass, DataClasses, Effect, Provision, Provisions, Purpose, Purposes,
        Recipients,
    },
};
use medveil_protocol::choices::Force;

use super::{
    Patient, back,
    consents::sentences,
    phrases::{self, Names, sentence},
    referrals,
    standing::Standings,
};
use crate::{
    Console,
    form::Form,
    node::Problem,
    signing::{self, Asked, unreadable},
    visit::{Fault, Look, Visit},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/wallet/{handle}/grant", post(grant).get(back))
}

/// A common consent.
struct Template {
    name: &'static str,
    title: Text,
    about: Text,
    effect: Effect,
    /// The purposes to choose from. The first one is chosen at the beginning.
    purposes: &'static [Purpose],
    classes: &'static [DataClass],
    /// Whether the recipient is one hospital, instead of anyone or a role.
    one_hospital: bool,
    /// The suggested duration. An objection has none.
    days: Option<u32>,
}

const TEMPLATES: [Template; 5] = [
    Template {
        name: "research",
        title: Text {
            en: "Allow non-commercial health research", zh: "同意用于非商业医学研究"
        },
        about: Text {
            en: "Researchers may use my de-identified data, but not commercially.",
            zh: "研究者可使用我的去标识化数据，但不得用于商业目的。",
        },
        effect: Effect::Permit,
        purposes: &[
            Purpose::HealthResearch,
            Purpose::ModelTraining,
            Purpose::PublicHealth,
            Purpose::MedicalEducation,
        ],
        classes: DataClass::ALL,
        one_hospital: false,
        days: Some(730),
    },
    Template {
        name: "disease",
        title: Text {
            en: "Allow research on specific diseases", zh: "同意用于特定疾病研究"
        },
        about: Text {
            en: "This covers any study of a specific disease. It cannot be limited to one disease, \
                 because that would reveal your diagnosis.",
            zh: "适用于各类针对特定疾病的研究。为避免泄露您的诊断，授权中不指定病种。",
        },
        effect: Effect::Permit,
        purposes: &[Purpose::DiseaseResearch, Purpose::ClinicalTrial, Purpose::DrugDevelopment],
        classes: DataClass::ALL,
        one_hospital: false,
        days: Some(730),
    },
    Template {
        name: "doctor",
        title: Text {
            en: "Share with doctors at another hospital", zh: "同意其他医院的医生调阅"
        },
        about: Text {
            en: "Doctors at the hospital I choose may see my records, only to treat me. For a \
                 referral or a remote consultation, I get a code to show them.",
            zh: "所选医院的医生可调阅我的病历，仅限诊疗使用。转诊或远程会诊时，\
                 需向医生出示签署后获得的转诊码。",
        },
        effect: Effect::Permit,
        purposes: &[Purpose::Referral, Purpose::TeleConsultation, Purpose::EmergencyCare],
        classes: DataClass::ALL,
        one_hospital: true,
        days: Some(30),
    },
    Template {
        name: "genes",
        title: Text { en: "Object to use of my genetic data", zh: "拒绝使用基因数据" },
        about: Text {
            en: "This overrides my other consents, except where consent is waived. Genetic data \
                 also reveal information about my relatives.",
            zh: "此项优先于我的其他授权，免除知情同意的情形除外。基因数据也涉及亲属的隐私。",
        },
        effect: Effect::Deny,
        // A denial of any purpose denies all of them.
        purposes: &[Purpose::NoRestriction],
        classes: &[DataClass::Genomics],
        one_hospital: false,
        days: None,
    },
    Template {
        name: "objection",
        title: Text { en: "Object to all research", zh: "拒绝用于任何研究" },
        about: Text {
            en: "My data are left out of all studies, unless the law or an ethics committee waives \
                 consent. My treatment is not affected.",
            zh: "我的数据不再用于研究，依法或经伦理委员会批准免除知情同意的除外。不影响我的诊疗。",
        },
        effect: Effect::Deny,
        purposes: &[Purpose::GeneralResearch],
        classes: DataClass::ALL,
        one_hospital: false,
        days: None,
    },
];

/// The common consents, each with its form.
pub(super) fn section(look: &Look, patient: &Patient, names: &Names) -> Html {
    html! {
        h2 { (look.say("Give consent or object", "新增授权或拒绝")) }
        @for template in &TEMPLATES {
            details .panel.choice {
                summary { (look.text(&template.title)) }
                p { (look.text(&template.about)) }
                form method="post" action={ (patient.path()) "/grant" } {
                    input type="hidden" name="template" value=(template.name);
                    @if template.purposes.len() > 1 {
                        (checkboxes(look.say("Purposes", "用途"), "purpose",
                        template.purposes.iter().enumerate().map(|(at, it)| {
                            (it.name(), phrases::purpose(look, *it), at == 0)
                        })))
                    }
                    @if template.effect == Effect::Permit {
                        (recipients(look, patient, names, template))
                        (checkboxes(look.say("Types of data", "数据类别"), "class",
                        template.classes.iter().map(|it| {
                            (it.name(), phrases::class(look, *it), !phrases::is_sensitive(*it))
                        })))
                        (term(look, "days", template.days))
                    }
                    button { (look.say("Continue", "继续")) }
                }
            }
        }
    }
}

/// The choice of who may use the data.
fn recipients(look: &Look, patient: &Patient, names: &Names, template: &Template) -> Html {
    let hospitals = names.of_role(look, Role::Hospital);
    let hospitals = hospitals.filter(|(id, _)| *id != patient.hospital);
    html! {
        label .field {
            (look.say("Who may use them", "使用方"))
            select name="who" {
                @if template.one_hospital {
                    @for (id, name) in hospitals { option value=(id) { (name) } }
                } @else {
                    option value="anyone" { (look.say("Any member organisation", "任何成员机构")) }
                    @for role in [Role::Research, Role::Hospital, Role::PublicHealth] {
                        option value=(role.name()) {
                            (look.say("Only ", "仅限")) (phrases::role(look, role))
                        }
                    }
                }
            }
        }
    }
}

/// A group of checkboxes: the value of each, its name, and whether it is chosen.
pub(super) fn checkboxes<'a>(
    legend: &str,
    field: &str,
    choices: impl IntoIterator<Item = (&'a str, &'a str, bool)>,
) -> Html {
    html! {
        fieldset .checks {
            legend { (legend) }
            @for (value, name, chosen) in choices {
                label .check {
                    input type="checkbox" name=(field) value=(value) checked[chosen]; (name)
                }
            }
        }
    }
}

/// The choice of a duration. Without a default, the end can stay as it is.
pub(super) fn term(look: &Look, field: &str, default: Option<u32>) -> Html {
    let terms = [
        (7, look.say("A week", "一周")),
        (30, look.say("A month", "一个月")),
        (365, look.say("A year", "一年")),
        (730, look.say("Two years", "两年")),
        (1825, look.say("Five years", "五年")),
        (3650, look.say("Ten years", "十年")),
    ];
    html! {
        label .field {
            (look.say("Duration", "期限"))
            select name=(field) {
                @if default.is_none() { option value="" { (look.say("Unchanged", "保持不变")) } }
                @for (days, name) in terms {
                    option value=(days) selected[default == Some(days)] { (name) }
                }
            }
        }
    }
}

/// The end of a duration in days; `None` if the field is empty.
pub(super) fn until(days: &str, now_ms: u64) -> Option<u64> {
    let days: u64 = days.parse().ok()?;
    Some(now_ms.saturating_add(days.saturating_mul(86_400_000)))
}

/// The ledger's time, in milliseconds since 1970.
pub(super) async fn now(visit: &Visit) -> Result<u64, Fault> {
    Ok(visit.tip().await?.1.time_ms)
}

/// Asks for the signature that gives a consent.
async fn grant(visit: Visit, Path(handle): Path<String>, form: Form) -> Result<Response, Fault> {
    let patient = Patient::find(&visit, &handle).await?;
    let now_ms = now(&visit).await?;
    let provision = provision(&form, now_ms).ok_or_else(|| {
        const TITLE: Text = Text {
            en: "Choose at least one purpose, type of data and recipient",
            zh: "请至少选择一种用途、一类数据和一个使用方",
        };
        visit.fault(Problem::new(422, "request.malformed", TITLE))
    })?;
    sign(visit, patient, provision).await
}

/// Shows a provision that begins now, and asks for its signature.
pub(super) async fn sign(
    visit: Visit,
    patient: Patient,
    provision: Provision,
) -> Result<Response, Fault> {
    let names = Names::of(&visit).await?;
    let look = &*visit;
    let after = patient.after(None, Some(&provision));
    let standings = Standings::new(look, &names, &after, Some(patient.path()));
    let standing = standings.of_consent(patient.next_number());
    let code = match standing.map(|standing| standing.force) {
        Some(Force::Whole | Force::Part) => referrals::promise(&visit, &patient, &provision).await,
        _ => html! {},
    };
    let action = action(&visit, &patient, &names, provision)?;
    let provisions = &action.provisions;
    let asked = Asked {
        title: look.say("Confirm your choice", "确认您的选择"),
        words: html! {
            (sentences(look, &names, provisions))
            (standings.consent_note(patient.next_number()))
            (code)
            @if provisions[0].effect == Effect::Deny { (super::opt_out::limits(look)) }
            p { (look.say(
                "You can change your mind at any time, without giving a reason.",
                "您可以随时撤回，无需说明理由。"
            )) }
        },
        signers: patient.signers(),
        back: patient.path(),
        at_once: false,
    };
    signing::ask(&visit, action, asked).await
}

/// The action that gives a patient's next consent or objection.
pub(super) fn action(
    visit: &Visit,
    patient: &Patient,
    names: &Names,
    provision: Provision,
) -> Result<ConsentGrant, Fault> {
    // The form that the patient is shown is this very sentence.
    let said = sentence(visit, names, &provision);
    Ok(ConsentGrant {
        patient: patient.handle,
        number: patient.value.consents.checked_add(1).ok_or_else(|| unreadable(visit))?,
        provisions: Provisions::new(vec![provision]).map_err(|_| unreadable(visit))?,
        form: Digest::of("medveil/consent-form/1", &[said.as_bytes()]),
    })
}

/// The provision that a form describes.
fn provision(form: &Form, now_ms: u64) -> Option<Provision> {
    let template = TEMPLATES.iter().find(|template| template.name == form.get("template"))?;
    let purposes: Vec<Purpose> = match template.purposes {
        [only] => vec![*only],
        all => chosen(all, form.all("purpose"), |purpose| purpose.name()),
    };
    let classes: Vec<DataClass> = match template.classes {
        // A template that forbids something forbids all of it.
        all if template.effect == Effect::Deny => all.to_vec(),
        all => chosen(all, form.all("class"), |class| class.name()),
    };
    let recipients = match form.get("who") {
        _ if template.effect == Effect::Deny => Recipients::anyone(),
        "anyone" => Recipients::anyone(),
        who => match Role::ALL.iter().find(|role| role.name() == who) {
            Some(role) => Recipients::new([*role], []).ok()?,
            None => Recipients::new([], [who.parse().ok()?]).ok()?,
        },
    };
    Some(Provision {
        effect: template.effect,
        purposes: Purposes::new(purposes).ok()?,
        recipients,
        classes: DataClasses::new(classes).ok()?,
        commerce: match template.effect {
            Effect::Permit => Commerce::Excluded,
            Effect::Deny => Commerce::Included,
        },
        study: None,
        from_ms: now_ms,
        until_ms: match template.effect {
            Effect::Permit => until(form.get("days"), now_ms)?,
            Effect::Deny => now_ms + MAX_TERM_MS,
        },
    })
}

/// Those of `all` whose names were chosen.
fn chosen<'a, T: Copy>(
    all: &[T],
    names: impl Iterator<Item = &'a str>,
    name: impl Fn(T) -> &'static str,
) -> Vec<T> {
    let names: Vec<&str> = names.collect();
    all.iter().copied().filter(|one| names.contains(&name(*one))).collect()
}

#[cfg(test)]
mod tests {
    use medveil_ledger::vocabulary::{Use, provision::cover};

    use super::*;

    fn given(form: &str) -> Option<Provision> {
        provision(&Form::read(form), 1000)
    }

    /// A study of a disease by an institute, with these data.
    fn study(classes: &DataClasses) -> Use<'_> {
        Use {
            purposes: &[Purpose::DiseaseResearch],
            recipient: "institute-1".parse().unwrap(),
            role: Role::Research,
            classes,
            commercial: false,
            study: None,
            from_ms: 2000,
            until_ms: 3000,
        }
    }

    #[test]
    fn a_template_permits_what_its_title_says() {
        let diagnoses = DataClasses::new([DataClass::Conditions]).unwrap();
        let form = "template=research&purpose=health-research&who=anyone&class=conditions&days=30";
        let permit = given(form).unwrap();
        assert!(cover(std::slice::from_ref(&permit), &study(&diagnoses)));
        let for_profit = Use { commercial: true, ..study(&diagnoses) };
        assert!(!cover(&[permit], &for_profit));
    }

    #[test]
    fn nothing_genetic_denies_genes_and_nothing_else() {
        let permit = given(
            "template=research&purpose=health-research&who=anyone&days=30\
            &class=conditions&class=genomics",
        )
        .unwrap();
        let both = [permit, given("template=genes").unwrap()];
        let diagnoses = DataClasses::new([DataClass::Conditions]).unwrap();
        let genes = DataClasses::new([DataClass::Conditions, DataClass::Genomics]).unwrap();
        assert!(cover(&both, &study(&diagnoses)));
        assert!(!cover(&both, &study(&genes)));
    }

    #[test]
    fn an_objection_denies_studies_and_no_treatment() {
        let objection = given("template=objection").unwrap();
        let diagnoses = DataClasses::new([DataClass::Conditions]).unwrap();
        assert!(objection.denies(&study(&diagnoses)));
        let care = Use { purposes: &[Purpose::Referral], ..study(&diagnoses) };
        assert!(!objection.denies(&care));
    }

    #[test]
    fn a_consent_with_an_empty_choice_is_invalid() {
        assert_eq!(given("template=research&who=anyone&class=conditions&days=30"), None);
        assert_eq!(given("template=doctor&purpose=referral&class=notes&days=30"), None);
        assert_eq!(given("template=other&days=30"), None);
    }
}
