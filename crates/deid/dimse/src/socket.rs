//! Protocol data units on a TCP connection, with a timeout and prompt cancellation.

use std::io::{self, ErrorKind, Read, Write};
use std::net::TcpStream;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use dicom_ul::pdu::{AbortRQSource, Pdu, read_pdu, write_pdu};

use crate::error::DimseError;

pub(crate) struct Socket<'a> {
    stream: TcpStream,
    cancelled: &'a AtomicBool,
    /// The longest wait for one PDU.
    pub timeout: Duration,
    /// The open sub-associations of a C-MOVE. While there are any, silence here is normal.
    pub deliveries: Option<&'a AtomicUsize>,
}

impl<'a> Socket<'a> {
    pub fn new(
        stream: TcpStream,
        timeout: Duration,
        cancelled: &'a AtomicBool,
    ) -> io::Result<Self> {
        const POLL: Duration = Duration::from_millis(200);
        stream.set_nonblocking(false)?;
        stream.set_nodelay(true)?;
        stream.set_read_timeout(Some(POLL))?;
        stream.set_write_timeout(Some(POLL))?;
        Ok(Self { stream, cancelled, timeout, deliveries: None })
    }

    pub fn send(&self, pdu: &Pdu) -> Result<(), DimseError> {
        let mut bytes = Vec::new();
        write_pdu(&mut bytes, pdu).map_err(|_| DimseError::unexpected())?;
        self.transfer(bytes.len(), |done| (&self.stream).write(&bytes[done..]))
    }

    pub fn receive(&self) -> Result<Pdu, DimseError> {
        const HEADER: usize = 6;
        /// Some peers ignore the length that we announce.
        const MAX_LENGTH: u32 = 16 << 20;
        let mut header = [0; HEADER];
        self.transfer(HEADER, |done| self.read(&mut header[done..]))?;
        let [1..=7, _, length @ ..] = header else { return Err(DimseError::unexpected()) };
        let length = u32::from_be_bytes(length);
        if length > MAX_LENGTH {
            return Err(DimseError::too_large());
        }
        let mut bytes = vec![0; HEADER + length as usize];
        bytes[..HEADER].copy_from_slice(&header);
        self.transfer(length as usize, |done| self.read(&mut bytes[HEADER + done..]))?;
        if header[0] == ASSOCIATE_AC {
            bytes = with_syntax_in_refusals(&bytes).ok_or_else(DimseError::unexpected)?;
        }
        match read_pdu(bytes.as_slice(), MAX_LENGTH, true) {
            Ok(Some(Pdu::AbortRQ { .. })) => Err(DimseError::Broken),
            Ok(Some(pdu)) => Ok(pdu),
            _ => Err(DimseError::unexpected()),
        }
    }

    /// Sends A-ABORT if the peer still listens.
    pub fn abort(&self) {
        let _ = write_pdu(&mut &self.stream, &Pdu::AbortRQ { source: AbortRQSource::ServiceUser });
    }

    fn read(&self, buffer: &mut [u8]) -> io::Result<usize> {
        // With delayed acknowledgements, a peer that uses Nagle's algorithm stalls on every image.
        #[cfg(target_os = "linux")]
        let _ = std::os::linux::net::TcpStreamExt::set_quickack(&self.stream, true);
        (&self.stream).read(buffer)
    }

    /// Repeats `step` until it has moved `length` bytes.
    fn transfer(
        &self,
        length: usize,
        mut step: impl FnMut(usize) -> io::Result<usize>,
    ) -> Result<(), DimseError> {
        let (mut done, mut since) = (0, Instant::now());
        while done < length {
            if self.cancelled.load(Ordering::Relaxed) {
                return Err(DimseError::Interrupted);
            }
            if self.deliveries.is_some_and(|open| open.load(Ordering::Relaxed) > 0) {
                since = Instant::now();
            } else if since.elapsed() > self.timeout {
                return Err(DimseError::Timeout(self.timeout.as_secs()));
            }
            match step(done).map_err(|error| error.kind()) {
                Err(ErrorKind::WouldBlock | ErrorKind::TimedOut | ErrorKind::Interrupted) => {}
                Ok(0) | Err(_) => return Err(DimseError::Broken),
                Ok(moved) => done += moved,
            }
        }
        Ok(())
    }
}

/// Rewrites an A-ASSOCIATE-AC so that each refused presentation context has one transfer syntax.
/// PS3.8, 9.3.3.2 says that this field "shall not be tested" and some PACS omit it, but `dicom-ul`
/// demands it. Returns `None` if the PDU is malformed.
fn with_syntax_in_refusals(pdu: &[u8]) -> Option<Vec<u8>> {
    /// The length of the PDU's header and its fixed fields.
    const FIXED: usize = 74;
    const CONTEXT: u8 = 0x21;
    /// A sub-item with the syntax Implicit VR Little Endian.
    const SYNTAX: &[u8] = b"\x40\0\0\x111.2.840.10008.1.2";
    let (fixed, mut items) = pdu.split_at_checked(FIXED)?;
    let mut rewritten = fixed.to_vec();
    while let [kind, _, high, low, ..] = *items {
        let (item, rest) =
            items.split_at_checked(4 + usize::from(u16::from_be_bytes([high, low])))?;
        match (kind, &item[4..]) {
            (CONTEXT, &[id, _, result, ..]) if result != 0 => {
                rewritten.extend([CONTEXT, 0, 0, 4 + SYNTAX.len() as u8, id, 0, result, 0]);
                rewritten.extend(SYNTAX);
            }
            _ => rewritten.extend(item),
        }
        items = rest;
    }
    let length = u32::try_from(rewritten.len() - 6).ok()?;
    rewritten[2..6].copy_from_slice(&length.to_be_bytes());
    items.is_empty().then_some(rewritten)
}

const ASSOCIATE_AC: u8 = 2;
pub(crate) const DEFAULT_TIMEOUT: Duration = Duration::from_secs(300);
/// The limit for connecting and negotiating.
pub(crate) const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(30);

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_refused_context_needs_no_transfer_syntax() {
        let titles = [b' '; 32];
        let application = b"\x10\0\0\x151.2.840.10008.3.1.1.1";
        let refused = [0x21, 0, 0, 4, 1, 0, 3, 0];
        let body = [&[0, 1, 0, 0][..], &titles, &[0; 32], application, &refused].concat();
        let pdu = [&[ASSOCIATE_AC, 0, 0, 0, 0, body.len() as u8][..], &body].concat();
        let read = |bytes: &[u8]| read_pdu(bytes, 1 << 16, true).ok().flatten();
        assert!(read(&pdu).is_none());
        let Some(Pdu::AssociationAC(accepted)) = read(&with_syntax_in_refusals(&pdu).unwrap())
        else {
            panic!("not an A-ASSOCIATE-AC")
        };
        assert_eq!(accepted.presentation_contexts.len(), 1);
        assert!(with_syntax_in_refusals(&pdu[..pdu.len() - 1]).is_none());
    }
}
