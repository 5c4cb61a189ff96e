//! The schemas of errors, events, transactions and blocks.

use medveil_ledger::refusal::CATALOGUE;
use serde_json::json;

use crate::{
    openapi::schema::{
        Named, count, digest, either, list, map, matching, name, named, nullable, object, one_of,
        text, time_ms,
    },
    problem::REASONS,
};

/// Errors, events, transactions and blocks.
pub(super) fn messages() -> Named {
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
                    json!(
                        {
                            "type": "string", "contentEncoding": "base64",
                            "contentMediaType": "application/vnd.medveil.evidence"
                        }
                    ),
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
