//! Pairs the images of a folder with the files of its release, for the checker.
//!
//! A decision names the file of each image. That name must follow from the file's own UIDs, since a
//! free one could tell anything. Each thread holds only one pair at a time.

use std::collections::{BTreeMap, BTreeSet};
use std::io;
use std::sync::{Mutex, PoisonError};

use medveil_checker::{Fault, RecordCheck, RecordFile, Scope};
use medveil_decisions::fields::RecordPair;
use medveil_decisions::{Decision, Decisions, RecordCursor};
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::pipeline;
use medveil_deid_core::study::Record;
use medveil_dicom::exchange::Instance;
use medveil_dicom::fields::{ImagePair, ImageReading, Outlines};
use medveil_dicom::{FilesError, Image, record_number};
use medveil_intake::error::DatasetError;
use medveil_intake::formats::images::{MAX_IMAGE, list};
use medveil_intake::image_layout::{below_patient, folder_name};
use medveil_intake::terms::FileTerms;

use super::file_check::FileCheck;
use crate::records::images::selected;

/// The check of one folder.
struct FolderCheck<'a> {
    file: &'a FileCheck<'a>,
    reading: &'a ImageReading,
    keys: FileKeys,
    /// The released files, in the order of their names without the folders of patients.
    released: Vec<Image>,
}

/// An image of the source with all that belongs to it.
struct Pair {
    index: usize,
    decisions: Vec<Decision>,
    /// The index of its released file.
    released: Option<usize>,
}

/// The pairs of a folder, in the order of the source.
type Pairs<'a> = Box<dyn Iterator<Item = Result<Pair, DatasetError>> + Send + 'a>;

/// The most files with one UID that an image is compared with, to find its own.
const MOST_TRIALS: usize = 16;

pub(super) fn check(file: &FileCheck<'_>) -> Result<(), DatasetError> {
    let FileCheck { request, source, job, .. } = *file;
    let listed = if file.path.exists() { list(file.path) } else { Ok(Vec::new()) };
    let Ok(mut released) = listed else {
        file.contradict(Fault::Form);
        return Ok(());
    };
    released.sort_by(|a, b| below_patient(&a.name).cmp(below_patient(&b.name)));

    // All nodes have one limit. A steward's run may have had more memory than this check.
    let limit = if request.is_registered() { MAX_IMAGE } else { u32::MAX as usize };
    let reading = &ImageReading::new(request.plan, request.study, limit.max(job.memory))?;
    let keys = FileTerms::new(request, source, job).keys;
    let records = RecordFile::new(file.checker, &source.name, source.format.facts().name);
    let checked = FolderCheck { file, reading, keys, released }.run(&records);
    records.finish();
    checked
}

impl<'a> FolderCheck<'a> {
    fn run(&self, records: &'a RecordFile<'a>) -> Result<(), DatasetError> {
        let mut pairs = match self.file.release.decisions {
            Some(decisions) => self.decided_pairs(decisions)?,
            None => self.pairs_by_uid(&mut records.begin(Box::new(self.reading.fields())))?,
        };

        // No file stands for two images.
        let mut is_used = vec![false; self.released.len()];
        let next_pair = || {
            self.file.job.check().map_err(|_| FilesError::Interrupted)?;
            let mut pair = pairs.next().transpose()?;
            if let Some(pair) = &mut pair {
                pair.released.take_if(|at| std::mem::replace(&mut is_used[*at], true));
            }
            Ok::<_, DatasetError>(pair)
        };
        let idle: Mutex<Vec<RecordCheck<'a>>> = Mutex::default();
        let check_pair = |pair: Pair| {
            let spare = idle.lock().unwrap_or_else(PoisonError::into_inner).pop();
            let mut check = spare.unwrap_or_else(|| records.begin(Box::new(self.reading.fields())));
            self.check_pair(&pair, &mut check)?;
            idle.lock().unwrap_or_else(PoisonError::into_inner).push(check);
            Ok(())
        };
        pipeline::run(self.file.job.width(), next_pair, check_pair, Ok)?;

        for _ in is_used.iter().filter(|is_used| !**is_used) {
            self.file.contradict(Fault::AddedRecord);
        }
        Ok(())
    }

    fn check_pair(&self, pair: &Pair, check: &mut RecordCheck<'_>) -> Result<(), DatasetError> {
        let (number, record) = (self.number(pair.index), self.record(pair.index)?);
        let decisions = self.file.release.decisions.map(|_| &pair.decisions[..]);
        let outlines = self.outlines(pair.index, pair.released, decisions, &record)?;
        let released = pair.released.map(|_| outlines.released());
        let bytes = RecordPair { source: outlines.source(), released };
        check.check_numbered(number, &record, bytes, &pair.decisions);

        if let Some((at, name)) = pair.released.zip(released_as(&pair.decisions))
            && let Some(derived) = outlines.released_name()
            && !(self.is_derived(name, &derived) && self.has_true_folder(&self.released[at])?)
        {
            self.file.checker.contradict(&self.file.source.name, Some(number), Fault::Decision);
        }
        Ok(())
    }

    /// Gives each image the file that its decisions name.
    fn decided_pairs(&self, decisions: &Decisions) -> Result<Pairs<'_>, DatasetError> {
        // The files of a sample have lost their names, but not their order.
        let mut sampled = BTreeSet::new();
        if self.file.release.scope == Scope::Sample {
            let mut cursor = self.cursor(decisions)?;
            for index in 0..self.file.source.images.len() {
                let own = self.decisions_about(index, &mut cursor)?;
                sampled.extend(released_as(&own).map(str::to_owned));
            }
        }
        let sampled = Vec::from_iter(sampled);

