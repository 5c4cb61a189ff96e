//! Frames of MLLP (HL7 v2, appendix C): a byte before each message, two after it.

/// Begins a frame.
const BEGIN: u8 = 0x0b;
/// End a frame.
const END: [u8; 2] = [0x1c, 0x0d];

/// The longest message. Those with documents in them are longer, and say nothing that is counted.
const LONGEST: usize = 4 << 20;

/// Why a connection is closed.
#[derive(Clone, Copy, Debug, PartialEq, Eq, thiserror::Error)]
pub enum FrameFault {
    /// Bytes outside of a frame.
    #[error("bytes outside of a frame: the sender must use MLLP")]
    Outside,
    /// A message that does not end.
    #[error("a message longer than {LONGEST} bytes")]
    TooLong,
}

/// Cuts a stream into messages.
#[derive(Default)]
pub struct Frames {
    buffer: Vec<u8>,
    /// How far the end was searched.
    searched: usize,
}

impl Frames {
    /// Adds what was received.
    pub fn push(&mut self, bytes: &[u8]) {
        self.buffer.extend_from_slice(bytes);
    }

    /// Whether no part of a message is waiting for its rest.
    pub fn is_empty(&self) -> bool {
        self.buffer.is_empty()
    }

    /// After [`FrameFault::TooLong`], drops all but the beginning of the message, so that the
    /// stream can be read on. What remains of it is good only for its header.
    pub(crate) fn shorten(&mut self) {
        const KEPT: usize = 4096;
        // The last byte may be the first of the frame's end.
        self.buffer.drain(KEPT..self.buffer.len() - 1);
        self.searched = KEPT;
    }

    /// The next whole message; `None` if more bytes are needed.
    ///
    /// # Errors
    /// The stream cannot be read on.
    #[expect(clippy::should_implement_trait, reason = "a stream that ends may go on later")]
    pub fn next(&mut self) -> Result<Option<Vec<u8>>, FrameFault> {
        // Some senders put line ends between frames.
        let blank = self.buffer.iter().take_while(|byte| matches!(byte, b'\r' | b'\n')).count();
        if blank > 0 && self.searched == 0 {
            self.buffer.drain(..blank);
        }
        match self.buffer.first() {
            None => return Ok(None),
            Some(&BEGIN) => {}
            Some(_) => return Err(FrameFault::Outside),
        }
        let from = self.searched.max(1);
        let found = self.buffer[from..].windows(2).position(|pair| pair == END);
        let Some(end) = found.map(|at| from + at) else {
            self.searched = self.buffer.len().saturating_sub(1).max(1);
            return if self.buffer.len() > LONGEST { Err(FrameFault::TooLong) } else { Ok(None) };
        };
        let message = self.buffer[1..end].to_vec();
        self.buffer.drain(..end + 2);
        self.searched = 0;
        Ok(Some(message))
    }
}

/// A message in its frame.
pub fn framed(message: &[u8]) -> Vec<u8> {
    [&[BEGIN], message, &END].concat()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn messages_are_found_however_they_arrive() {
        let stream = [framed(b"one"), b"\r\n".to_vec(), framed(b"two\x1c"), framed(b"")].concat();
        for size in [1, 2, 5, 100] {
            let (mut frames, mut found) = (Frames::default(), Vec::new());
            for part in stream.chunks(size) {
                frames.push(part);
                while let Some(message) = frames.next().unwrap() {
                    found.push(message);
                }
            }
            assert_eq!(found, [&b"one"[..], b"two\x1c", b""], "{size}");
        }
    }

    #[test]
    fn a_stream_without_frames_is_refused() {
        let mut frames = Frames::default();
        frames.push(b"GET / HTTP/1.1\r\n");
        assert_eq!(frames.next(), Err(FrameFault::Outside));
        let mut frames = Frames::default();
        frames.push(&[BEGIN]);
        frames.push(&vec![b'x'; LONGEST]);
        assert_eq!(frames.next(), Err(FrameFault::TooLong));
    }
}
