//! The boxes with which a steward ticks what the study needs, and the same list as text.

use std::{cmp::Reverse, collections::BTreeSet};

use maud::{Html, html};
use medveil_deid_core::needs::Precision;
use medveil_schema::Table;
use medveil_web::Look;

use super::{List, Offer, Variable, offer::qualified};
use crate::{
    form::{self, Fields, decode, encode},
    scan::Scan,
    work::Work,
};

pub(crate) fn render(look: &Look, work: &Work, offer: &Offer<'_>, scan: &Scan) -> Html {
    let mut tables = Vec::from_iter(offer.variables.chunk_by(|a, b| a.line.file == b.line.file));
    tables.sort_by_key(|variables| rank(variables[0].table));
    let search = look.say("Search columns and items", "搜索列或项目");
    let is_short = offer.variables.len() <= MAX_UNFOLDED;
    html! {
        input #search type="search" placeholder=(search) aria-label=(search) aria-keyshortcuts="/";
        form #picker method="post" action=(work.url("/needs")) autocomplete="off" data-live {
            p #unmatched .note hidden role="status" { (look.say("No match.", "没有匹配项。")) }
            @for (at, variables) in tables.iter().enumerate() {
                @let leads = at == 0 && !offer.list.is_limited && variables.len() <= MAX_UNFOLDED;
                (table(look, &offer.list, variables, is_short || leads))
            }
            div #others { @for name in other_names(offer, scan) {
                (tick_box(name, offer.list.variables.contains_key(name), &html! { bdi { (name) } }))
            } }
            noscript { p { button .quiet { (look.say("Save", "保存")) } } }
        }
    }
}

/// The table of patients comes first, and code lists last.
fn rank(table: &Table) -> (bool, bool, Reverse<usize>) {
    let traits = table.columns.iter().filter(|it| it.place.is_none() && it.is_demographic());
    (table.reference, table.link().is_none(), Reverse(traits.count()))
}

/// The formats without columns, and the listed names that no box stands for.
fn other_names<'a>(offer: &'a Offer<'_>, scan: &Scan) -> BTreeSet<&'a str> {
    let listed = offer.list.variables.keys().map(String::as_str);
    let mut names = BTreeSet::from_iter(listed.filter(|name| offer.named(name).is_empty()));
    for source in &scan.sources {
        names.extend(medveil_run::name_in_needs(source.format));
    }
    names
}

fn table(look: &Look, list: &List, variables: &[Variable<'_>], is_open: bool) -> Html {
    let Variable { line, table, .. } = variables[0];
    let (columns, items) = variables.split_at(variables.partition_point(|it| it.item.is_none()));
    let ticked = variables.iter().filter(|variable| variable.is_listed(list)).count();
    let (whole, is_whole) = (field(&qualified(line, table, "*")), ticked == variables.len());
    html! { div .source id={ "source-" (encode(&line.name)) } data-name=(line.name) {
        (form::was(&whole, if is_whole { "on" } else { "" }))
        input type="checkbox" role="switch" name=(whole) checked[is_whole]
            title=(look.say("Whole table", "整张表"))
            aria-label={ (look.say("Whole table: ", "整张表：")) (line.name) };
        details open[is_open] {
            summary { bdi { (line.name) } @if ticked > 0 { " " span .mark.good { (ticked) } } }
            div .boxes { @for it in columns {
                (tick_box(&it.name, it.is_listed(list), &html! { bdi { (it.column.name) } }))
            } }
            @if !items.is_empty() { details {
                summary { (look.say("Items", "项目")) " (" (items.len()) ")" }
                @for it in items { (tick_box(&it.name, it.is_listed(list), &html! { span {
                    bdi { (it.item.as_deref().unwrap_or_default()) } " " small { (it.column.name) }
                } })) }
            } }
        }
    } }
}

fn tick_box(name: &str, is_ticked: bool, label: &Html) -> Html {
    html! { label .check {
        input type="checkbox" name=(field(name)) checked[is_ticked];
        (form::was(&field(name), if is_ticked { "on" } else { "" }))
        (label)
    } }
}

fn field(name: &str) -> String {
    format!("{PREFIX}{}", encode(name))
}

/// Applies the boxes that have changed. The first tick limits the release to the list.
pub(super) fn apply(offer: &Offer<'_>, list: &mut List, fields: &Fields) {
    for field in fields.0.keys().filter_map(|key| key.strip_suffix(".was")) {
        let Some(name) = field.strip_prefix(PREFIX).map(decode) else { continue };
        match fields.changed(field) {
            None => {}
            Some("") => {
                offer.untick(list, &offer.named(&name));
                list.variables.remove(&name);
            }
            Some(_) => {
                list.variables.entry(name).or_insert(Precision::Default);
                list.is_limited = true;
            }
        }
    }
}

/// The list as text.
pub(crate) fn text_form(look: &Look, work: &Work, revision: usize, text: &str) -> Html {
    html! { form #list method="post" action=(work.url("/needs")) data-typed {
        (form::revision(revision))
        label .field {
            (look.say("Without a list, every column leaves.", "清单留空则发布全部列。"))
            textarea .code name="needs" rows="8" spellcheck="false" placeholder=(EXAMPLE) { (text) }
        }
        p { button .quiet { (look.say("Use this list", "使用此清单")) } }
    } }
}

const PREFIX: &str = "need.";
const MAX_UNFOLDED: usize = 40;
const EXAMPLE: &str = "calendar = \"month\"\n\n[variables]\nage = \"5 years\"\nsex = \"exact\"";
