//! Sides that are restarted, hospitals that leave or lie, and calls that are damaged.

use super::*;

/// The reference records at three hospitals, and every tenth at a fourth.
fn four() -> Hospitals {
    Hospitals::reference(|row, site| if row % 10 == 0 { 3 } else { site })
}

#[test]
fn every_side_may_be_restarted_in_every_round() {
    let hospitals = Hospitals::reference(|_, site| site).remembering();
    for question in of_each_kind() {
        let mut play = hospitals.play(&question);
        let answer = loop {
            let replies = play.replies();
            play.hospitals = (0..3).map(|at| hospitals.hospital(at, &play.terms)).collect();
            assert!(play.replies() == replies, "the same call gets the same reply");
            let state = play.combiner.to_bytes();
            assert!(Combiner::from_bytes(play.terms.clone(), &state[..state.len() - 1]).is_err());
            play.combiner = Combiner::from_bytes(play.terms.clone(), &state).unwrap();
            if let Progress::Done(answer) = play.combiner.combine(&replies).unwrap() {
                break answer;
            }
        };
        assert_eq!(answer.to_json(), hospitals.ask(&question).unwrap().to_json());
    }
}

#[test]
fn a_hospital_may_leave_in_any_round_and_is_in_no_figure() {
    let hospitals = four();
    for question in of_each_kind() {
        let expected = json(&hospitals.ask_first(3, &question).unwrap());
        let rounds = hospitals.ask(&question).unwrap().joint.unwrap().rounds;
        for before in (0..rounds).filter(|before| *before < 7 || before + 1 == rounds) {
            let mut play = hospitals.play(&question);
            assert!((0..before).all(|_| play.round().is_none()));
            play.combiner.leave("h3").unwrap();
            let answer = play.finish();
            assert_alike(&json(&answer), &expected);
            assert_eq!(answer.joint.unwrap().left, ["h3"]);
            let error = play.combiner.leave("h2").unwrap_err();
            assert!(matches!(error, JobError::TooFewHospitals { left: 2, least: 3 }));
        }
    }
}

#[test]
fn a_hospital_that_lies_about_its_masks_is_named_and_the_job_goes_on() {
    let (hospitals, [question, ..]) = (four(), of_each_kind());
    let mut play = hospitals.play(&question);
    play.round();
    let mut replies = play.replies();
    let (roster, call) = (play.combiner.roster().to_vec(), play.combiner.call());
    let lie = play.hospitals[3].dangerously_lie(&roster, &call, &mut play.memories[3]).unwrap();
    replies.insert("h3".to_owned(), lie);
    assert!(matches!(play.combiner.combine(&replies), Ok(Progress::Next)));
    let testimonies = play.replies();
    assert!(
        matches!(play.combiner.combine(&testimonies), Ok(Progress::Lied(who)) if who == ["h3"])
    );
    play.combiner.leave("h3").unwrap();
    assert_alike(&json(&play.finish()), &json(&hospitals.ask_first(3, &question).unwrap()));
}

#[test]
fn no_damaged_call_ends_a_hospital() {
    let hospitals = Hospitals::reference(|_, site| site);
    for question in of_each_kind() {
        let (mut play, mut refused) = (hospitals.play(&question), 0);
        for _ in 0..7 {
            let (roster, call) = (play.combiner.roster().to_vec(), play.combiner.call());
            for at in (0..call.len().min(48)).chain([call.len() - 1]) {
                let mut damaged = call.clone();
                damaged[at] ^= [0x01, 0x7f][at % 2];
                let reply = play.hospitals[0].reply(&roster, &damaged, &mut Vec::new());
                refused += usize::from(reply.is_err());
            }
            if play.round().is_some() {
                break;
            }
        }
        assert!(refused > 20);
    }
}
