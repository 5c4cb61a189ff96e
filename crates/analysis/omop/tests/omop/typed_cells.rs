//! SQL computes only with what is a number or a date.

use crate::Hospital;

/// The results that a rule with these further lines makes, and its summary.
fn results(lines: &str) -> (String, String) {
    let labs = "id;day;code;result;status;flag\nA1;05/03/2024;X1;7,7;;\n\
                A1;06/04/2024;X1;12;void;1\nA1;07/05/2024;X1;haemolysed;final;0\n";
    let hospital = Hospital::new().file("data/labs.csv", labs);
    let said = hospital.map(&format!(
        "decimal-comma = true\ndate-order = 'day-first'\n[[measurement]]\nfrom = 'labs'\n\
         person = 'id'\ndate = 'day'\ncode = 'code'\n{lines}"
    ));
    let said = said.unwrap();
    (hospital.columns("out/measurement.csv", "value_as_number").join(" "), said)
}

#[test]
fn a_word_never_becomes_a_number() {
    for (sql, expected) in [
        ("result * 18", "138.6 216"),
        ("labs.result / 100 + 1", "1.077 1.12"),
        ("-trim(result)", "-7.7 -12"),
        ("round(result)", "8 12"),
        ("max(result, 1e+1)", "10 12"),
        ("CAST(result AS REAL)", "7.7 12"),
        ("printf('%.1f', result)", "7.7 12"),
        ("2 * CASE WHEN flag = 1 THEN 1 ELSE [result] END -- twice", "15.4 2"),
    ] {
        let (found, said) = results(&format!("value = \"{sql}\""));
        assert_eq!(found, expected, "{sql}");
        assert!(said.contains("labs: 3 = 2 mapped + 1 unreadable"), "{sql}: {said}");
    }
}

#[test]
fn a_filter_compares_numbers_dates_and_empty_cells_as_such() {
    for (sql, expected, balance) in [
        ("status <> 'void'", "7.7 ", "2 mapped + 1 filtered"),
        ("lower(status) NOT IN ('void', 'final')", "7.7", "1 mapped + 2 filtered"),
        ("NOT (flag = 1)", "7.7 ", "2 mapped + 1 filtered"),
        ("status <> ''", "12 ", "2 mapped + 1 filtered"),
        ("status IS NULL", "7.7", "1 mapped + 2 filtered"),
        ("result > 8", "12", "1 mapped + 1 filtered + 1 unreadable"),
        ("result NOT BETWEEN 7.5 AND 8", "12", "1 mapped + 1 filtered + 1 unreadable"),
        ("day < '2024-04-01'", "7.7", "1 mapped + 2 filtered"),
        ("month(day + 30) = 5", "12", "1 mapped + 2 filtered"),
    ] {
        let (found, said) = results(&format!("value = 'result'\nwhere = \"{sql}\""));
        assert_eq!(found, expected, "{sql}");
        assert!(said.contains(balance) && said.contains("of [[measurement]] 1"), "{sql}: {said}");
    }
}

#[test]
fn a_computed_date_follows_the_order_of_the_source() {
    let stays = "id,admitted,days\nA1,05/03/2024,4\nA2,25/03/2024,several\n";
    let hospital = Hospital::new().file("data/stays.csv", stays);
    let rule = "visit = [{ from = 'stays', person = 'id', date = 'date(admitted)', \
                end = 'admitted + days' }]";
    assert!(hospital.map(rule).unwrap().contains("with an unreadable end date: 1"));
    assert!(hospital.rows("visit_occurrence")[0].starts_with("A1,2024-03-05,2024-03-09,"));
}

#[test]
fn a_spreadsheets_serial_number_is_a_date_only_if_the_rule_says_so() {
    let hospital = Hospital::new().file("data/stays.csv", "id,day,ward\nA1,45313,north\n");
    let rule = "visit = [{ from = 'stays', person = 'id', date = 'day + 1' }]";
    assert!(hospital.map(rule).unwrap_err().contains("without a readable date"));
    hospital.map(&rule.replace("day +", "date(day) +")).unwrap();
    assert!(hospital.rows("visit_occurrence")[0].starts_with("A1,2024-01-23,"));
}
