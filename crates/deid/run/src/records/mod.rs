//! Non-tabular files: resources, messages, images and texts.
//!
//! A run knows their formats only by [`RecordFormat`], and the checker by `reading`.
//!
//! | module | subject |
//! |---|---|
//! | `resources`, `messages`, `images`, `texts`, `cda_documents` | the release of each format |
//! | `cda_rules`, `cda_labels`, `cda_flat` | the rules, labels and rows of CDA |
//! | `kind_rules`, `kind_filters` | the plan's rules for notes and CDA |
//! | `note_reader`, `cda_reader` | their fields, for the visitor and the checker |
//! | `text_patients`, `text_names` | the patients of texts, and the names of released texts |
//! | `pixel_report`, `content_report` | warnings about what images and records have lost |

pub(crate) mod cda_documents;
pub(crate) mod cda_flat;
pub(crate) mod cda_labels;
pub(crate) mod cda_reader;
pub(crate) mod cda_rules;
pub(crate) mod content_report;
pub(crate) mod image_studies;
pub(crate) mod images;
pub(crate) mod kind_filters;
pub(crate) mod kind_rules;
pub(crate) mod messages;
pub(crate) mod note_reader;
pub(crate) mod pixel_report;
pub(crate) mod reading;
pub(crate) mod resources;
pub(crate) mod text_names;
pub(crate) mod text_patients;
pub(crate) mod texts;

use std::collections::BTreeMap;
use std::collections::btree_map::Entry;
use std::sync::Arc;

use medveil_decisions::{FileAccount, Recorder};
use medveil_deid_core::assess::Assessment;
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::job::{Counts, Job, Side};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::loss::Loss;
use medveil_deid_core::order::{Order, Outgoing};
use medveil_deid_core::plan::Plan;
use medveil_deid_core::receipt::{FileReceipt, RuleReceipt};
use medveil_deid_core::relabel::Labeller;
use medveil_intake::error::DatasetError;
use medveil_intake::format::Format;
use medveil_intake::place::Place;
use medveil_intake::request::Request;
use medveil_intake::source::{Source, content};
use medveil_report::{FileReport, RuleCounts, Warning};
use medveil_scratch::Content;
use medveil_study::flattened::FlatRecords;
use medveil_words::Words;

use crate::recoding::RecodableFormat;

/// A format of such files in one run.
pub(super) trait RecordFormat {
    /// Reads what the format must know of all its sources before the first is released.
    fn prepare(&mut self, _: &Request<'_>, _: &[&Source], _: &Job<'_>) -> Result<(), DatasetError> {
        Ok(())
    }

    /// The format's part in local recoding, if it has attributes of patients.
    fn recodable(&mut self) -> Option<&mut dyn RecodableFormat> {
        None
    }

    /// Sets the labels of visits for all later sources.
    fn set_labeller(&mut self, labeller: Labeller);

    /// Applies the plan to one source, and adds its patients to those of the run.
    fn release(
        &mut self,
        task: &SourceTask<'_>,
        job: &Job<'_>,
    ) -> Result<SourceChanges, DatasetError>;

    /// Warnings about all sources together, once they are released.
    fn warnings(&self) -> Vec<Warning> {
        Vec::new()
    }

    /// The patients of all sources.
    fn finish(self: Box<Self>) -> FormatPatients;
}

/// One source of a run, and what its release needs.
pub(super) struct SourceTask<'a> {
    pub(super) request: &'a Request<'a>,
    pub(super) source: &'a Source,
    pub(super) keys: &'a FileKeys,
    pub(super) place: Place<'a>,
    pub(super) recorder: &'a Recorder,
    /// Whether a note file is emptied, whatever its rule says.
    pub(super) removes_notes: bool,
}

impl SourceTask<'_> {
    /// The account of the source, from which its counts and decisions come.
    pub(super) fn account(&self) -> FileAccount<'_> {
        FileAccount::new(self.recorder, &self.source.name)
    }

    /// Writes a file whose records come in the order of the plan. `ordered` is false for a file of
    /// a single record.
    pub(super) fn write<T>(
        &self,
        ordered: bool,
        job: &Job<'_>,
        write: impl FnOnce(Content, Outgoing<'_>, Option<&Order>) -> Result<T, DatasetError>,
    ) -> Result<T, DatasetError> {
        let (source, scratch) = (self.source, || self.place.scratch());
        let shuffles = ordered && self.request.plan.shuffles();
        let order = shuffles.then(|| Order::new(&self.keys.noise, source.size));
        self.place.write(source, |output| {
            let mut outgoing = Outgoing::new(output, self.request.study.suite());
            if order.is_some() {
                outgoing = outgoing.shuffled(source.size, job.memory, Some(&scratch));
            }
            write(content(source)?, outgoing, order.as_ref())
        })
    }
}

