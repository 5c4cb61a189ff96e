//! Makes Parquet files from single records: a part of a file, or a file from the bytes of its
//! leaves.
//!
//! A part has the types of the whole file, and its records keep their order. A file that is
//! restored from leaves keeps every type that a plan can release. A column of any other type
//! (nested, binary, time spans) has only the bytes or text that the leaves have.
//!
//! Records keep their leaves in both cases, and a plan gives the same results. So an auditor can
//! check the rows that are opened to him.

use std::fs::File;
use std::io::Write;
use std::sync::Arc;

use arrow_array::{ArrayRef, BinaryArray, BooleanArray, RecordBatch, StringArray};
use arrow_schema::{DataType, Field};
use arrow_select::filter::filter_record_batch;
use medveil_deid_core::error::{TableError, Trouble};
use medveil_errors::phrase;
use medveil_treatment::names;
use parquet::basic::Compression;

use super::batch::BatchText;
use super::file::{NumberedBatch, ParquetSink, ParquetSource, schema};
use super::record::{TypedColumn, cells, columns, header};
use super::text;

/// A Parquet file that is read record by record.
pub struct ParquetRecords {
    source: ParquetSource,
    max_record: usize,
}

impl ParquetRecords {
    /// Reads the footer of a file whose records are at most `max_record` bytes long.
    ///
    /// # Errors
    /// The file is damaged or not supported.
    pub fn open(file: File, max_record: usize) -> Result<Self, TableError> {
        let source = ParquetSource::open(file)?;
        source.names()?;
        Ok(ParquetRecords { source, max_record })
    }

    /// The number of records.
    pub fn count(&self) -> u64 {
        self.source.rows
    }

    /// The bytes of the first leaf: the names and types of the columns.
    pub fn header(&self) -> Vec<u8> {
        header(self.source.schema())
    }

    /// Passes each record to `each`, as the bytes of its leaf, with its number from 0.
    ///
    /// # Errors
    /// The first fault, with its place.
    pub fn each(&self, mut each: impl FnMut(u64, &[u8])) -> Result<(), TableError> {
        let mut batches = self.source.batches(self.source.cut(0).batch_rows)?;
        while let Some(batch) = batches.next_batch()? {
            BatchText::new(&batch, self.max_record)?.records(
                batch.first,
                self.max_record,
                |row, record| {
                    each(batch.first + row as u64, record);
                    Ok(())
                },
            )?;
        }
        Ok(())
    }

    /// The texts of a column. A missing value has an empty text.
    ///
    /// # Errors
    /// The column doesn't exist, its values have no text, or the file has a fault. The first fault
    /// is reported with its place.
    pub fn texts(&self, column: &str) -> Result<Vec<String>, TableError> {
        let mut texts = Vec::new();
        self.each_text(column, &mut |text| texts.push(text.to_owned()))?;
        Ok(texts)
    }

    /// Like [`texts`](Self::texts), without holding them all.
    pub fn each_text(&self, column: &str, each: &mut dyn FnMut(&str)) -> Result<(), TableError> {
        let at = names::find(&self.source.names()?, column)?;
        let of = self.source.schema().field(at).data_type();
        if !text::is_readable(of) {
            return Err(TableError::at_column(at + 1, column, Trouble::Type(text::name(of))));
        }
        let mut batches = self.source.batches_of(&[at], self.source.cut(0).batch_rows)?;
        while let Some(batch) = batches.next_batch()? {
            let text = TypedColumn::new(batch.records.column(0))
                .map_err(|_| too_long(&batch, self.max_record))?;
            (0..batch.records.num_rows()).for_each(|row| each(text.text(row)));
        }
        Ok(())
    }

