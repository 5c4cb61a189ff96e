//! The referral code that a patient shows or takes along on paper.

use axum::response::Response;
use maud::{Html, html};
use medveil_ledger::vocabulary::Purpose;
use medveil_protocol::care::{ReferralRequest, ReferralSlip};

use crate::{
    pages::wallet::phrases::{self, Names},
    parts, qr,
    visit::{Fault, Look, Visit},
};

/// Who the doctor will see, which the classes of a consent do not say.
pub(in crate::pages) fn identity_note(look: &Look, purpose: Purpose) -> &'static str {
    if purpose == Purpose::Referral {
        look.say(
            "With a referral code, the doctor sees true dates and results, and your name and birth \
             date, but no contact details.",
            "医生凭转诊码可看到真实的日期和结果，以及您的姓名和出生日期，但看不到联系方式。",
        )
    } else {
        look.say(
            "With a consultation code, the doctor sees true dates and results, but not your name.",
            "医生凭会诊码可看到真实的日期和结果，但看不到您的姓名。",
        )
    }
}

/// Issues a code and shows it. `saved` tells the visitor what is done even if no code can be had.
pub(in crate::pages) async fn page(
    visit: &Visit,
    request: &ReferralRequest,
    saved: &str,
    back: Html,
) -> Result<Response, Fault> {
    let look = &**visit;
    let title = match request.purpose {
        Purpose::Referral => look.say("Referral code", "转诊码"),
        _ => look.say("Consultation code", "会诊码"),
    };
    let slip: ReferralSlip = match visit.post("care/referrals", request).await {
        Err(fault) if fault.problem.code.starts_with("care.") => {
            return Ok(visit.page(title).status(fault.problem.status).body(html! {
                h1 { (look.say("No code could be issued", "未能生成转诊码")) }
                p .notice role="alert" { (look.text(&fault.problem.title)) }
                p { (saved) }
                p .pages { (back) }
            }));
        }
        slip => slip?,
    };
    let (names, code) = (Names::of(visit).await?, slip.code.expose_secret());
    let fact = |en, zh, value: Html| (look.say(en, zh).to_owned(), value);
    let hospital = names.say(look, slip.recipient.as_str());
    let classes = slip.classes.iter().map(|class| phrases::class(look, *class));
    Ok(visit.page(title).body(html! {
        p .kicker {
            (names.say(look, slip.source.as_str()))
            @if let Some(record) = &request.record { " · " bdi { (record) } }
        }
        h1 { (title) }
        p .lead { (look.say("Show this to your doctor.", "请向接诊医生出示。")) }
        (qr::code(code, look.say("QR code", "二维码")))
        p { code .referral-code { (code) } }
        (parts::facts([
            fact("Works only at", "仅限此医院", html! { (hospital) }),
            fact("Valid until", "有效期至", parts::time(slip.until_ms)),
            fact("Shares", "共享内容", html! { (phrases::join(look, classes)) }),
        ]))
        p { (identity_note(look, slip.purpose)) }
        @if slip.summary {
            p .notice { (look.say(
                "That hospital may also copy a summary into its own records. A withdrawal does not \
                 remove such a copy.",
                "该医院还可将病历摘要导入本院系统；撤回授权不会删除已导入的副本。"
            )) }
        }
        p { (look.say(
            "It works for the first doctor who enters it. Withdrawing your consent, online or at \
             the front desk, ends their access at once.",
            "此码仅限首位输入的医生使用。您在线上或服务台撤回授权后，调阅立即终止。"
        )) }
        p .pages { (back) }
    }))
}
