//! Retrieves whole studies with C-GET or C-MOVE (PS3.4, C.4.2 and C.4.3).

use std::fs;
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, MutexGuard, OnceLock, PoisonError};

use dicom_dictionary_std::{tags, uids};
use medveil_errors::{Message, phrase};

use crate::association::Association;
use crate::command::{C_GET, C_MOVE, C_STORE, Command, Elements, SUCCESS, is_pending, is_warning};
use crate::contexts;
use crate::error::DimseError;
use crate::find::{Pacs, Study};
use crate::listener::{Listener, next_store};
use crate::store::{self, Counts, Incoming};

impl Pacs<'_> {
    /// Saves a study in its [folder](Study::folder) below `root`, whole or not at all. It is not
    /// fetched again if that folder already has as many images as the PACS lists.
    ///
    /// # Errors
    /// The failure of the last attempt.
    pub fn retrieve(&self, study: &Study, root: &Path) -> Result<Counts, DimseError> {
        let destination = root.join(study.folder());
        let files = destination.read_dir().into_iter().flatten().flatten();
        // Conflicting copies have a hyphen in their names.
        let saved = files.filter(|file| {
            file.file_name()
                .to_str()
                .is_some_and(|name| name.ends_with(".dcm") && !name.contains('-'))
        });
        let images = saved.count() as u64;
        if images > 0 && study.images == Some(images) {
            return Ok(Counts { images, ..Counts::default() });
        }
        let staging = store::staging(root)?;
        let outcome = self.retry(|| {
            let folder = tempfile::tempdir_in(&staging)?;
            let download = Download { study, folder: folder.path(), counts: Mutex::default() };
            match self.move_listener()? {
                Some(listener) => self.c_move(&download, &listener)?,
                None => self.c_get(&download)?,
            }
            publish(folder.path(), &destination)?;
            Ok(*download.counts())
        });
        // This fails, as it should, if the folder holds other unfinished studies.
        let _ = fs::remove_dir(staging);
        outcome
    }

    fn c_get(&self, download: &Download<'_>) -> Result<(), DimseError> {
        const MODEL: &str = uids::STUDY_ROOT_QUERY_RETRIEVE_INFORMATION_MODEL_GET;
        let name = phrase!("C-GET; add `;move=IP:PORT`", "C-GET；请加上 `;move=IP:PORT`");
        let mut progress = Progress::default();
        for incoming in contexts::for_get(&download.study.classes) {
            let (association, id) = self.open(MODEL, name.clone(), &incoming)?;
            association.send_command(id, Elements::request(C_GET, MODEL))?;
            download.follow(association, id, C_GET, &mut progress)?;
            if !progress.has_failed_operations() || download.check(&progress).is_ok() {
                break;
            }
        }
        download.check(&progress)
    }

    fn c_move(&self, download: &Download<'_>, listener: &Listener) -> Result<(), DimseError> {
        const MODEL: &str = uids::STUDY_ROOT_QUERY_RETRIEVE_INFORMATION_MODEL_MOVE;
        let (mut association, id) =
            self.open(MODEL, Message::verbatim("Study Root C-MOVE"), &[])?;
        association.socket.deliveries = Some(&listener.open);
        let request = Elements::request(C_MOVE, MODEL);
        association
            .send_command(id, request.text(tags::MOVE_DESTINATION, &self.address.calling.0))?;
        let deliver = |mut association: Association<'_>| {
            while let Some(request) = next_store(&mut association)? {
                download.store(&mut association, &request)?;
            }
            let refused = association.refused.take();
            association.confirm_release();
            refused.map_or(Ok(()), |context| Err(context.refusal()))
        };
        let (stop, cause) = (AtomicBool::new(false), OnceLock::new());
        let on_error = |_, error| {
            if !matches!(error, DimseError::Interrupted) {
                cause.get_or_init(|| error);
            }
        };
        let mut progress = Progress::default();
        std::thread::scope(|scope| {
            scope.spawn(|| listener.serve(&stop, &deliver, &on_error));
            let outcome = download.follow(association, id, C_MOVE, &mut progress);
            listener.drain();
            stop.store(true, Ordering::Relaxed);
            outcome
        })?;
        download.check(&progress).map_err(|error| cause.into_inner().unwrap_or(error))
    }

    fn move_listener(&self) -> Result<Option<Listener>, DimseError> {
        let Some(local) = self.address.move_to else { return Ok(None) };
        let mut allowed = self.address.allowed.clone();
        allowed.extend(self.address.resolve()?.iter().map(std::net::SocketAddr::ip));
        let mut listener = Listener::bind(local, self.address.calling.clone(), &allowed)?;
        listener.timeout = self.address.timeout;
        Ok(Some(listener))
    }
}

