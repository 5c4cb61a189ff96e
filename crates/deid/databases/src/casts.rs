//! Has PostgreSQL itself write the values that its driver would change.
//!
//! psqlODBC drops the era of a date BC, gives `infinity` and the years after 9999 as today, and
//! rounds `money` to a float. No buffer shows that it did, so the query is wrapped in casts.

use medveil_errors::Message;
use odbc_api::{ColumnDescription, DataType, Error as OdbcError, ResultSetMetadata};

use crate::column::Form;
use crate::database::Database;
use crate::declared::Declared;
use crate::dialect::Dialect;
use crate::error::DatabaseError;
use crate::query::Query;
use crate::statements::without_end;

/// A query as it is sent to the database.
pub(crate) struct Statement {
    pub(crate) text: String,
    /// By the position of the column. Empty if the query is sent as it is.
    casts: Vec<Cast>,
}

/// The type of a column, as far as it needs a cast.
#[derive(Clone, Copy, Debug, PartialEq)]
enum Cast {
    Date,
    Timestamp,
    Money,
    Unchanged,
}

impl Database {
    /// The statement whose answer has the values of a query exactly.
    pub(crate) fn exact_statement(&self, query: &Query) -> Result<Statement, DatabaseError> {
        let text = query.statement(self.dialect);
        let columns = match self.dialect {
            Dialect::Postgres => self.describe(&text),
            _ => Ok(Vec::new()),
        };
        let fault = |error| self.fault(&error, Message::verbatim(query.name()), query.text());
        Ok(Statement::new(&text, &columns.map_err(fault)?))
    }

    /// The name and the cast of each column. The query does not run.
    fn describe(&self, text: &str) -> Result<Vec<(String, Cast)>, OdbcError> {
        let mut prepared = self.connection.prepare(text)?;
        let count = u16::try_from(prepared.num_result_cols()?).unwrap_or(0);
        let (mut columns, mut description) = (Vec::new(), ColumnDescription::default());
        for number in 1..=count {
            prepared.describe_col(number, &mut description)?;
            columns.push((prepared.col_name(number)?, Cast::of(description.data_type)));
        }
        Ok(columns)
    }
}

impl Statement {
    fn new(query: &str, columns: &[(String, Cast)]) -> Statement {
        if columns.iter().all(|(_, cast)| *cast == Cast::Unchanged) {
            return Statement { text: query.to_owned(), casts: Vec::new() };
        }

        // Columns are chosen by position, since two may have one name.
        let (mut positions, mut values) = (Vec::new(), Vec::new());
        for (at, (name, cast)) in columns.iter().enumerate() {
            positions.push(format!("c{at}"));
            values.push(format!("c{at}{} AS \"{}\"", cast.sql(), name.replace('"', "\"\"")));
        }

        // The line break ends a last comment. Rows keep the order of the inner query.
        let (positions, values) = (positions.join(", "), values.join(", "));
        let text = format!("SELECT {values} FROM ({}\n) AS q ({positions})", without_end(query));
        Statement { text, casts: columns.iter().map(|(_, cast)| *cast).collect() }
    }

    /// The form of a column that the driver now takes for text.
    pub(crate) fn form(&self, column: usize) -> Option<Form> {
        match self.casts.get(column)? {
            Cast::Date => Some(Form::Declared(Declared::Date)),
            Cast::Timestamp => Some(Form::Declared(Declared::Timestamp)),
            Cast::Money | Cast::Unchanged => None,
        }
    }
}

impl Cast {
    fn of(described: DataType) -> Cast {
        match described {
            DataType::Date => Cast::Date,
            DataType::Timestamp { .. } => Cast::Timestamp,
            // The driver gives a real float 15 digits or more.
            DataType::Float { precision: 10 } => Cast::Money,
            _ => Cast::Unchanged,
        }
    }

    fn sql(self) -> &'static str {
        match self {
            Cast::Date => "::text",
            // One with a zone becomes the local time of the session.
            Cast::Timestamp => "::timestamp::text",
            Cast::Money => "::numeric",
            Cast::Unchanged => "",
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn only_a_query_with_dates_or_money_is_wrapped() {
        let query = "SELECT * FROM a WHERE b <> ';'; -- all";
        let columns = [("id".to_owned(), Cast::Unchanged), ("a\"b".to_owned(), Cast::Date)];
        assert_eq!(Statement::new(query, &columns[..1]).text, query);

        let wrapped = Statement::new(query, &columns);
        assert_eq!(
            wrapped.text,
            "SELECT c0 AS \"id\", c1::text AS \"a\"\"b\" \
             FROM (SELECT * FROM a WHERE b <> ';'\n) AS q (c0, c1)"
        );
        assert_eq!(wrapped.form(0), None);
        assert_eq!(wrapped.form(1), Some(Form::Declared(Declared::Date)));
    }
}
