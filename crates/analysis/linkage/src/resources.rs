//! Extracts linkage keys from FHIR resources.

use medveil_persons::{birth_day, resident_id};
use serde_json::Value;

use crate::identity::{Inputs, inputs};

/// The id and the inputs of each `Patient` in a resource or a Bundle. A record that is no JSON has
/// none.
pub fn patients_of_resource(record: &[u8]) -> Vec<(String, Inputs)> {
    const PATIENT: &[u8] = b"\"Patient\"";
    let record = record.strip_prefix(b"\xef\xbb\xbf").unwrap_or(record);
    let mut found = Vec::new();
    // Most records are of other types, and need not be parsed.
    if record.windows(PATIENT.len()).any(|window| window == PATIENT) {
        collect(&serde_json::from_slice::<Value>(record).unwrap_or_default(), &mut found);
    }
    found
}

fn collect(resource: &Value, found: &mut Vec<(String, Inputs)>) {
    if resource["resourceType"] != "Patient" {
        return items(&resource["entry"]).for_each(|entry| collect(&entry["resource"], found));
    }
    // Hospitals name the system of identity numbers in many ways, so the number itself decides.
    let numbers = items(&resource["identifier"]).map(|it| text(&it["value"]));
    let mut numbers = numbers.filter(|number| resident_id(number).is_some());
    let names = || items(&resource["name"]);
    let name = names().find(|it| it["use"] == "official").or(names().next());
    let name = name.map_or_else(String::new, |name| match name["text"].as_str() {
        Some(whole) => whole.to_owned(),
        None => {
            let parts = [&name["family"]].into_iter().chain(items(&name["given"]));
            parts.map(text).collect::<Vec<_>>().join(" ")
        }
    });
    let born = birth_day(text(&resource["birthDate"]), None);
    let inputs = inputs(numbers.next().unwrap_or_default(), &name, born);
    found.push((text(&resource["id"]).to_owned(), inputs));
}

fn items(value: &Value) -> impl Iterator<Item = &Value> {
    value.as_array().into_iter().flatten()
}

fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn a_patient_has_the_inputs_that_a_table_gives_alone_and_in_a_bundle() {
        let patient = r#"{"resourceType":"Patient","id":"p1","birthDate":"1949-12-31",
            "identifier":[{"value":"MRN7"},{"value":"11010519491231002x"}],
            "name":[{"use":"nickname","text":"小丽"},{"use":"official","family":"张","given":["丽"]}]}"#;
        let expected = vec![("p1".to_owned(), inputs("11010519491231002X", "张丽", None))];
        assert!(expected[0].1.0.is_some() && expected[0].1.1.is_some());
        assert_eq!(patients_of_resource(patient.as_bytes()), expected);
        let doctor = patient.replace("Patient", "Practitioner");
        let bundle = format!(r#"{{"entry":[{{"resource":{doctor}}},{{"resource":{patient}}}]}}"#);
        assert_eq!(patients_of_resource(bundle.as_bytes()), expected);
        assert_eq!(patients_of_resource(br#"{"resourceType":"Patient","#), []);
    }
}
