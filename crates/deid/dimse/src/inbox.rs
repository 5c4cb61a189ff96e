//! A folder for studies that others push with C-STORE.
//!
//! C-STORE does not say how many images a study has. So a study is in the staging folder while it
//! is being sent, and moves out when its associations have ended normally. An image that was cut
//! off or refused leaves a marker there, which holds the study back until that image arrives.

use std::collections::BTreeMap;
use std::net::IpAddr;
use std::path::{Path, PathBuf};
use std::sync::atomic::AtomicBool;
use std::sync::{Mutex, MutexGuard, PoisonError};
use std::{fs, io};

use crate::association::Association;
use crate::command::Command;
use crate::error::DimseError;
use crate::listener::{Listener, next_store};
use crate::store::{self, Counts, Incoming, neutral_name};

/// A folder that receives studies.
#[derive(Debug)]
pub struct Inbox {
    root: PathBuf,
    staging: PathBuf,
    open: Mutex<BTreeMap<String, OpenStudy>>,
}

/// Something that the operator of an [`Inbox`] should know.
#[derive(Debug)]
pub enum Event {
    /// The study in this folder is ready. The counts are those of the latest transfer.
    Received(PathBuf, Counts),
    /// The study in this folder may lack images, and is held back.
    Held(PathBuf),
    /// An association from this host failed.
    Failed(IpAddr, DimseError),
}

#[derive(Debug, Default)]
struct OpenStudy {
    associations: usize,
    is_broken: bool,
    /// The images that an earlier, broken transfer left.
    held: u64,
    counts: Counts,
}

impl Inbox {
    /// Opens or creates the folder.
    ///
    /// # Errors
    /// Those of the file system.
    pub fn open(root: &Path) -> Result<Self, DimseError> {
        Ok(Self { root: root.to_owned(), staging: store::staging(root)?, open: Mutex::default() })
    }

    /// Receives images until `stop` is set, and returns the number of studies still held back.
    pub fn serve(
        self,
        listener: &Listener,
        stop: &AtomicBool,
        report: &(dyn Fn(Event) + Sync),
    ) -> usize {
        let handle = |mut association: Association<'_>| {
            let mut studies = Vec::new();
            let outcome = self.receive_all(&mut association, &mut studies);
            let leave = |study: &String| self.leave(study, outcome.is_err());
            // Every study is left, even if one of them fails.
            let events: Vec<_> = studies.iter().map(leave).collect();
            for event in events {
                event?.into_iter().for_each(report);
            }
            outcome.map(|()| association.confirm_release())
        };
        listener.serve(stop, &handle, &|peer, error| report(Event::Failed(peer, error)));
        let entries = self.staging.read_dir().into_iter().flatten().flatten();
        entries.filter(|entry| entry.path().is_dir()).count()
    }

    fn receive_all(
        &self,
        association: &mut Association<'_>,
        studies: &mut Vec<String>,
    ) -> Result<(), DimseError> {
        while let Some(request) = next_store(association)? {
            let image = Incoming::receive(association, &request, &self.staging);
            let outcome = image.and_then(|image| self.keep(image, &request, studies));
            store::respond(association, &request, outcome)?;
        }
        association.refused.as_ref().map_or(Ok(()), |context| Err(context.refusal()))
    }

    fn keep(
        &self,
        image: Incoming,
        request: &Command,
        studies: &mut Vec<String>,
    ) -> Result<(), DimseError> {
        if image.instance.study.is_empty() {
            // Fails with the reason: the transfer broke, or the image is unreadable.
            return image.keep(&self.staging, &mut Counts::default());
        }
        let name = neutral_name(&image.instance.study);
        let (folder, published) = (self.staging.join(&name), self.root.join(&name));
        let mut open = self.lock();
        let study = open.entry(name.clone()).or_default();
        if !studies.contains(&name) {
            if study.associations == 0 {
                study.held = folder.read_dir().map_or(0, |files| {
                    files.flatten().filter(|file| !is_marker(file)).count() as u64
                });
            }
            if published.exists() {
                fs::rename(published, &folder)?;
            }
            fs::create_dir_all(&folder)?;
            study.associations += 1;
            studies.push(name);
        }
        let marker = folder.join(neutral_name(&request.instance)).with_extension(MISSING);
        fs::write(&marker, [])?;
        image.keep(&folder, &mut study.counts)?;
        Ok(fs::remove_file(marker)?)
    }

    /// Ends one association's part in a study. The last one decides on the study.
    fn leave(&self, name: &str, is_broken: bool) -> io::Result<Option<Event>> {
        let mut open = self.lock();
        let Some(mut study) = open.remove(name) else { return Ok(None) };
        study.associations -= 1;
        study.is_broken |= is_broken;
        if study.associations > 0 {
            open.insert(name.to_owned(), study);
            return Ok(None);
        }
        let (folder, published) = (self.staging.join(name), self.root.join(name));
        // A sender that recovers either continues or starts again.
        let Counts { images, duplicates, conflicts } = study.counts;
        let is_recovered = images > 0 || duplicates + conflicts >= study.held;
        if study.is_broken
            || !is_recovered
            || folder.read_dir()?.flatten().any(|file| is_marker(&file))
        {
            return Ok(Some(Event::Held(folder)));
        }
        fs::rename(folder, &published)?;
        Ok(Some(Event::Received(published, study.counts)))
    }

    fn lock(&self) -> MutexGuard<'_, BTreeMap<String, OpenStudy>> {
        self.open.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

fn is_marker(file: &fs::DirEntry) -> bool {
    file.path().extension() == Some(MISSING.as_ref())
}

/// The extension of markers.
const MISSING: &str = "missing";
