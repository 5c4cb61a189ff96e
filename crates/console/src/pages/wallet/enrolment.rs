//! A new wallet: the code on paper, a passkey on this device, and the two bound together.

use axum::{
    Router,
    response::Response,
    routing::{get, post},
};
use maud::{Markup, html};
use medveil_ledger::{
    AccountId, PublicKey, SigningKey, Suite, action::PatientEnrol, state::patient::Patient,
};
use medveil_protocol::{Record, enrolment::Code};

use super::phrases::Names;
use crate::{
    Console,
    form::Form,
    signing::{self, key_file, messages, unreadable},
    visit::{Fault, Look, Visit},
    words,
};

pub(super) fn routes() -> Router<Console> {
    Router::new()
        .route("/wallet", get(start))
        .route("/wallet/code", post(code).get(back))
        .route("/wallet/key", post(bind).get(back))
}

async fn start(visit: Visit) -> Response {
    page(&visit, "", None)
}

async fn back(visit: Visit) -> Response {
    signing::leave(&visit, "/wallet")
}

/// The start page of wallets, perhaps with what is wrong with the code.
fn page(visit: &Visit, typed: &str, wrong: Option<&str>) -> Response {
    let look = &**visit;
    let title = look.say("My data", "我的数据");
    let status = if wrong.is_some() { 422 } else { 200 };
    visit.page(title).script("wallet.js").status(status).body(html! {
        h1 { (title) }
        p .lead { (look.say(
            "See who used your medical data, and decide who may.",
            "查看谁使用了您的医疗数据，并决定谁可以使用。"
        )) }
        p {
            a href="/wallet/explained" {
                (look.say(
                    "What does sharing mean, and what protects me?",
                    "共享意味着什么？我受到哪些保护？"
                ))
            }
        }
        section data-wallets hidden {
            h2 { (look.say("My wallets", "我的钱包")) }
            ul .ways {}
        }
        section .panel {
            h2 { (look.say("I have a code from my hospital", "我有医院提供的登记码")) }
            form method="post" action="/wallet/code" {
                label .field {
                    (look.say("Code", "登记码"))
                    textarea .code name="code" rows="3" required autocomplete="off"
                        autocapitalize="characters"
                        spellcheck="false" placeholder="XXXXX-XXXXX-XXXXX-…"
                        aria-invalid=[wrong.map(|_| "true")]
                            aria-describedby="code-help code-fault" { (typed) }
                    small #code-help { (look.say(
                        "Eleven groups of five letters and digits. Capitals and hyphens do not \
                         matter.",
                        "共十一组，每组五个字母或数字，不区分大小写，可省略连字符。"
                    )) }
                }
                p #code-fault .wrong role="alert" { @if let Some(wrong) = wrong { (wrong) } }
                button { (look.say("Continue", "继续")) }
            }
        }
        section .panel data-open {
            h2 { (look.say("I have a wallet already", "我已有钱包")) }
            p { (look.say(
                "Your passkey or key file opens it in this browser too.",
                "使用通行密钥或密钥文件即可在此浏览器中打开。"
            )) }
            p .wrong role="alert" {}
            button .quiet type="button" disabled {
                (look.say("Open with a passkey", "用通行密钥打开"))
            }
            (key_file(look))
            p { a href="/wallet/lost" { (look.say("I have lost my phone", "我的手机丢了")) } }
        }
        (messages(look))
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
                "This code has been used. If it was not you, tell the hospital at once: somebody \
                 else has opened your wallet.",
                "此登记码已被使用。如非本人操作，请立即联系医院：有人打开了您的钱包。",
            ),
            Some(404) => look.say(
                "No hospital here has made this code. Is it for another network?",
                "本网络中没有医院签发过此登记码，是否属于其他网络？",
            ),
            // The node does not tell strangers which handles there are.
            Some(_) => look.say(
                "This code has been used, or no hospital here has made it. If you have not used \
                 it, tell the hospital at once: somebody else may have opened your wallet.",
                "此登记码已被使用，或并非本网络的医院签发。如您尚未使用过，请立即联系医院：\
                 可能有人打开了您的钱包。",
            ),
        };
        return Ok(Err(wrong.to_owned()));
    };
    let found = invited.get::<Record<Patient>>(format!("patients/{handle}")).await?;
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
    let title = look.say("Open my wallet", "启用我的钱包");
    Ok(visit.page(title).script("enrol.js").body(html! {
        p .kicker { (hospital) }
        h1 { (title) }
        (about(look, hospital))
        form .panel method="post" action="/wallet/key" data-enrol
            data-handle=(invitation.handle) data-hospital=(hospital) {
            input type="hidden" name="code" value=(typed);
            input type="hidden" name="wallet";
            p { (look.say(
                "This device now makes a key for your wallet. It asks for your fingerprint, your \
                 face or your PIN, which stay on the device.",
                "本设备将为您的钱包生成密钥，并要求验证指纹、面容或 PIN。这些信息不会离开本设备。"
            )) }
            p .wrong role="alert" {}
            button disabled { (look.say("Make my key", "生成我的密钥")) }
        }
        (messages(look))
    }))
}

fn about(look: &Look, hospital: &str) -> Markup {
    html! {
        ul {
            li {
                (look.say("The code is right. It belongs to ", "登记码正确，签发医院：")) (hospital)
                (look.say(".", "。"))
            }
            li {
                (look.say(
                    "Your name is not in the wallet, only a random number.",
                    "钱包中没有您的姓名，只有一个随机编号。"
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
        let wrong = look.say("The key of this device cannot be read.", "无法读取本设备的密钥。");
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
