//! Folders of images. They are read, cleaned on all cores, written under new names and bound by
//! Merkle leaves.

use std::collections::BTreeMap;
use std::fs::File;
use std::io::Write;
use std::ops::Range;
use std::path::{Path, PathBuf};
use std::sync::{Condvar, Mutex, PoisonError};

use medveil_decisions::{Decision, FileAccount, Visited, Visitor, Withheld as Excuse};
use medveil_deid_core::assess::{Assessor, Part};
use medveil_deid_core::file_keys::FileKeys;
use medveil_deid_core::job::{Job, Side};
use medveil_deid_core::merkle::{Builder, Hash};
use medveil_deid_core::pipeline;
use medveil_deid_core::plan::Invalid;
use medveil_deid_core::record_set::RecordSet;
use medveil_deid_core::study::{Prf, Record, Suite};
use medveil_scratch::Content;

use crate::clean::{Executor, Outcome, Released, Scratch};
use crate::effects::RuleEffects;
use crate::fault::{Fault, FilesError, ImageError};
use crate::fields::{ImageFields, Outlines};
use crate::input::{Input, leaf_in_pieces};
use crate::inspection::Inspection;
use crate::leaves::leaves;
use crate::people::spec;
use crate::pixels::Withheld;
use crate::store::Store;
use crate::stream::Detached;

/// The format, for receipts and reports.
pub const FORMAT: &str = "dicom";

/// One file with an image.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Image {
    /// The path of the file.
    pub path: PathBuf,
    /// Its path in the inputs, with `/` between parts.
    pub name: String,
    /// Its size in bytes.
    pub size: u64,
}

/// The reasons why an image is not released.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason {
    /// Its pixels may name somebody.
    Pixels(Withheld),
    /// It cannot be read, and the plan says `invalid = "redact"`.
    Fault(ImageError),
}

/// The results for the images of a run.
#[derive(Debug)]
pub struct Done {
    /// The images that were read.
    pub input: Side,
    /// The images that were written.
    pub output: Side,
    /// The number of images that a rule drops or that are withheld.
    pub dropped: u64,
    /// For each written image, in the order of the new names, the number of the image that it was
    /// made of, counted from 0.
    pub origins: Vec<u64>,
    /// The withheld images, by their names in the inputs. This list is only for the steward.
    pub withheld: Vec<(String, Reason)>,
    pub effects: RuleEffects,
}

/// The settings of a run.
pub struct Terms<'a> {
    /// The plan, bound to the study.
    pub executor: &'a Executor,
    /// The cryptographic suite.
    pub suite: Suite,
    /// The keys of the images.
    pub keys: &'a FileKeys,
    /// The treatment of files that cannot be read.
    pub invalid: Invalid,
    /// The numbers of the images in their dataset, if they are only a part of it.
    pub selected: Option<&'a RecordSet>,
}

/// The number under which the decisions about the image with this index are recorded.
pub fn record_number(selected: Option<&RecordSet>, index: u64) -> u64 {
    selected.and_then(|numbers| numbers.get(index)).unwrap_or(index)
}

/// Applies a plan to images, and writes them below `folder`. The demographics of their patients are
/// added to `patients`, whose spec is [`spec`]. The `account` gets their counts and decisions.
///
/// # Errors
/// The first fault in the order of the images. The output is then incomplete, and the caller must
/// throw it away.
pub fn deidentify(
    images: &[Image],
    folder: &Path,
    terms: &Terms<'_>,
    patients: &mut Assessor,
    account: &mut FileAccount<'_>,
    job: &Job<'_>,
) -> Result<Done, FilesError> {
    run(images, Some((folder, account)), terms, patients, job)
}

/// Applies a plan to images and writes nothing, so that a [`Recoder`](crate::Recoder) sees the
/// patients who would be released.
///
/// # Errors
/// The first fault in the order of the images.
pub fn dry_run(images: &[Image], terms: &Terms<'_>, job: &Job<'_>) -> Result<(), FilesError> {
    run(images, None, terms, &mut Assessor::new(spec()), job).map(drop)
}

