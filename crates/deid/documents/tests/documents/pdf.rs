//! PDF.

use std::io::Write;

use medveil_documents::{DocumentError, MAX_SIZE};

use super::read;

/// One page. `more` stands before the trailer.
fn pdf(content: &str, more: &[u8]) -> Vec<u8> {
    let stream = |keys: &str, data: &str| {
        format!("<<{keys}/Length {}>>stream\n{data}\nendstream", data.len())
    };
    let objects = [
        "<</Type/Catalog/Pages 2 0 R>>",
        "<</Type/Pages/Kids[3 0 R]/Count 1>>",
        "<</Type/Page/Parent 2 0 R/MediaBox[0 0 600 800]/Contents 4 0 R/Resources<<\
         /XObject<</Scan 5 0 R/Loop 6 0 R>>/Font<</A<</BaseFont/Courier/Encoding/WinAnsiEncoding>>\
         /C<</Encoding/GBK-EUC-H/DescendantFonts[<<>>]>>\
         /I<</Encoding/Identity-H/DescendantFonts[<<>>]>>>>>>>>",
        &stream("", content),
        &stream("/Subtype/Image", "x"),
        &stream("/Subtype/Form", "/Loop Do"),
    ];
    let body: String =
        (1..).zip(objects).map(|(n, o)| format!("{n} 0 obj\n{o}\nendobj\n")).collect();
    [b"%PDF-1.4\n", body.as_bytes(), more, b"\ntrailer<</Root 1 0 R>>\n%%EOF"].concat()
}

#[test]
fn text_is_read_by_position_and_not_in_drawing_order() {
    let content = "BT /A 10 Tf 50 700 Td (MRN:) Tj 0 -20 Td [(M\\374l) 20 (ler) -400 (Ann)] TJ \
        90 20 Td (17) Tj /C 10 Tf -90 -40 Td <d5c5> Tj 12 0 Td <ceb0> Tj ET";
    assert_eq!(read("a", pdf(content, b"")).unwrap(), "MRN:\t17\nMüller Ann\n张伟\n");
}

#[test]
fn unreadable_files_are_refused_with_their_reason() {
    for (file, error) in [
        (
            pdf("BT /A 9 Tf (Fax 1/1) Tj ET 600 0 0 800 0 0 cm /Scan Do", b""),
            DocumentError::Scanned,
        ),
        (pdf("BT /I 9 Tf <00410042> Tj ET", b""), DocumentError::Glyphs),
        (pdf("/Loop Do", b""), DocumentError::TooMany(16, "nested forms")),
        (pdf("", b"trailer<</Encrypt 9 0 R>>"), DocumentError::Encrypted),
        (pdf("", b"")[..300].to_vec(), DocumentError::Damaged("PDF")),
    ] {
        assert_eq!(read("a.pdf", file), Err(error));
    }
}

#[test]
fn object_streams_are_measured_before_they_are_unpacked() {
    let head = b"7 0 obj<</Type/ObjStm/First 4/N 1/Filter/FlateDecode>>stream\n".to_vec();
    let mut packed = flate2::write::ZlibEncoder::new(head, flate2::Compression::fast());
    packed.write_all(&vec![0; MAX_SIZE + 1]).unwrap();
    assert_eq!(read("a.pdf", pdf("", &packed.finish().unwrap())), Err(DocumentError::TooLarge));
}

/// Courier of 10 points, whose characters are 6 points wide.
fn placed(pieces: &[(u32, u32, &str)]) -> String {
    pieces.iter().map(|(x, y, text)| format!("BT /A 10 Tf {x} {y} Td ({text}) Tj ET ")).collect()
}

