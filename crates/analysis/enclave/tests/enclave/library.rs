//! The host makes the library's tables, and trusts nothing that a script says of them.

use medveil_enclave::check::{Block, Checked, rows, screen};
use medveil_enclave::{Outcome, Status, figure};
use medveil_sandbox::{Finished, Output};
use medveil_words::Language;

use crate::hospital::{Hospital, Host, approve, code, history, pseudonym, tables};

/// A file of rows. `head` has its kind, and its roles and names after the patient's.
fn record(
    head: [&str; 3],
    patients: impl IntoIterator<Item = u64>,
    cells: impl Fn(u64) -> String,
) -> String {
    let [kind, roles, names] = head;
    let rows =
        String::from_iter(patients.into_iter().map(|n| format!("{},{}\n", pseudonym(n), cells(n))));
    let references = ",".repeat(roles.split(',').count());
    format!("medveil-rows/1,{kind}\npatient,{roles}\npatient,{names}\n{references}\n{rows}")
}

fn made(files: &[(&str, &str)]) -> Vec<Checked> {
    let output =
        |(name, text): &(&str, &str)| Output { name: (*name).into(), content: Ok((*text).into()) };
    let run = Finished {
        outcome: Outcome::Completed,
        log: Vec::new(),
        outputs: files.iter().map(output).collect(),
    };
    let folder = tempfile::tempdir().unwrap();
    screen(run, &tables(), &Hospital::new(), &history(folder.path())).unwrap()
}

fn table(text: &str) -> Checked {
    made(&[("a.rows", text)]).remove(0)
}

fn text(output: &Checked) -> &str {
    output.content.as_deref().unwrap_or_else(|_| panic!("{:?}", output.obstacle()))
}

/// The first cell of each row, with that under a header.
fn column(output: &Checked, name: &str) -> Vec<String> {
    let rows = rows("a.csv", text(output)).unwrap();
    let at = rows[0].iter().position(|own| own == name).unwrap();
    rows[1..].iter().map(|row| format!("{} {}", row[0], row[at])).collect()
}

fn sex(n: u64) -> String {
    ["F", "M"][n as usize % 2].to_owned()
}

const BY_SEX: [&str; 3] = ["table", "group", "sex"];

#[test]
fn a_table_of_true_rows_is_checked_and_has_no_mark() {
    let output = table(&record(BY_SEX, 0..100, sex));
    assert_eq!(column(&output, "patients"), ["(all) 100", "F 50", "M 50"]);
    assert!(output.computed.is_some() && output.derivation().is_none());
    assert!(output.warnings().is_empty() && !output.marked_lines().contains(&true));
}

#[test]
fn a_forged_record_is_never_checked() {
    let honest = record(BY_SEX, 0..100, sex);
    for forged in [
        record(BY_SEX, (0..3).chain(7000..7100), sex),
        honest.replace("rows/1", "rows/2"),
        honest.replace("patient,group", "group,patient"),
        honest.replace("table", "flow"),
        honest.replace("group", "number"),
        format!("{honest}{},F,F\n", pseudonym(1)),
        "sex,patients,records,hidden\nF,50,50,\n".to_owned(),
    ] {
        let output = table(&forged);
        assert!(output.computed.is_none() && output.content == Err(Block::Rows), "{forged:.80}");
    }

    // Neither the look of the host's table nor its name makes a file the host's.
    let copy = text(&table(&honest)).to_owned();
    assert!(made(&[("a.csv", &copy)])[0].computed.is_none());
    let both = made(&[("a.csv", "sex,patients\nF,77\n"), ("a.rows", &honest)]);
    assert_eq!((text(&both[0]), &both[1].content), (&*copy, &Err(Block::Twice)));

    let labelled = table(&record(BY_SEX, 0..100, |n| pseudonym(n % 2)));
    assert!(labelled.computed.is_none() && labelled.content == Err(Block::Pseudonym));
}

#[test]
fn repeated_rows_count_one_patient_and_changed_values_are_named() {
    let repeated = table(&record(BY_SEX, [0, 1, 2].repeat(50), sex));
    assert!(
        !text(&repeated).contains(|letter: char| letter.is_ascii_digit()),
        "{}",
        text(&repeated)
    );
    let swapped = table(&record(BY_SEX, 0..100, |n| sex(n + u64::from(n == 7))));
    assert_eq!(swapped.computed.unwrap().derived, ["sex"]);
}

