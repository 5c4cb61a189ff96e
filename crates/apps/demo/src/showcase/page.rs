//! The demo's start page.

use axum::response::Response;
use maud::{Html, html};
use medveil_ledger::Text;
use medveil_steward::failure::Failure;
use medveil_web::page::{Page, Site, emblem};
use medveil_web::{Look, part};
use qrcode::{QrCode, render::svg};

use super::people::Person;

pub(super) const VISITOR: Text = Text { en: "Visitor", zh: "访客" };
pub(super) const NEW_PATIENT: Text = Text { en: "New patient", zh: "新患者" };

const DESK: Text = Text { en: "Steward's desk", zh: "去标识化工作台" };
const DESK_ABOUT: Text =
    Text { en: "De-identify files on this computer.", zh: "在本机对文件去标识化。" };

static SITE: Site = Site::new(
    |_| html! { header .top { span .brand { (emblem()) "Medveil" } } },
    Text {
        en: "All organisations and patients are fictional.", zh: "所有机构和患者均为虚构。"
    },
);

pub(super) fn start(
    look: &Look,
    url: &str,
    people: &[Person],
    invitation: &Result<String, Failure>,
) -> Response {
    let title = look.say("Choose a role", "选择体验身份");
    let card = |id: &str, name: &Text, about: &Text| {
        html! {
            li {
                a href={ (url) (id) } { strong { (look.text(name)) } span { (look.text(about)) } }
            }
        }
    };
    Page::new(&SITE, look.clone(), title.to_owned()).body(html! {
        p .kicker { (look.say("Demo", "演示")) }
        h1 { (title) }
        p .lead { (look.say(
            "Five hospitals and two regulators are running on this computer. One click signs you \
             in, and you can switch roles at any time.",
            "五家医院和两家监管机构的节点正在本机运行。点击即可登录，可随时切换身份。"
        )) }
        ul .ways.people {
            @for person in people {
                @if let Some(about) = &person.about { (card(person.id, &person.name, about)) }
            }
            (card("desk", &DESK, &DESK_ABOUT))
        }
        @match invitation {
            Ok(invitation) => (letter(look, url, invitation)),
            Err(failure) => p .notice { (failure.to_string()) },
        }
        h2 { (look.say("Other members", "其他成员")) }
        p { (look.say(
            "Act as their administrators to countersign a contract or carry a vote.",
            "以其他成员的管理员身份会签合同或参与表决。"
        )) }
        p .links {
            @for person in people.iter().filter(|person| person.about.is_none()) {
                a href={ (url) (person.id) } { (look.text(&person.name)) }
            }
        }
        p { a href={ (url) "visitor" } { (look.say("Browse as a visitor", "以访客身份浏览")) } }
    })
}

fn letter(look: &Look, url: &str, invitation: &str) -> Html {
    html! {
        section .panel.invitation {
            @if let Ok(code) = QrCode::new(invitation) {
                @let image = code.render::<svg::Color<'_>>().module_dimensions(3, 3).build();
                img src={ "data:image/svg+xml," (part(&image)) }
                    alt=(look.say("QR code", "二维码"));
            }
            div {
                h2 { (look.text(&NEW_PATIENT)) }
                p { (look.say(
                    "Patients scan this code on their invitation letter. A phone cannot reach the \
                     demo, so open it here.",
                    "患者扫描邀请函上的二维码即可开通。演示仅限本机访问，请直接点击下方按钮。"
                )) }
                a .button href={ (url) "new-patient" } {
                    (look.say("Open the invitation", "打开邀请"))
                }
            }
        }
    }
}

/// A page that reloads itself until the roles are ready.
pub(super) fn preparing(look: Look) -> Response {
    let title = look.say("The demo is starting", "演示正在启动");
    let text = look.say(
        "The nodes are starting, and sample content is being added. Your terminal shows the \
         progress, and this page continues by itself.",
        "正在启动节点并添加示例内容。进度见终端，完成后本页会自动跳转。",
    );
    let content = html! { h1 { (title) } p { (text) } };
    let mut response = Page::new(&SITE, look, title.to_owned()).body(content);
    response.headers_mut().insert("refresh", axum::http::HeaderValue::from_static("2"));
    response
}

pub(super) fn forbidden(look: Look) -> Response {
    let title = look.say("Open the link in your terminal", "请打开终端中显示的链接");
    let text =
        look.say("The demo prints a new link at each start.", "演示每次启动都会生成新链接。");
    Page::new(&SITE, look, title.to_owned()).status(403).body(html! { h1 { (title) } p { (text) } })
}

pub(super) fn failed(look: Look, failure: &Failure) -> Response {
    let title = look.say("This role is unavailable", "此身份暂不可用");
    let content = html! { h1 { (title) } p { (failure.to_string()) } };
    Page::new(&SITE, look, title.to_owned()).status(409).body(content)
}
