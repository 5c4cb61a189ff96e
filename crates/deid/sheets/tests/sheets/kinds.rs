//! Tests with workbooks of every format: complete, encrypted and damaged.

use std::fs::File;
use std::io::{Cursor, Read, Write};

use medveil_sheets::{Area, SheetError, SpooledTable, Workbook};
use proptest::prelude::*;
use zip::write::SimpleFileOptions;
use zip::{CompressionMethod, ZipWriter};

/// `visits.xls` was written by xlwt 1.3: four visits, with dates as formatted numbers.
const XLS: &[u8] = include_bytes!("../visits.xls");
const VISITS: &str = "patient_id,visit_date,glucose\nP1,2024-01-01,5.1\nP2,2024-01-02,5.2\n\
                      P3,2024-01-03,5.3\nP4,2024-01-04,5.4\n";

/// The texts of all visible sheets.
fn read(book: &[u8]) -> Result<Vec<String>, SheetError> {
    let file = tempfile::NamedTempFile::new().unwrap();
    std::fs::write(file.path(), book).unwrap();
    let mut book = Workbook::open(&|| File::open(file.path()))?;
    let mut texts = Vec::new();
    for sheet in book.sheets().to_vec().iter().filter(|sheet| !sheet.hidden) {
        if let Some(table) = book.spooled_table(sheet)? {
            let mut text = String::new();
            table.text.open().read_to_string(&mut text).unwrap();
            texts.push(text);
        }
    }
    Ok(texts)
}

fn packed(parts: &[(&str, Vec<u8>)]) -> Vec<u8> {
    let mut zip = ZipWriter::new(Cursor::new(Vec::new()));
    for (name, content) in parts {
        // OpenDocument stores its type uncompressed.
        let plain = if *name == "mimetype" {
            CompressionMethod::Stored
        } else {
            CompressionMethod::Deflated
        };
        zip.start_file(*name, SimpleFileOptions::default().compression_method(plain)).unwrap();
        zip.write_all(content).unwrap();
    }
    zip.finish().unwrap().into_inner()
}

const MARK: &str = "Xyzzy";

