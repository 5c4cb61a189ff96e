//! Submits one message by SMTP (RFC 5321), always over TLS with a verified certificate.
//!
//! Only the code of a reply decides. Its text may be in any encoding: Chinese servers use GBK.
//!
//! That is why `lettre` only builds the message. In 0.11.27, its `read_response_line` discards a
//! line that is not UTF-8, and the code with it. A greeting in GBK then fails every connection, and
//! after the content, "250" cannot be told from "550", so a message would be repeated or lost. No
//! decoder fits in between: its blocking connection takes only its own private stream type. The
//! asynchronous one takes any stream, but STARTTLS then encrypts above it, so connecting, STARTTLS
//! and reading the replies before it would still be ours. Use its transport once it reads lossily.

use std::{
    io::{self, BufRead as _, BufReader, Read, Write},
    net::{IpAddr, TcpStream, ToSocketAddrs as _},
    sync::Arc,
    time::Duration,
};

use base64::{Engine as _, engine::general_purpose::STANDARD};
use rustls::{ClientConfig, ClientConnection, StreamOwned, pki_types::ServerName};
use zeroize::Zeroizing;

use super::settings::TlsMode;

pub(super) struct Server {
    pub(super) host: String,
    pub(super) port: u16,
    pub(super) mode: TlsMode,
    pub(super) tls: Arc<ClientConfig>,
    /// The user and the password.
    pub(super) login: Option<(String, Zeroizing<String>)>,
}

/// The part of a submission that has failed. It tells which other messages would fail too.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Step {
    Connection,
    Login,
    Sender,
    /// The recipient, or the beginning of the content.
    Message,
    /// The reply to the whole content. Without one, the server may have taken the message.
    End,
}

#[derive(Debug)]
pub(super) struct SmtpError {
    pub(super) step: Step,
    /// The code of the reply, if one came.
    pub(super) code: Option<u16>,
    /// It may quote an address.
    pub(super) text: String,
}

struct Session<S> {
    stream: BufReader<S>,
    step: Step,
}

type TlsStream = StreamOwned<ClientConnection, TcpStream>;

impl Server {
    /// `from` and `to` are valid addresses, and `message` has only ASCII beside them.
    pub(super) fn submit(&self, from: &str, to: &str, message: &[u8]) -> Result<(), SmtpError> {
        let (mut session, extensions) = self.open()?;
        if let Some((user, password)) = &self.login {
            session.step = Step::Login;
            session.log_in(user, password, &extensions)?;
        }

        // A server without SMTPUTF8 then refuses only this recipient's messages.
        session.step = if to.is_ascii() { Step::Sender } else { Step::Message };
        let option = if from.is_ascii() && to.is_ascii() { "" } else { " SMTPUTF8" };
        session.command(format!("MAIL FROM:<{from}>{option}"), COMPLETED)?;

        session.step = Step::Message;
        session.command(format!("RCPT TO:<{to}>"), COMPLETED)?;
        session.wait_at_most(DATA_TIMEOUT)?;
        session.command("DATA", CONTINUE)?;

        session.step = Step::End;
        session.wait_at_most(END_TIMEOUT)?;
        session.command(with_end_mark(message), COMPLETED)?;
        // The message is accepted, whatever follows.
        let _ = session.wait_at_most(SHORT_TIMEOUT);
        let _ = session.command("QUIT", COMPLETED);
        Ok(())
    }

    /// An encrypted session, and the extensions that the server offers in it.
    fn open(&self) -> Result<(Session<TlsStream>, String), SmtpError> {
        let broken = |error: io::Error| Step::Connection.broken(&error);
        let socket = self.connect().map_err(broken)?;
        let hello = match socket.local_addr().map_err(broken)?.ip() {
            IpAddr::V4(own) => format!("EHLO [{own}]"),
            IpAddr::V6(own) => format!("EHLO [IPv6:{own}]"),
        };
        if matches!(self.mode, TlsMode::Starttls) {
            // Its buffer ends here, so nothing unencrypted is taken for a later reply.
            let mut plain = Session::new(&socket);
            plain.reply(COMPLETED)?;
            plain.command(&hello, COMPLETED)?;
            plain.command("STARTTLS", COMPLETED).map_err(|it| SmtpError { code: None, ..it })?;
        }

        let mut session = Session::new(self.encrypt(socket).map_err(broken)?);
        if matches!(self.mode, TlsMode::Implicit) {
            session.reply(COMPLETED)?;
        }
        let extensions = session.command(&hello, COMPLETED)?;
        Ok((session, extensions.to_ascii_uppercase()))
    }

    fn connect(&self) -> io::Result<TcpStream> {
        let mut socket: io::Result<TcpStream> = Err(io::ErrorKind::NotFound.into());
        for address in (self.host.as_str(), self.port).to_socket_addrs()? {
            socket = socket.or_else(|_| TcpStream::connect_timeout(&address, SHORT_TIMEOUT));
        }
        let socket = socket?;
        socket.set_read_timeout(Some(REPLY_TIMEOUT))?;
        socket.set_write_timeout(Some(BLOCK_TIMEOUT))?;
        Ok(socket)
    }

