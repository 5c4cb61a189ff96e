//! Reads what `init.sh` sends. A script could forge it, so every size is checked again here.

use std::io::{self, BufRead, BufReader, Read};

use crate::{MAX_OUTPUT_BYTES, MAX_OUTPUTS, MAX_ROWS_BYTES, Outcome, Output, ROWS_ENDING, Unread};

/// Waits for the line that precedes the script's start.
pub(super) fn ready(replies: &mut impl Read) -> io::Result<()> {
    replies.read_exact(&mut [0; "ready\n".len()]).map_err(|_| io::ErrorKind::BrokenPipe.into())
}

/// The end of the log, where an error stands.
pub(super) fn log(mut pipe: impl Read) -> io::Result<Vec<u8>> {
    let (mut log, mut is_cut) = (Vec::new(), false);
    while pipe.by_ref().take(MAX_LOG_BYTES as u64).read_to_end(&mut log)? > 0 {
        is_cut |= log.len() > MAX_LOG_BYTES;
        log.drain(..log.len().saturating_sub(MAX_LOG_BYTES));
    }
    if is_cut {
        // Half a line could be a row that has lost the part by which it is recognised.
        let end = log.iter().position(|byte| *byte == b'\n').unwrap_or(log.len());
        log.splice(..end, *b"[...]");
    }
    Ok(log)
}

/// The outcome and the files. `None` if the reply is malformed.
pub(super) fn outputs(replies: impl Read) -> Option<(Outcome, Vec<Output>)> {
    let mut replies = BufReader::new(replies);
    let outcome = match field(&mut replies)?.as_str() {
        "0" => Outcome::Completed,
        "full" => return Some((Outcome::DiskLimit, Vec::new())),
        _ => Outcome::Failed,
    };

    let (mut outputs, mut rooms) = (Vec::new(), [MAX_OUTPUT_BYTES, MAX_ROWS_BYTES]);
    while let Some(name) = field(&mut replies) {
        if outputs.len() == MAX_OUTPUTS {
            return Some((Outcome::TooManyOutputs, Vec::new()));
        }
        let content = match field(&mut replies)?.as_str() {
            "other" => Err(Unread::NotAFile),
            "large" => Err(Unread::TooLarge),
            size => {
                let size: usize = size.parse().ok()?;
                let room = &mut rooms[usize::from(name.ends_with(ROWS_ENDING))];
                *room = room.checked_sub(size as u64)?;
                let mut bytes = vec![0; size];
                replies.read_exact(&mut bytes).ok()?;
                Ok(bytes)
            }
        };
        outputs.push(Output { name, content });
    }
    Some((outcome, outputs))
}

fn field(replies: &mut impl BufRead) -> Option<String> {
    let mut bytes = Vec::new();
    replies.take(MAX_FIELD_BYTES).read_until(0, &mut bytes).ok()?;
    Some(String::from_utf8_lossy(bytes.strip_suffix(&[0])?).into_owned())
}

const MAX_LOG_BYTES: usize = 64 << 10;
/// The longest file name of Linux, and the zero after it.
const MAX_FIELD_BYTES: u64 = 256;
