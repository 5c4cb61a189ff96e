//! A spreadsheet that comes back after the steward has worked on.

use medveil_run::sheet::ReturnedSheet;
use rust_xlsxwriter::{Format, Workbook};

use super::*;

const LEAVES: &str = "Whether it leaves";
const KNOWN: &str = "Who could know it";
const NAME: &str = "Confirmed by";
const SCORE: &str = "patients.score";

#[derive(Clone)]
struct Spreadsheet(Vec<Vec<String>>);

impl Spreadsheet {
    fn of(source: &Source) -> Spreadsheet {
        Spreadsheet(rows(&source.sheet().to_csv(Language::En, Values::Masked)))
    }

    fn with(&self, name: &str, cells: &[(&str, &str)]) -> Spreadsheet {
        let mut rows = self.0.clone();
        let row = rows.iter_mut().find(|row| row[1] == name).expect(name);
        for (title, text) in cells {
            match self.0[0].iter().position(|own| own == title) {
                Some(at) => row[at] = (*text).to_owned(),
                None => row.push((*text).to_owned()),
            }
        }
        Spreadsheet(rows)
    }

    /// As it was written before rows had stamps.
    fn unstamped(mut self) -> Spreadsheet {
        self.0.retain(|row| row[0] != "Question");
        self.0.iter_mut().for_each(|row| row.truncate(14));
        self
    }

    fn read(&self, source: &mut Source) -> Result<String, SheetError> {
        let lines = Vec::from_iter(self.0.iter().map(|row| format!("\"{}\"", row.join("\",\""))));
        let ReturnedSheet { dictionary, changes } =
            source.sheet().read_returned(lines.join("\n").as_bytes())?;
        source.dictionary = dictionary;
        Ok(changes.into_iter().map(|change| change.en + "\n").collect())
    }
}

fn set_score(source: &mut Source, name: &str) {
    source.answer(|edit| edit.confirm(SCORE, &[choice(name)])).expect("a valid answer");
}

fn is_removed(source: &Source, id: &str) -> bool {
    source.sheet().entry(id).expect(id).choices.contains(&choice("remove"))
}

#[test]
fn only_edits_apply_and_each_is_reported() {
    let mut source = Source::confirmed();
    let back = Spreadsheet::of(&source).with("visits.note", &[(LEAVES, "remove"), (NAME, "Wu")]);
    set_score(&mut source, "remove");
    let changes = back.read(&mut source).unwrap();
    assert!(changes.contains("visits.note: Whether it leaves: As the plan allows -> remove (Wu)"));
    assert!(changes.contains("patients.score: has changed since"));
    assert!(is_removed(&source, SCORE) && is_removed(&source, "visits.note"));

    let once = source.dictionary.clone();
    back.read(&mut source).unwrap();
    assert_eq!(source.dictionary, once);
}

#[test]
fn neither_a_name_nor_another_edit_undoes_a_later_removal() {
    for cells in [&[(NAME, "Wu")][..], &[(NAME, "Wu"), (KNOWN, "visit")]] {
        let mut source = Source::new();
        let back = Spreadsheet::of(&source).with(SCORE, cells);
        set_score(&mut source, "remove");
        back.read(&mut source).unwrap();
        assert!(is_removed(&source, SCORE));
    }
}

#[test]
fn two_different_edits_of_one_cell_conflict() {
    let mut source = Source::confirmed();
    let back = Spreadsheet::of(&source).with(SCORE, &[(KNOWN, "visit"), (NAME, "Wu")]);
    set_score(&mut source, "demographic");
    assert_eq!(back.read(&mut source).unwrap_err().code(), "sheet.conflict");
}

#[test]
fn do_not_know_withholds_a_column_and_leaves_it_open() {
    let doubts = ["?", "no", "N/A", "待确认", "-"].map(|text| (NAME, text));
    for cell in doubts.into_iter().chain([(LEAVES, "Do not know"), ("What it is", "不清楚")]) {
        let mut source = Source::confirmed();
        Spreadsheet::of(&source).with(SCORE, &[cell]).read(&mut source).unwrap();
        assert_eq!(source.sheet().entry(SCORE).unwrap().status, Status::Open, "{cell:?}");
        source.release().unwrap();
        assert!(source.released("patients", "score").is_empty());
    }
}

