//! A lost phone: the new one makes a key, for which the hospital then asks the ledger.
//!
//! These pages read and change nothing, because their visitor cannot sign in.

use axum::{Router, response::Response, routing::get};
use maud::{Markup, html};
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

/// The first step: which wallet it is.
fn number(look: &Look, typed: &str, is_wrong: bool) -> Markup {
    html! {
        p .lead { (look.say(
            "Your decisions stay as they are. Go to your hospital with your new phone and your \
             identity card.",
            "您的授权保持不变。请携带新手机和身份证件前往您的医院。"
        )) }
        form .panel action="/wallet/lost" {
            label .field {
                (look.say("The number of your wallet", "您的钱包编号"))
                input name="handle" required value=(typed) autocomplete="off" spellcheck="false"
                    aria-invalid=[is_wrong.then_some("true")];
                small { (look.say("The hospital tells it to you.", "医院会告知此编号。")) }
            }
            @if is_wrong {
                p .wrong role="alert" { (look.say(
                    "The number of a wallet has 64 digits and letters from a to f.",
                    "钱包编号共 64 位，由数字和字母 a 至 f 组成。"
                )) }
            }
            button { (look.say("Continue", "继续")) }
        }
    }
}

/// The second step: this device makes a passkey.
fn new_key(look: &Look, handle: AccountId) -> Markup {
    html! {
        form .panel action="/wallet/lost" data-enrol data-handle=(handle) data-hospital="Medveil" {
            input type="hidden" name="handle" value=(handle);
            input type="hidden" name="wallet";
            p { (look.say(
                "This phone now makes a new key for your wallet. Do not do this on a phone that \
                 can still open the wallet: it would forget its key.",
                "本手机将为您的钱包生成新密钥。请勿在仍能打开钱包的手机上操作，否则原密钥会被覆盖。"
            )) }
            p .wrong role="alert" {}
            button disabled { (look.say("Make my key", "生成我的密钥")) }
        }
        (messages(look))
    }
}

/// The third step: the hospital gets the public half.
fn made(look: &Look, handle: AccountId, key: PublicKey) -> Markup {
    html! {
        section .panel {
            h2 { (look.say("Show this to the hospital", "请向医院出示")) }
            p .sentence { code .name data-new-key { (key) } }
            p {
                (look.say(
                    "It is no secret. You can also send them ", "它不是秘密。您也可以向医院发送"
                ))
                a href={ "/patients/" (handle) "?wallet=" (key) } {
                    (look.say("this link", "此链接"))
                }
                (look.say(".", "。"))
            }
        }
        p { (look.say(
            "The new key is valid after three days, so that nobody can take your wallet behind \
             your back. If you have a guardian who agrees, it is valid at once.",
            "新密钥将在三天后生效，以防他人在您不知情时接管钱包。若监护人同意，则立即生效。"
        )) }
        p {
            a .button.quiet href={ "/wallet/" (handle) } {
                (look.say("Then open my wallet", "生效后打开我的钱包"))
            }
        }
    }
}
