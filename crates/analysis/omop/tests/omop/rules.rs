//! Tables, columns and SQL.

use crate::Hospital;

const DIAGNOSES: &str =
    "condition = [{ from = 'dx', person = 'id', date = 'day', code = 'code', system = 'ICD10' }]";

#[test]
fn rows_without_a_patient_or_a_date_are_counted() {
    let rows = "A1,2024/3/5,E11.900\nA1,2024年4月1日,I10.x00\nA2,2023-01-02 08:00,e119\n\
                A9,2024-01-01,I10\nA2,soon,I10\nA2,2024-01-01,\n";
    let hospital = Hospital::new().file("data/dx.csv", &format!("id,day,code\n{rows}"));
    let said = hospital.map(DIAGNOSES).unwrap();
    assert!(said.contains("3 rows (ICD10 3)\n  left out, without a known patient: 1\n"), "{said}");
    assert!(said.contains("left out, without a readable date: 1"), "{said}");
    assert_eq!(
        hospital.rows("condition_occurrence"),
        [
            "A1,2024-03-05,,0,E11.9,ICD10,",
            "A1,2024-04-01,,0,I10,ICD10,",
            "A2,2023-01-02,,0,E11.9,ICD10,"
        ]
    );
    assert_eq!(hospital.rows("observation_period")[0], "A1,2024-03-05,2024-04-01,32817");
    assert_eq!(hospital.rows("person")[0], "A1,1960-02-03,1960,8507,0,0,,");
}

