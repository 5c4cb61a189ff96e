//! Jobs with hospitals that run Medveil 0.2.
//!
//! `reference/protocol-1.txt` was recorded from the code of commit 1e283d49, on the queries below.

use medveil_jobs::joint::suits_protocol_1;
use sha2::{Digest, Sha256};

use super::*;

const RECORDED: &str = include_str!("../../reference/protocol-1.txt");

fn queries() -> [(&'static str, Question); 3] {
    let measure = r#"measure = [{ column = "glucose", quantiles = [0.5] }]"#;
    let wards = r#"by = [{ column = "status", values = ["died", "left"] }]"#;
    let inputs = r#"predictors = [{ column = "age", range = [0, 100] }]"#;
    let (laplace, gauss) = ("privacy = { epsilon = 8 }", "privacy = { epsilon = 8, delta = 1e-6 }");
    let rounds = "learning = { rounds = 3 }";
    [
        ("table", question("table", &[r#"by = [{ column = "ward" }]"#, measure])),
        ("private-table", question("table", &[wards, laplace])),
        ("private-learning", question("learning", &[DIED, inputs, rounds, gauss])),
    ]
}

fn sites() -> Hospitals {
    Hospitals::reference(|_, site| site)
}

/// The fields of the recorded lines of one kind and query.
fn recorded(kind: &str, query: &str) -> Vec<Vec<&'static str>> {
    let lines = RECORDED.lines().map(|line| line.split(' ').collect::<Vec<_>>());
    lines.filter(|line| line[..2] == [kind, query]).map(|line| line[2..].to_vec()).collect()
}

fn cells(answer: &Answer) -> Value {
    let mut value = json(answer);
    value.as_object_mut().unwrap().retain(|name, _| name != "attrition" && name != "noise");
    value
}

#[test]
fn a_hospital_answers_the_calls_of_0_2_with_the_bytes_of_0_2() {
    for (name, question) in queries() {
        let mut play = sites().play(&question);
        let roster = play.combiner.roster().to_vec();
        let rounds = recorded("round", name);
        assert_eq!(hex::encode(play.combiner.in_protocol_1().unwrap().call()), rounds[0][0]);
        for round in rounds {
            let call = hex::decode(round[0]).unwrap();
            let reply = play.hospitals[0].reply(&roster, &call, &mut play.memories[0]).unwrap();
            assert_eq!(reply.len().to_string(), round[1], "{name}");
            // The guard answers with random numbers, and 0.2 drew more Gaussian noise.
            if round[2] != "random" {
                assert_eq!(hex::encode(Sha256::digest(reply)), round[2], "{name}");
            }
        }
    }
}

#[test]
fn both_protocols_give_the_same_answer_across_restarts() {
    for (name, question) in queries() {
        let expected = sites().ask(&question).unwrap();
        let mut play = sites().play(&question);
        play.combiner = play.combiner.in_protocol_1().unwrap();
        let answer = loop {
            play.combiner =
                Combiner::from_bytes(play.terms.clone(), &play.combiner.to_bytes()).unwrap();
            assert!(!joint::is_current_call(&play.combiner.call()));
            if let Some(answer) = play.round() {
                break answer;
            }
        };
        assert_eq!(cells(&answer), cells(&expected), "{name}");
        let [stated, least] = [answer, expected].map(|answer| figure(&answer, "/noise/count-sd"));
        assert_eq!(stated > least, name == "private-learning");
    }
}

#[test]
fn a_combiner_continues_from_a_state_that_0_2_stored() {
    for (name, question) in queries() {
        let expected = sites().ask(&question).unwrap();
        let mut play = sites().play(&question);
        let state = hex::decode(recorded("state", name)[0][0]).unwrap();
        play.combiner = Combiner::from_bytes(play.terms.clone(), &state).unwrap();
        let (answer, expected) = (cells(&play.finish()), cells(&expected));
        assert_eq!(answer["cells"], expected["cells"], "{name}");
        if name == "private-learning" {
            // Its first round was trained by 0.2, with other noise.
            assert_eq!(answer["rounds"].as_array().unwrap().len(), 3);
            assert_ne!(answer["rounds"][0], expected["rounds"][0]);
        }
    }
}

#[test]
fn the_queries_that_leaked_in_0_2_are_not_answered_in_its_protocol() {
    let [table, models @ ..] = of_each_kind();
    let rounding = Rules::named("opensafely").unwrap();
    assert!(suits_protocol_1(&table.clone().into(), cms()));
    for model in models {
        assert!(sites().play(&model).combiner.in_protocol_1().is_err());
    }
    let call = sites().play(&table).combiner.in_protocol_1().unwrap().call();
    let mut play = Hospitals { rules: rounding, ..sites() }.play(&table);
    assert!(play.hospitals[0].reply(play.combiner.roster(), &call, &mut Vec::new()).is_err());
}

#[test]
fn two_groupings_do_not_isolate_a_patient_in_protocol_1() {
    // One patient is 50. The others are 30, 40 or 60.
    let age = |row: usize| if row == 0 { 50 } else { [30, 40, 60][row / 3 % 3] };
    let rows = (0..360).map(|row| (row % 3, format!("P{row:07},{}", age(row))));
    let hospitals = Hospitals::new("patient_id,age", rows).remembering();
    let ask = |bands: &str| {
        let by = format!("by = [{{ column = \"age\", bands = {bands} }}]");
        let mut play = hospitals.play(&question("table", &[&by]));
        play.combiner = play.combiner.in_protocol_1().unwrap();
        play.finish()
    };
    assert_eq!(figure(&ask("[35, 45]"), "/cells/3/patients"), Some(121.0));
    let second = json(&ask("[55]")).to_string();
    assert!(!second.contains("\"patients\":120") && !second.contains("\"patients\":240"));
}
