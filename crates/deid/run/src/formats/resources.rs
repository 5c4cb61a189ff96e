//! Files of FHIR resources. A record is a line of NDJSON or a whole file, with a resource or a
//! Bundle.

use std::collections::BTreeSet;
use std::io::{BufRead as _, BufReader, Read as _};
use std::path::{Path, PathBuf};
use std::sync::Arc;

use medveil_decisions::ContentTally;
use medveil_decisions::fields::FieldReader;
use medveil_deid_core::assess::{Assessment, Assessor};
use medveil_deid_core::detect;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::flat::Sink;
use medveil_deid_core::identity::{Identifier, PatientIndex};
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::Unmatched;
use medveil_deid_core::relabel::Labeller;
use medveil_deid_core::study::{Prf, Suite};
use medveil_documents::MAX_SIZE;
use medveil_errors::Message;
use medveil_fhir::recode::Recoder;
use medveil_fhir::{
    ConditionalReferences, Diagnostics, FhirExecutor, FhirFields, FhirFileError, FhirRules,
    Outline, WITHHELD_NOTICE, demographics, owner,
};
use medveil_report::Warning;
use medveil_scratch::{Content, Storage};
use medveil_table::Written;
use medveil_words::Words;

use super::contract::{Extent, Facts, FileFormat, FormatReading, Records, Structure};
use super::layout::{Layout, RecordAccess, RecordFault, RecordIndex, write_chosen};
use super::recognise::UnknownFile;
use super::{FormatError, content_report};
use crate::account::assessor_of_patients;
use crate::error::DatasetError;
use crate::recoding::RecodableFormat;
use crate::records::{FormatPatients, RecordFormat, SourceChanges, SourceTask, ValuesByRule};
use crate::request::Request;
use crate::source::{Source, SourceError, content};

/// FHIR in JSON.
#[derive(Debug)]
pub(super) struct FhirFiles {
    /// Whether each line is a record.
    pub(super) lines: bool,
}

impl FileFormat for FhirFiles {
    fn facts(&self) -> &'static Facts {
        if self.lines { &LINES } else { &WHOLE }
    }

    fn recognises(&self, file: &UnknownFile<'_>) -> Result<bool, SourceError> {
        let shown = || file.shown();
        if matches!(file.head, [0xff, 0xfe, b'{' | b'[', 0, ..] | [0xfe, 0xff, 0, b'{' | b'[', ..])
        {
            return Err(SourceError::WideJson { path: shown() });
        }
        match file.text() {
            text @ [b'{', ..] => Ok(self.lines == (file.ends_in(LINES.endings) || has_lines(text))),
            // A table may begin like this as well: `[id],[name]`.
            [b'[', rest @ ..] => match rest.trim_ascii_start() {
                [b'{' | b'[' | b']', ..] => Err(SourceError::Array { path: shown() }),
                _ if file.ends_in(WHOLE.endings) || file.ends_in(LINES.endings) => {
                    Err(SourceError::NotFhir { path: shown() })
                }
                _ => Ok(false),
            },
            _ => Ok(false),
        }
    }

    fn is_described(&self, description: &str) -> bool {
        description == if self.lines { "fhir r4 (ndjson)" } else { "fhir r4 (json)" }
    }

    fn scan(
        &self,
        source: &Source,
        options: detect::Options,
        job: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), FormatError> {
        Ok(medveil_fhir::scan_file(source.content()?, self.lines, options, job)?)
    }

    fn scan_checked(
        &self,
        source: &Source,
        options: detect::Options,
        job: &Job<'_>,
        damaged: &mut dyn FnMut(&str, Message),
    ) -> Result<(String, Vec<ColumnFinding>), FormatError> {
        let mut report = |error| damaged(&source.name, error);
        Ok(medveil_fhir::scan_checked(source.content()?, self.lines, options, job, &mut report)?)
    }

    fn hash(
        &self,
        source: &Source,
        _: Written<'_>,
        leaves: &Prf,
        suite: Suite,
        job: &Job<'_>,
    ) -> Result<Option<Side>, FormatError> {
        Ok(Some(medveil_fhir::hash_file_under(leaves, source.content()?, self.lines, suite, job)?))
    }

    fn begin(
        &self,
        request: &Request<'_>,
        _: &Job<'_>,
    ) -> Result<Option<Box<dyn RecordFormat>>, DatasetError> {
        Ok(Some(Box::new(ResourceRun::new(request)?)))
    }

    fn reading(
        &self,
        request: &Request<'_>,
        sources: &[&Source],
        job: &Job<'_>,
    ) -> Result<Option<Box<dyn FormatReading>>, DatasetError> {
        // A node's part may be outside its recoded release, which only a patient's trait rules out.
        let (plan, study) = (request.plan, request.study);
        let is_recoded = plan.recodes_locally()
            && (!request.is_partial()
                || has_traits(sources, &FhirRules::new(plan, study, true)?, job)?);
        let mut rules = FhirRules::new(plan, study, is_recoded)?;
        rules.follow(resolve(sources, &rules, job)?);
        Ok(Some(Box::new(ResourceReading {
            rules,
            sources: sources.iter().map(|source| source.path.clone()).collect(),
            is_part: request.is_partial(),
            is_recoded,
        })))
    }

    fn access(&'static self) -> Option<&'static dyn RecordAccess> {
        Some(self)
    }
}

const LINES: Facts = Facts {
    name: "FHIR",
    endings: &["ndjson", "jsonl"],
    structure: Structure::Resources,
    // Lines are numbered from 1.
    first_record: 1,
    may_mix_patients: true,
    as_table: "FHIR as a single table",
    ..Facts::USUAL
};

