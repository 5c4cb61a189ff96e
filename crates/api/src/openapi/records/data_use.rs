//! The schemas of data and their use: datasets, contracts, requests, jobs and proofs.

use medveil_ledger::{
    state::{contract::Standing, dataset::HashSuite},
    vocabulary::{
        Purpose,
        provision::{Commerce, Effect},
    },
};
use serde_json::json;

use crate::openapi::schema::{
    Named, any, count, digest, either, flag, list, map, name, named, names, nullable, object,
    one_of, text, time_ms,
};

/// Data, and who may use them for what.
pub(super) fn uses() -> Named {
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

/// Questions that hospitals answer together.
pub(super) fn jobs() -> Named {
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

pub(super) fn proofs() -> Named {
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
