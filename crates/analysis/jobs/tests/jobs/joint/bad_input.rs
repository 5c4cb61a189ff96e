//! Questions that have no answer get a named error, alike at one hospital and over several.

use super::*;

/// 600 patients. `odd` has the first one's amount in the column of that name.
fn hospitals(odd: &str) -> Hospitals {
    let row = |n: usize| {
        let odd = if n == 0 { odd.to_owned() } else { (n % 50).to_string() };
        (n % 3, format!("P{n:07},{},{},{},{odd}", ["A", "B"][n % 2], n % 37, n % 41))
    };
    Hospitals::new("patient_id,ward,a,b,odd", (0..600).map(row))
}

/// The errors of the first hospital alone, and of all three.
fn errors(hospitals: &Hospitals, question: &Question) -> [String; 2] {
    let joint = || hospitals.tables(0, question).and_then(|_| hospitals.ask(question));
    [hospitals.ask_alone(0, question), joint()].map(|answer| answer.err().unwrap().to_string())
}

const LINE: &str = "outcome = { column = \"odd\" }\npredictors = [{ column = \"a\" }]";

#[test]
fn unknown_columns_wrong_types_small_cohorts_and_endless_groups_are_named() {
    let hospitals = hospitals("0");
    let (nobody, few) = (
        r#"[{ column = "ward", is = "Z" }]"#,
        r#"[{ column = "odd", below = 1 }, { column = "a", below = 20 }]"#,
    );
    for (kind, parts, expected) in [
        ("table", r#"by = [{ column = "wards" }]"#, "no column `wards`; did you mean `ward`?"),
        ("table", r#"measure = [{ column = "ward" }]"#, "column `ward` has no numbers"),
        ("table", r#"by = [{ column = "ward", period = "year" }]"#, "column `ward` has no days"),
        ("regression", format!("{LINE}\nwhere = {nobody}").as_str(), "too few patients"),
        ("regression", format!("{LINE}\nwhere = {few}").as_str(), "too few patients"),
        (
            "table",
            r#"by = [{ column = "a" }, { column = "b" }, { column = "odd" }]"#,
            "at most 4096 are allowed",
        ),
    ] {
        let errors = errors(&hospitals, &question(kind, &[parts]));
        assert!(errors.iter().all(|error| error.contains(expected)), "{parts}: {errors:?}");
    }
    // A table has an answer for them, which says no more than its rules allow.
    let cell = |of| {
        let answer = hospitals.ask(&question("table", &[&format!("where = {of}")])).unwrap();
        json(&answer)["cells"][0].take()
    };
    assert!(cell(nobody)["hidden"] == "few" && cell(few)["hidden"] == "few");
}

#[test]
fn an_amount_that_overflows_is_named_and_one_that_is_no_number_is_missing() {
    let mean = question("table", &[r#"measure = [{ column = "odd" }]"#]);
    let giant = hospitals("9e18");
    let fitted = giant.ask(&question("regression", &[LINE])).err().unwrap().to_string();
    for error in errors(&giant, &mean).into_iter().chain([fitted]) {
        assert!(error.contains("too large to be added up"), "{error}");
    }
    let expected = json(&hospitals("").ask(&mean).unwrap());
    for odd in ["NaN", "inf", "1e400", "-Infinity", "#DIV/0!"] {
        assert_eq!(json(&hospitals(odd).ask(&mean).unwrap()), expected, "{odd}");
    }
}

#[test]
fn records_beyond_the_memory_are_refused_and_those_that_do_not_count_take_none() {
    let rows = (0..20_000).map(|n| (0, format!("P{n:07},{}", if n < 100 { "A" } else { "B" })));
    let hospitals = Hospitals::new("patient_id,ward", rows);
    let job = Job {
        threads: NonZeroUsize::MIN,
        memory: 64 << 10,
        max_record: 1 << 10,
        progress: &|_| (),
        cancelled: &AtomicBool::new(false),
        hints: Hints::default(),
    };
    let read =
        |parts| medveil_jobs::read(&question("table", parts), &[hospitals.path("h", 0)], &job);
    assert!(matches!(read(&[]), Err(JobError::Memory { megabytes: 1 })));
    let tables = read(&[r#"where = [{ column = "ward", is = "a" }]"#]).unwrap();
    let sizes = tables[0].columns.iter().map(|(_, of)| (of.rows(), of.labels.len()));
    assert_eq!(sizes.collect::<Vec<_>>(), [(100, 100), (100, 2)]);
}
