//! Real scripts, from their submission to their release.

use medveil_enclave::{Decision, Outcome, Status, evidence};
use medveil_words::Language;

use crate::hospital::{Host, approve, code, pseudonym, write};

const COUNT: &str = "rows = len(open('data/patients.csv').readlines()) - 1
for name in ['n', 'other']: open(f'output/{name}.txt', 'w').write(str(rows))";

#[test]
#[ignore = "needs a sandbox"]
fn both_starter_scripts_give_exact_results_with_evidence() {
    let host = Host::new();
    let (kit, key) = (host.study.kit().unwrap(), host.study.overview().unwrap().host_key);
    assert!(kit["packages.csv"].contains(",stats,") && kit["README.txt"].contains(&key));
    for name in ["main.R", "main.py"] {
        let run = host.run(name, &kit[name]);
        for reviewer in &host.reviewers {
            host.study.review(reviewer, run, approve(&["rows.csv"])).unwrap();
        }
        let results = host.study.results(run).unwrap();
        assert!(results["output/rows.csv"].contains(",600"));
        write(&host.path(name), &results);
        assert_eq!(evidence::verify(&host.path(name), &key).unwrap().run.unwrap().number, run);
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_run_stays_open_until_its_author_has_seen_how_it_ended() {
    let host = Host::new();
    let Host { study, author, reviewers: [first, second], .. } = &host;
    let run = host.run("a.py", COUNT);
    study.review(first, run, approve(&["n.txt"])).unwrap();
    study.view(author, run).unwrap();
    assert_eq!(study.open_runs().unwrap()[0].1, ["Bo"]);
    assert!(study.view(second, run).unwrap().declined.contains(&"other.txt".to_owned()));

    study.review(second, run, Decision::Refuse("Not needed".into())).unwrap();
    study.view(first, run).unwrap();
    assert_eq!(study.open_runs().unwrap()[0].0.status, Status::Refused);
    study.view(author, run).unwrap();
    assert!(study.open_runs().unwrap().is_empty());
}

#[test]
#[ignore = "needs a sandbox"]
fn only_what_two_other_people_approve_leaves_a_study() {
    let host = Host::new();
    let Host { study, author, reviewers: [first, second], .. } = &host;
    let run = host.run("a.py", COUNT);
    assert_eq!(study.runs(author).unwrap()[0].status, Status::Waiting);
    assert_eq!(code(study.held(author, run)), "enclave.access");
    assert_eq!(code(study.review(author, run, approve(&["n.txt"]))), "enclave.access");

    study.review(first, run, approve(&["n.txt", "other.txt"])).unwrap();
    assert_eq!(code(study.review(first, run, approve(&["n.txt"]))), "enclave.state");
    assert_eq!(code(study.results(run)), "enclave.state");

    study.review(second, run, approve(&["n.txt"])).unwrap();
    assert_eq!(study.view(author, run).unwrap().kept_back(), ["other.txt"]);
    let results = study.results(run).unwrap();
    assert_eq!(results["output/n.txt"], "600");
    assert!(!format!("{results:?}").contains("other.txt"));
}

#[test]
#[ignore = "needs a sandbox"]
fn the_reviewers_of_a_rerun_see_what_a_few_withdrawals_have_changed() {
    let host = Host::new();
    let (study, reviewer) = (&host.study, &host.reviewers[0]);
    let first = host.run("a.py", COUNT);
    for reviewer in &host.reviewers {
        study.review(reviewer, first, approve(&["n.txt"])).unwrap();
    }
    let rerun = |name: &str| study.held(reviewer, host.run(name, COUNT)).unwrap();
    assert!(rerun("b.py").changes.is_empty());

    study.withdraw(&["MRN1".into(), "MRN2".into()]).unwrap();
    let held = rerun("c.py");
    assert!(matches!(&held.changes[..], [own] if (own.run, own.patients) == (first, Some(2))));
    assert!(held.is_changed("n.txt", "598") && !held.is_changed("other.txt", "598"));

    study.withdraw(&Vec::from_iter((3..40).map(|n| format!("MRN{n}")))).unwrap();
    assert!(rerun("d.py").changes.is_empty());
}

#[test]
#[ignore = "needs a sandbox"]
fn no_output_is_approved_while_a_withdrawal_names_nobody() {
    let host = Host::new();
    let (study, run) = (&host.study, host.run("a.py", COUNT));
    let review = || code(study.review(&host.reviewers[0], run, approve(&["n.txt"])));
    study.withdraw(&["MRN9999".into()]).unwrap();
    assert_eq!(review(), "enclave.state");
    study.withdraw(&["dismiss: MRN9999".into()]).unwrap();
    assert_eq!(review(), "ok");
}

#[test]
#[ignore = "needs a sandbox"]
fn one_refusal_or_a_withdrawal_during_review_stops_the_output() {
    let host = Host::new();
    let Host { study, reviewers: [first, second], .. } = &host;
    let [refused, stopped] = ["a.py", "b.py"].map(|name| host.run(name, COUNT));
    for run in [refused, stopped] {
        study.review(first, run, approve(&["n.txt"])).unwrap();
    }
    assert_eq!(code(study.review(second, refused, Decision::Refuse(pseudonym(3)))), "enclave.text");
    study.review(second, refused, Decision::Refuse("Not needed".into())).unwrap();
    study.withdraw(&["MRN5".into()]).unwrap();

    for run in [refused, stopped] {
        assert_eq!(code(study.review(second, run, approve(&["n.txt"]))), "enclave.state");
        assert_eq!(code(study.results(run)), "enclave.state");
    }
    assert_eq!(study.held(first, host.run("a.py", COUNT)).unwrap().unblocked()["n.txt"], "599");
}

#[test]
#[ignore = "needs a sandbox"]
fn printed_rows_a_copied_table_and_a_quoting_error_cannot_be_approved() {
    let host = Host::new();
    for (mistake, file) in [
        ("print(head(data))", "run.log"),
        ("print(head(data[-1]))", "run.log"),
        ("write.csv(data[4:2], 'output/copy.csv')", "copy.csv"),
        ("if (nrow(data) == 600) stop('bad row: ', toString(data[5, -1]))", "run.log"),
    ] {
        let run = host.run("a.R", &format!("data <- read.csv('data/patients.csv')\n{mistake}"));
        let held = host.study.held(&host.reviewers[0], run).unwrap();
        assert!(held.outputs[0].name == file && held.unblocked().is_empty(), "{mistake}");
        let approval = host.study.review(&host.reviewers[0], run, approve(&[file]));
        assert_eq!(code(approval), "enclave.review");
    }
}

#[test]
#[ignore = "needs a sandbox"]
fn a_missing_package_shows_at_once_and_never_reaches_the_data() {
    let host = Host::new();
    let trial = host.study.submission(host.submit("a.R", "library(absent)")).unwrap();
    assert!(trial.outcome == Outcome::Failed && trial.log.contains("no package called"));
    assert!(host.study.run_next(&false.into()).unwrap().is_none());
}

#[test]
#[ignore = "needs a sandbox"]
fn destruction_ends_a_running_script() {
    let host = Host::new();
    host.submit("a.py", &format!("{COUNT}\nimport time\nwhile rows == 600: time.sleep(1)"));
    std::thread::scope(|scope| {
        let runner = scope.spawn(|| host.study.run_next(&false.into()));
        while host.study.all_runs().unwrap()[0].status == Status::Waiting {
            std::thread::yield_now();
        }
        host.study.destroy(Language::En).unwrap();
        assert_eq!(runner.join().unwrap().unwrap().unwrap().status, Status::Stopped);
    });
}

#[test]
#[ignore = "needs a sandbox"]
fn a_double_click_submits_one_run() {
    let host = Host::new();
    assert_eq!([host.submit("a.py", COUNT), host.submit("a.py", COUNT)], [1, 1]);
    assert_eq!(host.submit("b.py", COUNT), 2);
}

#[test]
fn a_script_in_gb18030_is_read() {
    let comment = b"# \xcd\xb3\xbc\xc6\xbb\xbc\xd5\xdf\xc8\xcb\xca\xfd\nprint(1)\n";
    let script = medveil_enclave::Script::new(vec![("a.R".into(), comment.to_vec())]).unwrap();
    assert_eq!(script.files()["a.R"], "# 统计患者人数\nprint(1)\n");
}