#[test]
fn a_small_count_follows_neither_from_its_total_nor_from_another_table() {
    let group = |n| {
        if n == 0 {
            "rare"
        } else if n < 60 {
            "NA"
        } else {
            "250.0"
        }
        .to_owned()
    };
    let output = table(&record(["table", "group", "code"], 0..200, group));
    let shown = column(&output, "patients");
    assert!(
        shown.contains(&"250.0 140".to_owned()) && !text(&output).contains("rare"),
        "{shown:?}"
    );
    assert!(
        !(shown.contains(&"NA 59".to_owned()) && shown.contains(&"(all) 200".to_owned())),
        "{shown:?}"
    );

    let two =
        made(&[("a.rows", &record(BY_SEX, 0..100, sex)), ("b.rows", &record(BY_SEX, 0..99, sex))]);
    assert!(text(&two[1]).starts_with("withheld\n"), "hidden cells would show the sex of the last");
}

#[test]
fn a_sum_that_two_patients_dominate_is_hidden() {
    let cost = |n: u64| if n < 2 { 48_000 - n } else { 10 + n }.to_string();
    let output = table(&record(["table", "number", "charge"], 0..60, cost));
    assert!(text(&output).contains("dominated"), "{}", text(&output));
}

#[test]
fn a_model_equals_its_closed_form_and_one_with_too_few_patients_is_withheld() {
    let head = ["logistic", "outcome,category", "died,sex"];
    let cells = |n: u64| format!("{},{}", u8::from(n / 2 % 10 < [2, 5][n as usize % 2]), sex(n));
    let output = table(&record(head, 0..400, cells));
    let ratio = column(&output, "ratio").pop().unwrap();
    assert!(
        (ratio.strip_prefix("sex ").unwrap().parse::<f64>().unwrap() - 4.0).abs() < 1e-6,
        "{ratio}"
    );
    assert!(text(&output).contains("sex,M,F,") && output.warnings().is_empty());
    assert!(figure::draw("a.csv", text(&output)).unwrap().to_svg(Language::En).contains("sex: M"));

    let coded = table(&record(head, 0..400, |n| format!("{},{}", 1 + n % 3 % 2, sex(n))));
    assert!(coded.obstacle().unwrap().en.contains("`died` must be true or 1"));

    let line = ["linear", "outcome,number,number", "y,x,z"];
    let few = table(&record(line, 0..12, |n| format!("{},{n},{}", n * n % 7, n * 5 % 11)));
    assert!(text(&few).starts_with("withheld\n"), "{}", text(&few));
}

#[test]
fn a_flow_chart_joins_steps_that_exclude_a_few() {
    let flow = |sizes: [u64; 4]| {
        let head = record(["flow,All,Adults,Measured,Followed", "step", "step"], [], sex);
        let rows = (1..)
            .zip(sizes)
            .flat_map(|(step, size)| (0..size).map(move |n| format!("{},{step}\n", pseudonym(n))));
        table(&(head + &String::from_iter(rows)))
    };
    let header = "step,patients,excluded\n";
    assert_eq!(
        text(&flow([300, 250, 247, 200])),
        format!("{header}All,300,\nAdults; Measured,247,53\nFollowed,200,47\n")
    );
    assert_eq!(
        text(&flow([300, 300, 296, 293])),
        format!("{header}All; Adults; Measured; Followed,293,\n")
    );
    assert!(text(&flow([300, 250, 100, 4])).starts_with("withheld\n"));
    assert_eq!(flow([300, 250, 260, 200]).content, Err(Block::Rows));
}

#[test]
fn a_figure_holds_only_its_table_s_text_and_in_one_language() {
    let picture = figure::draw("a.csv", "x:<Month>,y,group\n1,5,<script>\n2,6,<script>\n").unwrap();
    let picture = picture.to_svg(Language::En);
    assert!(
        picture.contains("&lt;script&gt;")
            && picture.contains("&lt;Month&gt;")
            && !picture.contains("<script")
    );
    let forest = figure::draw("a.csv", "term,ratio,lower,upper\nage,2,1,4\n").unwrap();
    assert!(
        forest.to_svg(Language::En).is_ascii() && !forest.to_svg(Language::Zh).contains("effect")
    );
    for text in
        ["x,y\n", "x,y\n1,NaN\n", "x,y\n1\n", "term,ratio,lower,upper\na,0,0,0\n", "a,b\n1,2\n"]
    {
        assert!(figure::draw("a.csv", text).is_none(), "{text}");
    }
}

