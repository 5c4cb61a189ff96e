//! Lists the names of files and columns in a message.

use medveil_words::{Words, words};

/// The first `shown` names, safe for a terminal, and the number of the others.
pub fn list(names: &[String], shown: usize) -> Words {
    let first: Vec<_> = names.iter().take(shown).map(|it| it.escape_debug().to_string()).collect();
    let (en, zh) = (first.join(", "), first.join("、"));
    match names.len() - first.len() {
        0 => Words { en, zh },
        more => words!("{en} and {more} more", "{zh} 及另外 {more} 项"),
    }
}
