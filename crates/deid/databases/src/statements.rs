//! Finds a second statement in a text of SQL. Some drivers run every statement, and a `COMMIT`
//! among them would end the read-only transaction.

/// Whether anything but comments may follow a semicolon outside quotes and comments.
///
/// Databases disagree on where some quotes and comments end. After such a place, every semicolon
/// counts.
pub(crate) fn has_several(sql: &str) -> bool {
    let (mut rest, mut ended) = (sql, false);
    while let Some(first) = rest.chars().next() {
        let after = &rest[first.len_utf8()..];
        let until = |end: &str| after.split_once(end).unwrap_or((after, ""));
        let (is_ambiguous, next) = match first {
            '-' if after.starts_with('-') => {
                (false, after.split_once(['\n', '\r']).map_or("", |(_, next)| next))
            }
            '/' if after.starts_with('*') => {
                let (comment, next) = after[1..].split_once("*/").unwrap_or((after, ""));
                (comment.contains("/*") || comment.ends_with('/') || comment.starts_with('!'), next)
            }
            ';' => {
                ended = true;
                (false, after)
            }
            _ if first.is_whitespace() => (false, after),
            _ if ended => return true,
            '\'' | '"' => {
                let (text, next) = until(&rest[..1]);
                (text.ends_with('\\'), next)
            }
            '[' | '`' | '#' => {
                let (text, next) = until(match first {
                    '[' => "]",
                    '`' => "`",
                    _ => "\n",
                });
                let has_open_quote =
                    ["'", "\""].iter().any(|mark| text.matches(mark).count() % 2 == 1);
                // These marks quote only in some databases, so only plain text is skipped.
                let next = if text.contains([';', '\'', '"', '$']) { after } else { next };
                (has_open_quote || text.contains("--") || text.contains("/*"), next)
            }
            '$' => {
                let tag =
                    |letter: char| letter.is_alphanumeric() || letter == '_' || !letter.is_ascii();
                (after.trim_start_matches(tag).starts_with('$'), after)
            }
            _ => (false, after),
        };
        if is_ambiguous {
            return ended || rest.contains(';');
        }
        rest = next;
    }
    false
}

/// A single statement without its closing semicolon and the comments behind that.
pub(crate) fn without_end(sql: &str) -> &str {
    // Only a semicolon that closes the statement makes another one of what follows it.
    let mut semicolons = sql.match_indices(';').map(|(at, _)| &sql[..at]);
    semicolons.find(|before| has_several(&format!("{before}; SELECT"))).unwrap_or(sql)
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_semicolon_ends_a_statement_unless_it_is_clearly_quoted() {
        for one in [
            "SELECT 'a;b', 'it''s;', \"c;d\" FROM [e] -- f; g",
            "SELECT /* a; b */ `姓名`, ';' FROM v$x; -- the end",
            r"SELECT a FROM b WHERE c LIKE 'd' ESCAPE '\'",
        ] {
            assert!(!has_several(one), "{one}");
        }
        for several in [
            "SELECT 1; SELECT 2",
            "SELECT 1 -- it's\r; COMMIT",
            r"SELECT E'\''; COMMIT",
            "SELECT $a$'$a$; COMMIT",
            "SELECT /* /* */ ' */ 1; COMMIT",
            "SELECT 1 AS [it's]; COMMIT",
        ] {
            assert!(has_several(several), "{several}");
        }
    }
}
