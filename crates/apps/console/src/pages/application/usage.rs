//! The part of an application that the ledger decides: purposes, datasets, classes, undertakings.

use maud::{Html, html};
use medveil_ledger::{
    Digest,
    bounded::BoundedSet,
    state::request::{Ask, Subject},
    terms::Terms,
    vocabulary::{Condition, DataClass, Purpose},
};

use super::{FILLED, Offer, draft};
use crate::{
    fields::{self, Checked, Field},
    parts,
    visit::Look,
    words,
};

pub(super) fn read(look: &Look, offer: &Offer, checked: &mut Checked<'_>) -> Option<Ask> {
    let (terms, form) = (offer.terms(), checked.form);
    let one = look.say("Choose at least one.", "请至少选择一项。");
    let purposes = form.chosen("purpose", &purposes(terms), Purpose::name);
    let most = look.say("Choose one to four purposes.", "请选择一至四种用途。");
    let purposes = checked.need("purpose", BoundedSet::new(purposes).ok(), most);
    let datasets = terms.datasets.iter().copied();
    let datasets = datasets.filter(|it| form.all("dataset").any(|id| id == it.to_string()));
    let datasets = checked.need("dataset", BoundedSet::new(datasets).ok(), one);
    let classes = form.chosen("class", DataClass::ALL, DataClass::name);
    let classes = classes.into_iter().filter(|class| terms.classes.contains(class));
    let classes = checked.need("class", BoundedSet::new(classes).ok(), one);
    let accepted = form.chosen("undertake", Condition::ALL, Condition::name);
    let accepted = if form.has("accept") { undertakings(terms) } else { accepted };
    let required = look.say("The contract requires this.", "合同要求此项。");
    if undertakings(terms).iter().any(|condition| !accepted.contains(condition)) {
        checked.refuse("accept", required);
    }
    let [ethics, abroad, query] = ["ethics", "abroad", "query"].map(|field| {
        let upload = draft::uploads(form).into_iter().rfind(|upload| upload.field == field);
        upload.map(|upload| upload.sha256).or_else(|| checked.digest(look, field))
    });
    if terms.conditions.contains(&Condition::EthicsApproval) {
        checked.need("ethics", ethics, required);
    }
    let subject = subject(look, terms, checked);
    let epsilon = match form.get("epsilon") {
        "" => Some(0),
        text => fields::millionths(text),
    };
    let wrong = look.say("Enter a number, such as 0.5.", "请输入数字，如 0.5。");
    let epsilon = checked.need("epsilon", epsilon, wrong);
    Some(Ask {
        contract: offer.id,
        revision: offer.contract.revision,
        datasets: datasets?,
        purposes: purposes?,
        classes: classes?,
        commercial: terms.commercial && !form.get("commercial").is_empty(),
        undertakings: BoundedSet::new(accepted).ok()?,
        ethics,
        abroad,
        subject: subject?,
        // The command line uses the same digest for a whole dataset.
        query: query
            .unwrap_or_else(|| Digest::of("medveil/query/1", &[b"all that the contract gives"])),
        epsilon: epsilon?,
    })
}

fn subject(look: &Look, terms: &Terms, checked: &mut Checked<'_>) -> Option<Subject> {
    if !terms.is_about_one_patient() {
        return Some(Subject::Cohort);
    }
    let wrong = look.say("A handle has 64 letters and digits.", "患者账号应为 64 位字母和数字。");
    let (patient, salt) = (checked.form.get("patient").parse().ok(), checked.digest(look, "salt"));
    checked.need("patient", patient, wrong).map(|patient| Subject::Patient { patient, salt })
}