const WHOLE: Facts =
    Facts { endings: &["json"], extent: Extent::Single, is_named_after_patients: true, ..LINES };

/// Whether the first line is a complete resource, and more follows. A single resource over several
/// lines does not end on its first line.
fn has_lines(text: &[u8]) -> bool {
    text.iter().position(|byte| *byte == b'\n').is_some_and(|end| {
        let more = !text[end..].trim_ascii().is_empty();
        more && serde_json::from_slice::<serde::de::IgnoredAny>(&text[..end]).is_ok()
    })
}

impl RecordAccess for FhirFiles {
    fn index(&self, _: Layout, path: &Path) -> Result<Box<dyn RecordIndex>, String> {
        if !self.lines {
            let size = Content::open(path).and_then(|content| content.size());
            let size = size.map_err(|error| error.to_string())?;
            return Ok(Box::new(WholeFile { path: path.to_owned(), is_empty: size == 0 }));
        }
        let mut file = LineFile { path: path.to_owned(), count: 0 };
        let mut count = 0;
        file.each(&mut |_, _| count += 1)?;
        file.count = count;
        Ok(Box::new(file))
    }

    fn patient(&self, _: Layout, _: Option<&[u8]>, record: &[u8], _: &str) -> Option<String> {
        owner::patient(record).ok()?
    }

    fn has_more(
        &self,
        old: &Source,
        new: &Source,
        boundary: Option<bool>,
    ) -> Result<Option<bool>, RecordFault> {
        let is_one_record = !self.lines && new.format == old.format;
        Ok((!is_one_record && boundary == Some(true)).then_some(true))
    }
}

/// A file with a record on each line that is not blank. It is read from disk, a line at a time.
struct LineFile {
    path: PathBuf,
    count: u64,
}

impl RecordIndex for LineFile {
    fn count(&self) -> u64 {
        self.count
    }

    fn each(&self, each: &mut dyn FnMut(u64, &[u8])) -> Result<(), String> {
        let file = Content::open(&self.path).map_err(|error| error.to_string())?;
        let mut input = BufReader::with_capacity(1 << 18, file);
        let (mut line, mut number) = (Vec::new(), 0);
        while input.read_until(b'\n', &mut line).map_err(|error| error.to_string())? > 0 {
            if !line.trim_ascii().is_empty() {
                each(number, &line);
                number += 1;
            }
            line.clear();
        }
        Ok(())
    }

    fn write_part(&self, chosen: &[u64], to: &Path, storage: &Storage) -> Result<(), String> {
        write_chosen(self, &[], chosen, to, storage)
    }

    fn patients(&self, _: &str) -> Result<Vec<Option<String>>, String> {
        let mut patients = Vec::new();
        self.each(&mut |number, record| {
            let found = owner::patient(record);
            patients.push(found.map_err(|fault| format!("record {}: {fault}", number + 1)));
        })?;
        patients.into_iter().collect()
    }
}

/// A file that is a single record. It is empty if a plan has dropped the record.
struct WholeFile {
    path: PathBuf,
    is_empty: bool,
}

impl WholeFile {
    fn read(&self) -> Result<Option<Vec<u8>>, String> {
        (!self.is_empty)
            .then(|| medveil_scratch::read(&self.path))
            .transpose()
            .map_err(|error| error.to_string())
    }
}

impl RecordIndex for WholeFile {
    fn count(&self) -> u64 {
        u64::from(!self.is_empty)
    }

    fn each(&self, each: &mut dyn FnMut(u64, &[u8])) -> Result<(), String> {
        if let Some(record) = self.read()? {
            each(0, &record);
        }
        Ok(())
    }

    fn write_part(&self, _: &[u64], to: &Path, storage: &Storage) -> Result<(), String> {
        storage.copy(&self.path, to).map(drop).map_err(|error| error.to_string())
    }

    fn patients(&self, _: &str) -> Result<Vec<Option<String>>, String> {
        let found = self.read()?.map(|record| owner::patient(&record));
        found.into_iter().map(|patient| patient.map_err(|fault| fault.to_string())).collect()
    }
}

/// The resources of a release that is checked.
struct ResourceReading {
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
struct ResourceRun {
    executor: FhirExecutor,
    index: Option<Arc<PatientIndex>>,
    patients: Assessor,
    diagnostics: Diagnostics,
    content: ContentTally,
    /// Warnings about all files, which are reported with the first.
    warnings: Vec<Warning>,
}

impl ResourceRun {
    fn new(request: &Request<'_>) -> Result<ResourceRun, DatasetError> {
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

/// Finds the files that the passes before the release can skip.
pub(crate) fn outline(sources: &mut [Source], job: &Job<'_>) {
    for source in sources.iter_mut().filter(|source| source.format == super::Format::FhirNdjson) {
        source.outline =
            source.content().map(|input| Outline::read(input, job)).unwrap_or_default();
    }
}

/// Whether an attachment in the file has covered or invisible text. Faults of the file are left to
/// its scan, which reports them.
pub(super) fn has_hidden_text(source: &Source) -> bool {
    let Ok(mut input) = source.content().map(BufReader::new) else { return false };
    loop {
        let (mut rest, mut record) = ((&mut input).take(MAX_SIZE as u64), Vec::new());
        let read = if is_ndjson(source) {
            rest.read_until(b'\n', &mut record)
        } else {
            rest.read_to_end(&mut record)
        };
        if read.is_err() || record.is_empty() {
            return false;
        }
        if medveil_fhir::has_hidden_text(&record) {
            return true;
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

fn is_ndjson(source: &Source) -> bool {
    source.format.facts().extent == Extent::Sequence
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
