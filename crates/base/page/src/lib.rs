//! A bilingual HTML page in one file, which loads nothing from elsewhere.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! Both languages are in the page. Radio buttons show one of them by CSS alone, so that it works
//! even if scripts are forbidden. A content security policy allows only the style and the script
//! whose hashes it names.
//!
//! Text from data goes through [`name`], which escapes it and puts it in a `bdi` element. So it can
//! neither add markup nor change the reading direction around it.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use maud::{DOCTYPE, Markup, PreEscaped, html};
use medveil_words::Language;
use sha2::{Digest, Sha256};

/// The style sheet of every [`document`].
#[doc(hidden)]
pub const STYLE: &str = include_str!("style.css");
const NARROW: &str = include_str!("narrow.css");
/// The script of every page.
#[doc(hidden)]
pub const SCRIPT: &str = include_str!("language.js");

/// A page with this body, which opens in the language `first`. It loads nothing from elsewhere.
pub fn document(title: &str, body: &Markup, first: Language) -> String {
    styled(title, body, first, STYLE)
}

/// A [`document`] whose tables wrap on a phone. The style of `document` itself is frozen, because
/// stored incident reports must re-render byte for byte.
#[doc(hidden)]
pub fn responsive_document(title: &str, body: &Markup, first: Language) -> String {
    document_with_style(title, body, first, "")
}

/// A [`responsive_document`] with further style rules.
#[doc(hidden)]
pub fn document_with_style(title: &str, body: &Markup, first: Language, css: &str) -> String {
    styled(title, body, first, &[STYLE, NARROW, css].concat())
}

fn styled(title: &str, body: &Markup, first: Language, css: &str) -> String {
    let allowed = |text: &str| format!("'sha256-{}'", STANDARD.encode(Sha256::digest(text)));
    let policy = format!(
        "default-src 'none'; style-src {}; script-src {}; base-uri 'none'; form-action 'none'",
        allowed(css),
        allowed(SCRIPT)
    );
    let chinese = first == Language::Zh;
    html! {
        (DOCTYPE)
        html lang=(if chinese { "zh-Hans" } else { "en" }) {
            head {
                meta charset="utf-8";
                meta http-equiv="Content-Security-Policy" content=(policy);
                meta name="viewport" content="width=device-width, initial-scale=1";
                meta name="referrer" content="no-referrer";
                title { "Medveil · " (title) }
                style { (PreEscaped(css)) }
            }
            body {
                input .toggle #lang-zh type="radio" name="language" value="zh-Hans"
                    aria-label="中文" checked[chinese];
                input .toggle #lang-en type="radio" name="language" value="en" aria-label="English"
                    checked[!chinese];
                nav .languages {
                    label for="lang-zh" lang="zh-Hans" { "中文" }
                    label for="lang-en" lang="en" { "English" }
                }
                main { (body) }
                script { (PreEscaped(SCRIPT)) }
            }
        }
    }
    .into_string()
}

/// A text in both languages.
pub fn say(en: &str, zh: &str) -> Markup {
    html! { span .en lang="en" { (en) } span .zh lang="zh-Hans" { (zh) } }
}

/// A name or a code, the same in both languages.
pub fn name(name: &str) -> Markup {
    html! { bdi .v translate="no" { (name) } }
}