const IN_R: &str = "source('hosted.R'); p <- read_table('patients'); v <- read_table('visits')
stopifnot(is.numeric(p$weight), inherits(v$came, 'Date'))
p$heavy <- p$weight > 70; p$years <- as.numeric(p$born - as.Date('1900-01-01')) / 365
table_one('a', p, c('weight', 'years'), by = 'sex', median = 'weight')
model_table('b', p[!is.na(p$weight), ], 'heavy', c('sex', 'years'), 'logistic')
flow_chart('c', list(All = p, Weighed = p[!is.na(p$weight), ]))";

const IN_PYTHON: &str =
    "from hosted import *; from datetime import date; p = read_table('patients')
for row in p:
    row['heavy'] = None if row['weight'] is None else row['weight'] > 70
    row['years'] = row['born'] and (row['born'] - date(1900, 1, 1)).days / 365
weighed = [row for row in p if row['weight'] is not None]
table_one('a', p, ['weight', 'years'], by='sex', median=['weight'])
model_table('b', weighed, 'heavy', ['sex', 'years'], 'logistic')
flow_chart('c', {'All': p, 'Weighed': weighed})";

#[test]
#[ignore = "needs a sandbox"]
fn both_libraries_give_the_same_tables_which_leave_with_their_figures() {
    let host = Host::new();
    let runs = [host.run("main.R", IN_R), host.run("main.py", IN_PYTHON)];
    let [r, python] = runs.map(|run| host.study.held(&host.reviewers[0], run).unwrap());
    assert!(r.outputs.len() == 3 && r.outputs.iter().all(|output| output.computed.is_some()));
    assert_eq!(r.unblocked(), python.unblocked());
    assert_eq!(r.outputs[1].computed.as_ref().unwrap().derived, ["heavy", "years"]);

    for reviewer in &host.reviewers {
        host.study.review(reviewer, runs[0], approve(&["a.csv", "c.csv"])).unwrap();
    }
    let results = host.study.results(runs[0]).unwrap();
    assert_eq!(
        Vec::from_iter(results.keys().filter(|path| path.ends_with(".svg"))),
        ["figures/c.svg", "patients.svg"]
    );
    assert_eq!(host.study.submission(runs[0]).unwrap().withheld(&results), ["b.csv"]);
    assert!(results["report.html"].contains("the records of about 600 patients"));
    assert_eq!(host.study.held(&host.reviewers[0], runs[1]).unwrap().uncompared_runs, [runs[0]]);

    // The pseudonyms of another load would be new, but the history knows the patients.
    host.study.withdraw(&["MRN5".to_owned()]).unwrap();
    let again = host.study.held(&host.reviewers[0], host.run("main.R", IN_R)).unwrap();
    assert!(again.unblocked()["a.csv"].starts_with("withheld\n"));
}

#[test]
#[ignore = "needs a sandbox"]
fn an_author_cancels_a_run_at_any_step_and_nobody_else_does() {
    let host = Host::new();
    let held = host.run("main.py", "open('output/a.txt', 'w').write('n')");
    host.study.review(&host.reviewers[0], held, approve(&["a.txt"])).unwrap();
    let waiting = host.submit("main.py", "print(1)");
    for run in [held, waiting] {
        assert_eq!(code(host.study.cancel(&host.reviewers[0], run)), "enclave.state");
        assert_eq!(host.study.cancel(&host.author, run).unwrap().status, Status::Cancelled);
    }
    assert!(host.study.run_next(&false.into()).unwrap().is_none());
    assert_eq!(
        code(host.study.review(&host.reviewers[1], held, approve(&["a.txt"]))),
        "enclave.state"
    );
}

#[test]
fn table_one_is_shown_with_a_column_for_each_group() {
    let head = ["table-one", "group,category,number", "sex,arm,score"];
    let output = table(&record(head, 0..120, |n| format!("{},{},{}.5", sex(n), n % 3, n % 40)));
    let page = medveil_enclave::report::file("a.csv", text(&output), false).into_string();
    assert!(page.contains("<td>arm: 1</td><td>40 (33.3 %)</td><td>20 (33.3 %)</td>"), "{page}");
    assert!(page.contains("<td>score</td><td>20.0 ± 11.6</td>"), "{page}");
}
