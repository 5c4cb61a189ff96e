//! Maps a source as `medveil omop map` does, to measure that without building a node.
//!
//! ```sh
//! cargo run --release -p medveil-omop --example map -- extract/ synth mapped/
//! ```

use std::error::Error;
use std::io::Write as _;
use std::os::unix::fs::DirBuilderExt as _;
use std::sync::atomic::AtomicBool;

use medveil_deid_core::csv::dialect::Hints;
use medveil_deid_core::job::Job;
use medveil_omop::Mapping;
use medveil_scratch::Storage;

fn main() -> Result<(), Box<dyn Error>> {
    let arguments = Vec::from_iter(std::env::args().skip(1));
    let [source, mapping, out] = &arguments[..] else {
        return Err("usage: map SOURCE MAPPING OUT".into());
    };
    let job = Job {
        threads: std::thread::available_parallelism()?,
        memory: 128_000_000,
        max_record: 4_000_000,
        hints: Hints::default(),
        cancelled: &AtomicBool::new(false),
        progress: &|_| (),
    };
    std::fs::DirBuilder::new().mode(0o700).create(out)?;
    let mapped = Mapping::load(mapping)
        .and_then(|mapping| {
            medveil_omop::map(&[source.into()], &mapping, out.as_ref(), &Storage::Plain, &job)
        })
        .map_err(|error| error.to_string())?;
    for line in mapped.coverage.lines().iter().chain(&mapped.balance.lines()) {
        writeln!(std::io::stdout(), "{line}")?;
    }
    Ok(())
}
