//! `medveil assess`.

use std::time::Instant;

use medveil_deid_core::plan::ReleaseModel;
use medveil_deid_core::risk::Population;
use medveil_run as dataset;
use medveil_table::Attributes;
use serde_json::json;

use super::{job, total_size};
use crate::args::{AssessArgs, ReleaseModelArg};
use crate::console::Console;
use crate::failure::Failure;
use crate::resources::Resources;
use crate::signals::interruptible;

/// Measures the risk of a table without changing it.
pub fn run(args: &AssessArgs, console: &Console) -> Result<(), Failure> {
    let start = Instant::now();
    let cancelled = interruptible();
    let inputs: Vec<_> = [&args.input].into_iter().chain(&args.population_table).cloned().collect();
    let bar = console.progress(total_size(&inputs));
    let progress = |bytes| bar.inc(bytes);
    let model = match args.release_model {
        ReleaseModelArg::Public => ReleaseModel::Public,
        ReleaseModelArg::Controlled => ReleaseModel::Controlled,
        ReleaseModelArg::Enclave => ReleaseModel::Enclave,
    };
    let job = job(&args.run, &cancelled, &progress);
    let attributes = Attributes {
        quasi_identifiers: &args.quasi_identifiers,
        sensitive: &args.sensitive,
        subject: args.subject.as_deref(),
    };
    let size = args.population.map(Population::Size);
    let population = size.or(args.sampling_fraction.map(Population::Fraction));
    let assessed = dataset::measure(&args.input, &attributes, &job).and_then(|assessed| {
        match (population, &args.population_table) {
            (Some(population), _) => assessed.in_population(population),
            (None, Some(table)) => assessed.in_table(table, &job),
            (None, None) => Ok(assessed),
        }
    });
    bar.finish_and_clear();
    let assessed = assessed?;
    for note in dataset::notes_on_format(assessed.format()) {
        console.note(console.text(&note.en, &note.zh));
    }
    if args.json {
        return console.json(
            &json!({ "assessment": assessed.figures(model), "resources": Resources::since(start) }),
        );
    }
    for line in assessed.lines(model, console.lang() == crate::console::Lang::Zh) {
        console.print(line)?;
    }
    Ok(())
}
