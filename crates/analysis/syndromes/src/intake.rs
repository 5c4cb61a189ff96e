//! Takes messages from any side, and waits until they are on the disk.

use std::collections::BTreeMap;
use std::sync::Mutex;
use std::sync::mpsc::{Receiver, SyncSender, sync_channel};

use chrono::{DateTime, FixedOffset, TimeDelta};
use serde_json::Value;

use crate::acknowledgement::Answer;
use crate::message::{Content, Header, read, read_fhir};
use crate::sender::{Note, Sender, Standing};
use crate::visit::{Visit, VisitFault};

/// The hospital's clock.
pub type Clock = fn() -> DateTime<FixedOffset>;

/// Takes messages. All connections share it.
pub struct Intake {
    queue: SyncSender<Job>,
    senders: Mutex<BTreeMap<String, Sender>>,
    pub(crate) now: Clock,
}

/// A visit that waits to be counted.
pub(crate) struct Job {
    pub(crate) visit: Visit,
    /// Says whether it is on the disk.
    pub(crate) done: SyncSender<bool>,
}

/// An answer that may have to wait for the disk.
pub struct Pending {
    /// The header of the message, if it could be read.
    pub header: Option<Header>,
    answer: Result<Answer, Receiver<bool>>,
}

/// The visits that may wait. A sender whose visit does not fit in waits itself.
const WAITING: usize = 1024;

/// The systems that are told apart, and the longest name of one.
const SENDERS: usize = 100;
const NAME: usize = 60;

impl Intake {
    /// An intake, and the end at which visits are counted.
    pub(crate) fn new(now: Clock) -> (Intake, Receiver<Job>) {
        let (queue, jobs) = sync_channel(WAITING);
        (Intake { queue, senders: Mutex::default(), now }, jobs)
    }

    /// Takes a message of HL7 v2. `from` names a sender that does not name itself.
    pub fn hl7(&self, bytes: &[u8], from: &str) -> Pending {
        if headers(bytes).nth(1).is_some() {
            return self.refuse(bytes, from, "batches are not supported: send one message a frame");
        }
        let now = (self.now)();
        match read(bytes, now) {
            Err(_) => {
                self.note(from, "", Note { unreadable: true, ..Note::default() });
                let answer = Ok(Answer::Rejected("the message cannot be read"));
                Pending { header: None, answer }
            }
            Ok((header, content)) => {
                let answer = self.content(content, &sender_name(&header, from), &header.control);
                Pending { header: Some(header), answer }
            }
        }
    }

    /// Answers a frame that will never be counted. Only its first header is read.
    pub(crate) fn refuse(&self, bytes: &[u8], from: &str, reason: &'static str) -> Pending {
        let header = headers(bytes).next().and_then(|line| read(line, (self.now)()).ok());
        let header = header.map(|(header, _)| header);
        let name =
            header.as_ref().map_or_else(|| from.to_owned(), |header| sender_name(header, from));
        self.note(&name, "", Note { unreadable: true, ..Note::default() });
        Pending { header, answer: Ok(Answer::Fault(reason)) }
    }

    /// Takes a message of FHIR.
    pub fn fhir(&self, bundle: &Value, from: &str) -> Pending {
        let content = read_fhir(bundle, (self.now)());
        let control = bundle["id"].as_str().unwrap_or_default();
        let source = |entry: &Value| {
            let source = &entry["resource"]["source"];
            Some(source["name"].as_str().or_else(|| source["endpoint"].as_str())?.to_owned())
        };
        let name = bundle["entry"].as_array().into_iter().flatten().find_map(source);
        let answer = self.content(content, name.as_deref().unwrap_or(from), control);
        Pending { header: None, answer }
    }

    fn content(
        &self,
        content: Result<Content, VisitFault>,
        name: &str,
        control: &str,
    ) -> Result<Answer, Receiver<bool>> {
        let note = match &content {
            Ok(Content::Visit(visit)) => Note { poor: visit.poor, ..Note::default() },
            Ok(Content::Other) => Note::default(),
            Err(VisitFault::NoPatient) => Note { unreadable: true, ..Note::default() },
            Err(_) => Note { wrong_time: true, ..Note::default() },
        };
        self.note(name, control, note);
        match content {
            Ok(Content::Other) => Ok(Answer::Accepted),
            Err(fault) => Ok(Answer::Fault(fault.text())),
            Ok(Content::Visit(visit)) => {
                let (done, answer) = sync_channel(1);
                match self.queue.send(Job { visit, done }) {
                    Ok(()) => Err(answer),
                    Err(_) => Ok(Answer::Rejected(STOPPING)),
                }
            }
        }
    }

    fn note(&self, name: &str, control: &str, note: Note) {
        let now = (self.now)();
        let Ok(mut senders) = self.senders.lock() else { return };
        let name: String = name.chars().filter(|letter| !letter.is_control()).take(NAME).collect();
        let name = match senders.len() < SENDERS || senders.contains_key(&name) {
            true => name,
            false => "…".to_owned(),
        };
        let new = || Sender::new(name.clone(), now);
        senders.entry(name.clone()).or_insert_with(new).note(control, note, now);
    }

    /// How all systems are doing.
    pub fn standings(&self, silence: TimeDelta) -> Vec<Standing> {
        let now = (self.now)();
        let senders = self.senders.lock();
        senders.map_or(Vec::new(), |senders| {
            senders.values().map(|sender| sender.standing(now, silence)).collect()
        })
    }
}

/// The MSH segments of a frame: the name, and then separators.
fn headers(bytes: &[u8]) -> impl Iterator<Item = &[u8]> {
    bytes.split(|byte| matches!(byte, b'\r' | b'\n')).filter(|line| {
        line.starts_with(b"MSH")
            && line.get(3..6).is_some_and(|marks| marks.iter().all(u8::is_ascii_punctuation))
    })
}

/// The sending application and facility, or else `from`.
fn sender_name(header: &Header, from: &str) -> String {
    let named = header.sender.iter().filter(|name| !name.is_empty());
    let name = named.map(String::as_str).collect::<Vec<_>>().join(" / ");
    if name.is_empty() { from.to_owned() } else { name }
}

const STOPPING: &str = "the receiver is stopping";

impl Pending {
    /// Waits until the visit is on the disk.
    pub fn wait(self) -> (Option<Header>, Answer) {
        let answer = self.answer.unwrap_or_else(|done| match done.recv() {
            Ok(true) => Answer::Accepted,
            Ok(false) => Answer::Rejected("the counts cannot be stored"),
            Err(_) => Answer::Rejected(STOPPING),
        });
        (self.header, answer)
    }
}
