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

pub(crate) const DEFAULT_TIMEOUT: Duration = Duration::from_secs(300);
/// The limit for connecting and negotiating.
pub(crate) const HANDSHAKE_TIMEOUT: Duration = Duration::from_secs(30);
