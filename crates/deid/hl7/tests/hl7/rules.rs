//! Tests how rules treat messages.

use medveil_hl7::{Executor, RuleFault};

use crate::common::{job, plan, run, study, text};

const KEEP: &str = "unmatched = \"keep\"";

fn message(lines: &str) -> String {
    format!("MSH|^~\\&|LAB|H|||20240105||ADT^A01|7|P|2.5\r{lines}\r")
}

/// The remainder of one segment.
fn left(plan: &medveil_deid_core::plan::Plan, segment: &str) -> String {
    let out = text(plan, &message(segment));
    out.split('\r').nth(1).unwrap_or_default().to_owned()
}

#[test]
fn a_rule_is_for_its_field_component_or_subcomponent() {
    let pid = "PID|1||9^^^H^MR||DOE&van^JANE^Q||19800102|F";
    for (rule, expected) in [
        // A required field gets the null value.
        ("PID-5", "PID|1||9^^^H^MR||\"\"||19800102|F"),
        ("PID-5.2", "PID|1||9^^^H^MR||DOE&van^^Q||19800102|F"),
        ("PID-5.3", "PID|1||9^^^H^MR||DOE&van^JANE||19800102|F"),
        ("PID-5.1.2", "PID|1||9^^^H^MR||DOE^JANE^Q||19800102|F"),
        ("PID-3.4", "PID|1||9^^^^MR||DOE&van^JANE^Q||19800102|F"),
        // The number of the segment reveals nothing about a person.
        ("PID", "PID|1||\"\"||\"\"|||"),
    ] {
        let plan = plan(KEEP, &[(&format!("hl7 = \"{rule}\""), "\"redact\"")]);
        assert_eq!(left(&plan, pid), expected, "{rule}");
    }
}

#[test]
fn a_plan_for_more_places_than_any_system_has_is_refused() {
    let letters = || ('A'..='Z').flat_map(|a| ('A'..='Z').map(move |b| format!("Z{a}{b}")));
    let segments: Vec<String> = letters().map(|name| format!("hl7 = \"{name}-1\"")).collect();
    let whole = letters().take(70);
    let fields: Vec<String> = whole
        .flat_map(|name| [format!("hl7 = \"{name}\""), format!("hl7 = \"{name}-999\"")])
        .collect();
    for matchers in [segments, fields] {
        let rules: Vec<(&str, &str)> =
            matchers.iter().map(|matcher| (matcher.as_str(), "\"keep\"")).collect();
        let fault = Executor::new(&plan("", &rules), &study(), None).err().unwrap();
        assert_eq!((fault.rule, fault.fault), (rules.len() - 1, RuleFault::TooMany));
    }
}

#[test]
fn what_no_rule_names_and_nobody_knows_is_dropped() {
    let plan = plan("", &[("hl7 = \"PID-8\"", "\"keep\""), ("hl7 = \"ZPI-2\"", "\"keep\"")]);
    let input = message("PID|1||9||DOE^JANE||1980|F^Female^X\rZPI|a|b|c^d\rZZZ|x|y\rXYZ|1");
    let out = text(&plan, &input);
    // Required fields get constants.
    let expected = [
        r#"MSH|^~\&|||||19000101000000||ADT^A01|""|P|2.5"#,
        r#"PID|1||""||""|||F^Female^X"#,
        "ZPI||b|",
    ];
    assert_eq!(out, expected.join("\r") + "\r");
}

#[test]
fn a_rule_for_a_field_leaves_what_stands_beside_its_value_to_others() {
    let number = ("hl7 = \"PID-3\"", "{ mask = { keep-first = 1 } }");
    assert_eq!(
        left(&plan(KEEP, &[number]), "PID|1||1234^^^H&1.2&ISO^MR"),
        "PID|1||1***^^^H&1.2&ISO^MR"
    );
    assert_eq!(left(&plan("", &[number]), "PID|1||1234^^^H&1.2&ISO^MR"), "PID|1||1***");
}

#[test]
fn what_described_a_value_goes_with_it() {
    let plan = plan("", &[("kind = \"measure\"", "\"keep\""), ("kind = \"phone\"", "\"redact\"")]);
    let pid = "PID|1||||||||||||555-1^PRN^PH~555-2^PRN^PH|555-3^WPN";
    assert_eq!(left(&plan, pid), "PID|1|||||||||||||");
}

#[test]
fn numbers_are_what_their_type_says() {
    let plan = plan(KEEP, &[("kind = \"social-security-number\"", "\"redact\"")]);
    assert_eq!(left(&plan, "PID|1||9^^^H^MR~123456789^^^US^SS~8"), "PID|1||9^^^H^MR~~8");
    assert_eq!(left(&plan, "PID|1||9~1^^^US^SS"), "PID|1||9");
}

