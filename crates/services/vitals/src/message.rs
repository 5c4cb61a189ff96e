//! Reads the readings of a message, and writes them as FHIR again.
//!
//! A message is an `Observation` of FHIR R4 in JSON, or a `Bundle` with some. Nothing of it is kept
//! but signs, values and times: no id, no name, no text.

use std::fmt;

use chrono::DateTime;
use serde_json::{Value, json};

use crate::sign::Sign;
use crate::trouble::Trouble;

/// The longest message, in bytes.
pub const LONGEST: usize = 256 << 10;

const LOINC: &str = "http://loinc.org";
const UCUM: &str = "http://unitsofmeasure.org";

/// One value of one sign.
#[derive(Clone, Copy)]
pub struct Reading {
    /// The vital sign that was measured.
    pub sign: &'static Sign,
    /// The value, in hundredths of the sign's unit.
    pub hundredths: i64,
    /// When it was measured by the device's clock, in milliseconds since 1970.
    pub time_ms: i64,
}

/// A reading or its trouble, with the number of its entry in the Bundle.
pub type Found = (usize, Result<Reading, Trouble>);

/// How an Observation changes an earlier one of the same device, sign and time.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Revision {
    Corrected,
    /// The reading's value has no meaning.
    Withdrawn,
}

/// The content of a message.
pub(crate) struct Parsed {
    pub(crate) found: Vec<Found>,
    /// One for each entry.
    pub(crate) revisions: Vec<Option<Revision>>,
    pub(crate) is_transaction: bool,
}

/// The readings of a message.
///
/// # Errors
/// It is too long, or has no `Observation`.
pub fn read(bytes: &[u8]) -> Result<Vec<Found>, Trouble> {
    let Parsed { mut found, revisions, .. } = parse(bytes)?;
    for (entry, reading) in &mut found {
        if revisions[*entry] == Some(Revision::Withdrawn) {
            *reading = Err(Trouble::Status);
        }
    }
    Ok(found)
}

/// Like [`read`], but with withdrawals.
pub(crate) fn parse(bytes: &[u8]) -> Result<Parsed, Trouble> {
    if bytes.len() > LONGEST {
        return Err(Trouble::TooLong);
    }
    let bytes = bytes.strip_prefix("\u{feff}".as_bytes()).unwrap_or(bytes);
    let message: Value = serde_json::from_slice(bytes).map_err(|_| Trouble::Format)?;
    let resources: Vec<&Value> = match message["resourceType"].as_str() {
        Some("Bundle") => items(&message["entry"]).map(|entry| &entry["resource"]).collect(),
        _ => vec![&message],
    };
    let revisions = resources.iter().copied().map(revision).collect();
    let is_transaction = message["type"] == "transaction";
    // Gateways of devices send the Patient and the Device along.
    let is_observation =
        |(_, resource): &(usize, &Value)| resource["resourceType"] == "Observation";
    let observations = resources.into_iter().enumerate().filter(is_observation);
    let found: Vec<Found> = observations
        .flat_map(|(entry, observation)| of(observation).into_iter().map(move |it| (entry, it)))
        .collect();
    if found.is_empty() {
        Err(Trouble::Format)
    } else {
        Ok(Parsed { found, revisions, is_transaction })
    }
}

fn revision(observation: &Value) -> Option<Revision> {
    match observation["status"].as_str()? {
        "amended" | "corrected" => Some(Revision::Corrected),
        "entered-in-error" => Some(Revision::Withdrawn),
        _ => None,
    }
}

