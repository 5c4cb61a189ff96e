//! Columns that give back an age or a birth.

use medveil_math::PortableMath;
use medveil_report::Verdict;

use super::{COHORT, SAFE_HARBOR, adults, age, day, draw, found, id, sex, stated, table};
use crate::study_record::{Hospital, Input, warnings};

fn power(base: f64, exponent: f64) -> f64 {
    (base.portable_ln() * exponent).portable_exp()
}

/// The CKD-EPI equation of 2021, for creatinine in µmol/L.
fn egfr(patient: u32, creatinine: u32) -> f64 {
    let (knot, below, factor) =
        if sex(patient) == "F" { (0.7, -0.241, 1.012) } else { (0.9, -0.302, 1.0) };
    let ratio = f64::from(creatinine) / 88.4 / knot;
    142.0
        * factor
        * power(ratio, if ratio < 1.0 { below } else { -1.2 })
        * power(0.9938, age(patient).into())
}

fn kidneys(range: u32, decimals: usize) -> [Input; 2] {
    let labs = table("labs.csv", "sodium,creatinine,egfr", 0..150, |at| {
        let creatinine = 45 + draw(at, 2, range);
        format!("{},{creatinine},{:.decimals$}", 130 + draw(at, 3, 20), egfr(at, creatinine))
    });
    [adults(0..150), labs]
}

fn derived_columns(files: &[Input]) -> Vec<String> {
    let schema = Hospital::new().draft("a", files, SAFE_HARBOR).released.receipt.schema().unwrap();
    let columns = schema.tables().iter().flat_map(|table| &table.columns);
    columns.filter(|column| column.is_derived()).map(|column| column.name.clone()).collect()
}

#[test]
fn egfr_is_found_across_tables_also_if_rounded_or_of_kidney_patients() {
    for (range, decimals) in [(80, 1), (80, 0), (600, 1)] {
        assert_eq!(derived_columns(&kidneys(range, decimals)), ["egfr"], "{range} {decimals}");
    }
}

#[test]
fn egfr_alone_is_emptied_among_the_items_of_a_long_table() {
    let mut text = String::from("patient_id,test_date,test_name,result\n");
    for (at, visit) in (0..150).flat_map(|at| [(at, 0), (at, 1)]) {
        let creatinine = 45 + draw(at, 2 + visit, 80);
        let row = format!("{},{}", id(at), day(draw(at, 4 + visit, 300)));
        text += &format!("{row},Creatinine,{creatinine}\n{row},eGFR,{:.1}\n", egfr(at, creatinine));
    }
    let files = [adults(0..150), ("labs.csv", text)];
    let hospital = Hospital::new();
    let outcome = hospital.describe_and_release("a", &files, COHORT, "").unwrap();
    hospital.prove("a");
    assert!(warnings(&outcome.released, "derived-columns").contains("labs.result[eGFR]: emptied"));
    assert!(stated(&outcome) <= 0.2);
    let text = std::fs::read_to_string(hospital.path("a/labs.csv")).unwrap();
    assert_eq!([",eGFR,\n", ",Creatinine,\n"].map(|end| text.matches(end).count()), [300, 0]);
}

#[test]
fn a_formula_is_found_although_a_fifth_of_the_results_depart_from_it() {
    let labs = table("labs.csv", "creatinine,egfr", 0..120, |at| {
        let creatinine = f64::from(45 + draw(at, 2, 80));
        let mdrd = 175.0 * power(creatinine / 88.4, -1.154) * power(age(at).into(), -0.203);
        let percent = if at.is_multiple_of(5) { 60 + draw(at, 3, 80) } else { 100 };
        format!("{creatinine},{:.1}", mdrd * f64::from(percent) / 100.0)
    });
    assert_eq!(derived_columns(&[adults(0..120), labs]), ["egfr"]);
}

