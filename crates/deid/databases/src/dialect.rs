//! SQL dialects: snapshot isolation and type names.

use arrow_schema::DataType;

/// The family of a database, by the name that its driver gives.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Dialect {
    /// PostgreSQL, Kingbase, GaussDB.
    Postgres,
    /// MySQL, MariaDB, OceanBase.
    MySql,
    /// Oracle, Dameng.
    Oracle,
    SqlServer,
    Sqlite,
    /// One that is not known: what the SQL standard says.
    Other,
}

impl Dialect {
    pub(crate) fn of(name: &str) -> Dialect {
        let name = name.to_ascii_lowercase();
        let is = |names: &[&str]| names.iter().any(|known| name.contains(known));
        match () {
            () if is(&["postgres", "kingbase", "gauss"]) => Dialect::Postgres,
            () if is(&["mysql", "mariadb", "oceanbase"]) => Dialect::MySql,
            () if is(&["oracle", "dm dbms", "dm database", "dameng", "达梦"]) || name == "dm" => {
                Dialect::Oracle
            }
            () if is(&["sql server"]) => Dialect::SqlServer,
            () if is(&["sqlite"]) => Dialect::Sqlite,
            () => Dialect::Other,
        }
    }

    /// Makes the driver hand rows over as they come, which by default gathers the whole result in
    /// memory; and say what is true or false.
    pub(crate) fn settings(self) -> &'static [(&'static str, &'static str)] {
        match self {
            Dialect::Postgres => {
                &[("UseDeclareFetch", "1"), ("Fetch", "8192"), ("BoolsAsChar", "0")]
            }
            Dialect::MySql => &[("NO_CACHE", "1"), ("FORWARDONLY", "1"), ("CHARSET", "utf8mb4")],
            _ => &[],
        }
    }

    /// Begins a transaction that changes nothing and sees one state of the data, where the database
    /// has such.
    pub(crate) fn snapshot(self) -> &'static [&'static str] {
        match self {
            Dialect::Postgres => &[
                "SET TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY",
                "SET SESSION CHARACTERISTICS AS TRANSACTION READ ONLY",
            ],
            Dialect::MySql => &[
                "SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ, READ ONLY",
                "START TRANSACTION WITH CONSISTENT SNAPSHOT, READ ONLY",
            ],
            Dialect::Oracle => &["SET TRANSACTION READ ONLY"],
            Dialect::Sqlite => &["PRAGMA query_only = 1"],
            // Only a database that was set up for snapshots has them; locks would stop the clinic.
            Dialect::SqlServer | Dialect::Other => &[],
        }
    }

    /// Makes the database refuse a value that does not fit its column, where it would cut it off.
    pub(crate) fn strictness(self) -> Option<&'static str> {
        let strict =
            "SET SESSION sql_mode = CONCAT_WS(',', NULLIF(@@sql_mode, ''), 'STRICT_ALL_TABLES')";
        (self == Dialect::MySql).then_some(strict)
    }

    /// Whether every database of the family can hold Chinese, however it was set up.
    pub(crate) fn holds_any_text(self) -> bool {
        matches!(self, Dialect::MySql | Dialect::Sqlite)
    }

    /// A query that gives `text` back, where the way to ask is known. If the database holds any
    /// text, the column is called `name`.
    pub(crate) fn echo(self, text: &str, name: &str) -> Option<String> {
        match self {
            Dialect::MySql | Dialect::Sqlite => Some(format!("SELECT '{text}' AS {name}")),
            Dialect::Postgres => Some(format!("SELECT '{text}'")),
            Dialect::Oracle => Some(format!("SELECT '{text}' FROM DUAL")),
            Dialect::SqlServer => Some(format!("SELECT N'{text}'")),
            Dialect::Other => None,
        }
    }

    /// The end of a statement that creates a table. MySQL's default may be Latin-1, or may take `a`
    /// and `A` in two pseudonyms for the same letter.
    pub(crate) fn table_options(self) -> &'static str {
        match self {
            Dialect::MySql => " ENGINE = InnoDB DEFAULT CHARSET = utf8mb4 COLLATE = utf8mb4_bin",
            _ => "",
        }
    }

    /// The type of a column for values of `of`, of which the longest text has `longest` characters.
    pub(crate) fn column(self, of: &DataType, longest: usize) -> String {
        use DataType::*;
        let plain = match (of, self) {
            (Int8 | Int16 | Int32 | UInt8 | UInt16, _) => "INTEGER",
            (Int64 | UInt32, Dialect::Oracle) => "NUMBER(19)",
            (Int64 | UInt32, _) => "BIGINT",
            (Float16 | Float32 | Float64, Dialect::SqlServer) => "FLOAT(53)",
            (Float16 | Float32 | Float64, Dialect::Sqlite) => "DOUBLE",
            (Float16 | Float32 | Float64, _) => "DOUBLE PRECISION",
            (Date32, _) => "DATE",
            (Timestamp(..) | Date64, Dialect::SqlServer) => "DATETIME2",
            (Timestamp(..) | Date64, Dialect::MySql) => "DATETIME(6)",
            (Timestamp(..) | Date64, _) => "TIMESTAMP",
            (Decimal128(precision, scale), _) => return format!("DECIMAL({precision}, {scale})"),
            _ => return self.text(longest.max(1)),
        };
        plain.to_owned()
    }

    /// A type for texts of up to `longest` characters.
    fn text(self, longest: usize) -> String {
        match self {
            Dialect::SqlServer if longest > 4000 => "NVARCHAR(MAX)".to_owned(),
            Dialect::SqlServer => format!("NVARCHAR({longest})"),
            Dialect::Oracle if longest > 1000 => "CLOB".to_owned(),
            Dialect::Oracle => format!("VARCHAR2({longest} CHAR)"),
            // A row has 8 KB, at 4 bytes a letter. A column of 64 letters or more takes 40 bytes of
            // them, but all columns of VARCHAR together may not exceed 64 KB.
            Dialect::MySql if longest > 64 => "LONGTEXT".to_owned(),
            Dialect::MySql if longest > 10 => "VARCHAR(64)".to_owned(),
            Dialect::Postgres | Dialect::Sqlite if longest > 1000 => "TEXT".to_owned(),
            _ => format!("VARCHAR({longest})"),
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn dameng_is_recognised_by_the_names_of_its_driver() {
        for name in ["DM DATABASE MANAGEMENT SYSTEM", "达梦数据库管理系统", "DM DBMS"] {
            assert_eq!(Dialect::of(name), Dialect::Oracle, "{name}");
        }
    }
}
