//! The frame of all pages: head, navigation and footer.

use axum::{
    extract::Request,
    http::{HeaderValue, StatusCode, header},
    middleware::Next,
    response::{Html, IntoResponse as _, Response},
};
use maud::{DOCTYPE, Markup, html};
use medveil_ledger::Text;

use crate::{
    assets::{self, POLICY},
    node::Problem,
    visit::{Language, Look, Theme, parameters, part},
};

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

/// The site that a page belongs to. The navigation and the footer depend on it.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Site {
    /// A node's.
    Node,
    /// Those for files on this machine.
    Desk,
}

/// A page.
pub(crate) struct Page {
    look: Look,
    site: Site,
    title: String,
    status: StatusCode,
    scripts: Vec<&'static str>,
}

impl Page {
    pub(crate) fn new(look: Look, title: String) -> Self {
        Self { look, site: Site::Node, title, status: StatusCode::OK, scripts: Vec::new() }
    }

    /// Makes it a page of another site than the node's.
    pub(crate) fn of(mut self, site: Site) -> Self {
        self.site = site;
        self
    }

    /// Adds one of the scripts in `assets/`.
    pub(crate) fn script(mut self, name: &'static str) -> Self {
        self.scripts.push(name);
        self
    }

    /// Sets another status than 200.
    pub(crate) fn status(mut self, status: u16) -> Self {
        self.status = StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        self
    }

    /// The page with this content.
    pub(crate) fn body(self, content: Markup) -> Response {
        let Self { look, site, title, status, scripts } = self;
        let page = html! {
            (DOCTYPE)
            html lang=(look.language.tag()) data-theme=(look.theme.name()) {
                head {
                    meta charset="utf-8";
                    meta name="viewport" content="width=device-width, initial-scale=1";
                    meta name="color-scheme" content="light dark";
                    title { (title) " · Medveil" }
                    link rel="icon" href=(assets::address("icon.svg"));
                    link rel="stylesheet" href=(assets::address("console.css"));
                    @for script in scripts.iter().chain(&["frame.js"]) {
                        script type="module" src=(assets::address(script)) {}
                    }
                }
                body {
                    a .skip href="#content" { (look.say("Skip to content", "跳到正文")) }
                    @if site == Site::Node { (header(&look)) } @else { (desk_header(&look)) }
                    main #content {
                        @if let Some(trouble) = look.trouble { (trouble.notice(&look)) }
                        (content)
                    }
                    (footer(&look, site))
                }
            }
        };
        let mut response = (status, Html(page.into_string())).into_response();
        secure(&mut response);
        if status == StatusCode::UNAUTHORIZED {
            // Required by RFC 9110, 15.5.2. Browsers ask for nothing, since they do not know it.
            let challenge = HeaderValue::from_static("Medveil-Signature realm=\"medveil\"");
            response.headers_mut().insert(header::WWW_AUTHENTICATE, challenge);
        }
        look.remember(response.headers_mut());
        response
    }
}

/// A part of a page, which a script puts into it.
pub(crate) fn fragment(content: Markup) -> Response {
    let mut response = Html(content.into_string()).into_response();
    secure(&mut response);
    response
}

/// Sets the headers that keep a page to itself.
fn secure(response: &mut Response) {
    let headers = response.headers_mut();
    let fixed = [
        (header::CONTENT_SECURITY_POLICY, POLICY),
        (header::REFERRER_POLICY, "same-origin"),
        (header::X_FRAME_OPTIONS, "DENY"),
        (header::X_CONTENT_TYPE_OPTIONS, "nosniff"),
        // Pages show what their visitor may read.
        (header::CACHE_CONTROL, "private, no-store"),
        (header::VARY, "Cookie, Accept-Language"),
    ];
    for (name, value) in fixed {
        headers.insert(name, HeaderValue::from_static(value));
    }
}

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
                (mark()) "Medveil"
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

/// The header of the pages for files. They have one way through, which each page shows itself.
fn desk_header(look: &Look) -> Markup {
    html! {
        header .top {
            a .brand href="/"
                aria-label=(look.say("Medveil, your files", "Medveil 首页：您的文件")) {
                (mark()) "Medveil"
            }
            p .here { (look.say("Nothing leaves this machine", "数据不会离开本机")) }
        }
    }
}

/// The emblem: a veil over three records.
fn mark() -> Markup {
    html! {
        svg viewBox="0 0 24 24" width="22" height="22" aria-hidden="true" {
            path .records d="M4 6h16M4 12h16M4 18h16" {}
            path .veil d="M12 2c5 4 8 4 8 4v6c0 6-5 9-8 10-3-1-8-4-8-10V6s3 0 8-4z" {}
        }
    }
}

fn footer(look: &Look, site: Site) -> Markup {
    let other = match look.language {
        Language::En => ("zh", "中文", Language::Zh),
        Language::Zh => ("en", "English", Language::En),
    };
    let themes = [
        (Theme::System, look.say("System", "跟随系统")),
        (Theme::Light, look.say("Light", "浅色")),
        (Theme::Dark, look.say("Dark", "深色")),
    ];
    html! {
        footer .bottom {
            p {
                @match site {
                    Site::Node => (look.say(
                        "What you see is on the ledger that hospitals and regulators run together.",
                        "此处内容均来自由医院与监管机构共同运行的账本。"
                    )),
                    Site::Desk => (look.say(
                        "When the program ends, its copies of your files are removed.",
                        "程序结束时，其保存的文件副本随即删除。"
                    )),
                }
            }
            p .choices {
                a href={ "?lang=" (other.0) } lang=(other.2.tag()) data-keep { (other.1) }
                @for (theme, name) in themes {
                    a href={ "?theme=" (theme.name()) } data-keep
                        aria-current=[(theme == look.theme).then_some("true")] { (name) }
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

/// The router's answer to a request, and the choices of its visitor.
pub(crate) async fn answer(request: Request, next: Next) -> (Look, Response) {
    let (parts, body) = request.into_parts();
    let look = Look::read(&parts, &parameters(&parts.uri));
    (look, next.run(Request::from_parts(parts, body)).await)
}

/// Whether an answer refuses a request without a page.
pub(crate) fn is_bare_refusal(response: &Response) -> bool {
    let media_type = response.headers().get(header::CONTENT_TYPE);
    let is_page = media_type.is_some_and(|it| it.as_bytes().starts_with(b"text/html"));
    response.status().is_client_error() && !is_page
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
    Page::new(look, title).status(problem.status).body(content)
}
