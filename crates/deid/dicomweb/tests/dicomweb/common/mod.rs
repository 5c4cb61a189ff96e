//! A PACS on the loopback interface that answers by DICOMweb, as well or as badly as a test says.
#![allow(dead_code, clippy::unwrap_used, reason = "not every test needs all of it")]

use std::io::{BufRead as _, BufReader, Write as _};
use std::net::{SocketAddr, TcpListener, TcpStream};
use std::sync::{Arc, Mutex, MutexGuard};

/// A study in the archive.
#[derive(Clone)]
pub struct Stored {
    pub uid: String,
    pub patient: String,
    pub images: Vec<Vec<u8>>,
}

/// Changes the bytes of the answer to a request, whose target it is told.
pub type Fault = Box<dyn FnMut(&str, Vec<u8>) -> Vec<u8> + Send>;

/// The content and the behaviour of the PACS.
#[derive(Default)]
pub struct Archive {
    pub studies: Vec<Stored>,
    /// The most results in a page, whatever was asked for.
    pub max_results: Option<usize>,
    /// The value of `Authorization` that it asks for.
    pub authorization: Option<String>,
    pub fault: Option<Fault>,
    /// The targets of all requests so far.
    pub asked: Vec<String>,
    ended: bool,
}

pub struct MockPacs {
    at: SocketAddr,
    archive: Arc<Mutex<Archive>>,
}

impl MockPacs {
    pub fn start(studies: Vec<Stored>) -> MockPacs {
        let listener = TcpListener::bind("127.0.0.1:0").unwrap();
        let archive = Arc::new(Mutex::new(Archive { studies, ..Archive::default() }));
        let pacs = MockPacs { at: listener.local_addr().unwrap(), archive: archive.clone() };
        std::thread::spawn(move || {
            for mut stream in listener.incoming().flatten() {
                if archive.lock().unwrap().ended {
                    return;
                }
                let lines = BufReader::new(&stream).lines().map_while(Result::ok);
                let head: Vec<String> = lines.take_while(|line| !line.is_empty()).collect();
                let bytes = archive.lock().unwrap().answer(&head);
                // The client may have seen enough.
                let _ = stream.write_all(&bytes);
            }
        });
        pacs
    }

    pub fn address(&self) -> String {
        format!("dicomweb:http://{}/dicom-web", self.at)
    }

    pub fn archive(&self) -> MutexGuard<'_, Archive> {
        self.archive.lock().unwrap()
    }

    /// The number of requests for images so far.
    pub fn retrievals(&self) -> usize {
        self.archive().asked.iter().filter(|target| target.contains("/studies/")).count()
    }
}

impl Drop for MockPacs {
    fn drop(&mut self) {
        if let Ok(mut archive) = self.archive.lock() {
            archive.ended = true;
        }
        let _ = TcpStream::connect(self.at);
    }
}

impl Archive {
    fn answer(&mut self, head: &[String]) -> Vec<u8> {
        let target = head.first().and_then(|line| line.split(' ').nth(1)).unwrap_or_default();
        let header = |wanted: &str| {
            let mut all = head.iter().filter_map(|line| line.split_once(": "));
            all.find(|(name, _)| name.eq_ignore_ascii_case(wanted)).map(|(_, value)| value)
        };
        self.asked.push(target.to_owned());
        let study = target.strip_prefix("/dicom-web/studies/");
        let study = self.studies.iter().find(|stored| Some(stored.uid.as_str()) == study);
        let accept = header("accept").unwrap_or_default();
        let bytes = match (target.strip_prefix("/dicom-web/studies?"), study) {
            _ if header("authorization") != self.authorization.as_deref() => answer(401, "", b""),
            (Some(query), _) if accept == "application/dicom+json" => self.page(query),
            (_, Some(study)) if accept.ends_with("transfer-syntax=*") => multipart(&study.images),
            (None, None) => answer(404, "", b""),
            _ => answer(406, "", b""),
        };
        match &mut self.fault {
            Some(fault) => fault(target, bytes),
            None => bytes,
        }
    }

    fn page(&self, query: &str) -> Vec<u8> {
        let number = |name: &str| {
            query.split('&').find_map(|pair| pair.strip_prefix(name)?.parse::<usize>().ok())
        };
        let limit = number("limit=").unwrap().min(self.max_results.unwrap_or(usize::MAX));
        let page = self.studies.iter().skip(number("offset=").unwrap()).take(limit);
        let result = |study: &Stored| {
            serde_json::json!({
                "0020000D": { "vr": "UI", "Value": [study.uid] },
                "00100020": { "vr": "LO", "Value": [study.patient] },
                "00201208": { "vr": "IS", "Value": [study.images.len()] },
            })
        };
        match page.map(result).collect::<Vec<_>>() {
            none if none.is_empty() => answer(204, "", b""),
            results => answer(200, JSON, &serde_json::to_vec(&results).unwrap()),
        }
    }
}

pub const JSON: &str = "Content-Type: application/dicom+json\r\n";

/// An answer of HTTP. Each of the `headers` ends with its line end.
pub fn answer(status: u16, headers: &str, body: &[u8]) -> Vec<u8> {
    let length = body.len();
    let head = format!("HTTP/1.1 {status} -\r\n{headers}Content-Length: {length}\r\n\r\n");
    [head.as_bytes(), body].concat()
}

/// The answer with these images.
pub fn multipart(images: &[Vec<u8>]) -> Vec<u8> {
    let mut body = Vec::new();
    for image in images {
        body.extend(b"--7f3a\r\nContent-Type: application/dicom\r\n\r\n");
        body.extend(image);
        body.extend(b"\r\n");
    }
    body.extend(b"--7f3a--\r\n");
    let of = "Content-Type: multipart/related; type=\"application/dicom\"; boundary=7f3a\r\n";
    answer(200, of, &body)
}
