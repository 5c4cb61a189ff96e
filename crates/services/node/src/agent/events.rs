//! Final events for a service that continues where it stopped.

use std::{path::PathBuf, time::Duration};

use crate::{
    agent::Agent,
    files::{create_private, replace},
    index::{EventFilter, EventRow, IndexError, Place},
};

/// The number of events of a kind that are read at once.
const LIMIT: u32 = 256;

/// The reason why events cannot be followed.
#[derive(Debug, thiserror::Error)]
pub enum EventsError {
    /// The place on disk is invalid.
    #[error("{}: expected `HEIGHT:INDEX`", path.display())]
    Damaged {
        /// The file.
        path: PathBuf,
    },
    /// The system returned an error.
    #[error("{}: {error}", path.display())]
    System {
        /// The file.
        path: PathBuf,
        error: std::io::Error,
    },
    /// The index cannot be read.
    #[error(transparent)]
    Index(#[from] IndexError),
}

/// The final events in the order of the chain, and the place that a service has reached.
pub struct Events {
    agent: Agent,
    file: PathBuf,
    kinds: Vec<&'static str>,
    after: Place,
}

/// Consecutive events, and the place up to which there are no others.
#[derive(Clone, Debug)]
pub struct Batch {
    /// The events in the order of the chain. There is at least one.
    pub events: Vec<EventRow>,
    /// The place to save after all events have been handled.
    pub upto: Place,
}

impl Events {
    pub(super) fn open(
        agent: Agent,
        file: PathBuf,
        kinds: &[&'static str],
    ) -> Result<Self, EventsError> {
        let after = match std::fs::read_to_string(&file) {
            Ok(text) => {
                text.trim_end().parse().map_err(|_| EventsError::Damaged { path: file.clone() })?
            }
            // The genesis has no events.
            Err(error) if error.kind() == std::io::ErrorKind::NotFound => Place::first(0),
            Err(error) => return Err(EventsError::System { path: file, error }),
        };
        Ok(Self { agent, file, kinds: kinds.to_vec(), after })
    }

    /// The place up to which all events have been handled.
    pub fn place(&self) -> Place {
        self.after
    }

    /// Waits for the next events. Without a call of [`save`](Self::save) in between, it returns the
    /// same ones again. `None` if the services of the node must end.
    ///
    /// # Errors
    /// Fails if the index cannot be read.
    pub async fn next(&mut self) -> Result<Option<Batch>, EventsError> {
        let mut progress = self.agent.node().index().progress();
        loop {
            if self.agent.is_closing() {
                return Ok(None);
            }
            // Marks the height as seen before it reads, so that no block is missed in between.
            let height = progress.borrow_and_update().height;
            let batch = self.read(height).await?;
            if !batch.events.is_empty() {
                return Ok(Some(batch));
            }
            // This is not saved, since a restart can quickly skip these blocks again.
            self.after = batch.upto;
            tokio::select! {
                () = self.agent.closed() => return Ok(None),
                changed = progress.changed() => if changed.is_err() { return Ok(None) },
                () = tokio::time::sleep(Duration::from_secs(60)) => {}
            }
        }
    }

    async fn read(&self, height: u64) -> Result<Batch, EventsError> {
        let (kinds, after) = (self.kinds.clone(), self.after);
        let mut upto = Place { height, index: u16::MAX }.max(after);
        let read = move |index: &crate::Index| {
            let mut events: Vec<EventRow> = Vec::new();
            for kind in kinds {
                let filter = EventFilter { kind: Some(kind.to_owned()), ..EventFilter::default() };
                let found = index.events_after(&filter, after, LIMIT)?;
                if let Some(last) = found.last().filter(|_| found.len() >= LIMIT as usize) {
                    upto = upto.min(last.place);
                }
                events.extend(found);
            }
            events.retain(|row| row.place <= upto);
            events.sort_by_key(|row| row.place);
            Ok(Batch { events, upto })
        };
        Ok(self.agent.node().ask_index(read).await?)
    }

    /// Continues after a place without saving it. This is for services that handle several batches
    /// at once.
    pub fn advance(&mut self, upto: Place) {
        self.after = self.after.max(upto);
    }

    /// Saves that all events up to a place have been handled.
    ///
    /// # Errors
    /// Returns the system's error. The events then come again after a restart.
    pub fn save(&mut self, upto: Place) -> Result<(), EventsError> {
        let fail = |error| EventsError::System { path: self.file.clone(), error };
        if let Some(folder) = self.file.parent() {
            create_private(folder).map_err(|refusal| fail(std::io::Error::other(refusal)))?;
        }
        replace(&self.file, format!("{upto}\n").as_bytes()).map_err(fail)?;
        self.after = self.after.max(upto);
        Ok(())
    }
}
