//! The schemas of organisations, accounts and governance.

use medveil_ledger::role::{Capacity, KeyUse};

use crate::openapi::schema::{
    Named, any, count, digest, either, flag, list, map, name, named, names, nullable, object,
    one_of, text, time_ms,
};

/// Organisations, accounts and the consortium's own affairs.
pub(super) fn people() -> Named {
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
