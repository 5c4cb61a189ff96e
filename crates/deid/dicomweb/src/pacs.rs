//! The requests to a PACS: the search for studies (PS3.18, 10.6) and their retrieval (10.4).

use std::collections::BTreeMap;
use std::io::{Read as _, Write as _};
use std::path::Path;
use std::sync::atomic::{AtomicBool, Ordering};
use std::sync::{Mutex, PoisonError};
use std::time::Duration;

use medveil_errors::phrase;
use medveil_scratch::Storage;
use serde_json::Value;
use sha2::{Digest as _, Sha256};
use ureq::http::{HeaderValue, Response};
use ureq::{Agent, Body};

use crate::address::Address;
use crate::error::{PacsError, broken};
use crate::multipart::{Parts, boundary};
use crate::study::{IMAGES, Study};

/// A client of one PACS.
pub struct Pacs<'a> {
    address: &'a Address,
    agent: Agent,
    authorization: Mutex<Option<HeaderValue>>,
    max_image: u64,
    cancelled: &'a AtomicBool,
    storage: Storage,
}

/// The files of a study that was retrieved.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct Retrieved {
    /// The number of its DICOM files.
    pub images: u64,
    /// The names of the files that came without the header of a DICOM file. They end in
    /// `.withheld`, so they are not read with the images.
    pub withheld: Vec<String>,
}

/// The result of one search.
#[derive(Default)]
struct Listing {
    studies: BTreeMap<String, Study>,
    /// Whether a study came on two pages.
    overlaps: bool,
}

/// One page of a search.
#[derive(Default)]
struct Page {
    /// Each study, and whether it fits the search.
    studies: Vec<(Study, bool)>,
    has_more: bool,
}

/// The seconds before each new attempt at a busy PACS, unless it names its own.
const BACKOFF: [u64; 3] = [1, 2, 4];
/// The longest `Retry-After` that is waited for, in seconds.
const MAX_RETRY_AFTER: u64 = 300;

/// The studies that are asked for at once. A PACS may give fewer.
const PAGE: usize = 200;
/// The bytes of a page.
const MAX_PAGE: u64 = 16 << 20;
const MAX_STUDIES: u64 = 1_000_000;
/// The images of a study.
const MAX_IMAGES: u64 = 200_000;

/// The attempts at a study whose connection breaks.
const ATTEMPTS: u32 = 3;
const CONNECT: Duration = Duration::from_secs(10);
/// The longest silence. A PACS may put a whole study together before it answers.
const SILENCE: Duration = Duration::from_secs(300);
/// The longest time for one answer.
const ANSWER: Duration = Duration::from_secs(3600);

/// Without `transfer-syntax=*` a PACS must unpack every image (PS3.18, 8.7.3).
const AS_STORED: &str = "multipart/related; type=\"application/dicom\"; transfer-syntax=*";

/// The bytes of a DICOM file up to the end of its mark (PS3.10, 7.1).
const HEAD: usize = 132;

/// An HTTP client that goes only where it is sent. Without TLS, it loads no certificates.
pub fn http_agent(with_tls: bool) -> Agent {
    let config = Agent::config_builder()
        .http_status_as_error(false)
        // The address says where the credentials go, and nothing else does.
        .max_redirects(0)
        .proxy(None)
        // Orthanc closes a connection after a second, maybe just when it is used again.
        .max_idle_connections(0)
        .timeout_connect(Some(CONNECT))
        .timeout_per_read(Some(SILENCE))
        .timeout_global(Some(ANSWER));
    let config = if with_tls { config.tls_config(medveil_tls::https()) } else { config };
    config.build().into()
}

impl<'a> Pacs<'a> {
    /// Reads the credentials. An image may have `max_image` bytes, and the work ends when
    /// `cancelled` becomes true.
    ///
    /// # Errors
    /// A secret that cannot be read.
    pub fn open(
        address: &'a Address,
        max_image: u64,
        cancelled: &'a AtomicBool,
    ) -> Result<Self, PacsError> {
        let agent = http_agent(!address.root().starts_with("http:"));
        let authorization = Mutex::new(address.authorization()?);
        Ok(Pacs { address, agent, authorization, max_image, cancelled, storage: Storage::Plain })
    }

    /// Sets how retrieved images are written. A working copy of them is sealed.
    #[must_use]
    pub fn with_storage(self, storage: Storage) -> Self {
        Pacs { storage, ..self }
    }

