//! Citations: APA style in English, GB/T 7714 in Chinese.

use chrono::{DateTime, Datelike as _};
use maud::{Html, html};

use crate::visit::{Fault, Look, Visit};

/// A dataset, release or answer, as a reference list needs it.
pub(super) struct Citation<'a> {
    pub(super) authors: Vec<&'a str>,
    pub(super) title: String,
    pub(super) version: Option<u64>,
    pub(super) time_ms: Option<u64>,
    /// `KIND/ID`, which every node of the consortium resolves.
    pub(super) object: String,
}

impl Citation<'_> {
    /// The citation with a button that copies it. The page needs `research.js`.
    pub(super) async fn section(&self, visit: &Visit) -> Result<Html, Fault> {
        let text = self.text(visit, &visit.status().await?.chain);
        Ok(html! {
            section {
                h2 { (visit.say("Citation", "引用格式")) }
                p .said.name #citation { bdi { (text) } }
                p {
                    button .quiet type="button" data-copy=(visit.say("Copied.", "已复制。")) {
                        (visit.say("Copy citation", "复制引用"))
                    }
                    " " span role="status" {}
                }
            }
        })
    }

    fn text(&self, look: &Look, consortium: &str) -> String {
        let time = self.time_ms.and_then(|ms| DateTime::from_timestamp_millis(ms.try_into().ok()?));
        let year = time.map(|time| time.year().to_string());
        let year = year.as_deref().unwrap_or(look.say("n.d.", "[出版年不详]"));
        let (authors, title, id) = (self.authors.join(", "), &self.title, &self.object);
        if look.is_chinese() {
            let version = self.version.map(|it| format!(" V{it}.")).unwrap_or_default();
            format!("{authors}. {title}[DS].{version} {consortium}, {year}. {id}.")
        } else {
            let version = self.version.map(|it| format!(" (Version {it})")).unwrap_or_default();
            format!("{authors}. ({year}). {title}{version} [Data set]. {consortium}. {id}")
        }
    }
}
