//! Tables that cross the border to Python, by [Arrow's C stream interface][1].
//!
//! [1]: https://arrow.apache.org/docs/format/CStreamInterface.html

use std::ffi::CStr;
use std::fs::File;
use std::path::Path;

use arrow_array::RecordBatchReader;
use arrow_array::ffi_stream::{FFI_ArrowArrayStream, RecordBatchStreamReader};
use parquet::arrow::arrow_reader::ParquetRecordBatchReaderBuilder;
use pyo3::prelude::*;
use pyo3::types::PyCapsule;

use crate::fault::Fault;
use crate::inputs::Table;

/// The name that the interface gives to capsules with a stream.
const NAME: &CStr = c"arrow_array_stream";

/// The records of a caller's table.
pub enum Records {
    Stream(RecordBatchStreamReader),
    /// A function that starts a query. A DuckDB connection allows only one open result.
    Query(Py<PyAny>),
}

impl Records {
    pub fn open(self) -> Result<RecordBatchStreamReader, Fault> {
        match self {
            Records::Stream(stream) => Ok(stream),
            Records::Query(start) => Python::attach(|py| {
                let capsule = start.into_bound(py).call0();
                let started = capsule.and_then(|it| stream(it.cast::<PyCapsule>()?));
                // The database's message may quote a value.
                started.map_err(|_| Fault::data("the query failed; run it alone to see why"))
            }),
        }
    }
}

/// Takes the streams out of their capsules.
pub fn streams(tables: Vec<(String, Bound<'_, PyAny>, bool)>) -> PyResult<Vec<Table>> {
    let mut taken = Vec::new();
    for (name, given, is_in_memory) in tables {
        let records = match given.cast::<PyCapsule>() {
            Ok(capsule) => Records::Stream(stream(capsule)?),
            Err(_) => Records::Query(given.clone().unbind()),
        };
        taken.push(Table { name, records, is_in_memory });
    }
    Ok(taken)
}

#[expect(unsafe_code, reason = "the interface passes pointers")]
pub fn stream(capsule: &Bound<'_, PyCapsule>) -> PyResult<RecordBatchStreamReader> {
    let pointer = capsule.pointer_checked(Some(NAME))?.cast::<FFI_ArrowArrayStream>();
    // SAFETY: A capsule of this name holds a stream. It is moved out, and a released one is left,
    // which the capsule then does not release again.
    let stream = unsafe { FFI_ArrowArrayStream::from_raw(pointer.as_ptr()) };
    // The library's message may quote a value.
    RecordBatchStreamReader::try_new(stream).map_err(|_| {
        Fault::data("the table's columns cannot be read by Arrow's C interface").into()
    })
}

/// A file of Parquet as a stream in a capsule.
pub fn capsule<'py>(py: Python<'py>, path: &Path) -> PyResult<Bound<'py, PyCapsule>> {
    let name = path.display();
    let file = File::open(path).map_err(|error| Fault::data(format!("{name}: {error}")))?;
    let reader = ParquetRecordBatchReaderBuilder::try_new(file).and_then(|it| it.build());
    let reader = reader.map_err(|_| Fault::data(format!("{name}: no file of Parquet")))?;
    capsule_of(py, reader)
}

/// A stream in a capsule.
pub fn capsule_of(
    py: Python<'_>,
    reader: impl RecordBatchReader + Send + 'static,
) -> PyResult<Bound<'_, PyCapsule>> {
    PyCapsule::new_with_value(py, FFI_ArrowArrayStream::new(Box::new(reader)), NAME)
}