fn run(
    images: &[Image],
    mut release: Option<(&Path, &mut FileAccount<'_>)>,
    terms: &Terms<'_>,
    patients: &mut Assessor,
    job: &Job<'_>,
) -> Result<Done, FilesError> {
    let visitors = release.as_ref().map(|(_, account)| account.visitors());
    let workers: Mutex<Vec<Worker<'_>>> = Mutex::default();
    let (spec, budget) = (spec(), Budget::new(job.memory));
    let mut tree = Builder::new(terms.suite);
    let (mut bytes_in, mut written, mut withheld) = (0, BTreeMap::new(), Vec::new());
    let buffers = Buffers::default();
    let inspector = &terms.executor.rules.inspector;
    let mut pixel_counts = inspector.begin();
    let process = |batch: Range<usize>| {
        let mut files = Vec::new();
        let unread = images[batch.clone()].iter().try_for_each(|image| {
            let file = image.load(buffers.take(image.size), job)?;
            let store = file.detached.as_ref().map(Detached::store);
            let leaf =
                store.map(|store| image.leaf(&terms.keys.input_leaves, store)).transpose()?;
            files.push((file, leaf));
            Ok(())
        });
        let parts: Vec<_> = files.iter().map(|(file, _)| vec![file.bytes.as_slice()]).collect();
        let inputs = leaves(&terms.keys.input_leaves, &parts);
        // A panicking thread ends the whole run, so the lock is never poisoned here.
        let spare = workers.lock().ok().and_then(|mut all| all.pop());
        let mut worker = spare.unwrap_or_else(|| {
            let rules = &terms.executor.rules;
            let visitor =
                visitors.as_ref().map(|make| make(Box::new(ImageFields::counting(rules))));
            Worker::new(terms.executor, visitor)
        });
        let mut cleaned = Vec::new();
        for ((at, (mut file, streamed)), leaf) in batch.zip(files).zip(inputs) {
            let (input, output) = (streamed.unwrap_or(leaf), Hash::default());
            let record = terms.keys.noise.record(at as u64, input);
            let outcome = terms.executor.apply(&mut file, &record, &mut worker.scratch);
            let (outcome, visited) = worker.visit(outcome, &record);
            let (Input { detached, .. }, inspection) = (file, worker.scratch.inspection.take());
            cleaned.push(Cleaned { at, input, output, outcome, detached, inspection, visited });
        }
        if let Ok(mut all) = workers.lock() {
            all.push(worker);
        }
        let released = cleaned.iter_mut().filter_map(|it| match &it.outcome {
            Ok(Outcome::Released(released)) => Some((&mut it.output, released.parts())),
            _ => None,
        });
        let (places, parts): (Vec<_>, Vec<_>) = released.unzip();
        for (place, leaf) in places.into_iter().zip(leaves(&terms.keys.output_leaves, &parts)) {
            *place = leaf;
        }
        // A fault takes the same way as a result, so that threads that wait for memory learn of it.
        Ok((cleaned, unread))
    };
    let mut finish = |cleaned: Cleaned<'_>| {
        let Cleaned { at, input, output, outcome, detached, inspection, visited } = cleaned;
        // An interrupted inspection must not pass for a result.
        job.check().map_err(|_| FilesError::Interrupted)?;
        let image: &Image = &images[at];
        tree.push(input);
        bytes_in += image.size;
        (job.progress)(image.size);
        if let Some(inspection) = inspection {
            inspector.record(inspection, &image.name, outcome.as_ref().ok(), &mut pixel_counts);
        }
        let mut released_as = None;
        match outcome {
            Ok(Outcome::Released(released)) => {
                let mut part = Part::new(&spec);
                released.person.observe(at as u64, &mut part);
                patients.absorb(part);
                if let Some((folder, _)) = &release {
                    let name = free_name(&released.name, &written);
                    let key = &terms.keys.output_leaves;
                    let done = write(&released, detached.as_ref(), key, &folder.join(&name));
                    job.check().map_err(|_| FilesError::Interrupted)?;
                    let (size, streamed) = done.map_err(FilesError::Write)?;
                    released_as = Some(name.clone());
                    written.insert(name, (streamed.unwrap_or(output), size, at as u64));
                }
                buffers.give(released.source);
            }
            Ok(Outcome::Dropped(_)) => {}
            Ok(Outcome::Withheld(reason)) => {
                withheld.push((image.name.clone(), Reason::Pixels(reason)));
            }
            Err(error) if terms.invalid == Invalid::Redact && !error.stops_run() => {
                withheld.push((image.name.clone(), Reason::Fault(error)));
            }
            Err(error) => return Err(FilesError::Image { file: image.name.clone(), error }),
        }
        if let Some((_, account)) = &mut release {
            account.add(visited.of_file(record_number(terms.selected, at as u64), released_as));
        }
        budget.give(image.size, false);
        Ok(())
    };
    let mut batches = batches(images, job);
    pipeline::run(
        job.width(),
        || {
            job.check().map_err(|_| FilesError::Interrupted)?;
            let size = |batch: &Range<usize>| images[batch.clone()].iter().map(|it| it.size).sum();
            Ok(batches.next().inspect(|batch| budget.take(size(batch))))
        },
        process,
        |(cleaned, unread): (Vec<Cleaned<'_>>, Result<(), FilesError>)| {
            let done = cleaned.into_iter().try_for_each(&mut finish).and(unread);
            done.inspect_err(|_| budget.give(0, true))
        },
    )?;
    *terms.executor.pixel_counts.lock().unwrap_or_else(PoisonError::into_inner) = pixel_counts;
    let mut effects = RuleEffects::new(terms.executor.rules.count);
    for worker in workers.into_inner().unwrap_or_default() {
        effects.add(&worker.scratch.effects);
    }
    let input = Side::new(&tree, images.len() as u64, bytes_in);
    // The images are in the order of their new names, which does not reveal the order of the input.
    let mut tree = Builder::new(terms.suite);
    tree.extend(&written.values().map(|(leaf, ..)| *leaf).collect::<Vec<Hash>>());
    let output = Side::new(&tree, tree.count(), written.values().map(|(_, size, _)| size).sum());
    let dropped = input.records - output.records;
    let origins = written.values().map(|(.., at)| *at).collect();
    Ok(Done { input, output, dropped, origins, withheld, effects })
}

