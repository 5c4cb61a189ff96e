//! DICOM images. All images of the inputs are one source, and each file is a record.
//!
//! The names of files and folders often name patients. So a message names an image by its number,
//! counted from 1 in the order of the names, and a plan gets it under that number.

use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::sync::Arc;
use std::{fs, io};

use medveil_decisions::RuleCounts;
use medveil_deid_core::assess::{Assessment, Assessor};
use medveil_deid_core::detect;
use medveil_deid_core::detect::ColumnFinding;
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::flat::Sink;
use medveil_deid_core::job::{Counts, Job, Side};
use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::Invalid;
use medveil_deid_core::record_set::RecordSet;
use medveil_deid_core::relabel::Labeller;
use medveil_deid_core::study::{Prf, Suite};
use medveil_dicom::{Executor, FORMAT, Image, Reason, Recoder, RuleEffects, Terms, Withheld};
use medveil_errors::{Coded, Message};
use medveil_report::Warning;
use medveil_scratch::{Storage, stored_path};
use medveil_table::Written;
use medveil_words::{Words, words};

use super::contract::{Extent, Facts, FileFormat, Structure};
use super::layout::{Layout, Placed, RecordAccess, RecordIndex};
use super::recognise::UnknownFile;
use super::{Format, FormatError, pixel_report};
use crate::account::assessor_of_patients;
use crate::error::DatasetError;
use crate::losses::{Loss, gaps, search};
use crate::recoding::RecodableFormat;
use crate::records::{FormatPatients, RecordFormat, SourceChanges, SourceTask};
use crate::request::Request;
use crate::source::{Source, SourceError, discover_plain, is_named_as_image};

/// DICOM.
#[derive(Debug)]
pub(super) struct ImageFiles;

impl FileFormat for ImageFiles {
    fn facts(&self) -> &'static Facts {
        const FACTS: Facts = Facts {
            name: "DICOM",
            endings: &["dcm", "dicom"],
            extent: Extent::Folder,
            structure: Structure::Places,
            counts_for_suppression: false,
            as_table: "DICOM as a single table",
            ..Facts::USUAL
        };
        &FACTS
    }

    fn recognises(&self, file: &UnknownFile<'_>) -> Result<bool, SourceError> {
        // Plain images were set aside before, with `is_image`.
        match has_mark(file.head) {
            true => Err(SourceError::Later { path: file.shown(), format: "a packed DICOM file" }),
            false => Ok(false),
        }
    }

    fn is_described(&self, description: &str) -> bool {
        description == FORMAT
    }

    fn scan(
        &self,
        source: &Source,
        options: detect::Options,
        job: &Job<'_>,
    ) -> Result<(String, Vec<ColumnFinding>), FormatError> {
        Ok(medveil_dicom::scan(&source.images, options, job)?)
    }

    fn scan_checked(
        &self,
        source: &Source,
        options: detect::Options,
        job: &Job<'_>,
        damaged: &mut dyn FnMut(&str, Message),
    ) -> Result<(String, Vec<ColumnFinding>), FormatError> {
        Ok(medveil_dicom::scan_checked(&source.images, options, job, &mut |image, error| {
            damaged(&image.name, error.to_message());
        })?)
    }

    fn hash(
        &self,
        source: &Source,
        _: Written<'_>,
        leaves: &Prf,
        suite: Suite,
        job: &Job<'_>,
    ) -> Result<Option<Side>, FormatError> {
        Ok(Some(medveil_dicom::hash(leaves, &source.images, suite, job)?))
    }

    fn begin(
        &self,
        request: &Request<'_>,
        job: &Job<'_>,
    ) -> Result<Option<Box<dyn RecordFormat>>, DatasetError> {
        Ok(Some(Box::new(ImageRun::new(request, job)?)))
    }

    fn access(&'static self) -> Option<&'static dyn RecordAccess> {
        Some(self)
    }
}

/// Whether a file is an image. It is recognised by its mark `DICM`, or by its name, since old
/// systems left out the mark.
pub(crate) fn is_image(path: &Path, head: &[u8]) -> bool {
    has_mark(head) || is_named_as_image(path)
}

fn has_mark(head: &[u8]) -> bool {
    head.get(128..132) == Some(b"DICM")
}

impl RecordAccess for ImageFiles {
    fn index(&self, _: Layout, path: &Path) -> Result<Box<dyn RecordIndex>, String> {
        Ok(Box::new(ImageFolder(list(path)?)))
    }

    fn patient(&self, _: Layout, _: Option<&[u8]>, record: &[u8], _: &str) -> Option<String> {
        patient(record)
    }

    fn write_opened(
        &self,
        _: Layout,
        _: Option<&[u8]>,
        records: &[&[u8]],
        to: &Path,
        storage: &Storage,
    ) -> Result<(), String> {
        write_opened(records, to, storage).map_err(|error| error.to_string())
    }

