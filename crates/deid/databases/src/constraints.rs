//! The primary and foreign keys of whole tables, from the database's catalogue.
//!
//! `SQLForeignKeys` would serve every database, but `odbc-api` cannot pass it null arguments, and
//! the drivers of PostgreSQL and MariaDB find nothing for empty ones.

use medveil_classifier::Constraints;
use medveil_errors::Message;
use odbc_api::{Cursor as _, CursorRow, Error as OdbcError, IntoParameter as _};

use crate::column::Encoding;
use crate::database::Database;
use crate::dialect::Dialect;
use crate::error::DatabaseError;
use crate::query::{Query, quoted};

impl Database {
    /// The keys of a [whole table](Query::table), with its references to the tables among `all`.
    /// Other queries have none, nor have databases other than PostgreSQL, MySQL and SQLite.
    ///
    /// # Errors
    /// The error of the database. It may end the transaction, so read the tables first.
    pub fn constraints(&self, query: &Query, all: &[Query]) -> Result<Constraints, DatabaseError> {
        let mut constraints =
            Constraints { table: query.name().to_owned(), ..Constraints::default() };
        let Some(table) = query.table.as_deref() else { return Ok(constraints) };
        let rows = self.key_columns(table);
        for [column, schema, parent, referenced] in
            rows.map_err(|error| self.fault(&error, Message::verbatim(query.name()), query.text()))?
        {
            let find = |name: &str| {
                let is_named = |table: &String| table.eq_ignore_ascii_case(name);
                all.iter().find(|query| query.table.as_ref().is_some_and(is_named))
            };
            if parent.is_empty() {
                constraints.primary.push(column);
            } else if let Some(parent) =
                find(&format!("{schema}.{parent}")).or_else(|| find(&parent))
            {
                constraints.foreign.insert(column, (parent.name().to_owned(), referenced));
            }
        }
        Ok(constraints)
    }

    /// Each column of a key, with the schema, table and column that it references. These are empty
    /// for the primary key.
    fn key_columns(&self, table: &str) -> Result<Vec<[String; 4]>, OdbcError> {
        let ((schema, name), quoted) =
            (table.rsplit_once('.').unwrap_or(("", table)), quoted(table));
        let (statement, parameters) = match self.dialect {
            Dialect::Postgres => (POSTGRES, vec![quoted.as_str()]),
            Dialect::MySql => (MYSQL, vec![schema, name]),
            Dialect::Sqlite => (SQLITE, vec![name, name]),
            Dialect::Oracle | Dialect::SqlServer | Dialect::Other => return Ok(Vec::new()),
        };
        let parameters: Vec<_> = parameters.into_iter().map(|text| text.into_parameter()).collect();
        let mut rows = Vec::new();
        if let Some(mut cursor) = self.connection.execute(statement, parameters.as_slice(), None)? {
            while let Some(mut row) = cursor.next_row()? {
                let mut names: [String; 4] = Default::default();
                for (number, name) in (1..).zip(&mut names) {
                    *name = read_name(&mut row, number, self.echo.encoding)?;
                }
                rows.push(names);
            }
        }
        rows.sort_unstable();
        Ok(rows)
    }
}

/// The text of a cell; empty for null.
fn read_name(
    row: &mut CursorRow<'_>,
    column: u16,
    encoding: Encoding,
) -> Result<String, OdbcError> {
    // Enough for any name in one call.
    const ROOM: usize = 1024;
    let name = match encoding {
        Encoding::Utf8 => {
            let mut text = Vec::with_capacity(ROOM);
            row.get_text(column, &mut text)?.then(|| String::from_utf8_lossy(&text).into_owned())
        }
        Encoding::Utf16 => {
            let mut text = Vec::with_capacity(ROOM);
            row.get_wide_text(column, &mut text)?.then(|| String::from_utf16_lossy(&text))
        }
    };
    Ok(name.unwrap_or_default())
}

// PostgreSQL's `information_schema` hides constraints from accounts that may only read.
const POSTGRES: &str = "\
    SELECT a.attname, n.nspname, t.relname, p.attname
    FROM (SELECT conrelid, confrelid, conkey, confkey, generate_subscripts(conkey, 1) AS i
          FROM pg_constraint
          WHERE contype IN ('p', 'f') AND conrelid = CAST(CAST(? AS text) AS regclass)) c
    JOIN pg_attribute a ON a.attrelid = c.conrelid AND a.attnum = c.conkey[c.i]
    LEFT JOIN pg_attribute p ON p.attrelid = c.confrelid AND p.attnum = c.confkey[c.i]
    LEFT JOIN pg_class t ON t.oid = c.confrelid
    LEFT JOIN pg_namespace n ON n.oid = t.relnamespace";

const MYSQL: &str = "\
    SELECT column_name, referenced_table_schema, referenced_table_name, referenced_column_name
    FROM information_schema.key_column_usage
    WHERE table_schema = COALESCE(NULLIF(?, ''), DATABASE()) AND table_name = ?
      AND (constraint_name = 'PRIMARY' OR referenced_table_name IS NOT NULL)";

// A reference that names no column means the primary key.
const SQLITE: &str = "\
    SELECT name, NULL, NULL, NULL FROM pragma_table_info(?) WHERE pk > 0
    UNION ALL
    SELECT f.`from`, 'main', f.`table`, p.name
    FROM pragma_foreign_key_list(?) f, pragma_table_info(f.`table`) p
    WHERE p.name = f.`to` COLLATE NOCASE OR f.`to` IS NULL AND p.pk = f.seq + 1";
