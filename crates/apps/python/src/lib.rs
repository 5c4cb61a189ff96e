//! The compiled part of the Python package `medveil`.
//!
//! **Internal:** it serves Medveil's own crates, and is not designed for other programs.
//!
//! The package itself is in `python/medveil`: it has the functions and classes that people use. It
//! calls `run` with the name of a task, and its options and answer as JSON. Tables come and go by
//! Arrow's C interface.
//!
//! - `tasks` has one file for each task.
//! - `inputs` lays tables out for the engine in the `types` of Parquet, and `arrow` passes them
//!   over the border. `frame` reads those that stay in memory.
//! - `background` runs a task without Python's lock, and `fault` makes exceptions.
//! - `cluster` runs a task on tables that lie on Spark.

mod arrow;
mod background;
mod cluster;
mod fault;
mod frame;
mod inputs;
mod tasks;
mod types;

use std::path::PathBuf;
use std::sync::Arc;

// It has no code, and only enables features of other crates.
#[cfg(feature = "shared-build")]
use medveil_workspace_features as _;
use pyo3::prelude::*;
use pyo3::types::PyCapsule;

/// Runs a task. Each of `tables` has a name and a stream of Arrow, and says whether it is in
/// memory. `paths` are files and folders. With a `cluster`, which is its settings and the function
/// that runs its jobs, each table is the beginning of a table on Spark.
///
/// # Errors
/// `DataError` and `Refused`, whose messages contain no value of the data.
#[pyfunction]
fn run(
    py: Python<'_>,
    task: &str,
    options: &str,
    tables: Vec<(String, Bound<'_, PyAny>, bool)>,
    paths: Vec<PathBuf>,
    cluster: Option<(String, Bound<'_, PyAny>)>,
) -> PyResult<String> {
    let task = tasks::Task::read(task, options)?;
    let tables = arrow::streams(tables)?;
    let (settings, jobs) = cluster.unzip();
    let (driver, requests) = settings.as_deref().map(cluster::Driver::new).transpose()?.unzip();
    background::run(py, requests.zip(jobs), |cancelled| {
        let inputs = inputs::Inputs::new(tables, paths, driver.map(Arc::new), cancelled)?;
        task.run(&inputs, cancelled).map_err(|fault| inputs.renamed(fault))
    })
}

/// Runs one task of a step on Spark. Returns its messages, and the records that it releases.
#[pyfunction]
fn serve<'py>(
    py: Python<'py>,
    options: &str,
    command: &[u8],
    table: Option<Bound<'py, PyCapsule>>,
    file: &[u8],
) -> PyResult<(cluster::Sent, Option<Bound<'py, PyCapsule>>)> {
    let worker: cluster::Worker = serde_json::from_str(options).map_err(fault::Fault::data)?;
    let table = table.as_ref().map(arrow::stream).transpose()?;
    let (sent, released) =
        background::run(py, None, |cancelled| worker.serve(command, table, file, cancelled))?;
    Ok((sent, released.map(|records| arrow::capsule_of(py, records)).transpose()?))
}

/// Compresses and encrypts a message between Spark's tasks.
#[pyfunction]
fn seal(secret: &str, content: &[u8]) -> PyResult<Vec<u8>> {
    Ok(cluster::post::seal(secret, content).map_err(fault::Fault::coded)?)
}

/// Reverses `seal`.
#[pyfunction]
fn unseal(secret: &str, sealed: &[u8]) -> PyResult<Vec<u8>> {
    Ok(cluster::post::unseal(secret, sealed.to_vec()).map_err(fault::Fault::coded)?)
}

/// A table of a release, which is a file of Parquet, as a stream of Arrow.
#[pyfunction]
fn read(py: Python<'_>, path: PathBuf) -> PyResult<Bound<'_, PyCapsule>> {
    arrow::capsule(py, &path)
}

/// The compiled part of `medveil`.
#[pymodule]
fn _native(module: &Bound<'_, PyModule>) -> PyResult<()> {
    match std::env::var("MEDVEIL_VECTORS").as_deref() {
        Ok("off") => medveil_lanes::refuse(),
        Ok("avx2") => medveil_lanes::refuse_avx512(),
        _ => {}
    }
    module.add_function(wrap_pyfunction!(run, module)?)?;
    module.add_function(wrap_pyfunction!(read, module)?)?;
    module.add_function(wrap_pyfunction!(serve, module)?)?;
    module.add_function(wrap_pyfunction!(seal, module)?)?;
    module.add_function(wrap_pyfunction!(unseal, module)?)?;
    module.add("__version__", env!("CARGO_PKG_VERSION"))?;
    fault::add(module)
}