#[test]
fn a_score_of_three_other_results_is_found() {
    let labs = table("labs.csv", "ast,alt,platelets,score", 0..200, |at| {
        let [ast, alt, platelets] = [(2, 15), (3, 12), (4, 150)]
            .map(|(topic, least)| f64::from(least + draw(at, topic, 2 * least)));
        format!("{ast},{alt},{platelets},{:.2}", f64::from(age(at)) * ast / platelets / alt.sqrt())
    });
    assert_eq!(derived_columns(&[adults(0..200), labs]), ["score"]);
}

#[test]
fn results_that_only_rise_with_age_are_not_derived() {
    let header = Vec::from_iter((0..20).map(|test| format!("result_{test}"))).join(",");
    for patients in [45, 300] {
        let labs = table("labs.csv", &header, 0..patients, |at| {
            Vec::from_iter((2..22).map(|test| format!("{}.5", age(at) + draw(at, test, 60))))
                .join(",")
        });
        assert!(derived_columns(&[adults(0..patients), labs]).is_empty());
    }
}

#[test]
fn a_score_that_gives_the_age_is_emptied_unless_it_is_overruled() {
    let files = kidneys(80, 1);
    let release = |setting: &str| {
        let hospital = Hospital::new();
        let entry = format!(
            "columns = [{{ name = 'egfr', type = 'number', known-as = 'chart', \
             confirmed-by = 'Lin', {setting} }}]"
        );
        let outcome = hospital.describe_and_release("a", &files, COHORT, &entry).unwrap();
        hospital.prove("a");
        (outcome, hospital.rows("a/labs.csv", &[2, 3]) == hospital.rows("a.in/labs.csv", &[2, 3]))
    };
    let (emptied, is_unchanged) = release("remove = false");
    assert!(warnings(&emptied.released, "derived-columns").contains("labs.egfr: emptied"));
    assert!(!is_unchanged && stated(&emptied) <= 0.2);
    assert!(stated(&release("remove = true").0) <= 0.2);

    let (overruled, is_unchanged) = release("overruled = 'the outcome of the study'");
    assert!(stated(&overruled) >= found((0..150).map(|at| (sex(at), age(at)))) - 0.02);
    assert!(is_unchanged && overruled.released.report.verdict == Verdict::Breached);

    let (denied, _) = release("derived-from = []");
    assert!(warnings(&denied.released, "derived-columns").contains("does not count"));
}

#[test]
fn a_birth_stay_and_a_closing_day_give_back_the_birth() {
    let babies = table("babies.csv", "sex,birth_date,admit_date,followup_end_date", 0..200, |at| {
        let birth = day(draw(at, 2, 1000));
        format!("{},{birth},{birth},{}", sex(at), day(1400))
    });
    // A draft leaves out the closing day, until somebody has decided about it.
    let entry = "columns = [{ name = 'followup_end_date', type = 'date', kind = 'event-date', \
                 known-as = 'chart', confirmed-by = 'Lin' }]";
    let refusal =
        Hospital::new().describe_and_release("a", &[babies], COHORT, entry).err().unwrap();
    assert!(refusal.contains("babies.admit_date"), "{refusal}");
}

#[test]
fn classes_start_again_from_k_once_a_telling_column_has_gone() {
    let traits = |at| {
        let race = ["white", "black", "asian"][draw(at, 2, 3) as usize];
        let marriage = ["single", "married", "divorced", "widowed"][draw(at, 3, 4) as usize];
        format!("{},{},{race},{marriage}", sex(at), age(at) / 6 * 6)
    };
    let mut facts = String::from("patient_id,concept\n");
    for at in 0..300 {
        facts.extend(traits(at).split(',').map(|value| format!("{},Q{value}\n", id(at))));
    }
    let files = [
        table("patients.csv", "sex,age,race,marital_status", 0..300, traits),
        ("facts.csv", facts),
    ];
    let entry = "columns = [{ name = 'concept', type = 'code', reviewed = true }]";
    let hospital = Hospital::new();
    hospital.describe_and_release("a", &files, COHORT, entry).unwrap();
    assert_eq!(hospital.rows("a/facts.csv", &[1]).len(), 1);
    let classes = hospital.rows("a/patients.csv", &[1, 2, 3, 4]).len();
    assert!(classes >= 15, "{classes}");
}
