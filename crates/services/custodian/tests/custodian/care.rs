//! Referral codes and care views.

use medveil_custodian::care::{CareDesk, CareError, Code, Subject, Viewer, summary, update_index};
use medveil_custodian::front_desk::{FrontDesk, PatientIndex};
use medveil_custodian::{Done, Ledger, LedgerError, Reader, Tip};
use medveil_ledger::action::{AccountCreate, ConsentWithdraw, ContractAllowSummaries};
use medveil_ledger::template::Template;
use medveil_ledger::vocabulary::{DataClass, Provision, Purpose};
use medveil_ledger::*;
use medveil_protocol::care::{CareSection, CareStanding, CareView, DetailRole};
use medveil_protocol::front_desk::PaperForm;
use serde_json::{Value, json};

use crate::anchors::{back_up, import_faulty, restore, settle};
use crate::common::{key, organisation};
use crate::scene::{DAY_MS, particulars, permit, set, wallet};
use crate::world::*;

const CUSTODIAN: u8 = 77;

/// The name of a further file that is the source dictionary, and no table.
pub const DICTIONARY: &str = "dictionary.toml";

/// The ledger of a node, which signs with a custodian's account.
#[derive(Clone)]
struct Node(Book);

impl Reader for Node {
    fn chain(&self) -> ChainId {
        self.0.chain()
    }

    fn tip(&self) -> Result<Tip, LedgerError> {
        self.0.tip()
    }

    fn time_ms(&self, height: u64) -> Result<u64, LedgerError> {
        self.0.time_ms(height)
    }

    fn get(&self, key: &Key) -> Result<Option<Vec<u8>>, LedgerError> {
        self.0.get(key)
    }
}

impl Ledger for Node {
    fn organisation(&self) -> OrganisationId {
        self.0.organisation()
    }

    fn events(&self, after: u64, limit: usize) -> Result<Vec<(u64, Event)>, LedgerError> {
        self.0.events(after, limit)
    }

    fn act(&self, action: Action) -> Result<Done, LedgerError> {
        Book { member: CUSTODIAN, ..self.0.clone() }.act(action)
    }
}

struct Hospital {
    world: World,
    node: Node,
    contracts: Vec<ContractId>,
}

/// Patient 1 has a history, and the number of patient 3 was given twice.
fn hospital() -> Hospital {
    hospital_with(&[])
}

