//! The navigation of a node's pages, and the page for a failed request.

use axum::{extract::Request, http::header, middleware::Next, response::Response};
use maud::{Markup, html};
pub(crate) use medveil_web::page::{Page, fragment};
use medveil_web::page::{Site, answer, emblem, is_bare_refusal};
use medveil_web::{Look, part};
use medveil_words::Text;

use crate::node::Problem;

pub(crate) static SITE: Site = Site::new(
    header,
    Text {
        en: "What you see is on the ledger that hospitals and regulators run together.",
        zh: "此处内容均来自由医院与监管机构共同运行的账本。",
    },
);

/// A link of the navigation. It is marked on all pages whose path begins like one of `within`.
struct Link {
    path: &'static str,
    name: Text,
    within: &'static [&'static str],
}

const NAVIGATION: [Link; 6] = [
    Link {
        path: "/datasets",
        name: Text { en: "Data", zh: "数据" },
        within: &["/datasets", "/custody", "/sources"],
    },
    Link {
        path: "/contracts",
        name: Text { en: "Contracts", zh: "合同" },
        within: &[
            "/contracts",
            "/requests",
            "/releases",
            "/jobs",
            "/accesses",
            "/budgets",
            "/settlements",
            "/tariffs",
            "/sandboxes",
            "/exports",
        ],
    },
    Link {
        path: "/trail",
        name: Text { en: "Trail", zh: "审计轨迹" },
        within: &["/trail", "/events", "/challenges", "/incidents", "/alerts"],
    },
    Link {
        path: "/ledger",
        name: Text { en: "Ledger", zh: "账本" },
        within: &["/ledger", "/blocks", "/transactions"],
    },
    Link {
        path: "/members",
        name: Text { en: "Members", zh: "成员" },
        within: &["/members", "/accounts", "/patients", "/proposals", "/freeze", "/node"],
    },
    Link {
        path: "/wallet", name: Text { en: "My data", zh: "我的数据" }, within: &["/wallet"]
    },
];

fn header(look: &Look) -> Markup {
    let is_here = |link: &Link| {
        let begins = |start: &&str| {
            look.path
                .strip_prefix(start)
                .is_some_and(|rest| rest.is_empty() || rest.starts_with('/'))
        };
        link.within.iter().any(begins)
    };
    html! {
        header .top {
            a .brand href="/" aria-label=(look.say("Medveil, start page", "Medveil 首页")) {
                (emblem()) "Medveil"
            }
            nav aria-label=(look.say("Main", "主导航")) {
                @for link in &NAVIGATION {
                    a href=(link.path) aria-current=[is_here(link).then_some("page")] {
                        (look.text(&link.name))
                    }
                }
            }
            form .search role="search" action="/search" {
                input type="search" name="q" maxlength="200"
                    aria-label=(look.say("Find an id or a name", "查找编号或名称"))
                    placeholder=(look.say("Find an id or a name", "查找编号或名称"));
            }
            @if look.has_session {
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

/// Makes a page of what the router refuses by itself: a method that a page has not, a path that is
/// no text, a form that is too large.
pub(crate) async fn explain_refusals(request: Request, next: Next) -> Response {
    let (look, response) = answer(request, next).await;
    if !is_bare_refusal(&response) {
        return response;
    }
    let (code, en, zh) = match response.status().as_u16() {
        404 => ("request.no_such_path", "There is no such page", "页面不存在"),
        405 => ("request.method", "This page cannot be opened this way", "无法以此方式打开该页面"),
        413 => ("request.too_large", "What you have entered is too long", "输入的内容过长"),
        _ => ("request.malformed", "The request cannot be read", "无法解析请求"),
    };
    let mut page = fault(look, &Problem::new(response.status().as_u16(), code, Text { en, zh }));
    if let Some(allowed) = response.headers().get(header::ALLOW) {
        page.headers_mut().insert(header::ALLOW, allowed.clone());
    }
    page
}

/// The page about a problem.
pub(crate) fn fault(look: Look, problem: &Problem) -> Response {
    let advice = match problem.status {
        401 | 403 => {
            look.say("Sign in with an account that may do this.", "请使用有相应权限的账户登录。")
        }
        404 => look.say(
            "Check the address, or look for the id in the field above.",
            "请检查地址，或在上方输入编号查找。",
        ),
        503 => look.say(
            "The node is busy or still catching up. Try again in a moment.",
            "节点繁忙或正在同步，请稍后重试。",
        ),
        _ => look.say("Go back, and try again.", "请返回后重试。"),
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
        p .note {
            code { (problem.code) }
            @if !problem.detail.is_empty() && problem.detail != problem.title.en {
                " · " bdi { (problem.detail) }
            }
        }
    };
    Page::new(&SITE, look, title).status(problem.status).body(content)
}
