//! A connection to a database.

use arrow_array::cast::AsArray as _;
use odbc_api::buffers::ColumnarDynBuffer;
use odbc_api::{Connection, ConnectionOptions, Cursor as _, Error as OdbcError, environment};
use zeroize::Zeroizing;

use crate::address::{Address, Ask};
use crate::column::{Encoding, Form};
use crate::dialect::Dialect;
use crate::error::{DatabaseError, Known};

/// A database that let us in. All that is done lies in one transaction, which is undone unless it
/// is committed.
pub struct Database {
    pub(crate) connection: Connection<'static>,
    pub(crate) dialect: Dialect,
    pub(crate) encoding: Encoding,
    address: String,
    secrets: Vec<Zeroizing<String>>,
}

impl Database {
    /// Connects. `ask` is called for secrets that the address says a person knows.
    ///
    /// # Errors
    /// A secret that is not where the address says; what the driver manager or the database says.
    pub fn open(address: &Address, ask: Ask<'_>) -> Result<Database, DatabaseError> {
        let environment = environment().map_err(|_| DatabaseError::NoManager)?;
        let mut opened = address.open(ask)?;
        let shown = address.to_string();
        let failed = |error: OdbcError, secrets: &[Zeroizing<String>]| DatabaseError::Connect {
            said: Known { text: &shown, secrets }.said(&error),
        };
        let options =
            ConnectionOptions { login_timeout_sec: Some(LOGIN), ..ConnectionOptions::default() };
        let connect = |text: &str| environment.connect_with_connection_string(text, options);
        let mut connection =
            connect(&opened.text).map_err(|error| failed(error, &opened.secrets))?;
        let name = connection.database_management_system_name();
        let dialect = name.map_or(Dialect::Other, |name| Dialect::of(&name));
        if dialect == Dialect::MySql {
            let said = "MySQL and its relatives are not read yet, because their driver cuts off long Chinese texts";
            return Err(DatabaseError::Connect { said: said.to_owned() });
        }
        // Only now is it known which settings the driver understands. The user's own settings
        // come first, and win.
        if !dialect.settings().is_empty() {
            for (name, value) in dialect.settings() {
                opened.add(name, value);
            }
            drop(connection);
            connection = connect(&opened.text).map_err(|error| failed(error, &opened.secrets))?;
        }
        connection.set_autocommit(false).map_err(|error| failed(error, &opened.secrets))?;
        let encoding = text_encoding(&connection, dialect);
        // That query began a transaction.
        connection.rollback().map_err(|error| failed(error, &opened.secrets))?;
        Ok(Database { connection, dialect, encoding, address: shown, secrets: opened.secrets })
    }

    /// Begins a transaction in which queries change nothing and see one state of the data.
    ///
    /// # Errors
    /// The error of the database.
    pub fn begin_reading(&self) -> Result<(), DatabaseError> {
        self.dialect
            .snapshot()
            .iter()
            .try_for_each(|statement| self.run(statement, "the transaction"))
    }

    /// Runs a statement that returns nothing.
    pub(crate) fn run(&self, statement: &str, place: &str) -> Result<(), DatabaseError> {
        self.connection
            .execute(statement, (), None)
            .map(drop)
            .map_err(|error| self.fault(&error, place, statement))
    }

    /// An error of the driver. `written` is text of the user, which the message may repeat.
    pub(crate) fn fault(&self, error: &OdbcError, place: &str, written: &str) -> DatabaseError {
        DatabaseError::Query { place: place.to_owned(), said: self.said(error, written) }
    }

    pub(crate) fn said(&self, error: &OdbcError, written: &str) -> String {
        let text = format!("{} {written}", self.address);
        Known { text: &text, secrets: &self.secrets }.said(error)
    }
}

/// The encoding in which texts come whole. UTF-16 is what drivers agree on; but MariaDB's tells
/// wrong lengths then, and cuts off Chinese without a word.
fn text_encoding(connection: &Connection<'_>, dialect: Dialect) -> Encoding {
    let Some(query) = dialect.echo(ECHO) else { return Encoding::Utf16 };
    let comes_in = |encoding: Encoding| {
        let cursor = connection.execute(&query, (), None).ok()??;
        let buffer = ColumnarDynBuffer::from_descs(1, [Form::Text { room: 64 }.buffer(encoding)]);
        let mut rows = cursor.bind_buffer(buffer).ok()?;
        let texts = Form::Text { room: 64 }.to_array(rows.fetch().ok()??.column(0)).ok()?;
        (texts.as_string_opt::<i32>()?.value(0) == ECHO).then_some(encoding)
    };
    // SQLite stores any bytes as text. Those in another encoding are noticed only if they come
    // unchanged: on the way to UTF-16 they would become other letters.
    let order = match dialect {
        Dialect::Sqlite => [Encoding::Utf8, Encoding::Utf16],
        _ => [Encoding::Utf16, Encoding::Utf8],
    };
    // A database that has no Chinese gives none back, and has none that could be lost.
    order.into_iter().find_map(comes_in).unwrap_or(Encoding::Utf16)
}

/// Letters of one, two and three bytes in UTF-8.
const ECHO: &str = "a é 住院病人张伟";

/// Seconds in which a database has to answer.
const LOGIN: u32 = 30;
