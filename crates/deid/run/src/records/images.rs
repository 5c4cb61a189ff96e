//! Releases DICOM images.

use std::fs;
use std::sync::Arc;

use medveil_decisions::RuleCounts;
use medveil_deid_core::assess::{Assessment, Assessor};
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::flat::Sink;
use medveil_deid_core::job::{Counts, Job};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::Invalid;
use medveil_deid_core::record_set::RecordSet;
use medveil_deid_core::relabel::Labeller;
use medveil_dicom::{Executor, FORMAT, Image, Reason, Recoder, RuleEffects, Terms, Withheld};
use medveil_errors::{Coded, Message};
use medveil_intake::error::DatasetError;
use medveil_intake::loss::Loss;
use medveil_intake::losses::{gaps, search};
use medveil_intake::request::Request;
use medveil_intake::source::Source;
use medveil_report::Warning;
use medveil_words::{Words, words};

use super::pixel_report;
use crate::account::assessor_of_patients;
use crate::recoding::RecodableFormat;
use crate::records::{FormatPatients, RecordFormat, SourceChanges, SourceTask};

/// The images of a run.
pub(crate) struct ImageRun {
    executor: Executor,
    patients: Assessor,
    met: Vec<bool>,
}

impl ImageRun {
    pub(crate) fn new(request: &Request<'_>, job: &Job<'_>) -> Result<ImageRun, DatasetError> {
        Ok(ImageRun {
            executor: Executor::new(request.plan, request.study, job.memory)?,
            patients: assessor_of_patients(medveil_dicom::spec(), request),
            met: Vec::new(),
        })
    }
}

impl RecodableFormat for ImageRun {
    fn attributes(&self) -> Vec<(&'static str, Kind)> {
        medveil_dicom::recoded_attributes()
    }

    fn rebind(&mut self, request: &Request<'_>, is_recoded: bool) -> Result<(), DatasetError> {
        Ok(self.executor.rebind(request.plan, request.study, is_recoded)?)
    }

    fn set_recoder(&mut self, recoder: Option<Recoder>) {
        self.executor.set_recoder(recoder);
    }

    fn set_sink(&mut self, sink: Option<Sink>) {
        self.executor.set_sink(sink);
    }

    fn dry_run(
        &self,
        request: &Request<'_>,
        source: &Source,
        keys: &FileKeys,
        job: &Job<'_>,
    ) -> Result<bool, DatasetError> {
        let terms = terms(&self.executor, request, source, keys);
        medveil_dicom::dry_run(&source.images, &terms, job)?;
        Ok(true)
    }
}

impl RecordFormat for ImageRun {
    fn set_labeller(&mut self, labeller: Labeller) {
        self.executor.set_labeller(labeller);
    }

    fn recodable(&mut self) -> Option<&mut dyn RecodableFormat> {
        Some(self)
    }

    fn release(
        &mut self,
        task: &SourceTask<'_>,
        job: &Job<'_>,
    ) -> Result<SourceChanges, DatasetError> {
        let SourceTask { request, source, keys, place, .. } = task;
        let folder = place.0.join(&source.name);
        fs::create_dir_all(&folder)
            .map_err(|error| DatasetError::File { file: source.name.clone(), error })?;
        let terms = terms(&self.executor, request, source, keys);
        // A dry run has counted them too.
        self.executor.take_lost_documents();
        let (mut account, patients) = (task.account(), &mut self.patients);
        let done = medveil_dicom::deidentify(
            &source.images,
            &folder,
            &terms,
            patients,
            &mut account,
            job,
        )?;
        let rules = rule_counts(&account.finish(), &done.effects);
        self.met.clone_from(&done.effects.has_selected);
        rules.iter().filter_map(|(rule, _)| *rule).for_each(|rule| self.met[rule] = true);
        let pixels = self.executor.pixel_counts();
        // A part of a dataset need not contain every image that was reviewed.
        if !request.settled.contains_key(&source.name) {
            pixel_report::check_decisions(&pixels)?;
        }
        let mut changes = SourceChanges {
            format: FORMAT,
            rules,
            otherwise: ("no rule: DICOM PS3.15, Basic Profile", "profile"),
            loss: done.effects.loss(),
            warnings: pixel_report::warnings(&done.withheld, &pixels),
            notes: notes(&done.withheld),
            losses: losses(&source.images, &done.withheld),
            input: done.input,
            output: done.output,
            dropped: done.dropped,
            dropped_records: Vec::new(),
            origins: Some(done.origins),
        };
        // The loss has the same size as in a review, which also sees the images that rules drop.
        if pixels.without_pixels > 0 && !request.is_registered() {
            let found = search::in_images(&source.images, job)?;
            changes.losses.extend(found.into_iter().filter(|loss| loss.file == gaps::PIXELS));
        }
        changes.warnings.extend(lost_documents(self.executor.take_lost_documents()));
        super::image_studies::check(&source.images, &folder, &mut changes)
            .map_err(|error| DatasetError::File { file: source.name.clone(), error })?;
        Ok(changes)
    }

