//! Text that a reader cannot see is left out, and what only resembles it stays.

use std::io::{Cursor, Write};

use super::read;

const SEEN: &str = "BT /A 10 Tf 50 700 Td (Seen) Tj ET";
const WORD: &str = "BT /A 10 Tf 50 650 Td (Word) Tj ET";
const BOX: &str = "45 645 60 16 re";
const SCAN: &str = "q 600 0 0 800 0 0 cm /Picture Do Q";

/// Whether `Word` is read from a page. `#` in the content stands for it, and `@` for its box.
fn pdf_shows(content: &str, annotation: &str) -> bool {
    let stream = |keys: &str, data: &str| {
        format!("<<{keys}/Length {}>>stream\n{data}\nendstream", data.len())
    };
    let long = format!("BT /A 4 Tf 50 50 Td ({}) Tj ET", "text ".repeat(30));
    let content = content.replace('#', WORD).replace('@', BOX);
    // A scan is read only if it has more text than a stamp.
    let rest = if content.contains(SCAN) { format!("q 3 Tr {long} Q") } else { String::new() };
    let objects = [
        "<</Type/Catalog/Pages 2 0 R/OCProperties<</D<</OFF[8 0 R]>>>>>>",
        "<</Type/Pages/Kids[3 0 R]/Count 1>>",
        &format!(
            "<</Type/Page/Parent 2 0 R/MediaBox[0 0 600 800]/Contents 4 0 R/Annots[{annotation}]\
             /Resources<</XObject<</Picture 5 0 R/Seal 6 0 R>>/Properties<</Off 8 0 R/On 9 0 R>>\
             /ExtGState<</Faint<</ca 0.3>>/Clear<</ca 0>>/Marker<</BM/Multiply>>>>\
             /ColorSpace<</Spot[/Separation/Black/DeviceGray<<>>]>>\
             /Font<</A<</BaseFont/Courier/Encoding/WinAnsiEncoding>>>>>>>>"
        ),
        &stream("", &format!("q {content} Q {SEEN} {rest}")),
        &stream("/Subtype/Image", "x"),
        &stream("/Subtype/Image/SMask 5 0 R", "x"),
        &stream("/Subtype/Form/BBox[0 0 1 1]", "1 g 0 0 1 1 re f"),
        "<</Type/OCG/Name(a)>>",
        "<</Type/OCG/Name(b)>>",
    ];
    let body: String =
        (1..).zip(objects).map(|(n, o)| format!("{n} 0 obj\n{o}\nendobj\n")).collect();
    let text = read("a.pdf", format!("%PDF-1.4\n{body}\ntrailer<</Root 1 0 R>>\n%%EOF")).unwrap();
    assert!(text.contains("Seen"), "{content}");
    text.contains("Word")
}

#[test]
fn covered_or_invisible_text_of_a_pdf_is_left_out() {
    for content in [
        "# @ f",
        "# 1 g @ f",
        "@ f #",
        "# 45 645 m 105 645 l 105 661 l 45 661 l f",
        "# 12 w 45 653 m 105 653 l S",
        "# /Marker gs @ f",
        "# q 60 0 0 16 45 645 cm /Picture Do Q",
        "1 1 1 rg #",
        "0 0 0 0 k #",
        "3 Tr #",
        "/Clear gs #",
        "/OC /Off BDC # EMC",
        "0 0 10 10 re W n #",
        "1 0 0 1 900 0 cm #",
        "0.05 0 0 0.05 100 100 cm #",
    ] {
        assert!(!pdf_shows(content, ""), "{content}");
    }
}

#[test]
fn shaded_framed_and_stamped_text_of_a_pdf_stays() {
    for content in [
        "0.9 g @ f 0 g #",
        "@ f 1 g #",
        "# @ S",
        "# 40 640 70 26 re @ f*",
        "# /Faint gs @ f",
        "# /Marker gs 1 1 0 rg @ f",
        "# q 60 0 0 16 45 645 cm /Seal Do Q",
        "# 0 0 10 10 re W n @ f",
        "/Spot cs 1 scn #",
        "/OC /On BDC # EMC",
        "# /OC /Off BDC @ f EMC",
    ] {
        assert!(pdf_shows(content, ""), "{content}");
    }
}

#[test]
fn the_recognised_text_of_a_scan_stays_unless_the_scan_is_covered() {
    for (content, is_read) in [
        (format!("{SCAN} 3 Tr #"), true),
        (format!("# {SCAN}"), true),
        (format!("3 Tr # {SCAN}"), true),
        (format!("{SCAN} 3 Tr # @ f"), false),
        (format!("{SCAN} @ f 3 Tr #"), false),
        (format!("{SCAN} q 60 0 0 16 45 645 cm /Picture Do Q 3 Tr #"), false),
    ] {
        assert_eq!(pdf_shows(&content, ""), is_read, "{content}");
    }
}