/// The parts of an Excel workbook that uses every feature.
fn excel() -> Vec<(&'static str, Vec<u8>)> {
    let text = |text: &str| text.replace("MARK", MARK).into_bytes();
    vec![
        (
            "_rels/.rels",
            text(
                r#"<Relationships><Relationship Id="r1" Type="http://x/relationships/officeDocument" Target="xl/workbook.xml"/></Relationships>"#,
            ),
        ),
        (
            "xl/workbook.xml",
            text(
                r#"<workbook><sheets><sheet name="Visits" sheetId="1" r:id="r1"/><sheet name="Codes" sheetId="2" state="hidden" r:id="r2"/></sheets></workbook>"#,
            ),
        ),
        (
            "xl/_rels/workbook.xml.rels",
            text(
                r#"<Relationships><Relationship Id="r1" Type="http://x/worksheet" Target="worksheets/sheet1.xml"/><Relationship Id="r2" Type="http://x/worksheet" Target="/xl/worksheets/sheet2.xml"/></Relationships>"#,
            ),
        ),
        (
            "xl/styles.xml",
            text(
                r#"<styleSheet><numFmts count="1"><numFmt numFmtId="164" formatCode="yyyy\-mm\-dd"/></numFmts><cellXfs count="3"><xf numFmtId="0"/><xf numFmtId="164"/><xf numFmtId="46"/></cellXfs></styleSheet>"#,
            ),
        ),
        (
            "xl/sharedStrings.xml",
            text(
                r#"<sst count="3" uniqueCount="3"><si><t>id</t></si><si><t>day</t></si><si><r><t>P</t></r><r><t>MARK</t></r></si></sst>"#,
            ),
        ),
        (
            "xl/worksheets/sheet1.xml",
            text(
                r#"<worksheet><dimension ref="A1:XFD1048576"/><cols><col min="2" max="16384" hidden="1"/></cols><sheetData><row r="1"><c r="A1" t="s"><v>0</v></c><c r="B1" t="s"><v>1</v></c><c r="C1" t="inlineStr"><is><t>stay</t></is></c></row><row r="2"><c r="A2" t="s"><v>2</v></c><c r="B2" s="1"><f>A1+1</f><v>45322</v></c><c r="C2" s="2"><v>1.25</v></c></row><row r="3"><c r="B3" s="1"><v>45323</v></c><c r="C3" t="e"><v>#N/A</v></c></row><row r="4" s="1" customFormat="1"/><row r="1048576"><c r="XFD1048576" s="1"/></row></sheetData><mergeCells count="1"><mergeCell ref="A2:A3"/></mergeCells></worksheet>"#,
            ),
        ),
        (
            "xl/worksheets/sheet2.xml",
            text(r#"<worksheet><sheetData><row><c><v>1</v></c></row></sheetData></worksheet>"#),
        ),
    ]
}

/// The content of an OpenDocument workbook.
fn open_document() -> Vec<(&'static str, Vec<u8>)> {
    let row = |cells: &str| format!("<table:table-row>{cells}</table:table-row>");
    let text = |text: &str| {
        format!(
            r#"<table:table-cell office:value-type="string"><text:p>{text}</text:p></table:table-cell>"#
        )
    };
    let mut rows = row(&["patient_id", "visit_date", "glucose"].map(text).concat());
    for n in 1..5 {
        rows += &row(&format!(
            r#"{}<table:table-cell office:value-type="date" office:date-value="2024-01-0{n}"/><table:table-cell office:value-type="float" office:value="5.{n}"/>"#,
            text(&format!("P{n}"))
        ));
    }
    let content = format!(
        r#"<office:document-content><office:body><office:spreadsheet><table:table table:name="Visits">{rows}</table:table></office:spreadsheet></office:body></office:document-content>"#
    );
    vec![
        ("mimetype", b"application/vnd.oasis.opendocument.spreadsheet".to_vec()),
        ("META-INF/manifest.xml", b"<manifest:manifest/>".to_vec()),
        ("content.xml", content.into_bytes()),
    ]
}

#[test]
fn each_kind_gives_the_same_text() {
    assert_eq!(read(XLS).unwrap(), [VISITS]);
    assert_eq!(read(&packed(&open_document())).unwrap(), [VISITS]);
    let text = format!("id,day,stay\nP{MARK},2024-01-31,30:00:00\nP{MARK},2024-02-01,#N/A\n");
    assert_eq!(read(&packed(&excel())).unwrap(), [text]);
}

#[test]
fn cells_without_references_keep_their_columns_in_a_long_sheet() {
    let cell = format!("<c t=\"inlineStr\"><is><t>{}</t></is></c>", "x".repeat(200));
    let rows = format!("<row>{cell}{cell}</row>").repeat(5000);
    let mut parts = excel();
    let sheet = parts.iter_mut().find(|(name, _)| name.contains("worksheets/")).unwrap();
    sheet.1 = format!("<worksheet><sheetData>{rows}</sheetData></worksheet>").into_bytes();
    let text = &read(&packed(&parts)).unwrap()[0];
    assert_eq!(text.lines().filter(|line| line.len() == 401).count(), 5000);
}

/// The first sheet, or an area of it.
fn first_table(book: &[u8], area: Option<&Area>) -> Result<SpooledTable, SheetError> {
    let content = medveil_scratch::Spooled::in_memory(book);
    let mut book = Workbook::open_content(&|| Ok(content.open()))?;
    Ok(book.table_in(&book.sheets()[0].clone(), area)?.unwrap())
}

/// The hidden rows, from 0, and the letters of the hidden columns.
fn hidden(book: &[u8]) -> (Vec<u32>, String) {
    let table = first_table(book, None).unwrap();
    let letters = table.hidden_columns.into_iter().map(|(_, letters)| letters);
    (table.hidden_rows.into_iter().flatten().collect(), letters.collect())
}

fn excel_with(sheet: &str) -> Vec<u8> {
    let mut parts = excel();
    parts.iter_mut().find(|(name, _)| name.ends_with("sheet1.xml")).unwrap().1 =
        format!("<worksheet>{sheet}</worksheet>").into();
    packed(&parts)
}

#[test]
fn excel_hides_by_a_flag_or_by_no_size() {
    let cells = "<c><v>1</v></c>".repeat(3);
    let rows = ["", "hidden='1'", "hidden='0'", "ht='0'", "ht='10'", "r='8' hidden='true'"];
    let rows = rows.map(|attributes| format!("<row {attributes}>{cells}</row>")).concat();
    let columns = "<col min='2' max='2' width='0'/><col min='3' max='9' hidden='1'/>";
    // The comment forces the complete reader.
    for before in ["", "<!-- -->"] {
        let sheet = format!("<cols>{columns}</cols><sheetData>{before}{rows}</sheetData>");
        assert_eq!(hidden(&excel_with(&sheet)), (vec![1, 3, 7], "BC".into()));
    }
}

#[test]
fn excel_hides_what_is_too_small_to_read() {
    let cells = "<c><v>1</v></c>".repeat(3);
    let rows = ["", "ht='0.5'", "ht='8'"].map(|height| format!("<row {height}>{cells}</row>"));
    let rows = rows.concat();
    let columns = "<col min='2' max='2' width='0.05'/><col min='3' max='3' width='2'/>";
    for before in ["", "<!-- -->"] {
        let sheet = format!("<cols>{columns}</cols><sheetData>{before}{rows}</sheetData>");
        assert_eq!(hidden(&excel_with(&sheet)), (vec![1], "B".into()));
    }
}

/// A workbook whose cell B2 and whole third row have a number format.
fn excel_formatted(format: &str, before: &str) -> Vec<u8> {
    excel_styled(before, |styles| styles.replace(r"yyyy\-mm\-dd", format))
}

/// A workbook whose cell B2 and whole third row have the second style, after `edit`.
fn excel_styled(before: &str, edit: impl Fn(&str) -> String) -> Vec<u8> {
    let row = |styles: [u8; 3]| {
        let cells = styles.map(|style| format!(r#"<c s="{style}"><v>1</v></c>"#));
        format!("<row>{}</row>", cells.concat())
    };
    let rows = [[0, 0, 0], [0, 1, 0], [1, 1, 1], [0, 0, 0]].map(row).concat();
    let mut parts = excel();
    for (name, content) in &mut parts {
        if name.ends_with("sheet1.xml") {
            *content =
                format!("<worksheet><sheetData>{before}{rows}</sheetData></worksheet>").into();
        } else if name.ends_with("styles.xml") {
            *content = edit(&String::from_utf8_lossy(content)).into();
        }
    }
    packed(&parts)
}

#[test]
fn excel_hides_by_a_format_that_shows_nothing() {
    for before in ["", "<!-- -->"] {
        for format in [";;;", ";;", "[Red];;;@"] {
            assert_eq!(hidden(&excel_formatted(format, before)), (vec![2], "B".into()), "{format}");
        }
        for format in ["0;-0;;@", "[=0];General", "0.0", "General"] {
            assert_eq!(hidden(&excel_formatted(format, before)), (vec![], String::new()));
        }
    }
}

#[test]
fn excel_hides_text_in_the_colour_of_its_background() {
    let solid =
        |color: &str| format!("<patternFill patternType='solid'><fgColor {color}/></patternFill>");
    let none = "<patternFill patternType='none'/>".to_owned();
    for (font, fill, is_hidden) in [
        ("rgb='FFFFFFFF'", none.clone(), true),
        ("theme='0'", none.clone(), true),
        ("theme='1'", solid("rgb='FF000000'"), true),
        ("theme='0'", solid("rgb='FF1F4E79'"), false),
        ("rgb='FFA6A6A6'", none, false),
    ] {
        let book = excel_styled("", |_| {
            format!(
                "<styleSheet><fonts><font></font><font><color {font}/></font></fonts>\
                 <fills><fill><patternFill patternType='none'/></fill><fill>{fill}</fill></fills>\
                 <cellXfs><xf fontId='0' fillId='0'/><xf fontId='1' fillId='1'/></cellXfs>\
                 </styleSheet>"
            )
        });
        let expected = if is_hidden { (vec![2], "B".into()) } else { (vec![], String::new()) };
        assert_eq!(hidden(&book), expected, "{font} on {fill}");
    }
}

#[test]
fn old_excel_hides_by_a_format_that_shows_nothing() {
    // Only the dates of the workbook have this format.
    let mut book = XLS.to_vec();
    let at = book.windows(10).position(|bytes| bytes == b"YYYY-MM-DD").unwrap();
    book[at..at + 10].copy_from_slice(b";;;       ");
    assert_eq!(hidden(&book), (vec![], "B".into()));
}

#[test]
fn open_document_hides_what_is_too_small_to_read() {
    let mut parts = open_document();
    let styles = "<office:automatic-styles><style:style style:name='low'>\
                  <style:table-row-properties style:row-height='0.02cm'/>\
                  </style:style></office:automatic-styles><office:body>";
    let mut content = String::from_utf8_lossy(&parts[2].1).replace("<office:body>", styles);
    let row = "<table:table-row>";
    let last = content.rfind(row).unwrap();
    content.insert_str(last + row.len() - 1, " table:style-name='low'");
    parts[2].1 = content.into();
    assert_eq!(hidden(&packed(&parts)), (vec![4], String::new()));
}

#[test]
fn open_document_hides_by_visibility() {
    let mut parts = open_document();
    let content = String::from_utf8(parts[2].1.clone()).unwrap();
    let columns = "<table:table-column table:number-columns-repeated='2'/>\
                   <table:table-column table:visibility='collapse'/>";
    let row = "<table:table-row>";
    let mut content = content.replacen(row, &format!("{columns}{row}"), 1);
    let last = content.rfind(row).unwrap();
    content.insert_str(last + row.len() - 1, " table:visibility='filter'");
    parts[2].1 = content.into();
    assert_eq!(hidden(&packed(&parts)), (vec![4], "C".into()));
}

#[test]
fn old_excel_hides_by_a_flag_of_the_row() {
    assert_eq!(hidden(XLS), (vec![], String::new()));
    let mut book = XLS.to_vec();
    let third_row = [0x08, 0x02, 16, 0, 2, 0];
    let at = book.windows(third_row.len()).position(|bytes| bytes == third_row).unwrap();
    book[at + 4 + 12] |= 0x20;
    assert_eq!(hidden(&book).0, [2]);
}

#[test]
fn an_area_leaves_out_the_table_beside_it() {
    let row = |at| {
        let cells =
            ["A", "B", "D", "E"].map(|column| format!("<c r='{column}{at}'><v>{at}</v></c>"));
        format!("<row r='{at}'>{}</row>", cells.concat())
    };
    let book =
        excel_with(&format!("<sheetData>{}</sheetData>", String::from_iter((1..4).map(row))));
    assert!(first_table(&book, None).unwrap_err().to_string().contains("--layout"));

    let right = first_table(&book, Some(&Area { rows: 1..u32::MAX, columns: 3..5 })).unwrap();
    assert_eq!(std::io::read_to_string(right.text.open()).unwrap(), "\n2,2\n3,3\n");
    assert_eq!(right.outside, 8);
    let both = first_table(&book, Some(&Area { rows: 0..u32::MAX, columns: 0..5 })).unwrap();
    assert_eq!(both.blank_columns, [2]);
}

#[test]
fn a_password_is_named() {
    let mut locked = cfb::CompoundFile::create(Cursor::new(Vec::new())).unwrap();
    locked.create_stream("EncryptedPackage").unwrap().write_all(&[7; 64]).unwrap();
    let error = read(&locked.into_inner().into_inner()).unwrap_err().to_string();
    assert!(error.contains("locked with a password"), "{error}");
}

#[test]
fn a_formula_that_was_saved_without_its_value_is_refused() {
    // The comment forces the complete reader.
    for before in ["", "<!-- -->"] {
        let book = |cell: &str| {
            let rows = format!(
                r#"<row><c><v>1</v></c><c><v>2</v></c></row><row><c><v>3</v></c>{cell}<c s="1"/></row>"#
            );
            let mut parts = excel();
            parts.iter_mut().find(|(name, _)| name.ends_with("sheet1.xml")).unwrap().1 =
                format!("<worksheet><sheetData>{before}{rows}</sheetData></worksheet>").into();
            read(&packed(&parts))
        };
        for cell in ["<c><f>A1</f><v/></c>", "<c><f>A1</f><v></v></c>", "<c><f>A1</f></c>"] {
            let error = book(cell).unwrap_err().to_string();
            assert!(error.starts_with("sheet `Visits`, cell B2: a formula"), "{error}");
        }
        // The value of this formula is an empty text.
        assert_eq!(book(r#"<c t="str"><f>""</f><v></v></c>"#).unwrap(), ["1,2\n3,\n"]);
    }
}

/// A cell in one of the forms that programs write, without its outer brackets.
fn cell() -> impl Strategy<Value = String> {
    let plain = |cell: &'static str| Just(cell.to_owned());
    prop_oneof![
        4 => ("-?[0-9]{1,16}", "(\\.[0-9]{1,4})?", 0..4).prop_map(|(whole, part, style)| {
            format!(r#"c s="{style}"><v>{whole}{part}</v></c"#)
        }),
        2 => ("[0-9]{1,5}", "(\\.[0-9]{1,9})?", 0..4).prop_map(|(whole, part, style)| {
            format!(r#"c t='n' s='{style}'><f>1+1</f><v>{whole}{part}</v></c"#)
        }),
        2 => (0..4).prop_map(|text| format!(r#"c t="s"><v>{text}</v></c"#)),
        1 => plain(r#"c t="b"><v>1</v></c"#),
        1 => plain(r#"c t="e"><v>#REF!</v></c"#),
        1 => plain(r#"c t="str"><f>A1&amp;"x"</f><v> a&amp;b </v></c"#),
        1 => plain(r#"c t="str"><v></v></c"#),
        1 => plain(r#"c t="inlineStr"><is><t> x &lt; "y", z </t></is></c"#),
        1 => plain(
            r#"c t="inlineStr"><is><r><rPr><b/></rPr><t xml:space="preserve">a </t></r><r><t>b</t></r></is></c"#
        ),
        1 => plain(r#"c t="inlineStr"><is><t>_x0041_&#10;b</t></is></c"#),
        1 => plain(r#"c s="1"/"#),
        1 => plain("c><v>1.5E-3</v></c"),
    ]
}

proptest! {
    #![
        proptest_config(
            ProptestConfig { cases: 300, failure_persistence: None, ..ProptestConfig::default() }
        )
    ]

    #[test]
    fn the_quick_way_of_reading_gives_what_the_other_gives(
        rows in prop::collection::vec(prop::collection::vec(cell(), 1..6), 1..6),
    ) {
        let rows: String =
            rows.iter().map(|row| format!("<row><{}></row>", row.join("><"))).collect();
        let book = |before: &str| {
            let mut parts = excel();
            let sheet = format!("<worksheet><sheetData>{before}{rows}</sheetData></worksheet>");
            parts.iter_mut().find(|(name, _)| name.ends_with("sheet1.xml"))
                .unwrap().1 = sheet.into_bytes();
            read(&packed(&parts)).map_err(|error| error.to_string())
        };
        // No program writes a comment there, so this forces the slow reader.
        prop_assert_eq!(book(""), book("<!-- -->"));
    }
}

proptest! {
    #![
        proptest_config(
            ProptestConfig { cases: 400, failure_persistence: None, ..ProptestConfig::default() }
        )
    ]

    #[test]
    fn a_damaged_workbook_is_read_or_refused_without_a_value(
        kind in 0..3,
        part in any::<prop::sample::Index>(),
        changes in prop::collection::vec((any::<prop::sample::Index>(), any::<u8>()), 1..4),
        cut in prop::option::weighted(0.2, any::<prop::sample::Index>()),
    ) {
        let damage = |bytes: &mut Vec<u8>| {
            changes.iter().for_each(|(at, byte)| {
                let at = at.index(bytes.len());
                bytes[at] = *byte;
            });
            if let Some(cut) = cut {
                bytes.truncate(cut.index(bytes.len()));
            }
        };
        let book = if kind == 0 {
            let mut book = XLS.to_vec();
            damage(&mut book);
            book
        } else {
            let mut parts = if kind == 1 { excel() } else { open_document() };
            let at = part.index(parts.len());
            damage(&mut parts[at].1);
            packed(&parts)
        };
        if let Err(error) = read(&book) {
            prop_assert!(!error.to_string().contains(MARK), "{error}");
        }
    }
}
