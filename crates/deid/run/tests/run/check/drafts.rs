//! What a draft makes of columns that its word lists do not know.

use medveil_deid_core::kind::Kind;

use super::*;

#[test]
fn headers_and_cells_outweigh_coincidences() {
    let columns: [(&str, Derive, Option<Kind>); 7] = [
        ("ethnicity", |p| ["Sami", "Kven", "Tater"][p.phone % 3].into(), Some(Kind::Ethnicity)),
        ("marital_status_at_dx", |p| (p.phone % 5).to_string(), Some(Kind::MaritalStatus)),
        ("zq", |p| if p.phone % 20 == 0 { "D" } else { "U" }.into(), None),
        ("lesion_record_number", |p| if p.phone % 9 == 0 { "02" } else { "01" }.into(), None),
        ("zr", |p| format!("{}{}", ["+861381234", "852"][p.sex], p.phone), Some(Kind::Phone)),
        (
            "dateOfDiagnosis",
            |p| p.seen.shifted(-2 * p.phone as i32).unwrap().to_iso(),
            Some(Kind::EventDate),
        ),
        (
            "zs",
            |p| if p.phone % 9 == 0 { p.seen.to_iso() } else { "9999-99-99".into() },
            Some(Kind::EventDate),
        ),
    ];
    let row = |p: &Patient| columns.map(|(_, cell, _)| cell(p)).join(",");
    let (people, header) = (patients(&mut Random(1), 80), columns.map(|it| it.0).join(","));
    let extract = Extract::new().table("t", &header, people.iter().map(row));
    let schema = extract.run(LIMITED).unwrap().receipt.schema().unwrap();
    let kinds: Vec<_> = schema.tables()[0].columns.iter().map(|column| column.kind).collect();
    assert_eq!(kinds, columns.map(|it| it.2));
}

#[test]
fn diagnosis_codes_are_not_the_row_numbers_of_another_table() {
    let code = |n: usize| format!("{}{}", ["V", "", "", ""][n % 4], 100 + n * 37 % 700);
    let diagnoses = (0..120).map(|n| format!("P{},{}", 70_001 + n / 3, code(n)));
    let extract = Extract::new().table("t", "patient_id,icd9_code", diagnoses);
    let extract = extract.table("staff", "row_id,role", (1..900).map(|n| format!("{n},RN")));
    extract.run(LIMITED).unwrap();
    assert!(extract.is_kept("t.icd9_code"));
}

#[test]
fn a_phonetic_code_goes_with_its_name() {
    let names = ["Abbott", "Brandt", "Castro", "Dubois", "Farrow", "Gomez", "Hughes", "Ibarra"];
    let row = |n: usize| {
        let name = names[n % 8];
        format!("P{},{name},{}{}", 70_001 + n, &name[..1], 120 + n % 8 * 60)
    };
    let extract = Extract::new().table("t", "patient_id,last_name,zq", (0..40).map(row));
    extract.run(SAFE_HARBOR).unwrap();
    assert_eq!(extract.cells("out", "t.zq").concat(), "");
}

#[test]
fn row_numbers_do_not_restore_the_order_of_dates() {
    let mut people = patients(&mut Random(5), 60);
    people.sort_by_key(|patient| patient.seen.day_number());
    let rows = (1..).zip(&people).map(|(n, p)| format!("{n},{},{}", p.id, p.seen.to_iso()));
    let extract = Extract::new().table("t", "zq,patient_id,visit_date", rows);
    extract.run(SAFE_HARBOR).unwrap();
    assert!(!extract.is_kept("t.zq"));
}

#[test]
fn short_unknown_texts_are_questioned_although_they_are_cleaned() {
    let street: Derive = |p| format!("{} {}", ["ULICA LIPOWA", "ALEJA KLONOWA"][p.sex], p.score);
    let questions = Extract::with_column(street).questions(COHORT);
    assert!(questions.iter().flat_map(|question| &question.columns).any(|name| name == "t.zq"));
}

#[test]
fn a_table_in_a_text_file_stops_the_run_until_its_delimiter_is_stated() {
    let extract = Extract::new();
    let rows: String = (0..20).map(|n| format!("P{}^not recovered\n", 70_001 + n)).collect();
    fs::write(extract.path("in/t.txt"), format!("patient_id^outcome\n{rows}")).unwrap();
    let error = extract.run(SAFE_HARBOR).err().unwrap().to_string();
    assert!(error.contains("--delimiter '^'"), "{error}");
    assert!(!extract.path("out").exists());

    let (run, inputs) = (extract.set_up(SAFE_HARBOR), [extract.path("in")]);
    let (request, never) = (run.request(&inputs, Language::En).unwrap(), AtomicBool::new(false));
    let mut stated = job(&never);
    stated.hints.delimiter = Some(b'^');
    dataset::deidentify(&request, &extract.path("out"), true, &stated).unwrap();
    let text = fs::read_to_string(extract.path("out/t.txt")).unwrap();
    assert_eq!(text.matches("^not recovered").count(), 20);
    assert!(!text.contains("P70001") && extract.verifies());
}

#[test]
fn the_crosswalk_lists_patients_whose_key_has_its_own_space() {
    let extract = Extract::new().table("t", "id,arm", (1..=20).map(|n| format!("{n},{}", n % 2)));
    let dictionary = "version = 2\n[[table]]\nfile = 't.csv'\npatient = 'id'\n\
                      columns = [{ name = 'id', kind = 'unique-id', key = 't', space = 't' }]";
    let options = RunOptions {
        schema: Some(Schema::from_toml(dictionary).unwrap()),
        key: Some(extract.path("key")),
        crosswalk: Some(extract.path("walk.csv")),
        ..RunOptions::default()
    };
    let run = Run::new(Plan::from_toml(builtin::text(LIMITED).unwrap()).unwrap(), options).unwrap();
    let (inputs, never) = ([extract.path("in")], AtomicBool::new(false));
    let request = run.request(&inputs, Language::En).unwrap();
    dataset::deidentify(&request, &extract.path("out"), true, &job(&never)).unwrap();
    assert_eq!(extract.cells(".", "walk.pseudonym"), extract.cells("out", "t.id"));
}

#[test]
fn the_punctuation_of_a_short_note_stops_no_run() {
    let extract = Extract::new();
    fs::write(extract.path("in/note.txt"), "Hello! Refill needed\nThanks! See you\n").unwrap();
    assert!(extract.run(SAFE_HARBOR).is_ok());
}

#[test]
fn a_release_with_an_unusual_delimiter_verifies_without_stating_it_again() {
    let extract = Extract::new();
    let rows: String = (0..20).map(|n| format!("P{}^not recovered\n", 70_001 + n)).collect();
    fs::write(extract.path("in/t.csv"), format!("patient_id^outcome\n{rows}")).unwrap();

    let (run, inputs) = (extract.set_up(SAFE_HARBOR), [extract.path("in")]);
    let (request, never) = (run.request(&inputs, Language::En).unwrap(), AtomicBool::new(false));
    let mut stated = job(&never);
    stated.hints.delimiter = Some(b'^');
    dataset::deidentify(&request, &extract.path("out"), true, &stated).unwrap();
    assert!(extract.verifies());
}
