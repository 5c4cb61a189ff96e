//! Stage 2: samples every table.

use std::sync::Arc;

use medveil_classifier::Inference;
use medveil_classifier::locator::Purpose;
use medveil_drafting::check::TableSamples;
use medveil_drafting::input_tables::InputTables;
use medveil_drafting::source_dictionary::variables::{VariableSearch, is_named_by};
use medveil_intake::error::DatasetError;
use medveil_intake::source::{Source, open};
use medveil_intake::terms::FileTerms;
use medveil_intake::trial::SourceKey;
use medveil_schema::{Schema, Table};

use super::inputs::Inputs;

/// The inputs with the evidence about their columns.
pub(super) struct Profile<'a> {
    pub(super) inputs: Inputs<'a>,
    /// `None` if the run is given a complete schema, or reads selected records.
    pub(super) inference: Option<Inference>,
    /// The values with which the release is compared.
    pub(super) samples: Arc<TableSamples>,
}

impl<'a> Profile<'a> {
    pub(super) fn new(mut inputs: Inputs<'a>, purpose: Purpose) -> Result<Self, DatasetError> {
        let request = inputs.request;
        // A run that has withheld an unreadable file starts again, with the same sources.
        for source in &mut inputs.sources.files {
            source.located = None;
            source.shape = None;
        }
        let is_given = request.study.extract().is_some_and(|given| given.is_final());
        if is_given || request.is_partial() {
            return Ok(Profile { inputs, inference: None, samples: Arc::default() });
        }
        let Some((cache, sources)) = inputs.cache() else {
            let (inference, samples) = sample(&mut inputs, purpose)?;
            return Ok(Profile { inputs, inference: Some(inference), samples: Arc::new(samples) });
        };

        let key = ProfileKey {
            sources,
            given: request.study.extract().map(|extract| extract.schema().clone()),
            remembered: inputs
                .record
                .map(|record| record.dictionary().to_vec())
                .unwrap_or_default(),
            named_headers: named_headers(&inputs)?,
        };
        let kept = cache.get_or_try(key, |_| {
            let (inference, samples) = sample(&mut inputs, purpose)?;
            let (samples, sources) = (Arc::new(samples), inputs.sources.files.clone());
            Ok::<_, DatasetError>(KeptProfile { inference, samples, sources })
        })?;
        for (source, sampled) in inputs.sources.files.iter_mut().zip(&kept.sources) {
            source.located.clone_from(&sampled.located);
            source.shape.clone_from(&sampled.shape);
        }
        let inference = Some(kept.inference.clone());
        Ok(Profile { inputs, inference, samples: Arc::clone(&kept.samples) })
    }
}

/// Reads every table, and notes in its source where the variables are.
fn sample(
    inputs: &mut Inputs<'_>,
    purpose: Purpose,
) -> Result<(Inference, TableSamples), DatasetError> {
    let (request, job) = (inputs.request, inputs.job);
    let mut samples = TableSamples::default();
    // A review may question any entry, so it guesses them all.
    let confirmed = request.study.extract().map(|extract| extract.schema());
    let confirmed = confirmed.filter(|_| purpose == Purpose::Release);
    let tables = InputTables::of_run(request, &inputs.sources.files, job).trusting(confirmed);
    let mut inference = tables.profile(&mut |file, profile| samples.add(file, profile))?;

    let given = request.study.extract().map(|extract| extract.schema().described_tables());
    let search = VariableSearch {
        purpose,
        confirmed,
        plan: Some(request.plan),
        given: given.as_deref().unwrap_or_default(),
        remembered: inputs.record.map(|record| record.dictionary()).unwrap_or_default(),
    };
    let own_job = |source: &Source| FileTerms::new(request, source, job).job(job);
    search.run(&mut inputs.sources.files, &own_job, &mut inference, &mut samples)?;
    Ok((inference, samples))
}

/// All that the search for variables asks of the plan.
fn named_headers(inputs: &Inputs<'_>) -> Result<Vec<Vec<bool>>, DatasetError> {
    let (request, job) = (inputs.request, inputs.job);
    let of_source = |source: &Source| {
        let job = &FileTerms::new(request, source, job).job(job);
        // The pass that reads a malformed table reports its fault.
        let headers = medveil_table::names(open(source)?, job).unwrap_or_default();
        let is_named = |header: &String| is_named_by(request.plan, source, header);
        Ok(headers.iter().map(is_named).collect())
    };
    inputs.sources.files.iter().map(of_source).collect()
}

/// All that the profile of a trial depends on.
#[derive(PartialEq)]
struct ProfileKey {
    sources: Vec<SourceKey>,
    given: Option<Schema>,
    remembered: Vec<Table>,
    /// For each source, whether a rule of the plan names each of its headers.
    named_headers: Vec<Vec<bool>>,
}

struct KeptProfile {
    inference: Inference,
    samples: Arc<TableSamples>,
    /// With the places of their variables.
    sources: Vec<Source>,
}
