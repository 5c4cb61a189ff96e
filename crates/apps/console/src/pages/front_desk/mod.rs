//! The front desk: staff look a patient up, record a form or a referral, or issue a QR code.
//!
//! Record numbers, names and birth dates travel only in form posts, and these forms keep no drafts.

mod card;
mod issuers;
mod paper;
mod referral;
mod slips;

use axum::{
    Router,
    response::Response,
    routing::{get, post},
};
use maud::{Html, html};
use medveil_protocol::{
    build,
    front_desk::{PatientFile, PatientInvitation, PatientLookup},
};

use super::wallet::{
    phrases::{Names, join},
    recorded::describe,
    standing::Standings,
};
use crate::{
    Console,
    actor::Actor,
    fields::Checked,
    form::Form,
    parts, qr, signing,
    visit::{Fault, Look, Visit},
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/front-desk", get(start).post(look_up))
        .route("/front-desk/issuers", get(issuers::page).post(issuers::change))
        .route("/front-desk/form", post(paper::record).get(back))
        .route("/front-desk/referral", post(referral::issue).get(back))
        .route("/front-desk/invitation", post(invite).get(back))
        .route("/front-desk/undo", post(slips::undo).get(back))
        .route("/front-desk/cancellation", post(slips::cancel).get(back))
}

async fn back(visit: Visit) -> Response {
    signing::leave(&visit, "/front-desk")
}

async fn start(visit: Visit) -> Result<Response, Fault> {
    Actor::for_action(&visit, "consent.record").await?;
    let title = visit.say("Front desk", "服务台");
    Ok(visit.page(title).body(html! {
        h1 { (title) }
        p .lead { (visit.say(
            "Record a signed consent form, or give a patient a QR code for managing consent \
             online.",
            "录入患者签署的知情同意书，或发放二维码供患者在线管理授权。"
        )) }
        (card::search(&visit, &Form::read(""), true))
        @if visit.viewer.has("operator") {
            p { a href="/front-desk/issuers" { (issuers::title(&visit)) } }
        }
    }))
}

fn lookup(form: &Form) -> PatientLookup {
    let field = |name| form.get(name).to_owned();
    build!(PatientLookup {
        record: field("record"),
        name: field("name"),
        birth_date: field("born")
    })
}

async fn look_up(visit: Visit, form: Form) -> Result<Response, Fault> {
    let file: PatientFile = visit.post("front-desk/lookups", lookup(&form)).await?;
    if !form.has("opened") && !card::is_settled(file.card) {
        return Ok(card::question(&visit, &form, file.card));
    }
    // A form that comes back for editing belongs to a file that is open already.
    let is_new = file.known == Some(true) && !form.has("decision");
    let notice = if is_new {
        card::notice(&visit, file.card)
    } else {
        html! {}
    };
    page(&visit, &file, &Checked::new(&form), notice).await
}

/// A patient's file below a notice, with the form as it was typed.
async fn page(
    visit: &Visit,
    file: &PatientFile,
    checked: &Checked<'_>,
    notice: Html,
) -> Result<Response, Fault> {
    let names = Names::of(visit).await?;
    let (look, record) = (&**visit, checked.form.get("record"));
    let title = look.say("Front desk", "服务台");
    let own = visit.session().await?.and_then(|session| session.organisation);
    let status = if checked.is_wrong() { 422 } else { 200 };
    Ok(visit.page(title).status(status).script("digest.js").body(html! {
        h1 { (title) (look.say(": ", "：")) bdi { (record) } }
        (card::search(look, &Form::read(""), false))
        (notice)
        (checked.summary(look))
        (other_numbers(look, file))
        (online_access(look, file, record))
        (paper::form(look, file, checked))
        @if file.known == Some(true) { (referral::form(look, &names, own, checked)) }
        (decisions(look, &names, file))
    }))
}

fn other_numbers(look: &Look, file: &PatientFile) -> Html {
    let others = file.choices.numbers.iter().skip(1).map(|number| number.record.as_str());
    html! {
        @if file.choices.numbers.len() > 1 {
            p .notice {
                (look.say("The same person also has the number ", "该患者还有病案号 "))
                bdi { (join(look, others)) }
                (look.say(
                    ". A refusal applies to all their numbers. Record a consent under each number \
                     that it is for.",
                    "。拒绝或撤回适用于其全部病案号；同意须在所涉的每个病案号下分别录入。"
                ))
            }
        }
    }
}

