//! What the committee learns of a query before it votes.

use medveil_custodian::preview::try_for_committee;
use medveil_custodian::recipient_accounts::recipient_accounts;
use medveil_ledger::terms::Approvals;
use medveil_protocol::{Disclosed, PreviewVerdict, QueryTrial};

use super::*;

fn with_committee() -> Study {
    let plan = AnswerPlan::CellKey(AnswerRules { hospitals: 1, ..RULES });
    Study::with_terms(Chain::newest(), 1, plan, |terms| {
        terms.approvals = Approvals { committee: set([member(2)]), needed: 1 };
    })
}

fn trial(study: &Study) -> Option<QueryTrial> {
    try_for_committee(study.settings(1), &study.book(1), member(1), study.id).unwrap()
}

#[test]
fn a_query_that_cannot_be_answered_is_found_before_the_vote() {
    let mut study = with_committee();
    let model = |outcome| {
        format!(
            "kind = 'regression'\nfrom = 'visits'\npredictors = [{{ column = 'age' }}]\n\
             outcome = {outcome}"
        )
    };
    for (rest, fault) in [
        ("kind = 'table'\nfrom = 'labs'".to_owned(), JobFault::NoTable),
        (model("{ column = 'ward' }"), JobFault::NoColumn),
        (model("{ column = 'sex' }"), JobFault::Type),
    ] {
        study.submit(&format!("title = 't'\n{rest}"));
        let found = trial(&study).unwrap();
        assert_eq!((found.verdict, found.fault), (PreviewVerdict::Fails, Some(fault)), "{rest}");
        assert!(found.advice().is_some());
        study.chain().apply_action(&key(ASKER), RequestCancel { request: study.id });
    }

    // No patient has this value.
    study.submit(&format!("title = 't'\n{}", model("{ column = 'sex', is = 'X' }")));
    let found = trial(&study).unwrap();
    assert!(found.below.is_some() && found.advice().unwrap().en.contains("codes in full"));
}

#[test]
fn a_trial_leaves_no_records_and_its_answer_enters_the_account() {
    let mut study = with_committee();
    study.submit(BY_SEX);
    let found = trial(&study).unwrap();
    assert_eq!((found.verdict, found.fault, found.below), (PreviewVerdict::Passes, None, None));
    let mut left = study.folder(1).join("custodian").read_dir().unwrap();
    assert!(left.all(|entry| !entry.unwrap().file_name().to_string_lossy().starts_with("run-")));

    let accounts = |study: &Study| {
        recipient_accounts(study.settings(1), &study.book(1), member(1), &[study.id]).unwrap()
    };
    assert!(accounts(&study).is_empty());
    study.chain().apply_action(&key(2), RequestVote { request: study.id, approve: true });
    study.answer();
    assert!(trial(&study).is_none());
    assert_eq!(accounts(&study)[0].disclosures[0].content, Disclosed::Answer { is_exact: false });
}
