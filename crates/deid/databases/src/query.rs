//! Queries: SQL in files, or whole tables.

use std::borrow::Cow;
use std::io;
use std::path::Path;

use medveil_errors::{Message, message, phrase};

use medveil_deid_core::input::{MAX_TEXT_BYTES, read_text};

use crate::dialect::Dialect;
use crate::error::DatabaseError;

/// A question whose answer is a table.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Query {
    name: String,
    text: String,
    /// The table, where all of one is asked for.
    pub(crate) table: Option<String>,
}

impl Query {
    /// The queries at a path: a file of SQL, or all such files of a folder (`.sql`) by their names.
    /// The name of a file without its ending becomes that of the table.
    ///
    /// # Errors
    /// A file that cannot be read; a folder without such a file; a query that does more than read.
    pub fn read(path: &Path) -> Result<Vec<Query>, DatabaseError> {
        let failed = |error| DatabaseError::Sql { path: path.display().to_string(), error };
        if !path.is_dir() {
            let text = read_text(path, MAX_TEXT_BYTES).map_err(failed)?;
            let name = path.file_stem().unwrap_or_default().to_string_lossy().into_owned();
            return Ok(vec![Query::new(name, &text)?]);
        }
        let files: io::Result<Vec<_>> = std::fs::read_dir(path)
            .map_err(failed)?
            .map(|entry| entry.map(|entry| entry.path()))
            .collect();
        let mut files = files.map_err(failed)?;
        files.retain(|file| {
            file.extension().is_some_and(|ending| ending.eq_ignore_ascii_case("sql"))
        });
        files.sort();
        if files.is_empty() {
            return Err(failed(io::Error::other(message!(
                "input.no_data",
                "the folder contains no SQL file (.sql)",
                "文件夹中没有 SQL 文件（.sql）"
            ))));
        }
        let queries: Result<Vec<_>, _> = files.iter().map(|file| Query::read(file)).collect();
        Ok(queries?.into_iter().flatten().collect())
    }

    /// A query that is called `name`.
    ///
    /// # Errors
    /// [`DatabaseError::NoQuery`]; [`DatabaseError::Query`] for more than one statement.
    pub fn new(name: String, text: &str) -> Result<Query, DatabaseError> {
        let text = without_remarks(text).trim_end_matches(|c: char| c == ';' || c.is_whitespace());
        let word: String = text.chars().take_while(|c| c.is_alphanumeric()).collect();
        match word.to_ascii_uppercase().as_str() {
            "SELECT" | "WITH" if crate::statements::has_several(text) => {
                Err(DatabaseError::Query {
                    place: Message::verbatim(name),
                    said: phrase!(
                        "only one statement is allowed, and more follows a `;`",
                        "只允许一条语句，但 `;` 之后还有内容",
                    ),
                })
            }
            "SELECT" | "WITH" => Ok(Query { name, text: text.to_owned(), table: None }),
            _ => Err(DatabaseError::NoQuery { place: name, word }),
        }
    }

    /// All rows of a table, which may have a schema before its name.
    pub fn table(name: &str) -> Query {
        Query {
            name: name.replace(['/', '\\'], "_"),
            text: format!("SELECT * FROM {}", quoted(name)),
            table: Some(name.to_owned()),
        }
    }

    /// The name of the resulting table.
    pub fn name(&self) -> &str {
        &self.name
    }

    /// The SQL.
    pub fn text(&self) -> &str {
        &self.text
    }

    /// The SQL for a database. MySQL reads `"a b"` as a text, and has its own marks for names.
    pub(crate) fn statement(&self, dialect: Dialect) -> Cow<'_, str> {
        match (&self.table, dialect) {
            (Some(table), Dialect::MySql) => {
                let parts: Vec<String> = table.split('.').map(backticked).collect();
                format!("SELECT * FROM {}", parts.join(".")).into()
            }
            _ => self.text.as_str().into(),
        }
    }

    /// Whether the query says in which order its rows come.
    pub fn is_ordered(&self) -> bool {
        let words: Vec<String> =
            self.text.split_whitespace().map(str::to_ascii_uppercase).collect();
        words.windows(2).any(|pair| pair[0].ends_with("ORDER") && pair[1] == "BY")
    }
}

/// A name as SQL takes it. Databases read bare names in upper or lower case, as their tables are
/// made; only what is no bare name needs marks.
pub(crate) fn quoted(name: &str) -> String {
    let part = |part: &str| {
        let mut letters = part.chars();
        let bare = letters.next().is_some_and(|first| first.is_alphabetic() || first == '_')
            && letters.all(|c| c.is_alphanumeric() || c == '_' || c == '$');
        if bare { part.to_owned() } else { format!("\"{}\"", part.replace('"', "\"\"")) }
    };
    name.split('.').map(part).collect::<Vec<_>>().join(".")
}

/// A name as MySQL and SQLite take it.
pub(crate) fn backticked(name: &str) -> String {
    format!("`{}`", name.replace('`', "``"))
}

/// The text behind the remarks that it begins with. Drivers look at the first word.
fn without_remarks(text: &str) -> &str {
    let text = text.trim_start();
    let rest = match text.as_bytes() {
        [b'-', b'-', ..] => text.split_once('\n').map(|(_, rest)| rest),
        [b'/', b'*', ..] => text.split_once("*/").map(|(_, rest)| rest),
        _ => return text,
    };
    without_remarks(rest.unwrap_or_default())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_queries_that_read_are_taken() {
        let query = |text| Query::new("orders".to_owned(), text);
        let read = query("-- who: the ward\n/* all */ select *\nfrom x order\n by id;\n ").unwrap();
        assert_eq!(read.text(), "select *\nfrom x order\n by id");
        assert!(read.is_ordered() && !query("SELECT 1").unwrap().is_ordered());
        assert!(matches!(query("SELECT 1; COMMIT"), Err(DatabaseError::Query { .. })));
        for text in ["delete from x", "", "-- select", "DROP TABLE x", "; select 1"] {
            assert!(matches!(query(text), Err(DatabaseError::NoQuery { .. })), "{text}");
        }
    }

    #[test]
    fn names_of_tables_stay_names() {
        assert_eq!(Query::table("his.orders").text(), "SELECT * FROM his.orders");
        assert_eq!(Query::table("x; drop").text(), "SELECT * FROM \"x; drop\"");
        assert_eq!(Query::table("住院").text(), "SELECT * FROM 住院");
        let statement = Query::table("his.x`; drop").statement(Dialect::MySql).into_owned();
        assert_eq!(statement, "SELECT * FROM `his`.`x``; drop`");
    }
}
