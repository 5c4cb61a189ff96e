//! The files of a dataset as they are now, in a folder, a bucket, a database or on a server.
//!
//! A listing shows whether anything has changed. Only then are the objects of a bucket copied into
//! a folder, all as they were listed or none, and read there like any other source. What a database
//! or a PACS answers is kept in such a folder, too.

use std::collections::btree_map::Entry;
use std::collections::{BTreeMap, BTreeSet};
use std::path::{Path, PathBuf};
use std::time::{Duration, Instant, UNIX_EPOCH};

use medveil_errors::Message;
use medveil_ledger::{Digest, Slug};
use medveil_run::{
    Format, Source, has_packed_data, is_data, is_named_as_image, is_renamed_on_nodes, table_of_part,
};
use medveil_scratch::{SealedNames, Storage};
use medveil_vault::store::{Address, Bucket, Buckets, Found, StoreError};
use tokio::runtime::Runtime;

use crate::database_source;
use crate::error::{CustodianError, JobError, file_fault};
use crate::fhir_source::{self, Download};
use crate::files::{make_private, remove};
use crate::pacs_source;
use crate::reason::Reason;
use crate::settings::{DatasetSettings, Place};
use crate::source::{PACKED_DATA, live};
use crate::source_fault::SourceFault;

/// The listing of a live source.
#[derive(Clone, Debug)]
pub(crate) enum Listing {
    /// Files of this machine, with their names, sizes and times as a text.
    Folder(Vec<Source>, String),
    /// Objects in a bucket.
    Bucket(Vec<Found>),
    /// Queries to a database, and the period in which they are run once.
    Database(String),
    /// The search of a PACS, and the period in which it is run once.
    Pacs(String),
    /// A FHIR server, and the period in which it is read once.
    Fhir(Box<fhir_source::Address>, String),
}

impl Listing {
    /// Whether it takes long to read what is listed: it is elsewhere, or has images.
    pub(crate) fn is_costly(&self) -> bool {
        match self {
            Listing::Folder(sources, _) => sources.iter().any(|of| of.format.is_folder()),
            Listing::Bucket(_) | Listing::Database(_) | Listing::Pacs(_) | Listing::Fhir(..) => {
                true
            }
        }
    }

    /// Whether it has a table in parts.
    pub(crate) fn has_parts(&self) -> bool {
        let is_part = |name: &str| table_of_part("", name).is_some();
        match self {
            Listing::Folder(sources, _) => sources.iter().any(|it| is_part(&it.name)),
            Listing::Bucket(objects) => objects.iter().any(|it| is_part(&it.name)),
            Listing::Database(_) | Listing::Pacs(_) | Listing::Fhir(..) => false,
        }
    }

    /// Whether it may have a file that is [renamed](is_renamed_on_nodes).
    pub(crate) fn may_be_renamed(&self) -> bool {
        match self {
            Listing::Folder(sources, _) => {
                sources.iter().any(|source| is_renamed_on_nodes(&source.name, source.format))
            }
            // The format of an object is not known yet, and this one has the strictest rule.
            Listing::Bucket(objects) => {
                objects.iter().any(|object| is_renamed_on_nodes(&object.name, Format::FhirJson))
            }
            Listing::Database(_) | Listing::Pacs(_) | Listing::Fhir(..) => false,
        }
    }

    /// The listing as a text: names, sizes, and times or tags.
    pub(crate) fn to_text(&self) -> String {
        match self {
            Listing::Folder(_, text)
            | Listing::Database(text)
            | Listing::Pacs(text)
            | Listing::Fhir(_, text) => text.clone(),
            Listing::Bucket(objects) => {
                let all: Vec<_> =
                    objects.iter().map(|object| (&object.name, object.size, &object.tag)).collect();
                serde_json::to_string(&all).expect("a list of names and numbers")
            }
        }
    }
}

/// The live sources of a custodian, with the connections to their buckets.
#[derive(Debug, Default)]
pub(crate) struct LiveSources {
    /// Made when the first bucket is looked at.
    runtime: Option<Runtime>,
    buckets: BTreeMap<Slug, Bucket>,
    /// The listings of buckets and of folders with images, which take long to make.
    listed: BTreeMap<Slug, (Instant, Listing)>,
    /// Stores that did not answer or denied access, and databases that failed: since when, and why.
    down: BTreeMap<Slug, (Instant, Reason)>,
    refused: BTreeMap<Slug, Refused>,
    downloads: BTreeMap<Slug, Download>,
}

/// An export that was refused.
#[derive(Debug)]
struct Refused {
    /// Its listing, and the version on the ledger at the time.
    seen: (String, u64),
    /// When it is examined again. A listing does not show everything, such as a file's permissions.
    until: Option<Instant>,
    fault: SourceFault,
}