        let mut cursor = self.cursor(decisions)?;
        Ok(Box::new((0..self.file.source.images.len()).map(move |index| {
            let decisions = self.decisions_about(index, &mut cursor)?;
            let released = released_as(&decisions).and_then(|name| match self.file.release.scope {
                Scope::Whole => self.find(name),
                Scope::Sample => sampled.binary_search_by(|own| own.as_str().cmp(name)).ok(),
            });
            Ok(Pair { index, released: released.filter(|at| *at < self.released.len()), decisions })
        })))
    }

    /// Gives each image of a release without decisions the file that has its new instance UID.
    fn pairs_by_uid(&self, check: &mut RecordCheck<'_>) -> Result<Pairs<'_>, DatasetError> {
        let mut by_uid: BTreeMap<String, (Vec<usize>, Vec<usize>)> = BTreeMap::new();
        for index in 0..self.file.source.images.len() {
            let record = self.record(index)?;
            let outlines = self.outlines(index, None, None, &record)?;
            if let Some(uid) = self.reading.new_instance_uid(&outlines, &record) {
                by_uid.entry(uid).or_default().0.push(index);
            }
        }
        for (at, image) in self.released.iter().enumerate() {
            by_uid.entry(self.instance(image)?.uid).or_default().1.push(at);
        }

        let mut paired = vec![None; self.file.source.images.len()];
        for (sources, mut files) in by_uid.into_values() {
            // Several images may have one UID. Only a trial shows which file belongs to which.
            if sources.len() > 1 {
                files.sort_by_key(|at| self.released[*at].name.len());
                for index in &sources {
                    paired[*index] =
                        self.try_files(*index, &files, check)?.map(|at| files.remove(at));
                }
            }
            let rest = Vec::from_iter(sources.into_iter().filter(|index| paired[*index].is_none()));
            rest.into_iter().zip(files).for_each(|(index, at)| paired[index] = Some(at));
        }
        let pairs = paired.into_iter().enumerate();
        Ok(Box::new(pairs.map(|(index, released)| Ok(Pair { index, released, decisions: vec![] }))))
    }

    /// The position of the first of `files` that follows from an image.
    fn try_files(
        &self,
        index: usize,
        files: &[usize],
        check: &mut RecordCheck<'_>,
    ) -> Result<Option<usize>, DatasetError> {
        let record = self.record(index)?;
        for (position, at) in files.iter().enumerate().take(MOST_TRIALS) {
            let outlines = self.outlines(index, Some(*at), None, &record)?;
            if check.is_source_of(&record, outlines.source(), outlines.released()) {
                return Ok(Some(position));
            }
        }
        Ok(None)
    }

    /// Whether a name is the `derived` one, or the next free one for a further image with its UIDs.
    fn is_derived(&self, name: &str, derived: &str) -> bool {
        let stem = derived.trim_end_matches(".dcm");
        let suffix = name.strip_prefix(stem).and_then(|rest| rest.strip_suffix(".dcm"));
        let count = suffix.and_then(|suffix| suffix.strip_prefix('-')?.parse::<u32>().ok());
        let Some(count) = count.filter(|count| name == format!("{stem}-{count}.dcm")) else {
            return name == derived;
        };
        let earlier = match count {
            0 | 1 => return false,
            2 => derived.to_owned(),
            _ => format!("{stem}-{}.dcm", count - 1),
        };
        self.file.release.scope == Scope::Sample || self.find(&earlier).is_some()
    }

    /// Whether a file lies in no folder of a patient, or in that of its own released Patient ID.
    fn has_true_folder(&self, image: &Image) -> Result<bool, DatasetError> {
        let folder = image.name.strip_suffix(below_patient(&image.name)).unwrap_or_default();
        Ok(folder.is_empty() || folder == folder_name(&self.instance(image)?.patient) + "/")
    }

    fn find(&self, name: &str) -> Option<usize> {
        self.released.binary_search_by(|image| below_patient(&image.name).cmp(name)).ok()
    }

    fn number(&self, index: usize) -> u64 {
        record_number(selected(self.file.request, self.file.source), index as u64)
    }

    fn record(&self, index: usize) -> Result<Record<'_>, DatasetError> {
        let image = &self.file.source.images[index];
        let leaf = self.reading.leaf_if_needed(image, &self.keys.input_leaves, self.file.job)?;
        Ok(self.keys.noise.record(index as u64, leaf))
    }

    fn outlines(
        &self,
        index: usize,
        released: Option<usize>,
        decisions: Option<&[Decision]>,
        record: &Record<'_>,
    ) -> Result<Outlines, DatasetError> {
        let (source, released) =
            (&self.file.source.images[index], released.map(|at| &self.released[at]));
        Ok(self.reading.outlines(
            ImagePair { source, released, decisions },
            record,
            self.file.job,
        )?)
    }

    fn instance(&self, image: &Image) -> Result<Instance, DatasetError> {
        Instance::read(&image.path).map_err(|error| self.file.failed(error))
    }

    fn cursor(&self, decisions: &Decisions) -> Result<RecordCursor, DatasetError> {
        let cursor = decisions.records(&self.file.source.name);
        cursor.map_err(|error| self.file.failed(io::Error::other(error)))
    }

    fn decisions_about(
        &self,
        index: usize,
        cursor: &mut RecordCursor,
    ) -> Result<Vec<Decision>, DatasetError> {
        let number = self.number(index);
        let read = cursor.take_through(number);
        let mut read = read.map_err(|error| self.file.failed(io::Error::other(error)))?;
        Ok(read
            .pop()
            .filter(|own| own.record == number)
            .map(|own| own.decisions)
            .unwrap_or_default())
    }
}

fn released_as(decisions: &[Decision]) -> Option<&str> {
    decisions.iter().find_map(|decision| match decision {
        Decision::ReleasedAs(name) => Some(name.as_str()),
        _ => None,
    })
}