    fn places(&self, record: &[u8]) -> Option<Placed> {
        medveil_dicom::attributes(record, MAX_IMAGE).ok()
    }
}

/// Images on disk, in the order of their names.
struct ImageFolder(Vec<Image>);

impl RecordIndex for ImageFolder {
    fn count(&self) -> u64 {
        self.0.len() as u64
    }

    fn each(&self, each: &mut dyn FnMut(u64, &[u8])) -> Result<(), String> {
        for (number, image) in (0..).zip(&self.0) {
            each(number, &read(number, image)?);
        }
        Ok(())
    }

    fn write_part(&self, chosen: &[u64], to: &Path, _: &Storage) -> Result<(), String> {
        write_part(&self.0, chosen, to).map_err(|error| error.to_string())
    }

    fn patients(&self, _: &str) -> Result<Vec<Option<String>>, String> {
        (0..).zip(&self.0).map(|(number, image)| Ok(patient(&read(number, image)?))).collect()
    }

    fn file(&self, record: u64) -> Option<&Image> {
        self.0.get(usize::try_from(record).ok()?)
    }

    fn some(&self, wanted: &BTreeSet<u64>) -> Result<BTreeMap<u64, Vec<u8>>, String> {
        let images = wanted.iter().filter_map(|at| Some((*at, self.file(*at)?)));
        images.map(|(number, image)| Ok((number, read(number, image)?))).collect()
    }
}

/// The folder of a release that contains the images.
const FOLDER: &str = "images";

/// Makes one source of all images that were found.
pub(crate) fn source(mut images: Vec<Image>, path: &Path) -> Source {
    images.sort_by(|a, b| a.name.cmp(&b.name));
    let size = images.iter().map(|image| image.size).sum();
    let source = Source::new(path.to_owned(), FOLDER.to_owned(), Format::Dicom, size);
    Source { images: Arc::from(images), ..source }
}

/// The images of a run.
struct ImageRun {
    executor: Executor,
    patients: Assessor,
    met: Vec<bool>,
}

impl ImageRun {
    fn new(request: &Request<'_>, job: &Job<'_>) -> Result<ImageRun, DatasetError> {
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
        crate::studies::completeness::check(&source.images, &folder, &mut changes)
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

fn losses(images: &[Image], withheld: &[(String, Reason)]) -> Vec<Loss> {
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

/// The largest image in bytes, as a file and with its pixels unpacked. Whether an image is released
/// depends on it, so it is the same for every owner and every auditor.
pub const MAX_IMAGE: usize = 256 << 20;

/// The images below a folder, in the order of their names.
pub(crate) fn list(folder: &Path) -> Result<Vec<Image>, String> {
    match discover_plain(&[folder.to_owned()]) {
        Ok(found) => Ok(found.files.iter().flat_map(|source| source.images()).cloned().collect()),
        // A plan may withhold all of them.
        Err(SourceError::Nothing { .. }) => Ok(Vec::new()),
        Err(error) => Err(error.to_string()),
    }
}

/// The bytes of an image.
fn read(record: u64, image: &Image) -> Result<Vec<u8>, String> {
    medveil_scratch::read(&image.path).map_err(|error| format!("{}: {error}", shown(record)))
}

/// The patient of an image: (0010,0020). An unreadable image has none, and no plan releases it.
fn patient(image: &[u8]) -> Option<String> {
    medveil_dicom::patient(image, MAX_IMAGE).ok().flatten()
}

/// An image, as messages name it.
pub fn shown(record: u64) -> String {
    format!("image {} in the order of their names", record + 1)
}

/// Makes a folder with only these images. They are linked, and so stored as they were.
fn write_part(images: &[Image], chosen: &[u64], to: &Path) -> io::Result<()> {
    fs::create_dir_all(to)?;
    for record in chosen {
        let image = usize::try_from(*record).ok().and_then(|record| images.get(record));
        link(&image.ok_or(io::ErrorKind::NotFound)?.path, &numbered(to, *record))?;
    }
    Ok(())
}

/// Makes a folder with opened images.
fn write_opened(images: &[&[u8]], to: &Path, storage: &Storage) -> io::Result<()> {
    fs::create_dir_all(to)?;
    (0..)
        .zip(images)
        .try_for_each(|(record, image)| storage.write(&numbered(to, record), *image).map(drop))
}

/// The file of an image in a part. The names have the order of the numbers.
fn numbered(folder: &Path, record: u64) -> PathBuf {
    folder.join(format!("{:012}.dcm", record + 1))
}

/// Gives a private file a second name, so that it takes no more room. Where the file system cannot,
/// the file is copied.
pub fn link(from: &Path, to: &Path) -> io::Result<()> {
    let from = &*stored_path(from);
    fs::hard_link(from, to).or_else(|error| match error.kind() {
        // A copy onto the other name of a file would empty it.
        io::ErrorKind::AlreadyExists => Err(error),
        _ => fs::copy(from, to).map(drop),
    })
}
