//! The source's tables, under their own names and headers.

use maud::{Html, html};
use medveil_protocol::care::{CareEntry, CareTable, CareView};

use crate::{parts, visit::Look};

/// A cell of more characters may break into lines. A number or a date never does.
const LONGEST_UNBROKEN: usize = 26;

/// A link to each table, so that a short one is not overlooked behind a long one.
pub(super) fn contents(look: &Look, view: &CareView) -> Html {
    html! {
        @if !view.tables.is_empty() {
            p .notice {
                strong { (look.text(&CareTable::HEADING)) (look.say(": ", "：")) }
                @for (number, table) in view.tables.iter().enumerate() {
                    @if number > 0 { " · " }
                    a href={ "#table-" (number) } { (title(look, view, number, table)) }
                }
            }
        }
    }
}

/// Every row of every table. None is folded away, since nobody knows which of them matters.
pub(super) fn all(look: &Look, view: &CareView) -> Html {
    html! {
        @if !view.tables.is_empty() {
            section .care-tables {
                h2 { (look.text(&CareTable::HEADING)) }
                @for (number, table) in view.tables.iter().enumerate() {
                    h3 id={ "table-" (number) } { (title(look, view, number, table)) }
                    p .note {
                        @for note in &table.notes { bdi { (note.value_in(look.language)) } " " }
                    }
                    (grid(look, view, number, table))
                }
            }
        }
    }
}

fn title(look: &Look, view: &CareView, number: usize, table: &CareTable) -> Html {
    html! { bdi { (table.title(view.rows(number).count()).into_language(look.language)) } }
}

fn grid(look: &Look, view: &CareView, number: usize, table: &CareTable) -> Html {
    let columns = Vec::from_iter(table.columns.iter().map(|header| (header.as_str(), false)));
    parts::table(look, &table.name, &columns, view.rows(number).map(|row| cells(look, row)))
}

fn cells(look: &Look, row: &CareEntry) -> Vec<Html> {
    let cells = row.details.iter().map(|cell| cell.value_in(look.language));
    let cells = cells.map(|cell| {
        html! { bdi .care-long[cell.chars().count() > LONGEST_UNBROKEN] { (cell) } }
    });
    cells.collect()
}
