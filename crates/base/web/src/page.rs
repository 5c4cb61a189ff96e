//! The frame of all pages: head, header and footer.

use axum::{
    extract::Request,
    http::{HeaderValue, StatusCode, header},
    middleware::Next,
    response::{self, IntoResponse as _, Response},
};
use maud::{DOCTYPE, Html, html};
use medveil_words::{Language, Text};

use crate::{
    assets::{self, POLICY},
    look::{Look, Theme, parameters},
};

/// The parts of the frame that differ between the desk and a node's console.
pub struct Site {
    header: fn(&Look) -> Html,
    footer: Text,
}

impl Site {
    pub const fn new(header: fn(&Look) -> Html, footer: Text) -> Self {
        Self { header, footer }
    }
}

pub struct Page {
    look: Look,
    site: &'static Site,
    title: String,
    status: StatusCode,
    scripts: Vec<&'static str>,
}

impl Page {
    pub fn new(site: &'static Site, look: Look, title: String) -> Self {
        Self { look, site, title, status: StatusCode::OK, scripts: Vec::new() }
    }

    /// Adds one of the scripts in `assets/`.
    pub fn script(mut self, name: &'static str) -> Self {
        self.scripts.push(name);
        self
    }

    /// Sets another status than 200.
    pub fn status(mut self, status: u16) -> Self {
        self.status = StatusCode::from_u16(status).unwrap_or(StatusCode::INTERNAL_SERVER_ERROR);
        self
    }

    /// The page with this content.
    pub fn body(self, content: Html) -> Response {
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
                body data-account=[&look.viewer.account] data-private[look.viewer.has("patient")]
                    data-failed[!status.is_success()] {
                    a .skip href="#content" { (look.say("Skip to content", "跳到正文")) }
                    ((site.header)(&look))
                    main #content {
                        @if let Some(notice) = &look.notice { (notice) }
                        (content)
                    }
                    (footer(&look, site))
                }
            }
        };
        let mut response = (status, response::Html(page.into_string())).into_response();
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
pub fn fragment(content: Html) -> Response {
    let mut response = response::Html(content.into_string()).into_response();
    secure(&mut response);
    response
}

/// Sets the security headers.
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

/// The emblem: a veil over three records.
pub fn emblem() -> Html {
    html! {
        svg viewBox="0 0 24 24" width="22" height="22" aria-hidden="true" {
            path .records d="M4 6h16M4 12h16M4 18h16" {}
            path .veil d="M12 2c5 4 8 4 8 4v6c0 6-5 9-8 10-3-1-8-4-8-10V6s3 0 8-4z" {}
        }
    }
}

fn footer(look: &Look, site: &Site) -> Html {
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
            p { (look.text(&site.footer)) }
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

/// The router's answer to a request, and the choices of its visitor.
pub async fn answer(request: Request, next: Next) -> (Look, Response) {
    let (parts, body) = request.into_parts();
    let look = Look::read(&parts, &parameters(&parts.uri));
    (look, next.run(Request::from_parts(parts, body)).await)
}

/// Whether an answer refuses a request without a page.
pub fn is_bare_refusal(response: &Response) -> bool {
    let media_type = response.headers().get(header::CONTENT_TYPE);
    let is_page = media_type.is_some_and(|it| it.as_bytes().starts_with(b"text/html"));
    response.status().is_client_error() && !is_page
}
