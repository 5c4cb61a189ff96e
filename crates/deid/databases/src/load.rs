//! Tables of a release, written into a database: all of them or none.
//!
//! Values go as text, and each parameter says what type the text is of: drivers differ least in
//! that.

use std::fs::File;

use arrow_array::cast::AsArray as _;
use arrow_array::{ArrayRef, RecordBatchReader as _, StringArray};
use arrow_cast::display::FormatOptions;
use arrow_cast::{CastOptions, cast_with_options};
use arrow_schema::{ArrowError, DataType};
use medveil_errors::{Message, phrase};
use odbc_api::parameter::VarCharSlice;
use odbc_api::{BindParamDesc, DataType as SqlType};
use parquet::arrow::arrow_reader::{ParquetRecordBatchReader, ParquetRecordBatchReaderBuilder};
use parquet::errors::ParquetError;

use crate::column::{Encoding, Form};
use crate::database::Database;
use crate::dialect::Dialect;
use crate::error::DatabaseError;

/// A table to write.
#[derive(Debug)]
pub struct Table {
    /// Its name in the database.
    pub name: String,
    /// A Parquet file with its rows.
    pub file: File,
}

/// A column of a table that is written.
struct Column {
    name: String,
    kind: DataType,
    /// The longest text, in units of UTF-16.
    longest: usize,
}

impl Database {
    /// Writes tables and commits when all are complete; returns their rows. A table that exists is
    /// refused. With `replace` its rows are replaced, and it keeps its columns and rights.
    ///
    /// # Errors
    /// A table that exists; what the database says. The database is then as it was.
    pub fn load(&self, tables: &[Table], replace: bool) -> Result<u64, DatabaseError> {
        if let Some(statement) = self.dialect.strictness() {
            self.run(statement)?;
        }
        let mut existing = Vec::new();
        for table in tables {
            self.echo.check(&table.name).map_err(|said| table.unwritten(said))?;
            self.check_name(table, &table.name)?;
            let look = format!("SELECT 1 FROM {} WHERE 1 = 0", self.quoted(&table.name));
            let exists = self.connection.execute(&look, (), None).is_ok();
            // Some databases take nothing more in a transaction in which a statement failed.
            self.connection.rollback().map_err(|error| self.refused(table, &error))?;
            if exists && !replace {
                return Err(DatabaseError::Exists { table: table.name.clone() });
            }
            if exists && self.dialect == Dialect::MySql {
                self.check_engine(table)?;
            }
            existing.push(exists);
        }
        let mut created = Vec::new();
        let loaded = self.create_and_fill(tables, &existing, &mut created);
        if loaded.is_err() {
            let _ = self.connection.rollback();
            // MySQL and Oracle keep a new table in any case. Elsewhere it is gone, and this fails.
            for table in created {
                let drop = format!("DROP TABLE {}", self.quoted(&table.name));
                let dropped = self.connection.execute(&drop, (), None).is_ok();
                let _ = if dropped { self.connection.commit() } else { self.connection.rollback() };
            }
        }
        loaded
    }

    /// Refuses a name that PostgreSQL would cut off without an error.
    fn check_name(&self, table: &Table, name: &str) -> Result<(), DatabaseError> {
        if self.dialect == Dialect::Postgres && name.len() > 63 {
            return Err(table.unwritten(phrase!(
                "the name `{name}` is longer than 63 bytes",
                "名称 `{name}` 超过 63 字节"
            )));
        }
        Ok(())
    }

    /// Refuses a table of MySQL whose old rows would be lost if the new ones failed.
    fn check_engine(&self, table: &Table) -> Result<(), DatabaseError> {
        let query = "SELECT COUNT(*) FROM information_schema.TABLES t \
                     JOIN information_schema.ENGINES e ON e.ENGINE = t.ENGINE \
                     WHERE t.TABLE_SCHEMA = DATABASE() AND t.TABLE_NAME = ? \
                     AND e.TRANSACTIONS = 'NO'";
        let name = VarCharSlice::new(table.name.as_bytes());
        match self.count(query, &name).map_err(|error| self.refused(table, &error))? {
            0 => Ok(()),
            _ => Err(table.unwritten(phrase!(
                "its engine cannot undo a change; convert it to InnoDB",
                "其存储引擎不支持回滚；请转换为 InnoDB",
            ))),
        }
    }

