//! Every row of a source is accounted for.

use std::collections::BTreeMap;

use proptest::prelude::*;
use proptest::test_runner::RngSeed;

use crate::{Hospital, PERSONS};

const JOINED: &str = "[[condition]]
    from = 'stays JOIN dx USING (stay)'
    person = 'id'
    date = 'day'
    code = 'code'\n";

/// One diagnosis has lost the zeros of its stay, and one stay has no diagnosis.
fn hospital() -> Hospital {
    Hospital::new()
        .file("data/stays.csv", "stay,id,day\n171,A1,2024-01-30\n072,A2,2024-06-01\n")
        .file("data/dx.csv", "stay,code,rank,remark\n171,I10,1,\n171,E11,2,\n72,I10,1,\n")
}

#[test]
fn a_join_states_its_losses_whichever_table_comes_first() {
    let hospital = hospital().file("data/bills.csv", "id,amount\nA1,5\nA2,7\n");
    for rule in [JOINED, &JOINED.replace("stays JOIN dx", "dx JOIN stays")] {
        let said = hospital.map(rule).unwrap();
        for line in [
            "left out by a join: 1\n",
            "bills: 2 = 2 unread\n",
            "dx: 3 = 2 mapped + 1 unjoined\n  unjoined, without a match in the join: 1\n",
            "unread columns: rank\npeople: 2 = 2 mapped\n",
        ] {
            assert!(said.contains(line), "{said}");
        }
    }
}

#[test]
fn a_filter_is_stated_even_if_another_rule_maps_its_rows() {
    let rule = "visit = [{ from = 'people', person = 'id', date = 'born', where = 'born < 1970' }]";
    let said = Hospital::new().map(rule).unwrap();
    assert!(
        said.contains("2 mapped\n  left to other rules by `where` of [[visit]] 1: 1"),
        "{said}"
    );
}

#[test]
fn a_loss_stops_a_mapping_until_it_is_accepted() {
    let (hospital, earlier) = (hospital(), format!("{PERSONS}{JOINED}"));
    assert!(hospital.mapped(&earlier).unwrap().balance.check_accepted().is_err());
    let mapping = earlier.replace("version = 1", "version = 2");
    let error = hospital.map_by(&mapping).unwrap_err();
    let accepted = format!("{mapping}[accept]{}", error.split_once("`[accept]`:").unwrap().1);
    hospital.map_by(&accepted).unwrap();
    assert!(hospital.map_by(&accepted.replace("= 34", "= 33")).unwrap_err().contains("dx: 3"));
}

#[test]
fn the_dictionary_gives_keys_their_zeros_and_codes_their_system() {
    let dictionary = "version = 1\n[[table]]\nfile = 'dx.csv'\ncolumns = [
        { name = 'stay', key = 'stay', pad = 3 }, { name = 'code', code-system = 'ICD10' }]";
    let hospital = hospital().file("source.toml", dictionary);
    let said = hospital.map(&format!("dictionary = 'source.toml'\n{JOINED}")).unwrap();
    assert!(said.contains("3 rows (ICD10 3)") && said.contains("dx: 3 = 3 mapped"), "{said}");
}

#[test]
fn rows_do_not_count_twice_unnoticed() {
    let stays = "stay,id,day\n171,A1,2024-01-30\n";
    let said = hospital().file("data/old/stays.csv", stays).map(JOINED).unwrap();
    assert!(said.contains("repeated by a join: 2") && said.contains("old/stays.csv"), "{said}");
    let error = hospital().file("data/stays.tsv", &stays.replace(',', "\t")).map(JOINED);
    assert!(error.unwrap_err().contains("stays.tsv are the same table"));
}

#[test]
fn others_are_told_percentages_and_no_name_that_the_mapping_lacks() {
    let hospital = hospital().file("data/Vrabec.csv", "id,amount\nA1,5\nA2,7\nA2,9\n");
    hospital.map(JOINED).unwrap();
    let (shares, out) = (hospital.binding().shares(), hospital.path("out"));
    shares.write(&out).unwrap();
    assert_eq!(medveil_omop::Shares::read(&out).unwrap(), shares);
    assert_eq!(shares.balance(), Some([50, 0, 20, 0, 30]));
    assert!(!medveil_omop::Binding::text_in(&out).unwrap().unwrap().contains("Vrabec"));

    hospital.map(&format!("reference-tables = ['vra*', 'stays']\n{JOINED}")).unwrap();
    assert_eq!(hospital.binding().shares().balance(), Some([80, 0, 20, 0, 0]));
}

