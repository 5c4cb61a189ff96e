//! The envelopes of HL7 FHIR and GA4GH Beacon. Their specifications define these messages, so
//! `medveil_protocol` has no types for them.

use serde_json::{Value, json};

use super::schema::{any, count, list, matching, object, one_of, text, with};

/// The schemas, by name.
pub(super) fn schemas() -> Vec<(&'static str, Value)> {
    let resource = |kind: &str| object([("resourceType", one_of(&[kind]))]);
    let identified = |kind: &str| {
        with(resource(kind), object([("id", matching("^[A-Za-z0-9.-]{1,64}$")), ("meta", any())]))
    };
    let bundle = object([
        ("resourceType", one_of(&["Bundle"])),
        ("type", one_of(&["searchset"])),
        ("link", list(object([("relation", text()), ("url", text())]))),
        ("entry?", list(object([("fullUrl", text()), ("resource", any())]))),
    ]);
    vec![
        ("FhirCapabilityStatement", resource("CapabilityStatement")),
        ("FhirConsent", identified("Consent")),
        (
            "FhirSignedConsent",
            with(
                resource("Consent"),
                object([(
                    "extension",
                    json!({
                        "type": "array", "minItems": 1,
                        "description": "One has the URL `urn:medveil:signed-transaction` and, in \
                                        `valueBase64Binary`, the canonical bytes",
                        "items": object([("url", text())]),
                    }),
                )]),
            ),
        ),
        ("FhirAuditEvent", identified("AuditEvent")),
        ("FhirProvenance", identified("Provenance")),
        ("FhirBundle", bundle),
        (
            "FhirOperationOutcome",
            with(
                resource("OperationOutcome"),
                object([("issue", list(object([("severity", text()), ("code", text())])))]),
            ),
        ),
        (
            "BeaconAnswer",
            object([("meta", object([("beaconId", text()), ("apiVersion", text())]))]),
        ),
        (
            "BeaconService",
            object([
                ("id", text()),
                ("name", text()),
                ("type", any()),
                ("organization", any()),
                ("version", text()),
            ]),
        ),
        (
            "BeaconError",
            object([
                ("meta", any()),
                ("error", object([("errorCode", count()), ("errorMessage", text())])),
            ]),
        ),
    ]
}
