//! Releases files of FHIR resources, and reads them for the checker.

use std::collections::BTreeSet;
use std::path::PathBuf;
use std::sync::Arc;

use medveil_decisions::ContentTally;
use medveil_decisions::fields::FieldReader;
use medveil_deid_core::assess::{Assessment, Assessor};
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::flat::Sink;
use medveil_deid_core::identity::{Identifier, PatientIndex};
use medveil_deid_core::job::Job;
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::Unmatched;
use medveil_deid_core::relabel::Labeller;
use medveil_fhir::recode::Recoder;
use medveil_fhir::{
    ConditionalReferences, Diagnostics, FhirExecutor, FhirFields, FhirFileError, FhirRules,
    WITHHELD_NOTICE, demographics,
};
use medveil_intake::error::DatasetError;
use medveil_intake::formats::FormatError;
use medveil_intake::formats::resources::is_ndjson;
use medveil_intake::request::Request;
use medveil_intake::source::{Source, content};
use medveil_report::Warning;
use medveil_words::Words;

use super::content_report;
use crate::account::assessor_of_patients;
use crate::recoding::RecodableFormat;
use crate::records::reading::{FormatReading, Records};
use crate::records::{FormatPatients, RecordFormat, SourceChanges, SourceTask, ValuesByRule};

/// The resources of a release that is checked.
pub(crate) struct ResourceReading {
    rules: FhirRules,
    sources: BTreeSet<PathBuf>,
    is_part: bool,
    is_recoded: bool,
}

impl FormatReading for ResourceReading {
    fn records<'a>(
        &'a self,
        file: &'a Source,
        job: &'a Job<'a>,
    ) -> Result<Records<'a>, FormatError> {
        // The notice in the file of a withheld resource is no record.
        let may_be_notice = !is_ndjson(file) && !self.sources.contains(&file.path);
        let records = medveil_fhir::read_records(file.content()?, is_ndjson(file), job);
        Ok(Box::new(records.filter_map(move |record| match record {
            Ok(record) if may_be_notice && record.trim_ascii() == WITHHELD_NOTICE.as_bytes() => {
                None
            }
            record => Some(record.map_err(FormatError::from)),
        })))
    }

    fn fields<'a>(&'a self, source: &'a Source) -> Box<dyn FieldReader + 'a> {
        let fields = FhirFields::new(&self.rules, source.reads_hidden_text());
        Box::new(fields.of_part(self.is_part).recoded(self.is_recoded))
    }
}

/// The resources of a run.
pub(crate) struct ResourceRun {
    executor: FhirExecutor,
    index: Option<Arc<PatientIndex>>,
    patients: Assessor,
    diagnostics: Diagnostics,
    content: ContentTally,
    /// Warnings about all files, which are reported with the first.
    warnings: Vec<Warning>,
}

impl ResourceRun {
    pub(crate) fn new(request: &Request<'_>) -> Result<ResourceRun, DatasetError> {
        Ok(ResourceRun {
            executor: FhirExecutor::new(request.plan, request.study)?,
            index: request.study.patients().cloned(),
            patients: assessor_of_patients(demographics::spec(), request),
            diagnostics: Diagnostics::default(),
            content: ContentTally::default(),
            warnings: Vec::new(),
        })
    }
}

impl RecodableFormat for ResourceRun {
    fn attributes(&self) -> Vec<(&'static str, Kind)> {
        medveil_fhir::ATTRIBUTES.into()
    }

    fn measured_attributes(&self) -> Vec<(&'static str, Kind)> {
        [self.attributes(), vec![("Patient.extension", Kind::Ethnicity)]].concat()
    }

    fn want_only_extremes(&mut self, only: bool) {
        self.executor.wants_only_extremes = only;
    }

    fn rebind(&mut self, request: &Request<'_>, is_recoded: bool) -> Result<(), DatasetError> {
        Ok(self.executor.rebind(request.plan, request.study, is_recoded)?)
    }

    fn set_recoder(&mut self, recoder: Option<Recoder>) {
        let index = self.index.clone();
        self.executor.recoder = recoder.map(|recoder| -> Recoder {
            Arc::new(move |id: &str, values: &mut [String]| {
                let patient = index.as_ref().and_then(|all| all.patient(&Identifier::resource(id)));
                recoder(patient.unwrap_or(id), values);
            })
        });
    }

    fn set_sink(&mut self, sink: Option<Sink>) {
        self.executor.set_sink(sink);
    }

    fn dry_run(
        &self,
        _: &Request<'_>,
        source: &Source,
        keys: &FileKeys,
        job: &Job<'_>,
    ) -> Result<bool, DatasetError> {
        let (lines, reads_hidden) = (is_ndjson(source), source.reads_hidden_text());
        medveil_fhir::dry_run(content(source)?, lines, reads_hidden, &self.executor, keys, job)
            .map_err(|error| in_source(source, error))
    }
}

impl RecordFormat for ResourceRun {
    fn set_labeller(&mut self, labeller: Labeller) {
        self.executor.set_labeller(labeller);
    }

    fn recodable(&mut self) -> Option<&mut dyn RecodableFormat> {
        Some(self)
    }

    fn prepare(
        &mut self,
        _: &Request<'_>,
        sources: &[&Source],
        job: &Job<'_>,
    ) -> Result<(), DatasetError> {
        let references = resolve(sources, self.executor.rules(), job)?;
        self.warnings.extend(unresolved(&references));
        self.executor.follow(references);
        Ok(())
    }

