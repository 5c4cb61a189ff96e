//! Accepts associations from permitted hosts.

use std::net::{IpAddr, SocketAddr, TcpListener, TcpStream};
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::thread;
use std::time::Duration;

use medveil_errors::phrase;

use crate::address::AeTitle;
use crate::association::Association;
use crate::command::{C_ECHO, C_STORE, Command, SUCCESS};
use crate::contexts;
use crate::error::DimseError;
use crate::socket::{DEFAULT_TIMEOUT, HANDSHAKE_TIMEOUT, Socket};

/// A port for C-STORE and C-ECHO. It offers no way to query or retrieve.
#[derive(Debug)]
pub struct Listener {
    socket: TcpListener,
    address: SocketAddr,
    title: AeTitle,
    allowed: Vec<IpAddr>,
    pub(crate) timeout: Duration,
    /// The number of open connections.
    pub(crate) open: AtomicUsize,
}

impl Listener {
    /// Listens for `allowed` hosts that call `title`. On loopback, an empty list allows all.
    ///
    /// # Errors
    /// An unavailable port, or an empty list on another interface.
    pub fn bind(
        address: SocketAddr,
        title: AeTitle,
        allowed: &[IpAddr],
    ) -> Result<Self, DimseError> {
        if allowed.is_empty() && !address.ip().is_loopback() {
            return Err(DimseError::Address(phrase!(
                "to listen beyond loopback, name the senders with `--allow IP`",
                "监听回环以外的地址时，须用 `--allow IP` 指定发送方",
            )));
        }
        let fail = |error| DimseError::Listen(address, error);
        let socket = TcpListener::bind(address).map_err(fail)?;
        socket.set_nonblocking(true).map_err(fail)?;
        Ok(Self {
            address: socket.local_addr().map_err(fail)?,
            socket,
            title,
            allowed: allowed.iter().map(IpAddr::to_canonical).collect(),
            timeout: DEFAULT_TIMEOUT,
            open: AtomicUsize::new(0),
        })
    }

    /// The address, with the port that the system chose for 0.
    pub fn address(&self) -> SocketAddr {
        self.address
    }

    /// Runs `handle` on a thread for each association, until `stop` is set.
    pub(crate) fn serve(
        &self,
        stop: &AtomicBool,
        handle: &(dyn Fn(Association<'_>) -> Result<(), DimseError> + Sync),
        on_error: &(dyn Fn(IpAddr, DimseError) + Sync),
    ) {
        thread::scope(|scope| {
            while !stop.load(Ordering::Relaxed) {
                // Further senders wait in the backlog.
                let has_room = self.open.load(Ordering::Relaxed) < MAX_ASSOCIATIONS;
                let Some(Ok((stream, peer))) = has_room.then(|| self.socket.accept()) else {
                    thread::sleep(POLL);
                    continue;
                };
                let peer = peer.ip().to_canonical();
                if !self.allowed.is_empty() && !self.allowed.contains(&peer) {
                    let reason = phrase!("the sender is not in `allow`", "发送方不在 `allow` 之列");
                    on_error(peer, DimseError::Rejected(reason));
                    continue;
                }
                self.open.fetch_add(1, Ordering::Relaxed);
                scope.spawn(move || {
                    if let Err(error) = self.negotiate(stream, stop).and_then(handle) {
                        on_error(peer, error);
                    }
                    self.open.fetch_sub(1, Ordering::Relaxed);
                });
            }
        });
    }

    /// Gives open associations about two seconds to end.
    pub(crate) fn drain(&self) {
        for _ in (0..200).take_while(|_| self.open.load(Ordering::Relaxed) > 0) {
            thread::sleep(POLL);
        }
    }

    fn negotiate<'a>(
        &self,
        stream: TcpStream,
        stop: &'a AtomicBool,
    ) -> Result<Association<'a>, DimseError> {
        let socket = Socket::new(stream, HANDSHAKE_TIMEOUT, stop).map_err(DimseError::Connect)?;
        let mut association = Association::accept(socket, &self.title, contexts::is_served)?;
        association.socket.timeout = self.timeout;
        Ok(association)
    }
}

/// The next C-STORE request, answering C-ECHO meanwhile; `None` if the peer asks for release.
pub(crate) fn next_store(association: &mut Association<'_>) -> Result<Option<Command>, DimseError> {
    while let Some(request) = association.next_command()? {
        match request.field {
            C_STORE => return Ok(Some(request)),
            C_ECHO => association.send_command(request.context, request.response(SUCCESS))?,
            _ => return Err(DimseError::unexpected()),
        }
    }
    Ok(None)
}

const MAX_ASSOCIATIONS: usize = 16;
const POLL: Duration = Duration::from_millis(10);
