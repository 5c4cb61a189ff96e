//! Records a consent, objection or withdrawal that a patient signed on paper.

use axum::response::Response;
use maud::{Html, html};
use medveil_ledger::vocabulary::{DataClass, Purpose};
use medveil_protocol::{
    build,
    choices::Force,
    front_desk::{PaperForm, PaperOutcome, PatientFile},
};

use super::{Names, Standings, card, describe, page};
use crate::{
    fields::{Checked, Field},
    form::Form,
    pages::wallet::phrases::is_sensitive,
    visit::{Fault, Look, Visit},
    words,
};

/// The purposes shown before the fold.
const COMMON: [Purpose; 4] = [
    Purpose::HealthResearch,
    Purpose::DiseaseResearch,
    Purpose::PublicHealth,
    Purpose::MedicalEducation,
];

pub(super) fn form(look: &Look, file: &PatientFile, checked: &Checked<'_>) -> Html {
    let today = chrono::Local::now().date_naive().to_string();
    let field = |name, en, zh| Field { name, label: look.say(en, zh), ..Field::default() };
    let decisions = [
        ("consent", look.say("Consents", "同意")),
        ("withdrawal", look.say("Withdraws all consent", "撤回全部授权")),
        ("objection", look.say("Objects to some uses", "拒绝部分用途")),
    ];
    let decisions = decisions.map(|(value, name)| (value.to_owned(), name.to_owned()));
    let date =
        Field { kind: "date", default: &today, ..field("date", "Date signed", "签署日期") };
    html! {
        form .panel.paper method="post" action="/front-desk/form" autocomplete="off" data-private {
            h2 { (look.say("Paper form", "纸质表单")) }
            (card::opened(checked.form.get("record")))
            (checked.fault("patient"))
            div .fields {
                (checked.select(&field("decision", "The patient", "患者意愿"), decisions))
                (checked.text(&date))
                (checked.text(&field("form", "Form version", "表单版本")))
            }
            div .scope { (scope(look, checked)) }
            (checked.document(look, &field("digest", "Scan of the signed form", "签字表单扫描件")))
            @if file.known != Some(true) {
                (toggle(checked, "unknown", look.say(
                    "The number is correct; record it anyway",
                    "病案号无误，仍然录入"
                )))
            }
            button { (look.say("Record the form", "录入表单")) }
        }
    }
}

fn scope(look: &Look, checked: &Checked<'_>) -> Html {
    let form = checked.form;
    let is_on = |field: &str, name: &str| form.all(field).any(|value| value == name);
    let purpose = |purpose: &Purpose| {
        let name = purpose.name();
        (name.to_owned(), words::purpose(look, name), is_on("purpose", name))
    };
    let classes = DataClass::ALL.iter().map(|class| {
        let name = class.name();
        let is_on = if form.has("decision") { is_on("class", name) } else { !is_sensitive(*class) };
        (name.to_owned(), words::class(look, name), is_on)
    });
    let others = Purpose::ALL.iter().filter(|purpose| !COMMON.contains(purpose));
    html! {
        (checked.checks("purpose", look.say("Purposes", "用途"), COMMON.iter().map(purpose)))
        details {
            summary { (look.say("Other purposes", "其他用途")) }
            (checked.checks("purpose", look.say("Purposes", "用途"), others.map(purpose)))
        }
        details .limits open[checked.has_fault(&["class", "until"])] {
            summary { (look.say("Types of data and duration", "数据类别与期限")) }
            (checked.checks("class", look.say("Types of data", "数据类别"), classes))
            (toggle(checked, "commercial", look.say("Includes commercial use", "包括商业用途")))
            (checked.text(&Field {
                name: "until",
                label: look.say("Valid until", "有效期至"),
                kind: "date",
                ..Field::default()
            }))
        }
        p .note.limits { (look.say(
            "By default, a consent lasts ten years and excludes commercial use, genetic data and \
             highly sensitive records.",
            "授权默认十年有效，不含商业用途、基因数据和高度敏感记录。"
        )) }
    }
}

fn toggle(checked: &Checked<'_>, name: &str, label: &str) -> Html {
    html! {
        label .check { input type="checkbox" name=(name) checked[checked.form.has(name)]; (label) }
        p { (checked.fault(name)) }
    }
}

