//! Rules that are drafted from what a steward has confirmed for the doctor's page.

use medveil_schema::Schema;

use crate::Hospital;

const DICTIONARY: &str = "version = 3
    [[table]]
    file = 'people.csv'
    patient = 'id'
    columns = [{ name = 'id' }, { name = 'sex', kind = 'sex' }]
    [[table]]
    file = 'a.csv'
    patient = 'id'
    entries = 'context'
    confirmed-by = 'Lin'
    codes = { zt = { 1 = 'final', 9 = 'cancelled' } }
    columns = [
        { name = 'id', OK }, { name = 'no', key = 'no', OK }, { name = 'zt', type = 'number', OK },
        { name = 'sj', type = 'date', clinical-role = ['date'], OK },
    ]
    [[table]]
    file = 'b.csv'
    through = 'no'
    entries = 'mixed'
    confirmed-by = 'Lin'
    codes = { lb = { R = 'result', G = 'allergy' } }
    columns = [
        { name = 'no', key = 'no', OK }, { name = 'lb', OK },
        { name = 'mc', kind = 'drug', clinical-role = ['item-name'], OK },
        { name = 'jg', clinical-role = ['value'], OK },
        { name = 'sh', clinical-role = ['status'], OK },
    ]";

#[test]
fn only_facts_are_mapped_and_an_allergen_is_no_drug() {
    let text = DICTIONARY.replace("OK", "known-as = 'chart', confirmed-by = 'Lin'");
    let results = "no,lb,mc,jg,sh\nx,R,digoxin,3.1,已审核\nx,R,digoxin,3.2,Voided\n\
                   y,R,digoxin,1.1,Final\nz,R,digoxin,1.2,Final\nx,G,iohexol,,Final\n";
    let hospital = Hospital::new()
        .file("dictionary.toml", &text)
        .file(
            "data/a.csv",
            "id,no,zt,sj\nA1,x,1,2024-03-05\nA1,y,9,2024-03-06\nA1,z,7,2024-03-07\n",
        )
        .file("data/b.csv", results);
    let dictionary = Schema::from_toml(&text).unwrap();
    let draft = medveil_omop::draft(&dictionary, Some(&hospital.path("dictionary.toml")));
    assert!(!draft.contains("[[drug]]"), "{draft}");
    hospital.map_by(&draft).unwrap();
    let rows = hospital.columns("out/measurement.csv", "measurement_date value_as_number");
    assert_eq!(rows, ["2024-03-05,3.1"]);
}

#[test]
fn each_column_of_a_wide_table_gets_a_rule() {
    let wide = "file = 'a.csv'
        patient = 'id'
        entries = 'result'
        confirmed-by = 'Lin'
        columns = [
            { name = 'id', OK }, { name = 'sj', type = 'date', clinical-role = ['date'], OK },
            { name = 'weight', type = 'number', unit = 'kg', clinical-role = ['value'], OK },
            { name = 'pulse', type = 'number', clinical-role = ['value'], OK },
        ]";
    let (people, _) = DICTIONARY.split_once("file = 'a.csv'").unwrap();
    let text = [people, wide].concat().replace("OK", "known-as = 'chart', confirmed-by = 'Lin'");
    let hospital = Hospital::new()
        .file("dictionary.toml", &text)
        .file("data/a.csv", "id,sj,weight,pulse\nA1,2024-03-05,70,88\nA1,2024-03-06,71,\n");
    let dictionary = Schema::from_toml(&text).unwrap();
    let draft = medveil_omop::draft(&dictionary, Some(&hospital.path("dictionary.toml")));
    hospital.map_by(&draft).unwrap();
    let rows = hospital.columns("out/measurement.csv", "value_as_number unit_source_value");
    assert_eq!(rows, ["70,kg", "71,kg", "88,"]);
}
