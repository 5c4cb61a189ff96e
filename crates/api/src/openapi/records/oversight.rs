//! The schemas of oversight: sandboxes, export, trails, challenges, incidents and custody.

use medveil_ledger::state::{
    challenge::Verdict,
    destruction::DestructionCause,
    export::{Review, Route},
    incident::IncidentCause,
    sandbox::Finding,
};

use crate::openapi::schema::{
    Named, count, digest, flag, list, map, name, names, nullable, object, text, time_ms,
};

/// Sandboxes, and data that leave the country.
pub(super) fn oversight() -> Named {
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

/// Trails, challenges, incidents, destruction and custody.
pub(super) fn safeguards() -> Named {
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
