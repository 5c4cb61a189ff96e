//! Undoes a slip: a form that was recorded by mistake, or a QR code that went to the wrong person.

use axum::response::Response;
use maud::{Html, html};
use medveil_protocol::{build, choices::FiledForm, front_desk::FormUndo};

use super::{card, lookup, page};
use crate::{
    fields::Checked,
    form::Form,
    signing::unreadable,
    visit::{Fault, Look, Visit},
};

/// The offer to undo a form under the number `record`.
pub(super) fn offer_undo(look: &Look, record: &str, form: &FiledForm) -> Html {
    html! {
        details {
            summary { (look.say("Recorded by mistake?", "录错了？")) }
            form method="post" action="/front-desk/undo" data-private {
                p { (look.say(
                    "Undo it only if this patient did not sign it as shown. If they have changed \
                     their mind, record a new form instead. The patient can see that it was \
                     undone.",
                    "仅当该患者并未签署上述内容时才可撤销；患者改变意愿的，请录入新表单。\
                     患者可以看到撤销记录。"
                )) }
                (card::opened(record))
                input type="hidden" name="slip" value=(form.id);
                button .danger { (look.say("Undo this form", "撤销此表单")) }
            }
        }
    }
}

pub(super) async fn undo(visit: Visit, form: Form) -> Result<Response, Fault> {
    let decision = form.get("slip").parse().map_err(|_| unreadable(&visit))?;
    let request = build!(FormUndo { record: form.get("record").to_owned(), decision });
    let file = visit.post("front-desk/undos", request).await?;
    let notice = html! {
        p .notice.good role="status" {
            strong { (visit.say("The form is undone. ", "表单已撤销。")) }
            (visit.say(
                "Now record it correctly, for the patient who signed it. Until then it has no \
                 effect.",
                "请立即为实际签署的患者重新录入；录入之前，该表单不起作用。"
            ))
        }
    };
    page(&visit, &file, &Checked::new(&form), notice).await
}

/// The offer to cancel the code of the patient with the number `record`.
pub(super) fn offer_cancellation(look: &Look, record: &str) -> Html {
    html! {
        details .pages {
            summary { (look.say("QR code given to the wrong person?", "二维码发错人了？")) }
            form method="post" action="/front-desk/cancellation" data-private {
                p { (look.say(
                    "Cancelling ends the code. If it was used, that account loses its access to \
                     this patient's records, and its consents end. Its refusals still apply.",
                    "作废后该码即失效。如已用于开通账户，该账户将无法再查看此患者的信息，\
                     其授权随之终止，其拒绝仍然有效。"
                )) }
                (card::opened(record))
                button .danger { (look.say("Cancel the code", "作废登记码")) }
            }
        }
    }
}

pub(super) async fn cancel(visit: Visit, form: Form) -> Result<Response, Fault> {
    let file = visit.post("front-desk/cancellations", lookup(&form)).await?;
    let notice = html! {
        p .notice.good role="status" {
            strong { (visit.say("The code is cancelled. ", "登记码已作废。")) }
            (visit.say(
                "Give its holder a code for their own record. What they chose with the old one \
                 does not apply to them.",
                "请为持码人发放其本人的登记码；此前用旧码作出的选择对其本人无效。"
            ))
        }
    };
    page(&visit, &file, &Checked::new(&form), notice).await
}