/// Reads the form. Limits apply only to a consent, so that no default weakens a refusal.
fn read(look: &Look, checked: &mut Checked<'_>) -> PaperForm {
    let (form, decision) = (checked.form, checked.form.get("decision"));
    let mut paper = build!(PaperForm {
        record: form.get("record").to_owned(),
        decision: decision.to_owned(),
        date: form.get("date").to_owned(),
        form: form.get("form").to_owned(),
        digest: form.get("digest").parse().ok(),
        purposes: Vec::new(),
        classes: Vec::new(),
        recipient: None,
        commercial: form.has("commercial"),
        until: String::new(),
        replace: form.get("replace").parse().ok(),
        allow_unknown: form.has("unknown")
    });
    if decision != "withdrawal" {
        paper.purposes = form.chosen("purpose", Purpose::ALL, Purpose::name);
        checked.need("purpose", paper.purposes.first(), advice(look, "purpose"));
    }
    if decision == "consent" {
        paper.classes = form.chosen("class", DataClass::ALL, DataClass::name);
        paper.until = form.get("until").to_owned();
        checked.need("class", paper.classes.first(), advice(look, "class"));
    }
    checked.need("form", paper.form.chars().next(), advice(look, "form"));
    checked.need("digest", paper.digest, advice(look, "digest"));
    paper
}

fn advice(look: &Look, field: &str) -> &'static str {
    match field {
        "patient" => look.say("Enter a valid record number.", "请输入有效的病案号。"),
        "date" => look.say("Enter a date no later than today.", "请输入不晚于今天的日期。"),
        "until" => look.say("It cannot end before it was signed.", "不得早于签署日期。"),
        "form" => look.say("Enter the version printed on the form.", "请输入表单上的版本号。"),
        "digest" => look.say("Choose a scan or photo.", "请选择扫描件或照片。"),
        "purpose" => look.say("Choose 1 to 16.", "请选择 1 至 16 项。"),
        "unknown" => look.say("Correct the number, or tick this box.", "请更正病案号或勾选此项。"),
        _ => look.say("Choose at least one.", "请至少选择一项。"),
    }
}

pub(super) async fn record(visit: Visit, form: Form) -> Result<Response, Fault> {
    let (look, mut checked) = (&*visit, Checked::new(&form));
    let paper = read(look, &mut checked);
    if checked.is_wrong() {
        let file = visit.post("front-desk/lookups", super::lookup(&form)).await?;
        return page(&visit, &file, &checked, html! {}).await;
    }
    let outcome: PaperOutcome = visit.post("front-desk/forms", &paper).await?;
    let is_unknown = outcome.file.known != Some(true) && !paper.allow_unknown;
    if let Some(field) = outcome.invalid.as_deref().or(is_unknown.then_some("unknown")) {
        checked.refuse(field, advice(look, field));
        return page(&visit, &outcome.file, &checked, html! {}).await;
    }
    let names = Names::of(&visit).await?;
    if !outcome.recorded {
        return Ok(offer_replacement(&visit, &names, &form, &outcome));
    }
    let notice = html! {
        p .notice.good role="status" { (look.say("The form is recorded.", "表单已录入。")) }
        (overruling(look, &names, &outcome))
    };
    let blank = form.without(|name| name != "record");
    page(&visit, &outcome.file, &Checked::new(&blank), notice).await
}

/// The warning that other decisions overrule a form that has just been recorded.
pub(super) fn overruling(look: &Look, names: &Names, outcome: &PaperOutcome) -> Html {
    let Some(form) = &outcome.decision else { return html! {} };
    let standings = Standings::new(look, names, &outcome.file.choices, None);
    let standing = standings.of_form(form);
    let headline = match standing.force {
        Force::Whole => return html! {},
        Force::Part => look.say("It applies only in part.", "该表单仅部分生效。"),
        Force::Overruled => look.say("It has no effect.", "该表单不会生效。"),
        Force::Expired => look.say("It has already expired.", "该表单已过有效期。"),
    };
    html! {
        div .notice role="alert" {
            p { strong { (headline) } }
            (standings.causes(&standing, Some(form)))
        }
    }
}

fn offer_replacement(
    visit: &Visit,
    names: &Names,
    form: &Form,
    outcome: &PaperOutcome,
) -> Response {
    let look = &**visit;
    let title = look.say("A broader consent still applies", "此前范围更宽的授权仍然有效");
    visit.page(title).body(html! {
        p .kicker { bdi { (form.get("record")) } }
        h1 { (title) }
        p .notice role="alert" { (look.say(
            "Nothing is recorded yet. Consents add up, so the new form limits nothing unless it \
             replaces the following.",
            "本表单尚未录入。多份授权会同时生效；只有替换以下授权，新表单才能缩小使用范围。"
        )) }
        @for earlier in &outcome.broader {
            section .panel { (describe(look, names, earlier, html! {})) }
        }
        form .next method="post" action="/front-desk/form" data-private {
            (form.without(|name| name == "replace").hidden())
            button name="replace" value="true" {
                (look.say("Replace with the new form", "以新表单替换"))
            }
            button .quiet name="replace" value="false" { (look.say("Keep both", "同时保留")) }
            button .quiet formaction="/front-desk" { (look.say("Edit the form", "返回修改")) }
        }
    })
}