/// The changes of each rule; `None` stands for values that no rule matched.
pub(super) type ValuesByRule = Vec<(Option<usize>, Counts)>;

/// The effect of a plan on one source.
pub(super) struct SourceChanges {
    /// The format, for receipt and report.
    pub(super) format: &'static str,
    pub(super) input: Side,
    pub(super) output: Side,
    /// The number of dropped records.
    pub(super) dropped: u64,
    /// Their numbers, if the file is a part of another.
    pub(super) dropped_records: Vec<u64>,
    /// The number of the record that each released one was made of, if their order follows from
    /// their content.
    pub(super) origins: Option<Vec<u64>>,
    pub(super) rules: ValuesByRule,
    /// The label for values that no rule matched, and the action that is applied to them.
    pub(super) otherwise: (&'static str, &'static str),
    /// The privacy loss of noise.
    pub(super) loss: Option<Loss>,
    pub(super) warnings: Vec<Warning>,
    /// Notes for the steward, which are not published.
    pub(super) notes: Vec<Words>,
    /// Its files that cannot be read, if it has several.
    pub(super) losses: Vec<medveil_intake::loss::Loss>,
}

impl SourceChanges {
    /// The report on the source.
    pub(super) fn report(&self, plan: &Plan, source: &Source) -> FileReport {
        let rules =
            self.rules.iter().map(|(rule, counts)| RuleCounts { rule: *rule, counts: *counts });
        let (sides, rules) = ((&self.input, &self.output), rules.collect::<Vec<_>>());
        let mut report =
            FileReport::of_rules(&source.name, self.format, plan, sides, &rules, self.loss);
        report.warnings.extend(self.warnings.iter().cloned());
        report
    }

    /// The receipt of the source.
    pub(super) fn receipt(self, plan: &Plan, source: &Source) -> FileReceipt {
        let (matched, action) = self.otherwise;
        let rules = self.rules.into_iter().map(|(rule, counts)| {
            match rule.map(|at| (at, &plan.rules[at])) {
                Some((at, rule)) => RuleReceipt {
                    rule: Some(at + 1),
                    matched: rule.matcher.to_string(),
                    action: rule.action.method().name.to_owned(),
                    counts,
                },
                None => RuleReceipt {
                    rule: None,
                    matched: matched.to_owned(),
                    action: action.to_owned(),
                    counts,
                },
            }
        });
        FileReceipt {
            path: source.name.clone(),
            format: self.format.to_owned(),
            rules: rules.collect(),
            like: None,
            input: self.input,
            output: self.output,
            dropped: self.dropped,
            search: None,
            patients: None,
        }
    }
}

/// The patients of all sources of a format.
pub(super) struct FormatPatients {
    /// Their name among the figures of a run.
    pub(super) name: &'static str,
    /// The element that identifies a patient in the format, and the format.
    pub(super) path: &'static str,
    pub(super) format: &'static str,
    pub(super) assessment: Assessment,
    /// Whether each rule of the plan decided about something.
    pub(super) met: Vec<bool>,
}

impl FormatPatients {
    /// The report on them.
    pub(super) fn report(&self, plan: &Plan) -> FileReport {
        FileReport {
            path: self.path.to_owned(),
            format: self.format.to_owned(),
            ..FileReport::of_patients(plan, &self.assessment)
        }
    }
}