    /// Writes only the `chosen` records. They are numbered from 0, in ascending order. Memory holds
    /// one batch, and the row group that is being written.
    ///
    /// # Errors
    /// The first fault, with its place. A value that can't be restored from its text is a fault,
    /// too, because no auditor could run the plan on it again.
    pub fn write_part(
        &self,
        chosen: &[u64],
        output: &mut (dyn Write + Send),
    ) -> Result<(), TableError> {
        let cut = self.source.cut(0);
        let fields: Vec<Field> =
            self.source.schema().fields().iter().map(|field| field.as_ref().clone()).collect();
        let whole = schema(fields.into_iter());
        let restored = restored_fields(&self.header()).unwrap_or_default();
        let mut sink =
            ParquetSink::new(output, whole.clone(), self.source.compression, cut.group_rows)?;
        let mut batches = self.source.batches(cut.batch_rows)?;
        let mut rest = chosen;
        while let Some(batch) = batches.next_batch()? {
            let end = batch.first + batch.records.num_rows() as u64;
            let (here, after) = rest.split_at(rest.partition_point(|record| *record < end));
            rest = after;
            if here.is_empty() {
                continue;
            }
            let mut keep = vec![false; batch.records.num_rows()];
            here.iter().for_each(|record| keep[(record - batch.first) as usize] = true);
            let part = filter_record_batch(&batch.records, &BooleanArray::from(keep))
                .expect("one entry a row");
            let records = RecordBatch::try_new(whole.clone(), part.columns().to_vec())
                .map_err(|_| declared(batch.first + 1))?;
            self.check_restorable(&restored, &records, here)?;
            sink.write(&records)?;
        }
        sink.finish().map(drop)
    }

    /// Refuses a value that cannot be restored from the bytes of its leaf.
    fn check_restorable(
        &self,
        fields: &[Field],
        records: &RecordBatch,
        numbers: &[u64],
    ) -> Result<(), TableError> {
        let batch = NumberedBatch { records: records.clone(), first: numbers[0], bytes: 0 };
        let mut bytes: Vec<Vec<u8>> = Vec::with_capacity(numbers.len());
        BatchText::new(&batch, self.max_record)?.records(
            batch.first,
            self.max_record,
            |_, record| {
                bytes.push(record.to_vec());
                Ok(())
            },
        )?;
        let bytes: Vec<&[u8]> = bytes.iter().map(Vec::as_slice).collect();
        if restore(fields, &bytes).is_ok() {
            return Ok(());
        }
        for (number, record) in numbers.iter().zip(&bytes) {
            if let Err(column) = restore(fields, &[*record]) {
                let name = fields.get(column).map_or("", |field| field.name());
                return Err(TableError::at_cell(number + 1, column + 1, name, unrestorable()));
            }
        }
        Err(TableError::at_row(batch.first + 1, unrestorable()))
    }
}

/// Writes a file from the bytes of its records' leaves, under their original header.
///
/// # Errors
/// The bytes don't belong to records with that header, or writing fails.
pub fn write_records(
    header: &[u8],
    records: &[&[u8]],
    output: &mut (dyn Write + Send),
) -> Result<(), TableError> {
    let fields = restored_fields(header).ok_or_else(|| TableError::new(unrestorable()))?;
    let batch = restore(&fields, records).map_err(|column| {
        TableError::at_column(
            column + 1,
            fields.get(column).map_or("", |field| field.name()),
            unrestorable(),
        )
    })?;
    let mut sink =
        ParquetSink::new(output, batch.schema(), Compression::UNCOMPRESSED, records.len().max(1))?;
    sink.write(&batch)?;
    sink.finish().map(drop)
}

/// The columns of a header, with the types in which they are restored.
fn restored_fields(header: &[u8]) -> Option<Vec<Field>> {
    let field = |(name, of): (&str, &str)| Some(Field::new(name, text::of_name(of)?, true));
    columns(header)?.into_iter().map(field).collect()
}

