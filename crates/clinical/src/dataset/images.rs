//! DICOM images in a run. All images of the inputs are one source, and each file is a record.

use std::path::Path;
use std::sync::Arc;

use medveil_deid::assess::Assessor;
use medveil_deid::report::{Warning, Words};
use medveil_deid::table::Job;
use medveil_dicom::{Executor, FORMAT, Image, Reason, Terms};

use super::deidentify::Request;
use super::error::DatasetError;
use super::format::Format;
use super::packing::Packing;
use super::records::{Changes, Patients, RecordFormat, Task};
use super::source::{Hidden, Source};

/// The folder of a release that contains the images.
pub(super) const FOLDER: &str = "images";

/// Makes one source of all images that were found.
pub(super) fn source(mut images: Vec<Image>, path: &Path) -> Source {
    images.sort_by(|a, b| a.name.cmp(&b.name));
    Source {
        in_parts: false,
        path: path.to_owned(),
        name: FOLDER.to_owned(),
        format: Format::Dicom,
        size: images.iter().map(|image| image.size).sum(),
        text: None,
        images: Arc::from(images),
        packing: Packing::Plain,
        hidden: Hidden::default(),
    }
}

/// The images of a run.
pub(super) struct Images {
    executor: Executor,
    patients: Assessor,
    met: Vec<bool>,
}

impl Images {
    pub(super) fn new(request: &Request<'_>, job: &Job<'_>) -> Result<Images, DatasetError> {
        Ok(Images {
            executor: Executor::new(request.plan, request.study, job.memory)?,
            patients: Assessor::new(medveil_dicom::spec()),
            met: Vec::new(),
        })
    }
}

impl RecordFormat for Images {
    fn release(&mut self, task: &Task<'_>, job: &Job<'_>) -> Result<Changes, DatasetError> {
        let Task { request, source, keys, place } = task;
        let folder = place.0.join(&source.name);
        std::fs::create_dir_all(&folder)
            .map_err(|error| DatasetError::File { file: source.name.clone(), error })?;
        let (suite, invalid) = (request.study.suite(), request.plan.head.invalid);
        let terms = Terms { executor: &self.executor, suite, keys, invalid };
        let done =
            medveil_dicom::deidentify(&source.images, &folder, &terms, &mut self.patients, job)?;
        self.met.clone_from(&done.tally.met);
        Ok(Changes {
            format: FORMAT,
            rules: done.rule_counts(),
            otherwise: ("no rule: DICOM PS3.15, Basic Profile", "profile"),
            loss: done.tally.loss(),
            warnings: warning(done.withheld.len()).into_iter().collect(),
            notes: done.withheld.iter().map(note).collect(),
            input: done.input,
            output: done.output,
            dropped: done.dropped,
            dropped_records: Vec::new(),
            origins: Some(done.origins),
        })
    }

    fn finish(self: Box<Self>) -> Patients {
        Patients {
            name: "dicom patients",
            path: "PatientID",
            format: FORMAT,
            assessment: self.patients.finish(),
            met: self.met,
        }
    }
}

/// The warning that images were withheld. It only counts them: their names are for the steward.
fn warning(withheld: usize) -> Option<Warning> {
    let words = Words {
        en: format!(
            "{withheld} images were withheld: their pixels may name somebody, or they cannot be read"
        ),
        zh: format!("{withheld} 幅图像未发布：像素中可能含有身份信息，或文件无法读取"),
    };
    (withheld > 0).then_some(Warning { code: "withheld", words })
}

/// The note for the steward on a withheld image, with the reason.
fn note((name, reason): &(String, Reason)) -> Words {
    let (en, zh) = match reason {
        Reason::Pixels(it) if it.is_face() => (it.to_string(), "可能显示面部".to_owned()),
        Reason::Pixels(reason) => (reason.to_string(), "像素中可能含有身份信息".to_owned()),
        Reason::Fault(fault) => (fault.to_string(), format!("文件无法读取（{fault}）")),
    };
    let name = name.escape_debug();
    Words { en: format!("withheld: {name}: {en}"), zh: format!("未发布：{name}：{zh}") }
}