/// The same with further tables.
fn hospital_with(more: &[(&'static str, String)]) -> Hospital {
    let [first, second, third] = [1, 2, 3].map(patient);
    let tables = [
        (
            "patients.csv",
            format!(
                "patient_id,姓名,性别,出生日期,联系电话,过敏药物\n\
                 {first},周明华,男,1958-11-19,13812345678,青霉素\n\
                 {second},吴秀兰,女,1971-02-03,13912345670,头孢呋辛\n\
                 {third},孙志强,男,1980-05-06,13712345671,头孢呋辛\n\
                 {third},徐永梅,女,1990-07-08,13612345672,头孢呋辛\n"
            ),
        ),
        (
            "labs.csv",
            format!(
                "\u{feff}patient_id,test_date,item,value,unit,reference_low,reference_high\r\n\
                 {first},2025-08-07,HbA1c,8.40,%,4,6\r\n{second},2025-08-08,HbA1c,5.1,%,4,6\r\n\
                 {first},2025-08-09,HIV antibody,negative,,,\r\n"
            ),
        ),
        (
            "diagnoses.csv",
            format!(
                "patient_id,recorded_date,diagnosis_code,diagnosis,note\n\
                 {first},2025-03-02,E11.9,2型糖尿病,\"患者周明华，\n电话13812345678，口渴多饮。\"\n\
                 {second},2025-03-04,I10,高血压病,头晕三天，无恶心呕吐，建议复查。\n"
            ),
        ),
    ];
    hospital_of(&[&tables, more].concat())
}

fn hospital_of(files: &[(&str, String)]) -> Hospital {
    let world = World::new(3);
    let data = world.home.path().join("data");
    std::fs::remove_file(data.join("visits.csv")).unwrap();
    let dictionary = world.settings().plans.join(format!("schemas/{LABEL}.toml"));
    std::fs::create_dir_all(dictionary.parent().unwrap()).unwrap();
    for (name, text) in files {
        let path = if *name == DICTIONARY { &dictionary } else { &data.join(name) };
        std::fs::write(path, text).unwrap();
    }
    world.chain().adopt_newest_rules();
    let capacity = role::Capacity::Custodian;
    let account = AccountCreate { key: key(CUSTODIAN).public(), capacity };
    world.chain().apply_action(&key(HOSPITAL), account);
    let node = Node(world.book.clone());
    let mut hospital = Hospital { world, node, contracts: Vec::new() };
    hospital.export();
    for template in [Template::ReferralExchange, Template::TeleConsultation] {
        let mut chain = hospital.world.chain();
        let terms = template.terms(&particulars(&chain, "hospital-1", [hospital.world.dataset]));
        hospital.contracts.push(chain.publish(HOSPITAL, template.name(), terms));
    }
    hospital
}

impl Hospital {
    /// Registers and indexes the present files.
    fn export(&self) {
        self.world.keeper().turn().unwrap();
        let (label, folder) = (Slug::new(LABEL).unwrap(), self.world.home.path().join("care"));
        let owner = self.node.organisation();
        update_index(self.world.settings(), &self.node, owner, label, &folder).unwrap();
    }

    fn desk(&self) -> CareDesk<'_, Node> {
        let indexes = self.world.home.path().join("care");
        CareDesk::new(self.world.settings(), &self.node, indexes).unwrap()
    }

    /// Records a form of a patient about hospital-2.
    fn form(&self, number: u8, decision: &str, purpose: Purpose) {
        let mut form = PaperForm::default();
        (form.record, form.decision) = (patient(number), decision.to_owned());
        (form.date, form.form) = ("2026-01-01".to_owned(), "v1".to_owned());
        (form.digest, form.purposes) = (Some(Digest([1; 32])), vec![purpose]);
        (form.recipient, form.replace) = (Some(organisation("hospital-2")), Some(false));
        let mut index = PatientIndex::default();
        let mut desk = FrontDesk::open(self.world.settings(), &self.node, &mut index).unwrap();
        assert!(desk.record(&form).unwrap().recorded);
    }

    fn refer(&self, number: u8, purpose: Purpose) -> Result<Digest, CareError> {
        let (subject, to) = (Subject::Record(patient(number)), organisation("hospital-2"));
        let slip = self.desk().refer(&subject, (to, purpose), &self.contracts)?;
        Ok(Code::parse(slip.code.expose_secret()).unwrap().digest())
    }

    fn viewer(&self, member: u8) -> Viewer {
        let organisation = organisation(&format!("hospital-{member}"));
        Viewer { account: self.world.chain().account(&key(member)), organisation, summary: false }
    }

    fn open(&self, code: Digest) -> Result<CareView, CareError> {
        let (desk, viewer) = (self.desk(), self.viewer(2));
        desk.open(desk.claim(code, viewer)?, viewer)
    }
}

fn text(view: &CareView) -> String {
    json!([view.patient, view.entries]).to_string()
}

/// The header and the rows of a table, each with `|` between its cells.
pub fn table(view: &CareView, name: &str) -> Vec<String> {
    let number = view.tables.iter().position(|table| table.name == name);
    let number = number.unwrap_or_else(|| panic!("no {name} in {}", json!(view)));
    let rows = view
        .rows(number)
        .map(|row| Vec::from_iter(row.details.iter().map(|cell| cell.value.as_str())).join("|"));
    [view.tables[number].columns.join("|")].into_iter().chain(rows).collect()
}

/// What the doctor sees of patient 1, in a hospital with these further files.
fn view_with(more: &[(&'static str, String)]) -> CareView {
    first_view(&hospital_with(more))
}

/// The same in a hospital that has only these files.
pub fn view_of(files: &[(&str, String)]) -> CareView {
    first_view(&hospital_of(files))
}

fn first_view(hospital: &Hospital) -> CareView {
    hospital.form(1, "consent", Purpose::Referral);
    hospital.open(hospital.refer(1, Purpose::Referral).unwrap()).unwrap()
}

#[test]
fn a_referral_shows_true_values_of_one_patient_until_a_withdrawal() {
    let hospital = hospital();
    assert_eq!(hospital.refer(1, Purpose::Referral), Err(CareError::NoConsent));
    hospital.form(1, "consent", Purpose::Referral);
    let code = hospital.refer(1, Purpose::Referral).unwrap();
    let view = hospital.open(code).unwrap();
    assert_eq!(hospital.world.applied("care.open"), 1);
    let labs =
        ["test_date|item|value|unit|reference_low|reference_high", "2025-08-07|HbA1c|8.40|%|4|6"];
    assert_eq!(table(&view, "labs"), labs);
    assert_eq!(table(&view, "patients"), ["过敏药物", "青霉素"]);
    assert_eq!(view.patient.name.as_deref(), Some("周明华"));
    assert!(text(&view).contains("口渴多饮") && !text(&view).contains("13812345678"));
    assert!(view.withheld.contains(&DataClass::Restricted) && !view.outdated);
    let document = summary(&view, "North");
    assert!(document.contains("2025-08-07") && !document.contains("null"), "{document}");

    hospital.form(1, "withdrawal", Purpose::Referral);
    assert_eq!(hospital.open(code).unwrap_err(), CareError::NoConsent);
    assert_eq!(hospital.world.applied("care.open"), 1);
}

#[test]
fn a_referral_outlasts_a_hold_on_its_patient() {
    let hospital = hospital();
    hospital.form(1, "consent", Purpose::Referral);
    let code = hospital.refer(1, Purpose::Referral).unwrap();
    import_faulty(&hospital.world, 1);
    assert_eq!(hospital.open(code).unwrap_err(), CareError::NoConsent);
    let keeper = hospital.world.keeper();
    keeper.store().dismiss_holds(&[&keeper.store().holds().unwrap()[0]]).unwrap();
    hospital.open(code).unwrap();
}

#[test]
fn a_referral_waits_while_a_restore_may_have_lost_its_patients_withdrawal() {
    let hospital = hospital();
    hospital.form(1, "consent", Purpose::Referral);
    let code = hospital.refer(1, Purpose::Referral).unwrap();
    let backup = back_up(&hospital.world);
    import_faulty(&hospital.world, 1);
    restore(&hospital.world, &backup);
    assert_eq!(hospital.open(code).unwrap_err(), CareError::Failed);
    settle(&hospital.world);
    hospital.open(code).unwrap();
}

#[test]
fn a_new_result_is_shown_and_a_missing_export_is_flagged() {
    let hospital = hospital();
    hospital.form(1, "consent", Purpose::Referral);
    let code = hospital.refer(1, Purpose::Referral).unwrap();
    let data = hospital.world.home.path().join("data");
    let labs = std::fs::read_to_string(data.join("labs.csv")).unwrap();
    let row = format!("{},2025-12-30,HbA1c,9.9,%,4,6\r\n", patient(1));
    std::fs::write(data.join("labs.csv"), labs + &row).unwrap();
    hospital.export();
    assert_eq!(table(&hospital.open(code).unwrap(), "labs")[1], "2025-12-30|HbA1c|9.9|%|4|6");
    std::fs::remove_dir_all(data).unwrap();
    assert!(hospital.open(code).unwrap().outdated);
}

#[test]
fn no_row_enters_a_section_and_every_section_says_so() {
    let first = patient(1);
    let orders = format!(
        "patient_id,drug_name,ordercancelled\n{first},warfarin,Yes\n{first},metformin <1 g,No\n"
    );
    let view = view_with(&[("medication.csv", orders)]);
    let orders = ["drug_name|ordercancelled", "warfarin|Yes", "metformin <1 g|No"];
    assert_eq!(table(&view, "medication"), orders);
    assert_eq!(view.facts().count(), 0);
    for row in &view.entries {
        assert_eq!((row.section, row.standing), (CareSection::Other, CareStanding::Uncertain));
    }

    let document: Value = serde_json::from_str(&summary(&view, "North")).unwrap();
    assert_eq!(document["entry"].as_array().unwrap().len(), 3, "a row has become a resource");
    let sections = document["entry"][0]["resource"]["section"].as_array().unwrap();
    let (coded, others): (Vec<_>, Vec<_>) =
        sections.iter().partition(|section| section["code"]["coding"].is_array());
    assert_eq!(coded.len(), 6);
    for section in coded {
        assert!(section["text"]["div"].as_str().unwrap().contains(view.caveat().unwrap().en));
    }
    assert!(json!(others).to_string().contains("<tr><td>metformin &lt;1 g</td><td>No</td></tr>"));
}

#[test]
fn rows_are_sorted_by_their_date_and_then_by_their_time() {
    let first = patient(1);
    let rows = format!(
        "patient_id,loinc_code,item,sample_date,sample_time,value\n\
         {first},6301-6,INR,2025/12/29,9:05,2.1\n{first},6301-6,INR,2025/12/29,14:30,5.4\n\
         {first},6301-6,INR,2025/12/30,8:00,1.0\n"
    );
    let expected = [
        "sample_date|item|sample_time|value|loinc_code",
        "2025-12-30|INR|8:00|1.0|6301-6",
        "2025-12-29|INR|14:30|5.4|6301-6",
        "2025-12-29|INR|9:05|2.1|6301-6",
    ];
    assert_eq!(table(&view_with(&[("lab.csv", rows)]), "lab"), expected);
}

#[test]
fn a_result_stands_beside_its_report_and_is_withheld_with_it() {
    let mut reports = "test_no,patient_id,test_name,result_status\n".to_owned();
    let mut results = "test_no,item_name,result\n".to_owned();
    for number in [1, 2] {
        let id = patient(number);
        reports += &format!(
            "T7700{number}1,{id},电解质,已审核\nT7700{number}2,{id},电解质,已作废\n\
             T7700{number}3,{id},梅毒筛查,已审核\n"
        );
        results +=
            &format!("T7700{number}1,钾,6.6\nT7700{number}2,钾,4.1\nT7700{number}3,滴度,32\n");
    }
    let mut files = vec![("lab_report.csv", reports), ("lab_result.csv", results)];
    let notices = json!(view_with(&files).notices).to_string();
    assert!(notices.contains("not linked them to patients (1): lab_result"), "{notices}");

    let link = "version = 1\n[[table]]\nfile = 'lab_result.csv'\nthrough = 'test_no'\n";
    files.push((DICTIONARY, link.to_owned()));
    let view = view_with(&files);
    let expected = [
        "item_name|result|lab_report.test_name|lab_report.result_status|test_no",
        "钾|6.6|电解质|已审核|#1",
        "钾|4.1|电解质|已作废|#2",
    ];
    assert_eq!(table(&view, "lab_result"), expected);
    assert_eq!(table(&view, "lab_report")[1..], ["电解质|已审核|#1", "电解质|已作废|#2"]);
}

#[test]
fn a_restricted_row_leaves_no_trace_and_takes_no_other_fact_with_it() {
    let first = patient(1);
    let results = format!(
        "patient_id,item,value,diagnosis,TPPA\n{first},potassium,6.9,HIV infection,1:640\n\
         {first},HIV-1 RNA,52000,,\n{first},联系电话,6655443,,\n"
    );
    let problems = format!(
        "patient_id,diagnosis_code,diagnosis\n\
         {first},Z21.x00,无症状感染\n{first},J18.9,肺炎；梅毒\n"
    );
    let orders = format!(
        "patient_id,drug_name,dose,allergy\n{first},efavirenz,600,sulfa\n{first},abacavir,300,\n"
    );
    let view =
        view_with(&[("lab.csv", results), ("problems.csv", problems), ("medication.csv", orders)]);
    assert_eq!(table(&view, "lab")[1..], ["potassium|6.9|[withheld]", "联系电话|[withheld]|"]);
    assert_eq!(table(&view, "problems")[1..], ["肺炎；[withheld]|J18.9"]);
    assert_eq!(table(&view, "medication")[1..], ["[withheld]|[withheld]|sulfa"]);
    assert_eq!(view.tables.iter().find(|table| table.name == "lab").unwrap().withheld, ["TPPA"]);
}

#[test]
fn withheld_tables_are_named_alike_whether_or_not_the_patient_is_in_them() {
    let notices = |numbers: [u8; 2]| {
        let [one, other] = numbers.map(patient);
        let header = "patient_id,visit_date,value\n";
        let shared = format!("{header}{one},2025-01-02,310\n{other},2025-01-03,280\n");
        let own = format!("{header}{},2025-01-03,280\n", patient(2));
        let view = view_with(&[("hiv_followup.csv", shared), ("hiv_吴秀兰.csv", own)]);
        assert_eq!(view.withheld_tables, 2);
        assert!(!json!(view).to_string().contains("吴秀兰") && !text(&view).contains("310"));
        json!(view.notices).to_string()
    };
    let with_rows = notices([1, 2]);
    assert!(with_rows.contains("(2): hiv_followup, …"), "{with_rows}");
    assert_eq!(with_rows, notices([2, 3]));
}

#[test]
fn the_latest_result_is_found_across_resources_and_messages() {
    let first = patient(1);
    let results = [
        ("2025-12-29T14:30:00Z", "5.4", "final"),
        ("2025-12-29T09:05:00Z", "2.1", "final"),
        ("2025-12-30T08:00:00Z", "1.0", "entered-in-error"),
        ("2025-12-30T09:00:00Z", "1.1", "Q7"),
    ];
    let results = results.map(|(time, value, status)| {
        let result = json!({
            "resourceType": "Observation", "status": status, "code": { "text": "INR" },
            "subject": { "reference": format!("Patient/{first}") },
            "effectiveDateTime": time, "valueString": value,
        });
        format!("{result}\n")
    });
    let message = format!(
        "MSH|^~\\&|LAB||||202512291200+0000||ORU^R01|1|P|2.5\rPID|||{first}\r\
         OBR|1||7|^Clotting|||202512291100\rOBX|1|NM|^INR||3.3||||||F\r"
    );
    let view = view_with(&[("results.ndjson", results.concat()), ("results.hl7", message)]);
    let results = view.entries.iter().filter(|entry| entry.title == "INR");
    let shown =
        results.map(|entry| (entry.value.as_deref().unwrap(), entry.standing, entry.latest));
    let expected = [
        ("1.1", CareStanding::Uncertain, false),
        ("1.0", CareStanding::Void, false),
        ("5.4", CareStanding::Current, true),
        ("3.3", CareStanding::Current, false),
        ("2.1", CareStanding::Current, false),
    ];
    assert_eq!(Vec::from_iter(shown), expected, "{}", text(&view));
}

#[test]
fn a_series_has_one_specimen_and_one_unit_and_no_susceptibility_replaces_another() {
    let glucose = "2345-7^Glucose^LN";
    let results = [
        (1, "SER", glucose, "24.1|mmol/L||"),
        (2, "SER", glucose, "19.0|mmol/L||"),
        (3, "CSF", glucose, "4.1|mmol/L||"),
        (4, "SER", glucose, "90|mg/dL||"),
        (5, "BLD", "6652-2^Meropenem^LN", "16|ug/mL||R"),
        (6, "BLD", "6652-2^Meropenem^LN", "0.25|ug/mL||S"),
    ];
    let messages = results.map(|(day, specimen, test, result)| {
        format!(
            "MSH|^~\\&|LAB||||2025120{day}||ORU^R01|{day}|P|2.5\rPID|||{}\r\
             OBR|1||F{day}|^Panel|||2025120{day}0800||||||||{specimen}\r\
             OBX|1|NM|{test}||{result}|||F\r",
            patient(1)
        )
    });
    let view = view_with(&[("results.hl7", messages.concat())]);
    let latest = view.facts().filter(|entry| entry.latest).filter_map(|it| it.value.as_deref());
    assert_eq!(Vec::from_iter(latest), ["0.25", "16", "90", "4.1", "19.0"], "{}", text(&view));
}

#[test]
fn a_summary_passes_on_the_sources_resources_without_what_is_withheld() {
    let subject = json!({ "reference": format!("Patient/{}", patient(1)) });
    let order = |drug: &str, is_forbidden: bool| {
        json!({
            "resourceType": "MedicationRequest", "status": "active", "intent": "order",
            "subject": subject, "doNotPerform": is_forbidden, "identifier": [{ "value": "RX-77" }],
            "medicationReference": { "reference": format!("Medication/{drug}") },
            "requester": { "display": "Dr Quill" },
            "reasonReference": [{ "reference": "Condition/c" }],
            "text": { "status": "extensions", "div": "<div>RX-77</div>" },
            "note": [{ "text": "No syphilis. Check weekly. Call 13812345678." }],
            "extension": [{ "url": "http://example.org/target", "valueString": "INR 2.5" }],
        })
    };
    let drug = |id: &str, code: &str| {
        let code = json!({ "text": id, "coding": [{ "code": code }] });
        json!({ "resourceType": "Medication", "id": id, "code": code })
    };
    let resources = [
        order("warfarin", false),
        order("naproxen", true),
        order("efavirenz", false),
        drug("warfarin", "W"),
        drug("naproxen", "N"),
        drug("efavirenz", "J05AG03"),
        drug("digoxin", "D"),
        json!({
            "resourceType": "Condition", "id": "c", "subject": subject,
            "code": { "text": "Carrier", "coding": [{ "code": "Z21" }] },
        }),
    ];
    let mut hospital =
        hospital_with(&[("orders.ndjson", resources.map(|it| format!("{it}\n")).concat())]);
    let mut chain = hospital.world.chain();
    let label = Slug::new("summaries").unwrap();
    chain.apply_action(&key(HOSPITAL), ContractAllowSummaries { label });
    let terms = Template::ReferralExchange.terms(&particulars(
        &chain,
        "hospital-1",
        [hospital.world.dataset],
    ));
    hospital.contracts = vec![chain.publish(HOSPITAL, "summaries", terms)];
    drop(chain);
    hospital.form(1, "consent", Purpose::Referral);
    let code = hospital.refer(1, Purpose::Referral).unwrap();
    assert!(hospital.open(code).unwrap().resources.is_empty());
    let (desk, importer) = (hospital.desk(), Viewer { summary: true, ..hospital.viewer(2) });
    let view = desk.open(desk.claim(code, importer).unwrap(), importer).unwrap();
    let sent = json!(view).to_string();
    for hidden in ["RX-77", "Quill", "syphilis", "13812345678", "efavirenz", "Carrier", "digoxin"] {
        assert!(!sent.contains(hidden), "{hidden} in {sent}");
    }
    let warfarin = view.entries.iter().find(|entry| entry.title == "warfarin").unwrap();
    assert!(warfarin.details_with(DetailRole::Source).any(|detail| detail.value == "INR 2.5"));

    let document: Value = serde_json::from_str(&summary(&view, "North")).unwrap();
    let only = |kind: &str| {
        let entries = document["entry"].as_array().unwrap().iter();
        let found = Vec::from_iter(entries.filter(|it| it["resource"]["resourceType"] == kind));
        assert_eq!(found.len(), 1, "{kind}");
        found[0]
    };
    let request = &only("MedicationRequest")["resource"];
    assert_eq!(request["medicationReference"]["reference"], only("Medication")["fullUrl"]);
    assert_eq!(request["extension"][0]["valueString"], "INR 2.5");
    assert!(request["note"][0]["text"].as_str().unwrap().starts_with("[withheld] Check weekly."));
    let alerts = &only("Composition")["resource"]["section"][1];
    assert!(alerts["text"]["div"].as_str().unwrap().contains("naproxen  N  status: must not be"));
}

#[test]
fn a_second_record_number_is_announced_and_its_withdrawal_ends_the_view() {
    let survivor = json!({ "reference": format!("Patient/{}", patient(1)) });
    let link = json!({ "type": "replaced-by", "other": survivor });
    let merged = [
        json!({ "resourceType": "Patient", "id": patient(1) }),
        json!({ "resourceType": "Patient", "id": patient(9), "link": [link] }),
    ];
    let hospital =
        hospital_with(&[("Patient.ndjson", merged.map(|it| format!("{it}\n")).concat())]);
    hospital.form(1, "consent", Purpose::Referral);
    let code = hospital.refer(1, Purpose::Referral).unwrap();
    let notices = hospital.open(code).unwrap().notices.unwrap();
    assert!(notices.iter().any(|notice| notice.value.contains("another record number")));
    hospital.form(9, "withdrawal", Purpose::Referral);
    assert_eq!(hospital.open(code).unwrap_err(), CareError::NoConsent);
}

#[test]
fn a_code_serves_one_doctor_of_one_hospital_for_a_limited_time() {
    let hospital = hospital();
    hospital.form(1, "consent", Purpose::Referral);
    let code = hospital.refer(1, Purpose::Referral).unwrap();
    let (desk, doctor) = (hospital.desk(), hospital.viewer(2));
    assert_eq!(desk.claim(code, hospital.viewer(3)), Err(CareError::Unknown));
    assert_eq!(desk.claim(Digest([1; 32]), doctor), Err(CareError::Unknown));
    assert_eq!(desk.claim(code, Viewer { summary: true, ..doctor }), Err(CareError::ViewOnly));
    let id = desk.claim(code, doctor).unwrap();
    let colleague = Viewer { account: AccountId([5; 32]), ..doctor };
    assert_eq!(desk.claim(code, colleague), Err(CareError::Used));
    assert_eq!(desk.open(id, colleague).unwrap_err(), CareError::Unknown);
    assert_ne!(hospital.refer(1, Purpose::Referral).unwrap(), code);
    hospital.world.chain().wait_ms(31 * DAY_MS);
    assert_eq!(desk.claim(code, doctor), Err(CareError::Expired));
    assert_eq!(desk.open(id, doctor).unwrap_err(), CareError::Expired);
}

#[test]
fn a_consultation_hides_the_identity_and_a_shared_number_shows_nothing() {
    let hospital = hospital();
    hospital.form(1, "consent", Purpose::TeleConsultation);
    let view = hospital.open(hospital.refer(1, Purpose::TeleConsultation).unwrap()).unwrap();
    assert!(!text(&view).contains("周明华") && !text(&view).contains("1958"), "{}", text(&view));
    assert_eq!(view.patient.age, Some(67));
    hospital.form(3, "consent", Purpose::Referral);
    assert_eq!(hospital.refer(3, Purpose::Referral), Err(CareError::Ambiguous));
}

#[test]
fn a_view_keeps_to_its_consent_and_a_later_one_does_not_revive_it() {
    let mut hospital = hospital();
    let mut keeper = hospital.world.keeper();
    hospital.world.enrol(&mut keeper, 1);
    let handle = hospital.world.handles[&1];
    let classes = set([DataClass::Observations]);
    let provision = Provision { classes, ..permit(&hospital.world.chain(), Purpose::Referral) };
    let consent = hospital.world.chain().consent(handle, 1, provision.clone());
    let code = hospital.refer(1, Purpose::Referral).unwrap();
    let view = hospital.open(code).unwrap();
    assert!(view.patient.name.is_none() && view.withheld.contains(&DataClass::Conditions));
    assert!(text(&view).contains("HbA1c") && !text(&view).contains("糖尿病"));
    assert!(view.notices.unwrap().iter().any(|it| it.value.ends_with("(2): diagnoses, patients")));
    hospital.world.chain().apply_as(handle, &wallet(1), ConsentWithdraw { consent });
    hospital.world.chain().consent(handle, 1, provision);
    assert_eq!(hospital.open(code).unwrap_err(), CareError::NoConsent);
}

#[test]
fn a_patient_named_under_a_list_of_consents_is_not_referred() {
    let hospital = hospital();
    for number in [1, 2] {
        hospital.form(number, "consent", Purpose::Referral);
    }
    let list =
        "patient,decision,date,purpose\nP0002,consent,2025-03-01,referral\nNote: not p0001\n";
    crate::latest_refusal::import(&hospital.world, "forms.csv", list).unwrap_err();
    assert!(hospital.refer(1, Purpose::Referral).is_err());
    assert!(hospital.refer(2, Purpose::Referral).is_ok());
}

#[test]
fn a_referral_does_not_wait_for_a_long_reader_of_the_custodians_database() {
    let hospital = hospital();
    hospital.form(1, "consent", Purpose::Referral);
    let code = hospital.refer(1, Purpose::Referral).unwrap();
    let path = hospital.world.settings().folder.join("custodian.sqlite");
    let reader = rusqlite::Connection::open(path).unwrap();
    reader.execute_batch("BEGIN; SELECT * FROM about").unwrap();
    hospital.open(code).unwrap();

    // The timeout for a lock is five seconds.
    let start = std::time::Instant::now();
    hospital.desk();
    assert!(start.elapsed().as_secs() < 4);
}

/// Reports, results that name their tests by codes, and the list of those codes.
const LABORATORY: &str = "version = 3
    [[table]]
    file = 'bg.csv'
    patient = 'patient_id'
    entries = 'context'
    codes = { zt = { 1 = 'final', 9 = 'cancelled' } }
    TABLE
    columns = [
        { name = 'patient_id', kind = 'patient-id', key = 'p', OK },
        { name = 'dh', key = 'dh', primary = true, OK },
        { name = 'sj', type = 'date', clinical-role = ['date'], OK }, { name = 'zt', OK },
    ]
    [[table]]
    file = 'jg.csv'
    through = 'dh'
    entries = 'result'
    belongs-to = { dm = 'zd.dm' }
    TABLE
    columns = [
        { name = 'dh', key = 'dh', OK }, { name = 'dm', OK },
        { name = 'z', clinical-role = ['value'], OK },
    ]
    [[table]]
    file = 'zd.csv'
    reference = true
    entries = 'context'
    TABLE
    columns = [{ name = 'dm', OK }, { name = 'mc', clinical-role = ['item-name'], OK }]";

#[test]
fn confirmed_rows_become_entries_and_a_code_hides_nothing_from_the_masks() {
    let reports = "patient_id,dh,sj,zt\n@,R7701,2025-12-01,1\n@,R7702,2025-12-02,9\n\
                   @,R7703,2025-12-03,5\n";
    let results =
        "dh,dm,z\nR7701,NA,118\nR7702,NA,140\nR7703,NA,139\nR7701,V,52000\nR7701,T,6655443\n";
    let dictionary = LABORATORY
        .replace("TABLE", "confirmed-by = 'Li'\ndata-class = ['observations']")
        .replace("OK", "known-as = 'chart', data-class = [], confirmed-by = 'Li'");
    let view = view_of(&[
        ("bg.csv", reports.replace('@', &patient(1))),
        ("jg.csv", results.to_owned()),
        ("zd.csv", "dm,mc\nNA,Sodium\nV,HIV-1 RNA\nT,联系电话\nU,Urea\n".to_owned()),
        (DICTIONARY, dictionary),
    ]);
    let sodium = view.facts().filter(|entry| entry.title == "Sodium");
    let shown = sodium.map(|entry| (entry.value.as_deref().unwrap(), entry.standing, entry.latest));
    let expected = [
        ("139", CareStanding::Uncertain, false),
        ("140", CareStanding::Void, false),
        ("118", CareStanding::Current, true),
    ];
    assert_eq!(Vec::from_iter(shown), expected, "{}", json!(view));
    assert!(view.caveat().is_none(), "{}", json!(view));
    for hidden in ["HIV", "\"52000", "6655443", "R770", "Urea"] {
        assert!(!text(&view).contains(hidden), "{hidden}");
    }
}

/// The view of a result and a register, under a dictionary without clinical roles. The result has
/// one further column, with this cell and these settings.
fn older_view(cell: &str, settings: &str) -> CareView {
    let dictionary = "version = 2
        [[table]]
        file = 'labs.csv'
        patient = 'patient_id'
        confirmed-by = 'Li'
        columns = [
            { name = 'patient_id', kind = 'patient-id', OK },
            { name = 'a', kind = 'measure', roles = ['test-name', 'item'], OK },
            { name = 'b', kind = 'laboratory-value', roles = ['results'], of = 'a', OK },
            { name = 'c', kind = 'measure', MORE OK },
        ]";
    let dictionary = dictionary.replace("OK", "known-as = 'chart', confirmed-by = 'Li'");
    let first = patient(1);
    view_of(&[
        ("labs.csv", format!("patient_id,a,b,c\n{first},Urea,31,{cell}\n")),
        ("patients.csv", format!("patient_id,性别,出生日期\n{first},男,1958-11-19\n")),
        (DICTIONARY, dictionary.replace("MORE", settings)),
    ])
}

#[test]
fn an_older_result_is_a_fact_only_if_no_column_could_void_it() {
    for (cell, is_fact) in [("mmol/L", true), ("U", false)] {
        let view = older_view(cell, "");
        assert_eq!(view.entries.iter().any(|entry| entry.latest), is_fact, "{}", json!(view));
        assert_eq!((view.caveat().is_none(), view.withheld_tables), (is_fact, 0));
    }
}

#[test]
fn a_removed_column_is_named_and_does_not_leave() {
    let view = older_view("mmol/L", "remove = true,");
    assert_eq!(table(&view, "labs"), ["a|b", "Urea|31"]);
    assert_eq!(view.tables[0].withheld, ["c"]);
}