/// The restored records, or the index of the first column that cannot be restored.
fn restore(fields: &[Field], records: &[&[u8]]) -> Result<RecordBatch, usize> {
    let all: Option<Vec<Vec<Option<&[u8]>>>> = records.iter().map(|record| cells(record)).collect();
    let all =
        all.filter(|all| all.iter().all(|cells| cells.len() == fields.len())).ok_or(0usize)?;
    let column = |(c, field): (usize, &Field)| -> Result<ArrayRef, usize> {
        let values = all.iter().map(|cells| cells[c]);
        if *field.data_type() == DataType::Binary {
            return Ok(Arc::new(values.collect::<BinaryArray>()));
        }
        let texts: Result<StringArray, _> =
            values.map(|value| value.map(std::str::from_utf8).transpose()).collect();
        text::restore(&texts.map_err(|_| c)?, field.data_type()).ok_or(c)
    };
    let columns = fields.iter().enumerate().map(column).collect::<Result<Vec<_>, _>>()?;
    let records =
        RecordBatch::try_new(schema(fields.iter().cloned()), columns).map_err(|_| 0usize)?;
    Ok(records)
}

fn too_long(batch: &NumberedBatch, limit: usize) -> TableError {
    TableError::at_row(batch.first + 1, Trouble::TooLong { limit })
}

fn declared(row: u64) -> TableError {
    TableError::at_row(
        row,
        Trouble::Parquet(phrase!(
            "a column does not match its declared type",
            "某列与其声明的类型不符"
        )),
    )
}

fn unrestorable() -> Trouble {
    Trouble::Parquet(phrase!(
        "a value does not round-trip through text, so the result could not be verified",
        "某个值无法由其文本形式还原，处理结果将无法核验",
    ))
}

#[cfg(test)]
mod tests {
    use arrow_array::types::{Int8Type, Int64Type};
    use arrow_array::{
        Array, DictionaryArray, Float64Array, Int32Array, ListArray, TimestampMicrosecondArray,
    };
    use proptest::prelude::*;

    use super::*;

    /// A table with one column of each sort: text, numbers, an enumeration, instants (some with
    /// years of five digits), and two columns that no plan releases.
    fn table(rows: &[(Option<String>, Option<i32>, f64, bool)]) -> RecordBatch {
        let ids: StringArray = rows.iter().map(|(id, ..)| id.as_deref()).collect();
        let ages: Int32Array = rows.iter().map(|(_, age, ..)| *age).collect();
        let doses: Float64Array = rows.iter().map(|(_, _, dose, _)| Some(*dose)).collect();
        let sexes: DictionaryArray<Int8Type> =
            rows.iter().map(|(.., male)| if *male { "男" } else { "女" }).collect();
        let seen = rows.iter().map(|(_, age, ..)| age.map(|age| i64::from(age) << 31));
        let seen: TimestampMicrosecondArray = seen.collect();
        let codes = rows.iter().map(|(_, age, ..)| age.map(|age| vec![Some(i64::from(age)), None]));
        let codes = ListArray::from_iter_primitive::<Int64Type, _, _>(codes);
        let scans: BinaryArray =
            rows.iter().map(|(id, ..)| id.as_deref().map(str::as_bytes)).collect();
        let columns: [(&str, ArrayRef); 7] = [
            ("id", Arc::new(ids)),
            ("age", Arc::new(ages)),
            ("dose", Arc::new(doses)),
            ("sex", Arc::new(sexes)),
            ("seen", Arc::new(seen.with_timezone("Asia/Shanghai"))),
            ("codes", Arc::new(codes)),
            ("scan", Arc::new(scans)),
        ];
        let field =
            |(name, array): &(&str, ArrayRef)| Field::new(*name, array.data_type().clone(), true);
        let fields = schema(columns.iter().map(field));
        RecordBatch::try_new(fields, columns.into_iter().map(|(_, array)| array).collect()).unwrap()
    }

    fn file(records: &RecordBatch, group: usize) -> Vec<u8> {
        let mut bytes = Vec::new();
        let mut sink = ParquetSink::new(
            &mut bytes,
            records.schema(),
            Compression::ZSTD(Default::default()),
            group,
        )
        .unwrap();
        sink.write(records).unwrap();
        sink.finish().unwrap();
        bytes
    }