/// The faults of a generated result.
#[derive(Clone, Copy, Debug)]
struct Lab {
    lacks_stay: bool,
    is_void: bool,
    is_text: bool,
    lacks_patient: bool,
    lacks_day: bool,
}

fn labs() -> impl Strategy<Value = Vec<Lab>> {
    let lab = |[lacks_stay, is_void, is_text, lacks_patient, lacks_day]: [bool; 5]| Lab {
        lacks_stay,
        is_void,
        is_text,
        lacks_patient,
        lacks_day,
    };
    let faults = prop::array::uniform5(prop::bool::weighted(0.2)).prop_map(lab);
    // Long runs of one fate are stored in another way.
    let runs = prop::collection::vec((faults, prop_oneof![200 => Just(1), 1 => Just(2100)]), 1..30);
    runs.prop_map(|runs| runs.into_iter().flat_map(|(lab, length)| vec![lab; length]).collect())
}

proptest! {
    #![proptest_config(ProptestConfig {
        rng_seed: RngSeed::Fixed(1),
        ..ProptestConfig::with_cases(48)
    })]

    #[test]
    fn the_balance_of_any_source_equals_an_independent_count(
        labs in labs(),
        from in prop::sample::select(&[
            "labs",
            "labs JOIN stays USING (stay)",
            "stays s JOIN labs AS l ON s.stay = l.stay",
            "labs LEFT JOIN stays USING (stay)",
        ][..]),
        is_filtered: bool,
        is_computed: bool,
    ) {
        let mut table = "stay,status,result,id,day,code\n".to_owned();
        let mut expected = BTreeMap::from([("rows", labs.len())]);
        for lab in &labs {
            let cells = [
                if lab.lacks_stay { "S9" } else { "S1" },
                if lab.is_void { "void" } else { "" },
                if lab.is_text { "clotted" } else { "5.5" },
                if lab.lacks_patient { "A9" } else { "A1" },
                if lab.lacks_day { "soon" } else { "2024-01-02" },
            ];
            table += &(cells.join(",") + ",718-7\n");
            let losses = [
                (lab.lacks_stay && from != "labs" && !from.contains("LEFT"), "unjoined"),
                (lab.is_void && is_filtered, "filtered"),
                (lab.is_text && is_computed, "unreadable"),
                (lab.lacks_patient, "unjoined"),
                (lab.lacks_day, "unreadable"),
            ];
            let outcome = losses.iter().find(|loss| loss.0).map_or("mapped", |loss| loss.1);
            *expected.entry(outcome).or_default() += 1;
        }
        let hospital = Hospital::new()
            .file("data/labs.csv", &table)
            .file("data/stays.csv", "stay,days\nS1,3\nS2,4\n");
        let mapping = format!(
            "{}accept.'*' = {{ unjoined = 100, unreadable = 100, unread = 100 }}
            [[measurement]]
            from = '{from}'\nperson = 'id'\ndate = 'day'\ncode = 'code'\nvalue = 'result{}'\n{}",
            PERSONS.replace("version = 1", "version = 2"),
            if is_computed { " * 2" } else { "" },
            if is_filtered { "where = \"status <> 'void'\"" } else { "" },
        );
        let balance = serde_json::json!(hospital.mapped(&mapping).unwrap().balance);
        for name in ["rows", "mapped", "filtered", "unjoined", "unreadable", "unread"] {
            prop_assert_eq!(&balance["labs"][name], expected.get(name).unwrap_or(&0), "{}", name);
        }
        prop_assert_eq!(&balance["stays"]["rows"], 2);
        if let Some(mapped) = expected.get("mapped") {
            prop_assert_eq!(hospital.rows("measurement").len(), *mapped);
        }
    }
}
