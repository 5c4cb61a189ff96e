//! The bytes on which hospitals with different versions must agree.
//!
//! `reference/protocol-3.txt` was recorded from Medveil 0.4.0. Each hospital adds the version of
//! its data to its own cell keys, which no other side can tell, so the test leaves that out.

use sha2::{Digest, Sha256};

use super::*;

fn sites() -> Hospitals {
    Hospitals::reference(|_, site| site)
}

/// Questions with the number of rounds that are pinned. The later rounds of some models depend on
/// the platform's logarithm.
fn questions() -> [(Question, usize); 8] {
    let [table, linear, logistic, survival] = of_each_kind();
    let measure = r#"measure = [{ column = "glucose", quantiles = [0.5] }]"#;
    let bounded = r#"measure = [{ column = "glucose", range = [4, 8] }]"#;
    let wards = r#"by = [{ column = "status", values = ["died", "left"] }]"#;
    let inputs = r#"predictors = [{ column = "age", range = [0, 100] }]"#;
    let gauss = "privacy = { epsilon = 8, delta = 1e-6 }";
    [
        (table, 99),
        (linear, 99),
        (logistic, 5),
        (survival, 6),
        (question("table", &[r#"by = [{ column = "ward" }]"#, measure]), 99),
        (question("table", &[wards, "privacy = { epsilon = 8 }"]), 99),
        (question("table", &[wards, bounded, "privacy = { epsilon = 8, records = 2 }"]), 99),
        (question("learning", &[DIED, inputs, "learning = { rounds = 3 }", gauss]), 1),
    ]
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
fn every_call_reply_and_state_is_as_recorded() {
    let mut found = Vec::new();
    for rules in [cms(), medveil_jobs::CELL_KEY] {
        let hospitals = Hospitals { rules, has_versions: false, ..sites() };
        for (question, rounds) in questions() {
            found.push(transcript(hospitals.play(&question), rounds));
        }
    }
    assert_eq!(found, Vec::from_iter(include_str!("../../reference/protocol-3.txt").lines()));
}

#[test]
fn a_call_or_state_of_an_earlier_protocol_is_refused_with_advice() {
    let mut play = sites().play(&of_each_kind()[0]);
    let mut state = play.combiner.to_bytes();
    state[..18].copy_from_slice(b"medveil-combiner/2");
    let resumed = Combiner::from_bytes(play.terms.clone(), &state);
    assert!(matches!(resumed, Err(JobError::OtherProtocol)));

    for call in EARLIER_CALLS {
        let call = hex::decode(call).unwrap();
        let reply = play.hospitals[0].reply(play.combiner.roster(), &call, &mut Vec::new());
        assert!(reply.unwrap_err().to_string().contains("upgrade every hospital"));
    }
}

/// First calls in protocols 1 and 2.
const EARLIER_CALLS: [&str; 2] =
    ["01000000000000000000000001400000007c00000000", "01000000000000000000000000000000000000"];
