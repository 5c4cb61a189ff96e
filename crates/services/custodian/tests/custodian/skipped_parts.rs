//! What stands beside a table of decisions is named, and holds releases if it may name a patient.

use std::io::Write as _;
use std::path::Path;

use medveil_custodian::register::{HoldCause, Issue, Row};
use medveil_deid_core::input::List;
use medveil_ledger::terms::ConsentMode;
use medveil_run::{Discovery, Part, collect_skipped};
use rust_xlsxwriter::{Note, Workbook};

use crate::latest_refusal::{causes, hospital, import, import_files, release};
use crate::register::parse;
use crate::restores::absent;

const TABLE: &str = "patient,decision,date,purpose\nP0001,consent,2025-03-01,health-research\n\
    P0002,consent,2025-03-01,health-research\n";

/// A workbook of named sheets, each given as CSV. Those named `Hidden` are.
pub fn workbook(sheets: &[(&str, &str)]) -> Workbook {
    let mut book = Workbook::new();
    for (name, text) in sheets {
        let sheet = book.add_worksheet().set_name(*name).unwrap().set_hidden(*name == "Hidden");
        for (row, line) in (0..).zip(text.lines()) {
            sheet.write_row(row, 0, line.split(',')).unwrap();
        }
    }
    book
}

fn save(path: &Path, second: (&str, &str)) {
    workbook(&[("Forms", TABLE), second]).save(path).unwrap();
}

#[test]
fn titles_and_remarks_pass_unless_they_may_name_a_patient() {
    for (above, below, line) in [
        ("Consents and withdrawals 2025 (form v2)\n\n", "(2 rows affected)\n", None),
        ("sep=,\n", "Exported: 01.03.2025 14:30\n", None),
        ("2025年3月知情同意登记表\n", "制表人：丁某\n", None),
        ("Mrs Bell has withdrawn\n", "", Some(1)),
        ("All but p17\n", "", Some(1)),
        ("", "Note: 4711 has phoned\n", Some(4)),
        ("", "\n备注：Ｐ０００２来电\n", Some(5)),
        ("", "* the second patient withdrew\n", Some(4)),
    ] {
        match (parse(&format!("{above}{TABLE}{below}")), line) {
            (Ok(rows), None) => assert_eq!(rows.len(), 2),
            (Err(error), Some(line)) => {
                assert!(error.to_string().contains(&format!("skipped line {line},")), "{error}")
            }
            (other, _) => panic!("{above}{below}: {:?}", other.err()),
        }
    }
    let short_ids = TABLE.replace("P000", "1");
    assert!(parse(&format!("{short_ids}Exported: 2025-03-01\n")).is_ok());
    assert!(parse(&format!("{short_ids}Note: not 7\n")).is_err());
}

#[test]
fn a_sheet_of_withdrawals_holds_releases_until_all_of_them_are_recorded() {
    let world = hospital();
    let path = world.home.path().join("forms.xlsx");
    save(&path, ("Hidden", "P0003\np0004"));
    import_files(&world, &[&path]).unwrap_err();
    let request = release(&world, ConsentMode::OptOut);
    // Deleting the sheet is no correction.
    save(&path, ("Choices", "consent\nobjection\nwithdrawal"));
    import_files(&world, &[&path]).unwrap();
    assert_eq!(causes(&world, request), [HoldCause::SkippedPart]);
    let withdrawals = "P0003,withdrawal,2025-04-01,\nP0004,withdrawal,2025-04-01,\n";
    import(&world, "all.csv", &format!("{TABLE}{withdrawals}")).unwrap();
    world.keeper().turn().unwrap();
    assert_eq!(absent(&world, request, 1), [3, 4]);
}

#[test]
fn a_dismissal_covers_a_sheet_only_while_it_stays_the_same() {
    let world = hospital();
    let (path, keeper) = (world.home.path().join("forms.xlsx"), world.keeper());
    for sheet in [
        ("Cover", "Call 55501"),
        ("Cover", "Call 55501\n7"),
        ("Withdrawn", "Mrs Bell"),
        ("Hidden", "Withdrawal of Mr Day"),
    ] {
        save(&path, sheet);
        import_files(&world, &[&path]).unwrap_err();
        keeper.store().dismiss_holds(&[&keeper.store().holds().unwrap()[0]]).unwrap();
        import_files(&world, &[&path]).unwrap();
        assert!(keeper.store().holds().unwrap().is_empty());
    }
}

