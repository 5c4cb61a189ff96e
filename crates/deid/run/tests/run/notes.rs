//! Texts in tables, FHIR and HL7 v2, from which `clean-text` takes those who are named in the same
//! record.

use std::sync::atomic::AtomicBool;

use medveil_deid_core::action::Document;
use medveil_deid_core::plan::{Plan, builtin};
use medveil_run::DatasetError;
use serde_json::Value;

use crate::common::{KEEP, run, runs};

const CLEAN: &str = "\"clean-text\"";

/// Releases one file under a plan that keeps what no rule is for.
fn release(name: &str, content: &str, rules: &str) -> String {
    try_release(name, content, rules).unwrap()
}

fn try_release(name: &str, content: &str, rules: &str) -> Result<String, DatasetError> {
    let plan = format!(
        "[plan]\nname = \"notes\"\nversion = 1\nrelease-model = \"controlled\"\nunmatched = \
         \"keep\"\n{rules}"
    );
    let home = tempfile::tempdir().unwrap();
    let (input, out) = (home.path().join(name), home.path().join("out"));
    std::fs::write(&input, content).unwrap();
    let cancelled = AtomicBool::new(false);
    let plan = Plan::from_toml(&plan).unwrap();
    let study = runs::study(&plan, "notes");
    runs::try_outcome(&[], &plan, &study, [0; 32], &[input], &out, &runs::job(&cancelled))?;
    Ok(std::fs::read_to_string(out.join(name)).unwrap())
}

#[test]
fn a_name_in_the_row_is_found_in_its_note_in_every_spelling() {
    let table = "patient_id,name,phone,note\n\
        K77-3101,冷清秋,13812345678,清秋昨夜睡得好，冷 清 秋 的号码是138-1234-5678，编号k773101\n\
        K77-3102,Ann Novak,13912345678,\"Novak, Ann felt well. Foley catheter removed.\"\n";
    let rules = format!(
        "[[rule]]\nmatch = {{ column = \"note\" }}\naction = {CLEAN}\n\
         [[rule]]\nmatch = {{ column = \"*\" }}\naction = \"redact\"\n"
    );
    let released = release("notes.csv", table, &rules);
    for said in ["清", "冷", "1234", "3101", "Ann", "Novak"] {
        assert!(!released.contains(said), "{released}");
    }
    assert!(
        released.contains("睡得好") && released.contains("felt well. Foley catheter"),
        "{released}"
    );
}

#[test]
fn texts_of_a_record_do_not_name_its_people() {
    let letter = Document::write("Ann Novak may go home. 患者冷清秋可以出院。");
    let image = "iVBORw0KGgoAAAANSUhEUgAAAAEAAAABCAYAAAAfFcSJAAAADUlEQVR42mNk";
    let input = format!(
        r#"{{"resourceType":"Bundle","type":"collection","entry":[
        {{"resource":{{"resourceType":"Patient","id":"p","name":[{{"family":"冷","given":["清秋"]}},{{"family":"Novak","given":["Ann"]}}],
        "text":{{"status":"generated","div":"<div xmlns=\"http://www.w3.org/1999/xhtml\"><p>Novak</p> is well</div>"}}}}}},
        {{"resource":{{"resourceType":"Observation","id":"o","status":"final","code":{{"text":"Glucose"}},
        "subject":{{"reference":"Patient/p"}},"note":[{{"text":"清秋空腹，血糖正常"}}]}}}},
        {{"resource":{{"resourceType":"DocumentReference","id":"d","status":"current","content":[
        {{"attachment":{{"contentType":"text/plain","data":"{letter}"}}}},{{"attachment":{{"title":"scan","data":"{image}"}}}}]}}}}]}}"#
    );
    let rules = [
        ("nodesByType('Annotation').text", CLEAN),
        ("nodesByType('Narrative').div", CLEAN),
        ("nodesByType('Attachment').data", CLEAN),
    ];
    let (_, output, _) = run(KEEP, &rules, &input).unwrap();
    let bundle: Value = serde_json::from_str(&output).unwrap();
    let resource = |at: usize| &bundle["entry"][at]["resource"];
    let div = resource(0)["text"]["div"].as_str().unwrap();
    assert!(
        div.starts_with("<div xmlns=") && div.contains("is well") && !div.contains("Novak"),
        "{div}"
    );
    let note = resource(1)["note"][0]["text"].as_str().unwrap();
    assert!(note.ends_with("空腹，血糖正常") && !note.contains("清秋"), "{note}");
    let content = &resource(2)["content"];
    let letter = Document::read(content[0]["attachment"]["data"].as_str().unwrap()).unwrap();
    let text = letter.text();
    assert!(
        text.contains("may go home") && !text.contains("Ann") && !text.contains("清秋"),
        "{text}"
    );
    assert!(content[1]["attachment"].get("data").is_none(), "what is no text goes");
}

#[test]
fn an_identifier_leaves_in_a_message_only_if_a_rule_keeps_its_kind() {
    let message = "MSH|^~\\&|LIS|H|||20240305||ADT^A01|1|P|2.5|||||CHN|UNICODE UTF-8\r\
        PID|1||K7731^^^H^PI||冷^清秋||19800304|F||||||||||||||\r";
    let rule = |matcher: &str, action: &str| {
        format!("[[rule]]\nmatch = {{ {matcher} }}\naction = '{action}'\n")
    };
    let of_number = rule("hl7 = 'PID-3'", "pseudonymize");
    let by_place = of_number.clone() + &rule("hl7 = 'PID-5'", "keep");
    let refusal = try_release("a.hl7", message, &by_place).unwrap_err().to_string();
    assert!(refusal.contains("`keep` rule for the kind `person-name`"), "{refusal}");

    let other_kind = by_place.clone() + &rule("kind = 'phone'", "keep");
    assert!(try_release("a.hl7", message, &other_kind).is_err());
    let by_kind = by_place + &rule("kind = 'person-name'", "keep");
    assert!(release("a.hl7", message, &by_kind).contains("冷^清秋"));
}

