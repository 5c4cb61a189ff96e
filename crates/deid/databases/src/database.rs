//! A connection to a database.

use medveil_errors::{Message, phrase};
use odbc_api::{
    Connection, ConnectionOptions, Cursor as _, Error as OdbcError, ParameterCollectionRef,
    environment,
};
use zeroize::Zeroizing;

use crate::address::{Address, Ask};
use crate::dialect::Dialect;
use crate::echo::Echo;
use crate::error::{DatabaseError, Known};
use crate::loss::AcceptedLoss;

/// A database that let us in. All that is done is in one transaction, which is undone unless it
/// is committed.
pub struct Database {
    pub(crate) connection: Connection<'static>,
    pub(crate) dialect: Dialect,
    pub(crate) echo: Echo,
    pub(crate) accepted_loss: AcceptedLoss,
    address: String,
    secrets: Vec<Zeroizing<String>>,
}

impl Database {
    /// Connects. `ask` is called for secrets that the address says a person knows.
    ///
    /// # Errors
    /// A secret that is not where the address says; what the driver manager or the database says; a
    /// driver that changes text.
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
        // Only now is it known which settings the driver understands. The user's own settings
        // come first, and win with most drivers.
        if !dialect.settings().is_empty() {
            for (name, value) in dialect.settings() {
                opened.add(name, value);
            }
            drop(connection);
            connection = connect(&opened.text).map_err(|error| failed(error, &opened.secrets))?;
        }
        connection.set_autocommit(false).map_err(|error| failed(error, &opened.secrets))?;
        let echo = Echo::of(&connection, dialect);
        let echo = echo.ok_or_else(|| DatabaseError::Connect { said: changes_text() })?;
        // That query began a transaction.
        connection.rollback().map_err(|error| failed(error, &opened.secrets))?;
        Ok(Database {
            connection,
            dialect,
            echo,
            accepted_loss: address.accepted_loss.clone(),
            address: shown,
            secrets: opened.secrets,
        })
    }

    /// Begins a transaction in which queries change nothing and see one state of the data.
    ///
    /// # Errors
    /// The error of the database.
    pub fn begin_reading(&self) -> Result<(), DatabaseError> {
        self.dialect.snapshot().iter().try_for_each(|statement| self.run(statement))
    }

    /// Runs a statement that sets up the transaction.
    pub(crate) fn run(&self, statement: &str) -> Result<(), DatabaseError> {
        self.connection
            .execute(statement, (), None)
            .map(drop)
            .map_err(|error| self.fault(&error, phrase!("the transaction", "事务"), statement))
    }

    /// Runs a query that returns one number.
    pub(crate) fn count(
        &self,
        query: &str,
        parameters: impl ParameterCollectionRef,
    ) -> Result<u64, OdbcError> {
        let mut count = 0i64;
        if let Some(mut cursor) = self.connection.execute(query, parameters, None)?
            && let Some(mut row) = cursor.next_row()?
        {
            row.get_data(1, &mut count)?;
        }
        Ok(count.unsigned_abs())
    }

    /// An error of the driver. `written` is text of the user, which the message may repeat.
    pub(crate) fn fault(&self, error: &OdbcError, place: Message, written: &str) -> DatabaseError {
        DatabaseError::Query { place, said: self.said(error, written) }
    }

    pub(crate) fn said(&self, error: &OdbcError, written: &str) -> Message {
        let text = format!("{} {written}", self.address);
        Known { text: &text, secrets: &self.secrets }.said(error)
    }
}

fn changes_text() -> Message {
    phrase!(
        "the driver changes Chinese text; set its character set to UTF-8 (CHARSET=utf8mb4 for \
         MySQL, the variable NLS_LANG=.AL32UTF8 for Oracle, the driver `PostgreSQL Unicode`), and \
         install the locale C.UTF-8",
        "驱动会改变中文文本；请将其字符集设为 UTF-8（MySQL 为 CHARSET=utf8mb4，\
         Oracle 为环境变量 NLS_LANG=.AL32UTF8，PostgreSQL 请用 `PostgreSQL Unicode` 驱动），\
         并安装 C.UTF-8 区域设置"
    )
}

/// Seconds in which a database has to answer.
const LOGIN: u32 = 30;