#[test]
fn a_remark_refuses_the_sheet_wherever_it_stands() {
    let mut source = Source::new();
    let sent = Spreadsheet::of(&source).with(SCORE, &[(NAME, "Wu")]);
    for title in ["Group", "Input", "Notes", NAME, "Reason to overrule the check", "added"] {
        for remark in ["Do not release", "请勿发布"] {
            let error = sent.with(SCORE, &[(title, remark)]).read(&mut source).unwrap_err();
            assert_eq!(error.code(), "sheet.unread", "{title}");
            assert!(!error.to_string().contains(remark));
        }
    }
    let table = sent.with("visits.csv", &[(LEAVES, "Never leaves")]);
    assert_eq!(table.read(&mut source).unwrap_err().code(), "sheet.unread");
}

#[test]
fn names_that_resemble_remarks_confirm() {
    for name in ["Li Na", "Do Van Minh", "J. O'Notley", "林", "王可", "wu2 2026-03-01"] {
        let mut source = Source::new();
        Spreadsheet::of(&source).with(SCORE, &[(NAME, name)]).read(&mut source).unwrap();
        assert_eq!(source.sheet().entry(SCORE).unwrap().status, Status::Confirmed(name.into()));
    }
}

#[test]
fn a_struck_out_row_refuses_the_workbook() {
    let (source, mut book) = (Source::confirmed(), Workbook::new());
    let (sheet, struck) = (book.add_worksheet(), Format::new().set_font_strikethrough());
    sheet.write_row_matrix(0, 0, Spreadsheet::of(&source).0).unwrap();
    sheet.set_cell_format(9, 1, &struck).unwrap();
    let refused = source.sheet().import(&book.save_to_buffer().unwrap());
    assert_eq!(refused.unwrap_err().code(), "sheet.unread");
}

#[test]
fn a_sheet_that_was_sorted_in_part_is_refused() {
    let mut source = Source::confirmed();
    let mut back = Spreadsheet::of(&source);
    let [.., one, other] = &mut back.0[..] else { panic!("too few rows") };
    one[..14].swap_with_slice(&mut other[..14]);
    assert_eq!(back.read(&mut source).unwrap_err().code(), "sheet.invalid");
}

#[test]
fn a_sheet_without_stamps_confirms_and_removes_but_overrides_no_decision() {
    let mut source = Source::new();
    let back = Spreadsheet::of(&source).unstamped().with(SCORE, &[(NAME, "Wu")]);
    assert_eq!(back.read(&mut source).unwrap(), "Wu confirmed 1 row\n");
    let remark = back.with(SCORE, &[("Notes", "ask the lab")]);
    assert_eq!(remark.read(&mut source).unwrap_err().code(), "sheet.unread");
    back.with(SCORE, &[(LEAVES, "remove")]).read(&mut source).unwrap();
    assert_eq!(back.read(&mut source).unwrap_err().code(), "sheet.conflict");
    assert!(is_removed(&source, SCORE));
}

#[test]
fn a_confirmed_sheet_fills_an_empty_dictionary() {
    let mut other = Source::new();
    Spreadsheet::of(&Source::confirmed()).read(&mut other).unwrap();
    assert!(other.sheet().is_confirmed() && is_removed(&other, "patients.care_home"));
}

#[test]
fn a_sheet_takes_direct_and_finer_answers() {
    let mut source = Source::new();
    Spreadsheet::of(&source)
        .with("Where is the ethnicity?", &[("What it is", "care_home"), (NAME, "Wu")])
        .with("visits.csv", &[("What a row is", "每行一条明细"), (NAME, "Wu")])
        .with(SCORE, &[("Data class", "Imaging + restricted"), (NAME, "Wu")])
        .read(&mut source)
        .unwrap();
    let saved = source.dictionary.to_toml();
    for answer in [r#""ethnicity""#, r#"row = "detail""#, r#"["imaging", "restricted"]"#] {
        assert!(saved.contains(answer), "{answer}");
    }
}