#[test]
fn results_are_what_obx_2_says() {
    let rules = [("kind = \"laboratory-value\"", "\"keep\""), ("kind = \"measure\"", "\"keep\"")];
    let plan = plan("", &rules);
    for (before, after) in [
        ("OBX|1|NM|1554-5^GLUCOSE^LN||182|mg/dl", "OBX|1|NM|1554-5^GLUCOSE^LN||182|mg/dl"),
        ("OBX|1|TX|8251-1^^LN||seen by Dr. Roe", "OBX|1|TX|8251-1^^LN||"),
        ("OBX|1|CWE|1^^L||A^typed^L~^typed by somebody", "OBX|1|CWE|1^^L||A^typed^L"),
        ("OBX|1||1^^L||182", "OBX|1||1^^L||"),
        ("OBX|1|XX|1^^L||182", "OBX|1|XX|1^^L||"),
        ("OBX|1|ED|1^^L||^application^pdf^Base64^JVBER", "OBX|1|ED|1^^L||"),
    ] {
        assert_eq!(left(&plan, before), after);
    }
}

#[test]
fn dates_move_by_the_patient_and_stay_dates_of_hl7() {
    let shift = plan(KEEP, &[("kind = \"event-date\"", "\"shift-date\"")]);
    let moved =
        |pid: &str, at: &str| left(&shift, &format!("PID|1||{pid}\rPV1|1{}{at}", "|".repeat(43)));
    let whole =
        text(&shift, &message(&format!("PID|1||A\rPV1|1{}202401051011+0800", "|".repeat(43))));
    let visit = whole.split('\r').nth(2).unwrap().rsplit('|').next().unwrap();
    let sent = whole.split('|').nth(6).unwrap();
    assert_eq!(visit, format!("{sent}1011+0800"), "both moved by the same days");
    assert_ne!(sent, "20240105");
    assert_eq!(moved("A", ""), "PID|1||A");

    let year =
        plan(KEEP, &[("kind = \"birth-date\"", "{ generalize = { to = \"year\", top = 90 } }")]);
    assert_eq!(left(&year, "PID|1||||||198001021015"), "PID|1||||||1980");
    assert_eq!(left(&year, "PID|1||||||198001"), "PID|1||||||1980");
    // HL7 has no date for "1936 or before".
    assert_eq!(left(&year, "PID|1||||||19200102"), "PID|1||||||");
    let month = plan(KEEP, &[("kind = \"birth-date\"", "{ generalize = { to = \"month\" } }")]);
    assert_eq!(left(&month, "PID|1||||||198001021015"), "PID|1||||||198001");
    assert_eq!(left(&month, "PID|1||||||198001"), "PID|1||||||198001");
}

#[test]
fn a_deleted_value_stays_deleted() {
    let plan = plan(KEEP, &[("hl7 = \"PID-5\"", "\"pseudonymize\"")]);
    assert_eq!(left(&plan, "PID|1||||\"\""), "PID|1||||\"\"");
}

#[test]
fn a_cleaned_report_keeps_its_lines() {
    let plan = plan(KEEP, &[("hl7 = \"NTE-3\"", "\"clean-text\"")]);
    assert_eq!(
        left(&plan, r"NTE|1||Na\T\K normal.\.br\Call 13812345678.\.sp 2\No change."),
        r"NTE|1||Na\T\K normal.\.br\Call [phone].\.br\No change."
    );
}

#[test]
fn new_values_are_escaped_and_own_separators_kept() {
    let map = "{ generalize = { map = { \"A&B\" = \"x|y^z\" } } }";
    let plan = plan(KEEP, &[("hl7 = \"PID-5.1\"", map)]);
    assert_eq!(left(&plan, "PID|1||||A\\T\\B"), "PID|1||||x\\F\\y\\S\\z");
    let own = "MSH#*%!$#LAB\rPID#1####A&B*C\r";
    assert_eq!(text(&plan, own), "MSH#*%!$#LAB\rPID#1####x|y^z*C\r");
}

#[test]
fn a_dropped_message_leaves_nothing() {
    let plan = plan(KEEP, &[("hl7 = \"PID-30\"", "\"drop-row\"")]);
    let [first, second] = ["PID|1||A", &format!("PID|1{}Y", "|".repeat(29))].map(message);
    let done = run(&plan, format!("{second}{first}").as_bytes(), &job(1, 1 << 20)).unwrap();
    assert_eq!(done.out, first.as_bytes());
    assert_eq!((done.outcome.input.records, done.outcome.dropped), (2, 1));
}