#[test]
fn the_tables_of_a_workbook_are_imported_together_or_not_at_all() {
    let world = hospital();
    let path = world.home.path().join("forms.xlsx");
    save(&path, ("Later", "patient,decision,date\nP0002,withdrawal,2025-04-01"));
    import_files(&world, &[&path]).unwrap_err();
    import_files(&world, &[&path.join("Forms")]).unwrap_err();
    import_files(&world, &[&path.join("Forms"), &path.join("Later")]).unwrap();
    assert_eq!(absent(&world, release(&world, ConsentMode::OptOut), 1), [2]);
}

#[test]
fn discovery_accounts_for_files_sheets_and_comments() {
    let folder = tempfile::tempdir().unwrap();
    let mut book = workbook(&[("Forms", TABLE), ("Cover", "Ward B"), ("Hidden", "a,b")]);
    let note = Note::new("has phoned").add_author_prefix(false);
    book.worksheet_from_index(0).unwrap().insert_note(1, 0, &note).unwrap();
    book.save(folder.path().join("a.xlsx")).unwrap();
    for name in ["b.sql", ".DS_Store"] {
        std::fs::write(folder.path().join(name), "SELECT 1;").unwrap();
    }
    let found = || Discovery::new(&[folder.path().to_owned()]).unwrap();
    let parts = found().into_parts().1.into_iter().map(|it| (it.text(), it.part));
    let expected = [
        (Some("a,b\n".to_owned()), Part::HiddenSheet("Hidden".into())),
        (Some("Ward B\n".to_owned()), Part::Sheet("Cover".into())),
        (Some("has phoned".to_owned()), Part::Comments),
        (None, Part::File),
    ];
    assert_eq!(Vec::from_iter(parts), expected);
    let (_, reported) = collect_skipped(|| [found().report_skipped(), found().report_skipped()]);
    assert_eq!(reported.len(), expected.len());
}

#[test]
fn a_note_is_suspect_only_if_it_may_report_a_refusal_that_its_row_lacks() {
    let (consent, withdrawal) = ("consent,2025-03-01,health-research", "withdrawal,2025-03-01,");
    let limited = "objection,2025-03-01,genetic-research";
    for (decision, column, note, is_suspect) in [
        (consent, "_note", "WITHDREW by phone", true),
        (consent, "_note", "doesn't want to take part", true),
        (consent, "_note", "no objection then; revoked in May", true),
        (consent, "_备注", "5月来电撤回", true),
        (consent, "_withdrawn_on", "2025-05-01", true),
        (withdrawal, "_note", "P0007 withdrew too", true),
        (limited, "_note", "has since withdrawn from everything", true),
        (consent, "_note", "call 5550147; sister of P0007", false),
        (consent, "_note", "told of her right to withdraw; no objections", false),
        (consent, "_是否撤回", "否", false),
        (withdrawal, "_note", "P0001 withdrew by phone (5550147)", false),
        (limited, "_note", "refuses gene tests", false),
    ] {
        let table = format!("patient,decision,date,purpose,{column}\nP0001,{decision},{note}\n");
        assert_eq!(matches!(parse(&table).unwrap()[..], [Row::Valid(..)]), !is_suspect, "{note}");
    }
}

#[test]
fn a_refusal_in_a_note_holds_releases_until_it_is_recorded_or_dismissed() {
    let table = "patient,decision,date,purpose,_note\n\
        P0001,consent,2025-03-01,health-research,withdrew in April\n\
        P0002,consent,2025-03-01,health-research,declined a copy of the form\n\
        P0003,consent,2025-03-01,health-research,ward 7\n";
    let world = hospital();
    let suspect_rows = |text: &str| {
        let mut issues = import(&world, "forms.csv", text).unwrap();
        Vec::from_iter(issues.remove(&(Issue::RefusalInNote, 0)).unwrap_or_default())
    };
    assert_eq!(suspect_rows(table), [1, 2]);
    let request = release(&world, ConsentMode::OptOut);
    assert_eq!(causes(&world, request), [HoldCause::SkippedPart; 2]);
    let corrected = format!("{table}P0001,withdrawal,2025-04-01,,\n");
    assert_eq!(suspect_rows(&corrected), [2]);
    let mut keeper = world.keeper();
    keeper.store().dismiss_holds(&[&keeper.store().holds().unwrap()[0]]).unwrap();
    assert!(suspect_rows(&corrected).is_empty());
    keeper.turn().unwrap();
    assert_eq!(absent(&world, request, 1), [1]);
    import(&world, "forms.csv", &format!("{corrected},,,,P0004 withdrew\n")).unwrap_err();
}

