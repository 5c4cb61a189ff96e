//! Splits SQL into tokens, and finds the tables of a join.

const KEYWORDS: &str = "all and as between by collate cross distinct else escape except exists \
                        filter from full glob group having in inner intersect is join left like \
                        limit natural not on or order over right select then union using when \
                        where";
const LONG_OPERATORS: [&str; 10] = ["->>", "->", "<=", ">=", "<>", "!=", "==", "||", "<<", ">>"];

/// The tables that `from` names outside of subqueries.
pub(super) struct Join<'a> {
    /// Each table's name, and the token by which SQL refers to it.
    pub(super) tables: Vec<(String, &'a str)>,
    /// Whether each table after the first has a condition. If not, `where` has them.
    pub(super) has_conditions: bool,
}

impl<'a> Join<'a> {
    pub(super) fn parse(from: &'a str) -> Join<'a> {
        let (mut outer, mut depth) = (tokens(from), 0);
        outer.retain(|token| {
            depth += i32::from(*token == "(") - i32::from(*token == ")");
            depth == 0
        });
        let parts = outer.split(|token| is_any(token, ", join"));
        let conditions = outer.iter().filter(|token| is_any(token, "on using natural")).count();
        let has_conditions = conditions + 1 >= parts.clone().count();
        let table = |part: &[&'a str]| {
            let mut words = part.iter().copied().filter(|token| !is_any(token, "as"));
            let name = words.next().filter(|token| is_name(token))?;
            Some((bare_name(name), words.next().filter(|token| is_name(token)).unwrap_or(name)))
        };
        Join { tables: parts.filter_map(table).collect(), has_conditions }
    }
}

/// The tokens without comments. A name with its table, such as `v."end"`, is one token.
pub(super) fn tokens(mut sql: &str) -> Vec<&str> {
    let mut tokens = Vec::new();
    while !sql.is_empty() {
        let mut end = token_length(sql);
        while is_name(&sql[..end]) && sql[end..].starts_with('.') {
            end += 1 + token_length(&sql[end + 1..]);
        }
        let token;
        (token, sql) = sql.split_at(end);
        if !token.trim().is_empty() && !token.starts_with("--") && !token.starts_with("/*") {
            tokens.push(token);
        }
    }
    tokens
}

/// Whether a token is one of these words, in any case.
pub(super) fn is_any(token: &str, words: &str) -> bool {
    words.split(' ').any(|word| word.eq_ignore_ascii_case(token))
}

pub(super) fn is_number(token: &str) -> bool {
    token.strip_prefix('.').unwrap_or(token).starts_with(|first: char| first.is_ascii_digit())
}

pub(super) fn is_name(token: &str) -> bool {
    token.starts_with(|first| is_letter(first) || "\"`[".contains(first))
        && !is_number(token)
        && !is_any(token, KEYWORDS)
}

/// A name in lower case, without its table and its quotes.
pub(super) fn bare_name(mut token: &str) -> String {
    while let Some(rest) = token[token_length(token)..].strip_prefix('.') {
        token = rest;
    }
    let inner = token.strip_prefix(['"', '`', '[']).and_then(|it| it.strip_suffix(['"', '`', ']']));
    inner.unwrap_or(token).replace("\"\"", "\"").to_lowercase()
}

fn token_length(sql: &str) -> usize {
    let through = |start: usize, end: &str| {
        sql[start..].find(end).map_or(sql.len(), |at| start + at + end.len())
    };
    match sql.chars().next() {
        None => 0,
        Some(quote @ ('\'' | '"' | '`')) => {
            let mut end = 0;
            while sql[end..].starts_with(quote) {
                end = through(end + 1, &sql[..1]);
            }
            end
        }
        Some('[') => through(1, "]"),
        _ if sql.starts_with("--") => through(2, "\n"),
        _ if sql.starts_with("/*") => through(2, "*/"),
        _ if is_number(sql) => {
            let is_part = |(at, letter): &(usize, char)| {
                let is_exponent = "+-".contains(*letter) && sql[..*at].ends_with(['e', 'E']);
                is_letter(*letter) || *letter == '.' || is_exponent
            };
            sql.char_indices().find(|it| !is_part(it)).map_or(sql.len(), |(at, _)| at)
        }
        Some(first) if is_letter(first) => sql.find(|it| !is_letter(it)).unwrap_or(sql.len()),
        _ => LONG_OPERATORS.iter().find(|it| sql.starts_with(**it)).map_or(1, |it| it.len()),
    }
}

/// As in SQLite, any character beyond ASCII may be part of a name.
fn is_letter(letter: char) -> bool {
    letter.is_ascii_alphanumeric() || !letter.is_ascii() || "_$".contains(letter)
}
