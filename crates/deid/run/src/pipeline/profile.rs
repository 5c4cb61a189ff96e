//! Stage 2: samples every table.

use medveil_schema::Inference;
use medveil_schema::locator::Purpose;

use super::inputs::Inputs;
use crate::check::TableSamples;
use crate::error::DatasetError;
use crate::schema::InputTables;
use crate::source::Source;
use crate::source_dictionary::variables::VariableSearch;
use crate::terms::FileTerms;

/// The inputs with the evidence about their columns.
pub(super) struct Profile<'a> {
    pub(super) inputs: Inputs<'a>,
    /// `None` if the run is given a complete schema, or reads selected records.
    pub(super) inference: Option<Inference>,
    /// The values with which the release is compared.
    pub(super) samples: TableSamples,
}

impl<'a> Profile<'a> {
    pub(super) fn new(inputs: Inputs<'a>, purpose: Purpose) -> Result<Self, DatasetError> {
        let (request, job) = (inputs.request, inputs.job);
        // A run that has withheld an unreadable file starts again, with the same sources.
        for source in &mut inputs.sources.files {
            source.located = None;
            source.shape = None;
        }
        let is_given = request.study.extract().is_some_and(|given| given.is_final());
        let mut samples = TableSamples::default();
        let inference = if !is_given && !request.is_partial() {
            // A review may question any entry, so it guesses them all.
            let confirmed = request.study.extract().map(|extract| extract.schema());
            let confirmed = confirmed.filter(|_| purpose == Purpose::Release);
            let tables =
                InputTables::of_run(request, &inputs.sources.files, job).trusting(confirmed);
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
            Some(inference)
        } else {
            None
        };
        Ok(Profile { inputs, inference, samples })
    }
}
