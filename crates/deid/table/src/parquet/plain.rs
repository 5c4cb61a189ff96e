//! Writes a table that is read by value as one file whose stored types show the same values.
//! Registered datasets are read by stored types, because auditors rebuild rows from their leaves.

use std::io::Write;

use arrow_array::{Array as _, ArrayRef, RecordBatch};
use arrow_cast::cast;
use arrow_schema::{ArrowError, DataType};
use medveil_deid_core::error::TableError;

use super::file::{ParquetSink, ParquetSource, schema};
use super::logical::{ColumnSource, LogicalColumn};
use super::parts::other_columns;
use super::table::ParquetTable;
use super::zone::UTC;
use super::{text, values};

impl ParquetTable {
    /// Whether reading by stored types would ignore a time zone, or lose a pandas index.
    pub fn needs_plain_copy(&self) -> bool {
        let is_misread = |column: &LogicalColumn| match &column.of {
            DataType::Timestamp(_, Some(zone)) => {
                &**zone != UTC && &*text::offset_of(zone) == "+00:00"
            }
            _ => matches!(column.content, ColumnSource::Range { .. }),
        };
        self.layout().is_ok_and(|layout| layout.parts[0].columns.iter().any(is_misread))
    }

    /// Writes all parts as one file. Timestamps in a named zone become local times.
    ///
    /// # Errors
    /// The first fault in the order of the parts.
    pub fn write_plain_copy(&self, output: &mut (dyn Write + Send)) -> Result<(), TableError> {
        let source = ParquetSource::open(self.open()?)?;
        let fields = source.schema().fields().iter();
        let plain =
            schema(fields.map(|it| it.as_ref().clone().with_data_type(plain_type(it.data_type()))));
        let cut = source.cut(0);
        let mut sink = ParquetSink::new(output, plain.clone(), source.compression, cut.group_rows)?;
        let mut batches = source.batches(cut.batch_rows)?;
        while let Some(batch) = batches.next_batch()? {
            let columns: Result<Vec<_>, _> =
                batch.records.columns().iter().map(plain_values).collect();
            let records = columns.and_then(|columns| RecordBatch::try_new(plain.clone(), columns));
            sink.write(&records.map_err(|_| other_columns())?)?;
        }
        sink.finish().map(drop)
    }
}

fn plain_type(of: &DataType) -> DataType {
    match of {
        DataType::Timestamp(unit, Some(zone))
            if &**zone != UTC && !zone.starts_with(['+', '-']) =>
        {
            DataType::Timestamp(*unit, None)
        }
        _ => of.clone(),
    }
}

fn plain_values(array: &ArrayRef) -> Result<ArrayRef, ArrowError> {
    let to = plain_type(array.data_type());
    match array.data_type() {
        DataType::Timestamp(unit, Some(zone)) if *array.data_type() != to => {
            let (zone, ticks) = (values::parse(zone)?, values::ticks(array)?);
            cast(&values::shifted(&ticks, *unit, |instant| zone.offset_at(instant)), &to)
        }
        _ => Ok(array.clone()),
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use arrow_array::TimestampMillisecondArray;
    use parquet::basic::Compression;

    use super::super::part::ParquetRecords;
    use super::*;

    #[test]
    fn a_plain_copy_keeps_the_local_day() {
        let born = TimestampMillisecondArray::from(vec![631_148_400_000]);
        let born: ArrayRef = Arc::new(born.with_timezone("Europe/Berlin"));
        let records = RecordBatch::try_from_iter([("born", born)]).unwrap();
        let (mut file, mut copy) = (tempfile::tempfile().unwrap(), tempfile::tempfile().unwrap());
        let mut sink =
            ParquetSink::new(&mut file, records.schema(), Compression::SNAPPY, 1).unwrap();
        sink.write(&records).unwrap();
        sink.finish().unwrap();
        let table = ParquetTable::of_file(file).unwrap();
        assert!(table.needs_plain_copy());
        table.write_plain_copy(&mut copy).unwrap();
        assert!(!ParquetTable::of_file(copy.try_clone().unwrap()).unwrap().needs_plain_copy());
        let texts = ParquetRecords::open(copy, 1 << 10).unwrap().texts("born").unwrap();
        assert!(texts[0].starts_with("1990-01-01"), "{texts:?}");
    }
}