    fn finish(self: Box<Self>) -> FormatPatients {
        FormatPatients {
            name: "dicom patients",
            path: "PatientID",
            format: FORMAT,
            assessment: Assessment {
                identified: self.executor.kept_identifiers(),
                ..self.patients.finish()
            },
            met: self.met,
        }
    }
}

fn terms<'a>(
    executor: &'a Executor,
    request: &Request<'a>,
    source: &Source,
    keys: &'a FileKeys,
) -> Terms<'a> {
    let (suite, invalid) = (request.study.suite(), on_damage(request));
    Terms { executor, suite, keys, invalid, selected: selected(request, source) }
}

/// The numbers of a source's images in their dataset, if they are only a part of it.
pub(crate) fn selected<'a>(request: &Request<'a>, source: &Source) -> Option<&'a RecordSet> {
    request.study.extract()?.selected().get(&source.name).map(Arc::as_ref)
}

/// The counts of each rule. Only the run knows which of the removed values were unreadable.
fn rule_counts(counts: &RuleCounts, effects: &RuleEffects) -> Vec<(Option<usize>, Counts)> {
    let mut rules = counts.to_list();
    for (rule, counts) in &mut rules {
        counts.invalid = effects.unreadable(*rule).min(counts.removed);
        counts.removed -= counts.invalid;
    }
    rules
}

fn lost_documents(count: u64) -> Option<Warning> {
    let words = Words {
        en: format!(
            "DICOM objects that hold a PDF or another document, withheld: {count}; export the \
             documents as files to release their text"
        ),
        zh: format!(
            "{count} 个 DICOM 对象封装了 PDF 等文档，未发布；如需发布其文字，请将文档导出为文件"
        ),
    };
    (count > 0).then_some(Warning { code: "documents-lost", words })
}

/// A run passes over damaged images, to name them all as losses. A node has no such list, and so
/// follows the plan.
fn on_damage(request: &Request<'_>) -> Invalid {
    if request.is_registered() { request.plan.head.invalid } else { Invalid::Redact }
}

/// The cause, if an image was withheld because it cannot be read.
fn damage(reason: Reason) -> Option<Message> {
    match reason {
        Reason::Fault(fault) => Some(fault.to_message()),
        Reason::Pixels(reason @ Withheld::Unreadable) => {
            Some(Message::from(reason.words()).or_code("dicom.invalid"))
        }
        Reason::Pixels(_) => None,
    }
}

pub(crate) fn losses(images: &[Image], withheld: &[(String, Reason)]) -> Vec<Loss> {
    let loss = |(name, reason): &(String, Reason)| {
        let at = images.binary_search_by(|image| image.name.cmp(name)).ok()?;
        Some(Loss::of_image(&images[at], damage(*reason)?))
    };
    withheld.iter().filter_map(loss).collect()
}

/// The notes for the steward on the images that stay because of what they show.
fn notes(withheld: &[(String, Reason)]) -> Vec<Words> {
    let note = |(name, reason): &(String, Reason)| {
        let Reason::Pixels(shown) = reason else { return None };
        let name = name.escape_debug();
        let Words { en, zh } = shown.words();
        let words = words!("withheld: {name}: {en}", "未发布：{name}：{zh}");
        damage(*reason).is_none().then_some(words)
    };
    withheld.iter().filter_map(note).collect()
}