/// The time between two such listings: blocks come faster than sources change.
const LISTING_INTERVAL: Duration = Duration::from_secs(10);

/// The time after which a store that did not answer is asked again: everything else that the
/// custodian has to do waits for the answer.
const RETRY_INTERVAL: Duration = Duration::from_secs(60);

/// The time for which a turn waits for a download that it has started.
const FIRST_WAIT: Duration = Duration::from_secs(2);

/// Bytes of a part of a name, which becomes the name of a file.
const MAX_NAME: usize = 255;

impl LiveSources {
    /// The listing of a source. That of a bucket or of images may be a few seconds old.
    pub(crate) fn listing(
        &mut self,
        settings: &DatasetSettings,
        buckets: &Buckets,
    ) -> Result<Listing, JobError> {
        if let Some((at, listing)) = self.listed.get(&settings.label)
            && at.elapsed() < LISTING_INTERVAL
        {
            return Ok(listing.clone());
        }
        if let Some((at, reason)) = self.down.get(&settings.label)
            && at.elapsed() < RETRY_INTERVAL
        {
            return Err(reason.clone().into());
        }
        self.down.remove(&settings.label);
        if let Some(text) = settings.path.fhir_address() {
            let address: fhir_source::Address =
                text.parse().map_err(|error: fhir_source::AddressError| Reason::Source {
                    fault: error.to_string(),
                })?;
            let listed = fhir_source::listing(&address);
            return Ok(Listing::Fhir(Box::new(address), listed));
        }
        let address = match &settings.path {
            Place::Folder(path) => {
                let sources = live(path)?;
                let text = sources_text(&sources);
                let listing = Listing::Folder(sources, text);
                if listing.is_costly() {
                    self.listed.insert(settings.label, (Instant::now(), listing.clone()));
                }
                return Ok(listing);
            }
            Place::Pacs(source) => return Ok(Listing::Pacs(pacs_source::listing(source))),
            Place::Database(source) => {
                return Ok(Listing::Database(database_source::listing(source)?));
            }
            Place::Bucket(address) => address,
        };
        match self.list_bucket(settings.label, address, buckets) {
            Ok(objects) => {
                let listing = Listing::Bucket(objects);
                self.listed.insert(settings.label, (Instant::now(), listing.clone()));
                Ok(listing)
            }
            Err(JobError::Reason(
                reason @ (Reason::StoreDenied { .. } | Reason::StoreUnreachable { .. }),
            )) => {
                self.down.insert(settings.label, (Instant::now(), reason.clone()));
                Err(reason.into())
            }
            Err(stop) => Err(stop),
        }
    }

    /// The files of a source. Those that are not on this machine are written to `folder`. `before`
    /// is the copy of the latest version, if what it has need not be read again. Also returns the
    /// accepted losses.
    pub(crate) fn files(
        &mut self,
        settings: &DatasetSettings,
        listing: Listing,
        buckets: &Buckets,
        before: Option<&Path>,
        folder: &Path,
    ) -> Result<(Vec<Source>, Vec<Message>), JobError> {
        let mut losses = Vec::new();
        let sources = match (listing, &settings.path) {
            (Listing::Bucket(objects), Place::Bucket(address)) => {
                let copied = self.copy(settings.label, address, buckets, &objects, folder);
                if copied.is_err() {
                    // Whatever it was, the next turn looks again.
                    self.listed.remove(&settings.label);
                }
                copied?
            }
            (Listing::Database(_), Place::Database(source)) => {
                remove(folder)?;
                make_private(folder)?;
                losses = self.answered(settings.label, database_source::extract(source, folder))?;
                live(folder)?
            }
            (Listing::Pacs(_), Place::Pacs(source)) => {
                remove(folder)?;
                make_private(folder)?;
                match pacs_source::retrieve(source, before, folder) {
                    // The PACS's data are at fault, and are not read again before the next period.
                    Err(error @ JobError::Reason(Reason::Source { .. })) => return Err(error),
                    answer => self.answered(settings.label, answer)?,
                }
                live(folder)?
            }
            (Listing::Fhir(address, _), _) => {
                let download = self.downloads.remove(&settings.label);
                losses = match download.map_or_else(|| start(&address, folder, None), Ok)?.finish()
                {
                    // Another export would burden the server, and have the same fault.
                    Err(error @ JobError::Reason(Reason::Source { .. })) => return Err(error),
                    answer => self.answered(settings.label, answer)?,
                };
                live(folder)?
            }
            (Listing::Folder(sources, _), _) => sources,
            (Listing::Bucket(_) | Listing::Database(_) | Listing::Pacs(_), _) => {
                unreachable!("a place is listed in its own way")
            }
        };
        Ok((sources, losses))
    }

