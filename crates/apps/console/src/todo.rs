//! The items on a person's home page.

use maud::{Html, html};

use crate::{parts, visit::Look};

/// Something that waits for the visitor, or that the visitor waits for.
pub(crate) struct Todo {
    /// The text of the link.
    pub(crate) title: Html,
    pub(crate) detail: Html,
    pub(crate) href: String,
    pub(crate) state: Html,
    pub(crate) time_ms: Option<u64>,
}

/// The number of items shown before the fold.
const VISIBLE_ITEMS: usize = 5;

pub(crate) fn section(look: &Look, heading: &str, todos: &[Todo]) -> Html {
    folded_after(VISIBLE_ITEMS, look, heading, todos)
}

/// A section of which nothing may be overlooked.
pub(crate) fn unfolded(look: &Look, heading: &str, todos: &[Todo]) -> Html {
    folded_after(todos.len(), look, heading, todos)
}

fn folded_after(visible: usize, look: &Look, heading: &str, todos: &[Todo]) -> Html {
    let (first, rest) = todos.split_at(todos.len().min(visible));
    html! {
        section .todos {
            h2 { (heading) " " span .mark { (todos.len()) } }
            (list(first))
            @if !rest.is_empty() {
                details { summary { (look.say("Show all", "显示全部")) } (list(rest)) }
            }
        }
    }
}

fn list(todos: &[Todo]) -> Html {
    html! {
        ul {
            @for todo in todos {
                li {
                    div { a href=(todo.href) { (todo.title) } small { (todo.detail) } }
                    (todo.state)
                    @if todo.time_ms.is_some() { small { (parts::time(todo.time_ms)) } }
                }
            }
        }
    }
}