    /// `created` gets the new tables, whatever happens afterwards.
    fn create_and_fill<'a>(
        &self,
        tables: &'a [Table],
        existing: &[bool],
        created: &mut Vec<&'a Table>,
    ) -> Result<u64, DatabaseError> {
        let columns = tables.iter().map(columns).collect::<Result<Vec<_>, _>>()?;
        // All tables come before all rows: in MySQL and Oracle, creating one commits what was done.
        for ((table, columns), exists) in tables.iter().zip(&columns).zip(existing) {
            if !exists {
                self.create(table, columns)?;
                created.push(table);
            }
        }
        let mut rows = 0;
        for ((table, columns), exists) in tables.iter().zip(&columns).zip(existing) {
            rows += self.fill(table, columns, *exists)?;
        }
        if let Some(last) = tables.last() {
            self.connection.commit().map_err(|error| self.refused(last, &error))?;
        }
        Ok(rows)
    }

    fn create(&self, table: &Table, columns: &[Column]) -> Result<(), DatabaseError> {
        columns.iter().try_for_each(|column| self.check_name(table, &column.name))?;
        let columns = columns.iter().map(|column| {
            format!(
                "{} {}",
                self.quoted(&column.name),
                self.dialect.column(&column.kind, column.longest)
            )
        });
        let columns = columns.collect::<Vec<_>>().join(", ");
        let (name, options) = (self.quoted(&table.name), self.dialect.table_options());
        let create = format!("CREATE TABLE {name} ({columns}){options}");
        self.echo.check(&create).map_err(|said| table.unwritten(said))?;
        let created = self.connection.execute(&create, (), None);
        created.map(drop).map_err(|error| self.refused(table, &error))
    }

    /// Writes the rows of a table, in place of those that are in it.
    fn fill(&self, table: &Table, columns: &[Column], exists: bool) -> Result<u64, DatabaseError> {
        let refused = |error| self.refused(table, &error);
        let name = self.quoted(&table.name);
        if exists {
            self.connection.execute(&format!("DELETE FROM {name}"), (), None).map_err(refused)?;
        }
        let names: Vec<String> = columns.iter().map(|column| self.quoted(&column.name)).collect();
        let places = vec!["?"; names.len()].join(", ");
        let insert = format!("INSERT INTO {name} ({}) VALUES ({places})", names.join(", "));
        let insert = self.connection.prepare(&insert).map_err(refused)?;
        let (encoding, most_bytes) = match self.dialect {
            Dialect::MySql => (self.echo.encoding, MYSQL_BYTES),
            _ => (Encoding::Utf16, MOST_BYTES),
        };
        let parameters = columns.iter().map(|column| column.parameter(encoding));
        let size: usize = parameters.clone().map(|one| one.buffer_desc.bytes_per_row()).sum();
        let at_once = (most_bytes / size.max(1)).clamp(1, ROWS);
        let mut inserter = insert.into_column_inserter(at_once, parameters).map_err(refused)?;
        let (mut rows, mut wide) = (0, Vec::new());
        for batch in read(table, at_once)? {
            let batch = batch.map_err(ParquetError::from)?;
            inserter.set_num_rows(batch.num_rows());
            for (at, values) in batch.columns().iter().enumerate() {
                let values = texts(values).map_err(ParquetError::from)?;
                if matches!(self.dialect, Dialect::Postgres | Dialect::Sqlite)
                    && let Some(row) =
                        values.iter().position(|text| text.is_some_and(|text| text.contains('\0')))
                {
                    let (row, column) = (rows + row as u64 + 1, &columns[at].name);
                    return Err(table.unwritten(phrase!(
                        "row {row}, column `{column}`: the database cannot store a NUL \
                             character",
                        "第 {row} 行，列 `{column}`：数据库无法存储 NUL 字符"
                    )));
                }
                if encoding == Encoding::Utf8 {
                    let mut cells = inserter.column_mut(at).as_text().expect("it was bound so");
                    for (row, text) in values.iter().enumerate() {
                        cells.set_cell(row, text.map(str::as_bytes));
                    }
                    continue;
                }
                let mut cells = inserter.column_mut(at).as_wide_text().expect("it was bound so");
                for (row, text) in values.iter().enumerate() {
                    wide.clear();
                    wide.extend(text.unwrap_or_default().encode_utf16());
                    cells.set_cell(row, text.is_some().then_some(&wide));
                }
            }
            inserter.execute().map_err(refused)?;
            rows += batch.num_rows() as u64;
        }
        // Where MariaDB's driver sends a batch row by row, a refused row is only a warning.
        if self.dialect == Dialect::MySql {
            let found = self.count(&format!("SELECT COUNT(*) FROM {name}"), ()).map_err(refused)?;
            if found != rows {
                return Err(table.unwritten(phrase!(
                    "the database took {found} of {rows} rows",
                    "共 {rows} 行，数据库只写入了 {found} 行"
                )));
            }
        }
        Ok(rows)
    }

    fn refused(&self, table: &Table, error: &odbc_api::Error) -> DatabaseError {
        table.unwritten(self.said(error, &table.name))
    }

    /// A name that may be any word, as this database takes it.
    fn quoted(&self, name: &str) -> String {
        let mark = self.connection.identifier_quote_char().ok().flatten().unwrap_or('"');
        format!("{mark}{}{mark}", name.replace(mark, &format!("{mark}{mark}")))
    }
}

