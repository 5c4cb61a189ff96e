//! The folded fields for the finer answers about a column or a table.

use maud::{Html, html};
use medveil_run::sheet::{Detail, Facet, SheetError};
use medveil_web::Look;

use crate::form::{self, Fields};

/// The fields of one column or table.
pub(super) struct DetailFields<'a> {
    pub(super) prefix: &'a str,
    pub(super) facets: &'a [Facet],
    pub(super) typed: &'a Fields,
}

impl DetailFields<'_> {
    /// A list for each present option, and one more where several may hold.
    pub(super) fn render(&self, look: &Look, owner: &str, present: &[Detail]) -> Html {
        html! { @for facet in self.facets { div {
            @let own = present.iter().filter(|detail| detail.facet() == *facet);
            @let has_room = own.clone().all(|it| facet.is_multiple() && !it.is_usual());
            @let options = own.flat_map(Detail::options).chain(has_room.then_some(""));
            small { (look.text(&facet.title())) }
            @for (at, current) in options.enumerate() {
                @let name = format!("{}{}{at}.option", self.prefix, facet.name());
                @let shown = self.typed.find(&name).unwrap_or(current);
                (form::was(&name, current))
                select .kind name=(name) aria-label={ (look.text(&facet.title())) " · " (owner) } {
                    @if current.is_empty() || at > 0 { option value="" { "–" } }
                    @for (value, title) in facet.options() {
                        option value=(value) selected[value == shown] { (look.text(&title)) }
                    }
                }
            }
        } } }
    }

    /// The answers that differ from what the page showed.
    pub(super) fn changed(&self) -> Result<Vec<Detail>, SheetError> {
        let changed = self.facets.iter().filter_map(|facet| {
            let lists = self.typed.rows(&format!("{}{}", self.prefix, facet.name()), "option");
            lists.iter().find_map(|(list, _)| self.typed.changed(&format!("{list}option")))?;
            let options = lists.iter().map(|(_, option)| *option).filter(|it| !it.is_empty());
            Some(facet.parse(&Vec::from_iter(options).join("+")))
        });
        changed.collect()
    }
}

/// The titles of the answers that do not go without saying, each once.
pub(super) fn titles<'a>(
    look: &Look,
    details: impl IntoIterator<Item = &'a Detail>,
) -> Vec<String> {
    let mut titles = Vec::new();
    for detail in details.into_iter().filter(|detail| !detail.is_usual()) {
        let title = detail.title().into_language(look.language);
        if !titles.contains(&title) {
            titles.push(title);
        }
    }
    titles
}

/// The line that opens the fields, with their present answers.
pub(super) fn summary(look: &Look, titles: &[String]) -> Html {
    html! { summary .note {
        @if titles.is_empty() { (look.say("More", "更多")) }
        (titles.join(look.say("; ", "；")))
    } }
}
