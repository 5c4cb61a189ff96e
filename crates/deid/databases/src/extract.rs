//! Writes a query's result set as a Parquet file.
//!
//! The file is encrypted if it is on the disk. Its rows stand in the order in which the database
//! gave them, and its columns keep their types.
//!
//! A driver is told beforehand how much room each value has, and not all know how long their texts
//! are. So room is given as most texts need it; where a value is cut off, or does not fit its type,
//! the query is asked again for wider columns. The transaction sees the same data.

use std::collections::BTreeMap;
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::mpsc::{Receiver, sync_channel};

use arrow_array::{ArrayRef, RecordBatch};
use arrow_schema::{Schema, SchemaRef};
use medveil_errors::{Message, phrase};
use medveil_scratch::{Spool, Spooled};
use odbc_api::buffers::{BufferDesc, ColumnarDynBuffer};
use odbc_api::{Cursor, DataType, ResultSetMetadata};
use parquet::arrow::ArrowWriter;
use parquet::basic::Compression;
use parquet::errors::ParquetError;
use parquet::file::properties::WriterProperties;

use crate::casts::Statement;
use crate::column::{Column, Form, Misfit};
use crate::database::Database;
use crate::dialect::Dialect;
use crate::error::DatabaseError;
use crate::loss::Loss;
use crate::query::{Query, backticked};

/// Limits of a query.
#[derive(Clone, Copy, Debug)]
pub struct Limits<'a> {
    /// Memory for rows in flight, in bytes.
    pub memory: usize,
    /// The longest value, in characters.
    pub longest: usize,
    /// Set from outside to stop.
    pub cancelled: &'a AtomicBool,
}

/// The answer to a query.
#[derive(Debug)]
pub struct Extract {
    /// Its rows as Parquet, without a readable copy on the disk.
    pub parquet: Spooled,
    pub rows: u64,
}

impl Database {
    /// Asks a query and keeps the answer, with the losses that the address accepts.
    ///
    /// # Errors
    /// The error of the database, with the row after which it stopped; an answer without a row;
    /// more text in a wrong encoding than is accepted.
    pub fn extract(
        &self,
        query: &Query,
        limits: &Limits<'_>,
    ) -> Result<(Extract, Vec<Loss>), DatabaseError> {
        let refused = |said| DatabaseError::Query { place: Message::verbatim(query.name()), said };
        self.echo.check(query.text()).map_err(refused)?;
        let (statement, mut forms) = (self.exact_statement(query)?, Vec::new());
        loop {
            if let Some((extract, losses)) = self.attempt(query, &statement, &mut forms, limits)? {
                self.accepted_loss.check(&losses, extract.rows).map_err(DatabaseError::Text)?;
                return Ok((extract, losses));
            }
        }
    }

