//! Parquet timestamps with fractions of a second.

use std::fs::File;
use std::sync::Arc;
use std::sync::atomic::AtomicBool;

use arrow_array::cast::AsArray;
use arrow_array::types::TimestampMicrosecondType;
use arrow_array::{ArrayRef, RecordBatch, StringArray, TimestampMicrosecondArray};
use medveil_deid_core::plan::{Plan, builtin};
use parquet::arrow::ArrowWriter;
use parquet::arrow::arrow_reader::ParquetRecordBatchReader;

use crate::common::runs;

const DAY: i64 = 86_400_000_000;

#[test]
fn a_fraction_of_a_second_goes_with_the_time_of_day() {
    let patients = StringArray::from_iter_values((0..20).map(|row| format!("P{}", 4100 + row)));
    let times = (0..20).map(|row| 19_800 * DAY + 31_000_000_000 + row % 3 * 250_010);
    let times = TimestampMicrosecondArray::from_iter_values(times);
    let columns: [(&str, ArrayRef); 2] =
        [("patient_id", Arc::new(patients)), ("admit_time", Arc::new(times))];
    let batch = RecordBatch::try_from_iter(columns).unwrap();
    let folder = tempfile::tempdir().unwrap();
    let (inputs, out) = ([folder.path().join("visits.parquet")], folder.path().join("out"));
    let file = File::create(&inputs[0]).unwrap();
    let mut writer = ArrowWriter::try_new(file, batch.schema(), None).unwrap();
    writer.write(&batch).unwrap();
    writer.close().unwrap();

    let plan = Plan::from_toml(builtin::text("gbt-37964-controlled").unwrap()).unwrap();
    runs::release(&plan, "s", [1; 32], &inputs, &out, &runs::job(&AtomicBool::new(false)));
    let file = File::open(out.join("visits.parquet")).unwrap();
    let released = ParquetRecordBatchReader::try_new(file, 100).unwrap().next().unwrap().unwrap();
    let times = released["admit_time"].as_primitive::<TimestampMicrosecondType>();
    assert_eq!(times.iter().flatten().filter(|time| time % DAY == 0).count(), 20);
}