    /// Whether [`Self::files`] can give the files without waiting for a FHIR server. The first
    /// call starts to read the server.
    pub(crate) fn is_ready(
        &mut self,
        label: Slug,
        listing: &Listing,
        folder: &Path,
    ) -> Result<bool, JobError> {
        let Listing::Fhir(address, _) = listing else { return Ok(true) };
        Ok(match self.downloads.entry(label) {
            Entry::Occupied(download) => download.into_mut().has_ended(Duration::ZERO),
            Entry::Vacant(place) => {
                let pending = folder.with_file_name("pending-export.json");
                place.insert(start(address, folder, Some(pending))?).has_ended(FIRST_WAIT)
            }
        })
    }

    /// Whether a FHIR server is being read.
    pub(crate) fn is_arriving(&self, label: Slug) -> bool {
        self.downloads.contains_key(&label)
    }

    /// Notes a database or a server that failed, so that it is not asked again at once.
    fn answered<T>(&mut self, label: Slug, answer: Result<T, JobError>) -> Result<T, JobError> {
        if let Err(JobError::Reason(reason)) = &answer {
            self.down.insert(label, (Instant::now(), reason.clone()));
        }
        answer
    }

    /// The reason of an earlier refusal with the same listing and the same version on the ledger.
    /// It is not copied again, only to be refused again.
    pub(crate) fn refused(&self, label: Slug, listing: &str, version: u64) -> Option<SourceFault> {
        let Refused { seen, until, fault } = self.refused.get(&label)?;
        let is_recent = until.is_none_or(|until| Instant::now() < until);
        (is_recent && (seen.0.as_str(), seen.1) == (listing, version)).then(|| fault.clone())
    }

    /// Notes why a source was refused, if that follows from its bytes.
    pub(crate) fn refuse(
        &mut self,
        label: Slug,
        seen: (String, u64),
        is_costly: bool,
        fault: &SourceFault,
    ) {
        // A database that failed gave no bytes: it may answer the next time.
        if fault.follows_from_content() && !self.down.contains_key(&label) {
            let until =
                (!is_costly && !fault.waits_for_steward()).then(|| Instant::now() + RETRY_INTERVAL);
            self.refused.insert(label, Refused { seen, until, fault: fault.clone() });
        }
    }

    fn copy(
        &mut self,
        label: Slug,
        address: &Address,
        buckets: &Buckets,
        objects: &[Found],
        folder: &Path,
    ) -> Result<Vec<Source>, JobError> {
        remove(folder)?;
        make_private(folder)?;
        let mut hidden = SealedNames::new(folder).map_err(file_fault(folder))?;
        for object in objects {
            let path = hidden.place(&object.name).map_err(file_fault(folder))?;
            let mut file = Storage::Temporary.create(&path).map_err(file_fault(&path))?;
            let (runtime, bucket) = self.bucket(label, address, buckets)?;
            let copied = runtime.block_on(bucket.copy(object, &mut file));
            copied.map_err(|error| fault(address, &path, error))?;
            file.finish().map_err(file_fault(&path))?;
        }
        hidden.finish(&Storage::Temporary).map_err(file_fault(folder))?;

        // Each object is whole. They belong together if the listing is still the same.
        let after = self.list_bucket(label, address, buckets)?;
        if let Some(file) = difference(objects, &after) {
            return Err(Reason::SourceUnsteady { file }.into());
        }
        Ok(live(folder)?)
    }

    fn list_bucket(
        &mut self,
        label: Slug,
        address: &Address,
        buckets: &Buckets,
    ) -> Result<Vec<Found>, JobError> {
        let (runtime, bucket) = self.bucket(label, address, buckets)?;
        let listed = runtime.block_on(bucket.list());
        let mut objects = listed.map_err(|error| fault(address, Path::new(""), error))?;
        if has_packed_data(objects.iter().map(|object| object.name.as_str())) {
            return Err(Reason::Source { fault: PACKED_DATA.into() }.into());
        }
        objects.retain(|object| {
            let name = Path::new(&object.name);
            is_data(name) || is_named_as_image(name)
        });
        if objects.is_empty() {
            return Err(Reason::Source { fault: format!("{address} has no data files") }.into());
        }
        if !fit_files(objects.iter().map(|object| object.name.as_str())) {
            let fault = format!("{address} has objects whose names are not valid file names");
            return Err(Reason::Source { fault }.into());
        }
        Ok(objects)
    }