/// The person's forms and online choices, each with what is left of it.
fn decisions(look: &Look, names: &Names, file: &PatientFile) -> Html {
    let standings = Standings::new(look, names, &file.choices, None);
    let (forms, online) = (file.choices.forms(), standings.other_online());
    html! {
        h2 { (look.say("Forms on file", "已录入的表单")) }
        @if forms.is_empty() { p .empty { (look.say("None so far.", "暂无记录。")) } }
        @for (record, form) in forms {
            section .panel {
                (standings.form(record, form).0)
                @if form.may_undo { (slips::offer_undo(look, record, form)) }
            }
        }
        @if !online.is_empty() { h2 { (look.say("Online choices", "线上选择")) } }
        @for panel in online { (panel) }
    }
}

fn online_access(look: &Look, file: &PatientFile, record: &str) -> Html {
    html! {
        @if file.known == Some(false) {
            p .notice role="alert" { (look.say(
                "No dataset has this record number. Check its spelling, case and leading zeros. A \
                 consent under a wrong number has no effect, and a refusal holds releases until \
                 the data steward resolves it.",
                "各数据集中均无此病案号。请核对拼写、大小写和前导零。病案号有误的同意不会生效；\
                 病案号有误的拒绝或撤回会使发布暂停，直至数据管理员处理。"
            )) }
        } @else if file.known.is_none() {
            p .notice role="alert" { (look.say(
                "The record number could not be checked, because a dataset is unavailable.",
                "有数据集暂时无法读取，未能核对病案号。"
            )) }
        }
        @if file.decides_online {
            p .notice { (look.say(
                "This patient has also made choices online. A withdrawal or objection on paper \
                 overrules their earlier online consents. Only the patient can lift an online \
                 objection, under My data.",
                "该患者也作出过线上选择。纸质撤回或拒绝的效力优先于此前的线上授权；\
                 线上的拒绝只能由患者本人在“我的数据”中撤回。"
            )) }
        }
        @if let Some(account) = file.account {
            p {
                (look.say("This patient has online access. ", "该患者已开通线上账户。"))
                a href={ "/patients/" (account) } { (look.say("Manage account", "管理账户")) }
            }
        } @else if file.known == Some(true) {
            form .panel method="post" action="/front-desk/invitation" data-private {
                h2 { (look.say("Online access", "开通线上账户")) }
                p { (look.say("Give the code only to the patient.", "二维码只可交给患者本人。")) }
                (card::opened(record))
                button .quiet { (look.say("Issue a QR code", "生成二维码")) }
            }
        }
        @if file.may_cancel_code { (slips::offer_cancellation(look, record)) }
    }
}

/// The invitation, to scan from the screen or to print.
async fn invite(visit: Visit, form: Form) -> Result<Response, Fault> {
    let PatientInvitation { code, page, until_ms, .. } =
        visit.post("front-desk/invitations", lookup(&form)).await?;
    let (look, code) = (&*visit, code.expose_secret());
    let title = look.say("Manage your health data online", "在线管理您的健康数据");
    Ok(visit.page(title).body(html! {
        p .kicker { (look.say("Record number ", "病案号 ")) bdi { (form.get("record")) } }
        h1 { (title) }
        p .lead { (look.say("Scan this with your phone's camera.", "请用手机相机扫码。")) }
        (qr::code(&format!("{page}#{code}"), look.say("QR code", "二维码")))
        p { (look.say("Or type this code at ", "也可访问以下网址并输入登记码：")) (page) }
        p { code .name { (code) } }
        p {
            (look.say(
                "Keep it private: anyone who has it can act in your name. It works once, until ",
                "请妥善保管，持码人即可代您操作。仅限使用一次，有效期至 "
            ))
            (parts::day(until_ms)) (look.say(".", "。"))
        }
        (slips::offer_cancellation(look, form.get("record")))
        p .pages { a .button href="/front-desk" { (look.say("Next patient", "下一位患者")) } }
    }))
}