/// What the server has reported about a retrieval.
#[derive(Default)]
struct Progress {
    status: u16,
    operations: u64,
    failed: u16,
}

impl Progress {
    /// Whether the server went through the study, but could not deliver some images.
    fn has_failed_operations(&self) -> bool {
        const ALL_FAILED: u16 = 0xa702;
        self.failed > 0 && (is_warning(self.status) || matches!(self.status, SUCCESS | ALL_FAILED))
    }
}

/// One attempt at a study.
struct Download<'a> {
    study: &'a Study,
    folder: &'a Path,
    counts: Mutex<Counts>,
}

impl Download<'_> {
    /// Sends the identifier of a request, and handles messages up to the final response.
    fn follow(
        &self,
        mut association: Association<'_>,
        id: u8,
        request: u16,
        progress: &mut Progress,
    ) -> Result<(), DimseError> {
        association.send_data(id, Elements::study(&self.study.uid).encode().as_slice())?;
        loop {
            let command = association.command()?;
            if command.field == C_STORE {
                self.store(&mut association, &command)?;
                continue;
            }
            association.identifier(&command)?;
            (progress.status, progress.failed) = (command.status(request)?, command.failed);
            progress.operations = progress.operations.max(command.operations);
            if !is_pending(progress.status) {
                association.release();
                return Ok(());
            }
        }
    }

    fn store(
        &self,
        association: &mut Association<'_>,
        request: &Command,
    ) -> Result<(), DimseError> {
        let outcome = Incoming::receive(association, request, self.folder).and_then(|image| {
            if image.is_whole() && !self.study.contains(&image.instance) {
                return Err(DimseError::Malformed(phrase!(
                    "an image does not belong to the requested study",
                    "某幅图像不属于所请求的检查",
                )));
            }
            image.keep(self.folder, &mut self.counts())
        });
        store::respond(association, request, outcome)
    }

    /// Compares what arrived with the counts of both the query and the retrieval.
    fn check(&self, progress: &Progress) -> Result<(), DimseError> {
        let (counts, status) = (*self.counts(), progress.status);
        let is_counted = is_warning(status) && progress.operations > 0
            || progress.has_failed_operations() && counts.images > 0;
        if status != SUCCESS && !is_counted {
            return Err(DimseError::Status(status));
        }
        // A repeated image is a sub-operation too, but cannot make up for a failed one.
        let repeated = if progress.failed == 0 { counts.duplicates + counts.conflicts } else { 0 };
        let listed = self.study.images.unwrap_or(0).max(1);
        let expected = progress.operations.saturating_sub(repeated).max(listed);
        if counts.images < expected {
            return Err(DimseError::Incomplete { expected, received: counts.images });
        }
        Ok(())
    }

    fn counts(&self) -> MutexGuard<'_, Counts> {
        self.counts.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

/// Moves a study into place, or adds the images that an earlier copy lacks.
fn publish(folder: &Path, destination: &Path) -> std::io::Result<()> {
    if !destination.exists() {
        return fs::rename(folder, destination);
    }
    for file in folder.read_dir()? {
        let name = file?.file_name();
        if !destination.join(&name).exists() {
            fs::rename(folder.join(&name), destination.join(name))?;
        }
    }
    Ok(())
}