    fn encrypt(&self, socket: TcpStream) -> io::Result<TlsStream> {
        let name = ServerName::try_from(self.host.clone()).map_err(io::Error::other)?;
        let connection = ClientConnection::new(self.tls.clone(), name).map_err(io::Error::other)?;
        Ok(StreamOwned::new(connection, socket))
    }
}

impl Step {
    fn broken(self, error: &io::Error) -> SmtpError {
        SmtpError { step: self, code: None, text: error.to_string() }
    }
}

impl Session<TlsStream> {
    /// Sets the time for the following replies.
    fn wait_at_most(&self, time: Duration) -> Result<(), SmtpError> {
        let socket = &self.stream.get_ref().sock;
        socket.set_read_timeout(Some(time)).map_err(|error| self.step.broken(&error))
    }
}

impl<S: Read + Write> Session<S> {
    fn new(stream: S) -> Self {
        Self { stream: BufReader::new(stream), step: Step::Connection }
    }

    /// Uses PLAIN (RFC 4616) if it is offered, and otherwise LOGIN.
    fn log_in(&mut self, user: &str, password: &str, extensions: &str) -> Result<(), SmtpError> {
        let offers = extensions.lines().filter(|line| line.starts_with("AUTH"));
        if offers.flat_map(|line| line.split([' ', '='])).any(|name| name == "PLAIN") {
            let response = STANDARD.encode(format!("\0{user}\0{password}"));
            return self.command(format!("AUTH PLAIN {response}"), COMPLETED).map(drop);
        }
        self.command("AUTH LOGIN", CONTINUE)?;
        self.command(STANDARD.encode(user), CONTINUE)?;
        self.command(STANDARD.encode(password), COMPLETED).map(drop)
    }

    fn command(&mut self, line: impl AsRef<[u8]>, expected: u16) -> Result<String, SmtpError> {
        let stream = self.stream.get_mut();
        let sent = stream.write_all(&[line.as_ref(), b"\r\n"].concat());
        sent.and_then(|()| stream.flush()).map_err(|error| self.step.broken(&error))?;
        self.reply(expected)
    }

    /// The text of the next reply, if its code begins with the `expected` digit.
    fn reply(&mut self, expected: u16) -> Result<String, SmtpError> {
        match self.read_reply().map_err(|error| self.step.broken(&error))? {
            (code, text) if code / 100 == expected => Ok(text),
            (code, text) => Err(SmtpError { step: self.step, code: Some(code), text }),
        }
    }

    fn read_reply(&mut self) -> io::Result<(u16, String)> {
        let (mut stream, mut text) = ((&mut self.stream).take(MAX_REPLY), String::new());
        loop {
            let mut bytes = Vec::new();
            stream.read_until(b'\n', &mut bytes)?;
            let line = String::from_utf8_lossy(&bytes);
            let digits = line.get(..3).filter(|_| line.ends_with('\n'));
            let code = digits.and_then(|digits| digits.parse::<u16>().ok());
            let code = code.ok_or_else(|| io::Error::other("the reply is missing or invalid"))?;
            text += line.get(4..).unwrap_or_default();
            if bytes.get(3) != Some(&b'-') {
                return Ok((code, text));
            }
        }
    }
}

/// A message with the dot that ends it. Its own leading dots are doubled (RFC 5321, 4.5.2).
fn with_end_mark(message: &[u8]) -> Vec<u8> {
    let mut data = Vec::new();
    for line in message.split_inclusive(|byte| *byte == b'\n') {
        data.extend(line.first().filter(|first| **first == b'.'));
        data.extend_from_slice(line);
    }
    if !data.ends_with(b"\r\n") {
        data.extend_from_slice(b"\r\n");
    }
    data.push(b'.');
    data
}

/// The first digits of positive replies.
const COMPLETED: u16 = 2;
const CONTINUE: u16 = 3;

const MAX_REPLY: u64 = 64 << 10;

/// For connecting and for leaving, on which no message depends.
const SHORT_TIMEOUT: Duration = Duration::from_secs(20);

/// The times of RFC 5321, 4.5.3.2: for the greeting and most replies, for that to `DATA`, for
/// sending a block, and for the reply to the final dot. A gateway may scan the message meanwhile.
const REPLY_TIMEOUT: Duration = Duration::from_mins(5);
const DATA_TIMEOUT: Duration = Duration::from_mins(2);
const BLOCK_TIMEOUT: Duration = Duration::from_mins(3);
const END_TIMEOUT: Duration = Duration::from_mins(10);

#[cfg(test)]
mod tests {
    use super::*;

    fn code(reply: &[u8]) -> Option<u16> {
        Session::new(io::Cursor::new(reply.to_vec())).read_reply().ok().map(|(code, _)| code)
    }

    #[test]
    fn a_whole_reply_has_its_code_in_any_encoding() {
        assert_eq!(code(b"220-\xbb\xb6\xd3\xad\r\n220\r\n"), Some(220));
        assert_eq!(code(b"550\xb4\xed\r\n"), Some(550));
        let endless = b"250-a\r\n".repeat(10_000);
        for reply in [&b""[..], b"250 cut", b"250-a\r\n", b"\xb4\xed\r\n", &endless] {
            assert_eq!(code(reply), None);
        }
    }

    #[test]
    fn no_line_of_a_message_ends_it() {
        assert_eq!(with_end_mark(b"a\r\n.\r\nb"), b"a\r\n..\r\nb\r\n.");
    }
}
