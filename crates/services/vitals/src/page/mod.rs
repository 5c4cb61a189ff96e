//! The doctor's page, in English and Chinese. It has no data: its script opens the viewing with the
//! ticket after the `#` of the address, which browsers do not send to servers or their logs.

use maud::{DOCTYPE, Html, html};
use medveil_report::html::say;

use crate::sign::{SIGNS, Sign};

pub(crate) const SCRIPT: &str = include_str!("page.js");
pub(crate) const STYLE: &str = include_str!("style.css");

/// The page loads nothing from elsewhere, and stands in no frame.
pub(crate) const POLICY: &str = "default-src 'none'; script-src 'self'; style-src 'self'; \
    connect-src 'self'; base-uri 'none'; form-action 'none'; frame-ancestors 'none'";

pub(crate) fn page() -> String {
    html! {
        (DOCTYPE)
        html lang="en" {
            head {
                meta charset="utf-8";
                meta name="viewport" content="width=device-width, initial-scale=1";
                title { "Vital signs · 生命体征 · Medveil" }
                link rel="stylesheet" href="style.css";
                script src="page.js" defer {}
            }
            body {
                nav {
                    button type="button" data-language="zh-Hans" lang="zh-Hans" { "中文" }
                    button type="button" data-language="en" lang="en" { "English" }
                }
                main {
                    h1 { (say("Vital signs", "生命体征")) }
                    p #state role="status" {}
                    noscript { p { "This page needs JavaScript. 本页需要 JavaScript。" } }
                    div #data hidden { (data()) }
                    p .note { (say(
                        "The patient sees this viewing under My data, and can end it at any \
                         time. This page raises no alarms, and does not replace a monitor.",
                        "患者可在“我的数据”中看到本次查看，并可随时终止。本页不发出警报，\
                         不能代替监护仪。",
                    )) }
                }
            }
        }
    }
    .into_string()
}

fn data() -> Html {
    html! {
        p {
            button type="button" data-minutes="5" { (say("5 minutes", "5 分钟")) }
            button type="button" data-minutes="60" { (say("1 hour", "1 小时")) }
            span .note { (say(
                "A line breaks where readings are missing. A ring is a reading that came late.",
                "读数缺失处折线中断。圆圈表示迟到的读数。",
            )) }
        }
        div .charts { @for sign in &SIGNS { (chart(sign)) } }
        section #troubles hidden {
            h2 { (say("Device problems", "设备异常")) }
            ul {}
        }
    }
}

fn chart(sign: &Sign) -> Html {
    let title = format!("{}-title", sign.name);
    html! {
        figure id=(sign.name) hidden {
            figcaption id=(title) {
                h2 { (say(sign.title.en, sign.title.zh)) }
                strong {} " " (say(sign.symbol.en, sign.symbol.zh)) " " span .note .age {}
            }
            svg viewBox="0 0 480 140" role="img" aria-labelledby=(title) {
                path .grid d="M40 10H476M40 120H476" {}
                path .line {}
                path .dots {}
                path .late {}
                text x="35" y="14" text-anchor="end" {}
                text x="35" y="124" text-anchor="end" {}
                text x="40" y="136" {}
                text x="476" y="136" text-anchor="end" {}
            }
            details {
                summary { (say("The last readings", "最近的读数")) }
                ol {}
            }
        }
    }
}