impl Table {
    fn unwritten(&self, said: Message) -> DatabaseError {
        DatabaseError::Write { table: self.name.clone(), said }
    }
}

impl Column {
    /// The parameter for its values.
    fn parameter(&self, encoding: Encoding) -> BindParamDesc {
        use DataType::*;
        let data_type = match &self.kind {
            Int8 | Int16 | Int32 | UInt8 | UInt16 => SqlType::Integer,
            Int64 | UInt32 => SqlType::BigInt,
            Float16 | Float32 | Float64 => SqlType::Double,
            Decimal128(precision, scale) => {
                SqlType::Decimal { precision: (*precision).into(), scale: (*scale).into() }
            }
            Date32 => SqlType::Date,
            Timestamp(..) | Date64 => SqlType::Timestamp { precision: 6 },
            _ => BindParamDesc::wide_text(self.longest).data_type,
        };
        BindParamDesc { buffer_desc: Form::Text { room: self.longest }.buffer(encoding), data_type }
    }
}

/// Rows that are sent at once, if they are not longer than the bytes.
const ROWS: usize = 1024;
const MOST_BYTES: usize = 64 << 20;

/// A batch is one packet, and MySQL takes 4 MB or more (`max_allowed_packet`).
const MYSQL_BYTES: usize = 2 << 20;

fn read(table: &Table, rows: usize) -> Result<ParquetRecordBatchReader, ParquetError> {
    ParquetRecordBatchReaderBuilder::try_new(table.file.try_clone()?)?.with_batch_size(rows).build()
}

/// The columns with their longest texts.
fn columns(table: &Table) -> Result<Vec<Column>, DatabaseError> {
    let rows = read(table, ROWS)?;
    let schema = rows.schema();
    let of = |field: &arrow_schema::FieldRef| Column {
        name: field.name().clone(),
        kind: field.data_type().clone(),
        longest: 1,
    };
    let mut columns: Vec<Column> = schema.fields().iter().map(of).collect();
    for batch in rows {
        let batch = batch.map_err(ParquetError::from)?;
        for (column, values) in columns.iter_mut().zip(batch.columns()) {
            let values = texts(values).map_err(ParquetError::from)?;
            let longest = values.iter().flatten().map(|text| text.encode_utf16().count()).max();
            column.longest = column.longest.max(longest.unwrap_or(0));
        }
    }
    Ok(columns)
}

/// The values as databases read them.
fn texts(values: &ArrayRef) -> Result<StringArray, ArrowError> {
    let format_options = FormatOptions::new().with_timestamp_format(Some("%Y-%m-%d %H:%M:%S%.f"));
    let options = CastOptions { safe: false, format_options };
    Ok(cast_with_options(values, &DataType::Utf8, &options)?.as_string::<i32>().clone())
}
