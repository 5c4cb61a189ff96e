//! Lets the report, the desk and the console share their markup.

use maud::{Html, html};
use medveil_deid_core::detect::Language;
use medveil_words::{Text, Words};

/// The languages of a page.
#[derive(Clone, Copy)]
pub(super) enum Voice {
    /// A report, which switches between them.
    Both,
    /// A part of another page, which has its own outline.
    One(Language),
}

impl Voice {
    pub(super) fn say(self, en: &str, zh: &str) -> Html {
        match self {
            Voice::Both => super::say(en, zh),
            Voice::One(language) => html! { (language.say(en, zh)) },
        }
    }

    pub(super) fn text(self, text: Text) -> Html {
        self.say(text.en, text.zh)
    }

    /// A sentence with quotation marks for the backticks that it has in a terminal.
    pub(super) fn words(self, words: &Words) -> Html {
        self.say(&quoted(&words.en), &quoted(&words.zh))
    }

    pub(super) fn heading(self, title: Text) -> Html {
        match self {
            Voice::Both => html! { h2 { (self.text(title)) } },
            Voice::One(_) => html! { p .part-title { strong { (self.text(title)) } } },
        }
    }
}

fn quoted(text: &str) -> String {
    let mut marks = ['“', '”'].into_iter().cycle();
    text.chars()
        .filter_map(|letter| if letter == '`' { marks.next() } else { Some(letter) })
        .collect()
}