    /// The studies that the search finds, in the order of their UIDs.
    ///
    /// # Errors
    /// [`PacsError`].
    pub fn studies(&self) -> Result<Vec<Study>, PacsError> {
        // If a study goes away between two pages, another one is skipped (PS3.18, 8.3.4.4.1). So
        // the search is run until it has lost nothing since the time before.
        let mut before = self.search()?;
        for _ in 0..ATTEMPTS {
            let now = self.search()?;
            // New studies make pages overlap too. Without any, the order is unstable.
            if before.overlaps && now.overlaps && before.studies.keys().eq(now.studies.keys()) {
                return Err(PacsError::Paging);
            }
            if before.studies.keys().all(|uid| now.studies.contains_key(uid)) {
                return Ok(now.studies.into_values().collect());
            }
            before = now;
        }
        Err(PacsError::Unsteady)
    }

    /// Writes the images of a study into a folder, as the PACS has stored them. Each is named by
    /// the digest of its bytes, and only its owner can read it.
    ///
    /// # Errors
    /// [`PacsError`]. The folder may then have some of the images, each of them whole.
    pub fn retrieve(&self, study: &Study, folder: &Path) -> Result<Retrieved, PacsError> {
        // A PACS may list a study whose images were all rejected.
        if study.images() == Some(0) {
            return Ok(Retrieved::default());
        }
        for _ in 1..ATTEMPTS {
            match self.retrieve_once(study, folder) {
                Err(PacsError::Unreachable { .. }) => {}
                done => return done,
            }
        }
        self.retrieve_once(study, folder)
    }

    /// Reads all pages of the search. Only an empty page ends it: a PACS may give fewer results
    /// than were asked for, and not every one then warns as it should.
    fn search(&self) -> Result<Listing, PacsError> {
        let (mut found, mut offset, mut before) = (Listing::default(), 0, Page::default());
        loop {
            let page = self.page(offset)?;
            if page.studies.is_empty() && !page.has_more && !before.has_more {
                return Ok(found);
            }
            if page.studies.is_empty() || page.studies == before.studies {
                return Err(PacsError::Paging);
            }
            offset += page.studies.len() as u64;
            if offset > MAX_STUDIES {
                return Err(PacsError::TooMany {
                    most: MAX_STUDIES,
                    of: phrase!("studies", "检查数"),
                });
            }
            let selected = page.studies.iter().filter(|(_, fits)| *fits).map(|(study, _)| study);
            found.overlaps |=
                selected.clone().any(|study| found.studies.get(&study.uid) == Some(study));
            for mut study in selected.cloned() {
                let known = found.studies.get(&study.uid);
                study.is_ambiguous = known.is_some_and(|known| known.folder() != study.folder());
                found.studies.insert(study.uid.clone(), study);
            }
            before = page;
        }
    }

    fn page(&self, offset: u64) -> Result<Page, PacsError> {
        let search = self.address.search();
        let url = format!("{search}includefield={IMAGES}&limit={PAGE}&offset={offset}");
        let answer = self.get(&url, "application/dicom+json")?;
        let has_more = answer.headers().get_all("warning").iter().any(|warning| {
            warning.to_str().is_ok_and(|warning| warning.contains("additional results"))
        });
        let results: Vec<Value> = match answer.status().as_u16() {
            // No results are 204, or 200 with an empty list.
            204 => Vec::new(),
            200 | 206 => {
                let (mut body, mut bytes) = (answer.into_body().into_reader(), Vec::new());
                body.by_ref().take(MAX_PAGE + 1).read_to_end(&mut bytes).map_err(broken)?;
                if bytes.len() as u64 > MAX_PAGE {
                    return Err(PacsError::TooMany {
                        most: MAX_PAGE,
                        of: phrase!("bytes in a page", "单页字节数"),
                    });
                }
                // Names may be in any character set, and are not needed.
                serde_json::from_str(&String::from_utf8_lossy(&bytes)).map_err(|_| {
                    PacsError::Malformed(phrase!(
                        "the search result is not a JSON list",
                        "检索结果不是 JSON 列表",
                    ))
                })?
            }
            status => return Err(PacsError::Status { status }),
        };
        let studies = results
            .iter()
            .map(|result| Study::of(result).map(|study| (study, self.address.selects(result))));
        Ok(Page { studies: studies.collect::<Result<_, _>>()?, has_more })
    }

