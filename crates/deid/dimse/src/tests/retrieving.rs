use std::time::Duration;

use super::*;
use crate::command::C_FIND;
use crate::{Accession, Counts, Pacs, Study};

/// A PACS that answers every query with these accession numbers and patients, each with two images.
/// `deliver` answers C-GET, which then claims success.
fn archive(
    matches: &'static [(&str, &str)],
    deliver: fn(usize, &mut Association<'_>) -> Outcome,
) -> Address {
    let script = move |number, peer: &mut Association<'_>| {
        let request = peer.command()?;
        peer.identifier(&request)?;
        if request.field == C_FIND {
            for (accession, patient) in matches {
                let pending = request.response(0xff00).number(tags::COMMAND_DATA_SET_TYPE, 1);
                let study = Elements::study("1.2")
                    .text(tags::ACCESSION_NUMBER, accession)
                    .text(tags::PATIENT_ID, patient)
                    .text(tags::NUMBER_OF_STUDY_RELATED_INSTANCES, "2");
                peer.send_command(request.context, pending)?;
                peer.send_data(request.context, study.encode().as_slice())?;
            }
        } else {
            deliver(number, peer)?;
        }
        peer.send_command(request.context, request.response(0))
    };
    server(|_| true, script)
}

fn find(address: &Address) -> Result<Vec<Study>, DimseError> {
    Pacs::new(address, &RUNNING).find(&Accession { line: 1, number: "A1".into() })
}

/// Retrieves a study. A failure must leave nothing, and a success must not be fetched again.
fn retrieve(deliver: fn(usize, &mut Association<'_>) -> Outcome) -> Result<Counts, DimseError> {
    let (address, root) = (archive(&[("A1", "P1")], deliver), tempfile::tempdir().unwrap());
    let study = find(&address).unwrap().remove(0);
    let outcome = Pacs::new(&address, &RUNNING).retrieve(&study, root.path());
    assert_eq!(entries(root.path()), usize::from(outcome.is_ok()));
    let offline = Pacs::new(&address, &true.into()).retrieve(&study, root.path());
    assert_eq!(offline.is_ok(), outcome.is_ok());
    outcome
}

#[test]
fn only_exact_matches_of_one_patient_count() {
    let find = |matches| find(&archive(matches, |_, _| Ok(())));
    assert_eq!(find(&[("A1", "P1"), ("A10", "P2"), ("A1", "P1")]).unwrap().len(), 1);
    assert!(matches!(find(&[("A10", "P2")]), Err(DimseError::NotFound)));
    assert!(matches!(find(&[("A1", "P1"), ("A1", "P2")]), Err(DimseError::Ambiguous)));
}

#[test]
fn a_broken_retrieval_is_repeated_and_copies_are_counted() {
    let counts = retrieve(|attempt, peer| {
        store(peer, 1, &image(1))?;
        if attempt == 1 {
            return Err(DimseError::Broken);
        }
        store(peer, 1, &image(1))?;
        store(peer, 2, &image(2))?;
        store(peer, 2, &image(2).text(tags::MODALITY, "CT"))
    });
    assert_eq!(counts.unwrap(), Counts { images: 2, duplicates: 1, conflicts: 1 });
}

#[test]
fn a_copy_does_not_make_up_for_a_missing_image() {
    let outcome = retrieve(|_, peer| (0..2).try_for_each(|_| store(peer, 1, &image(1))));
    assert!(matches!(outcome, Err(DimseError::Incomplete { expected: 2, received: 1 })));
}

#[test]
fn an_image_of_another_study_or_patient_is_refused() {
    for outcome in [
        retrieve(|_, peer| store(peer, 1, &image(1).uid(tags::STUDY_INSTANCE_UID, "1.3"))),
        retrieve(|_, peer| store(peer, 1, &image(1).text(tags::PATIENT_ID, "P2"))),
    ] {
        assert!(outcome.unwrap_err().to_string().contains("does not belong"));
    }
}

#[test]
fn a_silent_server_times_out() {
    let mut address = server(|_| true, |_, peer| peer.command().map(drop));
    address.timeout = Duration::from_millis(50);
    assert!(matches!(Pacs::new(&address, &RUNNING).echo(), Err(DimseError::Timeout(_))));
}