/// The readings of an `Observation`: its own, and those of its components.
fn of(observation: &Value) -> Vec<Result<Reading, Trouble>> {
    let parts = std::iter::once(observation).chain(items(&observation["component"]));
    let reading = |(sign, part): (&'static Sign, &Value)| {
        let status = observation["status"].as_str().unwrap_or_default();
        let revision = revision(observation);
        let stands = ["preliminary", "final"].contains(&status) || revision.is_some();
        // With a focus, the value is of somebody else, such as a fetus.
        let stands = stands && observation["focus"].is_null();
        // FHIR forbids to ignore a modifier that one does not understand.
        if !stands || [observation, part].iter().any(|it| !it["modifierExtension"].is_null()) {
            return Err(Trouble::Status);
        }
        let hundredths = if revision == Some(Revision::Withdrawn) { 0 } else { value(sign, part)? };
        Ok(Reading { sign, hundredths, time_ms: time(observation)? })
    };
    let found: Vec<_> = parts.filter_map(|part| Some((sign(part)?, part))).map(reading).collect();
    if found.is_empty() { vec![Err(Trouble::OtherCode)] } else { found }
}

/// The sign that a code names.
pub(crate) fn sign(part: &Value) -> Option<&'static Sign> {
    let of_loinc = items(&part["code"]["coding"]).filter(|coding| coding["system"] == LOINC);
    of_loinc.filter_map(|coding| coding["code"].as_str()).find_map(Sign::of_code)
}

fn value(sign: &Sign, part: &Value) -> Result<i64, Trouble> {
    let quantity = &part["valueQuantity"];
    let exact = quantity["value"].as_f64().filter(|_| quantity["comparator"].is_null());
    let exact = exact.ok_or(Trouble::NoValue)?;
    // The code is for programs. A text beside it may be anything.
    let unit = quantity["code"].as_str().or_else(|| quantity["unit"].as_str());
    let value = unit.and_then(|unit| sign.convert(exact, unit)).ok_or(Trouble::Unit)?;
    match (sign.possible.0..=sign.possible.1).contains(&value) {
        true => Ok((value * 100.0).round() as i64),
        false => Err(Trouble::Impossible),
    }
}

fn time(observation: &Value) -> Result<i64, Trouble> {
    let times = [
        &observation["effectiveDateTime"],
        &observation["effectiveInstant"],
        &observation["effectivePeriod"]["end"],
        &observation["effectivePeriod"]["start"],
    ];
    let text = times.into_iter().find_map(Value::as_str).ok_or(Trouble::NoTime)?;
    Ok(DateTime::parse_from_rfc3339(text).map_err(|_| Trouble::NoTime)?.timestamp_millis())
}

fn items(list: &Value) -> impl Iterator<Item = &Value> {
    list.as_array().into_iter().flatten()
}

impl Reading {
    /// The value in the sign's unit.
    pub fn value(&self) -> f64 {
        self.hundredths as f64 / 100.0
    }

    /// The reading as an `Observation` of nobody.
    pub fn observation(&self) -> Value {
        let time = DateTime::from_timestamp_millis(self.time_ms).unwrap_or_default();
        let unit = self.sign.unit;
        json!({
            "resourceType": "Observation",
            "status": "final",
            "category": [{ "coding": [{
                "system": "http://terminology.hl7.org/CodeSystem/observation-category",
                "code": "vital-signs",
            }] }],
            "code": { "coding": [{ "system": LOINC, "code": self.sign.codes[0] }] },
            "effectiveDateTime": time.to_rfc3339_opts(chrono::SecondsFormat::Millis, true),
            "valueQuantity": { "value": self.value(), "unit": unit, "system": UCUM, "code": unit },
        })
    }
}

impl fmt::Debug for Reading {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "Reading({}, ..)", self.sign.name)
    }
}

#[cfg(test)]
mod tests {
    use proptest::prelude::*;

    use super::*;
    use crate::sign::SIGNS;

    fn part(code: &str, value: f64, unit: &str) -> Value {
        json!({
            "resourceType": "Observation", "status": "final",
            "effectiveDateTime": "2026-03-01T08:00:00+08:00",
            "code": { "coding": [{ "system": LOINC, "code": code }] },
            "valueQuantity": { "value": value, "code": unit },
        })
    }

    fn values(message: &Value) -> Vec<Result<i64, Trouble>> {
        let found = read(message.to_string().as_bytes()).unwrap();
        found.into_iter().map(|(_, reading)| reading.map(|it| it.hundredths)).collect()
    }

