//! Message acknowledgements (HL7 v2, chapter 2).
//!
//! | answer | the message | what senders do |
//! |---|---|---|
//! | `AA` | is on the disk, or is none to count | send the next one |
//! | `AE` | cannot be counted, now or later | report it, and go on or stop, as they are set |
//! | `AR` | could not be read or stored | send it again |
//! | none | was not stored | send it again after a while, and hold back all others |
//!
//! A sender that names its wishes in MSH-15 (enhanced mode) gets `CA`, `CE` or `CR`.

use std::sync::atomic::{AtomicU32, Ordering};

use chrono::{DateTime, FixedOffset};

use crate::message::Header;

/// The outcome of a message, as it is reported to the sender.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Answer {
    /// It is on the disk, or there was nothing to count.
    Accepted,
    /// Its content cannot be counted. The same message has the same fault tomorrow.
    Fault(&'static str),
    /// It was not read or not stored. The sender may try again.
    Rejected(&'static str),
}

/// The answer to a message; `None` if its sender wants none. `header` is missing if the message
/// could not be read.
pub fn acknowledgement(
    header: Option<&Header>,
    answer: Answer,
    now: DateTime<FixedOffset>,
) -> Option<Vec<u8>> {
    let unread = Header::default();
    let header = header.unwrap_or(&unread);
    let wants = |wish: &str| match wish {
        "AL" => true,
        "SU" => answer == Answer::Accepted,
        "ER" => answer != Answer::Accepted,
        _ => false,
    };
    let [accept, application] = &header.wanted;
    // Without wishes, every message is answered (original mode).
    let mode = match (accept.is_empty() && application.is_empty(), wants(accept)) {
        (true, _) => 'A',
        (false, true) => 'C',
        (false, false) if wants(application) => 'A',
        (false, false) => return None,
    };
    let (code, fault) = match answer {
        Answer::Accepted => ('A', None),
        Answer::Fault(fault) => ('E', Some(fault)),
        Answer::Rejected(fault) => ('R', Some(fault)),
    };
    let [to_application, to_facility] = header.sender.each_ref().map(|name| escaped(name));
    let [application, facility] = header.receiver.each_ref().map(|name| escaped(name));
    let (time, control) = (now.format("%Y%m%d%H%M%S%z"), escaped(&header.control));
    let event = if header.event.is_empty() {
        String::new()
    } else {
        format!("^{}^ACK", escaped(&header.event))
    };
    let or =
        |text: &str, usual: &str| if text.is_empty() { usual.to_owned() } else { escaped(text) };
    let (processing, version) = (or(&header.processing, "P"), or(&header.version, "2.5.1"));
    let id = control_id(now);
    let mut message = format!(
        "MSH|^~\\&|{application}|{facility}|{to_application}|{to_facility}|{time}||ACK{event}|\
         {id}|{processing}|{version}||||||UNICODE UTF-8\rMSA|{mode}{code}|{control}"
    );
    if let Some(fault) = fault {
        message.push_str(&format!("|{}\r", escaped(fault)));
        // 207: application error (table 0357).
        message.push_str(&format!("ERR|||207^Application error^HL70357|E||||{}", escaped(fault)));
    }
    message.push('\r');
    Some(message.into_bytes())
}

/// A new value for MSH-10, within its 20 characters.
fn control_id(now: DateTime<FixedOffset>) -> String {
    static NEXT: AtomicU32 = AtomicU32::new(0);
    format!("{:X}{:08X}", now.timestamp_millis(), NEXT.fetch_add(1, Ordering::Relaxed))
}

/// A text without separators.
fn escaped(text: &str) -> String {
    let mut out = String::with_capacity(text.len());
    for letter in text.chars() {
        match letter {
            '|' => out.push_str("\\F\\"),
            '^' => out.push_str("\\S\\"),
            '&' => out.push_str("\\T\\"),
            '~' => out.push_str("\\R\\"),
            '\\' => out.push_str("\\E\\"),
            letter if letter.is_control() => {}
            letter => out.push(letter),
        }
    }
    out
}

#[cfg(test)]
mod tests {
    use super::*;

    fn answer(wanted: [&str; 2], answer: Answer) -> Option<String> {
        let now = DateTime::parse_from_rfc3339("2026-12-24T18:05:00+08:00").unwrap();
        let header = Header {
            sender: ["HIS".into(), "A|B".into()],
            control: "7".into(),
            event: "A01".into(),
            version: "2.3".into(),
            wanted: wanted.map(ToOwned::to_owned),
            ..Header::default()
        };
        acknowledgement(Some(&header), answer, now).map(|bytes| String::from_utf8(bytes).unwrap())
    }

    #[test]
    fn the_answer_names_the_message_and_its_sender() {
        let [first, second] = [(); 2].map(|()| answer(["", ""], Answer::Accepted).unwrap());
        let id = first.split('|').nth(9).unwrap();
        assert!(id.len() <= 20 && !second.contains(id));
        assert_eq!(
            first.replace(id, "ID"),
            "MSH|^~\\&|||HIS|A\\F\\B|20261224180500+0800||ACK^A01^ACK|ID|P|2.3||||||UNICODE \
             UTF-8\rMSA|AA|7\r"
        );
        let fault = answer(["", ""], Answer::Fault("no time")).unwrap();
        assert!(fault.contains("MSA|AE|7|no time\rERR|||207"));
        assert!(answer(["", ""], Answer::Rejected("x")).unwrap().contains("MSA|AR|7"));
    }

    #[test]
    fn senders_are_answered_as_they_wish() {
        assert!(answer(["AL", "NE"], Answer::Accepted).unwrap().contains("MSA|CA|"));
        assert!(answer(["NE", "AL"], Answer::Accepted).unwrap().contains("MSA|AA|"));
        assert_eq!(answer(["NE", "NE"], Answer::Accepted), None);
        assert_eq!(answer(["ER", "NE"], Answer::Accepted), None);
        assert!(answer(["ER", "NE"], Answer::Fault("x")).unwrap().contains("MSA|CE|"));
    }
}
