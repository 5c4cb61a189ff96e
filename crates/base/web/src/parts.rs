//! Tables, figures and status marks.

use maud::{Html, ToHtml, html};
pub use medveil_page::is_empty;

use crate::Look;

/// The noun for so many things: 1 `patient`, 2 `patients`. Chinese has one form.
pub fn noun<'a>(
    look: &Look,
    count: impl Into<Option<u64>>,
    one: &'a str,
    many: &'a str,
    zh: &'a str,
) -> &'a str {
    look.say(if count.into() == Some(1) { one } else { many }, zh)
}

/// A number with thousands separated by thin spaces.
pub fn number(value: impl Into<u64>) -> String {
    let digits = value.into().to_string();
    let mut text = String::new();
    for (at, digit) in digits.chars().enumerate() {
        if at > 0 && (digits.len() - at).is_multiple_of(3) {
            text.push('\u{202f}');
        }
        text.push(digit);
    }
    text
}

/// The state of something, in one word. The colour repeats what the word says.
#[derive(Clone, Copy)]
pub enum Tone {
    Good,
    Bad,
    Waiting,
    Plain,
}

/// A word about the state of something.
pub fn mark(tone: Tone, word: impl ToHtml) -> Html {
    let class = match tone {
        Tone::Good => "mark good",
        Tone::Bad => "mark bad",
        Tone::Waiting => "mark waiting",
        Tone::Plain => "mark",
    };
    html! { span class=(class) { (word) } }
}

/// A table. Each column has a name, and whether its cells are numbers. On a phone, each row becomes
/// a block whose cells bear the names of their columns.
pub fn table(
    look: &Look,
    caption: &str,
    columns: &[(&str, bool)],
    rows: impl IntoIterator<Item = Vec<Html>>,
) -> Html {
    let mut rows = rows.into_iter().peekable();
    html! {
        @if rows.peek().is_none() {
            p .empty { (look.say("Nothing here yet.", "暂无内容。")) }
        } @else {
            div .scroll role="region" tabindex="0" aria-label=(caption) {
                table {
                    caption .unseen { (caption) }
                    thead { tr {
                        @for (name, is_number) in columns {
                            th scope="col" .n[*is_number] { (name) }
                        }
                    } }
                    tbody {
                        @for row in rows { (cells(columns, row)) }
                    }
                }
            }
        }
    }
}

/// A row of a [`table`].
pub fn cells(columns: &[(&str, bool)], row: Vec<Html>) -> Html {
    html! {
        tr {
            @for ((name, is_number), cell) in columns.iter().zip(row) {
                td .n[*is_number] data-label=(name) { div { (cell) } }
            }
        }
    }
}

/// Names with their values.
pub fn facts(pairs: impl IntoIterator<Item = (String, Html)>) -> Html {
    html! {
        dl .facts {
            @for (name, value) in pairs { div { dt { (name) } dd { (value) } } }
        }
    }
}

/// Folds away hashes, block heights and proofs.
pub fn technical(look: &Look, content: impl ToHtml) -> Html {
    html! {
        details .technical {
            summary { (look.say("Proof and technical details", "存证与技术细节")) }
            (content)
        }
    }
}

/// Large figures, each with its name and a remark.
pub fn figures<'a>(figures: impl IntoIterator<Item = (&'a str, String, Html)>) -> Html {
    html! {
        dl .figures {
            @for (name, figure, remark) in figures {
                div { dt { (name) } dd { (figure) small { (remark) } } }
            }
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn numbers_are_grouped() {
        let grouped = [0_u64, 999, 1000, 1_234_567].map(number);
        assert_eq!(grouped, ["0", "999", "1\u{202f}000", "1\u{202f}234\u{202f}567"]);
    }
}
