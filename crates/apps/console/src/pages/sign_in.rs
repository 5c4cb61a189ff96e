//! Signing in, with a key file or a passkey. The key signs a challenge of the node. Staff may use
//! their organisation's single sign-on instead.

use axum::{Router, response::Response, routing::get};
use maud::{Html, html};
use medveil_protocol::Visitor;

use crate::{
    Console, parts,
    signing::{key_file, local, messages},
    visit::{Fault, Look, Visit, part},
    words,
};

pub(super) fn routes() -> Router<Console> {
    Router::new().route("/sign-in", get(sign_in))
}

async fn sign_in(visit: Visit) -> Result<Response, Fault> {
    // A visitor who is not signed in has no session, whatever status the API gives to that.
    let visitor = visit.allowed::<Visitor>("sessions/current").await?.unwrap_or_default();
    let session = visitor.account.is_some().then_some(&visitor);
    let look = &*visit;
    let next = local(visit.parameter("next").unwrap_or_default());
    let title = look.say("Sign in", "登录");
    Ok(visit.page(title).script("sign_in.js").body(html! {
        @match &session {
            Some(session) => (current(look, session, next)),
            None => {
                h1 { (title) }
                p .lead { (look.say(
                    "Use your passkey or key file. The key never leaves your device.",
                    "请使用通行密钥或密钥文件登录，密钥不会上传。"
                )) }
                @if visitor.single_sign_on {
                    (single_sign_on(look, visit.parameter("error"), next))
                }
                div .panel data-session data-next=(next) {
                    p .wrong role="alert" {}
                    p {
                        button type="button" disabled data-passkey {
                            (look.say("Use a passkey", "使用通行密钥"))
                        }
                    }
                    (key_file(look))
                }
                p .note { (look.say(
                    "No account yet? Staff: ask your administrator. Patients: scan the QR code on \
                     your hospital's invitation.",
                    "还没有账户？工作人员请联系管理员；患者请扫描医院邀请函上的二维码。"
                )) }
            }
        }
        (messages(look))
    }))
}

/// The link to the identity provider, and why the last attempt failed.
fn single_sign_on(look: &Look, error: Option<&str>, next: &str) -> Html {
    let error = error.map(|error| match error {
        "unavailable" => look.say(
            "Single sign-on is unavailable. Try again later, or use your key.",
            "单点登录暂不可用。请稍后重试，或使用密钥登录。",
        ),
        "expired" => look.say("The sign-in has expired. Try again.", "登录已过期，请重试。"),
        "no-account" => look.say(
            "No active account matches your login. Ask your administrator.",
            "您的登录名没有对应的有效账户，请联系管理员。",
        ),
        "no-role" => look.say(
            "Your groups give you no role, or your account is frozen. Ask your administrator.",
            "您所在的用户组没有相应角色，或账户已冻结，请联系管理员。",
        ),
        _ => look.say(
            "The sign-in was rejected. The node's log has the reason.",
            "登录被拒绝，原因见节点日志。",
        ),
    });
    html! {
        div .panel {
            @if let Some(error) = error { p .wrong role="alert" { (error) } }
            a .button href={ "/sign-in/oidc?next=" (part(next)) } {
                (look.say("Single sign-on for staff", "员工单点登录"))
            }
        }
    }
}

/// Shows the account that is signed in.
fn current(look: &Look, session: &Visitor, next: &str) -> Html {
    let roles = &session.roles;
    html! {
        h1 { (look.say("You are signed in", "您已登录")) }
        (parts::facts([
            (
                look.say("Organisation", "机构").to_owned(),
                parts::optional_link("organisation", session.organisation)
            ),
            (
                look.say("Account", "账户").to_owned(),
                parts::optional_link("account", session.account)
            ),
            (look.say("Roles", "角色").to_owned(), html! {
                @for role in roles {
                    (parts::mark(parts::Tone::Plain, words::session_role(look, role))) " "
                }
            }),
        ]))
        div .next data-session data-next={ "/sign-in?next=" (part(next)) } {
            p .wrong role="alert" {}
            button .quiet type="button" disabled data-leave { (look.say("Sign out", "退出登录")) }
        }
    }
}
