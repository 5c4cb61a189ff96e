//! MLLP connections for HL7 v2 messages.

use std::io::{ErrorKind, Read as _, Write as _};
use std::net::{TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, AtomicUsize, Ordering};
use std::time::{Duration, Instant};

use socket2::{SockRef, TcpKeepalive};

use crate::acknowledgement::acknowledgement;
use crate::frame::{FrameFault, Frames, framed};
use crate::intake::Intake;

/// The most connections at a time. Hospitals have an integration engine or two.
const CONNECTIONS: usize = 64;

/// How often a thread looks whether it must stop.
const LOOK: Duration = Duration::from_millis(200);
/// How long the rest of a message may take, and how long an answer.
const UNFINISHED: Duration = Duration::from_secs(60);
const ANSWER: Duration = Duration::from_secs(10);

/// Probes idle connections, so that one that a firewall has dropped frees its place.
const KEEPALIVE: TcpKeepalive =
    TcpKeepalive::new().with_time(Duration::from_secs(60)).with_interval(Duration::from_secs(10));

/// Hears from whom a connection came that was closed, and why.
pub(crate) type Closed = Arc<dyn Fn(&str, String) + Send + Sync>;

/// Accepts connections until `stop` is set. `closed` hears why the receiver closed one.
pub(crate) fn accept(
    listener: &TcpListener,
    intake: &Arc<Intake>,
    stop: &Arc<AtomicBool>,
    closed: &Closed,
) {
    let open = Arc::new(AtomicUsize::new(0));
    let mut was_full = false;
    while !stop.load(Ordering::Relaxed) {
        let Ok((stream, peer)) = listener.accept() else {
            std::thread::sleep(Duration::from_millis(20));
            continue;
        };
        if open.load(Ordering::Relaxed) >= CONNECTIONS {
            // The sender tries again, so only the first refusal in a row is reported.
            if !std::mem::replace(&mut was_full, true) {
                closed(&peer.ip().to_string(), format!("{CONNECTIONS} connections are open"));
            }
            continue;
        }
        was_full = false;
        let place = Place(Arc::clone(&open));
        place.0.fetch_add(1, Ordering::Relaxed);
        let (intake, stop, closed) = (Arc::clone(intake), Arc::clone(stop), Arc::clone(closed));
        let serve = move || {
            // Moved here, so that the place is free again whatever ends the thread.
            let _place = place;
            let peer = peer.ip().to_string();
            if let Err(fault) = serve(stream, &intake, &peer, &stop) {
                closed(&peer, fault.to_string());
            }
        };
        // Without a thread the connection closes, and the sender tries again.
        let _ = std::thread::Builder::new().name("mllp".to_owned()).spawn(serve);
    }
}

/// A place among the connections.
struct Place(Arc<AtomicUsize>);

impl Drop for Place {
    fn drop(&mut self) {
        self.0.fetch_sub(1, Ordering::Relaxed);
    }
}

/// Answers the messages of one connection in their order. Those that arrive together are stored
/// together.
fn serve(
    mut stream: TcpStream,
    intake: &Intake,
    peer: &str,
    stop: &AtomicBool,
) -> Result<(), FrameFault> {
    let ready = stream
        .set_nonblocking(false)
        .and_then(|()| SockRef::from(&stream).set_tcp_keepalive(&KEEPALIVE))
        .and_then(|()| stream.set_nodelay(true))
        .and_then(|()| stream.set_read_timeout(Some(LOOK)))
        .and_then(|()| stream.set_write_timeout(Some(ANSWER)));
    if ready.is_err() {
        return Ok(());
    }
    let (mut frames, mut buffer) = (Frames::default(), vec![0; 64 << 10]);
    let (mut last, mut is_shortened) = (Instant::now(), false);
    while !stop.load(Ordering::Relaxed) {
        match stream.read(&mut buffer) {
            Ok(0) => break,
            Ok(length) => {
                frames.push(&buffer[..length]);
                last = Instant::now();
            }
            Err(error) => match error.kind() {
                ErrorKind::WouldBlock | ErrorKind::TimedOut | ErrorKind::Interrupted => {
                    if !frames.is_empty() && last.elapsed() > UNFINISHED {
                        break;
                    }
                    continue;
                }
                _ => break,
            },
        }
        let mut pending = Vec::new();
        let fault = loop {
            match frames.next() {
                Err(FrameFault::TooLong) => {
                    frames.shorten();
                    is_shortened = true;
                }
                Ok(Some(message)) if is_shortened => {
                    pending.push(intake.refuse(&message, peer, "the message is longer than 4 MiB"));
                    is_shortened = false;
                }
                Ok(Some(message)) => pending.push(intake.hl7(&message, peer)),
                Ok(None) => break None,
                Err(fault) => break Some(fault),
            }
        };
        for pending in pending {
            let (header, answer) = pending.wait();
            let answer = acknowledgement(header.as_ref(), answer, (intake.now)());
            if let Some(answer) = answer
                && stream.write_all(&framed(&answer)).is_err()
            {
                return Ok(());
            }
        }
        if let Some(fault) = fault {
            return Err(fault);
        }
    }
    Ok(())
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_long_message_and_a_batch_are_refused_and_the_next_message_is_accepted() {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let mut client = TcpStream::connect(listener.local_addr().unwrap()).unwrap();
        let server = std::thread::spawn(move || {
            let (intake, _jobs) = Intake::new(Default::default);
            serve(listener.accept().unwrap().0, &intake, "test", &AtomicBool::new(false))
        });
        let header = |number| format!("MSH|^~\\&|HIS||||2026||MDM^T02|{number}|P|2.5\r");
        let long = header(1) + "OBX|1|ED|||" + &"x".repeat(9 << 20);
        for message in [long, header(2) + &header(3), header(4)] {
            client.write_all(&framed(message.as_bytes())).unwrap();
        }
        client.shutdown(std::net::Shutdown::Write).unwrap();
        let answers = std::io::read_to_string(client).unwrap();
        let codes: Vec<&str> = answers.split("MSA|").skip(1).map(|rest| &rest[..4]).collect();
        assert_eq!(codes, ["AE|1", "AE|2", "AA|4"]);
        assert_eq!(server.join().unwrap(), Ok(()));
    }
}
