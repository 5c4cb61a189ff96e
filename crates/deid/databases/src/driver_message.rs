//! The error messages of drivers, without values of the data.
//!
//! Databases put values into their messages: `duplicate entry '4401..' for key`, `failing row
//! contains (..)`. Only words stay that everybody may see: those outside of quotes and brackets,
//! without long numbers, and names that stand in the query or the connection string.

use zeroize::Zeroizing;

/// Letters of a message at most.
const LONGEST: usize = 240;

/// From so many digits on, a number may be a patient's.
const MANY_DIGITS: usize = 6;

/// The message without values. `known` is what the user wrote.
pub(crate) fn clean(message: &str, known: &str, secrets: &[Zeroizing<String>]) -> String {
    let mut message = message.to_owned();
    for secret in secrets.iter().filter(|secret| !secret.is_empty()) {
        message = message.replace(secret.as_str(), "…");
    }
    // Behind the first line stand details, which are made of values.
    let line = message.lines().find(|line| !line.trim().is_empty()).unwrap_or_default();
    let names = names(known);
    let mut clean = String::new();
    let mut rest = line.trim();
    while let Some((start, opening)) = opening(rest) {
        clean.push_str(&without_numbers(&rest[..start], &names));
        let inner = &rest[start + opening.len_utf8()..];
        let Some((quoted, after)) =
            closing(opening).and_then(|closing| split_at_end(inner, closing))
        else {
            // A value that was cut off.
            clean.push('…');
            rest = "";
            break;
        };
        // The parts of a driver name themselves in brackets, at the start.
        if opening != '[' || !clean.trim().is_empty() {
            let shown = if names.contains(&quoted.to_lowercase()) { quoted } else { "…" };
            clean.push_str(&format!("`{shown}`"));
        }
        rest = after;
    }
    clean.push_str(&without_numbers(rest, &names));
    let end = clean.floor_char_boundary(LONGEST);
    clean.truncate(end);
    clean.trim().trim_end_matches('.').to_owned()
}

/// The place where the next quoted text begins. A quotation mark between letters is an apostrophe.
fn opening(text: &str) -> Option<(usize, char)> {
    let mut before = ' ';
    text.char_indices().find(|(_, c)| {
        let opens = closing(*c).is_some() && !(*c == '\'' && before.is_alphanumeric());
        before = *c;
        opens
    })
}

/// A quoted text, and what is behind it. A quotation mark that a letter follows belongs to the
/// text.
fn split_at_end(text: &str, closing: char) -> Option<(&str, &str)> {
    let after = |at: usize| &text[at + closing.len_utf8()..];
    let bracket = matches!(closing, ')' | ']');
    let ends = |at: &usize| bracket || !after(*at).starts_with(char::is_alphanumeric);
    let end = text.match_indices(closing).map(|(at, _)| at).find(ends)?;
    Some((&text[..end], after(end)))
}

fn closing(opening: char) -> Option<char> {
    match opening {
        '\'' | '"' | '`' => Some(opening),
        '(' => Some(')'),
        '[' => Some(']'),
        '“' => Some('”'),
        '‘' => Some('’'),
        _ => None,
    }
}

/// The names in what the user wrote; texts in a query are values.
fn names(known: &str) -> Vec<String> {
    let outside = known.split('\'').step_by(2);
    let part = |c: char| !(c.is_alphanumeric() || c == '_' || c == '$' || c == '/' || c == '.');
    let words = outside.flat_map(|text| text.split(part));
    let words = words.flat_map(|word| std::iter::once(word).chain(word.split('.')));
    let named = words.filter(|word| word.chars().any(char::is_alphabetic));
    named.map(str::to_lowercase).collect()
}

fn without_numbers(text: &str, names: &[String]) -> String {
    let word = |word: &str| {
        let digits = word.chars().filter(char::is_ascii_digit).count();
        let bare = word.trim_matches(|c: char| !c.is_alphanumeric()).to_lowercase();
        // Bytes of a text are written so.
        let bytes = word.starts_with("0x") || word.starts_with("\\x");
        match (digits >= MANY_DIGITS || bytes) && !names.contains(&bare) {
            true => "…".to_owned(),
            false => word.to_owned(),
        }
    };
    text.split(' ').map(word).collect::<Vec<_>>().join(" ")
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_the_user_wrote_stay_and_values_go() {
        let query = "select patient_id from his.orders where name = 'Zhang'";
        for (message, cleaned) in [
            (
                "ERROR: relation \"his.orders\" does not exist;\nError while executing",
                "ERROR: relation `his.orders` does not exist;",
            ),
            ("[unixODBC][Driver]column \"patient_id\" is odd", "column `patient_id` is odd"),
            (
                "invalid input syntax for type integer: \"Wang\"",
                "invalid input syntax for type integer: `…`",
            ),
            ("Duplicate entry '440106' for key 'PRIMARY'", "Duplicate entry `…` for key `…`"),
            ("no match for 'Zhang'", "no match for `…`"),
            ("ORA-01722: invalid number", "ORA-01722: invalid number"),
            ("Failing row contains (1, Zhang San)", "Failing row contains `…`"),
            ("value 440106199001011234 is odd", "value … is odd"),
            ("it isn't 'Zhang", "it isn't …"),
            ("not known: 'O'Zhang'", "not known: `…`"),
            ("invalid bytes: 0xd5 0xc5", "invalid bytes: … …"),
            ("login with hunter2 failed", "login with … failed"),
        ] {
            let secrets = [Zeroizing::new("hunter2".to_owned())];
            assert_eq!(clean(message, query, &secrets), cleaned);
        }
    }
}
