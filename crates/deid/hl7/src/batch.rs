//! Checks that batches are complete: the trailer BTS states the number of messages (HL7 v2,
//! 2.10.3).

use std::io::Read;

use medveil_deid_core::job::Job;

use crate::fault::FileError;
use crate::records::{Block, Records};

/// Checks that each batch of a file has as many messages as its trailer states.
///
/// # Errors
/// A batch that is not whole; a file that cannot be read or split.
pub fn check_batches(input: impl Read, job: &Job<'_>) -> Result<(), FileError> {
    let (mut source, mut batch) = (Records::new(input, job), Batch::default());
    while let Some(block) = source.next_block()? {
        batch.check(&events(&block))?;
    }
    Ok(())
}

/// A part of a batch, in the order of the file.
pub(crate) enum Event {
    /// This many messages.
    Messages(u64),
    /// A header: a batch begins.
    Begins,
    /// A trailer in this line, with the stated number of messages.
    Ends { line: u64, said: u64 },
}

/// The parts of batches in a block.
pub(crate) fn events(block: &Block) -> Vec<Event> {
    let holds = |name: &[u8]| memchr::memmem::find(&block.bytes, name).is_some();
    let count = block.records().count() as u64;
    if !holds(b"BHS") && !holds(b"BTS") {
        return vec![Event::Messages(count)];
    }
    let (mut events, mut line) = (Vec::new(), block.first_line);
    for record in block.records() {
        for text in record.split_inclusive(|byte| matches!(byte, b'\r' | b'\n')) {
            match text {
                [b'B', b'H', b'S', ..] => events.push(Event::Begins),
                [b'M', b'S', b'H', ..] => events.push(Event::Messages(1)),
                [b'B', b'T', b'S', separator, rest @ ..] => {
                    let said = rest.split(|byte| byte == separator).next().unwrap_or_default();
                    let said =
                        std::str::from_utf8(said).ok().and_then(|said| said.trim().parse().ok());
                    events.extend(said.map(|said| Event::Ends { line, said }));
                }
                _ => {}
            }
            // Here the second half of a line end is a line of its own, which does not count.
            line += u64::from(
                text != b"\n" && text.ends_with(b"\r") || text.len() > 1 && text.ends_with(b"\n"),
            );
        }
    }
    events
}

/// Counts the messages of the current batch.
#[derive(Default)]
pub(crate) struct Batch {
    found: Option<u64>,
}

impl Batch {
    /// Takes the events of the next block.
    pub fn check(&mut self, events: &[Event]) -> Result<(), FileError> {
        for event in events {
            match *event {
                Event::Begins => self.found = Some(0),
                Event::Messages(more) => self.found = self.found.map(|found| found + more),
                Event::Ends { line, said } => {
                    if let Some(found) = self.found.take().filter(|found| *found != said) {
                        return Err(FileError::Count { line, said, found });
                    }
                }
            }
        }
        Ok(())
    }
}