    /// Asks once. None where a column needs another form, which is then in `forms`.
    fn attempt(
        &self,
        query: &Query,
        statement: &Statement,
        forms: &mut Vec<Form>,
        limits: &Limits<'_>,
    ) -> Result<Option<(Extract, Vec<Loss>)>, DatabaseError> {
        let place = || Message::verbatim(query.name());
        let fault = |error, place| self.fault(&error, place, query.text());
        let cursor = self.connection.execute(&statement.text, (), None);
        let Some(mut cursor) = cursor.map_err(|error| fault(error, place()))? else {
            return Err(DatabaseError::Nothing { place: query.name().to_owned() });
        };
        let columns = self.columns(&mut cursor, query, statement, forms)?;
        let descriptions: Vec<BufferDesc> =
            columns.iter().map(|column| column.form.buffer(self.echo.encoding)).collect();
        let size: usize = descriptions.iter().map(|buffer| buffer.bytes_per_row()).sum();
        let rows = (limits.memory / PARTS / size.max(1)).clamp(1, MOST_ROWS);
        let buffer = ColumnarDynBuffer::try_from_descs(rows, descriptions);
        let buffer = buffer.map_err(|error| fault(error, place()))?;
        let mut rowsets = cursor.bind_buffer(buffer).map_err(|error| fault(error, place()))?;

        let fields: Vec<_> = columns.iter().map(|column| column.form.field(&column.name)).collect();
        let schema = Arc::new(Schema::new(fields));
        let mut spool = Spool::temporary();
        let (to_writer, batches) = sync_channel(2);
        let mut reading = Reading { table: query.name(), rows: 0, losses: BTreeMap::new() };
        let (target, kept) = (&mut spool, schema.clone());
        let fits = std::thread::scope(|scope| {
            // Another thread compresses while the driver reads on.
            let writer = scope.spawn(move || write(target, kept, &batches));
            while let Some(rowset) = rowsets.fetch().map_err(|error| {
                let done = reading.rows;
                fault(error, phrase!("{}, after row {done}", "{} 第 {done} 行之后", query.name()))
            })? {
                if limits.cancelled.load(Ordering::Relaxed) {
                    return Err(DatabaseError::Interrupted);
                }
                let Some(arrays) = reading.arrays(rowset, &columns, forms, limits.longest)? else {
                    return Ok(false);
                };
                let batch =
                    RecordBatch::try_new(schema.clone(), arrays).map_err(ParquetError::from)?;
                if to_writer.send(batch).is_err() {
                    // It has stopped, and says why.
                    break;
                }
            }
            drop(to_writer);
            writer.join().unwrap_or_else(|panic| std::panic::resume_unwind(panic))?;
            Ok(true)
        });
        // A full disk is no fault of the data.
        let parquet = spool.finish()?;
        if !fits? {
            return Ok(None);
        }
        drop(rowsets);
        self.check_end(query, reading.rows)?;
        if reading.rows == 0 {
            return Err(DatabaseError::Nothing { place: query.name().to_owned() });
        }
        let extract = Extract { parquet, rows: reading.rows };
        Ok(Some((extract, reading.losses.into_values().collect())))
    }

    /// Asks MySQL whether an answer ended by an error. MariaDB's driver tells an error in the
    /// middle of a batch only as a warning.
    fn check_end(&self, query: &Query, rows: u64) -> Result<(), DatabaseError> {
        if self.dialect != Dialect::MySql {
            return Ok(());
        }
        let place = phrase!("{}, after row {rows}", "{} 第 {rows} 行之后", query.name());
        // A server that cannot tell the number must at least be there.
        match self.count("SELECT @@error_count", ()).or_else(|_| self.count("SELECT 0", ())) {
            Ok(0) => Ok(()),
            Ok(_) => {
                let said = phrase!(
                    "the database stopped the query with an error",
                    "数据库因错误中止了查询"
                );
                Err(DatabaseError::Query { place, said })
            }
            Err(error) => Err(self.fault(&error, place, query.text())),
        }
    }

    /// Whether a name is not the one that its column has. unixODBC gives a name of SQLite that it
    /// cannot convert, such as one in GBK, as if it were Latin-1.
    fn is_garbled(&self, name: &str, query: &Query) -> bool {
        let latin = !name.is_ascii() && name.chars().all(|letter| u8::try_from(letter).is_ok());
        self.dialect == Dialect::Sqlite && latin && {
            let look = format!("SELECT {} FROM ({}\n) LIMIT 0", backticked(name), query.text());
            self.connection.execute(&look, (), None).is_err()
        }
    }

