//! The header of a node's pages, their last rendering step, and the error page.

use axum::{
    body::to_bytes,
    extract::{Request, State},
    http::header,
    middleware::Next,
    response::{IntoResponse as _, Response},
};
use maud::{Html, html};
pub(crate) use medveil_web::page::{Page, fragment};
use medveil_web::page::{Site, emblem, is_bare_refusal};
use medveil_web::{Look, part};
use medveil_words::Text;

use crate::{Console, menu, node::Problem, signing::unreadable, titles, visit::Visit};

pub(crate) static SITE: Site = Site::new(
    header,
    Text {
        en: "Backed by a ledger that hospitals and regulators run together.",
        zh: "由医院与监管机构共同维护的联盟链提供存证。",
    },
);

fn header(look: &Look) -> Html {
    html! {
        header .top {
            a .brand href="/" { (emblem()) "Medveil" }
            (menu::navigation(look))
            @if menu::is_staff(look) {
                @let label = look.say("Search all", "全站搜索");
                form .search role="search" action="/search" {
                    input type="search" name="q" maxlength="200" aria-label=(label)
                        placeholder=(label);
                }
            }
            @if look.viewer.account.is_some() {
                a .account href="/sign-in" { (look.say("Account", "账户")) }
            } @else if look.path == "/sign-in" {
                a .account href=(look.address) aria-current="page" { (look.say("Sign in", "登录")) }
            } @else {
                a .account href={ "/sign-in?next=" (part(&look.address)) } {
                    (look.say("Sign in", "登录"))
                }
            }
        }
    }
}

/// Runs a page's handler, and fills in the titles of the objects that it names.
pub(crate) async fn finish(
    State(console): State<Console>,
    request: Request,
    next: Next,
) -> Response {
    let (mut parts, body) = request.into_parts();
    let visit = Visit::new(&parts, &console).await;
    let may_rename = !parts.method.is_safe();
    parts.extensions.insert(visit.clone());
    let response = next.run(Request::from_parts(parts, body)).await;
    if is_bare_refusal(&response) {
        return explain_refusal((*visit).clone(), &response);
    }
    if may_rename {
        visit.titles().clear();
    }
    // Downloads must keep their bytes.
    let headers = response.headers();
    let media_type = headers.get(header::CONTENT_TYPE);
    let is_html = media_type.is_some_and(|value| value.as_bytes().starts_with(b"text/html"));
    if !is_html || headers.contains_key(header::CONTENT_DISPOSITION) {
        return response;
    }
    let (mut head, body) = response.into_parts();
    let Ok(bytes) = to_bytes(body, usize::MAX).await else {
        return unreadable(&visit).into_response();
    };
    head.headers.remove(header::CONTENT_LENGTH);
    let page = titles::fill(&visit, &String::from_utf8_lossy(&bytes)).await;
    Response::from_parts(head, page.into())
}

/// The page for a request that the router rejects: a wrong method, an invalid path, a large form.
fn explain_refusal(look: Look, response: &Response) -> Response {
    let (code, text) = match response.status().as_u16() {
        404 => ("request.no_such_path", Text::new("Page not found", "页面不存在")),
        405 => (
            "request.method",
            Text::new("This page cannot be opened directly", "无法直接打开此页面"),
        ),
        413 => ("request.too_large", Text::new("The form is too large", "提交的内容过大")),
        _ => ("request.malformed", Text::new("Invalid request", "请求无效")),
    };
    let mut page = fault(look, &Problem::new(response.status().as_u16(), code, text));
    if let Some(allowed) = response.headers().get(header::ALLOW) {
        page.headers_mut().insert(header::ALLOW, allowed.clone());
    }
    page
}

/// The page about a problem.
pub(crate) fn fault(look: Look, problem: &Problem) -> Response {
    let advice = match problem.status {
        401 => look.say("Sign in to continue.", "请登录后继续。"),
        403 => look.say(
            "Switch to an account that has this permission, or ask your administrator.",
            "请切换到有权限的账户，或联系管理员。",
        ),
        404 => look.say("Check the link, or start from the home page.", "请检查链接或返回首页。"),
        413 => look.say(
            "Go back, and shorten the text or attach smaller files.",
            "请返回上一页，精简文字或改用较小的附件。",
        ),
        503 => look.say(
            "The node is busy or still catching up. Try again in a moment.",
            "节点繁忙或正在同步，请稍后重试。",
        ),
        _ => look.say("Go back and try again.", "请返回后重试。"),
    };
    let title = look.text(&problem.title).to_owned();
    let content = html! {
        h1 { (title) }
        p { (advice) }
        @if matches!(problem.status, 401 | 403) {
            p {
                a .button href={ "/sign-in?next=" (part(&look.address)) } {
                    (look.say("Sign in", "登录"))
                }
            }
        }
        @if !problem.detail.is_empty() && problem.detail != problem.title.en {
            p .note { bdi { (problem.detail) } }
        }
        (error_code(&look, &problem.code))
    };
    Page::new(&SITE, look, title).status(problem.status).body(content)
}

/// An error's code, folded away until a help desk asks for it.
pub(crate) fn error_code(look: &Look, name: &str) -> Html {
    html! {
        details .technical { summary { (look.say("Error code", "错误代码")) } code { (name) } }
    }
}
