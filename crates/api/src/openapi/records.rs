//! The forms of what the API answers, by name.

use medveil_ledger::{
    ObjectKind,
    refusal::CATALOGUE,
    role::{Capacity, KeyUse, Role},
    state::{
        challenge::Verdict,
        contract::Standing,
        dataset::HashSuite,
        destruction::DestructionCause,
        export::{Review, Route},
        incident::IncidentCause,
        sandbox::Finding,
        tariff::Reward,
    },
    vocabulary::{Condition, DataClass, Purpose, provision::Commerce, provision::Effect},
};
use serde_json::{Map, Value, json};

use super::schema::{
    any, count, digest, either, flag, list, map, matching, name, named, nullable, object, one_of,
    text, time_ms, with,
};
use crate::problem::REASONS;

/// All named schemas.
pub(super) fn schemas() -> Map<String, Value> {
    let all = [
        words(),
        messages(),
        people(),
        uses(),
        jobs(),
        proofs(),
        payments(),
        oversight(),
        safeguards(),
        node(),
        standards(),
    ];
    all.into_iter().flatten().map(|(name, schema)| (name.to_owned(), schema)).collect()
}

type Named = Vec<(&'static str, Value)>;

macro_rules! names {
    ($vocabulary:ty) => {
        one_of(&<$vocabulary>::ALL.iter().map(|word| word.name()).collect::<Vec<_>>())
    };
}

/// Ids, times and vocabularies.
fn words() -> Named {
    let object = "^(external|account|transaction|dataset|consent|contract|request|release|access|challenge|incident|custody|certificate|issuer)/[0-9a-f]{64}$";
    vec![
        ("Digest", matching("^[0-9a-f]{64}$")),
        (
            "Name",
            json!({ "type": "string", "maxLength": 32, "pattern": "^[a-z0-9]+(-[a-z0-9]+)*$" }),
        ),
        (
            "TimeMs",
            json!({ "type": "integer", "minimum": 0, "description": "Milliseconds since 1970" }),
        ),
        (
            "Time",
            either([
                matching("^[0-9]{1,15}$"),
                json!({ "type": "string", "format": "date-time", "pattern": "^(19[7-9]|[2-9])" }),
            ]),
        ),
        (
            "ObjectRef",
            either([
                matching(object),
                matching("^organisation/[a-z0-9]{1,32}$"),
                matching("^(proposal|validators)/(0|[1-9][0-9]{0,18})$"),
                matching("^parameters/0{64}$"),
            ]),
        ),
        ("ObjectKind", names!(ObjectKind)),
        ("PublicKey", matching("^[a-z0-9-]+:[0-9a-f]+$")),
        ("Purpose", names!(Purpose)),
        ("Condition", names!(Condition)),
        ("DataClass", names!(DataClass)),
        ("Role", names!(Role)),
        (
            "Recipients",
            super::schema::object([
                ("roles", list(named("Role"))),
                ("organisations", list(name())),
            ]),
        ),
    ]
}

fn proofs() -> Named {
    let terms = object([
        ("hospital", name()),
        ("purpose", names!(Purpose)),
        ("question", list(text())),
        ("subject", text()),
        ("until-ms", time_ms()),
    ]);
    let proven =
        object([("transaction", digest()), ("time-ms", time_ms()), ("key-version", count())]);
    vec![
        ("Offer", object([("asker", name()), ("terms", terms), ("proven", nullable(proven))])),
        (
            "CredentialKey",
            object([("key", text()), ("published", count()), ("revoked", list(text()))]),
        ),
    ]
}

/// Tariffs, settlements and earnings. Amounts are fen.
fn payments() -> Named {
    let patients = || map(object([("fen", count()), ("pools", count())]));
    let tariff = object([
        ("clearer", name()),
        ("access_fen", count()),
        ("credit_fen", count()),
        ("reward", names!(Reward)),
        ("period_ms", count()),
        ("since", count()),
    ]);
    let period = object([
        ("number", count()),
        ("from_ms", time_ms()),
        ("uses", count()),
        ("fen", count()),
        ("patients", patients()),
    ]);
    let book = object([
        ("balances", map(object([("paid_in", count()), ("charged", count())]))),
        ("period", period),
        ("paid_out", count()),
        ("payable", count()),
    ]);
    let settlement = object([
        ("contract", digest()),
        ("period", count()),
        ("from_ms", time_ms()),
        ("until_ms", time_ms()),
        ("clearer", name()),
        ("reward", names!(Reward)),
        ("uses", count()),
        ("fen", count()),
        ("organisations", map(count())),
        ("patients", patients()),
        ("payrolls", map(digest())),
        ("paid", nullable(digest())),
    ]);
    let earning = object([
        ("settlement", digest()),
        ("contract", digest()),
        ("period", count()),
        ("until_ms", time_ms()),
        ("reward", names!(Reward)),
        ("paid", flag()),
        ("fen", count()),
        ("reference", text()),
    ]);
    let earnings = object([
        ("known", flag()),
        ("fen", count()),
        ("items", list(earning)),
        ("next", nullable(text())),
    ]);
    vec![("Tariff", tariff), ("Book", book), ("Settlement", settlement), ("Earnings", earnings)]
}

/// Sandboxes, and data that leave the country.
fn oversight() -> Named {
    let participant = object([
        ("enrolled", flag()),
        ("grants", count()),
        ("releases", count()),
        ("accesses", count()),
    ]);
    let end = object([("finding", names!(Finding)), ("report", digest()), ("at", count())]);
    let sandbox = object([
        ("regulator", name()),
        ("plan", digest()),
        ("bounds", map(count())),
        ("participants", map(participant)),
        ("end", nullable(end)),
    ]);
    let rule = object([
        ("thresholds", map(count())),
        ("abroad", list(name())),
        ("critical", list(name())),
        ("important", list(digest())),
    ]);
    let filing = object([
        ("exporter", name()),
        ("recipient", name()),
        ("route", names!(Route)),
        ("impact", digest()),
        ("paper", digest()),
        ("until_ms", time_ms()),
        ("review", names!(Review)),
    ]);
    let outflow = object([("year", count()), ("ordinary", count()), ("sensitive", count())]);
    vec![("Sandbox", sandbox), ("ExportRule", rule), ("Filing", filing), ("Outflow", outflow)]
}

/// Questions that hospitals answer together.
fn jobs() -> Named {
    use medveil_ledger::answer_rules::{Circumstance, Preset};
    use medveil_ledger::state::job::JobFault;
    let rules = object([
        ("preset", names!(Preset)),
        ("hospitals", count()),
        ("noise", flag()),
        ("patience_s", count()),
    ]);
    let joined = object([
        ("seal", digest()),
        ("mask", digest()),
        ("dataset-version", count()),
        ("cohort-at", count()),
    ]);
    let answered = object([("message", digest()), ("output", digest()), ("check", digest())]);
    let end = either([object([("answered", answered)]), object([("failed", names!(JobFault))])]);
    let job = object([
        ("reader", digest()),
        ("rules", rules),
        ("fewest", count()),
        ("circumstances", list(names!(Circumstance))),
        ("least", count()),
        ("hospitals", map(digest())),
        ("dropped", map(names!(JobFault))),
        ("attempt", count()),
        ("round", count()),
        ("joined", map(joined)),
        ("combiner", nullable(name())),
        ("have_combined", list(name())),
        ("call", nullable(digest())),
        ("shares", map(digest())),
        ("due_ms", nullable(time_ms())),
        ("end", nullable(end)),
    ]);
    vec![("Job", job)]
}

/// Errors, events, transactions and blocks.
fn messages() -> Named {
    let ledger = CATALOGUE.iter().flat_map(|module| module.iter()).map(|reason| reason.name);
    let codes: Vec<_> = REASONS.iter().map(|reason| reason.code).chain(ledger).collect();
    let problem = object([
        ("type", text()),
        ("title", text()),
        ("title_zh", text()),
        ("status", count()),
        ("detail", text()),
        ("code", json!({ "type": "string", "examples": codes })),
        ("facts?", map(named("Fact"))),
        ("proof?", named("Proof")),
    ]);
    let refusal =
        object([("name", text()), ("title_zh", nullable(text())), ("facts?", map(named("Fact")))]);
    vec![
        ("Problem", problem),
        ("Fact", either([text(), count()])),
        (
            "Proof",
            object([
                ("height", count()),
                (
                    "evidence",
                    json!({ "type": "string", "contentEncoding": "base64", "contentMediaType": "application/vnd.medveil.evidence" }),
                ),
            ]),
        ),
        (
            "Event",
            object([
                ("id", matching("^[0-9]+:[0-9]+$")),
                ("kind", text()),
                ("height", count()),
                ("index", count()),
                ("time_ms", time_ms()),
                ("transaction", nullable(digest())),
                ("actor", nullable(digest())),
                ("organisation", nullable(name())),
                ("object", text()),
                ("facts", map(named("Fact"))),
                ("proof?", named("Proof")),
            ]),
        ),
        (
            "Alert",
            object([
                ("id", digest()),
                ("rule", name()),
                ("title", text()),
                ("title_zh", text()),
                ("level", one_of(&["low", "medium", "high"])),
                ("about", named("ObjectRef")),
                ("raised_ms", time_ms()),
                ("last_ms", time_ms()),
                ("found", count()),
                ("limit", count()),
                ("within", nullable(text())),
                ("total", count()),
                ("status", one_of(&crate::alerts::STATUSES)),
                ("decided_ms", nullable(time_ms())),
                ("account", nullable(digest())),
                ("reason", nullable(text())),
                ("freeze", nullable(matching("^[0-9]+:[0-9]+$"))),
            ]),
        ),
        ("Outcome", either([one_of(&["applied"]), object([("refused", refusal)])])),
        (
            "Transaction",
            object([
                ("id", digest()),
                ("height", count()),
                ("index", count()),
                ("time_ms", time_ms()),
                ("account", nullable(digest())),
                ("organisation", nullable(name())),
                ("action", object([("type", text())])),
                ("outcome", named("Outcome")),
                ("signer?", named("PublicKey")),
                ("nonce?", count()),
                ("expires?", count()),
                ("bytes?", count()),
                ("events?", list(named("Event"))),
                ("proof?", named("Proof")),
            ]),
        ),
        ("Waiting", object([("id", digest()), ("status", one_of(&["waiting"]))])),
        (
            "Final",
            object([
                ("id", digest()),
                ("height", count()),
                ("index", count()),
                ("time_ms", time_ms()),
                ("outcome", named("Outcome")),
            ]),
        ),
        (
            "BatchResults",
            object([(
                "results",
                list(either([
                    named("Waiting"),
                    object([(
                        "error",
                        object([("code", text()), ("detail", text()), ("title_zh", text())]),
                    )]),
                ])),
            )]),
        ),
        (
            "Block",
            object([
                ("height", count()),
                ("time_ms", time_ms()),
                ("digest", digest()),
                ("transactions", either([count(), list(digest())])),
                ("events", count()),
                ("epoch?", count()),
                ("view?", count()),
                ("leader?", digest()),
                ("parent?", digest()),
                ("state_root?", digest()),
                ("transaction_root?", digest()),
                ("receipt_root?", digest()),
                ("event_root?", digest()),
                ("proof?", named("Proof")),
            ]),
        ),
        (
            "StateValue",
            object([
                ("key", text()),
                ("height", count()),
                ("value", nullable(text())),
                ("proof?", named("Proof")),
            ]),
        ),
    ]
}

/// Organisations, accounts and the consortium's own affairs.
fn people() -> Named {
    let validator = object([("organisation", name()), ("key", digest()), ("address", text())]);
    let ballot = object([
        ("organisation", name()),
        ("account", digest()),
        ("approve", flag()),
        ("height", count()),
    ]);
    vec![
        (
            "Organisation",
            object([
                ("name", text()),
                ("role", named("Role")),
                ("status", text()),
                ("since", count()),
                ("frozen", nullable(count())),
            ]),
        ),
        (
            "Account",
            object([
                ("organisation", name()),
                ("capacity", names!(Capacity)),
                ("keys", map(names!(KeyUse))),
                ("closed", nullable(count())),
                ("frozen", nullable(count())),
            ]),
        ),
        (
            "Patient",
            object([
                ("organisation", name()),
                (
                    "enrolment",
                    either([
                        one_of(&["enrolled"]),
                        object([("invited", object([("until_ms", time_ms())]))]),
                    ]),
                ),
                ("guardians", list(digest())),
                (
                    "recovery",
                    nullable(object([("key", named("PublicKey")), ("ready_ms", time_ms())])),
                ),
                ("consents", count()),
                ("open", list(count())),
                ("requests", list(digest())),
            ]),
        ),
        (
            "Proposal",
            object([
                ("measure", any()),
                ("organisation", name()),
                ("account", digest()),
                ("opened", count()),
                ("expires", count()),
                ("votes", list(ballot)),
                ("outcome", any()),
            ]),
        ),
        ("ValidatorSet", object([("epoch", count()), ("validators", list(validator))])),
        ("Parameters", map(count())),
        (
            "Certificate",
            object([
                ("account", digest()),
                ("organisation", name()),
                ("key", named("PublicKey")),
                ("issuer", digest()),
                ("fingerprint", digest()),
                ("serial", text()),
                ("not_before_ms", time_ms()),
                ("not_after_ms", time_ms()),
                ("revoked", nullable(object([("since", count()), ("cause", text())]))),
            ]),
        ),
        (
            "Issuer",
            object([
                ("name", text()),
                ("subject", text()),
                ("key", named("PublicKey")),
                ("not_before_ms", time_ms()),
                ("not_after_ms", time_ms()),
                ("path_length", nullable(count())),
                ("since", count()),
                ("removed", nullable(count())),
            ]),
        ),
    ]
}

/// Data, and who may use them for what.
fn uses() -> Named {
    let provision = object([
        ("effect", names!(Effect)),
        ("purposes", list(named("Purpose"))),
        ("recipients", named("Recipients")),
        ("classes", list(named("DataClass"))),
        ("commerce", names!(Commerce)),
        ("study", nullable(digest())),
        ("from-ms", time_ms()),
        ("until-ms", time_ms()),
    ]);
    let fingerprint = object([
        ("root", digest()),
        ("count", count()),
        ("schema", digest()),
        ("level", json!({ "type": "integer", "minimum": 1, "maximum": 5 })),
        ("suite", names!(HashSuite)),
    ]);
    let terms = object([
        ("template", text()),
        ("study", nullable(digest())),
        ("datasets", list(digest())),
        ("purposes", list(named("Purpose"))),
        ("conditions", list(named("Condition"))),
        ("recipients", named("Recipients")),
        ("classes", list(named("DataClass"))),
        ("commercial", flag()),
        ("consent", any()),
        ("on-withdrawal", text()),
        ("plan", digest()),
        ("release", text()),
        ("max-risk-ppm", count()),
        ("min-cohort", count()),
        ("epsilon", map(count())),
        ("price", any()),
        ("rate", map(count())),
        ("term", map(count())),
        ("approvals", object([("committee", list(name())), ("needed", count())])),
        ("sandbox", nullable(map(count()))),
        ("export", text()),
    ]);
    let ask = object([
        ("contract", digest()),
        ("revision", count()),
        ("datasets", list(digest())),
        ("purposes", list(named("Purpose"))),
        ("classes", list(named("DataClass"))),
        ("commercial", flag()),
        ("undertakings", list(named("Condition"))),
        ("ethics", nullable(digest())),
        ("abroad", nullable(digest())),
        ("subject", any()),
        ("query", digest()),
        ("epsilon", count()),
    ]);
    let figures = object([
        ("dataset-version", count()),
        ("cohort-at", count()),
        ("root", digest()),
        ("patients", count()),
        ("records", count()),
        ("suppressed", count()),
        ("seed", digest()),
        ("plan", digest()),
        ("engine", name()),
        ("risk-ppm", count()),
        ("utility-ppm", count()),
        ("epsilon", count()),
        ("added", count()),
        ("removed", count()),
        ("custody", nullable(digest())),
    ]);
    let set_by =
        json!({ "type": "array", "prefixItems": [name(), count()], "minItems": 2, "maxItems": 2 });
    vec![
        (
            "Dataset",
            object([("organisation", name()), ("label", name()), ("fingerprint", fingerprint)]),
        ),
        (
            "Consent",
            object([
                ("patient", digest()),
                ("organisation", name()),
                ("number", count()),
                ("provisions", list(provision)),
                ("form", digest()),
                ("signed_by", digest()),
                ("since", count()),
                ("withdrawn", nullable(count())),
            ]),
        ),
        (
            "Contract",
            object([
                ("organisation", name()),
                ("label", name()),
                ("revision", count()),
                ("terms", terms),
                ("owners", list(name())),
                ("awaiting", list(name())),
                ("standing", names!(Standing)),
                ("set_by", set_by),
                ("policy?", text()),
            ]),
        ),
        ("Ask", ask),
        (
            "Request",
            object([
                ("ask", named("Ask")),
                ("requester", digest()),
                ("organisation", name()),
                ("role", named("Role")),
                (
                    "status",
                    either([
                        one_of(&["pending"]),
                        json!({ "type": "object", "minProperties": 1, "maxProperties": 1 }),
                    ]),
                ),
                ("votes", map(flag())),
                ("released", list(digest())),
            ]),
        ),
        (
            "Release",
            object([
                ("request", digest()),
                ("dataset", digest()),
                ("organisation", name()),
                ("transaction", digest()),
                ("figures", figures),
                ("failed", nullable(digest())),
            ]),
        ),
        (
            "Access",
            object([
                ("release", digest()),
                ("version", count()),
                ("account", digest()),
                ("organisation", name()),
                ("until_ms", time_ms()),
            ]),
        ),
        (
            "Budget",
            object([
                ("spent", count()),
                ("ceiling", nullable(count())),
                ("participants", list(name())),
                ("records", count()),
            ]),
        ),
    ]
}

/// Trails, challenges, incidents, destruction and custody.
fn safeguards() -> Named {
    vec![
        (
            "TrailEntry",
            object([
                ("actor", nullable(digest())),
                ("organisation", nullable(name())),
                ("step", text()),
                ("reason", text()),
                ("details", digest()),
                ("transaction", nullable(digest())),
            ]),
        ),
        (
            "Challenge",
            object([
                ("release", digest()),
                ("version", count()),
                ("owner", name()),
                ("auditor", digest()),
                ("organisation", name()),
                ("rows", count()),
                ("reader", digest()),
                ("seed", digest()),
                ("due", count()),
                ("answer", nullable(digest())),
                ("verdict", nullable(names!(Verdict))),
            ]),
        ),
        (
            "Incident",
            object([
                ("cause", names!(IncidentCause)),
                ("object", text()),
                ("liable", name()),
                ("act_at", count()),
                ("reporter", digest()),
                ("organisation", name()),
                ("details", digest()),
            ]),
        ),
        (
            "Destruction",
            object([
                ("cause", names!(DestructionCause)),
                ("ordered_at", count()),
                ("due_ms", time_ms()),
                ("attested", map(count())),
            ]),
        ),
        (
            "Custody",
            object([
                ("organisation", name()),
                ("label", name()),
                ("manifest", digest()),
                ("wrapped_key", text()),
                ("policy", digest()),
            ]),
        ),
        (
            "KeyRequest",
            object([
                ("object", digest()),
                ("version", count()),
                ("grant", text()),
                ("requester", digest()),
                ("organisation", name()),
                ("keys", map(digest())),
                ("until_ms", time_ms()),
            ]),
        ),
        (
            "Partial",
            object([
                ("request", digest()),
                ("organisation", name()),
                ("sealed", text()),
                ("disclosed", nullable(digest())),
            ]),
        ),
    ]
}

/// The node itself.
fn node() -> Named {
    let reason = object([("reason", text()), ("detail", text()), ("detail_zh", text())]);
    let tip = object([
        ("height", count()),
        ("time_ms", time_ms()),
        ("epoch", count()),
        ("digest", digest()),
    ]);
    let member = object([
        ("organisation", nullable(text())),
        ("key", text()),
        ("address", nullable(text())),
    ]);
    let peer = with(
        member.clone(),
        object([("height", nullable(count())), ("silent_ms", nullable(count()))]),
    );
    vec![
        ("Alive", object([("status", one_of(&["alive"]))])),
        ("Ready", object([("status", one_of(&["ready"])), ("warnings?", list(reason))])),
        (
            "Status",
            object([
                ("chain", text()),
                ("chain_id", digest()),
                ("genesis_digest", text()),
                ("organisation", nullable(text())),
                ("key", text()),
                ("validator", flag()),
                ("tip", nullable(tip)),
                ("validators", list(member)),
                ("peers", list(peer)),
                (
                    "mempool",
                    object([("transactions", count()), ("bytes", count()), ("accounts", count())]),
                ),
                ("version", text()),
                ("indexed", count()),
                ("indexed_since", count()),
            ]),
        ),
        (
            "Committee",
            object([
                ("session", any()),
                ("height", count()),
                ("public_key", text()),
                ("quorum", count()),
                ("members", map(text())),
                ("seats", any()),
                ("revealed", list(name())),
                ("has_share", flag()),
                ("roster", text()),
            ]),
        ),
    ]
}

/// Resources of HL7 FHIR and answers of GA4GH Beacon. Their own specifications describe them fully.
fn standards() -> Named {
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
                        "type": "array", "minItems": 1, "description": "One has the URL `urn:medveil:signed-transaction` and, in `valueBase64Binary`, the canonical bytes",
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
