//! A lost phone: the new one makes a key, for which the hospital then asks the ledger.
//!
//! These pages read and change nothing, because their visitor cannot sign in.

use axum::{Router, response::Response, routing::get};
use maud::{Html, html};
use medveil_ledger::{AccountId, PublicKey};

use super::handle_of;
use crate::{
    Console,
    signing::messages,
    visit::{Look, Visit},
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/wallet/lost", get(lost))
}

async fn lost(visit: Visit) -> Response {
    let look = &*visit;
    let typed = visit.parameter("handle").unwrap_or_default();
    let handle = handle_of(typed);
    let key = visit.parameter("wallet").and_then(|key| key.parse::<PublicKey>().ok());
    let is_wrong = handle.is_none() && !typed.is_empty();
    let title = look.say("I have lost my phone", "我的手机丢了");
    visit.page(title).script("enrol.js").status(if is_wrong { 422 } else { 200 }).body(html! {
        h1 { (title) }
        @match (handle, key) {
            (None, _) => (number(look, typed, is_wrong)),
            (Some(handle), None) => (new_key(look, handle)),
            (Some(handle), Some(key)) => (made(look, handle, key)),
        }
    })
}

/// The first step: which account it is.
fn number(look: &Look, typed: &str, is_wrong: bool) -> Html {
    html! {
        p .lead { (look.say(
            "Your consents still apply. Take your new phone and your ID to the hospital's front \
             desk.",
            "您的授权不受影响。请携带新手机和身份证件到医院服务台办理。"
        )) }
        form .panel action="/wallet/lost" {
            label .field {
                (look.say("Account number", "账户编号"))
                input name="handle" required value=(typed) autocomplete="off" spellcheck="false"
                    aria-invalid=[is_wrong.then_some("true")];
                small { (look.say("The front desk can look it up.", "可向服务台查询。")) }
            }
            @if is_wrong {
                p .wrong role="alert" { (look.say(
                    "An account number has 64 characters: digits and the letters a to f.",
                    "账户编号共 64 位，由数字和字母 a 至 f 组成。"
                )) }
            }
            button { (look.say("Continue", "继续")) }
        }
    }
}

/// The second step: this device makes a passkey.
fn new_key(look: &Look, handle: AccountId) -> Html {
    html! {
        form .panel action="/wallet/lost" data-enrol data-handle=(handle) data-hospital="Medveil" {
            input type="hidden" name="handle" value=(handle);
            input type="hidden" name="wallet";
            p { (look.say(
                "Create a new passkey on this phone. If this phone can still sign in, stop here: \
                 its passkey would be overwritten.",
                "即将在本机创建新的通行密钥。如果本机仍能登录，请勿继续，否则原密钥会被覆盖。"
            )) }
            p .wrong role="alert" {}
            button disabled { (look.say("Create a passkey", "创建通行密钥")) }
        }
        (messages(look))
    }
}

/// The third step: the hospital gets the public half.
fn made(look: &Look, handle: AccountId, key: PublicKey) -> Html {
    html! {
        section .panel {
            h2 { (look.say("Show this to the hospital", "请向医院出示")) }
            (crate::qr::code(&key.to_string(), look.say("New public key", "新公钥")))
            p .sentence { code .name data-new-key { (key) } }
            p {
                (look.say(
                    "This is not secret. You can also send the hospital ",
                    "此内容无需保密。您也可以向医院发送"
                ))
                a href={ "/patients/" (handle) "?wallet=" (key) } {
                    (look.say("this link", "此链接"))
                }
                (look.say(".", "。"))
            }
        }
        p { (look.say(
            "To protect your account, the hospital can activate the new passkey only after three \
             days. A guardian can approve it immediately.",
            "为防止账户被冒领，医院须等待三天才能启用新密钥；监护人确认后可立即生效。"
        )) }
        p {
            a .button.quiet href={ "/wallet/" (handle) } {
                (look.say("Go to My data", "前往“我的数据”"))
            }
        }
    }
}