    fn release(
        &mut self,
        task: &SourceTask<'_>,
        job: &Job<'_>,
    ) -> Result<SourceChanges, DatasetError> {
        let SourceTask { request, source, keys, .. } = task;
        let (suite, lines) = (request.study.suite(), is_ndjson(source));
        let (executor, patients) = (&self.executor, &mut self.patients);
        let (reads_hidden, hidden_before) =
            (source.reads_hidden_text(), executor.content().hidden_texts);
        let mut account = task.account();
        let done = task.write(lines, job, |input, outgoing, order| {
            medveil_fhir::deidentify_to(
                outgoing,
                order,
                input,
                lines,
                reads_hidden,
                executor,
                suite,
                keys,
                patients,
                &mut account,
                job,
            )
            .map_err(|error| in_source(source, error))
        })?;
        self.diagnostics.add(&done.diagnostics);
        self.content.add(account.content());

        let has_hidden = self.executor.content().hidden_texts > hidden_before;
        let (warning, advice) = source.unanswered_text(has_hidden).unzip();
        self.warnings.extend(warning);
        Ok(SourceChanges {
            format: done.format,
            rules: with_unreadable(account.finish().to_list(), &done.diagnostics),
            otherwise: match request.plan.head.unmatched {
                Unmatched::Drop => ("no rule", "drop"),
                Unmatched::Keep => ("no rule", "keep"),
            },
            loss: done.diagnostics.loss(),
            input: done.input,
            output: done.output,
            dropped: done.dropped,
            dropped_records: done.dropped_records,
            origins: None,
            losses: Vec::new(),
            warnings: std::mem::take(&mut self.warnings),
            notes: Vec::from_iter(advice),
        })
    }

    fn warnings(&self) -> Vec<Warning> {
        let unknown_types = self.diagnostics.unknown_types;
        content_report::fhir_warnings(&self.content, &self.executor.content(), unknown_types)
    }

    fn finish(self: Box<Self>) -> FormatPatients {
        FormatPatients {
            name: "fhir patients",
            path: "Patient",
            format: "fhir r4",
            assessment: Assessment {
                identified: self.executor.kept_identifiers(),
                ..self.patients.finish()
            },
            met: self.diagnostics.met,
        }
    }
}

/// Finds the targets of the conditional references in all sources.
fn resolve(
    sources: &[&Source],
    rules: &FhirRules,
    job: &Job<'_>,
) -> Result<ConditionalReferences, DatasetError> {
    let mut references = ConditionalReferences::default();
    for source in sources.iter().filter(|source| !source.outline.lacks_searches) {
        references
            .collect(content(source)?, is_ndjson(source), job)
            .map_err(|error| in_source(source, error))?;
    }
    if references.is_empty() {
        return Ok(references);
    }
    for source in sources {
        references
            .resolve(content(source)?, is_ndjson(source), rules, job)
            .map_err(|error| in_source(source, error))?;
    }
    Ok(references)
}

/// Whether the rules release a trait of any patient.
fn has_traits(sources: &[&Source], rules: &FhirRules, job: &Job<'_>) -> Result<bool, DatasetError> {
    let mut fields = FhirFields::new(rules, false);
    for source in sources {
        for record in medveil_fhir::read_records(content(source)?, is_ndjson(source), job) {
            if fields.has_traits(&record.map_err(|error| in_source(source, error))?) {
                return Ok(true);
            }
        }
    }
    Ok(false)
}

/// Tells apart the removed values that their actions could not read.
fn with_unreadable(mut rules: ValuesByRule, diagnostics: &Diagnostics) -> ValuesByRule {
    for (rule, counts) in &mut rules {
        let unreadable = rule.and_then(|rule| diagnostics.unreadable.get(rule));
        counts.invalid = counts.removed.min(unreadable.copied().unwrap_or_default());
        counts.removed -= counts.invalid;
    }
    rules
}

fn in_source(source: &Source, error: FhirFileError) -> DatasetError {
    DatasetError::Fhir { file: source.path.display().to_string(), error }
}

fn unresolved(references: &ConditionalReferences) -> Option<Warning> {
    let count = references.unresolved();
    let words = Words {
        en: format!(
            "identifiers in FHIR references that match no resource of the input, or several: \
             {count}; these references remain searches"
        ),
        zh: format!("FHIR 引用中有 {count} 个标识符在输入中没有唯一对应的资源，这些引用仍为检索式"),
    };
    (count > 0).then_some(Warning { code: "references-unresolved", words })
}

impl ResourceReading {
    pub(super) fn new(
        request: &Request<'_>,
        sources: &[&Source],
        job: &Job<'_>,
    ) -> Result<Self, DatasetError> {
        // A node's part may be outside its recoded release, which only a patient's trait rules out.
        let (plan, study) = (request.plan, request.study);
        let is_recoded = plan.recodes_locally()
            && (!request.is_partial()
                || has_traits(sources, &FhirRules::new(plan, study, true)?, job)?);
        let mut rules = FhirRules::new(plan, study, is_recoded)?;
        rules.follow(resolve(sources, &rules, job)?);
        Ok(ResourceReading {
            rules,
            sources: sources.iter().map(|source| source.path.clone()).collect(),
            is_part: request.is_partial(),
            is_recoded,
        })
    }
}
