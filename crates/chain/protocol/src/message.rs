//! Declares and builds messages.

use serde::{Deserialize, Deserializer};

/// Links a non-exhaustive message to an exhaustive struct with the same fields.
pub trait Message {
    /// The struct that [`build!`](crate::build) fills in.
    type Fields;
}

/// Builds a non-exhaustive message from a struct literal, so that a forgotten field is a compile
/// error. For this workspace only: a new field breaks every use.
#[macro_export]
macro_rules! build {
    ($message:ident { $($fields:tt)* }) => {{
        type Fields = <$message as $crate::internal::Message>::Fields;
        $message::from(Fields { $($fields)* })
    }};
}

/// Declares non-exhaustive structs with their JSON form and schema. Fields are serialised in their
/// order, and doc comments become descriptions in OpenAPI. `as "Name"` renames the schema.
macro_rules! messages {
    ($(
        $(#[$($meta:tt)*])*
        pub struct $name:ident $(as $schema:literal)? {
            $($(#[$($field_meta:tt)*])* pub $field:ident: $type:ty,)*
        }
    )*) => {$(
        #[derive(Clone, Debug, serde::Serialize, serde::Deserialize)]
        #[cfg_attr(feature = "schema", derive(schemars::JsonSchema))]
        $(#[cfg_attr(feature = "schema", schemars(rename = $schema))])?
        $(#[$($meta)*])*
        #[non_exhaustive]
        #[allow(missing_docs, reason = "a field needs a comment only if its name is not enough")]
        pub struct $name {
            $($(#[$($field_meta)*])* pub $field: $type,)*
        }

        const _: () = {
            pub struct Fields {
                $(pub $field: $type,)*
            }

            impl $crate::message::Message for $name {
                type Fields = Fields;
            }

            impl From<Fields> for $name {
                fn from(Fields { $($field),* }: Fields) -> Self {
                    Self { $($field),* }
                }
            }
        };
    )*};
}

pub(crate) use messages;

messages! {
    /// An object without members.
    #[derive(Default)]
    #[cfg_attr(feature = "schema", schemars(inline))]
    pub struct Empty as "" {}
}

/// Distinguishes a member that is `null` from an absent one.
pub(crate) fn present<'de, D, T>(deserializer: D) -> Result<Option<T>, D::Error>
where
    D: Deserializer<'de>,
    T: Deserialize<'de>,
{
    T::deserialize(deserializer).map(Some)
}
