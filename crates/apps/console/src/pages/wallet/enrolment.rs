//! Enrolment: the hospital's one-time code binds a new passkey to the patient's account.

use axum::{
    Router,
    response::Response,
    routing::{get, post},
};
use maud::{Html, html};
use medveil_ledger::{
    AccountId, PublicKey, SigningKey, Suite,
    action::PatientEnrol,
    state::patient::{Enrolment, Patient},
};
use medveil_protocol::{Record, enrolment::Code};

use super::phrases::Names;
use crate::{
    Console,
    form::Form,
    signing::{self, messages, unreadable},
    visit::{Fault, Look, Visit},
    words,
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/wallet", get(start))
        .route("/wallet/code", post(code).get(back))
        .route("/wallet/key", post(bind).get(back))
}

async fn start(visit: Visit) -> Result<Response, Fault> {
    let patient = visit.session().await?.filter(|session| session.roles == ["patient"]);
    Ok(match patient.and_then(|patient| patient.account) {
        Some(handle) if visit.parameter("new").is_none() => {
            signing::leave(&visit, &format!("/wallet/{handle}"))
        }
        _ => page(&visit, "", None),
    })
}

async fn back(visit: Visit) -> Response {
    signing::leave(&visit, "/wallet")
}

/// The start page, with the error in a typed code, if any.
fn page(visit: &Visit, typed: &str, wrong: Option<&str>) -> Response {
    let look = &**visit;
    let title = look.say("My data", "我的数据");
    let status = if wrong.is_some() { 422 } else { 200 };
    visit.page(title).script("wallet.js").status(status).body(html! {
        h1 { (title) }
        p .lead { (look.say(
            "See how your medical data are used, and manage your consent.",
            "查看医疗数据的使用情况，管理您的授权。"
        )) }
        p {
            a href="/wallet/explained" {
                (look.say(
                    "What does sharing mean, and what protects me?",
                    "共享意味着什么？我受到哪些保护？"
                ))
            }
        }
        section .panel {
            h2 { (look.say("First time here?", "首次使用")) }
            p { (look.say(
                "Scan the QR code from your hospital with your phone's camera, or type the code \
                 printed below it.",
                "请用手机相机扫描医院提供的二维码，或输入二维码下方的登记码。"
            )) }
            form method="post" action="/wallet/code" data-private {
                label .field {
                    (look.say("Code", "登记码"))
                    textarea .code name="code" rows="3" required autocomplete="off"
                        autocapitalize="characters"
                        spellcheck="false" placeholder="XXXXX-XXXXX-XXXXX-…"
                        aria-invalid=[wrong.map(|_| "true")]
                            aria-describedby="code-help code-fault" { (typed) }
                    small #code-help { (look.say(
                        "Eleven groups of five characters. Case and hyphens do not matter.",
                        "共十一组，每组五个字母或数字，不区分大小写，可省略连字符。"
                    )) }
                }
                p #code-fault .wrong role="alert" { @if let Some(wrong) = wrong { (wrong) } }
                button { (look.say("Continue", "继续")) }
            }
        }
        section .panel {
            h2 { (look.say("Already set up?", "已经开通？")) }
            p { a .button.quiet href="/sign-in?next=/wallet" { (look.say("Sign in", "登录")) } }
            p { a href="/wallet/lost" { (look.say("I have lost my phone", "我的手机丢了")) } }
        }
    })
}

/// The handle of a code, and the key that signs its enrolment.
struct Invitation {
    key: SigningKey,
    handle: AccountId,
    hospital: String,
    /// The visit as the handle's account.
    invited: Visit,
}

