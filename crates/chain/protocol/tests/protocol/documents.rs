//! The format and limits of documents.

use medveil_ledger::Digest;
use medveil_protocol::document::{Document, DocumentKind};
use medveil_protocol::{Application, Years};
use serde_json::json;

#[test]
fn equal_contents_have_different_digests_that_show_their_kind() {
    let [one, two] = [(); 2].map(|()| Document::new(DocumentKind::Reason, b"no").unwrap());
    assert_ne!(one.digest(), two.digest());
    assert_eq!(DocumentKind::from_digest(one.digest()), Some(DocumentKind::Reason));
    assert_eq!(DocumentKind::from_digest(Digest([7; 32])), None);
}

#[test]
fn the_stored_form_is_a_tag_a_salt_and_limited_content() {
    let bytes = |length| [b"mvdr".to_vec(), vec![1; length]].concat();
    let hash = Digest::of("medveil/document/1", &[&bytes(34)]).0;
    let document = Document::from_bytes(bytes(34)).unwrap();
    assert_eq!(document.digest().0.to_vec(), [&b"mvdr"[..], &hash[4..]].concat());
    assert_eq!(document.to_text(), "\u{fffd}\u{fffd}");
    let lengths = [31, 32, 32 + 65_536, 33 + 65_536];
    let accepted = lengths.map(|length| Document::from_bytes(bytes(length)).is_some());
    assert_eq!(accepted, [false, true, true, false]);
}

#[test]
fn readers_reject_paths_duplicate_names_and_control_characters() {
    let digest = Document::new(DocumentKind::File, b"x").unwrap().digest();
    let is_read = |title: &str, name: &str| {
        let files = ["a.pdf", name].map(|name| json!({ "name": name, "digest": digest }));
        let json =
            json!({ "title": title, "aim": "1\r\n2", "investigator": "Li", "documents": files });
        let document = Document::new(DocumentKind::Application, json.to_string().as_bytes());
        document.unwrap().decode::<Application>().is_some()
    };
    assert!(is_read(&"题".repeat(300), "研究 方案.pdf"));
    for name in ["..", "/b", "b\\c", "A.PDF", "", "b\u{202e}fdp.sh"] {
        assert!(!is_read("Study", name), "{name:?}");
    }
    for title in [" ", "a\nb", "a\rb", "\x1b[2J", &"题".repeat(301)] {
        assert!(!is_read(title, "b.pdf"), "{title:?}");
    }
}

#[test]
fn a_period_is_an_ordered_range_of_years() {
    for (text, to) in [("2015", Some(2015)), ("2015..2024", Some(2024)), ("2015..", None)] {
        let years: Years = text.parse().unwrap();
        assert_eq!((years.from, years.to), (2015, to));
    }
    for text in ["", "..2015", "2024..2015", "15..24", "2015..20244", "2015-03-01"] {
        assert!(text.parse::<Years>().is_err(), "{text}");
    }
}
