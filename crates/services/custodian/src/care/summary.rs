//! A care view as an International Patient Summary (HL7 IPS 2.0).
//!
//! The narrative has every entry and table of the view. The coded entries are the source's own
//! resources, except those that an importing system could take for something else.

use std::collections::{BTreeMap, BTreeSet};

use medveil_clinical_record::State;
use medveil_clinical_record::builder::{absent, concept};
use medveil_clinical_record::ips::{self, Target};
use medveil_clinical_record::json::{self, items, resource_type};
use medveil_clinical_record::resources::drug_targets;
use medveil_ledger::Digest;
use medveil_protocol::care::{
    CareEntry, CarePatient, CareSection, CareStanding, CareTable, CareView,
};
use medveil_words::Language;
use serde_json::{Value, json};

const LOINC: &str = "http://loinc.org";
const PROFILES: &str = "http://hl7.org/fhir/uv/ips/StructureDefinition";
const EMPTY_REASONS: &str = "http://terminology.hl7.org/CodeSystem/list-empty-reason";

/// A section's title and LOINC code.
type Heading = (&'static str, &'static str);

const ALERTS: Heading = ("Alerts", "104605-1");
const DIRECTIVES: Heading = ("Directives and other alerts", "");
const IMMUNISATIONS: Heading = ("Immunisations", "11369-6");
const VITAL_SIGNS: Heading = ("Vital signs", "8716-3");
const SOCIAL_HISTORY: Heading = ("Social history", "29762-2");
const PAST_PROBLEMS: Heading = ("Past problems", "11348-0");
const DEVICES: Heading = ("Medical devices", "46264-8");
const PLANS: Heading = ("Plan of care", "18776-5");
const WITHDRAWN: Heading = ("Withdrawn by the source: not facts", "");

/// The Composition, the patient and the hospital come before the source's resources.
const FIRST_RESOURCE: usize = 3;

/// The document as JSON. `source` is the name of the source hospital.
pub fn summary(view: &CareView, source: &str) -> String {
    let url = |number: usize| uuid(view.transaction, number);
    let [subject, author] = [1, 2].map(|number| json!({ "reference": url(number) }));
    let coded = coded_resources(view, &subject);
    let mut sections = vec![notes(view, source)];
    let usual = CareSection::ALL.map(|section| (heading(section), Some(section)));
    let optional = [PAST_PROBLEMS, IMMUNISATIONS, VITAL_SIGNS, SOCIAL_HISTORY, DEVICES, PLANS];
    let optional = optional.into_iter().chain([WITHDRAWN]).map(|heading| (heading, None));
    for (heading, usual) in
        [(ALERTS, None), (DIRECTIVES, None)].into_iter().chain(usual).chain(optional)
    {
        let entries = Vec::from_iter(view.facts().filter(|it| place(view, it) == heading));
        if usual.is_some() || !entries.is_empty() {
            let class = usual.and_then(CareSection::class);
            let is_withheld = class.is_some_and(|class| view.withheld.contains(&class));
            let mut seen = BTreeSet::new();
            let numbers = entries.iter().filter_map(|entry| entry.resource);
            let numbers = numbers.filter(|it| coded.contains_key(it) && seen.insert(*it));
            let urls = numbers.map(|number| url(FIRST_RESOURCE + number)).collect();
            sections.push(section(view, heading, &entries, urls, is_withheld));
        }
    }
    sections.extend(view.tables.iter().enumerate().map(|(number, it)| table(view, number, it)));
    let composition = json!({
        "resourceType": "Composition",
        "meta": { "profile": [format!("{PROFILES}/Composition-uv-ips")] },
        "status": "final",
        "type": concept("", LOINC, "60591-5"),
        "subject": subject,
        "date": instant(view.data_ms),
        "author": [author],
        "title": "Patient summary",
        "confidentiality": "R",
        "custodian": author,
        "section": sections,
    });
    let hospital = json!({ "resourceType": "Organization", "name": source });
    let resources = [composition, patient(&view.patient), hospital].into_iter().enumerate();
    let coded = coded.into_iter().map(|(number, resource)| (FIRST_RESOURCE + number, resource));
    let entry = |(number, resource)| json!({ "fullUrl": url(number), "resource": resource });
    let mut bundle = json!({
        "resourceType": "Bundle",
        "meta": { "profile": [format!("{PROFILES}/Bundle-uv-ips")] },
        "identifier": { "system": "urn:medveil:transaction", "value": view.transaction },
        "type": "document",
        "timestamp": instant(view.opened_ms),
    });
    bundle["entry"] = resources.chain(coded).map(entry).collect();
    json::prune(&mut bundle);
    json::write(&bundle) + "\n"
}

