//! Measures the risk of a table as it is.

use medveil_deid_core::assess::{Assessment, Assessor};
use medveil_deid_core::error::TableError;
use medveil_deid_core::job::Job;

use crate::assess::{Attributes, observe, of_population, spec_as_it_stands};
use crate::input::TableInput;
use crate::reader::TableReader;

/// Measures a table. `attributes` says which columns are quasi-identifiers and which are sensitive.
/// The first result describes how the table is written.
///
/// # Errors
/// The first fault in the order of the file.
pub fn measure(
    input: TableInput<'_>,
    attributes: &Attributes<'_>,
    job: &Job<'_>,
) -> Result<(String, Assessment), TableError> {
    observe_all(input, attributes, None, job)
}

/// Counts the equivalence classes of `sample` in a table of its population. It uses the
/// quasi-identifiers by which the sample was measured.
///
/// # Errors
/// The first fault in the order of the file.
pub fn count_in(
    input: TableInput<'_>,
    sample: &Assessment,
    job: &Job<'_>,
) -> Result<Assessment, TableError> {
    let subject = sample.subject.as_deref();
    let attributes =
        Attributes { quasi_identifiers: &sample.quasi_identifiers, sensitive: &[], subject };
    Ok(observe_all(input, &attributes, Some(sample), job)?.1)
}

fn observe_all(
    input: TableInput<'_>,
    attributes: &Attributes<'_>,
    sample: Option<&Assessment>,
    job: &Job<'_>,
) -> Result<(String, Assessment), TableError> {
    let mut table = TableReader::open(input, job)?;
    let names = table.names().to_vec();
    let attributes = &of_population(attributes, sample, &names);
    let found = || match sample {
        None => table.with_head(job, |head| head.subject()),
        Some(_) => Ok(None),
    };
    let spec = spec_as_it_stands(&names, attributes, found)?;
    let mut assessor = match sample {
        Some(sample) => Assessor::of_population(spec.clone(), sample),
        None => Assessor::new(spec.clone()),
    };
    let followed = assessor.followed();
    table.read(
        &[],
        job,
        |rows| Ok(observe(&spec, &followed, rows, rows.first)),
        |part, bytes| {
            assessor.absorb(part);
            (job.progress)(bytes);
            Ok(())
        },
    )?;
    Ok((table.describe(), assessor.finish_counted()))
}