#[test]
fn a_field_that_selects_messages_is_left_to_the_other_rules() {
    let filter = ("hl7 = \"PID-5\"", "{ drop-row = { values = [\"TEST\"] } }");
    let redact = ("hl7 = \"PID-5\"", "\"redact\"");
    for rules in [[filter, redact], [redact, filter]] {
        let both = ["PID|1||||TEST", "PID|1||||Zarvath"].map(message).concat();
        let done = run(&plan(KEEP, &rules), both.as_bytes(), &job(1, 1 << 20)).unwrap();
        assert_eq!(done.outcome.dropped, 1);
        let released = String::from_utf8(done.out).unwrap();
        assert!(released.contains("PID|1") && !released.contains("Zarvath"), "{released}");
    }
}

#[test]
fn rules_count_what_they_did() {
    let plan =
        plan("", &[("kind = \"person-name\"", "\"redact\""), ("hl7 = \"PID-8\"", "\"keep\"")]);
    let done = run(&plan, message("PID|1||9||DOE^JANE|||F").as_bytes(), &job(1, 1 << 20)).unwrap();
    let counts = done.outcome.rules;
    assert_eq!((counts[0].0, counts[0].1.removed), (Some(0), 2));
    assert_eq!((counts[1].0, counts[1].1.kept), (Some(1), 1));
    assert_eq!(counts[2].0, None);
}

#[test]
fn identifiers_where_none_belong_go_with_what_stands_beside_them() {
    let plan =
        plan("", &[("kind = \"diagnosis\"", "\"keep\""), ("kind = \"measure\"", "\"keep\"")]);
    for (before, after) in [
        // A physician in the place of a reason.
        ("PV2|||444-44-4444^HIPPOCRATES^L~J18^Pneumonia^I10", "PV2|||~J18^Pneumonia^I10"),
        ("AL1|1||^Penicillin, call 13800138000", "AL1|1||\"\""),
    ] {
        assert_eq!(left(&plan, before), after);
    }
}

#[test]
fn misplaced_identifiers_are_counted_by_field_unless_the_plan_keeps_all_identifiers() {
    let message = b"MSH|^~\\&|||||||ADT^A01|1|P|2.5\rAL1|1||^Penicillin, call 13800138000\r";
    let misplaced = |rules: &[(&str, &str)]| {
        let done = run(&plan("unmatched = \"keep\"", rules), message, &job(1, 1 << 20)).unwrap();
        let counts = done.outcome.notices.misplaced.iter();
        let counts: Vec<_> = counts.map(|(place, n)| format!("{place} {n}")).collect();
        assert_eq!(done.out == message, counts.is_empty());
        counts
    };
    let names = ("kind = \"person-name\"", "\"redact\"");
    assert_eq!(misplaced(&[names]), ["AL1-3 1"]);
    assert!(misplaced(&[("hl7 = \"AL1-3\"", "\"keep\""), names]).is_empty());
    assert!(misplaced(&[("hl7 = \"PID-5\"", "\"redact\"")]).is_empty());
}

#[test]
fn components_of_which_nothing_is_left_are_empty() {
    let plan = plan("unmatched = \"keep\"", &[("kind = \"institution\"", "\"redact\"")]);
    assert_eq!(left(&plan, "PID|1||9^^^H&1.2&ISO^MR^HOSP&&L"), "PID|1||9^^^^MR");
}

#[test]
fn an_observation_of_the_age_or_birth_date_goes_where_these_go() {
    let rules =
        [("kind = \"laboratory-value\"", "\"keep\""), ("kind = \"event-date\"", "\"keep\"")];
    let plan = plan("", &rules);
    let glucose = left(&plan, "OBX|1|NM|1554-5^GLUCOSE^LN||93");
    assert!(glucose.ends_with("|93"), "{glucose}");
    for value in [
        "NM|30525-0^Age^LN||93",
        "NM|X1^^L^30525-0^Age^LN||93",
        "DT|21112-8^Birth date^LN||19310506",
    ] {
        let out = left(&plan, &format!("OBX|1|{value}"));
        assert!(!out.contains("|93") && !out.contains("1931"), "{out}");
    }
}

#[test]
fn a_birthplace_in_free_text_is_not_kept_as_a_town() {
    let patient = format!("PID|1||||||||||^^Salem{}12 Elm Street", "|".repeat(12));
    let places = ("kind = \"geography\"", "\"keep\"");
    let addresses = ("kind = \"address\"", "\"redact\"");
    let by_place = ("hl7 = \"PID-23\"", "\"keep\"");

    let released = left(&plan("", &[places, addresses]), &patient);
    assert!(released.contains("Salem") && !released.contains("Elm"), "{released}");
    assert!(left(&plan("", &[by_place, places, addresses]), &patient).contains("Elm"));
}