/// The resources that can be imported, with the drugs that they refer to.
fn coded_resources(view: &CareView, subject: &Value) -> BTreeMap<usize, Value> {
    let mut chosen = BTreeMap::new();
    for entry in &view.entries {
        let Some(number) = entry.resource else { continue };
        let state = |code: &String| State::from_code(code).unwrap_or(State::Unrecognised);
        let states = Vec::from_iter(entry.states.iter().map(state));
        if ips::is_importable(resource(view, number), &states) {
            chosen.insert(number, states);
        }
    }
    let mut pending = Vec::from_iter(chosen.keys().copied());
    while let Some(number) = pending.pop() {
        for drug in drug_targets(resource(view, number)) {
            let is_drug = matches!(resource_type(resource(view, drug)), "Medication" | "Substance");
            if is_drug && chosen.insert(drug, Vec::new()).is_none() {
                pending.push(drug);
            }
        }
    }
    let url = |target| match target {
        Target::Patient => subject["reference"].as_str().map(str::to_owned),
        Target::Resource(number) => {
            chosen.contains_key(&number).then(|| uuid(view.transaction, FIRST_RESOURCE + number))
        }
    };
    let conform = |number, states: &[State]| ips::conform(resource(view, number), states, &url);
    chosen.iter().map(|(&number, states)| (number, conform(number, states))).collect()
}

fn resource(view: &CareView, number: usize) -> &Value {
    view.resources.get(&number).unwrap_or(&Value::Null)
}

/// The section of an entry. IPS says which types of resource each may hold.
fn place(view: &CareView, entry: &CareEntry) -> Heading {
    let resource = entry.resource.map_or(&Value::Null, |number| resource(view, number));
    let has_category = |code: &str| {
        let mut codings = items(&resource["category"]).iter().flat_map(|it| items(&it["coding"]));
        codings.any(|coding| coding["code"] == code)
    };
    match (resource_type(resource), entry.standing) {
        (_, CareStanding::Void) => WITHDRAWN,
        ("Flag", _) | (_, CareStanding::Negated) if entry.alert => ALERTS,
        _ if entry.alert => DIRECTIVES,
        ("Condition", CareStanding::Past) => PAST_PROBLEMS,
        ("Immunization", _) => IMMUNISATIONS,
        ("Observation", _) if has_category("vital-signs") => VITAL_SIGNS,
        ("Observation", _) if has_category("social-history") => SOCIAL_HISTORY,
        ("Observation" | "DiagnosticReport", _) => heading(CareSection::Results),
        ("DeviceUseStatement", _) => DEVICES,
        ("CarePlan", _) => PLANS,
        _ => heading(entry.section),
    }
}

const fn heading(section: CareSection) -> Heading {
    let code = match section {
        CareSection::Allergies => "48765-2",
        CareSection::Diagnoses => "11450-4",
        CareSection::Medications => "10160-0",
        CareSection::Results => "30954-2",
        CareSection::Visits => "46240-8",
        CareSection::Procedures => "47519-4",
        _ => "",
    };
    (section.title().en, code)
}

