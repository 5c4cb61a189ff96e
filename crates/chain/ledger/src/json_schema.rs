//! JSON Schemas of the types that validate their own values. All other schemas are derived.

use std::borrow::Cow;

use schemars::{JsonSchema, Schema, SchemaGenerator, json_schema};

use crate::bounded::{BoundedList, BoundedSet, OpaqueBytes};
use crate::id::{BoundedText, ObjectKind, ObjectRef, OrganisationId, Slug};
use crate::passkeys::Origin;
use crate::state::dataset::Level;
use crate::state::validators::{Address, ValidatorKey};
use crate::{Facts, PublicKey};

/// Describes a type as a named kind of string.
macro_rules! string_schema {
    ($type:ty, $name:literal $(, $keyword:tt: $value:expr)*) => {
        impl schemars::JsonSchema for $type {
            fn schema_name() -> std::borrow::Cow<'static, str> {
                $name.into()
            }

            fn json_schema(_: &mut schemars::SchemaGenerator) -> schemars::Schema {
                schemars::json_schema!({ "type": "string" $(, $keyword: $value)* })
            }
        }
    };
}

pub(crate) use string_schema;

const SLUG: &str = "^[a-z0-9]+(-[a-z0-9]+)*$";

string_schema!(Slug, "Name", "maxLength": Slug::MAX, "pattern": SLUG);
string_schema!(OrganisationId, "Name", "maxLength": Slug::MAX, "pattern": SLUG);
string_schema!(ObjectRef, "ObjectRef", "pattern": object_pattern());
string_schema!(PublicKey, "PublicKey", "pattern": "^[a-z0-9-]+:[0-9a-f]+$");
string_schema!(ValidatorKey, "ValidatorKey", "pattern": "^[0-9a-f]{64}$");
string_schema!(Address, "Address");
string_schema!(Origin, "Origin");

fn object_pattern() -> String {
    let patterns = ObjectKind::ALL.iter().map(|kind| {
        let id = match kind {
            ObjectKind::Organisation => SLUG.trim_matches(['^', '$']),
            ObjectKind::Proposal | ObjectKind::Validators => "(0|[1-9][0-9]{0,19})",
            ObjectKind::Parameters => "0{64}",
            _ => "[0-9a-f]{64}",
        };
        format!("{}/{id}", kind.name())
    });
    format!("^({})$", patterns.collect::<Vec<_>>().join("|"))
}

/// Implements a schema that is written out wherever the type is used.
macro_rules! inline_schema {
    (|$generator:pat_param| $schema:tt) => {
        fn inline_schema() -> bool {
            true
        }

        fn schema_name() -> Cow<'static, str> {
            std::any::type_name::<Self>().into()
        }

        fn json_schema($generator: &mut SchemaGenerator) -> Schema {
            json_schema!($schema)
        }
    };
}

impl<T: JsonSchema, const MIN: usize, const MAX: usize> JsonSchema for BoundedSet<T, MIN, MAX> {
    inline_schema!(|generator| {
        "type": "array", "items": generator.subschema_for::<T>(),
        "minItems": MIN, "maxItems": MAX, "uniqueItems": true
    });
}

impl<T: JsonSchema, const MIN: usize, const MAX: usize> JsonSchema for BoundedList<T, MIN, MAX> {
    inline_schema!(|generator| {
        "type": "array", "items": generator.subschema_for::<T>(), "minItems": MIN, "maxItems": MAX
    });
}

impl<const MIN: usize, const MAX: usize> JsonSchema for OpaqueBytes<MIN, MAX> {
    inline_schema!(|_| {
        "type": "string", "contentEncoding": "base16", "minLength": 2 * MIN, "maxLength": 2 * MAX
    });
}

impl<const MAX: usize> JsonSchema for BoundedText<MAX> {
    inline_schema!(|_| { "type": "string", "minLength": 1, "maxLength": MAX });
}

impl JsonSchema for Level {
    inline_schema!(|_| { "type": "integer", "minimum": 1, "maximum": 5 });
}

impl JsonSchema for Facts {
    inline_schema!(|_| {
        "type": "object", "additionalProperties": { "type": ["string", "integer"] }
    });
}
