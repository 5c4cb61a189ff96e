//! The fields of the row that is being edited, and their reading.

use maud::{Html, html};
use medveil_identifiers::kind::{Class, Kind};
use medveil_run::sheet::{Aspect, Choice, Edit, Entry, Facet, SheetError};
use medveil_web::Look;

use super::{details::DetailFields, doubts, status_mark};
use crate::form::{self, Fields, decode, encode};

/// Begins the names of the fields.
pub(super) const PREFIX: &str = "row.";

/// `typed` overrides the entry's values.
pub(super) fn fields(look: &Look, entry: &Entry, is_refused: bool, typed: &Fields) -> Html {
    let controls = Controls { look, entry, typed };
    let finer = DetailFields { prefix: PREFIX, facets: &Facet::OF_COLUMNS, typed };
    let values = Vec::from_iter(entry.examples.iter().map(|example| example.input.as_str()));
    html! {
        input type="hidden" name={ (PREFIX) "id" } value=(encode(&entry.id));
        @if let Some(label) = &entry.label { p .note { bdi { (label) } } }
        p .note { (look.say("Examples: ", "样例：")) bdi { (values.join(" · ")) } }
        @if !is_refused && !entry.needs_answer { p { (doubts(look, &entry.doubts)) } }
        div .answers {
            @for aspect in Aspect::ALL {
                @if aspect == Aspect::Leaves || entry.choice(aspect).is_some() {
                    (controls.select(aspect))
                }
            }
        }
        details {
            summary .note { (look.say("More", "更多")) }
            div .answers {
                @if entry.choice(Aspect::Precision).is_some() {
                    (controls.text(
                        "placeholders",
                        look.say("Dates that mean none (YYYY-MM-DD)", "占位日期（YYYY-MM-DD）"),
                        &entry.placeholders.join(" ")
                    ))
                }
                (finer.render(look, &entry.id, &entry.details))
            }
            (status_mark(look, &entry.status))
        }
        @if entry.status.is_confirmed() {
            details id={ "overrule-" (is_refused) } open[is_refused || entry.overruled.is_some()] {
                summary .note { (look.say("Overrule the check", "不采纳核查意见")) }
                div .answers { (controls.text(
                    "reason",
                    look.say("Reason, shown in the receipt", "理由（将写入回执）"),
                    entry.overruled.as_deref().unwrap_or_default()
                )) }
            }
        }
    }
}

struct Controls<'a> {
    look: &'a Look,
    entry: &'a Entry,
    typed: &'a Fields,
}

impl Controls<'_> {
    fn select(&self, aspect: Aspect) -> Html {
        let (look, name) = (self.look, format!("{PREFIX}{}", aspect.name()));
        let current = self.entry.choice(aspect).map_or("", |choice| choice.name());
        let shown = self.typed.find(&name).unwrap_or(current);
        let mut choices = aspect.choices();
        choices.sort_by_key(|choice| (aspect == Aspect::Meaning).then(|| group(look, *choice).0));
        html! { label {
            small { (look.text(&aspect.title())) }
            select name=(name) {
                @if current.is_empty() { option value="" { (look.say("Not decided", "尚未决定")) } }
                @if aspect == Aspect::Meaning {
                    @for alike in choices.chunk_by(|a, b| group(look, *a) == group(look, *b)) {
                        optgroup label=(group(look, alike[0]).1) { (options(look, alike, shown)) }
                    }
                } @else {
                    (options(look, &choices, shown))
                }
            }
            (form::was(&name, current))
        } }
    }

    fn text(&self, name: &str, label: &str, current: &str) -> Html {
        let name = format!("{PREFIX}{name}");
        html! {
            (form::was(&name, current))
            label {
                small { (label) }
                input name=(name) maxlength="500" value=(self.typed.find(&name).unwrap_or(current));
            }
        }
    }
}

fn options(look: &Look, choices: &[Choice], shown: &str) -> Html {
    html! { @for choice in choices {
        option value=(choice.name()) selected[choice.name() == shown] {
            (look.text(&choice.title()))
        }
    } }
}

/// The position and the heading of a meaning's group in the menu.
fn group(look: &Look, meaning: Choice) -> (u8, &'static str) {
    match meaning.kind().map(|kind| (kind, kind.class())) {
        Some((Kind::EventDate, _)) => (1, look.say("Dates of events", "事件日期")),
        Some((_, Class::QuasiIdentifier)) => (2, look.say("Personal traits", "个人特征")),
        Some((_, Class::DirectIdentifier)) => (3, look.say("Identifiers", "标识符")),
        _ => (0, look.say("Clinical and other content", "临床及其他内容")),
    }
}

/// Confirms the column of the submitted row if it is corrected. An undecided row stays open, and an
/// unchanged confirmation keeps its author.
pub(super) fn apply(edit: &mut Edit<'_>, fields: &Fields) -> Result<(), SheetError> {
    let value = |name: &str| fields.get(&format!("{PREFIX}{name}"));
    let changed = |name: &str| fields.changed(&format!("{PREFIX}{name}"));
    let id = decode(value("id"));
    if id.is_empty() || changed(Aspect::Leaves.name()) == Some("") {
        return Ok(());
    }
    let names = || Aspect::ALL.iter().map(|aspect| aspect.name());
    let choices: Vec<Choice> = names().map(value).filter_map(Choice::from_name).collect();
    let finer = DetailFields { prefix: PREFIX, facets: &Facet::OF_COLUMNS, typed: fields };
    let details = finer.changed()?;
    if !details.is_empty() || names().chain(["placeholders"]).any(|name| changed(name).is_some()) {
        edit.confirm_with(&id, &choices, &details)?;
    }
    if let Some(days) = changed("placeholders") {
        let days = days.split([' ', ',', '，', '、']).filter(|day| !day.is_empty());
        edit.set_placeholders(&id, &Vec::from_iter(days))?;
    }
    if let Some(reason) = changed("reason") {
        edit.overrule(&id, reason)?;
    }
    Ok(())
}
