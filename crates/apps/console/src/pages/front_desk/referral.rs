//! Records a referral form that a patient signed on paper, and prints its code.

use axum::response::Response;
use maud::{Html, html};
use medveil_ledger::{
    OrganisationId,
    role::Role,
    vocabulary::{DataClass, Purpose},
};
use medveil_protocol::{
    Empty, build,
    care::ReferralRequest,
    front_desk::{PaperForm, PaperOutcome},
};

use super::{Names, card, page, paper::overruling};
use crate::{
    fields::{Checked, Field},
    form::Form,
    pages::{care::slip, wallet::phrases::is_sensitive},
    parts,
    visit::{Fault, Look, Visit},
    words,
};

const PURPOSES: [Purpose; 2] = [Purpose::Referral, Purpose::TeleConsultation];

pub(super) fn form(
    look: &Look,
    names: &Names,
    own: Option<OrganisationId>,
    checked: &Checked<'_>,
) -> Html {
    let field = |name, en, zh| Field { name, label: look.say(en, zh), ..Field::default() };
    let hospitals = names.of_role(look, Role::Hospital);
    let hospitals = hospitals.filter(|(id, _)| own.is_none_or(|own| own.as_str() != *id));
    let hospitals = [("", "–")].into_iter().chain(hospitals);
    let hospitals = hospitals.map(|(id, name)| (id.to_owned(), name.to_owned()));
    let purposes = PURPOSES.map(|one| (one.name().to_owned(), words::purpose(look, one.name())));
    let classes = DataClass::ALL.iter().map(|class| {
        let (form, name) = (checked.form, class.name());
        let is_on = match form.has("to") {
            true => form.all("shared").any(|value| value == name),
            false => !is_sensitive(*class),
        };
        (name.to_owned(), words::class(look, name), is_on)
    });
    let last_day = (chrono::Local::now().date_naive() + chrono::Days::new(30)).to_string();
    let until =
        Field { kind: "date", default: &last_day, ..field("last_day", "Last day", "截止日期") };
    html! {
        form .panel method="post" action="/front-desk/referral" autocomplete="off" data-private {
            h2 { (look.say("Referral", "转诊")) }
            (card::opened(checked.form.get("record")))
            div .fields {
                (checked.select(&field("to", "Receiving hospital", "接诊医院"), hospitals))
                (checked.select(&field("kind", "Kind of care", "就诊方式"), purposes))
                (checked.text(&until))
            }
            details open[checked.has_fault(&["shared"])] {
                summary { (look.say("What is shared", "共享内容")) }
                (checked.checks("shared", look.say("What is shared", "共享内容"), classes))
            }
            (checked.document(look, &field("scan", "Signed referral form", "已签字的转诊单")))
            button { (look.say("Print a referral code", "生成转诊码")) }
        }
    }
}

pub(super) async fn issue(visit: Visit, form: Form) -> Result<Response, Fault> {
    let (look, mut checked) = (&*visit, Checked::new(&form));
    let choose = look.say("Choose at least one.", "请至少选择一项。");
    let recipient =
        checked.need("to", form.get("to").parse().ok(), look.say("Choose one.", "请选择。"));
    let purpose = form.chosen("kind", &PURPOSES, Purpose::name).pop().unwrap_or(Purpose::Referral);
    let (today, last_day) = (chrono::Local::now().date_naive(), form.get("last_day"));
    let wrong_day = look.say("Enter today or a later day.", "请输入今天或以后的日期。");
    checked.need(
        "last_day",
        last_day.parse().ok().filter(|day: &chrono::NaiveDate| today <= *day),
        wrong_day,
    );
    let paper = build!(PaperForm {
        record: form.get("record").to_owned(),
        decision: "consent".to_owned(),
        date: today.to_string(),
        form: purpose.name().to_owned(),
        digest: checked.need("scan", form.get("scan").parse().ok(), choose),
        purposes: vec![purpose],
        classes: form.chosen("shared", DataClass::ALL, DataClass::name),
        recipient,
        commercial: false,
        until: last_day.to_owned(),
        // A referral adds to the patient's other consents.
        replace: Some(false),
        allow_unknown: false
    });
    checked.need("shared", paper.classes.first(), choose);
    let Some(recipient) = recipient.filter(|_| !checked.is_wrong()) else {
        let file = visit.post("front-desk/lookups", super::lookup(&form)).await?;
        return page(&visit, &file, &checked, html! {}).await;
    };
    let outcome: PaperOutcome = visit.post("front-desk/forms", &paper).await?;
    if !outcome.recorded {
        checked.refuse("to", look.say("The form was not recorded.", "表单未能录入。"));
        return page(&visit, &outcome.file, &checked, html! {}).await;
    }
    let request =
        build!(ReferralRequest { record: Some(paper.record), patient: None, recipient, purpose });
    if let Err(fault) = visit.post::<Empty>("care/checks", &request).await
        && fault.problem.code == "care.no_consent"
    {
        let notice = no_code(look, overruling(look, &Names::of(&visit).await?, &outcome));
        let blank = form.without(|name| name != "record");
        return page(&visit, &outcome.file, &Checked::new(&blank), notice).await;
    }
    let saved = look.say("The form is recorded.", "表单已录入。");
    let back = html! { a .button href="/front-desk" { (look.say("Next patient", "下一位患者")) } };
    slip::page(&visit, &request, saved, back).await
}

/// Explains why a recorded referral gets no code. `overruling` is empty if its form is in force.
fn no_code(look: &Look, overruling: Html) -> Html {
    html! {
        p .notice role="alert" {
            strong { (look.say(
                "The referral form is recorded, but no code can be issued. ",
                "转诊单已录入，但无法生成转诊码。"
            )) }
            @if parts::is_empty(&overruling) {
                (look.say(
                    "Ask the data steward: a refusal that may be this patient's is unresolved, or \
                     the contract needs an online consent or other types of data.",
                    "请联系数据管理员：可能有涉及该患者的拒绝尚待核实，\
                     或合同要求线上授权、仅涵盖其他数据类别。"
                ))
            }
        }
        (overruling)
    }
}