/// Finds what a code is for. The error is a text for the person who has typed it.
async fn invitation(visit: &Visit, code: &str) -> Result<Result<Invitation, String>, Fault> {
    let look = &**visit;
    let key = match code.parse::<Code>() {
        Ok(code) => code.key(),
        Err(fault) => return Ok(Err(look.text(&fault.advice()).to_owned())),
    };
    let chain = visit.status().await?.chain_id.parse().map_err(|_| unreadable(visit))?;
    let handle = AccountId::derive(chain, &key.public());
    // Nobody is signed in yet. The code's key can sign in until the code is used.
    let Some(invited) = visit.sign_in(&key).await? else {
        let status = visit.get::<Record<Patient>>(format!("patients/{handle}")).await.err();
        let wrong = match status.map(|fault| fault.problem.status) {
            None => look.say(
                "This code has been used. If you used it, sign in below. If not, contact your \
                 hospital immediately.",
                "此登记码已被使用。如是本人使用，请在下方登录；否则请立即联系医院。",
            ),
            Some(404) => look.say(
                "This code was not issued here. Check the web address on your letter.",
                "此登记码并非本平台签发，请核对邀请函上的网址。",
            ),
            // The node does not tell strangers which handles there are.
            Some(_) => look.say(
                "This code has been used, or was not issued here. If you used it, sign in below. \
                 If not, contact your hospital immediately.",
                "此登记码已被使用，或并非本平台签发。如是本人使用，请在下方登录；\
                 否则请立即联系医院。",
            ),
        };
        return Ok(Err(wrong.to_owned()));
    };
    let found = invited.get::<Record<Patient>>(format!("patients/{handle}")).await?;
    let now_ms = visit.tip().await?.1.time_ms;
    if matches!(found.value.enrolment, Enrolment::Invited { until_ms } if until_ms <= now_ms) {
        invited.sign_out().await;
        let wrong = look.say(
            "This code has expired. Ask the front desk for a new one.",
            "登记码已过期，请到服务台重新领取。",
        );
        return Ok(Err(wrong.to_owned()));
    }
    let hospital = found.value.organisation.to_string();
    Ok(Ok(Invitation { key, handle, hospital, invited }))
}

/// The second step: the person makes a passkey.
async fn code(visit: Visit, form: Form) -> Result<Response, Fault> {
    let typed = form.get("code");
    let invitation = match invitation(&visit, typed).await? {
        Ok(invitation) => invitation,
        Err(wrong) => return Ok(page(&visit, typed, Some(&wrong))),
    };
    invitation.invited.sign_out().await;
    let names = Names::of(&visit).await?;
    let look = &*visit;
    let hospital = names.say(look, &invitation.hospital);
    let title = look.say("Set up My data", "开通“我的数据”");
    Ok(visit.page(title).script("enrol.js").body(html! {
        p .kicker { (hospital) }
        h1 { (title) }
        (about(look, hospital))
        form .panel method="post" action="/wallet/key" data-enrol data-private
            data-handle=(invitation.handle) data-hospital=(hospital) {
            input type="hidden" name="code" value=(typed);
            input type="hidden" name="wallet";
            p { (look.say(
                "You will sign in with a passkey instead of a password. Your fingerprint, face or \
                 PIN unlocks it, and never leaves this device.",
                "您将使用通行密钥登录，无需设置密码。验证所用的指纹、面容或锁屏密码不会上传。"
            )) }
            p .wrong role="alert" {}
            button disabled { (look.say("Create a passkey", "创建通行密钥")) }
        }
        (messages(look))
    }))
}

fn about(look: &Look, hospital: &str) -> Html {
    html! {
        ul {
            li {
                (look.say("You were invited by ", "邀请医院：")) (hospital)
                (look.say(".", "。"))
            }
            li {
                (look.say(
                    "Your account has a random number, not your name.",
                    "账户只使用随机编号，不含您的姓名。"
                ))
            }
            li {
                (look.say(
                    "Some uses need your consent. Others include you unless you object. Where the \
                     law or an ethics committee waives consent, even an objection has no effect.",
                    "有些用途须经您授权；有些默认纳入，除非您提出反对。\
                     依法或经伦理委员会批准免除同意的用途，即使您反对也可进行。"
                ))
            }
        }
    }
}

/// The third step: the code's key binds the passkey to the handle. That uses up the code.
async fn bind(visit: Visit, form: Form) -> Result<Response, Fault> {
    let typed = form.get("code");
    let invitation = match invitation(&visit, typed).await? {
        Ok(invitation) => invitation,
        Err(wrong) => return Ok(page(&visit, typed, Some(&wrong))),
    };
    let look = &*visit;
    let wallet = form.get("wallet").parse::<PublicKey>().ok();
    let Some(wallet) = wallet.filter(|key| key.suite() == Suite::WebAuthn && key.check()) else {
        invitation.invited.sign_out().await;
        let wrong = look.say("This device's passkey is not supported.", "不支持本设备的通行密钥。");
        return Ok(page(&visit, typed, Some(wrong)));
    };
    let Invitation { key, handle, invited, .. } = invitation;
    let answer = signing::act(&invited, &key, handle, PatientEnrol { wallet }).await;
    invited.sign_out().await;
    match answer? {
        Some(refused) => Ok(page(&visit, typed, Some(words::reason(look, &refused.name)))),
        None => Ok(signing::leave(look, &format!("/wallet/{handle}"))),
    }
}