fn section(
    view: &CareView,
    (title, code): Heading,
    entries: &[&CareEntry],
    urls: Vec<String>,
    is_withheld: bool,
) -> Value {
    let (reason, explanation) = match is_withheld {
        true => ("withheld", "Withheld by consent or contract."),
        false => ("unavailable", "No entries were shared here. This does not mean none."),
    };
    let lines = Vec::from_iter(entries.iter().map(|entry| entry.describe(Language::En)));
    let caveat = view.caveat().map(|caveat| caveat.en);
    let is_explained = entries.is_empty() && (is_withheld || caveat.is_none());
    let remarks = is_explained.then_some(explanation).into_iter().chain(caveat);
    let lines = Vec::from_iter(remarks.map(str::to_owned).chain(lines));
    json!({
        "title": title,
        "code": concept(if code.is_empty() { title } else { "" }, LOINC, code),
        "text": ips::narrative("additional", lines.iter().map(String::as_str)),
        "entry": Vec::from_iter(urls.iter().map(|url| json!({ "reference": url }))),
        "emptyReason": urls.is_empty().then(|| concept("", EMPTY_REASONS, reason)),
    })
}

/// A table is text alone, since an importing system would act on a coded entry.
fn table(view: &CareView, number: usize, table: &CareTable) -> Value {
    let rows = view.rows(number).map(|row| row.details.iter().map(|it| it.value.clone()).collect());
    let rows: Vec<Vec<String>> = rows.collect();
    let title = format!("{}: {}", CareTable::HEADING.en, table.title(rows.len()).en);
    let notes = table.notes.iter().map(|note| note.value.as_str());
    let text = ips::table_narrative(notes, &table.columns, &rows);
    json!({ "title": title, "code": { "text": CareTable::HEADING.en }, "text": text })
}

/// What a reader must know about the summary's age and gaps.
fn notes(view: &CareView, source: &str) -> Value {
    let mut lines = vec![format!("Records of {source} as of {}.", instant(view.data_ms))];
    if view.outdated {
        lines.push("The source may have newer records, which are missing here.".to_owned());
    }
    let withheld = view.withheld.iter().map(|class| class.name().to_owned());
    let withheld: Vec<_> = withheld.chain(view.unclassified.iter().cloned()).collect();
    if !withheld.is_empty() {
        lines.push(format!("Withheld, whether or not they exist: {}.", withheld.join(", ")));
    }
    lines.extend(view.notices_in(Language::En));
    lines
        .push("Entries whose status is unclear are only in the text of their sections.".to_owned());
    let (title, lines) = ("About this summary", lines.iter().map(String::as_str));
    let text = ips::narrative("additional", lines);
    json!({ "title": title, "code": { "text": title }, "text": text })
}

fn patient(patient: &CarePatient) -> Value {
    let gender = patient.sex.as_deref().map(|sex| match sex.to_lowercase().as_str() {
        "m" | "male" | "男" | "男性" => "male",
        "f" | "female" | "女" | "女性" => "female",
        "other" => "other",
        _ => "unknown",
    });
    json!({
        "resourceType": "Patient",
        "name": [{
            "text": patient.name,
            "_text": patient.name.is_none().then(|| absent("unknown")),
        }],
        "gender": gender,
        "birthDate": patient.birth_date,
        "_birthDate": patient.birth_date.is_none().then(|| absent("unknown")),
    })
}

fn instant(ms: u64) -> String {
    let time = chrono::DateTime::from_timestamp_millis(ms as i64).unwrap_or_default();
    time.to_rfc3339_opts(chrono::SecondsFormat::Secs, true)
}

fn uuid(transaction: Digest, number: usize) -> String {
    let parts: [&[u8]; 2] = [&transaction.0, &(number as u64).to_be_bytes()];
    let hex = Digest::of("medveil/summary-entry/1", &parts).to_string();
    let groups = (&hex[..8], &hex[8..12], &hex[12..15], &hex[15..18], &hex[18..30]);
    format!("urn:uuid:{}-{}-4{}-8{}-{}", groups.0, groups.1, groups.2, groups.3, groups.4)
}