    /// The columns of an answer, in the forms that are known already.
    fn columns(
        &self,
        cursor: &mut impl ResultSetMetadata,
        query: &Query,
        statement: &Statement,
        forms: &mut Vec<Form>,
    ) -> Result<Vec<Column>, DatabaseError> {
        let fault = |error| self.fault(&error, Message::verbatim(query.name()), query.text());
        let count = u16::try_from(cursor.num_result_cols().map_err(fault)?).unwrap_or(0);
        let mut columns: Vec<Column> = Vec::new();
        for number in 1..=count {
            let name = cursor.col_name(number).map_err(fault)?;
            let wrong = |what| DatabaseError::Name {
                place: query.name().to_owned(),
                number: number.into(),
                what,
            };
            if name.is_empty() {
                return Err(wrong(phrase!("no name", "没有列名")));
            }
            if self.is_garbled(&name, query) {
                return Err(wrong(phrase!(
                    "a name in another encoding than UTF-8",
                    "的列名不是 UTF-8 编码",
                )));
            }
            if columns.iter().any(|column| column.name == name) {
                return Err(wrong(phrase!("the name of another one", "与其他列重名")));
            }
            let form = match forms.get(columns.len()) {
                Some(form) => *form,
                None => {
                    let sql = cursor.col_data_type(number).map_err(fault)?;
                    let whole = matches!(sql, DataType::Integer | DataType::BigInt);
                    let unsigned = whole && cursor.column_is_unsigned(number).map_err(fault)?;
                    let named = Form::of(sql, unsigned).in_dialect(self.dialect);
                    let form = statement.form(columns.len()).unwrap_or(named);
                    forms.push(form);
                    form
                }
            };
            columns.push(Column { name, form });
        }
        Ok(columns)
    }
}

/// What has come of an answer so far.
struct Reading<'a> {
    table: &'a str,
    rows: u64,
    /// By the position of the column.
    losses: BTreeMap<usize, Loss>,
}

impl Reading<'_> {
    /// The values of the next rows. None where a column needs another form, which is in `forms`.
    fn arrays(
        &mut self,
        rowset: &ColumnarDynBuffer,
        columns: &[Column],
        forms: &mut [Form],
        longest: usize,
    ) -> Result<Option<Vec<ArrayRef>>, DatabaseError> {
        let mut arrays = Vec::with_capacity(columns.len());
        for (at, column) in columns.iter().enumerate() {
            let mut invalid = Vec::new();
            match column.form.to_array(rowset.column(at), &mut invalid) {
                Ok(array) => arrays.push(array),
                Err(_) if column.form.room() >= longest => {
                    let (place, column) = (self.table.to_owned(), column.name.clone());
                    return Err(DatabaseError::Long { place, column, limit: longest });
                }
                // The others are looked at, too: each new query may take long.
                Err(Misfit(form)) => forms[at] = form.within(longest),
            }
            if let Some(first) = invalid.first() {
                let loss = self.losses.entry(at).or_insert_with(|| Loss {
                    table: self.table.to_owned(),
                    column: column.name.clone(),
                    cells: 0,
                    first_row: self.rows + *first as u64 + 1,
                });
                loss.cells += invalid.len() as u64;
            }
        }
        self.rows += rowset.num_rows() as u64;
        Ok((arrays.len() == columns.len()).then_some(arrays))
    }
}

/// Of the memory, what the driver writes into has one part; the rest is for what becomes of it.
const PARTS: usize = 8;

/// Rows that are fetched at once.
const MOST_ROWS: usize = 1024;

/// Rows that are in memory until they are compressed, and their bytes.
const GROUP: usize = 1 << 17;
const GROUP_BYTES: usize = 64 << 20;

fn write(
    file: &mut Spool,
    schema: SchemaRef,
    batches: &Receiver<RecordBatch>,
) -> Result<(), ParquetError> {
    let properties = WriterProperties::builder()
        .set_created_by("medveil".to_owned())
        .set_compression(Compression::SNAPPY)
        .set_max_row_group_row_count(Some(GROUP))
        .set_max_row_group_bytes(Some(GROUP_BYTES))
        .build();
    let mut writer = ArrowWriter::try_new(file, schema, Some(properties))?;
    for batch in batches {
        writer.write(&batch)?;
    }
    writer.close().map(drop)
}