/// The Merkle root of images in the order of their names, with leaves under `key`.
///
/// # Errors
/// A file that cannot be read.
pub fn hash(key: &Prf, images: &[Image], suite: Suite, job: &Job<'_>) -> Result<Side, FilesError> {
    let (mut tree, mut bytes) = (Builder::new(suite), 0);
    for image in images {
        if job.check().is_err() {
            return Err(FilesError::Interrupted);
        }
        let file = Content::open(&image.path).map_err(|error| image.unreadable(error))?;
        tree.push(image.leaf(key, Store::File(&file, job.cancelled))?);
        bytes += image.size;
    }
    Ok(Side::new(&tree, tree.count(), bytes))
}

/// An image between its thread and the folder.
struct Cleaned<'a> {
    /// Its number among the images.
    at: usize,
    /// Its leaf as it was read.
    input: Hash,
    /// Its leaf as it is released, if it is.
    output: Hash,
    outcome: Result<Outcome, ImageError>,
    detached: Option<Detached<'a>>,
    inspection: Option<Inspection>,
    visited: Visited,
}

/// The memory of one thread.
struct Worker<'a> {
    scratch: Scratch,
    /// A dry run has none.
    visitor: Option<Visitor<'a>>,
}

impl<'a> Worker<'a> {
    fn new(executor: &Executor, visitor: Option<Visitor<'a>>) -> Worker<'a> {
        let mut scratch = executor.scratch();
        scratch.outlines = visitor.is_some().then(Outlines::default);
        Worker { scratch, visitor }
    }

    /// Shows the last image to the visitor.
    fn visit(
        &mut self,
        mut outcome: Result<Outcome, ImageError>,
        record: &Record<'_>,
    ) -> (Result<Outcome, ImageError>, Visited) {
        let (Some(visitor), Some(outlines)) = (&mut self.visitor, &self.scratch.outlines) else {
            return (outcome, Visited::default());
        };
        if let Ok(Outcome::Released(image)) = &mut outcome {
            let areas = std::mem::take(&mut image.covered);
            let decisions = Vec::from_iter((!areas.is_empty()).then_some(Decision::Covered(areas)));
            // An image that cannot be accounted for could not be checked either.
            if visitor
                .released(record, [outlines.source(), outlines.released()], decisions)
                .is_err()
            {
                outcome = Err(Fault::Structure.into());
            }
        }

        let excuse = match &outcome {
            Ok(Outcome::Released(_)) => None,
            Ok(Outcome::Dropped(excuse)) => Some(*excuse),
            Ok(Outcome::Withheld(Withheld::Directory)) | Err(_) => Some(Excuse::Unusable),
            Ok(Outcome::Withheld(_)) => Some(Excuse::Pixels),
        };
        if let Some(excuse) = excuse {
            visitor.withheld(record, outlines.source(), excuse);
        }
        (outcome, visitor.take())
    }
}

/// The images that a thread takes at once. Large images go in pairs, to be hashed side by side, if
/// there are enough images and enough memory to keep all threads busy.
fn batches(images: &[Image], job: &Job<'_>) -> impl Iterator<Item = Range<usize>> + Send {
    const LARGE: u64 = 256 << 10;
    let threads = job.threads.get();
    let sizes = LARGE..=(job.memory / (threads + 1) / 2) as u64;
    let mut at = 0;
    std::iter::from_fn(move || {
        let rest = images.get(at..).filter(|rest| !rest.is_empty())?;
        let is_pair = rest.len() > threads && rest[..2].iter().all(|it| sizes.contains(&it.size));
        let start = at;
        at += if is_pair { 2 } else { 1 };
        Some(start..at)
    })
}

/// The bytes of an image; those of a large one with a placeholder for its pixels.
pub(crate) fn read(image: &Image, job: &Job<'_>) -> Result<Vec<u8>, FilesError> {
    Ok(image.load(Vec::new(), job)?.bytes)
}

/// Writes an image, and returns its size. If its pixels are detached, its leaf under `key` is
/// computed on the way.
fn write(
    image: &Released,
    detached: Option<&Detached<'_>>,
    key: &Prf,
    path: &Path,
) -> std::io::Result<(u64, Option<Hash>)> {
    if let Some(folder) = path.parent() {
        std::fs::create_dir_all(folder)?;
    }
    let mut file = File::create_new(path)?;
    let Some(detached) = detached else {
        image.parts().into_iter().try_for_each(|part| file.write_all(part))?;
        return Ok((image.size(), None));
    };
    let leaf = leaf_in_pieces(key, |hash| {
        detached.write(image, &mut |bytes| hash(bytes).and_then(|()| file.write_all(bytes)))
    })?;
    Ok((file.metadata()?.len(), Some(leaf)))
}

/// A file name that is still free. The same image may are in a folder twice.
fn free_name<T>(name: &str, taken: &BTreeMap<String, T>) -> String {
    let stem = name.strip_suffix(".dcm").unwrap_or(name);
    let numbered = (2..).map(|number| format!("{stem}-{number}.dcm"));
    let mut all = std::iter::once(name.to_owned()).chain(numbered);
    all.find(|name| !taken.contains_key(name)).unwrap_or_default()
}

/// The buffers of images that are written. New memory for each large image would cost more than
/// reading it, since the system clears every page.
#[derive(Default)]
struct Buffers(Mutex<Vec<Vec<u8>>>);

impl Buffers {
    /// An empty buffer, with room for an image of this size if one is left. If the sizes have
    /// changed, all are freed: so they add nothing to the [`Budget`].
    fn take(&self, size: u64) -> Vec<u8> {
        let mut all = self.0.lock().unwrap_or_else(PoisonError::into_inner);
        let fits = |buffer: &Vec<u8>| (size..size + size / 8).contains(&(buffer.capacity() as u64));
        all.pop().filter(fits).unwrap_or_else(|| {
            all.clear();
            Vec::new()
        })
    }

    fn give(&self, mut buffer: Vec<u8>) {
        buffer.clear();
        self.0.lock().unwrap_or_else(PoisonError::into_inner).push(buffer);
    }
}

/// Limits the total size of the images that are processed at the same time. A larger image is
/// processed alone.
struct Budget {
    most: u64,
    /// The bytes in use, and whether the run has ended.
    taken: Mutex<(u64, bool)>,
    freed: Condvar,
}

impl Budget {
    fn new(most: usize) -> Budget {
        Budget { most: most as u64, taken: Mutex::default(), freed: Condvar::new() }
    }

    fn take(&self, size: u64) {
        let mut taken = self.taken.lock().unwrap_or_else(PoisonError::into_inner);
        while taken.0 > 0 && taken.0 + size > self.most && !taken.1 {
            taken = self.freed.wait(taken).unwrap_or_else(PoisonError::into_inner);
        }
        taken.0 += size;
    }

    fn give(&self, size: u64, ended: bool) {
        let mut taken = self.taken.lock().unwrap_or_else(PoisonError::into_inner);
        *taken = (taken.0.saturating_sub(size), taken.1 | ended);
        self.freed.notify_all();
    }
}