#[test]
fn comments_and_results_of_a_message_do_not_name_its_people() {
    let message = "MSH|^~\\&|LIS|H|||20240305||ORU^R01|1|P|2.5|||||CHN|UNICODE UTF-8\r\
        PID|1||K7731^^^H^PI||冷^清秋||19800304|F\r\
        OBR|1|||GLU^Glucose\r\
        OBX|1|TX|GLU^Glucose||清秋空腹，血糖正常||||||F\r\
        NTE|1||冷女士已离开\r";
    let rules = format!("[[rule]]\nmatch = {{ kind = \"free-text\" }}\naction = {CLEAN}\n");
    let rules = rules + "[[rule]]\nmatch = { hl7 = 'PID' }\naction = 'redact'\n";
    let released = release("results.hl7", message, &rules);
    let line =
        |start: &str| released.split('\r').find(|line| line.starts_with(start)).unwrap().to_owned();
    let (result, comment) = (line("OBX"), line("NTE"));
    assert!(result.contains("空腹，血糖正常") && !result.contains("清秋"), "{result}");
    assert!(comment.contains("女士已离开") && !comment.contains('冷'), "{comment}");
}

/// Releases files under a built-in plan, and verifies them. Returns the text of the last file and
/// the warnings about texts.
fn release_together(plan: &str, files: &[(&str, &str)]) -> (String, String) {
    let home = tempfile::tempdir().unwrap();
    let (raw, out) = (home.path().join("raw"), home.path().join("out"));
    std::fs::create_dir(&raw).unwrap();
    files.iter().for_each(|(name, text)| std::fs::write(raw.join(name), text).unwrap());
    let plan = Plan::from_toml(builtin::text(plan).unwrap()).unwrap();
    let (cancelled, inputs) = (AtomicBool::new(false), [raw]);
    let released = runs::release_answered(&plan, &inputs, &out, &runs::job(&cancelled));
    runs::prove(&inputs, &out, &runs::job(&cancelled));
    let warnings = released.report.files.iter().flat_map(|file| &file.warnings);
    let warnings = warnings.filter(|it| it.code == "cleaned-texts").map(|it| &*it.words.en);
    (std::fs::read_to_string(out.join(files[files.len() - 1].0)).unwrap(), warnings.collect())
}

#[test]
fn a_column_of_notes_leaves_a_cohort_without_demographics_and_odd_notes_are_counted() {
    let mut patients = "病案号,姓名,性别,出生日期,民族,工作单位\n".to_owned();
    let mut notes = "病案号,病程记录\n".to_owned();
    for at in 0..40 {
        let (number, sex, age) = (7_310_000 + 37 * at, ["男", "女"][at % 2], 30 + at);
        patients += &format!("{number},冷清秋,{sex},{}-03-09,汉族,邢台轧辊厂\n", 2024 - age);
        notes += &format!("{number},患者{sex}，{age}岁，汉族。清秋说邢轧粉尘多。咳嗽{at}天。\n");
    }
    notes += "7319999,患者女，33岁，咳嗽三天，无发热。\n";
    notes += "7310000,其母81岁，同住。同室患者（病案号：7310037）也有咳嗽。\n";
    let files = [("patients.csv", &*patients), ("notes.csv", &*notes)];
    let (released, warnings) = release_together("research-cohort", &files);
    let cleaned = "患者[性别]，[年龄]岁，[民族]。[姓名]说[机构]粉尘多。咳嗽";
    assert_eq!(released.matches(cleaned).count(), 40, "{released}");
    assert!(["33岁", "81岁", "7310037"].iter().all(|raw| !released.contains(raw)), "{released}");
    for issue in [
        "without a patient record: 1; the first is record 41",
        "whose number was replaced: 1; the first is record 42",
        "age, which was replaced: 1; the first is record 42",
    ] {
        assert!(warnings.contains(issue), "{warnings}");
    }
    let (limited, _) = release_together("hipaa-limited-data-set", &files);
    assert!(limited.contains("患者男，30岁，汉族。[姓名]说"), "{limited}");
}

#[test]
fn a_text_in_a_bulk_export_is_cleaned_with_the_patients_other_resources() {
    let patient = r#"{"resourceType":"Patient","id":"p1","name":[{"text":"冷清秋"}],
        "contact":[{"organization":{"display":"邢台轧辊厂"}}]}"#;
    let relative = r#"{"resourceType":"RelatedPerson","id":"r1",
        "patient":{"reference":"Patient/p1"},"name":[{"text":"冷来福"}]}"#;
    let report = r#"{"resourceType":"DiagnosticReport","id":"d1","status":"final",
        "code":{"text":"CT"},"subject":{"reference":"Patient/p1"},
        "conclusion":"片袋写着qingqiu，来福说邢轧粉尘多。"}"#;
    let [patient, relative, report] =
        [patient, relative, report].map(|it| it.replace('\n', "") + "\n");
    let files = [("a.ndjson", &*patient), ("b.ndjson", &*relative), ("c.ndjson", &*report)];
    let (released, _) = release_together("hipaa-limited-data-set", &files);
    assert!(released.contains("片袋写着[姓名]，[姓名]说[机构]粉尘多。"), "{released}");
}