#[test]
fn a_wrapped_cell_is_read_to_its_end_but_rows_of_results_stay_apart() {
    let content = placed(&[
        (50, 700, "Address:"),
        (150, 700, "7 Tithe"),
        (250, 700, "Tel:"),
        (350, 700, "614-555-"),
        (150, 688, "Barn Row"),
        (350, 688, "0177"),
        (50, 676, "sodium"),
        (150, 676, "141"),
        (50, 664, "potassium"),
        (150, 664, "4.2"),
    ]);
    let text = "Address:\t7 Tithe Barn Row\tTel:\t614-555-0177\nsodium\t141\npotassium\t4.2\n";
    for borders in ["", "45 655 100 60 re 145 655 300 60 re S"] {
        assert_eq!(read("a", pdf(&(content.clone() + borders), b"")).unwrap(), text);
    }
}

#[test]
fn a_stroke_removes_a_word_and_an_underline_does_not() {
    let content =
        placed(&[(50, 700, "is not enlarged")]) + "68 703 m 86 703 l 92 699 m 140 699 l S";
    let text = read("a", pdf(&content, b"")).unwrap();
    assert_eq!(text.split_whitespace().collect::<Vec<_>>(), ["is", "enlarged"]);
}

#[test]
fn a_page_whose_lines_lie_on_each_other_is_refused() {
    let content: String = (0..30).map(|n| placed(&[(50, 700, &format!("line {n}"))])).collect();
    assert!(matches!(read("a", pdf(&content, b"")), Err(DocumentError::Unsupported(_))));
}

const LEFT: [&str; 8] = [
    "The scan shows a nodule of",
    "six millimetres, which was",
    "not seen before. It has no",
    "calcium and no cavity, and",
    "the hilum is clear. I have",
    "discussed all this with Dr",
    "Bright, who will see her in",
    "the clinic.",
];
const RIGHT: [&str; 8] = [
    "She takes furosemide in the",
    "morning, and feels well. We",
    "will repeat the scan after",
    "three months. If it is not",
    "stable by then, she should",
    "have a biopsy, for which we",
    "would have to stop warfarin",
    "in time.",
];

/// Lines from the top of the page down.
fn column<'a>(x: u32, leading: u32, lines: &[&'a str]) -> Vec<(u32, u32, &'a str)> {
    (0..).zip(lines).map(|(at, line)| (x, 700 - at * leading, *line)).collect()
}

fn page_text(pieces: &[(u32, u32, &str)]) -> String {
    read("a", pdf(&placed(pieces), b"")).unwrap()
}

#[test]
fn columns_of_prose_are_read_one_after_the_other_in_any_order_of_drawing() {
    let (left, right) = (column(50, 12, &LEFT), column(230, 12, &RIGHT));
    let across: Vec<_> = left.iter().zip(&right).flat_map(|(a, b)| [*a, *b]).collect();
    let title = [(50, 730, "A title that runs across both of the columns")];
    let expected = [&[title[0].2][..], &LEFT, &RIGHT].concat().join("\n") + "\n";
    for body in [[&left[..], &right].concat(), [&right[..], &left].concat(), across] {
        assert_eq!(page_text(&[&title[..], &body].concat()), expected);
    }
}

#[test]
fn a_letterhead_beside_a_letter_does_not_interrupt_it() {
    let staff = ["Director", "Prof Noble", "Secretary", "Ms Frost", "Ward 4"];
    let text = page_text(&[column(50, 17, &staff), column(230, 12, &RIGHT)].concat());
    assert_eq!(text, [&staff[..], &RIGHT].concat().join("\n") + "\n");
}

#[test]
fn a_table_that_is_drawn_by_column_keeps_its_rows() {
    let drugs = ["Metformin 500 mg by mouth", "Aspirin 75 mg, coated", "Insulin", "Ramipril 5 mg"];
    let uses =
        ["Twice a day, with food", "Once a day, after lunch", "As needed", "Stop if she coughs"];
    let text = page_text(&[column(50, 12, &drugs), column(230, 12, &uses)].concat());
    let rows: String = drugs.iter().zip(uses).map(|(a, b)| format!("{a}\t{b}\n")).collect();
    assert_eq!(text, rows);
}
