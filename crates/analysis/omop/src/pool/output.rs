//! Writes a table of the DDL, as CSV or Parquet.

use std::fs::File;
use std::path::{Path, PathBuf};
use std::sync::Arc;

use arrow_array::builder::{Date32Builder, Float64Builder, Int32Builder, StringBuilder};
use arrow_array::{ArrayRef, RecordBatch, new_null_array};
use arrow_schema::{DataType, Field, Schema, SchemaRef, TimeUnit};
use medveil_errors::Message;
use medveil_identifiers::value;
use medveil_scratch::Storage;
use parquet::arrow::ArrowWriter;
use parquet::basic::Compression;
use parquet::file::properties::WriterProperties;

use super::ddl::{self, Column, Type};
use crate::csv::{CsvFile, file_error};

const BATCH: usize = 16_384;

/// The columns of a whole birth date.
pub(super) const BIRTH: [&str; 3] = ["birth_datetime", "month_of_birth", "day_of_birth"];

pub(super) struct Output<'a> {
    pub(super) folder: &'a Path,
    pub(super) parquet: bool,
    pub(super) keeps_birth_dates: bool,
}

pub(super) struct TableWriter {
    /// For each column of the DDL, its position among the given cells.
    positions: Vec<Option<usize>>,
    file: Format,
}

enum Format {
    Csv(CsvFile),
    Parquet(Box<ParquetFile>),
}

struct ParquetFile {
    path: PathBuf,
    schema: SchemaRef,
    writer: ArrowWriter<File>,
    builders: Vec<Builder>,
    rows: usize,
}

enum Builder {
    Integer(Int32Builder),
    Float(Float64Builder),
    Date(Date32Builder),
    Text(StringBuilder),
    Empty,
}

impl Output<'_> {
    /// Begins a table whose rows will have the `given` cells. Those that it lacks are ignored.
    pub(super) fn table(&self, table: &str, given: &[&str]) -> Result<TableWriter, Message> {
        let columns = ddl::columns(table);
        let position = |column: &Column| {
            let is_filled =
                column.is_filled || self.keeps_birth_dates && BIRTH.contains(&column.name);
            given.iter().position(|name| *name == column.name).filter(|_| is_filled)
        };
        let path = self.folder.join(table);
        let file = if self.parquet {
            Format::Parquet(ParquetFile::create(path.with_extension("parquet"), &columns)?.into())
        } else {
            let header = Vec::from_iter(columns.iter().map(|column| column.name));
            Format::Csv(CsvFile::create(&path.with_extension("csv"), &header, &Storage::Plain)?)
        };
        Ok(TableWriter { positions: columns.iter().map(position).collect(), file })
    }
}

impl TableWriter {
    pub(super) fn write(&mut self, given: &[&str]) -> Result<(), Message> {
        let cells = self.positions.iter().map(|at| at.map_or("", |at| given[at]));
        match &mut self.file {
            Format::Csv(file) => file.write(cells),
            Format::Parquet(file) => file.write(cells),
        }
    }

    pub(super) fn finish(self) -> Result<(), Message> {
        match self.file {
            Format::Csv(file) => file.finish(),
            Format::Parquet(mut file) => {
                file.flush()?;
                file.writer.finish().map(drop).map_err(failed(&file.path))
            }
        }
    }
}

impl ParquetFile {
    fn create(path: PathBuf, columns: &[Column]) -> Result<ParquetFile, Message> {
        let start = |column: &Column| {
            let (data_type, builder) = match column.value_type {
                Type::Integer => (DataType::Int32, Builder::Integer(Int32Builder::new())),
                Type::Float => (DataType::Float64, Builder::Float(Float64Builder::new())),
                Type::Date => (DataType::Date32, Builder::Date(Date32Builder::new())),
                Type::Text => (DataType::Utf8, Builder::Text(StringBuilder::new())),
                Type::Time => (DataType::Timestamp(TimeUnit::Microsecond, None), Builder::Empty),
            };
            let builder = if column.is_filled { builder } else { Builder::Empty };
            (Field::new(column.name, data_type, true), builder)
        };
        let (fields, builders): (Vec<_>, Vec<_>) = columns.iter().map(start).unzip();
        let schema = Arc::new(Schema::new(fields));
        let file = File::create(&path).map_err(file_error(&path))?;
        let properties = WriterProperties::builder().set_compression(Compression::SNAPPY).build();
        let writer = ArrowWriter::try_new(file, Arc::clone(&schema), Some(properties));
        Ok(ParquetFile { writer: writer.map_err(failed(&path))?, path, schema, builders, rows: 0 })
    }

    fn write<'a>(&mut self, cells: impl Iterator<Item = &'a str>) -> Result<(), Message> {
        for (builder, cell) in self.builders.iter_mut().zip(cells) {
            match builder {
                Builder::Integer(column) => column.append_option(cell.parse().ok()),
                Builder::Float(column) => column.append_option(cell.parse().ok()),
                Builder::Date(column) => {
                    column.append_option(value::date(cell).map(|day| day.day_number()));
                }
                Builder::Text(column) => {
                    column.append_option(Some(cell).filter(|cell| !cell.is_empty()))
                }
                Builder::Empty => {}
            }
        }
        self.rows += 1;
        if self.rows == BATCH { self.flush() } else { Ok(()) }
    }

    fn flush(&mut self) -> Result<(), Message> {
        let rows = std::mem::take(&mut self.rows);
        let array = |(builder, field): (&mut Builder, &Arc<Field>)| -> ArrayRef {
            match builder {
                Builder::Integer(column) => Arc::new(column.finish()),
                Builder::Float(column) => Arc::new(column.finish()),
                Builder::Date(column) => Arc::new(column.finish()),
                Builder::Text(column) => Arc::new(column.finish()),
                Builder::Empty => new_null_array(field.data_type(), rows),
            }
        };
        let arrays = self.builders.iter_mut().zip(self.schema.fields()).map(array).collect();
        let batch = RecordBatch::try_new(Arc::clone(&self.schema), arrays);
        self.writer.write(&batch.map_err(failed(&self.path))?).map_err(failed(&self.path))
    }
}

fn failed<E: std::error::Error + Send + Sync + 'static>(path: &Path) -> impl FnOnce(E) -> Message {
    move |error| file_error(path)(std::io::Error::other(error))
}
