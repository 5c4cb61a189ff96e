//! Values that tell more than their column says: coordinates, buildings and words for relatives.

use medveil_deid_core::kind::Kind;
use medveil_deid_core::plan::Knowledge;

use super::{COHORT, Export, HARBOR, distinct, patient};

fn export(plan: &str, header: &str, cells: impl Fn(usize) -> String) -> Export {
    let export = Export::new(plan);
    let rows = (0..120).map(|n| format!("{},{}", patient(n), cells(n)));
    export.write("cases", &format!("patient_id,{header}"), rows);
    export
}

#[test]
fn coordinates_leave_neither_in_a_text_nor_in_a_kept_cell() {
    let mut export = export(COHORT, "note,scene", |n| match n {
        7 => "\"Fell at 48.8583, 2.2944 and was brought in.\",lat 48.858".to_owned(),
        _ => format!("The pain began {n} hours ago and is better now.,{}", ["home", "work"][n % 2]),
    });
    export.answer_open();
    export.release();
    let row = &export.rows("cases.csv")[7];
    assert!(row["note"].ends_with("was brought in."));
    assert!(!row["note"].contains("48.858"));
    assert!(row["scene"].is_empty());
}

#[test]
fn names_of_buildings_are_proposed_as_addresses() {
    let mut export = export(COHORT, "x1", |n| {
        let name =
            [["翠", "康", "逸", "景", "寶"][n % 5], ["竹", "濤", "田", "峰"][n % 4]].concat();
        name + ["樓", "花園2期", "閣 (地下)"][n % 3]
    });
    export.confirm(&[]);
    export.release();
    assert_eq!(distinct(&export.rows("cases.csv"), "x1"), [""].into());
}

fn contacts(words: [[&str; 2]; 3]) -> Export {
    export(COHORT, "sex,age,tie", |n| {
        format!("{},{},{}", ["F", "M"][n % 2], 20 + n * 7 % 61, words[n % 3][n % 2])
    })
}

#[test]
fn words_for_relatives_are_a_demographic_if_they_follow_the_sex() {
    for (words, follows) in [
        ([["wife", "husband"], ["daughter", "son"], ["friend"; 2]], true),
        ([["妻子", "丈夫"], ["女儿", "儿子"], ["同事"; 2]], true),
        ([["mother"; 2], ["father"; 2], ["friend"; 2]], false),
    ] {
        let mut export = contacts(words);
        export.confirm(&[]);
        assert_eq!(export.dictionary.tables()[0].columns[3].is_demographic(), follows);
        export.confirm(&[("cases.tie", "category,chart")]);
        assert_eq!(export.release().contains("also where the sex is hidden"), follows);
    }
}

#[test]
fn a_single_word_that_tells_a_hidden_sex_counts_in_the_risk() {
    let [neutral, telling] = ["spouse", "wife"].map(|word| {
        let mut export = export(COHORT, "sex,tie", |n| match n {
            0 => format!("F,{word}"),
            _ => "M,friend".to_owned(),
        });
        export.confirm(&[("cases.tie", "category,chart")]);
        export.release_once().measurement.grade(Knowledge::Demographics).unwrap().certain
    });
    assert!(telling > neutral, "{telling} {neutral}");
}

#[test]
fn a_term_among_dates_is_removed_and_reported() {
    let mut export = export(COHORT, "onset_date", |n| match n {
        9 => "asymptomatic".to_owned(),
        _ => format!("2021-{:02}-{:02}", 1 + n % 12, 1 + n % 23),
    });
    export.confirm(&[]);
    assert!(export.release().contains("onset_date: 1 of 120"));
}

#[test]
fn the_report_gives_a_confirmed_kind_without_the_evidence_of_a_guess() {
    let mut export = export(HARBOR, "phone", |n| format!("{}", 13_812_340_000 + 7919 * n as u64));
    export.confirm(&[]);
    let report = export.release_once().released.report;
    let phone = report.files[0].items.iter().find(|item| item.place == "phone").unwrap();
    assert_eq!((phone.kind, phone.confidence), (Some(Kind::Phone), Some(100)));
    assert!(phone.recognised.is_empty());
}