pub(super) fn fields(look: &Look, offer: &Offer, checked: &Checked<'_>) -> Html {
    let (terms, form) = (offer.terms(), checked.form);
    let is_filled = form.has(FILLED) || form.has(draft::MARK);
    let choice = |field: &str, value: &str, label: String, default: bool| {
        let is_ticked = form.all(field).any(|it| it == value);
        (value.to_owned(), label, if is_filled || form.has(field) { is_ticked } else { default })
    };
    let purposes = purposes(terms).into_iter().enumerate().map(|(at, it)| {
        let default = at < 4 && terms.purposes.contains(&it);
        choice("purpose", it.name(), words::purpose(look, it.name()), default)
    });
    let datasets = offer.datasets.iter();
    let datasets =
        datasets.map(|(id, name)| choice("dataset", &id.to_string(), name.clone(), true));
    let classes = terms.classes.iter().map(|class| class.name());
    let classes = classes.map(|name| choice("class", name, words::class(look, name), true));
    let tick = |name: &str, label: &str| {
        html! {
            label .check {
                input type="checkbox" name=(name) value="yes" checked[form.has(name)];
                span { (label) " " (checked.fault(name)) }
            }
        }
    };
    html! {
        (checked.checks("purpose", look.say("Purpose", "用途"), purposes))
        (checked.checks("dataset", look.say("Datasets", "数据集"), datasets))
        @if terms.is_about_one_patient() { (patient_fields(look, terms, checked)) }
        @if terms.commercial { (tick("commercial", look.say("Commercial use", "用于商业用途"))) }
        (obligations(look, terms))
        @if !undertakings(terms).is_empty() {
            (tick("accept", look.say("I accept these terms", "我承诺遵守以上条款")))
        }
        @let faults = [checked.fault("class"), checked.fault("epsilon")];
        details open[!faults.iter().all(parts::is_empty)] {
            summary { (look.say("Advanced options", "高级选项")) }
            (checked.checks("class", look.say("Data classes", "数据类别"), classes))
            @if terms.epsilon.per_request > 0 && (offer.answers.is_none() || offer.needs_noise()) {
                (checked.text(&Field {
                    name: "epsilon",
                    label: look.say("Privacy budget (epsilon)", "隐私预算（ε）"),
                    about: look.say(
                        "The default is the contract's limit.", "默认为合同允许的上限。"
                    ),
                    default: &fields::decimal(terms.epsilon.per_request),
                    ..Field::default()
                }))
            }
        }
    }
}

fn patient_fields(look: &Look, terms: &Terms, checked: &Checked<'_>) -> Html {
    let line = |name, label, about| checked.text(&Field { name, label, about, ..Field::default() });
    html! {
        (line(
            "patient", look.say("Patient's handle", "患者账号"),
            look.say("Ask the patient or their hospital.", "请向患者或其就诊医院索取。")
        ))
        @if terms.study.is_some() {
            (line(
                "salt", look.say("Study salt", "研究盐值"),
                look.say("If the consent is for this study only.", "患者仅授权本研究时填写。")
            ))
        }
    }
}

fn obligations(look: &Look, terms: &Terms) -> Html {
    let [access, destroy] = [terms.term.access_ms, terms.term.destroy_ms];
    let (access, destroy) = (parts::span(look, access), parts::span(look, destroy));
    html! {
        ul .terms {
            li { (look.say(
                &format!("Use the data for at most {access}, then destroy them within {destroy}."),
                &format!("使用期限 {access}，期满后须在 {destroy}内销毁数据。")
            )) }
            @for condition in undertakings(terms) {
                li { (words::condition(look, condition.name())) }
            }
        }
    }
}

/// The contract's purposes, followed by narrower ones.
fn purposes(terms: &Terms) -> Vec<Purpose> {
    let is_narrower = |purpose: &Purpose| {
        !terms.purposes.contains(purpose)
            && terms.purposes.iter().any(|broader| purpose.is_within(*broader))
    };
    terms.purposes.iter().copied().chain(Purpose::ALL.iter().copied().filter(is_narrower)).collect()
}

fn undertakings(terms: &Terms) -> Vec<Condition> {
    terms.conditions.iter().copied().filter(|condition| condition.is_undertaken()).collect()
}