fn skipped_texts(path: &Path) -> Vec<String> {
    let (_, skipped) = Discovery::new(&[path.to_owned()]).unwrap().into_parts();
    skipped.iter().map(|part| part.text().unwrap()).collect()
}

#[test]
fn the_comments_of_an_ods_file_are_read_without_its_cells() {
    let comment = "<office:annotation><dc:date>2025-03-01</dc:date>\
        <text:p>with<text:span>drew</text:span></text:p></office:annotation>";
    for (extra, expected) in [(comment, &["withdrew"][..]), ("<draw:line/>", &[])] {
        let cell = |extra: &str| {
            let start = "<table:table-cell office:value-type='string'>";
            format!("{start}{extra}<text:p>a</text:p></table:table-cell>")
        };
        let content = format!(
            "<office:spreadsheet><table:table table:name='Forms'><table:table-row>{}\
             </table:table-row></table:table></office:spreadsheet>",
            [extra, ""].map(cell).concat()
        );
        let file = tempfile::Builder::new().prefix("forms").suffix(".ods").tempfile().unwrap();
        let mut zip = zip::ZipWriter::new(file.as_file());
        let options = zip::write::SimpleFileOptions::default();
        for (name, text) in [
            ("mimetype", "application/vnd.oasis.opendocument.spreadsheet"),
            ("META-INF/manifest.xml", "<manifest:manifest/>"),
            ("content.xml", content.as_str()),
        ] {
            zip.start_file(name, options.compression_method(zip::CompressionMethod::Stored))
                .unwrap();
            zip.write_all(text.as_bytes()).unwrap();
        }
        zip.finish().unwrap();
        assert_eq!(skipped_texts(file.path()), expected);
    }
}

#[test]
fn the_comments_of_an_xls_file_are_read_in_both_encodings() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("visits.xls");
    std::fs::write(&path, include_bytes!("../../../../deid/sheets/tests/visits.xls")).unwrap();
    assert!(skipped_texts(&path).is_empty());

    let mut records = Vec::new();
    let mut plain = cfb::open(&path).unwrap();
    std::io::copy(&mut plain.open_stream("Workbook").unwrap(), &mut records).unwrap();
    let end_of_sheet = records.windows(4).rposition(|bytes| bytes == b"\x0a\0\0\0").unwrap();
    // A text object of four characters: two narrow ones, two wide ones, and their formatting.
    let comment = b"\xb6\x01\x12\0\0\0\0\0\0\0\0\0\0\0\x04\0\x02\0\0\0\0\0\
        \x3c\0\x03\0\0P1\x3c\0\x05\0\x01\xa4\x64\xde\x56\x3c\0\x02\0\0x";
    records.splice(end_of_sheet..end_of_sheet, *comment);
    let file = std::fs::File::create_new(folder.path().join("noted.xls")).unwrap();
    let mut noted = cfb::CompoundFile::create_with_version(cfb::Version::V3, file).unwrap();
    noted.create_stream("Workbook").unwrap().write_all(&records).unwrap();
    noted.flush().unwrap();
    assert_eq!(skipped_texts(&folder.path().join("noted.xls")), ["P1撤回"]);
}

#[test]
fn the_hidden_sheets_of_a_list_are_named() {
    let folder = tempfile::tempdir().unwrap();
    let path = folder.path().join("list.xlsx");
    save(&path, ("Hidden", "A17"));
    let (rows, skipped) = collect_skipped(|| List::open(&path, 1 << 20).unwrap().rows().count());
    let parts = Vec::from_iter(skipped.into_iter().map(|skipped| skipped.part));
    assert_eq!((rows, parts), (3, vec![Part::HiddenSheet("Hidden".into())]));
}