#[test]
fn a_mapping_that_does_not_fit_its_source_names_the_cause() {
    let hospital = Hospital::new().file("data/dx.csv", "id,day,code\nA1,2024-03-05,I10\n");
    for (old, new, cause) in [
        ("code = 'code'", "code = 'icd'", "[[condition]] 1: `dx` has no column `icd`"),
        ("code = 'code'", "code = 'upper(icd)'", "no such column: icd"),
        ("code = 'code'", "code = 'code || random()'", "random"),
        ("from = 'dx'", "from = 'diagnoses'", "no table `diagnoses`"),
        ("date = 'day'", "date = 'code'", "1 of 1 rows would be left out, without a readable date"),
        ("date = 'day', ", "", "`date` is missing"),
        ("system = 'ICD10'", "system = 'ICD11'", "unknown code system"),
        ("system = 'ICD10'", "unit = 'code'", "this table has no `unit`"),
        ("condition =", "conditions =", "conditions"),
    ] {
        let error = hospital.map(&DIAGNOSES.replace(old, new)).unwrap_err();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn the_order_of_day_and_month_comes_from_the_dates_or_must_be_stated() {
    let hospital = Hospital::new().file("data/dx.csv", "id,day,code\nA1,03/04/2024,I10\n");
    assert!(hospital.map(DIAGNOSES).unwrap_err().contains("date-order"));
    hospital.map(&format!("date-order = 'month-first'\n{DIAGNOSES}")).unwrap();
    assert!(hospital.rows("condition_occurrence")[0].contains("2024-03-04"));

    let hospital = hospital.file("data/2025/dx.csv", "code,id,day\nI10,A2,25/01/2025\n");
    hospital.map(DIAGNOSES).unwrap();
    let rows = hospital.rows("condition_occurrence").join(" ");
    assert!(rows.contains("A1,2024-04-03") && rows.contains("A2,2025-01-25"), "{rows}");
}

#[test]
fn sql_joins_filters_and_computes_dates() {
    let hospital = Hospital::new()
        .file("data/stays.csv", "stay,id,admitted\n71,A1,2024-01-30\n72,A2,2024-06-01\n")
        .file(
            "data/labs.csv",
            "stay,minutes,test,result\n71,2880,4548-4,9.5\n72,9,4548-4,10.5\n72,30,718-7,7\n",
        );
    let rules = "[[measurement]]
        from = 'labs JOIN stays USING (stay)'
        where = 'minutes >= 10 AND result > 8'
        person = 'id'
        visit = 'stay'
        date = 'date(admitted) + minutes / 1440'
        code = 'test'
        system = 'LOINC'
        value = ['corrected', 'result']
        unit = \"'%'\"";
    hospital.map(rules).unwrap();
    assert_eq!(hospital.rows("measurement"), ["A1,2024-02-01,0,4548-4,LOINC,9.5,%,,A1/71,"]);
}

#[test]
fn a_test_with_a_column_of_its_own_has_rows_only_where_it_was_measured() {
    let hospital =
        Hospital::new().file("data/v.csv", "id,day,a1c\nA1,2024-01-02,7.1\nA2,2024-01-03,\n");
    let rule = r#"measurement = [
        { from = "v", person = "id", date = "day", code = "'4548-4'", system = "LOINC", value = "a1c" }]"#;
    assert!(hospital.map(rule).unwrap().contains("measurement: 1 rows (LOINC 1)\nobservation_p"));
}

#[test]
fn a_constant_that_spells_a_header_is_no_column() {
    let hospital = Hospital::new().file("data/v.csv", "id,day,hba1c\nA1,2024-01-02,7.1\n");
    for filter in ["", r#", where = "id <> ''""#] {
        let fields =
            r#"from = "v", person = "id", date = "day", code = "'hba1c'", value = "hba1c""#;
        hospital.map(&format!("measurement = [{{ {fields}{filter} }}]")).unwrap();
        let rows = hospital.rows("measurement");
        assert!(rows[0].contains(",local:hba1c,local,"), "{rows:?}");
    }
}

#[test]
fn words_and_identifying_results_do_not_reach_the_model() {
    let rows = "A1,2024-01-02,56799-0,,12 Elm Street\nA1,2024-01-02,X7,Home ZIP code,02155\n\
                A2,2024-01-02,,seen by Ysolde Vrabec,1\n";
    let hospital = Hospital::new().file("data/o.csv", &format!("id,day,code,name,result\n{rows}"));
    let rule = "observation = [{ from = 'o', person = 'id', date = 'day', code = 'code', \
                label = 'name', system = 'LOINC', value = 'result' }]";
    assert!(hospital.map(rule).unwrap().contains("since they identify a person: 2"));
    let rows = hospital.rows("observation").join(" ");
    assert!(["Elm", "2155", "Vrabec"].iter().all(|secret| !rows.contains(secret)), "{rows}");
    assert!(rows.contains(",local:X7,local,"));
}

#[test]
fn a_draft_maps_tables_and_columns_but_no_code() {
    let (mut people, mut labs) = (
        "patient_id,sex,birth_date\n".to_owned(),
        "patient_id,collected_date,item,value,unit\n".to_owned(),
    );
    for n in 10..28 {
        people += &format!("P00{n},{},19{}-03-{n}\n", ["F", "M"][n % 2], n + 40);
        labs +=
            &format!("P00{n},2024-05-{n},Glucose,5.{n},mmol/L\nP00{n},2024-06-{n},HbA1c,6.{n},%\n");
    }
    let hospital = Hospital::empty().file("data/people.csv", &people).file("data/labs.csv", &labs);
    let (declared, options) = Default::default();
    let scan =
        medveil_run::scan_extract(&[hospital.path("data")], &declared, options, &crate::job());
    let said = hospital.map_by(&medveil_omop::draft(&scan.unwrap().schema, None)).unwrap();
    assert!(
        said.starts_with("person: 18 rows\nmeasurement: 36 rows\n  without a standard code: 36"),
        "{said}"
    );
}

#[test]
fn a_patients_id_is_never_kept_as_a_code_or_a_unit() {
    let hospital =
        Hospital::empty().file("data/people.csv", "id,sex,born\nMRN704,F,1971-11-30\n").file(
            "data/labs.csv",
            "id,day,code,value,unit\nMRN704,2024-01-05,MRN704,1,g\n\
             MRN704,2024-01-05,NA,140,MRN704\n",
        );
    let rule = "measurement = [{ from = 'labs', person = 'id', date = 'day', code = 'code', \
                value = 'value', unit = 'unit' }]";
    hospital.map(rule).unwrap();
    let rows =
        ["MRN704,2024-01-05,0,local,local,1,g,,,", "MRN704,2024-01-05,0,local:NA,local,140,,,,"];
    assert_eq!(hospital.rows("measurement"), rows);
}

#[test]
fn a_questionnaire_does_not_repeat_the_race_that_a_plan_generalises() {
    let answers = "id,day,code,value\nA1,2024-01-05,32624-9,Asian\nA1,2024-01-05,56051-6,Yes\n";
    let hospital = Hospital::new().file("data/answers.csv", answers);
    let rule = "observation = [{ from = 'answers', person = 'id', date = 'day', code = 'code', \
                system = 'LOINC', value = 'value' }]";
    assert!(hospital.map(rule).unwrap().contains("since they identify a person: 2"));
    let rows = ["A1,2024-01-05,0,32624-9,LOINC,,,,", "A1,2024-01-05,0,56051-6,LOINC,,,,"];
    assert_eq!(hospital.rows("observation"), rows);
}
