//! The schemas of ids, times and the words of the ledger.

use medveil_ledger::{
    ObjectKind,
    role::Role,
    vocabulary::{Condition, DataClass, Purpose},
};
use serde_json::json;

use crate::openapi::schema::{Named, either, list, matching, name, named, names, object};

/// Ids, times and vocabularies.
pub(super) fn words() -> Named {
    let object_pattern = "^(external|account|transaction|dataset|consent|contract|request|release|\
                          access|challenge|incident|custody|certificate|issuer)/[0-9a-f]{64}$";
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
                matching(object_pattern),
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
        ("Recipients", object([("roles", list(named("Role"))), ("organisations", list(name()))])),
    ]
}
