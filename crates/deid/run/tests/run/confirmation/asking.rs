//! Which columns demand an answer, and the direct and finer answers.

use medveil_run::sheet::{Detail, Entry, PersonalTrait};

use super::*;

fn people(header: &str, cells: impl Fn(usize) -> String) -> Source {
    let source = Source::empty();
    source.write("people", &format!("patient_id,sex,age,{header}"), |n| {
        format!("P{},{},{},{}", 40_100 + 7 * n, ["F", "M"][n / 3 % 2], 30 + n * n % 41, cells(n))
    });
    source
}

fn entry(source: &Source, header: &str) -> Entry {
    source.sheet().entry(&format!("people.{header}")).expect(header).clone()
}

fn details(words: &str) -> Vec<Detail> {
    words.split(' ').map(|word| Detail::from_name(word).expect(word).expect(word)).collect()
}

#[test]
fn unknown_drugs_codes_and_numbers_demand_no_answer() {
    let source = people("zq,xw,kv", |n| {
        let drug = ["Zanamivir", "Peramivir", "Tocilizumab"][n % 3];
        format!("{drug},{},{:03}", 40 + n % 19 * 17 % 59, n * 7 % 4 * 110)
    });
    assert!(source.sheet().entries().all(|entry| !entry.needs_answer));
}

#[test]
fn names_of_places_and_serial_numbers_demand_an_answer() {
    let source = people("zq,xw", |n| {
        format!("{},{:04}", ["Zelbry", "Quorley", "Varnwick", "Oxmere"][n % 4], n * 3571 % 9973)
    });
    assert!(entry(&source, "zq").needs_answer && entry(&source, "xw").needs_answer);
}

#[test]
fn to_call_a_column_demographic_accepts_its_precaution() {
    let mut source = people("etnia", |n| (1 + n * 5 % 12).to_string());
    let shown = entry(&source, "etnia");
    assert!(shown.needs_answer);
    source.answer(|edit| edit.confirm(&shown.id, &[choice("demographic")])).unwrap();
    assert!(entry(&source, "etnia").choices.contains(&choice("ethnicity")));
}

#[test]
fn a_hint_that_the_values_bear_out_is_protected_and_asked_about() {
    for (header, first, meaning) in [
        ("mes_nasc", 1, "birth-part"),
        ("cod_comuna", 410, "small-area"),
        ("etnia", 1, "ethnicity"),
    ] {
        let mut source = people(header, |n| (first + n * 5 % 12).to_string());
        let shown = entry(&source, header);
        assert!(shown.needs_answer && shown.choices.contains(&choice(meaning)), "{header}");
        source.answer(|edit| edit.confirm(&shown.id, &[choice(meaning)])).unwrap();
    }
}

#[test]
fn a_hint_that_the_values_refute_changes_nothing() {
    for header in ["mob", "language", "male_factor"] {
        let source = people(header, |n| (n * 3 % 5).to_string());
        let shown = entry(&source, header);
        assert!(!shown.needs_answer && shown.choices.contains(&choice("chart")), "{header}");
    }
}

#[test]
fn a_named_trait_gets_the_meaning_that_fits_its_values() {
    let mut source = people("zq,xw", |n| format!("{},{}", 1 + n * 5 % 12, 11 + n * 3 % 7));
    assert!(source.sheet().traits[0].columns.is_empty());
    source.answer(|edit| edit.name_trait(PersonalTrait::Birth, "zq")).unwrap();
    source.answer(|edit| edit.name_trait(PersonalTrait::Home, "people.xw")).unwrap();
    assert_eq!(source.sheet().traits[0].columns, ["people.zq"]);
    assert!(entry(&source, "zq").choices.contains(&choice("birth-part")));
    assert!(entry(&source, "xw").choices.contains(&choice("small-area")));
}

#[test]
fn a_join_that_was_denied_does_not_return() {
    let mut source = Source::empty();
    let number = |n: usize| 100_200_300 + n * 7919;
    source.write("patients", "patient_id,sex", |n| format!("{},F", number(n)));
    source.write("cards", "patient_id,batch_id", |n| {
        format!("{},{}", number(n / 2), number(n * 7 % 15))
    });
    let joins =
        |it: &Source| it.sheet().tables[0].joins.iter().any(|it| it.column == "cards.batch_id");
    assert!(joins(&source));
    source.answer(|edit| edit.set_join("cards.batch_id", None)).unwrap();
    assert!(!joins(&source));
    source.confirm_rest();
    assert!(!joins(&source));
    source.answer(|edit| edit.set_join("cards.batch_id", Some("patients.patient_id"))).unwrap();
    assert!(joins(&source));
}

#[test]
fn finer_answers_are_shown_until_the_meaning_changes() {
    let mut source = people("zq", |n| format!("{}.5", n * 11 % 17));
    let given = details("changing derived-from-age class:imaging clinical:dose+value");
    source.answer(|edit| edit.confirm_with("people.zq", &[], &given)).unwrap();
    assert_eq!(entry(&source, "zq").details, given);
    source.answer(|edit| edit.confirm("people.zq", &[choice("phone")])).unwrap();
    assert!(entry(&source, "zq").details.iter().all(|detail| !given.contains(detail)));
    for (words, code) in [("fixed changing", "sheet.contradiction"), ("row:visit", "sheet.invalid")]
    {
        let refused = source.answer(|edit| edit.confirm_with("people.zq", &[], &details(words)));
        assert_eq!(refused.unwrap_err().code(), code);
    }
}

#[test]
fn a_column_that_groups_patients_becomes_an_identifier() {
    let (mut source, group) = (people("zq", |n| (n * 7 % 10).to_string()), details("group"));
    source.answer(|edit| edit.confirm_with("people.zq", &[], &group)).unwrap();
    let shown = entry(&source, "zq");
    assert!(shown.details.contains(&group[0]) && shown.choices.contains(&choice("unique-id")));
}

#[test]
fn a_place_may_contain_an_equals_sign() {
    let mut source = people("zq", |n| (1 + n % 2).to_string());
    source.answer(|edit| edit.locate_by_text("people.age=unit(zq, 1=years, 2=days)")).unwrap();
    assert!(source.dictionary.to_toml().contains(r#"unit = "zq""#));
}

#[test]
fn a_month_is_known_by_the_year_with_the_same_name() {
    for header in ["yrvac,movac", "vac_yy_raw,vac_mm_raw"] {
        let source = people(header, |n| format!("{},{}", 91 + n % 7, 1 + n * 5 % 12));
        let month = entry(&source, header.split_once(',').unwrap().1);
        assert!(month.choices.contains(&choice("event-part")), "{header}");
    }
}

#[test]
fn a_column_with_the_names_of_another_is_proposed_as_names() {
    let logins = ["jqwu", "tbkowal", "mzhao"];
    let mut source =
        people("doctor_name,zq", |n| format!("{},{}", logins[n % 3], logins[n / 7 % 2]));
    source.confirm_rest();
    source.release().unwrap();
    assert!(source.released("people", "zq").is_empty());
}

#[test]
fn adult_years_beside_the_sex_are_the_missing_age() {
    let source = Source::empty();
    source.write("people", "patient_id,qgndr,qyrs,packyrs", |n| {
        format!("P{},{},{},{}", 40_100 + 7 * n, 1 + n % 2, 20 + n * 37 % 67, n * n % 71)
    });
    assert_eq!(source.sheet().traits[1].columns, ["people.qyrs"]);
}
