//! Checks on connecting that the driver round-trips Chinese text.

use arrow_array::cast::AsArray as _;
use medveil_errors::{Message, phrase};
use odbc_api::buffers::ColumnarDynBuffer;
use odbc_api::{Connection, Cursor as _, ResultSetMetadata as _};

use crate::column::{Encoding, Form};
use crate::dialect::Dialect;

/// The way in which text passes a driver unchanged.
#[derive(Clone, Copy, Debug)]
pub(crate) struct Echo {
    /// The encoding of values.
    pub(crate) encoding: Encoding,
    /// Whether a statement with a letter beyond U+FFFF arrives changed. unixODBC cannot convert
    /// those for a driver without UTF-16, and then changes all other Chinese letters, too.
    loses_rare_letters: bool,
}

impl Echo {
    /// None where the driver changes text.
    pub(crate) fn of(connection: &Connection<'_>, dialect: Dialect) -> Option<Echo> {
        let comes_back = |text: &str, encoding: Encoding| {
            let name = dialect.holds_any_text().then_some(NAME);
            let found = ask(connection, &dialect.echo(text, NAME)?, name, encoding)?;
            (found == text).then_some(encoding)
        };
        let order = match dialect {
            // SQLite stores any bytes as text. Those in another encoding are noticed only if they
            // come unchanged. MariaDB's driver tells wrong lengths of UTF-16.
            Dialect::Sqlite | Dialect::MySql => [Encoding::Utf8, Encoding::Utf16],
            _ => [Encoding::Utf16, Encoding::Utf8],
        };
        let Some(encoding) = order.into_iter().find_map(|one| comes_back(COMMON, one)) else {
            let echo = Echo { encoding: Encoding::Utf16, loses_rare_letters: false };
            return has_nothing_to_lose(connection, dialect).then_some(echo);
        };
        let loses_rare_letters = comes_back(RARE, encoding).is_none();
        // MySQL sends `?` for a letter that the character set of the connection does not have.
        let loses_values = loses_rare_letters && dialect == Dialect::MySql;
        (!loses_values).then_some(Echo { encoding, loses_rare_letters })
    }

    /// The reason for which a statement would not arrive as it is.
    pub(crate) fn check(self, statement: &str) -> Result<(), Message> {
        if self.loses_rare_letters && statement.chars().any(|letter| letter.len_utf16() > 1) {
            return Err(phrase!(
                "the driver does not support characters beyond U+FFFF in a statement",
                "驱动不支持在语句中使用 U+FFFF 以上的字符",
            ));
        }
        Ok(())
    }
}

/// Whether Chinese has failed to come back because the database cannot store it. The questions are
/// in ASCII, which a client with a wrong character set does not change.
fn has_nothing_to_lose(connection: &Connection<'_>, dialect: Dialect) -> bool {
    // PostgreSQL answers nothing in a transaction that has failed.
    let _ = connection.rollback();
    let answer = |query| ask(connection, query, None, Encoding::Utf16);
    match dialect {
        Dialect::Postgres => answer("SELECT current_setting('server_encoding')")
            .is_some_and(|name| !["UTF8", "GBK", "GB18030"].contains(&name.as_str())),
        // Columns of NCHAR hold Unicode, whatever the database's own character set is.
        Dialect::Oracle => {
            let stored = answer(r"SELECT ASCIISTR(TO_CHAR(UNISTR('\538B'))) FROM DUAL");
            stored.is_some_and(|text| text != r"\538B")
                && answer(r"SELECT UNISTR('\538B') FROM DUAL").is_some_and(|text| text == "压")
        }
        Dialect::MySql | Dialect::Sqlite | Dialect::SqlServer => false,
        // No way to ask is known.
        Dialect::Other => true,
    }
}

/// The first text that a query gives, unless its column lacks the expected `name`.
fn ask(
    connection: &Connection<'_>,
    query: &str,
    name: Option<&str>,
    encoding: Encoding,
) -> Option<String> {
    let mut cursor = connection.execute(query, (), None).ok()??;
    if let Some(name) = name
        && cursor.col_name(1).ok()? != name
    {
        return None;
    }
    let form = Form::Text { room: 64 };
    let buffer = ColumnarDynBuffer::from_descs(1, [form.buffer(encoding)]);
    let mut rows = cursor.bind_buffer(buffer).ok()?;
    let texts = form.to_array(rows.fetch().ok()??.column(0), &mut Vec::new()).ok()?;
    Some(texts.as_string_opt::<i32>()?.value(0).to_owned())
}

/// Letters of one, two and three bytes in UTF-8. MariaDB's driver miscounts 高 and 痛.
const COMMON: &str = "a é 高血压病人头痛";

/// Letters of four bytes.
const RARE: &str = "𠮷 😀";

/// The name of the column that comes back.
const NAME: &str = "高血压";
