//! A mock node with canned responses.

use std::io::{Read as _, Write as _};
use std::net::TcpListener;

/// A node that gives each of these answers, with its headers, to one connection. It returns the
/// requests that it received.
pub(crate) fn answers(
    these: &'static [(&'static str, &'static str, &'static str)],
) -> (String, std::thread::JoinHandle<Vec<String>>) {
    let listener = TcpListener::bind("127.0.0.1:0").unwrap();
    let url = format!("http://{}", listener.local_addr().unwrap());
    let asked = std::thread::spawn(move || {
        let one = |(status, headers, body): &(&str, &str, &str)| {
            let (mut stream, _) = listener.accept().unwrap();
            let mut request = vec![0; 4096];
            let read = stream.read(&mut request).unwrap();
            let length = body.len();
            write!(
                stream,
                "HTTP/1.1 {status}\r\nconnection: close\r\n{headers}content-length: {length}\r\n\
                 \r\n{body}"
            )
            .unwrap();
            stream.shutdown(std::net::Shutdown::Write).unwrap();
            let _ = stream.read_to_end(&mut Vec::new());
            let request = String::from_utf8_lossy(&request[..read]).into_owned();
            request.split(' ').nth(1).unwrap_or_default().to_owned()
        };
        these.iter().map(one).collect()
    });
    (url, asked)
}
