//! `--exports` and `--withdrawn` decide whom a recipient must delete.

use crate::home::Home;

#[test]
fn the_steward_says_who_is_gone() {
    let home = Home::new();
    let run = |line: &str| home.ok(&Vec::from_iter(line.split_whitespace()));
    // A spreadsheet has saved this list without its leading zeros.
    home.write("withdrawn.csv", "\u{feff}4001\r\n");
    let months = [
        (1, 0..20, "", 0),
        (2, 20..30, "--withdrawn withdrawn.csv", 1),
        (3, 3..30, "--exports complete", 2),
    ];
    for (month, patients, flags, gone) in months {
        let rows = Vec::from_iter(patients.map(|at| format!("00040{at:02},F\n")));
        home.write("patients.csv", format!("mrn,sex\n{}", rows.concat()));
        let study = "--key k.key --study heart";
        let plan = "--plan hipaa-limited-data-set";
        run(&format!("deid patients.csv {plan} {study} --out {month} {flags}"));
        let list = run(&format!("deliveries {study} --deletions {month}")).stdout;
        assert_eq!(list.lines().count(), 1 + gone);
    }
}

#[test]
fn without_a_named_study_a_second_recipient_is_refused() {
    let home = Home::new();
    let rows = (0..60).map(|n: usize| format!("P{},{}\n", 7100 + n, ["F", "M"][n % 2]));
    home.write("patients.csv", format!("patient_id,sex\n{}", String::from_iter(rows)));
    home.confirm(&["patients.csv"], "d.toml");
    let deliver = |out: &str, recipient: &str| {
        let run = ["deid", "patients.csv", "--schema", "d.toml", "--key", "k.key", "--out", out];
        home.run(&[&run[..], &["--recipient-name", recipient]].concat())
    };
    assert_eq!(deliver("a", "River University").code, Some(0));
    assert_eq!(deliver("b", "river  university.").code, Some(0));
    let refusal = deliver("c", "Harbour Insurance");
    assert!(
        refusal.stderr.contains("a study of its own") && !home.path("c").exists(),
        "{}",
        refusal.all()
    );
}