    fn bucket(
        &mut self,
        label: Slug,
        address: &Address,
        buckets: &Buckets,
    ) -> Result<(&Runtime, &Bucket), JobError> {
        let runtime = match &mut self.runtime {
            Some(runtime) => runtime,
            none => {
                let runtime = tokio::runtime::Builder::new_multi_thread()
                    .worker_threads(1)
                    .enable_all()
                    .build();
                none.insert(runtime.map_err(file_fault(Path::new("a thread for buckets")))?)
            }
        };
        let bucket = match self.buckets.entry(label) {
            Entry::Occupied(bucket) => bucket.into_mut(),
            Entry::Vacant(place) => place.insert(
                buckets.open(address).map_err(|error| fault(address, Path::new(""), error))?,
            ),
        };
        Ok((runtime, bucket))
    }
}

fn start(
    address: &fhir_source::Address,
    folder: &Path,
    pending: Option<PathBuf>,
) -> Result<Download, JobError> {
    remove(folder)?;
    make_private(folder)?;
    Ok(Download::start(address.clone(), folder.to_owned(), pending))
}

/// Whether objects can be in a folder under their names: no part of a name is too long, and no
/// name is that of another object's folder.
fn fit_files<'a>(names: impl Iterator<Item = &'a str>) -> bool {
    let names: BTreeSet<&str> = names.collect();
    names.iter().all(|name| {
        let mut folders = name.match_indices('/').map(|(at, _)| &name[..at]);
        name.split('/').all(|part| part.len() <= MAX_NAME)
            && !folders.any(|folder| names.contains(folder))
    })
}

/// The folder that the objects of a bucket, or the answers of a database or a PACS, are written to.
pub(crate) fn copy_folder(home: &Path, label: Slug) -> PathBuf {
    // No version has this name, and what has it is removed when the custodian starts.
    home.join("sources").join(label.as_str()).join("arriving.partial")
}

/// The listing of a folder as a text: names, sizes, times.
pub(crate) fn sources_text(sources: &[Source]) -> String {
    let changed = |path: &Path| {
        let changed = std::fs::metadata(path).and_then(|metadata| metadata.modified());
        let changed = changed.ok().and_then(|time| time.duration_since(UNIX_EPOCH).ok());
        changed.map(|time| time.as_nanos() as u64)
    };
    let of = |source: &Source| {
        if !source.format.is_folder() {
            return (source.name.clone(), source.size, changed(&source.path));
        }
        // There may be millions, and the text is stored.
        let images = source.images().iter();
        let images: Vec<_> =
            images.map(|image| (&image.name, image.size, changed(&image.path))).collect();
        let images = serde_json::to_vec(&images).expect("a list of names and numbers");
        (Digest::of("medveil/images-listing/1", &[&images]).to_string(), source.size, None)
    };
    let all: Vec<_> = sources.iter().map(of).collect();
    serde_json::to_string(&all).expect("a list of names and numbers")
}

/// The first object that is not the same in both listings.
fn difference(before: &[Found], after: &[Found]) -> Option<String> {
    let lost = before.iter().find(|object| !after.contains(object));
    lost.or_else(|| after.iter().find(|object| !before.contains(object)))
        .map(|object| shown(&object.name))
}

/// An object, as messages name it. The name of an image may name its patient.
fn shown(name: &str) -> String {
    if is_named_as_image(Path::new(name)) { "an image".to_owned() } else { name.to_owned() }
}

fn fault(address: &Address, path: &Path, error: StoreError) -> JobError {
    let place = address.to_string();
    match error {
        StoreError::Local(error) => {
            CustodianError::File { path: path.display().to_string(), error }.into()
        }
        StoreError::Changed { path } | StoreError::Absent { path } => {
            Reason::SourceUnsteady { file: shown(&path) }.into()
        }
        StoreError::Name { .. } => Reason::Source { fault: error.to_string() }.into(),
        StoreError::Denied { what, .. } => Reason::StoreDenied { place, fault: what }.into(),
        StoreError::Failed { source, .. } => {
            Reason::StoreUnreachable { place, fault: source.to_string() }.into()
        }
        error => Reason::StoreUnreachable { place, fault: error.to_string() }.into(),
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn names_that_cannot_all_be_names_of_files_are_found() {
        let fit = |names: &[&str]| fit_files(names.iter().copied());
        assert!(
            fit(&[])
                && fit(&["a.csv", "a.csv.bak", "b/a.csv", "b/c.csv"])
                && fit(&[&"x".repeat(255)])
        );
        assert!(!fit(&["a.csv", "a.csv/b.csv"]) && !fit(&["x/y", "x/y/z/a.csv"]));
        assert!(!fit(&[&"x".repeat(256)]) && !fit(&[&format!("b/{}/a.csv", "数".repeat(86))]));
    }
}
