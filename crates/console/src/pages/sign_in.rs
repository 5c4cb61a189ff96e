//! Signing in, with a key file or a passkey. The key signs a challenge of the node.

use axum::{Router, response::Response, routing::get};
use maud::{Markup, html};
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
    let session = visit.session().await?;
    let look = &*visit;
    let next = local(visit.parameter("next").unwrap_or_default());
    let title = look.say("Sign in", "登录");
    Ok(visit.page(title).script("sign_in.js").body(html! {
        @match &session {
            Some(session) => (current(look, session, next)),
            None => {
                h1 { (title) }
                p .lead { (look.say(
                    "There are no passwords. Your key proves who you are, and it never leaves your \
                     device.",
                    "无需密码。您的密钥即可证明身份，且不会离开您的设备。"
                )) }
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
                    "Staff get their key file from their organisation's administrator. Patients \
                     use the passkey of their wallet.",
                    "工作人员的密钥文件由本机构管理员提供；患者使用钱包的通行密钥。"
                )) }
            }
        }
        (messages(look))
    }))
}

/// Shows the account that is signed in.
fn current(look: &Look, session: &Visitor, next: &str) -> Markup {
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
        div data-session data-next={ "/sign-in?next=" (part(next)) } {
            p .wrong role="alert" {}
            button .quiet type="button" disabled data-leave { (look.say("Sign out", "退出登录")) }
        }
    }
}