    fn retrieve_once(&self, study: &Study, folder: &Path) -> Result<Retrieved, PacsError> {
        let answer =
            self.get(&format!("{}/studies/{}", self.address.root(), study.uid), AS_STORED)?;
        match answer.status().as_u16() {
            200 => {}
            206 => return Err(PacsError::Partial),
            404 if study.is_ambiguous => {
                return Err(PacsError::Malformed(phrase!(
                    "one study UID is listed under two patients; correct that in the PACS",
                    "同一检查 UID 出现在两名患者名下；请在 PACS 中更正",
                )));
            }
            404 | 410 => return Err(PacsError::Unsteady),
            status => return Err(PacsError::Status { status }),
        }
        let content_type = answer.headers().get("content-type").and_then(|of| of.to_str().ok());
        let boundary = content_type.and_then(boundary).map(str::to_owned);
        let boundary = boundary.ok_or(PacsError::Malformed(phrase!(
            "a study is not `multipart/related`",
            "检查数据不是 `multipart/related`",
        )))?;
        let (mut parts, mut found) = (Parts::new(answer.into_body().into_reader(), &boundary)?, 0);
        let mut retrieved = Retrieved::default();
        while self.write_next(&mut parts, folder, &mut retrieved)? {
            found += 1;
            if found > MAX_IMAGES {
                return Err(PacsError::TooMany {
                    most: MAX_IMAGES,
                    of: phrase!("images in a study", "单项检查的图像数"),
                });
            }
        }
        // More may have arrived since the search.
        match study.images().unwrap_or(1) {
            counted if found < counted => Err(PacsError::Incomplete { counted, found }),
            _ => Ok(retrieved),
        }
    }

    /// Writes the next image, as a whole or not at all. Returns `false` after the last one.
    fn write_next(
        &self,
        parts: &mut Parts<impl std::io::Read>,
        folder: &Path,
        retrieved: &mut Retrieved,
    ) -> Result<bool, PacsError> {
        let (file, path) =
            tempfile::NamedTempFile::new_in(folder).map_err(PacsError::Write)?.into_parts();
        let mut file = self.storage.begin(file).map_err(PacsError::Write)?;
        let (mut digest, mut head, mut size) = (Sha256::new(), Vec::new(), 0);
        let is_part = parts.next_part(&mut |bytes| {
            self.check()?;
            size += bytes.len() as u64;
            if size > self.max_image {
                return Err(PacsError::TooMany {
                    most: self.max_image,
                    of: phrase!("bytes in an image", "单幅图像的字节数"),
                });
            }
            head.extend_from_slice(&bytes[..bytes.len().min(HEAD - head.len())]);
            digest.update(bytes);
            file.write_all(bytes).map_err(PacsError::Write)
        })?;
        if !is_part {
            return Ok(false);
        }
        // Without a header, nothing says that it is an image, or how its pixels are encoded.
        let has_header = head.get(HEAD - 4..) == Some(b"DICM");
        let ending = if has_header { "dcm" } else { "withheld" };
        let name = format!("{}.{ending}", hex::encode(&digest.finalize()[..16]));
        file.finish().map_err(PacsError::Write)?;
        path.persist(folder.join(&name)).map_err(|error| PacsError::Write(error.error))?;
        match has_header {
            true => retrieved.images += 1,
            false => retrieved.withheld.push(name),
        }
        Ok(true)
    }

    /// Sends a request. It is repeated while the PACS is busy, and once with a renewed token.
    fn get(&self, url: &str, accept: &str) -> Result<Response<Body>, PacsError> {
        let current = || self.authorization.lock().unwrap_or_else(PoisonError::into_inner);
        let (mut backoff, mut is_renewed) = (BACKOFF.into_iter(), false);
        loop {
            self.check()?;
            let (mut request, sent) =
                (self.agent.get(url).header("accept", accept), current().clone());
            if let Some(authorization) = &sent {
                request = request.header("authorization", authorization.clone());
            }
            let answer = request.call()?;
            match answer.status().as_u16() {
                status @ (401 | 403) => {
                    let renewed = self.address.authorization()?;
                    if is_renewed || renewed == sent {
                        return Err(PacsError::Denied { status });
                    }
                    *current() = renewed;
                    is_renewed = true;
                }
                429 | 503 => {
                    let asked = answer.headers().get("retry-after");
                    let asked = asked.and_then(|seconds| seconds.to_str().ok()?.parse().ok());
                    match backoff.next().map(|own| asked.unwrap_or(own)) {
                        Some(seconds @ ..=MAX_RETRY_AFTER) => self.wait(seconds)?,
                        _ => return Ok(answer),
                    }
                }
                _ => return Ok(answer),
            }
        }
    }

    /// Sleeps in short steps, so that the run can be interrupted.
    fn wait(&self, seconds: u64) -> Result<(), PacsError> {
        (0..seconds * 10).try_for_each(|_| {
            std::thread::sleep(Duration::from_millis(100));
            self.check()
        })
    }

    fn check(&self) -> Result<(), PacsError> {
        if self.cancelled.load(Ordering::Relaxed) { Err(PacsError::Interrupted) } else { Ok(()) }
    }
}
