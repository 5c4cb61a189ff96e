//! Forms that edit a draft, and the page for conflicting edits.

use std::collections::BTreeMap;

use axum::response::{IntoResponse as _, Redirect, Response};
use maud::{Html, html};
use serde::Deserialize;

use crate::{Visitor, draft::Draft, work::Work};

/// The submitted fields.
#[derive(Clone, Default, Deserialize)]
#[serde(transparent)]
pub(crate) struct Fields(pub(crate) BTreeMap<String, String>);

impl Fields {
    /// The trimmed value; empty if the field is missing.
    pub(crate) fn get(&self, name: &str) -> &str {
        self.find(name).unwrap_or_default().trim()
    }

    pub(crate) fn find(&self, name: &str) -> Option<&str> {
        self.0.get(name).map(String::as_str)
    }

    /// The value, if it differs from what the page showed in the hidden field `NAME.was`.
    pub(crate) fn changed(&self, name: &str) -> Option<&str> {
        let value = self.find(name).unwrap_or_default();
        (self.find(&format!("{name}.was"))? != value).then_some(value)
    }

    /// The rows `PREFIX0.`, `PREFIX1.` and so on, each with the value of its field `name`.
    pub(crate) fn rows(&self, prefix: &str, name: &str) -> Vec<(String, &str)> {
        let rows = (0_usize..).map(|at| format!("{prefix}{at}."));
        rows.map_while(|row| self.find(&format!("{row}{name}")).map(|value| (row, value))).collect()
    }

    pub(crate) fn revision(&self) -> Option<usize> {
        self.get("revision").parse().ok()
    }
}

/// The hidden field with the revision that a form shows.
pub(crate) fn revision(number: usize) -> Html {
    html! { input type="hidden" name="revision" value=(number); }
}

/// The hidden field for [`Fields::changed`].
pub(crate) fn was(name: &str, value: &str) -> Html {
    html! { input type="hidden" name={ (name) ".was" } value=(value); }
}

/// A header as a form value. Browsers would rewrite its line breaks.
pub(crate) fn encode(name: &str) -> String {
    hex::encode(name)
}

pub(crate) fn decode(value: &str) -> String {
    String::from_utf8_lossy(&hex::decode(value).unwrap_or_default()).into_owned()
}

impl Visitor {
    /// Saves an edit and redirects to the work's page `next`, or asks how to resolve a conflict.
    pub(crate) fn save(
        &self,
        work: &Work,
        fields: &Fields,
        next: &str,
        edit: impl FnOnce(&mut Draft),
    ) -> Response {
        let next = work.url(next);
        if work.edit(fields.revision(), fields.find("overwrite").is_some(), edit) {
            return Redirect::to(&next).into_response();
        }
        let title = self.say("This setting was changed elsewhere", "该设置已在别处修改");
        let encoding = self.path.ends_with("/plan/text").then_some("multipart/form-data");
        self.page(title).status(409).body(html! {
            h1 { (title) }
            p { (self.say(
                "Another tab or person changed the same setting, or the purpose, after you opened \
                 the page. Your changes are held here until you choose.",
                "您打开页面后，其他标签页或其他人修改了同一项设置或用途。\
                 您的修改已暂存在本页，请选择如何处理。"
            )) }
            p { a href=(next) target="_blank" {
                (self.say("View the saved version in a new tab", "在新标签页中查看已保存的版本"))
            } }
            form .next method="post" action=(self.address) enctype=[encoding] {
                @for (name, value) in &fields.0 { input type="hidden" name=(name) value=(value); }
                button name="overwrite" value="yes" {
                    (self.say("Apply my changes", "采用我的修改"))
                }
                a .button.quiet href=(next) { (self.say("Discard my changes", "放弃我的修改")) }
            }
        })
    }
}