    #[test]
    fn units_are_converted_and_never_guessed() {
        assert_eq!(values(&part("8310-5", 98.6, "[degF]")), [Ok(3700)]);
        assert_eq!(values(&part("8310-5", 310.15, "K")), [Ok(3700)]);
        assert_eq!(values(&part("8480-6", 16.0, "kPa")), [Ok(12001)]);
        assert_eq!(values(&part("29463-7", 150.0, "[lb_av]")), [Ok(6804)]);
        assert_eq!(values(&part("8310-5", 98.6, "Cel")), [Err(Trouble::Impossible)]);
        assert_eq!(values(&part("59408-5", 0.97, "%")), [Err(Trouble::Impossible)]);
        assert_eq!(values(&part("8867-4", 1e308, "/min")), [Err(Trouble::Impossible)]);
        for unit in ["1/min", "{Beats}/min", "/min{pulse}"] {
            assert_eq!(values(&part("8867-4", 72.0, unit)), [Ok(7200)], "{unit}");
        }
        assert_eq!(values(&part("8867-4", 72.0, "kg")), [Err(Trouble::Unit)]);
    }

    #[test]
    fn a_panel_of_blood_pressure_gives_two_readings() {
        let mut panel = part("85354-9", 0.0, "");
        panel["component"] = json!([
            part("8480-6", 120.0, "mm[Hg]"),
            part("8462-4", 80.0, "mm[Hg]"),
            part("8478-0", 93.0, "mm[Hg]"),
        ]);
        let entries = json!([{ "resource": { "resourceType": "Patient" } }, { "resource": panel }]);
        let bundle = json!({ "resourceType": "Bundle", "entry": entries });
        assert_eq!(values(&bundle), [Ok(12000), Ok(8000)]);
    }

    #[test]
    fn each_fault_of_an_observation_has_its_name() {
        for (field, value, trouble) in [
            ("status", json!("entered-in-error"), Trouble::Status),
            ("focus", json!([{ "display": "fetus" }]), Trouble::Status),
            ("modifierExtension", json!([{ "url": "x" }]), Trouble::Status),
            ("code", json!({ "coding": [{ "code": "8867-4" }] }), Trouble::OtherCode),
            ("valueQuantity", json!({ "value": "72", "code": "/min" }), Trouble::NoValue),
            ("valueQuantity", json!({ "value": 30, "comparator": "<" }), Trouble::NoValue),
            ("valueQuantity", json!({ "value": 72 }), Trouble::Unit),
            ("effectiveDateTime", json!("2026-03-01T08:00:00"), Trouble::NoTime),
            ("effectiveDateTime", json!("2026-03-01"), Trouble::NoTime),
        ] {
            let mut observation = part("8867-4", 72.0, "/min");
            observation[field] = value;
            assert_eq!(values(&observation), [Err(trouble)], "{field}");
        }
        let deep = "[".repeat(100_000);
        for other in ["", "hr=72", "[]", r#"{"hr":72}"#, r#"{"resourceType":"Bundle"}"#, &deep] {
            assert_eq!(read(other.as_bytes()).unwrap_err(), Trouble::Format);
        }
        assert_eq!(read(&vec![b' '; LONGEST + 1]).unwrap_err(), Trouble::TooLong);
    }

    proptest! {
        #[test]
        fn what_is_written_is_read_again(
            sign in 0..SIGNS.len(), share in 0.01..0.99, time_ms in 0..4_000_000_000_000_i64,
        ) {
            let sign = &SIGNS[sign];
            let (low, high) = sign.possible;
            let hundredths = ((low + share * (high - low)) * 100.0) as i64;
            let text = Reading { sign, hundredths, time_ms }.observation().to_string();
            let again = read(text.as_bytes()).unwrap().remove(0).1.unwrap();
            prop_assert_eq!(
                (again.sign.name, again.hundredths, again.time_ms),
                (sign.name, hundredths, time_ms)
            );
        }
    }
}