#[test]
fn an_annotation_hides_text_only_if_it_covers_it() {
    for (entries, is_read) in [
        ("/Square/IC[0 0 0]", false),
        ("/Redact", false),
        ("/Highlight/C[0 0 0]", false),
        ("/Stamp/AP<</N 7 0 R>>", false),
        ("/Ink/InkList[[45 653 105 653]]/BS<</W 12>>", false),
        ("/Square/C[1 0 0]", true),
        ("/Highlight/C[1 1 0]", true),
        ("/Link", true),
    ] {
        let annotation = format!("<</Rect[45 645 105 661]/Subtype{entries}>>");
        assert_eq!(pdf_shows("#", &annotation), is_read, "{entries}");
    }
}

#[test]
fn a_web_page_is_read_as_a_browser_shows_it() {
    for (page, is_read) in [
        ("<p hidden>Word</p>", false),
        ("<div style='DISPLAY: none'><p style='display:block'>Word</p></div>", false),
        ("<p style='visibility:hidden'>Word</p>", false),
        ("<p style='opacity:0'>Word</p>", false),
        ("<p style='font-size:0'>Word</p>", false),
        ("<p style='position:absolute;left:-9999px'>Word</p>", false),
        ("<font color=#FFF>Word</font>", false),
        ("<span style='background:black'>Word</span>", false),
        ("<p id=a>Word</p><style>/* x */ #a { display: none }</style>", false),
        ("<style>.a,\n.b p { color: white }</style><div class=b><p>Word</div>", false),
        ("<style>p{display:none!important}</style><p style='display:block'>Word</p>", false),
        ("<input value=Word style='display:none'>", false),
        ("<style>.b p { display: none }</style><p>Word</p>", true),
        ("<style>p{display:none} p.a{display:block}</style><p class=a>Word</p>", true),
        ("<style>@media print { p { display: none } }</style><p>Word</p>", true),
        ("<div style='background:navy;color:white'>Word</div>", true),
        ("<div style='font-size:0'><b style='font-size:12px'>Word</b></div>", true),
        ("<div style='visibility:hidden'><b style='visibility:visible'>Word</b></div>", true),
    ] {
        let text = read("a.html", format!("{page}<h1>Seen</h1>")).unwrap();
        assert!(text.contains("Seen") && text.contains("Word") == is_read, "{page}");
    }
}

#[test]
fn word_processors_lose_text_in_the_colour_of_its_background() {
    let white = "<color val='FFFFFF'/>";
    for (cell, run, is_read) in [
        ("", white, false),
        ("", "<highlight val='black'/>", false),
        ("", "<highlight val='yellow'/>", true),
        ("<shd val='clear' fill='1F3864'/>", white, true),
    ] {
        let run = format!("<p><r><rPr>{run}</rPr><t>Word</t></r></p>");
        let body =
            format!("<document><tbl><tr><tc><tcPr>{cell}</tcPr>{run}</tc></tr></tbl></document>");
        let mut file = zip::ZipWriter::new(Cursor::new(Vec::new()));
        file.start_file("word/document.xml", zip::write::SimpleFileOptions::default()).unwrap();
        file.write_all(body.as_bytes()).unwrap();
        let text = read("a.docx", file.finish().unwrap().into_inner()).unwrap();
        assert_eq!(text.contains("Word"), is_read, "{body}");
    }

    let colours = r"{\colortbl;\red0\green0\blue0;\red255\green255\blue255;}";
    for (words, is_read) in [(r"\cf2", false), (r"\highlight1", false), (r"\cf2\cbpat1", true)] {
        let text = read("a.rtf", format!(r"{{\rtf1{colours}{{{words} Word}} Seen}}")).unwrap();
        assert!(text.contains("Seen") && text.contains("Word") == is_read, "{words}");
    }
}

#[test]
fn hidden_text_is_reported_and_read_only_on_request() {
    use medveil_documents::Container;
    for (container, file) in [
        (Container::Html, "<p>Seen</p><p hidden>Word</p>"),
        (Container::Rtf, r"{\rtf1 Seen {\v Word}}"),
    ] {
        for reads_hidden in [false, true] {
            let read = container.extract_as(file.as_bytes(), &|_| None, reads_hidden).unwrap();
            assert!(read.has_hidden && read.text.contains("Word") == reads_hidden, "{file}");
        }
    }
    assert!(!Container::Html.extract(b"<p>Seen</p>", &|_| None).unwrap().has_hidden);
}
