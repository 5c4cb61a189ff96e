//! Jobs with hospitals that run an earlier version.
//!
//! `reference/protocol-1.txt` was recorded from the code of commit 1e283d49, on the queries below.
//! `reference/protocol-2.txt` was recorded from that of commit 65757388.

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

impl Hospitals {
    pub(super) fn ask_in_protocol_2(&self, question: &Question) -> Answer {
        let mut play = self.play(question);
        play.combiner = play.combiner.in_protocol_2().unwrap();
        play.finish()
    }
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
        let expected = sites().ask_in_protocol_2(&question);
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
        let expected = sites().ask_in_protocol_2(&question);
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

#[test]
fn the_checks_of_protocol_3_cost_a_regression_no_round() {
    for rules in [cms(), medveil_jobs::CELL_KEY] {
        for question in &of_each_kind()[1..3] {
            let hospitals = Hospitals { rules, ..sites() };
            let [old, new] =
                [hospitals.ask_in_protocol_2(question), hospitals.ask(question).unwrap()];
            assert_eq!(old.found, new.found);
            assert!(new.joint.unwrap().rounds <= old.joint.unwrap().rounds);
        }
    }
}

#[test]
#[ignore = "a benchmark"]
fn time_of_a_regression_in_protocols_2_and_3() {
    let (header, rows) = REFERENCE.split_once('\n').unwrap();
    let rows = (0..150_000).zip(rows.lines().cycle());
    let mut hospitals = Hospitals::new(
        header,
        rows.map(|(n, row)| (n % 3, format!("P{n:07},{}", row.split_once(',').unwrap().1))),
    )
    .remembering();
    for rules in [cms(), medveil_jobs::CELL_KEY] {
        hospitals.rules = rules;
        for (name, question) in ["linear", "logistic"].into_iter().zip(&of_each_kind()[1..]) {
            let mut best = [f64::MAX; 2];
            for protocol in [2, 3].repeat(9) {
                let start = std::time::Instant::now();
                if protocol == 2 {
                    hospitals.ask_in_protocol_2(question);
                } else {
                    hospitals.play(question).finish();
                }
                best[protocol - 2] = best[protocol - 2].min(start.elapsed().as_secs_f64());
                for at in 0..3 {
                    std::fs::remove_dir_all(hospitals.path("told", at)).unwrap();
                }
            }
            eprintln!("{name}, {}: {best:.3?} s, ratio {:.2}", rules.name, best[1] / best[0]);
        }
    }
}

/// A digest of the state, the call and the replies of each round.
fn transcript(mut play: Play, rounds: usize) -> String {
    let mut digest = Sha256::new();
    for _ in 0..rounds {
        let (state, replies) = (play.combiner.to_bytes(), play.replies());
        [&state, &play.combiner.call()]
            .into_iter()
            .chain(replies.values())
            .for_each(|bytes| digest.update(bytes));
        play.combiner = Combiner::from_bytes(play.terms.clone(), &state).unwrap();
        if let Progress::Done(_) = play.combiner.combine(&replies).unwrap() {
            break;
        }
    }
    hex::encode(digest.finalize())
}

#[test]
fn in_protocol_2_every_call_reply_and_state_is_that_of_the_last_preview() {
    let mut found = Vec::new();
    for rules in [cms(), medveil_jobs::CELL_KEY] {
        let hospitals = Hospitals { rules, ..sites() };
        let questions = of_each_kind().into_iter().chain(queries().map(|(_, question)| question));
        // The later rounds of some models depend on the platform's logarithm.
        for (question, rounds) in questions.zip([99, 99, 5, 6, 99, 99, 1]) {
            let mut play = hospitals.play(&question);
            play.combiner = play.combiner.in_protocol_2().unwrap();
            found.push(transcript(play, rounds));
        }
    }
    assert_eq!(found, Vec::from_iter(include_str!("../../reference/protocol-2.txt").lines()));
}
