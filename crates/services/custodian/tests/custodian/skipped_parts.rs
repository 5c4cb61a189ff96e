//! What stands beside a table of decisions is named, and holds releases if it may name a patient.

use std::path::Path;

use medveil_custodian::register::HoldCause;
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
