//! Refuses SQL that computes with a cell before converting it.
//!
//! Cells are texts. SQLite would read `2004-03-31` in `seen - 1` as the number 2004, and a function
//! such as `floor` gives null for a text. Neither is an error to it.

use std::collections::BTreeMap;

use medveil_errors::{Message, message};

const TAKE_DATES: [&str; 3] = ["month", "year", "years_between"];
const TAKE_NUMBERS: [&str; 7] = ["ceil", "exp", "floor", "ln", "log10", "power", "sqrt"];
const OPERATORS: [&str; 7] = ["+", "-", "<", ">", "<=", ">=", "between"];

/// Checks an expression. `columns` tells for each name in lower case whether it holds dates.
pub(super) fn check(sql: &str, columns: &BTreeMap<String, bool>) -> Result<(), Message> {
    let sql = sql.to_lowercase();
    let tokens = tokens(&sql);
    // The word before each parenthesis that is still open.
    let mut functions = Vec::new();
    for (at, name) in tokens.iter().enumerate() {
        let before = at.checked_sub(1).map_or("", |at| tokens[at]);
        let after = tokens.get(at + 1).copied().unwrap_or("");
        match *name {
            "(" => functions.push(before),
            ")" => drop(functions.pop()),
            _ => {}
        }
        let Some(&is_date) = columns.get(*name).filter(|_| after != "(") else { continue };
        let is_argument = ["(", ","].contains(&before) && [")", ","].contains(&after);
        let function = functions.last().filter(|_| is_argument).unwrap_or(&"");
        let is_computed = OPERATORS.contains(&before) || OPERATORS.contains(&after);
        let converted = if TAKE_DATES.contains(function) || is_date && is_computed {
            format!("date({name})")
        } else if TAKE_NUMBERS.contains(function) {
            format!("{name} + 0")
        } else {
            continue;
        };
        return Err(message!(
            "mapping.source",
            "`{name}` is a text; to compute with it, write `{converted}`",
            "`{name}` 是文本；如需用于计算，请写成 `{converted}`"
        ));
    }
    Ok(())
}

/// The names and operators of SQL. A name loses its quotes and its table; a string does not.
fn tokens(mut sql: &str) -> Vec<&str> {
    let is_word = |letter: char| letter.is_alphanumeric() || letter == '_';
    let mut tokens = Vec::new();
    while let Some(first) = sql.chars().next() {
        let length = match first {
            '\'' | '"' => sql[1..].find(first).map_or(sql.len(), |end| end + 2),
            '<' | '>' if sql[1..].starts_with(['=', '>']) => 2,
            _ if is_word(first) => sql.find(|letter| !is_word(letter)).unwrap_or(sql.len()),
            _ => first.len_utf8(),
        };
        let token;
        (token, sql) = sql.split_at(length);
        match token {
            "." => drop(tokens.pop()),
            _ if first.is_whitespace() => {}
            _ => tokens.push(token.trim_matches('"')),
        }
    }
    tokens
}

#[cfg(test)]
mod tests {
    use super::*;

    fn advice(sql: &str) -> Option<String> {
        let columns = [("seen".to_owned(), true), ("age".to_owned(), false)].into();
        Some(check(sql, &columns).err()?.to_string().rsplit('`').nth(1)?.to_owned())
    }

    #[test]
    fn computing_with_an_unconverted_cell_is_refused() {
        for sql in ["seen - 1", "3 + v.\"Seen\"", "seen >= '2008'", "years_between(0, seen)"] {
            assert_eq!(advice(sql).as_deref(), Some("date(seen)"), "{sql}");
        }
        assert_eq!(advice("floor(age)").as_deref(), Some("age + 0"));
    }

    #[test]
    fn conversions_and_tests_of_equality_are_allowed() {
        let allowed =
            ["date(seen) - 1", "seen <> '' AND age > 17", "floor(age / 10)", "'seen - 1' || seen"];
        assert!(allowed.into_iter().all(|sql| advice(sql).is_none()));
    }
}
