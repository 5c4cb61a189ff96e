//! Any bytes as DOCX, RTF, HTML, PDF, CDA and JSON lines.
//!
//! Claims: nothing panics; extracted text has no control characters but tabs and line feeds; a
//! rewritten CDA document parses, and names nobody once all its values are removed.

#![no_main]

use libfuzzer_sys::fuzz_target;
use medveil_documents::cda::Cda;
use medveil_documents::{Container, embedded_text, json_lines};

fuzz_target!(|data: &[u8]| {
    let _ = Container::detect("", data);
    for container in [Container::Docx, Container::Rtf, Container::Html, Container::Pdf] {
        if let Ok(extracted) = container.extract(data, &|_| None) {
            assert!(extracted.text.chars().all(|c| !c.is_control() || matches!(c, '\t' | '\n')));
        }
    }
    let _ = json_lines::write_csv(std::io::Cursor::new(data), std::io::sink());
    let Ok(text) = std::str::from_utf8(data) else { return };
    let _ = embedded_text(text);
    let Ok(document) = Cda::parse(text) else { return };
    let changed = document.rewrite(&mut |field| Some(field.value.replace(['a', '1'], "<é"))).text;
    Cda::parse(&changed).expect("the output is CDA");
    let emptied = document.rewrite(&mut |_| None).text;
    assert!(Cda::parse(&emptied).expect("the output is CDA").people().everybody.is_empty());
});