/// The formats of a run that are no tables, by their names. Reports list them in this order.
pub(super) struct RecordFormats(BTreeMap<&'static str, Box<dyn RecordFormat>>);

impl RecordFormats {
    /// Binds the plan for the formats of these sources.
    pub(super) fn new(
        request: &Request<'_>,
        sources: &[Source],
        job: &Job<'_>,
    ) -> Result<RecordFormats, DatasetError> {
        let mut formats = BTreeMap::new();
        for source in sources {
            if let Entry::Vacant(entry) = formats.entry(source.format.facts().name)
                && let Some(mut format) = begin(source.format, request, job)?
            {
                let own = sources.iter().filter(|other| other.format.facts().name == *entry.key());
                format.prepare(request, &own.collect::<Vec<_>>(), job)?;
                entry.insert(format);
            }
        }
        Ok(RecordFormats(formats))
    }

    /// The format of a source; `None` for tables.
    pub(super) fn of(&mut self, format: Format) -> Option<&mut Box<dyn RecordFormat>> {
        self.0.get_mut(format.facts().name)
    }

    /// The formats that have attributes of patients, with their names.
    pub(super) fn recodable(&mut self) -> Vec<(&'static str, &mut dyn RecodableFormat)> {
        self.0.iter_mut().filter_map(|(name, format)| Some((*name, format.recodable()?))).collect()
    }

    /// Gives each format the labeller for its name, if there is one.
    pub(super) fn set_labeller(&mut self, labeller: &Labeller) {
        self.0.values_mut().for_each(|format| format.set_labeller(Arc::clone(labeller)));
    }

    /// Collects the rows of all that is released from now on.
    pub(super) fn flatten(&mut self) -> FlatRecords {
        let mut rows = FlatRecords::default();
        for (name, format) in self.recodable() {
            // Of all texts, only these documents have rows.
            let name = if name == Format::Text.facts().name { "CDA" } else { name };
            format.set_sink(Some(rows.add_format(name, format.measured_attributes())));
        }
        rows
    }

    /// Adds the warnings of each format to the report on its first file.
    pub(super) fn add_warnings(&self, reports: &mut [FileReport]) {
        for (name, format) in &self.0 {
            let is_own = |report: &&mut FileReport| {
                Format::described(&report.format).is_some_and(|own| own.facts().name == *name)
            };
            if let Some(first) = reports.iter_mut().find(is_own) {
                first.warnings.extend(format.warnings());
            }
        }
    }

    /// The patients of each format.
    pub(super) fn finish(self) -> BTreeMap<&'static str, FormatPatients> {
        self.0.into_iter().map(|(name, format)| (name, format.finish())).collect()
    }
}

/// The rules that matched nothing in a run. `columns` are those of its tables, and `others` has the
/// patients of its other formats by their names.
pub(super) fn idle_rules(
    plan: &Plan,
    mut columns: Vec<(String, Option<Kind>)>,
    others: &BTreeMap<&str, FormatPatients>,
) -> Vec<usize> {
    let met = |format: Format| others.get(format.facts().name).map(|of| of.met.as_slice());
    if met(Format::Text).is_some() && !columns.is_empty() {
        columns.push((String::new(), Some(Kind::FreeText)));
    }
    let mut idle =
        plan.idle_rules(&columns, met(Format::FhirJson), met(Format::Hl7), met(Format::Dicom));
    idle.retain(|rule| met(Format::Text).is_none_or(|met| !met[*rule]));
    idle
}

/// Binds the plan for all sources of a format. `None` for tables.
fn begin(
    format: Format,
    request: &Request<'_>,
    job: &Job<'_>,
) -> Result<Option<Box<dyn RecordFormat>>, DatasetError> {
    Ok(Some(match format {
        Format::Csv | Format::Parquet => return Ok(None),
        Format::FhirNdjson | Format::FhirJson => Box::new(resources::ResourceRun::new(request)?),
        Format::Hl7 => Box::new(messages::MessageRun::new(request, job)?),
        Format::Dicom => Box::new(images::ImageRun::new(request, job)?),
        Format::Text => Box::new(texts::TextRun::new(request)?),
    }))
}

/// Binds the plan for checking `sources`, which are all of one format. `None` for tables and
/// images, which have checks of their own.
pub(crate) fn begin_reading(
    format: Format,
    request: &Request<'_>,
    sources: &[&Source],
    job: &Job<'_>,
) -> Result<Option<Box<dyn reading::FormatReading>>, DatasetError> {
    Ok(Some(match format {
        Format::Csv | Format::Parquet | Format::Dicom => return Ok(None),
        Format::FhirNdjson | Format::FhirJson => {
            Box::new(resources::ResourceReading::new(request, sources, job)?)
        }
        Format::Hl7 => Box::new(messages::MessageReading::new(request, job)?),
        Format::Text => Box::new(texts::TextReading::new(request, sources, job)?),
    }))
}