    fn opened(bytes: &[u8]) -> ParquetRecords {
        let mut file = tempfile::tempfile().unwrap();
        file.write_all(bytes).unwrap();
        ParquetRecords::open(file, 1 << 20).unwrap()
    }

    fn records(of: &ParquetRecords) -> Vec<Vec<u8>> {
        let mut all = Vec::new();
        of.each(|number, record| {
            assert_eq!(number, all.len() as u64);
            all.push(record.to_vec());
        })
        .unwrap();
        all
    }

    fn row() -> impl Strategy<Value = (Option<String>, Option<i32>, f64, bool)> {
        (
            prop::option::of("[a-zA-Z0-9 张,\"]{0,6}"),
            prop::option::of(any::<i32>()),
            any::<f64>(),
            any::<bool>(),
        )
    }

    proptest! {
        #![proptest_config(ProptestConfig::with_cases(48))]

        #[test]
        fn a_part_has_the_chosen_records_in_their_order_with_their_types(
            rows in prop::collection::vec(row(), 1..60), group in 1usize..20, keep
                in prop::collection::vec(any::<bool>(), 60),
        ) {
            let whole = opened(&file(&table(&rows), group));
            let chosen: Vec<u64> = (0..whole.count()).filter(|record|
                keep[*record as usize]).collect();
            let (mut part, mut again) = (Vec::new(), Vec::new());
            whole.write_part(&chosen, &mut part).unwrap();
            whole.write_part(&chosen, &mut again).unwrap();
            prop_assert_eq!(&part, &again);
            let (part, all) = (opened(&part), records(&whole));
            prop_assert_eq!(part.source.schema(), whole.source.schema());
            let expected: Vec<Vec<u8>> = chosen.iter().map(|record|
                all[*record as usize].clone()).collect();
            prop_assert_eq!(records(&part), expected);
        }

        #[test]
        fn records_that_were_opened_make_a_file_with_their_leaves(rows
            in prop::collection::vec(row(), 1..40)) {
            let whole = opened(&file(&table(&rows), 7));
            let all = records(&whole);
            let chosen: Vec<&[u8]> = all.iter().step_by(2).map(Vec::as_slice).collect();
            let mut bytes = Vec::new();
            write_records(&whole.header(), &chosen, &mut bytes).unwrap();
            let restored = opened(&bytes);
            prop_assert_eq!(records(&restored), chosen);
            for (before, now)
                in whole.source.schema().fields().iter().zip(restored.source.schema().fields()) {
                prop_assert!(before.data_type() == now.data_type() ||
                    !text::is_readable(before.data_type()));
            }
        }
    }

    #[test]
    fn the_texts_of_a_column_are_told_and_what_has_none_is_named() {
        let rows = [(Some("P1".to_owned()), Some(7), 1.5, true), (None, None, 2.0, false)];
        let whole = opened(&file(&table(&rows), 1));
        assert_eq!(whole.texts("id").unwrap(), ["P1", ""]);
        assert_eq!(whole.texts("age").unwrap(), ["7", ""]);
        let said = |column: &str| whole.texts(column).unwrap_err().to_string();
        assert!(said("codes").contains("list(int64)") && said("patient").contains("`patient`"));
    }

    #[test]
    fn bytes_that_are_no_records_make_no_file() {
        let whole = opened(&file(&table(&[(Some("P1".to_owned()), Some(7), 1.5, true)]), 1));
        let record = records(&whole).remove(0);
        let made = |header: &[u8], record: &[u8]| write_records(header, &[record], &mut Vec::new());
        assert!(made(&whole.header(), &record).is_ok());
        assert!(made(&whole.header(), &record[..record.len() - 1]).is_err());
        assert!(made(&whole.header(), b"").is_err());
        assert!(made(b"no header", &record).is_err());
        let mut cells = cells(&record).unwrap();
        cells[1] = Some(&b"seven"[..]);
        let said =
            made(&whole.header(), &crate::parquet_record::record(cells)).unwrap_err().to_string();
        assert!(said.contains("column 2 `age`") && !said.contains("seven"), "{said}");
    }
}
